// SPDX-License-Identifier: BSL-1.0

// `kv load`: clients that wait for each answer before they ask again, what they measure, and what they remember for a judge.

#include <algorithm>
#include <array>
#include <atomic>
#include <charconv>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include <coterie/adapt/with_retry.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/random.hpp>
#include <coterie/retry/backoff.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/retry_state.hpp>

#include "common/arguments.hpp"
#include "common/file.hpp"
#include "common/help.hpp"
#include "common/program.hpp"
#include "common/text_input.hpp"
#include "kv/admin/cluster_view.hpp"
#include "kv/admin/tools.hpp"
#include "kv/load/load_call.hpp"
#include "kv/load/load_history.hpp"
#include "kv/load/load_remains.hpp"
#include "kv/load/load_target.hpp"

namespace kv {

namespace {

using namespace std::chrono_literals;
using coterie::steady_time;
using examples::bad_input;
namespace retry = coterie::retry;

constexpr int is_wrong = 3;  // the judge has found something

struct load_options {
    cluster_arguments cluster;
    load_target_options target;
    std::vector<std::string> etcd;
    std::vector<std::string> types{"text"};
    std::size_t clients = 16, keys = 1000;
    std::uint64_t requests = 0, seed = 0;
    double seconds = 10, rate = 0, patience = 30, timeout = 5;
    unsigned reads = 50;  // per cent
    std::size_t copies = 3;
    std::string history;
    bool wants_verdict = false;

    [[nodiscard]] bool is_recorded() const { return wants_verdict || !history.empty(); }
};

std::atomic<bool> is_interrupted = false;

std::chrono::nanoseconds nanoseconds_of(double seconds) {
    return std::chrono::nanoseconds(static_cast<std::int64_t>(seconds * 1e9));
}

std::unique_ptr<load_target> make_target(const load_options& options, std::size_t client) {
#ifdef KV_HAS_HTTP
    if (!options.etcd.empty()) return make_etcd_target(options.target, client);
#endif
    return make_kv_target(options.target, client);
}

/// What all clients have done so far.
struct tally {
    std::atomic<std::uint64_t> begun = 0, done = 0, failed = 0, unknown = 0;
    std::atomic<std::uint64_t> last_value = 0;
};

/// What one client remembers.
struct memory {
    std::array<std::vector<float>, 2> milliseconds;  // of reads and writes that were done
    std::map<std::string, std::uint64_t> errors;     // by kind, each attempt
    std::vector<load_record> records;
};

class load_client {
public:
    load_client(const load_options& options, const std::vector<load_type>& types,
                std::size_t number, tally& all)
        : options_(&options),
          types_(&types),
          number_(number),
          all_(&all),
          random_(options.seed + number),
          target_(make_target(options, number)) {}

    void run(steady_time start, steady_time end) {
        end_ = end;
        for (std::uint64_t n = 0; !is_interrupted; ++n) {
            steady_time planned = coterie::steady_clock::now();
            if (options_->rate > 0) {
                const auto place = static_cast<double>(n * options_->clients + number_);
                planned = start + nanoseconds_of(place / options_->rate);
                if (planned >= end) return;
                coterie::blocking_sleeper().sleep_until(planned);
            }
            if (coterie::steady_clock::now() >= end) return;
            if (options_->requests != 0 && all_->begun++ >= options_->requests) return;
            request(choose(), planned);
        }
    }

    memory remembered;

private:
    load_call choose() {
        load_call c{.type = (*types_)[below(types_->size())], .key = below(options_->keys)};
        const bool reads = below(100) < options_->reads;
        if (c.type == load_type::set && last_member_.has_value() && (reads || below(5) == 0)) {
            // A member that it has added itself, so that it is there.
            c = *last_member_;
            c.what = reads ? load_action::read : load_action::remove;
            if (!reads) last_member_.reset();
            return c;
        }
        c.value = ++all_->last_value;
        if (reads) return c;
        switch (c.type) {
            case load_type::text: c.what = load_action::write; break;
            case load_type::lock:
                c.what = below(2) == 0 ? load_action::write_if_absent : load_action::erase;
                break;
            case load_type::number: c.what = load_action::increment; break;
            case load_type::set: c.what = load_action::insert; break;
        }
        return c;
    }

    std::size_t below(std::size_t n) {
        return static_cast<std::size_t>(coterie::uniform_below(random_, n));
    }

    void request(const load_call& c, steady_time planned) {
        // What is done twice is the same as what is done once, if nobody writes between, or nobody cares.
        const bool is_idempotent = c.what == load_action::read ||
                                   (!options_->is_recorded() && c.what != load_action::increment);
        const steady_time invoked = coterie::steady_clock::now();
        steady_time deadline = invoked + nanoseconds_of(options_->patience);
        // A judge wants to know how each request ends. Others want to be back in time.
        if (!options_->is_recorded()) deadline = std::min(deadline, std::max(end_, invoked + 1s));
        const retry::retry_policy policy{
            .backoff = retry::exponential_backoff{.base = 20ms, .cap = 1s},
            .max_attempts = 1'000'000,
            .is_idempotent = is_idempotent,
            .total_time = deadline - invoked};
        auto result = coterie::adapt::with_retry(
            policy,
            [&](retry::attempt) -> std::expected<load_answer, load_answer> {
                load_answer a = target_->call(c);
                if (a.outcome == load_outcome::done) return a;
                ++remembered.errors[a.error];
                return std::unexpected(std::move(a));
            },
            [](const load_answer& a) -> retry::failure {
                if (a.outcome == load_outcome::unknown) return retry::error_class::ambiguous;
                if (a.is_permanent) return retry::error_class::permanent;
                return a.error.starts_with("BUSY ") ? retry::error_class::throttled
                                                    : retry::error_class::transient;
            });
        const steady_time ended = coterie::steady_clock::now();
        load_answer a = result.has_value() ? *std::move(result) : std::move(result.error());
        if (a.outcome == load_outcome::done) {
            ++all_->done;
            const std::chrono::duration<float, std::milli> took = ended - planned;
            remembered.milliseconds[c.what == load_action::read ? 0 : 1].push_back(took.count());
            if (c.what == load_action::insert) last_member_ = c;
        } else {
            ++(a.outcome == load_outcome::unknown ? all_->unknown : all_->failed);
        }
        if (options_->is_recorded())
            remembered.records.push_back({c, number_, invoked, ended, std::move(a)});
    }

    const load_options* options_;
    const std::vector<load_type>* types_;
    std::size_t number_;
    tally* all_;
    coterie::rng random_;
    std::unique_ptr<load_target> target_;
    std::optional<load_call> last_member_;
    steady_time end_{};
};

/// Shows each second how it goes, until all clients have ended.
void show_progress(const tally& all, const std::atomic<std::size_t>& running) {
    std::uint64_t before = 0;
    steady_time next = coterie::steady_clock::now();
    for (int second = 1;; ++second) {
        next += 1s;
        while (coterie::steady_clock::now() < next) {
            if (running == 0) return;
            std::this_thread::sleep_for(10ms);
        }
        const std::uint64_t done = all.done;
        fmt::print(stderr, "{:4} s {:9} requests/s", second, done - before);
        if (all.failed != 0) fmt::print(stderr, ", {} failed", all.failed.load());
        if (all.unknown != 0) fmt::print(stderr, ", {} unknown", all.unknown.load());
        fmt::print(stderr, "\n");
        before = done;
    }
}

void show_latencies(const char* name, std::vector<float>& all, double seconds) {
    if (all.empty()) return;
    std::ranges::sort(all);
    const auto at = [&](double share) {
        const auto place = static_cast<std::size_t>(share * static_cast<double>(all.size()));
        return all[std::min(place, all.size() - 1)];
    };
    fmt::print("{:8}{:10}{:10.0f}{:9.2f}{:9.2f}{:9.2f}{:9.2f}{:9.2f}\n", name, all.size(),
               static_cast<double>(all.size()) / seconds, at(0.5), at(0.9), at(0.99), at(0.999),
               all.back());
}

void show_table(memory& sum, const tally& all, double seconds) {
    fmt::print("{:8}{:>10}{:>10}{:>9}{:>9}{:>9}{:>9}{:>9}\n", "", "requests", "a second", "p50 ms",
               "p90 ms", "p99 ms", "p99.9 ms", "longest");
    show_latencies("reads", sum.milliseconds[0], seconds);
    show_latencies("writes", sum.milliseconds[1], seconds);
    std::vector<float> both = std::move(sum.milliseconds[0]);
    both.insert(both.end(), sum.milliseconds[1].begin(), sum.milliseconds[1].end());
    show_latencies("all", both, seconds);
    fmt::print("{:8}{:10}\n{:8}{:10}\n", "failed", all.failed.load(), "unknown",
               all.unknown.load());
    if (sum.errors.empty()) return;
    fmt::print("attempts that failed:\n");
    for (const auto& [kind, count] : sum.errors)
        fmt::print("{:10}  {}\n", count, examples::for_terminal(kind));
}

/// Asks the cluster what is left, and says what was lost.
int show_verdict(const load_options& options, const std::vector<load_record>& records) {
    const auto remains =
        read_remains(records, options.target, options.copies, nanoseconds_of(options.patience));
    if (!remains.has_value()) {
        fmt::print("the check still fails after {} s: {}\n", options.patience,
                   examples::for_terminal(remains.error()));
        return is_wrong;
    }
    const std::vector<std::string> faults = judge_remains(records, *remains);
    for (const std::string& fault : faults) fmt::print("{}\n", examples::for_terminal(fault));
    if (!faults.empty()) return is_wrong;
    fmt::print("nothing is lost: {} keys, the replicas of each are equal\n", remains->size());
    return 0;
}

/// Of options that are right alone, but not together.
std::string what_is_wrong(const load_options& o) {
    const auto has = [&](const char* type) {
        return std::ranges::find(o.types, type) != o.types.end();
    };
    if (!o.history.empty() && has("set")) return "--history: expected no sets in --types";
    if (o.wants_verdict && has("lock"))
        return "--judge: expected no locks in --types: only the engine raft can decide SET NX";
    if (!o.etcd.empty() && (o.wants_verdict || o.types != std::vector<std::string>{"text"}))
        return "--etcd: expected --types text, and no --judge";
    return "";
}

/// Returns: why none of the nodes answers; nothing if one does.
std::string find_silence(const load_target_options& target) {
    std::string why;
    for (const std::string& node : target.nodes) {
        const auto said = ask_node(node, target.password, {"PING"}, target.timeout);
        if (said.has_value()) return "";
        why += (why.empty() ? "" : "; ") + said.error();
    }
    return why;
}

int run_load(load_options options, const std::vector<load_type>& types) {
    options.target.timeout =
        std::chrono::ceil<std::chrono::milliseconds>(nanoseconds_of(options.timeout));
    options.target.has_stamps = options.wants_verdict;
    if (!options.etcd.empty())
        options.target.nodes = options.etcd;
    else if (const std::string why = find_silence(options.target); !why.empty())
        return fail("--at: " + why);
    // What somebody judges must begin with nothing.
    options.target.prefix = "load";
    if (options.is_recorded()) {
        const auto now = std::chrono::system_clock::now().time_since_epoch();
        options.target.prefix +=
            fmt::format("{:x}", std::chrono::floor<std::chrono::milliseconds>(now).count());
    }
    std::signal(SIGINT, [](int) { is_interrupted = true; });

    tally all;
    std::vector<std::unique_ptr<load_client>> clients;
    for (std::size_t i = 0; i < options.clients; ++i)
        clients.push_back(std::make_unique<load_client>(options, types, i, all));
    const steady_time start = coterie::steady_clock::now();
    const steady_time end =
        options.requests != 0 ? steady_time::max() : start + nanoseconds_of(options.seconds);
    std::atomic<std::size_t> running = clients.size();
    {
        std::vector<std::jthread> threads;
        for (const auto& c : clients)
            threads.emplace_back([&, client = c.get()] {
                client->run(start, end);
                --running;
            });
        show_progress(all, running);
    }
    const std::chrono::duration<double> took = coterie::steady_clock::now() - start;

    memory sum;
    for (const auto& c : clients) {
        for (std::size_t i = 0; i < sum.milliseconds.size(); ++i)
            sum.milliseconds[i].insert(sum.milliseconds[i].end(),
                                       c->remembered.milliseconds[i].begin(),
                                       c->remembered.milliseconds[i].end());
        for (const auto& [kind, count] : c->remembered.errors) sum.errors[kind] += count;
        std::ranges::move(c->remembered.records, std::back_inserter(sum.records));
    }
    show_table(sum, all, took.count());
    std::fflush(stdout);
    if (!options.history.empty()) {
        if (!examples::try_write_private_file(options.history, history_text(sum.records))) {
            return fail("--history " + options.history + ": cannot be written");
        }
    }
    if (all.done == 0)
        return fail("no request succeeded" +
                    (sum.errors.empty() ? "" : "; one response was: " + sum.errors.begin()->first));
    return options.wants_verdict ? show_verdict(options, sum.records) : 0;
}

}  // namespace

void add_load(CLI::App& app, tool& chosen) {
    const auto options = std::make_shared<load_options>();
    load_options& o = *options;
    CLI::App* const command = examples::add_subcommand(
        app, "load",
        {.summary = "Generates load on a cluster, and measures throughput and latency.",
         .details = "Its keys start with \"load\". The row \"unknown\" counts the requests without "
                    "a response.\n"
                    "The example uses the cluster from the example of kv --help.",
         .example = "kv load --clients 8 --seconds 3"});
    const auto add = [&](const char* name, auto& value, const char* type, const char* what) {
        return command->add_option(name, value, what)->type_name(type);
    };
    add_cluster_arguments(*command, o.cluster);
#ifdef KV_HAS_HTTP
    add("--etcd", o.etcd, "URL", "etcd servers to use instead, as http://127.0.0.1:2379")
        ->default_str("none")
        ->check(examples::no_login_in_address())
        ->check(examples::no_octal_address())
        ->delimiter(',')
        ->allow_extra_args(false);
#endif
    add("--clients", o.clients, "NUMBER", "number of clients, each with one request in flight")
        ->capture_default_str()
        ->check(examples::between(1, 10'000));
    add("--seconds", o.seconds, "SECONDS", "duration of the run, in seconds")
        ->capture_default_str()
        ->check(examples::above_zero());
    add("--requests", o.requests, "NUMBER", "total number of requests, instead of --seconds")
        ->default_str("no limit")
        ->check(examples::above_zero());
    add("--rate", o.rate, "NUMBER", "requests per second of all clients together")
        ->default_str("no limit")
        ->check(examples::above_zero());
    add("--types", o.types, "TYPES", "data types of the keys, where a lock is SET NX and DEL")
        ->default_str(o.types.front())
        ->delimiter(',')
        ->allow_extra_args(false)
        ->check(examples::one_of({"text", "lock", "number", "set"}));
    add("--keys", o.keys, "NUMBER", "number of keys of each type")
        ->capture_default_str()
        ->check(examples::above_zero());
    add("--reads", o.reads, "PERCENT", "share of reads among the requests, in percent")
        ->capture_default_str()
        ->check(examples::between(0, 100));
    add("--value-size", o.target.value_size, "BYTES", "minimum size of a value, in bytes")
        ->capture_default_str()
        ->check(examples::between(0, 1 << 20));
    add("--seed", o.seed, "NUMBER", "seed of the random choices")
        ->capture_default_str()
        ->check(examples::whole_number());
    add("--timeout", o.timeout, "SECONDS", "timeout of one attempt, in seconds")
        ->capture_default_str()
        ->check(examples::above_zero());
    add("--patience", o.patience, "SECONDS",
        "deadline of a request with all its retries, in seconds")
        ->capture_default_str()
        ->check(examples::above_zero());
    add("--history", o.history, "FILE",
        "record the history in this file, for the checker `linearizable`; not for sets")
        ->default_str("none")
        ->check(examples::writable_file());
    command->add_flag("--judge", o.wants_verdict,
                      "with the dynamo engine, check for lost writes at the end, and exit with "
                      "status 3 if there is one; --at must name all nodes");
    add("--copies", o.copies, "REPLICAS", "replication factor that --judge expects")
        ->capture_default_str()
        ->check(examples::above_zero());
    command->callback([&chosen, options, command] {
        chosen = [options, command] {
            if (command->count("--requests") > 0 && command->count("--seconds") > 0)
                return fail("--requests: cannot be combined with --seconds", bad_input);
            if (!options->etcd.empty() && command->count("--at") > 0)
                return fail("--etcd: cannot be combined with --at", bad_input);
            std::vector<load_type> types;
            for (const std::string& name : options->types)
                types.push_back(static_cast<load_type>(std::ranges::find(load_type_names, name) -
                                                       std::begin(load_type_names)));
            if (const std::string wrong = what_is_wrong(*options); !wrong.empty())
                return fail(wrong, bad_input);
            const auto cluster = read_cluster_arguments(options->cluster);
            if (!cluster.has_value()) return fail(cluster.error(), bad_input);
            options->target.nodes = cluster->at;
            options->target.password = cluster->password;
            return run_load(*options, types);
        };
    });
}

}  // namespace kv

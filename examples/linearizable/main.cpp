// SPDX-License-Identifier: BSL-1.0

// Judges recorded histories, and shows of each bad one the operations that no order explains.
//
//   linearizable history.edn register.log    a verdict a line; what is wrong below it
//   linearizable --svg why.svg FILE...       the same, drawn
//   linearizable --initial 0 FILE            registers that hold 0 at first
//   linearizable --ignore-field status FILE  a field that is no outcome
//
// Status: 0 all linearizable, 3 one is not, 4 else if one is unknown; 2 if a file is not understood.

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <mutex>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <system_error>
#include <thread>
#include <type_traits>
#include <vector>

#include <unistd.h>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <CLI/CLI.hpp>

#include <coterie/check/linearizable.hpp>
#include <coterie/check/model.hpp>
#include <coterie/check/recorded.hpp>
#include <coterie/check/recorded_error.hpp>
#include <coterie/check/recorded_events.hpp>
#include <coterie/check/recorded_models.hpp>
#include <coterie/check/recorded_store.hpp>
#include <coterie/check/recorded_value.hpp>
#include <coterie/check/register_model.hpp>
#include <coterie/check/verdict.hpp>
#include <coterie/core/printable.hpp>
#include <coterie/core/text.hpp>

#include "common/arguments.hpp"
#include "common/file.hpp"
#include "common/help.hpp"
#include "common/intervals.hpp"
#include "common/program.hpp"
#include "common/text_input.hpp"
#include "linearizable/advice.hpp"

namespace {

namespace check = coterie::check;
using examples::bad_input;
using examples::for_terminal;

constexpr int not_linearizable = 3, not_known = 4;
constexpr std::size_t longest_line = 300;  // A read of a set has all elements.
constexpr std::size_t most_drawn = 100;

struct options {
    std::vector<std::string> files, ignored_fields;
    std::string svg;
    std::optional<check::recorded_object> object;
    std::string initial = "nil";
    bool is_quiet = false, wants_times = false, has_refusals = false;
    check::search_limits limits;
};

/// Says on stderr, every second, that it is still at work, if that is a terminal.
class progress {
public:
    explicit progress(const std::string& file) {
        if (::isatty(STDERR_FILENO) != 1) return;
        thread_ = std::jthread([file](const std::stop_token& stop) {
            std::mutex mutex;
            std::condition_variable_any woken;
            std::unique_lock lock(mutex);
            for (int seconds = 1;; ++seconds) {
                woken.wait_for(lock, stop, std::chrono::seconds(1), [] { return false; });
                if (stop.stop_requested()) return;
                fmt::print(stderr, "linearizable: {}: {} s\n", file, seconds);
            }
        });
    }

private:
    std::jthread thread_;
};

class judge {
public:
    explicit judge(const options& given) : given_(&given) {}

    void read(const std::string& path) {
        const std::string file = path == "-" ? "standard input" : for_terminal(path);
        std::string text;
        try {
            text = examples::read_text(path);
        } catch (const examples::text_error& error) {
            return refuse(error.what());
        }
        const auto recorded = check::parse_events(text, given_->ignored_fields);
        if (!recorded.has_value()) return refuse(file, recorded.error());
        check::with_model_of(given_->object.value_or(check::object_of(*recorded)),
                             [&](const auto& model) { judge_as(file, *recorded, model); });
    }

    int finish() {
        if (given_->wants_times) {
            const double s = std::chrono::duration<double>(spent_).count();
            fmt::print(stderr, "{} operations in {:.3f} s: {:.0f} a second\n", operations_, s,
                       s > 0 ? static_cast<double>(operations_) / s : 0);
        }
        if (!given_->svg.empty()) {
            if (!examples::try_write_private_file(given_->svg, examples::draw_svg(pictures_)))
                refuse("cannot write " + given_->svg);
        }
        if (has_refused_) return bad_input;
        return is_any_bad_ ? not_linearizable : is_any_unknown_ ? not_known : 0;
    }

private:
    void refuse(const std::string& why) {
        fmt::print(stderr, "linearizable: {}\n", for_terminal(why));
        has_refused_ = true;
    }

    void refuse(const std::string& file, const check::recorded_error& error) {
        refuse(fmt::format("{}, {}; {}", file, coterie::to_string(error),
                           linearizable_tool::advice(error)));
    }

    /// Says what the verdict is based on, and what was left out on purpose.
    static void report_input(const check::recorded_events& recorded) {
        const auto of_clients =
            std::ranges::count_if(recorded.events, &check::recorded_event::is_of_client);
        fmt::print("   events read: {}{}\n", of_clients,
                   recorded.is_ordered_by_time ? ", ordered by their times" : "");
        if (recorded.is_ordered_by_lines_alone && check::client_numbers(recorded).size() > 1)
            fmt::print(
                "   the events are taken in the order of their lines; concatenated logs need "
                "timestamps\n");
        if (const auto others = std::ssize(recorded.events) - of_clients; others != 0)
            fmt::print("   nemesis events skipped: {}\n", others);
        if (recorded.skipped_lines != 0)
            fmt::print("   lines that are not events: {}\n", recorded.skipped_lines);
        if (!recorded.skipped_fields.empty())
            fmt::print("   fields skipped: {}\n",
                       coterie::clipped(fmt::to_string(fmt::join(recorded.skipped_fields, ", ")),
                                        longest_line));
    }

    /// Says who the clients of a picture are, if they have names.
    template <class History>
    static void report_names(const check::recorded_events& recorded, const History& h,
                             const check::verdict& v) {
        std::map<check::client_id, bool> is_blamed;
        for (const check::operation_id id : v.offending) is_blamed[h[id].client] = true;
        std::vector<std::string> names;
        for (const auto& [process, id] : check::client_numbers(recorded))
            if (is_blamed[id] && process.number().value_or(-1) < 0)
                names.push_back(fmt::format("client {} is {}", id, process.text()));
        if (!names.empty())
            fmt::print("   {}\n",
                       coterie::clipped(fmt::to_string(fmt::join(names, ", ")), longest_line));
    }

    template <class Model>
    void judge_as(const std::string& file, const check::recorded_events& recorded, Model m) {
        const auto initial = *check::recorded_value::parse(given_->initial);
        if constexpr (std::is_same_v<Model, check::recorded_register>) {
            m.each.at_first = initial;
        } else if constexpr (std::is_same_v<Model, check::recorded_store>) {
            m.at_first = initial;
        } else if (!initial.is_nil() &&
                   !(std::is_same_v<Model, check::recorded_counter> && initial == 0)) {
            return refuse(file +
                          ": --initial is for registers and stores; record the first value "
                          "of another object as a call");
        }
        const auto h = check::history_from<Model>(
            recorded, given_->has_refusals ? check::failed_calls::were_refused
                                           : check::failed_calls::did_not_happen);
        if (!h.has_value()) return refuse(file, h.error());
        const auto known = std::count_if(h->begin(), h->end(),
                                         [](const auto& op) { return op.output.has_value(); });
        if (known == 0)
            return refuse(file +
                          ": expected an operation that has succeeded; there is none to check");
        const auto start = std::chrono::steady_clock::now();
        const check::verdict v = [&] {
            const progress told(file);
            return check::linearizable(*h, m, given_->limits);
        }();
        spent_ += std::chrono::steady_clock::now() - start;
        operations_ += h->size();
        is_any_bad_ = is_any_bad_ || v.answer == check::answer::no;
        is_any_unknown_ = is_any_unknown_ || v.answer == check::answer::unknown;
        fmt::print("{}: {}", file,
                   v.answer == check::answer::yes  ? "linearizable"
                   : v.answer == check::answer::no ? "not linearizable"
                                                   : "unknown");
        if (!given_->is_quiet)
            fmt::print("; {} operation{}, {} with a known outcome", h->size(),
                       h->size() == 1 ? "" : "s", known);
        fmt::print("\n");
        if (v.answer == check::answer::no) show(file, *h, m, v);
        if (given_->is_quiet && recorded.is_ordered_by_time)
            fmt::print(
                stderr,
                "linearizable: {}: the events are ordered by their times, not by their lines\n",
                file);
        if (given_->is_quiet) return;
        report_names(recorded, *h, v);
        report_input(recorded);
    }

    template <class History, class Model>
    void show(const std::string& file, const History& h, const Model& m, const check::verdict& v) {
        // The other lines of the reason are the operations, which are drawn here.
        std::string reason =
            coterie::clipped(v.reason.substr(0, v.reason.find('\n')), longest_line);
        // A picture is as wide as it has operations, so its size is quadratic in them.
        const auto shown = std::span(v.offending).last(std::min(v.offending.size(), most_drawn));
        if (shown.size() < v.offending.size())
            reason += fmt::format("; the last {} of {} operations", most_drawn, v.offending.size());
        examples::picture drawn{file + ": not linearizable", reason, {}, h.size()};
        for (const check::operation_id id : shown) {
            const auto& op = h[id];
            drawn.intervals.push_back({op.client, op.invoked.time_since_epoch().count(),
                                       op.ended.time_since_epoch().count(),
                                       m.text(op.input, &*op.output)});
        }
        const auto last =
            std::max_element(drawn.intervals.begin(), drawn.intervals.end(),
                             [](const auto& a, const auto& b) { return a.end < b.end; });
        if (last != drawn.intervals.end()) last->is_blamed = true;
        if (!given_->is_quiet) {
            fmt::print("   {}:\n{}", reason, examples::draw_intervals(drawn.intervals));
            if constexpr (std::is_same_v<Model, check::recorded_register>) explain(h, m, v);
            if constexpr (std::is_same_v<Model, check::recorded_queue>)
                if (check::is_linearizable(h, check::recorded_unordered_queue(), given_->limits) ==
                    check::answer::yes)
                    fmt::print(
                        "   It is linearizable if the order of elements is free: pass --object "
                        "unordered-queue.\n");
        }
        if (!given_->svg.empty()) pictures_.push_back(std::move(drawn));
    }

    /// Says so where a value may have been there before the history.
    static void explain(const check::history_of<check::recorded_register>& h,
                        const check::recorded_register& m, const check::verdict& v) {
        // Each look costs a pass through the history, and the reads to blame are among the last.
        const std::size_t few = std::min(v.offending.size(), most_drawn);
        for (const check::operation_id id : std::span(v.offending).last(few)) {
            const auto& [key, call] = h[id].input;
            const auto& found = h[id].output->value;
            if (call.kind != check::register_call::read) continue;
            const bool is_known = std::any_of(h.begin(), h.end(), [&](const auto& op) {
                return op.input.key == key && op.input.call.kind != check::register_call::read &&
                       op.input.call.value == found;
            });
            if (!is_known && found != m.each.at_first)
                return fmt::print(
                    "   No operation wrote {}. If that is the initial value, pass it to "
                    "--initial.\n",
                    coterie::clipped(found->text(), longest_line));
        }
    }

    const options* given_;
    std::vector<examples::picture> pictures_;
    std::chrono::steady_clock::duration spent_{};
    std::size_t operations_ = 0;
    bool has_refused_ = false, is_any_bad_ = false, is_any_unknown_ = false;
};

/// Returns what is wrong with options that are each right by themselves; empty if nothing is.
std::string contradiction_in(const options& given) {
    if (!check::recorded_value::parse(given.initial).has_value())
        return fmt::format("--initial {}: expected a value, as 0, \"a\" or nil",
                           examples::shown(given.initial));
    if (std::ranges::count(given.files, "-") > 1) return "-: expected standard input once";
    for (const std::string& name : given.ignored_fields)
        if (name == "process" || name == "type" || name == "f" || name == "value")
            return fmt::format("--ignore-field {}: the check needs this field", name);
    for (const std::string& file : given.files)
        if (std::error_code unknown; std::filesystem::equivalent(file, given.svg, unknown))
            return fmt::format("--svg {}: would overwrite a history", given.svg);
    return {};
}

int run(int argc, char** argv) {
    options given;
    CLI::App app{"", "linearizable"};
    examples::set_help_text(
        app, {.summary = "Checks recorded histories for linearizability, and shows the operations "
                         "that violate it.",
              .details =
                  "The exit status is 0 if all histories are linearizable, and 3 if one is not. "
                  "Otherwise it is 4 if a verdict is unknown. An unreadable file gives status 2.\n"
                  "Events are ordered by their index if each has a distinct one, and otherwise by "
                  "line. Timestamps that contradict this order take precedence, so you can "
                  "concatenate the logs of clients that share a clock.\n"
                  "A field that may hold an outcome, an argument or a key is an error, unless you "
                  "pass --ignore-field. Review the list of other skipped fields, because an "
                  "outcome can have any name.\n"
                  "A file may have up to 512 MiB, and a line up to 128 MiB.\n"
                  "The example has a stale read, so it exits with status 3.",
              .example = "linearizable tests/data/histories/generated-register-stale.log"});
    app.add_option("files", given.files,
                   "history.edn, history.txt or a log of Jepsen or Maelstrom, or the same as JSON; "
                   "- is standard input")
        ->required()
        ->check(examples::not_empty("the name of a file"));
    using enum check::recorded_object;
    const std::map<std::string, check::recorded_object> objects{
        {"register", registers}, {"key-value", key_value}, {"set", set},
        {"queue", queue},        {"counter", counter},     {"unordered-queue", unordered_queue},
        {"mutex", mutex},        {"lock", lock},           {"store", store}};
    std::vector<std::string> names;
    for (const auto& [name, _] : objects) names.push_back(name);
    std::string object;
    app.add_option("--object", object, "model to check against")
        ->default_str("inferred from the names of the operations")
        ->check(examples::one_of(names));
    app.add_option("--initial", given.initial, "initial value of each register")
        ->capture_default_str();
    app.add_flag("--refusals", given.has_refusals,
                 "treat a failed cas as a read of another value, and a failed dequeue as a read of "
                 "an empty queue; otherwise failed operations did not happen");
    app.add_option("--ignore-field", given.ignored_fields,
                   "skip this field of the events; can be repeated")
        ->default_str("none")
        ->allow_extra_args(false)
        ->check(examples::not_empty("the name of a field"));
    app.add_option("--svg", given.svg, "draw the violations into this SVG file")
        ->default_str("none")
        ->check(examples::writable_file());
    app.add_flag("--quiet", given.is_quiet, "print only the verdicts");
    app.add_flag("--summary", given.wants_times, "print the time of the check to standard error");
    app.add_option("--steps", given.limits.steps,
                   "number of search steps for one file, after which the verdict is unknown")
        ->capture_default_str()
        ->check(examples::whole_number());
    if (const auto status = examples::parse(app, argc, argv)) return *status;
    if (!object.empty()) given.object = objects.at(object);
    if (const std::string wrong = contradiction_in(given); !wrong.empty()) {
        fmt::print(stderr, "linearizable: {}\n", for_terminal(wrong));
        return bad_input;
    }
    judge all(given);
    for (const std::string& file : given.files) all.read(file);
    return all.finish();
}

}  // namespace

int main(int argc, char** argv) { return examples::run_program("linearizable", run, argc, argv); }

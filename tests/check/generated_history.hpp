// SPDX-License-Identifier: BSL-1.0
#pragma once

// Generates the text of a recorded history from a seed, with a verdict that is known by construction.
//
// Simulated clients send requests to one sequential store. A request takes effect at one instant between its invocation
// and its response. After a time-out it has taken effect, takes effect later, or never does. So the history is
// linearizable.
//
// Midway, client 0 writes a value, overwrites it, and reads. No other request writes the first value, and these three
// never time out. With `has_stale_read` the read returns the first value, which no order of the operations explains.
// Nothing here uses the library's models or its search.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/random.hpp>

namespace coterie::test {

/// The object of a history, and the syntax of its events.
enum class history_format : std::uint8_t {
    register_log,   ///< read, write and cas, as lines of Jepsen's log
    register_edn,   ///< the same as EDN maps
    key_value_edn,  ///< get, put and append, as EDN maps with a `:key`
};

struct history_options {
    history_format format = history_format::register_log;
    std::uint64_t seed = 1;
    std::size_t clients = 5;
    std::size_t operations = 80;        ///< the random ones; client 0 adds its three
    std::uint64_t keys = 4;             ///< of a key-value store
    std::uint64_t timeout_percent = 0;  ///< of the random operations
    bool has_stale_read = false;        ///< changes one response, and nothing else
};

namespace detail {

class history_generator {
public:
    explicit history_generator(const history_options& options)
        : options_(options), random_(options.seed), clients_(options.clients) {
        for (std::size_t i = 0; i < clients_.size(); ++i) clients_[i].process = i;
    }

    std::string run() && {
        while (invoked_ < options_.operations || scripted_ < script_length || open_ > 0) {
            step(uniform_below(random_, clients_.size()));
            if (!delayed_.empty() && uniform_below(random_, 10) == 0) {
                apply(delayed_.back());
                delayed_.pop_back();
            }
        }
        return std::move(text_);
    }

private:
    enum class call : std::uint8_t {
        read,
        write,
        cas,
        append
    };

    struct request {
        call what = call::read;
        std::uint64_t key = 0;
        // Without the braces, g++ warns about each designated initializer that omits these two.
        std::string value{}, expected{};
        bool times_out = false, is_stale = false, is_applied = false, is_refused = false;
    };

    struct client {
        std::size_t process = 0;
        std::optional<request> open;
    };

    static constexpr std::size_t script_length = 3;
    /// Random requests use the values below this one. Few values make many orders plausible to a search.
    static constexpr std::uint64_t register_values = 5;
    static constexpr const char* overwritten = "8";
    static constexpr const char* overwriting = "9";

    [[nodiscard]] bool is_key_value() const {
        return options_.format == history_format::key_value_edn;
    }

    void step(std::size_t index) {
        client& c = clients_[index];
        if (!c.open.has_value()) {
            c.open = next_request(index);
            if (!c.open.has_value()) return;
            ++open_;
            record(c.process, "invoke", *c.open, value_of(*c.open));
            return;
        }
        request& r = *c.open;
        if (r.times_out) {
            time_out(c.process, r);
        } else if (r.is_applied) {
            record(c.process, r.is_refused ? "fail" : "ok", r, value_of(r));
        } else {
            apply(r);
            return;
        }
        c.open.reset();
        --open_;
    }

    std::optional<request> next_request(std::size_t index) {
        if (index == 0 && scripted_ < script_length && invoked_ >= options_.operations / 2) {
            ++scripted_;
            if (scripted_ == script_length) return request{.is_stale = options_.has_stale_read};
            return request{.what = call::write,
                           .value = scripted_ == 1 ? overwritten : overwriting};
        }
        if (invoked_ == options_.operations) return std::nullopt;
        ++invoked_;
        request r = is_key_value() ? key_value_request() : register_request();
        r.times_out = uniform_below(random_, 100) < options_.timeout_percent;
        return r;
    }

    request register_request() {
        const auto value = [&] { return std::to_string(uniform_below(random_, register_values)); };
        const std::uint64_t choice = uniform_below(random_, 3);
        if (choice == 0) return {.what = call::read};
        if (choice == 1) return {.what = call::write, .value = value()};
        return {.what = call::cas, .value = value(), .expected = value()};
    }

    request key_value_request() {
        const std::uint64_t key = uniform_below(random_, options_.keys);
        const std::uint64_t choice = uniform_below(random_, 5);
        if (choice < 2) return {.what = call::read, .key = key};
        return {.what = choice == 2 ? call::write : call::append,
                .key = key,
                .value = "v" + std::to_string(invoked_) + ";"};
    }

    void apply(request& r) {
        std::string& held = store_[r.key];
        r.is_applied = true;
        r.is_refused = r.what == call::cas && held != r.expected;
        if (r.what == call::read)
            r.value = r.is_stale ? overwritten : held;
        else if (r.what == call::append)
            held += r.value;
        else if (!r.is_refused)
            held = r.value;
    }

    void time_out(std::size_t& process, request& r) {
        // A read has no effect, so its client can report a definite failure.
        if (r.what == call::read) {
            record(process, "fail", r, ":timed-out");
            return;
        }
        record(process, "info", r, ":timed-out");
        // The request may still be in flight, so Jepsen gives its client a new process number.
        process += clients_.size();
        const std::uint64_t fate = uniform_below(random_, 3);
        if (fate == 0) apply(r);
        if (fate == 1) delayed_.push_back(r);
    }

    [[nodiscard]] std::string value_of(const request& r) const {
        if (r.what == call::cas) return "[" + r.expected + " " + r.value + "]";
        if (r.what == call::read && !r.is_applied) return "nil";
        if (is_key_value()) return '"' + r.value + '"';
        return r.value.empty() ? "nil" : r.value;
    }

    [[nodiscard]] std::string name_of(call what) const {
        if (what == call::read) return is_key_value() ? "get" : "read";
        if (what == call::write) return is_key_value() ? "put" : "write";
        return what == call::cas ? "cas" : "append";
    }

    void record(std::size_t process, const std::string& type, const request& r,
                const std::string& value) {
        const std::string number = std::to_string(process), name = name_of(r.what);
        if (options_.format == history_format::register_log) {
            text_ += "INFO  jepsen.util - " + number + "\t:" + type + "\t:" + name + "\t" + value;
        } else {
            text_ += "{:process " + number + ", :type :" + type + ", :f :" + name;
            if (is_key_value()) text_ += ", :key \"k" + std::to_string(r.key) + '"';
            text_ += ", :value " + value + "}";
        }
        text_ += '\n';
    }

    history_options options_;
    rng random_;
    std::vector<client> clients_;
    std::vector<request> delayed_;  // They have timed out, and take effect later.
    std::map<std::uint64_t, std::string> store_;
    std::size_t invoked_ = 0, scripted_ = 0, open_ = 0;
    std::string text_;
};

}  // namespace detail

/// Returns the events of a history, one on each line. It is linearizable unless `has_stale_read` is set.
[[nodiscard]] inline std::string generated_history(const history_options& options) {
    return detail::history_generator(options).run();
}

}  // namespace coterie::test

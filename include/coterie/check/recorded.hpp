// SPDX-License-Identifier: BSL-1.0
#pragma once

// Makes histories from the files of Jepsen, Maelstrom and porcupine. recorded_events.hpp lists the formats.
//
//   const auto h = check::parse_register_log(text);       // expected<history, recorded_error>
//   if (h) check::linearizable(*h, check::recorded_register());
//
//   const auto events = check::parse_events(text);        // or of whatever the calls are of
//   check::with_model_of(check::object_of(*events), [&](const auto& model) { ... });
//
// The time of an event is its line, as nanoseconds, or one more than the time of the event before it, if that is later.
// A call that ends with :info, or not at all, is of unknown outcome. A call that ends with :fail did not happen, for an
// unknown reason.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <coterie/check/detail/recorded_calls.hpp>
#include <coterie/check/detail/words.hpp>
#include <coterie/check/history.hpp>
#include <coterie/check/key_value_model.hpp>
#include <coterie/check/model.hpp>
#include <coterie/check/recorded_error.hpp>
#include <coterie/check/recorded_events.hpp>
#include <coterie/check/recorded_models.hpp>
#include <coterie/check/recorded_value.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check {

/// The meaning of a call that ended with `:fail`.
enum class failed_calls : std::uint8_t {
    did_not_happen,  ///< it did not happen, and says nothing else, as Jepsen means it
    were_refused,  ///< without an `:error`, the object refused it: a `cas` found another value, a queue was empty
};

/// Finds the kind of object from the names of the calls. Complexity: linear.
[[nodiscard]] inline recorded_object object_of(const recorded_events& recorded);

/// Returns the number that history_from() gives to each process.
///
/// A process that is a number keeps it. The others get numbers after the largest. Complexity: n log n, for n events.
[[nodiscard]] inline std::map<recorded_value, client_id> client_numbers(
    const recorded_events& recorded);

/// Makes a history for a model from recorded events.
///
/// M is one of the recorded models or key_value_model. Events of `:nemesis` are left out. Values may have the key in
/// front, as in `[key value]`, if all have.
/// A lock name that several processes use is a key too. A `drain` counts as concurrent dequeues, so the queue need not
/// be empty afterwards. To start registers at another value than nil, set `model.each.at_first`.
///
/// Errors: the first event that does not fit, with its line. Complexity: n log n, for n events.
template <model M>
[[nodiscard]] expected<history_of<M>, recorded_error> history_from(
    const recorded_events& recorded, failed_calls failed = failed_calls::did_not_happen);

/// Reads a history of registers. Errors and complexity: those of parse_events() and history_from().
[[nodiscard]] inline expected<history_of<recorded_register>, recorded_error> parse_register_log(
    std::string_view text, failed_calls failed = failed_calls::did_not_happen);

/// Reads a history of a key-value store, as parse_register_log() does.
[[nodiscard]] inline expected<history_of<key_value_model>, recorded_error> parse_key_value_log(
    std::string_view text);

// --- details ---------------------------------------------------------------------------------------

namespace detail {

/// Whether the value of an event is steps such as [:r 1 nil].
inline bool is_transaction(const recorded_event& e) {
    const auto steps = e.value.value_or(recorded_value()).elements();
    if (steps.empty()) return e.call == "txn";
    const auto parts = steps[0].elements();
    return parts.size() == 3 && index_of(parts[0].characters(), store_call_names).has_value();
}

/// Where the events of a history have the key of the object.
enum class key_place : std::uint8_t {
    apart,     // in :key, or there is one object
    in_front,  // the value is [key value], or [key old new]
    alone,     // the value is the key: a lock by its name
};

inline bool is_acquire(std::string_view call) { return call == "acquire" || call == "lock"; }

/// Whether locks are called by name. What no two processes say is the name of the process.
inline bool has_named_locks(const recorded_events& recorded) {
    std::map<recorded_value, recorded_value> first;
    bool is_shared = false;
    for (const recorded_event& e : recorded.events) {
        if (e.type != event_type::invoke || !e.is_of_client()) continue;
        if (e.key.has_value() || !e.value.has_value() || e.value->is_nil()) return false;
        if (!is_acquire(e.call)) continue;
        is_shared = first.try_emplace(*e.value, e.process).first->second != e.process || is_shared;
    }
    return is_shared;
}

inline key_place key_place_of(const recorded_events& recorded) {
    const auto is_in_front = [](const recorded_event& e) {
        if (e.type != event_type::invoke || e.key.has_value() || !e.is_of_client()) return true;
        if (is_transaction(e)) return false;
        const auto parts = e.value.value_or(recorded_value()).elements();
        if (e.call != "cas") return parts.size() == 2;
        return parts.size() == 3 || (parts.size() == 2 && parts[1].elements().size() == 2);
    };
    if (std::all_of(recorded.events.begin(), recorded.events.end(), is_in_front))
        return key_place::in_front;
    return has_named_locks(recorded) ? key_place::alone : key_place::apart;
}

/// Takes the key off the value of an event.
inline recorded_call call_of(const recorded_event& e, key_place place) {
    recorded_call c{e.call, e.key.value_or(recorded_value()), e.value};
    if (e.key.has_value() || place == key_place::apart || !e.value.has_value()) return c;
    if (place == key_place::alone) {
        return e.type == event_type::invoke ? recorded_call{c.name, *e.value, std::nullopt} : c;
    }
    const auto parts = e.value->elements();
    if (parts.size() < 2 || parts.size() > 3) return c;
    c.key = parts[0];
    c.value = parts[1];
    if (parts.size() == 3) c.value = recorded_value::pair_of(parts[1], parts[2]);
    return c;
}

/// Whether the calls of a lock give fencing tokens and take them.
inline bool has_tokens(const recorded_events& recorded) {
    const key_place place = key_place_of(recorded);
    if (place == key_place::alone) return false;
    bool is_granted = false;
    for (const recorded_event& e : recorded.events) {
        if (!e.is_of_client() || (e.type != event_type::invoke && e.type != event_type::ok))
            continue;
        const recorded_call c = call_of(e, place);
        const bool acquires = is_acquire(c.name);
        const bool is_invoked = e.type == event_type::invoke;
        const bool is_number = c.value.value_or(recorded_value()).number().has_value();
        if (acquires ? is_number == is_invoked : is_invoked && !is_number) return false;
        is_granted = is_granted || (acquires && !is_invoked);
    }
    return is_granted;
}

/// Joins events to operations.
template <class M>
class history_maker {
public:
    history_maker(const recorded_events& recorded, failed_calls failed)
        : recorded_(&recorded), failed_(failed), place_(key_place_of(recorded)) {}

    [[nodiscard]] expected<history_of<M>, recorded_error> make() {
        for (const auto& [process, id] : client_numbers(*recorded_)) clients_[process].id = id;
        for (const recorded_event& e : recorded_->events) {
            now_ = std::max(now_ + std::chrono::nanoseconds(1),
                            steady_time(std::chrono::nanoseconds(e.line)));
            if (!e.is_of_client()) continue;
            const auto added = add(e, clients_.find(e.process)->second);
            if (!added.has_value())
                return unexpected(recorded_error{added.error(), e.line, e.column});
        }
        for (const auto& [process, c] : clients_)
            if (c.open != nullptr && is_drain(*c.open))
                return unexpected(
                    recorded_error{recorded_errc::unknown_drain, c.open->line, c.open->column});
        if (!is_anything_invoked_)
            return unexpected(
                recorded_error{recorded_errc::no_operations,
                               recorded_->events.empty() ? 1 : recorded_->events.back().line});
        return std::move(result_);
    }

private:
    struct client {
        client_id id = 0;
        const recorded_event* open = nullptr;  // what it invoked last, until that ends
        steady_time since;
        operation_id operation = 0;
        bool has_invoked = false;
    };

    /// Whether a call is as many dequeues as it takes to empty a queue.
    static bool is_drain(const recorded_event& e) {
        return std::is_same_v<typename M::input, recorded_queue::input> && e.call == "drain";
    }

    /// Whether a key is clearly the same as one before, or clearly another. A wrong guess would hide stale reads.
    bool is_clear(const recorded_value& key) {
        if (keys_.empty()) has_keys_ = !key.is_nil();
        if constexpr (!keyed_model<M>)
            if (!keys_.empty() && keys_.begin()->second != key) return false;
        return has_keys_ != key.is_nil() &&
               keys_.try_emplace(key.characters(), key).first->second == key;
    }

    parsed<void> add(const recorded_event& e, client& c) {
        recorded_call said = call_of(e, place_);
        if (e.type == event_type::invoke) {
            if (c.open != nullptr) return unexpected(recorded_errc::already_open);
            if (!is_clear(said.key)) return unexpected(recorded_errc::unclear_key);
            is_anything_invoked_ = c.has_invoked = true;
            c.open = &e;
            c.since = now_;
            if (is_drain(e)) return {};
            auto in = calls_of<M>::invoked(said);
            if (!in.has_value()) return unexpected(in.error());
            c.operation = result_.invoke(c.id, std::move(*in), now_);
            return {};
        }
        if (c.open != nullptr) return end(e, std::move(said), c);
        // A process that has crashed may say so again, and any process may log what is no call.
        if (e.type == event_type::info && (c.has_invoked || !is_one_of(e.call, all_calls)))
            return {};
        return unexpected(recorded_errc::nothing_open);
    }

    parsed<void> end(const recorded_event& e, recorded_call said, client& c) {
        const recorded_event& invoked = *std::exchange(c.open, nullptr);
        const recorded_call asked = call_of(invoked, place_);
        said.repeats_call = said.value == asked.value || e.value == invoked.value;
        const bool is_same_object = said.key.is_nil() || said.key == asked.key;
        if ((!e.call.empty() && e.call != invoked.call) || !is_same_object)
            return unexpected(recorded_errc::wrong_operation);
        if (is_drain(invoked)) return drain(e, said, asked.key, c);
        if (e.type == event_type::info) return {};
        const auto& in = result_[c.operation].input;
        if (e.type == event_type::ok) {
            auto out = calls_of<M>::answered(in, said);
            if (!out.has_value()) return unexpected(out.error());
            result_.complete(c.operation, std::move(*out), now_);
            return {};
        }
        const bool tells = failed_ == failed_calls::were_refused && !e.has_error &&
                           (!said.has_result() || place_ == key_place::alone);
        auto out = tells ? calls_of<M>::refused(in) : std::nullopt;
        if (out.has_value())
            result_.complete(c.operation, std::move(*out), now_);
        else
            result_.fail(c.operation, now_);
        return {};
    }

    parsed<void> drain([[maybe_unused]] const recorded_event& e,
                       [[maybe_unused]] const recorded_call& said,
                       [[maybe_unused]] const recorded_value& key,
                       [[maybe_unused]] const client& c) {
        if constexpr (std::is_same_v<typename M::input, recorded_queue::input>) {
            if (e.type == event_type::info) return unexpected(recorded_errc::unknown_drain);
            if (e.type == event_type::fail) return {};
            const recorded_value taken = said.value.value_or(recorded_value());
            if (!taken.is_nil() && !taken.is_sequence())
                return unexpected(recorded_errc::wrong_value);
            for (recorded_value& x : taken.elements())
                result_.complete(result_.invoke(c.id, {key, {}}, c.since), std::move(x), now_);
        }
        return {};
    }

    const recorded_events* recorded_;
    failed_calls failed_;
    key_place place_;
    steady_time now_;
    std::map<recorded_value, client> clients_;
    std::map<std::string, recorded_value> keys_;  // by their characters
    history_of<M> result_;
    bool is_anything_invoked_ = false, has_keys_ = false;
};

}  // namespace detail

inline std::map<recorded_value, client_id> client_numbers(const recorded_events& recorded) {
    std::map<recorded_value, client_id> numbers;
    client_id next = 0;
    for (const recorded_event& e : recorded.events) {
        const std::int64_t number = e.process.number().value_or(-1);
        numbers[e.process] = static_cast<client_id>(number);
        if (number >= 0) next = std::max(next, static_cast<client_id>(number) + 1);
    }
    for (auto& [process, id] : numbers)
        if (process.number().value_or(-1) < 0) id = next++;
    return numbers;
}

inline recorded_object object_of(const recorded_events& recorded) {
    using enum recorded_object;
    const detail::key_place place = detail::key_place_of(recorded);
    bool is_store = false, is_set_or_counter = false;
    for (const recorded_event& e : recorded.events) {
        if (!e.is_of_client()) continue;
        if (detail::is_transaction(e)) return store;
        const std::string_view call = e.call;
        if (call == "write" || call == "cas") return registers;
        if (call == "enqueue" || call == "dequeue" || call == "drain") return queue;
        if (call == "acquire" || call == "release" || call == "lock" || call == "unlock")
            return detail::has_tokens(recorded) ? lock : mutex;
        if (call == "remove" || call == "broadcast") return set;
        if (call.starts_with("inc") || call.starts_with("dec")) return counter;
        is_store = is_store || call == "get" || call == "put" || call == "append";
        is_set_or_counter = is_set_or_counter || call == "add";
    }
    if (is_store) return key_value;
    if (!is_set_or_counter) return registers;
    // What a read gives tells a set from a counter.
    for (const recorded_event& e : recorded.events) {
        if (e.type != event_type::ok || e.call != "read" || !e.is_of_client()) continue;
        const auto value = detail::call_of(e, place).value.value_or(recorded_value());
        if (!value.is_nil()) return value.is_sequence() ? set : counter;
    }
    return set;
}

template <model M>
expected<history_of<M>, recorded_error> history_from(const recorded_events& recorded,
                                                     failed_calls failed) {
    return detail::history_maker<M>(recorded, failed).make();
}

inline expected<history_of<recorded_register>, recorded_error> parse_register_log(
    std::string_view text, failed_calls failed) {
    const auto recorded = parse_events(text);
    if (!recorded.has_value()) return unexpected(recorded.error());
    return history_from<recorded_register>(*recorded, failed);
}

inline expected<history_of<key_value_model>, recorded_error> parse_key_value_log(
    std::string_view text) {
    const auto recorded = parse_events(text);
    if (!recorded.has_value()) return unexpected(recorded.error());
    return history_from<key_value_model>(*recorded);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check

// SPDX-License-Identifier: BSL-1.0
#pragma once

// How the calls of recorded histories are calls of models. For the library's own headers.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/check/counter_model.hpp>
#include <coterie/check/detail/other_fields.hpp>
#include <coterie/check/key_value_model.hpp>
#include <coterie/check/lock_model.hpp>
#include <coterie/check/mutex_model.hpp>
#include <coterie/check/queue_model.hpp>
#include <coterie/check/recorded_error.hpp>
#include <coterie/check/recorded_models.hpp>
#include <coterie/check/recorded_store.hpp>
#include <coterie/check/recorded_value.hpp>
#include <coterie/check/register_model.hpp>
#include <coterie/check/unordered_queue_model.hpp>
#include <coterie/check/whole_set_model.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check::detail {

template <class T>
using parsed = expected<T, recorded_errc>;

/// The index of a name in a list, or nothing.
template <std::size_t N>
std::optional<std::size_t> index_of(std::string_view name, const std::string_view (&names)[N]) {
    const auto* const at = std::find(std::begin(names), std::end(names), name);
    if (at == std::end(names)) return std::nullopt;
    return static_cast<std::size_t>(at - std::begin(names));
}

/// What an event says, once its key is taken off.
struct recorded_call {
    std::string_view name;
    recorded_value key;
    std::optional<recorded_value> value;
    /// Of a response, whether it has the value of its call.
    bool repeats_call = false;

    /// Whether it says a value other than nil.
    [[nodiscard]] bool has_value() const { return value.has_value() && !value->is_nil(); }
    /// Whether a response has a value of its own. A model that has no use for that value must refuse it.
    [[nodiscard]] bool has_result() const { return has_value() && !repeats_call; }
    [[nodiscard]] bool reports_success() const {
        return value.has_value() && says_success(value->text());
    }
};

/// The whole number that a call must have.
[[nodiscard]] inline parsed<std::int64_t> number_of(const recorded_call& c) {
    const recorded_value said = c.value.value_or(recorded_value());
    if (const auto x = said.number()) return *x;
    const bool is_number = said.text().find_first_not_of("-0123456789") == std::string::npos;
    return unexpected(is_number ? recorded_errc::out_of_range : recorded_errc::wrong_value);
}

/// How recorded calls are calls of a model: `invoked` makes the input, `answered` the output, and `refused` what it
/// gives where the object did nothing, if a refusal tells anything.
template <class M>
struct calls_of;

template <>
struct calls_of<register_with_value> {
    using input = register_with_value::input;
    using output = register_with_value::output;

    [[nodiscard]] static parsed<input> invoked(const recorded_call& c) {
        static constexpr std::string_view names[] = {"read", "write", "cas", "get", "put"};
        const auto which = index_of(c.name, names);
        if (!which.has_value()) return unexpected(recorded_errc::unknown_call);
        input in{.kind = static_cast<register_call>(*which % 3)};
        if (in.kind == register_call::read) return in;
        if (!c.value.has_value()) return unexpected(recorded_errc::wrong_value);
        in.value = *c.value;
        if (in.kind == register_call::write) return in;
        const auto pair = c.value->elements();
        if (pair.size() != 2) return unexpected(recorded_errc::wrong_value);
        return input{in.kind, pair[1], pair[0]};
    }
    [[nodiscard]] static parsed<output> answered(const input& in, const recorded_call& c) {
        if (in.kind == register_call::read) return output{c.value.value_or(recorded_value())};
        if (c.has_value() && invoked(c) != in) return unexpected(recorded_errc::wrong_operation);
        return output{.swapped = in.kind == register_call::cas};
    }
    static std::optional<output> refused(const input& in) {
        return in.kind == register_call::cas ? std::optional(output()) : std::nullopt;
    }
};

template <>
struct calls_of<key_value_model> {
    using input = key_value_input;
    using output = std::string;

    [[nodiscard]] static parsed<input> invoked(const recorded_call& c) {
        static constexpr std::string_view names[] = {"get", "put", "append"};
        const auto which = index_of(c.name, names);
        if (!which.has_value()) return unexpected(recorded_errc::unknown_call);
        input in{static_cast<key_value_call>(*which), characters_of(c.key)};
        if (in.kind == key_value_call::get) return in;
        if (!c.value.has_value()) return unexpected(recorded_errc::wrong_value);
        in.value = characters_of(*c.value);
        return in;
    }
    [[nodiscard]] static parsed<output> answered(const input& in, const recorded_call& c) {
        std::string given = characters_of(c.value.value_or(recorded_value()));
        if (in.kind == key_value_call::get) return given;
        if (c.has_value() && given != in.value) return unexpected(recorded_errc::wrong_operation);
        return output();
    }
    static std::optional<output> refused(const input&) { return std::nullopt; }

private:
    static std::string characters_of(const recorded_value& x) {
        return x.is_nil() ? std::string() : x.characters();
    }
};

template <>
struct calls_of<whole_set_model<recorded_value>> {
    using input = whole_set_input<recorded_value>;
    using output = std::vector<recorded_value>;

    [[nodiscard]] static parsed<input> invoked(const recorded_call& c) {
        static constexpr std::string_view names[] = {"read", "add", "remove", "broadcast"};
        const auto which = index_of(c.name, names);
        if (!which.has_value()) return unexpected(recorded_errc::unknown_call);
        input in{.kind = *which == 3 ? whole_set_call::add : static_cast<whole_set_call>(*which)};
        if (in.kind == whole_set_call::read) return in;
        if (!c.value.has_value()) return unexpected(recorded_errc::wrong_value);
        in.value = *c.value;
        return in;
    }
    [[nodiscard]] static parsed<output> answered(const input& in, const recorded_call& c) {
        const recorded_value found = c.value.value_or(recorded_value());
        if (in.kind != whole_set_call::read && c.has_result())
            return unexpected(recorded_errc::wrong_operation);
        if (in.kind != whole_set_call::read || found.is_nil()) return output();
        if (!found.is_sequence()) return unexpected(recorded_errc::wrong_value);
        output all = found.elements();
        std::sort(all.begin(), all.end());
        all.erase(std::unique(all.begin(), all.end()), all.end());
        return all;
    }
    static std::optional<output> refused(const input&) { return std::nullopt; }
};

template <>
struct calls_of<queue_model<recorded_value>> {
    using input = queue_input<recorded_value>;
    using output = std::optional<recorded_value>;

    [[nodiscard]] static parsed<input> invoked(const recorded_call& c) {
        static constexpr std::string_view names[] = {"dequeue", "enqueue"};
        const auto which = index_of(c.name, names);
        if (!which.has_value()) return unexpected(recorded_errc::unknown_call);
        if (*which == 0) return input();
        if (!c.value.has_value()) return unexpected(recorded_errc::wrong_value);
        return input{queue_call::enqueue, *c.value};
    }
    [[nodiscard]] static parsed<output> answered(const input& in, const recorded_call& c) {
        if (in.kind == queue_call::enqueue && c.has_result() && !c.reports_success())
            return unexpected(recorded_errc::wrong_operation);
        return in.kind == queue_call::dequeue && c.has_value() ? c.value : std::nullopt;
    }
    static std::optional<output> refused(const input& in) {
        return in.kind == queue_call::dequeue ? std::optional(output()) : std::nullopt;
    }
};
template <>
struct calls_of<unordered_queue_model<recorded_value>> : calls_of<queue_model<recorded_value>> {};

template <>
struct calls_of<counter_model> {
    using input = counter_input;
    using output = std::optional<std::int64_t>;

    [[nodiscard]] static parsed<input> invoked(const recorded_call& c) {
        static constexpr std::string_view names[] = {"read", "add",       "increment", "inc",
                                                     "incr", "decrement", "dec",       "decr"};
        const auto which = index_of(c.name, names);
        if (!which.has_value()) return unexpected(recorded_errc::unknown_call);
        if (*which == 0) return input();
        const bool is_one = *which > 1 && !c.has_value();
        const auto by = is_one ? parsed<std::int64_t>(1) : number_of(c);
        if (!by.has_value()) return unexpected(by.error());
        // Sums wrap, and so does the negative of the least number.
        const auto negative = static_cast<std::int64_t>(0 - static_cast<std::uint64_t>(*by));
        return input{counter_call::add, *which > 4 ? negative : *by};
    }
    [[nodiscard]] static parsed<output> answered(const input& in, const recorded_call& c) {
        if (in.kind != counter_call::read) {
            if (c.has_result()) return unexpected(recorded_errc::wrong_operation);
            return std::nullopt;
        }
        const auto sum = number_of(c);
        if (!sum.has_value()) return unexpected(sum.error());
        return *sum;
    }
    static std::optional<output> refused(const input&) { return std::nullopt; }
};

/// Whether the `ok` of a lock has a value such as false or "denied". A token or a collection only adds details.
inline bool may_be_refusal(const recorded_call& c) {
    if (!c.has_result() || c.reports_success()) return false;
    const recorded_value x = c.value.value_or(recorded_value());
    return x.number().value_or(0) <= 0 && !x.is_sequence() && !x.text().starts_with('{');
}

template <>
struct calls_of<mutex_model> {
    using input = mutex_call;
    using output = bool;

    [[nodiscard]] static parsed<input> invoked(const recorded_call& c) {
        static constexpr std::string_view names[] = {"acquire", "release", "lock", "unlock"};
        const auto which = index_of(c.name, names);
        if (!which.has_value()) return unexpected(recorded_errc::unknown_call);
        return static_cast<mutex_call>(*which % 2);
    }
    [[nodiscard]] static parsed<output> answered(input, const recorded_call& c) {
        if (may_be_refusal(c)) return unexpected(recorded_errc::wrong_value);
        return true;
    }
    static std::optional<output> refused(input) { return false; }
};

template <>
struct calls_of<lock_model> {
    using input = lock_input;
    using output = lock_output;

    [[nodiscard]] static parsed<input> invoked(const recorded_call& c) {
        static constexpr std::string_view names[] = {"acquire", "release", "expire",
                                                     "use",     "lock",    "unlock"};
        const auto which = index_of(c.name, names);
        if (!which.has_value()) return unexpected(recorded_errc::unknown_call);
        const auto kind = static_cast<lock_call>(*which % 4);
        if (kind == lock_call::acquire || kind == lock_call::expire) return input{kind};
        const auto token = number_of(c);
        if (!token.has_value()) return unexpected(token.error());
        return input{kind, static_cast<std::uint64_t>(*token)};
    }
    [[nodiscard]] static parsed<output> answered(const input& in, const recorded_call& c) {
        if (in.kind != lock_call::acquire) {
            if (may_be_refusal(c)) return unexpected(recorded_errc::wrong_value);
            return output{.granted = true};
        }
        const auto token = number_of(c);
        if (!token.has_value()) return unexpected(token.error());
        return output{true, static_cast<std::uint64_t>(*token)};
    }
    static std::optional<output> refused(const input&) { return output(); }
};

/// Those of a store_call, twice.
inline constexpr std::string_view store_call_names[] = {"r", "w", "append", "read", "write"};

template <>
struct calls_of<recorded_store> {
    using input = recorded_store::input;
    using output = recorded_store::output;

    [[nodiscard]] static parsed<input> invoked(const recorded_call& c) {
        if (!c.value.has_value() || !c.value->is_sequence())
            return unexpected(recorded_errc::wrong_value);
        input steps;
        for (const recorded_value& x : c.value->elements()) {
            const auto parts = x.elements();
            if (parts.size() != 3) return unexpected(recorded_errc::wrong_value);
            const auto which = index_of(parts[0].characters(), store_call_names);
            if (!which.has_value()) return unexpected(recorded_errc::unknown_call);
            steps.push_back({static_cast<store_call>(*which % 3), parts[1], parts[2]});
        }
        return steps;
    }
    [[nodiscard]] static parsed<output> answered(const input& in, const recorded_call& c) {
        const auto steps = invoked(c);
        if (!steps.has_value()) return unexpected(steps.error());
        output found;
        const bool fits =
            std::equal(in.begin(), in.end(), steps->begin(), steps->end(),
                       [&](const store_step& asked, const store_step& x) {
                           const bool is_read = x.kind == store_call::read;
                           if (is_read)
                               found.push_back(x.value.text() == "[]" ? recorded_value() : x.value);
                           return asked.kind == x.kind && asked.key == x.key &&
                                  (is_read || asked.value == x.value);
                       });
        if (!fits) return unexpected(recorded_errc::wrong_operation);
        return found;
    }
    static std::optional<output> refused(const input&) { return std::nullopt; }
};

template <class M>
struct calls_of<recorded_objects<M>> {
    using input = recorded_objects<M>::input;
    using output = M::output;

    [[nodiscard]] static parsed<input> invoked(const recorded_call& c) {
        auto in = calls_of<M>::invoked(c);
        if (!in.has_value()) return unexpected(in.error());
        return input{c.key, std::move(*in)};
    }
    [[nodiscard]] static parsed<output> answered(const input& in, const recorded_call& c) {
        return calls_of<M>::answered(in.call, c);
    }
    static std::optional<output> refused(const input& in) { return calls_of<M>::refused(in.call); }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check::detail

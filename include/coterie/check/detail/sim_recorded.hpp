// SPDX-License-Identifier: BSL-1.0
#pragma once

// The readers of recorded histories as 0.1.0 had them in sim, where a register holds a whole number and has no key.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include <coterie/check/detail/sim_names.hpp>  // IWYU pragma: export
#include <coterie/check/history.hpp>
#include <coterie/check/recorded.hpp>
#include <coterie/check/recorded_error.hpp>
#include <coterie/check/register_model.hpp>
#include <coterie/core/expected.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::sim {

// NOLINTBEGIN(misc-unused-using-decls)
using check::describe;
using check::parse_key_value_log;
using check::recorded_errc;
using check::recorded_error;
// NOLINTEND(misc-unused-using-decls)

/// The model of what parse_register_log() reads.
using recorded_register = register_model<std::int64_t>;

/// Reads a log of one register of whole numbers. Errors: those of check::parse_register_log(), and wrong_value.
[[nodiscard]] inline expected<history_of<recorded_register>, recorded_error> parse_register_log(
    std::string_view text) {
    const auto read = check::parse_register_log(text);
    if (!read.has_value()) return unexpected(read.error());
    history_of<recorded_register> numbers;
    for (const auto& op : *read) {
        bool fits = op.input.key.is_nil();
        const auto number = [&fits](const auto& value) {
            fits = fits && (value.is_nil() || value.number().has_value());
            return value.number();
        };
        const auto& [kind, value, expected] = op.input.call;
        const operation_id id = numbers.invoke(
            op.client, {kind, number(value).value_or(0), number(expected).value_or(0)}, op.invoked);
        if (op.output.has_value()) {
            register_output<std::int64_t> given{.swapped = op.output->swapped};
            if (op.output->value.has_value()) given.value = number(*op.output->value);
            numbers.complete(id, given, op.ended);
        } else if (op.result == outcome::failed) {
            numbers.fail(id, op.ended);
        }
        // The time of an event is its line.
        const auto line = static_cast<std::size_t>(op.invoked.time_since_epoch().count());
        if (!fits) return unexpected(recorded_error{recorded_errc::wrong_value, line});
    }
    return numbers;
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::sim

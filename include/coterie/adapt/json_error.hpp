// SPDX-License-Identifier: BSL-1.0
#pragma once

// The errors of the JSON adapters: the exception of adapt/json.hpp, and the error value of adapt/crdt_json.hpp.

#include <cstdint>
#include <string>

#include <nlohmann/json.hpp>
#include <nlohmann/json_fwd.hpp>

#include <coterie/core/detail/platform.hpp>
#include <coterie/core/text.hpp>  // IWYU pragma: export

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// A JSON value that is not what the type needs.
///
/// `what()` has the path of the key and the reason: `backoff.cap: expected a duration such as "250ms", got 5`. It is a
/// nlohmann::json::exception, so one handler also catches syntax errors. Its `id` is 0.
class json_error : public nlohmann::json::exception {
public:
    /// Makes the error for a key. The path is empty if the whole value is wrong.
    json_error(const std::string& path, const std::string& reason)
        : nlohmann::json::exception(0, (path.empty() ? reason : path + ": " + reason).c_str()) {}
};

/// The reasons why `state_from_json` refuses JSON.
enum class state_json_errc : std::uint8_t {
    /// The JSON is no state. It may be a CRDT's value alone, as adapt/json.hpp writes it. To do: write it with
    /// `state_to_json`.
    no_state,
    /// A newer program wrote the state: its version, a field of a struct or an alternative of a variant is unknown. To do:
    /// upgrade this program.
    unsupported_version,
    /// The state is of another type. To do: read it as the type that was written.
    other_type,
    /// No replica can have this state, or it is malformed. To do: treat the writer as faulty.
    invalid_state,
};

[[nodiscard]] constexpr const char* describe(state_json_errc code) noexcept {
    switch (code) {
        case state_json_errc::no_state: return "no state of a CRDT";
        case state_json_errc::unsupported_version: return "state of a newer program";
        case state_json_errc::other_type: return "state of another type";
        case state_json_errc::invalid_state: return "invalid state";
    }
    return "unknown error of a JSON state";
}

/// The reason why JSON cannot be read as a state, and the place of the wrong value.
struct state_json_error {
    state_json_errc code;
    std::string path;    ///< such as `state.entries[2]`; empty if the whole value is wrong
    std::string reason;  ///< for a person, such as "the dot is not in the context"

    /// Appends "invalid state at state.entries[2]: the dot is not in the context" to a string.
    template <class Out>
    void append_to(Out& out) const {
        out.append(describe(code));
        if (!path.empty()) {
            out.append(" at ");
            out.append(path);
        }
        out.append(": ");
        out.append(reason);
    }

    friend bool operator==(const state_json_error&, const state_json_error&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt

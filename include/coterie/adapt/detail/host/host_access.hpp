// SPDX-License-Identifier: BSL-1.0
#pragma once

// Gives the log and the metrics access to a host. They read the status of a protocol as text, because that works
// without knowing its type.

#include <algorithm>
#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/core/detail/host_observer.hpp>
#include <coterie/core/host.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::detail {

/// The fields of a line that `append_field` has written, without quotes.
class status_fields {
public:
    explicit status_fields(std::string_view line) {
        for (std::size_t equals = line.find('='); equals != line.npos; equals = line.find('=')) {
            const std::string_view before = line.substr(0, equals);
            line.remove_prefix(equals + 1);
            fields_.emplace_back(before.substr(before.rfind(' ') + 1), take_value(line));
        }
    }

    [[nodiscard]] const auto& all() const noexcept { return fields_; }
    /// Returns the value of a field, or an empty string.
    [[nodiscard]] std::string operator[](std::string_view name) const {
        for (const auto& [key, value] : fields_)
            if (key == name) return value;
        return {};
    }
    [[nodiscard]] bool is_raft() const { return has("role") && has("term") && has("elections"); }
    [[nodiscard]] bool is_swim() const { return has("suspect") && has("incarnation"); }

private:
    [[nodiscard]] bool has(std::string_view name) const { return !(*this)[name].empty(); }

    static std::string take_value(std::string_view& rest) {
        const bool is_quoted = rest.starts_with('"');
        std::string value;
        std::size_t i = is_quoted ? 1 : 0;
        for (; i < rest.size() && rest[i] != (is_quoted ? '"' : ' '); ++i) {
            if (is_quoted && rest[i] == '\\' && i + 1 < rest.size()) ++i;
            value += rest[i];
        }
        rest.remove_prefix(std::min(i + 1, rest.size()));
        return value;
    }

    std::vector<std::pair<std::string, std::string>> fields_;
};

struct host_access {
    static std::unique_ptr<host_observer>& observer(host& h) noexcept { return h.observer_; }
    static std::span<const std::unique_ptr<any_hosted>> protocols(const host& h) noexcept {
        return h.protocols_;
    }
    static std::string outdated_option(const any_hosted& p) { return p.outdated_option(); }
    template <class UserCode>
    static void run_guarded(host& h, UserCode&& code) {
        h.run_guarded(code);
    }
    static status_fields status(const host& h) {
        std::string line;
        h.status().append_to(line);
        h.append_status(line);
        return status_fields(line);
    }
    static status_fields status(const any_hosted& p) {
        std::string line;
        p.append_status(line);
        return status_fields(line);
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::detail

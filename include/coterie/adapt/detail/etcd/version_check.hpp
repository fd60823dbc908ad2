// SPDX-License-Identifier: BSL-1.0
#pragma once

// Asks each server once for its version, to warn of those whose watches can skip changes without an error.
// docs/coordination-servers.md describes that fault.

#include <array>
#include <charconv>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/etcd/calls.hpp>
#include <coterie/adapt/detail/etcd/json.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/core/printable.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// Returns whether a version such as "3.4.23" lacks the fix. Any other text gives false.
[[nodiscard]] inline bool etcd_skips_changes(std::string_view version) {
    using numbers = std::array<unsigned, 3>;
    numbers found{};
    const char* next = version.data();
    const char* const last = version.data() + version.size();
    for (unsigned& number : found) {
        const auto [end, error] = std::from_chars(next, last, number);
        if (error != std::errc()) return false;
        next = end == last ? end : end + 1;
    }
    return found < (found[1] < 5 ? numbers{3, 4, 36} : numbers{3, 5, 18});
}

class etcd_version_check {
public:
    void ask(const std::string& server, const etcd_context& c) {
        if (!asked_.insert(server).second) return;
        const std::uint64_t number = c.calls.begin(
            server, {.path = "/v3/maintenance/status", .text = "{}"}, etcd_calls::kind::plain, c);
        in_flight_[number] = server;
    }

    /// Returns: whether the response belongs to a request of this class.
    bool take(const etcd_response& response) {
        using enum coordination::store_errc;
        const auto request = in_flight_.extract(response.number);
        if (request.empty()) return false;
        const std::string& server = request.mapped();
        // A server that was down is asked again. One that refuses the request would do so each time.
        if (response.error.what == unavailable || response.error.what == no_answer)
            asked_.erase(server);
        const std::string_view version = text_in(response.body, "version");
        if (!etcd_skips_changes(version)) return true;
        std::string& warning = warnings_.emplace_back(server + " runs etcd ");
        append_printable(warning, version);
        warning += ", whose watches can miss changes; upgrade to 3.5.18 or later, or to 3.4.36";
        return true;
    }

    [[nodiscard]] std::vector<std::string> take_warnings() { return std::exchange(warnings_, {}); }

private:
    std::set<std::string> asked_;
    std::map<std::uint64_t, std::string> in_flight_;
    std::vector<std::string> warnings_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail

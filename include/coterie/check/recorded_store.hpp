// SPDX-License-Identifier: BSL-1.0
#pragma once

// A store with transactions, as a model of linearizable() for recorded histories: each transaction reads and writes any
// keys at one instant. A history that passes is strictly serializable.
//
//   [[:r 1 nil] [:w 2 3]]            reads the register 1, writes 3 to the register 2
//   [[:append 1 3] [:r 1 [2 3]]]     the same of lists

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <coterie/check/recorded_value.hpp>
#include <coterie/core/detail/bits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::check {

/// The kind of a step in a transaction.
enum class store_call : std::uint8_t {
    read,
    write,
    append
};

/// A step of a transaction. A read has no value.
struct store_step {
    store_call kind = store_call::read;
    recorded_value key;
    recorded_value value;

    friend bool operator==(const store_step&, const store_step&) = default;
};

/// A store with transactions, for recorded histories.
///
/// Each key holds `at_first` before the first write. A transaction gives what its reads found, in their order. A list
/// without elements counts as nil.
struct recorded_store {
    using state = std::map<recorded_value, recorded_value>;
    using input = std::vector<store_step>;
    using output = std::vector<recorded_value>;

    recorded_value at_first;

    /// Returns the state before the first operation.
    [[nodiscard]] state initial() const { return {}; }

    /// Applies a transaction to the state. Returns whether it can give that output.
    [[nodiscard]] bool step(state& s, const input& steps, const output* out) const {
        std::size_t reads = 0;
        for (const store_step& x : steps) {
            const auto at = s.find(x.key);
            const recorded_value& found = at == s.end() ? at_first : at->second;
            if (x.kind == store_call::read) {
                if (out != nullptr && (reads == out->size() || (*out)[reads] != found))
                    return false;
                ++reads;
            } else {
                s[x.key] = x.kind == store_call::write ? x.value : found.appended(x.value);
            }
        }
        return true;
    }

    /// Returns whether a transaction never changes a state.
    [[nodiscard]] bool only_reads(const input& steps, const output*) const {
        return std::all_of(steps.begin(), steps.end(),
                           [](const store_step& x) { return x.kind == store_call::read; });
    }

    /// Returns whether a transaction of unknown outcome can help to explain the output of another one.
    [[nodiscard]] bool can_enable(const input& steps, const input& other, const output* out) const {
        std::size_t reads = 0;
        for (const store_step& read : other) {
            if (out == nullptr || read.kind != store_call::read || reads == out->size()) continue;
            const recorded_value& found = (*out)[reads++];
            for (const store_step& x : steps)
                if (x.kind != store_call::read && x.key == read.key && shows(found, x)) return true;
        }
        return false;
    }

    /// Returns the hash of a state, for which there is no std::hash.
    [[nodiscard]] std::size_t hash(const state& s) const {
        std::uint64_t all = s.size();
        for (const auto& [key, value] : s) {
            all = coterie::detail::mix64(all + std::hash<recorded_value>()(key));
            all = coterie::detail::mix64(all + std::hash<recorded_value>()(value));
        }
        return static_cast<std::size_t>(all);
    }

    /// Returns the text of a transaction for a report.
    [[nodiscard]] std::string text(const input& steps, const output* out) const {
        static constexpr const char* names[] = {"read ", "write ", "append "};
        std::string all;
        std::size_t reads = 0;
        for (const store_step& x : steps) {
            all += (all.empty() ? "" : ", ") +
                   (names[static_cast<std::size_t>(x.kind)] + x.key.text());
            if (x.kind != store_call::read)
                all += " " + x.value.text();
            else
                all +=
                    out != nullptr && reads < out->size() ? ": " + (*out)[reads++].text() : ": ?";
        }
        return all;
    }

private:
    /// Whether a value may come from a write or an append. A list may have begun with any write.
    static bool shows(const recorded_value& found, const store_step& x) {
        if (x.kind == store_call::write) return found.is_sequence() || found == x.value;
        return found.text().find(x.value.text()) != std::string::npos;
    }
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::check

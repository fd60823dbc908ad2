// SPDX-License-Identifier: BSL-1.0
#pragma once

// A short summary of a state, from which a peer finds what that state lacks.
//
// Each field is a set of rows. The summary adds the hash of each row to three cells by XOR, and the peer does the same with
// its own rows. Equal rows cancel, so a row can be missing only if none of its cells is zero. Too few cells cause needless
// rows, and never a missing one. A value over dots also has its context in the summary, and its rows are its removes.
// Source: Eppstein, Goodrich, Uyeda and Varghese, "What's the Difference?", SIGCOMM 2011, here without the decoding.

#include <algorithm>
#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include <coterie/core/detail/bits.hpp>
#include <coterie/core/fields.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/causal_value.hpp>
#include <coterie/crdt/detail/journal.hpp>
#include <coterie/crdt/detail/struct_lattice.hpp>
#include <coterie/replication/detail/replicator/ledger.hpp>
#include <coterie/replication/detail/replicator/shared_state.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

struct field_summary {
    std::vector<std::uint64_t> cells;
    std::vector<std::byte> context;
    COTERIE_FIELDS(cells, context)

    /// Requires: there are at least three cells.
    [[nodiscard]] std::array<std::size_t, 3> cells_of(std::uint64_t hash) const noexcept {
        const std::size_t third = cells.size() / 3;
        std::array<std::size_t, 3> places{};
        for (std::size_t i = 0; i < places.size(); ++i)
            places[i] =
                i * third + static_cast<std::size_t>(coterie::detail::mix64(hash + i) % third);
        return places;
    }
    void toggle(std::span<const std::uint64_t> hashes) noexcept {
        for (const std::uint64_t hash : hashes)
            for (const std::size_t place : cells_of(hash)) cells[place] ^= hash;
    }
    [[nodiscard]] bool may_differ(std::uint64_t hash) const noexcept {
        return std::ranges::all_of(cells_of(hash), [this](std::size_t i) { return cells[i] != 0; });
    }
    friend bool operator==(const field_summary&, const field_summary&) = default;
};

/// The key is the path to a field, which stays the same when a struct gets more fields. An absent field is empty.
using state_summary = std::map<std::string, field_summary>;

/// A class that only derives from such a value may have more members, and does not count.
template <class Value>
concept value_over_dots =
    std::derived_from<Value, crdt::detail::causal_value<Value, typename Value::store_type,
                                                        typename Value::replica_type>>;

/// Returns the rows for which `keep(fields...)` is true. A counter, a register or a user's type is one row.
template <class Value, class Keep>
[[nodiscard]] Value select_rows(const Value& value, const Keep& keep) {
    Value some{};
    if constexpr (value_over_dots<Value>) {
        typename Value::context_type alive;
        const auto& store = crdt::detail::causal_access::whole(value).store();
        store.for_each_dot([&alive](const auto& event) { alive.insert(event); });
        value.context().without(alive).for_each_range([&](const auto& removed) {
            if (keep(removed.replica, removed.first, removed.last))
                crdt::detail::causal_access::state(some).context.insert_range(removed);
        });
    } else if constexpr (crdt::detail::has_journal<Value>) {
        some = crdt::detail::container_access::select(value, keep);
    } else if constexpr (std::same_as<Value, ledger>) {
        for (const auto& [id, record] : value.starts)
            if (keep(id, record)) some.starts.emplace(id, record);
    } else if (keep(value)) {
        some = value;
    }
    return some;
}

/// Makes and reads the summaries of one session, which is the key of their hashes.
class summarizer {
public:
    explicit summarizer(std::uint64_t session) noexcept : key_{session, 0} {}

    /// A fine summary takes up to 4 % of the state, and another one about ten times the square root of its bytes.
    template <class State>
    [[nodiscard]] state_summary summarize(const shared_state<State>& state, bool is_fine) const {
        state_summary summary;
        add(state.value, "v", is_fine, summary);
        if (!summary.empty()) add(state.handoffs, "l", is_fine, summary);
        return summary;
    }

    /// Returns a delta that brings the summarized state up to date with this one.
    template <class State>
    [[nodiscard]] shared_state<State> missing(const shared_state<State>& state,
                                              const state_summary& theirs) const {
        return {.value = missing(state.value, "v", theirs),
                .versions = state.versions,
                .handoffs = missing(state.handoffs, "l", theirs),
                .is_second_hand = true};
    }

private:
    struct hashed_rows {
        std::vector<std::uint64_t> hashes;
        std::size_t bytes = 0;
    };

    template <class Value>
    [[nodiscard]] hashed_rows hash_rows(const Value& value) const {
        hashed_rows rows;
        std::vector<std::byte> bytes;
        (void)detail::select_rows(value, [&](const auto&... fields) {
            bytes.clear();
            writer w(bytes);
            (coterie::encode_to(w, fields), ...);
            rows.hashes.push_back(hash_of(key_, std::span<const std::byte>(bytes)));
            rows.bytes += bytes.size();
            return false;
        });
        return rows;
    }

    template <class Value>
    void add(const Value& value, const std::string& path, bool is_fine, state_summary& all) const {
        if constexpr (crdt::detail::crdt_struct<Value>) {
            char index = 0;
            const auto add_field = [&](const auto& field) {
                this->add(field, path + index++, is_fine, all);
            };
            crdt::detail::for_each_field(add_field, crdt::detail::fields_of(value));
        } else if (!(value == Value())) {
            const hashed_rows rows = hash_rows(value);
            std::size_t cells = is_fine ? rows.bytes / 256 : 0;
            while (cells < rows.bytes / (cells + 1)) ++cells;
            field_summary& summary = all[path];
            summary.cells.resize(3 + std::min(cells, 3 * rows.hashes.size()));
            summary.toggle(rows.hashes);
            if constexpr (value_over_dots<Value>)
                summary.context = coterie::encode(value.context());
        }
    }

    template <crdt::detail::crdt_struct Struct>
    [[nodiscard]] Struct missing(const Struct& value, const std::string& path,
                                 const state_summary& theirs) const {
        Struct delta;
        char index = 0;
        const auto fill = [&](auto& news, const auto& field) {
            news = this->missing(field, path + index++, theirs);
        };
        crdt::detail::for_each_field(fill, crdt::detail::fields_of(delta),
                                     crdt::detail::fields_of(value));
        return delta;
    }

    template <class Value>
    [[nodiscard]] Value missing(const Value& value, const std::string& path,
                                const state_summary& theirs) const {
        const auto found = theirs.find(path);
        if (found == theirs.end() || found->second.cells.size() < 3) return value;
        const std::vector<std::uint64_t> hashes = hash_rows(value).hashes;
        field_summary both = found->second;
        both.toggle(hashes);
        auto hash = hashes.begin();
        Value delta =
            detail::select_rows(value, [&](const auto&...) { return both.may_differ(*hash++); });
        if constexpr (value_over_dots<Value>) {
            const auto seen = decode<typename Value::context_type>(both.context);
            if (!seen.has_value()) return value;
            auto& news = crdt::detail::causal_access::state(delta);
            news.store() = crdt::detail::causal_access::whole(value).store().since(*seen);
            news.context.merge(value.context().without(*seen));
        }
        return delta;
    }

    hash_key key_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail

// SPDX-License-Identifier: BSL-1.0
#pragma once

// The records and snapshots of a replicator. Both have one format, since a state is the join of its deltas.
//
// An entry may begin with a header: the signature of the value's type, and the lineage. Each snapshot has one, and so has
// the first record of each start. So a program with another type refuses the log before it misreads a value.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/text.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/replicator/lineage.hpp>
#include <coterie/crdt/detail/replicator/shared_state.hpp>
#include <coterie/crdt/detail/type_signature.hpp>
#include <coterie/crdt/lattice.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail {

/// An encoded record or snapshot. The replicator encodes it itself, because it needs to know the size.
struct log_entry {
    std::vector<std::byte> bytes;
};

template <delta_lattice State>
class delta_log {
public:
    using shared = shared_state<State>;

    delta_log(std::size_t max_record, std::size_t snapshot_after_bytes)
        : max_record_(max_record), snapshot_after_bytes_(snapshot_after_bytes) {}

    /// Returns the token of the last record or snapshot.
    [[nodiscard]] persist_token last() const noexcept { return last_; }
    [[nodiscard]] std::uint64_t snapshots() const noexcept { return snapshots_; }

    /// Merges a stored entry into a state and a lineage.
    expected<void, std::string> read(persist_token token, const log_entry& entry, bool is_snapshot,
                                     shared& state, stored_lineage& of) {
        reader r(entry.bytes, coterie::detail::stored_limits());
        if (r.boolean()) {
            if (!has_own_signature(r)) return unexpected("it holds another type of value");
            of.name = r.value<causality::replica_id>();
            of.witnesses = r.value<std::vector<std::string>>();
            of.sealed = r.value<std::vector<causality::replica_id>>();
        }
        const auto delta = r.value<shared>();
        if (!r.finish()) return unexpected(to_string(r.error()));
        state.merge(delta);
        last_ = token;
        (is_snapshot ? snapshot_bytes_ : record_bytes_) += entry.bytes.size();
        return {};
    }

    /// Stores a delta that `state` has already, and the lineage if that has changed.
    template <class Output>
    void append(const shared& delta, const shared& state, const lineage& of, Output& out) {
        // A host stores the records of an output before its snapshot, so no record may follow one that took a token.
        if (out.snapshot.has_value() && token_of_snapshot_ == last_)
            return snapshot(state, of, out);

        log_entry entry = encode_entry(delta, of.is_changed() ? &of.stored() : nullptr);
        ++last_;
        if (entry.bytes.size() > max_record_) {
            token_of_snapshot_ = last_;
            return snapshot(state, of, out);
        }
        record_bytes_ += entry.bytes.size();
        out.records.push_back({.token = last_, .record = std::move(entry)});
        // The log grows to the size of the last snapshot, so that snapshots cost a constant for each byte of deltas.
        if (record_bytes_ >= std::max(snapshot_after_bytes_, snapshot_bytes_))
            snapshot(state, of, out);
    }

private:
    template <class Output>
    void snapshot(const shared& state, const lineage& of, Output& out) {
        log_entry entry = encode_entry(state, &of.stored());
        snapshot_bytes_ = entry.bytes.size();
        record_bytes_ = 0;
        ++snapshots_;
        out.snapshot = {.covers = last_, .snapshot = std::move(entry)};
    }

    [[nodiscard]] static log_entry encode_entry(const shared& content,
                                                const stored_lineage* header) {
        log_entry entry;
        writer w(entry.bytes);
        w.boolean(header != nullptr);
        if (header != nullptr) {
            signature<State>::write(w);
            encode_to(w, header->name);
            encode_to(w, header->witnesses);
            encode_to(w, header->sealed);
        }
        encode_to(w, content);
        return entry;
    }

    [[nodiscard]] static bool has_own_signature(reader& r) {
        std::vector<std::byte> bytes;
        writer w(bytes);
        signature<State>::write(w);
        reader own(bytes);
        check_tree(own, r);
        return r.ok();
    }

    std::size_t max_record_;
    std::size_t snapshot_after_bytes_;
    persist_token last_ = 0;
    // The last snapshot that stood for a delta too large for a record has taken this token.
    persist_token token_of_snapshot_ = 0;
    std::size_t record_bytes_ = 0;  // since the last snapshot
    std::size_t snapshot_bytes_ = 0;
    std::uint64_t snapshots_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt::detail

/// The bytes as they are, up to the end of the record.
template <>
struct coterie::codec<coterie::crdt::detail::log_entry> {
    using entry = crdt::detail::log_entry;

    static void encode(writer& w, const entry& x) { w.raw(x.bytes); }
    static expected<entry, decode_error> decode(reader& r) {
        const auto bytes = r.raw(r.remaining());
        return r.result(entry{{bytes.begin(), bytes.end()}});
    }
};

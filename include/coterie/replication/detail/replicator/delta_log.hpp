// SPDX-License-Identifier: BSL-1.0
#pragma once

// The records and snapshots of a replicator. Both have one format, since a state is the join of its deltas.
//
// An entry may begin with a header: the signature of the value's type, and a `log_header`. Each snapshot has one, and so has
// the first record of each start. So a program with another type refuses the log before it misreads a value.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/replica_id.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/text.hpp>
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/type_signature.hpp>
#include <coterie/crdt/lattice.hpp>
#include <coterie/replication/detail/replicator/shared_state.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail {

/// An encoded record or snapshot. The replicator encodes it itself, because it needs to know the size.
struct log_entry {
    std::vector<std::byte> bytes;
    std::uint8_t version = 1;  // 2 if it has a ledger, which 0.3.0 cannot read
};

/// What a directory knows that is not replicated.
struct log_header {
    causality::replica_id start;  // the last one on this directory
    /// The nodes that may have acknowledged an update of this one.
    std::set<std::string> witnesses;

    friend bool operator==(const log_header&, const log_header&) = default;
};

template <crdt::delta_lattice State>
class delta_log {
public:
    using shared = shared_state<State>;

    delta_log(std::size_t max_record, std::size_t snapshot_after_bytes)
        : max_record_(max_record), snapshot_after_bytes_(snapshot_after_bytes) {}

    /// Returns the token of the last record or snapshot.
    [[nodiscard]] persist_token last() const noexcept { return last_; }
    [[nodiscard]] std::uint64_t snapshots() const noexcept { return snapshots_; }
    [[nodiscard]] const log_header& header() const noexcept { return stored_; }

    /// Merges a stored entry into a state.
    [[nodiscard]] expected<void, std::string> read(persist_token token, const log_entry& entry,
                                                   bool is_snapshot, shared& state) {
        reader r(entry.bytes, coterie::detail::stored_limits());
        if (r.boolean()) {
            if (!crdt::detail::reads_signature_of<State>(r))
                return unexpected("it holds another type of value");
            stored_.start = r.value<causality::replica_id>();
            const auto witnesses = r.value<std::vector<std::string>>();
            stored_.witnesses = {witnesses.begin(), witnesses.end()};
            (void)r.value<std::vector<causality::replica_id>>();  // Only 0.3.0 uses this list.
        }
        const auto delta = r.value<shared>();
        if (!r.finish()) return unexpected(to_string(r.error()));
        state.merge(delta);
        last_ = token;
        (is_snapshot ? snapshot_bytes_ : record_bytes_) += entry.bytes.size();
        return {};
    }

    /// Stores a delta that `state` has already, and the header if that has changed. `size` is about that of a large delta.
    template <class Output>
    void append(const shared& delta, std::size_t size, const shared& state,
                const log_header& latest, Output& out) {
        const bool has_header = latest != stored_;
        if (has_header) stored_ = latest;
        // A host stores the records of an output before its snapshot, so no record may follow one that took a token.
        if (out.snapshot.has_value() && token_of_snapshot_ == last_)
            return snapshot(state, size, out);

        // The log grows to the size of the last snapshot, so that snapshots cost a constant for each byte of deltas.
        const std::size_t longest_log = std::max(snapshot_after_bytes_, snapshot_bytes_);
        log_entry entry;
        if (size <= longest_log) entry = encode_entry(delta, has_header, size);
        ++last_;
        if (size > longest_log || entry.bytes.size() > max_record_) {
            token_of_snapshot_ = last_;
            return snapshot(state, size, out);
        }
        record_bytes_ += entry.bytes.size();
        out.records.push_back({.token = last_, .record = std::move(entry)});
        if (record_bytes_ >= longest_log) snapshot(state, 0, out);
    }

private:
    template <class Output>
    void snapshot(const shared& state, std::size_t growth, Output& out) {
        log_entry entry = encode_entry(state, true, snapshot_bytes_ + record_bytes_ + growth);
        snapshot_bytes_ = entry.bytes.size();
        record_bytes_ = 0;
        ++snapshots_;
        out.snapshot = {.covers = last_, .snapshot = std::move(entry)};
    }

    [[nodiscard]] log_entry encode_entry(const shared& content, bool has_header,
                                         std::size_t size) const {
        log_entry entry;
        entry.version = content.handoffs.starts.empty() ? 1 : 2;
        // A vector that grows would hold a large state twice for a moment.
        entry.bytes.reserve(size + size / 8);
        writer w(entry.bytes);
        w.boolean(has_header);
        if (has_header) {
            crdt::detail::signature<State>::write(w);
            encode_to(w, stored_.start);
            encode_to(w, std::vector(stored_.witnesses.begin(), stored_.witnesses.end()));
            w.varint(0);
        }
        encode_to(w, content);
        return entry;
    }

    std::size_t max_record_;
    std::size_t snapshot_after_bytes_;
    log_header stored_;
    persist_token last_ = 0;
    // The last snapshot that stood for a delta too large for a record has taken this token.
    persist_token token_of_snapshot_ = 0;
    std::size_t record_bytes_ = 0;  // since the last snapshot
    std::size_t snapshot_bytes_ = 0;
    std::uint64_t snapshots_ = 0;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::replication::detail

/// The bytes as they are, up to the end of the record.
template <>
struct coterie::codec<coterie::replication::detail::log_entry> {
    using entry = replication::detail::log_entry;

    static void encode(writer& w, const entry& x) { w.raw(x.bytes); }
    [[nodiscard]] static expected<entry, decode_error> decode(reader& r) {
        const auto bytes = r.raw(r.remaining());
        return r.result(entry{{bytes.begin(), bytes.end()}});
    }
};

template <>
struct coterie::versioned_codec<coterie::replication::detail::log_entry> {
    using entry = replication::detail::log_entry;
    static constexpr std::uint8_t oldest = 1;
    static constexpr std::uint8_t newest = 2;
    static constexpr auto all_bytes = &entry::bytes;

    static std::uint8_t version_of(const entry& x) { return x.version; }
    static void encode(writer& w, const entry& x, std::uint8_t /*version*/) { encode_to(w, x); }
    [[nodiscard]] static auto decode(reader& r, std::uint8_t /*version*/) {
        return codec<entry>::decode(r);
    }
};

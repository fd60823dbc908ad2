// SPDX-License-Identifier: BSL-1.0
#pragma once

// Accepts each message once and in order. A producer numbers its messages, and a receiver accepts each number once. A
// producer that restarts takes a new epoch. Messages of the old epoch are then refused.
//
//   retry::producer_sequencer<std::string> numbers(epoch);
//   const auto n = numbers.next("orders");               // {epoch, 0}, {epoch, 1}, ... for each partition
//   retry::sequence_window<> seen;                       // one for each producer and partition
//   if (seen.accept(*n) == retry::sequence_verdict::accepted) store(message);
//
// Source: Kafka's idempotent producer (KIP-98).

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <unordered_map>
#include <utility>
#include <vector>

#include <coterie/core/detail/printer.hpp>
#include <coterie/core/detail/same_key.hpp>
#include <coterie/core/detail/same_value.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::retry {

/// The number of a message: the epoch of the producer, and the sequence within it.
struct sequence_number {
    std::uint64_t epoch = 0;
    std::uint64_t sequence = 0;

    friend constexpr bool operator==(const sequence_number&, const sequence_number&) = default;
};

/// What a sequence_window says of a number.
enum class sequence_verdict : std::uint8_t {
    accepted,   ///< the next number; process the message
    duplicate,  ///< one of the last numbers; send the same acknowledgement again
    /// a duplicate whose answer is forgotten; tell the producer only that it is a duplicate
    forgotten,
    gap,     ///< a number before it is missing; refuse it, and the producer sends both again
    fenced,  ///< the number is of an old epoch; refuse it, and its producer must stop
};

[[nodiscard]] constexpr const char* describe(sequence_verdict v) noexcept {
    switch (v) {
        case sequence_verdict::accepted: return "accepted";
        case sequence_verdict::duplicate: return "duplicate";
        case sequence_verdict::forgotten: return "duplicate, forgotten";
        case sequence_verdict::gap: return "gap in the sequence";
        case sequence_verdict::fenced: return "fenced by a newer epoch";
    }
    return "not a sequence verdict";
}

/// Accepts the numbers of one producer and partition, once each and in order.
///
/// It is a value with a codec. Store it with the data that it guards, in the same transaction. `Retained` is the
/// number of answers that the receiver keeps to give again; Kafka's brokers keep 5. Complexity: constant, 16 bytes.
/// Thread safety: only concurrent reads are safe.
template <std::uint64_t Retained = 5>
class sequence_window {
public:
    constexpr sequence_window() = default;

    /// Judges a number, and remembers it if it is accepted. Every epoch begins with sequence 0, the first one too.
    [[nodiscard]] constexpr sequence_verdict accept(const sequence_number& n) noexcept {
        const sequence_verdict v = judge(n);
        if (v == sequence_verdict::accepted) {
            epoch_ = n.epoch;
            next_ = n.sequence + 1;
        }
        return v;
    }

    /// Returns what accept() would say, and remembers nothing.
    [[nodiscard]] constexpr sequence_verdict judge(const sequence_number& n) const noexcept {
        const bool is_fresh = next_ == 0 || n.epoch > epoch_;
        if (is_fresh) return n.sequence == 0 ? sequence_verdict::accepted : sequence_verdict::gap;
        if (n.epoch < epoch_) return sequence_verdict::fenced;
        if (n.sequence > next_ || n.sequence == last_sequence) return sequence_verdict::gap;
        if (n.sequence == next_) return sequence_verdict::accepted;
        return next_ - n.sequence <= Retained ? sequence_verdict::duplicate
                                              : sequence_verdict::forgotten;
    }

    friend bool operator==(const sequence_window&, const sequence_window&) = default;

private:
    friend codec<sequence_window>;
    static constexpr std::uint64_t last_sequence = std::numeric_limits<std::uint64_t>::max();

    std::uint64_t epoch_ = 0;
    std::uint64_t next_ = 0;  // zero: nothing was accepted so far
};

/// Why a producer cannot number a message.
enum class sequence_errc : std::uint8_t {
    /// There is no larger number. To do: take a new epoch.
    exhausted,
};

[[nodiscard]] constexpr const char* describe(sequence_errc e) noexcept {
    return e == sequence_errc::exhausted ? "sequence numbers exhausted" : "not a sequence error";
}

/// Numbers the messages of one producer, for each partition from 0.
///
/// It is a value, with a codec if partitions are ordered. A producer that stores it with its messages goes on in the
/// same epoch after a restart. Thread safety: only concurrent reads are safe.
template <keyed_hashable Partition>
class producer_sequencer {
public:
    /// Begins an epoch. It must be larger than all earlier ones of this producer: take it from a coordinator, or from
    /// a counter on disk.
    explicit producer_sequencer(std::uint64_t epoch, const hash_key& k = default_hash_key())
        : epoch_(epoch), next_(0, {k}) {}

    /// Returns the next number. A message that is sent again keeps its number. Errors: exhausted.
    [[nodiscard]] expected<sequence_number, sequence_errc> next(const Partition& p) {
        std::uint64_t& sequence = next_[p];
        if (sequence == std::numeric_limits<std::uint64_t>::max()) {
            return unexpected(sequence_errc::exhausted);
        }
        return sequence_number{epoch_, sequence++};
    }

    /// Begins a larger epoch, in which every partition starts at 0 again. Errors: exhausted if the epoch is not
    /// larger.
    ///
    /// To start only some partitions again would look like gaps or duplicates.
    [[nodiscard]] expected<void, sequence_errc> begin_epoch(std::uint64_t epoch) {
        if (epoch <= epoch_) return unexpected(sequence_errc::exhausted);
        epoch_ = epoch;
        next_.clear();
        return {};
    }

    /// Returns the present epoch.
    [[nodiscard]] std::uint64_t epoch() const noexcept { return epoch_; }

    friend bool operator==(const producer_sequencer& a, const producer_sequencer& b) {
        // Not by the tables' own ==, which wants the same hash key.
        return a.epoch_ == b.epoch_ && a.next_.size() == b.next_.size() &&
               std::all_of(a.next_.begin(), a.next_.end(), [&](const auto& entry) {
                   const auto at = b.next_.find(entry.first);
                   return at != b.next_.end() && at->second == entry.second;
               });
    }

private:
    friend codec<producer_sequencer>;

    std::uint64_t epoch_;
    std::unordered_map<Partition, std::uint64_t, coterie::detail::key_hasher<Partition>,
                       coterie::detail::key_equality<Partition>>
        next_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::retry

// --- details ---------------------------------------------------------------------------------------

/// A version, the epoch, the next sequence.
template <std::uint64_t Retained>
struct coterie::codec<coterie::retry::sequence_window<Retained>> {
    static constexpr void encode(writer& w, const retry::sequence_window<Retained>& x) {
        w.version(0);
        w.varint(x.epoch_);
        w.varint(x.next_);
    }
    [[nodiscard]] static constexpr expected<retry::sequence_window<Retained>, decode_error> decode(
        reader& r) {
        retry::sequence_window<Retained> x;
        (void)r.version(0);
        x.epoch_ = r.varint();
        x.next_ = r.varint();
        if (x.next_ == 0 && x.epoch_ != 0) (void)r.fail(decode_errc::invalid_value);
        return r.result(x);
    }
};

/// A version, the epoch, a count; then for each partition, in order, its name and next sequence, which is not zero.
template <class Partition>
    requires coterie::encodable_with_default<Partition> && std::totally_ordered<Partition>
struct coterie::codec<coterie::retry::producer_sequencer<Partition>> {
    using sequencer = retry::producer_sequencer<Partition>;
    using entry = std::pair<const Partition, std::uint64_t>;

    static void encode(writer& w, const sequencer& x) {
        std::vector<Partition> partitions;
        partitions.reserve(x.next_.size());
        for (const auto& [p, next] : x.next_) partitions.push_back(p);
        std::sort(partitions.begin(), partitions.end(), detail::is_less_value<Partition>);
        w.version(0);
        w.varint(x.epoch_);
        w.varint(partitions.size());
        for (const Partition& p : partitions) {
            encode_to(w, p);
            w.varint(x.next_.at(p));
        }
    }
    /// Errors: invalid_value where partitions are not in order, or a sequence is zero.
    [[nodiscard]] static expected<sequencer, decode_error> decode(reader& r) {
        (void)r.version(0);
        sequencer x(r.varint());
        const std::size_t size = r.count();
        const Partition* before = nullptr;
        for (std::size_t i = 0; i < size && r.ok(); ++i) {
            // A node and its share of the buckets, of which the first nodes get some more.
            (void)r.count_memory(i == 0 ? 4 : 1, sizeof(entry) + 6 * sizeof(void*));
            auto p = r.value<Partition>();
            const std::uint64_t next = r.varint();
            if (!r.ok()) break;
            const bool is_in_order = before == nullptr || detail::is_less_value(*before, p) ||
                                     detail::may_be_stored_before(*before, p);
            const auto [added, is_new] = x.next_.emplace(std::move(p), next);
            if (next == 0 || !is_in_order || !is_new) (void)r.fail(decode_errc::invalid_value);
            before = &added->first;
        }
        return r.result(std::move(x));
    }
};

template <>
struct coterie::detail::printer<coterie::retry::sequence_number> {
    static void write(auto& out, const retry::sequence_number& x) { out(x.epoch, ":", x.sequence); }
};

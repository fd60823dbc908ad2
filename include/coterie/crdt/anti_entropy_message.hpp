// SPDX-License-Identifier: BSL-1.0
#pragma once

// What the replicas of anti_entropy.hpp send to each other, and its codec.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include <coterie/core/crc32c.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/detail/type_signature.hpp>
#include <coterie/crdt/lattice.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::crdt {

/// A part of the encoding of a large delta, a probe, or the acknowledgement of either.
///
/// A probe has no bytes. It asks how many bytes have arrived.
struct anti_entropy_part {
    bool is_acknowledgement = false;
    std::uint64_t number = 0;  ///< counts the parts that were sent; an acknowledgement repeats it
    std::uint64_t size = 0;    ///< bytes of the whole delta
    /// where `bytes` begin; in an acknowledgement, how many bytes have arrived
    std::uint64_t offset = 0;
    std::vector<std::byte> bytes{};

    friend bool operator==(const anti_entropy_part&, const anti_entropy_part&) = default;
};

/// A message of anti_entropy: a delta or a part of one, a question or an answer.
///
/// Its codec ends with a checksum, since a damaged delta would spread to all replicas.
template <delta_lattice State>
struct anti_entropy_message {
    std::uint64_t session = 0;  ///< the session of the replica that numbered the deltas
    /// with this message the receiver has all deltas before this number; 0: it has nothing
    std::uint64_t up_to = 0;
    /// the delta; a default value in a question, nothing in an answer
    std::optional<State> delta = std::nullopt;
    /// its receiver must have all before this number; an answer repeats it
    std::uint64_t since = 0;
    std::uint64_t receiver = 0;  ///< in an answer: the session of the replica that answers
    /// in the place of a delta that is larger than max_part_bytes
    std::optional<anti_entropy_part> part = std::nullopt;
    /// set by the `versioned_codec` if the sender has another State; the other members are then empty
    bool has_other_type = false;

    friend bool operator==(const anti_entropy_message&, const anti_entropy_message&) = default;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::crdt

/// The numbers, the kind of the message, its delta or part, and a CRC-32C of these.
template <coterie::crdt::delta_lattice State>
    requires coterie::encodable<State>
struct coterie::codec<coterie::crdt::anti_entropy_message<State>> {
    using message = crdt::anti_entropy_message<State>;

    static void encode(writer& w, const message& m) {
        const std::size_t begin = w.size();
        for (const std::uint64_t number : {m.session, m.receiver, m.since, m.up_to})
            w.varint(number);
        if (m.part.has_value()) {
            w.fixed(m.part->is_acknowledgement ? acknowledgement_kind : part_kind);
            for (const std::uint64_t number : {m.part->number, m.part->size, m.part->offset})
                w.varint(number);
            w.bytes(m.part->bytes);
        } else {
            encode_to(w, m.delta);
        }
        w.fixed(crc32c(w.written_since(begin)));
    }
    [[nodiscard]] static expected<message, decode_error> decode(reader& r) {
        const std::size_t begin = r.offset();
        message m;
        for (std::uint64_t* number : {&m.session, &m.receiver, &m.since, &m.up_to})
            *number = r.varint();
        const auto kind = r.fixed<std::uint8_t>();
        if (kind == delta_kind) {
            m.delta = r.value<State>();
        } else if (kind == part_kind || kind == acknowledgement_kind) {
            crdt::anti_entropy_part part{.is_acknowledgement = kind == acknowledgement_kind};
            for (std::uint64_t* number : {&part.number, &part.size, &part.offset})
                *number = r.varint();
            const auto bytes = r.bytes();
            if (r.count_memory(bytes.size(), 1)) part.bytes.assign(bytes.begin(), bytes.end());
            m.part = std::move(part);
        } else if (kind != answer_kind) {
            r.fail(decode_errc::invalid_value);
        }
        const std::uint32_t sum = crc32c(r.read_since(begin));
        if (r.fixed<std::uint32_t>() != sum) r.fail(decode_errc::damaged);
        return r.result(std::move(m));
    }

private:
    // The first two are the bytes of a std::optional. Earlier releases refuse the others.
    static constexpr std::uint8_t answer_kind = 0, delta_kind = 1, part_kind = 2,
                                  acknowledgement_kind = 3;
};

/// Version 2 has the signature of the State before the message.
template <coterie::crdt::delta_lattice State>
    requires coterie::encodable<coterie::crdt::anti_entropy_message<State>>
struct coterie::versioned_codec<coterie::crdt::anti_entropy_message<State>> {
    using message = crdt::anti_entropy_message<State>;
    static constexpr std::uint8_t oldest = 1;
    static constexpr std::uint8_t newest = 2;

    static void encode(writer& w, const message& m, std::uint8_t version) {
        if (version >= 2) w.bytes(crdt::detail::signature_of_type<State>());
        codec<message>::encode(w, m);
    }
    [[nodiscard]] static expected<message, decode_error> decode(reader& r, std::uint8_t version) {
        if (version < 2) return codec<message>::decode(r);
        reader type(r.bytes());
        if (crdt::detail::reads_signature_of<State>(type)) return codec<message>::decode(r);
        (void)r.raw(r.remaining());
        return r.result(message{.has_other_type = true});
    }
};

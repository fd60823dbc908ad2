// SPDX-License-Identifier: BSL-1.0
#pragma once

// Reads and writes the numbers with which a Raft message begins, with the position in a register.
//
// A `reader` lives in memory, and each store into a message may alias it. So it loads and stores its state for every
// number. A cursor reads short, well-formed numbers ahead of its reader, and leaves all other input to the reader. Values,
// errors and the offsets of errors are therefore those of the reader.

#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <type_traits>

#include <coterie/core/detail/bits.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail {

/// Writes numbers as a `writer` does. Requires: the buffer has room for them.
class write_cursor {
public:
    explicit write_cursor(std::byte* buffer) noexcept : begin_(buffer), at_(buffer) {}

    [[COTERIE_DETAIL_ALWAYS_INLINE]] void varint(std::uint64_t value) noexcept {
        for (; value >= 0x80; value >>= 7) *at_++ = static_cast<std::byte>(value | 0x80);
        *at_++ = static_cast<std::byte>(value);
    }
    template <coterie::detail::wire_word T>
    [[COTERIE_DETAIL_ALWAYS_INLINE]] void fixed(T value) noexcept {
        coterie::detail::store<std::endian::little>(value, at_);
        at_ += sizeof(T);
    }
    [[nodiscard]] std::span<const std::byte> bytes() const noexcept { return {begin_, at_}; }

private:
    std::byte* begin_;
    std::byte* at_;
};

/// Reads numbers as a `reader` does. Requires: nothing else uses the reader before `finish` has returned it.
class read_cursor {
public:
    [[COTERIE_DETAIL_ALWAYS_INLINE]] explicit read_cursor(reader& r) noexcept : r_(&r) {
        restart();
    }

    [[COTERIE_DETAIL_ALWAYS_INLINE]] std::uint64_t varint() noexcept {
        const std::byte* at = at_;
        if (at != end_) [[likely]] {
            auto value = std::to_integer<std::uint64_t>(*at++);
            if (value < 0x80) return advance(at), value;
            // Four bytes hold an index below 2^28, and the reader takes longer numbers. Subtracting one from a byte
            // clears the continuation bit of the byte before it. A byte of zero wraps around: it is not minimal.
#ifdef __GNUC__
#pragma GCC unroll 3
#endif
            for (unsigned shift = 7; shift < 28; shift += 7) {
                if (at == end_) break;
                const auto byte = std::to_integer<std::uint64_t>(*at++) - 1;
                value += byte << shift;
                if (byte < 0x7F) return advance(at), value;
                if (byte > 0xFF) break;
            }
        }
        return by_reader([](reader& r) { return r.varint(); });
    }
    template <coterie::detail::wire_word T>
    [[COTERIE_DETAIL_ALWAYS_INLINE]] T fixed() noexcept {
        if (remaining() < sizeof(T)) [[unlikely]]
            return by_reader([](reader& r) { return r.fixed<T>(); });
        advance(at_ + sizeof(T));
        return coterie::detail::load<T, std::endian::little>(last_);
    }
    [[COTERIE_DETAIL_ALWAYS_INLINE]] std::size_t count(std::size_t min_size) noexcept {
        const std::uint64_t number = varint();
        if (number == 0) return 0;
        if (number > r_->limits().max_elements) return fail(decode_errc::limit_exceeded), 0;
        if (number > remaining() / min_size) return fail(decode_errc::truncated), 0;
        return static_cast<std::size_t>(number);
    }
    [[COTERIE_DETAIL_ALWAYS_INLINE]] void fail(decode_errc code) noexcept {
        (void)by_reader([code](reader& r) { return r.fail(code), 0; });
    }
    /// Moves the reader to the position of the cursor, and returns it.
    [[COTERIE_DETAIL_ALWAYS_INLINE]] reader& finish() noexcept {
        return catch_up(*r_, last_, at_, end_);
    }

private:
    [[nodiscard]] std::size_t remaining() const noexcept {
        return static_cast<std::size_t>(end_ - at_);
    }
    void advance(const std::byte* to) noexcept {
        last_ = at_;
        at_ = to;
    }
    [[COTERIE_DETAIL_ALWAYS_INLINE]] void restart() noexcept {
        last_ = at_ = r_->read_since(r_->offset()).data();
        end_ = r_->ok() ? at_ + r_->remaining() : at_;
    }
    // The last value is read by itself, because an error that the caller reports has the offset of that value.
    [[COTERIE_DETAIL_ALWAYS_INLINE]] static reader& catch_up(reader& r, const std::byte* last,
                                                             const std::byte* at,
                                                             const std::byte* end) noexcept {
        if (last == at) return r;
        (void)r.raw(r.remaining() - static_cast<std::size_t>(end - last));
        (void)r.raw(static_cast<std::size_t>(at - last));
        return r;
    }
    template <class Read>
    [[gnu::noinline, gnu::flatten]] static auto read_at(reader& r, const std::byte* last,
                                                        const std::byte* at, const std::byte* end,
                                                        Read read) noexcept {
        return read(catch_up(r, last, at, end));
    }
    template <class Read>
    [[COTERIE_DETAIL_ALWAYS_INLINE]] std::invoke_result_t<Read, reader&> by_reader(
        Read read) noexcept {
        const auto value = read_at(*r_, last_, at_, end_, read);
        restart();
        return value;
    }

    reader* r_;
    const std::byte* last_ = nullptr;  // The value that was read last begins here.
    const std::byte* at_ = nullptr;
    const std::byte* end_ = nullptr;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus::detail

// SPDX-License-Identifier: BSL-1.0
#pragma once

// A connection that carries frames. A frame is four bytes of length, least significant first, and then that many bytes.

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/buffer.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>  // IWYU pragma: keep
#else
#include <asio/buffer.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/post.hpp>  // IWYU pragma: keep
#endif

#include <coterie/adapt/boottime_clock.hpp>
#include <coterie/adapt/detail/asio/library.hpp>
#include <coterie/adapt/detail/asio/sockets.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>

namespace coterie::inline v0::adapt::detail {

/// One connection. What it owns lives until its last handler has run; nothing is called after `close`.
class frame_socket : public std::enable_shared_from_this<frame_socket> {
public:
    /// What its owner is told, never from within a call of the owner.
    struct handlers {
        callback<void(std::span<const std::byte>)> frame;  ///< a frame has come
        callback<void()> drained;  ///< all that was written is with the system
        callback<void()> ended;    ///< the connection is over, or could not begin
    };

    /// Takes a socket, which is connected or is to be. Frames are at most `max_frame` bytes.
    frame_socket(tcp_socket socket, std::size_t max_frame, handlers on)
        : socket_(std::move(socket)), max_frame_(max_frame), on_(std::move(on)) {}

    /// Connects, calls `connected`, and receives.
    void connect(const asio::ip::tcp::endpoint& to, callback<void()> connected) {
        auto done = [self = shared_from_this(),
                     connected = std::move(connected)](asio_error_code e) mutable {
            if (self->is_closed_) return;
            if (e) return self->end(e);
            self->receive();
            connected();
        };
        const asio_error_code error = open_socket(socket_, to.protocol());
        if (!error) return socket_.async_connect(to, std::move(done));
        // NOLINTNEXTLINE(misc-include-cleaner): asio/post.hpp has it
        asio::post(socket_.get_executor(), [f = std::move(done), error]() mutable { f(error); });
    }

    /// Begins to receive on a socket that is connected.
    void receive() {
        asio_error_code ignored;
        socket_.set_option(asio::ip::tcp::no_delay(true), ignored);
        socket_.non_blocking(true, ignored);
        arrived_.resize(first_size);
        read();
    }

    /// Larger frames are allowed from now on, or only smaller ones.
    void set_max_frame(std::size_t bytes) noexcept { max_frame_ = bytes; }

    /// Adds a frame that `fill(std::vector<std::byte>&)` appends. It leaves with the next `flush`.
    template <class Fill>
    void add(Fill fill) {
        const std::size_t begin = next_.size();
        next_.resize(begin + header);
        fill(next_);
        const auto size = static_cast<std::uint32_t>(next_.size() - begin - header);
        coterie::detail::store<std::endian::little>(size, next_.data() + begin);
    }

    /// Hands what was added to the system, as much as it takes at once, and the rest soon.
    void flush() {
        if (is_writing_ || next_.empty()) return;
        std::swap(next_, writing_);
        asio_error_code error;
        written_ = socket_.write_some(asio::buffer(writing_), error);
        sent_ += written_;
        if (written_ == writing_.size()) return release(writing_);
        is_writing_ = true;
        write();
    }

    /// Whether nothing waits for the system.
    [[nodiscard]] bool is_idle() const noexcept { return !is_writing_ && next_.empty(); }
    /// Bytes that wait for the system.
    [[nodiscard]] std::size_t waiting() const noexcept {
        return next_.size() + (is_writing_ ? writing_.size() - written_ : 0);
    }
    /// Bytes that the system has taken so far.
    [[nodiscard]] std::uint64_t sent() const noexcept { return sent_; }
    /// Whether anything has come since this was asked last.
    [[nodiscard]] bool take_has_received() noexcept { return std::exchange(has_received_, false); }
    /// Since when the frame that is arriving is under way.
    [[nodiscard]] std::optional<steady_time> frame_since() const noexcept { return frame_since_; }

    /// Returns the address of the other end, or 0.0.0.0:0 if the connection has ended.
    [[nodiscard]] udp::endpoint remote() const {
        asio_error_code ignored;
        const auto at = socket_.remote_endpoint(ignored);
        return {at.address(), at.port()};
    }

    /// Why `ended` was called; message_size for a frame that is too large.
    [[nodiscard]] asio_error_code error() const noexcept { return error_; }

    /// Ends the connection.
    void close() {
        is_closed_ = true;
        asio_error_code ignored;
        socket_.close(ignored);
    }

private:
    static constexpr std::size_t header = sizeof(std::uint32_t);
    static constexpr std::size_t first_size = 4096;
    static constexpr std::size_t batch = 64 * 1024;  // read at once where much comes
    static constexpr std::size_t kept = 256 * 1024;  // memory of an empty buffer

    static void release(std::vector<std::byte>& buffer) {
        buffer.clear();
        if (buffer.capacity() > kept) buffer = std::vector<std::byte>();
    }

    void end(asio_error_code why) {
        error_ = why;
        on_.ended();
    }

    void read() {
        socket_.async_read_some(
            asio::buffer(arrived_.data() + end_, arrived_.size() - end_),
            [self = shared_from_this()](asio_error_code e, std::size_t n) { self->read(e, n); });
    }

    void read(asio_error_code error, std::size_t size) {
        if (is_closed_) return;
        if (error) return end(error);
        has_received_ = true;
        end_ += size;
        std::size_t begin = 0;
        std::size_t needed = header;
        while (end_ - begin >= header) {
            const auto length =
                coterie::detail::load<std::uint32_t, std::endian::little>(arrived_.data() + begin);
            if (length > max_frame_) return end(asio::error::message_size);
            needed = header + length;
            if (end_ - begin < needed) break;
            frame_since_.reset();
            on_.frame(std::span(arrived_).subspan(begin + header, length));
            if (is_closed_) return;
            begin += needed;
            needed = header;
        }
        make_room(begin, needed);
        read();
    }

    // The buffer grows with the bytes that have come, not with what a frame says of itself.
    void make_room(std::size_t begin, std::size_t needed) {
        const std::size_t useful = std::max(needed, batch);
        if (end_ == arrived_.size() && end_ < useful) arrived_.resize(std::min(useful, 2 * end_));
        std::copy(arrived_.begin() + static_cast<std::ptrdiff_t>(begin),
                  arrived_.begin() + static_cast<std::ptrdiff_t>(end_), arrived_.begin());
        end_ -= begin;
        if (end_ == 0) {
            frame_since_.reset();
            if (arrived_.size() > kept) arrived_ = std::vector<std::byte>(first_size);
            return;
        }
        if (!frame_since_.has_value()) frame_since_ = boottime_clock::now();
    }

    void write() {
        socket_.async_write_some(
            asio::buffer(writing_.data() + written_, writing_.size() - written_),
            [self = shared_from_this()](asio_error_code e, std::size_t n) { self->wrote(e, n); });
    }

    void wrote(asio_error_code error, std::size_t size) {
        if (is_closed_) return;
        if (error) return end(error);
        written_ += size;
        sent_ += size;
        if (written_ < writing_.size()) return write();
        is_writing_ = false;
        release(writing_);
        flush();
        if (is_idle()) on_.drained();
    }

    tcp_socket socket_;
    std::size_t max_frame_;
    handlers on_;
    bool is_closed_ = false;
    asio_error_code error_;

    std::vector<std::byte> arrived_;
    std::size_t end_ = 0;  // of what has come
    std::optional<steady_time> frame_since_;
    bool has_received_ = false;

    std::vector<std::byte> next_;
    std::vector<std::byte> writing_;
    std::size_t written_ = 0;
    std::uint64_t sent_ = 0;
    bool is_writing_ = false;
};

}  // namespace coterie::inline v0::adapt::detail

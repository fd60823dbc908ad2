// SPDX-License-Identifier: BSL-1.0
#pragma once

// A connection that carries frames. A frame is four bytes of length, least significant first, and then that many bytes.
// With TLS, the frames are the plaintext.
//
// In a child of fork() it ends at its first use, and sends nothing: the child would encrypt with the key and the record
// numbers of its parent. It only closes its own descriptor, so the parent keeps the connection.

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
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
#include <coterie/adapt/detail/fork_check.hpp>
#include <coterie/adapt/detail/tls/provider.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/bits.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// One connection. What it owns lives until its last handler has run; nothing is called after `close`.
class frame_socket : public std::enable_shared_from_this<frame_socket> {
public:
    /// What its owner is told, never from within a call of the owner.
    struct handlers {
        callback<void(std::span<const std::byte>)> frame;  ///< a frame has come
        callback<void()> drained;  ///< all that was written is with the system; may be empty
        callback<void()> ended;    ///< the connection is over, or could not begin
    };

    /// Takes a socket, which is connected or is to be. `tls` may be null. Frames are at most `max_frame` bytes.
    frame_socket(tcp_socket socket, std::unique_ptr<tls_stream> tls, std::size_t max_frame,
                 handlers on)
        : socket_(std::move(socket)),
          tls_(std::move(tls)),
          max_frame_(max_frame),
          on_(std::move(on)) {}
    /// Makes a socket for `connect` in place. Asio 1.22 copies an uninitialised pointer when it moves an unopened socket.
    frame_socket(const strand& executor, std::unique_ptr<tls_stream> tls, std::size_t max_frame,
                 handlers on)
        : socket_(executor), tls_(std::move(tls)), max_frame_(max_frame), on_(std::move(on)) {}

    /// Connects, sends the frames that were added meanwhile, calls `connected`, and receives.
    void connect(const udp::endpoint& at, callback<void()> connected = {}) {
        const asio::ip::tcp::endpoint to(at.address(), at.port());
        auto done = [self = shared_from_this(),
                     connected = std::move(connected)](asio_error_code e) mutable {
            if (self->is_closed_) return;
            if (self->close_if_inherited()) e = asio::error::operation_aborted;
            if (e) return self->end(e);
            self->receive();
            self->flush();
            if (connected) connected();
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
        // This fails if the peer has reset the connection, which the read then reports.
        const auto remote = socket_.remote_endpoint(ignored);
        remote_ = {remote.address(), remote.port()};
        is_connected_ = true;
        arrived_.resize(first_size);
        if (tls_ != nullptr) ciphertext_.resize(first_size);
        read();
    }

    /// Gives the connection another owner from the next frame on. Requires: the caller is the handler `frame`.
    void hand_over(handlers to) { next_owner_ = std::move(to); }

    /// Sets a handler that is called when the buffer has grown for a large frame. It may close the connection.
    void on_growth(callback<void()> handler) { on_growth_ = std::move(handler); }
    /// Bytes of the buffer for the frame that is arriving, or 0 between frames.
    [[nodiscard]] std::size_t unfinished() const noexcept { return end_ > 0 ? arrived_.size() : 0; }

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
    /// Adds a frame with these bytes.
    void add_bytes(std::span<const std::byte> bytes) {
        add([&](std::vector<std::byte>& to) { to.insert(to.end(), bytes.begin(), bytes.end()); });
    }

    /// Hands what was added to the system, as much as it takes at once, and the rest soon.
    void flush() {
        if (!is_connected_ || is_closed_ || close_if_inherited() || is_writing_) return;
        take_frames();
        if (writing_.empty()) return;
        asio_error_code error;
        written_ = socket_.write_some(asio::buffer(writing_), error);
        sent_ += written_;
        if (written_ == writing_.size()) return release(writing_);
        is_writing_ = true;
        write();
    }

    /// Flushes after the handlers that are ready now, so that their frames cost one system call.
    void flush_soon() {
        if (std::exchange(will_flush_, true)) return;
        // NOLINTNEXTLINE(misc-include-cleaner): asio/post.hpp has it
        asio::post(socket_.get_executor(), [self = shared_from_this()] {
            self->will_flush_ = false;
            self->flush();
        });
    }

    /// Whether nothing waits for the system.
    [[nodiscard]] bool is_idle() const noexcept { return !is_writing_ && next_.empty(); }
    /// Bytes that wait for the system.
    [[nodiscard]] std::size_t waiting() const noexcept {
        return next_.size() + (is_writing_ ? writing_.size() - written_ : 0);
    }
    /// Bytes that the system has taken so far.
    [[nodiscard]] std::uint64_t sent() const noexcept { return sent_; }
    /// The position of the next frame among the bytes of all frames.
    [[nodiscard]] std::uint64_t position() const noexcept { return taken_ + next_.size(); }
    /// Whether the peer may have got the frame at a position. With TLS, that holds once it is encrypted.
    [[nodiscard]] bool may_have_sent(std::uint64_t position) const noexcept {
        return position < (tls_ == nullptr ? sent_ : taken_);
    }
    /// Whether anything has come since this was asked last.
    [[nodiscard]] bool take_has_received() noexcept { return std::exchange(has_received_, false); }
    /// Since when the frame that is arriving is under way.
    [[nodiscard]] std::optional<steady_time> frame_since() const noexcept { return frame_since_; }

    /// Returns the address of the other end, or 0.0.0.0:0 if it was never connected.
    [[nodiscard]] const udp::endpoint& remote() const noexcept { return remote_; }

    /// Returns whether the peer may speak as a node. If not, `tls_failure` tells why.
    [[nodiscard]] bool admits_node(const std::string& name) {
        if (tls_ != nullptr) tls_failure_ = tls_->refuses_node(name);
        return tls_failure_ == nullptr;
    }
    /// Returns false if the peer's CA is no longer trusted.
    [[nodiscard]] bool is_still_trusted() { return tls_ == nullptr || tls_->is_still_trusted(); }
    /// Returns why the two ends could not agree on TLS, or null.
    [[nodiscard]] const char* tls_failure() const noexcept { return tls_failure_; }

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
        close();
        on_.ended();
    }

    // The read that is under way then fails, and tells the owner.
    bool close_if_inherited() {
        if (!process_.is_inherited()) return false;
        asio_error_code ignored;
        socket_.close(ignored);
        return true;
    }

    void take_frames() {
        if (tls_ != nullptr && !tls_->is_established()) return tls_->write({}, writing_);
        taken_ += next_.size();
        if (tls_ == nullptr) return std::swap(next_, writing_);
        tls_->write(next_, writing_);
        release(next_);
    }

    [[nodiscard]] std::span<std::byte> read_buffer() {
        return tls_ == nullptr ? std::span(arrived_).subspan(end_) : std::span(ciphertext_);
    }

    void read() {
        const std::span<std::byte> buffer = read_buffer();
        socket_.async_read_some(
            asio::buffer(buffer.data(), buffer.size()),
            [self = shared_from_this()](asio_error_code e, std::size_t n) { self->read(e, n); });
    }

    void read(asio_error_code error, std::size_t size) {
        if (is_closed_) return;
        if (close_if_inherited()) error = asio::error::operation_aborted;
        if (error) return end(error);
        has_received_ = true;
        const bool is_first = !std::exchange(has_read_, true);
        if (is_first && begins_tls(read_buffer()[0]) != (tls_ != nullptr)) return refuse_mismatch();
        if (tls_ == nullptr) {
            deliver(size);
        } else {
            decrypt(size);
        }
        if (!is_closed_) read();
    }

    // TLS begins with a handshake record or an alert. No first frame has a length that begins with either byte.
    static bool begins_tls(std::byte first) noexcept {
        return first == std::byte{22} || first == std::byte{21};
    }

    // The response is in this end's own format, so that the peer can name the cause too.
    void refuse_mismatch() {
        constexpr std::array<unsigned char, header> empty_frame{};
        // The fatal alert protocol_version, of RFC 8446.
        constexpr std::array<unsigned char, 7> alert{21, 3, 3, 0, 2, 2, 70};
        asio_error_code ignored;
        if (tls_ == nullptr) {
            socket_.write_some(asio::buffer(empty_frame), ignored);
            tls_failure_ = "the peer uses TLS, and this end has no certificate";
        } else {
            socket_.write_some(asio::buffer(alert), ignored);
            tls_failure_ = "the peer does not use TLS";
        }
        end(asio::error::connection_aborted);
    }

    void decrypt(std::size_t size) {
        const bool was_established = tls_->is_established();
        tls_->receive(std::span(ciphertext_).first(size));
        if (size == ciphertext_.size() && size < batch) ciphertext_.resize(2 * size);
        // This sends the next part of the handshake, or the alert that ends it.
        if (!was_established) flush();
        while (const std::size_t plaintext = tls_->read(std::span(arrived_).subspan(end_))) {
            has_decrypted_ = true;
            deliver(plaintext);
            if (is_closed_) return;
        }
        if (tls_->failure() == nullptr) return;
        // In TLS 1.3 a client learns of its refusal after its handshake, in place of the first plaintext.
        if (!has_decrypted_) tls_failure_ = tls_->failure();
        end(asio::error::connection_aborted);
    }

    void deliver(std::size_t size) {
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
            if (next_owner_.frame) on_ = std::exchange(next_owner_, {});
            begin += needed;
            needed = header;
        }
        make_room(begin, needed);
    }

    // The buffer grows with the bytes that have come, not with what a frame says of itself.
    void make_room(std::size_t begin, std::size_t needed) {
        const std::size_t useful = std::max(needed, batch);
        const bool grows = end_ == arrived_.size() && end_ < useful;
        if (grows) {
            arrived_.reserve(std::min(useful, 2 * end_));  // `resize` alone may take more
            arrived_.resize(std::min(useful, 2 * end_));
        }
        std::copy(arrived_.begin() + static_cast<std::ptrdiff_t>(begin),
                  arrived_.begin() + static_cast<std::ptrdiff_t>(end_), arrived_.begin());
        end_ -= begin;
        if (end_ == 0) {
            frame_since_.reset();
            if (arrived_.size() > kept) arrived_ = std::vector<std::byte>(first_size);
            return;
        }
        if (!frame_since_.has_value()) frame_since_ = boottime_clock::now();
        if (grows && arrived_.size() > batch && on_growth_) on_growth_();
    }

    void write() {
        socket_.async_write_some(
            asio::buffer(writing_.data() + written_, writing_.size() - written_),
            [self = shared_from_this()](asio_error_code e, std::size_t n) { self->wrote(e, n); });
    }

    void wrote(asio_error_code error, std::size_t size) {
        if (is_closed_) return;
        if (close_if_inherited()) error = asio::error::operation_aborted;
        if (error) return end(error);
        written_ += size;
        sent_ += size;
        if (written_ < writing_.size()) return write();
        is_writing_ = false;
        release(writing_);
        flush();
        if (is_idle() && on_.drained) on_.drained();
    }

    tcp_socket socket_;
    std::unique_ptr<tls_stream> tls_;
    fork_check process_;
    std::size_t max_frame_;
    handlers on_;
    handlers next_owner_;
    callback<void()> on_growth_;
    udp::endpoint remote_;
    bool is_connected_ = false;
    bool is_closed_ = false;
    asio_error_code error_;
    const char* tls_failure_ = nullptr;

    std::vector<std::byte> ciphertext_;
    std::vector<std::byte> arrived_;
    std::size_t end_ = 0;  // of what has come
    std::optional<steady_time> frame_since_;
    bool has_received_ = false;
    bool has_read_ = false;
    bool has_decrypted_ = false;

    std::vector<std::byte> next_;
    std::vector<std::byte> writing_;
    std::size_t written_ = 0;
    std::uint64_t sent_ = 0;
    std::uint64_t taken_ = 0;  // from next_
    bool is_writing_ = false;
    bool will_flush_ = false;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail

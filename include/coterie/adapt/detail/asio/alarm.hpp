// SPDX-License-Identifier: BSL-1.0
#pragma once

// An alarm on an Asio event loop, by `boottime_clock`. If the machine was suspended when the alarm came due, it rings
// when the machine wakes up. Asio's own timers stand still meanwhile. Linux has a timerfd with that clock. Other
// systems look at the clock once a second, so there the alarm is up to a second late after a suspend.

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <utility>

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/post.hpp>  // IWYU pragma: keep
#else
#include <asio/post.hpp>  // IWYU pragma: keep
#endif

#include <coterie/adapt/boottime_clock.hpp>
#include <coterie/adapt/detail/asio/library.hpp>
#include <coterie/adapt/detail/asio/sockets.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/platform.hpp>

#if COTERIE_DETAIL_LINUX
#include <sys/timerfd.h>
#include <unistd.h>

#include <cstddef>
#include <cstdint>

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/buffer.hpp>
#include <boost/asio/posix/basic_stream_descriptor.hpp>
#else
#include <asio/buffer.hpp>
#include <asio/posix/basic_stream_descriptor.hpp>
#endif
#else
#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/steady_timer.hpp>
#else
#include <asio/steady_timer.hpp>
#endif
#endif

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

#if COTERIE_DETAIL_LINUX

// NOLINTBEGIN(misc-include-cleaner): <sys/timerfd.h> brings CLOCK_BOOTTIME and itimerspec

/// A timer of the system. A wait ends at the time that was set last, or earlier.
class boottime_timer {
public:
    explicit boottime_timer(const strand& on) : descriptor_(on) {}

    /// Returns: false where the system has no descriptor left.
    bool open() {
        const int fd = ::timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC);
        if (fd < 0) return false;
        asio_error_code error;
        descriptor_.assign(fd, error);
        if (error) ::close(fd);
        return !error;
    }

    void set(steady_time when) {
        // A time of zero would switch it off, and time_t may have 32 bits.
        using seconds = std::chrono::duration<std::int32_t>;
        const auto t = std::clamp<std::chrono::nanoseconds>(
            when.time_since_epoch(), std::chrono::nanoseconds(1), seconds::max());
        const auto whole = std::chrono::duration_cast<seconds>(t);
        itimerspec setting{};
        setting.it_value.tv_sec = whole.count();
        setting.it_value.tv_nsec = static_cast<std::int32_t>((t - whole).count());
        // It fails only for an invalid argument.
        ::timerfd_settime(descriptor_.native_handle(), TFD_TIMER_ABSTIME, &setting, nullptr);
    }

    template <class Handler>
    void wait(Handler woke) {
        descriptor_.async_read_some(
            asio::buffer(&expirations_, sizeof expirations_),
            [woke = std::move(woke)](asio_error_code, std::size_t) { woke(); });
    }

    void close() {
        asio_error_code ignored;
        descriptor_.close(ignored);
    }

private:
    asio::posix::basic_stream_descriptor<strand> descriptor_;
    std::uint64_t expirations_ = 0;
};

// NOLINTEND(misc-include-cleaner)

#else

class boottime_timer {
public:
    explicit boottime_timer(const strand& on) : timer_(on) {}

    static bool open() { return true; }

    // This ends a wait that is in progress, and the alarm waits again.
    void set(steady_time when) {
        when_ = when;
        timer_.cancel();
    }

    template <class Handler>
    void wait(Handler woke) {
        const steady_time now = boottime_clock::now();
        timer_.expires_after(std::clamp(when_, now, now + std::chrono::seconds(1)) - now);
        timer_.async_wait([this, woke = std::move(woke)](asio_error_code) {
            if (when_ <= boottime_clock::now()) when_ = steady_time::max();
            woke();
        });
    }

    void close() { timer_.cancel(); }

private:
    asio::steady_timer timer_;
    steady_time when_ = steady_time::max();
};

#endif

/// Calls a function at the time that was set last.
///
/// Setting it later than before costs no system call: then it wakes up at the earlier time and looks again. So a
/// protocol may move its deadline with each message. Neither does a time that has passed already.
class boottime_alarm : public std::enable_shared_from_this<boottime_alarm> {
public:
    boottime_alarm(const strand& on, callback<void()> ring)
        : on_(on), timer_(on), ring_(std::move(ring)) {}

    /// Returns: false where the system has no descriptor left.
    bool open() { return is_open_ = timer_.open(); }

    /// Begins to ring. Requires: it was opened.
    void start() { wait(); }

    /// From now on it rings at that time only, or never.
    void set(std::optional<steady_time> when) {
        when_ = when;
        arm();
    }

    /// It never rings again.
    void close() {
        when_.reset();
        is_open_ = false;
        timer_.close();
    }

private:
    void arm() {
        if (!is_open_ || is_posted_ || !when_.has_value()) return;
        if (armed_.has_value() && *armed_ <= *when_) return;
        if (*when_ > boottime_clock::now()) {
            armed_ = when_;
            return timer_.set(*when_);
        }
        // NOLINTNEXTLINE(misc-include-cleaner): asio/post.hpp has it
        asio::post(on_, [alarm = weak_from_this()] {
            const auto self = alarm.lock();
            if (self == nullptr) return;
            self->is_posted_ = false;
            self->ring_if_due();
        });
        is_posted_ = true;
    }

    void wait() {
        timer_.wait([self = shared_from_this()] {
            self->armed_.reset();
            self->ring_if_due();
            if (self->is_open_) self->wait();
        });
    }

    void ring_if_due() {
        if (is_open_ && when_.has_value() && *when_ <= boottime_clock::now()) {
            when_.reset();
            ring_();
        }
        arm();
    }

    strand on_;
    boottime_timer timer_;
    callback<void()> ring_;
    bool is_open_ = false;
    bool is_posted_ = false;
    std::optional<steady_time> when_;
    std::optional<steady_time> armed_;
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail

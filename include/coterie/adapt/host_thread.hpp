// SPDX-License-Identifier: BSL-1.0
#pragma once

// A host on sockets with a thread of its own, for a service that has no io_context.
//
//   auto node = adapt::host_thread::open({.name = "a", .cluster = "orders", .directory = "a"}).value();
//   const auto counter = node->add("counter", consensus::replicated<counter>(identity)).value();
//   node->start();
//   const auto count = counter.submit(1, 2s, asio::use_future).get();        // on any thread

#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <string_view>
#include <thread>
#include <utility>

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#else
#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#endif

#include <coterie/adapt/asio_handle.hpp>          // IWYU pragma: export
#include <coterie/adapt/asio_host.hpp>            // IWYU pragma: export
#include <coterie/adapt/asio_host_options.hpp>    // IWYU pragma: export
#include <coterie/adapt/detail/asio/library.hpp>  // IWYU pragma: keep
#include <coterie/adapt/packet_seal.hpp>
#include <coterie/core/assert.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/detail/try_catch.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt {

/// A `basic_asio_host` with its own io_context and thread. Without a key, use `host_thread`.
///
/// Thread safety: its handles are safe from any thread. Any number of threads may call `start`, `stop` and `leave`, but the
/// host's own thread must not wait for itself. The other functions belong to one thread, before `start`.
template <packet_seal Seal>
class basic_host_thread {
public:
    /// Opens a node, which does nothing until `start`. Errors: those of basic_asio_host::open.
    [[nodiscard]] static expected<std::unique_ptr<basic_host_thread>, asio_host_error> open(
        asio_host_options options, Seal seal = Seal());
    basic_host_thread(const basic_host_thread&) = delete;
    basic_host_thread& operator=(const basic_host_thread&) = delete;
    /// Stops a node that runs, with a limit of five seconds.
    ~basic_host_thread() {
        if (thread_.joinable()) stop(std::chrono::seconds(5));
    }

    /// Returns the host, to set its handlers and its log. Once the thread runs, only that thread may call it.
    [[nodiscard]] basic_asio_host<Seal>& host() noexcept { return *host_; }

    /// Adds a protocol as host::add does, and returns a handle for it. Requires: the thread does not run.
    template <hostable_protocol P>
    [[nodiscard]] expected<asio_handle<P>, host_error> add(std::string_view protocol_name, P p) {
        COTERIE_ASSERT(!thread_.joinable() && "add all protocols before start()");
        const auto added = host_->add(protocol_name, std::move(p));
        if (!added.has_value()) return unexpected(added.error());
        return host_->handle(**added);
    }

    /// Sets the handler for exceptions of users' code, which would otherwise come out of `io_context::run`. It is called on the
    /// host's thread within a catch block, so `std::current_exception()` works. Without it they are printed to stderr.
    /// Requires: the thread does not run; the handler does not throw.
    void on_exception(callback<void()> handler) {
        COTERIE_ASSERT(!thread_.joinable() && "set the handler before start()");
        exception_handler_ = std::move(handler);
    }

    /// Starts the thread. Calls that were made before wait for it, whatever their timeout. It does nothing the second time.
    void start() {
        std::call_once(started_, [this] { thread_ = std::thread([this] { run(); }); });
    }

    /// Calls host::stop, and waits for the thread. Returns: false if something is `host().left_behind()`.
    bool stop(saturated_nanoseconds limit) {
        return end([this, limit](auto done) { host_->stop(limit, done); });
    }
    /// Does the same with host::leave, for a node that goes for good.
    bool leave(saturated_nanoseconds limit) {
        return end([this, limit](auto done) { host_->leave(limit, done); });
    }

private:
    basic_host_thread() = default;
    void run();
    template <class Stop>
    bool end(Stop stop_host);

    asio::io_context io_;
    // The thread outlasts a host that has failed, so that `stop` always finds it.
    asio::executor_work_guard<asio::io_context::executor_type> work_{io_.get_executor()};
    std::unique_ptr<basic_asio_host<Seal>> host_;
    callback<void()> exception_handler_;
    std::once_flag started_;
    std::mutex joining_;
    std::thread thread_;
};

/// A node on real sockets with its own thread, without a key, for loopback.
using host_thread = basic_host_thread<unsealed>;

// --- details ---------------------------------------------------------------------------------------

template <packet_seal Seal>
auto basic_host_thread<Seal>::open(asio_host_options options, Seal seal)
    -> expected<std::unique_ptr<basic_host_thread>, asio_host_error> {
    std::unique_ptr<basic_host_thread> node(new basic_host_thread());
    auto opened = basic_asio_host<Seal>::open(node->io_, std::move(options), std::move(seal));
    if (!opened.has_value()) return unexpected(std::move(opened.error()));
    node->host_ = *std::move(opened);
    return node;
}

template <packet_seal Seal>
template <class Stop>
bool basic_host_thread<Seal>::end(Stop stop_host) {
    COTERIE_ASSERT(!io_.get_executor().running_in_this_thread() &&
                   "the host's own thread cannot wait for itself");
    start();
    std::optional<bool> has_succeeded;
    const auto done = [&](bool result) {
        has_succeeded = result;
        work_.reset();
    };
    // Each caller posts before it waits for the others, so that its limit counts.
    asio::post(host_->executor(), [&] { stop_host(done); });
    const std::lock_guard lock(joining_);
    if (thread_.joinable()) thread_.join();
    // The thread may have ended before the post, which then never runs. A host that has stopped responds at once.
    if (!has_succeeded.has_value()) stop_host(done);
    return has_succeeded.value_or(false);
}

template <packet_seal Seal>
void basic_host_thread<Seal>::run() {
    const auto report = [this] {
        exception_handler_ ? exception_handler_() : coterie::detail::print_exception();
    };
    while (!io_.stopped()) coterie::detail::try_catch([this] { io_.run(); }, report);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt

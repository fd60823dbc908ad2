// SPDX-License-Identifier: BSL-1.0
#pragma once

// A child process that goes on with an io_context of its parent.

#include <asio/execution_context.hpp>
#include <asio/io_context.hpp>

#include "core/child.hpp"

namespace coterie::test {

/// Forks as Asio demands it, and calls `f()` in the child. Returns: the result of `f`.
template <class F>
bool holds_in_child(asio::io_context& io, F f) {
    io.notify_fork(asio::execution_context::fork_prepare);
    const child_result child = in_child([&](int descriptor) {
        io.notify_fork(asio::execution_context::fork_child);
        write_all(descriptor, f() ? "y" : "n", 1);
    });
    io.notify_fork(asio::execution_context::fork_parent);
    return child.output == "y";
}

}  // namespace coterie::test

// SPDX-License-Identifier: BSL-1.0
#include <coterie/adapt/detail/posix/broken_pipe.hpp>

#include <signal.h>
#include <unistd.h>

#include "core/child.hpp"
#include "support/catch.hpp"

using coterie::adapt::detail::without_broken_pipe;
using coterie::test::in_child;

namespace {

void write_to_closed_pipe() {
    int ends[2] = {};
    if (::pipe(ends) != 0 || ::close(ends[0]) != 0 || ::write(ends[1], "x", 1) >= 0) ::_exit(2);
}

}  // namespace

TEST_CASE("SIGPIPE is held back while the guard lives, and only then") {
    const auto child = in_child([](int descriptor) {
        ::signal(SIGPIPE, SIG_DFL);
        for (int writes = 0; writes < 3; ++writes) {
            const without_broken_pipe guard;
            for (int i = 0; i < writes; ++i) write_to_closed_pipe();
        }
        coterie::test::write_all(descriptor, "alive", 5);
        write_to_closed_pipe();
    });
    CHECK(child.output == "alive");
    CHECK_FALSE(child.exited_with(0));
}

// SPDX-License-Identifier: BSL-1.0
#include "support/system_fault.hpp"

#include <dirent.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/types.h>

#include <atomic>
#include <cerrno>
#include <cstdarg>
#include <cstddef>
#include <cstdlib>
#include <string_view>

namespace coterie::test {
namespace {

fault_plan current_plan;
std::atomic<bool> is_armed = false;
std::atomic<std::size_t> covered_calls = 0;
std::atomic<const char*> failed_function = "";

bool is_to_fail(const char* function) noexcept {
    if (!is_armed) return false;
    if (!current_plan.function.empty() && current_plan.function != function) return false;
    const std::size_t call = covered_calls++;
    if (call < current_plan.after || call - current_plan.after >= current_plan.times) return false;
    if (current_plan.kills) std::_Exit(1);
    failed_function = function;
    errno = current_plan.error;
    return true;
}

}  // namespace

system_fault::system_fault(const fault_plan& plan) noexcept {
    current_plan = plan;
    covered_calls = 0;
    failed_function = "";
    is_armed = true;
}

system_fault::~system_fault() { is_armed = false; }

std::size_t system_fault::calls() noexcept { return covered_calls; }
std::string_view system_fault::failed() noexcept { return failed_function.load(); }

}  // namespace coterie::test

// tests/CMakeLists.txt reads the names from the lines that begin with these macros.
// NOLINTBEGIN(bugprone-reserved-identifier, bugprone-macro-parentheses): the linker prescribes the names
#define WRAP(name, Result, failure, parameters, arguments)                             \
    extern "C" Result __real_##name parameters;                                        \
    extern "C" Result __wrap_##name parameters {                                       \
        return coterie::test::is_to_fail(#name) ? (failure) : __real_##name arguments; \
    }

// The optional argument is a number or a pointer. Either one passes through a long, as it does in the C library.
#define WRAP_OPTIONAL(name, last, parameters, ...)                                           \
    extern "C" int __real_##name parameters;                                                 \
    extern "C" int __wrap_##name parameters {                                                \
        std::va_list rest;                                                                   \
        va_start(rest, last);                                                                \
        const long optional = va_arg(rest, long);                                            \
        va_end(rest);                                                                        \
        return coterie::test::is_to_fail(#name) ? -1 : __real_##name(__VA_ARGS__, optional); \
    }

// clang-format off
WRAP_OPTIONAL(fcntl, command, (int file, int command, ...), file, command)
WRAP_OPTIONAL(ioctl, request, (int file, unsigned long request, ...), file, request)
WRAP_OPTIONAL(open, flags, (const char* path, int flags, ...), path, flags)
WRAP_OPTIONAL(openat, flags, (int at, const char* path, int flags, ...), at, path, flags)
WRAP(bind, int, -1, (int file, const sockaddr* at, socklen_t size), (file, at, size))
WRAP(fchmod, int, -1, (int file, mode_t mode), (file, mode))
WRAP(fchmodat, int, -1, (int at, const char* path, mode_t mode, int flags), (at, path, mode, flags))
WRAP(fdatasync, int, -1, (int file), (file))
WRAP(flock, int, -1, (int file, int what), (file, what))
WRAP(fstat, int, -1, (int file, struct stat* found), (file, found))
WRAP(fstatat, int, -1, (int at, const char* path, struct stat* found, int flags), (at, path, found, flags))
WRAP(fsync, int, -1, (int file), (file))
WRAP(ftruncate, int, -1, (int file, off_t size), (file, size))
WRAP(getsockname, int, -1, (int file, sockaddr* at, socklen_t* size), (file, at, size))
WRAP(listen, int, -1, (int file, int backlog), (file, backlog))
WRAP(lstat, int, -1, (const char* path, struct stat* found), (path, found))
WRAP(mkdir, int, -1, (const char* path, mode_t mode), (path, mode))
WRAP(opendir, DIR*, nullptr, (const char* path), (path))
WRAP(pread, ssize_t, -1, (int file, void* into, size_t size, off_t from), (file, into, size, from))
WRAP(readdir, dirent*, nullptr, (DIR* stream), (stream))
WRAP(rename, int, -1, (const char* from, const char* to), (from, to))
WRAP(renameat, int, -1, (int at, const char* from, int to_at, const char* to), (at, from, to_at, to))
WRAP(socket, int, -1, (int family, int type, int protocol), (family, type, protocol))
WRAP(stat, int, -1, (const char* path, struct stat* found), (path, found))
WRAP(timerfd_create, int, -1, (int clock, int flags), (clock, flags))
WRAP(unlink, int, -1, (const char* path), (path))
WRAP(unlinkat, int, -1, (int at, const char* path, int flags), (at, path, flags))
WRAP(write, ssize_t, -1, (int file, const void* data, size_t size), (file, data, size))
// clang-format on
// NOLINTEND(bugprone-reserved-identifier, bugprone-macro-parentheses)

// SPDX-License-Identifier: BSL-1.0

// A program of somebody else that also uses the headers that tie to Asio, cpp-httplib, fmt, libsodium, libzookeeper, OpenSSL, SQLite and xxHash.

#include <fmt/format.h>
#include <coterie/adapt/asio_host.hpp>
#include <coterie/adapt/etcd.hpp>
#include <coterie/adapt/fmt.hpp>
#include <coterie/adapt/sodium.hpp>
#include <coterie/adapt/sqlite_rows.hpp>
#include <coterie/adapt/tls.hpp>
#include <coterie/adapt/zookeeper.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/hash.hpp>

int main() {
    fmt::print("{}: {:016x}\n", coterie::parse_errc::out_of_range, coterie::hash64("coterie"));
    fmt::print("{}\n", coterie::adapt::key_ring::parse("").error());
    fmt::print("{}\n", coterie::adapt::sqlite_rows::open("/no/such/file", {}).error());
    if (coterie::adapt::tls_context::load({}).has_value()) return 1;
    asio::io_context io;
    fmt::print("{}\n", coterie::adapt::asio_host::open(io, {}).error());
}

// SPDX-License-Identifier: BSL-1.0
#include "coordinate/connection.hpp"

#include <cstdio>
#include <cstdlib>
#include <expected>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <unistd.h>

#include <fmt/format.h>

#include <coterie/adapt/coordinator.hpp>
#include <coterie/coordination/client_event.hpp>
#include <coterie/coordination/client_options.hpp>
#include <coterie/coordination/lease.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>

#include "common/text_input.hpp"
#include "coordinate/store.hpp"

namespace coordinate {

namespace {

using namespace coterie::coordination;

}  // namespace

int fail(const std::string& why, int status) {
    note(why);
    return status;
}

void note(const std::string& line) {
    // fmt::print would throw after the terminal is closed, and the exit status would be lost.
    std::fprintf(stderr, "coordinate: %s\n", examples::for_terminal(line).c_str());
}

void note_restored() {
    note("the store was restored from a backup; keys or fencing tokens have gone back");
}

std::string why_ended(const coterie::adapt::holding& held) {
    const client_event* const end = held.ended();
    if (end == nullptr) return "";
    return (end->what == client_event::failed ? std::string("; ") + describe(end->error) : "") +
           (end->reason.empty() ? "" : "; " + end->reason);
}

std::expected<connection, std::string> connection::open(const store_address& at,
                                                        const lease_options& lease) {
    client_options options{.lease = lease, .timeout = store_timeout};
    auto link = connect(at, options);
    if (!link.has_value()) return std::unexpected(std::move(link.error()));
    auto client =
        std::make_unique<coterie::adapt::coordinator>(*std::move(link), std::move(options));
    // A handler throws if it cannot print, and a watch would go on without its reader.
    client->on_exception([] { std::_Exit(fail("cannot write to standard output")); });
    return connection(at.text(), std::move(client));
}

std::expected<std::vector<key_value>, std::string> connection::read(key_range keys) const {
    auto found = client_->read(std::move(keys));
    if (!found.has_value()) return std::unexpected(explain(found.error()));
    return *std::move(found);
}

std::string connection::explain(store_errc error) const {
    std::string reason = coterie::adapt::coordinator::reason();
    if (!reason.empty()) reason = " (" + reason + ')';
    if (error == store_errc::unavailable)
        return fmt::format("{}: no response in time{}; check that a store runs at this address",
                           address_, reason);
    if (error == store_errc::denied)
        return fmt::format(
            "{}: permission denied by the store{}; expected {}", address_, reason,
            address_.starts_with("--raft")
                ? "--key with the file that its nodes have as --coordination-key, or else as --key"
                : "--user and --password of a user with access, and --marks with a prefix "
                  "where that user may write");
    return fmt::format("{}: {}{}", address_, describe(error), reason);
}

std::string own_name() {
    char host[256] = {};
    if (::gethostname(host, sizeof host - 1) != 0) return fmt::format("?:{}", ::getpid());
    return fmt::format("{}:{}", host, ::getpid());
}

}  // namespace coordinate

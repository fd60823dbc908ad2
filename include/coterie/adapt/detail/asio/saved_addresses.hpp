// SPDX-License-Identifier: BSL-1.0
#pragma once

// Keeps the address_file of a host up to date. It writes on the host's disk threads, so the strand never waits for a
// sync. Private to adapt/asio_host.hpp.

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>

#ifdef COTERIE_BOOST_ASIO
#include <boost/asio/post.hpp>
#include <boost/asio/thread_pool.hpp>
#else
#include <asio/post.hpp>
#include <asio/thread_pool.hpp>
#endif

#include <coterie/adapt/boottime_clock.hpp>
#include <coterie/adapt/detail/asio/address_file.hpp>
#include <coterie/adapt/detail/asio/address_message.hpp>
#include <coterie/adapt/detail/asio/library.hpp>  // IWYU pragma: keep
#include <coterie/adapt/detail/asio/network.hpp>
#include <coterie/adapt/packet_seal.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host_status.hpp>
#include <coterie/core/record_log_error.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail {

/// The addresses of members that outlast a restart. Until `open` is called, they are only kept in memory.
template <packet_seal Seal>
class saved_addresses {
public:
    explicit saved_addresses(network<Seal>& net) : net_(net) {}
    saved_addresses(const saved_addresses&) = delete;
    saved_addresses& operator=(const saved_addresses&) = delete;
    ~saved_addresses() { *is_destroyed_ = true; }

    /// Reads the file once, and gives its addresses to the network. Requires: the host has locked its directory.
    [[nodiscard]] expected<void, host_error> open(asio::thread_pool& disk, bool has_free_port) {
        if (is_open_) return {};
        const auto& options = net_.options();
        address_file::close_to_others(options.directory);
        const auto bytes = address_file::read_bytes(options.directory);
        // Without the addresses, a node may know no other, and then acts as a cluster of one.
        if (!bytes.has_value())
            return unexpected(storage_error({.code = record_log_errc::files_failed,
                                             .file = address_file::path_in(options.directory),
                                             .cause = bytes.error()}));
        is_open_ = true;
        const auto found = address_file::from_bytes(*bytes);
        if (!found.has_value() && found.error() == address_file_problem::foreign) return {};
        disk_ = &disk;
        file_.setup = address_setup::of(options);
        // A file that does not count stays until this start has an address to save. A start with a mistyped option meets
        // nobody, and so leaves the file for the next one.
        if (found.has_value() && found->counts_for(options, has_free_port)) adopt(*found);
        upkeep(boottime_clock::now());
        return {};
    }

    /// Returns whether the nodes of the file know this node by an address that it no longer has.
    [[nodiscard]] bool has_moved() const noexcept { return has_moved_; }
    /// Returns whether no write is in flight. The retry of a failed one does not count.
    [[nodiscard]] bool is_idle() const noexcept { return !is_writing_; }

    /// Saves the address of a member. A former member stays while there is room, because a protocol that replays its log
    /// passes through configurations that lack present members.
    template <class IsMember>
    void save(const std::string& name, const std::string& address, IsMember is_member) {
        if (!is_node_address(address)) return;
        std::map<std::string, std::string>& all = file_.addresses;
        if (!all.contains(name) && all.size() >= net_.options().max_peers) {
            const auto former =
                std::ranges::find_if(all, [&](const auto& old) { return !is_member(old.first); });
            if (former == all.end()) return;
            all.erase(former);
        }
        if (std::exchange(all[name], address) == address) return;
        is_outdated_ = true;
        upkeep(boottime_clock::now());
    }

    /// Begins a write, if one is due.
    void upkeep(steady_time now) {
        if (!is_outdated_ || is_writing_ || disk_ == nullptr) return;
        if (now < writing_.next) return net_.wake_by(writing_.next);
        is_outdated_ = false;
        is_writing_ = true;
        asio::post(*disk_, [this, is_destroyed = is_destroyed_, on = net_.on(), file = file_,
                            directory = net_.options().directory] {
            asio::post(on, [this, is_destroyed, is_written = file.write(directory)] {
                if (!*is_destroyed) finish(is_written);
            });
        });
    }

    /// Begins no further write.
    void close() noexcept { disk_ = nullptr; }

private:
    void adopt(const address_file& found) {
        has_moved_ = found.setup.advertise != file_.setup.advertise;
        is_outdated_ = is_outdated_ || found.setup != file_.setup;
        for (const auto& [name, address] : found.addresses) {
            peer<Seal>* const p = net_.find_or_add(name);
            if (p == nullptr) continue;
            file_.addresses.emplace(name, address);
            if (p->learned.empty()) p->learned = address;
        }
    }

    // The node works without the file, so a failure does not stop it. A full disk has room later.
    void finish(bool is_written) {
        const steady_time now = boottime_clock::now();
        is_writing_ = false;
        if (is_written) {
            writing_.succeed();
        } else {
            ++net_.status().failed_address_writes;
            is_outdated_ = true;
            writing_.begin(net_.options().reconnect, net_.random(), now);
        }
        upkeep(now);
    }

    network<Seal>& net_;
    asio::thread_pool* disk_ = nullptr;  // null: nothing is written
    address_file file_;
    attempts writing_;
    bool is_open_ = false;
    bool has_moved_ = false;
    bool is_outdated_ = false;
    bool is_writing_ = false;
    std::shared_ptr<bool> is_destroyed_ = std::make_shared<bool>(false);
};

}  // namespace coterie::inline COTERIE_DETAIL_ABI::adapt::detail

// SPDX-License-Identifier: BSL-1.0
#pragma once

// Hosts that keep their records in real folders, as asio_host does. Their clock and their network are simulated, so
// that a run always writes the same records.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <filesystem>
#include <initializer_list>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/adapt/posix_files.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/channel.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/group_commit.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/record_log.hpp>
#include <coterie/core/record_log_error.hpp>
#include <coterie/core/text.hpp>

namespace coterie::test::library {

/// The options of all logs of a release's folder. The key makes the salt, and so the files, repeatable.
inline constexpr record_log_options small_segments{.segment_bytes = 200, .key = {.k0 = 1, .k1 = 2}};

/// A node with a folder for each protocol below `folder`/`name`.
class folder_host : public host {
public:
    folder_host(const std::filesystem::path& folder, const std::string& name, std::uint64_t boot,
                const record_log_options& options = small_segments)
        : host(name, boot, rng(boot)), folder_(folder / name), options_(options) {
        std::filesystem::create_directories(folder_);
    }
    ~folder_host() override { end_protocols(); }

    using host::receive;
    [[nodiscard]] steady_time now() const override { return now_; }
    [[nodiscard]] std::string address() const override { return name(); }
    bool learn(const std::string& /*peer*/, std::string_view /*address*/) override { return true; }

    /// Lets ten seconds pass on these nodes. Messages to other nodes are lost.
    static void run(std::initializer_list<folder_host*> nodes) {
        for (int step = 0; step < 200; ++step)
            for (folder_host* const node : nodes) node->step(nodes);
    }

    /// The first packet that this node has sent.
    std::vector<std::byte> first_packet;
    /// Sees each packet that this node sends.
    callback<void(std::span<const std::byte>)> on_packet = [](std::span<const std::byte>) {};

private:
    struct packet {
        std::string to;
        channel via;
        std::vector<std::byte> bytes;
    };
    using write_result = std::expected<void, record_log_error>;

    void step(std::initializer_list<folder_host*> nodes) {
        now_ += std::chrono::milliseconds(50);
        on_alarm();
        while (!writes_.empty())
            for (callback<void()>& write : std::exchange(writes_, {})) write();
        for (const packet& p : std::exchange(unsent_, {}))
            for (folder_host* const peer : nodes)
                if (peer->name() == p.to) peer->receive(name(), p.via, p.bytes);
    }

    void transmit(const std::string& to, channel via, std::span<const std::byte> bytes,
                  std::string_view /*label*/) override {
        unsent_.push_back({to, via, {bytes.begin(), bytes.end()}});
        if (first_packet.empty()) first_packet = unsent_.back().bytes;
        on_packet(bytes);
    }
    void set_alarm(std::optional<steady_time> /*when*/) override {}
    std::expected<any_record_log*, host_error> open_log(const std::string& protocol) override {
        auto log = record_log<adapt::posix_files>::open(files_, folder_ / protocol, options_);
        if (!log.has_value()) return std::unexpected(storage_error(log.error()));
        return new record_log_on<adapt::posix_files>(*std::move(log));
    }
    void write_group(group_commit& group, callback<void(const write_result&)> done) override {
        writes_.emplace_back([&group, done = std::move(done)]() mutable {
            const write_result written = group.write();
            done(written.has_value() ? group.sync() : written);
        });
    }
    void on_storage_failure(const record_log_error& error) override {
        throw std::runtime_error(to_string(error));
    }

    std::filesystem::path folder_;
    record_log_options options_;
    adapt::posix_files files_;
    steady_time now_{std::chrono::seconds(1)};
    std::vector<callback<void()>> writes_;
    std::vector<packet> unsent_;
};

}  // namespace coterie::test::library

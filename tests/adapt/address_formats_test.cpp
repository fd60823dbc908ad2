// SPDX-License-Identifier: BSL-1.0

// The bytes by which hosts exchange and store addresses.

#include <cstddef>
#include <filesystem>
#include <fstream>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <coterie/adapt/asio_host_options.hpp>
#include <coterie/adapt/detail/asio/address_file.hpp>
#include <coterie/adapt/detail/asio/address_message.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/protocol.hpp>
#include <coterie/core/wire.hpp>

#include "support/catch.hpp"
#include "support/golden.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;
using adapt::detail::address_file;
using adapt::detail::address_file_problem;
using adapt::detail::address_message;
using adapt::detail::address_setup;

namespace {

address_message sample_request() {
    return {.is_response = false,
            .nodes = {{.peer = "b", .address = ""}, {.peer = "node-c", .address = ""}}};
}

address_message sample_response() {
    return {.is_response = true,
            .nodes = {{.peer = "b", .address = "127.0.0.1:7102"},
                      {.peer = "node-c", .address = "[::1]:7103"}}};
}

adapt::asio_host_options sample_options() {
    return {.name = "d",
            .cluster = "coterie",
            .advertise = "127.0.0.1:7104",
            .peers = {{"a", "127.0.0.1:7101"}},
            .seeds = {"127.0.0.1:7106", "127.0.0.1:7105"}};
}

address_file sample_file() {
    return {.setup = address_setup::of(sample_options()),
            .addresses = {{"b", "127.0.0.1:7102"}, {"node-c", "[::1]:7103"}}};
}

std::vector<std::byte> only_packet(const address_message& m) {
    const auto packets = m.to_packets(1 << 20);
    REQUIRE(packets.size() == 1);
    return packets.front();
}

std::string golden_line(std::string label, std::span<const std::byte> bytes) {
    constexpr std::string_view digits = "0123456789abcdef";
    label += '\t';
    for (const std::byte b : bytes) {
        label += digits[std::to_integer<std::size_t>(b >> 4)];
        label += digits[std::to_integer<std::size_t>(b) & 15];
    }
    return label + '\n';
}

}  // namespace

TEST_CASE("addresses are sent and stored in their golden bytes", "[golden]") {
    CHECK(test::is_golden(golden_line("request 1", only_packet(sample_request())) +
                              golden_line("response 1", only_packet(sample_response())) +
                              golden_line("file 1", sample_file().to_bytes()),
                          "addresses_golden.tsv"));
    CHECK(address_message::from_packet(only_packet(sample_request())) == sample_request());
    CHECK(address_message::from_packet(only_packet(sample_response())) == sample_response());
    CHECK(address_file::from_bytes(sample_file().to_bytes()) == sample_file());
}

TEST_CASE("a long address message is split, and a node that fits no part is left out") {
    address_message whole = sample_response();
    whole.nodes.insert(whole.nodes.begin() + 1,
                       {.peer = std::string(100, 'x'), .address = "127.0.0.1:1"});
    std::vector<peer_address> arrived;
    for (const auto& packet : whole.to_packets(24)) {
        CHECK(packet.size() <= 24);
        for (const address_message part = address_message::from_packet(packet).value();
             const peer_address& node : part.nodes)
            arrived.push_back(node);
    }
    CHECK(arrived == sample_response().nodes);
    CHECK(whole.to_packets(3).empty());
}

TEST_CASE("an address message with a bad name, a bad address or too many nodes is refused") {
    const auto is_accepted = [](const peer_address& node, std::size_t times = 1) {
        const address_message m{.is_response = true, .nodes = std::vector(times, node)};
        return address_message::from_packet(only_packet(m)).has_value();
    };
    CHECK(is_accepted({std::string(127, 'b'), "localhost:1"}, 64));
    CHECK_FALSE(is_accepted({"b", "localhost:1"}, 65));
    CHECK_FALSE(is_accepted({"", "localhost:1"}));
    CHECK_FALSE(is_accepted({std::string(128, 'b'), "localhost:1"}));
    for (const char* address : {"", "localhost", "localhost:0", "localhost:65536", ":1"})
        CHECK_FALSE(is_accepted({"b", address}));
    CHECK_FALSE(is_accepted({"b", std::string(799, 'h') + ":1"}));

    std::vector<std::byte> later = only_packet(sample_request());
    later[1] = std::byte{2};
    CHECK(address_message::from_packet(later) == sample_request());
    later[2] = std::byte{2};
    CHECK_FALSE(address_message::from_packet(later).has_value());
}

TEST_CASE("every truncation and bit flip of the address file is found") {
    const std::vector<std::byte> whole = sample_file().to_bytes();
    const coterie::unexpected unusable(address_file_problem::unusable);
    for (std::size_t size = 0; size < whole.size(); ++size)
        CHECK(address_file::from_bytes(std::span(whole).first(size)) == unusable);
    for (std::size_t bit = 0; bit < 8 * whole.size(); ++bit) {
        std::vector<std::byte> flipped = whole;
        flipped[bit / 8] ^= std::byte{1} << (bit % 8);
        CHECK(address_file::from_bytes(flipped) == unusable);
    }
    std::vector<std::byte> later{std::byte{2}};
    writer(later).fixed(crc32c(later));
    CHECK(address_file::from_bytes(later) == coterie::unexpected(address_file_problem::foreign));
}

TEST_CASE("the address file is replaced whole, also after a crash has left a draft") {
    const test::temporary_folder folder;
    const std::string directory = folder.path().string();
    CHECK(address_file::from_bytes(address_file::read_bytes(directory).value()) ==
          coterie::unexpected(address_file_problem::unusable));
    address_file large = sample_file();
    for (int i = 0; i < 1000; ++i) large.addresses["n" + std::to_string(i)] = "127.0.0.1:7000";
    for (const address_file& file : {large, sample_file()}) {
        std::ofstream(folder.path() / ".addresses.new") << "torn";
        REQUIRE(file.write(directory));
        CHECK(address_file::from_bytes(address_file::read_bytes(directory).value()) == file);
        CHECK_FALSE(std::filesystem::exists(folder.path() / ".addresses.new"));
    }
}

TEST_CASE("saved addresses count only for the options with which they were written") {
    const address_file file = sample_file();
    adapt::asio_host_options now = sample_options();
    CHECK(file.counts_for(now, false));
    SECTION("another cluster") { now.cluster = "copy"; }
    SECTION("another name") { now.name = "e"; }
    SECTION("other peers") { now.peers["a"] = "127.0.0.1:8101"; }
    SECTION("another address and other seeds, but not either alone") {
        now.advertise = "127.0.0.1:8104";
        CHECK(file.counts_for(now, true));
        CHECK_FALSE(file.counts_for(now, false));
        now.seeds.pop_back();
        adapt::asio_host_options in_place = now;
        in_place.advertise = sample_options().advertise;
        CHECK(file.counts_for(in_place, false));
    }
    CHECK_FALSE(file.counts_for(now, true));
    CHECK_FALSE(file.counts_for(now, false));
}

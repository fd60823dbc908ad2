// SPDX-License-Identifier: BSL-1.0

// A state that is cheap to copy is encoded on another thread, while commands go on.

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <set>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/raft_message.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/versioned_codec.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/leader_follower_message.hpp>

#include "consensus/raft_cluster.hpp"
#include "support/catch.hpp"

namespace {

const std::thread::id protocol_thread = std::this_thread::get_id();
std::atomic<int> encodings_on_protocol_thread;
std::atomic<bool> is_encoder_held;

/// Its codec throws for a text that ends with a question mark, and its estimate is twice its size. "-" empties it.
struct copied_text {
    using command = std::string;
    using answer = bool;
    static constexpr bool copies_on_write = true;

    answer apply(const command& more) {
        if (may_grow(more))
            text += more;
        else
            text.clear();
        return true;
    }
    [[nodiscard]] static bool may_grow(const command& more) { return more != "-"; }
    [[nodiscard]] std::size_t encoded_size() const { return 2 * text.size(); }

    std::string text;
};

}  // namespace

template <>
struct coterie::codec<copied_text> {
    static void encode(writer& w, const copied_text& x) {
        if (std::this_thread::get_id() == protocol_thread)
            ++encodings_on_protocol_thread;
        else
            is_encoder_held.wait(true);
        if (x.text.ends_with('?')) throw std::runtime_error("no encoding");
        w.string(x.text);
    }
    static expected<copied_text, decode_error> decode(reader& r) {
        return r.result(copied_text{r.value<std::string>()});
    }
};

namespace {

using namespace coterie;
using copied_node = consensus::replicated<copied_text>;

constexpr std::size_t large_text = 1'200'000;
constexpr std::chrono::microseconds one_step{1};
constexpr consensus::replicated_options early_snapshots{.raft = {.kept_entries = 0},
                                                        .snapshot_after_bytes = large_text};

struct copied_cluster : test::raft_cluster<copied_node, consensus::replicated_options> {
    explicit copied_cluster(const names& voters,
                            const consensus::replicated_options& chosen = early_snapshots)
        : raft_cluster(voters, chosen) {
        run(std::chrono::seconds(5));
        encodings_on_protocol_thread = 0;
    }
    copied_node::result<std::uint64_t> submit(const std::string& name, const std::string& more) {
        return call(name, [&](copied_node& node, steady_time now, output& out) {
            return node.submit(more, now, out);
        });
    }
    void append(const std::string& more) {
        CHECK(submit(leader(), more).has_value());
        run(one_step);
    }
    bool has_compacted(const std::string& name) { return (*this)[name].status().raft.first > 1; }
};

}  // namespace

TEST_CASE("a node in real time goes on while its snapshot is encoded, however long that takes",
          "[concurrent]") {
    copied_cluster c({"a"});
    c.call("a", [](copied_node& node, auto&&...) { node.run_on({.has_real_time = true}); });
    for (int i = 0; i < 100; ++i) c.append("");
    is_encoder_held = true;
    c.append(std::string(large_text, 'x'));
    const std::uint64_t covered = c["a"].status().raft.applied;
    c.run(std::chrono::seconds(10));
    constexpr std::size_t later_commands = 8'000;
    for (std::size_t i = 0; i < later_commands; ++i) c.append("y");
    CHECK(!c.has_compacted("a"));

    is_encoder_held = false;
    is_encoder_held.notify_all();
    for (int i = 0; i < 60'000 && !c.has_compacted("a"); ++i) {
        std::this_thread::sleep_for(std::chrono::milliseconds(1));
        c.run(std::chrono::milliseconds(10));
    }
    CHECK(c["a"].status().raft.first == covered + 1);
    CHECK(encodings_on_protocol_thread == 0);

    c.restart("a");
    c.run(std::chrono::seconds(5));
    CHECK(
        (c["a"].machine().text == std::string(large_text, 'x') + std::string(later_commands, 'y')));
}

TEST_CASE("a state keeps to its limit while a snapshot is held back, and a deletion makes room",
          "[concurrent]") {
    consensus::replicated_options options = early_snapshots;
    options.max_state_bytes = 4 * large_text;
    copied_cluster c({"a"}, options);
    c.call("a", [](copied_node& node, auto&&...) { node.run_on({.has_real_time = true}); });
    is_encoder_held = true;
    const std::string more(large_text / 8, 'x');
    for (int i = 0; i < 100 && c.submit("a", more).has_value(); ++i) c.run(one_step);
    CHECK(c["a"].machine().text.size() >= options.max_state_bytes);
    CHECK(c["a"].machine().text.size() <= options.max_state_bytes / 4 * 5);
    CHECK(c.submit("a", more) == unexpected(consensus::raft_errc::state_too_large));
    CHECK(c.count("a", consensus::replicated_event_kind::state_too_large) == 1);

    c.append("-");
    c.run(10 * options.raft.election_timeout);
    c.append(more);
    CHECK(c["a"].machine().text.size() == more.size());
    CHECK(!c.has_compacted("a"));
    is_encoder_held = false;
    is_encoder_held.notify_all();
}

TEST_CASE("commands in flight at all nodes count against the limit of a state") {
    constexpr std::size_t most = 100'000;
    copied_cluster c({"a", "b", "c"}, {.max_state_bytes = most});
    const std::string more(1'000, 'x');
    for (int round = 0; round < 100; ++round) {
        for (const char* const name : {"a", "b", "c"})
            for (int i = 0; i < 200 && c.submit(name, more).has_value(); ++i) {
            }
        c.run(std::chrono::milliseconds(200));
    }
    for (const char* const name : {"a", "b", "c"}) {
        CHECK(c[name].machine().text.size() >= most);
        CHECK(c[name].machine().text.size() <= most / 4 * 5);
    }
}

TEST_CASE("an encoder that throws on its thread replaces no entries", "[concurrent]") {
    copied_cluster c({"a"});
    c.append(std::string(large_text, '?'));
    c.run(std::chrono::seconds(1));
    CHECK(c["a"].status().unreadable_snapshots == 1);
    CHECK(!c.has_compacted("a"));
}

TEST_CASE("a state is encoded at once if threads are off, or if its estimate is above the limit") {
    consensus::replicated_options options = early_snapshots;
    if (GENERATE(true, false))
        options.verifies_in_background = false;
    else
        options.max_state_bytes = large_text + large_text / 2;
    copied_cluster c({"a"}, options);
    c.append(std::string(large_text, 'x'));
    c.run(std::chrono::seconds(1));
    CHECK(encodings_on_protocol_thread == 1);
    CHECK(c.has_compacted("a"));
    c.append("It is not refused.");
}

TEST_CASE("three voters write a large snapshot one after another") {
    copied_cluster c({"a", "b", "c"});
    c.append(std::string(large_text, 'x'));
    c.append("This tells the followers of the commit.");
    std::set<int> counts;
    for (int step = 0; step < 100; ++step) {
        c.run(std::chrono::milliseconds(10));
        int compacted = 0;
        for (const char* const name : {"a", "b", "c"}) compacted += c.has_compacted(name) ? 1 : 0;
        counts.insert(compacted);
    }
    CHECK(counts == std::set{0, 1, 2, 3});
}

TEMPLATE_TEST_CASE("a host stores the bytes of a snapshot's codec, without a copy of a large state",
                   "", consensus::raft_snapshot, replication::shipping_snapshot) {
    const std::size_t size = GENERATE(std::size_t{0}, std::size_t{200}, large_text);
    TestType snapshot;
    snapshot.state.assign(size, std::byte{7});
    const std::byte* const state = snapshot.state.data();
    std::vector<std::byte> wanted;
    writer w(wanted);
    encode_newest(w, snapshot);

    auto stored = detail::encode_snapshot(snapshot);
    CHECK((stored.bytes.data() == state) == (size == large_text));
    writer(stored.head).raw(stored.bytes);
    CHECK((stored.head == wanted));
}

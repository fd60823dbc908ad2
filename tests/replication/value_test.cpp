// SPDX-License-Identifier: BSL-1.0

// Values that say of each update how it is to be made, and that end by themselves.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/extreme_register.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/lattice_value.hpp>
#include <coterie/replication/replicated_map.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/store_message.hpp>
#include <coterie/replication/value.hpp>

#include "replication/map_cluster.hpp"
#include "support/catch.hpp"

using namespace coterie;
using namespace std::chrono_literals;
using causality::hybrid_timestamp;
using replication::outcome;

namespace {

enum class act : std::uint8_t {
    reset,   // the number is 0
    end_at,  // the number ends at a time
    add,     // counts
    look,    // counts nothing, but takes a replica
};

struct visit {
    act what = act::reset;
    std::uint64_t n = 0;
    friend bool operator==(const visit&, const visit&) = default;
};

/// How many visits there were since the last reset.
class visits {
public:
    using update = visit;
    static constexpr bool needs_state(const update& u) noexcept { return u.what >= act::add; }
    static constexpr bool is_repeatable(const update& u) noexcept { return u.what == act::look; }

    [[nodiscard]] std::uint64_t count() const { return count_.value(); }

    std::optional<visits> apply(const update& u, const replication::write_stamp& s) {
        visits delta;
        delta.changed_ = s.time;
        delta.since_ = u.what == act::reset ? s.time : since_;
        if (u.what == act::end_at) delta.end_ = hybrid_timestamp::from_word(u.n);
        if (u.what == act::add) delta.count_ = count_.increment(s.writer, u.n).value();
        merge(delta);
        return delta;
    }
    void merge(const visits& other) {
        changed_ = std::max(changed_, other.changed_);
        end_ = std::max(end_, other.end_);
        if (other.since_ < since_) return;
        if (since_ < other.since_) count_ = {};
        since_ = other.since_;
        count_.merge(other.count_);
    }
    [[nodiscard]] bool is_deleted() const { return count() == 0; }
    [[nodiscard]] bool is_deleted_before(hybrid_timestamp time) const {
        const bool has_ended = end_ != hybrid_timestamp() && end_ < time;
        return changed_ < time && (is_deleted() || has_ended);
    }
    [[nodiscard]] hybrid_timestamp changed() const { return changed_; }
    [[nodiscard]] std::uint64_t fingerprint(const hash_key& key) const {
        return *this == visits() ? 0 : hash_of(key, since_, end_, changed_, encode(count_));
    }

    friend bool operator<=(const visits& a, const visits& b) {
        return a.changed_ <= b.changed_ && a.end_ <= b.end_ &&
               (a.since_ < b.since_ || (a.since_ == b.since_ && a.count_ <= b.count_));
    }
    friend bool operator==(const visits&, const visits&) = default;

private:
    friend struct codec<visits>;

    hybrid_timestamp since_, end_, changed_;
    crdt::g_counter<> count_;
};

}  // namespace

template <>
struct coterie::codec<visit> {
    static void encode(writer& w, const visit& v) {
        w.varint(static_cast<std::uint64_t>(v.what));
        w.varint(v.n);
    }
    static coterie::expected<visit, decode_error> decode(reader& r) {
        visit v;
        v.what = static_cast<act>(r.varint() % 4);
        v.n = r.varint();
        return r.result(v);
    }
};

template <>
struct coterie::codec<visits> {
    static void encode(writer& w, const visits& v) {
        encode_to(w, v.since_);
        encode_to(w, v.end_);
        encode_to(w, v.changed_);
        encode_to(w, v.count_);
    }
    static coterie::expected<visits, decode_error> decode(reader& r) {
        visits v;
        v.since_ = r.value<hybrid_timestamp>();
        v.end_ = r.value<hybrid_timestamp>();
        v.changed_ = r.value<hybrid_timestamp>();
        v.count_ = r.value<crdt::g_counter<>>();
        return r.result(std::move(v));
    }
};

namespace {

using store = test::map_cluster<visits>;

replication::replicated_map_options with_pages() {
    auto options = store::plain();
    options.copies.grace = 1min;
    options.copies.page_interval = 100ms;
    return options;
}

/// The first replica that is asked never answers.
outcome answer_without_the_first(const visit& what) {
    store s({"a", "b", "c", "d"});
    const std::string key = "k";
    std::optional<std::string> first;
    s.lose_if([&](const store::letter& l) {
        if (!std::holds_alternative<replication::update_request<std::string, visits>>(l.what.what))
            return false;
        if (!first.has_value()) first = l.to;
        return l.to == first;
    });
    return s.write("a", key, what).result;
}

}  // namespace

TEST_CASE("each update says whether it depends on the state", "[replicated_map]") {
    const auto asks_for_update = [](act what) {
        store s({"a", "b", "c"});
        bool has_asked = false;
        s.lose_if([&has_asked](const store::letter& l) {
            using request = replication::update_request<std::string, visits>;
            has_asked = has_asked || std::holds_alternative<request>(l.what.what);
            return false;
        });
        s.write("a", "k", {what, 1});
        return has_asked;
    };
    CHECK(!asks_for_update(act::reset));
    CHECK(asks_for_update(act::add));
}

TEST_CASE("an update that depends on the state sees an acknowledged write", "[replicated_map]") {
    store s({"a", "b", "c"});
    s.isolate("c");
    s.write("a", "k", {act::reset});
    s.heal();
    CHECK(s.write("c", "k", {act::add, 1}).result == outcome::ok);
    CHECK(s.read("a", "k").value.count() == 1);
}

TEST_CASE("each update says whether it may be made twice", "[replicated_map]") {
    CHECK(answer_without_the_first({act::look, 1}) == outcome::ok);
    CHECK(answer_without_the_first({act::add, 1}) == outcome::timeout);
}

TEST_CASE("what ends by itself is forgotten after the grace", "[replicated_map]") {
    store s({"a", "b", "c"}, 3, with_pages());
    s.write("a", "k", {act::add, 1});
    s.run(2min);
    CHECK(s.keys("a").size() == 1);
    const std::uint64_t soon = s.at("a", "k").changed().word() + (std::uint64_t{180'000} << 16);
    s.write("a", "k", {act::end_at, soon});
    s.run(90s);
    CHECK(s.keys("a").size() == 1);
    s.run(1min);
    CHECK(s.keys("a").size() == 0);
}

// "c" is behind, and still has the deletion when the others have forgotten it.
TEST_CASE("a deletion that some have forgotten takes nothing along", "[replicated_map]") {
    store s({"a", "b", "c"}, 3, with_pages());
    s.shift_clock("c", -450ms);
    s.write("a", "k", {act::add, 5}, {.w = 3});
    s.write("a", "k", {act::reset}, {.w = 3});
    s.run(1min);
    while (s.keys("a").size() + s.keys("b").size() > 0) s.run(50ms);
    REQUIRE(s.keys("c").size() == 1);
    CHECK(s.write("a", "k", {act::add, 1}).result == outcome::ok);
    s.run(1min);
    CHECK(s.read("a", "k", {.r = 3}).value.count() == 1);
    CHECK(s.at("c", "k").count() == 1);
}

TEST_CASE("value_or returns a copy of the last write, or the fallback after a deletion") {
    replication::last_writer_wins<bool> is_admin;
    CHECK(is_admin.value_or(true));
    replication::write_stamp stamp{};
    is_admin.apply(false, stamp);
    CHECK_FALSE(is_admin.value_or(true));
    stamp.time = causality::hybrid_timestamp::from_word(1);
    is_admin.apply(std::nullopt, stamp);
    CHECK(is_admin.value_or(true));
}

namespace {

struct raise_score {
    int score = 0;

    auto operator()(crdt::max_register<int>& best, const causality::replica_id& /*me*/) const {
        return best.assign(score);
    }
    bool operator==(const raise_score&) const = default;
};

}  // namespace

// A register has `has_value`, as the result of an update that can fail has.
TEST_CASE("the update of a lattice_value may return a register") {
    replication::lattice_value<crdt::max_register<int>, raise_score> best;
    CHECK(best.apply({.score = 7}, {}).value().state().value_or(0) == 7);
}

// SPDX-License-Identifier: BSL-1.0
#include <coterie/adapt/print.hpp>

#include <chrono>
#include <cstdint>
#include <iomanip>
#include <optional>
#include <ostream>
#include <sstream>
#include <stdexcept>
#include <string>
#include <system_error>
#include <utility>
#include <variant>
#include <vector>
#include <version>
#ifdef __cpp_lib_format
#include <format>
#endif

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <coterie/adapt/fmt.hpp>
#include <coterie/adapt/format.hpp>  // IWYU pragma: keep
#include <coterie/causality/bounded_clock.hpp>
#include <coterie/causality/causal_context.hpp>
#include <coterie/causality/dot.hpp>
#include <coterie/causality/dotted_version_vector_set.hpp>
#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/causality/lamport_clock.hpp>
#include <coterie/causality/lamport_timestamp.hpp>
#include <coterie/causality/replica_id.hpp>
#include <coterie/causality/vector_clock.hpp>
#include <coterie/causality/version_vector.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/error.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/crdt/bounded_counter.hpp>
#include <coterie/crdt/extreme_register.hpp>
#include <coterie/crdt/flag.hpp>
#include <coterie/crdt/g_counter.hpp>
#include <coterie/crdt/g_set.hpp>
#include <coterie/crdt/lww_map.hpp>
#include <coterie/crdt/lww_register.hpp>
#include <coterie/crdt/mv_register.hpp>
#include <coterie/crdt/or_map.hpp>
#include <coterie/crdt/or_set.hpp>
#include <coterie/crdt/pn_counter.hpp>
#include <coterie/crdt/rw_set.hpp>
#include <coterie/crdt/wire_type.hpp>
#include <coterie/id/clock_policy.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/snowflake.hpp>
#include <coterie/id/ulid.hpp>
#include <coterie/id/uuid.hpp>
#include <coterie/placement/moved.hpp>
#include <coterie/placement/node.hpp>
#include <coterie/quorum/consistency_level.hpp>
#include <coterie/quorum/expression.hpp>
#include <coterie/quorum/node_set.hpp>
#include <coterie/quorum/nrw.hpp>
#include <coterie/quorum/quorum_system.hpp>
#include <coterie/quorum/tally.hpp>
#include <coterie/replication/basic_coordinator.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/lattice_value.hpp>
#include <coterie/replication/map_requests.hpp>
#include <coterie/replication/siblings.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/value.hpp>
#include <coterie/retry/error.hpp>
#include <coterie/retry/sequence_window.hpp>

#include "support/catch.hpp"

// There is no `using namespace coterie`, so `<<` must be found through the type of its operand.
namespace causality = coterie::causality;
namespace crdt = coterie::crdt;
namespace id = coterie::id;
namespace quorum = coterie::quorum;
namespace retry = coterie::retry;
using namespace coterie::id::literals;
using std::chrono::nanoseconds, std::chrono::microseconds, std::chrono::seconds;

namespace {

constexpr causality::replica_id ann{1, 1}, bob{2, 1};

void check_all(const std::vector<std::string>& texts, const std::string& expected) {
    CHECK(texts == std::vector(texts.size(), expected));
}

template <class T>
void prints(const T& x, const std::string& expected) {
    std::ostringstream stream;
    stream << x;
    check_all({coterie::to_string(x), fmt::format("{}", x), stream.str()}, expected);
#ifdef __cpp_lib_format
    check_all({std::format("{}", x)}, expected);
#endif
}

template <class T>
concept has_to_string = requires(const T& x) { coterie::to_string(x); };

enum class own_errc : std::uint8_t {
    busy = 3
};

}  // namespace

TEST_CASE("ids print the same text in all four ways") {
    prints("01ARZ3NDEKTSV4RRFFQ69G5FAV"_ulid, "01ARZ3NDEKTSV4RRFFQ69G5FAV");
    prints("017f22e2-79b0-7cc3-98c4-dc0c0c07398f"_uuid, "017f22e2-79b0-7cc3-98c4-dc0c0c07398f");
    prints(id::snowflake<id::layouts::twitter>::constant(1541815603606036480),
           "1541815603606036480");
    prints(id::worker_lease{.worker = 7, .fencing_token = 2}, "worker 7, fencing token 2");
    prints(id::worker_lease{.from = coterie::wall_time(microseconds(3))},
           "worker 0, fencing token 0, from 3000ns");
    prints(id::worker_lease{7, coterie::wall_time(microseconds(5)), 2},
           "worker 7, fencing token 2, until 5000ns");
    prints(retry::sequence_number{2, 9}, "2:9");
    prints(coterie::placement::node{"a"}, "a (weight 1)");
    prints(coterie::placement::node{"a", 0.5, "eu", "r1"}, "a (weight 0.5, zone eu, rack r1)");
    const coterie::placement::node_index first("a", 0), third("c", 2);
    prints(third, "2");
    prints(coterie::placement::node_table<int>({first, third}, {4, 5}), "[4, 5]");
    prints(coterie::placement::moved_range{5, 9, first, third}, "[5, 9] from node 0 to node 2");
}

TEST_CASE("clocks and timestamps print the same text in all four ways") {
    prints(bob, "2.1");
    prints(causality::dot<>{ann, 17}, "1.1:17");
    prints(causality::dot<std::string>{"ann", 17}, "ann:17");
    prints(causality::dot<id::ulid>{id::ulid(), 1}, "00000000000000000000000000:1");
    prints(causality::lamport_clock(7), "7");
    prints(causality::lamport_timestamp<int>{7, -2}, "7@-2");
    prints(causality::hybrid_timestamp::from_word(0x50007), "5,7");
    constexpr auto synchronised = causality::clock_status::synchronised;
    prints(causality::clock_interval{coterie::wall_time(microseconds(1)),
                                     coterie::wall_time(microseconds(3)), synchronised},
           "[1000ns, 3000ns] synchronised");
    prints(causality::clock_error_bound{synchronised, microseconds(2), nanoseconds(5)},
           "synchronised, max_error=2000ns, drift_per_second=5ns");

    causality::version_vector<> seen;
    prints(seen, "{}");
    seen.raise(bob, 1);
    seen.raise(ann, 3);
    prints(seen, "{1.1: 3, 2.1: 1}");

    causality::vector_clock<std::string> clock;
    REQUIRE(clock.increment("ann"));
    prints(clock, R"({"ann": 1})");

    causality::causal_context<> context;
    context.insert_range({ann, 1, 3});
    context.insert({ann, 7});
    prints(context, "{1.1:1-3, 1.1:7}");

    causality::dotted_version_vector_set<int> versions;
    REQUIRE(versions.put({}, 5, ann));
    REQUIRE(versions.put({}, 6, bob));
    prints(versions, "[5, 6] at {1.1: 1, 2.1: 1}");
}

TEST_CASE("counters, flags and registers print the same text in all four ways") {
    crdt::g_counter<> g;
    crdt::pn_counter<> pn;
    crdt::bounded_counter<> bounded;
    crdt::mv_register<int> mv, other;
    REQUIRE((g.increment(ann, 3) && pn.decrement(ann, 4) && bounded.increment(ann, 5) &&
             mv.assign(ann, 2) && other.assign(bob, 1)));
    mv.merge(other);
    prints(g, "3");
    prints(pn, "-4");
    prints(bounded, "5");
    prints(mv, "[1, 2]");
    prints(crdt::ew_flag<>(), "false");
    prints(crdt::dw_flag<>(), "true");
    prints(crdt::lww_register<std::string>(), "none");
    prints(crdt::lww_register<std::string>().assign_at(ann, {}, "none"), R"("none")");
    prints(crdt::max_register<double>().assign(0.1), "0.1");
    prints(crdt::min_register<std::uint8_t>().assign(65), "65");
}

TEST_CASE("sets and maps print the same text in all four ways") {
    crdt::g_set<std::pair<char, std::vector<int>>> g;
    g.add({'a', {1, 2}});
    prints(g, "[('a', [1, 2])]");
    prints(crdt::two_phase_set<int>().add(1), "[1]");
    prints(crdt::rw_set<int>().add(ann, 1).value(), "[1]");
    prints(crdt::lww_map<int, bool>().assign_at(ann, {}, 1, true), "{1: true}");

    crdt::or_map<std::string, crdt::or_set<int>> map;
    prints(map, "{}");
    REQUIRE(map.update(ann, "b", [](auto& set) { return set.add(ann, 2); }));
    REQUIRE(map.update(ann, "a", [](auto& set) { return set.add(ann, 1); }));
    prints(map, R"({"a": [1], "b": [2]})");
    prints(map.begin()->second, "[1]");
}

TEST_CASE("quorum values print the same text in all four ways") {
    const quorum::node_set three = quorum::node_set::below(3);
    prints(quorum::nrw{5, 2, 3}, "N=5, R=2, W=3");
    prints(three, "{0, 1, 2}");
    prints(quorum::majority_of(three), "2 of {0, 1, 2}");
    prints(quorum::level_at{quorum::consistency_level::local_one, 1}, "LOCAL_ONE in data centre 1");
    prints(quorum::level_miss{quorum::node_set::from_word(1), quorum::node_set::from_word(6)},
           "read {0} misses write {1, 2}");

    const quorum::findings found = quorum::nrw{3, 4, 1}.diagnose();
    REQUIRE(found.size() == 1);
    prints(found, "[" + coterie::to_string(*found.begin()) + "]");

    const auto reads = quorum::expression("a") + quorum::expression("b");
    prints(reads, "a + b");
    prints(quorum::quorum_system::from_reads(reads), "reads a + b, writes a * b");

    quorum::tally votes(quorum::majority_of(three), three);
    votes.answered(2);
    votes.failed(0);
    prints(votes, "still possible: answered {2}, failed {0}, pending {1}");
}

TEST_CASE("enums print their description, or else the name of the enumerator") {
    prints(coterie::parse_errc::out_of_range, "out of range");
    prints(id::on_regression::hold, "hold");
    prints(crdt::wire_type::or_map, "or_map");
    prints(coterie::wire_release::unknown, "unknown");
    prints(crdt::wire_type{}, "0");
    prints(crdt::user_wire_type<200>, "200");
}

TEST_CASE("the values of a replicated map print the same text in all four ways") {
    const coterie::replication::write_stamp stamp{.time = {}, .writer = ann};
    coterie::replication::last_writer_wins<std::string> last;
    prints(last, "none");
    last.apply("blue", stamp);
    prints(last, R"("blue")");

    coterie::replication::siblings<int> all;
    all.apply({.value = 7}, stamp);
    prints(all, "[7]");

    struct add_one {
        auto operator()(crdt::g_counter<>& count, const causality::replica_id& me) const {
            return count.increment(me);
        }
        bool operator==(const add_one&) const = default;
    };
    coterie::replication::lattice_value<crdt::g_counter<>, add_one> count;
    count.apply({}, stamp);
    prints(count, "1");
}

TEST_CASE("errors print the same text in all four ways") {
    using coterie::replication::request_error;
    prints(coterie::parse_error{coterie::parse_errc::wrong_length, 7},
           "wrong length at position 7");
    prints(request_error(coterie::replication::outcome::timeout, 2, 1),
           "too few replicas responded in time (1 of 2 responses)");
    prints(request_error(coterie::replication::not_sent::clock_failed), "the wall clock failed");
}

TEST_CASE("a string in a value cannot break a line of a log") {
    prints(crdt::g_set<std::string>().add("a\n\"b\""), R"(["a\n\"b\""])");
    prints(causality::dot<std::string>{"a\nb", 1}, R"(a\nb:1)");
}

TEST_CASE("a width applies to the whole text of a value") {
    std::ostringstream stream;
    stream << std::setw(15) << quorum::nrw{} << '|';
    CHECK(stream.str() == "  N=3, R=2, W=2|");
    CHECK(fmt::format("{:*<5}", causality::version_vector<>()) == "{}***");
}

TEST_CASE("a user's types without a text form stay the user's to print") {
    STATIC_REQUIRE_FALSE(has_to_string<own_errc>);
    STATIC_REQUIRE_FALSE(has_to_string<std::errc>);
    STATIC_REQUIRE_FALSE(has_to_string<std::vector<int>>);
    STATIC_REQUIRE_FALSE(has_to_string<crdt::g_set<own_errc>>);
    STATIC_REQUIRE_FALSE(has_to_string<crdt::lww_map<int, int>::row>);
    STATIC_REQUIRE_FALSE(has_to_string<crdt::g_counter<>*>);
    STATIC_REQUIRE(fmt::is_range<crdt::g_set<own_errc>, char>::value);
}

TEST_CASE("a result prints its value or its error, also in a failed assertion") {
    using Catch::Detail::stringify;
    using coterie::expected;
    CHECK(stringify(id::ulid::parse("01ARZ3NDEKTSV4RRFFQ69G5FAV")) == "01ARZ3NDEKTSV4RRFFQ69G5FAV");
    CHECK(stringify(id::ulid::parse("01")) == "error: wrong length at position 2");
    CHECK(stringify(causality::vector_clock<>().increment(ann)) == "1.1:1");
    CHECK(stringify(expected<void, coterie::parse_error>()) == "ok");
    CHECK(stringify(expected<std::monostate, coterie::parse_error>()) == "ok");
    CHECK(stringify(expected<std::error_code, coterie::parse_error>()) == "system:0");

    const auto text_of = []<class Error>(const Error& error) {
        return stringify(expected<id::ulid, Error>(coterie::unexpect, error));
    };
    const std::error_code timed_out = make_error_code(std::errc::timed_out);
    CHECK(text_of(503) == "error: 503");
    CHECK(text_of(own_errc::busy) == "error: busy");
    CHECK(text_of(std::runtime_error("down")) == "error: down");
    CHECK(text_of(std::monostate()) == "error: error");
    CHECK(text_of(std::errc::timed_out) == "error: " + timed_out.message());
    CHECK(text_of(timed_out) == "error: " + timed_out.message());
}

namespace with_own_operator {

template <class Char, class T, class E>
std::basic_ostream<Char>& operator<<(std::basic_ostream<Char>& out,
                                     const coterie::expected<T, E>&) {
    return out << "mine";
}

TEST_CASE("a program's own operator for results takes precedence") {
    std::ostringstream out;
    out << id::ulid::parse("01");
    CHECK(out.str() == "mine");
}

}  // namespace with_own_operator

// SPDX-License-Identifier: BSL-1.0

#include <array>  // IWYU pragma: keep
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include <coterie/adapt/pqxx.hpp>  // IWYU pragma: keep
#include <coterie/id/layouts.hpp>
#include <coterie/id/snowflake.hpp>
#include <coterie/id/ulid.hpp>
#include <coterie/id/uuid.hpp>

#include "libraries/postgres_server.hpp"
#include "support/catch.hpp"
#include "support/skip.hpp"

using namespace coterie;
using namespace std::chrono_literals;

// NOLINTBEGIN(misc-include-cleaner): the headers that declare the names of libpqxx are private
namespace {

using tweet = id::snowflake<id::layouts::twitter>;
using photo = id::snowflake<id::layouts::instagram>;

// This is the UUIDv7 of RFC 9562, appendix A.6. The ULID has the same bits.
constexpr const char* example_text = "017f22e2-79b0-7cc3-98c4-dc0c0c07398f";
constexpr auto example_uuid = id::uuid::from_words(0x017F22E279B07CC3, 0x98C4DC0C0C07398F);
constexpr auto example_ulid = id::ulid::from_words(0x017F22E279B07CC3, 0x98C4DC0C0C07398F);

template <class... Parameter>
pqxx::result run(pqxx::work& work, const std::string& sql, const Parameter&... parameters) {
#if PQXX_VERSION_MAJOR * 100 + PQXX_VERSION_MINOR >= 710
    return work.exec(sql, pqxx::params(parameters...));
#else
    return work.exec_params(sql, parameters...);
#endif
}

template <class T, class... Parameter>
T query(pqxx::work& work, const std::string& sql, const Parameter&... parameters) {
    const pqxx::result rows = run(work, sql, parameters...);
    return rows.at(0).at(0).as<T>();
}

template <class Id>
void check_column(pqxx::work& work, const std::string& type, Id example, const std::string& text) {
    using maybe = std::optional<Id>;
    const std::string echo = "SELECT $1::" + type;
    CHECK(query<std::string>(work, echo, example) == text);
    CHECK(query<Id>(work, echo, text) == example);
    CHECK(query<Id>(work, "SELECT " + work.quote(example) + "::" + type) == example);
    CHECK(query<maybe>(work, echo, maybe(example)) == example);
    CHECK(query<maybe>(work, echo, maybe(Id())) == Id());
    CHECK(!query<maybe>(work, echo, maybe()).has_value());
    CHECK_THROWS_AS(query<Id>(work, echo, maybe()), pqxx::conversion_error);
    CHECK_THROWS_AS(query<Id>(work, "SELECT ''"), pqxx::conversion_error);
#if PQXX_VERSION_MAJOR * 100 + PQXX_VERSION_MINOR >= 710
    const pqxx::result rows = run(work, echo + "[]", std::vector<maybe>{example, maybe(), example});
    CHECK(rows[0][0].as<std::string>() == "{" + text + ",NULL," + text + "}");
#if PQXX_VERSION_MAJOR >= 8
    CHECK(rows[0][0].as<pqxx::array<maybe>>().at(2) == example);
#else
    CHECK(rows[0][0].as_sql_array<maybe>().at(2) == example);
#endif
#endif
}

/// Copies ids of these years into a table, newest first, and checks that the server sorts them by time.
template <class Id>
void check_sorting(pqxx::work& work, const std::string& type, const std::vector<int>& years) {
    std::vector<Id> ids;
    for (const int year : years) {
        const std::chrono::sys_days day = std::chrono::year(year) / 1 / 1;
        ids.push_back(Id::max_at(day).value());
        ids.push_back(Id::min_at(day + 1ms).value());
    }
    run(work, "CREATE TABLE ids (id " + type + " PRIMARY KEY)");
#if PQXX_VERSION_MAJOR * 100 + PQXX_VERSION_MINOR >= 705
    auto copy = pqxx::stream_to::table(work, {"ids"});
#else
    pqxx::stream_to copy(work, "ids");
#endif
    for (auto i = ids.size(); i > 0; --i) copy << std::tuple(ids[i - 1]);
    copy.complete();
    std::vector<Id> sorted;
    for (const auto& row : run(work, "SELECT id FROM ids ORDER BY id"))
        sorted.push_back(row[0].as<Id>());
    CHECK(sorted == ids);
    run(work, "DROP TABLE ids");
}

void check_end_of_bigint(pqxx::work& work) {
    // The top bit is set 2^40 ms after Instagram's epoch.
    const std::chrono::sys_time<std::chrono::milliseconds> end(1'314'220'021'721ms +
                                                               1'099'511'627'776ms);
    REQUIRE(std::chrono::year_month_day(std::chrono::floor<std::chrono::days>(end)).year() ==
            2046y);
    const photo last = photo::max_at(end - 1ms).value();
    const photo beyond = photo::min_at(end).value();
    CHECK_THROWS_AS(run(work, "SELECT $1::bigint", beyond), pqxx::conversion_error);
    CHECK_THROWS_WITH(pqxx::to_string(beyond), "Snowflake id 9223372036854775808 exceeds a bigint");
    // The transaction goes on, because the server has seen nothing of that id.
    CHECK(query<std::int64_t>(work, "SELECT $1::bigint", last) == INT64_MAX);
}

void check_bad_values(pqxx::work& work) {
    CHECK_THROWS_WITH(query<photo>(work, "SELECT -1::bigint"),
                      "cannot read '-1' as a Snowflake id: it is negative");
    CHECK_THROWS_AS(query<tweet>(work, "SELECT 9223372036854775808"), pqxx::conversion_error);
    CHECK_THROWS_AS(query<tweet>(work, "SELECT 1.5"), pqxx::conversion_error);
    CHECK_THROWS_AS(query<id::uuid>(work, "SELECT 7"), pqxx::conversion_error);
    CHECK_THROWS_AS(query<id::ulid>(work, "SELECT 7"), pqxx::conversion_error);
}

}  // namespace

TEST_CASE("Ids are parameters and results of PostgreSQL") {
    const auto programs = test::find_postgres();
    if (!programs.has_value()) return test::skip_without("postgresql");
    const test::postgres_server server(*programs);
    pqxx::connection connection(server.connection_string());
    pqxx::work work(connection);

    check_column(work, "uuid", example_uuid, example_text);
    check_column(work, "uuid", example_ulid, example_text);
    check_column(work, "bigint", tweet::constant(1541815603606036480), "1541815603606036480");
    // In the year 9000 the top bit is set, which a signed comparison would put first.
    check_sorting<id::uuid>(work, "uuid", {1970, 2024, 9000});
    check_sorting<id::ulid>(work, "uuid", {1970, 2024, 9000});
    check_sorting<photo>(work, "bigint", {2012, 2024, 2046});
    check_end_of_bigint(work);
    check_bad_values(work);
}

#if PQXX_VERSION_MAJOR >= 7
TEST_CASE("An id does not overrun a buffer of libpqxx") {
    using traits = pqxx::string_traits<id::ulid>;
    std::array<char, 37> buffer{};
    char* const begin = buffer.data();
    CHECK_THROWS_AS(traits::into_buf(begin, begin + 36, example_ulid), pqxx::conversion_overrun);
    CHECK(traits::into_buf(begin, begin + 37, example_ulid) - begin == 37);
    CHECK(std::string(begin) == example_text);
}
#endif
// NOLINTEND(misc-include-cleaner)

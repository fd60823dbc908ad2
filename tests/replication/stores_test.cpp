// SPDX-License-Identifier: BSL-1.0

// The stores that need nothing but the library. Those on databases are in tests/adapt.

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <coterie/causality/hybrid_timestamp.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/record_log.hpp>
#include <coterie/core/record_log_error.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/last_writer_wins.hpp>
#include <coterie/replication/logged_store.hpp>
#include <coterie/replication/memory_store.hpp>
#include <coterie/replication/store_operation.hpp>
#include <coterie/sim/disk.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"
#include "support/store_suite.hpp"

using namespace coterie;
using text_value = replication::last_writer_wins<std::string>;

namespace {

/// Fails each read, and may have no room for a mark.
struct rotten_store : replication::memory_store<std::string, text_value> {
    using store_errc = replication::store_errc;

    static coterie::expected<bool, store_errc> get(std::uint64_t, const std::string&,
                                                   replication::stored<text_value>&) {
        return coterie::unexpected(store_errc::failed);
    }
    coterie::expected<void, store_errc> set_mark(std::uint64_t n) {
        if (is_full) return coterie::unexpected(store_errc::no_space);
        return memory_store::set_mark(n);
    }
    std::vector<std::uint64_t> drop_damaged() { return std::exchange(damaged, {}); }

    std::vector<std::uint64_t> damaged{7};
    bool is_full = false;
};

}  // namespace

TEST_CASE("a damaged row is erased only together with the mark of its store", "[stores]") {
    rotten_store store;
    REQUIRE(store.set_mark(5).has_value());
    replication::store_result<std::string, text_value> result;
    const auto read = [&] {
        replication::carry_out<std::string, text_value>(store, {.token = 7, .drops_damaged = true},
                                                        hash_key(), result);
        CHECK(!result.outcome.has_value());
    };
    // The next commit would complete the erasure, in a store that still claims to have all keys.
    store.is_full = true;
    read();
    CHECK(store.damaged.size() == 1);

    store.is_full = false;
    read();
    CHECK(result.damaged == std::vector<std::uint64_t>{7});
    CHECK(store.mark() != 5);

    // A failure without damage leaves the mark as it is.
    REQUIRE(store.set_mark(5).has_value());
    read();
    CHECK(store.mark() == 5);
}

TEST_CASE("a memory store does what stores do", "[stores]") {
    using store = replication::memory_store<std::string, text_value>;
    test::check_store(store(), test::seed(), [](store old) { return old; });
}

TEST_CASE("a logged store does what stores do", "[stores]") {
    using store = replication::logged_store<std::string, text_value, sim::disk>;
    sim::disk disk{rng(test::seed())};
    test::check_store(store::open(disk, "copies").value(), test::seed(), [&](store old) {
        {
            const store gone = std::move(old);
        }
        return store::open(disk, "copies").value();
    });
}

TEST_CASE("a logged store reads the label of its format, and refuses a later one", "[stores]") {
    using store = replication::logged_store<std::string, text_value, sim::disk>;
    const auto open_with_label = [](std::uint8_t version) -> const char* {
        // The record is laid out as docs/formats.md says.
        std::vector<std::byte> record{std::byte{0x80}, std::byte{0}, std::byte{version}};
        writer w(record);
        w.fixed(std::uint64_t{1});
        w.fixed(std::uint64_t{2});
        for (const std::uint64_t word : {3U, 4U, 5U})
            encode_to(w, causality::hybrid_timestamp::from_word(word));
        w.varint(6);
        sim::disk disk{rng(test::seed())};
        {
            auto log = record_log<sim::disk>::open(disk, "copies").value();
            REQUIRE((log.append(record) && log.sync()));
        }
        const auto opened = store::open(disk, "copies");
        if (!opened.has_value()) return describe(opened.error().code);
        const auto time = causality::hybrid_timestamp::from_word;
        const replication::store_label label{1, 2, time(3), time(4), time(5)};
        return opened->label() == label && opened->mark() == 6 ? "read" : "misread";
    };
    CHECK(std::string(open_with_label(1)) == "read");
    CHECK(std::string(open_with_label(2)) == describe(record_log_errc::unsupported_version));
}

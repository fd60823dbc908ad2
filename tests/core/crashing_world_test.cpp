// SPDX-License-Identifier: BSL-1.0

// A program of a simulated world that keeps its records in a record_log, as a host does: a group is written at once, and
// acknowledged when its sync has taken its time. Its machine crashes again and again.

#include <coterie/core/record_log.hpp>

#include <chrono>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/random.hpp>
#include <coterie/core/text.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/sim/disk.hpp>
#include <coterie/sim/world.hpp>

#include "support/catch.hpp"
#include "support/seed.hpp"

using namespace coterie;
using namespace std::chrono_literals;

namespace {

/// What the world knows of the records.
struct ledger {
    std::vector<std::uint64_t> appended;
    std::uint64_t acknowledged = 0;
    std::uint64_t found = 0;
    int failures = 0;
    std::string wrong;
};

class keeper {
public:
    keeper(sim::node& self, ledger& known) : self_(self), known_(known) {
        auto opened = record_log<sim::disk>::open(self.disk(), "log", {.segment_bytes = 2000});
        if (!opened.has_value()) {
            // A disk that fails now and then.
            if (opened.error().code == record_log_errc::damaged)
                known_.wrong = to_string(opened.error());
            fail();
            return;
        }
        log_.push_back(std::move(*opened));
        check();
        write_group();
    }

private:
    record_log<sim::disk>& log() { return log_.front(); }

    void fail() {
        ++known_.failures;
        self_.world().restart(self_.id());
    }

    void check() {
        if (log().next() <= known_.acknowledged) known_.wrong = "a record is lost";
        known_.appended.resize(log().next() - 1);
        const auto done = log().replay([&](std::uint64_t number, std::span<const std::byte> bytes) {
            ++known_.found;
            if (decode<std::uint64_t>(bytes) != known_.appended[number - 1])
                known_.wrong = "a record has changed";
        });
        if (!done.has_value()) known_.wrong = to_string(done.error());
    }

    void write_group() {
        for (auto more = uniform_below(self_.random(), 5); more != 0; --more) {
            known_.appended.push_back(self_.random()());
            (void)log().append(encode(known_.appended.back()));
        }
        if (!log().write().has_value()) return fail();
        self_.after(self_.disk().draw_sync_time(), [this] { finish_group(); });
    }

    void finish_group() {
        if (!log().sync().has_value()) return fail();
        known_.acknowledged = log().next() - 1;
        if (log().next() > log().covered() + 100 && !take_snapshot()) return fail();
        write_group();
    }

    bool take_snapshot() {
        return log().begin_snapshot(log().next() - 1).has_value() &&
               log().finish_snapshot().has_value();
    }

    sim::node& self_;
    ledger& known_;
    std::vector<record_log<sim::disk>> log_;
};

}  // namespace

TEST_CASE("10,000 crashes in a world lose no record that was acknowledged") {
    for (const double failure : {0.0, 0.01}) {
        sim::world world(test::seed());
        ledger known;
        const auto id = world.add<keeper>("keeper", known);
        world.at(id).disk().set_profile({.failure = failure, .reordering = 0.5});
        rng random = world.random("crashes");
        for (int crash = 0; crash < 5000 && known.wrong.empty(); ++crash) {
            world.run_for(std::chrono::microseconds(uniform_below(random, 10'000)));
            world.restart(id);
        }
        CHECK(known.wrong.empty());
        CHECK(known.acknowledged > 5000);
        CHECK(known.found > 5000);
        CHECK((known.failures != 0) == (failure != 0));
    }
}

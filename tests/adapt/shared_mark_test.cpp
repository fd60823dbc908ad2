// SPDX-License-Identifier: BSL-1.0

// Several processes with Snowflake generators on one file_mark. Each has a manual clock, so that all of them run
// through the same milliseconds.

#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstring>
#include <deque>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iterator>
#include <optional>
#include <set>
#include <thread>
#include <type_traits>
#include <utility>
#include <vector>

#include <coterie/adapt/detail/posix/descriptor.hpp>
#include <coterie/adapt/file_mark.hpp>
#include <coterie/causality/clock_error.hpp>
#include <coterie/causality/hybrid_logical_clock.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/high_water_mark.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/test_environment.hpp>
#include <coterie/id/clock_policy.hpp>
#include <coterie/id/detail/lock_number.hpp>
#include <coterie/id/error.hpp>
#include <coterie/id/layouts.hpp>
#include <coterie/id/lease.hpp>
#include <coterie/id/snowflake_generator.hpp>

#include "core/child.hpp"
#include "support/catch.hpp"
#include "support/clocks.hpp"
#include "support/seed.hpp"
#include "support/system_fault.hpp"
#include "support/temporary_folder.hpp"

using namespace coterie;
using coterie::adapt::file_mark;
using coterie::id::id_errc;
using coterie::id::layouts::twitter;
using std::chrono::milliseconds;

namespace {

namespace fs = std::filesystem;

constexpr sys_milliseconds first_instant = test::some_day;

/// An id, or zero and the reason why there is none.
struct attempt {
    std::uint64_t id = 0;
    id_errc error{};
};

/// One instance of a service. It tries to make an id at any time after `first_instant`.
template <class Layout = twitter, class Mark = file_mark>
class instance {
public:
    explicit instance(Mark mark, const id::worker_lease& lease = {.worker = 3})
        : lease_(lease), ids_(lease_, {.mark_ahead = milliseconds(20)}, clock_, std::move(mark)) {}

    attempt at(milliseconds time) {
        clock_.set(first_instant + time);
        const auto made = ids_.try_next();
        if (made.has_value()) return {.id = made->value()};
        return {.error = made.error().code};
    }

    auto& ids() { return ids_; }
    id::renewable_lease& lease() { return lease_; }

private:
    manual_clock clock_{first_instant};
    id::renewable_lease lease_;
    id::snowflake_generator<Layout, manual_clock&, id::renewable_lease&, Mark, test::no_sleeper>
        ids_;
};

/// An instance in a child process, which lives until it is killed.
class other_process {
public:
    template <class Layout = twitter>
    explicit other_process(const file_mark& mark, const id::worker_lease& lease = {.worker = 3},
                           Layout /*layout*/ = {}) {
        std::array<int, 2> ends{};
        REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()) == 0);
        id_ = ::fork();
        REQUIRE(id_ >= 0);
        if (id_ == 0) {
            ::close(ends[0]);
            instance<Layout> service(mark, lease);
            serve(service, ends[1]);
        }
        ::close(ends[1]);
        socket_ = ends[0];
        char is_ready = 0;
        REQUIRE(::read(socket_, &is_ready, 1) == 1);
    }
    other_process(const other_process&) = delete;
    other_process& operator=(const other_process&) = delete;
    ~other_process() {
        ::kill(id_, SIGKILL);
        ::waitpid(id_, nullptr, 0);
        ::close(socket_);
    }

    [[nodiscard]] attempt at(milliseconds time) const {
        test::write_all(socket_, &time, sizeof(time));
        attempt made;
        REQUIRE(::read(socket_, &made, sizeof(made)) == sizeof(made));
        return made;
    }

private:
    [[noreturn]] static void serve(auto& service, int socket) {
        test::write_all(socket, "y", 1);
        for (milliseconds time{}; ::read(socket, &time, sizeof(time)) == sizeof(time);) {
            const attempt made = service.at(time);
            test::write_all(socket, &made, sizeof(made));
        }
        ::_exit(0);
    }

    pid_t id_ = 0;  // NOLINT(misc-include-cleaner): <fcntl.h> has it
    int socket_ = -1;
};

struct mark_in_folder {
    test::temporary_folder folder;
    file_mark mark = file_mark::create((folder.path() / "3.mark").string()).value();

    /// Does what a start script does that takes all lock files for stale.
    void remove_lock_files() const {
        const std::vector<fs::path> files(fs::directory_iterator(folder.path()), {});
        for (const fs::path& file : files) {
            if (file.extension() == ".lock") fs::remove(file);
        }
    }
};

bool is_locked_out(const attempt& made) {
    return made.id == 0 && made.error == id_errc::worker_in_use;
}

using on_machine = id::snowflake_generator<twitter, system_clock, id::static_lease, file_mark>;

/// Returns the time at which an instance has reached the mark.
milliseconds after(const file_mark& mark) { return mark.load().value() - first_instant; }

struct invoices : twitter {};

/// Calls a function before each write, and another one after it.
struct eventful_file_mark : file_mark {
    expected<void, mark_errc> store(sys_milliseconds t) {
        before_store();
        const auto stored = file_mark::store_at_least(t);
        after_store();
        return stored;
    }
    std::function<void()> before_store;
    std::function<void()> after_store = [] {};
};

}  // namespace

TEST_CASE("a program's own fork handler can adopt a lease under a file mark") {
    const mark_in_folder shared;
    const auto family = test::in_child([&](int descriptor) {
        static std::optional<instance<>> service;
        ::pthread_atfork(nullptr, nullptr, [] {
            ::alarm(60);  // A deadlock then fails the test.
            service->lease().replace({.worker = 4});
            if (!service->ids().adopt().has_value()) ::_exit(1);
        });
        service.emplace(shared.mark);
        if (::fork() == 0) test::write_all(descriptor, service->at({}).id != 0 ? "y" : "n", 1);
    });
    CHECK(family.output == "y");
}

TEST_CASE("a second process on one mark makes no ids until the first is killed") {
    const mark_in_folder shared;
    std::optional<other_process> first(std::in_place, shared.mark);
    instance second(shared.mark);
    std::uint64_t last = 0;
    for (milliseconds time(0); time < milliseconds(50); ++time) {
        last = first->at(time).id;
        REQUIRE(last != 0);
        CHECK(is_locked_out(second.at(time)));
    }
    first.reset();
    // Its clock is behind that of the first process.
    CHECK(second.at(milliseconds(10)).id > last);
    CHECK(is_locked_out(other_process(shared.mark).at(milliseconds(100))));
}

TEST_CASE("next waits for the process that has the mark, at most max_wait") {
    const mark_in_folder shared;
    std::optional<other_process> first(std::in_place, shared.mark);
    const std::uint64_t last = first->at({}).id;

    struct counting_sleeper {
        bool sleep_for(std::chrono::nanoseconds time) {
            slept += time;
            if (slept > milliseconds(150)) holder->reset();
            return true;
        }
        std::optional<other_process>* holder;
        std::chrono::nanoseconds slept{0};
    };
    counting_sleeper sleeper{.holder = &first};
    manual_clock clock(first_instant);
    id::snowflake_generator<twitter, manual_clock&, id::static_lease, file_mark, counting_sleeper&>
        ids(id::static_lease(3), {.clock = {.max_wait = milliseconds(100)}}, clock, shared.mark,
            sleeper);
    CHECK(ids.next().error().code == id_errc::worker_in_use);
    CHECK(sleeper.slept == milliseconds(100));
    CHECK(ids.next().value().value() > last);
}

TEST_CASE("the last generator of a process frees the mark, and leaves no file") {
    const mark_in_folder shared;
    {
        std::optional<on_machine> kept(std::in_place, twitter{}, id::static_lease(3), shared.mark);
        std::optional<on_machine> brief(std::in_place, twitter{}, id::static_lease(3), shared.mark);
        const other_process other(shared.mark);
        CHECK(kept->next().has_value());
        CHECK(brief->next().has_value());
        brief.reset();
        // A backup opens and closes every file, which would end a lock of fcntl.
        for (const auto& file : fs::directory_iterator(shared.folder.path())) {
            CHECK(std::ifstream(file.path()).is_open());
        }
        CHECK(is_locked_out(other.at({})));
        kept.reset();
        CHECK(other.at(after(shared.mark)).id != 0);
    }
    CHECK(instance(shared.mark).at(after(shared.mark)).id != 0);
    CHECK(std::distance(fs::directory_iterator(shared.folder.path()), {}) == 1);
}

TEST_CASE(
    "a generator with a sequence of its own shares its worker id with no other of its process") {
    const mark_in_folder shared;
    std::optional<instance<>> first(std::in_place, shared.mark);
    instance second(shared.mark);
    const std::uint64_t last = first->at({}).id;
    CHECK(last != 0);
    CHECK(is_locked_out(second.at({})));
    CHECK(on_machine(twitter{}, id::static_lease(3), shared.mark).try_next().error().code ==
          id_errc::worker_in_use);
    first.reset();
    CHECK(second.at({}).id > last);
}

TEST_CASE("a generator that adopts another worker id frees the old one") {
    const mark_in_folder shared;
    instance first(shared.mark);
    const other_process second(shared.mark);
    CHECK(is_locked_out(second.at({})));
    first.lease().replace({.worker = 4});
    REQUIRE(first.ids().adopt().has_value());
    CHECK(second.at({}).id != 0);
    CHECK(is_locked_out(other_process(shared.mark, {.worker = 4}).at({})));
}

TEST_CASE("a child of fork neither shares nor frees its parent's lock on a mark") {
    const mark_in_folder shared;
    std::optional<instance<>> parent(std::in_place, shared.mark);
    const auto child = test::in_child([&](int descriptor) {
        const bool is_refused = parent->at({}).error == id_errc::forked;
        parent.reset();
        const bool stays_out = is_locked_out(instance(shared.mark).at({}));
        test::write_all(descriptor, is_refused && stays_out ? "y" : "n", 1);
    });
    CHECK(child.output == "y");
    CHECK(parent->at({}).id != 0);
    CHECK(is_locked_out(other_process(shared.mark).at({})));
}

TEST_CASE("a daemon takes over the mark of the parent that forked it") {
    const mark_in_folder shared;
    const auto family = test::in_child([&](int descriptor) {
        instance parent(shared.mark);
        const std::uint64_t last = parent.at({}).id;
        if (::fork() != 0) ::kill(::getpid(), SIGKILL);
        instance daemon(shared.mark);
        attempt made = daemon.at({});
        for (int i = 0; i < 60'000 && is_locked_out(made); ++i) {
            std::this_thread::sleep_for(milliseconds(1));
            made = daemon.at({});
        }
        test::write_all(descriptor, last != 0 && made.id > last ? "y" : "n", 1);
    });
    CHECK(family.output == "y");
}

TEST_CASE("processes of other workers, layouts or expiring leases share a mark") {
    const mark_in_folder shared;
    const wall_time end = first_instant + std::chrono::hours(1);
    const id::worker_lease leased{.worker = 5, .expires = end, .fencing_token = 1};
    const other_process fixed_holder(shared.mark);
    const other_process paused_holder(shared.mark, leased);
    CHECK(other_process(shared.mark, {.worker = 4}).at({}).id != 0);
    CHECK(other_process(shared.mark, {.worker = 3}, invoices()).at({}).id != 0);
    CHECK(other_process(shared.mark, {.worker = 5, .expires = end, .fencing_token = 2}).at({}).id !=
          0);

    CHECK(is_locked_out(other_process(shared.mark, leased).at({})));
    // Nothing ends a lease without an expiry, whatever its token.
    CHECK(is_locked_out(other_process(shared.mark, {.worker = 3, .fencing_token = 2}).at({})));
}

TEST_CASE("a lock file that is removed during a write of the mark repeats no id") {
    const mark_in_folder shared;
    std::optional<other_process> second;
    std::uint64_t of_second = 0;
    const auto start_second = [&] {
        if (of_second != 0) return;
        shared.remove_lock_files();
        second.emplace(shared.mark);
        of_second = second->at({}).id;
    };
    instance<twitter, eventful_file_mark> first({shared.mark, start_second});
    CHECK(first.at({}).id == 0);
    CHECK(is_locked_out(first.at({})));
    CHECK(of_second != 0);
    second.reset();
    CHECK(first.at({}).id > of_second);
}

TEST_CASE(
    "processes that start, die and lose their lock files repeat no id, and one always works") {
    const mark_in_folder shared;
    rng random(test::seed());
    std::array<std::optional<other_process>, 3> processes;
    std::set<std::uint64_t> made;
    milliseconds now(0);
    const auto makes_id = [&](std::optional<other_process>& process) {
        if (!process.has_value()) process.emplace(shared.mark);
        const std::uint64_t id = process->at(now).id;
        if (id != 0) REQUIRE(made.insert(id).second);
        return id != 0;
    };
    for (int step = 0; step < 200; ++step) {
        now += milliseconds(uniform_below(random, 8U));
        if (bernoulli(random, 0.1)) processes.at(uniform_below(random, 3U)).reset();
        if (bernoulli(random, 0.1)) shared.remove_lock_files();
        int working = 0;
        for (auto& process : processes) working += makes_id(process) ? 1 : 0;
        CHECK(working >= 1);
    }
}

TEST_CASE("a process that dies before or after any write of its mark hands over without a repeat") {
    for (int fatal_step = 1; fatal_step <= 6; ++fatal_step) {
        const mark_in_folder shared;
        const auto first = test::in_child([&](int descriptor) {
            int steps = 0;
            std::uint64_t last = 0;
            const auto step = [&] {
                if (++steps != fatal_step) return;
                test::write_all(descriptor, &last, sizeof(last));
                ::kill(::getpid(), SIGKILL);
            };
            instance<twitter, eventful_file_mark> service({shared.mark, step, step});
            for (milliseconds time(0); time < milliseconds(100); ++time) last = service.at(time).id;
        });
        std::uint64_t last = 0;
        REQUIRE(first.output.size() == sizeof(last));
        std::memcpy(&last, first.output.data(), sizeof(last));
        CHECK(instance(shared.mark).at({}).id > last);
    }
}

TEST_CASE(
    "a process that dies at any call within a write of its mark hands over without a repeat") {
    std::size_t calls = 0;
    for (bool has_died = true; has_died; ++calls) {
        const mark_in_folder shared;
        const auto first = test::in_child([&](int descriptor) {
            instance service(shared.mark);
            const auto report = [&](attempt made) {
                test::write_all(descriptor, &made.id, sizeof(made.id));
            };
            report(service.at(milliseconds(1000)));
            report(test::under({.after = calls, .kills = true},
                               [&] { return service.at(milliseconds(2000)); }));
        });
        has_died = !first.exited_with(0);
        std::uint64_t last = 0;
        REQUIRE(first.output.size() == (has_died ? 1 : 2) * sizeof(last));
        std::memcpy(&last, first.output.data() + first.output.size() - sizeof(last), sizeof(last));
        CAPTURE(calls);
        REQUIRE(last != 0);
        CHECK(instance(shared.mark).at({}).id > last);
    }
    CHECK(calls >= 10);
}

// This pins a documented limit: nothing but the mark is left of the earlier process.
TEST_CASE("a restored mark repeats ids until the clock has passed them") {
    const mark_in_folder shared;
    const auto first_id_on_backup = [&](milliseconds time) {
        REQUIRE(shared.mark.store(first_instant + milliseconds(20)).has_value());
        return instance(shared.mark).at(time).id;
    };
    const std::uint64_t ahead_of_clock = first_id_on_backup({});
    CHECK(first_id_on_backup(milliseconds(1)) == ahead_of_clock);
    CHECK(first_id_on_backup(std::chrono::seconds(10)) > ahead_of_clock);
}

TEST_CASE("another user can open the lock file that a killed process has left") {
    const mark_in_folder shared;
    const auto usual = ::umask(077);
    CHECK(other_process(shared.mark).at({}).id != 0);
    ::umask(usual);
    int readable = 0;
    for (const auto& file : fs::directory_iterator(shared.folder.path())) {
        const bool is_readable =
            (file.status().permissions() & fs::perms::others_read) != fs::perms::none;
        if (file.path().extension() == ".lock" && is_readable) ++readable;
    }
    CHECK(readable == 1);
}

TEST_CASE("threads repeat no id while their process takes over a mark", "[concurrent]") {
    struct contended : twitter {};
    const mark_in_folder shared;
    id::snowflake_generator ids(contended{}, id::static_lease(3), shared.mark,
                                {.clock = {.max_wait = no_limit}, .mark_ahead = milliseconds(4)});
    std::array<std::vector<std::uint64_t>, 3> made;
    {
        std::vector<std::jthread> threads;
        threads.reserve(made.size());
        for (auto& mine : made) {
            threads.emplace_back([&] {
                for (int i = 0; i < 30; ++i) {
                    mine.push_back(ids.next().value().value());
                    std::this_thread::sleep_for(milliseconds(1));
                }
            });
        }
        for (int i = 0; i < 5; ++i) {
            shared.remove_lock_files();
            std::this_thread::sleep_for(milliseconds(6));
        }
    }
    std::set<std::uint64_t> all;
    for (const auto& mine : made) all.insert(mine.begin(), mine.end());
    CHECK(all.size() == 90);
}

TEST_CASE("every compiler and release names the lock of a worker alike") {
    using id::detail::lock_number;
    // The steps in lock_number.hpp give these numbers, computed with Python's integers.
    STATIC_REQUIRE(lock_number<twitter>({.worker = 3}) == 8796800173044011191U);
    STATIC_REQUIRE(lock_number<invoices>({.worker = 3}) == 1047033194264154146U);
    STATIC_REQUIRE(lock_number<id::layouts::js_safe53_since<1000>>({.worker = 3}) ==
                   2893399083041355487U);
}

TEST_CASE("no failed call lets a second process in") {
    const mark_in_folder shared;
    const other_process first(shared.mark);
    REQUIRE(first.at({}).id != 0);
    const auto try_second = [&] { return instance(shared.mark).at({}); };
    const std::size_t calls = test::fail_each_call([&](const test::fault_plan& plan) {
        const attempt made = test::under(plan, try_second);
        CAPTURE(plan.after, test::system_fault::failed());
        CHECK(made.id == 0);
        CHECK(is_locked_out(try_second()));
    });
    CHECK(calls >= 10);

    const auto flock_fails_with = [&](int error) {
        return test::under({.function = "flock", .error = error}, try_second);
    };
    // An SMB share reports a held lock so.
    CHECK(is_locked_out(flock_fails_with(EACCES)));
    for (const int error : {ENOLCK, EBADF, EINVAL, EIO, ENOMEM}) {
        CAPTURE(error);
        CHECK(flock_fails_with(error).error == id_errc::mark_failed);
    }
    CHECK(
        is_locked_out(test::under({.function = "flock", .error = EINTR, .times = 3}, try_second)));
}

TEST_CASE("a mark works on a file system without locks") {
    const mark_in_folder shared;
    const test::system_fault fault({.function = "flock", .error = GENERATE(ENOSYS, EOPNOTSUPP)});
    const std::uint64_t last = instance(shared.mark).at(milliseconds(10)).id;
    CHECK(last != 0);
    CHECK(instance(shared.mark).at({}).id > last);
}

TEST_CASE("a restart repeats no id, whichever call of a generator on the same mark has failed") {
    const std::size_t calls = test::fail_each_call([&](const test::fault_plan& plan) {
        const mark_in_folder shared;
        const std::uint64_t last = instance(shared.mark).at(milliseconds(0)).id;
        instance behind(shared.mark, {.worker = 4});
        const std::uint64_t latest = instance(shared.mark).at(milliseconds(5000)).id;
        REQUIRE(latest > last);
        const attempt made = test::under(plan, [&] { return behind.at(milliseconds(100)); });
        CAPTURE(plan.after, test::system_fault::failed());
        CHECK((made.id != 0 || !test::system_fault::failed().empty()));
        CHECK(behind.at(milliseconds(100)).id != 0);
        CHECK(instance(shared.mark).at({}).id > latest);
    });
    CHECK(calls >= 10);
}

TEST_CASE("a paused writer of the mark makes next wait for at most max_wait") {
    const mark_in_folder shared;
    // A process that is paused in its write holds this lock.
    std::optional<adapt::detail::descriptor> paused(std::in_place, shared.mark.path() + ".new",
                                                    O_WRONLY | O_CREAT);
    REQUIRE(::flock(paused->get(), LOCK_EX) == 0);
    test_environment env(1);
    id::snowflake_generator ids(env, twitter{}, id::static_lease(3), shared.mark);
    {
        const test::system_fault counted({.function = "flock", .times = 0});
        CHECK(ids.try_next().error().code == id_errc::mark_busy);
        CHECK(test::system_fault::calls() == 1);
    }
    CHECK(ids.next().error().code == id_errc::mark_busy);
    CHECK(env.elapsed() == id::clock_policy().max_wait);
    CHECK(shared.mark.store_at_least({}, milliseconds(5)) == unexpected(mark_errc::busy));

    paused.reset();
    CHECK(ids.next().has_value());
}

TEST_CASE("a paused writer of the mark makes a hybrid clock wait for at most max_wait") {
    const auto check = []<class Hybrid>(std::type_identity<Hybrid>) {
        const mark_in_folder shared;
        manual_clock physical(first_instant);
        Hybrid clock({.mark_ahead = milliseconds(100), .max_wait = milliseconds(0)}, physical,
                     shared.mark);
        REQUIRE(clock.now().has_value());
        std::optional<adapt::detail::descriptor> paused(std::in_place, shared.mark.path() + ".new",
                                                        O_WRONLY | O_CREAT);
        REQUIRE(::flock(paused->get(), LOCK_EX) == 0);
        {
            const test::system_fault counted({.function = "flock", .times = 0});
            physical.advance(milliseconds(90));
            CHECK(clock.now().has_value());
            physical.advance(milliseconds(90));
            CHECK(clock.now().error().code == causality::clock_errc::mark_busy);
            CHECK(test::system_fault::calls() == 2);
        }
        paused.reset();
        CHECK(clock.now().has_value());
    };
    check(std::type_identity<causality::hybrid_logical_clock<manual_clock&, file_mark>>());
    check(std::type_identity<causality::atomic_hybrid_logical_clock<manual_clock&, file_mark>>());
}

TEST_CASE("a generator makes as many calls of the system beside a hundred others as alone") {
    const mark_in_folder shared;
    const auto calls_of_one = [&] {
        const test::system_fault counted({.times = 0});
        (void)instance(shared.mark, {.worker = 1000});
        return test::system_fault::calls();
    };
    const std::size_t alone = calls_of_one();
    CHECK(alone > 0);
    std::deque<instance<>> others;
    for (std::uint64_t worker = 0; worker < 100; ++worker)
        others.emplace_back(shared.mark, id::worker_lease{.worker = worker});
    CHECK(calls_of_one() == alone);
}

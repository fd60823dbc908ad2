// SPDX-License-Identifier: BSL-1.0
#pragma once

// Lives of a record log that end at any moment, its recovery included. After each one: nothing that was acknowledged is
// lost, nothing is there that was not appended, and all of it is in order.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <coterie/core/expected.hpp>
#include <coterie/core/file_system.hpp>
#include <coterie/core/random.hpp>
#include <coterie/core/record_log.hpp>
#include <coterie/core/record_log_error.hpp>
#include <coterie/core/text.hpp>

namespace coterie::test {

/// What a file layer may forget to do.
enum class file_mistake : std::uint8_t {
    none,
    no_sync,            // a record is acknowledged before it is durable
    no_directory_sync,  // a new segment has no name after a crash
};

/// Another file layer, until the machine dies: what it is asked last is done, and nobody is told.
template <file_system Files>
class mortal_files {
public:
    explicit mortal_files(Files& files, file_mistake mistake = file_mistake::none)
        : files_(&files), mistake_(mistake) {}

    /// The machine dies in the last one of so many calls.
    void die_in(std::uint64_t calls) { left_ = calls; }
    [[nodiscard]] bool is_dead() const { return left_ == 0; }

    using done = coterie::expected<void, file_errc>;
    done take_directory(const std::string& d) {
        return live([&] { return files_->take_directory(d); });
    }
    coterie::expected<std::vector<file_entry>, file_errc> list(const std::string& d) {
        return live([&] { return files_->list(d); });
    }
    done append(const std::string& path, std::span<const std::byte> data) {
        return live([&] { return files_->append(path, data); });
    }
    coterie::expected<std::size_t, file_errc> read(const std::string& path, std::uint64_t offset,
                                                   std::span<std::byte> into) {
        return live([&] { return files_->read(path, offset, into); });
    }
    done truncate(const std::string& path, std::uint64_t size) {
        return live([&] { return files_->truncate(path, size); });
    }
    done remove(const std::string& path) {
        return live([&] { return files_->remove(path); });
    }
    done rename(const std::string& from, const std::string& to) {
        return live([&] { return files_->rename(from, to); });
    }
    done sync(const std::string& path) {
        if (mistake_ == file_mistake::no_sync) return {};
        return live([&] { return files_->sync(path); });
    }
    done sync_directory(const std::string& d) {
        if (mistake_ == file_mistake::no_directory_sync) return {};
        return live([&] { return files_->sync_directory(d); });
    }

private:
    template <class Call>
    auto live(Call call) -> decltype(call()) {
        if (left_ == 0) return coterie::unexpected(file_errc::io_error);
        auto answer = call();
        if (--left_ == 0) return coterie::unexpected(file_errc::io_error);
        return answer;
    }

    Files* files_;
    file_mistake mistake_;
    std::uint64_t left_ = ~std::uint64_t{0};
};

/// A log on a machine, which has `files()` and `lose_power()`.
template <class Machine>
class crash_test {
    using files = std::remove_reference_t<decltype(std::declval<Machine&>().files())>;
    using log = record_log<mortal_files<files>>;
    using bytes = std::vector<std::byte>;

public:
    crash_test(Machine& machine, std::string directory, rng random,
               file_mistake mistake = file_mistake::none)
        : machine_(&machine),
          directory_(std::move(directory)),
          files_(machine.files(), mistake),
          random_(random) {}

    /// Lives and dies so many times. Returns: what is wrong, or nothing.
    std::string run(int crashes) {
        while (crashes_ < crashes) {
            auto l = reborn();
            if (!l.has_value()) return wrong_;
            if (!check(*l)) return wrong_ + " after crash " + std::to_string(crashes_);
            files_.die_in(1 + uniform_below(random_, 100));
            live(*l);
            die();
        }
        return {};
    }

    /// How many records and snapshots were found again.
    [[nodiscard]] std::uint64_t found() const { return found_; }
    [[nodiscard]] std::uint64_t found_snapshots() const { return found_snapshots_; }

private:
    // One in four times it is the process that dies, not the machine.
    void die() {
        ++crashes_;
        if (uniform_below(random_, 4) != 0) machine_->lose_power();
    }

    // Dies in the recovery as well, but not for ever.
    std::optional<log> reborn() {
        for (int attempt = 0; attempt < 100; ++attempt) {
            files_.die_in(uniform_below(random_, 2) == 0 ? 1 + uniform_below(random_, 25) : 10'000);
            auto opened = log::open(files_, directory_, {.segment_bytes = 400});
            if (opened.has_value()) return std::move(*opened);
            const record_log_errc code = opened.error().code;
            if (code != record_log_errc::files_failed && code != record_log_errc::unusable) {
                wrong_ = "refused: " + to_string(opened.error());
                return {};
            }
            if (files_.is_dead()) die();
        }
        wrong_ = "never opened";
        return {};
    }

    bool check(log& l) {
        files_.die_in(~std::uint64_t{0});
        const auto fail = [this](std::string what) {
            wrong_ = std::move(what);
            return false;
        };
        if (l.next() <= acknowledged_) return fail("lost: record " + std::to_string(l.next()));
        if (l.next() > appended_.size() + 1) return fail("invented: more than was appended");
        if (l.covered() < snapshot_) return fail("lost: a snapshot");
        if (l.covered() != 0) {
            const auto stored = l.read_snapshot();
            if (!stored.has_value()) return fail(to_string(stored.error()));
            if (!snapshots_[l.covered()].contains(*stored)) return fail("invented: a snapshot");
            ++found_snapshots_;
        }
        appended_.resize(l.next() - 1);
        std::uint64_t expected = l.covered();
        bool in_order = true;
        const auto done = l.replay([&](std::uint64_t number, std::span<const std::byte> record) {
            ++found_;
            in_order = number == ++expected && std::ranges::equal(record, appended_[number - 1]);
            return in_order;
        });
        if (!done.has_value()) return fail(to_string(done.error()));
        if (!in_order) return fail("changed: record " + std::to_string(expected));
        if (expected + 1 != l.next()) return fail("lost: the last records");
        // What was found once must be found again.
        acknowledged_ = l.next() - 1;
        snapshot_ = l.covered();
        return true;
    }

    void live(log& l) {
        for (int i = 0; i < 40 && !files_.is_dead(); ++i) {
            const std::uint64_t choice = uniform_below(random_, 20);
            if (choice < 12) {
                append(l);
            } else if (choice < 14) {
                if (!l.write().has_value()) return;
            } else if (choice < 19) {
                if (!l.sync().has_value()) return;
                acknowledged_ = l.next() - 1;
            } else if (l.next() > 1 && !take_snapshot(l)) {
                return;
            }
        }
    }

    bytes draw_bytes() {
        constexpr std::size_t sizes[] = {0, 8, 20, 20, 100, 1000};
        bytes drawn(sizes[uniform_below(random_, std::size(sizes))]);
        for (std::byte& b : drawn) b = static_cast<std::byte>(random_());
        return drawn;
    }

    void append(log& l) {
        bytes record = draw_bytes();
        if (l.append(record).has_value()) appended_.push_back(std::move(record));
    }

    bool take_snapshot(log& l) {
        const std::uint64_t covers =
            uniform_between(random_, std::max(l.covered(), std::uint64_t{1}), l.next() - 1);
        bytes whole;
        if (!l.begin_snapshot(covers).has_value()) return false;
        for (std::uint64_t parts = uniform_below(random_, 4); parts != 0; --parts) {
            const bytes part = draw_bytes();
            whole.insert(whole.end(), part.begin(), part.end());
            if (!l.add_to_snapshot(part).has_value()) return false;
            append(l);
        }
        snapshots_[covers].insert(whole);
        if (!l.finish_snapshot().has_value()) return false;
        snapshot_ = covers;
        return true;
    }

    Machine* machine_;
    std::string directory_;
    mortal_files<files> files_;
    rng random_;
    std::string wrong_;
    int crashes_ = 0;
    std::uint64_t found_ = 0;
    std::uint64_t found_snapshots_ = 0;

    // What was appended, and how much of it was acknowledged.
    std::vector<bytes> appended_;
    std::uint64_t acknowledged_ = 0;
    std::uint64_t snapshot_ = 0;
    std::map<std::uint64_t, std::set<bytes>> snapshots_;
};

}  // namespace coterie::test

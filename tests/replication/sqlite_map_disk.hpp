// SPDX-License-Identifier: BSL-1.0
#pragma once

// The store of one node of a `map_cluster` as an `adapt::sqlite_store`, on a disk with faults.

#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <coterie/adapt/sqlite_rows.hpp>
#include <coterie/adapt/sqlite_store.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/random.hpp>
#include <coterie/replication/store_operation.hpp>

#include "adapt/sqlite_disk.hpp"
#include "replication/map_swarm.hpp"
#include "support/fault_counts.hpp"

namespace coterie::test {

/// An `sqlite_store` beside a model of it. Other replicas repair most losses before a client sees them, so each read and
/// each recovery is also compared with the model.
template <class Value>
class modelled_store {
    using real = adapt::sqlite_store<std::string, Value>;
    using stored = replication::stored<Value>;
    using result = coterie::expected<void, replication::store_errc>;

public:
    /// Returns: whether the file opens. It must then be as at some commit since the last successful sync.
    bool open(const adapt::sqlite_options& options) {
        auto opened = real::open("copies", options);
        if (!opened.has_value()) return false;
        real_.emplace(*std::move(opened));
        now_ = {.keys = {}, .mark = mark(), .label = label()};
        const auto note = [this](std::uint64_t token, const std::string& key, const Value&) {
            return now_.keys.try_emplace({token, key}).second;
        };
        bool is_read = file().scan(0, ~std::uint64_t{0}, nullptr, note).has_value();
        for (auto& [at, what] : now_.keys)
            is_read = is_read && file().get(at.first, at.second, what).value_or(false);
        if (!is_read) throw map_violation("a store opens, and cannot be read");
        if (possible_.empty()) possible_ = {now_};
        if (std::ranges::count(possible_, now_) == 0)
            throw map_violation("a synced change is lost");
        next_ = now_;
        return true;
    }
    void close() { real_.reset(); }
    [[nodiscard]] bool is_open() const { return real_.has_value(); }
    /// The next `open` finds another file.
    void forget() { possible_.clear(); }

    coterie::expected<bool, replication::store_errc> get(std::uint64_t token,
                                                         const std::string& key, stored& into) {
        const auto found = file().get(token, key, into);
        const auto known = now_.keys.find({token, key});
        if (found.has_value() &&
            (*found != (known != now_.keys.end()) || (*found && into != known->second)))
            throw map_violation("a wrong read of the key " + key);
        return found;
    }
    template <class Visit>
    result scan(std::uint64_t first, std::uint64_t last, const std::string* after, Visit visit) {
        return file().scan(first, last, after, visit);
    }
    [[nodiscard]] std::uint64_t mark() { return file().mark(); }

    result put(std::uint64_t token, const std::string& key, const stored& what) {
        next_.keys[{token, key}] = what;
        return file().put(token, key, what);
    }
    result erase(std::uint64_t token, const std::string& key) {
        next_.keys.erase({token, key});
        return file().erase(token, key);
    }
    result set_mark(std::uint64_t n) {
        next_.mark = n;
        return file().set_mark(n);
    }
    [[nodiscard]] replication::store_label label() { return file().label(); }
    result set_label(const replication::store_label& label) {
        next_.label = label;
        return file().set_label(label);
    }
    std::vector<std::uint64_t> drop_damaged() {
        std::vector<std::uint64_t> tokens = file().drop_damaged();
        std::erase_if(next_.keys,
                      [&](const auto& k) { return std::ranges::count(tokens, k.first.first) > 0; });
        return tokens;
    }
    result commit() {
        const result done = file().commit();
        if (done.has_value()) now_ = possible_.emplace_back(next_);
        next_ = now_;
        return done;
    }
    result sync() {
        const result done = file().sync();
        if (done.has_value()) possible_ = {now_};
        return done;
    }

private:
    struct content {
        std::map<std::pair<std::uint64_t, std::string>, stored> keys;
        std::uint64_t mark = 0;
        replication::store_label label;

        friend bool operator==(const content&, const content&) = default;
    };

    real& file() {
        if (!real_.has_value()) throw map_violation("a closed store is used");
        return *real_;
    }

    std::optional<real> real_;
    content now_;
    content next_;                   // with the open batch
    std::vector<content> possible_;  // after a crash
};

/// It has the functions of `memory_map_disk`, and those by which `map_swarm` injects faults.
template <class Value>
class sqlite_map_disk {
public:
    using store = modelled_store<Value>;
    using backup = sqlite_disk::image;
    using result = coterie::expected<void, replication::store_errc>;

    /// A delay is the swarm's own "slow sync", because the store has no threads.
    static constexpr std::array faults{"failed write", "torn write", "failed sync", "no space",
                                       "flipped bit"};

    sqlite_map_disk() = default;
    sqlite_map_disk(const sqlite_map_disk&) = delete;
    sqlite_map_disk& operator=(const sqlite_map_disk&) = delete;
    ~sqlite_map_disk() {
        store_.close();
        if (counts_ != nullptr) add_faults(*disk_, *counts_);
    }

    /// Draws a new disk, whose faults are added to `counts` at the end. Requires: the store is closed.
    void set_up(std::uint64_t seed, fault_counts& counts) {
        random_ = rng(seed);
        disk_ = std::make_unique<sqlite_disk>(seed);
        counts_ = &counts;
    }
    [[nodiscard]] sqlite_disk& device() { return *disk_; }

    bool open() {
        const adapt::sqlite_options options{.max_unsynced_bytes = any_size(200),
                                            .recent_bytes = any_size(200),
                                            .cache_bytes = any_size(10'000),
                                            .log_bytes = any_size(50'000),
                                            .vfs = disk_->name()};
        if (store_.open(options)) return true;
        // An injected fault may strike here too, but must do no lasting harm.
        disk_->mend();
        return store_.open(options);
    }
    /// The process is killed, or the power fails. Either may be in the middle of a sync.
    void crash() {
        disk_->fail_after(uniform_below(random_, 8), SQLITE_IOERR);
        if (store_.is_open() && uniform_below(random_, 2) == 0 && store_.sync().has_value())
            ++(*counts_)["unreported syncs"];
        store_.close();
        if (uniform_below(random_, 3) != 0) disk_->crash();
        disk_->mend();
    }
    [[nodiscard]] store& keys() const { return store_; }
    void begin_sync() {}
    result finish_sync(result wanted) {
        if (wanted.has_value()) return keys().sync();
        disk_->fail_after(uniform_below(random_, 4));
        const result synced = keys().sync();
        disk_->mend();
        return synced;
    }
    [[nodiscard]] backup content() { return disk_->copy(); }
    void restore(const backup& other) {
        disk_->restore(other);
        store_.forget();
    }

    void inject(const std::string& fault) {
        const auto number = std::ranges::find(disk_fault_names, fault) - disk_fault_names.begin();
        disk_->inject(static_cast<disk_fault>(number), uniform_below(random_, 3));
    }
    /// The write-ahead log is spared. If a crash or a torn write also takes the seal behind its last commit, damage in that
    /// commit looks like a torn write. adapt/sqlite_bit_flips_test.cpp flips the bits of logs.
    bool flip_bit() { return disk_->flip_bit("copies").has_value(); }
    void mend() { disk_->mend(); }

private:
    /// Returns a limit that is reached always, often or never.
    std::size_t any_size(std::size_t often) {
        const std::array<std::size_t, 3> sizes{0, often, std::size_t{16} << 20};
        return sizes.at(uniform_below(random_, sizes.size()));
    }

    rng random_{0};
    fault_counts* counts_ = nullptr;
    std::unique_ptr<sqlite_disk> disk_ = std::make_unique<sqlite_disk>(0);
    mutable store store_;  // Reading a store is no const function.
};

}  // namespace coterie::test

// SPDX-License-Identifier: BSL-1.0
#pragma once

// The three adapters on SQLite behind one interface of rows, for tests that treat their files alike.
//
// Each opens its file in a folder, with the smallest cache and frequent checkpoints. `write` returns whether its changes
// are durable. `get` returns nothing after an error. `scan` returns whether it has ended without one.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include <coterie/adapt/sqlite_idempotency_table.hpp>
#include <coterie/adapt/sqlite_state.hpp>
#include <coterie/adapt/sqlite_store.hpp>
#include <coterie/consensus/state_store.hpp>
#include <coterie/replication/last_writer_wins.hpp>

#include "support/store_suite.hpp"

namespace coterie::test {

/// Nothing stands for an absent key.
using subject_value = std::optional<std::string>;
using subject_rows = std::map<std::string, subject_value>;
using subject_visitor = std::function<void(const std::string& key, const std::string& value)>;

inline constexpr std::size_t subject_log_bytes = 200'000;

// Only Raft may commit to a state, and a cluster for each of thousands of trials would take too long. An explicit
// instantiation may name private members.
void commit_state(consensus::state_store& store, std::uint64_t index);
consensus::store_progress poll_state(consensus::state_store& store);
template <auto Commit, auto Poll>
struct state_access {
    friend void commit_state(consensus::state_store& store, std::uint64_t index) {
        (store.*Commit)(index, std::as_bytes(std::span(&index, 1)));
    }
    friend consensus::store_progress poll_state(consensus::state_store& store) {
        return (store.*Poll)();
    }
};
template struct state_access<&consensus::state_store::commit, &consensus::state_store::poll>;

class state_subject {
public:
    static constexpr bool is_write_once = false;

    static std::optional<state_subject> open(const std::string& folder, const char* vfs) {
        auto opened = adapt::sqlite_state::open(
            folder, {.cache_bytes = 0, .log_bytes = subject_log_bytes, .vfs = vfs});
        if (!opened.has_value()) return std::nullopt;
        return state_subject(*std::move(opened));
    }
    bool write(const subject_rows& changes) {
        for (const auto& [key, value] : changes) {
            if (value.has_value())
                state_.put(key, *value);
            else
                state_.erase(key);
        }
        commit_state(state_, ++index_);
        while (state_.failure().empty()) {
            const consensus::store_progress progress = poll_state(state_);
            if (progress.durable == index_ && !progress.is_busy) return true;
            std::this_thread::sleep_for(std::chrono::microseconds(100));
        }
        return false;
    }
    std::optional<subject_value> get(const std::string& key) {
        subject_value value = state_.get(key);
        if (!state_.failure().empty()) return std::nullopt;
        return std::optional<subject_value>(std::in_place, std::move(value));
    }
    bool scan(const subject_visitor& visit) {
        state_.scan("", [&](std::string_view key, std::string_view value) {
            visit(std::string(key), std::string(value));
            return true;
        });
        return state_.failure().empty();
    }

private:
    explicit state_subject(adapt::sqlite_state state) : state_(std::move(state)) {}

    adapt::sqlite_state state_;
    std::uint64_t index_ = 0;
};

class store_subject {
    using value = replication::last_writer_wins<std::string>;
    using store = adapt::sqlite_store<std::string, value>;

public:
    static constexpr bool is_write_once = false;

    static std::optional<store_subject> open(const std::string& folder, const char* vfs) {
        auto opened = store::open(
            folder + "/copies.sqlite",
            {.recent_bytes = 4'000, .cache_bytes = 0, .log_bytes = subject_log_bytes, .vfs = vfs});
        if (!opened.has_value()) return std::nullopt;
        return store_subject(*std::move(opened));
    }
    bool write(const subject_rows& changes) {
        for (const auto& [key, text] : changes) {
            const auto done = text.has_value() ? store_.put(token_of(key), key, text_of(*text, 1))
                                               : store_.erase(token_of(key), key);
            if (!done.has_value()) return false;
        }
        return store_.commit().has_value() && store_.sync().has_value();
    }
    std::optional<subject_value> get(const std::string& key) {
        stored_text found;
        const auto is_there = store_.get(token_of(key), key, found);
        if (!is_there.has_value()) return std::nullopt;
        return std::optional<subject_value>(
            std::in_place, *is_there ? subject_value(text_in(found.value)) : std::nullopt);
    }
    bool scan(const subject_visitor& visit) {
        const auto take = [&](std::uint64_t, const std::string& key, const value& found) {
            visit(key, text_in(found));
            return true;
        };
        return store_.scan(0, ~std::uint64_t{0}, nullptr, take).has_value();
    }

private:
    explicit store_subject(store opened) : store_(std::move(opened)) {}

    /// Keys of one length are then in their own order.
    static std::uint64_t token_of(const std::string& key) {
        return static_cast<unsigned char>(key.front());
    }
    static std::string text_in(const value& found) { return found.value_or("no value"); }

    store store_;
};

/// A key is absent if the table would run its work again. It has no scan.
class calls_subject {
    using table = adapt::sqlite_idempotency_table<>;

public:
    static constexpr bool is_write_once = true;

    static std::optional<calls_subject> open(const std::string& folder, const char* vfs) {
        auto opened = table::open(folder + "/calls.sqlite", {.vfs = vfs});
        if (!opened.has_value()) return std::nullopt;
        return calls_subject(*std::move(opened));
    }
    bool write(const subject_rows& changes) {
        for (const auto& change : changes) {
            const auto work = [&change] { return change.second.value_or(""); };
            if (!calls_.run(change.first, "request", work).has_value()) return false;
        }
        return true;
    }
    std::optional<subject_value> get(const std::string& key) {
        const auto refuses = [] { return std::expected<std::string, int>(std::unexpect); };
        const auto found = calls_.run(key, "request", refuses);
        if (!found.has_value()) return std::nullopt;
        return std::optional<subject_value>(
            std::in_place, found->has_value() ? subject_value(**found) : std::nullopt);
    }

private:
    explicit calls_subject(table opened) : calls_(std::move(opened)) {}

    table calls_;
};

}  // namespace coterie::test

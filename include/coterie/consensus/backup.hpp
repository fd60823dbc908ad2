// SPDX-License-Identifier: BSL-1.0
#pragma once

// A backup of a `replicated` state, from a node that goes on working. consensus/restore.hpp founds a cluster from it.
// To save it in a file by one call, see adapt/asio_backup.hpp.
//
// A backup is the state at one index, with every command that was acknowledged before it began. It comes in parts, and each
// is asked for, so a slow reader holds the backup back. A state in memory is encoded at once, as for a snapshot. Rows on disk
// are scanned in short steps, and the writes that the scan would miss join them.
// The node buffers 4 MiB of rows. It buffers such writes up to `max_catch_up_bytes` or `max_uncommitted_bytes`, whichever is
// more. It runs at most eight backups and comparisons at a time.
//
// A machine may have `static constexpr std::string_view backup_label`. A restore refuses a backup with another label.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include <coterie/consensus/backup_error.hpp>  // IWYU pragma: export
#include <coterie/consensus/detail/backup_format.hpp>
#include <coterie/consensus/detail/client_calls.hpp>
#include <coterie/consensus/detail/replica_task.hpp>
#include <coterie/consensus/detail/row_stream.hpp>
#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/replicated.hpp>  // IWYU pragma: export
#include <coterie/consensus/state_store.hpp>
#include <coterie/core/callback.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/crc32c.hpp>
#include <coterie/core/detail/call_front.hpp>
#include <coterie/core/expected.hpp>
#include <coterie/core/wire.hpp>

namespace coterie::inline COTERIE_DETAIL_ABI::consensus {

/// The next bytes of a backup. The backup is all of its parts, one after another.
struct backup_part {
    std::uint64_t number = 0;      ///< of the backup, for `continue_backup`
    std::vector<std::byte> bytes;  ///< about 256 KiB; up to 4 MiB if rows or writes have piled up
    std::uint64_t offset = 0;      ///< the bytes of all earlier parts
    bool is_last = false;
    std::uint64_t index = 0;  ///< in the last part: the last entry that the backup contains
};

// --- details ---------------------------------------------------------------------------------------

namespace detail {

template <class R>
class backup_task final : public replica_task<R> {
public:
    /// The numbers of commands, reads and comparisons never begin with these bits.
    static constexpr std::uint64_t number_bits = std::uint64_t{7} << 61;

    backup_task(R& r, std::uint64_t read) : read_(read) {
        this->number = number_bits | r.random_();
    }

    /// Returns null if there is no such backup.
    [[nodiscard]] static backup_task* find(R& r, std::uint64_t number) noexcept {
        return static_cast<backup_task*>(number >= number_bits ? r.tasks_.find(number) : nullptr);
    }

    bool is_asked = true;
    /// It is there from the event on, until the application takes it.
    std::optional<expected<backup_part, backup_errc>> result;

private:
    using event = typename R::event;
    using kind = replicated_event_kind;
    static constexpr std::size_t part_bytes = std::size_t{256} << 10;
    static constexpr std::size_t most_part_bytes = std::size_t{4} << 20;

    [[nodiscard]] std::uint64_t waiting() const noexcept { return rows_.end() - taken_; }

    bool settle(R& r, steady_time now, typename R::output& out) override {
        if (read_.has_value()) await_read(r, out);
        if (this->is_cancelled) {
            if (std::exchange(is_asked, false))
                out.events.push_back({event(kind::backup_ready, this->number)});
            return read_.has_value();  // It has no copy yet, and stays to take the read's event.
        }
        if (r.stopped_by_) fail(backup_errc::node_stopped);
        this->wake_at = steady_time::max();
        if (!read_.has_value() && !error_.has_value() && !rows_.is_finished()) produce(r, now);
        const bool is_ready = error_.has_value() || rows_.is_finished() || waiting() >= part_bytes;
        if (is_asked && is_ready) {
            is_asked = false;
            result = next_part();
            idle_at_ = saturating_add(now, this->idle_limit);
            out.events.push_back({event(kind::backup_ready, this->number)});
        }
        if (is_asked) return true;
        this->wake_at = std::min(this->wake_at, idle_at_);
        return now < idle_at_ && (result.has_value() || !has_ended_);
    }

    // The read is this task's own, so the application must not see its event.
    void await_read(R& r, typename R::output& out) {
        const auto told = std::find_if(out.events.begin(), out.events.end(), [&](const auto& e) {
            return e.event.number == read_ &&
                   (e.event.what == kind::readable || e.event.what == kind::read_failed);
        });
        if (told == out.events.end()) return;
        const bool is_readable = told->event.what == kind::readable;
        out.events.erase(told);
        read_.reset();
        if (this->is_cancelled) return;
        if (!is_readable)
            return fail(r.stopped_by_ ? backup_errc::node_stopped : backup_errc::no_leader);
        using machine = decltype(r.machine_);
        this->wants_changes = r.is_on_disk();
        this->is_state_replaced = false;
        end_ = {r.raft_.applied(), r.raft_.cluster_id(), r.raft_.members().version};
        head_ = encode_backup_head(
            {r.is_on_disk(), backup_label_of<machine>(), end_.cluster_version != 0});
        most_waiting_ =
            std::max(r.options_.raft.max_catch_up_bytes, r.options_.raft.max_uncommitted_bytes);
        if constexpr (encodable<machine>)
            if (!r.is_on_disk()) encoding_ = encode(r.machine_);
    }

    void produce(R& r, steady_time now) {
        if constexpr (R::is_stored)
            if (r.is_on_disk()) return scan(r, now);
        if (waiting() > 0) return;
        const auto rest = std::span(encoding_).subspan(encoded_);
        rows_.add_piece(rest.first(std::min(rest.size(), part_bytes)));
        encoded_ += part_bytes;
        if (rest.size() <= part_bytes) rows_.finish(encode_backup_end(end_));
    }

    void scan(R& r, steady_time now) {
        if (this->is_state_replaced) return fail(backup_errc::interrupted);
        // The head has left already, and a program of its version could not read the later rows.
        if (r.raft_.members().version != end_.cluster_version)
            return fail(backup_errc::interrupted);
        if (waiting() >= most_part_bytes) return;
        if (now >= step_at_ && r.disk_.has_prefetched(prefetch_)) {
            step_at_ = saturating_add(now, this->step_interval);
            scan_step(r);
        }
        this->wake_at = std::max(step_at_, saturating_add(now, scan_poll_interval));
    }

    void scan_step(R& r) {
        state_store& store = *r.machine_.store();
        const bool does_reader_keep_up = waiting() < part_bytes;
        const bool has_more = rows_.scan(store, next_step_bytes_);
        scanned_until_ = rows_.end();
        // A scan that has failed ends early, and must not pass for the whole state.
        if (!store.failure().empty()) return fail(backup_errc::node_stopped);
        if (has_more) {
            // Rows that pile up become one large part, and building that would pause the node.
            next_step_bytes_ = does_reader_keep_up ? scan_bytes : this->step_bytes;
            store.prefetch(rows_.cursor(), next_step_bytes_);
            prefetch_ = r.disk_.last_prefetch(r);
            return;
        }
        end_.index = r.raft_.applied();
        rows_.finish(encode_backup_end(end_));
        this->wants_changes = false;
    }

    // Only writes count towards the limit, so that one huge row does not fail each backup.
    void take_changes(const std::vector<row_change>& changes) override {
        if (rows_.end() - std::max(taken_, scanned_until_) > most_waiting_)
            return fail(backup_errc::too_slow);
        rows_.add_changes(changes);
    }

    void fail(backup_errc why) {
        if (error_.has_value() || has_ended_) return;
        error_ = why;
        this->wants_changes = false;
        rows_ = {};
        encoding_ = std::vector<std::byte>();
    }

    expected<backup_part, backup_errc> next_part() {
        has_ended_ = error_.has_value();
        if (error_.has_value()) return unexpected(*error_);
        backup_part part{
            .number = this->number, .bytes = std::exchange(head_, {}), .offset = sent_};
        const auto frames = rows_.part(taken_, most_part_bytes);
        writer w(part.bytes);
        w.raw(frames);
        taken_ += frames.size();
        rows_.release(taken_);
        sum_ = crc32c(part.bytes, sum_);
        sent_ += part.bytes.size();
        has_ended_ = rows_.is_finished() && waiting() == 0;
        if (!has_ended_) return part;
        w.fixed(sum_);
        part.is_last = true;
        part.index = end_.index;
        encoding_ = std::vector<std::byte>();
        return part;
    }

    std::optional<std::uint64_t> read_;  // The backup begins when this read is confirmed.
    std::optional<backup_errc> error_;
    std::vector<std::byte> head_;  // until the first part
    backup_end end_;
    row_sender rows_;
    std::uint64_t taken_ = 0;          // The parts so far have these bytes of `rows_`.
    std::uint64_t scanned_until_ = 0;  // All later bytes of `rows_` are writes.
    std::size_t most_waiting_ = 0;
    std::uint64_t prefetch_ = 0;
    std::size_t next_step_bytes_ = replica_task<R>::step_bytes;
    std::vector<std::byte> encoding_;  // of a state in memory
    std::size_t encoded_ = 0;          // So many of its bytes are in frames.
    std::uint64_t sent_ = 0;
    std::uint32_t sum_ = 0;
    steady_time step_at_ = steady_time::min();
    steady_time idle_at_ = steady_time::max();
    bool has_ended_ = false;
};

/// Gets the first part of a new backup, or the next part of the one with a number.
template <class Machine>
class backup_call : public task_call<backup_part, backup_errc> {
public:
    static constexpr bool can_undo = true;

    explicit backup_call(std::optional<std::uint64_t> number) : number_(number) {}

    [[nodiscard]] expected<std::uint64_t, error> begin(auto& state, steady_time now,
                                                       auto& out) const {
        return with_call_error(number_.has_value() ? state.continue_backup(*number_, now, out)
                                                   : state.backup(now, out));
    }
    static std::optional<result> take(auto& hosted, const auto& e) {
        return with_call_error(hosted.call(
            [&](auto& state, steady_time, auto&) { return state.take_backup_part(e.number); }));
    }
    static auto abandon(auto& state, std::uint64_t number, steady_time now, auto& out) {
        state.cancel_backup(number, now, out);
        return coterie::detail::abandoned::in_flight;
    }
    static void undo(auto& state, const backup_part& part, steady_time now, auto& out) {
        state.cancel_backup(part.number, now, out);
    }

private:
    std::optional<std::uint64_t> number_;
};

template <class Machine>
struct cancel_backup_call
    : coterie::detail::call_type<void, backup_errc, coterie::detail::call_effect::none,
                                 coterie::detail::call_series::polled> {
    std::uint64_t number;

    std::optional<result> poll(auto& state, steady_time now, auto& out) const {
        state.cancel_backup(number, now, out);
        return result();
    }
};

}  // namespace detail

template <replicable_machine S>
auto basic_replicated<S>::backup(steady_time now, output& out)
    -> expected<std::uint64_t, backup_errc> {
    if (stopped_by_) return unexpected(backup_errc::node_stopped);
    if (raft_.is_removed()) return unexpected(backup_errc::removed);
    if (tasks_.all.size() >= most_tasks) return unexpected(backup_errc::busy);
    const result<std::uint64_t> confirmation = raft_.read(now, out);
    if (!confirmation.has_value())
        return unexpected(confirmation.error() == raft_errc::busy ? backup_errc::busy
                                                                  : backup_errc::no_leader);
    tasks_.all.push_back(
        std::make_unique<detail::backup_task<basic_replicated>>(*this, *confirmation));
    const std::uint64_t number = tasks_.all.back()->number;
    settle(now, out);
    return number;
}

template <replicable_machine S>
auto basic_replicated<S>::continue_backup(std::uint64_t number, steady_time now, output& out)
    -> expected<std::uint64_t, backup_errc> {
    if (stopped_by_) return unexpected(backup_errc::node_stopped);
    settle(now, out);  // A backup whose last part was taken ends here.
    auto* const task = detail::backup_task<basic_replicated>::find(*this, number);
    if (task == nullptr || stopped_by_) return unexpected(backup_errc::interrupted);
    if (task->is_asked || task->result.has_value()) return unexpected(backup_errc::busy);
    task->is_asked = true;
    settle(now, out);
    return number;
}

template <replicable_machine S>
void basic_replicated<S>::cancel_backup(std::uint64_t number, steady_time now, output& out) {
    if (auto* const task = detail::backup_task<basic_replicated>::find(*this, number))
        task->is_cancelled = true;
    settle(now, out);
}

template <replicable_machine S>
auto basic_replicated<S>::take_backup_part(std::uint64_t number)
    -> expected<backup_part, backup_errc> {
    auto* const task = detail::backup_task<basic_replicated>::find(*this, number);
    if (task == nullptr) return unexpected(backup_errc::interrupted);
    if (!task->result.has_value()) return unexpected(backup_errc::busy);
    return *std::exchange(task->result, std::nullopt);
}

template <class Hosted, class Machine, class Event>
void replicated_requests<Hosted, Machine, Event>::backup(callback<void(backup_result)> done) {
    request(detail::backup_call<Machine>(std::nullopt), std::move(done), backup_errc::node_stopped,
            backup_errc::node_stopped);
}

template <class Hosted, class Machine, class Event>
void replicated_requests<Hosted, Machine, Event>::continue_backup(
    std::uint64_t number, callback<void(backup_result)> done) {
    request(detail::backup_call<Machine>(number), std::move(done), backup_errc::node_stopped,
            backup_errc::node_stopped);
}

}  // namespace coterie::inline COTERIE_DETAIL_ABI::consensus

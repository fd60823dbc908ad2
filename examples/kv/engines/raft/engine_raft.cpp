// SPDX-License-Identifier: BSL-1.0
#include "kv/engines/raft/engine_raft.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <expected>
#include <iterator>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coterie/consensus/raft_event.hpp>
#include <coterie/consensus/replicated.hpp>
#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>

#include "kv/engines/clock_watch.hpp"
#include "kv/engines/engine.hpp"
#include "kv/engines/name_list.hpp"
#include "kv/engines/operation.hpp"
#include "kv/engines/raft/expiry_clock.hpp"
#include "kv/engines/raft/founding_guard.hpp"
#include "kv/engines/raft/founding_state.hpp"
#include "kv/engines/raft/keyspace.hpp"
#include "kv/engines/raft/raft_log.hpp"
#include "kv/engines/raft/raft_orders.hpp"
#include "kv/engines/reply.hpp"
#include "kv/engines/transaction.hpp"

namespace kv {

namespace {

using namespace std::chrono_literals;
using coterie::steady_time;
using event_kind = coterie::consensus::replicated_event_kind;

// Bytes of the commands that go together. A node applies them in one step, which takes longer on disk.
constexpr std::size_t batch_in_memory = std::size_t{1} << 20;
constexpr std::size_t batch_on_disk = std::size_t{128} << 10;
// No snapshot can free the disk of entries in flight, so a burst above these bytes waits in memory.
constexpr std::size_t most_in_flight = std::size_t{4} << 20;
constexpr std::size_t most_waiting = std::size_t{64} << 20;  // bytes of commands without a leader
// Every node keeps the replies to an entry of the log for a while.
constexpr std::size_t most_logged_replies = std::size_t{16} << 20;
// Nodes apply all committed entries in one step. So with this many bytes of replies in flight, transactions wait for them.
constexpr std::size_t most_replies_in_flight = std::size_t{4} << 20;
// The thread that builds replies also sends heartbeats, so it takes a break after this much work.
constexpr std::chrono::nanoseconds turn_length = 10ms;
constexpr std::chrono::nanoseconds longest_break = 50ms;
constexpr std::int64_t end_of_time = std::numeric_limits<std::int64_t>::max();
constexpr std::string_view no_first_leader =
    "CLUSTERDOWN no leader yet: nodes with empty disks begin when all nodes run; see kv status";
constexpr std::string_view no_leader_after_restore =
    "CLUSTERDOWN a restored cluster begins when all its nodes run; see kv status";
constexpr std::string_view no_data =
    "CLUSTERDOWN this node has an empty disk and no data yet; see kv status";
constexpr std::string_view out_of_memory =
    "OOM the keys are above the limit for memory; delete some, or restart the nodes with "
    "--state-on-disk; nothing was done";
constexpr std::string_view store_failed = "IOERR the disk of this node has failed";
constexpr std::string_view unknown_outcome =
    "TIMEOUT no majority has responded; the command may or may not be applied";

/// Returns the likely bytes of the replies to a transaction that writes. It stops counting above `most_logged_replies`.
///
/// Once the transaction is in the log, its writes happen even if a reply is too large. So the node decides before, by the state
/// that it has. That state may be old, but the values would have to grow to `most_answer` before a read fails.
std::size_t estimate_replies(const keyspace& keys, std::span<const operation> commands) {
    std::map<std::string_view, std::size_t> written;  // What the transaction may add to each key.
    std::size_t bytes = 0;
    for (const operation& o : commands) {
        if (o.what == action::set)
            for (std::size_t i = 0; i < o.keys.size(); ++i) {
                std::size_t& most = written[o.keys[i]];
                most = std::max(most, o.values[i].size());
            }
        if (o.what == action::insert) written[o.keys.front()] += o.held_bytes();
        if (!returns_values(o.what)) continue;
        const std::string reply = keys.read({&o, 1}, keys.time());
        if (reply.starts_with('-') && reply.contains(too_large_answer)) return most_answer;
        bytes += reply.size();
        for (const std::string& key : o.keys)
            if (const auto at = written.find(key); at != written.end()) bytes += at->second;
        if (bytes > most_logged_replies) break;
    }
    return bytes;
}

/// What has come from clients within one turn of the event loop goes together: one record, one message to each node, one question
/// who leads.
class raft_engine final : public engine {
public:
    raft_engine(coterie::host& node, coterie::hosted<shared_keys>& keys,
                coterie::hosted<founding_guard::claims>& claims, raft_engine_options options)
        : node_(&node),
          keys_(&keys),
          options_(std::move(options)),
          founding_(node, keys, claims, options_),
          orders_(node, keys, founding_, options_) {
        claims.on_event([me = life_](const founding_guard::claims::event& e) {
            if (*me != nullptr) (*me)->founding_.hear(e.first, e.second);
        });
        node.on_peer([me = life_](const std::string& peer) {
            if (*me != nullptr) (*me)->founding_.claim(peer);
        });
        keys.on_event([me = life_](const shared_keys::event& e) {
            if (*me != nullptr) (*me)->hear(e);
        });
        // The log knows its members once the host has started it.
        after(0ns, &raft_engine::look_after);
    }
    ~raft_engine() override { *life_ = nullptr; }
    raft_engine(const raft_engine&) = delete;
    raft_engine& operator=(const raft_engine&) = delete;

    std::size_t execute(std::span<operation> commands, reply_handler done) override {
        request r{.done = std::move(done), .deadline = node_->now() + options_.timeout};
        r.is_transaction = commands.front().is_in_transaction;
        const bool writes = r.is_transaction
                                ? std::ranges::any_of(commands, is_write, &operation::what)
                                : is_write(commands.front().what);
        // Only reads with short replies go through the log beside writes, since nodes keep those replies for a while.
        const auto goes_along = [&](action next) {
            return r.is_transaction ||
                   (r.bytes < most_bytes() && (writes ? !returns_values(next) : !is_write(next)));
        };
        std::size_t count = 0;
        while (count < commands.size() && goes_along(commands[count].what))
            r.bytes += sizeof(operation) + commands[count++].held_bytes();
        r.operations.assign(
            std::make_move_iterator(commands.begin()),
            std::make_move_iterator(commands.begin() + static_cast<std::ptrdiff_t>(count)));
        r.origin = commands.data();
        if (r.is_transaction && writes &&
            std::ranges::any_of(r.operations, returns_values, &operation::what))
            await_turn(unmeasured_, std::move(r));
        else
            begin(std::move(r), writes);
        return count;
    }

    void scan(std::uint64_t cursor, std::size_t count, page_handler done) override {
        request r{.done = {}, .deadline = node_->now() + options_.timeout};
        r.scan = std::make_unique<scan_step>(scan_step{cursor, count, std::move(done)});
        begin(std::move(r), false);
    }

    void administer(const words& command, reply_handler done) override {
        orders_.administer(command, std::move(done));
    }
    void set_reachable(const std::string& node, bool is_reachable) override {
        orders_.set_reachable(node, is_reachable);
    }
    [[nodiscard]] status_fields status() const override {
        status_fields fields = orders_.status();
        fields.emplace_back("waiting",
                            std::to_string(writes_.size() + untimed_.size() + next_.from.size() +
                                           reads_.size() + readable_.size() + unmeasured_.size()));
        fields.emplace_back("under_way", std::to_string(submitted_.size()));
        return fields;
    }

private:
    struct scan_step {
        std::uint64_t cursor;
        std::size_t count;
        page_handler done;
    };
    /// Commands of a client that wait for the cluster.
    struct request {
        reply_handler done;
        steady_time deadline;
        // NOLINTNEXTLINE(readability-redundant-member-init): or g++ warns where it is left out
        std::vector<operation> operations{};
        std::size_t bytes = 0;        // of these
        operation* origin = nullptr;  // where the caller had them
        std::size_t count = 0;        // of the commands that have gone
        std::int64_t time = 0;        // of reads that find ended keys: by which they have ended
        bool is_transaction = false;
        std::unique_ptr<scan_step> scan = nullptr;  // a read in place of `operations` and `done`
    };
    using queue = std::deque<request>;
    /// Requests that are one command of the log.
    struct group {
        command_batch commands;
        queue from;
    };

    [[nodiscard]] const keyspace& machine() const { return keys_->protocol().machine(); }
    [[nodiscard]] const shared_keys::raft_type& log() const { return keys_->protocol().log(); }
    [[nodiscard]] std::size_t most_bytes() const {
        return options_.rows == nullptr ? batch_in_memory : batch_on_disk;
    }
    /// A node that knows no leader may not have met the other members yet, and would take itself for the only one.
    [[nodiscard]] std::optional<std::int64_t> cluster_time() const {
        if (log().leader().empty()) return std::nullopt;
        const std::string& name = node_->name();
        return cluster_milliseconds(*node_,
                                    log().leader() == name && log().members().voters.size() == 1);
    }
    std::int64_t time_now() {
        return clock_.advance(node_->now(), cluster_time(), machine().time());
    }

    [[nodiscard]] bool has_ended_key(std::span<const operation> commands, std::int64_t time) const {
        return std::ranges::any_of(commands, [&](const operation& o) {
            return std::ranges::any_of(
                o.keys, [&](const std::string& key) { return machine().has_ended(key, time); });
        });
    }

    void after(std::chrono::nanoseconds d, void (raft_engine::*f)()) {
        node_->after(d, [me = life_, f] {
            if (*me != nullptr) ((*me)->*f)();
        });
    }

    // --- what clients ask for ---

    void begin(request r, bool writes) {
        if (const auto refusal = founding_.refusal())
            fail(r, *refusal);
        else if (!writes && options_.reads == read_mode::by_lease &&
                 keys_->protocol().read_by_lease(node_->now()).has_value())
            await_turn(readable_, std::move(r));
        else
            wait(writes ? writes_ : reads_, std::move(r));
    }

    /// Returns whether an entry is in flight at a single voter. A further one would wait for the same sync, so writes
    /// may as well gather here and share an entry. With several voters it would travel meanwhile.
    [[nodiscard]] bool is_only_disk_busy() const {
        return !submitted_.empty() && log().members().voters.size() == 1 &&
               log().leader() == node_->name() && waiting_bytes_ < most_bytes();
    }

    void wait(queue& in, request r) {
        if (waiting_bytes_ > 0 && waiting_bytes_ + r.bytes > most_waiting)
            return fail(r, "BUSY too many commands wait for the cluster");
        waiting_bytes_ += r.bytes;
        in.push_back(std::move(r));
        if (&in == &writes_ && is_only_disk_busy()) return;  // The next response sends it.
        if (!std::exchange(will_send_, true)) after(0ns, &raft_engine::send);
    }

    /// Hands over what waits, as much as the protocol takes. The rest goes with a later event, or when its time is over.
    void send() {
        will_send_ = false;
        if (!log().leader().empty()) hold_back_untimed();
        const bool is_idle = writes_.empty() && reads_.empty() && next_.from.empty();
        // An undecided node may know a leader that will refuse it, and then no command would get a response.
        if (log().leader().empty() || is_idle || founding_.state() == founding_state::undecided ||
            founding_.refusal().has_value())
            return;
        keys_->call([this](shared_keys& k, steady_time now, auto& out) {
            while (collect() && submit(k, now, out)) {
            }
            if (reads_.empty()) return;
            const auto number = k.read(now, out);
            if (!number.has_value()) return;
            for (const request& r : reads_) waiting_bytes_ -= r.bytes;
            // Before the call ends: then the event may come.
            asked_.emplace(*number, std::exchange(reads_, {}));
        });
    }

    /// Keeps the requests that set or meet a deadline in `untimed_` while there is no cluster time. Others pass them.
    ///
    /// Without the cluster time, a node that has just started knows only the time of the last command. That may be
    /// hours old, so it would serve expired keys, and the next command of another node would end its new ones.
    void hold_back_untimed() {
        if (cluster_time().has_value()) {
            for (; !untimed_.empty(); untimed_.pop_back())
                writes_.push_front(std::move(untimed_.back()));
            return;
        }
        for (request& r : std::exchange(writes_, {})) {
            const bool needs_time = r.time != 0 ||
                                    std::ranges::any_of(r.operations, sets_deadline) ||
                                    has_ended_key(r.operations, end_of_time);
            (needs_time ? untimed_ : writes_).push_back(std::move(r));
        }
    }

    /// Makes one command of what waits first. Returns: whether there is one.
    bool collect() {
        if (!next_.from.empty() || writes_.empty()) return !next_.from.empty();
        std::int64_t time = time_now();
        const std::int64_t clock = cluster_time().value_or(time);
        std::vector<operation> all;
        std::size_t bytes = 0;
        // A transaction has an entry of its own, since the limit on replies holds for a whole entry.
        const auto goes_along = [&](const request& r) {
            return !r.is_transaction && !next_.from.front().is_transaction && !is_full_ &&
                   bytes + r.bytes <= most_bytes();
        };
        while (!writes_.empty() && (next_.from.empty() || goes_along(writes_.front()))) {
            request& r = next_.from.emplace_back(std::move(writes_.front()));
            writes_.pop_front();
            bytes += r.bytes;
            time = std::max(time, r.time);
            if (r.time != 0) continue;  // reads, for which time has to pass
            r.count = r.operations.size();
            for (operation& o : r.operations) count_ttl_from(o, clock);
            std::ranges::move(r.operations, std::back_inserter(all));
            r.operations.clear();
        }
        next_.commands = command_batch(time, clock, all);
        return true;
    }

    [[nodiscard]] std::size_t bytes_in_flight() const {
        std::size_t bytes = 0;
        for (const auto& [number, requests] : submitted_)
            for (const request& r : requests) bytes += r.bytes;
        return bytes;
    }

    /// Returns: false where the protocol has no room for it now.
    template <class Output>
    bool submit(shared_keys& k, steady_time now, Output& out) {
        if (bytes_in_flight() >= most_in_flight) return false;
        const auto number = k.submit(next_.commands, now, out);
        using coterie::consensus::raft_errc;
        const bool is_too_large = !number.has_value() && number.error() == raft_errc::too_large;
        if (keyspace::may_grow(next_.commands))
            is_full_ = !number.has_value() && number.error() == raft_errc::state_too_large;
        if (!number.has_value() && !is_too_large && number.error() != raft_errc::state_too_large)
            return false;
        queue sent = std::exchange(next_, {}).from;
        for (const request& r : sent) waiting_bytes_ -= r.bytes;
        if (number.has_value()) return submitted_.emplace(*number, std::move(sent)).second;
        for (request& r : sent) {
            if (is_too_large)
                fail(r, std::string(r.is_transaction ? exec_abort : "ERR ") +
                            "command too large for the log");
            else
                fail(r, std::string(r.is_transaction ? exec_abort : "").append(out_of_memory));
        }
        return true;
    }

    // --- replies that may be large, in turns ---

    void await_turn(queue& in, request r) {
        in.push_back(std::move(r));
        take_turn();
    }

    /// Builds replies until a break is due. The work adds up over calls, since many sockets may be ready at once.
    void take_turn() {
        if (is_in_turn_ || worked_ >= turn_length) return;
        is_in_turn_ = true;
        for (steady_time began = node_->now(); worked_ < turn_length;) {
            const bool admits = !unmeasured_.empty() && replies_in_flight_ < most_replies_in_flight;
            if (!admits && readable_.empty()) break;
            std::size_t bytes = admits ? admit(take_first(unmeasured_)) : 0;
            if (!readable_.empty()) bytes += finish_reads(take_first(readable_));
            // Sending a reply is work too, which may come later. So each byte counts as a nanosecond at least.
            const steady_time ended = node_->now();
            worked_ += std::max(ended - began, std::chrono::nanoseconds(bytes));
            began = ended;
        }
        is_in_turn_ = false;
        // One command cannot be split. If it took long, messages and the disk need several turns to catch up.
        if (worked_ >= turn_length)
            after(std::min((worked_ - turn_length) / 2, longest_break), &raft_engine::end_break);
    }

    void end_break() {
        worked_ = 0ns;
        take_turn();
    }

    static request take_first(queue& all) {
        request first = std::move(all.front());
        all.pop_front();
        return first;
    }

    /// Begins a transaction that writes and returns values, unless they are too large. Returns: the bytes that it has read.
    std::size_t admit(request r) {
        const std::size_t bytes = estimate_replies(machine(), r.operations);
        if (bytes > most_logged_replies) {
            fail(r, std::string(exec_abort) +
                        "response too large: at most 16 MB beside writes; nothing was done");
            return bytes;
        }
        replies_in_flight_ += bytes;
        r.done = [this, bytes, done = std::move(r.done)](std::string replies) mutable {
            replies_in_flight_ -= bytes;
            if (!unmeasured_.empty()) after(0ns, &raft_engine::take_turn);
            done(std::move(replies));
        };
        begin(std::move(r), true);
        return bytes;
    }

    /// This node's state has all that was done when these came, and so has each later state. Returns: the bytes that it has read.
    std::size_t finish_reads(request r) {
        const steady_time began = node_->now();
        const std::optional<std::int64_t> clock = cluster_time();
        const std::int64_t now =
            r.time != 0 ? r.time : clock_.advance(began, clock, machine().time());
        // Without the cluster time, any key with a deadline may have ended.
        const std::int64_t latest = clock.has_value() ? now : end_of_time;
        std::string replies;
        // On disk, even a short reply may take long.
        const std::size_t count = machine().read_first(r.operations, now, replies, [&] {
            return replies.size() >= enough_replies ||
                   (options_.rows != nullptr && node_->now() - began >= turn_length);
        });
        for (std::size_t i = count; i < r.operations.size(); ++i)
            give_back(r.origin[i], std::move(r.operations[i]));
        r.operations.resize(count);
        const std::size_t bytes = replies.size();
        reply_unless_ended(std::move(r), std::move(replies), now, latest);
        return bytes;
    }

    void reply_unless_ended(request r, std::string replies, std::int64_t now, std::int64_t latest) {
        key_page page;
        if (r.scan != nullptr) page = machine().scan(r.scan->cursor, r.scan->count);
        const auto has_ended = [&](const std::string& key) {
            return machine().has_ended(key, latest);
        };
        // A failure of the store is sticky, so this last query also fails for the replies and the page.
        const auto has_any_ended = keys_->protocol().query([&](const keyspace& /*keys*/) {
            return std::ranges::any_of(page.keys, has_ended, &key_page::item::key) ||
                   has_ended_key(r.operations, latest);
        });
        if (!has_any_ended.has_value()) return fail(r, store_failed);
        // Once a client has seen that a key has ended, it has ended for all: the log says so first.
        if (*has_any_ended) {
            r.time = now;
            return wait(writes_, std::move(r));
        }
        if (r.scan != nullptr) return r.scan->done(std::move(page));
        r.done(std::move(replies));
    }

    static void fail(request& r, std::string_view why) {
        if (r.scan != nullptr) return r.scan->done(std::unexpected(std::string(why)));
        std::string replies;
        for (std::size_t i = 0; i < r.count + r.operations.size(); ++i) append_error(replies, why);
        r.done(std::move(replies));
    }

    // --- what the protocol says ---

    void hear(const shared_keys::event& e) {
        switch (e.what) {
            case event_kind::answered:
            case event_kind::lost: {
                auto found = submitted_.extract(e.number);
                std::size_t begin = 0;
                if (!found) break;  // clients were told that it takes too long
                // Each reply takes a system call, and the disk can sync the waiting writes meanwhile.
                if (!writes_.empty() && !will_send_) send();
                for (request& r : found.mapped()) {
                    const std::size_t end = begin + r.count;
                    if (e.what == e.lost) {
                        fail(r, unknown_outcome);
                    } else if (r.time != 0) {
                        await_turn(readable_, std::move(r));
                    } else {
                        std::string replies;
                        for (std::size_t i = begin; i < end; ++i) replies += e.answer[i];
                        r.done(std::move(replies));
                    }
                    begin = end;
                }
                break;
            }
            case event_kind::readable:
                if (auto found = asked_.extract(e.number)) {
                    std::ranges::move(found.mapped(), std::back_inserter(readable_));
                    take_turn();
                }
                break;
            case event_kind::read_failed:
                if (auto found = asked_.extract(e.number))
                    for (request& r : found.mapped()) {
                        waiting_bytes_ += r.bytes;
                        reads_.push_back(std::move(r));  // they are asked for again soon
                    }
                break;
            default: orders_.hear(e); break;
        }
        const bool can_go = !writes_.empty() || !next_.from.empty() ||
                            (!reads_.empty() && e.what == e.leader_changed);
        if (can_go && !std::exchange(will_send_, true)) after(0ns, &raft_engine::send);
    }

    // --- time ---

    /// Ten times a second: sends what had no leader or no room, and answers who has waited for too long.
    void look_after() {
        after(100ms, &raft_engine::look_after);
        (void)time_now();  // so that no step is taken for time that has passed
        founding_.look_after();
        orders_.look_after();
        send();
        const steady_time now = node_->now();
        const std::optional<std::string> refusal = founding_.refusal();
        std::vector<request> unsent, sent, untimed, unmeasured;
        take_late(unmeasured_, now, unmeasured);
        take_late(untimed_, now, untimed);
        for (const request& r : untimed) waiting_bytes_ -= r.bytes;
        take_late(writes_, refusal.has_value() ? steady_time::max() : now, unsent);
        take_late(reads_, refusal.has_value() ? steady_time::max() : now, unsent);
        // What goes together has come together, but for some reads.
        const auto is_late = [&](const queue& all) {
            return !all.empty() &&
                   std::ranges::all_of(all, [&](const request& r) { return r.deadline <= now; });
        };
        if (is_late(next_.from))
            std::ranges::move(std::exchange(next_, {}).from, std::back_inserter(unsent));
        for (const request& r : unsent) waiting_bytes_ -= r.bytes;
        for (auto& [number, all] : asked_) take_late(all, now, unsent);
        std::erase_if(asked_, [](const auto& entry) { return entry.second.empty(); });
        for (auto at = submitted_.begin(); at != submitted_.end();) {
            const bool is_over = is_late(at->second);
            if (is_over) std::ranges::move(at->second, std::back_inserter(sent));
            at = is_over ? submitted_.erase(at) : std::next(at);
        }
        for (request& r : unsent) fail(r, refusal.has_value() ? *refusal : explain_wait());
        for (request& r : sent) fail(r, unknown_outcome);
        for (request& r : untimed) fail(r, no_cluster_time);
        for (request& r : unmeasured) fail(r, "BUSY too many transactions have large replies");
    }

    /// Returns the error for a command that no leader has taken in time.
    [[nodiscard]] std::string explain_wait() const {
        if (!has_entries(log()))
            return std::string(log().leader().empty() ? no_first_leader : no_data);
        const name_list others = orders_.other_clusters();
        if (others.empty())
            return std::string(log().members().disks.empty() ? no_leader_after_restore : no_leader);
        return std::string(no_leader) + "; this node is of another cluster than " +
               join_names(others);
    }

    static void take_late(queue& all, steady_time now, std::vector<request>& late) {
        for (request& r : all)
            if (r.deadline <= now) late.push_back(std::move(r));
        std::erase_if(all, [&](const request& r) { return r.deadline <= now; });
    }

    coterie::host* node_;
    coterie::hosted<shared_keys>* keys_;
    raft_engine_options options_;
    expiry_clock clock_;
    founding_guard founding_;
    raft_orders orders_;
    // Null once this is gone: timers and events may come later.
    std::shared_ptr<raft_engine*> life_ = std::make_shared<raft_engine*>(this);

    // What waits to be handed over, and what waits for an event.
    queue writes_;
    queue untimed_;
    queue reads_;
    group next_;
    std::size_t waiting_bytes_ = 0;
    bool will_send_ = false;
    bool is_full_ = false;  // Then requests go alone, so that a DEL is not refused with a SET.
    std::map<std::uint64_t, queue> submitted_;
    std::map<std::uint64_t, queue> asked_;

    // What waits for its turn: reads that a leader has confirmed, and transactions that write and return values.
    queue readable_;
    queue unmeasured_;
    std::size_t replies_in_flight_ = 0;  // bytes, of the transactions that were admitted
    std::chrono::nanoseconds worked_{};  // since the last break
    bool is_in_turn_ = false;
};

}  // namespace

std::expected<std::unique_ptr<engine>, coterie::host_error> start_raft_engine(
    coterie::host& node, const raft_engine_options& options) {
    coterie::consensus::replicated_options limits;
    limits.raft.election_timeout = options.election_timeout;
    limits.raft.heartbeat_interval = options.election_timeout / 10;
    limits.raft.priority = options.priority;
    limits.max_state_bytes = options.max_state_bytes;
    const bool founds = is_founded(options.founding);
    const auto keys = node.add(
        "keys",
        shared_keys({.name = node.name(),
                     .boot = node.boot(),
                     .first_voters = founds ? options.first_voters : std::vector<std::string>()},
                    limits, options.rows == nullptr ? keyspace() : keyspace(options.rows)));
    if (!keys.has_value()) return std::unexpected(keys.error());
    const auto claims = node.add("claims", founding_guard::claims());
    if (!claims.has_value()) return std::unexpected(claims.error());
    return std::make_unique<raft_engine>(node, **keys, **claims, options);
}

}  // namespace kv

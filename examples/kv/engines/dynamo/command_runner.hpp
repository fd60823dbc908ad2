// SPDX-License-Identifier: BSL-1.0
#pragma once

// Runs the commands of clients in the engine dynamo. command_runner.cpp schedules their requests, and command_effects.cpp
// says what each command does with the value of its key.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include <coterie/core/clock.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/replication/store_event.hpp>

#include "kv/engines/dynamo/command_step.hpp"
#include "kv/engines/dynamo/engine_dynamo.hpp"
#include "kv/engines/dynamo/entry.hpp"
#include "kv/engines/dynamo/read_window.hpp"
#include "kv/engines/dynamo/step_queue.hpp"
#include "kv/engines/engine.hpp"
#include "kv/engines/operation.hpp"

namespace kv::dynamo {

class command_runner {
public:
    command_runner(coterie::host& node, coterie::hosted<entry_map>& map,
                   const dynamo_engine_options& options)
        : node_(&node), map_(&map), options_(options) {
        waiting_.reserve(options.max_under_way);
    }

    /// As `engine::execute`.
    std::size_t execute(std::span<operation> commands, reply_handler done);
    /// Takes the end of a request. Returns: whether it is one of these commands.
    bool on_answer(const entry_answer& a);
    /// Takes note that a node has come into reach.
    void on_joined() { joined_at_ = node_->now(); }

    /// These return numbers of keys.
    [[nodiscard]] std::size_t in_flight() const { return waiting_.size(); }
    [[nodiscard]] std::size_t queued() const { return queue_.size() + gathered_; }

private:
    /// Whether a command can be carried out beside those before it: none has a key of it that one of them writes, or they keep their
    /// order in a crowd.
    static bool is_free(std::span<const operation> before, const operation& next);
    /// Begins with all keys of a command.
    void begin(const std::shared_ptr<batch>& all, std::uint32_t place);
    /// Keys at a time. Too many large texts would be too late, and more than may wait for a node.
    [[nodiscard]] std::size_t most_under_way() const;
    [[nodiscard]] bool has_room_for(const step& s) const;
    /// Returns whether the replicas send the stored value for this command.
    [[nodiscard]] bool fetches(const operation& o) const;
    void note_size(const entry& found);
    /// The map keeps to itself the value that it fetches before a SET. So this reads some of those keys, to learn their sizes.
    void sample_size(const std::string& key);
    /// Returns whether nobody wants the value of a key: its array is too large, or its batch has enough replies without its command.
    [[nodiscard]] static bool skips(const step& s);
    void start(step s);
    /// Whether its command has waited for long, and is a read or has not begun. The client may have gone.
    [[nodiscard]] bool is_late(const step& s) const;
    void refuse_late(const step& s);
    /// Some of a crowd go on together. The last one stands for all.
    step join(std::vector<step> some);
    /// The same in their order. Then `end_turn` is due, after the parts have joined.
    static std::vector<step> split(step s);
    /// Some of a crowd have ended. After the last of them those begin that have come meanwhile.
    void end_turn(const crowd_name& name);
    /// Goes on with what waits.
    void go_on();
    void read(step s);
    void write(step s, const entry_update& u);
    template <class F>
    void send(step s, F request);
    /// Whether replicas are likely to refuse because they have not compared their keys since their start.
    [[nodiscard]] bool is_starting() const;
    void on_failure(step s, coterie::replication::outcome result);
    void fail(const step& s, const std::string& why, bool is_surely_not);
    void finish_key(const step& s);
    static void finish_one(const step& s);
    static void finish(const std::shared_ptr<batch>& all);

    /// A key has been read.
    void on_value(step s, const entry& found);
    void change(step s, const entry& found, entry_type type);
    /// INCR and its kin.
    void add(step s, const entry& found, std::int64_t n);
    /// SADD.
    void insert(step s, const entry& found, entry_type type);
    /// There is nothing to do, if what was read is what a quorum has. Else it may be what nobody finds later.
    void finish_unchanged(step s);

    coterie::host* node_;
    coterie::hosted<entry_map>* map_;
    dynamo_engine_options options_;
    std::unordered_map<std::uint64_t, step> waiting_;  // by their requests
    step_queue queue_;
    std::uint64_t batches_ = 0;
    read_window values_;
    std::map<crowd_name, crowd> crowds_;
    std::size_t gathered_ = 0;  // that wait in crowds
    coterie::steady_time joined_at_ =
        coterie::steady_time::min();  // when a node last came into reach
    bool is_paused_ = false;
    std::size_t unsampled_ = 0;   // SETs since the last sample
    std::size_t usual_size_ = 0;  // of values that were read lately: rather that of the large ones
};

}  // namespace kv::dynamo

// SPDX-License-Identifier: BSL-1.0
#include "kv/engines/dynamo/admin_commands.hpp"

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <coterie/core/clock.hpp>
#include <coterie/core/hash_key.hpp>
#include <coterie/core/host.hpp>
#include <coterie/core/hosted.hpp>
#include <coterie/core/wire.hpp>
#include <coterie/replication/coordinator.hpp>
#include <coterie/replication/store_event.hpp>
#include <coterie/replication/value.hpp>

#include "kv/engines/clock_watch.hpp"
#include "kv/engines/dynamo/command_step.hpp"
#include "kv/engines/dynamo/engine_dynamo.hpp"
#include "kv/engines/dynamo/entry.hpp"
#include "kv/engines/engine.hpp"
#include "kv/engines/name_list.hpp"
#include "kv/engines/operation.hpp"
#include "kv/engines/reply.hpp"

namespace kv::dynamo {

using coterie::steady_time;
using coterie::replication::not_sent;
using coterie::replication::outcome;

namespace {

/// A write's stamp as a text. Texts have the order of the writes.
std::string text_of(const coterie::replication::write_stamp& s) {
    return fmt::format("{:016x}-{:016x}{:016x}", s.time.word(), s.writer.id, s.writer.incarnation);
}

std::string stamp_of(const entry& found) {
    std::string reply;
    if (found.replaced() == coterie::replication::write_stamp()) return std::string(nil);
    append_bulk(reply, text_of(found.replaced()));
    return reply;
}

}  // namespace

void admin_commands::administer(const words& command, reply_handler done) {
    const auto is = [&](std::string_view name, std::size_t size) {
        return command.size() >= size && is_word(command[1], name);
    };
    if (is("REPAIR", 2)) {
        map_->call([](entry_map& m, steady_time now, auto&) {
            m.compare_now(now);
            m.verify_now(now);
        });
        done(std::string(ok));
    } else if (is("ACCEPT-LOSS", 3)) {
        if (command[2] == node_->name() || !has_name(options_.nodes, command[2]))
            return done("-ERR expected the name of another node of the ring\r\n");
        map_->call([&](entry_map& m, steady_time now, auto&) { m.accept_loss(command[2], now); });
        done(std::string(ok));
    } else if (is("COPY", 3)) {
        ask(std::move(done), {.repair = coterie::replication::read_repair::none, .is_own = true},
            command[2], [](const entry& found) {
                std::string reply(nil);
                if (found == entry()) return reply;
                reply.clear();
                append_bulk(reply,
                            fmt::format("{:016x}", coterie::hash_of(coterie::hash_key(),
                                                                    coterie::encode(found))));
                return reply;
            });
    } else if (is("STAMP", 3)) {
        ask(std::move(done), {.r = options_.r}, command[2], stamp_of);
    } else if (is("SET", 4)) {
        const auto time = command_time(*node_, options_);
        auto o = parse_operation({command.begin() + 1, command.end()}, time.value_or(0));
        if (o.has_value() && sets_deadline(*o) && !time.has_value())
            o = std::unexpected(std::string(no_cluster_time));
        std::string reply;
        if (!o.has_value() || o->when != condition::always || o->keeps_deadline) {
            append_error(reply, o.has_value() ? "ERR KV SET knows no NX, XX, KEEPTTL" : o.error());
            return done(std::move(reply));
        }
        const auto id = map_->call([&](entry_map& m, steady_time now, auto& out) {
            const entry_update u = text_update(o->values[0], o->number);
            return m.write(o->keys[0], u, how_to_write(options_, u), now, out);
        });
        wait(std::move(done), id, stamp_of);
    } else {
        done(
            "-ERR the engine dynamo knows KV REPAIR, KV ACCEPT-LOSS node, KV COPY key, "
            "KV SET key value, KV STAMP key\r\n");
    }
}

void admin_commands::ask(reply_handler done, const coterie::replication::read_options& how,
                         const std::string& key, admin_answer reply) {
    const auto id = map_->call(
        [&](entry_map& m, steady_time now, auto& out) { return m.read(key, how, now, out); });
    wait(std::move(done), id, reply);
}

void admin_commands::wait(reply_handler done, const std::expected<std::uint64_t, not_sent>& id,
                          admin_answer reply) {
    if (id.has_value()) return void(asked_.emplace(*id, admin_request{std::move(done), reply}));
    std::string why;
    if (id.error() == not_sent::unavailable && reply != stamp_of)
        why = nil;  // this node is no replica of the key
    else
        append_error(why, std::string("CLUSTERDOWN ") + describe(id.error()));
    done(std::move(why));
}

void admin_commands::on_answer(const entry_answer& a) {
    auto found = asked_.extract(a.request);
    if (!found) return;
    admin_request& admin = found.mapped();
    std::string reply;
    if (a.result == outcome::ok)
        reply = admin.reply(a.value);
    else
        append_error(reply, std::string("TIMEOUT ") + describe(a.result));
    admin.done(std::move(reply));
}

}  // namespace kv::dynamo

// SPDX-License-Identifier: BSL-1.0

// The commands that a session answers itself: those of the connection and of the node.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/engines/engine.hpp"
#include "kv/engines/operation.hpp"
#include "kv/engines/reply.hpp"
#include "kv/server/members.hpp"
#include "kv/server/resp3.hpp"
#include "kv/server/session.hpp"

namespace kv {

namespace {

constexpr std::string_view version = "7.0.15";     // of Redis, whose replies these are
constexpr std::size_t longest_client_name = 1024;  // An idle client keeps its name.

/// Whether two texts are equal, in a time that tells nothing of where they differ.
bool is_same_secret(std::string_view a, std::string_view b) {
    std::size_t difference = a.size() ^ b.size();
    for (std::size_t i = 0; i < a.size(); ++i)
        difference |= static_cast<unsigned char>(a[i] ^ b[b.empty() ? 0 : i % b.size()]);
    return difference == 0;
}

/// Returns the error for a name that no client may have.
std::optional<std::string> find_bad_name(std::string_view name) {
    if (name.size() > longest_client_name)
        return "ERR too long a name: at most " + std::to_string(longest_client_name) + " bytes";
    if (std::ranges::all_of(name, [](char c) { return '!' <= c && c <= '~'; })) return std::nullopt;
    return "ERR Client names cannot contain spaces, newlines or special characters.";
}

void append_texts(std::string& out, std::initializer_list<std::string_view> texts) {
    for (const std::string_view text : texts) append_bulk(out, text);
}

/// A command as COMMAND INFO describes it: its name, its arity, flags, and which of its words are keys.
void append_command(std::string& out, resp protocol, const command_info& c) {
    const bool has_many = c.what == action::get_all || c.what == action::erase ||
                          c.what == action::exists || c.name == "mset";
    append_array(out, 10);
    append_bulk(out, c.name);
    append_integer(out, c.arity);
    append_set(out, protocol, 1);
    out += is_write(c.what) ? "+write\r\n" : "+readonly\r\n";
    append_integer(out, 1);
    append_integer(out, has_many ? -1 : 1);
    append_integer(out, c.name == "mset" ? 2 : 1);
    // Clients of RESP3 expect the ACL categories, tips, key specifications and subcommands too.
    for (int i = 0; i < 4; ++i) append_set(out, protocol, 0);
}

}  // namespace

std::span<const session::own_command> session::own_commands() noexcept {
    using enum in_transaction;
    static constexpr auto close = [](session& s, const words&) { s.is_over_ = true; };
    static constexpr std::array all = std::to_array<own_command>({
        {"auth", -2,
         [](session& s, const words& command) {
             if (command.size() > 3) return append_error(s.replies_, "ERR syntax error");
             if (command.size() == 2 && s.shared_->password.empty())
                 return append_error(
                     s.replies_,
                     "ERR AUTH <password> called without any password configured for the default "
                     "user. Are you sure your configuration is correct?");
             if (s.log_in(command.size() == 3 ? command[1] : "default", command.back()))
                 s.replies_ += ok;
         },
         waits, true},
        {"hello", -1, [](session& s, const words& command) { s.greet(command); }, waits, true},
        {"quit", -1,
         [](session& s, const words&) {
             s.replies_ += ok;
             s.is_over_ = true;
         },
         runs, true},
        {"reset", 1,
         [](session& s, const words&) {
             s.name_.clear();
             s.wants_other_database_ = false;
             s.transaction_ = {};
             s.protocol_ = resp::v2;
             s.set_trusted(s.shared_->password.empty());
             s.replies_ += "+RESET\r\n";
         },
         runs, true},
        // A browser that was led here. What follows is not for this server.
        {"post", -1, close, runs, true},
        {"host:", -1, close, runs, true},

        {"multi", 1,
         [](session& s, const words&) {
             if (s.transaction_.is_open())
                 return append_error(s.replies_, "ERR MULTI calls can not be nested");
             s.transaction_.open();
             s.replies_ += ok;
         },
         runs},
        {"exec", 1, [](session& s, const words&) { s.execute_transaction(); }, runs},
        {"discard", 1,
         [](session& s, const words&) {
             if (!s.transaction_.is_open())
                 return append_error(s.replies_, "ERR DISCARD without MULTI");
             s.transaction_ = {};
             s.replies_ += ok;
         },
         runs},
        // The client may have sent its transaction already, and relies on the check that WATCH stands for.
        {"watch", -2,
         [](session& s, const words&) {
             s.transaction_.abort("WATCH was refused on this connection; nothing was done");
             append_error(s.replies_,
                          "ERR WATCH is not supported; the next EXEC fails, unless UNWATCH comes "
                          "before MULTI");
         },
         runs},
        {"unwatch", 1,
         [](session& s, const words&) {
             s.transaction_ = {};
             s.replies_ += ok;
         }},
        {"scan", -2, [](session& s, const words& command) { s.scan(command); }, is_refused},

        {"ping", -1,
         [](session& s, const words& command) {
             if (command.size() == 1)
                 s.replies_ += "+PONG\r\n";
             else if (command.size() == 2)
                 append_bulk(s.replies_, command[1]);
             else
                 append_error(s.replies_, wrong_arity("ping"));
         }},
        {"echo", 2, [](session& s, const words& command) { append_bulk(s.replies_, command[1]); }},
        {"select", 2,
         [](session& s, const words& command) {
             const auto n = parse_integer(command[1]);
             if (n != 0)
                 return append_error(
                     s.replies_, n.has_value() ? "ERR DB index is out of range" : not_an_integer);
             s.wants_other_database_ = false;
             s.replies_ += ok;
         }},

        {.name = "client", .arity = -2, .answer = nullptr, .has_subcommands = true},
        {"client|id", 2,
         [](session& s, const words&) {
             append_integer(s.replies_, static_cast<std::int64_t>(s.id_));
         }},
        {"client|getname", 2,
         [](session& s, const words&) {
             if (s.name_.empty())
                 append_null(s.replies_, s.protocol_);
             else
                 append_bulk(s.replies_, s.name_);
         }},
        {"client|setname", 3,
         [](session& s, const words& command) {
             if (const auto bad = find_bad_name(command[2])) return append_error(s.replies_, *bad);
             s.name_ = command[2];
             s.replies_ += ok;
         }},

        {.name = "command",
         .arity = -1,
         .answer =
             [](session& s, const words&) {
                 append_array(s.replies_, commands_on_keys().size());
                 for (const command_info& c : commands_on_keys())
                     append_command(s.replies_, s.protocol_, c);
             },
         .has_subcommands = true},
        {"command|count", 2,
         [](session& s, const words&) {
             append_integer(s.replies_, static_cast<std::int64_t>(commands_on_keys().size()));
         }},
        {"command|info", -2,
         [](session& s, const words& command) {
             append_array(s.replies_, command.size() - 2);
             for (const std::string& name : std::span(command).subspan(2)) {
                 if (const command_info* const c = find_command(name))
                     append_command(s.replies_, s.protocol_, *c);
                 else
                     append_null(s.replies_, s.protocol_);
             }
         }},
        {"command|docs", -2,
         [](session& s, const words&) { append_map(s.replies_, s.protocol_, 0); }},

        {.name = "config", .arity = -2, .answer = nullptr, .has_subcommands = true},
        {"config|get", -3,
         [](session& s, const words& command) {
             // What redis-benchmark asks. Each node writes down what it has done, and has no snapshots at fixed times.
             std::string found;
             std::size_t size = 0;
             for (const auto& [name, value] : {std::pair{"appendonly", "yes"}, {"save", ""}}) {
                 if (std::ranges::none_of(std::span(command).subspan(2), [&](const std::string& w) {
                         return w == "*" || is_word(w, name);
                     }))
                     continue;
                 append_texts(found, {name, value});
                 ++size;
             }
             append_map(s.replies_, s.protocol_, size);
             s.replies_ += found;
         }},
        {"info", -1, [](session& s, const words& command) { s.append_info(command); }},

        {"kv", -2, [](session& s, const words& command) { s.administer(command); }, is_refused},
        {"kv|status", 2,
         [](session& s, const words&) {
             const status_fields fields = s.shared_->status();
             append_map(s.replies_, s.protocol_, fields.size());
             for (const auto& [field, value] : fields) append_texts(s.replies_, {field, value});
         }},
        {"kv|nodes", 2,
         [](session& s, const words&) {
             const std::vector<member> nodes = s.shared_->members->all();
             append_array(s.replies_, 3 * nodes.size());
             for (const member& m : nodes) append_texts(s.replies_, {m.name, m.state, m.clients});
         }},
    });
    return all;
}

/// The command that has the name of the first two words, else of the first, or null.
const session::own_command* session::find_own(const words& command) {
    const own_command* found = nullptr;
    const std::string_view letter = std::string_view(command.front()).substr(0, 1);
    for (const own_command& c : own_commands()) {
        if (!is_word(letter, c.name.substr(0, 1))) continue;  // most of them, at little cost
        const std::size_t bar = c.name.find('|');
        if (!is_word(command.front(), c.name.substr(0, bar))) continue;
        if (bar == std::string_view::npos)
            found = &c;
        else if (command.size() > 1 && is_word(command[1], c.name.substr(bar + 1)))
            return &c;
    }
    return found;
}

void session::set_trusted(bool is_trusted) {
    is_trusted_ = is_trusted;
    reader_.set_trusted(is_trusted);
}

/// Answers with an error if these are wrong.
bool session::log_in(std::string_view user, std::string_view password) {
    const bool is_right = user == "default" && (shared_->password.empty() ||
                                                is_same_secret(password, shared_->password));
    if (is_right)
        set_trusted(true);
    else
        append_error(replies_, "WRONGPASS invalid username-password pair or user is disabled.");
    return is_right;
}

/// HELLO [2|3 [AUTH user password] [SETNAME name]]. A HELLO that is refused changes nothing.
void session::greet(const words& command) {
    resp protocol = protocol_;
    if (command.size() > 1) {
        const auto asked = parse_integer(command[1]);
        if (!asked.has_value())
            return append_error(replies_, "ERR Protocol version is not an integer or out of range");
        if (*asked != 2 && *asked != 3)
            return append_error(replies_, "NOPROTO unsupported protocol version");
        protocol = *asked == 2 ? resp::v2 : resp::v3;
    }
    std::span<const std::string> credentials;
    const std::string* name = nullptr;
    for (std::size_t i = 2; i < command.size(); ++i) {
        if (is_word(command[i], "AUTH") && i + 2 < command.size()) {
            credentials = std::span(command).subspan(i + 1, 2);
            i += 2;
        } else if (is_word(command[i], "SETNAME") && i + 1 < command.size()) {
            name = &command[++i];
            if (const auto bad = find_bad_name(*name)) return append_error(replies_, *bad);
        } else {
            return append_error(replies_, "ERR Syntax error in HELLO option '" + command[i] + "'");
        }
    }
    if (!credentials.empty() && !log_in(credentials[0], credentials[1])) return;
    if (!is_trusted_)
        return append_error(
            replies_,
            "NOAUTH HELLO must be called with the client already authenticated, otherwise the "
            "HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and "
            "select the RESP protocol version at the same time");
    if (name != nullptr) name_ = *name;
    protocol_ = protocol;
    append_map(replies_, protocol_, 7);
    append_texts(replies_, {"server", "redis", "version", version, "proto"});
    append_integer(replies_, static_cast<std::int64_t>(protocol_));
    append_bulk(replies_, "id");
    append_integer(replies_, static_cast<std::int64_t>(id_));
    append_texts(replies_, {"mode", "standalone", "role", "master", "modules"});
    append_array(replies_, 0);
}

/// INFO [section...]
void session::append_info(const words& command) {
    std::string text;
    const auto append_section = [&](std::string_view name, const status_fields& fields) {
        const auto is_asked = [&](const std::string& word) {
            return is_word(word, name) || is_word(word, "all") || is_word(word, "default") ||
                   is_word(word, "everything");
        };
        if (command.size() > 1 && std::ranges::none_of(std::span(command).subspan(1), is_asked))
            return;
        if (!text.empty()) text += "\r\n";
        text.append("# ").append(name).append("\r\n");
        for (const auto& [field, value] : fields)
            text.append(field).append(":").append(value).append("\r\n");
    };
    append_section("Server", {{"redis_version", std::string(version)},
                              {"redis_mode", "standalone"},
                              {"node", shared_->node}});
    append_section("Clients", {{"connected_clients", std::to_string(shared_->clients)}});
    append_section("Persistence", {{"loading", "0"}});
    append_section("Stats", {{"total_connections_received", std::to_string(shared_->sessions)},
                             {"total_commands_processed", std::to_string(shared_->requests)}});
    append_section("Replication", {{"role", "master"}});
    append_section("KV", shared_->status());
    append_verbatim(replies_, protocol_, text);
}

}  // namespace kv

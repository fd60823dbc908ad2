// SPDX-License-Identifier: BSL-1.0

// `coordinate config`: reads, changes and watches keys.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <unistd.h>

#include <fmt/format.h>
#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <coterie/coordination/client_event.hpp>
#include <coterie/coordination/configuration.hpp>
#include <coterie/coordination/request.hpp>
#include <coterie/coordination/transaction.hpp>

#include "common/arguments.hpp"
#include "common/help.hpp"
#include "common/program.hpp"
#include "common/text_input.hpp"
#include "coordinate/connection.hpp"
#include "coordinate/delay_reporter.hpp"
#include "coordinate/runner.hpp"
#include "coordinate/store.hpp"
#include "coordinate/tools.hpp"

namespace coordinate {

namespace {

using namespace coterie::coordination;
using examples::bad_input;

struct config_request {
    std::string key;
    std::string value;
    std::optional<std::uint64_t> revision;
    bool json = false;
};

/// A name that ends in / is a folder.
key_range range_of(const std::string& key) { return {.key = key, .is_prefix = key.ends_with('/')}; }

/// Texts that are no UTF-8 come with U+FFFD in them.
std::string json_of(const key_value& k) {
    nlohmann::ordered_json line{{"key", k.key}, {"value", k.value}, {"revision", k.modified}};
    if (!k.exists()) line["value"] = nullptr;
    return line.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::string line_of(const key_value& k, std::size_t width) {
    return k.exists() ? fmt::format("{:>10}  {:<{}}  {}", k.modified, k.key, width, k.value)
                      : fmt::format("{:>10}  {:<{}}  (removed)", k.modified, k.key, width);
}

void print(const std::vector<key_value>& keys, bool json) {
    std::size_t width = 0;
    for (const key_value& k : keys) width = std::max(width, k.key.size());
    for (const key_value& k : keys)
        fmt::print("{}\n", json ? json_of(k) : examples::for_terminal(line_of(k, width)));
    std::fflush(stdout);
}

int get(const config_request& asked, const store_address& store) {
    const auto client = connection::open(store);
    if (!client.has_value()) return fail(client.error());
    const key_range range = range_of(asked.key);
    const auto found = client->read(range);
    if (!found.has_value()) return fail(found.error());
    if (found->empty())
        return fail(asked.key + (range.is_prefix ? ": no key has this prefix" : ": no such key"),
                    no_key);
    const std::string& value = found->front().value;
    if (range.is_prefix || asked.json)
        print(*found, asked.json);
    else  // A script gets the bytes of the value.
        fmt::print("{}\n", ::isatty(STDOUT_FILENO) == 1 ? examples::for_terminal(value) : value);
    return 0;
}

/// Without a value, the key is removed.
int change_key(const config_request& asked, const std::optional<std::string>& value,
               const store_address& store) {
    if (range_of(asked.key).is_prefix)
        return fail(asked.key + ": expected one key; a name that ends in / is a prefix", bad_input);
    const auto client = connection::open(store);
    if (!client.has_value()) return fail(client.error());
    const auto found = client->read(range_of(asked.key));
    if (!found.has_value()) return fail(found.error());
    const key_value before = found->empty() ? key_value{.key = asked.key} : found->front();
    const std::uint64_t revision = before.exists() ? before.modified : 0;
    if (!value.has_value() && !before.exists() && asked.revision.value_or(0) == 0)
        return fail(asked.key + ": no such key", no_key);
    transaction t{.then = {{.key = asked.key, .value = value}}};
    if (asked.revision.has_value()) t.when.push_back({asked.key, *asked.revision});
    const auto done = (*client)->commit(std::move(t));
    if (done.has_value()) {
        fmt::print("{}\n", *done);
        return 0;
    }
    if (done.error() != store_errc::refused) return fail(client->explain(done.error()));
    if (!before.exists())
        return fail(fmt::format("{}: not changed; there is no such key", asked.key), not_had);
    return fail(fmt::format("{}: not changed; it has revision {} and the value {}", asked.key,
                            revision, before.value),
                not_had);
}

/// Returns the changes that lead from a copy to a new list of all keys. A removal has the revision of the list.
std::vector<key_value> changes_to(const client_event& list, const configuration& copy) {
    std::vector<key_value> changes;
    std::set<std::string_view> listed;
    for (const key_value& k : list.keys) {
        const key_value* const old = copy.find(k.key);
        if (old == nullptr || old->modified != k.modified || old->value != k.value)
            changes.push_back(k);
        listed.insert(k.key);
    }
    for (const auto& [key, old] : copy.keys())
        if (!listed.contains(key)) changes.push_back({.key = key, .modified = list.revision});
    return changes;
}

int watch(const config_request& asked, store_address store) {
    store.is_for_watch = true;
    const runner signals(std::nullopt);
    const auto client = connection::open(store);
    if (!client.has_value()) return fail(client.error());
    // A store that is not there is said at once; one that goes away may come again.
    if (const auto found = client->read(range_of(asked.key)); !found.has_value())
        return fail(found.error());
    configuration copy;
    const auto watched = (*client)->watch(range_of(asked.key), [&](const client_event& e) {
        if (e.is_restored) note_restored();
        print(e.what == client_event::listed ? changes_to(e, copy) : e.keys, asked.json);
        copy.take(e, {});
    });
    const delay_reporter reporter(*client);
    signals.wait(watched);
    return signals.stopped().stop_requested()
               ? signals.status()
               : fail(asked.key + ": the watch has ended" + why_ended(watched));
}

constexpr examples::help_text get_help{
    .summary = "Prints the value of a key, or all keys under a prefix.",
    .details =
        "For a prefix it prints the revision, key and value of each. The exit status is 3 if no "
        "key exists. The example uses the server from the example of coordinate --help.",
    .example =
        "coordinate config set settings/limit 7 --raft 127.0.0.1:7201\n"
        "coordinate config get settings/limit --raft 127.0.0.1:7201"};

constexpr examples::help_text put_help{
    .summary = "Writes a key, and prints its new revision.",
    .details =
        "With --if the write is a compare-and-swap, which exits with status 75 on a conflict. The "
        "example uses the server from the example of coordinate --help.",
    .example = "coordinate config set settings/limit 7 --raft 127.0.0.1:7201"};

constexpr examples::help_text remove_help{
    .summary = "Deletes a key.",
    .details =
        "The exit status is 3 if the key does not exist, and 75 on a conflict with --if. The "
        "example uses the server from the example of coordinate --help.",
    .example =
        "coordinate config set settings/limit 7 --raft 127.0.0.1:7201\n"
        "coordinate config remove settings/limit --raft 127.0.0.1:7201"};

constexpr examples::help_text watch_help{
    .summary = "Prints keys, and then each change to them until Ctrl-C.",
    .details = "The example uses the server from the example of coordinate --help.",
    .example = "coordinate config watch settings/ --raft 127.0.0.1:7201"};

using action = std::function<int(const config_request&, const store_address&)>;

CLI::App* add_command(CLI::App& config, const char* name, const examples::help_text& help,
                      const char* key, const common_arguments& common, tool& chosen,
                      const std::shared_ptr<config_request>& asked, action carry_out) {
    CLI::App* const command = examples::add_subcommand(config, name, help);
    command
        ->add_option(key, asked->key,
                     "name of the key; get and watch take a name that ends in / as a prefix")
        ->required();
    command->callback([&chosen, &common, asked, carry_out = std::move(carry_out)] {
        chosen = [&common, asked, carry_out] {
            if (common.has_command) return fail("--: expected no program with config", bad_input);
            if (asked->key.empty())
                return fail("\"\": expected a key, as settings/limit", bad_input);
            const auto store = read_store_arguments(common.store);
            return store.has_value() ? carry_out(*asked, *store) : fail(store.error(), bad_input);
        };
    });
    return command;
}

}  // namespace

void add_config(CLI::App& app, const common_arguments& common, tool& chosen) {
    CLI::App* const config = examples::add_subcommand(
        app, "config",
        {.summary = "Reads, writes and watches configuration keys.",
         .details = "The example uses the server from the example of coordinate --help.",
         .example = "coordinate config set settings/limit 7 --raft 127.0.0.1:7201"});
    config->callback([&chosen] {
        if (chosen) return;
        chosen = [] {
            return fail("config: expected get, set, remove or watch after it", bad_input);
        };
    });
    const auto asked = std::make_shared<config_request>();
    const auto add = [&](const char* name, const examples::help_text& help, const char* key,
                         action carry_out) {
        return add_command(*config, name, help, key, common, chosen, asked, std::move(carry_out));
    };
    const auto add_json = [&](CLI::App* to) {
        to->add_flag("--json", asked->json, "print one JSON object per line");
    };
    const auto add_revision = [&](CLI::App* to) {
        to->add_option("--if", asked->revision,
                       "change the key only if it still has this revision, where 0 means that it "
                       "does not exist")
            ->default_str("no condition")
            ->type_name("REVISION")
            ->check(examples::whole_number());
    };
    add_json(add("get", get_help, "KEY", get));
    CLI::App* const set = add("set", put_help, "KEY", [](const auto& q, const auto& store) {
        return change_key(q, q.value, store);
    });
    set->add_option("VALUE", asked->value, "new value")->required();
    add_revision(set);
    add_revision(add("remove", remove_help, "KEY", [](const auto& q, const auto& store) {
        return change_key(q, std::nullopt, store);
    }));
    add_json(add("watch", watch_help, "KEY", watch));
}

}  // namespace coordinate

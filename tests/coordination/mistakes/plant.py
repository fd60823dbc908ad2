#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Plants mistakes into copies of the headers of coordination/.

    plant.py HEADERS OUT

A mistake is a text of a header, and what stands there instead. There, @ is whether the mistake is present. So the headers themselves
know nothing of mistakes. A text that is not found, or found twice, is an error: change it here with the header.
"""

import pathlib
import sys

# What is wrong; the header; its text; the text with the mistake.
MISTAKES = [
    # Leases.
    ("a lease counts from its answer", "session.hpp",
     "return lease_.renew(answer.ttl, c.asked_at);",
     "return lease_.renew(answer.ttl, @ ? now : c.asked_at);"),
    ("a lease is as long as the store says", "lease.hpp",
     "shortened(ttl) - options_.stop_time",
     "(@ ? ttl : shortened(ttl)) - options_.stop_time"),
    ("a holder that was paused goes on", "client.hpp",
     "t->is_held() && session_.own().is_held(now)",
     "t->is_held() && (@ || session_.own().is_held(now))"),
    ("a lease ends though it was renewed", "server.hpp",
     "if (end.renewals != lease.renewals)",
     "if (@ ? end.renewals == 0 : end.renewals != lease.renewals)"),
    # Locks.
    ("a lock is taken when anybody before leaves", "lock.hpp",
     "if (is_gone) return look(c);",
     "if (is_gone) return @ ? pass(a.revision, c) : look(c);"),
    ("the last in the queue is not waited for", "keyspace.hpp",
     "e.second.created < revision &&",
     "e.second.created + (@ ? 1 : 0) < revision &&"),
    ("a place does not end with its client", "lock.hpp",
     "put(p.key, value_, own_lease)",
     "put(p.key, value_, @ ? 0 : own_lease)"),
    ("a place is left behind when a wait ends", "lock.hpp",
     "if (places_.back().created != 0)",
     "if (places_.back().created != 0 && !(@ && why_.what == client_event::timed_out))"),
    ("who gives up does not wait for his place", "lock.hpp",
     "        wants_out_ = true;\n    } else",
     "        @ ? finish(c) : void(wants_out_ = true);\n    } else"),
    ("a release removes another's place", "lock.hpp",
     "    step_ = step::leaving;\n    c.give_back(std::move(all));",
     "    step_ = step::leaving;\n    if (@ && !before_.empty()) all.then = {erase(before_)};\n"
     "    c.give_back(std::move(all));"),
    ("several locks are taken in any order", "lock.hpp",
     "std::ranges::sort(names);",
     "if (!@) std::ranges::sort(names);"),
    ("a lock is taken after its lease has ended", "lock.hpp",
     "    if (lease_ != 0 && c.store.own().number() != lease_) return lose(c);\n    if",
     "    if (!@ && lease_ != 0 && c.store.own().number() != lease_) return lose(c);\n    if"),
    ("the guard is forgotten", "client.hpp",
     "find_lock(lock)->guard(t);",
     "if (!@) find_lock(lock)->guard(t);"),
    # Transactions.
    ("a transaction that is sent again is done again", "session.hpp",
     "    t.when.push_back({.key = mark_key(i), .modified = l.mark});",
     "    if (!@) t.when.push_back({.key = mark_key(i), .modified = l.mark});"),
    ("a late copy is done after a refusal", "session.hpp",
     "} else if (c.may_be_done) {",
     "} else if (c.may_be_done && !@) {"),
    # Watches.
    ("a watch goes on one revision too late", "watch.hpp",
     ".revision = seen_, .keys = keys_",
     ".revision = seen_ + (@ ? 1 : 0), .keys = keys_"),
    ("a watch sees its last change again", "watch.hpp",
     "std::max(seen_, a.revision);",
     "std::max(seen_, a.revision - (@ && !a.keys.empty() ? 1 : 0));"),
    ("a poll tells of no removed keys", "keyspace.hpp",
     "                 [&](const key_value& c) { return keys.contains(c.key); });\n    return news;",
     "                 [&](const key_value& c) {\n"
     "                     return (!@ || c.exists()) && keys.contains(c.key);\n"
     "                 });\n    return news;"),
    # Worker ids, and keys that are kept.
    ("a worker id does not rest", "worker_ids.hpp",
     "const std::int64_t until = parse<std::int64_t>(k.value).value_or(last + 1);",
     "const std::int64_t until = @ ? 0 : parse<std::int64_t>(k.value).value_or(last + 1);"),
    ("a worker id rests too short a time", "worker_ids.hpp",
     "after(options_.max_clock_error, c)",
     "after(@ ? -options_.max_clock_error : options_.max_clock_error, c)"),
    ("ids are made for longer than is written", "worker_ids.hpp",
     "return c.tell({.what = client_event::extended, .until = until_});",
     "return c.tell({.what = client_event::extended,\n"
     "                           .until = until_ + std::chrono::seconds(@ ? 4 : 0)});"),
    ("a kept key is put once", "registration.hpp",
     "        if (!own.is_held(c.now)) return c.store.want_lease(c.now);",
     "        if (@ && c.store.leases() > 1) return;\n"
     "        if (!own.is_held(c.now)) return c.store.want_lease(c.now);"),
    ("a kept key is left behind", "registration.hpp",
     "if (is_ending_) return give_back(c);",
     "if (is_ending_) return @ ? finish({.what = client_event::released}, c) : give_back(c);"),
]

PRESENT = """#pragma once
#include <string_view>
namespace coterie::test {
extern thread_local std::string_view planted_mistake;
}
"""


def main() -> None:
    headers, out = map(pathlib.Path, sys.argv[1:])
    texts = {path.name: path.read_text() for path in headers.glob("*.hpp")}
    for what, name, right, wrong in MISTAKES:
        if texts[name].count(right) != 1:
            sys.exit(f"{__file__}: {name} has this {texts[name].count(right)} times, not once:\n{right}")
        present = f'(coterie::test::planted_mistake == "{what}")'
        texts[name] = texts[name].replace(right, wrong.replace("@", present))
    # What depends on the mistake is no constant.
    texts["lease.hpp"] = texts["lease.hpp"].replace("constexpr ", "").replace("const char* find_bad", "constexpr const char* find_bad")
    out.mkdir(parents=True, exist_ok=True)
    for name, text in texts.items():
        (out / name).write_text(text.replace("#pragma once\n", "#pragma once\n" + PRESENT.split("\n", 1)[1], 1))
    (out / "mistakes.inc").write_text("".join(f'"{what}",\n' for what, *_ in MISTAKES))


if __name__ == "__main__":
    main()

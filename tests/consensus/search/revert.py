#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Copies the headers of consensus/, and puts a switch into the copies for each fix that a test reverts.

    revert.py HEADERS OUT

In the text that replaces a fix, @ is whether `coterie::test::reverted_fix` names that fix. While it names none, the
copies behave as the headers do. A text that is not found exactly once is an error: change it here with the header.
"""

import pathlib
import sys

# The name of the fix; the header; its text; the text with the switch.
FIXES = [
    ("no vote while a promise holds", "raft_elections.hpp",
     "const bool is_bound = ",
     "const bool is_bound = !(@ && m.term == term_) && "),
    ("a lease is as short as its shortest promise", "raft_reads.hpp",
     "lease_ = proven.promise;",
     "lease_ = @ ? own_promise() : proven.promise;"),
    ("a heartbeat commits only compared entries", "raft_reads.hpp",
     "set_commit(std::min(m.commit, shared), out);",
     "set_commit(std::min(m.commit, @ ? last_index() : shared), out);"),
    ("each start has its own session", "replicated_details.hpp",
     "    raft_.start(now, out);",
     "    if (@) random_ = rng(boot_, name_);\n    raft_.start(now, out);"),
    # This is no fix. Raft checks its invariants only without a policy of mutants, and the search wants both.
    ("", "basic_raft.hpp",
     "bool is_mutant = !std::same_as<Mistakes, no_mistakes>;",
     "const bool& is_mutant = coterie::test::is_mutant;"),
]

SWITCH = """#pragma once
#include <string_view>
namespace coterie::test {
extern std::string_view reverted_fix;
extern bool is_mutant;
}
"""


def main() -> None:
    headers, out = map(pathlib.Path, sys.argv[1:])
    texts = {path.name: path.read_text().replace("#pragma once\n", SWITCH) for path in headers.glob("*.hpp")}
    for fix, name, text, switched in FIXES:
        if texts[name].count(text) != 1:
            sys.exit(f"{__file__}: {name} does not have this exactly once:\n{text}")
        texts[name] = texts[name].replace(text, switched.replace("@", f'(coterie::test::reverted_fix == "{fix}")'))
    out.mkdir(parents=True, exist_ok=True)
    for name, text in texts.items():
        (out / name).write_text(text)


if __name__ == "__main__":
    main()

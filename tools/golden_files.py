# SPDX-License-Identifier: BSL-1.0
"""Finds the commits, and the uncommitted changes, that change or remove what a release has stored."""

import collections.abc
import pathlib

from new_files import git

Problems = collections.abc.Iterator[str]

RELEASES = pathlib.Path("tests/data/releases")
GOLDEN_FILES = ("tests/data/*golden*", "tests/data/*.sql")
# The history has these lists of a release's names and flags. They are no stored data.
NOT_GOLDEN = (f":(exclude,glob){RELEASES}/*/names.txt", f":(exclude,glob){RELEASES}/*/flags.txt")

# Each of these commits replaced rows of one golden file. They are parts of releases, so they cannot be amended.
EXCUSED_CHANGES = {
    # The file has the bytes of those rows again.
    ("7c47083d9b7ca4b1288f210babcd106c05bb3cc3", "tests/data/crdt_golden.json"),
    # No release had these two files yet.
    ("81f655fbcb625f238286c124688e1f137cd94675", "tests/data/replicator_golden.txt"),
    ("bc972eeba26aea734289c0ad89648e9fcb35a6aa", "tests/data/replicator_2_golden.txt"),
}


def keeps_json_rows(root: pathlib.Path, command: list[str], path: str) -> bool:
    """Whether a change keeps all lines in their order. A row may gain the comma that a new row after it needs."""
    patch = "".join(git(root, *command, "--text", "--no-color", "--no-ext-diff", "--unified=1000000", "--", path))
    lines = patch.partition("\n@@")[2].splitlines()[1:]
    before = [line[1:].strip(",") for line in lines if line.startswith((" ", "-"))]
    after = (line[1:].strip(",") for line in lines if line.startswith((" ", "+")))
    # Each search goes on in the generator where the last one has ended.
    return all(row in after for row in before)


def rewritten_files(root: pathlib.Path) -> Problems:
    options = ["-z", "--no-renames", "--diff-filter=MDT"]
    paths = ["--", str(RELEASES), *GOLDEN_FILES, *NOT_GOLDEN]
    # None stands for the working tree.
    for commit in [*git(root, "log", "--format=%H", *options, *paths), None]:
        command = ["show", "--format=", commit] if commit else ["diff", "HEAD"]
        # A later revert does not help, so the message names the commit.
        where = f"by the commit {commit}, which must be amended" if commit else "in the working tree"
        for change in git(root, *command, "--numstat", *options, *paths):
            _, deleted, path = change.split("\t", 2)
            # For a binary file, `deleted` is "-".
            if deleted == "0" or (commit, path) in EXCUSED_CHANGES:
                continue
            if not path.endswith("golden.json") or not keeps_json_rows(root, command, path):
                yield f"{path} was changed or removed {where}; what a release wrote is only ever added to"

# SPDX-License-Identifier: BSL-1.0
"""Which files are new, and so are linted: those that the release BASE did not have, under any name."""

import pathlib
import subprocess
import sys

BASE = "ec43dc4"


def git(root: pathlib.Path, *arguments: str) -> list[str]:
    """The fields that a git command prints with -z."""
    ran = subprocess.run(["git", "-C", str(root), *arguments], capture_output=True, text=True)
    if ran.returncode != 0:
        sys.exit(f"git {' '.join(arguments)}: {ran.stderr.strip()}\nThis check needs a full clone.")
    return [field for field in ran.stdout.split("\0") if field]


def follow(old: set[str], changes: list[str]) -> None:
    """Applies the renames and deletions of one `git diff --name-status` to a set of paths."""
    fields = iter(changes)
    gone, moved = set(), set()
    for status in fields:
        path = next(fields)
        gone.add(path)
        if status.startswith("R"):
            target = next(fields)
            if path in old:
                moved.add(target)
    old -= gone
    old |= moved


def new_files(root: pathlib.Path, base: str = BASE) -> list[str]:
    """The new files of the working tree, tracked or not, relative to its root."""
    old = set(git(root, "ls-tree", "-r", "-z", "--name-only", base))
    # Moves are followed commit by commit, since a file that was moved may later change beyond recognition.
    commits = "".join(git(root, "rev-list", "--reverse", "--first-parent", f"{base}..HEAD")).split()
    for step in [*([f"{commit}^", commit] for commit in commits), ["HEAD"]]:
        follow(old, git(root, "diff", "-z", "--name-status", "--find-renames", "-l0", "--diff-filter=RD", *step))
    present = git(root, "ls-files", "-z", "--cached", "--others", "--exclude-standard")
    return sorted(path for path in set(present) - old if (root / path).is_file())

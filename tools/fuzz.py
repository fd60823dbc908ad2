#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Runs a fuzzer for --seconds. COTERIE_TEST_SEED, where it is set, seeds it."""

import argparse
import os
import pathlib
import subprocess
import sys


def main():
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=int, required=True, help="how long the program is run")
    parser.add_argument("--found", type=pathlib.Path, required=True,
                        help="the folder for what the fuzzer finds; what makes it fail is put beside it")
    parser.add_argument("program", type=pathlib.Path)
    parser.add_argument("seeds", type=pathlib.Path, nargs="*", help="folders of inputs to begin with")
    arguments = parser.parse_args()
    if arguments.seconds < 1:
        sys.exit(f"--seconds: {arguments.seconds}; expected at least 1")

    arguments.found.mkdir(parents=True, exist_ok=True)
    # libFuzzer's seed has 32 bits, and with 0 it draws one.
    given = os.environ.get("COTERIE_TEST_SEED")
    seed = (int(given) % 2**32 or 1) if given else 0
    status = subprocess.run([arguments.program, f"-max_total_time={arguments.seconds}",
                             f"-artifact_prefix={arguments.found}.",
                             f"-seed={seed}", "-print_final_stats=1", arguments.found, *arguments.seeds]).returncode
    return 1 if status else 0


if __name__ == "__main__":
    sys.exit(main())

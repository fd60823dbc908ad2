#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Runs the Python tests of one file for CTest, and reports skips as support/skip.hpp does.

Where the variable CI is set, a test that is skipped because something "is not installed" fails.
"""

import os
import pathlib
import sys
import unittest

SKIPPED_STATUS = 77


def main():
    file = pathlib.Path(sys.argv[1])
    sys.path[0] = str(file.parent)
    result = unittest.main(module=file.stem, argv=sys.argv[1:], exit=False).result
    reasons = sorted({reason for _, reason in result.skipped})
    required = [reason for reason in reasons if os.environ.get("CI") and reason.endswith(" is not installed")]
    for reason in required:
        print(f"error: {reason}, which CI requires")
    if required or not result.wasSuccessful() or not result.testsRun:
        return 1
    for reason in reasons:
        print(f"SKIPPED: {reason} ({len(result.skipped)} of {result.testsRun} tests skipped, the others passed)")
    return SKIPPED_STATUS if reasons else 0


if __name__ == "__main__":
    sys.exit(main())

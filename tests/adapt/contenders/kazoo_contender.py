# SPDX-License-Identifier: BSL-1.0
"""Takes locks with kazoo, for zookeeper_locks_test.cpp. Arguments: SERVERS, then pairs of RECIPE and FOLDER.

The recipe is "lock" or "election". A holder creates FOLDER-held, and gives the lock back when that node is removed.
"""

import sys
import threading
import time

from kazoo.client import KazooClient


def contend(client, recipe, folder):
    def hold():
        client.create(folder + "-held", b"yes")
        while client.exists(folder + "-held"):
            time.sleep(0.01)

    if recipe == "election":
        client.Election(folder, "theirs").run(hold)
    else:
        with client.Lock(folder, "theirs"):
            hold()


def main(servers, *pairs):
    client = KazooClient(servers, timeout=60)
    client.start(60)
    for recipe, folder in zip(pairs[::2], pairs[1::2]):
        threading.Thread(target=contend, args=(client, recipe, folder)).start()


if __name__ == "__main__":
    main(*sys.argv[1:])

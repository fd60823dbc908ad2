#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Sends the commands of tests/data/redis_replies.jsonl to a server and compares its replies with the file.

Without --port it starts a redis-server on a free port, and ends it. tests/data/README.md describes the file.
"""

import argparse
import json
import pathlib
import socket
import subprocess
import sys
import time

from ports import reserve_port

FILE = pathlib.Path(__file__).resolve().parents[1] / "tests/data/redis_replies.jsonl"
LAST = b"the last one"


def request(words):
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words)


def connect(port):
    for _ in range(100):
        try:
            return socket.create_connection(("127.0.0.1", port), 10)
        except ConnectionRefusedError:
            time.sleep(0.05)
    sys.exit(f"nobody listens at port {port}")


def ask(connection, data):
    """The replies, and whether the connection was closed after them."""
    closing = b"$%d\r\n%s\r\n" % (len(LAST), LAST)
    connection.sendall(data + request([b"ECHO", LAST]))
    replies = b""
    while not replies.endswith(closing):
        try:
            part = connection.recv(1 << 16)
        except ConnectionResetError:
            part = b""
        if not part:
            return replies, True
        replies += part
    return replies[: -len(closing)], False


def replay(rows, port):
    """The rows with the replies of the server at this port."""
    connection = connect(port)
    for row in rows:
        words = row.get("command")
        data = request([w.encode("latin-1") for w in words]) if words else row["bytes"].encode("latin-1")
        replies, is_closed = ask(connection, data)
        now = {k: v for k, v in row.items() if k not in ("reply", "closes")}
        now["reply"] = replies.decode("latin-1")
        if is_closed:
            now["closes"] = True
            connection = connect(port)
        yield now


def text(rows):
    return "".join(json.dumps(row) + "\n" for row in rows)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--port", type=int, help="compare a server that runs already and has no keys")
    parser.add_argument("--update", action="store_true", help="write the replies of redis-server into the file")
    arguments = parser.parse_args()

    rows = [json.loads(line) for line in FILE.read_text().splitlines()]
    if arguments.port:
        expected = [{k: v for k, v in (row | row.get("ours", {})).items() if k != "ours"} for row in rows]
        for was, now in zip(expected, replay([dict(row) for row in expected], arguments.port)):
            if was != now:
                print(f"{json.dumps(was)}\n  but: {json.dumps(now['reply'])} {'closed' if 'closes' in now else ''}")
        return
    port = reserve_port()
    server = subprocess.Popen(["redis-server", "--port", str(port), "--bind", "127.0.0.1", "--save", "",
                               "--appendonly", "no"], stdout=subprocess.DEVNULL)
    try:
        recorded = text(replay(rows, port))
    finally:
        server.terminate()
        server.wait()
    if arguments.update:
        FILE.write_text(recorded)
    elif recorded != text(rows):
        sys.exit("redis-server replies otherwise; --update writes what it does")


if __name__ == "__main__":
    main()

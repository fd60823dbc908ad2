# SPDX-License-Identifier: BSL-1.0
"""What the keys of a Redis server hold after some commands. The tests take their expected values from it."""

import time


class Model:
    def __init__(self, values=(), deadlines=()):
        self.values = dict(values)  # a string, the sorted members of a set, or None for a key that is gone
        self.deadlines = dict(deadlines)  # in milliseconds since 1970

    def apply(self, command, key, *rest):
        before, rest = self.values.get(key), [str(word) for word in rest]
        if command == "SET" and rest[1:] == ["XX"]:
            self.values[key] = None if before is None else rest[0]
            self.deadlines.pop(key, None)
        elif command == "SET":
            self.values[key] = rest[0]
            self.deadlines.pop(key, None)
            if rest[1:2] == ["PXAT"]:
                self.deadlines[key] = int(rest[2])
            elif rest[1:2] == ["EX"]:
                self.deadlines[key] = int(time.time() + int(rest[2])) * 1000
            elif rest[1:] == ["PX", "1"]:
                self.values[key] = None  # it expires before anybody reads it
            elif rest[1:]:
                raise ValueError(f"the model has no SET with {rest[1:]}")
        elif command == "MSET":
            for one, value in zip([key, *rest[1::2]], rest[::2]):
                self.apply("SET", one, value)
        elif command == "SETNX":
            self.values[key] = rest[0] if before is None else before
        elif command == "INCRBY":
            self.values[key] = str(int(before or 0) + int(rest[0]))
        elif command == "DECRBY":
            self.apply("INCRBY", key, -int(rest[0]))
        elif command == "INCR":
            self.apply("INCRBY", key, 1)
        elif command == "SADD":
            self.values[key] = sorted({*(before or ()), *rest})
        elif command == "SREM":
            self.values[key] = sorted(set(before or ()) - set(rest)) or None
        elif command == "DEL":
            self.values[key] = None
        elif command == "PEXPIREAT":
            self.deadlines[key] = int(rest[0])
        elif command == "PERSIST":
            self.deadlines.pop(key, None)
        else:
            raise ValueError(f"the model has no command {command}")
        if self.values.get(key) is None:
            self.deadlines.pop(key, None)

# SPDX-License-Identifier: BSL-1.0
"""Printers of coterie's types for gdb. Load them with `source coterie_gdb.py`, or from ~/.gdbinit.

They print ids, clocks, and replicated values as a user of the library sees them. `print/r x` prints the members.
Values in containers of the standard library need libstdc++ and its own printers, which gdb finds by itself.
"""

import datetime
import re

import gdb
import gdb.printing

# --- containers of the standard library --------------------------------------------------------------


def items(vector):
    """The elements of a std::vector."""
    at, end = vector["_M_impl"]["_M_start"], vector["_M_impl"]["_M_finish"]
    while at != end:
        yield at.dereference()
        at += 1


def optional(value):
    """The value of a std::optional, or None."""
    payload = value["_M_payload"]
    return payload["_M_payload"]["_M_value"] if payload["_M_engaged"] else None


def tuple_items(value):
    """The elements of a std::tuple."""
    found = {}

    def walk(part):
        match = re.search(r"_Tuple_impl<(\d+)", str(part.type.strip_typedefs()))
        for base in part.type.strip_typedefs().fields():
            if not base.is_base_class:
                continue
            inner = part[base]
            if "_Head_base<" in base.name:
                found[int(match[1])] = inner["_M_head_impl"] if inner.type.fields() else inner
            else:
                walk(inner)
    walk(value)
    return [found[i] for i in sorted(found)]


def number(value):
    """An unsigned number: a plain one, or one that threads share."""
    value = value if value.type.strip_typedefs().code != gdb.TYPE_CODE_STRUCT else value["_M_i"]
    return int(value)


def text(value):
    return value.format_string()


# --- the library's own containers ---------------------------------------------------------------------


def array(value):
    """The elements of a small_vector, or of a std::vector."""
    if str(value.type.strip_typedefs().unqualified()).startswith("std::"):
        return items(value)
    return (value["data_"][i] for i in range(int(value["size_"])))


def unshared(value):
    """The value of a copy_on_write, or any other value itself."""
    is_shared = re.match(r"[\w:]+::copy_on_write<", str(value.type.strip_typedefs().unqualified()))
    return value["node_"]["value"] if is_shared else value


def own_or_shared(value):
    return unshared(value["shared_"]) if value["shared_"]["node_"] else value["own_"]


def store(value):
    """The store of a value over dots: its own, or the one that it shares with a map."""
    return own_or_shared(value["state_"])


def rows(table):
    """The rows of a sorted_rows or a summed_rows, or of an array in its place."""
    if not any(field.name in ("first_", "sum_") for field in table.type.strip_typedefs().fields()):
        yield from array(table)
        return
    yield from array(table["first_"])
    if table["more_"]["node_"]:
        for chunk in array(unshared(table["more_"])["chunks"]):
            yield from array(chunk)


def g_set(value):
    """The elements of a g_set. The recent ones of a set that shares its elements come last."""
    yield from rows(value["elements_"]["base_"])
    yield from rows(value["elements_"]["recent_"])


def counters(table):
    """The replicas of a counter_table, each with its counter."""
    return zip(array(table["replicas_"]), array(table["counters_"]))


def total(table):
    return sum(int(counter) for _, counter in counters(table))


def dot_block(block):
    """The values of a dot_block. One that has a place for each of its 512 slots may have holes."""
    words = block["alive_"]["words_"]["_M_elems"]
    is_packed = int(block["values_"]["size_"]) < 512
    return (value for slot, value in enumerate(array(block["values_"]))
            if is_packed or int(words[slot // 64]) >> slot % 64 & 1)


def dot_table(table):
    """The different values of a dot_table."""
    columns = table["columns_"]
    seen = set()
    for ordinal in array(columns["order_"]):
        for value in dot_block(columns["blocks_"]["data_"][int(ordinal)]["dots"]):
            if table["duplicates_"]["n_"]:
                if text(value) in seen:
                    continue
                seen.add(text(value))
            yield value


def keyed(stores):
    """The keys of a keyed_stores, each with its store."""
    for row in rows(stores["entries_"]):
        yield row["at_"]["first"], unshared(row["at_"]["second"])


def rw_elements(stores):
    """The elements of an rw_set: all marks that each has are adds."""
    return (key for key, marks in keyed(stores) if all(mark["held_value"] for mark in rows(marks["entries_"])))


# --- how each type is printed --------------------------------------------------------------------------


class Text:
    """A value that is one text."""

    def __init__(self, value):
        self.text = value

    def to_string(self):
        return self.text


class Set:
    """A title, and elements."""

    def __init__(self, name, elements):
        self.elements = list(elements)
        self.name = name

    def to_string(self):
        return f"{self.name} of {len(self.elements)}"

    def children(self):
        return ((f"[{i}]", element) for i, element in enumerate(self.elements))

    def display_hint(self):
        return "array"


class Map(Set):
    """A title, and keys with values."""

    def children(self):
        for i, (key, value) in enumerate(self.elements):
            yield f"[{i}].key", key
            yield f"[{i}].value", value

    def display_hint(self):
        return "map"


class Members:
    """A title, and named values."""

    def __init__(self, name, **members):
        self.name = name
        self.members = members

    def to_string(self):
        return self.name

    def children(self):
        return iter(self.members.items())


def utc(milliseconds):
    try:
        time = datetime.datetime(1970, 1, 1) + datetime.timedelta(milliseconds=milliseconds)
    except OverflowError:
        return f"{milliseconds} ms since 1970"
    return f"{time.isoformat(' ', 'milliseconds')} UTC"


def ulid(value):
    bits = int(value["bits_"]["high"]) << 64 | int(value["bits_"]["low"])
    letters = "0123456789ABCDEFGHJKMNPQRSTVWXYZ"
    name = "".join(letters[bits >> 5 * i & 31] for i in reversed(range(26)))
    return Text(f"{name} ({utc(bits >> 80)})")


def uuid(value):
    high, low = int(value["bits_"]["high"]), int(value["bits_"]["low"])
    digits = f"{high:016x}{low:016x}"
    name = "-".join((digits[:8], digits[8:12], digits[12:16], digits[16:20], digits[20:]))
    version = high >> 12 & 15 if low >> 62 == 2 else 0
    since_1582 = {1: (high & 0xFFF) << 48 | (high >> 16 & 0xFFFF) << 32 | high >> 32,
                  6: high >> 16 << 12 | high & 0xFFF}
    if version == 7:
        return Text(f"{name} ({utc(high >> 16)})")
    if version in since_1582:
        return Text(f"{name} ({utc(since_1582[version] // 10000 - 12219292800000)})")
    return Text(name)


# For each layout of layouts.hpp: the bits below the time, its bits, milliseconds in a unit, and the epoch.
LAYOUTS = {
    "twitter": (22, 41, 1, 1288834974657),
    "discord": (22, 42, 1, 1420070400000),
    "instagram": (23, 41, 1, 1314220021721),
    "sonyflake_v1": (24, 39, 10, 1409529600000),
    "sonyflake_v2": (24, 39, 10, 1735689600000),
    "mastodon": (16, 48, 1, 0),
    "js_safe53_since": (15, 38, 10, 0),
}


def snowflake(value):
    bits = int(value["value_"])
    layout = re.search(r"(\w+)(?:<(-?\d+)\w*>)?$", str(value.type.strip_typedefs().template_argument(0)))
    if layout is None or layout[1] not in LAYOUTS:
        return Text(str(bits))
    shift, size, unit, epoch = LAYOUTS[layout[1]]
    time = (bits >> shift) % (1 << size) * unit + epoch + int(layout[2] or 0)
    return Text(f"{bits} ({utc(time)})")


def hybrid(word):
    return Text(f"{word >> 16},{word & 0xFFFF} ({utc(word >> 16)})")


def causal_context(value):
    pinnable = value["parts_"]
    parts = unshared(pinnable["heap"]) if pinnable["heap"]["node_"] else pinnable["own"]
    cloud = parts["cloud"]["ranges_"]
    chunks = array(unshared(cloud["heap"])["chunks"]) if cloud["heap"]["node_"] else [cloud["own"]]
    runs = {}
    for replica, counter in counters(parts["seen"]["seen_"]):
        runs.setdefault(text(replica), []).append((1, int(counter)))
    for run in (run for chunk in chunks for run in items(chunk)):
        runs.setdefault(text(run["replica"]), []).append((int(run["first"]), int(run["last"])))
    return Text("{%s}" % ", ".join(
        f"{replica}: {' '.join(str(first) if first == last else f'{first}-{last}' for first, last in all_runs)}"
        for replica, all_runs in runs.items()))


def lww_register(value):
    last = optional(value["last_"])
    if last is None:
        return Text("lww_register without a value")
    parts = tuple_items(last)
    return Members("lww_register", value=parts[2], timestamp=parts[0], replica=parts[1])


def extreme_register(value):
    best = optional(value["best_"])
    return Text("no value" if best is None else text(best))


def two_phase_set(value):
    removed = {text(element) for element in g_set(value["removed_"])}
    return Set("two_phase_set", (
        element for element in g_set(value["added_"]) if text(element) not in removed))


def lww_map(value):
    return Map("lww_map", ((row["key"], optional(row["value"])) for row in rows(value["rows_"])
                           if optional(row["value"]) is not None))


def bounded_counter(value):
    put_in = sum(int(count) for move, count in counters(value["moved_"]) if text(move["from"]) == text(move["to"]))
    return Text(str(max(0, put_in - total(value["taken_"]))))


def is_marked(value):
    return any(True for _ in rows(store(value)["entries_"]))


def joined(g_counters):
    """The value of the join of some g_counters."""
    largest = {}
    for g_counter in g_counters:
        for replica, count in counters(g_counter["counts_"]):
            largest[str(replica)] = max(largest.get(str(replica), 0), int(count))
    return sum(largest.values())


def dot_values(value):
    """What an or_map keeps of a value: the shares or amounts of a counter, or one value for each event."""
    entries = list(rows(value["entries_"]))
    kind = str(value.type.strip_typedefs().template_argument(0).strip_typedefs())
    if "::count_share<" in kind:
        shares = [entry["held_value"]["counts"]["_M_elems"] for entry in entries]
        has_down = bool(shares) and shares[0].type.strip_typedefs().range()[1] == 1
        counted = sum(int(share[0]) - (int(share[1]) if has_down else 0) for share in shares)
        carried = [unshared(entry["held_value"]["carried"]) for entry in entries
                   if entry["held_value"]["carried"]["node_"]]
        if has_down:
            return Text(str(counted + joined(c["up_"] for c in carried) - joined(c["down_"] for c in carried)))
        return Text(str(counted + joined(carried)))
    if "::summed_rows<" in str(value["entries_"].type.strip_typedefs()):
        return Text(str(sum(int(entry["held_value"]) for entry in entries)))
    if kind.endswith("::nothing"):
        return Text(f"marked by {len(entries)}")
    if len(entries) == 1:
        return Text(text(entries[0]["held_value"]))
    return Set("values", (entry["held_value"] for entry in entries))


def keyed_stores(value):
    if "::dot_values<bool," in str(value.type.strip_typedefs().template_argument(1).strip_typedefs()):
        return Set("set", rw_elements(value))
    return Map("map", keyed(value))


PRINTERS = {
    "id::ulid": ulid,
    "id::uuid": uuid,
    "id::snowflake": snowflake,

    "causality::replica_id": lambda v: Text(f"{int(v['id'])}.{int(v['incarnation'])}"),
    "causality::dot": lambda v: Text(f"{text(v['replica'])}:{int(v['counter'])}"),
    "causality::lamport_timestamp": lambda v: Text(f"{int(v['time'])} at {text(v['replica'])}"),
    "causality::lamport_clock": lambda v: Text(str(number(v["time_"]))),
    "causality::detail::basic_atomic_lamport_clock": lambda v: Text(str(number(v["time_"]))),
    "causality::hybrid_timestamp": lambda v: hybrid(int(v["word_"])),
    "causality::hybrid_logical_clock": lambda v: hybrid(number(v["last_"])),
    "causality::atomic_hybrid_logical_clock": lambda v: hybrid(number(v["last_"])),
    "causality::version_vector": lambda v: Map("version_vector", counters(v["seen_"])),
    "causality::vector_clock": lambda v: Map("vector_clock", counters(v["events_"]["seen_"])),
    "causality::causal_context": causal_context,

    "crdt::g_set": lambda v: Set("g_set", g_set(v)),
    "crdt::two_phase_set": two_phase_set,
    "crdt::or_set": lambda v: Set("or_set", dot_table(store(v))),
    "crdt::rw_set": lambda v: Set("rw_set", rw_elements(store(v))),
    "crdt::lww_map": lww_map,
    "crdt::or_map": lambda v: Map("or_map", keyed(store(v))),
    "crdt::g_counter": lambda v: Text(str(total(v["counts_"]))),
    "crdt::pn_counter": lambda v: Text(str(total(v["up_"]["counts_"]) - total(v["down_"]["counts_"]))),
    "crdt::or_counter": lambda v: dot_values(store(v)),
    "crdt::bounded_counter": bounded_counter,
    "crdt::lww_register": lww_register,
    "crdt::mv_register": lambda v: Set(
        "mv_register", (entry["held_value"] for entry in rows(store(v)["entries_"]))),
    "crdt::max_register": extreme_register,
    "crdt::min_register": extreme_register,
    "crdt::ew_flag": lambda v: Text("enabled" if is_marked(v) else "disabled"),
    "crdt::dw_flag": lambda v: Text("disabled" if is_marked(v) else "enabled"),

    # The values of an or_map are kept as these.
    "crdt::detail::dot_table": lambda v: Set("set", dot_table(v)),
    "crdt::detail::dot_values": dot_values,
    "crdt::detail::keyed_stores": keyed_stores,
}


class CoteriePrinters(gdb.printing.PrettyPrinter):
    """Finds the printer of a type by its name, without the version's namespace and the template's arguments."""

    def __init__(self):
        super().__init__("coterie", [gdb.printing.SubPrettyPrinter(name) for name in PRINTERS])
        self.by_name = {printer.name: printer for printer in self.subprinters}

    def __call__(self, value):
        name = re.match(r"coterie::(?:v\d\w*::)?([\w:]+)", str(value.type.strip_typedefs().unqualified()))
        printer = self.by_name.get(name[1]) if name else None
        return PRINTERS[printer.name](value) if printer and printer.enabled else None


gdb.printing.register_pretty_printer(gdb.current_objfile(), CoteriePrinters(), replace=True)

# SPDX-License-Identifier: BSL-1.0
"""The example id reads ids and options as people paste and type them."""

import itertools
import json
import re
import subprocess
import unittest

from saved_text import MIB, PROGRAMS, ToolTest, saved_forms

ULID, UUID, SNOWFLAKE = IDS = ["01ARZ3NDEKTSV4RRFFQ69G5FAV", "017f22e2-79b0-7cc3-98c4-dc0c0c07398f",
                               "1541815603606036480"]


class IdInput(ToolTest):
    program = "id"

    def explained(self, *words, stdin=b""):
        printed = self.run_tool("explain", "--json", *words, stdin=stdin)
        return [json.loads(line)["text"] for line in printed.splitlines()]

    def worker(self, *words):
        return int(self.run_tool("mint", "snowflake", "--layout", "twitter", "--no-mark", *words)) >> 12 & 31

    def test_each_saved_form(self):
        for form, data in saved_forms("\n".join(IDS) + "\n").items():
            with self.subTest(form):
                self.assertEqual(self.explained(stdin=data), IDS)

    def test_quotes_and_blanks(self):
        for form in ('"%s"', "'%s'", "`%s`", "“%s”", '"%s",', "%s;", "%s,,", '="%s"', "'%s", '"""%s"""', "('%s'),",
                     "\xa0%s\xa0", "\u200b%s\u202f", "\ufeff%s\r", "\t%s "):
            with self.subTest(form):
                self.assertEqual(self.explained(*(form % one for one in IDS)), IDS)
                self.assertEqual(self.explained(stdin="\n".join(form % one for one in IDS).encode()), IDS)

    def test_lists(self):
        for text in (json.dumps(IDS), json.dumps(IDS, indent=2), repr(IDS), ",".join(IDS), "\t".join(IDS)):
            with self.subTest(text):
                self.assertEqual(self.explained(text), IDS)
                self.assertEqual(self.explained(stdin=text.encode()), IDS)

    def test_tables_with_a_header(self):
        for header, row in (("id", "%s"), ('"UUID"', '"%s"'), ("name,order_id,count", '"Doe, Ann",%s,3'),
                            ("price;User ID", "1,5;%s"), ("eventId\tnote", "%s\t")):
            with self.subTest(header):
                self.assertEqual(self.explained(stdin="\n".join([header, *(row % one for one in IDS)]).encode()), IDS)
        joined = "sep=;\n" + "".join(f"name;id\nAnn;{one}\n" for one in IDS)
        self.assertEqual(self.explained(stdin=joined.encode()), IDS)
        self.assert_refused("INVALID", "explain", stdin=f"INVALID\n{ULID}\n".encode())

    def test_a_title_above_the_header_is_skipped_with_a_warning(self):
        titles = ("Orders", "Table 1", "Order IDs", "List of user ids,,", "orders;;", '"Orders, January 2026"', "注文一覧",
                  "Übersicht\nExported,2026-01-31T10:00:00.000Z", "Orders\n31.01.2026", "Rows;1000", "Orders\n======")
        tables = (("id", "%s"), ("User ID", "%s"), ("n,order_id,note", "7,%s,a"), (",0", "7,%s"))
        for title, (header, row) in itertools.product(titles, tables):
            for above in (f"{title}\n", f"\n,,\n{title}\n\n,,\n"):
                with self.subTest(above + header):
                    table = above + "\n".join([header, *(row % one for one in IDS)])
                    done = subprocess.run([PROGRAMS / "id", "explain", "--json"], input=table, capture_output=True,
                                          encoding="utf-8", timeout=60, check=True)
                    self.assertEqual([json.loads(line)["text"] for line in done.stdout.splitlines()], IDS)
                    self.assertEqual(re.findall("^id: (.*): skipped as a title$", done.stderr, re.MULTILINE),
                                     title.splitlines())

    def test_no_id_passes_for_a_title(self):
        mistyped = (ULID[:-1], ULID[:10], ULID[:-1] + "U", f"{ULID[:10]} {ULID[10:]}", f"see {UUID[:-1]}", UUID[:13],
                    UUID.replace("-", " "), SNOWFLAKE + "x", "1.541.815.603", "1,54182E+18", "VaStGXRbZxjdHiBumyTe")
        for bad, above in itertools.product(mistyped, ("", "Orders\n")):
            with self.subTest(above + bad):
                printed = self.run_tool("explain", stdin=f"{above}{bad}\nn,id\n7,{ULID}\n".encode(), status=2)
                self.assertNotIn("title", printed)
        for good in (*IDS, "12", "VaStGXRbZxjdHiBumyTeq"):
            self.assertEqual(self.explained(stdin=f"{good}\nn,id\n7,{ULID}\n".encode()), [good, ULID])

    def test_text_is_a_title_only_above_the_first_header(self):
        for text in (f"Orders\n{ULID}\n", "Orders", f"id\nOrders\nid\n{ULID}\n", f"User ID\nOrders\n{ULID}\n",
                     f"{ULID}\nOrders\nn,id\n7,{ULID}\n"):
            with self.subTest(text):
                self.assert_refused("id: Orders   not a", "explain", stdin=text.encode())

    def test_limits(self):
        self.assert_help_states(["100000 lines", "1000000 lines", "128 MiB", "512 MiB"], "explain")
        for limit, start, repeated, beyond in (
                ("128 MiB", b"", b"\0", 129 * MIB),
                ("100000 lines", b"", b"y\n", MIB),
                ("100000 lines", b"", b"\n", MIB),
                ("1000000 lines", b'note,id\n"open\n', b"y\n", 3 * MIB),
                ("512 MiB", b"", "y\n".encode("utf-16-le"), 513 * MIB)):
            with self.subTest(start + repeated):
                self.assert_stream_refused(limit, "explain", start=start, repeated=repeated, beyond=beyond)

    def test_a_stream_of_ids_has_no_limit_on_its_lines(self):
        gap = "\n" * 1_100_000
        self.assertEqual(self.explained(stdin=f"{ULID}{gap}{UUID}".encode()), [ULID, UUID])
        self.assertEqual(self.explained(stdin=("n,id\n" + "7,\n" * 110_000 + f"7,{ULID}").encode()), [ULID])

    def test_no_other_column_passes_for_an_id(self):
        for header, good, bad in (("n,id", "1,%s", "2"), ("n,id,count", "1,%s,3", f"{UUID},3"),
                                  ("price,id", "1,%s", f"1,5,{UUID}")):
            with self.subTest(bad):
                table = "\n".join([header, bad, good % ULID]).encode()
                printed = self.run_tool("explain", "--json", stdin=table, status=2)
                refused, explained = map(json.loads, printed.splitlines())
                self.assertEqual((refused["text"], refused["error"]["kind"]), (bad, "row of the table"))
                self.assertEqual(explained["text"], ULID)
        self.assertEqual(self.explained(stdin=f"n,id,note\n1,{ULID}\n".encode()), [ULID])

    def test_no_bad_line_passes_for_a_header(self):
        for bad in ("not-an-id", "some-uuid", "invalid_id", "No ID"):
            self.assert_refused(f"id: {bad} ", "explain", stdin=f"{bad}\n{ULID}\n".encode())
        self.assert_refused("id: order_id ", "explain", stdin=f"{ULID}\norder_id\n{ULID}\n".encode())
        self.assertIn("id: order_id: skipped as a header", self.run_tool("explain", stdin=f"order_id\n{ULID}".encode()))

    def test_output_of_other_programs(self):
        for head, row, foot in ((" id\n----\n", " %s", "(3 rows)"), (" n | id\n---+---\n", " 1 | %s", "(3 rows)"),
                                ("+--+\n| id |\n+--+\n", "| %s |", "+--+\n3 rows in set (0.00 sec)"),
                                ("", 'ObjectId("%s")', ""), ("[", "UUID('%s'),", "]"),
                                ("", '{"n": 3, "user_id": "%s"}', "")):
            with self.subTest(row):
                text = head + "".join(row % one + "\n" for one in IDS) + foot
                self.assertEqual(self.explained(stdin=text.encode()), IDS)
        self.assertEqual(self.explained(stdin=b'{"id": %s}' % SNOWFLAKE.encode()), [SNOWFLAKE])
        for line in ('{"n": 3}', '{"id": null}', '{"id": {"n": 3}}'):
            self.assert_refused("not a", "explain", stdin=line.encode())

    def warnings(self, text):
        return subprocess.run([PROGRAMS / "id", "explain"], input=text, capture_output=True, encoding="utf-8",
                              timeout=60, check=True).stderr

    def test_the_labels_and_the_index_of_pandas_are_no_ids(self):
        for header, row in ((",0", "{},{}"), ("\t0", "{}\t{}"), ('"";"0"', '"{}";"{}"'), ("Unnamed: 0,0", "{},{}"),
                            (",,0", "2026-01-31,{},{}"), (",0,id", "{},7,{}"), ("|  | 0 |\n|--:|:--|", "| {} | {} |")):
            with self.subTest(header):
                table = "\n".join([header, *(row.format(*pair) for pair in enumerate(IDS))])
                self.assertEqual(self.explained(stdin=table.encode()), IDS)
                self.assertEqual(self.warnings(table), "")

    def test_a_number_that_may_be_a_label_or_an_index_is_explained_with_a_warning(self):
        for table in (f"0\n{ULID}\n", f"0,1\n{ULID},{UUID}\n", f"4,{ULID}\n7,{UUID}\n"):
            with self.subTest(table):
                self.assertEqual(self.warnings(table).count("may be a header or an index"), 1)
        counted = f",0\n{ULID},5\n{UUID},3\n"
        self.assertIn("may be a header or an index", self.warnings(counted))
        self.assertEqual(self.run_tool("explain", stdin=counted.encode()).count("2016-07-30"), 1)
        self.assertIn("no column is named like id", self.warnings(f",0,1\n0,{ULID},{UUID}\n"))
        self.assertEqual(self.warnings(f"12,13\n{SNOWFLAKE},{ULID}\n0\n"), "")

    def test_quoted_cells(self):
        for cell in ('"two\nlines, 7"', '"a ""b"", c"', '5" disk', '="1,5"', 'f("a,b")', "#general", "a # b"):
            with self.subTest(cell):
                table = "note,id\n" + "".join(f"{cell},{one}\n" for one in IDS)
                self.assertEqual(self.explained(stdin=table.encode()), IDS)
        self.assertEqual(self.explained(stdin=f'note,id\n"open,{ULID}\nb,{UUID}\n'.encode()), [ULID, UUID])

    def test_json_objects(self):
        records = [{"note": '"}, 7', "id": one, "user": {"id": 7}, "amount": 5} for one in (ULID, UUID, int(SNOWFLAKE))]
        for text in (json.dumps(records), json.dumps(records, indent=2),
                     json.dumps(records[:1]) + json.dumps(records[1:]),
                     "\n".join(json.dumps(record, indent=2) for record in records)):
            with self.subTest(text):
                self.assertEqual(self.explained(stdin=text.encode()), IDS)
        self.assertEqual(self.explained(stdin=f"[{{{UUID}}}]".encode()), ["{%s}" % UUID])
        good = json.dumps({"id": ULID})
        for said, text in (("named like id", f'[{good}, {{"n": 3}}]'), ("no closing ]", f"[{good},"),
                           ("expected an object", f"[{good}, 5]"), ("invalid JSON", f'{{"id": 5\n{good}')):
            with self.subTest(text):
                printed = self.run_tool("explain", stdin=text.encode(), status=2)
                self.assertIn(said, printed)
                self.assertIn("2016-07-30", printed)

    def test_a_json_object_is_answered_before_the_input_ends(self):
        with subprocess.Popen([PROGRAMS / "id", "explain"], stdin=subprocess.PIPE, stderr=subprocess.PIPE) as tool:
            for text in (b'{"id": "hello"}\n', b'[\n{\n"id": "hello"\n},\n'):
                tool.stdin.write(text)
                tool.stdin.flush()
                self.assertIn(b"id: hello", tool.stderr.readline())
                self.assertIn(b"^", tool.stderr.readline())

    def test_a_number_that_a_spreadsheet_has_formatted_is_refused_whole(self):
        for text in ("1,541,815,603,606,036,480", '"1,541,815"', "1,54182E+18", "1.54182E+18", "1\xa0541\xa0815"):
            with self.subTest(text):
                self.assertTrue(self.run_tool("explain", stdin=text.encode(), status=2).startswith("id: 1"))

    def test_a_line_is_answered_before_the_input_ends(self):
        with subprocess.Popen([PROGRAMS / "id", "explain"], stdin=subprocess.PIPE, stderr=subprocess.PIPE) as tool:
            tool.stdin.write(b"hello\n")
            tool.stdin.flush()
            self.assertIn(b"id: hello", tool.stderr.readline())

    def test_refused_text_stays_text(self):
        self.assert_refused("id: 日本" + r"\x1B[2J", "explain", "日本\x1b[2J")
        self.assert_refused("id: " + "日" * 21 + "...", "explain", "日" * 30)
        self.assert_refused(r"--mark \x1B[2J: no such", "mint", "snowflake", "--layout=discord", "--worker=1",
                            "--mark=\x1b[2J")

    def test_a_typeid_without_a_prefix(self):
        said = json.loads(self.run_tool("explain", "--json", "-k", "typeid", ULID.lower()))["candidates"]
        self.assertEqual([(one["kind"], one["id"]) for one in said], [("TypeID", ULID.lower())])
        self.assertIn("01563e3a-b5d3-d676-4c61-efb99302bd5b", said[0]["notes"][0])
        self.assertNotIn("TypeID", self.run_tool("explain", ULID.lower()))
        self.assert_refused("not a TypeID", "explain", "-k", "typeid", "_" + ULID.lower())

    def test_a_day_needs_a_year_of_four_digits(self):
        for day in ("25-12-26", "26-12-2025", "20261-01-01", "2026-257-01", "2026-01-257", "-026-01-01", "2026-+1-01"):
            with self.subTest(day):
                self.assert_refused("expected a day", "explain", "--now=" + day, ULID)
        self.assertIn('"is_future":true', self.run_tool("explain", "--json", "--now", "2016-7-9", ULID))

    def test_numbers_are_decimal(self):
        for number in ("010", "0010", "+010", "0xa", "0x0A"):
            with self.subTest(number):
                self.assertEqual(self.worker("--worker", number), 10)
        self.assertEqual(self.worker("--worker", "08"), 8)
        self.assertEqual(self.worker("--worker", "00"), 0)
        self.assertEqual(self.worker("--field", "worker=010"), 10)
        for count in ("010", " 010", "+010"):
            self.assertEqual(len(self.run_tool("mint", "ulid", "-n", count).split()), 10)
        for count in ("1e1", "1,0", "1.000", "1_0", "0b10", "0o10"):
            self.assert_refused(count, "mint", "ulid", "-n", count)
        self.assert_refused("write 1000 or 1.000", "mint", "ulid", "-n", "1,000")

    def test_contradictions_are_refused(self):
        for reason, line in (("given more than once", "--worker 1 --worker 2"),
                             ("worker is 1 already", "--worker 1 --field worker=2"),
                             ("worker is 0 already", "--worker 0 --field worker=2"),
                             ("datacenter is 1 already", "--field datacenter=1 --field datacenter=2")):
            with self.subTest(line):
                self.assert_refused(reason, "mint", "snowflake", "--layout", "twitter", *line.split())
        self.assertEqual(self.worker("--worker", "3", "--field", "worker=3"), 3)
        self.assert_refused("cannot be combined with", "explain", "--json", "--draw", ULID)
        self.assert_refused("--increment random", "mint", "uuid-v7", "--method", "counter", "--increment", "random")


if __name__ == "__main__":
    unittest.main()

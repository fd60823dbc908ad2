# SPDX-License-Identifier: BSL-1.0
"""The quorum tool reads files and options as people save and type them, or refuses them and names the cause."""

import json
import pathlib
import shlex
import subprocess
import tempfile
import unittest
import xml.dom.minidom

import nodes
from saved_text import MIB, ToolTest

QUORUM = nodes.PROGRAMS.parents[1] / "examples/bin/quorum"
SMALL = [0.8, 1.2, 2.5]
LARGE = [1100.5, 1250.5, 1300.5]
ESCAPE = "\x1b[2J"


class QuorumTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def quorum(self, line, status=0, stdin=""):
        done = subprocess.run([QUORUM, *shlex.split(line)], cwd=self.folder, input=stdin, capture_output=True,
                              encoding="utf-8", timeout=60)
        self.assertEqual(done.returncode, status, done.stdout[:200] + done.stderr)
        self.assertNotIn("\x1b", done.stdout + done.stderr)
        return done

    def staleness(self, content, options="", status=0):
        (self.folder / "d.csv").write_bytes(content if isinstance(content, bytes) else content.encode())
        return self.quorum(f"staleness --trials 100 --delays d.csv {options}", status)

    def assert_reads(self, delays, *cases):
        """Each case is the content of a file, or that and options. It must simulate as a plain list does."""
        plain = json.loads(self.staleness("".join(f"{d}\n" for d in delays), "--json").stdout)
        self.assertEqual(plain["measured"], {"count": len(delays), "min_ms": min(delays), "max_ms": max(delays)})
        for case in cases:
            content, options = case if isinstance(case, tuple) else (case, "")
            with self.subTest(content=content, options=options):
                self.assertEqual(json.loads(self.staleness(content, options + " --json").stdout), plain)

    def assert_refuses(self, said, *cases):
        for case in cases:
            content, options = case if isinstance(case, tuple) else (case, "")
            with self.subTest(content=content, options=options):
                done = self.staleness(content, options, 2)
                self.assertIn(said, done.stderr)
                self.assertEqual(done.stdout, "")


class Delays(QuorumTest):
    def test_lists(self):
        self.assert_reads(SMALL, "0.8 1.2 2.5", "0.8,1.2,2.5\n", "0.8; 1.2; 2.5", "0.8,\n1.2,\n2.5\n", "0.8 1.2\n2.5",
                          "# one way\n0.8, 1.2, 2.5\n", "0.8 ms, 1.2 ms, 2.5 ms", "0,8;1,2;2,5", "+.8\n12e-1\n02.50",
                          "latency_ms\n0.8, 1.2, 2.5\n", ("0,8 1,2 2,5", "--decimal comma"))
        self.assert_reads([100, 200, 300], "100 200 300", "100,200,300\n")
        self.assert_reads([1, 2, 3, 4, 5], "1 2 3\n4, 5\n", ("1 2\n3 4\n5\n", "--column all"))

    def test_round_trips_are_halved(self):
        names = ("rtt_ms", "RTT (ms)", "# rtt", "avgRTT", "rtt\nms", "ping", "Round trip time", "roundTripTime")
        self.assert_reads(SMALL, *(f"{name}\n1.6\n2.4\n5\n" for name in names),
                          '[{"rtt_us": 1600}, {"rtt_us": 2400}, {"rtt_us": 5000}]',
                          ("rtt_ms,delay_ms\n1.6,9\n2.4,9\n5,9\n", "--column rtt_ms"))
        self.assertIn("round trips halved", self.staleness("rtt_ms\n10\n").stdout.splitlines()[0])

    def test_one_way_delays_are_not_halved(self):
        names = ("half_rtt_ms", "one-way ping (ms)", "RTT/2 (ms)", "Ping test\ndelay_ms", "shipping_delay_ms")
        self.assert_reads(SMALL, *((f"{name}\n0.8\n1.2\n2.5\n", "--unit ms") for name in names),
                          ("rtt_ms,delay_ms\n9,0.8\n9,1.2\n9,2.5\n", "--column delay_ms"))

    def test_encodings(self):
        text = "latency (µs)\r\n800\r\n1200\r\n2500\r\n"
        self.assert_reads(SMALL, *(text.encode(e) for e in ("utf-8-sig", "utf-16", "utf-16-be", "cp1252")))

    def test_titles_comments_and_empty_rows(self):
        self.assert_reads(SMALL, "Run 3 of 5\n2024-03-01\n\nlatency\n-------\n0.8\n\n1.2 # slow\n# again\n2.5\n\n",
                          "# measured for 60 s in us-east\n0.8\n1.2\n2.5\n",
                          "Report,\n,\nid,latency\n1,0.8\n,\n2,1.2\n3,2.5\n",
                          "Samples;3\nid;latency\n1;0.8\n2;1.2\n3;2.5\n",
                          "id,delay\n1,0.8\nid,delay\n2,1.2\n3,2.5\n", "#,delay\n1,0.8\n2,1.2\n3,2.5\n",
                          "# seq latency_us\n1 800\n2 1200\n3 2500\n", "id,delay\n#1,0.8\n#2,1.2\n#3,2.5\n")

    def test_separators_and_quotes(self):
        rows = [("host", "Latency (ms)"), ("a", "0.8"), ("b", "1.2"), ("c", "2.5")]
        self.assert_reads(SMALL, *("\n".join(map(s.join, rows)) for s in (",", ", ", ";", "\t", "|", " ")),
                          "sep=;\nid;delay\n1;0,8\n2;1,2\n3;2,5\n", '"0.8"\n"1.2"\n"2.5"\n', '"0,8"\n"1,2"\n"2,5"\n',
                          'note,delay\n"a, ""b""\n7",0.8\n5" disk,1.2\n,"2.5"\n',
                          "2024-03-01 10:00:00,0.8\n2024-03-01 10:00:01,1.2\n2024-03-01 10:00:02,2.5\n")

    def test_units(self):
        self.assert_reads(SMALL, "0.8 ms\n1200us\n0.0025\u00a0s\n", "latencyNs\n8e5\n12e5\n25e5\n",
                          "Delay in seconds\n.0008\n.0012\n.0025\n", "# delay [us]\n800\n1200\n2500\n",
                          "value,unit\n0.8,ms\n1200,us\n2.5,ms\n", ("1 800 us\n2 1.2 ms\n3 2.5 ms\n", "--column 2"),
                          "delay_ms,region\n0.8,us\n1.2,us\n2.5,us\n", ("800 1200 2500", "--unit us"),
                          ("800\n1.2 ms\n2500\n", "--unit us"), "latencyus\n800\n1200\n2500\n",
                          "id,delay\n-,[us]\n1,800\n2,1200\n3,2500\n", "delays\n0.8\n1.2\n2.5\n")
        self.assert_refuses("--unit ns, us", "800 us\n1.2\n", "latency_us_east\n800\n", "latency (ticks)\n800\n",
                            "latency_min\n800\n", "# all values in microseconds\n800\n900\n",
                            "Times in us, one way\nid,latency\n1,800\n", "0.8,us\n1.2,us\n")
        self.assert_refuses("contradicts --unit s", ("latency_ms\n0.8\n", "--unit s"), ("0.8 ms\n", "--unit s"))

    def test_a_header_that_is_not_understood_may_name_a_unit(self):
        for header in ("Задержка, мкс", "遅延 マイクロ秒", "мкс latency", "latence en microsecondes", "latency_100ns",
                       "latency_mks_avg", "time_total", "Задержка в мкс\nlatency"):
            self.assert_refuses("--unit ns, us", f"{header}\n800\n1200\n", f"{header}\n800; 1200; 2500\n")
            self.assert_reads(SMALL, (f"{header}\n800\n1200\n2500\n", "--unit us"), f"{header}\n.8ms\n1.2ms\n2.5ms\n")
        self.assert_refuses("--unit ns, us", ("n;Задержка\n1;800\n", "--column 2"), "ops_per_sec\n8\n", "req/sec\n8\n")
        self.assert_reads(SMALL, *(f"{header}\n0.8\n1.2\n2.5\n" for header in (
            "value", "db_latency", "latency_read", "Run 3", "Задержка (ms)", "Café – 2\ndelay")))

    def test_output_of_other_programs(self):
        border = "+----+-----+\n"
        self.assert_reads(SMALL, "[0.8, 1.2, 2.5]\n", json.dumps(SMALL, indent=2),
                          (",0\n0,0.8\n1,1.2\n2,2.5\n", "--column 2"), " lat\n-----\n 0.8\n 1.2\n 2.5\n(3 rows)\n",
                          f"{border}| id | lat |\n{border}| 1 | 0.8 |\n| 2 | 1.2 |\n| 3 | 2.5 |\n{border}"
                          "3 rows in set (0.01 sec)\n", "n;czas (ms)\n1;0,8\n2;1,2\n3;2,5\n")
        self.assert_refuses("line 1: ", "[0.8, null, 2.5]", "[0.8, 1.2")
        self.assert_refuses("expected delays", "[[1, 0.8], [2, 1.2]]")
        self.assert_refuses("--column", "run,ops_per_sec\n1,800.5\n2,900.5\n", "took,timeout_ms\n8,50\n9,50\n")

    def test_the_labels_and_the_index_of_pandas_are_no_delays(self):
        tables = [",0\n0,0.8\n1,1.2\n2,2.5\n", ",0\na,0.8\nb,1.2\nc,2.5\n", "\t0\n0\t0.8\n1\t1.2\n2\t2.5\n",
                  ";0\n0;0,8\n1;1,2\n2;2,5\n", '"","0"\n"1",0.8\n"2",1.2\n"3",2.5\n', ",value\n0,0.8\n1,1.2\n2,2.5\n",
                  "Unnamed: 0,0\n0,0.8\n1,1.2\n2,2.5\n", ",,0\na,x,0.8\na,y,1.2\nb,x,2.5\n",
                  "Run 3\n,0\n0,0.8\n1,1.2\n2,2.5\n", ",0\n0,0.8\n1,1.2\n,0\n0,2.5\n",
                  "|    |   0 |\n|---:|----:|\n|  0 | 0.8 |\n|  1 | 1.2 |\n|  2 | 2.5 |\n"]
        self.assert_reads(SMALL, *tables, (",0\n1,0.8\n4,1.2\n7,2.5\n", "--column 2"),
                          (",0\n1,0.8\n4,1.2\n7,2.5\n", "--column 0"))
        self.assert_reads([8, 12], ",0\n0,8\n1,12\n", ",0\na,8\nb,12\n")
        self.assert_reads([0, 8], ",0\n0,0\n1,8\n")
        for table in tables:
            self.assertEqual(self.staleness(table).stderr, "")
        self.assert_refuses("line 2: ", (",0\n0,\n1,\n", "--column 2"))
        self.assert_refuses("--column", ",0\n0,\n1,\n")
        # The index of a histogram holds the delays.
        self.assert_refuses("--column", ",0\n0.8,3\n1.2,9\n", ",0\n8,3\n12,9\n", (",count\n0,3\n1,9\n", "--unit ms"),
                            ",0,1\n0,200,0.8\n1,200,1.2\n")

    def test_a_first_row_that_may_be_a_header_is_data_with_a_warning(self):
        for table, column in (("0\n0.8\n1.2\n2.5\n", ""), ("# run 3\n0\n0.8\n1.2\n2.5\n", ""),
                              ("host,0\na,0.8\nb,1.2\nc,2.5\n", ""),
                              ("0,1\n0.8,200\n1.2,200\n2.5,200\n", "--column 1")):
            with self.subTest(table):
                self.assertIn("--numeric-header yes", self.staleness(table, column).stderr)
                self.assertEqual(self.staleness(table, column + " --numeric-header no").stderr, "")
                self.assert_reads([0, *SMALL], (table, column), (table, column + " --numeric-header no"))
                self.assert_reads(SMALL, (table, column + " --numeric-header yes"))
        self.assert_refuses("--numeric-header yes", ",3\n0,0.8\n1,1.2\n", "0,1\n0.8,200\n1.2,200\n")
        self.assert_reads(SMALL, (",3\n0,0.8\n1,1.2\n2,2.5\n", "--numeric-header yes"))
        self.assert_reads([0, 8], "host,delay\n,0\nb,8\n")
        self.assert_reads([0, 8], ("0\n0\n8\n", "--numeric-header yes"), ",0\n,8\n",
                          (",0\na,8\n", "--numeric-header no --column 2"))
        for table in ("delay\n0\n0.8\n", "0.0\n0.8\n", "0,1,2\n", "[\n0,\n0.8\n]", "5\n0\n"):
            self.assertEqual(self.staleness(table).stderr, "")

    def test_a_column_number_that_is_also_a_name(self):
        table = ",0,1,2\n0,0.8,7,7\n1,1.2,8,8\n2,2.5,9,9\n"
        self.assert_reads(SMALL, (table, "--column 2"))
        self.assertIn('column 4 is named "2"', self.staleness(table, "--column 2").stderr)
        self.assertEqual(self.staleness(table, "--column 4").stderr, "")
        self.assert_refuses('column 3 is named "1"', (table, "--column 1"))

    def test_json_objects(self):
        records = [{"host": 'a "}", b', "tags": [1, {"delay": 9}], "latency_ms": d} for d in SMALL]
        self.assert_reads(SMALL, json.dumps(records), json.dumps(records, indent=2),
                          "\n".join(map(json.dumps, records)), "\n".join(json.dumps(r, indent=2) for r in records),
                          json.dumps(records[:1]) + json.dumps(records[1:]), json.dumps(records).encode("utf-16"),
                          '[{"host": "a", "delay_us": 800}, {"delay_us": 12e2, "late": true}, {"delay_us": "2.5 ms"}]',
                          (json.dumps([{"a": 7, "b": d} for d in SMALL]), "--column b --unit ms"),
                          ('{"run": 3}\n0.8\n1.2\n2.5\n', "--unit ms"), '{"a":1}\t0.8\n{"a":2}\t1.2\n{"a":3}\t2.5\n')
        self.assert_refuses("--column", '[{"read_ms": 1, "write_ms": 2}]', '{"0": 0.8, "1": 1.2}')
        for bad in ('{"delay": null}', '{"seq": 2}', "{}", '{"delay": [1.2]}', '{"delay": NaN}',
                    '{"delay": 1, "delay": 2}', "1.2", '{"delay": 1.2'):
            self.assert_refuses("line 3: ", f'[\n{{"delay": 0.8}},\n{bad},\n{{"delay": 2.5}}]',
                                f'{{"delay": 0.8}}\n{{"delay": 0.8}}\n{bad}\n{{"delay": 2.5}}')
        self.assert_refuses("no closing ]", '[{"delay": 0.8},\n{"delay": 1.2},\n')
        self.assert_refuses("same members", json.dumps([{"delay": 1, f"k{i}": 1} for i in range(2000)]))

    def test_decimal_commas_and_thousands(self):
        self.assert_reads(SMALL, "latency_ms\n0,8\n1,2\n2,5\n", "8,00E-01\n1,20E+00\n2,50E+00\n",
                          "host delay_ms\na 0,8\nb 1,2\nc 2,5\n", ("0,8\n1,2\n2,5\n", "--decimal comma"))
        self.assert_reads([0.8, 1, 2.5], "0,8\n1\n2,5\n")
        self.assert_reads(LARGE, *(f"delay\n1{g}100{d}5\n1{g}250{d}5\n1{g}300{d}5\n"
                                   for g, d in (",.", ".,", " ,", "\u202f,", "'.")),
                          ("1,100.5\n1,250.5\n1,300.5\n", "--separator none"))
        self.assert_reads([900, 1250], ("delay\n900\n1,250\n", "--decimal point"))
        self.assert_reads([1.25, 2.125], "delay\n1.250\n2.125\n", ("delay\n1,250\n2,125\n", "--decimal comma"))
        self.assert_reads([8, 12], "id,delay\n101,8\n102,12\n", ("101,8\n102,12\n", "--column 2"))

    def test_ambiguous_numbers(self):
        self.assert_refuses("--decimal comma", "1,5", "101,8\n102,12\n", "Server A, latency\n0,8\n1,2\n",
                            "a 0,8\nb 1,2\n", "delay\n900\n1,250\n", "id;delay\n1;1.250\n2;900\n",
                            ("0,8\n1,2\n", "--column 1"))
        self.assert_refuses("--separator none", "1,250.5\n2,300.5\n", "1 250\n2 300\n", "1 250\n900\n950\n")
        self.assert_refuses("commas are ambiguous", "0,8, 1,2, 2,5")
        self.assert_refuses("expected a decimal point", "delay\n0.8\n1,2\n")

    def test_columns(self):
        table = "time_ms,read_ms,write_ms\n5,0.8,7\n6,1.2,8\n7,2.5,9\n"
        log = "17, 800000, 1, 4096\n18, 1200000, 1, 4096\n20, 2500000, 0, 4096\n"
        self.assert_reads(SMALL, (table, "--column Read_ms"), (table, "--column 2"), (log, "--column 2 --unit ns"),
                          ("seq,t,error\n1,0.8,\n2,1.2,\n3,2.5,late\n", "--column 2"),
                          "time_ms,latency_ms,status\n5,0.8,200\n6,1.2,200\n7,2.5,500\n")
        self.assert_refuses('1 ("time_ms"), 2 ("read_ms") or 3 ("write_ms")', table, (table, "--column 4"),
                            (table, "--column 0"), (table, "--column delay"))
        self.assert_refuses("--column", log, "101,0.8\n102,1.2\n", "0.8\t900\n1.2\t90\n", "GET,200\nPUT,404\n",
                            "Latency report, March\n101,0.8\n102,1.2\n", "latency measurements\n101 0.8\n102 1.2\n",
                            "uptime_s,value\n1,0.8\n2,1.2\n")
        self.assert_refuses("several columns", ("delay,delay\n1.5,2.5\n", "--column delay"))

    def test_histograms(self):
        named = "latency_ms,count\n0.8,3\n1.2,0\n2.5,1\n"
        self.assert_reads([0.8, 0.8, 0.8, 2.5], (named, "--counts count"),
                          ("0.8\t3\n2.5\t1\n", "--column 1 --counts 2"))
        self.assert_reads(SMALL, (named, "--counts none"))
        self.assert_refuses("histogram", named, (named, "--column 1"), "latency_ms,ops\n0.8,90\n1.2,9\n",
                            "percentile,latency_ms\n50,0.8\n99,1.2\n", "delay,n\n0.8,5\n1.2,9\n",
                            "num_ops,delay\n5,0.8\n")
        self.assert_refuses("count", (named, "--counts 1"), ("delay,n\n0.8,1.5\n", "--counts n"),
                            ("delay,n\n0.8,1e12\n", "--counts n"))

    def test_no_row_is_dropped(self):
        for bad in ("timeout", "NaN", "-1", "#N/A", ">1000", "1e999", "0.8x", "about 0.8",
                    "０．８", "no reply: timed out", "Request timed out.", "Request timeout for icmp_seq 0",
                    "Error: no route", "General failure."):
            self.assert_refuses("line 1: ", f"{bad}\n0.8\n1.2\n")
            self.assert_refuses("line 2: ", f"0.8\n{bad}\n1.2\n", f"latency\n{bad}\n0.8\n",
                                f"host,delay\na,{bad}\nb,0.8\n")
            self.assert_refuses("line 3: ", f"0.8\n1.2\n{bad}\n")
        self.assert_refuses("line 2: ", "host,delay\na,\nb,0.8\n", "host,delay\na,busy\nb,0.8\n",
                            "delay_ms\nbusy\n0.8\n", ("id,delay\n1,0,8\n2,1,2\n", "--column 2"),
                            ("1,900.5\n2,1,250.5\n", "--column 2"))
        self.assert_refuses("line 4: ", "delay\n0.8\n1.2\nTotal 2.0\n", "id,delay\n1,0.8\n2,1.2\n,2.0\n",
                            "host,delay\na,0.8\nb,1.2\nmean,1.0\n", "id;delay\n1;0,8\n2;1,2\nSomme;2,0\n")
        self.assert_refuses("line 1: ", "0.8, timeout, 2.5", "Request timed out.\nRequest timed out.\n2\n3\n",
                            ("busy\nbusy\n2\n3\n", "--unit ms"), ("busy\n2\nbusy\n3\n", "--unit ms"))
        self.assert_refuses("there are none", "", "latency_ms\n", ("delay,n\n0.8,0\n", "--counts n"))

    def test_says_what_was_read(self):
        for options in ("", "--front"):
            self.assertIn('d.csv (2 delays from 0.8 to 2.5 ms, column "delay_us", read as us, 1 line of text skipped)',
                          self.staleness("Report\nid,delay_us\n1,2500\n2,800\n", options).stdout.splitlines()[0])

    def test_standard_input_is_read_once(self):
        self.assertIn("2 delays", self.quorum("staleness --trials 50 --front --delays -", stdin="1\n2\n").stdout)
        self.assertIn("standard input", self.quorum("staleness --delays - --write-delays -", 2).stderr)

    def test_the_drawing_does_not_replace_the_delays(self):
        self.assert_refuses("overwrite", ("0.8\n", "--svg ./d.csv"))
        self.assertEqual((self.folder / "d.csv").read_text(), "0.8\n")


class Options(QuorumTest):
    def test_incomplete_or_contradictory(self):
        lines = {
            "check -n 3 -r 2 -w 2 --pr 2": "--pr: requires --sloppy",
            "check -n 3 -r 2 -w 2 --sloppy --pw 3": "--pw 3: expected 0 to 2",
            "pacelc -r 3 -w 3 --read ONE --write ONE": "cannot be combined with",
            "pacelc -w 3 --read ONE --write ONE": "cannot be combined with",
            "staleness --delays d.csv --unit days": "--unit days: expected ns",
            "search a+b,c": "expected names",
            "search 'a, a' --latency a=1ms": "duplicate node name",
        }
        for option in ("--column 1", "--unit us", "--counts 2", "--separator tab", "--decimal comma",
                       "--numeric-header no"):
            lines[f"staleness {option}"] = "requires --delays"
        for command in ("optimize a+b+c", "search a,b,c"):
            for option, unit in (("--latency", "ms"), ("--capacity", "")):
                lines[f"{command} {option} a=1{unit},b=2{unit}"] = "missing: c"
                lines[f"{command} {option} a=1{unit},b=2{unit} {option} a=3{unit}"] = "a is given twice"
                lines[f"{command} {option} x=1{unit}"] = "no such node"
            lines[f"{command} --max-load 0.9"] = "--max-load: limits the objective"
            lines[f"{command} --objective network --max-network 2"] = "--max-network: limits the objective"
            timed = f"{command} --latency a=1s,b=1s,c=1s"
            lines[f"{timed} --objective latency --max-latency 2s"] = "--max-latency: limits the objective"
            lines[f"{timed} --max-latency 0s"] = "expected a time above 0"
            for reads, meant in (("0,1", "0.1"), ("0,9", "0.9"), ("1,0", "1.0"), ("0,1:3", "0.1:3")):
                lines[f"{command} --reads {reads}"] = f"write {meant} "
        for line, said in lines.items():
            with self.subTest(line):
                self.assertIn(said, self.quorum(line, 2).stderr)

    def test_valid_but_suspect(self):
        for line in ("optimize majority(a,a,b)", "pacelc --zones 3 --across 10",
                     "staleness -n 1 --distance 5 --trials 9"):
            with self.subTest(line):
                self.assertIn("warning", self.quorum(line).stderr)
        self.assertEqual(self.quorum("optimize a*b+a*c").stderr, "")

    def test_spellings_of_the_same(self):
        for lines in (("--reads 0:1,1:1", "--reads 0 --reads 1", "--reads 0.0,1.0", "--reads '0, 1'"),
                      ("--capacity a=10,b=20", "--capacity 'b = 020, a = 010'")):
            with self.subTest(lines):
                self.assertEqual(len({self.quorum(f"optimize a+b {line}").stdout for line in lines}), 1)
        self.assertEqual(self.quorum("search 'a, b'").stdout, self.quorum("search a,b").stdout)


class Text(QuorumTest):
    def test_no_escape_code_reaches_the_terminal(self):
        for line, status in ((f"search a{ESCAPE},b", 0), (f"optimize a+{ESCAPE}", 2),
                             (f"optimize a --reads {ESCAPE}", 2),
                             (f"optimize a --latency {ESCAPE}=1s", 2), (f"staleness --delays {ESCAPE}", 2),
                             (f"pacelc --read {ESCAPE} --write ONE", 2)):
            with self.subTest(line):
                done = self.quorum(line, status)
                self.assertIn("[2J", done.stdout + done.stderr)
        self.assertIn("[2J", self.staleness(f"delay{ESCAPE}_ms\n0.8\n").stdout)
        self.assert_refuses("[2J", f"0.8\n{ESCAPE}\n")

    def test_no_bidirectional_control_reaches_the_terminal(self):
        self.assertIn(r"a\u{202E}b\u{2066}", self.quorum("staleness --delays a\u202eb\u2066", 2).stderr)

    def test_any_file_name_gives_valid_svg_and_json(self):
        name = f"<a&b>{ESCAPE}東京\udcff"
        (self.folder / name).write_text("0.8\n1.2\n")
        self.quorum(f"staleness --trials 50 --front --delays '{name}' --svg front.svg")
        self.assertIn("東京", xml.dom.minidom.parse(str(self.folder / "front.svg")).toxml())
        self.assertIn("東京", json.loads(self.quorum(f"staleness --trials 50 --delays '{name}' --json").stdout)["delays"])
        self.assertIn("東京", json.loads(self.quorum("search 東京\udcff --json").stdout)["reads"]["expression"])


class Limits(ToolTest):
    program = "quorum"

    def test_input_beyond_a_limit_is_refused(self):
        self.assert_help_states(["128 MiB", "512 MiB"], "staleness")
        self.assert_refused("limit of 128 MiB", "staleness", "--delays", self.save_zeros(128 * MIB + 1))
        self.assert_stream_refused("512 MiB", "staleness", "--delays", self.save(b"1.5"), "--write-delays", "-",
                                   repeated=b"1.5\n", beyond=513 * MIB)

    def test_a_table_in_one_long_line(self):
        table = self.save(json.dumps([{"host": "a" * 30, "delay_ms": 1.5}] * 20_000).encode())
        self.assertIn("20000 delays", self.run_tool("staleness", "--trials", "100", "--delays", table))


if __name__ == "__main__":
    unittest.main()

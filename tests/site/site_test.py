# SPDX-License-Identifier: BSL-1.0
"""Tests the site that `./dev docs` has built, opened as files in Chromium. `./dev check docs` runs both."""

import collections
import functools
import html.parser
import os
import pathlib
import re
import shutil
import sys
import unittest
import urllib.parse
import zlib

ROOT = pathlib.Path(__file__).resolve().parents[2]
SITE = ROOT / "build/docs/html"
# Debian installs Selenium for its own Python, which need not be the one that runs this.
sys.path += [str(ROOT / "tools"), "/usr/lib/python3/dist-packages"]

from selenium import webdriver  # noqa: E402
from selenium.webdriver.chrome.service import Service  # noqa: E402
from selenium.webdriver.common.by import By  # noqa: E402
from selenium.webdriver.support.ui import WebDriverWait  # noqa: E402

import headers  # noqa: E402
from public_declarations import headers_by_name  # noqa: E402
from public_names import names_in, parse  # noqa: E402

PAGES = sorted(SITE.rglob("*.html"))
WITHOUT_ENTRY = re.compile(r"""
    \b(operator|constructor)              # Sphinx and clang spell these differently.
    | ^\w+::(to_string|make_error_code)/  # The modules' namespaces repeat these functions of coterie.
    | ^(codec|retry::result_traits)::     # Only specialisations have members.
    | ^hosted::type$ | ^placement::hash_ring::moved/  # These are a base class and a private friend.
""", re.VERBOSE)
MEMBER_WITHOUT_ENTRY = re.compile(r"""
    ::(const_iterator|iterator|promise_type)::  # These types are unspecified.
    | ::\(using\ enum                           # The enumerators are listed in their enumeration.
    | ^codec:: | ^protocol_output::             # clang adds the members of specialisations.
    | ^retry::result_traits::                   # Only specialisations have members.
    | ^placement::hash_ring::moved$             # This is a private friend.
    | ^crdt::\w+::operator=$                    # The implicit assignment hides that of the base.
    | ^crdt::(g_set|two_phase_set|lww_map)::operator==$  # clang adds a protected friend that compares their bases.
""", re.VERBOSE)
FIRST_RESULTS = {
    "joint consensus": "docs/raft-operations.html",
    "ReadIndex": "docs/consensus.html",
    "AppendEntries": "docs/consensus.html",
    "compaction": "docs/raft-operations.html",
    "virtual node": "docs/placement.html",
    "backpressure": "docs/hosts.html",
    "write-ahead": "docs/record-log.html",
    "rate limit": "docs/overload.html",
    "throughput": "docs/performance.html",
    "deterministic simulation": "docs/sim.html",
    "add a voter": "docs/raft-operations.html",
    "try_take": "reference/retry/token_bucket.hpp.html",
}
# The guide comes first for the name that the literature has for a class, and the class's header comes next.
LITERATURE = {
    "OR-Set": "or_set", "G-Counter": "g_counter", "PN-Counter": "pn_counter", "LWW-Register": "lww_register",
    "MV-Register": "mv_register", "2P-Set": "g_set",
}
# Each group of a page as the names of its declarations and the beginning of its comment.
GROUPS = {
    "crdt/or_set.hpp": [
        ("size", "Returns the number of elements."), ("empty", ""), ("begin end", "Returns an iterator"),
        ("merge", "Brings all changes"), ("merge", "Merges a state where"),
        ("operator<=", "Returns whether b has all changes of a."), ("operator==", "")],
    "id/ulid.hpp": [("bytes", "Returns the 16 bytes"), ("high", ""), ("low", ""), ("to_string", "")],
    "consensus/basic_raft.hpp": [
        ("propose propose", "Appends commands"),
        ("run_on start receive tick next_deadline restore replay persisted stream_changed met", "The functions of")],
    "quorum/nrw.hpp": [("read_availability write_availability availability", "Returns the same, if each node")],
    "crdt/basic_anti_entropy.hpp": [("status", "Returns the state of the replica")],
    "replication/epoch_log.hpp": [
        ("epoch_at", "Returns the epoch of an entry, also of one that is gone. "
                     "It is 0 if the epoch is not remembered, and for index 0.")],
}
MARKUP = re.compile(r'<p class="rubric">namespace (?P<namespace>.*?)</p>|<dt class="sig .*?</dt>|</?dl', re.DOTALL)
DECLARED_NAME = re.compile(r"operator\(\)|operator |operator\b[^(]+|~?\w+")
READ_GROUPS = """
    const textOf = (element) => element.textContent.replace(/\\s+/g, " ").trim();
    const nameOf = (signature) => textOf([...signature.querySelectorAll(".sig-name")].at(-1));
    return [...document.querySelectorAll("dl.cpp.function")].map((group) => ({
        names: [...group.querySelectorAll(":scope > dt")].map(nameOf).join(" "),
        comment: textOf(group.querySelector(":scope > dd")),
        frame: parseFloat(getComputedStyle(group).borderBottomWidth),
    }));
"""


@functools.cache
def parsed_by_clang():
    return parse(headers.INCLUDE, ["-std=c++23"])


def declared_on(header):
    """Yields the qualified name of each declaration on a header's page, spelled as by public_declarations.py."""
    namespace, scopes = "", []
    for found in MARKUP.finditer((SITE / f"reference/{header}.html").read_text()):
        if found["namespace"]:
            namespace = found["namespace"]
        elif found[0] == "<dl":
            scopes.append("")
        elif found[0] == "</dl":
            scopes.pop()
        else:
            # Template parameters have the same markup, and come before the name.
            from_name = found[0].rpartition('<span class="sig-name descname">')[2]
            name = DECLARED_NAME.match(html.unescape(re.sub("<.*?>", "", from_name)))[0]
            if scopes[-2:-1] == [name]:
                name = "constructor"
            scopes[-1] = "operator_conversion" if name == "operator " else name
            yield "::".join([namespace, *scopes]).removeprefix("coterie::")


class Page(html.parser.HTMLParser):
    def __init__(self, path):
        super().__init__()
        self.ids, self.links, self.resources, self.text = set(), set(), set(), ""
        self.feed(path.read_text())

    def handle_starttag(self, tag, attrs):
        attributes = dict(attrs)
        self.ids.add(attributes.get("id"))
        if target := attributes.get("href") or attributes.get("src"):
            (self.links if tag == "a" else self.resources).add(target)

    def handle_data(self, data):
        self.text += data


class Files(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.pages = {path: Page(path) for path in PAGES}

    def test_links_lead_somewhere_and_resources_are_local(self):
        dead = []
        for path, page in self.pages.items():
            for target in page.links | page.resources:
                url = urllib.parse.urlparse(target)
                if url.scheme and target in page.links:
                    continue
                file = pathlib.Path(os.path.normpath(path.parent / urllib.parse.unquote(url.path or path.name)))
                if not (file.is_relative_to(SITE) and file.is_file()) or (
                        file in self.pages and url.fragment and url.fragment not in self.pages[file].ids):
                    dead.append(f"{path.relative_to(SITE)}: {target}")
        self.assertGreater(len(self.pages), 300)
        self.assertEqual(dead, [])

    def test_the_reference_shows_no_detail(self):
        shown = [f"{path.relative_to(SITE)}: {name}" for path, page in self.pages.items()
                 if path.is_relative_to(SITE / "reference")
                 for name in re.findall(r"\b(?:detail::|detail/|impl/|COTERIE_DETAIL)\w*", page.text)]
        self.assertEqual(shown, [])

    def test_the_page_of_a_module_lists_its_entry_headers_first(self):
        text = self.pages[SITE / "reference/crdt.html"].text
        self.assertLess(text.index("crdt/or_set.hpp"), text.index("crdt/anti_entropy_message.hpp"))

    def test_a_guarantee_names_its_test_in_a_tooltip(self):
        path, case = SITE / "docs/guarantees.html", "a cloned machine makes other ULIDs once it is reseeded"
        self.assertRegex(path.read_text(), f'<span title="{case}"><a [^>]*ulid_generator_test')
        self.assertNotIn(case, self.pages[path].text)

    def test_each_public_header_is_listed_by_a_module(self):
        listed = {link for path in SITE.glob("reference/*.html") if path.name != "errors.html"
                  for link in self.pages[path].links}
        unlisted = [header for header in headers.all_headers()
                    if not headers.is_internal(header) and f"{header}.html" not in listed]
        self.assertEqual(unlisted, [])

    def test_the_reference_has_each_public_name_that_clang_finds(self):
        inventory = zlib.decompress((SITE / "objects.inv").read_bytes().split(b"\n", 4)[4]).decode()
        documented = set(re.findall(r"^(?:coterie::)?(\S+) c(?:pp)?:", re.sub("<.*?>", "", inventory), re.MULTILINE))
        found = names_in(parsed_by_clang(), headers.INCLUDE)
        names = {name.partition("/")[0] for header in headers.all_headers() if not headers.is_internal(header)
                 for name in found[header] if not WITHOUT_ENTRY.search(name)}
        self.assertGreater(len(names), 1000)
        self.assertEqual(sorted(names - documented), [])
        self.assertNotIn("crdt::or_map::lent_value", documented)  # It is private.

    def test_a_class_has_each_member_and_overload_that_clang_finds(self):
        """clang's list has the members of bases at every level, and those of the class behind an alias."""
        declarations = headers_by_name(parsed_by_clang())
        expected = collections.defaultdict(collections.Counter)
        for name, declaring_headers in declarations.items():
            scope, _, member = name.rpartition("::")
            # A defaulted <=> declares == too.
            is_implicit = member == "operator==" and f"{scope}::operator<=>" in declarations
            if scope in declarations and not is_implicit and not MEMBER_WITHOUT_ENTRY.search(name):
                for header in declaring_headers:
                    expected[header][name] += 1
        self.assertEqual(expected["crdt/or_set.hpp"]["crdt::or_set::merge"], 2)
        self.assertEqual(expected["crdt/flag.hpp"]["crdt::ew_flag::operator<="], 1)
        self.assertEqual(expected["retry/token_bucket.hpp"]["retry::atomic_token_bucket::try_take"], 1)
        missing = [name for header in headers.all_headers() if not headers.is_internal(header)
                   for name in expected[header] - collections.Counter(declared_on(header))]
        self.assertEqual(missing, [])


class InChromium(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        options = webdriver.ChromeOptions()
        options.binary_location = shutil.which("chromium")
        for flag in ("headless", "disable-gpu", "disable-background-networking", "disable-component-update",
                     "disable-sync", "no-first-run", *["no-sandbox"] * (os.geteuid() == 0)):
            options.add_argument(f"--{flag}")
        options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
        cls.browser = webdriver.Chrome(service=Service(shutil.which("chromedriver")), options=options)
        cls.addClassCleanup(cls.browser.quit)

    def emulate(self, width, scheme="light"):
        self.browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                                     {"width": width, "height": 900, "deviceScaleFactor": 1, "mobile": False})
        self.browser.execute_cdp_cmd("Emulation.setEmulatedMedia",
                                     {"features": [{"name": "prefers-color-scheme", "value": scheme}]})

    def errors(self):
        return [entry["message"] for entry in self.browser.get_log("browser") if entry["level"] == "SEVERE"]

    def test_pages_load_without_errors_and_fit_a_phone(self):
        self.emulate(390)
        too_wide = []
        for path in PAGES:
            self.browser.get(path.as_uri())
            if self.browser.execute_script("return document.documentElement.scrollWidth > innerWidth"):
                too_wide.append(str(path.relative_to(SITE)))
        self.assertEqual(self.errors(), [])
        self.assertEqual(too_wide, [])

    def search(self, query):
        self.browser.get((SITE / "index.html").as_uri())
        self.browser.find_element(By.NAME, "q").send_keys(query + "\n")
        WebDriverWait(self.browser, 60).until(
            lambda browser: "finished" in browser.find_element(By.CLASS_NAME, "search-summary").text)
        links = self.browser.execute_script("return [...document.querySelectorAll('ul.search a')].map(a => a.href)")
        return [link.partition("#")[0].removeprefix(f"{SITE.as_uri()}/") for link in links]

    def test_search(self):
        self.emulate(1400)
        self.assertEqual({query: self.search(query)[0] for query in FIRST_RESULTS}, FIRST_RESULTS)
        self.assertIn("reference/errors.html", self.search("the active encryption key cannot be removed")[:3])
        self.assertEqual(self.errors(), [])

    def test_search_for_the_names_of_the_literature(self):
        self.emulate(1400)
        for name, header in LITERATURE.items():
            for query in name, name.lower(), name.upper():
                with self.subTest(query):
                    self.assertEqual(self.search(query)[:2], ["docs/crdt.html", f"reference/crdt/{header}.hpp.html"])

    def test_a_comment_stands_in_one_frame_with_the_functions_that_it_is_about(self):
        for header, expected in GROUPS.items():
            self.browser.get((SITE / f"reference/{header}.html").as_uri())
            groups = self.browser.execute_script(READ_GROUPS)
            self.assertTrue(all(group["frame"] > 0 for group in groups), header)
            for names, beginning in expected:
                comments = [group["comment"] for group in groups if group["names"] == names]
                with self.subTest(header=header, names=names):
                    self.assertIn(beginning, [comment[:len(beginning) or None] for comment in comments])

    def test_no_program_of_a_guide_scrolls_sideways(self):
        blocks, too_wide = 0, []
        for width in 1280, 1400:
            self.emulate(width)
            for path in SITE / "index.html", *sorted(SITE.glob("docs/*.html")):
                self.browser.get(path.as_uri())
                overflows = self.browser.execute_script(
                    "return [...document.querySelectorAll('.highlight-cpp pre')]"
                    ".map(pre => pre.scrollWidth - pre.clientWidth)")
                blocks += len(overflows)
                if any(overflows):
                    too_wide.append(f"{path.relative_to(SITE)} in {width} pixels")
        self.assertGreater(blocks, 80)
        self.assertEqual(too_wide, [])

    def test_dark_mode_follows_the_system(self):
        for scheme, is_dark in ("light", False), ("dark", True):
            self.emulate(1400, scheme)
            self.browser.get((SITE / "index.html").as_uri())
            colour = self.browser.find_element(By.TAG_NAME, "body").value_of_css_property("background-color")
            self.assertEqual(int(re.search(r"\d+", colour)[0]) < 128, is_dark)


if __name__ == "__main__":
    unittest.main()

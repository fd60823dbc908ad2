#!/usr/bin/env python3
# SPDX-License-Identifier: BSL-1.0
"""Builds the site in build/docs/html: the Markdown pages, and an API reference from the comments of the headers.

It needs doxygen, and sphinx-build with MyST and Furo, on the PATH; `./dev docs` installs them. A warning of Sphinx,
such as a dead link, is an error. The sidebar has the sections and the links of docs/README.md.
"""

import functools
import html
import os
import pathlib
import re
import shutil
import subprocess
import sys

import error_table
import headers
import module_pages
from api_pages import Api
from doxygen_input import for_doxygen
from guarantees import NAMED_TEST
from headers import ROOT
from links import LINK
from literature_names import names_in, with_index_entries
from snippets import FENCE

SETTINGS = ROOT / "tools/site"
BUILD = ROOT / "build/docs"
SOURCE = BUILD / "source"
LANGUAGES = {".cpp": "cpp", ".hpp": "cpp", ".py": "python", ".json": "json", ".sh": "bash"}
LARGEST_SHOWN_FILE = 100_000


def write(path: pathlib.Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


@functools.cache
def public_headers() -> list[str]:
    return [header for header in headers.all_headers() if not headers.is_internal(header)]


def read_api(folder: pathlib.Path) -> Api:
    for header in headers.all_headers():
        text = (headers.LIBRARY / header).read_text()
        if headers.is_internal(header):
            # These keep a release's names in `sim`. Doxygen would repeat each of their classes there.
            text = re.sub(r"(?m)^using [\w:]+;", "", text)
        if "/impl/" not in header:
            write(folder / "coterie" / header, for_doxygen(text))
    subprocess.run(["doxygen", SETTINGS / "Doxyfile"], cwd=folder, check=True)
    return Api(folder)


def write_reference(api: Api) -> None:
    """Writes a page for each header, one for each module, the list of errors, and their index."""
    for header in public_headers():
        write(SOURCE / "reference" / f"{header}.rst", api.page(f"coterie/{header}"))
    summaries = {header: re.split(r"(?<=\.) |\n", api.essays[f"coterie/{header}"])[0] for header in public_headers()}
    for module in module_pages.ENTRY_HEADERS:
        write(SOURCE / "reference" / f"{module}.rst", module_pages.page(module, summaries))
    write(SOURCE / "reference/errors.md", error_table.page())
    write(SOURCE / "reference/index.rst", module_pages.index())


def page_of(file: pathlib.Path) -> pathlib.Path:
    """Where the site has a file or a folder of the project. Writes that page, unless it is a guide or a header's."""
    path = file.relative_to(ROOT)
    header = path.as_posix().removeprefix("include/coterie/")
    if header in public_headers():
        return SOURCE / "reference" / f"{header}.rst"
    if file.suffix == ".md":
        return SOURCE / ("index.md" if file == ROOT / "README.md" else path)
    if file.is_file() and (file.suffix == ".svg" or file.stat().st_size > LARGEST_SHOWN_FILE):
        write(SOURCE / path, file.read_text())
        return SOURCE / path
    if file.is_dir():
        text = "".join(f"- [{one.name}](/{page_of(one).relative_to(SOURCE)})\n"
                       for one in sorted(file.iterdir()) if one.name != "__pycache__")
    else:
        text = f"`````{{code-block}} {LANGUAGES.get(file.suffix, 'text')}\n:force:\n\n{file.read_text()}`````\n"
    page = SOURCE / "files" / f"{path}.md"
    write(page, f"---\norphan: true\nno-search: true\n---\n# `{path}`\n\n{text}")
    return page


def for_site(page: pathlib.Path) -> str:
    """The text of a Markdown page, with links that stay within the site."""
    def moved(link: re.Match[str]) -> str:
        target, hash_, anchor = link[1].partition("#")
        if not target or re.match(r"\w+:", target):
            return link[0]
        path = os.path.relpath(page_of((page.parent / target).resolve()), page_of(page).parent)
        return link[0].replace(f"({link[1]})", f"({path}{hash_}{anchor})")

    text, done, rest = page.read_text(), "", 0
    for block in FENCE.finditer(text):
        done += LINK.sub(moved, text[rest:block.start()]) + re.sub(r"^```cpp .*", "```cpp", block[0])
        rest = block.end()
    return done + LINK.sub(moved, text[rest:])


def with_short_test_links(text: str) -> str:
    """Turns each test that a guarantee names into one word with a tooltip, which leaves the width to the promises."""
    def short(test: re.Match[str]) -> str:
        return f'<span title="{html.escape(test[2])}">[test]({test[1]})</span> '

    return NAMED_TEST.sub(short, text)


def sidebar() -> str:
    sections = {}
    for section in (ROOT / "docs/README.md").read_text().split("\n## ")[1:]:
        caption, _, text = section.partition("\n")
        sections[caption] = [page_of((ROOT / "docs" / target).resolve()).relative_to(SOURCE).as_posix()
                             for target in LINK.findall(text)]
    sections["Reference"].insert(0, "reference/index")
    return "".join(f"\n```{{toctree}}\n:hidden:\n:caption: {caption}\n\n" + "\n".join(pages) + "\n```\n"
                   for caption, pages in sections.items())


def main() -> int:
    shutil.rmtree(BUILD, ignore_errors=True)
    api = read_api(BUILD / "doxygen")
    for page in (*ROOT.glob("*.md"), *ROOT.glob("docs/*.md"), ROOT / "tests/data/README.md"):
        text = for_site(page)
        if page.name == "guarantees.md":
            text = with_short_test_links(text)
        # The guide of a module has the module's name.
        if names := names_in(text, api.classes(page.stem)):
            api.add_literature_names(page.stem, names)
            text = with_index_entries(text, names.values())
        if page == ROOT / "README.md":
            text += sidebar()
        elif page.name == "README.md":
            text = "---\norphan: true\n---\n" + text
        write(page_of(page), text)
    write_reference(api)
    status = subprocess.run(["sphinx-build", "--quiet", "--fail-on-warning", "--jobs", "auto", "--conf-dir", SETTINGS,
                             "--doctree-dir", BUILD / "doctrees", SOURCE, BUILD / "html"]).returncode
    if status == 0:
        print(f"Open {BUILD / 'html/index.html'}")
    return status


if __name__ == "__main__":
    sys.exit(main())

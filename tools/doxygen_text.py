# SPDX-License-Identifier: BSL-1.0
"""Turns the elements of Doxygen's XML into C++ text and reStructuredText."""

import re
import textwrap
from xml.etree.ElementTree import Element

DETAIL_NAME = re.compile(r"(?:typename )?(?:\w*::)*detail::[\w:]+")
LABEL = re.compile(r"(?:^|(?<=\. ))(Requires|Returns|Errors|Complexity|Memory|Thread safety|Guarantees|Loses|Sources?|"
                   r"To do):")
ABOUT_DETAILS = re.compile(r"(?:^|(?<=\. ))(?:(?!\. ).)*\b(?:detail\\?::|detail/|impl/).*?(?:\.(?: |$)|$)",
                           re.MULTILINE)


def indented(text: str) -> str:
    return textwrap.indent(text, "   ")


def code_block(language: str, text: str) -> str:
    return f"\n\n.. code-block:: {language}\n   :force:\n\n{indented(text)}\n\n"


def code(element: Element | None) -> str:
    """The C++ text of an element, in which every name from `detail` is qualified."""
    if element is None:
        return ""
    text = element.text or ""
    for child in element:
        target, name = child.get("refid", ""), code(child)
        is_detail = "_1_1detail_1" in target and (child.get("kindref") == "compound" or target.startswith("namespace"))
        text += ("detail::" if is_detail and "detail::" not in name else "") + name + (child.tail or "")
    return re.sub(r"(?<=\d) '(?=\d)", "'", " ".join(text.split()))


def listing(element: Element) -> str:
    """The lines of a program as they were written."""
    for space in element.iter("sp"):
        space.text = " "
    return textwrap.dedent("\n".join("".join(line.itertext()) for line in element.iter("codeline")))


def without_details(text: str) -> str:
    """Replaces each name from `detail`, with its template arguments and what is looked up in it."""
    while found := DETAIL_NAME.search(text):
        end, depth = found.end(), 0
        while depth or text[end:end + 1] == "<":
            depth += (text[end] == "<") - (text[end] == ">")
            end += 1
        text = text[:found.start()] + "unspecified" + re.sub(r"^ ?::(?:template )?\w+|^\(\)", "", text[end:])
    return text


def prose(element: Element | None) -> str:
    """A comment as reStructuredText."""
    def words(text: str | None) -> str:
        plain = re.sub(r"[\\*`|_]|:(?=:)", r"\\\g<0>", re.sub(r"\s+", " ", text or ""))
        return LABEL.sub(r"\n\n**\1:**", plain)

    if element is None:
        return ""
    text = words(element.text)
    for child in element:
        if child.tag == "computeroutput":
            text += f"\\ ``{code(child)}``\\ "
        elif child.tag == "programlisting":
            lines = listing(child)
            language = "cpp" if re.search(r"[;{]( +//.*)?$", lines, re.MULTILINE) else "text"
            text += code_block(language, lines)
        elif child.tag == "listitem":
            text += f"\n\n-  {indented(prose(child)).lstrip()}\n\n"
        elif child.tag in ("para", "itemizedlist", "orderedlist"):
            text += f"\n\n{prose(child)}\n\n"
        else:
            text += prose(child)
        text += words(child.tail).lstrip() if text.endswith("\n") else words(child.tail)
    return re.sub(r"\n(?: *\n)+", "\n\n", text).strip().removesuffix("\\")


def comment(element: Element) -> str:
    """The comment of a declaration, without its sentences about the implementation."""
    text = f"{prose(element.find('briefdescription'))}\n\n{prose(element.find('detaileddescription'))}"
    return ABOUT_DETAILS.sub("", text).strip()


def template_head(element: Element) -> str:
    parameters = element.find("templateparamlist")
    if parameters is None:
        return ""
    listed = ", ".join(f"{code(one.find('type'))} {code(one.find('declname'))}"
                       + (f" = {default}" if (default := code(one.find("defval"))) else "") for one in parameters)
    constraint = re.sub(r"^requires ", "", code(element.find("requiresclause")))
    # Sphinx cannot parse a requires-expression.
    return f"template <{listed}> " + (f"requires {constraint} " if constraint and "{" not in constraint else "")

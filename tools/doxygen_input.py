# SPDX-License-Identifier: BSL-1.0
"""Rewrites a header for Doxygen. The comments are written for people who read the header, and have no markup."""

import re

ESSAY = re.compile(r"(?<=#pragma once\n\n)(?://.*\n)+")
COMMENT = re.compile(r"(?:^ *|(?<= ))///<?(?: .*)?\n(?: *///<?(?: .*)?\n)*", re.MULTILINE)
# A run of indented lines is a program or a table. Below a list item it only continues the item.
PARTS = re.compile(r"(?P<block>(?:^(?P<indent> *)///  +\S.*\n(?: *///\n(?= *///  ))?)+)"
                   r"|(?:^ */// - .*\n(?: *///   .*\n)*|(?! *///  ).*\n)+", re.MULTILINE)
ABOVE_A_FUNCTION = re.compile(r"^(?:///.*\n)+(?!///|(?:template .*\n)?(?:concept|class|struct) )", re.MULTILINE)
MARKUP = re.compile(r"(?P<kept>`[^`]*`|///<|\\copydoc .*|\\file$)|[<>&#%@\\\"]|--|::", re.MULTILINE)
# A member such as `using base::name;` becomes an alias `name` of this type.
USED_FROM_BASE = "COTERIE_DETAIL_USED_FROM_BASE"


def marked_up(part: re.Match[str]) -> str:
    if part["block"]:
        fence = f"{part['indent']}/// ~~~\n"
        return fence + part["block"] + fence
    return MARKUP.sub(lambda found: found["kept"] or "\\" + found[0], part[0])


def for_doxygen(text: str) -> str:
    """The header with its opening comment as that of the file, and without what Doxygen misreads."""
    text = ESSAY.sub(lambda essay: "/// \\file\n" + re.sub(r"(?m)^//", "///", essay[0]), text, count=1)
    # Doxygen skips a template that is only declared, such as `codec`.
    text = re.sub(r"(?m)^(///.*\ntemplate <.*>\n(?:struct|class) \w+);$", r"\1 {};", text)
    # These macros only choose how the library is compiled.
    text = text.replace("COTERIE_DETAIL_DECL", "inline").replace("COTERIE_DETAIL_ALWAYS_INLINE", "gnu::always_inline")
    text = text.replace("COTERIE_DETAIL_CONSTEXPR ", "constexpr ")
    # Doxygen takes a private class for a public one if it is defined outside its owner.
    for name in re.findall(r"(?m)^    class (\w+);", "".join(re.findall(r"(?ms)^private:.*?^(?:};|public:)", text))):
        text = re.sub(rf"(?m)^(class .*::){name}\b", rf"\1COTERIE_DETAIL_{name}", text)
    # Doxygen would add the comment of a definition, which is about its code, to that of the declaration.
    interface, line, definitions = text.partition("\n// --- details")
    text = interface + line + ABOVE_A_FUNCTION.sub("", definitions)
    # The name of an unused parameter still tells the reader what it is.
    text = re.sub(r"/\*(\w+)\*/(?=[,)]| =)", r"\1", text)
    # Doxygen does not find a target that has parentheses.
    text = re.sub(r"\\copydoc (.*\(.*)", r"See `\1`.", text)
    # Doxygen drops most using-declarations of a class.
    text = re.sub(r"(?m)^( +)using [^=;\n]*::(\w+);", rf"\1using \2 = {USED_FROM_BASE};", text)
    # It also drops those of the standard's names. The reference shows the mode that has std::expected.
    text = re.sub(r"(?m)^using (std::(\w+));", r"using \2 = \1;", text)
    text = text.replace("#if COTERIE_HAS_STD_EXPECTED", "#if 1")
    # Doxygen would copy from the first overload, and not from the nearest one. comment_groups.py makes these copies.
    text = re.sub(r"(?m)\\(copydoc \w+)$", r"\1", text)
    # Doxygen takes a line that begins with "0." or "+" for an item of a list, also in the middle of a sentence.
    text = re.sub(r"(?m)^( */// .*[^.:\n])\n */// (?=\d+\.\s|\+ )", r"\1 ", text)
    # Doxygen would list the members of an inline namespace twice.
    text = text.replace("::inline COTERIE_DETAIL_ABI", "").replace("\ninline namespace", "\nnamespace")
    return COMMENT.sub(lambda comment: PARTS.sub(marked_up, comment[0]), text)

"""Keep the text of a Word file that Mammoth would drop, and name what cannot be kept."""

from __future__ import annotations

import re
from typing import Any, Final

from .equations import linear, local_name

_WITH_TEXT: Final = re.compile(r"word/(?:document\d*|footnotes|endnotes)\.xml")
_EQUATIONS: Final = ("oMathPara", "oMath")
_WRAPPERS: Final = ("fldSimple", "dir", "bdo", "ruby", "rubyBase")
"""Fields such as dates and cross-references, text of another direction, and words with a reading aid above them."""
_SPACES: Final = {"cr": "br", "ptab": "tab"}
"""Rare kinds of white space, with the usual ones."""
_UNKNOWN: Final = (*_EQUATIONS, *_WRAPPERS, *_SPACES)
_HAS_UNKNOWN: Final = re.compile(rf"[<:](?:{'|'.join(_UNKNOWN)})\b".encode())

_LEFT_OUT: Final = {
    "headers and footers": (r"word/(?:header|footer)\d*\.xml", rb"[<:]t(?: [^<>]*)?>[^<]*[^<\s\d]"),
    "charts": (r"word/charts/", b""),
    "SmartArt": (r"word/diagrams/", b""),
    "embedded objects, such as sheets and old equations,": (_WITH_TEXT.pattern, rb"[<:]OLEObject\b"),
    "inserted files": (_WITH_TEXT.pattern, rb"[<:]altChunk\b"),
}
"""Each with the name of the parts that have it, and what marks it in them."""


def left_out(parts: dict[str, bytes]) -> list[str]:
    """Return the kinds of content in a file's XML parts that are not read."""
    kinds: list[str] = []
    for kind, (name_pattern, mark) in _LEFT_OUT.items():
        if any(re.match(name_pattern, name) and re.search(mark, part) for name, part in parts.items()):
            kinds.append(f"{kind} in Word files")
    return kinds


def simplified(name: str, part: bytes) -> bytes:
    """Return an XML part with ordinary text in place of the elements that Mammoth does not know."""
    from lxml import etree  # pyright: ignore[reportAttributeAccessIssue]

    if not (_WITH_TEXT.fullmatch(name) and _HAS_UNKNOWN.search(part)):
        return part
    root = etree.fromstring(part, etree.XMLParser(resolve_entities=False))
    word = root.tag.removesuffix(local_name(root))
    for element in list(root.iter(*(f"{{*}}{kind}" for kind in _UNKNOWN))):
        kind = local_name(element)
        if kind in _EQUATIONS:
            _make_run(element, linear(element), word)
        elif kind in _SPACES:
            element.tag = word + _SPACES[kind]
        else:
            element.tag = f"{word}smartTag"  # Mammoth reads the children of this one
    return etree.tostring(root)


def _make_run(element: Any, text: str, word: str) -> None:
    # An equation on a line of its own may share its paragraph with text.
    gap = " " if local_name(element) == "oMathPara" else ""
    element.clear(keep_tail=True)
    element.tag = f"{word}r"
    element.append(element.makeelement(f"{word}t"))
    element[0].text = gap + " ".join(text.split()) + gap

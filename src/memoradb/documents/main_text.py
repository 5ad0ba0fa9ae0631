"""Remove the menus, categories and other blocks of links around the main text of a web page.

Trafilatura tells where the main text is. Its own rendering is not used, since it also drops what looks unimportant
within that text, such as short lines and lists of links. It can be wrong, so prose outside that place stays too.
"""

from __future__ import annotations

import logging
import re
import warnings
from collections import Counter
from collections.abc import Iterator
from typing import Any, Final

PHRASE_MIN: Final = 25
"""Characters of an element's own unlinked text from which it counts towards the place of the main text."""
PROSE_MIN: Final = 80
"""The same, from which it is no label of a menu, and is never removed."""
ARTICLE_MIN: Final = 500
"""Characters of main text without which a page that shows no sign of a site is a note, and stays whole."""
MAIN_SHARE: Final = 0.9
"""The share of the extracted text that marks its place. The rest may be a caption or a teaser from elsewhere."""

_MARK: Final = re.compile(r"memoradb(\d+)x")
"""A word that is put before a text, to find it again in what was extracted."""
_TEXT_BLOCKS: Final = ("p", "pre", "table", "ul", "ol", "dl", "blockquote", "details", "figure")
"""Elements whose parts belong together."""
_HEADINGS: Final = ("h1", "h2", "h3", "h4", "h5", "h6")


def remove_surroundings(page: Any, root: Any, is_of_site: bool) -> bool:
    """Remove the blocks of links beside the main text from ``root``, an element of ``page``. Return whether any was."""
    sizes = _Sizes(root)
    if not sizes.linked[id(root)] or not sizes.phrases:
        return False
    main = _extracted(page, sizes.phrases)
    if sum(sizes.own[id(element)] for element in main) < (1 if is_of_site else ARTICLE_MIN):
        return False
    menus: list[Any] = []
    place = _place_of(main, root, sizes)
    while place is not root:
        for sibling in (*place.previous_siblings, *place.next_siblings):
            if sibling.name and not _is_alike(sibling, place):
                menus += _menus_in(sibling, sizes)
        place = place.parent
    for menu in menus:
        menu.extract()
    return bool(menus)


class _Sizes:
    """The characters of text in each element, by the element's ``id``."""

    def __init__(self, root: Any) -> None:
        from bs4.element import NavigableString

        self.own, self.linked, self.total = Counter[int](), Counter[int](), Counter[int]()
        self.phrases: list[Any] = []
        """The first text of each element that has ``PHRASE_MIN``."""
        self.protected: set[int] = set()
        """The elements that contain prose, code or the page's heading."""
        for element in (*reversed(root.find_all()), root):  # children first
            texts = [child for child in element.children if type(child) is NavigableString and child.strip()]
            key, parent = id(element), id(element.parent)
            own = self.own[key] = sum(len(text.strip()) for text in texts)
            self.total[key] += own
            if element.name == "a" and element.has_attr("href"):
                self.linked[key] = self.total[key]
            else:
                if own >= PHRASE_MIN:
                    self.phrases.append(texts[0])
                if own >= PROSE_MIN or element.name in ("h1", "pre"):
                    self.protected.add(key)
            self.total[parent] += self.total[key]
            self.linked[parent] += self.linked[key]
            if key in self.protected:
                self.protected.add(parent)


def _extracted(page: Any, phrases: list[Any]) -> list[Any]:
    """Return the elements of those ``phrases`` that belong to the main text."""
    with warnings.catch_warnings(action="ignore"):  # that its downloader, which is not used, lacks SOCKS
        import trafilatura

    logging.getLogger("trafilatura").setLevel(logging.CRITICAL)  # it logs each page in which it finds nothing
    for number, text in enumerate(phrases):
        text.insert_before(f"memoradb{number}x ")
    html = str(page)
    for text in phrases:
        text.previous_sibling.extract()
    found = set(_MARK.findall(trafilatura.extract(html, fast=True, include_comments=False) or ""))
    return [text.parent for number, text in enumerate(phrases) if str(number) in found]


def _place_of(main: list[Any], root: Any, sizes: _Sizes) -> Any:
    """Return the innermost element around most of the main text, without entering a list or a table."""
    around = Counter[int]()
    for element in main:
        for parent in element.parents:
            around[id(parent)] += sizes.own[id(element)]
    enough = MAIN_SHARE * around[id(root)]
    place = root
    while enough and (inner := next((child for child in place.children if around[id(child)] >= enough), None)):
        if inner.name in _TEXT_BLOCKS:
            break
        place = inner
    return place


def _is_alike(one: Any, other: Any) -> bool:
    """Return whether two elements are parts of one series, such as sections, columns or posts."""
    if one.name == "div" and not one.get("class"):
        return other.name == "div" and not other.get("class") and one.get("id") == other.get("id")
    return one.name == other.name and one.get("class") == other.get("class")


def _menus_in(outside: Any, sizes: _Sizes) -> Iterator[Any]:
    """Yield the outermost blocks that are mostly links. A site names these for its styles, and a note does not."""
    waiting = [outside]
    while waiting:
        element = waiting.pop()
        key = id(element)
        if element.name in (None, *_HEADINGS) or sizes.own[id(element.parent)]:  # it may be part of a sentence
            continue
        is_named = element.name in ("header", "aside", "menu") or element.get("class") or element.get("id")
        if is_named and key not in sizes.protected and 2 * sizes.linked[key] > sizes.total[key]:
            yield element
        elif element.name not in _TEXT_BLOCKS:
            waiting += element.children

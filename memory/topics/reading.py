"""Put a topic's memories in order, and count when they were said."""

from __future__ import annotations

import re
from typing import Any, Final

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import BoolArray
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.temporal.columns import epoch_seconds
from memoradb.storage.graph.bitmaps import contained
from memoradb.storage.view import Direction, Element

from .members import Members

PERIODS: Final = 30
"""Number of equal parts into which a topic's time is divided."""
LEAD: Final = 40
"""Characters before a mention with which an excerpt begins."""

_FACT_LABELS: Final = ("Fact", "Preference", "Decision")
_NOT_IN_WORD: Final = r"(?!(?<=[a-z0-9])[a-z0-9])"
_ENCLOSED: Final = re.compile(r"\*\*(\S[^\n]*?)\*\*|`([^`\n]+)`|\[([^\[\]\n]+)\]\([^\s)]+\)|\[\[([^\[\]\n]+)\]\]")
"""Bold text, code and links."""
_LINE_SIGNS: Final = re.compile(r"^ *(?:```.*|#+ |\|[-:| ]+$|\| )| \|$", re.MULTILINE)
"""Fences, the signs of headings, and the borders of tables."""


class Reading:
    """The memories that some topics share: facts first, and otherwise the newest."""

    def __init__(self, members: Members, names: list[str]) -> None:
        self._view = members.view
        keys = [members.key(name) for name in names]
        self._topics = [(members.names(key), members.said(key)) for key in keys]
        """The spellings of each topic, and the memories that a person of that name said."""
        memories = members.current.intersection(*map(members.of, keys)) if keys else BitMap()
        tags = {tag.name: tag.tagged & memories for key in keys for tag in members.tags(key)}
        self.tags = {name: len(tagged) for name, tagged in tags.items() if tagged}
        self.tagged = BitMap().union(*tags.values())
        self.said = BitMap().union(*map(members.said, keys)) & memories
        self._slots = slots_of(memories)
        self._times = self._view.property(Element.NODE, self._slots, "at")
        self._seconds = epoch_seconds(self._times)
        is_fact = self._are_facts()
        self.facts = int(is_fact.sum())
        order = np.lexsort((-self._slots, -self._seconds, ~is_fact))
        self.nodes = self._view.ids(Element.NODE, self._slots[order])

    def history(self) -> tuple[Any, Any, list[int]]:
        """Return the first and the last time, and the number of memories in each period between them."""
        seconds = self._seconds[~np.isnan(self._seconds)]
        if not len(seconds):
            return None, None, []
        periods = (seconds - seconds.min()) * PERIODS // (seconds.max() - seconds.min() + 1)
        first, last = (self._times.item(int(find(self._seconds))) for find in (np.nanargmin, np.nanargmax))
        return first, last, np.bincount(periods.astype(np.int64), minlength=PERIODS).tolist()

    def excerpt(self, node: int, start: str) -> tuple[str, bool]:
        """Return the ``start`` of a memory's text or, if the first mention comes late, as much text around that.

        The second result says whether the text goes on. A speaker's own name is no mention: it is mostly a signature.
        """
        slot = self._view.slot_of_id(Element.NODE, node)
        text = str(self._view.item(Element.NODE, slot, "content"))
        written = "|".join(re.escape(name) for names, said in self._topics if slot not in said for name in names)
        mention = re.compile(f"{_NOT_IN_WORD}(?:{written})s?{_NOT_IN_WORD}", re.I)
        found = mention.search(text) if written else None
        if found is None or text == start or found.end() <= len(start) // 2:
            return start, len(text) > len(start)
        reach = 2 * len(start)
        stop = found.end() + reach
        plain = _without_markdown(text[max(0, found.start() - reach) : stop])
        found = mention.search(plain)
        if found is None:  # it was in a link's address
            return start, True
        begin = max(0, found.start() - LEAD)
        begin = max(begin, plain.find(" ", begin, found.start()) + 1)
        end = begin + len(start)
        return f"…{plain[begin:end]}", end < len(plain) or stop < len(text)

    def _are_facts(self) -> BoolArray:
        """Mark those with a fact's type or a subject, and those that were stored about the topic outside a session."""
        view, slots = self._view, self._slots
        found = contained(slots, self.tagged) & (view.degrees(slots, ["IN_SESSION"], Direction.OUT) == 0)
        for label in _FACT_LABELS:
            found |= view.has_label(slots, label)
        lacking = view.property(Element.NODE, slots, "subject").nulls()
        return found | (True if lacking is None else ~lacking)


def _without_markdown(text: str) -> str:
    r"""Drop the signs that could not be rendered once the text is cut.

    >>> _without_markdown("## Plan\n| **Use `uv`** | [docs](a.md) |")
    'Plan Use uv · docs'
    """
    text = _LINE_SIGNS.sub("", text).replace(" | ", " · ")
    while _ENCLOSED.search(text):
        text = _ENCLOSED.sub(r"\1\2\3\4", text)
    return " ".join(text.split())

"""Tell a caller that a compared string is stored in another spelling. ``comparisons`` decides when to look.

Values are read through the statement's view, and none is cached, so nothing that is hidden or erased can be named.
"""

from __future__ import annotations

import operator
import re
import unicodedata
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import compress, islice, repeat
from typing import Final

import numpy as np

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.values import Value
from memoradb.storage.samples import SAMPLE_MAX, bounded_values, sampled_slots, untracked
from memoradb.storage.view import Element, GraphView

from .comparisons import TextComparison
from .disclosure import Disclosure
from .notifications import Notification, NotificationKind, alternatives
from .syntax.quoting import shown_string

THOROUGH_SAMPLE: Final = 20 * SAMPLE_MAX
"""The most elements that a thorough check reads for one comparison."""

INDEXED_SAMPLE: Final = SAMPLE_MAX // 10
"""The same for a quick check of an indexed property, where a full sample would cost as much as forty lookups."""

TEXTS_MAX: Final = 8
"""The strings of one list that are checked."""

LENGTH_MAX: Final = 1_000
"""Characters of the longest string that is checked."""

NAMED_MAX: Final = 3
"""The stored values that one notification names."""

_TESTS: Final[dict[str, tuple[Callable[[str, str], bool], str]]] = {
    "=": (operator.eq, "equals"),
    "IN": (operator.eq, "equals"),
    "CONTAINS": (operator.contains, "contains"),
    "STARTS WITH": (str.startswith, "starts with"),
    "ENDS WITH": (str.endswith, "ends with"),
}
_ACCENTS: Final = re.compile("[\u0300-\u036f]")


class SpellingCheck:
    """A thorough check reads more, and also reports strings that match only some spellings, or nothing at all."""

    def __init__(self, view: GraphView, disclosure: Disclosure, is_thorough: bool) -> None:
        self._view = untracked(view)
        self._disclosure = disclosure
        self._is_thorough = is_thorough

    def notifications(self, items: Iterable[TextComparison], parameters: Mapping[str, Value]) -> list[Notification]:
        """Check the comparisons of one statement."""
        found: list[Notification] = []
        for comparison in items:
            if texts := _compared_texts(comparison, parameters):
                found += self._check(comparison, texts)
        return list(dict.fromkeys(found))

    def _check(self, comparison: TextComparison, texts: Sequence[str]) -> Iterator[Notification]:
        kind = NotificationKind.OTHER_SPELLING.value
        stored, is_complete = self._stored(comparison, texts)
        if not stored:  # other notifications tell of a missing property or another type
            return
        test, verb = _TESTS[comparison.operator]
        subject = f"`{comparison.key}`"
        if comparison.labels:
            subject += f" of {alternatives(comparison.labels)}"
        folded = _folded(stored)
        for text, wanted in zip(texts, _folded(texts), strict=True):
            check_cancelled()
            exact = set(compress(stored, map(test, stored, repeat(text))))
            if exact and not self._is_thorough:
                continue
            missed = [value for value in compress(stored, map(test, folded, repeat(wanted))) if value not in exact]
            if named := self._named(comparison, missed, stored):
                description = (
                    f"Case and accents count, so {shown_string(text)} does not match "
                    f"these stored values in {subject}: {named}."
                )
                yield Notification(*kind, description, is_likely_mistake=not exact)
            elif self._is_thorough and is_complete and not exact:
                longer = sorted(compress(stored, map(operator.contains, folded, repeat(wanted))), key=len)
                if named := self._named(comparison, longer, stored):
                    advice = f"These stored values contain it: {named}."
                else:
                    advice = "It may be spelt differently: RETURN DISTINCT lists the values."
                yield Notification(*kind, f"No value in {subject} {verb} {shown_string(text)}. {advice}")

    def _stored(self, comparison: TextComparison, texts: Sequence[str]) -> tuple[dict[str, int], bool]:
        """Return some strings of the property, each with an element that has it, and whether there are no others."""
        view, element, key = self._view, comparison.element, comparison.key
        index = self._index_on(comparison)
        if self._is_thorough:
            count = THOROUGH_SAMPLE
        else:
            count = SAMPLE_MAX if index is None else INDEXED_SAMPLE
        slots, is_complete = sampled_slots(view, element, comparison.labels, key, count)
        values = bounded_values(view, element, slots, key)
        stored = {value: slot for value, slot in zip(values, slots.tolist(), strict=False) if type(value) is str}
        if is_complete and len(values) == len(slots):
            return stored, True
        if index is not None:  # a sample seldom has a value that is unique
            for text in texts:
                for spelling in dict.fromkeys((text, text.lower(), text.upper(), text.title(), text.capitalize())):
                    if holders := view.index_holders(index, [spelling]):
                        stored[spelling] = holders.min()
        return stored, False

    def _index_on(self, comparison: TextComparison) -> str | None:
        """Return the name of a usable range index on the property."""
        for index in self._view.indexes():
            is_on_key = index.kind.is_ordered and (index.element, index.keys) == (comparison.element, (comparison.key,))
            if is_on_key and index.labels[0] in comparison.labels and self._view.index_state(index.name).is_online:
                return index.name
        return None

    def _named(self, comparison: TextComparison, values: Iterable[str], stored: Mapping[str, int]) -> str:
        """Quote the first few values, without those that may not be shown."""
        shown = []
        for value in islice(values, NAMED_MAX):
            if self._is_public(comparison.element, stored[value]):
                if not self._disclosure.is_secret(comparison.key, value):
                    shown.append(shown_string(value))
        return ", ".join(shown)

    def _is_public(self, element: Element, slot: int) -> bool:
        return len(self._disclosure.public(self._view, element, np.array([slot], np.int64))) > 0


def _compared_texts(comparison: TextComparison, parameters: Mapping[str, Value]) -> list[str]:
    values: list[Value] = list(comparison.literals)
    for name in comparison.parameters:
        value = parameters.get(name)
        values += value[:TEXTS_MAX] if comparison.operator == "IN" and type(value) is list else [value]
    return [value for value in values[:TEXTS_MAX] if type(value) is str and 0 < len(value) <= LENGTH_MAX]


def _folded(texts: Iterable[str]) -> list[str]:
    """Remove the differences of case and accents.

    >>> _folded(["São Paulo", "STRASSE", "Straße"])
    ['sao paulo', 'strasse', 'strasse']
    """
    lower = list(map(str.casefold, texts))
    if all(map(str.isascii, lower)):
        return lower
    return list(map(partial(_ACCENTS.sub, ""), map(partial(unicodedata.normalize, "NFD"), lower)))

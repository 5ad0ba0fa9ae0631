"""The options of a full-text index, and how they turn an element's values into rows."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import groupby
from typing import Final, TypeAlias

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.spaces import SPACE
from memoradb.core.values import Value

from ..view import GraphView, IndexDefinition
from .corpus import K1
from .table import Row, Version

LAYOUT: Final = 2
"""Increase this when the stored arrays or the cutting of passages change, so that indexes are rebuilt."""

Analysed: TypeAlias = list[tuple[int, int, list[str], list[str]]]
"""The start, stop, terms and written words of each passage of a text, or of the whole text."""


class Settings:
    """The options of one index; see ``docs/memql/full-text.md``.

    The further option ``stored`` keeps properties with few distinct values beside the words. Only recall reads them.
    """

    def __init__(self, definition: IndexDefinition, is_earlier: bool = False) -> None:
        """With ``is_earlier``, texts are analysed as in the last release that did it differently."""
        # Imported lazily: compiling their patterns would delay every database without a full-text index by 15 ms.
        from .analyzer import analyzer, spelling
        from .passages import passages

        options, keys = dict(definition.options), definition.keys
        self._analyzer = str(options.get("analyzer", "english")), options.get("stop_words"), is_earlier
        self.analyze = analyzer(*self._analyzer)
        self.spelling = spelling(*self._analyzer)
        self.element = definition.element
        self._passages = passages
        self.fields = definition.fields
        self.weights = [float(options.get("weights", {}).get(name, 1)) for name in self.fields]
        self.saturation = 1.0 if options.get("scale") == "lucene" else K1 + 1
        """The most that a term can score, in units of its IDF. Lucene's BM25Similarity omits Okapi's factor."""
        self.has_passages = bool(options.get("passages"))
        neighbours = options.get("neighbours", {})
        self.relationship: str | None = neighbours.get("type")
        self.before: Sequence[float] = neighbours.get("before", ())
        self.after: Sequence[float] = neighbours.get("after", ())
        grouping = options.get("partition"), *options.get("stored", ())
        self.is_by_space = grouping[0] == SPACE
        self._group = [None if key is None else keys.index(key) for key in grouping]

    @property
    def origin(self) -> str:
        """A fingerprint of everything but the definition that determines the stored index."""
        from .analyzer import origin_of_words

        return f"{LAYOUT} {origin_of_words(*self._analyzer)}"

    def note_unused_words(self, count: int) -> None:
        """Run ``TokenCache.note_unused`` for the analyzer and the spelling, which other indexes may share."""
        for cache in (*self.analyze.caches, self.spelling.cache):
            cache.note_unused(count)

    def passages(self, text: str) -> Iterable[tuple[int, int]]:
        """Return the start and stop of each passage of a text, or of the whole text if the index has no passages."""
        return self._passages(text) if self.has_passages else [(0, len(text))]

    def analysed(self, text: str) -> Analysed:
        """Cut a text into passages, if the index has them, and these into terms and written words."""
        found: Analysed = []
        for start, stop in self.passages(text):
            check_cancelled()
            passage = text[start:stop]
            found.append((start, stop, self.analyze(passage), self.spelling(passage)))
        return found

    def group(self, values: Sequence[Value]) -> list[Value]:
        """Return the partition value and the stored values among an element's values."""
        return [None if place is None else values[place] for place in self._group]

    def rows(
        self, slot: int, values: Sequence[Value], position: int, analysed: Callable[[str], Analysed]
    ) -> Iterator[Row]:
        """Yield an element's rows; none if it has no text."""
        fields = [[] if text is None else analysed(text) for text in map(text_of, values[: len(self.fields)])]
        group = self.group(values)
        if self.has_passages:
            part = 0
            for field, found in enumerate(fields):
                before, after = [()] * field, [()] * (len(fields) - field - 1)
                for start, stop, own_terms, own_words in found:
                    terms, words = [*before, own_terms, *after], [*before, own_words, *after]
                    yield Row(position, slot, part, field, start, stop, group, terms, words)
                    part += 1
        elif any(fields):
            terms = [found[0][2] if found else () for found in fields]
            words = [found[0][3] if found else () for found in fields]
            yield Row(position, slot, 0, 0, 0, 0, group, terms, words)

    def written_words(self, view: GraphView, version: Version, rows: Iterable[int]) -> Iterator[list[list[str]]]:
        """Yield the written words in each field of some live rows, from the texts in a view of the same state."""
        for slot, own in groupby(rows, version.slots.item):
            texts = [text_of(view.item(self.element, slot, key)) or "" for key in self.fields]
            for row in own:
                check_cancelled()
                if self.has_passages:
                    field, start, stop = (version.columns[name].item(row) for name in ("field", "start", "stop"))
                    yield [self.spelling(text[start:stop]) if i == field else [] for i, text in enumerate(texts)]
                else:
                    yield list(map(self.spelling, texts))


def text_of(value: Value) -> str | None:
    """Return the text to index for a string or a list of strings, or None for other values."""
    if type(value) is str:
        return value
    if type(value) is list and value and all(type(item) is str for item in value):
        return "\n".join(value)
    return None

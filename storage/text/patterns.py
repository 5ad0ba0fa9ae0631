"""Find the rows whose written words match a prefix, wildcard, regular expression or fuzzy word.

All words that match count as one term. Their number has no limit, so the words of deleted and hidden rows, which stay
in the vocabularies, change neither a match nor a score.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from functools import reduce
from typing import Final, TypeAlias

import numpy as np

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.numeric.array_sets import is_in

from .analysis import is_unspaced
from .automaton import ANY_LETTER, ANYTHING, Expressions
from .corpus import Corpus, Counts
from .dictionaries import Vocabulary
from .regex_syntax import Regex
from .settings import Settings
from .stream import Stream
from .tokens import normalized
from .unspaced import UNSPACED, grams

Found: TypeAlias = list[Counts]
"""The matches in each searched field."""

_STAR: Final = "\U00013000"
_ONE: Final = "\U00013001"
"""Stand for the wildcards ``*`` and ``?``. They are hieroglyphs, which tokenizers keep within a word."""
_WILDCARDS: Final = {_STAR: ANYTHING, _ONE: ANY_LETTER}
_MARKED_END: Final = "\u1800"
"""The unspaced scripts before this letter, such as Thai, have combining marks."""


class Patterns:
    """Matches patterns in some fields. ``streams`` are those of ``WrittenWords.searched``."""

    def __init__(
        self, corpus: Corpus, settings: Settings, streams: Sequence[tuple[Stream, int]], fields: Sequence[int]
    ) -> None:
        self._corpus, self._streams, self._fields = corpus, streams, fields
        self._analyze, self._spelling = settings.analyze, settings.spelling

    def prefix(self, text: str) -> Found:
        """Find the words that start with a text."""
        return self._spanning(text + _STAR)

    def wildcard(self, text: str) -> Found:
        """Find the words that match a text with ``*``, ``?`` and backslashes."""
        if not text.strip("*"):
            lengths = [self._corpus.version.lengths[field] for field in self._fields]
            return [(np.flatnonzero(own).astype(np.int32), own[own > 0]) for own in lengths]
        return self._spanning(re.sub(r"\\(.)|(\?)|\*+", lambda sign: sign[1] or (_ONE if sign[2] else _STAR), text))

    def regex(self, text: str) -> Found:
        """Find the words that match a regular expression."""
        automaton = Regex(text, self._spelling.of).automaton()
        return self._having(lambda vocabulary: vocabulary.accepted_by(automaton))

    def word(self, text: str) -> Found:
        """Find a word in exactly this form."""
        word = self._spelling.of(text)
        return self._having(lambda vocabulary: vocabulary.numbers([word] if word in vocabulary else []))

    def whole(self, text: str) -> Found:
        """Find a word where it is not merely the tail of a compound, as ``3.11`` is of ``2.3.11``."""
        word, found = self._spelling.of(text), self.word(text)
        if not any(len(rows) for rows, _ in found):
            return found
        longer = self._having(lambda vocabulary: vocabulary.with_tail(word))
        rest = self._any([found, [(rows, -counts) for rows, counts in longer]])
        return [(rows[counts > 0], counts[counts > 0]) for rows, counts in rest]

    def near(self, text: str, edits_max: int) -> Iterator[tuple[int, Found]]:
        """Yield each number of edits with the words that are so far from a text, or from one of its words."""
        spelling = self._spelling
        forms = {form for word in (text, *spelling.wholes(text)) for form in spelling.forms(word)}
        near = [stream.vocabulary.near(forms, edits_max) for stream, _ in self._streams]
        for edits in sorted({edits for some in near for edits in some.values()}):
            numbers = [
                stream.vocabulary.numbers([word for word in some if some[word] == edits])
                for (stream, _), some in zip(self._streams, near, strict=True)
            ]
            yield edits, self._rows(numbers)

    def _spanning(self, pattern: str) -> Found:
        """Find a pattern as one word, or else its pieces between punctuation and scripts, as in ``well-kno*``."""
        whole = self._matching(pattern)
        if not self._spelling.splits or (pieces := self._pieces(pattern)) in ([], [pattern]):
            return whole
        each = (self._run(piece) if is_unspaced(piece) else self._matching(piece) for piece in pieces)
        return self._any([whole, reduce(both, each)])

    def _pieces(self, pattern: str) -> list[str]:
        """Return the pieces of a pattern that a row with such a text has among its words or terms."""
        pieces = self._spelling.wholes(UNSPACED.sub(r" \g<0> ", normalized(pattern)))
        pieces = [
            piece for piece in pieces if piece.strip(f"{_STAR}{_ONE}_'.") and not self._analyze.is_stop_word(piece)
        ]
        if len(pieces) > 1 and pieces[-1].endswith(_STAR):
            start = self._spelling.of(pieces[-1].rstrip(f"'.{_STAR}"))
            if any(self._spelling.of(word).startswith(start) for word in self._analyze.stop_words):
                pieces.pop()  # as in built-i*
        return pieces

    def _matching(self, pattern: str) -> Found:
        """Find the words that match a pattern as a whole."""
        parts = re.split(f"([{_STAR}{_ONE}])", self._spelling.of(pattern))
        if len(parts) == 1:
            return self.word(pattern)
        if parts[1:] == [_STAR, ""]:
            found = self._having(lambda vocabulary: vocabulary.numbers(vocabulary.with_prefix(parts[0])))
            may_be_complete = self._spelling.splits and parts[0].endswith((".", "'"))  # as at the end of a sentence
            return self._any([found, self.word(parts[0][:-1])]) if may_be_complete else found
        make = Expressions()
        automaton = make.automaton(make.sequence([_WILDCARDS.get(part) or make.text(part) for part in parts]))
        return self._having(lambda vocabulary: vocabulary.accepted_by(automaton))

    def _run(self, run: str) -> Found:
        """Find consecutive characters of an unspaced script. The marks of the last may not have been typed yet."""
        corpus, last, runs = self._corpus, grams(run)[-1], [run]
        if last < _MARKED_END:
            completed = [term for term in corpus.version.vocabulary.with_prefix(last) if len(grams(term)) == 1]
            runs = [run.removesuffix(last) + character for character in completed]
        return self._any([[corpus.occurrences(grams(one), field) for field in self._fields] for one in runs])

    def _any(self, ways: Sequence[Found]) -> Found:
        return [self._corpus.summed(found[place] for found in ways) for place in range(len(self._fields))]

    def _having(self, choose: Callable[[Vocabulary], IntArray]) -> Found:
        return self._rows([choose(stream.vocabulary) for stream, _ in self._streams])

    def _rows(self, numbers: Sequence[IntArray]) -> Found:
        """Find some words of each stream."""
        return [self._corpus.summed(self._counts(numbers, field)) for field in self._fields]

    def _counts(self, numbers: Sequence[IntArray], field: int) -> Iterator[Counts]:
        for (stream, stop), own in zip(self._streams, numbers, strict=True):
            wanted = np.sort(own.astype(np.int32)) * stream.fields + field
            for segment in stream.segments if len(wanted) else ():
                check_cancelled()
                rows, counts = segment.any_of(wanted)
                kept = rows.searchsorted(stop)
                yield rows[:kept], counts[:kept]


def both(first: Found, second: Found) -> Found:
    """Return the matches of ``second`` in the rows and fields that ``first`` has too."""
    found: Found = []
    for (required, _), (rows, counts) in zip(first, second, strict=True):
        kept = is_in(rows, required)
        found.append((rows[kept], counts[kept]))
    return found

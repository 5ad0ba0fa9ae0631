"""Deterministic automata for patterns of words, built from the derivatives of regular expressions (Brzozowski 1964).

``core.patterns`` matches one string at a time, and lacks Lucene's intersection and complement. An automaton reads the
next letter of all words at once. Whether a pattern is too complex depends only on the pattern, never on the words.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final, Literal, TypeAlias

import numpy as np

from memoradb.core import limits
from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import spend
from memoradb.core.errors import LimitError

from .letters import Letters

Kind: TypeAlias = Literal["empty", "range", "then", "star", "or", "not"]

NOTHING: Final = 0
ANYTHING: Final = 1
EMPTY: Final = 2
ANY_LETTER: Final = 3
"""The expressions that match no word, every word, the empty word, and each word of one letter."""


def too_complex() -> LimitError:
    """Return the error for a pattern whose automaton takes too long to build."""
    return LimitError(
        "A wildcard or regular expression of a full-text query is too complex.",
        limit="TEXT_PATTERN_STEPS_MAX",
        value=limits.TEXT_PATTERN_STEPS_MAX,
        hint="Shorten it, or use smaller counts of repetitions.",
    )


class Expressions:
    """Numbers regular expressions. Simplifying them as they are made keeps the number of their derivatives finite."""

    def __init__(self) -> None:
        self._nodes: list[tuple[Kind, tuple[int, ...]]] = []
        self._numbers: dict[tuple[Kind, tuple[int, ...]], int] = {}
        self._matches_empty: list[bool] = []
        self._derivatives: dict[tuple[int, int], int] = {}
        self._steps = 0
        self._node("or", (), False)
        self._node("not", (NOTHING,), True)
        self._node("empty", (), True)
        self.between("\0", "\U0010ffff")

    def _spend(self, steps: int) -> None:
        self._steps += steps
        spend(8 * steps)
        if self._steps > limits.TEXT_PATTERN_STEPS_MAX:
            raise too_complex()

    def _node(self, kind: Kind, parts: tuple[int, ...], matches_empty: bool) -> int:
        self._spend(len(parts))
        number = self._numbers.setdefault((kind, parts), len(self._nodes))
        if number == len(self._nodes):
            self._nodes.append((kind, parts))
            self._matches_empty.append(matches_empty)
        return number

    def between(self, low: str, high: str) -> int:
        """Match one letter of a range."""
        return self._node("range", (ord(low), ord(high) + 1), False)

    def text(self, text: str) -> int:
        """Match exactly a text."""
        return self.sequence([self.between(letter, letter) for letter in text])

    def sequence(self, parts: Sequence[int]) -> int:
        """Match the parts one after the other."""
        if NOTHING in parts:
            return NOTHING
        rest = EMPTY
        for part in reversed(parts):
            if rest == EMPTY:
                rest = part
            elif part != EMPTY:
                rest = self._node("then", (part, rest), self._matches_empty[part] and self._matches_empty[rest])
        return rest

    def repeated(self, part: int, least: int, most: int | None) -> int:
        """Match a part from ``least`` to ``most`` times, or without a limit."""
        self._spend(max(least, most or 0))
        if most is None:
            rest = ANYTHING if part in (ANY_LETTER, ANYTHING) else self._node("star", (part,), True)
        else:
            rest = EMPTY if least <= most else NOTHING
            for _ in range(least, most):
                rest = self.any_of((EMPTY, self.sequence((part, rest))))
        return self.sequence([part] * least + [rest])

    def any_of(self, parts: Iterable[int]) -> int:
        """Match what any part matches."""
        found: set[int] = set()
        for part in parts:
            kind, inner = self._nodes[part]
            found.update(inner if kind == "or" else (part,))
        if ANYTHING in found or len(found) == 1:
            return min(found)
        return self._node("or", tuple(sorted(found)), any(self._matches_empty[part] for part in found))

    def all_of(self, parts: Iterable[int]) -> int:
        """Match what all parts match."""
        return self.other_than(self.any_of(map(self.other_than, parts)))

    def other_than(self, part: int) -> int:
        """Match what a part does not match."""
        kind, inner = self._nodes[part]
        return inner[0] if kind == "not" else self._node("not", (part,), not self._matches_empty[part])

    def _after(self, expression: int, code: int) -> int:
        """Return the derivative: what must follow a first letter for a word to match."""
        self._spend(1)
        if (found := self._derivatives.get((expression, code))) is not None:
            return found
        kind, parts = self._nodes[expression]
        match kind:
            case "empty":
                found = NOTHING
            case "range":
                found = EMPTY if parts[0] <= code < parts[1] else NOTHING
            case "then":
                found = self.sequence((self._after(parts[0], code), parts[1]))
                if self._matches_empty[parts[0]]:
                    found = self.any_of((found, self._after(parts[1], code)))
            case "star":
                found = self.sequence((self._after(parts[0], code), expression))
            case "or":
                found = self.any_of([self._after(part, code) for part in parts])
            case "not":
                found = self.other_than(self._after(parts[0], code))
        self._derivatives[expression, code] = found
        return found

    def automaton(self, expression: int) -> Automaton:
        """Return the automaton of an expression; raise LimitError if it is too complex."""
        edges = sorted({edge for kind, parts in self._nodes if kind == "range" for edge in parts})
        states = list(dict.fromkeys((NOTHING, ANYTHING, expression)))
        numbers, moves = {state: number for number, state in enumerate(states)}, list[int]()
        try:
            for state in states:  # which grow meanwhile
                for code in edges[:-1]:
                    if (following := self._after(state, code)) not in numbers:
                        numbers[following] = len(states)
                        states.append(following)
                    moves.append(numbers[following])
        except RecursionError:
            raise too_complex() from None
        return Automaton(edges, moves, [self._matches_empty[state] for state in states], numbers[expression])


class Automaton:
    """Has a move for each state and class of letters, which ``edges`` delimit. The first two states are never left."""

    def __init__(self, edges: list[int], moves: list[int], accepts: list[bool], start: int) -> None:
        self._edges, self._moves, self._accepts = np.array(edges), np.array(moves), np.array(accepts)
        self._start = start

    def accepted(self, words: Letters) -> IntArray:
        """Return the numbers of the words that match."""
        width = len(self._edges) - 1
        classes = np.arange(width).repeat(np.diff(np.minimum(self._edges, int(words.codes.max()) + 1)))
        states = np.full(len(words.lengths), self._start)
        undecided, offset = np.flatnonzero(words.lengths), 0
        while len(undecided):
            check_cancelled()
            letters = classes.take(words.codes.take(words.starts.take(undecided) + offset))
            states[undecided] = reached = self._moves.take(states.take(undecided) * width + letters)
            offset += 1
            undecided = undecided.compress((reached > ANYTHING) & (words.lengths.take(undecided) > offset))
        return words.numbers.compress(self._accepts.take(states))

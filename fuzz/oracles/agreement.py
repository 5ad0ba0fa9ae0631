"""Differential testing of the engine against the reference interpreter.

Some differences are legal: the rows that an unordered LIMIT keeps, the order inside ``collect``, or whether 1 or 1.0
represents a group. On a mismatch, the reference is therefore rerun with all unspecified orders shuffled. The engine's
result is accepted if a rerun reproduces it, or if the reruns vary and one matches it up to order. The engine may also
fail on a value that is never used; the reference's eager mode reproduces that. Conversely, it need not
evaluate a condition for a row that other conditions rule out, so its result may be what the reference gives both if
the failing condition counts as true and if it counts as false. If the reference always gives the same, different
result, one of the two has a bug.
"""

from __future__ import annotations

import random
from dataclasses import dataclass
from enum import Enum
from functools import partial
from typing import Final

from .engine import Bench, Prepared
from .outcomes import Outcome, same, similar
from .reference.run import Exhausted, StandIn
from .steps import Steps

SHUFFLES: Final = 24
SHUFFLES_OF_SIMILAR: Final = 400
"""Number of reruns when results differ only in order: enough to hit an order that one shuffle in 20 produces."""

_DELETED: Final = {"DeleteConnectedNode at runtime", "EntityNotFound at runtime"}
"""Equivalent errors: deleting a connected node fails at the end of the statement, or earlier if a pattern reads it."""


class Verdict(Enum):
    """The result of comparing the engine with the reference."""

    AGREED = "agreed"
    SOME_ORDER = "agreed in some order"
    EAGER = "agreed where all is computed"
    RULED_OUT = "agreed without the error of a row that is ruled out"
    UNDECIDED = "undecided"
    EXHAUSTED = "too much to try"
    WRONG = "disagreed"


@dataclass
class Finding:
    """A mismatch, with the oracle that found it and both results."""

    oracle: str
    what: str
    expected: str
    found: str
    steps: Steps | None = None
    """How the shell shows it, or None if that takes options, files or a second session."""

    def text(self) -> str:
        """Format the finding for a report."""
        return f"{self.what}\nexpected: {self.expected}\nfound: {self.found}"


class Comparison:
    """Caches the reference's results for one query on one graph, and checks engine results against them."""

    def __init__(self, bench: Bench, prepared: Prepared, stand_in: StandIn = (), in_doubt: bool | None = None) -> None:
        self._bench = bench
        self._reference = partial(bench.reference, prepared, stand_in=stand_in, in_doubt=in_doubt)
        self._doubting = partial(Comparison, bench, prepared, stand_in) if in_doubt is None else None
        self._shuffled: list[Outcome] = []
        self._computed: Outcome | None = None
        self.expected = self._reference()

    def judge(self, found: Outcome) -> Verdict:
        """Decide whether ``found`` is a legal result of the query."""
        verdict = self._in_some_order(found)
        if verdict is not Verdict.WRONG or self.expected.error is None or self._doubting is None:
            return verdict
        try:
            verdicts = [self._doubting(value).judge(found) for value in (True, False)]
        except Exhausted:
            return Verdict.EXHAUSTED
        return Verdict.WRONG if Verdict.WRONG in verdicts else Verdict.RULED_OUT

    def _in_some_order(self, found: Outcome) -> Verdict:
        if same(self.expected, found) or {self.expected.error, found.error} == _DELETED:
            return Verdict.AGREED
        if found.error is not None and same(self._eager(), found):
            return Verdict.EAGER
        varied = False
        known = self._bench.known
        is_similar = similar(known, self.expected, found)
        for i in range(SHUFFLES_OF_SIMILAR if is_similar else SHUFFLES):
            if i == len(self._shuffled):
                try:
                    self._shuffled.append(self._reference(random.Random(i)))
                except Exhausted:
                    return Verdict.EXHAUSTED
            other = self._shuffled[i]
            varied = varied or not same(self.expected, other)
            if (varied and is_similar) or same(other, found):
                return Verdict.SOME_ORDER
        if not varied:
            return Verdict.WRONG
        if any(similar(known, other, found) for other in self._shuffled):
            return Verdict.SOME_ORDER
        return Verdict.UNDECIDED

    def _eager(self) -> Outcome:
        if self._computed is None:
            try:
                self._computed = self._reference(eager=True)
            except Exhausted:
                self._computed = self.expected
        return self._computed

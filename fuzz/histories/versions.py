"""Infers the version order of append-only lists from reads, and reports the anomalies that need no cycle search.

The longest read of a list defines its version order; every other read must be a prefix of it.

A transaction of unknown outcome counts as committed if a committed one read its writes. Otherwise it is treated as
aborted, which no read contradicts.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import accumulate
from typing import Final

from memoradb.core.errors import ArgumentError

from .operations import Append, Scalar, Transaction
from .text import brief_line_of, json_of
from .verdict import Anomaly

Values = tuple[Scalar, ...]

NOBODY: Final = -1


class Versions:
    """The version orders of all lists. Transactions are identified by their index in the history.

    Attributes:
        history: the transactions.
        committed: whether each transaction committed.
        order: for each key, the committed elements that were read. Keys without reads, or with contradictory reads,
            are omitted here and below.
        authors: for each key, the writer of each element of ``order``.
        unread: for each key, the committed writers of elements that were never read.
        reads: for each key, pairs of (length read, excluding the reader's own appends; reader).
        anomalies: the first anomaly of each name.
    """

    def __init__(self, history: Sequence[Transaction]) -> None:
        self.history = history
        self.committed = [transaction.outcome == "ok" for transaction in history]
        self.order: dict[Scalar, Values] = {}
        self.authors: dict[Scalar, list[int]] = {}
        self.unread: dict[Scalar, list[int]] = {}
        self.reads: dict[Scalar, list[tuple[int, int]]] = {}
        self.anomalies: dict[str, Anomaly[Transaction]] = {}
        self._readers: dict[Scalar, int] = {}
        """For each key, the transaction that read the longest list."""
        self._appended = _appended(history)
        self._find_longest()
        for number, transaction in enumerate(history):
            if self.committed[number]:
                self._read(number, transaction)
        for key in [*self.order]:
            self._attribute(key)

    def report(self, name: str, explanation: str, *numbers: int) -> None:
        """Record an anomaly with the transactions ``numbers`` as evidence, unless one of that name exists."""
        if name not in self.anomalies:
            shown = (f"  T{number}  {brief_line_of(self.history[number])}" for number in numbers)
            evidence = tuple(self.history[number] for number in numbers)
            self.anomalies[name] = Anomaly(name, "\n".join((explanation, *shown)), evidence)

    def _find_longest(self) -> None:
        """Find the longest read of each key.

        A read can prove that an unknown transaction committed, whose reads then count too, so this runs to a fixpoint.
        """
        fresh = [number for number, committed in enumerate(self.committed) if committed]
        unknown = any(transaction.outcome == "unknown" for transaction in self.history)
        while fresh:
            for number in fresh:
                for step in self.history[number].steps:
                    if not isinstance(step, Append) and step.values is not None:
                        if step.key not in self.order or len(step.values) > len(self.order[step.key]):
                            self.order[step.key] = step.values
                            self._readers[step.key] = number
            fresh = []
            for key, values in self.order.items() if unknown else ():
                by = self._appended.get(key, {})
                for author in (by.get(value, NOBODY) for value in values):
                    if author != NOBODY and not self.committed[author] and self.history[author].outcome == "unknown":
                        self.committed[author] = True
                        fresh.append(author)

    def _read(self, number: int, transaction: Transaction) -> None:
        """Check a transaction's reads against each other, its own appends, and the longest read."""
        found: dict[Scalar, Values | None] = {}
        """For each key, the elements written by other transactions; None after an internal anomaly."""
        own: dict[Scalar, Values] = {}
        for step in transaction.steps:
            key = step.key
            if isinstance(step, Append):
                own[key] = (*own.get(key, ()), step.value)
            elif step.values is not None:
                values, tail = step.values, own.get(key, ())
                others = values[: len(values) - len(tail)] if tail else values
                if found.setdefault(key, others) != others or values[len(others) :] != tail:
                    found[key] = None
                    self.report("internal", f"A transaction contradicts itself about {json_of(key)}.", number)
                if key in self.order and self.order[key][: len(values)] != values:
                    self._contradict(key, number, values)
        for key, others in found.items():
            if others is None:
                continue
            if key in own and any(value in others for value in own[key]):
                self.report("internal", f"A transaction reads from {json_of(key)} what it appends later.", number)
            elif key in self.order:
                self.reads.setdefault(key, []).append((len(others), number))

    def _contradict(self, key: Scalar, number: int, values: Values) -> None:
        """Report a read that is not a prefix of the longest one, and exclude the key from further checks."""
        reader = self._readers[key]
        reads = [(self.history[reader], self.order[key]), (self.history[number], values)]
        for (first, before), (second, after) in (reads, reads[::-1]):
            left = set(after)
            gone = next((value for value in before if value not in left), None)
            if gone is not None and first.outcome == "ok" and first.returned < second.invoked:
                what = f"{json_of(gone)} was in {json_of(key)}, and is gone."
                self.report("vanished element", what, reader, number)
                break
        else:
            self.report("incompatible order", f"No list {json_of(key)} begins with both reads.", reader, number)
        self._forget(key)

    def _forget(self, key: Scalar) -> None:
        del self.order[key]
        self.reads.pop(key, None)

    def _attribute(self, key: Scalar) -> None:
        """Find the writer of each version of a key, and report reads of invalid or intermediate versions."""
        by, values, name = self._appended.get(key, {}), self.order[key], json_of(key)
        seen = set(values)
        if len(seen) < len(values):
            self.report("duplicate element", f"A value is in {name} twice.", self._readers[key])
            return self._forget(key)
        if not self._in_own_order(key, by, {value: place for place, value in enumerate(values)}):
            return self._forget(key)
        authors = [by.get(value, NOBODY) for value in values]
        for place, author in enumerate(authors):
            if author == NOBODY or not self.committed[author]:
                self._report_author(key, place, author)
                authors[place] = NOBODY
        if NOBODY in authors:  # continue without the invalid elements
            known = [0, *accumulate(author != NOBODY for author in authors)]
            self.reads[key] = [(known[length], reader) for length, reader in self.reads.get(key, ())]
            self.order[key] = values = tuple(v for v, author in zip(values, authors, strict=True) if author != NOBODY)
            authors = [author for author in authors if author != NOBODY]
        self.authors[key] = authors
        last = {author: value for value, author in by.items()}
        for length, reader in self.reads.get(key, ()):
            if length and last[authors[length - 1]] != values[length - 1]:
                what = f"{json_of(values[length - 1])} was read from {name}, but its author appended more."
                self.report("G1b", what, authors[length - 1], reader)
        unread = (author for value, author in by.items() if value not in seen and self.committed[author])
        self.unread[key] = [*dict.fromkeys(unread)]

    def _report_author(self, key: Scalar, place: int, author: int) -> None:
        value, name = json_of(self.order[key][place]), json_of(key)
        reader = next((who for length, who in self.reads.get(key, ()) if length > place), self._readers[key])
        if author == NOBODY:
            self.report("unwritten element", f"{value} was read from {name}, and nobody appended it.", reader)
        else:
            self.report("G1a", f"{value} was read from {name}, but its author failed.", author, reader)

    def _in_own_order(self, key: Scalar, by: dict[Scalar, int], places: dict[Scalar, int]) -> bool:
        """Check that the observed appends of each transaction are a prefix of its appends, in order."""
        if len(set(by.values())) == len(by):
            return True
        own: dict[int, list[Scalar]] = {}
        for value, author in by.items():
            own.setdefault(author, []).append(value)
        for author, values in own.items():
            read = [value for value in values if value in places]
            if not self.committed[author] or sorted(read, key=places.__getitem__) == values[: len(read)]:
                continue
            if read == values[: len(read)]:
                name, what = "incompatible order", f"{json_of(key)} has the appends of a transaction in another order."
            else:
                name, what = (
                    "vanished element",
                    f"{json_of(key)} has some appends of a transaction, but lacks earlier ones.",
                )
            self.report(name, what, author, self._readers[key])
            return False
        return True


def _appended(history: Sequence[Transaction]) -> dict[Scalar, dict[Scalar, int]]:
    """Map each key and value to the transaction that appended it."""
    appended: dict[Scalar, dict[Scalar, int]] = {}
    for number, transaction in enumerate(history):
        for step in transaction.steps:
            if isinstance(step, Append):
                by = appended.setdefault(step.key, {})
                if step.value in by:
                    what = f"{json_of(step.value)} is appended to {json_of(step.key)} twice."
                    raise ArgumentError(what, hint="Each needs a value of its own: it tells who was read.")
                by[step.value] = number
    return appended

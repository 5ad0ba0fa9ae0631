"""The newest commits, decoded and indexed by element, so that a series of undos reads each commit once."""

from __future__ import annotations

from bisect import bisect_right, insort
from collections import defaultdict
from collections.abc import Iterator
from operator import itemgetter
from typing import Any, Final

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import ArgumentError
from memoradb.memql.past import Commit, History
from memoradb.storage.changeset import Changeset
from memoradb.storage.history import records
from memoradb.storage.history.versions import Version, version_at, versions
from memoradb.storage.view import Element

COMMITS_MAX: Final = 8_192
CHANGES_MAX: Final = 100_000
"""The changes to elements beyond which no further commit is held. Older ones are searched for in the log."""


class LogTail:
    """Holds the commits between two log positions. One undo uses it at a time."""

    def __init__(self, history: History, position: int) -> None:
        self._history: Any = history
        self._clear(position)

    def _clear(self, position: int) -> None:
        self._start = self._end = position
        self._size = 0
        self._commits: dict[int, records.Commit] = {}
        """By transaction number."""
        self._changing: dict[tuple[Element, int], set[int]] = defaultdict(set)
        """The transactions that update each element, or delete a node."""
        self._creating: dict[Element, list[tuple[int, int, int]]] = defaultdict(list)
        """The first id, the end id and the transaction of each run of new elements, ascending."""

    def cover(self, number: int, position: int) -> None:
        """Hold the commits from transaction ``number`` up to a position if they fit, and otherwise none."""
        if position < self._end or self._start < self._history.horizon or not self._add(self._end, position):
            self._clear(position)
        self._end = position
        start = min(self._start, self.commit(number).position - 1)
        if self._add(start, self._start):
            self._start = start
        else:
            self._clear(position)

    def _add(self, after: int, upto: int) -> bool:
        if len(self._commits) + upto - after > COMMITS_MAX:
            return False
        for commit in self._history.changes(after, upto):
            check_cancelled()
            if self._size > CHANGES_MAX:
                return False
            changes, number = commit.changeset, commit.transaction
            self._commits[number], self._size = commit, self._size + changes.size
            for element, runs in ((Element.NODE, changes.new_nodes), (Element.RELATIONSHIP, changes.new_relationships)):
                for run in runs:
                    insort(self._creating[element], (run.first_id, run.first_id + run.count, number))
            changed = [(put.element, put.ids) for put in changes.properties]
            changed += [(Element.NODE, ids) for ids in (changes.delete_nodes, *(put.ids for put in changes.labels))]
            for element, ids in changed:
                for id in ids.tolist():
                    self._changing[element, id].add(number)
        return True

    def commit(self, number: int) -> Commit:
        """Return a transaction, or raise ``ArgumentError`` or ``HistoryUnavailable``."""
        found = self._commits.get(number) or self._history.commit_at(self._history.position_of_transaction(number))
        if found is None or found.transaction != number or found.position > self._end:
            raise ArgumentError(f"There is no transaction {number}.")
        return found

    def versions(self, element: Element, id: int, after: int) -> Iterator[Version]:
        """Yield an element's versions, from one at or before the position ``after`` if it existed then."""
        if after < self._start:
            return self._history.element_history(element, id, self._end, check_cancelled, after)
        runs, numbers, first = self._creating[element], {*self._changing.get((element, id), ())}, None
        if (place := bisect_right(runs, id, key=itemgetter(0))) and id < runs[place - 1][1]:
            numbers.add(runs[place - 1][2])
        else:
            start = records.Commit(self._start, 0, 0, Changeset())
            first = version_at(self._history.at(self._start), element, id, start)
        return versions([self._commits[number] for number in sorted(numbers)], element, id, first)

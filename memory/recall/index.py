"""The passage index of one space: postings, the order within sessions, and columns for filtering and ranking.

An index is immutable. A change returns a new version that shares the unchanged data, so readers of older snapshots are
unaffected and each transaction can have its own version.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from functools import cached_property
from typing import Any, Final

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray

from memoradb.core.columns import BoolArray, FloatArray, IntArray
from memoradb.core.growth import grown
from memoradb.core.pieces import ITEMS, spend
from memoradb.core.temporal import DateTime

from .passages import passages
from .patterns import is_standing, names_time
from .postings import Postings, Postings32
from .speakers import Speakers, role_of
from .vectors import Vectors
from .words import tokens, words_of

NO_TIME: Final = np.iinfo(np.int64).min
"""Value of the ``at`` and ``day`` columns for a memory without a time."""

_YEARS_MAX: Final = 50

_COLUMNS: Final[dict[str, type]] = {
    "memory": np.int64,
    "start": np.int32,
    "stop": np.int32,
    "length": np.int32,
    "session": np.int32,
    "speaker": np.int32,
    "labels": np.int32,
    "status": np.int32,
    "importance": np.int8,
    "confidence": np.int8,
    "at": np.int64,
    "follows": np.int64,  # node id of the preceding memory, or -1; set on first passages only
    "session_link": np.int64,
    "order_link": np.int64,
    "vector": np.int32,  # position in ``Vectors``, or -1; set on first passages only
    "day": np.int64,
    "assistant": np.bool_,
    "timely": np.bool_,
    "standing": np.bool_,
}


class Memory(Struct, frozen=True):
    """The fields of a memory that are indexed."""

    id: int
    """The node id. Ids increase, so ranking uses them to break ties in favour of newer memories."""
    text: str
    speaker: str | None = None
    role: str | None = None
    """``person`` or ``assistant``; None infers the role from the speaker's name."""
    session: int | None = None
    after: int | None = None
    """Node id of the preceding memory in the session."""
    at: DateTime | None = None
    labels: tuple[str, ...] = ()
    """The labels that give the memory's type."""
    status: str = "active"
    importance: int = 3
    confidence: int = 3
    session_link: int = -1
    order_link: int = -1
    """Id of the incoming ``NEXT`` relationship, or -1. ``session_link`` is the id of ``IN_SESSION``."""
    vector: NDArray[np.float32] | None = None
    """Unit vector of the start of the text. All vectors in an index come from one embedder."""


class Numbers(dict[Any, int]):
    """Dictionary encoding: assigns each value the next code when it is first looked up."""

    def __missing__(self, name: Any) -> int:
        number = self[name] = len(self)
        return number


class _Storage:
    """Append-only data shared by the versions of an index."""

    def __init__(self) -> None:
        self.used = 0
        self.columns = {name: np.zeros(0, dtype) for name, dtype in _COLUMNS.items()}
        self.postings = Postings()
        self.vectors = Vectors()
        self.speakers = Speakers()
        self.numbers = {name: Numbers() for name in ("session", "labels", "status")}
        """Dictionaries of the encoded columns."""

    def branch(self, count: int) -> _Storage:
        """Fork the storage after ``count`` rows, for a version that diverges from the newest."""
        other = _Storage()
        other.used = count
        other.columns = {name: column[:count].copy() for name, column in self.columns.items()}
        other.postings = Postings(self.postings, count)
        other.vectors = Vectors(self.vectors)
        other.speakers, other.numbers = self.speakers, self.numbers
        return other

    def append(self, rows: Sequence[Mapping[str, int]], words: Sequence[Sequence[str]]) -> None:
        """Append passages with their words."""
        used, total = self.used, self.used + len(rows)
        for name in _COLUMNS:
            column = self.columns[name] = grown(self.columns[name], total, used)
            column[used:total] = [row[name] for row in rows]
        self.postings.add(used, words)
        self.used = total


_EMPTY_LINKS: Final = np.full(1, -1, np.int32)


class RecallIndex:
    """One version of the index, with a row per passage. Callers must not modify its arrays.

    Rows of changed or deleted memories remain, but are cleared in ``alive``.
    """

    def __init__(self) -> None:
        self._storage = _Storage()
        self.count = 0
        self.alive: BoolArray = np.zeros(0, np.bool_)
        self.before: NDArray[np.int32] = _EMPTY_LINKS
        """Each row's predecessor in its session, or -1. An extra last entry makes ``before[-1]`` -1 as well."""
        self.after: NDArray[np.int32] = _EMPTY_LINKS
        self._only: dict[frozenset[str], RecallIndex] = {}

    # --- changing

    def changed(
        self,
        memories: Sequence[Memory] = (),
        gone: Collection[int] = (),
        lock: AbstractContextManager[Any] | None = None,
    ) -> RecallIndex:
        """Return a version with ``memories`` inserted or replaced and the node ids in ``gone`` removed.

        Versions share their storage, which ``lock`` guards. Texts are analysed before, where cancelling is safe.
        """
        analysed = list(map(_analysed, memories))
        old = self.rows_of(np.fromiter((*gone, *(memory.id for memory in memories)), np.int64))
        with lock or nullcontext():
            storage = self._storage if self._storage.used == self.count else self._storage.branch(self.count)
            rows, words = _passages_of(memories, analysed, storage)
            if rows:
                storage.append(rows, words)
            made = self._without(old, storage, storage.used)
        made._link(self.count, old)
        return made

    def only(self, statuses: frozenset[str]) -> RecallIndex:
        """Return a version that contains only memories with one of these statuses."""
        known = self._only.get(statuses)
        if known is None:
            others = np.flatnonzero(self.alive & ~self.holds("status", np.arange(self.count), statuses.__contains__))
            known = self._only[statuses] = self._without(others, self._storage, self.count) if len(others) else self
        return known

    def _without(self, rows: IntArray, storage: _Storage, count: int) -> RecallIndex:
        """Return a version without ``rows``, extended to ``count`` rows. The new rows are not linked yet."""
        made = RecallIndex()
        made._storage, made.count = storage, count
        made.alive = np.ones(made.count, np.bool_)
        made.alive[: self.count] = self.alive
        made.alive[rows] = False
        made.before, made.after = _longer(self.before, made.count), _longer(self.after, made.count)
        made.after[made.before[rows]] = made.before[made.after[rows]] = -1
        made.before[rows] = made.after[rows] = -1
        return made

    def rows_of(self, ids: IntArray) -> IntArray:
        """Return the live rows of these memories in ascending order."""
        if not len(ids) or not self.count:
            return np.zeros(0, np.int64)
        of = self.column("memory")
        found = of == ids[0] if len(ids) == 1 else np.isin(of, ids)
        return np.flatnonzero(found & self.alive)

    def linked_by(self, relationships: IntArray) -> IntArray:
        """Return the node ids of memories whose session or order depends on one of these relationships."""
        links = np.isin(self.column("session_link"), relationships) | np.isin(self.column("order_link"), relationships)
        return self.column("memory")[links & self.alive].astype(np.int64)

    def _link(self, first_new: int, old: IntArray) -> None:
        """Link the new rows into their sessions and repair the links around removed rows."""
        before, after, of, follows = self.before, self.after, self.column("memory"), self.column("follows")
        new = np.arange(first_new, self.count)
        inside = new[1:][of[new[1:]] == of[new[:-1]]]
        before[inside], after[inside - 1] = inside - 1, inside
        # Relink every memory that is adjacent to a changed one.
        touched = np.concatenate((old, new))
        leaders = np.unique(np.concatenate((of[touched], follows[touched])))
        heads = np.flatnonzero(self.alive & (follows >= 0) & np.isin(follows, leaders))
        heads = heads[np.argsort(of[heads])]
        rows = self.rows_of(follows[heads])
        if not len(rows):
            return
        rows = rows[np.argsort(of[rows], kind="stable")]
        last = np.searchsorted(of[rows], follows[heads], "right") - 1
        known = (of[rows[last]] == follows[heads]) & (follows[heads] != of[heads])
        heads, last = heads[known], rows[last[known]]
        after[last], before[heads] = heads, last
        before[heads[after[last] != heads]] = -1  # if a memory has several successors, the newest wins

    # --- reading

    def column(self, name: str) -> NDArray[Any]:
        """Return a column's values for all rows. Callers must not modify the array."""
        return self._storage.columns[name][: self.count]

    @property
    def speakers(self) -> Speakers:
        """The speaker dictionary, which is shared with other versions."""
        return self._storage.speakers

    def speaks(self, number: int) -> bool:
        """Return whether this version contains a passage by the speaker."""
        return bool((self.alive & (self.column("speaker") == number)).any())

    def holds(self, column: str, rows: IntArray, test: Callable[[Any], bool]) -> BoolArray:
        """Return a mask of the rows whose ``session``, ``labels`` or ``status`` value passes ``test``."""
        passes = np.array([test(value) for value in list(self._storage.numbers[column])], np.bool_)
        return passes[self.column(column)[rows]]

    @cached_property
    def passages(self) -> int:
        """The number of live passages."""
        return int(np.count_nonzero(self.alive))

    @cached_property
    def relative_length(self) -> FloatArray:
        """Each row's length divided by the mean passage length."""
        length = self.column("length")
        return length / max(1.0, float(length.sum(where=self.alive)) / max(1, self.passages))

    @cached_property
    def session_sizes(self) -> IntArray:
        """The number of live passages for each session code."""
        return np.bincount(self.column("session")[self.alive])

    @cached_property
    def years(self) -> range:
        """The years that the memories span, going back at most ``_YEARS_MAX`` from the newest."""
        day = self.column("day")
        known = day[self.alive & (day != NO_TIME)]
        if not len(known):
            return range(0)
        limits = np.array((known.min(), known.max()), "datetime64[D]").astype("datetime64[Y]").astype(np.int64) + 1970
        return range(max(int(limits[0]), int(limits[1]) - _YEARS_MAX), int(limits[1]) + 1)

    def nearness(self, vector: NDArray[np.float32]) -> FloatArray:
        """Return the z-score of each row's cosine similarity to ``vector``, or 0 for rows without a vector."""
        found = np.zeros(self.count)
        rows = np.flatnonzero(self.alive & (self.column("vector") >= 0))
        if len(rows):
            cosines = self._storage.vectors.products(vector)[self.column("vector")[rows]]
            found[rows] = (cosines - cosines.mean()) / (cosines.std() or 1.0)
        return found

    def find(self, word: str) -> Postings32:
        """Return the live rows containing a word, ascending, and its frequencies, in shape (2, found)."""
        found = self._storage.postings.find(word, self.count)
        if self.passages < self.count and found.shape[1]:
            return found[:, self.alive[found[0]]]
        return found


def _longer(links: NDArray[np.int32], count: int) -> NDArray[np.int32]:
    longer = np.full(count + 1, -1, np.int32)
    longer[: len(links)] = links
    return longer


_Passage = tuple[int, int, list[str], bool, bool]
"""A passage's start, stop and words, whether it names a time, and whether it states a standing preference."""


def _analysed(memory: Memory) -> list[_Passage]:
    analysed: list[_Passage] = []
    for start, stop in passages(memory.text):
        spend(stop - start + 16)
        text = memory.text[start:stop]
        found = tokens(text)
        lowered = set(map(str.lower, found))
        analysed.append((start, stop, words_of(found), names_time(lowered, text), is_standing(lowered, text)))
    return analysed


def _passages_of(
    memories: Sequence[Memory], analysed: list[list[_Passage]], storage: _Storage
) -> tuple[list[dict[str, int]], list[list[str]]]:
    """Return the column values and the words of each passage."""
    rows: list[dict[str, int]] = []
    texts: list[list[str]] = []
    sessions, labels, statuses = (storage.numbers[name] for name in ("session", "labels", "status"))
    for memory, parts in zip(memories, analysed, strict=True):
        assistant = role_of(memory.speaker, memory.role) == "assistant"
        at = memory.at
        shared = {
            "memory": memory.id,
            # A memory without a session forms a session of its own.
            "session": sessions[memory.id if memory.session is None else memory.session],
            "speaker": storage.speakers.number(memory.speaker and memory.speaker[:ITEMS]),
            "labels": labels[memory.labels],
            "status": statuses[memory.status],
            "importance": memory.importance,
            "confidence": memory.confidence,
            "at": NO_TIME if at is None else at.utc_ns() // 1000,
            "day": NO_TIME if at is None else at.days,
            "session_link": memory.session_link,
            "order_link": memory.order_link,
            "assistant": assistant,
        }
        follows = -1 if memory.after is None else memory.after
        vector = -1 if memory.vector is None else storage.vectors.add(memory.vector)
        for start, stop, words, timely, standing in parts:
            texts.append(words)
            rows.append(
                {
                    **shared,
                    "start": start,
                    "stop": stop,
                    "length": len(words),
                    "follows": follows,
                    "vector": vector,
                    "timely": timely,
                    "standing": not assistant and standing,
                }
            )
            follows = vector = -1
    return rows, texts

"""The passages of one space, as far as recall asks for them: words, order within sessions, and a few columns.

An index is a value: a change makes another one, which shares what stays the same. So readers of older states go on
undisturbed, and a transaction has its own.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from functools import cached_property
from typing import Any, Final

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray

from memoradb.core.columns import BoolArray, FloatArray, IntArray
from memoradb.core.growth import grown
from memoradb.core.temporal import DateTime

from .passages import passages
from .patterns import is_standing, names_time
from .postings import Postings, Postings32
from .speakers import Speakers, role_of
from .vectors import Vectors
from .words import tokens, words_of

NO_TIME: Final = np.iinfo(np.int64).min
"""``at`` of a memory without time."""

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
    "follows": np.int64,  # the memory before it, -1 for none and for all but a memory's first passage
    "session_link": np.int64,
    "order_link": np.int64,
    "vector": np.int32,  # its number, -1 for none and for all but a memory's first passage
    "day": np.int64,
    "assistant": np.bool_,
    "timely": np.bool_,
    "standing": np.bool_,
}


class Memory(Struct, frozen=True):
    """What recall knows of a memory."""

    id: int
    """Its node's. Ids grow, so of two equal hits the one with the higher id is the newer."""
    text: str
    speaker: str | None = None
    role: str | None = None
    """``person`` or ``assistant``; None: by the speaker's name."""
    session: int | None = None
    after: int | None = None
    """The memory that comes before it in its session."""
    at: DateTime | None = None
    labels: tuple[str, ...] = ()
    """Its types."""
    status: str = "active"
    importance: int = 3
    confidence: int = 3
    session_link: int = -1
    order_link: int = -1
    """The relationships that say its session, and what comes before it."""
    vector: NDArray[np.float32] | None = None
    """Of the text or its beginning, of length 1; all are of one embedder."""


class Numbers(dict[Any, int]):
    """Numbers for names, in the order in which they are first asked for."""

    def __missing__(self, name: Any) -> int:
        number = self[name] = len(self)
        return number


class _Storage:
    """What all states of an index share: it only grows."""

    def __init__(self) -> None:
        self.used = 0
        self.columns = {name: np.zeros(0, dtype) for name, dtype in _COLUMNS.items()}
        self.postings = Postings()
        self.vectors = Vectors()
        self.speakers = Speakers()
        self.numbers = {name: Numbers() for name in ("session", "labels", "status")}
        """What stands for values in these columns."""

    def branch(self, count: int) -> _Storage:
        """One that goes on after ``count`` rows in another way."""
        other = _Storage()
        other.used = count
        other.columns = {name: column[:count].copy() for name, column in self.columns.items()}
        other.postings = Postings(self.postings, count)
        other.vectors = Vectors(self.vectors)
        other.speakers, other.numbers = self.speakers, self.numbers
        return other

    def append(self, rows: Sequence[Mapping[str, int]], words: Sequence[Sequence[str]]) -> None:
        """More passages."""
        used, total = self.used, self.used + len(rows)
        for name in _COLUMNS:
            column = self.columns[name] = grown(self.columns[name], total, used)
            column[used:total] = [row[name] for row in rows]
        self.postings.add(used, words)
        self.used = total


_EMPTY_LINKS: Final = np.full(1, -1, np.int32)


class RecallIndex:
    """One state. Rows are passages; ``None`` of its arrays may be written to.

    Rows of memories that changed or are gone stay, but not ``alive``.
    """

    def __init__(self) -> None:
        self._storage = _Storage()
        self.count = 0
        self.alive: BoolArray = np.zeros(0, np.bool_)
        self.before: NDArray[np.int32] = _EMPTY_LINKS
        """For each row the one before it in its session, -1 for none. One longer than there are rows: so -1 has -1."""
        self.after: NDArray[np.int32] = _EMPTY_LINKS
        self._only: dict[frozenset[str], RecallIndex] = {}

    # --- changing

    def changed(self, memories: Sequence[Memory] = (), gone: Collection[int] = ()) -> RecallIndex:
        """With these memories, new or in place of what is known by their ids, and without those that are gone."""
        storage = self._storage if self._storage.used == self.count else self._storage.branch(self.count)
        old = self.rows_of(np.fromiter((*gone, *(memory.id for memory in memories)), np.int64))
        rows, words = _passages_of(memories, storage)
        if rows:
            storage.append(rows, words)
        made = self._without(old, storage, storage.used)
        made._link(self.count, old)
        return made

    def only(self, statuses: frozenset[str]) -> RecallIndex:
        """As if there were no memories but those in these states."""
        known = self._only.get(statuses)
        if known is None:
            others = np.flatnonzero(self.alive & ~self.holds("status", np.arange(self.count), statuses.__contains__))
            known = self._only[statuses] = self._without(others, self._storage, self.count) if len(others) else self
        return known

    def _without(self, rows: IntArray, storage: _Storage, count: int) -> RecallIndex:
        """Without some rows, and with more that the storage has up to ``count``, which stand for themselves yet."""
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
        """The living rows of these memories, ascending."""
        if not len(ids) or not self.count:
            return np.zeros(0, np.int64)
        of = self.column("memory")
        found = of == ids[0] if len(ids) == 1 else np.isin(of, ids)
        return np.flatnonzero(found & self.alive)

    def linked_by(self, relationships: IntArray) -> IntArray:
        """Ids of the memories whose session or place in it rests on one of these."""
        links = np.isin(self.column("session_link"), relationships) | np.isin(self.column("order_link"), relationships)
        return self.column("memory")[links & self.alive].astype(np.int64)

    def _link(self, first_new: int, old: IntArray) -> None:
        """Put the new rows into their sessions' order, and let others follow those who come next now."""
        before, after, of, follows = self.before, self.after, self.column("memory"), self.column("follows")
        new = np.arange(first_new, self.count)
        inside = new[1:][of[new[1:]] == of[new[:-1]]]
        before[inside], after[inside - 1] = inside - 1, inside
        # Whatever follows, or is followed by, what changed.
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
        before[heads[after[last] != heads]] = -1  # of several that follow one memory, the newest does

    # --- reading

    def column(self, name: str) -> NDArray[Any]:
        """A column's value for each row. Not to be written to."""
        return self._storage.columns[name][: self.count]

    @property
    def speakers(self) -> Speakers:
        """Who spoke, here or in another state."""
        return self._storage.speakers

    def speaks(self, number: int) -> bool:
        """Whether anything that a speaker said is here."""
        return bool((self.alive & (self.column("speaker") == number)).any())

    def holds(self, column: str, rows: IntArray, test: Callable[[Any], bool]) -> BoolArray:
        """Of each of these rows, whether its value passes: a session, a tuple of labels or a status."""
        passes = np.array([test(value) for value in list(self._storage.numbers[column])], np.bool_)
        return passes[self.column(column)[rows]]

    @cached_property
    def passages(self) -> int:
        """How many there are."""
        return int(np.count_nonzero(self.alive))

    @cached_property
    def relative_length(self) -> FloatArray:
        """Of each row, 1 is the mean."""
        length = self.column("length")
        return length / max(1.0, float(length.sum(where=self.alive)) / max(1, self.passages))

    @cached_property
    def session_sizes(self) -> IntArray:
        """Passages by number of session."""
        return np.bincount(self.column("session")[self.alive])

    @cached_property
    def years(self) -> range:
        """Those in which memories were made; the newest, if they are many."""
        day = self.column("day")
        known = day[self.alive & (day != NO_TIME)]
        if not len(known):
            return range(0)
        limits = np.array((known.min(), known.max()), "datetime64[D]").astype("datetime64[Y]").astype(np.int64) + 1970
        return range(max(int(limits[0]), int(limits[1]) - _YEARS_MAX), int(limits[1]) + 1)

    def nearness(self, vector: NDArray[np.float32]) -> FloatArray:
        """Of each row: how much nearer than most its vector is, in standard deviations; 0 for rows without."""
        found = np.zeros(self.count)
        rows = np.flatnonzero(self.alive & (self.column("vector") >= 0))
        if len(rows):
            cosines = self._storage.vectors.products(vector)[self.column("vector")[rows]]
            found[rows] = (cosines - cosines.mean()) / (cosines.std() or 1.0)
        return found

    def find(self, word: str) -> Postings32:
        """Living rows that hold a word, ascending, and how often: shape (2, found)."""
        found = self._storage.postings.find(word, self.count)
        if self.passages < self.count and found.shape[1]:
            return found[:, self.alive[found[0]]]
        return found


def _longer(links: NDArray[np.int32], count: int) -> NDArray[np.int32]:
    longer = np.full(count + 1, -1, np.int32)
    longer[: len(links)] = links
    return longer


def _passages_of(memories: Sequence[Memory], storage: _Storage) -> tuple[list[dict[str, int]], list[list[str]]]:
    """Rows, by column, and their words."""
    rows: list[dict[str, int]] = []
    texts: list[list[str]] = []
    sessions, labels, statuses = (storage.numbers[name] for name in ("session", "labels", "status"))
    for memory in memories:
        assistant = role_of(memory.speaker, memory.role) == "assistant"
        at = memory.at
        shared = {
            "memory": memory.id,
            # A memory without session is one of its own.
            "session": sessions[memory.id if memory.session is None else memory.session],
            "speaker": storage.speakers.number(memory.speaker),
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
        for start, stop in passages(memory.text):
            text = memory.text[start:stop]
            found = tokens(text)
            lowered = set(map(str.lower, found))
            words = words_of(found)
            texts.append(words)
            rows.append(
                {
                    **shared,
                    "start": start,
                    "stop": stop,
                    "length": len(words),
                    "follows": follows,
                    "vector": vector,
                    "timely": names_time(lowered, text),
                    "standing": not assistant and is_standing(lowered, text),
                }
            )
            follows = vector = -1
    return rows, texts

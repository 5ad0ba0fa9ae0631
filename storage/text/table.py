"""The rows of a full-text index: one for each version of an element, or for each passage of that version.

Rows and their deaths are appended in log order, so the state at a log position is a prefix of both: a ``Version``.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping, Sequence
from itertools import accumulate, chain
from operator import attrgetter
from typing import Final

import numpy as np
from msgspec import Struct

from memoradb.core.array_sets import is_in
from memoradb.core.columns import BoolArray, IntArray, ListColumn
from memoradb.core.footprint import array_bytes
from memoradb.core.growth import grown
from memoradb.core.pieces import paced
from memoradb.core.serde import decode_column, encode_column
from memoradb.core.values import Value

from ..disk.section import Section
from .dictionaries import Groups, Vocabulary
from .segment import Numbers, Segment, extended

LATEST: Final = 1 << 62
"""A log position beyond every commit."""
APPENDED_SIZE: Final = 1 << 16
"""Tokens appended per step."""
COPIED_ROWS: Final = 64
"""Rows copied per step of a compaction."""

_COLUMNS: Final = ("slot", "part", "field", "start", "stop", "group", "partition")
_FIRST: Final = attrgetter("first")


class Row(Struct, frozen=True, gc=False):
    """An analysed element, or its passage number ``part``: the characters ``start`` to ``stop`` of a ``field``."""

    born: int
    slot: int
    part: int
    field: int
    start: int
    stop: int
    group: Sequence[Value]
    terms: Sequence[Sequence[str]]
    """The terms of each field in text order."""


class Version:
    """The state of a table at a log position. The last of its ``segments`` may also hold newer rows."""

    def __init__(self, table: Table, count: int, deaths: int) -> None:
        self.count, self.fields = count, table.fields
        self.vocabulary, self.groups = table.vocabulary, table.groups
        self.segments = tuple(segment for segment in table.segments if segment.first < count)
        self.columns = {name: column[:count] for name, column in table.columns.items()}
        self.slots: IntArray = self.columns["slot"]
        self.lengths = [self.columns[f"length-{field}"] for field in range(self.fields)]
        self.born, self.dead = table.born[:count], table.dead[:deaths]

    def alive(self) -> BoolArray:
        """Return a new mask of the live rows."""
        mask = np.ones(self.count, np.bool_)
        mask[self.dead] = False
        return mask

    def last_rows(self, top: int = 0) -> Numbers:
        """Return each element's last live row or -1, by slot, for at least ``top`` slots."""
        rows = np.flatnonzero(self.alive())
        last = np.full(max(top, self.slots.max(initial=-1) + 1), -1, np.int32)
        last[self.slots.take(rows)] = rows
        return last

    def tokens(self, row: int) -> Numbers:
        """Return a row's tokens in text order."""
        segment = self.segments[bisect_right(self.segments, row, key=_FIRST) - 1]
        row -= segment.first
        return segment.tokens[segment.starts.item(row) : segment.starts.item(row + 1)]

    def row(self, row: int) -> Row:
        """Return a row as it was appended."""
        terms: list[list[str]] = [[] for _ in range(self.fields)]
        for token in paced(self.tokens(row).tolist()):
            terms[token % self.fields].append(self.vocabulary.terms[token // self.fields])
        slot, part, field, start, stop, group, _ = (self.columns[name].item(row) for name in _COLUMNS)
        return Row(self.born.item(row), slot, part, field, start, stop, self.groups.values[group], terms)


class Table:
    """Supports one writer and concurrent readers: the writer advances ``count`` and ``deaths`` last."""

    def __init__(self, fields: int) -> None:
        self.fields = fields
        self.vocabulary, self.groups = Vocabulary(), Groups()
        self.segments: tuple[Segment, ...] = ()
        names = (*_COLUMNS, *(f"length-{field}" for field in range(fields)))
        self.columns: dict[str, Numbers] = {n: np.zeros(0, np.int64 if n == "slot" else np.int32) for n in names}
        self.count = self.deaths = 0
        self.born = self.dead = self._died = np.zeros(0, np.int64)
        self._last: Numbers | None = None
        """The writer's ``last_rows``, built on the first removal."""
        self._shares_dictionaries = False

    @property
    def memory_bytes(self) -> int:
        """Estimated memory use in bytes."""
        rows = array_bytes(*(column[: self.count] for column in (self.born, *self.columns.values())))
        parts = (self.vocabulary, self.groups, *self.segments)
        return rows + array_bytes(self.dead, self._died) + sum(part.memory_bytes for part in parts)

    def extent(self, position: int) -> tuple[int, int]:
        """Return the numbers of rows and of deaths up to ``position``."""
        count, deaths = self.count, self.deaths
        if count and self.born.item(count - 1) > position:
            count = int(self.born[:count].searchsorted(position, "right"))
        if deaths and self._died.item(deaths - 1) > position:
            deaths = int(self._died[:deaths].searchsorted(position, "right"))
        return count, deaths

    def at(self, position: int) -> Version:
        """Return the state at ``position``."""
        return Version(self, *self.extent(position))

    # --- changes

    def extend(self, rows: Iterable[Row]) -> None:
        """Append rows, in steps of bounded size."""
        step, size = list[Row](), 0
        for row in rows:
            step.append(row)
            size += sum(map(len, row.terms), len(_COLUMNS))
            if size >= APPENDED_SIZE:
                self._append(step)
                step, size = [], 0
        if step:
            self._append(step)

    def _append(self, rows: Sequence[Row]) -> None:
        if self._shares_dictionaries:
            self.vocabulary, self.groups = Vocabulary(self.vocabulary.terms), Groups(self.groups.values[:])
            self._shares_dictionaries = False
        fields = self.fields
        texts = [terms for row in rows for terms in row.terms]
        starts = np.array([0, *accumulate(map(len, texts))], np.int64)
        terms = chain.from_iterable(map(paced, texts))
        tokens = np.fromiter(map(self.vocabulary.__getitem__, terms), np.int32, starts[-1])
        if fields > 1:
            tokens = tokens * fields + np.repeat(np.arange(len(texts), dtype=np.int32) % fields, np.diff(starts))
        numbers = self.groups.numbers
        cells = [(r.slot, r.part, r.field, r.start, r.stop, *numbers(r.group), *map(len, r.terms)) for r in rows]
        segment = Segment(self.count, starts[::fields].copy(), tokens)
        self._publish(np.array(cells).T, [row.born for row in rows], extended(self.segments, segment))

    def adopt(self, draft: Version, slots: IntArray, groups: Iterable[Sequence[Value]], position: int) -> None:
        """Append the rows of a table with the same vocabulary, whose slots index ``slots`` and ``groups``."""
        group, partition = np.array(list(map(self.groups.numbers, groups))).take(draft.slots, axis=0).T
        columns = draft.columns | {"slot": slots.take(draft.slots), "group": group, "partition": partition}
        first, *rest = (segment.shifted(self.count) for segment in draft.segments)
        self._publish(columns.values(), np.full(draft.count, position), (*extended(self.segments, first), *rest))

    def _publish(self, columns: Iterable[Numbers], born: list[int] | Numbers, segments: tuple[Segment, ...]) -> None:
        """Append the columns of new rows, which ``segments`` include."""
        first, stop = self.count, self.count + len(born)
        for (name, column), values in zip(self.columns.items(), columns, strict=True):
            self.columns[name] = _appended(column, first, values)
        self.born = _appended(self.born, first, born)
        if self._last is not None:
            slots = self.columns["slot"][first:stop]
            self._last = grown(self._last, slots.max() + 1, len(self._last), -1)
            self._last[slots] = np.arange(first, stop)
        self.segments = segments
        self.count = stop

    def remove(self, slot: int, position: int) -> None:
        """End the rows of an element, if it has any."""
        if self._last is None:
            self._last = self.at(LATEST).last_rows()
        if slot < len(self._last) and (last := self._last.item(slot)) >= 0:
            self._last[slot] = -1
            rows = range(last - self.columns["part"].item(last), last + 1)
            self.dead = _appended(self.dead, self.deaths, rows)
            self._died = _appended(self._died, self.deaths, [position] * len(rows))
            self.deaths += len(rows)

    def compacted(self, oldest: int) -> Generator[None, None, Table]:
        """Copy the rows that are visible at ``oldest`` or later to a new table. Changes may occur between steps."""
        copy, old = Table(self.fields), self.at(oldest)
        kept, stop = np.flatnonzero(old.alive()), old.count
        while copy.count < len(kept) or stop < self.count:
            if copy.count == len(kept):
                kept, stop = np.append(kept, np.arange(stop, self.count)), self.count
            copy.extend(map(self.at(LATEST).row, kept[copy.count : copy.count + COPIED_ROWS].tolist()))
            if copy.count < len(kept):
                yield
        later = slice(len(old.dead), self.deaths)
        copy.dead, copy._died = kept.searchsorted(self.dead[later]), self._died[later].copy()
        copy.deaths = len(copy.dead)
        return copy

    def living(self, position: int, slots: IntArray | None = None) -> Table:
        """Return a new table with only the rows that are alive at ``position``, and only their terms and groups.

        With ``slots``, only the rows of those elements are kept. Any thread may call it.
        """
        copy, version = Table(self.fields), self.at(position)
        alive = version.alive()
        if slots is not None:
            alive &= is_in(version.slots, slots)
        for whole in version.segments:
            segment = whole.below(version.count)
            if (kept := alive[segment.first : segment.stop]).any():
                copy._append_from(version, segment, kept)
        return copy

    def _append_from(self, version: Version, segment: Segment, kept: BoolArray) -> None:
        """Append some rows of another table's segment, and number their terms and groups as this table does."""
        rows, lengths = segment.first + np.flatnonzero(kept), np.diff(segment.starts)
        terms, fields = np.divmod(segment.tokens[kept.repeat(lengths)], self.fields)
        terms = _renumbered(terms, lambda term: self.vocabulary[version.vocabulary.terms[term]])
        starts = np.concatenate(([0], lengths[kept].cumsum()))
        copied = Segment(self.count, starts, terms * self.fields + fields)

        columns = {name: column.take(rows) for name, column in version.columns.items()}
        groups, values = columns["group"], version.groups.values
        columns["group"] = _renumbered(groups, lambda group: self.groups.numbers(values[group])[0])
        columns["partition"] = _renumbered(groups, lambda group: self.groups.numbers(values[group])[1])
        self._publish(columns.values(), version.born.take(rows), extended(self.segments, copied))

    @staticmethod
    def forked(version: Version) -> Table:
        """Return a table that has ``version`` at position 0, and copies what it shares before changing it."""
        table = Table(version.fields)
        table.vocabulary, table.groups, table._shares_dictionaries = version.vocabulary, version.groups, True
        table.columns = dict(version.columns)  # they have no spare room, so appending copies them
        table._begin([segment.below(version.count) for segment in version.segments], version.dead)
        return table

    def _begin(self, segments: Sequence[Segment], dead: IntArray) -> None:
        self.segments, self.dead = tuple(segments), dead
        self.count, self.deaths = len(self.columns["slot"]), len(dead)
        self.born, self._died = np.zeros(self.count, np.int64), np.zeros(self.deaths, np.int64)

    # --- checkpoints

    def dump(self, prefix: str, position: int, origin: str) -> Iterator[Section]:
        """Yield a section per segment, with its rows' columns and the terms first used in it, then a head section."""
        version, known = self.at(position), 0
        for number, whole in enumerate(version.segments):
            segment, name = whole.below(version.count), f"{prefix}-{number}"
            section = segment.section
            if section is None or section.name != name:
                top = max(known, int(segment.tokens.max(initial=-1)) // self.fields + 1)
                arrays = {key: column[segment.first : segment.stop] for key, column in version.columns.items()}
                arrays |= {"terms": _encoded(self.vocabulary.terms[known:top]), **segment.arrays()}
                section = Section(name, arrays, {"first": segment.first, "stop": segment.stop, "terms": top})
            known = section.metadata["terms"]
            yield section
        groups = self.groups.values[: version.columns["group"].max(initial=-1) + 1]
        arrays = {"dead": version.dead, "groups": _encoded(list(map(list, groups)))}
        yield Section(prefix, arrays, {"words": origin, "segments": len(version.segments)})

    def installed(self, sections: Sequence[Section]) -> None:
        """Map the segments that are unchanged since ``dump`` from their files. Writer only."""
        written = {(section.metadata["first"], section.metadata["stop"]): section for section in sections[:-1]}
        self.segments = tuple(
            Segment.mapped(section) if (section := written.get((old.first, old.stop))) else old for old in self.segments
        )

    def load(self, sections: Sequence[Section]) -> None:
        """Fill an empty table with the output of ``dump``."""
        *parts, head = sections
        self.vocabulary = Vocabulary([term for part in parts for term in _decoded(part.arrays["terms"])])
        self.groups = Groups(_decoded(head.arrays["groups"]))
        for name, column in self.columns.items():
            self.columns[name] = np.concatenate([column[:0], *(part.arrays[name] for part in parts)])
        self._begin(list(map(Segment.mapped, parts)), head.arrays["dead"])


def _renumbered(numbers: Numbers, new_number: Callable[[int], int]) -> Numbers:
    """Replace each number. ``new_number`` is called once for each distinct one, in the order of first use."""
    used, first_uses = np.unique(numbers, return_index=True)
    used = used[first_uses.argsort()]
    new = np.zeros(used.max(initial=0) + 1, np.int32)
    new[used] = list(map(new_number, used.tolist()))
    return new.take(numbers)


def dumped(sections: Mapping[str, Section], prefix: str) -> list[Section]:
    """Return the sections of one table in the order of ``Table.dump``; none if the checkpoint lacks it."""
    head = sections.get(prefix)
    if head is None:
        return []
    return [*(sections[f"{prefix}-{number}"] for number in range(head.metadata.get("segments", 0))), head]


def _appended(array: Numbers, used: int, values: Sequence[int] | Numbers) -> Numbers:
    array = grown(array, used + len(values), used)
    array[used : used + len(values)] = values
    return array


def _encoded(values: list[Value]) -> Numbers:
    return np.frombuffer(encode_column(ListColumn(values)), np.uint8)


def _decoded(array: Numbers) -> list[Value]:
    return decode_column(array.data).values()

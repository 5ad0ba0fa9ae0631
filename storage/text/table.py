"""The rows of a full-text index: one for each version of an element, or for each passage of that version.

Rows and their deaths are appended in log order, so the state at a log position is a prefix of both: a ``Version``.
"""

from __future__ import annotations

from collections.abc import Generator, Iterable, Mapping, Sequence
from typing import Final

import numpy as np
from msgspec import Struct

from memoradb.core.array_sets import is_in
from memoradb.core.columns import BoolArray, IntArray
from memoradb.core.footprint import array_bytes
from memoradb.core.growth import grown
from memoradb.core.values import Value

from ..disk.section import Section
from .dictionaries import Groups, Vocabulary
from .segment import Numbers, Segment
from .stream import Stream, decoded, encoded, renumbered
from .written import WrittenWords

LATEST: Final = 1 << 62
"""A log position beyond every commit."""
APPENDED_SIZE: Final = 1 << 16
"""Tokens appended per step."""
COPIED_ROWS: Final = 64
"""Rows copied per step of a compaction."""

_COLUMNS: Final = ("slot", "part", "field", "start", "stop", "group", "partition")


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
    words: Sequence[Sequence[str]]
    """The written words of each field, in any order."""


class Version:
    """The state of a table at a log position. The last of its ``segments`` may also hold newer rows."""

    def __init__(self, table: Table, count: int, deaths: int) -> None:
        self.count, self.fields = count, table.fields
        self.vocabulary, self.groups, self.written = table.terms.vocabulary, table.groups, table.written
        self.segments = tuple(segment for segment in table.terms.segments if segment.first < count)
        self.terms = Stream(self.fields, self.vocabulary, self.segments)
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
        return self.terms.tokens(row)

    def row(self, row: int) -> Row:
        """Return a row as it was appended."""
        terms, words = self.terms.words(row), self.written.words(row)
        slot, part, field, start, stop, group, _ = (self.columns[name].item(row) for name in _COLUMNS)
        return Row(self.born.item(row), slot, part, field, start, stop, self.groups.values[group], terms, words)


class Table:
    """Supports one writer and concurrent readers: the writer advances ``count`` and ``deaths`` last."""

    def __init__(self, fields: int) -> None:
        self.fields = fields
        self.terms, self.written, self.groups = Stream(fields), WrittenWords(fields), Groups()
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
        parts = (self.terms, self.written, self.groups)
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
            self.terms.vocabulary, self.groups = Vocabulary(self.terms.vocabulary.terms), Groups(self.groups.values[:])
            self._shares_dictionaries = False
        terms = self.terms.segment_of(self.count, [terms for row in rows for terms in row.terms])
        words = self.written.newest.segment_of(self.count, [words for row in rows for words in row.words])
        numbers = self.groups.numbers
        cells = [(r.slot, r.part, r.field, r.start, r.stop, *numbers(r.group), *map(len, r.terms)) for r in rows]
        self.terms.append(terms)
        self.written.newest.append(words)
        self._publish(np.array(cells).T, [row.born for row in rows])

    def draft(self) -> Table:
        """Return an empty table that shares the vocabularies, for ``adopt``. Any thread may call it."""
        draft = Table(self.fields)
        draft.terms.vocabulary = self.terms.vocabulary
        draft.written.newest.vocabulary = self.written.newest.vocabulary
        return draft

    def adopt(self, draft: Version, slots: IntArray, groups: Iterable[Sequence[Value]], position: int) -> None:
        """Append the rows of a ``draft``, whose slots index ``slots`` and ``groups``."""
        group, partition = np.array(list(map(self.groups.numbers, groups))).take(draft.slots, axis=0).T
        columns = draft.columns | {"slot": slots.take(draft.slots), "group": group, "partition": partition}
        for own, drafted in ((self.terms, draft.terms), (self.written.newest, draft.written.newest)):
            own.append(*(segment.shifted(self.count) for segment in drafted.segments))
        self._publish(columns.values(), np.full(draft.count, position))

    def _publish(self, columns: Iterable[Numbers], born: list[int] | Numbers) -> None:
        """Append the columns of new rows, which the streams already have."""
        first, stop = self.count, self.count + len(born)
        for (name, column), values in zip(self.columns.items(), columns, strict=True):
            self.columns[name] = _appended(column, first, values)
        self.born = _appended(self.born, first, born)
        if self._last is not None:
            slots = self.columns["slot"][first:stop]
            self._last = grown(self._last, slots.max() + 1, len(self._last), -1)
            self._last[slots] = np.arange(first, stop)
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
        has_words = self.written.is_complete(old)
        while copy.count < len(kept) or stop < self.count:
            if copy.count == len(kept):
                kept, stop = np.append(kept, np.arange(stop, self.count)), self.count
            copy.extend(map(self.at(LATEST).row, kept[copy.count : copy.count + COPIED_ROWS].tolist()))
            if copy.count < len(kept):
                yield
        later = slice(len(old.dead), self.deaths)
        copy.dead, copy._died = kept.searchsorted(self.dead[later]), self._died[later].copy()
        copy.deaths = len(copy.dead)
        if not has_words:
            copy.written = WrittenWords(self.fields, lacking=copy.count)
        return copy

    def living(self, position: int, slots: IntArray | None = None) -> Table:
        """Return a new table with only the rows that are alive at ``position``, and only their words and groups.

        With ``slots``, only the rows of those elements are kept. Any thread may call it.
        """
        copy, version = Table(self.fields), self.at(position)
        alive = version.alive()
        if slots is not None:
            alive &= is_in(version.slots, slots)
        rows = np.flatnonzero(alive)
        copy.terms.append_from(version.terms, alive)
        copy.written = self.written.kept(version, alive)
        columns = {name: column.take(rows) for name, column in version.columns.items()}
        groups, values = columns["group"], version.groups.values
        columns["group"] = renumbered(groups, lambda group: copy.groups.numbers(values[group])[0])
        columns["partition"] = renumbered(groups, lambda group: copy.groups.numbers(values[group])[1])
        copy._publish(columns.values(), version.born.take(rows))
        return copy

    @staticmethod
    def forked(version: Version) -> Table:
        """Return a table that has ``version`` at position 0, and copies what it shares before changing it."""
        table = Table(version.fields)
        table.terms = Stream(version.fields, version.vocabulary, version.terms.below(version.count))
        table.written = version.written.forked(version)
        table.groups, table._shares_dictionaries = version.groups, True
        table.columns = dict(version.columns)  # they have no spare room, so appending copies them
        table._begin(version.dead)
        return table

    def _begin(self, dead: IntArray) -> None:
        self.dead = dead
        self.count, self.deaths = len(self.columns["slot"]), len(dead)
        self.born, self._died = np.zeros(self.count, np.int64), np.zeros(self.deaths, np.int64)

    # --- checkpoints

    def dump(self, prefix: str, position: int, origin: str, with_written: bool) -> Dump:
        """Return the state at ``position`` as sections. Those of the terms also have their rows' columns."""
        version = self.at(position)

        def row_arrays(segment: Segment) -> dict[str, Numbers]:
            columns = {key: column[segment.first : segment.stop] for key, column in version.columns.items()}
            return columns | {"tokens": segment.tokens}

        terms = list(version.terms.dump(prefix, version.count, row_arrays))
        metadata: dict[str, Value] = {"words": origin, "segments": len(terms)}
        written: list[list[Section]] = []
        if with_written and self.written.is_complete(version):
            for number, stream in enumerate(self.written.streams):
                written.append(list(stream.dump(f"{prefix}-written-{number}", version.count, lambda _: {})))
            metadata["written"] = list(map(len, written))
        groups = self.groups.values[: version.columns["group"].max(initial=-1) + 1]
        arrays = {"dead": version.dead, "groups": encoded(list(map(list, groups)))}
        return Dump(Section(prefix, arrays, metadata), terms, written)

    def installed(self, dump: Dump) -> None:
        """Map the segments that are unchanged since ``dump`` from their files. Writer only."""
        self.terms.installed(dump.terms)
        for stream, sections in zip(self.written.streams, dump.written, strict=False):
            stream.installed(sections)

    def load(self, dump: Dump) -> None:
        """Fill an empty table with the output of ``dump``."""
        self.terms = Stream.loaded(self.fields, dump.terms)
        self.groups = Groups(decoded(dump.head.arrays["groups"]))
        for name, column in self.columns.items():
            self.columns[name] = np.concatenate([column[:0], *(part.arrays[name] for part in dump.terms)])
        self._begin(dump.head.arrays["dead"])
        if dump.written:
            self.written.load(dump.written)
        else:
            self.written = WrittenWords(self.fields, lacking=self.count)


class Dump(Struct, frozen=True):
    """The sections of a table in a checkpoint."""

    head: Section
    terms: list[Section]
    written: list[list[Section]]
    """The sections of each stream of written words. There is no stream if the checkpoint lacks these words."""

    @staticmethod
    def among(sections: Mapping[str, Section], prefix: str) -> Dump:
        """Find a table among the sections of a checkpoint."""
        head = sections[prefix]
        terms = [sections[f"{prefix}-{number}"] for number in range(head.metadata.get("segments", 0))]
        written = [
            [sections[f"{prefix}-written-{stream}-{number}"] for number in range(count)]
            for stream, count in enumerate(head.metadata.get("written", ()))
        ]
        return Dump(head, terms, written)

    def sections(self) -> list[Section]:
        """Return all sections."""
        return [*self.terms, *(section for stream in self.written for section in stream), self.head]


def _appended(array: Numbers, used: int, values: Sequence[int] | Numbers) -> Numbers:
    array = grown(array, used + len(values), used)
    array[used : used + len(values)] = values
    return array

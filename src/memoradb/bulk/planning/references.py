"""Read what the names and the values of a table say about its keys. ``evidence`` judges links by this.

A name alone misleads (``start`` may be a time), and so do small integers alone, which nearly every table has as keys.
"""

from __future__ import annotations

import os
import re
from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from enum import IntEnum
from functools import cache, cached_property, lru_cache
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import Column
from memoradb.core.values import Value

from ..mapping.header import Role
from ..readers.table import PREVIEW_ROWS, WHOLE, Form, Scan, Wanted, spread
from ..values.ids import IdMap, Key, Keys
from ..values.names import is_key_name, plain_name, singulars, stem_of, words_of
from ..values.type_guesses import NULL_MARKERS, NULLS
from .drafts import Draft
from .links import ROW, find_column, likely_key, named_ends

Sample = Counter[Key]
"""The distinct values among some rows of a column, each with its number of rows."""

_SAMPLE_ROWS: Final = 1_000
_MOST: Final = 0.5
"""The share of a column's values that must be keys, if its name points to the table. The rest are bad rows."""
_NEARLY_ALL: Final = 0.9
"""That share if the name says nothing, and the share of rows that a key must tell apart."""
_SUPERIORS: Final = frozenset(("parent", "manager", "boss", "supervisor", "reportsto"))
"""Names of columns that refer to another row of their own table."""


class Naming(IntEnum):
    """How clearly a column's name points to a table."""

    NONE = 0
    KEY = 1
    """It is the name of the table's key."""
    ENDING = 2
    """It ends with the label, as in ``home_team_id``."""
    LABEL = 3


@dataclass(frozen=True, slots=True)
class Values:
    """All values of a column."""

    ids: IdMap
    share: float
    """The share of the rows that they tell apart."""
    repeats: int
    """The number of rows with the value of an earlier row."""


class Table:
    """The files of one id space. Columns are those of the first, and values are read only when they are needed."""

    def __init__(self, headers: Sequence[Draft], keys: Sequence[str]) -> None:
        """Choose the key as ``links`` will, given the ``key`` options."""
        self.headers = headers
        self.header = headers[0]
        self.space, self.label = self.header.id_space, next(iter(self.header.names), "")
        self.names = [one.name for one in self.header.fields]
        split = [given.rpartition("=")[::2] for given in sorted(keys, key=lambda given: "=" not in given)]
        columns = [column for label, column in split if label in ("", self.space, *self.header.names)]
        self._is_row_given = ROW in columns
        given = [place for column in columns if (place := find_column(self.header, column)) is not None]
        self.has_given_key = bool(given) or self.is_numbered
        self.key = given[0] if given and self.header.place(Role.ID) is None else likely_key(self.header)
        self._values: dict[int, Values] = {}
        self.sample = cache(self._sample)
        self.has_numbers = cache(self._has_numbers)
        self.seems_unique = cache(self._seems_unique)
        self.counts_rows = cache(self._counts_rows)
        self._unknown: dict[tuple[int, IdMap | None], Counter[Key | None]] = {}
        self._rows: dict[int, int] = {}

    @property
    def path(self) -> str:
        """The file, or the folder of the parts."""
        return self.header.where if len(self.headers) == 1 else os.path.dirname(self.header.where)

    @property
    def is_numbered(self) -> bool:
        """Whether the nodes are identified by their row."""
        return self._is_row_given or self.header.is_numbered

    @property
    def is_keyed(self) -> bool:
        """Whether this import already identifies the nodes by a column."""
        return self.header.key_place is not None

    def place_in(self, header: Draft, place: int) -> int | None:
        """Return the position of a column in another of the table's files."""
        name = self.header.columns[place]
        if header.columns == self.header.columns:
            return place
        return header.columns.index(name) if name in header.columns else None

    def _first_part(self, places: Collection[int], is_preview: bool = False) -> dict[int, Column]:
        alike = [header for header in self.headers if header.columns == self.header.columns]
        scan = Scan(is_preview, None if is_preview else _SAMPLE_ROWS)
        return next((part for header in alike for part in _columns(header, places, scan)), {})

    @cached_property
    def samples(self) -> dict[int, Sample]:
        """The values of rows across the first part, for each column that could hold keys."""
        places = {i for i, one in enumerate(self.header.fields) if one.role in (Role.PROPERTY, Role.ID)}
        found: dict[int, Sample] = {}
        for place, column in self._first_part(places).items():
            values = column.take(np.array(spread(len(column), _SAMPLE_ROWS), np.int64)).values()
            texts = (_as_id(value) for value in values if type(value) in (str, int, float))
            keys = Keys.of_texts([text for text in texts if text]).listed()
            found[place] = Counter(key for key in keys if key is not None)
        return found

    @cached_property
    def _first_rows(self) -> dict[int, Column]:
        places = {i for i, one in enumerate(self.header.fields) if one.role is Role.PROPERTY}
        return self._first_part(places, is_preview=True)

    def first_values(self, place: int) -> list[Value]:
        """Return a column's values in the first rows, as they would be stored."""
        if (column := self._first_rows.get(place)) is None:
            return []
        return column.take(np.arange(min(len(column), PREVIEW_ROWS))).values()

    def preview(self, place: int) -> list[Key | None]:
        """Return a column's values in the first rows, as ids. A list is no id."""
        values = self.first_values(place)
        return Keys.of_texts([None if isinstance(value, list | None) else _as_id(value) for value in values]).listed()

    def _seems_unique(self, place: int) -> bool:
        """Return whether a column tells nearly all of the first rows apart."""
        keys = self.preview(place)
        return len({*keys} - {None}) >= _NEARLY_ALL * len(keys) > 0

    def key_pairs(self, places: Sequence[int]) -> Iterator[tuple[Keys, Keys]]:
        """Yield the values of two columns as ids, part by part."""
        for header in self.headers:
            start, end = (self.place_in(header, place) for place in places)
            if start is None or end is None:
                continue
            selection = {place: Wanted(Form.IDS, header.columns[place]) for place in (start, end)}
            for batch in header.table.read(selection):
                yield batch.ids[start], batch.ids[end]

    def _sample(self, place: int) -> Sample:
        """Return the sample of a column, without what stands for a missing value."""
        return Counter({key: rows for key, rows in self.samples.get(place, {}).items() if key not in NULLS})

    def _has_numbers(self, place: int) -> bool:
        """Return whether the sample of a column has only integers."""
        return all(isinstance(key, int) for key in self.sample(place))

    def _keys(self, place: int) -> Iterator[Keys]:
        """Yield a column's values as ids, part by part. A file or part that lacks the column has one missing id."""
        for header in self.headers:
            own = self.place_in(header, place)
            for part in [{}] if own is None else _columns(header, [own]):
                yield Keys.of_column(part[own]) if own in part else Keys(None, [None])

    def values(self, place: int) -> Values:
        """Read all values of a column."""
        if place not in self._values:
            ids, repeats, missing = IdMap(), 0, 0
            for keys in self._keys(place):
                repeats += len(ids.repeated(keys))
                missing += (keys.items or []).count(None)
                ids.add(keys, np.zeros(len(keys), np.int64))
            self._values[place] = Values(ids, (len(ids) - repeats - missing) / max(1, len(ids)), repeats)
        return self._values[place]

    def unknown(self, place: int, other: Table | None, key: int | None = None) -> Counter[Key | None]:
        """Count the rows of each value that another table lacks in a column, by default its key.

        Without a table, count the values that are missing or stand for that.
        """
        ids = other.values(other.key if key is None else key).ids if other else None
        if (place, ids) not in self._unknown:
            counts = self._unknown[place, ids] = Counter()
            self._rows[place] = 0
            for keys in self._keys(place):
                self._rows[place] += len(keys)
                if ids is None:
                    counts.update(keys.take(np.flatnonzero(keys.blanks())).listed())
                    counts.update(filter(NULL_MARKERS.__contains__, keys.items or ()))
                else:
                    absent = keys.take(np.flatnonzero(ids.find(keys) < 0))
                    counts.update(absent.take(np.flatnonzero(ids.find(absent.respelled()) < 0)).listed())
        return self._unknown[place, ids]

    def known(self, place: int, other: Table, key: int) -> int:
        """Count the rows whose value another table has in a column."""
        unknown = self.unknown(place, other, key).total()
        return self._rows[place] - unknown

    @property
    def is_unique(self) -> bool:
        """Whether the key identifies every row."""
        return self.values(self.key).share == 1

    @property
    def is_nearly_unique(self) -> bool:
        """Whether the key identifies so many rows that the others are mistakes."""
        return self.values(self.key).share >= _NEARLY_ALL

    def mostly_repeats(self, place: int) -> bool:
        """Return whether most rows have the same value in a column as an earlier row."""
        values = self.values(place)
        return values.repeats > _MOST * len(values.ids)

    def held(self, keys: Collection[Key], place: int | None = None) -> set[Key]:
        """Return those of the keys that the table has in a column, by default its key."""
        values = self.values(self.key if place is None else place)
        # A column named like a key is meant as one, and its repeated values are bad rows.
        is_meant = place is None and self.has_named_key
        if self.is_numbered or (values.share < _NEARLY_ALL and not is_meant):
            return set()
        asked = tuple(keys)
        return {
            asked[row] for spelt in _spellings(asked) for row in np.flatnonzero(values.ids.find(spelt) >= 0).tolist()
        }

    def lookalikes(self, keys: Collection[Key]) -> list[tuple[Key, Key]]:
        """Pair the keys that the table has only with other leading zeros with its own."""
        ids, held = self.values(self.key).ids, self.held(keys)
        return [(key, alike) for key in keys if key not in held and (alike := ids.lookalike(key)) not in (None, key)]

    @cached_property
    def kinds(self) -> set[str]:
        """The words by which a column may name this table."""
        return {word for label in (*self.header.names, self.header.other_label) for word in singulars(label)}

    @cached_property
    def _plain_names(self) -> list[str]:
        return list(map(plain_name, self.names))

    def place_of(self, name: str) -> int | None:
        """Return the position of the column with a name, in any spelling."""
        return self._plain_names.index(plain_name(name)) if plain_name(name) in self._plain_names else None

    def is_own_name(self, name: str) -> bool:
        """Return whether a column has a name such as ``id`` or the table's name with ``id``."""
        return is_key_name(name) and "".join(stem_of(name)) in ("", "node", *self.kinds)

    @property
    def has_named_key(self) -> bool:
        """Whether the key is declared, or has its table's own name."""
        return self.is_own_name(self.names[self.key]) or self.header.place(Role.ID) is not None

    def _counts_rows(self, place: int) -> bool:
        """Return whether a column's first values rise by one from row to row, and no later value repeats."""
        first, *rest = self.preview(place) or [None]
        if not isinstance(first, int):
            return False
        if not rest:
            return first in (0, 1)
        if rest != list(range(first + 1, first + 1 + len(rest))):
            return False
        # A history that lists all orders in turn, and then again, begins like row numbers.
        return len(rest) + 1 < PREVIEW_ROWS or not self.values(place).repeats

    def numbers_rows(self, place: int) -> bool:
        """Return whether a column counts the rows, or has the numbers from 0 or 1 up to their count in any order."""
        if self.counts_rows(place):
            return True
        if not (self.sample(place) and self.has_numbers(place) and self.seems_unique(place)):
            return False
        values = self.values(place)
        return values.share == 1 and all(0 <= int(key) <= len(values.ids) for key in self.sample(place))

    def may_identify(self, place: int, keys: Sample) -> bool:
        """Return whether the first rows allow that a column identifies the rows by such keys."""
        if not (self.sample(place) and self.seems_unique(place)):
            return False
        return not (self.has_numbers(place) and are_texts(keys))

    def naming(self, column: str, is_own: bool) -> Naming:
        """Return how clearly the name of a column, of this or of another table, points to this table."""
        stem, labels = stem_of(column), self.kinds
        if is_own and "".join(stem) in _SUPERIORS:
            return Naming.ENDING
        if "".join(stem) in labels:
            return Naming.NONE if is_own else Naming.LABEL
        if is_key_name(column) and any("".join(stem[i:]) in labels for i in range(1, len(stem))):
            return Naming.ENDING
        is_same = stem and is_key_name(column) and plain_name(column) == self._plain_names[self.key]
        return Naming.KEY if is_same and not is_own else Naming.NONE

    def ends_like(self, column: str) -> bool:
        """Return whether the label ends as a column's name says, as ``PokemonHabitats`` does for ``habitat_id``."""
        words = words_of(self.label)
        stem = "".join(stem_of(column))
        return any(stem in singulars("".join(words[first:])) for first in range(len(words)))


def _columns(header: Draft, places: Collection[int], scan: Scan = WHOLE) -> Iterator[dict[int, Column]]:
    """Yield some columns of each batch that has rows, without any type that the header declares."""
    selection = {place: Wanted(Form.VALUES, header.columns[place]) for place in sorted(places)}
    return (batch.values for batch in header.table.read(selection, scan) if batch.count)


@lru_cache(1)
def _spellings(keys: tuple[Key, ...]) -> list[Keys]:
    """Return keys as they are written and, if that differs, respelled. A sample is looked up in each table in turn."""
    written = Keys(None, list(keys))
    respelled = written.respelled()
    return [written] if respelled.listed() == written.listed() else [written, respelled]


def are_texts(keys: Sample) -> bool:
    """Return whether nearly all rows of a sample have letters, so that they do not match by chance."""
    return fill_nearly_all_rows([key for key in keys if isinstance(key, str) and re.search(r"[^\W\d]", key)], keys)


def fill_nearly_all_rows(values: Collection[Key], sample: Sample) -> bool:
    """Return whether only a few rows of a sample have other values than these.

    Thousands of edges may join thirty nodes. Ten dangling ones are then a quarter of the distinct values, so only the
    number of rows shows that they are few.
    """
    return are_nearly_all(sum(sample[value] for value in values), sample.total())


def are_nearly_all(rows: int, total: int) -> bool:
    """Return whether so few of some rows are left that these do not speak against a link."""
    return rows >= _NEARLY_ALL * total


def _holds_share(table: Table, keys: Sample, place: int | None, share: float) -> bool:
    held = table.held(keys, place)
    return bool(held) and (len(held) >= share * len(keys) or fill_nearly_all_rows(held, keys))


def holds_most(table: Table, keys: Sample, place: int | None = None) -> bool:
    """Return whether a table has enough of the keys to be what their column's name points to."""
    return _holds_share(table, keys, place, _MOST)


def _as_id(value: object) -> str:
    text = f"{value}".strip()
    return re.sub(r"^(-?\d+)\.0+$", r"\1", text) if ".0" in text else text


def holds_nearly_all(table: Table, keys: Sample, place: int | None = None) -> bool:
    """Return whether a table has enough of the keys to be what they refer to, whatever their column's name."""
    return _holds_share(table, keys, place, _NEARLY_ALL)


def holders_of(keys: Sample, tables: Sequence[Table]) -> list[Table]:
    """Return the tables that an endpoint's keys refer to, or none if together they lack most of them."""
    holders = [table for table in tables if table.held(keys)]
    known = {key for table in holders for key in table.held(keys)}
    are_most_known = len(known) >= _MOST * len(keys)
    if fill_nearly_all_rows(known, keys):  # judge as if the few dangling rows were not there
        keys = Counter({key: keys[key] for key in known})
    elif not are_most_known:
        return []
    if any(len(table.held(keys)) == len(keys) for table in holders):
        holders = [table for table in holders if holds_most(table, keys)]
    # Ends that fit several tables stop the import, which is too much where most values fit none. They get a note.
    return holders if are_most_known or not share_keys(holders, keys) else []


def share_keys(tables: Sequence[Table], keys: Sample) -> bool:
    """Return whether one of the keys is in several of the tables."""
    held = [table.held(keys) for table in tables]
    return sum(map(len, held)) > len(set[Key]().union(*held))


def usual_ends(table: Table) -> Sequence[int]:
    """Return the columns with the usual names of ends. A bare ``start`` is more often a time or a position."""
    places = named_ends(table.header)
    return () if places and plain_name(table.names[places[0]]) == "start" else places


def other_keys(table: Table, keys: Sample) -> Iterator[int]:
    """Yield the columns besides a table's key to which such keys could refer."""
    has_texts = fill_nearly_all_rows([key for key in keys if isinstance(key, str)], keys)
    for place, name in enumerate(table.names):
        # Any column of small numbers would hold them, so its name must suggest a key.
        is_likely = is_key_name(name) or (has_texts and not any(isinstance(key, int) for key in table.sample(place)))
        if place != table.key and place in table.samples and is_likely:
            yield place

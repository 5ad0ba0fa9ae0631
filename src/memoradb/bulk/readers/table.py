"""The contract of a reader: it turns files into batches of typed columns, and knows the place of each row.

A reader knows nothing of graphs. ``tests/bulk/readers/test_contract.py`` checks these rules for each of ``READERS``:

- A batch has the selected columns and no others, each in the form that was asked for.
- A column with a ``Wanted.type`` is parsed as that type, and a value that does not fit makes its row bad.
- The options ``nulls`` and ``trim`` are applied first, as ``ValueOptions.cleaned`` does it.
- Reading a table again with the same selection gives the same batches. Resuming and merging rely on that.
- Every row is either in a batch or among its bad rows, once. ``describe`` gives a row's file and line.
- The sizes of a table's batches add up to the table's size.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import Enum, auto
from typing import Any, ClassVar, Final, NamedTuple

import numpy as np

from memoradb.core.columnar.columns import Column, IntArray
from memoradb.core.errors import ArgumentError
from memoradb.core.numeric.array_sets import difference_of

from ..values.bad_row import BadRow, Describe, described
from ..values.choices import Choice
from ..values.column_types import UNTYPED, ColumnType
from ..values.ids import Keys
from ..values.options import ValueOptions
from ..values.recorded_types import RecordedTypes

PREVIEW_ROWS: Final = 1_000
"""Rows in the preview of a table."""
FIRST_ADDED: Final = -2
"""The position of the first column that ``Table.referred_places`` adds. Further ones count down."""


class Form(Enum):
    """The form in which a column is read."""

    VALUES = auto()
    """A column of ``Batch.values`` that a property can hold: nested data is flattened, or becomes JSON text."""
    TREES = auto()
    """A column of ``Batch.values`` in which lists and maps stay as they are."""
    IDS = auto()
    """The ``Keys`` in ``Batch.ids``, which are compared as text."""
    NAMES = auto()
    """A ``Choice`` in ``Batch.names``, for a column with few distinct texts."""


@dataclass(frozen=True, slots=True)
class Wanted:
    """How to read one column."""

    form: Form
    name: str
    """What messages call it. Columns of one name get the same type from ``Reader.infer_types``."""
    type: ColumnType = UNTYPED
    separator: str = ""
    """It splits a text into several ``NAMES``. A reader may split ``IDS`` too, if that is faster."""
    is_plain: bool = False
    """Whether its table declares no types, so that one is inferred by default."""
    is_compared: bool = False
    """Whether its values also serve as ids, so that an inferred type must keep their spelling."""


type Selection = Mapping[int, Wanted]
"""The columns to read, by their position."""


@dataclass(frozen=True, slots=True)
class Scan:
    """What the caller needs of the rows. A reader may always give more."""

    is_preview: bool = False
    """Whether only the first rows are needed, so that the first batch may be short."""
    sample_rows: int | None = None
    """If given, the ``spread`` of this many rows of each batch is enough."""
    counts_rows: bool = False
    """Whether rows are identified by their position, so that batches must not depend on the selection."""


WHOLE: Final = Scan()


@dataclass(slots=True)
class Batch:
    """Consecutive rows of a table. Columns are keyed by their position."""

    count: int
    describe: Describe
    size: int
    """Its share of ``Table.size``."""
    values: dict[int, Column] = field(default_factory=dict)
    ids: dict[int, Keys] = field(default_factory=dict)
    names: dict[int, Choice] = field(default_factory=dict)
    unlisted: dict[str, Column] = field(default_factory=dict)
    """The values that no column of the table lists, which JSON can have."""
    malformed: list[BadRow] = field(default_factory=list)
    """The rows that are bad whatever is selected."""
    unparsable: list[BadRow] = field(default_factory=list)
    """The rows that are bad in a selected column."""
    positions: IntArray | None = None
    """If the selection may have left out rows, the position that each remaining one had."""

    def take(self, rows: IntArray) -> Batch:
        """Return the given rows."""
        return replace(
            self,
            count=len(rows),
            describe=described(self.describe, rows),
            values={place: column.take(rows) for place, column in self.values.items()},
            ids={place: keys.take(rows) for place, keys in self.ids.items()},
            names={place: choice.take(rows) for place, choice in self.names.items()},
            unlisted={name: column.take(rows) for name, column in self.unlisted.items()},
            positions=rows if self.positions is None else self.positions.take(rows),
        )

    def without(self, wrong: Mapping[int, str]) -> Batch:
        """Move some rows to ``unparsable``, each with its reason."""
        if not wrong:
            return self
        batch = self.take(difference_of(np.arange(self.count), np.fromiter(wrong, np.int64, len(wrong))))
        batch.unparsable = [*self.unparsable, *(self.describe(row, reason) for row, reason in sorted(wrong.items()))]
        return batch


class Table(ABC):
    """One file, sheet, data frame or table of a database."""

    has_annotations: ClassVar[bool] = False
    """Whether the names of its columns may be annotated, as in ``born:date``."""
    shares_parsing: ClassVar[bool] = False
    """Whether ``read_together`` parses each part once for all selections, and so alternates between them."""

    where: str
    """The first table of its group, for notes."""
    at: str
    """The place of its column names, for errors."""
    columns: Sequence[str]
    size: int
    """Its bytes, or any other measure of progress."""
    note: Callable[[str], None]
    """Adds a line to the reader's notes."""
    has_header_line: bool = True
    row_numbers: Collection[int] = ()
    """The columns that only count the rows."""

    @abstractmethod
    def read(self, selection: Selection, scan: Scan = WHOLE) -> Iterator[Batch]:
        """Yield all rows in order."""

    def read_together(self, selections: Sequence[Selection], scan: Scan = WHOLE) -> Iterator[tuple[int, Batch]]:
        """Yield the batches that ``read`` gives for each selection, with that selection's position."""
        for number, selection in enumerate(selections):
            for batch in self.read(selection, scan):
                yield number, batch

    def check(self, place: int) -> None:  # noqa: B027 - most formats can read every column
        """Raise ``ArgumentError`` if a column has a type that cannot be read."""

    def referred_places(self, places: Sequence[int], target: Table, target_places: Sequence[int]) -> tuple[int, ...]:
        """Add columns of ``IDS`` with the keys that some columns refer to, and return their positions.

        Only a source that has its own comparison does that, and only if it finds keys that are spelled differently.
        """
        return ()

    def fingerprint(self) -> list[object]:
        """Return hashes of all the data, for a table that is no file."""
        raise NotImplementedError


class SharingTable(Table):
    """A table whose parts are costly to parse. It implements ``read_together`` in place of ``read``."""

    shares_parsing = True

    def read(self, selection: Selection, scan: Scan = WHOLE) -> Iterator[Batch]:
        return (batch for _, batch in self.read_together([selection], scan))

    @abstractmethod
    def read_together(self, selections: Sequence[Selection], scan: Scan = WHOLE) -> Iterator[tuple[int, Batch]]: ...


class NoHeader(NamedTuple):
    """The layout of a text whose first row is data."""

    comments: int
    """The number of lines above the first row."""
    delimiter: str
    columns: list[str]


class Expectation(NamedTuple):
    """What the caller knows of some tables before they are opened."""

    has_small_rows: bool = False
    """Whether a batch should have more rows than usual."""
    find_no_header: Callable[[Sequence[str]], NoHeader | str | None] | None = None
    """Judges the first lines of a text. If it is in doubt, it returns what to do in case the first row is data."""


class NoSuchTable(ArgumentError):
    """A name that is no path, and so does not say where it was given, names no table."""


class Reader(ABC):
    """Opens the tables of one format for one import."""

    types_ids: ClassVar[bool] = False
    """Whether the format has only texts, so that ``id_type`` is what parses an id, and a misfit is a bad row."""
    has_header: ClassVar[bool] = True
    """Whether a file names its columns. Otherwise a column that it lacks cannot be told from one that is null."""

    def __init__(self, options: ValueOptions) -> None:
        self.options = options
        self.types = RecordedTypes()
        """It decides each type that ``infer_types`` guesses."""
        self._notes: dict[str, None] = {}

    @abstractmethod
    def open(self, files: Sequence[Any], expectation: Expectation) -> list[Table]:
        """Return a table for each of some files that hold rows of one kind.

        Raises:
            ArgumentError: a file is missing, or is not of this format.
        """

    def files_behind(self, given: Sequence[Any]) -> list[str]:
        """Return the paths or addresses that are read for some arguments of ``open``."""
        return [file for file in given if isinstance(file, str)]

    def note(self, text: str) -> None:
        """Record something that was detected or ignored, as a line that starts with its file."""
        self._notes[text] = None

    @property
    def notes(self) -> list[str]:
        """The notes so far."""
        return list(self._notes)

    def infer_types(self, readings: Sequence[tuple[Table, Selection]], kind: str = "") -> list[Selection]:
        """Return the selections of some tables of one ``kind``, with types for the columns whose format has none."""
        return [selection for _, selection in readings]

    @property
    def remaining_options(self) -> ValueOptions:
        """The options that the reader leaves to ``mapping.conversion``."""
        return self.options

    def checksum(self) -> str:
        """Return a hash of the rows read since ``restart_checksum``, if no fingerprint of a file covers them."""
        return ""

    def restart_checksum(self) -> None:  # noqa: B027 - files need none
        """Forget the rows that were read so far."""


def spread(count: int, most: int) -> range:
    """Return the positions of at most so many of ``count`` rows, evenly spaced.

    >>> list(spread(7, 3)), list(spread(3, 3))
    ([0, 3, 6], [0, 1, 2])
    """
    return range(0, count, max(1, -(-count // most)))

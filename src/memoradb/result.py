"""The result of ``execute``: rows as named tuples, with conversions to dictionaries, Arrow and pandas."""

from __future__ import annotations

import sys
import warnings
from collections.abc import Callable, Iterator, Sequence
from functools import lru_cache, wraps
from itertools import chain, islice, repeat
from operator import itemgetter
from typing import TYPE_CHECKING, Any, ClassVar, Final, Literal, NoReturn, Self, TypeAlias, cast

from msgspec.structs import asdict

from memoradb.core.concurrency import sections
from memoradb.core.errors import ConfigurationError, MemoraDBError, NotOneRecord, QueryWarning
from memoradb.core.extras import import_extra
from memoradb.core.ram.garbage import DEFERRED_MIN, collection_deferred
from memoradb.core.scalars.python_values import python_values
from memoradb.core.scalars.serializable import Serializable, is_read_by_pydantic, register_with_fastapi
from memoradb.core.scalars.spatial import Point
from memoradb.core.scalars.vectors import Vector
from memoradb.core.temporal.datetimes import Date, DateTime, Duration, LocalDateTime, LocalTime, Time
from memoradb.core.text.printable import printable
from memoradb.core.values import Node, Path, Relationship, Value
from memoradb.memql.result import Shown, StatementResult, Summary

if TYPE_CHECKING:
    import pandas
    import pyarrow

    from .display.columns import ResultColumn


Values: TypeAlias = Literal["memoradb", "python"]
"""The classes of dates, nodes and the like: MemoraDB's own, or Python's; see ``core.scalars.python_values``."""

_WITHOUT_KEYS: Final = (Date, DateTime, Duration, LocalDateTime, LocalTime, Path, Point, Time, Vector)
"""The classes of values that ``dict`` cannot convert."""
_knows_fastapi = False

SEPARATE_COLUMNS_MAX: Final = 16
"""The most columns of a frame that are not copied into shared blocks. pandas warns once a frame has 100 blocks."""

PREVIEW_ROWS: Final = 40
"""Rows that ``print`` and notebooks show."""


class Record(tuple[Value, ...]):
    """One row: a tuple whose fields can also be accessed by column name, as a key or as an attribute.

    It equals any tuple with the same values. A duplicate name refers to its first column. A column that is named like
    a member, such as ``count`` or ``data``, is read as ``record["count"]``.

    >>> r = Record.of(("id", "name"), (1, "Ada"))
    >>> r["name"], r.name, r[0], r.keys(), r.data()
    ('Ada', 'Ada', 1, ('id', 'name'), {'id': 1, 'name': 'Ada'})
    """

    __slots__ = ()
    names: tuple[str, ...] = ()
    """The column names. They are stored on a subclass per column list, so a row is no larger than a tuple."""

    @staticmethod
    def of(names: tuple[str, ...], values: Sequence[Value]) -> Record:
        """Create a record from column names and values."""
        return tuple.__new__(_record_class(names), values)

    def __reduce__(self) -> tuple[Callable[..., Record], tuple[tuple[str, ...], tuple[Value, ...]]]:
        return Record.of, (self.names, tuple(self))

    def keys(self) -> tuple[str, ...]:
        """Return the column names in order."""
        return self.names

    def __getitem__(self, key: Any) -> Any:
        if isinstance(key, str):
            try:
                key = self.names.index(key)
            except ValueError:
                raise KeyError(key) from None
        return tuple.__getitem__(self, key)

    def get(self, key: str, default: Value = None) -> Value:
        """Return the field named ``key``, or ``default`` if there is none."""
        return self[key] if key in self.names else default

    def data(self) -> dict[str, Value]:
        """Return the row as a dictionary."""
        return dict(zip(self.names, self, strict=True))

    if TYPE_CHECKING:  # each list of columns has a subclass with these attributes

        def __getattr__(self, name: str) -> Value: ...


class _NamedRecord(Record):
    """Adds the protocol of named tuples. Without it, Polars takes each record for a column."""

    __slots__ = ()
    _fields: ClassVar[tuple[str, ...]] = ()
    _field_defaults: ClassVar[dict[str, Value]] = {}

    def __new__(cls, *fields: Value) -> Self:
        return tuple.__new__(cls, fields)

    def _replace(self, **changed: Value) -> Record:
        return Record.of(self.names, list(map(changed.get, self.names, self)))


_MEMBERS: Final = {**vars(tuple), **vars(Record), **vars(_NamedRecord)}
"""What all records have, by name."""


class _ColumnBehindMember:
    """The attribute for a column that is named like a member of records. Only Pydantic gets the column."""

    def __init__(self, member: Any, place: int) -> None:
        self._member = member
        self._place = place

    def __get__(self, record: Record | None, owner: type) -> Any:
        if record is not None and is_read_by_pydantic():
            return record[self._place]
        return self._member.__get__(record, owner) if hasattr(self._member, "__get__") else self._member


@lru_cache(maxsize=512)
def _record_class(names: tuple[str, ...]) -> type[Record]:
    # Inherited annotations would be taken for the names and types of the fields.
    members = {"__slots__": (), "__module__": __name__, "__annotations__": {}, "names": names, "_fields": names}
    for name in set(names):
        place = names.index(name)
        if name.startswith("__"):  # Python and libraries would take it for a protocol
            continue
        if name in _MEMBERS:
            members[name] = _ColumnBehindMember(members.get(name, _MEMBERS[name]), place)
        else:
            members[name] = property(itemgetter(place))
    return type("Record", (_NamedRecord,), members)


def _refuse_as_one_row(result: Result, name: str) -> NoReturn:
    """Stop Pydantic from validating a whole result as one object, which it would fill with the model's defaults."""
    if not name.startswith("_") and is_read_by_pydantic():
        raise TypeError("A result is a list of rows. Declare a list as the response model, or return single().")
    raise AttributeError(f"'Result' object has no attribute {name!r}", name=name, obj=result)


class Result(Serializable, Sequence[Record]):
    """All rows of one statement. Iterating yields ``Record``s.

    >>> import memoradb
    >>> result = memoradb.open(None).execute("UNWIND [1, 2, 3] AS n RETURN n, n % 2 = 0 AS even")
    >>> result.columns, len(result), result[1]["even"], result.column("n")
    (('n', 'even'), 3, True, [1, 2, 3])
    >>> result.summary.query_type
    'r'
    """

    __slots__ = ("_rows", "_statement", "_values")
    _JSON_TYPE = "array"

    def __init__(self, statement: StatementResult, values: Values = "memoradb") -> None:
        global _knows_fastapi
        self._statement = statement
        self._values = values
        self._rows: list[Record] | None = None
        if not _knows_fastapi and "fastapi" in sys.modules:  # a program may import it after opening its database
            _knows_fastapi = register_with_fastapi(Result, *_WITHOUT_KEYS)
            # Only now, because the method slows the reading of every attribute.
            Result.__getattr__ = _refuse_as_one_row  # pyright: ignore[reportAttributeAccessIssue]

    @property
    def columns(self) -> tuple[str, ...]:
        """Column names, in order."""
        return self._statement.columns

    @property
    def summary(self) -> Summary:
        """The statement's counters, query type, plan and timings."""
        return self._statement.summary

    @property
    def rows(self) -> list[Record]:
        """All records."""
        rows = self._rows
        if rows is None and self._statement.row_count < DEFERRED_MIN:  # the context manager would cost a microsecond
            rows = self._rows = list(self._records())
        elif rows is None:
            with collection_deferred(len(self)):
                rows = self._rows = list(self._records())
        return rows

    def _records(self) -> Iterator[Record]:
        statement = self._statement
        if not statement.columns:
            return iter(())
        if self._values == "python":
            rows = chain.from_iterable(zip(*map(_in_python, piece), strict=True) for piece in statement.pieces())
        else:
            rows = statement.rows()
        return map(tuple.__new__, repeat(_record_class(statement.columns)), rows)

    def __iter__(self) -> Iterator[Record]:
        return self._records() if self._rows is None else iter(self._rows)

    def __len__(self) -> int:
        return self._statement.row_count if self._statement.columns else 0

    def __getitem__(self, index: Any) -> Any:
        return self.rows[index]

    def __repr__(self) -> str:
        outline = f"<Result {', '.join(self.columns) or '(no columns)'}: {_rows(len(self))}>"
        return "\n".join([outline, *self._notes()])

    def __str__(self) -> str:
        from .display.tables import preview, text_table

        plan = "" if self.summary.plan is None else printable(self.summary.plan) + "\n"
        table = text_table(self.columns, preview(islice(self._statement.rows(), PREVIEW_ROWS))) if self.columns else ""
        return plan + table + "\n".join([self._caption(), *self._notes()])

    def _repr_pretty_(self, printer: Any, _: bool) -> None:
        printer.text(str(self))

    def _repr_html_(self) -> str:
        from html import escape

        from .display.tables import html_table, preview

        plan = "" if self.summary.plan is None else f"<pre>{escape(printable(self.summary.plan))}</pre>"
        table = html_table(self.columns, preview(islice(self._statement.rows(), PREVIEW_ROWS))) if self.columns else ""
        # Notebooks typeset what stands between dollar signs, except inside ``pre``.
        notes = "".join(f'<pre style="white-space: pre-wrap">{escape(note)}</pre>' for note in self._notes())
        return f"{plan}{self.draw()}{table}<p>{self._caption()}</p>{notes}"

    def _notes(self) -> list[str]:
        return [printable(f"Note: {note.description}", keep="") for note in self.summary.notifications]

    def draw(self, captions: dict[str, str] | None = None) -> str:
        """Return the first nodes and relationships as SVG, which a notebook shows. Without nodes, it is empty.

        ``captions`` maps labels to the property that names their nodes. For other labels, one is guessed.
        """
        from .display.graphs import Graph
        from .display.picture import RELATIONSHIPS_MAX, Picture, picture

        graph = Graph(islice(self._statement.rows(), RELATIONSHIPS_MAX + 1))
        return Picture(picture(graph, captions or {}) if graph.nodes else "")

    def _caption(self) -> str:
        return counted(self) + (f"; the first {PREVIEW_ROWS} are shown." if len(self) > PREVIEW_ROWS else ".")

    def column(self, name: str) -> list[Value]:
        """Return all values of a column. Raise ``KeyError`` for an unknown name."""
        if name not in self.columns:
            raise KeyError(name)
        place = self.columns.index(name)
        if self._values == "python":
            return list(chain.from_iterable(_in_python(piece[place]) for piece in self._statement.pieces()))
        return list(self._statement.values[place])

    def single(self) -> Record:
        """Return the only record. Raise ``NotOneRecord``, which is a ``ValueError``, unless there is exactly one.

        >>> import memoradb
        >>> memoradb.open(None).execute("RETURN 1 AS one").single()["one"]
        1
        """
        if len(self) != 1:
            raise NotOneRecord(f"expected one record, found {len(self)}", hint="`rows` has any number of records.")
        return self.rows[0]

    def value(self) -> Value:
        """Return the first field of the only record."""
        return self.single()[0]

    def to_dicts(self, values: Values | None = None) -> list[dict[str, Value]]:
        """Return all rows as dictionaries.

        Args:
            values: ``python`` gives Python's own dates and times, and dictionaries for nodes and relationships.
                ``memoradb`` gives MemoraDB's classes. The default is what ``open`` or ``connect`` was given.

        >>> import memoradb
        >>> memoradb.open(None).execute("RETURN date('2025-03-01') AS due").to_dicts(values="python")
        [{'due': datetime.date(2025, 3, 1)}]
        """
        if values is not None and values != self._values:
            return Result(self._statement, checked_values(values)).to_dicts()
        names = self.columns
        return [dict(zip(names, row, strict=True)) for row in self.rows]

    def _for_json(self) -> list[dict[str, Value]]:
        return self.to_dicts()

    def to_arrow(self, portable: bool = False) -> pyarrow.Table:
        """Return all rows as an Arrow table.

        Numbers, booleans, strings and bytes keep their types. Dates, local times, datetimes and durations become Arrow
        types without loss if the whole column fits, and strings otherwise. Zoned datetimes keep their zone if they
        share one, and use UTC otherwise. Points and times with an offset become strings, vectors become lists, and
        nodes, relationships and paths become maps. A column of mixed types becomes JSON text.

        Args:
            portable: use only types that Polars and Parquet have. Durations become Arrow's durations, or strings if
                one has months. Datetimes with an offset but no zone name are given in UTC. Dates and times inside
                lists and maps keep their types, where they would otherwise be strings.

        Raises:
            MissingExtra: pyarrow is not installed.
        """
        pyarrow = import_extra("pyarrow", "arrow", "Arrow output")
        from .display.arrow import arrow_array

        arrays = [arrow_array(column, plain, portable) for column in self._by_column()]
        return pyarrow.Table.from_arrays(arrays, names=list(self.columns))

    def to_df(self) -> pandas.DataFrame:
        """Return all rows as a pandas data frame, without losing a digit.

        Integers and booleans with nulls get the nullable types. Dates and datetimes become ``datetime64``, in UTC if
        their zones differ, and durations without months ``timedelta64``. Everything else remains Python objects.
        """
        pandas = import_extra("pandas", "arrow", "A data frame")
        from .display.frames import series

        columns = dict(enumerate(map(series, self._by_column())))
        frame = pandas.DataFrame(columns, copy=len(columns) > SEPARATE_COLUMNS_MAX)
        frame.columns = pandas.Index(list(self.columns))
        return frame

    def _by_column(self) -> list[ResultColumn]:
        from .display.columns import ResultColumn

        pieces = self._statement.pieces()
        return [ResultColumn([piece[i] for piece in pieces]) for i in range(len(self.columns))]

    def to_networkx(self) -> Any:
        """Return the nodes, relationships and paths in the rows as a ``networkx.MultiDiGraph``.

        Ids are the keys of nodes and edges. Their attributes are the properties, and ``labels`` or ``type``. If a
        property has that name, the attribute gets a leading underscore.
        """
        from .display.graphs import Graph

        return Graph(self._statement.values).to_networkx()


def checked_values(values: str) -> Values:
    """Return a valid choice of ``Values``, or raise ``ConfigurationError``."""
    if values not in ("memoradb", "python"):
        raise ConfigurationError(f"The option `values` is 'memoradb' or 'python', not {values!r}.")
    return values


def _in_python(part: Shown) -> list[Value]:
    if isinstance(part, list):
        return python_values(part)
    from memoradb.core.columnar.python_columns import python_column  # a client has only lists, and does not load NumPy

    return python_column(part)


def reported[Execute: Callable[..., "Result"]](execute: Execute) -> Execute:
    """Decorate a public ``execute`` method, so that the caller's mistakes are reported at the caller's line.

    Likely mistakes become warnings. Errors in the statement lose the engine's frames, except under ``python -X dev``.
    Like ``sections.enters``, it refuses a call from inside a critical section.
    """

    @wraps(execute)
    def reporting(self: Any, query: str, parameters: Any = None, **options: Any) -> Result:
        thread = sections.local.state
        try:
            if options or thread.depth or thread.runner or thread.calls:
                result = sections.enter(execute, self, query, parameters, **options)
            else:  # the same, with two calls less
                try:
                    thread.calls = 1
                    result = execute(self, query, parameters)
                finally:
                    thread.calls = 0
        except MemoraDBError as error:
            if sys.flags.dev_mode or error.code.startswith("Neo.DatabaseError"):
                raise
            raise error.with_traceback(None) from error.__cause__
        for note in result._statement.summary.notifications:
            # Our own callers show notifications themselves, or pass the result on.
            if note.is_likely_mistake and not sys._getframe(1).f_globals.get("__name__", "").startswith("memoradb."):
                warnings.warn(printable(note.description, keep=""), QueryWarning, stacklevel=2)
        return result

    return cast("Execute", reporting)


def counted(result: Result) -> str:
    """Describe the number of rows and the changes of a statement."""
    rows = [_rows(len(result))] if result.columns else []
    return ", ".join(rows + changes(result.summary)) or "Done"


def changes(summary: Summary) -> list[str]:
    """Describe a statement's non-zero update counters."""
    return [_counter(name, count) for name, count in asdict(summary.counters).items() if count]


def _counter(name: str, count: int) -> str:
    things, _, done = name.partition("_")
    if count == 1:
        things = {"properties": "property", "indexes": "index"}.get(things, things.removesuffix("s"))
    return f"{count:,} {things} {done}"


def _rows(count: int) -> str:
    return f"{count:,} row{'' if count == 1 else 's'}"


def plain(value: Value, scalar: Callable[[Value], Any] | None = None) -> Any:
    """Convert a value to JSON-like types: graph elements to maps, vectors to lists, temporal values to strings.

    ``scalar`` replaces ``plain_scalar`` as the conversion of leaf values.
    """
    if isinstance(value, (list, tuple)):
        return [plain(v, scalar) for v in value]
    if isinstance(value, dict):
        return {k: plain(v, scalar) for k, v in value.items()}
    if isinstance(value, Node):
        return {
            "id": value.id,
            "elementId": value.element_id,
            "labels": list(value.labels),
            "properties": plain(value.properties, scalar),
        }
    if isinstance(value, Relationship):
        return {
            "id": value.id,
            "elementId": value.element_id,
            "type": value.type,
            "start": value.start,
            "end": value.end,
            "properties": plain(value.properties, scalar),
        }
    if isinstance(value, Path):
        return {"nodes": plain(value.nodes, scalar), "relationships": plain(value.relationships, scalar)}
    if isinstance(value, Vector):
        return [plain(x, scalar) for x in value]
    return (scalar or plain_scalar)(value)


def plain_scalar(value: Value) -> Any:
    """Keep null, booleans, numbers and strings; convert bytes to hex and any other scalar to a string."""
    if value is None or isinstance(value, (bool, int, float, str)):
        return value
    if isinstance(value, (DateTime, LocalDateTime, LocalTime, Time)):
        return value.text()
    return value.hex() if isinstance(value, bytes) else str(value)

"""Validate client parameters and convert them to engine values.

Values enter the engine here, also those that a user's procedure returns. The result shares nothing mutable with them.
"""

from __future__ import annotations

import datetime
from collections.abc import Collection, Mapping, Sequence, Set
from itertools import chain
from typing import Any

from memoradb.core import limits
from memoradb.core.errors import ArithmeticOverflow, LimitError, ParameterMissing, TypeMismatch
from memoradb.core.extras import import_extra
from memoradb.core.pieces import ITEMS, fair_step, paced, slices, spend, text_pieces
from memoradb.core.spans import Span
from memoradb.core.spatial import Point
from memoradb.core.temporal import DateTime, from_python
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN, Node, NodeRef, Path, PathRef, Relationship, Value

from .types import Type

_TYPES: dict[type, Type] = {
    type(None): Type.NULL,
    bool: Type.BOOLEAN,
    int: Type.INTEGER,
    float: Type.FLOAT,
    str: Type.STRING,
    bytes: Type.BYTES,
    list: Type.LIST,
    dict: Type.MAP,
}


def type_of(value: Value) -> Type:
    """Return the static type of a value, or ANY if it is not a basic Python type."""
    return _TYPES.get(type(value), Type.ANY)


def normalise_parameters(parameters: Mapping[str, Any]) -> dict[str, Value]:
    """Validate all parameters and convert them to engine values.

    Raises:
        TypeMismatch: a value has no MemQL type or is not valid Unicode; the message gives its path.
        ArithmeticOverflow: an integer does not fit in 64 bits.
        LimitError: there are too many parameters, or they are nested too deeply.
    """
    if type(parameters) is not dict and not isinstance(parameters, Mapping):  # pyright: ignore[reportUnnecessaryIsInstance]
        raise TypeMismatch(
            f"Parameters are a map of names to values, not a Python {type(parameters).__name__}.",
            hint='Write {"name": value}.',
            detail="InvalidParameterType",
        )
    if len(parameters) > limits.PARAMETERS_MAX:
        raise LimitError(
            f"A statement takes at most {limits.PARAMETERS_MAX:,} parameters; {len(parameters):,} were given.",
            limit="PARAMETERS_MAX",
            value=limits.PARAMETERS_MAX,
            hint="Pass one list, and UNWIND it.",
        )
    plain = {}
    for name, value in parameters.items() if len(parameters) <= ITEMS else paced(parameters.items()):
        if type(name) is not str and not isinstance(name, str):
            raise TypeMismatch(
                f"Parameter names are strings, not a Python {type(name).__name__}.", detail="InvalidParameterType"
            )
        # Fast path: plain scalars need no conversion.
        kind = type(value)
        if (
            (kind is int and INTEGER_MIN <= value <= INTEGER_MAX)
            or (kind is str and value.isascii())
            or kind is float
            or kind is bool
            or value is None
        ):
            plain[name] = value
        else:
            plain[name] = normalise(value, f"${name}")
    return plain


_PIECE = 4_096
_SCALARS = frozenset((str, float, bool, int, type(None), DateTime))
_PANDAS_NULLS = frozenset(("NaTType", "NAType"))
"""The types of ``pandas.NaT`` and ``pandas.NA``, by name, since pandas is optional and slow to import."""


def _is_plain(values: Collection[Any]) -> bool:
    """Return whether all values are scalars that need no conversion; a fast path for typical UNWIND lists."""
    kinds = set(map(type, values))
    if not kinds <= _SCALARS:
        return False
    if str in kinds and not all(map(str.isascii, (v for v in values if type(v) is str))):
        return False
    if int not in kinds:
        return True
    numbers = values if len(kinds) == 1 else [v for v in values if type(v) is int]
    return min(numbers) >= INTEGER_MIN and max(numbers) <= INTEGER_MAX


def _plain_rows(rows: Sequence[Any]) -> bool:
    """Return whether all rows are dicts with ASCII keys and plain scalars; a fast path for typical UNWIND rows."""
    if set(map(type, rows)) != {dict}:
        return False
    if (entries := sum(map(len, rows))) > 16 * ITEMS:
        return False
    spend(entries)
    names = set(chain.from_iterable(rows))
    if not all(type(name) is str and name.isascii() for name in names):
        return False
    return _is_plain(list(chain.from_iterable(map(dict.values, rows))))


def _plain_lists(rows: Sequence[Any]) -> bool:
    """Return whether all rows are lists of plain scalars, the other usual form of UNWIND rows."""
    if set(map(type, rows)) != {list} or (entries := sum(map(len, rows))) > 16 * ITEMS:
        return False
    spend(entries)
    return _is_plain(list(chain.from_iterable(rows)))


def _text(value: str, where: str) -> str:
    """Return ``value``, or raise TypeMismatch if it cannot be encoded as UTF-8."""
    if not value.isascii():
        start = 0
        try:
            for piece in (value,) if len(value) <= ITEMS else text_pieces(value):
                piece.encode()
                start += len(piece)
        except UnicodeEncodeError as error:
            start += error.start
            raise TypeMismatch(
                f"{where} holds U+{ord(value[start]):04X} at {start}, half of a surrogate pair.",
                hint="The text was decoded wrongly before it came here.",
                detail="InvalidParameterType",
            ) from None
    return value


def _items(values: Sequence[Any], first: int, where: str, depth: int) -> list[Value]:
    """Normalise the elements of a list from position ``first`` on."""
    spend(len(values) + 16)
    if _is_plain(values):
        return list(values)
    if depth < limits.VALUE_DEPTH_MAX and _plain_rows(values):
        return list(map(dict.copy, values))
    if depth < limits.VALUE_DEPTH_MAX and _plain_lists(values):
        return list(map(list.copy, values))
    return [normalise(v, f"{where}[{i}]", depth + 1) for i, v in enumerate(values, first)]


def _entries(given: Mapping[Any, Any], where: str, depth: int) -> dict[str, Value]:
    """Normalise the keys and values of a map."""
    spend(len(given) + 16)
    if len(given) > ITEMS or set(map(type, given)) != {str} or not all(map(str.isascii, given)):
        for key in paced(given):
            if not isinstance(key, str):
                raise TypeMismatch(
                    f"{where} has a map key that is no string but a Python {type(key).__name__}.",
                    detail="InvalidParameterType",
                )
            _text(key, f"A key of {where}")
    elif type(given) is dict and _is_plain(given.values()):
        return dict(given)
    made: dict[str, Value] = {}
    for key, value in paced(given.items()):
        is_plain = type(value) is str and value.isascii()
        made[key] = value if is_plain else normalise(value, f"{where}.{key[:200]}", depth + 1)
    return made


def _from_numpy(value: Any, where: str, depth: int) -> Value:
    """Convert a NumPy array or scalar. Vectors of floats need no checks, and a matrix is converted row by row."""
    if value.ndim and value.dtype.char in "efd":
        if value.ndim == 1 and len(value) <= _PIECE:
            spend(len(value) + 16)
            return value.tolist()
        if value.ndim == 2 and depth < limits.VALUE_DEPTH_MAX:
            return [_from_numpy(row, where, depth + 1) for row in value.__array__()]
    return normalise(value.tolist(), where, depth)


def normalise(value: Any, where: str = "value", depth: int = 0) -> Value:
    """Convert a Python value to an engine value: tuples to lists, numpy and datetime values to MemQL types.

    Args:
        value: the value passed by the client.
        where: its path, for error messages.
        depth: the number of enclosing lists and maps.
    """
    kind = type(value)
    if kind is str:
        return _text(value, where)
    if kind is float or kind is bool or value is None or kind is bytes:
        return value
    if kind is int:
        if not INTEGER_MIN <= value <= INTEGER_MAX:
            shown = value if value.bit_length() < 256 else f"{value.bit_length():,} bits"
            raise ArithmeticOverflow(f"{where} does not fit 64 bits: {shown}.")
        return value
    if depth > limits.VALUE_DEPTH_MAX:
        raise LimitError(
            f"{where} is nested deeper than {limits.VALUE_DEPTH_MAX} levels.",
            limit="VALUE_DEPTH_MAX",
            value=limits.VALUE_DEPTH_MAX,
            hint="A list that holds itself has no end either.",
        )
    if isinstance(value, (list, tuple)):
        if len(value) <= _PIECE:
            return _items(value, 0, where, depth)
        made: list[Value] = []
        for some in slices(value, fair_step(_PIECE)):
            made += _items(some, len(made), where, depth)
        return made
    if kind.__name__ in _PANDAS_NULLS and kind.__module__.startswith("pandas"):  # before dates, since NaT is one
        return None
    if isinstance(value, (datetime.date, datetime.time, datetime.timedelta)):
        return from_python(value)
    if kind is dict or isinstance(value, Mapping):
        return _entries(value, where, depth)
    if kind is Point:  # its constructor also accepts a list
        return Point(value.srid, tuple(value.coordinates))
    if kind.__module__.startswith("memoradb.core") and not isinstance(
        value, (Node, Relationship, Path, NodeRef, PathRef)
    ):
        return value
    if isinstance(value, (Node, Relationship, Path)):
        raise TypeMismatch(
            f"{where} is a {kind.__name__.lower()}: pass its id or elementId and match it.",
            detail="InvalidParameterType",
        )
    if kind.__module__ == "numpy":
        return _from_numpy(value, where, depth)
    if isinstance(value, (int, float, str)):  # subclasses: enums, numpy's float64
        plain = (
            int(value) if isinstance(value, int) else float(value) if isinstance(value, float) else str.__str__(value)
        )
        return normalise(plain, where, depth)
    if isinstance(value, (bytearray, memoryview)):
        return bytes(value)
    if isinstance(value, (set, frozenset)):
        from memoradb.core.semantics import order_key

        return sorted((normalise(v, where, depth + 1) for v in value), key=order_key)
    if kind.__module__.startswith("pyarrow") and (as_py := getattr(value, "as_py", None)):  # an item of an Arrow array
        return normalise(_cell(as_py()), where, depth)
    if (rows := _frame_rows(value, where)) is not None:
        return normalise(rows, where, depth)
    raise TypeMismatch(
        f"{where} is a Python {kind.__name__}, which MemQL has no type for.",
        hint=f"Convert it first: {_CONVERSIONS.get(kind.__name__, 'str(value)')}.",
        detail="InvalidParameterType",
    )


def _frame_rows(value: Any, where: str) -> list[Any] | None:
    """Return a data frame as a list of maps and a column, index or array as a list, or None for any other value.

    As in an import, decimals become floats, and a pandas index becomes a column unless it only numbers the rows.
    """
    libraries = {kind.__module__.partition(".")[0] for kind in type(value).__mro__}
    if "pandas" in libraries and hasattr(value, "isna"):
        if value.ndim == 1:
            return _pandas_items(value)
        levels = [i for i, name in enumerate(value.index.names) if name not in value.columns]
        if levels and not (value.index.names == [None] and value.index.dtype.kind in "iu"):
            value = value.reset_index(levels)
        names, columns = list(map(str, value.columns)), [column for _, column in value.items()]
    elif "polars" in libraries and hasattr(value, "get_columns"):
        names, columns = value.columns, value.get_columns()
    elif "pyarrow" in libraries and hasattr(value, "column_names"):
        names, columns = value.column_names, value.columns
    elif libraries & {"polars", "pyarrow"} and (read := getattr(value, "to_pylist", getattr(value, "to_list", None))):
        return list(map(_cell, read()))
    elif hasattr(value, "__arrow_c_stream__"):
        return _frame_rows(import_extra("pyarrow", "arrow", "Reading a data frame").table(value), where)
    else:
        return None
    if len(set(names)) < len(names):
        raise TypeMismatch(f"{where} has two columns of the same name.", detail="InvalidParameterType")
    lists = [_frame_rows(column, where) or [] for column in columns]
    return [dict(zip(names, row, strict=True)) for row in zip(*lists, strict=True)]


def _pandas_items(column: Any) -> list[Any]:
    """Return the items of a series, index or extension array, with None for the missing ones."""
    if hasattr(type(column), "levels"):  # a MultiIndex, which does not implement ``isna``
        levels = [_pandas_items(column.get_level_values(level)) for level in range(column.nlevels)]
        return list(zip(*levels, strict=True))
    return [None if is_missing else _cell(item) for item, is_missing in zip(column, column.isna(), strict=True)]


def _cell(value: Any) -> Any:
    name = type(value).__name__
    return float(value) if name == "Decimal" else str(value) if name in ("UUID", "Period") else value


_CONVERSIONS = {
    "Decimal": "float(value)",
    "Fraction": "float(value)",
    "complex": "[value.real, value.imag]",
    "LazyFrame": "value.collect()",
}


def check_given(text: str, wanted: Set[str], given: Mapping[str, Value], lifted: Collection[str] = ()) -> None:
    """Check that each ``wanted`` parameter was given, or ``lifted`` from a literal of the text.

    Raises:
        ParameterMissing: located at the parameter's first use in ``text``.
    """
    name = min((name for name in wanted if name not in given and name not in lifted), default=None)
    if name is None:
        return
    from .syntax.lower_expressions import parameter_name
    from .syntax.suggest import did_you_mean
    from .syntax.tokens import tokenize

    places = [t for t in tokenize(text) if t.type == "PARAM" and parameter_name(t) == name]
    raise ParameterMissing(
        f"Expected parameter: {name}.",
        span=Span(places[0].start_pos, places[0].end_pos) if places else None,
        hint=did_you_mean(name, given) or f"Give a value for ${name} with the statement.",
    ).located(text)

"""Take apart the parameters whose types belong to a program or a library: frames, models and collections.

The results are lists, dictionaries and scalars, which ``parameters`` then checks. No library is imported to recognise
its classes, since most programs have not loaded it.
"""

from __future__ import annotations

import dataclasses
from collections import deque
from collections.abc import Callable, Collection, Iterable, Iterator, Sized
from contextlib import suppress
from enum import Enum
from typing import Any, Final, cast

from msgspec import Struct, structs

from memoradb.core import limits
from memoradb.core.concurrency.pieces import paced
from memoradb.core.errors import LimitError, TypeMismatch
from memoradb.core.extras import import_extra

_CONTAINERS: Final = (dict, list, tuple, deque, set, frozenset)
_CONVERSIONS: Final = {
    "Fraction": "float(value)",
    "complex": "[value.real, value.imag]",
    "LazyFrame": "value.collect()",
}


def is_model(value: Any) -> bool:
    """Return whether a value is a Pydantic model."""
    return hasattr(value, "model_dump") and "pydantic.main.BaseModel" in _bases(value)


def model_value(model: Any, where: str, convert: Callable[[Any], Any]) -> Any:
    """``convert`` a Pydantic model. A value that MemQL has no type for, such as a URL, is taken in its JSON form."""
    fields = model.model_dump()
    with suppress(TypeMismatch):
        return convert(fields)
    if _needs_json(fields, convert):
        others = None
        if isinstance(fields, dict):  # the other fields may have no JSON form, such as bytes that are no text
            others = {name for name, value in fields.items() if not _needs_json(value, convert)}
        try:
            as_json = model.model_dump(mode="json", exclude=others)
        except ValueError as error:
            problem = f"has a value that neither MemQL nor JSON has a type for ({error})"
            raise _refusal(where, problem, "str(value)") from error
        fields = _merged(fields, as_json, convert)
    return convert(fields)


def _needs_json(value: Any, convert: Callable[[Any], Any]) -> bool:
    """Return whether a part of a model is or holds a value that should be taken in its JSON form."""
    if isinstance(value, _CONTAINERS):
        return any(_needs_json(part, convert) for part in (value.values() if isinstance(value, dict) else value))
    # These stay refused: JSON would make asterisks of a secret and strings of some decimals, and use up an iterator.
    if _is_secret(value) or "decimal.Decimal" in _bases(value) or isinstance(value, Iterator):
        return False
    try:
        convert(value)
    except TypeMismatch:
        return True
    return False


def _merged(value: Any, as_json: Any, convert: Callable[[Any], Any]) -> Any:
    """Replace the values that need it by their counterparts in ``as_json``, where it is certain which those are."""
    if not _needs_json(value, convert):
        return value
    if not isinstance(value, _CONTAINERS):
        return as_json
    if isinstance(value, dict):
        known = as_json if isinstance(as_json, dict) else {}
        return {key: _merged(item, known.get(key, item), convert) for key, item in value.items()}
    if not isinstance(as_json, list) or len(as_json) != len(value):
        return value
    if isinstance(value, (set, frozenset)):  # its two forms may differ in order
        is_replaced_whole = all(not isinstance(item, _CONTAINERS) and _needs_json(item, convert) for item in value)
        return sorted(as_json, key=str) if is_replaced_whole else value
    return [_merged(item, other, convert) for item, other in zip(value, as_json, strict=True)]


def _bases(value: Any) -> set[str]:
    return {f"{base.__module__}.{base.__name__}" for base in type(value).__mro__}


def _is_secret(value: Any) -> bool:
    return hasattr(value, "get_secret_value")


def simplified(value: Any, where: str) -> Any:
    """Return the fields of a record, the items of a collection, or the scalar that a value stands for.

    Raises:
        TypeMismatch: the value is none of these, or converting it would lose something.
        LimitError: a collection is too large.
    """
    kind = type(value)
    bases = _bases(value)
    if isinstance(value, Enum):
        return value.value
    if "uuid.UUID" in bases:
        return str(value)
    if "decimal.Decimal" in bases:
        if not fits_float(value):
            problem = f"is the Decimal {value!s:.80}, which a float would round"
            raise _refusal(where, problem, "str(value) to keep its digits, or float(value)")
        return float(value)
    if _is_secret(value):
        raise _refusal(where, f"is a {kind.__name__}, which would be stored as plain data", "value.get_secret_value()")
    if dataclasses.is_dataclass(kind):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(kind)}
    if isinstance(value, Struct):
        return structs.asdict(value)
    if hasattr(value, "casefold"):  # a ``UserString``, or a lazy string of Django, is no collection of characters
        return str(value)
    if isinstance(value, Iterator):
        problem = f"is a Python {kind.__name__}, which would be empty if a conflict made the statement run again"
        raise _refusal(where, problem, "list(value)")
    if isinstance(value, Iterable) and isinstance(value, Sized):
        _check_length(value, where)
        return list(paced(cast("Collection[Any]", value)))
    usual = "list(value)" if isinstance(value, Iterable) else "str(value)"
    problem = f"is a Python {kind.__name__}, which MemQL has no type for"
    raise _refusal(where, problem, _CONVERSIONS.get(kind.__name__, usual))


def _refusal(where: str, problem: str, conversion: str) -> TypeMismatch:
    return TypeMismatch(f"{where} {problem}.", hint=f"Convert it first: {conversion}.", detail="InvalidParameterType")


def _check_length(collection: Sized, where: str) -> None:
    try:
        is_too_long = len(collection) > limits.LIST_LENGTH_MAX
    except OverflowError:  # a range can be longer than any length
        is_too_long = True
    if is_too_long:
        message = f"{where} has more than {limits.LIST_LENGTH_MAX:,} items."
        raise LimitError(message, limit="LIST_LENGTH_MAX", value=limits.LIST_LENGTH_MAX)


def fits_float(decimal: Any) -> bool:
    """Return whether the nearest float prints as the same number, as it does for up to 15 digits."""
    if not decimal.is_finite():
        return not decimal.is_snan()
    return type(decimal)(repr(float(decimal))) == decimal


def frame_rows(value: Any, where: str) -> list[Any] | None:
    """Return a data frame as a list of maps and a column, index or array as a list, or None for any other value.

    As in an import, a pandas index becomes a column unless it only numbers the rows.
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
        return list(map(cell_value, read()))
    elif hasattr(value, "__arrow_c_stream__"):
        return frame_rows(import_extra("pyarrow", "arrow", "Reading a data frame").table(value), where)
    else:
        return None
    if len(set(names)) < len(names):
        raise TypeMismatch(f"{where} has two columns of the same name.", detail="InvalidParameterType")
    lists = [frame_rows(column, where) or [] for column in columns]
    return [dict(zip(names, row, strict=True)) for row in zip(*lists, strict=True)]


def _pandas_items(column: Any) -> list[Any]:
    """Return the items of a series, index or extension array, with None for the missing ones."""
    if hasattr(type(column), "levels"):  # a MultiIndex, which does not implement ``isna``
        levels = [_pandas_items(column.get_level_values(level)) for level in range(column.nlevels)]
        return list(zip(*levels, strict=True))
    return [None if is_missing else cell_value(item) for item, is_missing in zip(column, column.isna(), strict=True)]


def cell_value(value: Any) -> Any:
    """Convert an item of a frame whose type MemQL lacks."""
    return str(value) if type(value).__name__ in ("UUID", "Period") else value

"""Convert Python sequences to columns, and validate the arguments of a load."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import numpy as np

from memoradb.core.columnar.columns import (
    Column,
    IntArray,
    Kind,
    TypedColumn,
    lift,
)
from memoradb.core.columnar.vector_columns import float_lists
from memoradb.core.errors import ArgumentError, TypeMismatch
from memoradb.core.limits import PROPERTY_KEY_MAX
from memoradb.core.semantics import is_property_key
from memoradb.core.values import Value
from memoradb.memql.parameters import normalise

Columns = Mapping[str, Column]


def as_column(values: Sequence[Value], name: str) -> Column:
    """Convert a list or NumPy array to a column. ``name`` is used in error messages.

    Raises:
        TypeMismatch: an item has no MemQL type.
    """
    if is_missing := getattr(values, "isna", None):  # a pandas series marks missing values as NaN, NaT or NA
        values = [None if missing else value for value, missing in zip(values, is_missing(), strict=True)]
    if isinstance(values, np.ndarray) and values.ndim == 1:
        if values.dtype.kind == "i":
            return TypedColumn(Kind.INTEGER, values.astype(np.int64))
        if values.dtype.kind == "f":
            return TypedColumn(Kind.FLOAT, values.astype(np.float64))
        if values.dtype.kind == "b":
            return TypedColumn(Kind.BOOLEAN, values.astype(np.bool_))
    if type(values) is np.ndarray and values.ndim == 2 and values.dtype.char in "efd":
        if lists := float_lists(values):
            return lists
    return lift(normalise(list(values), name))


def as_ids(ids: Sequence[int], which: str) -> IntArray:
    """Convert node ids to an array. Raise ``TypeMismatch`` unless they are integers."""
    array = np.asarray(ids)
    if array.ndim != 1 or (len(array) and array.dtype.kind not in "iu"):
        raise TypeMismatch(
            f"The {which} ids are integers, one for each relationship.",
            hint='To find nodes by their keys, write import_relationships(type, frame, source="a", target="b").',
        )
    return array.astype(np.int64)


def common_length(columns: Mapping[str, Sequence[Value]]) -> int:
    """Return the length of the columns. Raise ``ArgumentError`` if their lengths differ."""
    lengths = {len(values) for values in columns.values()}
    if len(lengths) > 1:
        shown = ", ".join(f"`{name}` {len(values)}" for name, values in columns.items())
        raise ArgumentError(f"Columns of different lengths: {shown}.")
    return lengths.pop() if lengths else 0


def check_name(name: object, what: str) -> None:
    """Raise ``ArgumentError`` unless ``name`` is a valid label or relationship type."""
    if not isinstance(name, str) or not name:
        raise ArgumentError(f"{what} is a string that is not empty, not {name!r}.")


def key_fault(key: str) -> str | None:
    """Return why a property key is invalid, or None if it is valid."""
    return None if is_property_key(key) else f"a property key has 1 to {PROPERTY_KEY_MAX:,} bytes"


def named(names: Iterable[str] | Mapping[str, Any]) -> str:
    """Format a list of names for an error message."""
    return ", ".join(f"`{n}`" for n in names) or "none"

"""Convert the data frames of pandas, Polars and other Arrow-compatible libraries."""

from __future__ import annotations

import sys
from collections.abc import Mapping
from decimal import Decimal
from types import NoneType
from typing import Any

from memoradb.core.columnar.columns import Column, lift
from memoradb.core.errors import ArgumentError, TypeMismatch
from memoradb.core.extras import import_extra
from memoradb.storage.arrow import column_of

from .columns import as_column, common_length
from .decimals import as_texts, is_rounded, kept_as_text, warn_of_text
from .ids import id_text


def require_pyarrow(what: str) -> Any:
    """Import and return pyarrow, or raise ``MissingExtra`` with the install command."""
    return import_extra("pyarrow", "arrow", what)


def is_pandas(given: object) -> bool:
    """Return whether a value is a pandas data frame, without importing pandas."""
    return isinstance(given, getattr(sys.modules.get("pandas"), "DataFrame", ()))


def is_frame(given: object) -> bool:
    """Return whether a value is a data frame, or an Arrow table or reader."""
    return hasattr(given, "__arrow_c_stream__") or is_pandas(given)


def table_of(frame: Any) -> Any:
    """Convert a frame to an Arrow table. A pandas index becomes a column unless it only numbers the rows.

    Raises:
        TypeMismatch: a column mixes types.
    """
    arrow = require_pyarrow("Reading a data frame")
    try:
        if not is_pandas(frame):
            return arrow.table(frame)
        index = frame.index
        levels = [i for i, name in enumerate(index.names) if name not in frame.columns]
        if levels and not (index.names == [None] and index.dtype.kind in "iu"):
            frame = frame.reset_index(levels)
        periods = {name: "string" for name, kind in frame.dtypes.items() if kind.name.startswith("period")}
        return arrow.Table.from_pandas(frame.astype(periods).rename(columns=str), preserve_index=False)
    except (arrow.ArrowException, ValueError, OverflowError) as error:
        raise TypeMismatch(
            f"The data frame cannot be read: {'; '.join(map(str, error.args))}.",
            hint="Each column needs its own name and one type; astype('string') makes it text.",
        ) from None


def period_texts(array: Any, dtype: str) -> Any:
    """Convert the numbers that pandas stores for a type such as ``period[M]`` to texts such as ``2024-02``."""
    import pandas
    import pyarrow

    numbers = getattr(array, "storage", array).to_pylist()
    frequency = dtype.removeprefix("period[").removesuffix("]")
    texts = [None if n is None else str(pandas.Period(ordinal=n, freq=frequency)) for n in numbers]
    return pyarrow.array(texts, pyarrow.string())


def columns_of(given: Any) -> tuple[dict[str, Column], int]:
    """Convert a frame, or a mapping from names to sequences, to (columns, row count)."""
    if is_frame(given):
        table = table_of(given)
        return {name: _frame_column(table[name].combine_chunks(), name) for name in table.schema.names}, table.num_rows
    if not isinstance(given, Mapping):
        raise ArgumentError(f"Columns are a data frame or a mapping from names to lists, not a {type(given).__name__}.")
    rows = common_length(given)
    return {name: _listed_column(values, name) for name, values in given.items()}, rows


def _frame_column(array: Any, name: str) -> Column:
    if is_rounded(array):
        warn_of_text(kept_as_text(f"`{name}`"))
        array = as_texts(array)
    return column_of(array, name)


def _listed_column(values: Any, name: str) -> Column:
    try:
        return as_column(values, name)
    except TypeMismatch:
        if set(map(type, values)) - {NoneType} != {Decimal}:
            raise
    warn_of_text(kept_as_text(f"`{name}`"))
    return lift([None if number is None else id_text(number) for number in values])

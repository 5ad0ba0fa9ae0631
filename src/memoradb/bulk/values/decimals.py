"""Decide whether a column of decimals can become numbers. If one value would be rounded, all become text."""

from __future__ import annotations

from collections.abc import Iterator
from decimal import Decimal
from importlib import import_module
from typing import Any

from memoradb.core.errors import QueryWarning
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN
from memoradb.core.warning import warn_caller
from memoradb.memql.host_values import fits_float

from .ids import id_text
from .spellings import DIGITS_MAX


def is_exact(number: Decimal, may_be_float: bool) -> bool:
    """Return whether a decimal keeps its digits as an integer or, if that is allowed, as a float."""
    if not number.is_finite() or (int(number.as_tuple().exponent) >= 0 and INTEGER_MIN <= number <= INTEGER_MAX):
        return True
    return may_be_float and fits_float(number)


def kept_as_text(names: str) -> str:
    """Return the note for such columns."""
    return f"the decimals in {names} have more digits than a number holds, so they are stored as text"


def warn_of_text(note: str) -> None:
    """Deliver that note to the caller of a method that has no report."""
    warn_caller(f"{note[0].upper()}{note[1:]}.", QueryWarning)


# --- Arrow


def may_be_rounded(kind: Any) -> bool:
    """Return whether an Arrow type has, at any depth, a decimal with more digits than a float always keeps."""
    import pyarrow

    if pyarrow.types.is_decimal(kind):
        return kind.precision > DIGITS_MAX
    return any(may_be_rounded(kind.field(place).type) for place in range(kind.num_fields))


def is_rounded(array: Any) -> bool:
    """Return whether an Arrow array has a decimal that no number holds."""
    for leaf in _long_decimals(array):
        compute: Any = import_module("pyarrow.compute")
        scale = leaf.type.scale
        suspects = leaf.filter(compute.greater_equal(compute.abs(leaf.cast("float64")), 10.0 ** (DIGITS_MAX - scale)))
        if not all(is_exact(number, scale > 0) for number in suspects.to_pylist()):
            return True
    return False


def _long_decimals(array: Any) -> Iterator[Any]:
    import pyarrow

    kind = array.type
    if not may_be_rounded(kind):
        return
    if pyarrow.types.is_decimal(kind):
        yield array
        return
    array = array.cast(pyarrow.list_(kind.field(0))) if pyarrow.types.is_map(kind) else array
    for inner in array.flatten() if pyarrow.types.is_struct(kind) else [array.flatten()]:
        yield from _long_decimals(inner)


def as_texts(array: Any) -> Any:
    """Return an Arrow array with its long decimals as text, spelled as ids are."""
    import pyarrow

    kind = array.type
    if not may_be_rounded(kind):
        return array
    if pyarrow.types.is_decimal(kind):
        return pyarrow.array([None if number is None else id_text(number) for number in array.to_pylist()], "string")
    if pyarrow.types.is_struct(kind):
        members = [*map(as_texts, array.flatten())]
        return pyarrow.StructArray.from_arrays(members, [member.name for member in kind], mask=array.is_null())
    is_map = pyarrow.types.is_map(kind)
    # A copy starts at offset 0, without which Arrow takes no mask.
    array = pyarrow.concat_arrays([array if is_map else array.cast(pyarrow.large_list(kind.value_type))])
    children = map(as_texts, array.values.flatten() if is_map else [array.values])
    return type(array).from_arrays(array.offsets, *children, mask=array.is_null())

"""Finding the rows that may have the same values as another, by sorting a hash of each."""

from __future__ import annotations

from collections.abc import Sequence
from types import NoneType
from typing import Final

import numpy as np

from memoradb.core.columnar.columns import BoolArray, Column, IntArray, StringColumn
from memoradb.core.concurrency.pieces import checked
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.semantics import equivalence_key

from ..index.run_keys import keys_of

_MULTIPLIER: Final = 0x5851_F42D_4C95_7F2D
"""A large odd number, so that small numbers in several columns rarely combine to the same hash."""

_OWN_KEYS: Final = frozenset((int, str, NoneType))


def may_repeat(columns: Sequence[Column]) -> BoolArray:
    """Return a mask that includes each row without nulls whose values are equivalent to those of another row.

    >>> from memoradb.core.columnar.columns import lift
    >>> may_repeat([lift([1, 2, 1.0, None, None])]).tolist()
    [True, False, True, False, False]
    """
    hashes = _hashes(columns[0])
    for column in columns[1:]:
        hashes = hashes * _MULTIPLIER + _hashes(column)
    is_complete = np.ones(len(hashes), np.bool_)
    for column in columns:
        if (nulls := column.nulls()) is not None:
            is_complete &= ~nulls
    ordered = hashes.compress(is_complete)
    ordered.sort()
    repeated = ordered[1:].compress(ordered[1:] == ordered[:-1])
    return is_complete & is_in(hashes, repeated) if len(repeated) else np.zeros(len(hashes), np.bool_)


def _hashes(column: Column) -> IntArray:
    """Return a number for each row, which is the same for equivalent values of this column."""
    if isinstance(column, StringColumn):
        return column.codes.astype(np.int64)
    if (coded := keys_of(column)) is not None:
        keys = coded[0]
        # Adding zero turns -0.0 into 0.0.
        return (keys + 0.0).view(np.int64) if keys.dtype == np.float64 else keys.astype(np.int64, copy=False)
    values = column.values()
    own = values if _OWN_KEYS.issuperset(map(type, values)) else map(equivalence_key, checked(values))
    return np.fromiter(map(hash, own), np.int64, len(values))

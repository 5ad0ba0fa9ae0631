"""Apply filters to passages. Here a filter is a function, such as the ``mask`` of one of the ``conditions``."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, TypeAlias

import numpy as np

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.concurrency.cancellation import check_cancelled

from ..call import Call
from ..model.status import would_lapse
from ..schema import CURRENT
from .corpus import Corpus

Filter: TypeAlias = Callable[[IntArray], BoolArray]
"""Takes passages and returns a mask of those that may be recalled."""

_STEP_ROWS: Final = 1 << 14


def passing(rows: IntArray, filters: list[Filter]) -> IntArray:
    """Return the passages that pass all filters."""
    if filters and len(rows) > _STEP_ROWS:
        starts = range(0, len(rows), _STEP_ROWS)
        return np.concatenate([passing(rows[start : start + _STEP_ROWS], filters) for start in starts])
    for test in filters:
        if not len(rows):
            break
        check_cancelled()
        rows = rows.compress(test(rows))
    return rows


def are_memories(corpus: Corpus, rows: IntArray) -> BoolArray:
    """Return a mask of the passages for which ``Corpus.passage`` is not None."""
    pairs = zip(corpus.property(rows, "id").values(), corpus.property(rows, "content").values(), strict=True)
    return np.array([type(id) is str and type(content) is str for id, content in pairs], np.bool_)


def have_lapsed(corpus: Corpus, call: Call, rows: IntArray) -> BoolArray:
    """Return a mask of the passages whose status is current although they have expired, or are of a stale summary."""
    if not corpus.may_lapse:
        return np.zeros(len(rows), np.bool_)
    found = would_lapse(call, corpus.version.slots.take(rows))
    return found & corpus.have_status(rows, CURRENT) if found.any() else found

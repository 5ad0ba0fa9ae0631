"""Apply the filters of a ``Selection`` to passages. ``Corpus`` applies ``space`` and ``statuses``."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from functools import partial
from itertools import repeat
from typing import Any, Final, TypeAlias

import numpy as np
from numpy.typing import NDArray

from memoradb.core.array_sets import is_in
from memoradb.core.arrays import distinct
from memoradb.core.cancellation import check_cancelled
from memoradb.core.columns import BoolArray, Column, IntArray, Kind, TypedColumn
from memoradb.storage.view import Element

from ..call import Call
from ..graph.metadata import wanted
from ..model.conversation import session_in
from ..model.status import would_lapse
from ..provenance.staleness import on_side
from ..schema import CURRENT, MEDIUM
from .corpus import Corpus, sessions_of

Filter: TypeAlias = Callable[[IntArray], BoolArray]
"""Takes passages and returns a mask of those that may be recalled."""

_STEP_ROWS: Final = 1 << 14


def filters_of(corpus: Corpus, selection: Mapping[str, Any]) -> Iterator[Filter]:
    """Yield a filter for each condition that is given."""
    view, slots = corpus.view, corpus.version.slots
    if (speaker := selection.get("speaker")) is not None:
        yield lambda rows: corpus.said_by(speaker).take(corpus.group_of(rows))
    if types := selection.get("types"):
        yield lambda rows: np.any([view.has_label(slots.take(rows), type.capitalize()) for type in types], axis=0)
    for name in ("since", "until"):
        if selection.get(name) is not None:
            yield lambda rows, name=name: on_side(corpus.property(rows, "at"), selection[name], before=name == "until")
    for name in ("importance", "confidence"):
        if selection.get(name) is not None:
            yield lambda rows, name=name: levels(corpus.property(rows, name)) >= selection[name]
    if (session := selection.get("session")) is not None:
        yield lambda rows: _in_session(corpus, rows, {session, *(session_in(session, name) for name in corpus.names)})
    for members in wanted(selection.get("metadata") or {}):
        yield partial(_have_any, corpus.of_all_rows("metadata"), members)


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


def levels(column: Column) -> IntArray:
    """Apply ``schema.level_of`` to a column."""
    if isinstance(column, TypedColumn) and column.kind is Kind.INTEGER and column.mask is None:
        found = column.data
    else:
        found = np.array([value if type(value) is int else 0 for value in column.values()])
    return np.where((found >= 1) & (found <= 5), found, int(MEDIUM))


def _have_any(stored: NDArray[np.object_], members: list[str], rows: IntArray) -> BoolArray:
    values = stored.take(rows)
    found = np.fromiter(map(isinstance, values, repeat(list)), np.bool_, len(rows))
    found[found.nonzero()] = ~np.fromiter(map(frozenset(members).isdisjoint, values.compress(found)), np.bool_)
    return found


def _in_session(corpus: Corpus, rows: IntArray, wanted: set[str]) -> BoolArray:
    sessions = sessions_of(corpus, rows)
    known = distinct(sessions.compress(sessions >= 0))
    names = corpus.view.property(Element.NODE, known, "id").values()
    return is_in(sessions, known.compress([other in wanted for other in names]))

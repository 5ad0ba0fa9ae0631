"""The ``conditions`` over arrays. Each function takes passages last, and returns a mask of those that pass."""

from __future__ import annotations

from itertools import repeat
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import distinct
from memoradb.core.temporal.datetimes import DateTime
from memoradb.storage.view import Element

from ..documents.values import levels
from ..model.conversation import session_in
from ..provenance.staleness import on_side
from .corpus import Corpus, sessions_of

_SATISFYING: Final = "UNWIND $nodes AS node MATCH (m) WHERE id(m) = node AND {} RETURN collect(id(m))"


def satisfy(corpus: Corpus, predicate: str, parameters: dict[str, Any], rows: IntArray) -> BoolArray:
    """Evaluate a MemQL predicate on ``m`` for the memories of the passages, in one statement."""
    nodes = corpus.view.ids(Element.NODE, corpus.version.slots.take(rows))
    ((passed,),) = corpus.call.rows(_SATISFYING.format(predicate), **parameters, nodes=nodes.tolist())
    return is_in(nodes, np.array(passed, nodes.dtype))


def have_any_label(corpus: Corpus, labels: list[str], rows: IntArray) -> BoolArray:
    """Test whether the memory has one of some labels."""
    slots = corpus.version.slots.take(rows)
    return np.any([corpus.view.has_label(slots, label) for label in labels], axis=0)


def reach_level(corpus: Corpus, key: str, level: int, rows: IntArray) -> BoolArray:
    """Test whether the property ``key`` is at least a level."""
    return levels(corpus.property(rows, key)) >= level


def were_said(corpus: Corpus, time: DateTime, rows: IntArray, *, before: bool) -> BoolArray:
    """Test whether the memory was said ``before`` a time, or else from that time on."""
    return on_side(corpus.property(rows, "at"), time, before=before)


def are_in_session(corpus: Corpus, name: str, rows: IntArray) -> BoolArray:
    """Test whether the memory's session has this name, with or without one of the searched spaces."""
    wanted = {name, *(session_in(name, space) for space in corpus.names)}
    sessions = sessions_of(corpus, rows)
    known = distinct(sessions.compress(sessions >= 0))
    ids = corpus.view.property(Element.NODE, known, "id").values()
    return is_in(sessions, known.compress([id in wanted for id in ids]))


def have_members(stored: NDArray[np.object_], wanted: list[list[str]], rows: IntArray) -> BoolArray:
    """Test whether the row's list in ``stored`` has a member of each list in ``wanted``."""
    values = stored.take(rows)
    passed = np.fromiter(map(isinstance, values, repeat(list)), np.bool_, len(rows))
    for members in wanted:
        lack_all = np.fromiter(map(frozenset(members).isdisjoint, values.compress(passed)), np.bool_)
        passed[passed.nonzero()] = ~lack_all
    return passed

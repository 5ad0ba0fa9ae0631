"""Find what others have changed since an import's commit, so that it neither overwrites nor removes that unnoticed."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from typing import Final, NamedTuple, Protocol

import numpy as np

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.numeric.arrays import distinct
from memoradb.core.origin import Origin

from ..changeset import Changeset
from ..view import Element

IMPORT_TOOL: Final = "import"
"""The ``tool`` of an import's transactions. Their ``reason`` is the name of the source."""


class Edit(NamedTuple):
    """The elements of which one property was changed. Without a ``key``, their labels were."""

    element: Element
    key: str | None
    ids: IntArray


class _Commit(Protocol):
    @property
    def changeset(self) -> Changeset: ...


class _History(Protocol):
    def changes(self, after: int, upto: int, *, values: bool) -> Iterable[_Commit]: ...


def edits_since(history: _History, since: int, upto: int, source: str) -> list[Edit]:
    """Return the edits up to a position. ``since`` is the state from which an import of the source has committed.

    Raises:
        HistoryUnavailable: others may have committed, and the history no longer tells what.
    """
    if upto == since + 1:
        return []
    found = defaultdict[tuple[Element, str | None], list[IntArray]](list)
    for commit in history.changes(since, upto, values=False):
        check_cancelled()
        changeset = commit.changeset
        origin = changeset.origin or Origin()
        if (origin.tool, origin.reason) == (IMPORT_TOOL, source):
            continue
        for put in changeset.properties:
            if not put.is_unchanged:
                found[put.element, put.key].append(put.ids)
        for labelled in changeset.labels:
            if not labelled.is_unchanged:
                found[Element.NODE, None].append(labelled.ids)
    return [Edit(element, key, distinct(np.concatenate(ids))) for (element, key), ids in found.items()]

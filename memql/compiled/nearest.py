"""What generated code calls to search a vector or full-text index. Loaded only by plans that do."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from memoradb.core.scalars.vectors import as_floats
from memoradb.core.values import Value
from memoradb.storage.view import Element, IndexKind, TextQuery

from ..exec.scans.search_request import find_index, text_hits, wanted
from . import searches, support
from .tier import GiveUp

if TYPE_CHECKING:
    from memoradb.storage.text.query_syntax import Mode

    from ..procedures.registry import Procedure


def searched(run: support.Run, index: str, count: Value, vector: Value) -> list[tuple[int, float]]:
    """Return the slots and scores of a SEARCH. Give up if there are none, which the batch engine explains."""
    find_index(run.view, index, IndexKind.VECTOR)
    if vector is None or wanted(count) > support.ROWS_MAX:
        raise GiveUp
    found = run.view.vector_search(index, as_floats(vector, "A vector search"), count)
    if not (slots := found.slots.tolist()):
        raise GiveUp
    return list(zip(slots, found.scores.tolist(), strict=True))


def matched(mode: Mode, run: support.Run, index: str, count: Value, text: Value) -> list[tuple[int, float]]:
    """Return the slots and scores of a SEARCH of a full-text index."""
    definition = find_index(run.view, index, IndexKind.FULLTEXT)
    if type(text) is not str or wanted(count) > support.ROWS_MAX:
        raise GiveUp
    found = text_hits(run.context(), definition, TextQuery(text, mode), count)
    return list(zip(found.slots.tolist(), found.scores.tolist(), strict=True))


def nearest(
    element: Element, run: support.Run, procedure: Procedure, arguments: Sequence[Value], fields: Sequence[str]
) -> list[tuple[Value, ...]]:
    """Return ``searches.hits`` straight from the view.

    The procedure is called only if it has more to do: to convert or refuse an argument, or to explain an empty result.
    """
    index, count, vector = arguments
    is_plain = fields and type(count) is int and wanted(count) <= support.ROWS_MAX
    if is_plain and find_index(run.view, index, IndexKind.VECTOR).element is element:
        found = run.view.vector_search(index, as_floats(vector, "A vector search"), count)
        if slots := found.slots.tolist():
            return list(zip(*[found.scores.tolist() if field == "score" else slots for field in fields], strict=True))
    return searches.hits(run, procedure, arguments, fields)

"""What generated code calls for the procedures that search a vector index. Loaded only by plans that have one."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from memoradb.core.values import Value
from memoradb.core.vectors import as_floats
from memoradb.storage.view import Element, IndexKind

from ..exec.scans.search_request import find_index, wanted
from . import searches, support

if TYPE_CHECKING:
    from ..procedures.registry import Procedure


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

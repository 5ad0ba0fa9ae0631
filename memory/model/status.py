"""Whether a memory holds: the one status that all operations show, for one memory, in MemQL and over arrays.

Reads never write, so the property ``status`` does not tell it alone. A memory whose stored status is current has
*lapsed*, and counts as ended, once its ``valid_to`` has passed or, for a summary, once a source has changed.
One that is not to be kept is stored as ``retracted``, and shown as ``hidden``, since nobody has called it wrong.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import TYPE_CHECKING, Final

from memoradb.core.values import Element

from ..local_time import has_passed
from ..schema import CURRENT

if TYPE_CHECKING:
    from memoradb.core.columnar.columns import BoolArray, IntArray
    from memoradb.storage.view import GraphView

    from ..call import Call

_IS_CURRENT: Final = f"m.status IN {list(CURRENT)}"
_HAS_EXPIRED: Final = f"m.valid_to IS NOT NULL AND m.valid_to <= datetime() AND {_IS_CURRENT}"
_HAS_PASSED: Final = "coalesce(m.valid_to <= datetime(), false)"
_LACKS_STATUS: Final = "m.status IS NULL AND m.id >= '' AND m.content >= ''"
"""A memory without a status. Another program's node has no strings there, so those comparisons are null."""

# NumPy and the storage are imported inside the functions: code that only reads the declarations does not need them.


def status_then(stored: object, valid_to: object, time_ns: int) -> str:
    """Return the status that the properties give a memory at a time, whatever its sources."""
    status = str(stored or "active")
    return "ended" if status in CURRENT and has_passed(valid_to, time_ns) else status


def status_at(call: Call, slot: int) -> str:
    """Return the status of the memory in a slot."""
    import numpy as np

    view = call.context.view
    stored, valid_to = (view.item(Element.NODE, slot, key) for key in ("status", "valid_to"))
    status = status_then(stored, valid_to, call.context.now_ns)
    if status == "retracted" and view.item(Element.NODE, slot, "hidden"):
        return "hidden"
    if status in CURRENT and "Summary" in view.node_labels(slot) and _stale_among(call, np.array([slot])):
        return "ended"
    return status


def status_of(call: Call, node: int) -> str:
    """Return the status of the memory with a node id."""
    return status_at(call, call.context.view.slot_of_id(Element.NODE, node))


def has_lapsed(call: Call) -> str:
    """Return the MemQL predicate on ``m`` for a lapsed memory. Grouping by it is much faster than by a ``CASE``."""
    import numpy as np

    view = call.context.view
    summaries = view.nodes_with_label("Summary")
    stale = _stale_among(call, np.array(summaries.to_array(), np.int64)) if summaries else []
    if not stale:
        return f"({_HAS_EXPIRED})"
    nodes = view.ids(Element.NODE, np.array(stale, np.int64)).tolist()
    return f"({_HAS_EXPIRED} OR id(m) IN {call.constant(nodes)} AND {_IS_CURRENT})"


def has_status(call: Call, statuses: Iterable[str] = CURRENT) -> str:
    """Return the MemQL predicate on ``m`` for a memory with one of some statuses."""
    names = [str(status) for status in statuses]
    lapsed = has_lapsed(call)
    if "ended" in names:
        return f"(m.status IN {names} OR {lapsed})"
    if lapsed == f"({_HAS_EXPIRED})":  # most memories have no end, and that is quick to test
        return f"(m.status IN {names} AND (m.valid_to IS NULL OR NOT coalesce({lapsed}, false)))"
    return f"(m.status IN {names} AND NOT coalesce({lapsed}, false))"


def is_listed_with(call: Call, statuses: Collection[str]) -> str:
    """Like ``has_status``, but a memory that plain MemQL wrote without a status counts as active, as in a search."""
    # With `coalesce`, the planner would expect few rows, and `recent` would not read them in the order of an index.
    alternatives = [has_status(call, statuses)]
    if "active" in statuses:
        alternatives.append(f"{_LACKS_STATUS} AND NOT {_HAS_PASSED}")
    if "ended" in statuses:
        alternatives.append(f"{_LACKS_STATUS} AND {_HAS_PASSED}")
    return f"({' OR '.join(alternatives)})"


def may_lapse(view: GraphView) -> bool:
    """Return False if no memory has an end or is a summary."""
    return "valid_to" in view.property_keys() or bool(view.nodes_with_label("Summary"))


def would_lapse(call: Call, slots: IntArray) -> BoolArray:
    """Return a mask of the memories that have lapsed if their stored status is current."""
    from memoradb.core.numeric.array_sets import is_in
    from memoradb.core.numeric.arrays import distinct

    from ..provenance.staleness import have_passed

    view, lapsed = call.context.view, have_passed(call, slots)
    if view.nodes_with_label("Summary") and (is_summary := view.has_label(slots, "Summary")).any():
        return lapsed | is_in(slots, _stale_among(call, distinct(slots[is_summary])))
    return lapsed


def _stale_among(call: Call, summaries: IntArray) -> list[int]:
    from ..provenance.staleness import Staleness

    return sorted(Staleness(call, summaries).stale.keys() & summaries.tolist())

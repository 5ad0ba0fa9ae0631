"""What models may see. A memory that waits for approval, or that a person has hidden, has ``withheld: true``.

``storage.guard`` hides it from a model, with all that ``denied`` names. A model's read runs wholly behind the guard.
Its write cannot, since it must refuse a hidden text again and join a session of waiting memories. So a write takes
the texts that it gives back from ``Call.guarded``, and reads a memory by its id as a ``StoredMemory``.

A model is also denied a summary that rests on a withheld memory, and the ``reason`` of a transaction that wrote one.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from memoradb.core.errors import ArgumentError, EntityNotFound, MemoraDBError
from memoradb.core.spaces import WITHHELD, Spaces
from memoradb.core.values import Element

from .deleted import DENIED

if TYPE_CHECKING:
    from memoradb.core.columnar.columns import BoolArray, IntArray
    from memoradb.storage.view import GraphView

    from ..call import Call

WAITING: Final = {"status": "pending", WITHHELD: True}
"""The properties that make a memory wait for approval."""
HIDDEN: Final = {WITHHELD: True, "hidden": True}
"""The properties that hide a retracted memory. ``hidden`` tells it from one that was rejected in the review."""
BY_TOOL: Final = "hidden_by_tool"
"""The property of a memory that only a ``delete_*`` tool of server-memory has hidden. Those tools may add it again."""
ADMITTED: Final = dict.fromkeys((*HIDDEN, BY_TOOL))
IS_ADMITTED: Final = f"m.{WITHHELD} IS NULL"
"""The MemQL predicate on ``m`` for a memory that is not withheld. Only those are found by a search, or end a fact."""

_FOR_MODELS: Final = Spaces(hides_withheld=True)
_IS_TAKEN_BACK: Final = f"MATCH (m:Memory {{id: $id}}) RETURN {IS_ADMITTED} AND NOT m:Summary"
_TEXT: Final = f"MATCH (m:Memory {{id: $id}}) WHERE {IS_ADMITTED} RETURN m.content"
_HIDDEN_COUNT: Final = """\
MATCH (m:Memory) WHERE m.hidden = true AND coalesce(m.space, '') IN $spaces AND NOT id(m) IN $others RETURN count(*)"""
_HIDDEN_NODES: Final = "MATCH (m:Memory) WHERE m.hidden = true RETURN id(m), m.received_from IS NOT NULL"


def is_admitted(memory: Mapping[str, Any]) -> bool:
    """Apply ``IS_ADMITTED`` to a memory's properties."""
    return not memory.get(WITHHELD)


def are_admitted(view: GraphView, slots: IntArray) -> BoolArray:
    """Apply ``IS_ADMITTED`` to nodes."""
    import numpy as np  # imported lazily: code that only reads the declarations does not need it

    nulls = view.property(Element.NODE, slots, WITHHELD).nulls()
    return np.zeros(len(slots), np.bool_) if nulls is None else nulls


def has_denied(present: Any) -> bool:
    """Return whether the latest snapshot, or its history, may have something that no model may read."""
    plain = present.plain
    keys = plain.property_keys()
    if WITHHELD in keys or ("excluded" in keys and "message" in keys) or DENIED in plain.notes:
        return True
    if "Memory" not in plain.labels():
        return False
    denial = plain.guarded(_FOR_MODELS).hidden.denial
    return denial is not None and not denial.is_empty


def no_memory(call: Call, id: str) -> MemoraDBError:
    """Return the error for an id that a call does not find."""
    if call.unguarded is not call and (rows := call.unguarded.rows(_IS_TAKEN_BACK, id=id)):
        if rows[0][0]:
            return taken_back(id)
        return ArgumentError(f"Memory `{id}` is hidden, or has not been approved by the user.")
    return EntityNotFound(f"There is no memory `{id}`.", hint="Ids are those that `store` and `recall` answer.")


def taken_back(id: str) -> ArgumentError:
    """Return the error for a memory that is kept from a model, although it is not withheld."""
    return ArgumentError(f"Memory `{id}` is from a turn that the user did not want remembered, or took back.")


def check_visible(call: Call, id: str, node: int) -> None:
    """Raise ``ArgumentError`` if the guard keeps a memory, given by its id and its node's, from the caller."""
    if not is_visible(call, node):
        raise no_memory(call.guarded, id)


def is_visible(call: Call, node: int) -> bool:
    """Return whether the caller may see the node with an id. Those of its own transaction are."""
    if call.guarded is call.unguarded:
        return True
    view: Any = call.guarded.context.view
    slot = view.plain.slot_of_id(Element.NODE, node)
    return slot < 0 or slot not in view.hidden.nodes


def text_of(call: Call, id: str) -> str:
    """Return a stored memory's text for a write's answer. It is empty if it is withheld, whoever the caller is."""
    rows = call.guarded.rows(_TEXT, id=id)
    return str(rows[0][0]) if rows else ""


def count_hidden(call: Call, spaces: list[str]) -> int:
    """Count the memories of some spaces that a person has hidden, and that wait for this caller's decision."""
    whole = call.unguarded
    if "hidden" not in whole.context.view.property_keys():
        return 0
    ((count,),) = whole.rows(_HIDDEN_COUNT, spaces=spaces, others=hidden_of_others(call))
    assert isinstance(count, int)
    return count


def hidden_of_others(call: Call) -> list[int]:
    """Return the nodes of the hidden memories that other people decide on. The owner also does for a server's users."""
    if not call.may_have_others():
        return []
    whole = call.unguarded
    view = whole.context.view
    rows: list[Any] = whole.rows(_HIDDEN_NODES)
    nodes = [node for node, is_received in rows if is_received or call.person is not None]
    return [node for node in nodes if call.authors.of_one(view, view.slot_of_id(Element.NODE, node))]

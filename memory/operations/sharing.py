"""``share``: copy memories into another space."""

from __future__ import annotations

from typing import Annotated, Final, cast

from memoradb.core.errors import ArgumentError

from ..call import Call
from ..editing.foreign import foreign_source
from ..editing.stored_memory import StoredMemory
from ..inputs import Item
from ..model import fields
from ..model.fields import Use
from ..model.visibility import is_admitted
from ..operation import operation
from ..schema import MEDIUM, level_of
from ..storing.items import Stored, store_items

_LINK: Final = """\
UNWIND $pairs AS pair MATCH (copy:Memory {id: pair[0]}), (original:Memory {id: pair[1]})
MERGE (copy)-[:COPIED_FROM]->(original)"""


@operation(writes=True)
def share(
    call: Call,
    ids: Annotated[list[str] | str, "The ids of the memories."],
    space: Annotated[str, "The space that gets the copies. The default space is the empty string."],
) -> list[Stored]:
    """Copy memories into another space, so that those who read it can recall them.

    A copy has the origin `memory_transfer`, and at most medium trust. Later changes of the original do not reach it.
    """
    originals = StoredMemory.all(call, dict.fromkeys([ids] if isinstance(ids, str) else ids))
    copies = store_items(call, [_copy(call, memory, space) for memory in originals], with_similar=False)
    pairs = [[copy.id, memory.id] for copy, memory in zip(copies, originals, strict=True) if copy.status != "rejected"]
    call.rows(_LINK, pairs=pairs)
    return copies


def _copy(call: Call, memory: StoredMemory, space: str) -> Item:
    values = memory.values
    if not memory.is_current or not is_admitted(values):
        status = "hidden" if memory.is_current else memory.status
        raise ArgumentError(f"Memory `{memory.id}` is {status}, and only current ones can be shared.")
    if (values.get("space") or "") == space:
        raise ArgumentError(f"Memory `{memory.id}` is already in that space.")
    # Its session, sources and relations would tell of memories that were not shared.
    item = fields.taken(values, Use.SHARE) | memory.names | {"type": memory.type, "valid_to": memory.own_expiry}
    item |= {"proposed": values.get("status") == "proposed" or None}
    item |= {"space": space, "source": "memory_transfer", "trust": min(level_of(values.get("trust")), int(MEDIUM))}
    item |= foreign_source(call, memory)
    return cast("Item", {name: value for name, value in item.items() if value is not None})

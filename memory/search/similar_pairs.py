"""The searches of ``review`` for similar memories, which the next review reuses if memories were only added since."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final

import numpy as np

from ..cache import Arrays, Cache
from ..call import Call
from ..provenance.derivation import read
from .similar import SIMILAR_MAX, similar_to_each

AFFECTED_MAX: Final = 20
"""An added memory outdates the searches for this many memories, those most similar to it."""
_SEARCHED: Final = ("id", "content", "space", "status")


def resembling(call: Call, memories: Mapping[str, Mapping[str, Any]]) -> dict[str, list[str]]:
    """Return the ids of the others most similar to each memory, given its ``content`` and ``space`` by id."""
    view, known = call.context.view, dict[str, list[str]]()
    slots = np.array(view.nodes_with_label("Memory").to_array(), np.int64)
    table = call.state.cache(Arrays).setdefault("resembling", Cache(_SEARCHED)).table(view)
    last_slots, last_found = table.get("last", (slots, {}))
    added = slots[len(last_slots) :]
    if last_found and len(added) < len(memories) and np.array_equal(last_slots, slots[: len(last_slots)]):
        near = _search(call, (row[1:] for row in read(call, added, "id", "content", "space")), AFFECTED_MAX)
        outdated = {id for _, ids in near for id in ids}
        known = {id: ids for id, ids in last_found.items() if id not in outdated}
    missing = [(id, memory["content"], memory["space"]) for id, memory in memories.items() if id not in known]
    known.update(_search(call, missing, SIMILAR_MAX))
    found = {id: known.get(id, []) for id in memories}
    table["last"] = slots, found
    return found


def _search(call: Call, memories: Iterable[tuple[Any, ...]], limit: int) -> Iterator[tuple[str, list[str]]]:
    """Yield the id of each (id, content, space) with the ids of similar memories."""
    spaces: dict[str | None, list[tuple[str, str]]] = {}
    for id, content, space in memories:
        if isinstance(content, str) and isinstance(space, str | None):  # plain MemQL may have stored any type
            spaces.setdefault(space, []).append((id, content))
    for space, own in spaces.items():
        each = similar_to_each(call, [(content, limit + 1) for _, content in own], space, explains=False)
        for (id, _), found in zip(own, each, strict=True):
            yield id, [other.id for other in found if other.id != id]

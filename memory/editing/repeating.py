"""Give a memory the flags and cues of a text that repeats it, as ``update`` would and under the same rules."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from memoradb.core.concurrency.pieces import checked

from ..call import Call
from ..inputs import Item
from ..model.cues import tidied
from ..operation import joined_notes
from ..storing.items import FLAGS, Stored
from ..storing.withholding import WAITS_AS_FOREIGN, policy_of
from .changes import correct, needs_approval, replace, restated
from .foreign import promotes_foreign
from .stored_memory import StoredMemory


def give_to_repeated(call: Call, items: Sequence[Item], all_stored: Sequence[Stored]) -> None:
    """Change the unlocked memories that items have reinforced. A flag is never taken back, nor is a cue."""
    for item, stored in zip(checked(items), all_stored, strict=True):
        if stored.status == "reinforced" and any(item.get(name) for name in (*FLAGS, "cues")):
            memory = StoredMemory(call, stored.id)
            gains = {} if memory.values.get("locked") else _gains(call, memory, item)
            if promotes_foreign(call, memory, gains):
                waiting = replace(call, memory, restated(call, memory) | gains, withhold=True)
                stored.id, stored.status = waiting.id, waiting.status
                stored.note = joined_notes(stored.note, WAITS_AS_FOREIGN)
            elif gains:
                correct(call, memory, gains)


def _gains(call: Call, memory: StoredMemory, item: Item) -> dict[str, Any]:
    gains: dict[str, Any] = {name: True for name in FLAGS if item.get(name)}
    if item.get("cues") and not policy_of(call.context.view).withholds(call, item):
        joined = {"cues": tidied(memory.values.get("cues"), item.get("cues"))[0]}
        if not needs_approval(call, memory, joined):
            gains |= joined
    return {name: value for name, value in gains.items() if value != memory.values.get(name)}

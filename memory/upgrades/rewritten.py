"""Attribute to the assistant the messages that a model rewrote or replaced, as earlier releases let it.

The values that other machines know stay in ``own_voice``; see ``graph.said``.
"""

from __future__ import annotations

import json
import re
from contextlib import suppress
from typing import Any, Final

from memoradb.core.errors import HistoryUnavailable
from memoradb.storage.view import Element

from ..call import Call
from ..graph.said import MODEL_VOICE, own_voice
from ..storing.rejection import KEYS
from ..storing.turns import ASSISTANTS

_READ: Final = "UNWIND $nodes AS node MATCH (m) WHERE id(m) = node RETURN node, m {.*}"
_SET: Final = "UNWIND $rows AS row MATCH (m) WHERE id(m) = row[0] SET m += row[1]"


def upgrade(call: Call, nodes: list[int]) -> None:
    """Give a model's texts its voice. After an undo, a message gets its own voice back."""
    rows: list[Any] = []
    memories: list[Any] = call.rows(_READ, nodes=nodes)
    for node, memory in memories:
        is_models = _is_models(call, node, memory)
        if is_models and not MODEL_VOICE.items() <= memory.items():
            voice = {name: memory.get(name) for name in MODEL_VOICE} | own_voice(memory)
            rows.append([node, MODEL_VOICE | {"own_voice": json.dumps(voice, default=str)}])
        elif not is_models and "own_voice" in memory:
            rows.append([node, own_voice(memory) | {"own_voice": None}])
    if rows:
        call.rows(_SET, rows=rows)


def _is_models(call: Call, node: int, memory: Any) -> bool:
    """Return whether a model wrote the present text. The log does not record that, so it follows from side effects."""
    if "message" not in memory and "revision" not in memory:  # a replacement, which has only its client's name
        return bool(re.search(ASSISTANTS, str(memory.get("client")), re.IGNORECASE))
    before: Any = {}
    for state, has_client in (*_states(call, node), (memory, True)):
        if state.get("content") == memory.get("content"):
            # A model's edit asks for a review, and a person's rejects the claim that it replaces.
            is_unreviewed = "revision" in state and state.get("reviewed") is False
            is_overruled = state.get(KEYS[0]) != before.get(KEYS[0])
            is_marked = "own_voice" in state and not before
            return is_marked or (is_unreviewed and not is_overruled and has_client)
        before = state
    return False


def _states(call: Call, node: int) -> list[tuple[Any, bool]]:
    """Return the properties of each committed version, and False if a program without a name has updated it."""
    states: list[tuple[Any, bool]] = []
    with suppress(HistoryUnavailable):  # a database in memory keeps no state before its latest changes
        for version in call.state.engine.storage.history.element_history(Element.NODE, node, check=call.context.check):
            origin = version.origin
            is_nameless = origin is not None and origin.tool == "memory.update" and origin.principal is None
            states.append((dict(version.properties), not is_nameless))
    return states

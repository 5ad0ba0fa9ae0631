"""Decide when a model's change would give other people's text the standing of the user's, which only a person may."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from memoradb.core.errors import ArgumentError

from ..call import Call
from ..model.conversation import FOREIGN_SOURCES
from ..model.fields import Use, named
from ..storing.withholding import are_foreign
from .stored_memory import StoredMemory

_PROMOTING: Final = (*named(Use.TELL), "pinned", "source")
"""The inputs that change what a pin gives to every session."""


def promotes_foreign(call: Call, memory: StoredMemory, given: Mapping[str, Any]) -> bool:
    """Return whether a model's change pins foreign text, rewrites it under its pin, or calls it somebody else's."""
    changed = {name for name in _PROMOTING if name in given and given[name] != memory.values.get(name)}
    if not (call.is_by_model and changed):
        return False
    is_pinned = bool(given.get("pinned", memory.values.get("pinned")))
    if given.get("source") in FOREIGN_SOURCES:
        return is_pinned
    return (is_pinned or "source" in changed) and are_foreign(call, [memory.id])


def check_not_promoted(call: Call, memory: StoredMemory, given: Mapping[str, Any]) -> None:
    """Raise ``ArgumentError`` for such a change by an operation that cannot let it wait."""
    if promotes_foreign(call, memory, given):
        raise ArgumentError(
            f"Memory `{memory.id}` has other people's words, so the user must approve its pin.",
            hint="`update` with `pinned` asks them.",
        )


def check_voice(message: StoredMemory, given: Mapping[str, Any], waits: bool) -> None:
    """Raise ``ArgumentError`` if a model changes who said a message, or when. It may call the text foreign."""
    fixed = ["speaker", "role", "at"]
    if not waits and given.get("source") not in FOREIGN_SOURCES:
        fixed.append("source")
    for name in fixed:
        if name in given and given[name] != message.values.get(name):
            raise ArgumentError(
                f"Memory `{message.id}` is a message, so only the user can change its `{name}`.",
                hint="Give a `content` that says what is right. It follows the message as its correction.",
            )


def foreign_source(call: Call, memory: StoredMemory) -> dict[str, Any]:
    """Return the input by which a copy of foreign text stays foreign, although it is not in the original's session."""
    if not are_foreign(call, [memory.id]):
        return {}
    source = memory.values.get("source")
    return {"source": source if source in FOREIGN_SOURCES else "external_tool"}

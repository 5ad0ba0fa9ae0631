"""What it means to take back what a memory said.

``(message)-[:REPEATS {after: 'hiding'}]->(memory)`` says that a message is withheld with a memory. Release 0.4.0 also
wrote ``REPEATS`` after a correction or removal, and ``STATED`` after a replacement. Those marks are still read.
"""

from __future__ import annotations

from collections.abc import Mapping
from enum import StrEnum
from typing import Any, Final, NamedTuple

REPEATS: Final = "REPEATS"
STATED: Final = "STATED"
_GONE: Final = ("retracted", "archived")


class How(StrEnum):
    """How a claim was taken back. This is the ``after`` of a ``REPEATS``."""

    CORRECTED = "correction"
    REPLACED = "replacement"
    REMOVED = "removal"
    HIDDEN = "hiding"
    REVIVED = "revival"
    """It holds again after a removal."""


class Withdrawal(NamedTuple):
    """A change of a memory that its repetitions must follow."""

    id: str
    how: How
    text: str
    """What it said."""
    new_text: str = ""
    """What its correction or its successor says."""


def withdrawal_by(memory: Mapping[str, Any], values: Mapping[str, Any]) -> Withdrawal | None:
    """Return what new values of a memory's properties take back, if anything."""
    id, text, status = memory["id"], memory["content"], values.get("status")
    if not (isinstance(id, str) and isinstance(text, str)):  # plain MemQL may have written anything
        return None
    if values.get("hidden") and not memory["hidden"]:
        return Withdrawal(id, How.HIDDEN, text)
    if memory["withheld"] and not memory["hidden"]:  # it has not been approved, so no model was given it
        return None
    was_gone = memory["status"] in _GONE
    if status in _GONE and not was_gone and not values.get("ended_by"):  # what is merged lives on
        return Withdrawal(id, How.REMOVED, text)
    if status == "active" and was_gone:
        return Withdrawal(id, How.REVIVED, text)
    if isinstance(new_text := values.get("content"), str) and new_text != text:
        return Withdrawal(id, How.CORRECTED, text, new_text)
    return None

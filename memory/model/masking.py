"""Mask the secrets in the inputs of an operation, as their fields declare."""

from __future__ import annotations

from typing import Any, Final

from memoradb.core.concurrency.pieces import checked

from ..text.secrets import masked, without_repeats
from .fields import Use, named

_TEXTS: Final = frozenset((*named(Use.MASK), "title"))
"""``title`` is that of an imported document."""
_NAMES: Final = frozenset(named(Use.NAME))


def mask_inputs(inputs: dict[str, Any]) -> list[int]:
    """Mask an operation's checked inputs in place. Return the number of secrets in each item, or in all if it has none.

    >>> inputs = {"content": "Ada logs in with hunter2", "predicate": "password", "object": "hunter2"}
    >>> mask_inputs(inputs), inputs["content"]
    ([1], 'Ada logs in with [secret]')
    """
    found: list[str] = []
    for name, value in inputs.items():
        if value and (name in _TEXTS or name in _NAMES):
            label = inputs.get("predicate") or "" if name == "object" else ""
            inputs[name] = masked(value, found, label, name in _NAMES)
    if found:
        inputs |= {name: without_repeats(inputs[name], found) for name in inputs.keys() & (_TEXTS | _NAMES)}
    if not (parts := inputs.get("documents") or inputs.get("items")):
        return [len(set(found))]
    counts = [sum(mask_inputs(part)) for part in checked(parts) if isinstance(part, dict)] or [0]
    counts[0] += len(set(found))
    return counts

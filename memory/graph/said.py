"""Separate what was said about a node from what follows from it; ``provenance.deriving`` computes the latter.

What was said is a set of *cells*, each of which can be edited alone. The cell ``claim`` holds what belongs together,
and every other property is a cell of its own. A memory's claim has its ``life``, which is the status that it was given,
and its ``expiry``, the end that it was given. While ``ended_by`` is set, ``own_valid_to`` keeps that end.
Likewise, ``own_refers_to`` keeps the days in a claim that an upgrade has worked out again.
``own_voice`` does the same for a message that an upgrade has attributed to the model which rewrote it.
A value that is listed in ``inferred`` was added by an upgrade, which each machine runs for itself.

Nothing is derived for a retracted or locked memory. It keeps the validity that it had, which so counts as said.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from typing import Any, Final

from memoradb.core.temporal.datetimes import DateTime

from ..model.fields import Use, named
from ..schema import BOOKKEEPING, TRUST

VALIDITY: Final = ("status", "valid_to", "ended_by", "own_valid_to")
DERIVED: Final = frozenset((*VALIDITY, "trust", "own_trust", "own_refers_to", "last"))
"""The properties that derivation writes. ``last`` is that of a session, and the others are those of a memory."""

LIVES: Final = ("proposed", "active", "pending", "ended", "archived", "retracted")
"""Of two concurrent claims, the one whose life comes later here keeps the id. A hidden one beats them all."""
MODEL_VOICE: Final = {
    "speaker": "assistant",
    "role": "assistant",
    "source": "llm_inference",
    "trust": TRUST["llm_inference"],
}
_NAMING: Final = frozenset(("id", "key", "name", "origin", "text", "space", "claim"))
_INFERABLE: Final = ("message", "excluded", "kind")
_CLAIM: Final = frozenset((*named(Use.CLAIM), "claim"))
_LOCAL: Final = BOOKKEEPING | {"reviewed_earlier", "inferred"}
_LOCAL_TO_SESSION: Final = _LOCAL | {"last", "turn", "turn_offset"}


def life_of(memory: Mapping[str, Any]) -> str:
    """Return the status that a memory was given."""
    status = memory.get("status")
    return status if status in LIVES and not (status == "ended" and memory.get("ended_by")) else "active"


def expiry_of(memory: Mapping[str, Any]) -> Any:
    """Return the end that a memory was given, if any."""
    end, own = memory.get("valid_to"), memory.get("own_valid_to")
    if not memory.get("ended_by") or own == end:
        return end
    is_cut_short = isinstance(end, DateTime) and isinstance(own, DateTime) and end.utc_ns() < own.utc_ns()
    return own if is_cut_short else None


def inferred_in(properties: Mapping[str, Any]) -> list[str]:
    """Return the names of the properties that still have the value that an upgrade gave them.

    >>> inferred_in({"message": "reply", "excluded": "rewound", "inferred": ["excluded=private", "message=reply"]})
    ['message']
    """
    entries = properties.get("inferred")
    if not isinstance(entries, list):
        return []
    pairs = (str(entry).partition("=") for entry in entries)
    return [name for name, _, value in pairs if name in _INFERABLE and properties.get(name) == value]


def with_inferred(properties: Mapping[str, Any], values: Mapping[str, str]) -> dict[str, Any]:
    """Return the properties to set, so that a node has these inferred values where nothing else was said."""
    earlier = {name: properties[name] for name in inferred_in(properties)}
    new = {name: value for name, value in values.items() if properties.get(name) is None or name in earlier}
    if new.items() <= earlier.items():
        return {}
    return new | {"inferred": sorted(f"{name}={value}" for name, value in (earlier | new).items())}


def own_voice(memory: Mapping[str, Any]) -> dict[str, Any]:
    """Return the values that an upgrade has replaced by ``MODEL_VOICE``, unless they were edited since."""
    try:
        own = json.loads(memory["own_voice"])
        return {name: own[name] for name, value in MODEL_VOICE.items() if memory.get(name) == value}
    except KeyError, TypeError, ValueError:  # it has none, or plain MemQL has written it
        return {}


def said(labels: Iterable[str], properties: Mapping[str, Any]) -> dict[str, Any]:
    """Return the cells of a node.

    >>> said(["Memory"], {"id": "a", "status": "ended", "ended_by": "b", "valid_to": 7, "trust": 2, "own_trust": 4})
    {'trust': 4, 'claim': {'id': 'a', 'labels': ['Memory'], 'life': 'active'}}
    """
    labels = sorted(labels)
    is_memory, local = "Memory" in labels, _LOCAL_TO_SESSION if "Session" in labels else _LOCAL
    if is_memory and "own_voice" in properties:
        properties = {**properties, **own_voice(properties), "own_voice": None}
    cells = {name: value for name, value in properties.items() if value is not None and name not in local}
    for name in inferred_in(properties):
        cells.pop(name, None)
    if is_memory and "own_refers_to" in cells:
        cells.pop("refers_to", None)
        if days := cells.pop("own_refers_to"):
            cells["refers_to"] = days
    claim = {name: cells.pop(name) for name in sorted(cells.keys() & (_CLAIM if is_memory else _NAMING))}
    claim["labels"] = labels
    if is_memory:
        validity = {name: cells.pop(name) for name in VALIDITY if name in cells}
        given = {"status": life_of(validity), "valid_to": expiry_of(validity)}
        claim["life"] = given["status"]
        if given["valid_to"] is not None:
            claim["expiry"] = given["valid_to"]
        if "own_trust" in cells:
            cells["trust"] = cells.pop("own_trust")
        if kept := {name: value for name, value in validity.items() if value != given.get(name)}:
            kept.pop("own_valid_to", None)
            if kept and claim["life"] == "retracted":
                claim["kept"] = kept
            elif kept and cells.get("locked"):
                cells["locked"] = kept
    return cells | {"claim": claim}


def stored(cells: Mapping[str, Any]) -> tuple[list[str], dict[str, Any]]:
    """Return the labels and properties of a node with these cells, before anything is derived."""
    values = {name: value for name, value in cells.items() if name != "claim"}
    claim = dict(cells["claim"])
    labels = list(claim.pop("labels"))
    if "Memory" in labels:
        life, expiry, kept = claim.pop("life"), claim.pop("expiry", None), claim.pop("kept", {})
        if isinstance(lock := values.get("locked"), dict):
            values["locked"], kept = True, kept if life == "retracted" else lock
        values |= {"status": life, "valid_to": expiry} | kept
        if life not in ("active", "proposed"):
            values["status"] = life
        if expiry is not None:
            values |= {"valid_to": expiry, "own_valid_to": expiry if "ended_by" in kept else None}
    return labels, {name: value for name, value in (values | claim).items() if value is not None}

"""The keys that are computed for memories without one of the caller's. A key identifies a memory within its project.

It is a hash of the normalised text (``text.normalising.key_forms``), the speaker, the space, any explicit times and any
metadata. If the text means other days when it is said at another time, a hash of those days follows. Releases up to
0.9.0 wrote keys without that part.
"""

from __future__ import annotations

from base64 import urlsafe_b64encode
from collections.abc import Iterable, Mapping
from hashlib import blake2b
from itertools import product
from typing import Any, Final

from memoradb.core.temporal.datetimes import DateTime
from memoradb.core.values import Value

from ..local_time import days_meant
from ..model.keys import digest
from ..text import normalising

TIMES: Final = ("at", "valid_from", "valid_to")
_HASHED: Final = ("speaker", "space", "metadata")
"""The properties that every computed key depends on, apart from the text."""
_BEFORE_DAYS: Final = "@"


def keys_of(item: Mapping[str, Any], text: str, said: object, zone: str | None) -> list[str]:
    """Return the key of a text with these inputs, then any older ones. ``said`` is its time if they have no ``at``."""
    hashes = _hashes(item, text)
    days = [] if item.get("at") else days_meant(text, said, zone)
    return [hashes[0] + _BEFORE_DAYS + digest(days), *hashes] if days else hashes


def named_times(memory: Mapping[str, Any]) -> tuple[str, ...] | None:
    """Return the names of the time properties hashed into a stored memory's key, or None if it is the caller's."""
    for choice in product(*((name, None) for name in TIMES)):
        times = tuple(filter(None, choice))
        if _without_days(memory.get("key")) in _hashes(_inputs(memory, times), memory["content"]):
            return times
    return None


def key_after_edit(
    old: Mapping[str, Any], new: Mapping[str, Any], zone: str | None, further_times: Iterable[str] = ()
) -> Value:
    """Return the key that a memory has once its properties are ``new``."""
    times = named_times(old)
    if times is None:
        return old.get("key")
    key = keys_of(_inputs(new, (*times, *further_times)), new["content"], new.get("at"), zone)[0]
    # The key is part of the claim, so a needless change would conflict with another machine's edit.
    return old["key"] if _without_days(key) == _without_days(old["key"]) else key


def _without_days(key: object) -> str:
    return str(key).partition(_BEFORE_DAYS)[0]


def _inputs(memory: Mapping[str, Any], times: Iterable[str]) -> dict[str, Any]:
    return {name: memory.get(name) for name in (*_HASHED, *times)}


def _hashes(item: Mapping[str, Any], text: str) -> list[str]:
    from memoradb.core.encoding.serde import encode  # imported lazily: it loads NumPy

    instants = [time.utc_ns() if isinstance(time := item.get(name), DateTime) else None for name in TIMES]
    said: list[Value] = [(item.get("speaker") or "").lower(), item.get("space")]
    said += [ns if ns is None or -(2**63) <= ns < 2**63 else str(ns) for ns in instants]  # 64 bits span 1677 to 2262
    said += members if isinstance(members := item.get("metadata"), list) else ()
    hashes = [blake2b(encode([form, *said]), digest_size=12) for form in normalising.key_forms(text)]
    return [urlsafe_b64encode(one.digest()).decode() for one in hashes]

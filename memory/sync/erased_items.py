"""Recognise an erased item when another machine has imported it too, and sends it under an id of its own."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from ..call import Call
from ..graph.erased import Erased, Identity
from ..graph.facts import KEY_PREFIX
from ..graph.membership import entries_of
from ..transfer.held import held_under, key_of
from .nodes import cells_of, parts
from .records import Name, Record


def erased_among(call: Call, erased: Erased, arrived: Mapping[Name, Record]) -> Iterator[Name]:
    """Yield the new memories that an import into this store would have left out."""
    items: dict[Name, Any] = {}
    for name, record in arrived.items():
        cells = cells_of(record)
        item = cells | cells["claim"]
        if str(item.get("key")).startswith(KEY_PREFIX) and not (item.get("readmitted") or item.get("revision")):
            sessions = (parts(entry.end).value for entry in record if entry.field == "IN_SESSION")
            items[name] = item | {"session": min(sessions, default=None)}
    held = held_under(call, map(key_of, items.values()))
    shared = {(item["session"], item.get("space")) for item in items.values() if key_of(item) in held}
    for name, item in items.items():
        if key_of(item) not in held and _is_erased(erased, item, (item["session"], item.get("space")) in shared):
            yield name


def _is_erased(erased: Erased, item: Any, is_in_shared_session: bool) -> bool:
    """The other machine erases it too, so a time alone, or a session's name alone, is not enough here."""
    places = [item.get("imported_from"), *(entry for entry in entries_of(item) if "/" in entry)]
    if erased.has(Identity.of(item, at=item.get("at"))):
        places += (item["session"], *entries_of(item))
    elif is_in_shared_session and not item.get("speaker"):  # a note's time is that of each machine's file
        places.append(item["session"])
    return erased.has(Identity.of(item, places))

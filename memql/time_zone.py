"""A store's time zone.

A store is created with its *initial zone*, which never changes and lies beside its UUID, outside the graph and the log
(``storage.opening.directory``). A later change is an ordinary commit of one node, so it reaches every process, member
and copy, and a past state has the zone that it had. None means UTC.

The memory layer reads times without a zone in the store's zone, and Cypher's functions read them in UTC. Whatever
selects a past state therefore refuses such a time if the two differ.

Since the UUID and the initial zone are not in the log, whatever makes a copy must pass both on: a backup's catalog, a
salvage, and the answer to a joining member.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from datetime import timedelta
from typing import TYPE_CHECKING, Any, Final

from memoradb.core.errors import ArgumentError
from memoradb.core.temporal import calendar
from memoradb.core.temporal.datetimes import DateTime, LocalDateTime, at_zone
from memoradb.core.values import Element

if TYPE_CHECKING:
    from memoradb.storage.view import GraphView

LABEL: Final = "MemorySettings"
"""The label of the node that holds a changed zone."""

_GET: Final = "SHOW SETTINGS 'timezone' YIELD value"
_SET: Final = f"MERGE (s:{LABEL} {{name: 'settings'}}) SET s.timezone = $zone"


def zone_of(view: GraphView, initial: str | None) -> str | None:
    """Return the name of the store's zone in a state. A node that plain MemQL has damaged does not count."""
    for slot in view.nodes_with_label(LABEL) if LABEL in view.labels() else ():
        with suppress(ArgumentError):
            return calendar.zone(str(view.item(Element.NODE, slot, "timezone"))).key
    return initial


def read_zone(execute: Callable[..., Any]) -> str:
    """Return the name of the zone of the store that ``execute`` runs statements in. That needs a right."""
    return execute(_GET).value()


def set_zone(execute: Callable[..., Any], name: str) -> None:
    """Change the zone of the store that ``execute`` runs statements in, unless it has that one.

    Raise ``ArgumentError`` for an unknown name.
    """
    name = calendar.zone(name).key
    if execute(_GET).column("value") != [name]:
        commit_zone(execute, name)


def commit_zone(execute: Callable[..., Any], name: str) -> None:
    """Write a valid zone into the graph."""
    execute(_SET, {"zone": name})


def require_utc(time: LocalDateTime, zone: str | None, what: str) -> None:
    """Raise ``ArgumentError`` for a time without a zone that was given to ``what``, unless the store is in UTC."""
    if zone is None or calendar.zone(zone).utcoffset(None) == timedelta(0):  # only a fixed zone has such an offset
        return
    local = at_zone(time, zone)
    in_zone = DateTime(local.days, local.ns, local.offset)
    raise ArgumentError(
        f"{what} needs a time with a zone, because the database's zone, {zone}, is not UTC.",
        hint=f"Write '{in_zone}' for that zone, or '{DateTime(time.days, time.ns, 0)}' for UTC.",
    )

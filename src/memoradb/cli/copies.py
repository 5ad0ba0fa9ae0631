"""The register of copies, as ``status``, ``doctor`` and ``encrypt`` print it. The store need not be open."""

from __future__ import annotations

import os
from contextlib import suppress
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, Final

from memoradb.core.errors import MemoraDBError
from memoradb.storage.disk.purged import read_purged
from memoradb.storage.disk.vfs import RealVfs
from memoradb.storage.erasure.register import Kind, Register
from memoradb.storage.opening.directory import read_seat

if TYPE_CHECKING:
    from .target import Target

GIVE_UP: Final = "CALL db.giveUpCopy($name)"
_COPIES: Final = """CALL db.copies() YIELD kind, name, state, problem, followed
RETURN kind, name, state, problem, toString(followed) AS followed"""


def _register_of(directory: str) -> Register:
    with suppress(MemoraDBError):  # a damaged directory has a status too
        if read_seat(RealVfs(), directory) is not None:
            from memoradb.cluster.management.erasures import last_reported

            return last_reported(RealVfs(), directory)
    return Register(RealVfs(), directory)


def copies_of(directory: str) -> list[dict[str, Any]]:
    """Return the rows of ``db.copies`` that a directory has records of."""
    if not os.path.isdir(f"{directory}/metadata"):
        return []
    purged = read_purged(RealVfs(), directory)
    rows: list[dict[str, Any]] = []
    for copy in _register_of(directory).copies():
        time = datetime.fromtimestamp(copy.followed_us // 10**6, UTC).isoformat() if copy.followed_us else None
        rows.append(copy.row(purged) | {"followed": time})
    return rows


def served_copies(database: Target) -> list[dict[str, Any]]:
    """Return the same rows from a server. A fleet's database has no directory to ask."""
    return database.execute(_COPIES).to_dicts()


def line_of(copy: dict[str, Any]) -> str:
    """Describe a copy in one line."""
    parts = [{"pending": "may hold erased data", "ok": ""}.get(copy["state"], copy["state"])]
    if copy["followed"]:
        parts.append(f"last followed {datetime.fromisoformat(copy['followed']).astimezone():%Y-%m-%d %H:%M}")
    details = "; ".join(filter(None, [*parts, copy["problem"]]))
    return f"{copy['kind']} {copy['name']}: {details or 'ok'}"


def is_stopped_sync(copy: dict[str, Any]) -> bool:
    """Return whether a copy is a sync target whose last round has failed."""
    return copy["kind"] == Kind.TARGET and copy["state"] == "stopped"


def give_up(directory: str, name: str) -> None:
    """Give up the copies of a name, which may be a relative path."""
    from .target import opened

    if any(copy["name"] == os.path.abspath(name) for copy in copies_of(directory)):
        name = os.path.abspath(name)
    with opened(directory, None, None, creates=False) as database:
        database.execute(GIVE_UP, {"name": name})

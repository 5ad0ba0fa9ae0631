"""The days in which a dropped database can be brought back.

The end of its grace is part of its id, so a server with another setting neither shortens nor extends it.
"""

from __future__ import annotations

import logging
import re
from datetime import UTC, datetime, timedelta
from typing import Final, NamedTuple, Protocol

from memoradb.core.clock import Clock
from memoradb.core.errors import ConfigurationError, DatabaseNotFound, MemoraDBError
from memoradb.storage.erasure.register import Copy, Kind

_ID: Final = re.compile(r"(.+)~(\d{1,17})~(\d{1,4})d")
"""The name, the time of the drop in microseconds, and the days. No name has a tilde."""
_DAY_US: Final = 86_400 * 10**6
_EPOCH: Final = datetime.fromtimestamp(0, UTC)
_log = logging.getLogger("memoradb.server")


class GraceStore(Protocol):
    """The part of a ``DatabaseStore`` that holds dropped databases."""

    def dropped(self) -> list[str]:
        """List the ids of the dropped databases that are kept."""
        ...

    def restore(self, id: str, name: str) -> bool:
        """Bring a dropped database back as ``name``. Return False if that exists."""
        ...

    def destroy(self, id: str) -> None:
        """Delete a dropped database."""
        ...


class Dropped(NamedTuple):
    """A database in its days of grace."""

    name: str
    dropped: datetime
    expires: datetime
    id: str


class Grace:
    """The dropped databases of a store. The methods block, and raise what the store raises."""

    def __init__(self, store: GraceStore, days: int, clock: Clock) -> None:
        self._store, self.days, self.clock = store, days, clock
        self.days_elsewhere = 0
        """The longest setting of a fleet's other servers. One that lacks the flag must not make a drop final."""
        self.count = 0
        """How many there were at the latest listing."""

    @property
    def days_in_force(self) -> int:
        """The days that a database gets if it is dropped now."""
        return max(self.days, self.days_elsewhere)

    def new_id(self, name: str, days: int) -> str:
        """Return the id of a database that is dropped now."""
        return f"{name}~{self.clock.now_ns() // 1000}~{days}d"

    def has_ended(self, id: str) -> bool:
        """Return whether the days of grace in an id are over."""
        match = _ID.fullmatch(id)
        return match is not None and (int(match[2]) + int(match[3]) * _DAY_US) * 1000 <= self.clock.now_ns()

    def find(self, wanted: str | None = None) -> list[Dropped]:
        """List all, or those with a name or an id, by name and age."""
        found: list[Dropped] = []
        for match in filter(None, map(_ID.fullmatch, self._store.dropped())):
            time = _EPOCH + timedelta(microseconds=int(match[2]))
            found.append(Dropped(match[1], time, time + timedelta(days=int(match[3])), match[0]))
        self.count = len(found)
        return sorted(dropped for dropped in found if wanted in (None, dropped.name, dropped.id))

    def id_of(self, wanted: str) -> str:
        """Return the id of the only one with a name or an id."""
        found = self.find(wanted)
        if not found:
            raise not_kept(wanted)
        if len(found) > 1:
            hint = f"Name one by its id. The oldest is `{found[0].id}`, and SHOW DROPPED DATABASES lists all."
            raise ConfigurationError(f"{len(found)} dropped databases had the name `{wanted}`.", hint=hint)
        return found[0].id

    def restore(self, id: str, name: str) -> bool:
        """Bring a database back as ``name``. Return False if that exists."""
        is_restored = self._store.restore(id, name)
        self.count -= is_restored
        return is_restored

    def destroy(self, wanted: str) -> list[str]:
        """Delete those with a name or an id, and return their ids."""
        for dropped in (found := self.find(wanted)):
            self._destroy(dropped)
        return [dropped.id for dropped in found]

    def _destroy(self, dropped: Dropped) -> None:
        self._store.destroy(dropped.id)
        self.count -= 1
        _log.info("The dropped database %s is destroyed.", dropped.id)

    def expire(self) -> bool:
        """Delete those whose time is over, and log a failure. Return whether a later call may have work."""
        try:
            for dropped in self.find():
                if self.has_ended(dropped.id):
                    self._destroy(dropped)
        except MemoraDBError as error:
            _log.warning("Dropped databases cannot be checked or destroyed: %s", error.message)
            return True
        return bool(self.days_in_force or self.count)

    def copies(self, name: str) -> list[Copy]:
        """List the earlier databases of a name for its register of copies. No erasure reaches them."""
        try:
            return [
                Copy(Kind.DROPPED, dropped.id, followed_us=(dropped.dropped - _EPOCH) // timedelta(microseconds=1))
                for dropped in self.find(name)
            ]
        except MemoraDBError as error:
            return [Copy(Kind.DROPPED, name, problem=error.message)] if self.days_in_force or self.count else []


def not_kept(wanted: str) -> DatabaseNotFound:
    """Return the error for a dropped database that is not in its days of grace."""
    hint = "SHOW DROPPED DATABASES lists them. Only a server with --drop-grace-days keeps any."
    return DatabaseNotFound(f"No dropped database `{wanted[:100]}` is kept.", hint=hint)

"""Tells which other members, and which of their backups, may still hold what an erasure has erased."""

from __future__ import annotations

from contextlib import suppress
from typing import Final

import msgspec
from msgspec.structs import replace

from memoradb.core.clock import Clock
from memoradb.core.errors import StorageError
from memoradb.storage.disk.backup_targets import known_targets
from memoradb.storage.disk.vfs import Vfs
from memoradb.storage.erasure.register import PRECISION_US, Copy, Kind, Register, backups

from ..replica import Replica
from .status import Copies, Status

_FILE: Final = "metadata/members.json"


class _Heard(Copies, frozen=True):
    """A member's report, and when the member was last known to be caught up."""

    followed_us: int = 0

    def copy(self, number: int) -> Copy:
        """Return the member's entry in the register."""
        return Copy(Kind.MEMBER, str(number), self.purged, self.followed_us)


def _stored_reports(vfs: Vfs, path: str) -> dict[int, _Heard]:
    with suppress(StorageError, ValueError):
        return msgspec.json.decode(vfs.read(f"{path}/{_FILE}"), type=dict[int, _Heard])
    return {}


def last_reported(vfs: Vfs, path: str) -> Register:
    """Return a member's register, with what the others last reported. It needs neither the member nor a quorum."""
    reports = _stored_reports(vfs, path)
    members = [report.copy(number) for number, report in reports.items()]
    targets = [*known_targets(vfs, path), *(target for report in reports.values() for target in report.targets)]
    register = Register(vfs, path)
    register.sources |= {Kind.MEMBER: lambda: members, Kind.BACKUP: lambda: backups(targets)}
    return register


class Followers:
    """The members' latest reports of their ``Copies``. They are stored, so that a member may be down afterwards."""

    def __init__(self, vfs: Vfs, path: str, replica: Replica, clock: Clock) -> None:
        self._clock = clock
        self._vfs, self._path, self._replica = vfs, path, replica
        self._known = _stored_reports(vfs, path)
        self._reachable: set[int] = set()
        replica.engine.purger.register.sources |= {Kind.MEMBER: self._members, Kind.BACKUP: self._backups}

    def own(self) -> Copies:
        """Return what this member reports."""
        purged = 0 if self._replica.has_unpurged_past else self._replica.engine.purger.purged
        return Copies(purged, tuple(known_targets(self._vfs, self._path)))

    def hear(self, status: Status) -> None:
        """Take the members' reports."""
        known = self._known.copy()
        now_us = self._clock.now_ns() // 1000
        for number, report in status.reports.items():
            if number != status.member and (copies := report.condition.copies) is not None:
                followed_us = known.get(number, _Heard()).followed_us
                if status.state(number) in ("ok", "drained") and abs(now_us - followed_us) >= PRECISION_US:
                    followed_us = now_us
                known[number] = _Heard(copies.purged, copies.targets, followed_us)
        self._reachable = set(status.reports)
        if known != self._known:
            self._known = known
            with suppress(StorageError):
                self._vfs.write_atomically(f"{self._path}/{_FILE}", msgspec.json.encode(known))

    def _reports(self) -> dict[int, Copies]:
        members = self._replica.status.membership.configuration.members or self._known
        return {number: self._known.get(number, Copies()) for number in members} | {self._replica.id: self.own()}

    def _members(self) -> list[Copy]:
        """List the other members, and this one if it has files that its purger does not know yet."""
        copies: list[Copy] = []
        reports = self._reports()
        for number, report in self._known.items():
            if number not in reports:  # it was removed, and its directory may still exist
                copies.append(replace(report.copy(number), is_given_up=True))
        for number, report in reports.items():
            if number != self._replica.id:
                problem = "" if number in self._reachable else "unreachable"
                copies.append(replace(self._known.get(number, _Heard()).copy(number), problem=problem))
            elif report.purged < self._replica.engine.purger.purged:
                copies.append(Copy(Kind.MEMBER, str(number), report.purged))
        return copies

    def _backups(self) -> list[Copy]:
        return backups([target for report in self._reports().values() for target in report.targets])

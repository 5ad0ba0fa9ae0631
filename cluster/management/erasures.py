"""Tells which other members, and which of their backups, may still hold what an erasure has erased."""

from __future__ import annotations

from contextlib import suppress
from typing import Final

import msgspec

from memoradb.core.errors import StorageError
from memoradb.storage.disk.backup_targets import known_targets, pending_targets
from memoradb.storage.disk.vfs import Vfs

from ..replica import Replica
from .status import Copies, Status

_FILE: Final = "metadata/members.json"


class Followers:
    """The members' latest reports of their ``Copies``. They are stored, so that a member may be down afterwards."""

    def __init__(self, vfs: Vfs, path: str, replica: Replica) -> None:
        self._vfs, self._path, self._replica = vfs, path, replica
        self._known: dict[int, Copies] = {}
        self._reachable: set[int] = set()
        with suppress(StorageError, ValueError):
            self._known = msgspec.json.decode(vfs.read(f"{path}/{_FILE}"), type=dict[int, Copies])
        replica.engine.purger.copies[:] = [self.pending]

    def own(self) -> Copies:
        """Return what this member reports."""
        purged = 0 if self._replica.has_unpurged_past else self._replica.engine.purger.purged
        return Copies(purged, tuple(known_targets(self._vfs, self._path)))

    def hear(self, status: Status) -> None:
        """Take the members' reports."""
        reported = {n: report.condition.copies for n, report in status.reports.items() if n != status.member}
        known = self._known | {number: copies for number, copies in reported.items() if copies is not None}
        self._reachable = set(status.reports)
        if known != self._known:
            self._known = known
            with suppress(StorageError):
                self._vfs.write_atomically(f"{self._path}/{_FILE}", msgspec.json.encode(known))

    def pending(self, erasure: int) -> list[str]:
        """Name the members and backups that have not followed an erasure, unless ``Purger.waiting_for`` does."""
        me, known = self._replica.id, self._known
        members = self._replica.status.membership.configuration.members or known
        found = {number: known.get(number, Copies()) for number in members} | {me: self.own()}
        return [
            f"member {number}{'' if number == me or number in self._reachable else ': unreachable'}"
            for number, copies in sorted(found.items())
            if copies.purged < erasure and not (number == me and self._replica.engine.purger.purged < erasure)
        ] + pending_targets((target for copies in found.values() for target in copies.targets), erasure)

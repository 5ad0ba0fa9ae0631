"""``memoradb.Backup``, on which the commands, procedures and routes are built."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from datetime import datetime
from pathlib import Path
from typing import Any, TypeAlias

import msgspec

from memoradb.core.clock import SystemClock
from memoradb.core.errors import BackupError, ForeignDirectory, MemoraDBError, TargetUnavailable
from memoradb.core.host.local_paths import database_path
from memoradb.core.scalars.serializable import NOT_JSON, SerializableStruct
from memoradb.memql.past import time_of
from memoradb.storage.disk.backup_targets import known_target, record_problem
from memoradb.storage.disk.vfs import RealVfs
from memoradb.storage.erasure.register import Kind, Register
from memoradb.storage.opening.directory import IDENTITY, refuse_inside

from .encryption import change_key, unlock
from .keep import Keep
from .keys import read_key
from .location import locate, target_at
from .repository import Repository
from .restore import Restored, restore
from .sender import BackedUp, back_up
from .target import Target
from .verify import Verified, verify
from .work import Progress

PathLike: TypeAlias = "str | os.PathLike[str]"


class Span(SerializableStruct, msgspec.Struct, frozen=True, order=True):
    """Log positions and times, all of which can be restored. Before the first commit, the time is 0."""

    first_position: int
    first_time_us: int
    last_position: int
    last_time_us: int


class Backup:
    """The backup of one database, in a folder or an object store.

    Args:
        target: a folder, ``s3://BUCKET/PREFIX``, ``gs://BUCKET/PREFIX`` or ``az://CONTAINER/PREFIX``.
        key: the key that encrypts it. By default it comes from the environment; without any, the backup is plain.
        key_file: a file with the key.
        key_command: a shell command that prints the key.

    Raises:
        ConfigurationError: the target or key is invalid. The methods raise it for a wrong key, and ``StorageError``
            if the target fails or holds no usable backup.
    """

    def __init__(
        self,
        target: PathLike,
        *,
        key: str | bytes | None = None,
        key_file: PathLike | None = None,
        key_command: str | None = None,
    ) -> None:
        self.location = locate(target)
        self._key = read_key(key, key_file, key_command)
        self._mount: Path | None = None
        self._not_json = NOT_JSON  # or FastAPI would send the key

    def __repr__(self) -> str:
        return f"<Backup {self.location}>"

    def connect(self, source: str | None = None, retries: bool = True, gentle: bool = False) -> Target:
        """Open the target for reading or, given a data directory, for receiving its backup."""
        if source is not None:
            if not os.path.exists(os.path.join(source, IDENTITY)):
                raise ForeignDirectory(f"There is no database at {source}.")
            if os.path.isabs(self.location):
                _refuse_in_database(self.location)
                self._refuse_unmounted()
        return unlock(target_at(self.location, retries, gentle), self._key, create=source is not None)

    def _refuse_unmounted(self) -> None:
        """Raise if the folder's disk has gone since the first use. A new backup would begin on the disk below it."""
        if self._mount is None:
            folder = Path(self.location).resolve()
            self._mount = next(filter(os.path.ismount, (folder, *folder.parents)), None)
        elif not os.path.ismount(self._mount):
            raise TargetUnavailable(f"The backup's disk is no longer mounted at {self._mount}.", hint="Mount it again.")

    def update(
        self,
        directory: PathLike | None,
        *,
        keep: str | int | None = None,
        progress: Progress | None = None,
        committed: Callable[[], int] | None = None,
        gentle: bool = False,
        repair: bool = False,
    ) -> BackedUp:
        """Send what is new in a data directory, open or not. ``sender.back_up`` describes the arguments."""
        path = on_disk(directory)
        if keep is not None:
            Keep(keep, SystemClock())  # reject a bad value before the target is created
        try:
            to = self.connect(path, gentle=gentle)
            return back_up(path, to, keep=keep, progress=progress, committed=committed, gentle=gentle, repair=repair)
        except MemoraDBError as error:
            record_problem(RealVfs(), path, self.location, error.message)
            raise

    def forget(self, directory: PathLike | None) -> None:
        """Stop a database's erasures from waiting for this target, until its next backup. The target is not touched."""
        if not known_target(RealVfs(), on_disk(directory), self.location).purged:
            raise BackupError(
                f"This database knows no backup at {self.location}.", hint="`db.erasures` names the pending targets."
            )
        Register(RealVfs(), on_disk(directory)).give_up(f"{Kind.BACKUP} {self.location}")

    def restore(
        self,
        directory: PathLike,
        *,
        to: int | datetime | str | None = None,
        salvage: bool = False,
        progress: Progress | None = None,
    ) -> Restored:
        """Create a database in a new or empty directory, as of a log position or time; by default the latest.

        ``salvage`` does without older history, the questions and whatever follows a damaged manifest.
        """
        _refuse_in_database(place := database_path(directory))
        return restore(self.connect(), place, to=to, salvage=salvage, progress=progress)

    def verify(self, directory: PathLike | None = None, *, progress: Progress | None = None) -> Verified:
        """Read and check everything. Given a data directory, also compare the state hashes."""
        return verify(self.connect(), None if directory is None else database_path(directory), progress=progress)

    def list(self) -> Sequence[Span]:
        """Return the spans of the log that can be restored, oldest first."""
        stretches = Repository.open(self.connect()).catalog.stretches.values()
        return sorted(Span(s.first.position, s.first.time_us, s.end.position, s.end.time_us) for s in stretches)

    def change_key(self, key: str | bytes) -> None:
        """Replace the key. Nothing is copied again."""
        new = read_key(key or b"")
        assert new is not None
        change_key(target_at(self.location), self._key, new)
        self._key = new


def _refuse_in_database(path: str) -> None:
    """Reject a place inside any data directory, which could then no longer be opened."""
    for parent in Path(os.path.realpath(path)).parents:
        if os.path.exists(parent / IDENTITY) and os.path.isdir(parent / "log"):
            refuse_inside(str(parent), path)


def fields_of(result: msgspec.Struct) -> dict[str, Any]:
    """Return the fields of a result, with its times as temporal values; None before the first commit."""
    return {
        name.removesuffix("_us"): (time_of(value) if value else None) if name.endswith("_us") else value
        for name, value in msgspec.structs.asdict(result).items()
    }


def on_disk(directory: PathLike | None) -> str:
    """Return the path of a database, or raise ``BackupError`` if it has none."""
    if directory is None:
        raise BackupError("A database in memory cannot be backed up.", hint="Open it in a directory, or export it.")
    return database_path(directory)

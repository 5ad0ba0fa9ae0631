"""The register of a database's copies: where they are, and the last erasure that each has followed.

Receipts, ``status``, ``doctor``, ``encrypt`` and the window ask it. A copy has a file of its own in ``metadata/``,
which can be read while the store is closed. Members and caches outlive one directory, so they are ``sources``.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable
from contextlib import AbstractContextManager, nullcontext, suppress
from enum import StrEnum
from typing import Final

import msgspec
from msgspec.structs import replace

from memoradb.core.concurrency.locks import SectionLock
from memoradb.core.encoding.codec import digest
from memoradb.core.errors import ArgumentError, StorageError

from ..disk.backup_targets import KnownTarget, forget_target, known_targets, record_target
from ..disk.vfs import Vfs

PRECISION_US: Final = 60 * 10**6
"""A record is not written again only to advance its time by less than this."""
_FILE: Final = re.compile(r"copy-(\w+)-\w+\.json")


class Kind(StrEnum):
    """The kinds of copy. A server's sync files are the sync target of the stores that use them."""

    MEMBER = "member"
    BACKUP = "backup"
    TARGET = "sync target"
    MACHINE = "machine"
    CACHE = "cache"
    TABLES = "tables"
    DROPPED = "dropped database"


AWAITED: Final = (Kind.MEMBER, Kind.BACKUP, Kind.TARGET)
"""The kinds for which ``erase`` waits. The others may take days, so it only names them."""
_WHY_BEHIND: Final = {
    Kind.BACKUP: "no backup has run since the purge",
    Kind.TARGET: "no complete round has run since",
    Kind.MACHINE: "it has not confirmed the erasure",
    Kind.CACHE: "its server has not removed it",
    Kind.TABLES: "they have not been exported since",
    Kind.DROPPED: "it is kept until its days of grace end, or DROP DROPPED DATABASE",
}


class Copy(msgspec.Struct, frozen=True):
    """One copy of the database."""

    kind: Kind
    name: str
    erasure: int = 0
    """The last erasure of which it holds nothing."""
    followed_us: int = 0
    """When it last followed the database, or 0 if that is unknown."""
    problem: str = ""
    is_given_up: bool = False
    id: str = ""
    """Tells copies of one name apart."""
    segment: int = 0
    """A machine's last segment. It is given up only until it sends another."""
    is_upstream: bool = False
    """Whether the database only receives from it. No erasure reaches it, so receipts list it as given up."""

    @property
    def is_awaited(self) -> bool:
        """Whether receipts wait for it."""
        return not (self.is_given_up or self.is_upstream)

    @property
    def key(self) -> str:
        """Identifies the copy, in a form that suits a file name."""
        return f"{self.kind.name.lower()}-{digest((self.id or self.name).encode(errors='replace')).hex()}"

    @property
    def title(self) -> str:
        """How people are shown the copy, and how they name it."""
        return f"{self.kind} {self.name}"

    def row(self, erasure: int) -> dict[str, str | None]:
        """Describe the copy, given the database's latest erasure."""
        state = "pending" if self.erasure < erasure and self.is_awaited else "ok"
        if self.is_given_up:
            state = "given up"
        elif self.problem:
            state = "stopped"
        return {"kind": self.kind.value, "name": self.name, "state": state, "problem": self.problem or None}


def pending(copies: Iterable[Copy], erasure: int) -> list[str]:
    """Describe the copies that keep an erasure's receipt from saying ``purged``."""
    lines: list[str] = []
    for copy in copies:
        if copy.erasure < erasure and copy.is_awaited:
            reason = copy.problem or _WHY_BEHIND.get(copy.kind)
            lines.append(f"{copy.title}: {reason}" if reason else copy.title)
    return lines


def keeping(machines: Iterable[str]) -> list[str]:
    """Describe the machines that have kept what was erased. All copies got it back, so giving one up is not enough."""
    return [f"{Kind.MACHINE} {name}: it has kept the memories, so they must be erased again" for name in machines]


def given_up(copies: Iterable[Copy], erasure: int) -> list[str]:
    """Name the copies that may hold what an erasure took, and for which no receipt waits."""
    return [copy.title for copy in copies if copy.erasure < erasure and not copy.is_awaited]


def backups(targets: Collection[KnownTarget]) -> list[Copy]:
    """Return one copy for each location. A backup may have moved, and several members may know it."""
    furthest: dict[int, int] = {}
    for target in targets:
        for begun, purged in target.purged.items():
            if begun:
                furthest[begun] = max(purged, furthest.get(begun, 0))
    found: dict[str, Copy] = {}
    for target in targets:
        erasure = min((furthest.get(begun, purged) for begun, purged in target.purged.items()), default=0)
        problem = target.problem
        if not problem and erasure < max(target.purged.values(), default=0):
            problem = "an earlier backup at this place is away"
        if target.location not in found or erasure <= found[target.location].erasure:
            found[target.location] = Copy(Kind.BACKUP, target.location, erasure, target.followed_us, problem)
    return [found[location] for location in sorted(found)]


class Register:
    """The copies of one database. ``path`` is None for a database in memory. Thread-safe."""

    def __init__(
        self, vfs: Vfs, path: str | None, writing: Callable[[], AbstractContextManager[object]] = nullcontext
    ) -> None:
        """``writing`` is entered to record a copy's progress; see ``Supervisor.writing``."""
        self._vfs, self._path, self._writing = vfs, path, writing
        self._lock = SectionLock()
        self._unwritten: dict[str, Copy] = {}
        self.sources: dict[Kind, Callable[[], Iterable[Copy]]] = {}
        """Each lists the copies of a kind, also those that have no record here."""
        self.writers: dict[Kind, Callable[[Copy], None]] = {}
        """For the kinds whose records are kept outside the directory."""
        if path is not None:
            self.sources[Kind.BACKUP] = lambda: backups(known_targets(vfs, path))

    def copies(self, kinds: Iterable[Kind] = Kind) -> list[Copy]:
        """List the copies, by kind and name."""
        recorded = self._recorded()
        copies: list[Copy] = []
        for kind in kinds:
            listed = {copy.key: copy for copy in self.sources.get(kind, list)()}
            records = {key: copy for key, copy in recorded.items() if copy.kind is kind}
            if kind is Kind.DROPPED and kind in self.sources:  # one that was given up may have been destroyed since
                records = {key: copy for key, copy in records.items() if key in listed}
            # A backup that has run again is no longer given up.
            found = records | listed if kind is Kind.BACKUP else listed | records
            copies += sorted(found.values(), key=lambda copy: copy.name)
        return copies

    def get(self, default: Copy) -> Copy:
        """Return the record of a copy, or ``default`` if it has none."""
        return self._read(default.key) or default

    def record(self, copy: Copy) -> None:
        """Store a record. A full or read-only directory must not stop the copying, so it then stays in memory."""
        with self._lock:
            old = self._read(copy.key)
            is_recent = old is not None and abs(copy.followed_us - old.followed_us) < PRECISION_US
            if old and is_recent and replace(old, followed_us=copy.followed_us) == copy:
                return
            self._unwritten[copy.key] = copy
            with self._writing(), suppress(StorageError):
                self._write(copy)

    def give_up(self, name: str) -> list[Copy]:
        """Stop receipts from waiting for the copies of a name or title, until they next follow. Return them."""
        known = self.copies()
        chosen = [replace(copy, is_given_up=True) for copy in known if name in (copy.name, copy.title)]
        if not chosen:
            hint = f"It knows: {', '.join(copy.title for copy in known) or 'none'}."
            raise ArgumentError(f"This database knows no copy `{name}`.", hint=hint)
        for copy in chosen:
            if copy.kind is Kind.MEMBER:
                raise ArgumentError("A member cannot be given up.", hint="`memoradb cluster remove` takes it out.")
            with self._lock:
                self.writers.get(copy.kind, self._write)(copy)
            if copy.kind is Kind.BACKUP and self._path is not None:
                forget_target(self._vfs, self._path, copy.name)
                if any(other.name == copy.name for other in self.sources[Kind.BACKUP]()):
                    raise ArgumentError(f"Another member keeps the {copy.title}.", hint="Give it up there.")
        return chosen

    def hand_down(self, path: str) -> None:
        """Make a salvaged directory wait for the same copies. Its erasures may get numbers that they have followed."""
        assert self._path is not None
        for target in known_targets(self._vfs, self._path):
            record_target(self._vfs, path, replace(target, purged=dict.fromkeys(target.purged, 0)))
        heir = Register(self._vfs, path)
        for copy in self._recorded().values():
            heir.record(replace(copy, erasure=0))

    def _file(self, key: str) -> str:
        return f"{self._path}/metadata/copy-{key}.json"

    def _write(self, copy: Copy) -> None:
        if self._path is None:
            self._unwritten[copy.key] = copy
        else:
            self._vfs.write_atomically(self._file(copy.key), msgspec.json.encode(copy))
            self._unwritten.pop(copy.key, None)

    def _read(self, key: str) -> Copy | None:
        if copy := self._unwritten.get(key):
            return copy
        with suppress(StorageError, ValueError, msgspec.MsgspecError):
            if self._path is not None and self._vfs.exists(self._file(key)):
                return msgspec.json.decode(self._vfs.read(self._file(key)), type=Copy)
        return None

    def _recorded(self) -> dict[str, Copy]:
        found = self._unwritten.copy()
        for name in [] if self._path is None else self._vfs.list(f"{self._path}/metadata"):
            if (match := _FILE.fullmatch(name)) and (kind := Kind.__members__.get(match[1].upper())):
                copy = self._read(name.removeprefix("copy-").removesuffix(".json"))
                copy = copy or self.get(Copy(kind, name, problem="its record cannot be read"))
                found[copy.key] = copy
        return found

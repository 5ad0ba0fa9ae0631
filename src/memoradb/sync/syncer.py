"""The rounds of one store, in the process that holds it.

A round reads the new files, commits one ``exchange``, writes its segment, and deletes what a base covers. No file is
touched inside the transaction. If the process dies after the commit, the target lacks a segment that the store has
seen, and the next round sends a base, as it does for any lost file.
"""

from __future__ import annotations

import os
import platform
import threading
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from datetime import UTC, datetime
from functools import partial
from typing import TYPE_CHECKING, Final, TypeVar

import msgspec
from msgspec import Struct

from memoradb.backup.target import Target
from memoradb.core.errors import ArgumentError, ConfigurationError, MemoraDBError, StorageError, WriteConflict
from memoradb.core.keys import KeySource
from memoradb.core.origin import Origin
from memoradb.memory.call import Call
from memoradb.memory.sync import replica
from memoradb.memory.sync.records import covers
from memoradb.memory.sync.segments import Segment, is_ready
from memoradb.memory.sync.state import State, groups
from memoradb.memql.options import Options
from memoradb.memql.procedures.registry import make_procedure
from memoradb.storage.erasure.receipts import latest
from memoradb.storage.opening.directory import IDENTITY, read_seat, refuse_inside

from .api import ALLOW_DELETING, Round, Status
from .files import FORMAT, File, Files, Group
from .targets import open_target

if TYPE_CHECKING:
    from memoradb.memory.layer import MemoryLayer

T = TypeVar("T")

FILES_MAX: Final = 256
"""Files in a target from which a base replaces them."""
OPTIMISTIC_ATTEMPTS: Final = 2
"""Transactions of a background round that let other writers pass, before one takes the writer lock."""

_OPTIONS: Final = Options(origin=Origin("sync"))
_PROCEDURE: Final = make_procedure("memory.sync", (), (), list, mode="WRITE")


class Settings(Struct, frozen=True):
    """How this store reaches a group; ``State.settings``."""

    target: str
    key_file: str | None = None
    receive_only: bool = False
    anchor: str = ""
    """Tells the directory from a copy of it, which must not number segments under the same id."""
    plain: bool = False
    """Whether an encrypted store may use the target without a key."""


class _Progress(Struct):
    """What earlier rounds found, kept beside the log. Losing it costs one reading of all files."""

    stamps: dict[str, str] = {}
    """The intact files whose contents the store has, by name."""
    bases: dict[str, dict[str, int]] = {}
    """What the bases among them cover."""
    erasure: int = 0
    """The last erasure that the target has followed."""
    error: str | None = None


class Syncer:
    """Keeps a store equal to the other stores of its groups. Thread-safe."""

    def __init__(self, layer: MemoryLayer) -> None:
        self._layer, self._storage = layer, layer.engine.storage
        self._lock = threading.RLock()
        self._files: dict[str, Files] = {}
        self._progress: dict[str, _Progress] = {}
        self.given: dict[str, Target] = {}
        """Targets that the program passed as objects, by location. Such a program runs its rounds itself."""

    def groups(self) -> list[tuple[State, Settings]]:
        """Return the groups that the store is in."""
        return [(state, msgspec.convert(state.settings, Settings)) for state in groups(self._storage.snapshot().notes)]

    @property
    def is_member(self) -> bool:
        """Whether the store is a member of a cluster."""
        return self._storage.path is not None and read_seat(self._storage.vfs, self._storage.path) is not None

    # --- joining and leaving

    def enter(self, settings: Settings, spaces: list[str] | None, name: str | None, is_new: bool) -> Round:
        """Begin or join a group, and run a first round. Joining a group again changes the store's settings for it."""
        self._check(settings)
        spaces, key = sorted(set(spaces)) if spaces else None, KeySource(file=settings.key_file).read()
        target, settings = self._open(settings.target), msgspec.structs.replace(settings, anchor=self._anchor())
        with self._lock:
            files = None if is_new else Files(target, key)
            group = files.group if files else Group(FORMAT, self._new_id(), spaces)
            if spaces not in (None, group.spaces):
                shared = "all spaces" if group.spaces is None else f"the spaces {group.spaces}"
                raise ConfigurationError(f"The group in {settings.target} syncs {shared}.", hint="Leave out --space.")
            for state, known in self.groups():
                if state.group == group.id and files:
                    self._files[group.id] = files
                    return self._rounds(state.group, msgspec.structs.replace(settings, anchor=known.anchor))
                if known.target == settings.target:
                    hint = "`memoradb sync` runs a round, and `memoradb sync leave` ends that."
                    raise ConfigurationError(f"This store syncs with a group in {known.target} already.", hint=hint)
            machine, store = name or platform.node().partition(".")[0] or "unnamed", self._new_id()

            def start(call: Call) -> None:
                replica.start(call, group.id, store, machine, group.spaces, msgspec.to_builtins(settings))

            if files is None:
                self._transact(start, commits=False)  # a refusal must leave the target unused
                files = Files.create(target, key, group)
            self._transact(start)
            self._files[group.id] = files
            return self._rounds(group.id, settings)

    def _check(self, settings: Settings) -> None:
        self._refuse_member()
        if self._would_reveal(settings):
            raise ConfigurationError(
                f"This store is encrypted, and {settings.target} would hold its memories unencrypted.",
                hint="Give --key-file, or --plain if that is what you want.",
            )
        if self._storage.path is not None and os.path.isabs(settings.target):
            refuse_inside(self._storage.path, settings.target)

    def _would_reveal(self, settings: Settings) -> bool:
        return self._storage.cipher is not None and settings.key_file is None and not settings.plain

    def _refusal(self, settings: Settings) -> str | None:
        """Say why no round may run, if the store was encrypted after it had joined a group without a key."""
        if settings.receive_only or not self._would_reveal(settings):
            return None
        return (
            f"This store is encrypted, and {settings.target} would get its memories unencrypted. Allow that with "
            "`memoradb sync join TARGET --plain`, or `memoradb sync leave TARGET` and begin a group with --key-file."
        )

    def _refuse_member(self) -> None:
        if self.is_member:
            raise ConfigurationError("A member of a cluster cannot sync.", hint="Connect to the cluster instead.")

    def leave(self, address: str) -> None:
        """Stop syncing with a target. The memories and the target's files stay."""
        with self._lock:
            group = next((state.group for state, settings in self.groups() if settings.target == address), None)
            if group is None:
                raise ArgumentError(f"This store does not sync with {address}.", hint="See `memoradb sync status`.")
            self._transact(lambda call: replica.leave(call, group))
            self._files.pop(group, None)
            self._keep(group, _Progress())

    # --- reports

    def status(self) -> list[Status]:
        """Describe each group, without touching its target."""
        return [
            Status(
                settings.target,
                state.machine,
                state.spaces,
                settings.receive_only,
                settings.key_file is not None,
                {
                    name: datetime.fromtimestamp(time_us / 1e6, UTC)
                    for name, time_us in sorted(heard for id, heard in state.machines.items() if id != state.store)
                },
                self._refusal(settings) or self._progress_of(state.group).error,
            )
            for state, settings in self.groups()
        ]

    def pending(self, erasure: int) -> list[str]:
        """Name the targets that may still hold what an erasure has erased, and that this store can change."""
        return [
            f"sync target {settings.target}: {progress.error or 'no complete round has run since'}"
            for state, settings in self.groups()
            if not settings.receive_only and (progress := self._progress_of(state.group)).erasure < erasure
        ]

    # --- rounds

    def run(self, **options: bool) -> Round:
        """Run a round with each target. If one fails, the others still get theirs. ``_round`` has the options."""
        self._refuse_member()
        done, errors = Round(), list[MemoraDBError]()
        with self._lock:
            for state, settings in self.groups():
                try:
                    done += self._rounds(state.group, settings, **options)
                except MemoraDBError as error:
                    errors.append(error)
        if errors:
            raise errors[0]
        return done

    def _rounds(self, group: str, settings: Settings, **options: bool) -> Round:
        """Run a round, and a second one if an erasure arrived, which only a later round can report as followed."""
        try:
            if refusal := self._refusal(settings):
                raise ConfigurationError(refusal)
            erasure = latest(self._storage.snapshot().notes)
            done = self._round(group, settings, **options)
            if latest(self._storage.snapshot().notes) > erasure:
                done = msgspec.structs.replace(done, waiting=0) + self._round(group, settings, **options)
            return done
        except MemoraDBError as error:
            self._storage.snapshot()  # raises if the database was closed, and its directory may have a new holder
            self._keep(group, msgspec.structs.replace(self._progress_of(group), error=error.message))
            raise

    def _round(
        self,
        group: str,
        settings: Settings,
        allow_deleting: bool = False,
        reads_all: bool = False,
        yields: bool = False,
    ) -> Round:
        """Run one round. With ``yields``, other writers do not wait for it."""
        files, before = self._connect(group, settings), self._progress_of(group)
        erasure, sends = latest(self._storage.snapshot().notes), not settings.receive_only
        state = next(state for state, _ in self.groups() if state.group == group)
        listed = files.list()
        known = [f for f in listed if not reads_all and before.stamps.get(f.name) == f.stamp and f.is_in(state.seen)]
        read = {file: found for file in listed if file not in known and (found := files.read(file))}
        bases = {file.name: before.bases[file.name] for file in known if file.name in before.bases}
        bases |= {file.name: _covered(found) for file, found in read.items() if found.is_base and not file.is_copy}
        segments = [found for file, found in read.items() if not file.is_copy]
        intact = [file for file in (*known, *read) if not file.is_copy]
        done, written = Round(), list[str]()

        def exchange(segments: Sequence[Segment], is_twin: bool, **options: bool) -> None:
            nonlocal state, done, settings
            is_twin = is_twin or settings.anchor != self._anchor()
            settings = msgspec.structs.replace(settings, anchor=self._anchor())
            wanted = msgspec.to_builtins(settings)
            work = partial(
                replica.exchange,
                group=group,
                segments=segments,
                sends=sends,
                new_store=self._new_id() if is_twin else None,
                settings=None if wanted == state.settings else wanted,
                allow_deleting=allow_deleting,
                **options,
            )
            try:
                outcome = self._transact(work, OPTIMISTIC_ATTEMPTS if yields else 0)
            except replica.MostWouldGo as error:
                raise ArgumentError(error.message, hint=ALLOW_DELETING) from None
            state, done = outcome.state, done + Round(outcome.sent, outcome.received, outcome.conflicts)
            if outcome.segment is not None:
                written.append(files.write(outcome.segment))
                if outcome.segment.is_base:
                    bases[written[-1]] = _covered(outcome.segment)

        own = state.seen.get(state.store, 0)
        is_behind = any(file.store == state.store and file.number > own for file in listed)
        is_behind = is_behind or any(found.seen.get(state.store, 0) > own for found in segments)
        is_crowded = sum(file.is_in(state.seen) for file in intact) >= FILES_MAX
        exchange(segments, is_behind, wants_base=sends and (is_crowded or _lacks(intact, bases, state.seen)))

        # A conflicted copy differs from its original if two directories wrote under one id. This store may have either.
        copies: list[File] = []
        for copy, found in read.items():
            if copy.is_copy and copy.is_in(state.seen) and is_ready(found, state.seen):
                original = next((files.read(file) for file in listed if file.name == copy.original), None)
                if original != found:
                    rivals = [found] if original is None else [original, found]
                    exchange(rivals, found.store == state.store, repairs=True, wants_base=sends)
                copies.append(copy)

        waiting = [file for file in listed if not file.is_in(state.seen)]
        waiting += [file for file in read if file.is_copy and file not in copies and file not in waiting]
        bases = {name: seen for name, seen in bases.items() if covers(state.seen, seen)}
        now = files.list() if written else listed
        stamps = {file.name: file.stamp for file in (*known, *read) if file not in waiting}
        stamps |= {file.name: file.stamp for file in now if file.name in written}
        covered = [
            file
            for file in now
            if file in copies or any(name != file.name and file.is_in(seen) for name, seen in bases.items())
            if not file.is_copy or (file in listed and file not in waiting)
        ]
        if sends and (covered or any(name in bases for name in written)):
            files.delete(covered)
            for file in covered:
                stamps.pop(file.name, None)
                bases.pop(file.name, None)
        self._keep(group, _Progress(stamps, bases, before.erasure if waiting else erasure))
        return done + Round(waiting=len(waiting))

    def _connect(self, group: str, settings: Settings) -> Files:
        if (files := self._files.get(group)) is None or not files.is_current():
            files = Files(self._open(settings.target), KeySource(file=settings.key_file).read())
            if files.group.id != group:
                raise ConfigurationError(
                    f"{settings.target} now holds another sync group.",
                    hint="Put the right folder there, or `memoradb sync leave` it and then join the new group.",
                )
            self._files[group] = files
        return files

    def _transact(self, work: Callable[[Call], T], optimistic: int = 0, commits: bool = True) -> T:
        storage, origin = self._storage, _OPTIONS.origin
        try:
            with storage.begin(origin=origin) if optimistic else storage.begin_maintenance(origin) as transaction:
                with self._layer.engine.context_of(_PROCEDURE, _OPTIONS, transaction) as context:
                    result = work(Call(context, self._layer))
                if commits:
                    transaction.commit()
                return result
        except WriteConflict:
            if not optimistic:
                raise
        return self._transact(work, optimistic - 1)

    def _open(self, address: str) -> Target:
        return self.given.get(address) or open_target(address)

    def _new_id(self) -> str:
        return self._layer.engine.random.bytes(8).hex()

    def _anchor(self) -> str:
        """Return the inode and change time of the directory's identity file, which no copying program can preserve."""
        with suppress(OSError):
            if self._storage.path is not None:
                found = os.stat(f"{self._storage.path}/{IDENTITY}")
                return f"{found.st_ino} {found.st_ctime_ns}"
        return ""

    def _progress_of(self, group: str) -> _Progress:
        if group not in self._progress:
            found = _Progress()
            with suppress(StorageError, ValueError, msgspec.MsgspecError):
                if self._storage.path is not None:
                    found = msgspec.json.decode(self._storage.vfs.read(self._progress_file(group)), type=_Progress)
            self._progress.setdefault(group, found)
        return self._progress[group]

    def _keep(self, group: str, progress: _Progress) -> None:
        if progress != self._progress_of(group):
            self._progress[group] = progress
            with suppress(StorageError):
                if self._storage.path is not None:
                    self._storage.vfs.write_atomically(self._progress_file(group), msgspec.json.encode(progress))

    def _progress_file(self, group: str) -> str:
        return f"{self._storage.path}/metadata/sync-{group}.json"


def _covered(base: Segment) -> dict[str, int]:
    return {**base.seen, base.store: base.number}


def _lacks(intact: Sequence[File], bases: Mapping[str, Mapping[str, int]], seen: Mapping[str, int]) -> bool:
    """Return whether a version vector covers a segment that is in none of the files."""
    present = {(file.store, file.number) for file in intact}
    return any(
        (store, number) not in present
        for store, last in seen.items()
        for number in range(max((base.get(store, 0) for base in bases.values()), default=0) + 1, last + 1)
    )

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
from typing import TYPE_CHECKING, Any, Final, TypeVar

import msgspec
from msgspec import Struct

from memoradb.backup.target import Target
from memoradb.core.encoding.keys import KeySource, seal
from memoradb.core.errors import ArgumentError, ConfigurationError, MemoraDBError, StorageError, WriteConflict
from memoradb.core.host.person import this_person
from memoradb.core.origin import Origin
from memoradb.memory.call import Call
from memoradb.memory.sync import confirmations, replica, undecided
from memoradb.memory.sync.batches import first_batches
from memoradb.memory.sync.records import covers
from memoradb.memory.sync.segments import Packed, Segment, decode, is_ready
from memoradb.memory.sync.state import State, change_settings, groups
from memoradb.memql.options import Options
from memoradb.memql.procedures.registry import make_procedure
from memoradb.storage.erasure.receipts import latest
from memoradb.storage.opening.directory import IDENTITY, read_seat, refuse_inside

from . import copies
from .api import Round, Status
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
    place: str = ""
    """The directory's host and path, which tell a restore in place from a copy beside the original."""


class _Progress(Struct):
    """What earlier rounds found, kept beside the log. Losing it costs one reading of all files."""

    stamps: dict[str, str] = {}
    """The intact files whose contents the store has, by name."""
    bases: dict[str, dict[str, int]] = {}
    """What the bases among them cover."""
    key_slot: str = ""
    """The ``Files.stamp`` under which the files were read."""


class _Round:
    """What one round knows about the target's files, and what it has done so far."""

    def __init__(self, files: Files, state: State, settings: Settings, before: _Progress, reads_all: bool) -> None:
        """List the target's files, and read those that no earlier round has read as they are now."""
        self.files = files
        self.state = state
        self.settings = settings
        self.sends = not settings.receive_only
        self.done = Round()
        reads_all |= before.key_slot != files.stamp
        self.listed = files.list()
        self.known: list[File] = []
        """The files whose contents the store has."""
        self.read: dict[File, Packed] = {}
        """The other files, as far as they are intact."""
        self.bases: dict[str, dict[str, int]] = {}
        """What each base covers, by name."""
        self.written: list[str] = []
        self.resolved: list[File] = []
        """The conflicted copies whose contents the store has."""
        for file in self.listed:
            if not reads_all and before.stamps.get(file.name) == file.stamp and file.is_in(state.seen):
                self.known.append(file)
                if file.name in before.bases:
                    self.bases[file.name] = before.bases[file.name]
        for file in self.listed:
            if file not in self.known and (segment := files.read(file)):
                self.read[file] = segment
                if segment.head.is_base and not file.is_copy:
                    self.bases[file.name] = _covered(segment.head)

    def segments(self) -> list[Packed]:
        """Return what was read, apart from conflicted copies."""
        return [segment for file, segment in self.read.items() if not file.is_copy]

    def is_behind(self) -> bool:
        """Return whether the target knows of later segments of this store than it does, as after a restore."""
        store = self.state.store
        last = self.state.seen.get(store, 0)
        if any(file.store == store and file.number > last for file in self.listed):
            return True
        return any(segment.head.seen.get(store, 0) > last for segment in self.segments())

    def needs_base(self) -> bool:
        """Return whether the target has too many files, or has lost one."""
        intact = [file for file in (*self.known, *self.read) if not file.is_copy]
        is_crowded = sum(file.is_in(self.state.seen) for file in intact) >= FILES_MAX
        return is_crowded or _lacks(intact, self.bases, self.state.seen)

    def send(self, outcome: replica.Outcome) -> None:
        """Take the result of a committed exchange, and write its segment."""
        self.state = outcome.state
        self.done += Round(outcome.sent, outcome.received, outcome.conflicts)
        if outcome.segment is not None:
            name = self.files.write(outcome.segment)
            self.written.append(name)
            if outcome.segment.is_base:
                self.bases[name] = _covered(outcome.segment)

    def waiting(self) -> list[File]:
        """Return the files that could not be applied yet."""
        unresolved = {file for file in self.read if file.is_copy and file not in self.resolved}
        return [file for file in self.listed if not file.is_in(self.state.seen) or file in unresolved]

    def clean_up(self, waiting: list[File]) -> _Progress:
        """Delete the files that nobody needs any more, and return what the next round should know."""
        bases = {name: seen for name, seen in self.bases.items() if covers(self.state.seen, seen)}
        present = self.files.list() if self.written else self.listed
        stamps = {file.name: file.stamp for file in (*self.known, *self.read) if file not in waiting}
        stamps |= {file.name: file.stamp for file in present if file.name in self.written}
        obsolete: list[File] = []
        for file in present:
            if file.is_copy and (file not in self.listed or file in waiting):
                continue  # its number does not tell whether a base has its contents
            is_covered = any(name != file.name and file.is_in(seen) for name, seen in bases.items())
            if is_covered or file in self.resolved:
                obsolete.append(file)
        has_written_base = any(name in bases for name in self.written)
        if self.sends and (obsolete or has_written_base):
            self.files.delete(obsolete)
            for file in obsolete:
                stamps.pop(file.name, None)
                bases.pop(file.name, None)
        return _Progress(stamps, bases, key_slot=self.files.stamp)


class Syncer:
    """Keeps a store equal to the other stores of its groups. Thread-safe."""

    def __init__(self, layer: MemoryLayer) -> None:
        self._layer = layer
        self._storage = layer.engine.storage
        self._register = self._storage.purger.register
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
        spaces = sorted(set(spaces)) if spaces else None
        key = KeySource(file=settings.key_file).read()
        target = self._open(settings.target)
        settings = msgspec.structs.replace(settings, anchor=self._anchor(), place=self._place())
        with self._lock:
            files = None if is_new else Files(target, key)
            group = files.group if files else Group(FORMAT, self._new_id(), spaces)
            if spaces not in (None, group.spaces):
                shared = "all spaces" if group.spaces is None else f"the spaces {group.spaces}"
                raise ConfigurationError(f"The group in {settings.target} syncs {shared}.", hint="Leave out --space.")
            for state, known in self.groups():
                if state.group == group.id and files:
                    self._files[group.id] = files
                    settings = msgspec.structs.replace(settings, anchor=known.anchor, place=known.place)
                    return self._rounds(state.group, settings)
                if known.target == settings.target and not (files or target.list("group") or target.list("segments")):
                    settings = msgspec.structs.replace(known, key_file=settings.key_file or known.key_file)
                    self._begin_again(state.group, settings)
                    return self._rounds(state.group, settings)
                if known.target == settings.target:
                    hint = "`memoradb sync` runs a round, `sync rekey` changes the key, and `sync leave` ends that."
                    raise ConfigurationError(f"This store syncs with a group in {known.target} already.", hint=hint)
            machine = name or platform.node().partition(".")[0] or "unnamed"
            store = self._new_id()

            def start(call: Call) -> None:
                replica.start(call, group.id, store, machine, group.spaces, msgspec.to_builtins(settings))

            if files is None:
                self._transact(start, commits=False)  # a refusal must leave the target unused
                files = Files.create(target, key, group)
            self._transact(start)
            self._files[group.id] = files
            return self._rounds(group.id, settings)

    def rekey(self, address: str, key_file: str) -> Round:
        """Write a target anew, under another key. The group stays, so the others go on from what they had seen."""
        self._refuse_member()
        with self._lock:
            state, settings = self._group_at(address)
            if settings.receive_only:
                raise ConfigurationError(f"This store only receives from {address}.", hint="Use a machine that sends.")
            done = Round()
            if not Files.is_emptied(self._open(address)):  # take in all that it has, and send nothing under the old key
                files = self._connect(state.group, settings)
                round = _Round(files, state, settings, self._progress_of(state.group), reads_all=False)
                round.sends = False
                exchange = partial(self._exchange, round, yields=False)
                exchange(round.segments(), is_twin=round.is_behind())
                _resolve_copies(round, exchange)
                done, settings = round.done, round.settings
            settings = msgspec.structs.replace(settings, key_file=key_file)
            self._begin_again(state.group, settings)
            return done + self._rounds(state.group, settings)

    def _begin_again(self, group: str, settings: Settings) -> None:
        """Leave a target with only a new key slot and the group's file. The next round then sends a base."""
        key = KeySource(file=settings.key_file).read()
        target = self._open(settings.target)
        if target.list("manifests"):
            raise ConfigurationError(f"{settings.target} now holds a backup.", hint="Sync needs an empty folder.")
        if key is not None:
            seal(bytes(32), "", b"")  # fails if encryption is not installed, while the files are still there
        Files.empty(target)
        state = self._transact(partial(change_settings, group=group, settings=msgspec.to_builtins(settings)))
        self._files[group] = Files.create(target, key, Group(FORMAT, group, state.spaces), is_own=True)

    def _group_at(self, address: str) -> tuple[State, Settings]:
        for state, settings in self.groups():
            if settings.target == address:
                return state, settings
        raise ArgumentError(f"This store does not sync with {address}.", hint="See `memoradb sync status`.")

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
            "`memoradb sync join TARGET --plain`, or add a key with `memoradb sync rekey TARGET --key-file FILE`."
        )

    def _refuse_member(self) -> None:
        if self.is_member:
            raise ConfigurationError("A member of a cluster cannot sync.", hint="Connect to the cluster instead.")

    def leave(self, address: str) -> None:
        """Stop syncing with a target. The memories and the target's files stay."""
        with self._lock:
            state, _ = self._group_at(address)
            group = state.group
            self._transact(lambda call: replica.leave(call, group))
            self._files.pop(group, None)
            self._keep(group, _Progress())
            copies.record_leaving(self._register, state)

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
                _last_heard(state),
                self._refusal(settings) or self._register.get(copies.target(state)).problem or None,
            )
            for state, settings in self.groups()
        ]

    def _state(self, group: str) -> State:
        return next(state for state, _ in self.groups() if state.group == group)

    # --- rounds

    def run(self, only_folders: bool = False, **options: bool) -> Round:
        """Run a round with each target. If one fails, the others still get theirs. ``_round`` has the options."""
        self._refuse_member()
        done = Round()
        errors: list[MemoraDBError] = []
        with self._lock:
            if options.get("allow_deleting"):
                self._transact(undecided.follow)
            for state, settings in self.groups():
                if only_folders and not os.path.isabs(settings.target):
                    continue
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
            state = self._state(group)
            settings = msgspec.convert(state.settings, Settings)  # with the old anchor, a copy would take a third id
            must_confirm = not (settings.receive_only or confirmations.has_confirmed(state, state.store))
            if must_confirm and not options.get("yields"):  # in the background, the end of the purge starts a round
                self._storage.purger.attempt()
            if must_confirm or latest(self._storage.snapshot().notes) > erasure:
                done = msgspec.structs.replace(done, waiting=0) + self._round(group, settings, **options)
            return done
        except MemoraDBError as error:
            self._storage.snapshot()  # raises if the database was closed, and its directory may have a new holder
            copies.record_failure(self._register, self._state(group), error.message)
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
        if reads_all and not settings.receive_only and Files.is_emptied(self._open(settings.target)):
            self._begin_again(group, settings)
        files = self._connect(group, settings)
        before = self._progress_of(group)
        erasure = latest(self._storage.snapshot().notes)
        state = self._state(group)
        round = _Round(files, state, settings, before, reads_all)
        exchange = partial(self._exchange, round, allow_deleting=allow_deleting, yields=yields)

        is_twin, wants_base = round.is_behind(), round.sends and round.needs_base()
        if round.sends and not (state.seen or round.listed):
            for batch in self._transact(first_batches):
                exchange((), is_twin=False, batch=batch)
        exchange(round.segments(), is_twin=is_twin, wants_base=wants_base)
        _resolve_copies(round, exchange)
        if round.sends:  # an unknown group's files may be its last copy, so only an erasure takes them
            files.delete_foreign(None if round.state.erasing else round.state.abandoned)
        waiting = round.waiting()
        followed = 0 if waiting else erasure  # a file that waits may hold what was erased
        self._keep(group, round.clean_up(waiting))
        copies.record_round(self._register, round.state, followed, self._layer.engine.clock.now_ns() // 1000)
        return round.done + Round(waiting=len(waiting))

    def _exchange(self, round: _Round, segments: Sequence[Packed], is_twin: bool, yields: bool, **options: Any) -> None:
        """Commit one ``replica.exchange``, which has the options, and write its segment.

        ``is_twin`` says that another directory has written under this store's id, so that it needs a new one.
        """
        anchor, place = self._anchor(), self._place()
        is_copied = round.settings.anchor != anchor
        replaces = is_copied and round.settings.place == place
        round.settings = msgspec.structs.replace(round.settings, anchor=anchor, place=place)
        settings = msgspec.to_builtins(round.settings)
        exchange = partial(
            replica.exchange,
            group=round.state.group,
            sends=round.sends,
            new_store=self._new_id() if is_twin or is_copied else None,
            replaces=replaces,
            person=this_person(),
            followed=copies.followed(self._register, round.state),
            given_up=copies.given_up(self._register, round.state),
            settings=None if settings == round.state.settings else settings,
            **options,
        )

        def work(call: Call) -> replica.Outcome:
            # Decoded only here, so that the records are gone when the commit needs its memory.
            return exchange(call, segments=(decode(segment.data) for segment in segments))

        outcome = self._transact(work, OPTIMISTIC_ATTEMPTS if yields else 0)
        position = self._storage.snapshot().position
        if outcome.state.position == position - 1:
            # The only later commit is the round's own, which the next round need not read. That of a join is huge.
            self._layer.unedited[outcome.state.member] = position
        round.send(outcome)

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
        """Run ``work`` in a transaction. After ``optimistic`` attempts that conflict, take the writer lock."""
        storage = self._storage
        origin = _OPTIONS.origin
        try:
            with (
                storage.begin(origin=origin)
                if optimistic
                else storage.transactions.begin_maintenance(origin) as transaction
            ):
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
                stat = os.stat(f"{self._storage.path}/{IDENTITY}")
                return f"{stat.st_ino} {stat.st_ctime_ns}"
        return ""

    def _place(self) -> str:
        path = self._storage.path
        return "" if path is None else ascii((platform.node(), os.path.realpath(path)))

    def _progress_of(self, group: str) -> _Progress:
        if group not in self._progress:
            progress = _Progress()
            with suppress(StorageError, ValueError, msgspec.MsgspecError):
                if self._storage.path is not None:
                    progress = msgspec.json.decode(self._storage.vfs.read(self._progress_file(group)), type=_Progress)
            self._progress.setdefault(group, progress)
        return self._progress[group]

    def _keep(self, group: str, progress: _Progress) -> None:
        if progress != self._progress_of(group):
            self._progress[group] = progress
            with self._storage.supervisor.writing(), suppress(StorageError):
                if self._storage.path is not None:
                    self._storage.vfs.write_atomically(self._progress_file(group), msgspec.json.encode(progress))

    def _progress_file(self, group: str) -> str:
        return f"{self._storage.path}/metadata/sync-{group}.json"


def _resolve_copies(round: _Round, exchange: Callable[..., None]) -> None:
    """Apply the conflicted copies that a file service has made.

    A copy differs from its original if two directories wrote under one id. This store may have either.
    """
    for file, copy in round.read.items():
        if not (file.is_copy and file.is_in(round.state.seen) and is_ready(copy.head, round.state.seen)):
            continue
        original = next((round.files.read(other) for other in round.listed if other.name == file.original), None)
        if original is None or decode(original.data) != decode(copy.data):
            rivals = [copy] if original is None else [original, copy]
            exchange(rivals, is_twin=copy.head.store == round.state.store, repairs=True, wants_base=round.sends)
        round.resolved.append(file)


def _last_heard(state: State) -> dict[str, datetime]:
    """Return the time of each other machine's last segment."""
    others = sorted(heard for store, heard in state.machines.items() if store != state.store)
    return {machine: datetime.fromtimestamp(time_us / 1e6, UTC) for machine, time_us in others}


def _covered(base: Segment) -> dict[str, int]:
    return {**base.seen, base.store: base.number}


def _lacks(intact: Sequence[File], bases: Mapping[str, Mapping[str, int]], seen: Mapping[str, int]) -> bool:
    """Return whether a version vector covers a segment that is in none of the files."""
    present = {(file.store, file.number) for file in intact}
    for store, last in seen.items():
        covered = max((base.get(store, 0) for base in bases.values()), default=0)
        if any((store, number) not in present for number in range(covered + 1, last + 1)):
            return True
    return False

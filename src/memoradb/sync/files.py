"""The files of a group in its target.

    keys/00000001                        the key slot, as in a backup
    group/group                          the group's id and spaces
    segments/GROUP-STORE-NUMBER.segment  the changes that one round of one store sent
    segments/GROUP-STORE-NUMBER.base     all cells; it replaces the files that its author had seen

Only ``create`` writes the first two, because a folder that a file service carries has no atomic creation.
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from typing import Final

import msgspec
from msgspec import Struct

from memoradb.backup.encryption import Encrypted, unlock
from memoradb.backup.folder import Vanished
from memoradb.backup.repository import Damaged, Overtaken
from memoradb.backup.target import Stat, Target
from memoradb.core.encoding.codec import ZSTD_MAGIC
from memoradb.core.errors import BackupError, ConfigurationError, CorruptionError, ForeignDirectory, TargetUnavailable
from memoradb.memory.sync.segments import Packed, Segment, check, encode
from memoradb.storage.opening.directory import is_systems

from .arrivals import SEGMENT

FORMAT: Final = 1
_GROUP: Final = "group/group"
_KEY_HINT: Final = "Run `memoradb sync join` with the --key-file that `sync init` or `sync rekey` was given, or none."


class Group(Struct, frozen=True):
    """What all stores of a group share. ``spaces`` is None for all spaces."""

    format: int
    id: str = ""
    spaces: list[str] | None = None


class File(Struct, frozen=True):
    """A segment's file, as far as a listing shows it."""

    name: str
    original: str
    """The name that its author gave it. A file service changes it for a conflicted copy."""
    store: str
    number: int
    stamp: str
    """Changes when the file is written."""

    @property
    def is_copy(self) -> bool:
        """Whether it is a conflicted copy."""
        return self.name != self.original

    def is_in(self, seen: Mapping[str, int]) -> bool:
        """Return whether a version vector covers it."""
        return self.number <= seen.get(self.store, 0)


class Files:
    """An unlocked target that holds a group."""

    def __init__(self, target: Target, key: bytes | None) -> None:
        """Check the key and read the group's file. This writes nothing.

        Raises:
            TargetUnavailable: the group's files are absent or incomplete.
            ConfigurationError: the key is wrong, or the format is newer.
        """
        self._plain, self._stamps = target, _stamps(target)
        self._foreign: dict[str, str] = {}
        """The segments of other groups in the last listing, each with the start of its group's id."""
        absent = TargetUnavailable(
            f"There is no sync group in {target.location}, or its files have not all arrived.",
            hint="Is the drive mounted, and has the file service finished? If the target was emptied, run "
            "`memoradb sync repair` on one machine of the group. Only the first machine runs `sync init`.",
        )
        if not all(self._stamps):
            raise absent
        try:
            with _reworded():
                self._target = unlock(target, key, create=False)
            self.group = msgspec.json.decode(self._target.read(_GROUP) or b"", type=Group)
        except TargetUnavailable:
            raise
        except BackupError, ValueError, msgspec.MsgspecError:
            raise absent from None
        if self.group.format > FORMAT:
            raise ConfigurationError(f"A newer version made the group in {target.location}.", hint="Upgrade MemoraDB.")

    @staticmethod
    def create(target: Target, key: bytes | None, group: Group, *, is_own: bool = False) -> Files:
        """Begin a group in an unused target, or raise ``ForeignDirectory``. Its own folder may have other files too."""
        place = target.location
        taken = ForeignDirectory(f"{place} holds a sync group already.", hint="`memoradb sync join` joins it.")
        if target.list("group") or target.list("segments"):
            raise taken
        is_folder = os.path.isabs(place) and os.path.exists(place)
        if target.list("manifests") or (is_folder and not is_own and not _is_empty(place)):
            raise ForeignDirectory(f"{place} is in use for something else.", hint="Sync needs an empty folder.")
        with _reworded():
            if not unlock(target, key, create=True).create(_GROUP, msgspec.json.encode(group)):
                raise taken
        return Files(target, key)

    @staticmethod
    def is_emptied(target: Target) -> bool:
        """Return whether a target is there, but has no group. An absent folder may only be unplugged."""
        is_absent = os.path.isabs(target.location) and not os.path.isdir(target.location)
        return not (is_absent or target.list("group") or target.list("segments") or target.list("manifests"))

    @staticmethod
    def empty(target: Target) -> None:
        """Delete all files of a group. In this order, what an interruption leaves is a group or ``is_emptied``."""
        for folder in ("segments", "group", "keys"):
            if names := target.list(folder):
                target.delete(names)

    @property
    def stamp(self) -> str:
        """Changes with the key slot, after which files that were read before may be unreadable."""
        return repr(sorted(self._stamps[0].items()))

    def is_current(self) -> bool:
        """Return whether the key slot and the group's file are still those that were read."""
        try:
            return _stamps(self._plain) == self._stamps
        except Vanished:
            return False

    def list(self) -> list[File]:
        """Return the group's segments. Files with other names are ignored."""
        found: list[File] = []
        self._foreign = {}
        for name, stat in sorted(self._target.stat("segments").items()):
            if (match := SEGMENT.fullmatch(name)) and self.group.id.startswith(match[1]):
                store, number = match[2], int(match[3])
                found.append(File(name, self._name(store, number, ".base" in match[4]), store, number, repr(stat)))
            elif match:
                self._foreign[name] = match[1]
        return found

    def delete_foreign(self, groups: Iterable[str] | None) -> None:
        """Remove the segments of some other groups, or of all. They stay behind if two machines run ``init``."""
        starts = None if groups is None else {group[:8] for group in groups}
        if names := [name for name, start in self._foreign.items() if starts is None or start in starts]:
            self._target.delete(names)

    def read(self, file: File) -> Packed | None:
        """Return a segment, or None if it is gone, damaged or has arrived only in part."""
        target = self._target
        with suppress(Damaged, CorruptionError):
            raw = target.read(file.name, file.original) if isinstance(target, Encrypted) else target.read(file.name)
            # Without this check, the first byte of a damaged file could pass for a newer format.
            if raw and raw[1:].startswith(ZSTD_MAGIC) and self._name_of((found := check(raw)).head) == file.original:
                return found
        return None

    def write(self, segment: Segment) -> str:
        """Store a segment, and return its name."""
        with suppress(Overtaken):
            if self._target.create(name := self._name_of(segment), encode(segment)):
                return name
        raise TargetUnavailable(f"Another store got in the way in {self._target.location}.", hint="Sync again.")

    def delete(self, files: Iterable[File]) -> None:
        """Remove files."""
        self._target.delete([file.name for file in files])

    def _name_of(self, segment: Segment) -> str:
        return self._name(segment.store, segment.number, segment.is_base)

    def _name(self, store: str, number: int, is_base: bool) -> str:
        return f"segments/{self.group.id[:8]}-{store}-{number:08}.{'base' if is_base else 'segment'}"


def _stamps(target: Target) -> tuple[dict[str, Stat], dict[str, Stat]]:
    return target.stat("keys"), target.stat("group")


def _is_empty(path: str) -> bool:
    """Return whether a folder has only files of the system, and what an interrupted ``create`` leaves."""
    ignored = ("keys", "group", "segments")
    return os.path.isdir(path) and all(is_systems(name) or name in ignored for name in os.listdir(path))


@contextmanager
def _reworded() -> Iterator[None]:
    """Make the errors of the backup's key slots speak of sync."""
    try:
        yield
    except (ConfigurationError, BackupError) as error:
        message = error.message.replace("he backup in", "he sync group in", 1)
        if message == error.message:
            raise
        is_key = isinstance(error, ConfigurationError)
        hint = _KEY_HINT if is_key else error.hint
        raise ConfigurationError(message, hint=hint) from None

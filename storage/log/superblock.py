"""The superblock: a record of how much of the log is durable and committed, written alternately to two files.

It is written on close, after a short idle period, and at checkpoints. A log that ends or is unreadable at or below the
durable sequence number is corrupt; above it, the damage is a torn tail. Damage to the last batch before a crash always
looks like a torn tail, because nothing later records that it was durable. The newer readable file is used, so the
information is lost only if both are damaged.

A replicated log can continue without its damaged part, since other members have a copy. The superblock then records the
loss until the log is complete again, because a member that has lost entries must not vote.
"""

from __future__ import annotations

from typing import Any, Final

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.encoding.codec import crc32c
from memoradb.core.errors import CorruptionError

from ..disk.file_format import other_format
from ..disk.vfs import Vfs
from .groups import GroupState

FORMAT: Final = 1
NAMES: Final = ("superblock-0.json", "superblock-1.json")


class Superblock(Struct, frozen=True):
    """The contents of a superblock file. ``groups`` holds each group's state at its latest committed entry."""

    generation: int = 0
    """A counter that is 1 for the first superblock and increases with each write."""
    durable: int = 0
    """The sequence number up to which the log was durable."""
    groups: tuple[GroupState, ...] = ()
    losses: int = 0
    """Increases each time the log continues after losing durable data; see ``opening.replicated.mend``."""
    doubts: bool = False
    """Whether entries from the latest loss may still be missing."""
    format: int = FORMAT
    crc32c: int = 0


def _checksum(fields: dict[str, Any]) -> int:
    return crc32c(msgspec.json.encode({**fields, "crc32c": 0}))


def write_superblock(vfs: Vfs, directory: str, block: Superblock) -> None:
    """Durably write ``block`` over the older of the two superblock files."""
    fields: dict[str, Any] = msgspec.to_builtins(block)
    fields["crc32c"] = _checksum(fields)
    vfs.write_atomically(f"{directory}/{NAMES[block.generation % 2]}", msgspec.json.encode(fields))


def read_superblock(vfs: Vfs, directory: str) -> Superblock:
    """Return the newest readable superblock, or an empty one if none was ever written.

    Raises:
        CorruptionError: superblock files exist but none is readable.
        ForeignDirectory: a file has another format version.
    """
    good, bad = read_superblocks(vfs, directory)
    if bad and not good:
        raise bad[0]
    return max(good, key=lambda block: block.generation, default=Superblock())


def read_superblocks(vfs: Vfs, directory: str) -> tuple[list[Superblock], list[CorruptionError]]:
    """Return the readable superblocks and the errors for the damaged ones."""
    good: list[Superblock] = []
    bad: list[CorruptionError] = []
    for name in NAMES:
        path = f"{directory}/{name}"
        if not vfs.exists(path):
            continue
        try:
            good.append(_read(vfs.read(path), path))
        except CorruptionError as error:
            bad.append(error)
    return good, bad


def replace_damaged(vfs: Vfs, directory: str, known: Superblock) -> Superblock:
    """If one superblock file is damaged, rewrite it from ``known``. Return the newest superblock.

    This restores redundancy now, because the other file could be damaged before the next regular write.

    Raises:
        StorageError: the write failed.
    """
    if not read_superblocks(vfs, directory)[1]:
        return known
    again = replace(known, generation=known.generation + 1)
    write_superblock(vfs, directory, again)
    return again


def _read(raw: bytes, path: str) -> Superblock:
    try:
        fields = msgspec.json.decode(raw, type=dict[str, Any])
        if fields.get("crc32c") != _checksum(fields):
            raise CorruptionError(f"{path} fails its checksum.", file=path)
        if fields.get("format") == FORMAT:
            return msgspec.convert(fields, Superblock)
    except (msgspec.MsgspecError, UnicodeDecodeError) as error:
        raise CorruptionError(f"{path} is damaged: {error}.", file=path) from error
    raise other_format(path, fields.get("format"), FORMAT)

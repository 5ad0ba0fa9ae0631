"""A model of what a file contains after a power failure, used by the in-memory file system.

A file consists of its durable bytes and the changes since its last sync. A real disk may keep any subset of those
changes: each write may be complete, missing, or torn at a 512- or 4096-byte sector boundary. A file may also have grown
without receiving its data, leaving zeros, noise or another file's old contents. Writes to the same sector keep their
order because they share a cached page; all other writes are unordered.
"""

from __future__ import annotations

import random
from collections.abc import Iterator
from enum import StrEnum
from typing import Final

from msgspec import Struct, field

SECTORS: Final = (512, 4096)
"""Sizes in bytes of an atomically written sector, on older and on newer disks."""

NOISE_BYTES_MAX: Final = 16_384
"""Maximum bytes of a grown file that a crash fills with noise; the rest is zeros."""


class Filler(StrEnum):
    """The contents that a crash leaves in a range that was added to a file but never written."""

    ZEROS = "zeros"
    NOISE = "noise"
    STALE = "stale"
    """Another file's bytes, as on a file system that reuses blocks before clearing them."""


class Write(Struct, frozen=True):
    """A write of ``data`` at a file offset."""

    offset: int
    data: bytes


class Resize(Struct, frozen=True):
    """A size change that truncates a file or extends it with zeros."""

    size: int


class Image:
    """A file's contents. The range from ``len(data)`` to ``size`` is implicit zeros."""

    __slots__ = ("data", "size")

    def __init__(self, data: bytes | bytearray = b"", size: int = 0) -> None:
        self.data = bytearray(data)
        self.size = max(size, len(data))

    def bytes(self) -> bytes:
        return bytes(self.data) + bytes(self.size - len(self.data))

    def copy(self) -> Image:
        return Image(self.data, self.size)

    def write(self, offset: int, data: bytes) -> None:
        end = offset + len(data)
        if len(self.data) < offset:
            self.data.extend(bytes(offset - len(self.data)))
        self.data[offset:end] = data
        self.size = max(self.size, end)

    def apply(self, change: Write | Resize) -> None:
        if isinstance(change, Write):
            self.write(change.offset, change.data)
        else:
            del self.data[change.size :]
            self.size = change.size


class Content(Struct):
    """A file's durable contents, its visible contents, and the unsynced changes between them."""

    durable: Image = field(default_factory=Image)
    visible: Image = field(default_factory=Image)
    pending: list[Write | Resize] = field(default_factory=list)

    def change(self, change: Write | Resize) -> None:
        self.visible.apply(change)
        self.pending.append(change)

    def sync(self) -> None:
        for change in self.pending:
            self.durable.apply(change)
        self.pending.clear()

    def lose(self, loss: PowerLoss) -> None:
        """Simulate a failed sync: some pending changes become durable and the rest are never retried."""
        self.durable = loss.remains(self)
        self.pending.clear()

    def copy(self) -> Content:
        return Content(self.durable.copy(), self.visible.copy(), list(self.pending))


def solid(image: Image) -> Content:
    """Return a file whose contents are ``image`` and fully durable."""
    return Content(image, image.copy())


class PowerLoss:
    """A simulated power failure that chooses at random which pending changes survive or are torn."""

    def __init__(self, choice: random.Random, sector: int, filler: Filler, stale: bytes) -> None:
        self.choice = choice
        self.sector = sector
        self.filler = filler
        self.stale = stale

    def remains(self, content: Content) -> Image:
        """Return the file after the failure: its durable bytes plus a random part of the pending changes."""
        image = content.durable.copy()
        for change in content.pending:
            fate = self.choice.random()
            if fate < 1 / 3:
                if isinstance(change, Write) and self.choice.random() < 0.25:
                    self._grow(image, self.choice.randint(change.offset, change.offset + len(change.data)))
            elif isinstance(change, Resize):
                if change.size > image.size:
                    self._grow(image, change.size)
                else:
                    image.apply(change)
            else:
                for start, part in self._sectors(change):
                    if fate < 2 / 3 and self.choice.random() < 0.5:
                        continue
                    self._grow(image, start)
                    image.write(start, part)
        return image

    def _grow(self, image: Image, size: int) -> None:
        """Extend the file with filler, as if its new length had reached the disk but its data had not."""
        missing = size - image.size
        if missing <= 0:
            return
        if self.filler is not Filler.ZEROS:
            length = min(missing, NOISE_BYTES_MAX)
            if self.filler is Filler.STALE and self.stale:
                at = self.choice.randrange(len(self.stale))
                noise = (self.stale[at:] + self.stale)[:length]
            else:
                noise = self.choice.randbytes(length)
            image.write(image.size, noise)
        image.size = size

    def _sectors(self, write: Write) -> Iterator[tuple[int, bytes]]:
        """Split a write at sector boundaries into (offset, data) pairs."""
        at = 0
        while at < len(write.data):
            stop = min(len(write.data), at + self.sector - (write.offset + at) % self.sector)
            yield write.offset + at, write.data[at:stop]
            at = stop

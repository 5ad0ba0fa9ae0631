"""The protocol of a place that holds a backup. Encryption is a target that wraps another one."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple, Protocol

COPY: Final = ".copy"
"""Suffix of the second copy of a manifest or a key slot."""


class Stat(NamedTuple):
    """An object's size in bytes, and a value that changes when the object is written."""

    size: int
    version: object


class Target(Protocol):
    """Immutable objects named ``FOLDER/NAME``. Thread-safe; a method that fails raises a ``StorageError``."""

    @property
    def location(self) -> str:
        """The path or URL for messages, without credentials."""
        ...

    def read(self, name: str) -> bytes | None:
        """Return an object, or None if it does not exist."""
        ...

    def write(self, name: str, data: bytes | memoryview, durable: bool = False) -> None:
        """Store an object atomically. It must be durable at once, or else before a later ``create`` takes effect."""
        ...

    def create(self, name: str, data: bytes) -> bool:
        """Store an object atomically and durably, unless it exists. Return whether it was stored."""
        ...

    def list(self, folder: str) -> list[str]:
        """Return the full names of the complete objects in a folder, in any order."""
        ...

    def stat(self, folder: str) -> dict[str, Stat]:
        """Like ``list``, but describe each object, which may take longer."""
        ...

    def delete(self, names: Sequence[str]) -> None:
        """Remove those of the objects that exist."""
        ...

    def conceal(self, digest: str) -> str:
        """Return the form that a hexadecimal digest takes in names: itself, or a keyed hash if encrypted."""
        ...

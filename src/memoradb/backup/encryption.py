"""Authenticated encryption of a backup.

A random *master key* encrypts each object with AES-256-GCM, bound to its name, and keys the hashes in names. The user's
key, stretched by scrypt, encrypts only the master key, in the newest object under ``keys/``. A plain backup has such a
*key slot* too, so that a plain and an encrypted backup cannot start in one place. Each slot is stored twice.
"""

from __future__ import annotations

import hmac
import os
import re
from collections.abc import Sequence
from typing import Final

import msgspec

from memoradb.core.encoding.codec import ZSTD_MAGIC
from memoradb.core.encoding.keys import NONCE_BYTES, TAG_BYTES, seal, stretched, unseal
from memoradb.core.errors import BackupError, ConfigurationError

from .keys import VARIABLE
from .repository import DAMAGE_HINT, Damaged
from .target import COPY, Stat, Target

FORMAT: Final = 1


class KeySlot(msgspec.Struct):
    """The encrypted master key; empty if the backup is plain."""

    format: int
    salt: bytes
    sealed: bytes


class _SlotDamaged(BackupError):
    """A key slot cannot be decoded."""


class Encrypted:
    """A ``Target`` that encrypts what it stores in another."""

    def __init__(self, inner: Target, master: bytes, key: bytes, slot: int = 1) -> None:
        self.location = inner.location
        self._inner, self._master, self._key, self._slot = inner, master, key, slot
        self._slots = inner.stat("keys")
        self._for_contents, self._for_names = master[:32], master[32:]

    def read(self, name: str, written_as: str | None = None) -> bytes | None:
        """Like ``Target.read``. An object that was renamed opens only with the name that it was written as."""
        if (sealed := self._inner.read(name)) is None:
            return None
        if (data := unseal(self._for_contents, written_as or name, sealed)) is None:
            raise Damaged(f"{name} in {self.location} is damaged or was altered.", hint=DAMAGE_HINT)
        return data

    def write(self, name: str, data: bytes | memoryview, durable: bool = False) -> None:
        self._inner.write(name, seal(self._for_contents, name, data), durable)

    def create(self, name: str, data: bytes) -> bool:
        if not (slots := self._inner.stat("keys")) or slots != self._slots:
            self._mend_slot()
        return self._inner.create(name, seal(self._for_contents, name, data))

    def _mend_slot(self) -> None:
        """Write the key slot again if it was damaged or removed under a continuous backup, but not after a rekey."""
        inner = self._inner
        if not _slots(inner) and not inner.create(_name(self._slot), _encode(self._master, self._key)):
            raise BackupError(f"Another backup has started in {self.location}.")
        if _slots(inner)[-1:] == [self._slot]:
            try:
                master, raw = _open_slot(inner, self._slot, self._key)
            except BackupError, ConfigurationError:
                if not self._is_own():
                    raise
                master, raw = self._master, _encode(self._master, self._key)
            if master != self._master:
                raise BackupError(f"Another backup has started in {self.location}.")
            _write_slot(inner, self._slot, raw)
        self._slots = inner.stat("keys")

    def _is_own(self) -> bool:
        """Return whether this master key has sealed one of the manifests."""
        sealed = ((name, _read(self._inner, name)) for name in self._inner.list("manifests"))
        return any(unseal(self._for_contents, name, data) for name, data in sealed)

    def stat(self, folder: str) -> dict[str, Stat]:
        found = self._inner.stat(folder).items()
        return {name: Stat(max(0, size - NONCE_BYTES - TAG_BYTES), version) for name, (size, version) in found}

    def list(self, folder: str) -> list[str]:
        return self._inner.list(folder)

    def delete(self, names: Sequence[str]) -> None:
        self._inner.delete(names)

    def conceal(self, digest: str) -> str:
        return hmac.digest(self._for_names, digest.encode(), "sha256").hex()[: len(digest)]


def unlock(target: Target, key: bytes | None, create: bool) -> Target:
    """Return a target as its key shows it. With ``create``, a new or half damaged key slot is written.

    Raises:
        ConfigurationError: the key is wrong, missing, or given for a plain backup.
        BackupError: the key slot is unreadable, or the target holds something else.
    """
    if not (slots := _slots(target)):
        if create and not any(map(target.list, ("keys", "manifests", "objects"))):
            target.create(_name(1), _encode(os.urandom(64), key))  # of two first backups, one decides
        if not (slots := _slots(target)):
            if key is None and _is_plain(target):  # a plain backup can do without its slot
                return target
            hint = "A new backup needs an empty place." if create else None
            raise BackupError(f"There is no backup in {target.location}, or its `keys` folder is lost.", hint=hint)
    try:
        master, raw = _open_slot(target, slots[-1], key)
    except _SlotDamaged:
        if key is not None or not _is_plain(target):
            raise
        master, raw = None, _encode(b"", None)
    if create:
        _write_slot(target, slots[-1], raw)
    return Encrypted(target, master, key, slots[-1]) if master and key else target


def _is_plain(target: Target) -> bool:
    """Return whether a manifest shows that the backup is not encrypted."""
    return any(_read(target, name).startswith(ZSTD_MAGIC) for name in target.list("manifests"))


def change_key(target: Target, old: bytes | None, new: bytes) -> None:
    """Encrypt the master key with another key, and delete the old slots. Raises like ``unlock``."""
    if not (slots := _slots(target)) or not (master := _open_slot(target, slots[-1], old)[0]):
        raise BackupError(f"There is no encrypted backup in {target.location}.")
    number = slots[-1] + 1
    if not target.create(_name(number), _encode(master, new)) or _slots(target)[-1] != number:
        raise BackupError(f"Another process has just changed the key of {target.location}.")
    _write_slot(target, number, _open_slot(target, number, new)[1])  # read back, since it is about to be the only one
    target.delete([_name(slot) + suffix for slot in slots for suffix in ("", COPY)])


def _name(slot: int) -> str:
    return f"keys/{slot:08}"


def _slots(target: Target) -> list[int]:
    names = (name.removesuffix(COPY) for name in target.list("keys"))
    return sorted({int(found[1]) for name in names if (found := re.fullmatch(r"keys/(\d{8})", name))})


def _read(target: Target, name: str) -> bytes:
    try:
        return target.read(name) or b""
    except Damaged:
        return b""


def _write_slot(target: Target, number: int, raw: bytes) -> None:
    """Write those copies of a key slot that differ from ``raw``."""
    names = [name for name in (_name(number), _name(number) + COPY) if _read(target, name) != raw]
    for name in names:
        target.write(name, raw, durable=True)
    if names and max(_slots(target), default=0) > number:  # a concurrent rekey must still lock out the old key
        target.delete(names)


def _open_slot(target: Target, number: int, key: bytes | None) -> tuple[bytes | None, bytes]:
    """Return the master key and the contents of the first copy of a key slot that the key opens."""
    errors: list[BackupError | ConfigurationError] = []
    for raw in dict.fromkeys(_read(target, _name(number) + suffix) for suffix in ("", COPY)):
        try:
            return _master(target, number, raw, key), raw
        except (BackupError, ConfigurationError) as error:
            errors.append(error)
    raise next((error for error in errors if isinstance(error, ConfigurationError)), errors[0])


def _encode(master: bytes, key: bytes | None) -> bytes:
    salt = os.urandom(16)
    return msgspec.json.encode(KeySlot(FORMAT, salt, seal(stretched(key, salt), "", master) if key else b""))


def _master(target: Target, number: int, raw: bytes, key: bytes | None) -> bytes | None:
    backup = f"The backup in {target.location}"
    try:
        slot = msgspec.json.decode(raw, type=KeySlot)
    except msgspec.MsgspecError, UnicodeError:
        hint = "Nothing can be decrypted without it. Back up to a new target."
        raise _SlotDamaged(f"{_name(number)} in {target.location} is damaged.", hint=hint) from None
    if slot.format != FORMAT:
        raise BackupError(f"{backup} was made by a newer version.", hint="Upgrade MemoraDB.")
    if key is None:
        if slot.sealed:
            raise ConfigurationError(f"{backup} is encrypted.", hint=f"Give its key file or command, or {VARIABLE}.")
        return None
    if not slot.sealed:
        raise ConfigurationError(f"{backup} is not encrypted.", hint="Leave out the key, or begin in a new place.")
    if (master := unseal(stretched(key, slot.salt), "", slot.sealed)) is None:
        raise ConfigurationError(f"This is the wrong key for the backup in {target.location}.")
    return master

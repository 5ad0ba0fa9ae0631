"""Authenticated encryption of a backup.

A random *master key* encrypts each object with AES-256-GCM, bound to its name, and keys the hashes in names. The user's
key, stretched by scrypt, encrypts only the master key, in the newest object under ``keys/``. A plain backup has such a
*key slot* too, so that a plain and an encrypted backup cannot start in one place.
"""

from __future__ import annotations

import hashlib
import hmac
import os
import re
from collections.abc import Sequence
from typing import Final

import msgspec

from memoradb.core.errors import BackupError, ConfigurationError

from .keys import VARIABLE
from .repository import DAMAGE_HINT, Damaged
from .target import Target

FORMAT: Final = 1
NONCE_BYTES: Final = 12


class KeySlot(msgspec.Struct):
    """The encrypted master key; empty if the backup is plain."""

    format: int
    salt: bytes
    sealed: bytes


class Encrypted:
    """A ``Target`` that encrypts what it stores in another."""

    def __init__(self, inner: Target, master: bytes, key: bytes) -> None:
        self.location = inner.location
        self._inner, self._master, self._key = inner, master, key
        self._for_contents, self._for_names = master[:32], master[32:]

    def read(self, name: str) -> bytes | None:
        if (sealed := self._inner.read(name)) is None:
            return None
        if (data := _unseal(self._for_contents, name, sealed)) is None:
            raise Damaged(f"{name} in {self.location} is damaged or was altered.", hint=DAMAGE_HINT)
        return data

    def write(self, name: str, data: bytes | memoryview) -> None:
        self._inner.write(name, _seal(self._for_contents, name, data))

    def create(self, name: str, data: bytes) -> bool:
        if not _slots(self._inner):  # the target was emptied under a continuous backup, which starts over
            if not self._inner.create(_name(1), _encode(self._master, self._key)):
                raise BackupError(f"Another backup has started in {self.location}.")
        return self._inner.create(name, _seal(self._for_contents, name, data))

    def list(self, folder: str) -> list[str]:
        return self._inner.list(folder)

    def delete(self, names: Sequence[str]) -> None:
        self._inner.delete(names)

    def conceal(self, digest: str) -> str:
        return hmac.digest(self._for_names, digest.encode(), "sha256").hex()[: len(digest)]


def unlock(target: Target, key: bytes | None, create: bool) -> Target:
    """Return a target as its key shows it. With ``create``, an empty target gets its key slot.

    Raises:
        ConfigurationError: the key is wrong, missing, or given for a plain backup.
        BackupError: the key slot is unreadable, or the target holds something else.
    """
    if not (slots := _slots(target)):
        if create and not any(map(target.list, ("keys", "manifests", "objects"))):
            target.create(_name(1), _encode(os.urandom(64), key))  # of two first backups, one decides
        if not (slots := _slots(target)):
            if key is None and target.list("manifests"):  # a plain backup can do without its slot
                return target
            hint = "A new backup needs an empty place." if create else None
            raise BackupError(f"There is no backup in {target.location}, or its `keys` folder is lost.", hint=hint)
    master = _master(target, slots[-1], key)
    return Encrypted(target, master, key) if master and key else target


def change_key(target: Target, old: bytes | None, new: bytes) -> None:
    """Encrypt the master key with another key, and delete the old slots. Raises like ``unlock``."""
    if not (slots := _slots(target)) or not (master := _master(target, slots[-1], old)):
        raise BackupError(f"There is no encrypted backup in {target.location}.")
    number = slots[-1] + 1
    if not target.create(_name(number), _encode(master, new)) or _slots(target)[-1] != number:
        raise BackupError(f"Another process has just changed the key of {target.location}.")
    _master(target, number, new)  # read it back, since it is about to be the only one
    target.delete([_name(slot) for slot in slots])


def _name(slot: int) -> str:
    return f"keys/{slot:08}"


def _slots(target: Target) -> list[int]:
    return sorted(int(found[1]) for name in target.list("keys") if (found := re.fullmatch(r"keys/(\d{8})", name)))


def _encode(master: bytes, key: bytes | None) -> bytes:
    salt = os.urandom(16)
    return msgspec.json.encode(KeySlot(FORMAT, salt, _seal(_stretched(key, salt), "", master) if key else b""))


def _master(target: Target, number: int, key: bytes | None) -> bytes | None:
    backup = f"The backup in {target.location}"
    try:
        slot = msgspec.json.decode(target.read(_name(number)) or b"", type=KeySlot)
    except (msgspec.MsgspecError, UnicodeError):
        raise BackupError(f"{_name(number)} in {target.location} is damaged.") from None
    if slot.format != FORMAT:
        raise BackupError(f"{backup} was made by a newer version.", hint="Upgrade MemoraDB.")
    if key is None:
        if slot.sealed:
            raise ConfigurationError(f"{backup} is encrypted.", hint=f"Give its key file or command, or {VARIABLE}.")
        return None
    if not slot.sealed:
        raise ConfigurationError(f"{backup} is not encrypted.", hint="Leave out the key, or back up to a new target.")
    if (master := _unseal(_stretched(key, slot.salt), "", slot.sealed)) is None:
        raise ConfigurationError(f"This is the wrong key for the backup in {target.location}.")
    return master


def _stretched(key: bytes, salt: bytes) -> bytes:
    return hashlib.scrypt(key, salt=salt, n=1 << 15, r=8, p=1, maxmem=64 << 20, dklen=32)


def _seal(key: bytes, name: str, data: bytes | memoryview) -> bytes:
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM

    nonce = os.urandom(NONCE_BYTES)
    return nonce + AESGCM(key).encrypt(nonce, data, name.encode())


def _unseal(key: bytes, name: str, sealed: bytes) -> bytes | None:
    from cryptography.exceptions import InvalidTag
    from cryptography.hazmat.primitives.ciphers.aead import AESGCM

    try:
        return AESGCM(key).decrypt(sealed[:NONCE_BYTES], memoryview(sealed)[NONCE_BYTES:], name.encode())
    except (InvalidTag, ValueError):
        return None

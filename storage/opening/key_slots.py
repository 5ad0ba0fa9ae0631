"""The data key of an encrypted store, wrapped with the user's key in ``keys/``.

Each change writes a slot with the next number, twice, and then removes the older ones. Where the user's key comes from
is never stored in the data directory, which could otherwise make us run a command. It is remembered in the user's home
under the slot's salt, so that hooks and assistants find it without options.
"""

from __future__ import annotations

import hmac
import re
from contextlib import suppress
from typing import Final

import msgspec

from memoradb.core.encoding.codec import crc32c
from memoradb.core.encoding.keys import KeySource, random_bytes, seal, stretched, unseal
from memoradb.core.errors import ConfigurationError, CorruptionError

from ..disk.cipher import Cipher
from ..disk.vfs import Vfs

VARIABLE: Final = "MEMORADB_KEY"
_NAME: Final = re.compile(r"(\d{8})\.(json|copy)")


class KeySlot(msgspec.Struct, frozen=True):
    """Data keys, encrypted with the user's key."""

    salt: bytes
    id: bytes
    """The id of the first data key, which seals all new data."""
    sealed: bytes
    unfinished: str = ""
    """The command that has not yet rewritten every file. Until then, an older data key may follow the first."""
    crc32c: int = 0

    @staticmethod
    def wrapping(ciphers: list[Cipher], key: bytes, salt: bytes, unfinished: str = "") -> KeySlot:
        """Wrap data keys."""
        sealed = seal(_wrapping_key(key, salt), "", b"".join(cipher.key for cipher in ciphers))
        slot = KeySlot(salt, ciphers[0].id, sealed, unfinished)
        return msgspec.structs.replace(slot, crc32c=slot.checksum)

    @property
    def checksum(self) -> int:
        """Tells damage from a wrong key."""
        return crc32c(self.salt + self.id + self.sealed + self.unfinished.encode())

    def unwrap(self, key: bytes, path: str) -> list[Cipher]:
        """Return the data keys, or raise ``ConfigurationError``."""
        if (keys := unseal(_wrapping_key(key, self.salt), "", self.sealed)) is None:
            raise ConfigurationError(f"This is the wrong key for {path}.")
        return [Cipher.of(keys[at : at + 32]) for at in range(0, len(keys), 32)]

    def find_key(self, given: KeySource, path: str) -> bytes:
        """Read the given key, else the environment's, else the remembered one, or raise ``ConfigurationError``."""
        if (key := (given or KeySource.in_environment(VARIABLE) or KeySource.remembered(self.salt)).read()) is None:
            raise ConfigurationError(
                f"{path} is encrypted, and no key was given.",
                hint=f"Set {VARIABLE}_FILE, or run once `memoradb encrypt --data {path} --key-file FILE`.",
            )
        return key


def _wrapping_key(key: bytes, salt: bytes) -> bytes:
    # 64 hexadecimal digits are a generated key, which cannot be guessed. Stretching would add 0.1 s to each opening.
    return hmac.digest(key, salt, "sha256") if re.fullmatch(rb"[0-9a-fA-F]{64}", key) else stretched(key, salt)


def slot_files(vfs: Vfs, path: str) -> list[str]:
    """Return the files of the newest slot, relative to the data directory."""
    names = [name for name in vfs.list(f"{path}/keys") if _NAME.fullmatch(name)]
    return [f"keys/{name}" for name in names if name[:8] == names[-1][:8]]


def read_slot(vfs: Vfs, path: str) -> KeySlot | None:
    """Return the newest slot, or None if the store is plain. Raise ``CorruptionError`` if both copies are damaged."""
    for name in (names := slot_files(vfs, path)):
        with suppress(msgspec.MsgspecError, UnicodeError):
            slot = msgspec.json.decode(vfs.read(f"{path}/{name}"), type=KeySlot)
            if slot.crc32c == slot.checksum:
                return slot
    if names:
        raise CorruptionError(f"{path}/keys is damaged. Copy it from a restored backup.", file=f"{path}/{names[0]}")
    return None


def write_slot(vfs: Vfs, path: str, slot: KeySlot) -> None:
    """Durably replace the slot of a locked directory."""
    vfs.make_directory(folder := f"{path}/keys")
    number = max((int(found[1]) for found in map(_NAME.fullmatch, vfs.list(folder)) if found), default=0) + 1
    for name in (names := (f"{number:08}.json", f"{number:08}.copy")):
        vfs.write_atomically(f"{folder}/{name}", msgspec.json.encode(slot))
    for name in vfs.list(folder):
        if _NAME.match(name) and name not in names:
            vfs.remove(f"{folder}/{name}")
    vfs.sync_directory(folder)


def unlock(vfs: Vfs, path: str, key: str | bytes | None, is_new: bool) -> Cipher | None:
    """See ``directory.unlock``."""
    given = KeySource.of(key)
    if (slot := read_slot(vfs, path)) is not None:
        if slot.unfinished:
            raise ConfigurationError(f"`memoradb {slot.unfinished}` has not finished on {path}.", hint="Run it again.")
        return slot.unwrap(slot.find_key(given, path), path)[0]
    if (found := (given or KeySource.in_environment(VARIABLE)).read()) is None:
        return None
    if not is_new:
        hint = f"Run `memoradb encrypt --data {path}`, or leave out the key."
        raise ConfigurationError(f"A key was given, but {path} is not encrypted.", hint=hint)
    cipher = Cipher.of(random_bytes(32))
    write_slot(vfs, path, KeySlot.wrapping([cipher], found, random_bytes(16)))
    return cipher

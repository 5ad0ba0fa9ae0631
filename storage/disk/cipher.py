"""Encryption of log payloads, checkpoint files and recorded questions with a store's data key, by AES-256-GCM.

    payload   "E" | key id 8 | nonce 12 | encrypted (0 or 1 for compressed | contents) | tag 16
    file      "MEMORENC" | key id 8 | salt 16 | pieces, each with a tag | crc32c 4

Sealed data names its key, so a reader needs no argument: it finds the key among those that this process has unlocked.
Voters and backups copy and verify sealed data without a key.
"""

from __future__ import annotations

import hashlib
import hmac
from binascii import a2b_base64, b2a_base64
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from typing import Any, Final
from weakref import WeakValueDictionary, finalize

import numpy as np
from numpy.typing import NDArray

from memoradb.core.encoding.codec import compress, crc32c, decompress
from memoradb.core.encoding.keys import NONCE_BYTES, TAG_BYTES, random_bytes
from memoradb.core.errors import ConfigurationError, CorruptionError

PAYLOAD_MARK: Final = b"E"
FILE_MAGIC: Final = b"MEMORENC"
ID_BYTES: Final = 8
PIECE_BYTES: Final = 1 << 15
"""Plain bytes in each piece of a file. Opening a store decrypts the first piece of every file."""
COMPRESSED_BYTES_MIN: Final = 4_096
"""Payload size from which compression is worth its time."""

_PAYLOAD_HEAD: Final = 1 + ID_BYTES
_FILE_HEAD: Final = len(FILE_MAGIC) + ID_BYTES + 16
_SEALED_LINE: Final = b',"sealed":"'

_unlocked: Final[WeakValueDictionary[bytes, Cipher]] = WeakValueDictionary()
"""The keys that something in this process still uses, by id."""


class Cipher:
    """A data key. Get one with ``Cipher.of``; sealed data can be read for as long as it is referenced."""

    def __init__(self, key: bytes) -> None:
        from cryptography.exceptions import InvalidTag
        from cryptography.hazmat.primitives.ciphers.aead import AESGCM

        self.key, self._aes, self.invalid = key, AESGCM, InvalidTag
        self.id = self._derived(b"id")[:ID_BYTES]
        self._payloads = AESGCM(self._derived(b"payloads"))
        self._decrypted: dict[int, int] = {}
        """The size of each array that holds decrypted data, by its address."""

    @staticmethod
    def of(key: bytes) -> Cipher:
        """Return this process's one cipher for a key."""
        made = Cipher(key)
        return _unlocked.setdefault(made.id, made)

    @staticmethod
    def find(id: bytes) -> Cipher | None:
        """Return the unlocked cipher with this id, if any."""
        return _unlocked.get(id)

    def _derived(self, purpose: bytes) -> bytes:
        return hmac.digest(self.key, purpose, "sha256")

    def for_file(self, salt: bytes) -> Any:
        """Return the ``AESGCM`` of one file, whose nonces are the numbers of its pieces."""
        return self._aes(self._derived(b"file" + salt))

    def seal(self, payload: bytes) -> bytes:
        """Encrypt a payload. A large one is compressed first, which the log cannot do afterwards."""
        plain = b"\1" + compress(payload, 1) if len(payload) >= COMPRESSED_BYTES_MIN else b"\0" + payload
        nonce = random_bytes(NONCE_BYTES)
        return b"".join((PAYLOAD_MARK, self.id, nonce, self._payloads.encrypt(nonce, plain, None)))

    def unseal(self, sealed: bytes) -> bytes:
        """Decrypt a payload, or raise ``CorruptionError``."""
        at = _PAYLOAD_HEAD + NONCE_BYTES
        try:
            plain = self._payloads.decrypt(sealed[_PAYLOAD_HEAD:at], sealed[at:], None)
        except self.invalid, ValueError:
            raise CorruptionError("An encrypted record is damaged or was altered.") from None
        return decompress(plain[1:]) if plain[0] else plain[1:]

    def seal_lines(self, lines: bytes) -> bytes:
        """Encrypt JSON lines, each after a line break. Their first field, the time, stays readable for restores."""
        return b"".join(
            b'\n%b%b%b"}' % (line[:32].partition(b",")[0], _SEALED_LINE, b2a_base64(self.seal(line), newline=False))
            for line in lines.split(b"\n")
            if line.startswith(b'{"time_us":')
        )

    def count(self, array: NDArray[Any]) -> None:
        """Count an array in ``decrypted_bytes`` until its memory is freed."""
        if (address := array.ctypes.data) not in self._decrypted:
            finalize(array.base if isinstance(array.base, np.ndarray) else array, self._decrypted.pop, address, None)
        self._decrypted[address] = array.nbytes

    def decrypted_bytes(self) -> int:
        """Return the size of the arrays that a plain store would have mapped from its files."""
        return sum(self._decrypted.copy().values())


def _cipher(id: bytes) -> Cipher:
    if (found := _unlocked.get(id)) is None:
        hint = "If its `keys` folder is lost, copy it from a restored backup."
        raise ConfigurationError("The database has encrypted data, and the key for it is not there.", hint=hint)
    return found


def unsealed(payload: bytes) -> bytes:
    """Decrypt a payload if it is sealed.

    Raises:
        ConfigurationError: its key is not unlocked.
        CorruptionError: it was altered.
    """
    return _cipher(payload[1:_PAYLOAD_HEAD]).unseal(payload) if payload[:1] == PAYLOAD_MARK else payload


def unsealed_lines(lines: bytes) -> bytes:
    """Reverse ``Cipher.seal_lines``. Plain lines stay, and damaged ones are dropped."""
    found: list[bytes] = []
    for line in filter(None, lines.split(b"\n")):
        at = line.find(_SEALED_LINE, 0, 48)
        with suppress(ValueError, CorruptionError, ConfigurationError):
            found.append(b"\n" + (line if at < 0 else unsealed(a2b_base64(line[at + len(_SEALED_LINE) : -2]))))
    return b"".join(found)


def _nonce(number: int, is_last: bool) -> bytes:
    return (2 * number + is_last).to_bytes(NONCE_BYTES, "little")


class SealedFile:
    """The encrypted form of a file, with its size and hash.

    The salt is a keyed hash of the contents. Equal contents thus give equal files, which checkpoints and backups share.
    """

    def __init__(
        self, cipher: Cipher, parts: Callable[[], Iterable[bytes | memoryview]], rest: Callable[[], None] = lambda: None
    ) -> None:
        self._cipher, self._parts = cipher, parts
        salt = hmac.new(cipher.key, b"salt", "sha256")
        for part in parts():
            salt.update(part)
            rest()
        self._salt = salt.digest()[:16]
        hashed, self.size = hashlib.blake2b(digest_size=16), 0
        for block in self.blocks():
            hashed.update(block)
            self.size += len(block)
            rest()
        self.hash = hashed.hexdigest()

    def blocks(self) -> Iterator[bytes]:
        """Yield the file's bytes."""
        aes, waiting, number = self._cipher.for_file(self._salt), bytearray(), 0
        yield (head := FILE_MAGIC + self._cipher.id + self._salt)
        checksum = crc32c(head)
        for part in self._parts():
            waiting += part
            while len(waiting) >= PIECE_BYTES:
                yield (piece := aes.encrypt(_nonce(number, False), bytes(waiting[:PIECE_BYTES]), None))
                del waiting[:PIECE_BYTES]
                checksum, number = crc32c(piece, checksum), number + 1
        piece = aes.encrypt(_nonce(number, True), bytes(waiting), None)
        yield piece + crc32c(piece, checksum).to_bytes(4, "little")


def check_sealed(data: memoryview, path: str) -> None:
    """Verify an encrypted file without its key, or raise ``CorruptionError``."""
    if crc32c(data[:-4]).to_bytes(4, "little") != data[-4:]:
        raise CorruptionError(f"{path} fails its checksum.", file=path)


class SealedBytes:
    """A sliceable view of an encrypted file. Slicing decrypts the pieces that it needs."""

    def __init__(self, data: memoryview, path: str) -> None:
        """Find the file's key. Raises like ``unsealed``."""
        head = bytes(data[len(FILE_MAGIC) : _FILE_HEAD])
        if Cipher.find(head[:ID_BYTES]) is None:
            check_sealed(data, path)  # a damaged id is no missing key
        self.cipher = _cipher(head[:ID_BYTES])
        self._aes, self._path, self._pieces = self.cipher.for_file(head[ID_BYTES:]), path, data[_FILE_HEAD:-4]
        self._last = len(self._pieces) // (PIECE_BYTES + TAG_BYTES)
        self._file = data

    def verify(self) -> None:
        """Verify the whole file without decrypting it, or raise ``CorruptionError``."""
        check_sealed(self._file, self._path)

    def __len__(self) -> int:
        return max(0, len(self._pieces) - (self._last + 1) * TAG_BYTES)

    def __getitem__(self, part: slice) -> memoryview:
        start, stop, _ = part.indices(len(self))
        found, size = np.empty(max(0, stop - start), np.uint8).data, PIECE_BYTES + TAG_BYTES
        for number in range(start // PIECE_BYTES, -(-stop // PIECE_BYTES)):
            sealed, begin = self._pieces[number * size : (number + 1) * size], number * PIECE_BYTES
            try:
                piece = memoryview(self._aes.decrypt(_nonce(number, number == self._last), sealed, None))
            except self.cipher.invalid:
                message, at = f"{self._path} is damaged or was altered.", _FILE_HEAD + number * size
                raise CorruptionError(message, file=self._path, offset_bytes=at) from None
            first, end = max(start, begin), min(stop, begin + PIECE_BYTES)
            found[first - start : end - start] = piece[first - begin : end - begin]
        return found.toreadonly()

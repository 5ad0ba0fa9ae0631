"""An encrypted export: a header with a salt, then pieces that are sealed like the objects of a backup.

Each piece is bound to its number and to whether it is the last, so none can be dropped, repeated or moved.
"""

from __future__ import annotations

import io
import os
from collections.abc import Generator
from contextlib import contextmanager
from itertools import count
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import IO, TYPE_CHECKING, Final

from memoradb.core.encoding.keys import NONCE_BYTES, TAG_BYTES, seal, stretched, unseal
from memoradb.core.errors import ConfigurationError

if TYPE_CHECKING:
    from _typeshed import ReadableBuffer

MAGIC: Final = b"MemoraDB encrypted export "
HEADER: Final = MAGIC + b"1\n"
SALT_BYTES: Final = 16
PIECE_BYTES: Final = 1 << 16
"""The plain size of each piece but the last, which is shorter."""


class _Sealer(io.RawIOBase):
    def __init__(self, file: IO[bytes], key: bytes) -> None:
        file.write(HEADER + (salt := os.urandom(SALT_BYTES)))
        self._file, self._key, self._numbers, self._waiting = file, stretched(key, salt), count(), bytearray()

    def writable(self) -> bool:
        return True

    def write(self, data: ReadableBuffer) -> int:
        self._waiting += memoryview(data)
        while len(self._waiting) >= PIECE_BYTES:
            self.seal_piece()
        return memoryview(data).nbytes

    def seal_piece(self) -> None:
        piece = bytes(self._waiting[:PIECE_BYTES])
        del self._waiting[:PIECE_BYTES]
        self._file.write(seal(self._key, f"{next(self._numbers)} {len(piece) < PIECE_BYTES}", piece))


@contextmanager
def sealing(file: IO[bytes], key: bytes) -> Generator[IO[bytes]]:
    """Encrypt what is written. After an error the last piece is missing, so the file will not open."""
    sealer = _Sealer(file, key)
    yield (buffered := io.BufferedWriter(sealer))
    buffered.flush()
    sealer.seal_piece()


def is_sealed(path: Path) -> bool:
    """Return whether a path is an encrypted export."""
    if not path.is_file():
        return False
    with path.open("rb") as file:
        return file.read(len(MAGIC)) == MAGIC


@contextmanager
def unsealed(path: Path, key: bytes) -> Generator[Path]:
    """Decrypt and verify a whole export into a private temporary folder, and yield its path there.

    Raises:
        ConfigurationError: the key is wrong, or the file is damaged or of a newer release.
    """
    size = NONCE_BYTES + PIECE_BYTES + TAG_BYTES
    with TemporaryDirectory(prefix="memoradb-") as folder, path.open("rb") as file:
        if file.read(len(HEADER)) != HEADER:
            raise ConfigurationError(f"{path} was written by a newer MemoraDB.", hint="Upgrade it.")
        key, plain = stretched(key, file.read(SALT_BYTES)), Path(folder, f"{path.stem}.jsonl")
        with plain.open("wb") as out:
            for number in count():
                is_last = len(sealed := file.read(size)) < size
                if (piece := unseal(key, f"{number} {is_last}", sealed)) is None:
                    problem = "is damaged or incomplete" if number else "has another key, or is damaged"
                    raise ConfigurationError(f"{path} {problem}.", hint="Nothing of it was imported.")
                out.write(piece)
                if is_last:
                    break
        yield plain

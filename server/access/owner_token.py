"""The owner's token: the secret in the link to the window, and the credential of a server that was given none.

It lies in the data directory, so it survives a restart, and whoever can read it could read the data anyway.
"""

from __future__ import annotations

import hmac
import os
from contextlib import suppress
from typing import Final

from memoradb.core.atomic_write import AtomicWrite
from memoradb.core.errors import ConfigurationError
from memoradb.memql.administration.secrets import new_token
from memoradb.storage.disk.vfs import sync_descriptor, translate

from .token_file import read_owner_token
from .tokens import token_lock

FILE: Final = ".owner-token"


def token_path(directory: str) -> str:
    """Return the absolute path of a directory's token."""
    return os.path.abspath(os.path.join(directory, FILE))


def ensure_token(directory: str, shared_secret: bytes | None = None) -> str:
    """Return the token, creating it if necessary. Servers that have a ``shared_secret`` all derive the same one.

    Raises:
        ConfigurationError: the file is unreadable, empty or not private.
        StorageError: it cannot be written.
    """
    path = token_path(directory)
    derived = shared_secret and hmac.digest(shared_secret, b"owner's token", "sha256").hex()

    def is_there() -> bool:
        return os.path.lexists(path) and derived in (None, read_owner_token(path))

    if not is_there():
        with token_lock(directory):  # `window` and `serve` may start together
            if not is_there():
                try:
                    with AtomicWrite(path, sync=sync_descriptor) as file:
                        file.write(f"{derived or new_token()}\n".encode())
                except OSError as error:
                    raise translate(error, path) from error
    return read_owner_token(path)


def is_owner_token(directory: str, secret: str) -> bool:
    """Return whether a secret is the directory's token."""
    with suppress(ConfigurationError):
        return hmac.compare_digest(read_owner_token(token_path(directory)).encode(), secret.encode(errors="replace"))
    return False

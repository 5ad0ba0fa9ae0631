"""The secret in the link to a store's window. It is kept in the directory, so that open windows survive a restart."""

from __future__ import annotations

import os
import secrets
from pathlib import Path
from typing import Final

from memoradb.storage.disk.vfs import translate

FILE: Final = ".window-key"


def read_key(directory: str) -> str:
    """Return the key, or an empty string if there is none."""
    try:
        return Path(directory, FILE).read_text("ascii", "ignore").lstrip().partition("\n")[0]
    except OSError:
        return ""


def ensure_key(directory: str) -> str:
    """Return the key, creating it if necessary. Raise ``StorageError`` if it cannot be written."""
    if not read_key(directory):
        path = os.path.join(directory, FILE)
        try:
            # Processes that race each append a line, and all use the first.
            with open(path, "a", opener=lambda name, flags: os.open(name, flags, 0o600)) as file:
                file.write(f"{secrets.token_urlsafe(24)}\n")
        except OSError as error:
            raise translate(error, path) from error
    return read_key(directory)

"""Read the key of an encrypted backup or export."""

from __future__ import annotations

import os
from typing import Final

from memoradb.core.encoding.keys import KeySource

VARIABLE: Final = "MEMORADB_BACKUP_KEY"


def read_key(
    key: str | bytes | None = None, file: str | os.PathLike[str] | None = None, command: str | None = None
) -> bytes | None:
    """Return the key from the given source, else from the environment, else None. Raises like ``KeySource.read``."""
    given = KeySource.of(key, None if file is None else os.fspath(file), command)
    return (given or KeySource.in_environment(VARIABLE)).read(may_read_input=True)

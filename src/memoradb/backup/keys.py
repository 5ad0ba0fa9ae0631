"""Read the key of an encrypted backup from a file, the environment or a command."""

from __future__ import annotations

import os
import subprocess
from typing import Final

from memoradb.core.errors import ConfigurationError

VARIABLE: Final = "MEMORADB_BACKUP_KEY"

COMMAND_SECONDS: Final = 60.0
"""Time limit of a key's command, which may ask for a password."""

KEY_BYTES_MAX: Final = 64 << 10


def read_key(
    key: str | bytes | None = None, file: str | os.PathLike[str] | None = None, command: str | None = None
) -> bytes | None:
    """Return the key from the given source, else from the environment, else None. Final line breaks do not count.

    Raises:
        ConfigurationError: there are several sources, or the source fails or is empty.
    """
    if key is file is command is None:
        key, file, command = (os.environ.get(VARIABLE + suffix) for suffix in ("", "_FILE", "_COMMAND"))
    if (key, file, command).count(None) < 2:
        raise ConfigurationError("Give only one of a backup's key, key file and key command.")
    if file is not None:
        key = _from_file(file)
    elif command is not None:
        key = _from_command(command)
    if key is None:
        return None
    found = (key.encode(errors="surrogateescape") if isinstance(key, str) else key).rstrip(b"\r\n")
    if not 0 < len(found) <= KEY_BYTES_MAX:  # an empty variable must not turn encryption off
        raise ConfigurationError(f"The key is {'too long' if found else 'empty'}.")
    return found


def _from_file(path: str | os.PathLike[str]) -> bytes:
    try:
        with open(path, "rb") as file:
            return file.read(2 * KEY_BYTES_MAX)
    except OSError as error:  # the path is not shown, since it may be the key by mistake
        raise ConfigurationError(f"The key file cannot be read: {error.strerror}.") from None


def _from_command(command: str) -> bytes:
    try:
        return subprocess.run(command, shell=True, capture_output=True, check=True, timeout=COMMAND_SECONDS).stdout
    except subprocess.CalledProcessError as error:
        problem = f"exited with status {error.returncode}"
    except subprocess.TimeoutExpired:
        problem = f"took more than {COMMAND_SECONDS:g} seconds"
    raise ConfigurationError(f"The key command {problem}.", hint="Its output may be secret; run it yourself to see it.")

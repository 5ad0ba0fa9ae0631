"""Read a token from a file or the environment. A server and its clients may share one, so they must read it alike."""

from __future__ import annotations

import os
import stat
import sys
from contextlib import suppress
from pathlib import Path
from typing import Final

from memoradb.core.errors import ConfigurationError
from memoradb.core.text.text_files import Undecodable, decode

VARIABLE: Final = "MEMORADB_TOKEN"


def token_in_environment() -> str | None:
    """Return MEMORADB_TOKEN for a client.

    An empty one, as from an unset variable, becomes a blank for the server to refuse. Taken for none, it would lead to
    the owner's token.
    """
    return None if (token := os.environ.get(VARIABLE)) is None else token or " "


def read_token_file(path: str) -> str:
    """Return the token without surrounding white space. Raise ``ConfigurationError`` if there is none."""
    try:
        token = decode(Path(path).read_bytes(), f"The token file {path}", is_secret=True).strip()
    except Undecodable as error:
        raise ConfigurationError(error.message, hint=error.hint) from None
    except (OSError, ValueError) as error:
        raise ConfigurationError(f"The token file {path} cannot be read: {error}.") from error
    if not token:
        raise ConfigurationError(f"The token file {path} is empty.")
    return token


def read_owner_token(path: str) -> str:
    """Like ``read_token_file``, for the file that a server has made. It must still be private."""
    try:
        with suppress(OSError):  # reading names the cause
            if sys.platform != "win32" and os.stat(path).st_mode & 0o077:
                raise ConfigurationError(f"The token file {path} is open to other users.")
        return read_token_file(path)
    except ConfigurationError as error:
        error.hint = "Delete the file if it is there. The server makes a new token when it next starts."
        raise


def exposure(path: str) -> str | None:
    """Return a warning if every user of the machine can read a token file that the user has named.

    Such a file is not refused, because containers get their secrets with that mode.
    """
    file = Path(path).resolve()
    with suppress(OSError):
        is_reachable = sys.platform != "win32" and all(folder.stat().st_mode & stat.S_IXOTH for folder in file.parents)
        if is_reachable and file.stat().st_mode & stat.S_IROTH:
            return f"Every user of this machine can read the token file {path}. Give it mode 600 with `chmod`."
    return None

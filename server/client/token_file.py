"""Read a token file. A server and its clients may share one, so they must read it alike."""

from __future__ import annotations

from pathlib import Path

from memoradb.core.errors import ConfigurationError
from memoradb.core.text_files import Undecodable, decode


def read_token_file(path: str) -> str:
    """Return the token without surrounding white space, or raise ``ConfigurationError``."""
    try:
        return decode(Path(path).read_bytes(), f"The token file {path}", is_secret=True).strip()
    except Undecodable as error:
        raise ConfigurationError(error.message, hint=error.hint) from None
    except (OSError, ValueError) as error:
        raise ConfigurationError(f"The token file {path} cannot be read: {error}.") from error

"""Find an assistant's past sessions where a transcript alone does not tell its id, folder or owner."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any, NamedTuple

from memoradb.core.text.text_files import decode_leniently


class PastSession(NamedTuple):
    """A session, under the id by which the hook knows it."""

    id: str
    path: Path
    folder: str = ""
    branch: str = ""
    slug: str = ""
    """If only that is known, the folder's path with a dash for all but ASCII letters and digits."""
    records: list[Any] | None = None
    """What a personal assistant's plugin would have sent: the owner's turns. Otherwise, ``path`` is a transcript."""


class Past(NamedTuple):
    """Where an assistant keeps its sessions."""

    pattern: str
    """Matches the folders or databases, from its home. Each is one source."""
    read: Callable[[Path], Iterator[PastSession]]
    has_times: bool = True
    """Whether the transcripts tell when each turn began."""


def text_in(path: Path) -> str:
    """Return a file's text. A file that is missing or unreadable is empty."""
    try:
        return decode_leniently(path.read_bytes())
    except OSError, ValueError:
        return ""


@contextmanager
def querying(path: Path) -> Iterator[Callable[..., list[dict[str, Any]]]]:
    """Open an SQLite database read-only, and yield a function that runs a query. Its errors become ``OSError``."""
    import sqlite3  # only an import needs it

    try:
        with closing(sqlite3.connect(f"{path.resolve().as_uri()}?mode=ro", uri=True)) as connection:
            connection.row_factory = sqlite3.Row
            yield lambda query, *values: list(map(dict, connection.execute(query, values)))
    except sqlite3.Error as error:
        raise OSError(str(error)) from None

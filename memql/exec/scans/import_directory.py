"""Open what LOAD CSV names: files in the import directory, and addresses on the allowed hosts."""

from __future__ import annotations

import os
import re
from functools import partial
from io import BufferedReader
from pathlib import Path
from typing import TYPE_CHECKING
from urllib.parse import unquote

from memoradb.core.caller import Action, authorize
from memoradb.core.errors import ArgumentError, MemQLError
from memoradb.core.host.local_paths import path_of

if TYPE_CHECKING:
    from ..runtime.context import Context


def unreadable(message: str, hint: str | None = None) -> ArgumentError:
    """Build the error for a file that cannot be loaded."""
    return ArgumentError(message, hint=hint, code="Neo.ClientError.Statement.ExternalResourceFailed")


def open_source(context: Context, url: str) -> BufferedReader:
    """Open a file or an ``https:`` address with the rights of the statement's caller. The stream cannot seek."""
    engine, options = context.engine, context.options
    assert engine is not None and options is not None
    authorize(options.caller, Action.READ_FILES)
    if re.match("https?:", url, re.IGNORECASE):
        from .download import download

        hosts = engine.import_hosts if options.import_directory is None else options.caller.import_hosts
        return engine.open_once(url, partial(download, url, hosts))
    if not (directory := engine.import_directory if options.import_directory is None else options.import_directory):
        raise MemQLError(
            "LOAD CSV is turned off, and so is all reading of files.",
            hint="Allow a directory: start the server with --import-directory, or pass import_directory to open().",
            code="Neo.ClientError.Security.Forbidden",
        )
    return engine.open_once(url, partial(open_inside, directory, url, engine.data_directory))


def open_inside(directory: str, url: str, data_directory: str | None) -> BufferedReader:
    """Open a ``file:`` URL or a path in ``directory``. The database's own files hold secrets, and are refused."""
    try:
        root = Path(os.path.realpath(directory))
        path = Path(os.path.realpath(root / _path_of(url, directory)))
        if not path.is_relative_to(root):
            raise unreadable(f"{url!r} is outside the import directory.", f"Copy the file to {directory}.")
        if data_directory is not None:
            data = os.stat(data_directory)
            if any(os.path.samestat(p.stat(), data) for p in path.parents if p.is_relative_to(root) and p.exists()):
                raise unreadable(f"{url!r} is in the database's own directory.", "Keep files to load elsewhere.")
        if not path.is_file():  # opening a pipe or device could block
            raise unreadable(
                f"There is no file {url!r} in the import directory, {directory}.",
                "Copy it there, or choose another directory with import_directory or --import-directory.",
            )
        return path.open("rb")
    except OSError as error:
        raise unreadable(f"{url!r} cannot be read: {error.strerror}.") from None
    except ValueError:
        raise unreadable(f"{url!r} is not a valid file name.") from None


def _path_of(url: str, directory: str) -> str:
    """Convert a URL to a path. As in Neo4j, the root of a ``file:`` URL is the import directory."""
    if local := re.match(r"file:(?://(?:localhost)?(?=/)|(?!//))", url, re.IGNORECASE):
        path = path_of(url)
        return path if Path(path).is_relative_to(directory) else unquote(url[local.end() :]).lstrip("/")
    if re.match(r"[A-Za-z][\w+.-]+:|[/\\]{2}", url):
        raise unreadable(
            f"LOAD CSV reads only local files and https:, not {url!r}.",
            "Save the file in the import directory, and write 'file:///name.csv'.",
        )
    return url

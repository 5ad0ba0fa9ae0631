"""Objects for DuckDB to read, with the credentials and retries of backups. Its own reader would be a download."""

from __future__ import annotations

import io
import re
from datetime import UTC, datetime
from typing import Any

from fsspec import AbstractFileSystem

from memoradb.bulk.open_tables.sources import RemoteFiles


class Objects(AbstractFileSystem):
    """What DuckDB asks of a file system in order to read Parquet files that are named one by one."""

    protocol = ("s3", "gs", "az")
    cachable = False

    def __init__(self) -> None:
        super().__init__()
        self._files = RemoteFiles()

    @classmethod
    def _strip_protocol(cls, path: Any) -> Any:
        return path

    def unstrip_protocol(self, name: str) -> str:
        return name

    def glob(self, path: str, *_: Any, **__: Any) -> Any:
        return [re.sub(r"\[(.)\]", r"\1", path)]  # the SQL escapes every wildcard

    def info(self, path: str, **_: Any) -> Any:
        return {"name": path, "size": self._files.size(path), "type": "file"}

    def modified(self, path: str) -> Any:
        return datetime.fromtimestamp(0, UTC)  # only DuckDB's cache of files asks, which is off

    def _open(self, path: str, *_: Any, **__: Any) -> Any:
        return io.BufferedReader(self._files.open(path, self._files.size(path)))

"""Tell whether an import has the memories of several users of mem0, before the first of them is stored.

If an earlier import put all of them into the default space, importing again moves each user's to their own.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any, Final

from memoradb.core.errors import ArgumentError

from ..decoding import decode
from ..files import READ_ERRORS, files_of
from ..json_records import is_json, records
from ..report import Report

MARKS: Final = [{"memory"}, {"id", "content", "state"}]
"""The members of a memory of mem0, or of OpenMemory."""


class Users:
    """The users of one import. mem0 exports one user at a time, so all of its ``paths`` count together."""

    def __init__(self) -> None:
        self.paths: list[Path] = []
        self.met: set[str] = set()
        self.of_result: set[str] = set()
        """The users of the latest result of ``get_all``. Its relations follow it, and name no user."""
        self.result_in: str | None = None
        """The file of that result, until its relations begin."""
        self._scanned = 0
        self._ahead: set[str] = set()

    def are_several(self, encoding: str | None) -> bool:
        """Return whether there is more than one. This reads ahead until it finds the second."""
        while len(self._ahead) < 2 and self._scanned < len(self.paths):
            self._scanned += 1
            for user in _users_at(self.paths[self._scanned - 1], encoding):
                self._ahead.add(user)
                if len(self._ahead) > 1:
                    break
        return len(self._ahead) > 1 or len(self.met) > 1


def is_memory(record: Any) -> bool:
    """Return whether a JSON record is a memory."""
    return isinstance(record, dict) and any(record.keys() >= marks for marks in MARKS)


def results_in(record: Any) -> list[dict[str, Any]]:
    """Return the results of ``get_all`` in a record that is one, or that has one for each user."""
    if not isinstance(record, dict):
        return []
    values = [record] if "results" in record else record.values()
    results = [value if isinstance(value, dict) else {"results": value} for value in values]
    for result in results:
        memories = result.get("results")
        if not (isinstance(memories, list) and all(map(is_memory, memories))):
            return []
    return results if "results" in record or any(result["results"] for result in results) else []


def _users_at(path: Path, encoding: str | None) -> Iterator[str]:
    if not (path.is_file() or path.is_dir()):  # a pipe can be read only once
        return
    # What cannot be read is reported in its own turn.
    with ExitStack() as stack, suppress(ArgumentError, *READ_ERRORS):
        for file in files_of(path, stack, Report()):
            with suppress(ArgumentError, *READ_ERRORS):
                pieces = decode(file.chunks(), encoding, "")
                head = next(pieces, "")
                if is_json(head):
                    yield from _users_of(records(head, pieces, lambda _: None))


def _users_of(found: Iterator[Any]) -> Iterator[str]:
    for record in found:
        if is_memory(record) and record.get("user_id") not in (None, ""):
            yield str(record["user_id"])
        for result in results_in(record):
            yield from _users_of(iter(result["results"]))

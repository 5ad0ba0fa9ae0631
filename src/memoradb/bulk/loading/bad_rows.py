"""Count and report the rows that an import skips, and refuse it if there are too many."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from typing import IO, Final

from memoradb.core.errors import ConfigurationError, TooManyBadRows
from memoradb.storage.disk.vfs import sync_descriptor

from ..files.archives import split_archive
from ..files.urls import is_url
from ..hints import Use, Word
from ..values.bad_row import BadRow

_HEADER: Final = "file,line,reason,row\n"
_ROW_MAX: Final = 10_000
"""Maximum characters of a row copied to the report."""
_SHOWN_MAX: Final = 20
"""Maximum kinds of reasons that are kept for the result."""
_VALUES: Final = re.compile(r"""'.*'|".*"|\d+""")


class BadRows:
    """Collects skipped rows and writes them to a CSV report.

    The report is synced before the corresponding part commits, so no row is skipped silently.
    """

    def __init__(
        self, path: str | os.PathLike[str] | None, tolerance: int, inputs: Sequence[str] = (), hints: Sequence[str] = ()
    ) -> None:
        """Set the report's path and the number of rows that may be skipped.

        ``hints`` are known causes of bad rows. The error names them instead of advising a higher tolerance.

        Raises:
            ConfigurationError: ``tolerance`` is negative, or ``path`` is one of the ``inputs``.
        """
        if tolerance < 0:
            raise ConfigurationError(f"The number of bad rows to tolerate is not negative, as {tolerance} is.")
        self._path = None if path is None else os.fspath(path)
        if self._path is not None and os.path.exists(self._path):
            files = [(split_archive(read) or [read])[0] for read in inputs if not is_url(read)]
            if any(os.path.samefile(self._path, file) for file in files):
                raise ConfigurationError(f"The file for bad rows, {self._path}, is one of those that are imported.")
        self._tolerance = tolerance
        self._hints = hints
        self._file: IO[bytes] | None = None
        self._kinds: dict[tuple[str, str], tuple[str, int]] = {}
        self.count = 0

    @property
    def is_exceeded(self) -> bool:
        return self.count > self._tolerance

    def begin(self) -> None:
        """Start the report, or raise ``ConfigurationError`` if its file cannot be written."""
        if self._path is None:
            return
        try:
            self._file = open(self._path, "wb")  # noqa: SIM115 - closed by `close`
            self._file.write(_HEADER.encode())
        except OSError as error:
            raise ConfigurationError(f"The file for bad rows, {self._path}, cannot be written: {error}.") from error

    def take(self, rows: Sequence[BadRow]) -> None:
        """Record skipped rows."""
        if not rows:
            return
        self.count += len(rows)
        for row in rows:
            kind = row.file, _VALUES.sub("", row.short_reason)
            if kind in self._kinds or len(self._kinds) < _SHOWN_MAX:
                first, count = self._kinds.get(kind) or (str(row), 0)
                self._kinds[kind] = first, count + 1
        if self._file is not None:
            lines = (
                f"{_quoted(r.file)},{r.line},{_quoted(r.short_reason)},{_quoted(r.row[:_ROW_MAX])}\n" for r in rows
            )
            self._file.write("".join(lines).encode("utf-8", "surrogateescape"))
            self._file.flush()
            sync_descriptor(self._file.fileno())

    def check(self, causes: Sequence[str] = ()) -> None:
        """After the last row, raise ``TooManyBadRows`` if the tolerance is exceeded. ``causes`` are further hints."""
        if not self.is_exceeded:
            return
        rows = "1 row is" if self.count == 1 else f"{self.count:,} rows are"
        tolerated = f", and only {self._tolerance:,} may be" if self._tolerance else ""
        listing = "" if self._path else f" {Use('bad_rows', Word('bad.csv'))} lists them."
        way = f"To leave them out, add {Use('bad_tolerance', self.count)}.{listing}"
        # A wrong key is the better explanation, and a higher tolerance would only hide it.
        hint = "\n".join(self._hints or causes) or way
        raise TooManyBadRows("\n  ".join((f"{rows} bad{tolerated}:", *self.reasons())), hint=hint)

    def reasons(self) -> tuple[str, ...]:
        """Return the first skipped row of each kind of reason, with the number of similar rows."""
        return tuple(first + (f" (and {n - 1:,} more like it)" if n > 1 else "") for first, n in self._kinds.values())

    def close(self) -> None:
        """Close the file."""
        if self._file is not None:
            self._file.close()
            self._file = None


def _quoted(text: str) -> str:
    return '"' + text.replace('"', '""') + '"'

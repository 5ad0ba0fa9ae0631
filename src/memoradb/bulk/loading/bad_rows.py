"""Count and report the rows that an import skips, and abort when there are too many."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from typing import IO, Final

from memoradb.core.errors import ConfigurationError, TooManyBadRows
from memoradb.storage.disk.vfs import sync_descriptor

from ..files.archives import split_archive
from ..files.urls import is_url
from ..hints import Use
from ..values.bad_row import BadRow

_HEADER: Final = "file,line,reason,row\n"
_ROW_MAX: Final = 10_000
"""Maximum characters of a row copied to the report."""
_SHOWN_MAX: Final = 20
"""Maximum kinds of reasons that are kept for the result."""
_VALUES: Final = re.compile(r"""'.*'|".*"|\d+""")


class BadRows:
    """Collects skipped rows and writes them to a CSV report.

    The report is synced before the corresponding part commits, so no row is skipped silently. Resuming an import
    truncates the report to its size at the last commit.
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
        self.size = 0
        """Current size of the report in bytes."""

    def begin(self, count: int = 0, size: int = 0) -> None:
        """Start a new report, or resume one after ``count`` rows and ``size`` bytes.

        Raises:
            ConfigurationError: the file cannot be written.
        """
        self.count = count
        if self._path is None:
            return
        try:
            known = os.path.exists(self._path) and size > 0
            self._file = open(self._path, "r+b" if known else "wb")  # noqa: SIM115 - closed by `close`
            if known:
                self._file.truncate(size)
                self.size = self._file.seek(0, os.SEEK_END)
            else:
                self.size = self._file.write(_HEADER.encode())
        except OSError as error:
            raise ConfigurationError(f"The file for bad rows, {self._path}, cannot be written: {error}.") from error

    def take(self, rows: Sequence[BadRow]) -> None:
        """Record skipped rows.

        Raises:
            TooManyBadRows: the tolerance is exceeded. The rows are still written to the report.
        """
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
            self.size += self._file.write("".join(lines).encode("utf-8", "surrogateescape"))
            self._file.flush()
            sync_descriptor(self._file.fileno())
        if self.count > self._tolerance:
            # If an earlier attempt had a higher tolerance, even the first of these rows exceeds it.
            row = rows[-min(len(rows), self.count - self._tolerance)]
            if self._hints:
                loaded = "Nothing of this part was loaded; the parts before it are."
                raise TooManyBadRows(f"{row}.", hint="\n".join((*self._hints, loaded)))
            allowed = (
                f" Only {self._tolerance:,} bad rows are tolerated; see {Use('bad_tolerance')}."
                if self._tolerance
                else ""
            )
            first = self.reasons()[0]  # rows that refer to a bad node are bad too, so the first tends to be the cause
            earlier = f" The first was {first}." if len(self._kinds) > 1 and not first.startswith(str(row)) else ""
            raise TooManyBadRows(
                f"{row}.{allowed}{earlier}",
                hint="Nothing of this part was loaded; the parts before it are, and the import can be resumed.",
            )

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

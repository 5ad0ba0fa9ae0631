"""Read and write the description of the holder in a directory's ``lock`` file."""

from __future__ import annotations

import os
import sys
import time
from collections.abc import Mapping
from contextlib import suppress
from typing import Final, NamedTuple

from memoradb.core.concurrency import sections
from memoradb.core.lock_file import read_holder
from memoradb.core.version import __version__

DOOR: Final = 1
"""Version of the lock file format and the handshake. The protocols that follow are versioned separately."""

COMMAND_MAX: Final = 200
"""Maximum characters of the holder's command line stored in the lock file."""

SHOWN_MAX: Final = 60
"""Maximum characters of the command line quoted in a message."""


class Holder(NamedTuple):
    """A process that has a directory open. It cannot be joined if ``port`` is 0."""

    pid: int
    version: str
    """The holder's MemoraDB version. Empty for older versions and for commands that do not share."""
    door: int
    port: int
    secret: str
    since: int
    """When it took the lock, in seconds since the epoch."""
    command: str
    is_exposed: bool
    """Whether the secret was withheld because other users could read the lock file."""
    is_background: bool = False
    """Whether it holds the store only for hooks, and leaves on request."""

    def __str__(self) -> str:
        command = self.command if len(self.command) <= SHOWN_MAX else f"{self.command[:SHOWN_MAX]}..."
        return f"process {self.pid} ({command})" if command else f"process {self.pid}"


def note(port: int, secret: str) -> str:
    """Return this process's description for the lock file."""
    return to_text(
        {
            "version": __version__,
            "door": str(DOOR),
            "port": str(port),
            "secret": secret,
            "since": str(int(time.time())),
            "command": " ".join(sys.orig_argv)[:COMMAND_MAX],
        }
    )


def holder_of(directory: str) -> Holder | None:
    """Return the process that has a directory open, or None.

    Raises:
        OSError: the lock file cannot be read.
    """
    with sections.CRITICAL:  # the test takes the lock for a moment, and Ctrl-C must not leave it taken
        text = read_holder(os.path.join(directory, "lock"))
    return None if text is None else parse(text)


def is_member(directory: str) -> bool:
    """Return whether a directory has a seat in a cluster. Unlike ``read_seat``, this imports and verifies nothing."""
    with suppress(OSError), open(os.path.join(directory, "memoradb.json"), "rb") as identity:
        return b'"seat"' in identity.read()
    return False


def parse(text: str) -> Holder:
    """Parse the text of a lock file. Missing fields are empty or 0."""
    first, _, rest = text.partition("\n")
    fields = from_text(rest)

    def number(name: str) -> int:
        value = fields.get(name, "")
        return int(value) if value.isdecimal() else 0

    return Holder(
        int(first) if first.isdecimal() else 0,
        fields.get("version", ""),
        number("door"),
        number("port"),
        fields.get("secret", ""),
        number("since"),
        fields.get("command", ""),
        "exposed" in fields,
        "background" in fields,
    )


def to_text(fields: Mapping[str, str]) -> str:
    """Format fields as ``name value`` lines, collapsing whitespace in values."""
    return "\n".join(f"{name} {' '.join(value.split())}" for name, value in fields.items())


def from_text(text: str) -> dict[str, str]:
    """Parse the lines written by ``to_text``."""
    return {name: value for name, _, value in (line.partition(" ") for line in text.splitlines()) if name}

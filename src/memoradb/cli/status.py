"""``memoradb status``: show which process has a store open, and its copies."""

from __future__ import annotations

import os
import sys
from datetime import datetime
from typing import Any

from memoradb.core.errors import StorageError
from memoradb.core.text.printable import printable
from memoradb.sharing.holder import Holder, holder_of

from .copies import copies_of, line_of


def status_of(directory: str) -> dict[str, Any]:
    """Return a directory's status. ``holder`` is None if no process has it open.

    Raises:
        StorageError: the lock file cannot be read.
    """
    try:
        holder = holder_of(directory)
    except OSError as error:
        raise StorageError(
            f"Who has {directory} open is not to be found out: {error.strerror}.",
            hint="Only the user whose store it is can ask and join.",
            code="Neo.ClientError.Security.Forbidden",
            gqlstatus="42NFF",
        ) from error
    return {
        "directory": os.path.abspath(directory),
        "exists": os.path.exists(os.path.join(directory, "memoradb.json")),
        "holder": None if holder is None else _told(holder),
    }


def _told(holder: Holder) -> dict[str, Any]:
    from memoradb.sharing.call import Unreachable, ask

    told: dict[str, Any] = {
        "process": holder.pid,
        "version": holder.version or None,
        "since": datetime.fromtimestamp(holder.since).astimezone().isoformat() if holder.since else None,
        "command": holder.command or None,
        "joined": None,
        "problem": None,
    }
    try:
        connection, answer = ask(holder, "status")
        connection.close()
        told["joined"] = int(answer["joined"])
    except Unreachable as error:
        told["problem"] = f"Nobody can join it: {error.reason}. {error.hint}"
    return told


def text_of(status: dict[str, Any]) -> str:
    """Format a status for the terminal."""
    holder = status["holder"]
    if holder is None:
        there = "No process has it open." if status["exists"] else "There is no database yet; the first use makes it."
        return f"{status['directory']}\n{there}"
    joined = holder["joined"]
    lines = {
        "process": f"{holder['process']}{' (this one)' if holder['process'] == os.getpid() else ''}",
        "command": holder["command"],
        "version": holder["version"],
        "since": holder["since"],
        "joined": None if joined is None else f"{joined} other process{'' if joined == 1 else 'es'}",
    }
    shown = [f"  {name:<8} {value}" for name, value in lines.items() if value is not None]
    return "\n".join([status["directory"], "Open in", *shown, *filter(None, [holder["problem"]])])


def show(directory: str, as_json: bool) -> None:
    """Print a directory's status as text or JSON."""
    status = status_of(directory)
    if copies := copies_of(directory):
        status["copies"] = copies
    if as_json:
        _print_json(status)
    else:
        print(printable(text_of(status)))
        if copies:
            _print_copies(copies)


def show_served(copies: list[dict[str, Any]], as_json: bool) -> None:
    """Print the copies of a server's database as text or JSON."""
    if as_json:
        _print_json({"copies": copies})
    elif copies:
        _print_copies(copies)
    else:
        print("The database knows no copies.")


def _print_json(status: dict[str, Any]) -> None:
    import json

    sys.stdout.write(printable(json.dumps(status, indent=2, ensure_ascii=False)) + "\n")


def _print_copies(copies: list[dict[str, Any]]) -> None:
    print(printable("\n  ".join(["Copies", *map(line_of, copies)])))

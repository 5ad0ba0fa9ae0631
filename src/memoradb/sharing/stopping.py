"""Find the user's MemoraDB processes, and end those that run out of sight.

They are found by their command lines. A holder does not know the processes of other stores, and those of earlier
releases have no request that ends them.
"""

from __future__ import annotations

import os
import re
import sys
import time
from contextlib import suppress
from itertools import pairwise
from typing import Final, NamedTuple

import psutil

from memoradb.core.clock import monotonic
from memoradb.core.host.local_paths import is_same
from memoradb.core.host.own_store import VARIABLE, own_store

from .leaving import dismiss

HOOK_SECONDS: Final = 15.0
"""Time in which a hook's process may finish its capture and leave by itself."""
ENDING_SECONDS: Final = 12.0
"""Time in which a process may close its store; see ``cli.ending.CLOSING_SECONDS``."""
PAUSE_SECONDS: Final = 0.1

_HOOK: Final = "memory hook"
_ENDED: Final = ("mcp", "window")
"""The commands that are ended at once. Others, such as a server or an import, are the user's to end."""
_HOME: Final = "USERPROFILE" if sys.platform == "win32" else "HOME"


class Running(NamedTuple):
    """A process of the command ``memoradb``."""

    process: psutil.Process
    command: str
    """The subcommand without its arguments, which may be secret."""
    store: str
    """Empty if it uses a server."""

    def __str__(self) -> str:
        return f"process {self.process.pid} (memoradb {self.command})"


def stop(store: str | None) -> tuple[list[Running], list[Running]]:
    """End the MCP servers, windows and hooks of one store, or of all. Return what has ended and what still runs."""
    found = _running(store)
    _terminate([entry for entry in found if entry.command in _ENDED])
    # Hooks come last, since one that is capturing takes over the store that the others have left.
    deadline = monotonic() + HOOK_SECONDS
    while (hooks := [entry for entry in _running(store) if entry.command == _HOOK]) and monotonic() < deadline:
        for held in {entry.store for entry in hooks if entry.store}:
            dismiss(held)
        time.sleep(PAUSE_SECONDS)
    # One that is exiting has lost its command line, and is not listed any more. It is waited for all the same.
    _terminate([*hooks, *(entry for entry in found if entry.command == _HOOK and entry not in hooks)])
    ended = [entry for entry in found if entry.command in (*_ENDED, _HOOK) and not _is_alive(entry.process)]
    return ended, _running(store)


def arguments_of(words: list[str]) -> list[str]:
    """Return the arguments that a command line gives MemoraDB; none if it runs another program.

    >>> arguments_of(["/usr/bin/python3", "-P", "-m", "memoradb", "mcp"]), arguments_of(["grep", "memoradb", "mcp"])
    (['mcp'], [])
    """
    rest = iter(words)
    program = _name(next(rest, ""))
    if re.fullmatch(r"python[\d.]*[tw]?", program):
        program = _name(next((word for word in rest if not re.fullmatch("-[BEIOPSmsu]+", word)), ""))
    if re.fullmatch(r"memoradb\.[\w.]*hook\.background", program):
        return [*_HOOK.split(), "--data", *rest]
    return list(rest) if program == "memoradb" else []


def _name(program: str) -> str:
    return re.split(r"[/\\]", program)[-1].lower().removesuffix(".exe")


def _running(store: str | None) -> list[Running]:
    """Return the other processes with this home folder, or those that use a store."""
    found: list[Running] = []
    parents: set[int] = set()
    for process in psutil.process_iter():
        with suppress(psutil.Error, OSError):  # it has ended, or is another user's
            if entry := _described(process, store):
                found.append(entry)
                if arguments_of(psutil.Process(process.ppid()).cmdline()) == arguments_of(process.cmdline()):
                    parents.add(process.ppid())  # a launcher on Windows, which ends with its child
    return [entry for entry in found if entry.process.pid not in parents]


def _described(process: psutil.Process, wanted: str | None) -> Running | None:
    arguments = arguments_of(process.cmdline())
    if arguments[:1] in ([], ["stop"]):
        return None
    variables, home = process.environ(), os.path.expanduser("~")
    if _HOME in variables:
        is_own = is_same(variables[_HOME], home)
    else:
        is_own = process.username() == psutil.Process().username()
    words = [part for word in arguments for part in (word.split("=", 1) if word.startswith("--") else [word])]
    store = dict(pairwise(words)).get("--data") or variables.get(VARIABLE) or (own_store() if is_own else "")
    store = "" if "--url" in words else os.path.expanduser(store)
    if store and not os.path.isabs(store):
        store = os.path.join(process.cwd(), store)
    is_wanted = is_own if wanted is None else bool(store) and is_same(store, wanted)
    command = " ".join(arguments[:2]) if arguments[0] == "memory" else arguments[0]
    return Running(process, command, store) if is_wanted else None


def _terminate(entries: list[Running]) -> None:
    """Send SIGTERM, and wait. Windows ends a process at once instead, which the log makes safe."""
    for entry in entries:
        with suppress(psutil.Error):
            entry.process.terminate()
            if sys.platform != "win32":
                entry.process.resume()  # after Ctrl-Z, it would not see the signal
    deadline = monotonic() + ENDING_SECONDS
    while any(_is_alive(entry.process) for entry in entries) and monotonic() < deadline:
        time.sleep(PAUSE_SECONDS)


def _is_alive(process: psutil.Process) -> bool:
    try:
        # The main thread is a zombie a moment before the others have ended and let go of the store's lock.
        return process.is_running() and (process.status() != psutil.STATUS_ZOMBIE or process.num_threads() > 1)
    except psutil.Error:
        return False

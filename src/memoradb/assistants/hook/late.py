"""What a hook says by itself: that changes from other machines delay the holder, or that something lasting is wrong."""

from __future__ import annotations

import json
import os
import time
import zlib
from pathlib import Path
from typing import TYPE_CHECKING, Final

from memoradb.core.host.hook_folder import CLOSED, HookFolder
from memoradb.core.version import __version__, peer_problem
from memoradb.server.hook import NOTHING_SAID, SAID
from memoradb.sharing.quick_client import is_stopped

if TYPE_CHECKING:
    from memoradb.server.hook.events import Event

ASKING_MS: Final = 500
STARTING_SECONDS: Final = 2
"""The age up to which a holder is not asked why it is silent, which would slow its start."""
TOLD_MAX: Final = 50
"""The sessions of which it is known that they were told of a failure."""


def notice(store: str, raw: bytes) -> bytes:
    """Return the reply to an event that the holder does not answer, or nothing if no cause is known."""
    problem = _problem(store)
    has_arrivals = not problem and _has_arrivals(Path(store, "metadata"))
    if not (problem or has_arrivals or HookFolder(store).missed()):
        return b""
    # Imported only now, since they take processor time from the starting holder.
    from memoradb.memory.writing.lines import POSTPONED, remark_line
    from memoradb.server.hook.events import parse

    event = parse(raw)
    if problem:
        is_news = event.fault or _is_news(store, event)
        text = event._replace(fault=_line(problem) if is_news else "").answer("")
    elif event.fault:
        text = event.answer("")
    elif event.reaches_model and (event.is_start or event.is_prompt) and has_arrivals:
        text = event.reply(remark_line(POSTPONED))
    else:
        return b""
    return event.delivery + (SAID if event.has_said else NOTHING_SAID) + text.encode()


def noted_fault(store: str, raw: bytes) -> str:
    """Return the line about the captures that have failed, if this event is to tell of them."""
    from memoradb.server.hook.events import parse

    folder = HookFolder(store)
    problem = None if CLOSED in folder.faults() else folder.capture_problem()
    return _line(problem) if problem and _is_news(store, parse(raw)) else ""


def _line(problem: str) -> str:
    return f"MemoraDB has a problem. {problem} Run `memoradb doctor`."


def _problem(store: str) -> str | None:
    """Say why no holder answers, unless it may only be slow."""
    from memoradb.sharing.holder import holder_of

    folder = HookFolder(store)
    if (holder := holder_of(store)) is None:
        if folder.is_store_read_only():
            return f"The store {store} is read-only, so nothing is recalled or captured."
        return folder.error(CLOSED) or None
    if not holder.pid:  # it could not write its lock file
        return folder.write_problem()
    if not holder.is_background and (problem := peer_problem(holder.version)):
        return f"The store is open in process {holder.pid}, and {problem}. Upgrade and restart that program."
    if holder.version != __version__ and not holder.is_background:  # the hook's own holder leaves by itself
        return f"The store is open in process {holder.pid}, which is MemoraDB {holder.version}. Restart that program."
    if time.time() - holder.since < STARTING_SECONDS and not is_stopped(holder.pid):
        return None
    from memoradb.sharing.call import Unreachable, ask

    try:
        ask(holder, "status", ASKING_MS)[0].close()
    except Unreachable as error:
        will_leave = error.is_running and holder.is_background
        if error.is_final and not will_leave:
            return f"The store is open in process {holder.pid}, but {error.reason}. {error.hint}"
    return None


def _is_news(store: str, event: Event) -> bool:
    """Return whether an event tells of a failure. Each start does, and a prompt if its session has not heard."""
    if not event.reaches_model or event.agent or not (event.is_start or event.is_prompt):
        return False
    folder, session = HookFolder(store), f"{zlib.crc32(ascii(event.session).encode()):08x}"
    told = folder.read("told").split()
    if session in told:
        return event.is_start and not event.loses_context
    return folder.write("told", " ".join([*told[1 - TOLD_MAX :], session])) or event.is_start


def _has_arrivals(metadata: Path) -> bool:
    """Return whether a folder in the register of copies has a file that the rounds of ``sync.syncer`` have not read."""
    read = {name for file in metadata.glob("sync-*.json") for name in json.loads(file.read_bytes())["stamps"]}
    for file in metadata.glob("copy-target-*.json"):
        target = json.loads(file.read_bytes())
        if os.path.isabs(target["name"]) and not target["is_given_up"]:
            files = (path for path in Path(target["name"]).glob("segments/*") if path.suffix in (".segment", ".base"))
            if any(f"segments/{path.name}" not in read for path in files):
                return True
    return False

"""Lose no ended turn: note a session before it is captured, and capture the noted ones once that works again.

A turn that has ended without an event is captured in the same way (see ``server.hook.open_turns``).
"""

from __future__ import annotations

import os
import time
from collections.abc import Generator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Final

import memoradb
from memoradb.core.errors import MemoraDBError
from memoradb.core.host.hook_folder import BEGUN, CAPTURED_AT, HookFolder
from memoradb.server.hook.capture import capture, sent_at
from memoradb.server.hook.events import Event, parse
from memoradb.server.hook.notes import as_text, close_turn, name_of, read_note
from memoradb.server.hook.open_turns import end_broken_turns
from memoradb.server.hook.outcomes import OF_THE_STORE, cause_of, note_failure, note_success
from memoradb.server.hook.starts import note_event

if TYPE_CHECKING:
    from memoradb.database import Database

KEPT_SECONDS: Final = 30 * 86_400
"""The age from which a session that still fails is given up. Claude Code deletes its transcript then."""


def capture_or_note(event: Event, store: str) -> None:
    """Capture an event, and then the sessions that wait. If that fails, the session's note stays."""
    folder, sent = HookFolder(store), sent_at(event)
    name, noted = name_of(event, folder), as_text(event, sent)
    folder.keep_spare()
    folder.write(name + BEGUN, f"\n{noted}")
    if not event.loses_context:
        close_turn(folder, name, sent)
    try:
        if event.token_file:
            note_event(folder, event)
        with _opened(event, store) as database:
            capture(database, event, store, sent)
    except Exception as error:
        if note_failure(folder, name, noted, error):
            folder.remove(name + BEGUN)
        raise
    note_success(folder, name, sent)
    catch_up(store, event.url, event.token)


def catch_up(store: str, url: str = "", token: str = "") -> None:
    """Capture the sessions that wait for the store, or for the server at ``url``. No other may get its ``token``."""
    folder = HookFolder(store)
    by_target: dict[tuple[str, ...], list[str]] = {}
    end_broken_turns(folder, url)
    for name in (*folder.ended(), *folder.missed()):
        if (found := read_note(folder, name)) is None:
            folder.remove(name)
        elif found[0].url == url:
            by_target.setdefault(found[0].remote, []).append(name)
    for remote, names in by_target.items():
        try:
            with _opened(parse(b"")._replace(remote=remote, token=token), store) as database:
                for name in names:
                    _retry(database, folder, name, store)
            if not set(names).issubset(folder.missed()):
                folder.write(CAPTURED_AT, str(int(time.time())))
        except (MemoraDBError, OSError) as error:
            _note_again(folder, names[-1], error)
    if not folder.missed():
        folder.remove("told")


def _retry(database: Database, folder: HookFolder, name: str, store: str) -> None:
    if (found := read_note(folder, name)) is None:  # another process was quicker
        return
    if found[0].transcript and not os.path.exists(os.path.expanduser(found[0].transcript)):
        folder.log(f"not captured, since the transcript is gone: {found[0].transcript}")
    try:
        capture(database, found[0], store, found[1])
    except OF_THE_STORE:
        raise
    except Exception as error:
        _note_again(folder, name, error)
        if time.time() - found[1].timestamp() < KEPT_SECONDS:
            return
    if read_note(folder, name) == found:
        folder.remove(name)


def _note_again(folder: HookFolder, name: str, error: Exception) -> None:
    noted_cause, _, noted = folder.read(name).partition("\n")
    if noted and noted_cause != cause_of(error):
        folder.log(f"capture failed again: {cause_of(error)}")
        folder.write(name, f"{cause_of(error)}\n{noted}")


@contextmanager
def _opened(event: Event, store: str) -> Generator[Database]:
    from memoradb.server.client.assistant import Remote
    from memoradb.server.client.releases import check_server

    # The holder is often the client's MCP server, which is ending too. A joined database survives that.
    with Remote(*event.remote).connect(event.token) if event.remote else memoradb.open(store) as database:
        if event.remote:
            check_server(database)
        yield database

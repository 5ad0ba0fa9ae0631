"""Note a session beside the store, so that it can be captured later. A note is an event without its texts."""

from __future__ import annotations

import os
from datetime import UTC, datetime

import msgspec

from memoradb.clients.registry import assistant_named
from memoradb.core.host.capture_scope import Scope
from memoradb.core.host.hook_folder import OPEN, HookFolder
from memoradb.core.host.repository import place_of
from memoradb.core.spaces import Spaces
from memoradb.memory.activity.waiting_prompts import file_name

from .events import Event, parse
from .open_turns import OpenTurn, read_turn
from .waiting import Waiting


class _Note(msgspec.Struct):
    """The fields that are kept of an ``Event``."""

    client: str
    name: str
    session: str
    transcript: str
    folder: str
    remote: tuple[str, ...]
    scope: Scope
    spaces: Spaces | None
    sent: datetime
    is_delegated: bool = False
    checkout: str = ""


def name_of(event: Event, folder: HookFolder) -> str:
    """Return the name of a session's notes, without their suffix."""
    return file_name(folder.store, event.remote, event.spaces and event.spaces.home, event.session or event.transcript)


def as_text(event: Event, sent: datetime) -> str:
    """Return an event's note, as one line."""
    fields = {name: getattr(event, name) for name in _Note.__struct_fields__}
    if (place := place_of(event.folder)).is_repository:
        fields["checkout"] = place.projects[-1]
    # As text, since freezegun replaces the class of times in a program that it tests, which may be the holder.
    return msgspec.json.encode(fields | {"sent": sent.isoformat()}).decode()


def from_text(text: str) -> tuple[Event, datetime] | None:
    """Return a note's event, and when it was sent. A second line has the time at which its turn was found ended."""
    noted, _, ended = text.partition("\n")
    try:
        note = msgspec.json.decode(noted, type=_Note)
        sent = datetime.fromtimestamp(float(ended), UTC) if ended else note.sent
    except msgspec.DecodeError, ValueError:
        return None
    return parse(b"")._replace(**msgspec.structs.asdict(note), is_noted=True, is_broken_off=bool(ended)), sent


def read_note(folder: HookFolder, name: str) -> tuple[Event, datetime] | None:
    """Return the event in a file that has it after the first line, and when it was sent."""
    return from_text(folder.read(name).partition("\n")[2])


def open_turn(event: Event, store: str) -> None:
    """Note a prompt, since no event may tell of its turn's end. Without a transcript, keep its text too."""
    folder, assistant = HookFolder(store), assistant_named(event.adder or event.client)
    name = name_of(event, folder)
    if not event.has_said:  # the session may have been resumed in an excepted folder
        return folder.remove(name + OPEN)
    if not event.transcript and event.hooks.transcript_of:
        homes = dict(home.split("=", 1) for home in event.homes)
        event = event._replace(transcript=event.hooks.transcript_of(event.session, homes))
    if not event.transcript:
        Waiting(event, store).begin(event)
        if assistant.reader:  # a transcript may yet appear, in which the turn has another id
            return
    marks = " ".join(mark.replace(" ", "") for mark in assistant.hooks.break_marks)
    note, path = as_text(event, event.sent or datetime.now(UTC)), os.path.expanduser(event.transcript)
    OpenTurn(note, event.session, event.url, path, event.process, marks).write(folder, name)


def drop_excluded(store: str, client: str, scope: Scope | None) -> None:
    """Remove the notes of a client's sessions that are no longer to be captured. Without a scope, that is all."""
    folder = HookFolder(store)
    waiting = (*folder.queued(), *folder.ended(), *folder.missed())
    notes = {name: folder.read(name).partition("\n")[2] for name in waiting}
    for name in folder.open_turns():
        if turn := read_turn(folder, name):
            notes[name + OPEN] = turn.note
    for name, note in notes.items():
        found = from_text(note)
        if found and found[0].client == client and not (scope and scope.has_open(found[0].folder)):
            folder.remove(name)
            Waiting(found[0], store).drop()


def close_turn(folder: HookFolder, name: str, ended: datetime) -> None:
    """Remove the note of a prompt, unless it came after the end of the turn."""
    turn = read_turn(folder, name)
    if turn and (found := from_text(turn.note)) and found[1] <= ended:
        folder.remove(name + OPEN)

"""Store what an event adds to its session. A turn is stored only once it has ended, since it may still forget.

It leaves out narration and what is off the record, masks secrets, and counts damaged lines. A detached process sends
its turns with a request id, and sends them again if the holder exits.
"""

from __future__ import annotations

import os
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from memoradb.clients.registry import assistant_named
from memoradb.core.host.hook_folder import HookFolder
from memoradb.core.host.own_store import own_store
from memoradb.core.host.repository import place_of
from memoradb.exchange.capturing import Capture
from memoradb.exchange.repositories import inputs_to_follow
from memoradb.exchange.transcripts import Message, Turn, take_previous, turns
from memoradb.exchange.typed_text import own_words
from memoradb.exchange.unknown_records import NotUnderstood
from memoradb.memory.operations.repositories import follow_repository

from .events import Event
from .notes import open_turn
from .starts import start_before, start_of_home
from .waiting import Waiting

if TYPE_CHECKING:
    from memoradb.database import Database


def capture(database: Database, event: Event, store: str = "", sent: datetime | None = None) -> None:
    """Store the messages of an event and its transcript. With a server, ``store`` is the hook's own directory.

    An event that is tried again has the time at which it was ``sent``, since a later turn may not have ended.
    """
    store = store or database.path or own_store()
    if event.is_prompt and not event.is_broken_off:
        return open_turn(event, store)
    if event.is_unsaved:  # checked only now, since a client may create its transcript just after the hook
        return
    waiting = Waiting(event, store)
    home, notes = "", HookFolder(store)
    starts = [start_before(notes, sent_at(event))]  # for a broken turn, that of its prompt
    if event.remote:  # there the token decides. The home's hidden memories must stay out of what is captured.
        home = database.execute("CALL db.spaces() YIELD access, home WHERE access = 'write' RETURN home").value()
        if event.token_file:
            starts.append(start_of_home(notes, event, home))
    elif (spaces := event.spaces) is not None:
        home = spaces.home if spaces.home in spaces.write else None
    if home is None:
        return
    if home or event.spaces is not None:
        database = database.restricted(home)
    session = Capture(database, event.session or event.transcript, event.folder, home or None)
    if event.records:  # of the clients whose plugins send these, only Cline adds to a prompt
        read = list(turns(((0, record) for record in event.records), event.client or "cline"))
    else:
        read = list(session.unread(event.transcript))
    held, sent = waiting.turns(), sent or sent_at(event)
    if not read and held and (extent := session.kept_out(since=held[0].began)):
        if event.is_broken_off:  # the call may be of any session since, so it must not hide what is stored
            return
        for turn in held:  # no transcript shows the call, so it may have been this session's
            turn.keep_out(extent)
    take_previous(held)
    if event.records and (broken := _before(held, read)) and not session.kept_out(since=broken[0].began):
        read = [*broken, *read]
    ended = _ended(read or held, event, sent)
    if held and ended and not event.is_broken_off:  # a turn that was only silent still needs its prompt
        waiting.end(ended[-1], sent)
    has_just_ended = not (event.loses_context or event.is_broken_off or event.ends_session)
    wanted = _in_scope(ended, event)
    session.is_late, session.is_delegated = event.is_noted, event.is_delegated
    session.is_too_early = lambda turn: any(start and start.is_after(turn, event.transcript) for start in starts)
    session.has_earlier_turns = bool(read) and not event.records
    # Without its calls, a private turn withholds all that was stored until its end, which must then be known.
    session.has_calls = bool(read) or event.is_broken_off
    session.store(wanted, sent if has_just_ended else None)
    if any(turn.is_unread for turn in read):
        raise NotUnderstood(assistant_named(event.client).title, event.transcript)
    if ended and not event.remote and event.spaces is None and (inputs := inputs_to_follow(place_of(event.folder))):
        database.memory.run(follow_repository, inputs)


def sent_at(event: Event) -> datetime:
    """Return when the client sent an event. This process starts a while later."""
    return event.sent or datetime.now(UTC)


def _in_scope(ended: list[Turn], event: Event) -> list[Turn]:
    """Return the turns in the folders that are captured. A noted session's folder may be gone by now."""
    wanted: list[Turn] = []
    for turn in ended:
        folder = turn.folder or event.folder
        if event.is_noted and not os.path.isdir(folder):
            if event.scope.excepted:
                continue
            if folder == event.folder:
                turn.checkout = event.checkout
        if event.scope.has(folder, turn.checkout or None):
            wanted.append(turn)
    return wanted


def _before(held: list[Turn], read: list[Turn]) -> list[Turn]:
    """Return the waiting turns before those that a plugin has sent. It has told nothing of their ends."""
    ids = {turn.id for turn in read}
    return next((held[:position] for position, turn in enumerate(held) if turn.scope in ids), [])


def _ended(read: list[Turn], event: Event, sent: datetime) -> list[Turn]:
    """Return the turns that have ended, with the event's own reply if the transcript does not have it yet.

    The transcript may also be ahead of the event, if a prompt was queued.
    """
    said = own_words(event.response, event.adder, is_by_user=False)
    reply = Message("assistant", said.text)
    *earlier, last = read or [Turn()]
    if event.loses_context:
        return earlier  # a client also compacts in the middle of a turn
    if last.began and sent < last.began <= datetime.now(UTC):
        return earlier if event.transcript or not earlier else _ended(earlier, event, sent)
    answered = [turn for turn in earlier if turn.is_answered] or earlier
    if answered and _ends_with(answered[-1], reply) and not _ends_with(last, reply):
        return earlier
    last.is_off_record |= said.is_off_record
    has_reply = last.is_answered or any(last.messages[number].text == reply.text for number in last.replies)
    if reply.text and not (has_reply or last.is_unread):
        last.add(reply._replace(at=last.ended if last.messages else None))
    return [*earlier, last]


def _ends_with(turn: Turn, reply: Message) -> bool:
    return bool(turn.messages) and turn.messages[-1][:2] == reply[:2]

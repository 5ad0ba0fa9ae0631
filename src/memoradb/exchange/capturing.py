"""Store the turns of an assistant's session. Storing them again, or a fork of the session, adds only what is new.

What the user typed and each turn's final reply become memories; the narration between tool calls does not. A turn that
is off the record (see ``memory.text.off_record``) is left out, and hidden if it is stored.
"""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Iterable, Iterator
from datetime import datetime
from functools import cache
from hashlib import blake2b
from typing import Any, Final, NamedTuple, TypeAlias, TypeVar

from memoradb.core.errors import MemQLError
from memoradb.core.repository import Place, name_of_remote, place_of, place_without_git
from memoradb.memory.attribute import HasMemory
from memoradb.memory.model.conversation import Part, as_item
from memoradb.memory.operation import Operation
from memoradb.memory.operations.capture import capture
from memoradb.memory.operations.off_record import Exclusion, LeftOut, kept_out, leave_out
from memoradb.memory.operations.transfer import Among, erased_among
from memoradb.memory.reminding import CAPTURED
from memoradb.memory.selection import session_in
from memoradb.memory.text.redacting import HIDDEN, Redaction
from memoradb.memory.text.secrets import for_key

from .earlier_holders import capture_without_procedure
from .recurring import Recurring
from .transcripts import Turn, read_turns

BATCH: Final = 500
"""Messages per transaction."""
FILES_MAX: Final = 20

_KNOWN: Final = "UNWIND $keys AS key MATCH (:Memory {key: key}) RETURN collect(key)"
"""Matches forgotten memories too, so that they do not return."""
_PROGRESS: Final = "MATCH (s:Session {id: $session}) RETURN s.turn, s.turn_offset"

_Keys: TypeAlias = list[str]
"""A message's key, and the one that it has if it was stored without the id of its turn."""
T = TypeVar("T")
U = TypeVar("U")


class Captured(NamedTuple):
    """Numbers of messages."""

    added: int
    known: int


class _Entry(NamedTuple):
    """A message that is ready to be stored."""

    item: dict[str, Any]
    keys: _Keys
    secrets: int

    @property
    def text(self) -> str:
        """The text as it is stored."""
        return self.item["content"]

    @property
    def is_typed(self) -> bool:
        """Whether it is the user's."""
        return self.item["message"] == Part.PROMPT


def find_erased(database: HasMemory, items: list[dict[str, Any]]) -> Among:
    """Run ``erased_among``. An earlier release, which lacks it, has erased nothing."""
    return run_if_known(database, erased_among, {"items": items}, Among([], False))


def hide_stored(database: HasMemory, keys: list[str], space: str | None, **options: Any) -> None:
    """Run ``leave_out``. A holder or server of an earlier release cannot hide what it has."""
    run_if_known(database, leave_out, {"keys": keys, "space": space, **options}, LeftOut(0))


def run_if_known(database: HasMemory, operation: Operation[..., T], given: dict[str, Any], if_missing: U) -> T | U:
    """Run an operation that the holder or server may lack, if it is of an earlier release."""
    try:
        return database.memory.run(operation, given)
    except MemQLError as error:
        if not error.code.endswith("ProcedureNotFound"):
            raise
        return if_missing


def worth_keeping(turn: Turn, following: Turn) -> set[int]:
    """Return the positions of what the user typed, and of the final answer.

    A turn without a final answer keeps the assistant's last text if a prompt follows, which may refer to that text.
    """
    kept = {number for number, message in enumerate(turn.messages) if message.speaker == "user"}
    replies = [number for number in range(len(turn.messages)) if number not in kept]
    is_followed = bool(following.messages) and following.messages[0].speaker == "user"
    if replies and (turn.is_answered or is_followed):
        kept.add(replies[-1])
    return kept


class Capture:
    """Stores one session. ``folder`` is where the client works now; each turn's own folder counts if it exists."""

    def __init__(
        self, database: HasMemory, session: str, folder: str = "", space: str | None = None, is_here: bool = True
    ) -> None:
        self._database, self._folder, self._space, self._is_here = database, folder, space, is_here
        self._name, self._session = session, session_in(f"{CAPTURED}:{session}", space)
        self._place_of = cache(place_of)
        self._damaged: list[int] = []
        self._redaction = Redaction(database.execute(HIDDEN, {"space": space}).rows)
        self.masked = 0
        """Number of secrets left out of the new messages. They are masked here, not by the store."""
        self.with_erased = False
        """Whether a person asks for the erased messages too."""
        self.items: list[dict[str, Any]] = []
        """The messages that are worth keeping, with the keys that they have in the store."""
        self.left_out = 0
        """Number of messages of turns that are off the record."""
        rows = database.execute(_PROGRESS, {"session": self._session}).rows
        self._turn, self._offset_bytes = rows[0] if rows else (None, None)
        self._continued: str | None = None
        """The transcript, if it is not read from its start."""
        self._began_in = Place()
        """The place of the session's first turn."""

    def unread(self, path: str) -> Iterator[Turn]:
        """Yield a transcript's turns from the last one that was stored, or all if the file was rewritten."""
        offset = self._offset_bytes if isinstance(self._offset_bytes, int) else 0
        is_continued = offset and self._turn and next(read_turns(path, start_bytes=offset), Turn()).id == self._turn
        self._continued = path if is_continued else None
        if is_continued:
            self._began_in = self._place(next(read_turns(path), Turn()))
        return read_turns(path, self._damaged.append, offset if is_continued else 0)

    def kept_out(self, others: Iterable[str] = (), since: datetime | None = None) -> str | None:
        """Run ``kept_out`` for this session and some that it comes from."""
        given = {"sessions": [self._name, *filter(None, others)], "since": since, "space": self._space}
        return run_if_known(self._database, kept_out, given, Exclusion(None)).extent

    def store(self, turns: Iterable[Turn], ended: datetime | None = None) -> Captured:
        """Store what is new, in batches. ``ended`` is when the last turn ended, if it has just done so."""
        read = list(turns)  # the last one may keep out all the others
        if read and not self._continued:
            self._began_in = self._place(read[0])
        origins = {name for turn in read for name in (turn.session, turn.parent)}
        if any(turn.ends_capture for turn in read) or (read and self.kept_out(origins)):
            earlier = read_turns(self._continued) if self._continued else ()
            self._leave_out(self._keyed([*earlier, *read]), ended, is_whole=True)
            return Captured(0, 0)
        keyed = self._keyed(read)
        if off_record := [(turn, keys) for turn, keys in keyed if turn.is_off_record]:
            self._leave_out(off_record, ended if read[-1].is_off_record else None, is_whole=False)
        prepared: list[tuple[Turn, list[_Entry]]] = []
        for (turn, keys), following in zip(keyed, [*read[1:], Turn()], strict=False):
            if not turn.is_off_record:
                prepared.append((turn, list(self._entries(turn, keys, worth_keeping(turn, following)))))
        batch, added, turn = list[_Entry](), 0, Turn()
        for turn, entries in self._new(prepared):
            batch += entries
            if len(batch) >= BATCH:
                added, batch = added + self._write(batch, turn), []
        added += self._write(batch, turn)
        return Captured(added, sum(len(entries) for _, entries in prepared) - added)

    def _keyed(self, turns: list[Turn]) -> list[tuple[Turn, list[_Keys]]]:
        """Return each turn with the keys of all its messages. Without ids, equal messages are told apart by a count."""
        seen = Counter[str]()
        keyed: list[tuple[Turn, list[_Keys]]] = []
        for turn in turns:
            keys: list[_Keys] = []
            for message in turn.messages:
                said = f"{message.speaker}\n{for_key(message.text)}"
                if turn.id:
                    scopes = [f"turn:{turn.id}{self._space or ''}", self._session]
                else:
                    scopes = [f"{self._session}#{seen[said]}" if seen[said] else self._session]
                    seen[said] += 1
                keys.append([blake2b(f"{scope}\n{said}".encode(), digest_size=12).hexdigest() for scope in scopes])
            keyed.append((turn, keys))
        return keyed

    def _leave_out(self, keyed: list[tuple[Turn, list[_Keys]]], ended: datetime | None, is_whole: bool) -> None:
        self.left_out += sum(len(keys) for _, keys in keyed)
        periods = [(_us(turn.began), _us(turn.ended)) for turn, _ in keyed if turn.began and turn.ended]
        keys = [key for _, of_turn in keyed for of_message in of_turn for key in of_message]
        given = {"session": self._name, "whole": is_whole, "periods": periods, "ended": ended}
        hide_stored(self._database, keys, self._space, **given)

    def _entries(self, turn: Turn, keys: list[_Keys], kept: set[int]) -> Iterator[_Entry]:
        place, latest = self._place(turn), None
        for number, message in enumerate(turn.messages):
            text, secrets = self._redaction.masked(message.text)  # narration too may name a secret that is repeated
            if number not in kept:
                continue
            latest = message.at and max(message.at, latest or message.at)  # a queued prompt may be dated too early
            text = self._redaction.storable(text)
            item = {"content": text, "speaker": message.speaker, "at": latest, "key": keys[number][0]}
            item |= {"source": "user_input" if message.speaker == "user" else "llm_inference", "project": place.project}
            if message.speaker == "user":
                item["message"] = Part.PROMPT
            elif number == len(turn.messages) - 1 and turn.is_answered:
                inside = os.path.join(turn.folder or self._folder, "")
                changed = [path.removeprefix(inside) for path in dict.fromkeys(turn.changed)][:FILES_MAX]
                branch = "" if place.projects and not place.is_repository else place.branch
                item |= {"message": Part.REPLY, "branch": branch or "HEAD", "changed": changed or None}
            else:
                item["message"] = Part.UNFINISHED
            yield _Entry(item, keys[number], secrets)

    def _new(self, prepared: list[tuple[Turn, list[_Entry]]]) -> Iterator[tuple[Turn, list[_Entry]]]:
        """Yield each turn with its entries that are not stored and do not recur. Give each reply its prompt."""
        every = [entry for _, entries in prepared for entry in entries]
        keys = [key for entry in every for key in entry.keys]
        known = set(self._database.execute(_KNOWN, {"keys": keys}).rows[0][0]) if keys else set()
        for entry in every:
            key = next((key for key in entry.keys if key in known), entry.keys[0])
            self.items.append({"key": key, "content": entry.text, "space": self._space, "session": self._session})
        openings = [entries[0] for _, entries in prepared if entries and known.isdisjoint(entries[0].keys)]
        recurring = Recurring(self._database, self._session, self._space, (entry.text for entry in openings))
        if openings and (self._continued or openings[0] is every[0]):
            recurring.read_typed()
        was_asked = False
        for turn, entries in prepared:
            recurring.typed.update(entry.text for entry in entries if entry.is_typed)
            new = [entry for entry in entries if known.isdisjoint(entry.keys)]
            prompt = next((entry for entry in entries if entry.is_typed), None)
            for reply in (entry for entry in new if prompt and not entry.is_typed):
                reply.item["answers"] = next((key for key in prompt.keys if key in known), prompt.keys[0])
            if new and turn.is_answered and not turn.changed and new[0] is entries[0]:
                new = _not_recurring(recurring, entries, new, was_asked)
            was_asked = bool(entries) and entries[-1].text.rstrip().endswith(("?", "\uff1f"))
            known.update(entry.keys[0] for entry in new)
            yield turn, list({entry.keys[0]: entry for entry in new}.values())

    def _place(self, turn: Turn) -> Place:
        """Return where a turn belongs. Without git, a session that enters a subfolder stays in its project."""
        place = self._place_of_folder(turn)
        has_descended = not place.is_repository and self._began_in.project in place.projects
        return self._began_in if has_descended else place

    def _place_of_folder(self, turn: Turn) -> Place:
        folder = turn.folder if self._is_here and os.path.isdir(turn.folder) else self._folder
        if not folder and turn.folder:  # it was deleted, or is on another machine
            name = name_of_remote(turn.remote) or (turn.folder if turn.branch not in ("", "HEAD") else None)
            return Place((name,), turn.branch) if name else place_without_git(turn.folder)
        place = self._place_of(folder) if self._is_here else Place()
        return place._replace(branch=turn.branch) if place.is_repository and turn.branch else place

    def _not_erased(self, entries: list[_Entry]) -> list[_Entry]:
        items = [as_item(entry.item) | {"session": self._session, "space": self._space} for entry in entries]
        erased = set(find_erased(self._database, items).places if items and not self.with_erased else ())
        return [entry for place, entry in enumerate(entries) if place not in erased]

    def _write(self, batch: list[_Entry], last: Turn) -> int:
        if new := self._not_erased(batch):
            self.masked += (secrets := sum(entry.secrets for entry in new))
            reason = f"Messages captured: {len(new)}. Secrets left out: {secrets}."
            if damaged := self._damaged:
                reason += f" Damaged lines in the transcript: {len(damaged)}, the first at line {damaged[0]}."
            shared = {"session": self._session, "concepts": CAPTURED, "reason": reason, "space": self._space}
            given = {"session": self._session, "items": [entry.item | shared for entry in new]}
            given |= {"turn": last.id or None, "offset": last.offset_bytes or None}
            if run_if_known(self._database, capture, given | {"keep_secrets": True}, None) is None:
                capture_without_procedure(self._database, **given)
        return len(new)


def _not_recurring(recurring: Recurring, entries: list[_Entry], new: list[_Entry], was_asked: bool) -> list[_Entry]:
    """Return the ``new`` entries of an answered turn, without those that an earlier run has stored."""
    prompt, reply, project = entries[0], entries[-1], entries[0].item["project"]
    if len(entries) == 1:
        return [] if recurring.is_known_reply(reply.text, project) else new
    if len(entries) > 2:
        return new
    if len(new) == 1:  # the reply is stored, and so was taken for that of a further run
        return [] if recurring.has(prompt.text, project) else new
    if recurring.is_known_run(prompt.text, reply.text, project, was_asked):
        return []
    earlier = recurring.key_of(prompt.text, project)
    recurring.add(prompt.text, reply.text, project, earlier or prompt.keys[0])
    if earlier is None:
        return new
    reply.item["answers"] = earlier
    return [reply]


def _us(time: datetime) -> int:
    return round(time.timestamp() * 1e6)

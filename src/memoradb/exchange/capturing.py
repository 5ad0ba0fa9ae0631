"""Store the turns of an assistant's session. Storing them again, or a fork of the session, adds only what is new.

What the user typed and each turn's final reply become memories; the narration between tool calls does not, unless the
user has answered it. A turn that is off the record (see ``memory.text.off_record``) is left out, and hidden if it is
stored. What the user has rewound is left out too, and kept from models if it is stored.
"""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from datetime import UTC, datetime
from hashlib import blake2b
from itertools import pairwise, zip_longest
from pathlib import PureWindowsPath
from typing import Any, Final, NamedTuple, TypeAlias

from memoradb.core.host.repository import SHARED_BRANCHES, Place, name_of_remote, place_without_git
from memoradb.memory.attribute import HasMemory
from memoradb.memory.model.conversation import Part, Storing, as_item, session_in
from memoradb.memory.operations.capture import capture
from memoradb.memory.operations.off_record import kept_out, leave_out
from memoradb.memory.operations.transfer import Among, erased_among, too_old_among
from memoradb.memory.operations.turns import erased_turns, link_turns, withhold_turns
from memoradb.memory.reminding import CAPTURED
from memoradb.memory.text.contact_details import details_in
from memoradb.memory.text.off_record import EXTENTS, Extent
from memoradb.memory.text.redacting import Redaction, without_private
from memoradb.memory.text.secrets import for_key, without_secrets

from .recurring import Opening, Recurring
from .stored_messages import StoredMessages
from .transcripts import Message, Turn, first_turn, read_turns
from .unwritten import Unwritten

BATCH: Final = 500
"""Messages per transaction."""
FILES_MAX: Final = 20

_EPOCH: Final = datetime.fromtimestamp(0, UTC)
_PROGRESS: Final = "MATCH (s:Session {id: $session}) RETURN s.turn, s.turn_offset"
_CAPTURED_LIVE: Final = """\
MATCH (m:Memory)-[:IN_SESSION]->(:Session {id: $session}) WHERE m.message IS NOT NULL AND m.sources IS NULL
RETURN m.content, m.at"""

_Keys: TypeAlias = list[str]
"""A message's key, and the one that it has if it was stored without the id of its turn."""


class Captured(NamedTuple):
    """Numbers of messages."""

    added: int
    known: int


class _Progress(NamedTuple):
    """The last stored turn of a session, at which the next reading begins."""

    turn: str = ""
    offset_bytes: int = 0


class News(NamedTuple):
    """New messages of one session, ready to be written."""

    session: str
    items: list[dict[str, Any]]
    secrets: int
    turn: str | None
    """The id of the last one's turn."""
    offset_bytes: int | None
    """Where that turn begins in the transcript."""


class _Entry(NamedTuple):
    """A message that is ready to be stored."""

    item: dict[str, Any]
    keys: _Keys
    secrets: int
    model: str

    @property
    def text(self) -> str:
        """The text as it is stored."""
        return self.item["content"]

    @property
    def is_typed(self) -> bool:
        """Whether it is the user's."""
        return self.item["message"] == Part.PROMPT


class _Keyed(NamedTuple):
    """A turn with the keys of its messages and of its notices."""

    turn: Turn
    keys: list[_Keys]
    notices: list[_Keys]


def _session_id(session: str, space: str | None) -> str:
    return session_in(f"{CAPTURED}:{session}", space)


def _progress_of(database: HasMemory, session_id: str) -> _Progress | None:
    """Return how far a session is read, or None if nothing of it is stored."""
    rows = database.execute(_PROGRESS, {"session": session_id}).rows
    if not rows:
        return None
    turn, offset = rows[0]
    return _Progress(turn, offset) if turn and isinstance(offset, int) else _Progress()


def unread_bytes(database: HasMemory, session: str, space: str | None, path: str) -> int | None:
    """Return the size of a transcript from its last stored turn on, or None if nothing of the session is stored.

    ``Capture.unread`` reads more if it then finds that the transcript was rewritten or rewound.

    Raises:
        OSError: the file cannot be read.
    """
    path = os.path.expanduser(path)
    if not os.path.isfile(path) or (progress := _progress_of(database, _session_id(session, space))) is None:
        return None
    with open(path, "rb") as file:
        size = file.seek(0, os.SEEK_END)
    return size - progress.offset_bytes if progress.offset_bytes < size else size


def find_erased(database: HasMemory, items: list[dict[str, Any]]) -> Among:
    """Run ``erased_among``."""
    return database.memory.run(erased_among, {"items": items})


def hide_stored(database: HasMemory, keys: list[str], space: str | None, **options: Any) -> None:
    """Run ``leave_out``."""
    database.memory.run(leave_out, {"keys": keys, "space": space, **options})


def write_news(database: HasMemory, all_news: Sequence[News], remark: str = "", **of_stored: list[Any]) -> int:
    """Store messages in one transaction, and return their number without those that a mark keeps out, which get no id.

    ``of_stored`` are the inputs of ``capture`` that correct the last session. ``remark`` is added to the history.
    """
    count, secrets = sum(len(news.items) for news in all_news), sum(news.secrets for news in all_news)
    reason = f"Messages captured: {count}. Secrets left out: {secrets}.{remark}"
    *earlier, last = ({"session": news.session, "turn": news.turn, "offset": news.offset_bytes} for news in all_news)
    items = [item | {"reason": reason} for news in all_news for item in news.items]
    given = last | of_stored | {"items": items, "keep_secrets": True}
    if earlier:
        given["earlier"] = earlier
    return sum(map(bool, database.memory.run(capture, given).ids))


def worth_keeping(turn: Turn, following: Turn) -> set[int]:
    """Return the positions of what the user typed, of what they answered, and of the final replies, unless rewound.

    A turn without a final reply keeps the assistant's last text if a prompt follows, which may refer to that text.
    """
    kept = set(turn.replies)
    latest: list[int] = []  # the assistant's last text, and the plan or question that it has put since
    for number, message in enumerate(turn.messages):
        if message.speaker == "user":
            kept.add(number)
            if message.is_of_call:
                kept.update(latest)
        elif message.is_of_call:
            latest = [*(text for text in latest if not turn.messages[text].is_of_call), number]
        else:
            latest = [number]
    is_followed = bool(following.messages) and following.messages[0].speaker == "user"
    if turn.is_answered or is_followed:
        kept.update(latest)
    return {number for number in kept if turn.rewound_from is None or number < turn.rewound_from}


def with_following(turns: list[Turn]) -> list[tuple[Turn, Turn]]:
    """Pair each turn with the next one in which anything is said. After the last comes an empty one."""
    pairs, following = list[tuple[Turn, Turn]](), Turn()
    for turn in reversed(turns):
        pairs.append((turn, following))
        if turn.messages or turn.is_off_record:
            following = turn
    return pairs[::-1]


class Capture:
    """Stores one session. ``folder`` is where the client works now; each turn's own folder counts if it exists.

    With a ``batch``, the last new messages may be left in ``news``, for the caller to write with those of others.
    """

    def __init__(
        self,
        database: HasMemory,
        session: str,
        folder: str = "",
        space: str | None = None,
        is_here: bool = True,
        batch: Unwritten | None = None,
    ) -> None:
        self._database, self._folder, self._space, self._is_here = database, folder, space, is_here
        self._name, self._session = session, _session_id(session, space)
        self._may_wait = batch is not None
        self._batch = batch or Unwritten(database, space)
        if self._session in self._batch.sessions:
            self._batch.write()
        self._damaged: list[int] = []
        self._redaction = Redaction(self._batch.known.hidden)
        self.news: News | None = None
        """The messages that ``store`` has left to the caller, and has counted as known."""
        self.masked = 0
        """Number of secrets left out of the new messages. They are masked here, not by the store."""
        self.is_delegated = False
        """Whether another assistant wrote the prompts."""
        self.with_erased = False
        """Whether a person asks for the erased messages too."""
        self.is_late = False
        """Whether the turns have waited for this capture. An erasure in the meantime could not find them."""
        self.is_too_early: Callable[[Turn], bool] = lambda _: False
        """Such a turn is not stored. It may still take stored ones off the record, or be rewound."""
        self.has_earlier_turns = self.has_calls = True
        """What the client tells. A plugin sends only the latest turn, and mere events also lack its tool calls."""
        self.items: list[dict[str, Any]] = []
        """The messages that are worth keeping, with the keys that they have in the store."""
        self.models: dict[str, str] = {}
        """By those keys, the models that wrote the replies."""
        self._kept: list[_Entry] = []
        """The messages that are stored or new. Unlike ``items``, they lack those that stay out."""
        self.left_out = 0
        """Number of messages of turns that are off the record."""
        self.too_old = 0
        """Number of new messages that a rule of retention has kept out."""
        progress = _progress_of(database, self._session)
        self._is_stored, self._progress = progress is not None, progress or _Progress()
        self._continued: str | None = None
        """The transcript, if it is not read from its start."""
        self._began_in = Place()
        """The place of the session's first turn."""

    def unread(self, path: str) -> list[Turn]:
        """Return a transcript's turns from the last one that was stored, or all if it was rewritten or rewound."""
        turn, offset = self._progress
        is_continued = offset and first_turn(path, offset).id == turn
        self._continued = path if is_continued else None
        if is_continued:
            self._began_in = self._place(first_turn(path))
        return read_turns(path, self._damaged.append, offset if is_continued else 0)

    def not_captured(self, turns: list[Turn]) -> list[Turn]:
        """Leave out the imported turns of a personal assistant that its plugin has sent, or could have."""
        if not any(turn.is_personal for turn in turns):
            return turns
        self._heed_batch(turns)
        rows = self._database.execute(_CAPTURED_LIVE, {"session": self._session}).rows
        texts, since = {text for text, _ in rows}, min((at for _, at in rows if at), default=None)

        def is_captured(turn: Turn) -> bool:
            said = (self._redaction.storable(without_secrets(message.text)[0]) for message in turn.messages)
            return since is not None and ((turn.ended or _EPOCH) >= since or not texts.isdisjoint(said))

        return [turn for turn in turns if turn.is_off_record or not is_captured(turn)]

    def kept_out(self, others: Iterable[str] = (), since: datetime | None = None) -> Extent | None:
        """Run ``kept_out`` for this session and some that it comes from."""
        given = {"sessions": [self._name, *filter(None, others)], "since": since, "space": self._space}
        found = self._database.memory.run(kept_out, given)
        return next((extent for extent in EXTENTS if extent == found.extent), None)

    def store(self, turns: Iterable[Turn], ended: datetime | None = None) -> Captured:
        """Store what is new, in batches. ``ended`` is when the last turn ended, if it has just done so."""
        read = list(turns)  # the last one may keep out all the others
        self._heed_batch(read)
        if read and not self._continued:
            self._began_in = self._place(read[0])
        origins = {name for turn in read for name in (turn.session, turn.parent)}
        is_whole = any(turn.ends_capture for turn in read) or bool(read and self.kept_out(origins))
        self._withhold(read, is_whole, has_just_ended=ended is not None)
        if is_whole:
            earlier = read_turns(self._continued) if self._continued else ()
            self._leave_out(self._keyed([*earlier, *read]), ended, is_whole=True)
            return Captured(0, 0)
        keyed = self._keyed(read)
        if off_record := [one for one in keyed if one.turn.is_off_record]:
            self._leave_out(off_record, ended if read[-1].is_off_record else None, is_whole=False)
        prepared: list[tuple[Turn, list[_Entry]]] = []
        for (turn, keys, _), (_, following) in zip(keyed, with_following(read), strict=True):
            if not (turn.is_off_record or self.is_too_early(turn)):
                prepared.append((turn, list(self._entries(turn, keys, worth_keeping(turn, following)))))
        known = sum(len(entries) for _, entries in prepared) + self.too_old
        added = self._store_entries(keyed, prepared, ended)
        return Captured(added, known - added - self.too_old)

    def join_batch(self) -> None:
        """Tell the batch what waits of this session, after ``store``."""
        keys = [*(item["key"] for item in self.items), *(key for entry in self._kept for key in entry.keys)]
        prompts = (entry.text for entry in self._kept if entry.is_typed)
        self._batch.add(self._session, keys, [entry.text for entry in self._kept], prompts)

    def _heed_batch(self, turns: list[Turn]) -> None:
        """Write the batch if it may hide a detail of these turns, which must then be masked."""
        texts = (message.text for turn in turns for message in turn.messages)
        if self._batch.details and any(self._batch.details & details_in(text) for text in texts):
            self._batch.write()
            self._redaction = Redaction(self._batch.known.hidden)

    def _store_entries(
        self, keyed: list[_Keyed], prepared: list[tuple[Turn, list[_Entry]]], ended: datetime | None
    ) -> int:
        """Store the new entries, correct what is stored of the turns, and return the number of new ones."""
        notices = [keys for one in keyed for keys in one.notices]
        rewound = [keys for turn, of_turn, _ in keyed for keys in _rewound(turn, of_turn)]
        every = [entry for _, entries in prepared for entry in entries]
        wanted = [key for keys in (*notices, *rewound, *(entry.keys for entry in every)) for key in keys]
        if not self._batch.keys.isdisjoint(wanted):  # a fork
            self._batch.write()
        stored = StoredMessages(self._database, self._session, wanted)
        for entry in every:
            key = stored.key_among(entry.keys) or entry.keys[0]
            self.items.append({"key": key, "content": entry.text, "space": self._space, "session": self._session})
            if entry.model:
                self.models[key] = entry.model
        new = self._not_too_old(list(self._new(prepared, stored)))
        if new and not self.with_erased and self._batch.known.has_erased:
            erased = self._erased_turns(prepared, stored, ended if prepared[-1][0] is keyed[-1].turn else None)
            new = self._not_erased([(turn, entry) for turn, entry in new if id(turn) not in erased])
        for keys in notices:
            stored.mark_notice(keys)
        added = {entry.keys[0]: entry for _, entry in new}
        for _, entries in prepared:
            _link(entries, added, stored)
        for keys in rewound:
            stored.mark_rewound(keys)
        _place_late(every, added, stored)
        self._kept = [entry for entry in every if entry.keys[0] in added or stored.key_among(entry.keys)]
        # The corrections may name any new message, so they go with the last batch.
        batches = [new[start : start + BATCH] for start in range(0, len(new), BATCH)] or [[]]
        count = sum(self._write(batch) for batch in batches[:-1])
        removed = [{"after": turn.ended or _EPOCH, "until": turn.rewound_at} for turn, _, _ in keyed if turn.rewound_at]
        if stored.corrections or removed or any(turn.stored for turn, _ in prepared) or not self._may_wait:
            count += self._write(batches[-1], corrections=stored.corrections, rewound=removed)
            self._link_stored(prepared, stored)
        elif new:
            self.news = self._news_of(batches[-1])
        return count

    def _stored_by(self, turn: Turn) -> list[Storing]:
        """Return what a turn has stored, with the texts as the store has them."""
        return [{**one, "text": without_secrets(without_private(one["text"]))[0].strip()} for one in turn.stored]

    def _link_stored(self, prepared: list[tuple[Turn, list[_Entry]]], stored: StoredMessages) -> None:
        turns: list[dict[str, Any]] = []
        for turn, entries in prepared:
            if turn.stored:
                keys = {stored.key_among(entry.keys) or entry.keys[0] for entry in entries}
                turns.append({"keys": sorted(keys), "stored": self._stored_by(turn)})
        if turns:
            self._batch.write()
            self._database.memory.run(link_turns, {"turns": turns, "space": self._space})

    def _withhold(self, read: list[Turn], is_whole: bool, has_just_ended: bool) -> None:
        """Hide what private turns have stored, and an earlier turn that the client does not send again."""
        private = [turn for turn in read if turn.is_off_record and not turn.only_forgets]
        given: dict[str, Any] = {"stored": [one for turn in private for one in self._stored_by(turn)]}
        if self.has_earlier_turns:
            given["previous"] = has_just_ended and bool(read) and read[-1].takes_previous
        elif not is_whole and (first := next((turn for turn in read if turn.is_off_record), None)):
            given |= {"alone": True, "previous": read[0].takes_previous, "private": bool(private)}
            given["since"] = None if self.has_calls else first.began
        if any(given.values()):
            self._batch.write()
            self._database.memory.run(withhold_turns, given | {"session": self._name, "space": self._space})

    def _erased_turns(
        self, prepared: list[tuple[Turn, list[_Entry]]], stored: StoredMessages, ended: datetime | None
    ) -> set[int]:
        """Return the ``id`` of each turn that stays out whole. ``ended`` is when the last one ended, if just now."""
        asked: dict[int, dict[str, Any]] = {}
        follows_known = bool(self._continued)
        for (turn, entries), following in zip_longest(prepared, prepared[1:]):
            new = [entry.item for entry in entries if not stored.key_among(entry.keys)]
            is_known = len(new) < len(entries)
            follows_known |= is_known
            if not new:
                continue
            # No event tells of an interruption, so such a turn may wait to be captured with the next.
            until = (None if turn.is_answered else following[0].ended) if following else ended
            if self.is_late:
                until = datetime.now(UTC)
            if turn.is_personal:  # it was captured with other times, so only its place in the session tells it
                new = [item | {"at": None} for item in new]
            asked[id(turn)] = {
                "items": [{name: item[name] for name in ("content", "speaker", "at")} for item in new],
                "stored": self._stored_by(turn),
                "began": turn.began,
                "ended": until or (turn.ended if turn.is_answered or following else datetime.now(UTC)),
                "has_waited": self.is_late,
                "is_known": is_known,
                "follows_known": follows_known,
            }
        given = {"session": self._name, "turns": list(asked.values()), "space": self._space}
        places = set(self._database.memory.run(erased_turns, given).places)
        erased = {turn for place, turn in enumerate(asked) if place in places}
        for (before, _), (turn, _) in pairwise(prepared):  # earlier releases stored nothing of a turn of mere answers
            answers = [message.is_of_call for message in turn.messages if message.speaker == "user"]
            if id(before) in erased and answers and all(answers):
                erased.add(id(turn))
        return erased

    def _keyed(self, turns: list[Turn]) -> list[_Keyed]:
        seen = Counter[str]()
        keyed: list[_Keyed] = []
        for turn in turns:
            keys = [self._keys(turn, message, seen) for message in turn.messages]
            keyed.append(_Keyed(turn, keys, [self._keys(turn, notice, seen) for notice in turn.notices]))
        return keyed

    def _keys(self, turn: Turn, message: Message, seen: Counter[str]) -> _Keys:
        """Return the keys of a message. Without ids, equal messages are told apart by their count in ``seen``."""
        said = f"{message.speaker}\n{for_key(message.with_context or message.text)}"
        if id := message.scope or turn.id:
            scopes = [f"turn:{id}{self._space or ''}", self._session]
        else:
            scopes = [f"{self._session}#{seen[said]}" if seen[said] else self._session]
            seen[said] += 1
        return [blake2b(f"{scope}\n{said}".encode(), digest_size=12).hexdigest() for scope in scopes]

    def _leave_out(self, keyed: list[_Keyed], ended: datetime | None, is_whole: bool) -> None:
        self.left_out += sum(len(one.keys) for one in keyed)
        periods = [(_us(turn.began), _us(turn.ended)) for turn, _, _ in keyed if turn.began and turn.ended]
        keys = [key for one in keyed for of_message in (*one.keys, *one.notices) for key in of_message]
        given = {"session": self._name, "whole": is_whole, "periods": periods, "ended": ended}
        self._batch.write()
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
            is_persons = message.speaker == "user" and not self.is_delegated
            item |= {"source": "user_input" if is_persons else "llm_inference", "project": place.project}
            if message.speaker == "user":
                item["message"] = Part.PROMPT
                if not turn.replies and place.is_repository and place.branch not in SHARED_BRANCHES:
                    item["branch"] = place.branch  # no reply tells in which worktree this work is to go on
            elif number in turn.replies:
                inside = os.path.join(turn.folder or self._folder, "")
                paths = turn.changed if number == turn.replies[-1] else []
                changed = [path.removeprefix(inside) for path in dict.fromkeys(paths)][:FILES_MAX]
                branch = "" if place.projects and not place.is_repository else place.branch
                item |= {"message": Part.REPLY, "branch": branch or "HEAD", "changed": changed or None}
            else:
                item["message"] = Part.UNFINISHED
            yield _Entry(item, keys[number], secrets, turn.messages[number].model)

    def _new(self, prepared: list[tuple[Turn, list[_Entry]]], stored: StoredMessages) -> Iterator[tuple[Turn, _Entry]]:
        """Yield the entries that are not stored and do not recur, each with its turn."""
        firsts = [entries[0] for _, entries in prepared if entries]
        openings = [entry for entry in firsts if not stored.key_among(entry.keys)]
        texts = [entry.text for entry in openings]
        recurring = Recurring(self._database, self._session, self._space, texts)
        if self._batch.texts and recurring.depends_on(self._batch, _openings(prepared, stored)):
            self._batch.write()
            recurring = Recurring(self._database, self._session, self._space, texts)
        if openings and self._is_stored and (self._continued or openings[0] is firsts[0]):
            recurring.read_typed()
        was_asked, taken = False, set[str]()
        for turn, entries in prepared:
            for entry in entries:
                if entry.is_typed:
                    recurring.note_typed(entry.text)
            new = [entry for entry in entries if not stored.key_among(entry.keys) and entry.keys[0] not in taken]
            has_reply = bool(entries) and entries[-1].item["message"] == Part.REPLY
            if new and has_reply and not turn.changed and new[0] is entries[0]:
                new = _not_recurring(recurring, entries, new, was_asked)
            was_asked = bool(entries) and entries[-1].text.rstrip().endswith(("?", "\uff1f"))
            taken.update(entry.keys[0] for entry in new)
            for entry in {entry.keys[0]: entry for entry in new}.values():
                yield turn, entry

    def _place(self, turn: Turn) -> Place:
        """Return where a turn belongs. Without git, a session that enters a subfolder stays in its project."""
        place = Place() if turn.is_personal else self._place_of_folder(turn)
        has_descended = not place.is_repository and self._began_in.project in place.projects
        return self._began_in if has_descended else place

    def _place_of_folder(self, turn: Turn) -> Place:
        folder = turn.folder if self._is_here and os.path.isdir(turn.folder) else self._folder
        place = self._batch.place_of(turn.checkout or folder) if self._is_here else Place()
        if turn.folder and not (place.is_repository or os.path.isdir(folder)):  # deleted, or on another machine
            had_git = turn.branch not in ("", "HEAD") or "worktrees" in PureWindowsPath(turn.folder).parts
            name = name_of_remote(turn.remote) or (turn.folder if had_git else None)
            return Place((name,), turn.branch) if name else place_without_git(turn.folder)
        return place._replace(branch=turn.branch) if place.is_repository and turn.branch else place

    def _not_too_old(self, new: list[tuple[Turn, _Entry]]) -> list[tuple[Turn, _Entry]]:
        """Leave out the turns that a rule of retention would delete at once."""
        if not new or not self._batch.known.has_retention:
            return new
        young: set[int] = set()
        for start in range(0, len(new), BATCH):
            batch = new[start : start + BATCH]
            items = [as_item(entry.item) | {"session": self._session, "space": self._space} for _, entry in batch]
            old = set(self._database.memory.run(too_old_among, {"items": items}).places)
            young.update(id(turn) for place, (turn, _) in enumerate(batch) if place not in old)
        kept = [(turn, entry) for turn, entry in new if id(turn) in young]
        self.too_old += len(new) - len(kept)
        return kept

    def _not_erased(self, new: list[tuple[Turn, _Entry]]) -> list[tuple[Turn, _Entry]]:
        items = [as_item(entry.item) | {"session": self._session, "space": self._space} for _, entry in new]
        erased: set[int] = set()
        for start in range(0, len(items), BATCH):
            erased.update(start + place for place in find_erased(self._database, items[start : start + BATCH]).places)
        return [one for place, one in enumerate(new) if place not in erased]

    def _write(self, batch: list[tuple[Turn, _Entry]], **of_stored: list[Any]) -> int:
        """Store some entries now, and return the number that ``write_news`` does."""
        if not batch and not any(of_stored.values()):
            return 0
        remark = ""
        if damaged := self._damaged:
            remark = f" Damaged lines in the transcript: {len(damaged)}, the first at line {damaged[0]}."
        self._batch.write()
        return write_news(self._database, [self._news_of(batch)], remark, **of_stored)

    def _news_of(self, batch: list[tuple[Turn, _Entry]]) -> News:
        self.masked += (secrets := sum(entry.secrets for _, entry in batch))
        shared = {"session": self._session, "concepts": CAPTURED, "space": self._space}
        last = batch[-1][0] if batch else Turn()
        items = [entry.item | shared for _, entry in batch]
        return News(self._session, items, secrets, last.id or None, last.offset_bytes or None)


def _rewound(turn: Turn, keys: list[_Keys]) -> list[_Keys]:
    return [] if turn.rewound_from is None else keys[turn.rewound_from :]


def _link(entries: list[_Entry], added: dict[str, _Entry], stored: StoredMessages) -> None:
    """Give each reply of a turn its prompt, the first one since the last reply. Confirm the stored messages."""
    prompt: _Entry | None = None
    is_open = False
    for entry in entries:
        if entry.is_typed and not is_open:
            prompt = entry
        is_open = entry.is_typed
        stored_prompt = stored.key_among(prompt.keys) if prompt else None
        answers = stored_prompt or (prompt.keys[0] if prompt else None)
        if key := stored.key_among(entry.keys):
            is_there = stored_prompt is not None or answers in added
            stored.confirm(key, entry.item["message"], answers if is_there else None, entry.item.get("changed") or [])
        elif answers and not entry.is_typed:
            entry.item.setdefault("answers", answers)  # that of a recurring prompt is in another session


def _place_late(entries: list[_Entry], added: dict[str, _Entry], stored: StoredMessages) -> None:
    """Tell each new message that comes before a stored one which message it follows."""
    before = ""
    waiting: list[tuple[_Entry, str]] = []
    seen: set[str] = set()
    for entry in entries:
        key = stored.key_among(entry.keys) or entry.keys[0]
        if key in seen:
            continue
        seen.add(key)
        if key in added:
            waiting.append((added[key], before))
            before = key
        elif stored.is_own(key):
            for late, follows in waiting:
                late.item["follows"] = follows
            waiting, before = [], key


def _openings(prepared: list[tuple[Turn, list[_Entry]]], stored: StoredMessages) -> Iterator[Opening]:
    """Yield the turns about which ``_not_recurring`` may ask."""
    typed: set[str] = set()
    for _, entries in prepared:
        typed.update(entry.text for entry in entries if entry.is_typed)
        if len(entries) in (1, 2) and not stored.key_among(entries[0].keys):
            prompt = entries[0].text if len(entries) == 2 else None
            is_reply_stored = stored.key_among(entries[-1].keys) is not None
            yield Opening(prompt, entries[-1].text, is_alone=len(typed) <= 1, is_reply_stored=is_reply_stored)


def _not_recurring(recurring: Recurring, entries: list[_Entry], new: list[_Entry], was_asked: bool) -> list[_Entry]:
    """Return the ``new`` entries of an answered turn, without those that an earlier run has stored."""
    prompt, reply, project = entries[0], entries[-1], entries[0].item["project"]
    if len(entries) == 1:
        return [] if recurring.is_known_reply(reply.text, project) else new
    if len(entries) > 2:
        return new
    asked = recurring.asked(prompt.text, project, prompt.item["at"] or datetime.now(UTC))
    if len(new) == 1:  # the reply is stored, and so was taken for that of a further run
        return [] if recurring.has(asked) else new
    if recurring.is_known_run(asked, reply.text, was_asked):
        return []
    earlier = recurring.key_of(asked)
    recurring.add(asked, reply.text, earlier or prompt.keys[0])
    if earlier is None:
        return new
    reply.item["answers"] = earlier
    return [reply]


def _us(time: datetime) -> int:
    return round(time.timestamp() * 1e6)

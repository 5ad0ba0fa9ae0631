"""The record of what clients asked and were given.

It lives beside the graph, so reads stay reads. A reader only queues its question. A timer thread then removes secrets
and appends JSON lines to ``questions/NUMBER.jsonl``, without syncing: a crash may lose the latest questions.

The questions of a turn that is off the record lose their texts, also after they were written. Those of a turn
that is not captured are written without their wording.
"""

from __future__ import annotations

import re
import threading
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import closing, suppress
from functools import cached_property
from itertools import takewhile
from typing import TYPE_CHECKING, Any, Final, Literal, NamedTuple

import msgspec

from memoradb.core.concurrency.locks import SectionLock
from memoradb.core.errors import StorageError
from memoradb.core.spaces import ALL, NONE, Spaces, SpaceSet

from ..text.secrets import without_secrets

if TYPE_CHECKING:
    from memoradb.storage.engine import Engine

OFF: Final = "memory.questions.off"
"""Name of the graph note that stops the recording."""
FILE_BYTES: Final = 512 << 10
FILES_MAX: Final = 32
FLUSH_SECONDS: Final = 0.5
QUEUED_MAX: Final = 4_096
"""Questions that may wait for a slow disk; beyond that, the oldest are dropped."""
TEXT_MAX: Final = 2_000
"""Characters kept of each input, and of a reply."""
EXCERPT_MAX: Final = 300
"""Characters kept of each memory."""
ITEMS_MAX: Final = 100
"""Memories kept of an answer, and items of an input."""
TURN_US: Final = 600 * 10**6
"""How long a turn is taken to last, before or after a call, if no hook tells its start or its end."""
PROMPTS_MAX: Final = 1_000
"""The number of prompts whose times are kept, and of periods that may still get questions."""
STORED: Final = "store"
"""The ``operation`` of an entry that is no question. It tells a later holder which memories a session has stored."""
COMPACTED: Final = "compact"
"""The same for a compaction, whose briefing may never be delivered."""
UNCAPTURED: Final = "uncaptured:"
"""Precedes a hook's ``turn`` if that is not captured. A server of 0.9.0 would refuse an input of its own for this."""
TOOL_CALL: Final = ("output", "command", "files")
"""The inputs that ``remind`` has instead of a prompt."""

_SETTING: Final = ("session", "agent", "current_session", "space", "spaces")
"""The inputs that an entry without its wording keeps. They tell a later holder what each session was given."""
_ID: Final = re.compile(r'"(0[0-9a-z]{15})"')
_CLIENT: Final = re.compile(rb'\n{"time_us":\d+,"client":("(?:[^"\\\n]|\\.)*")')
_encode: Final = msgspec.json.Encoder().encode


class Known(msgspec.Struct, frozen=True, array_like=True, omit_defaults=True):
    """The state of a memory when a session last heard of it. It has no text, and so may outlive an erasure."""

    version: int = 1
    checksum: int | None = None
    """That of its text. A record that has lost its texts has lost this too."""
    holds: bool = True
    thread: str | None = None
    """For a message that was quoted without its id, the id of the quotation."""
    stored_after: int = -1
    """If the session has stored it, the log position before that. A reader may not see the write yet."""
    is_stale: bool = False

    def has_other_text(self, present: Known) -> bool:
        """Return whether the text has changed since, or may have."""
        return self.version != present.version if self.checksum is None else self.checksum != present.checksum

    def differs_from(self, present: Known) -> bool:
        """Return whether the session needs to hear of the memory again."""
        if self.holds and present.holds:
            return self.has_other_text(present) or self.is_stale != present.is_stale
        return self.holds != present.holds


class Asked(msgspec.Struct, omit_defaults=True):
    """One read by a client."""

    time_us: int
    client: str
    operation: str
    inputs: Mapping[str, Any]
    given: Sequence[tuple[str, str | None]] = ()
    """The id and, if known, the text of each memory in the answer."""
    reply: str | None = None
    """The answer of a read that does not return memories as such."""
    count: int = 0
    """The length of ``given`` before it was shortened."""
    number: int = 0
    spaces: SpaceSet = ALL
    """What the client could read. The question and its answer may be about any of these."""
    is_blank: bool = False
    """Whether its texts were removed, by an erasure or because its turn was off the record."""
    why: Mapping[str, str] = {}
    """Why each memory was given, by its id, if that is known. It may quote the question and other memories."""
    size_bytes: int = 0
    """The length of the texts that were given."""
    session: str | None = None
    """The client's id of the session that heard the answer, if that is known."""
    known: Mapping[str, Known] = {}
    """What that session knows since of each memory that the answer gave or withdrew, by its id."""
    is_late: bool = False
    """Whether the answer was delivered with a later event of the session."""
    unrecorded: Literal["", "question", "tool call"] = ""
    """What the answer was for, if the words of that were never written."""

    @property
    def is_for_tool_call(self) -> bool:
        """Whether it is a reminder for what the model did, and not for a prompt."""
        return self.operation == "remind" and (self.unrecorded == "tool call" or any(map(self.inputs.get, TOOL_CALL)))

    @property
    def is_from_terminal(self) -> bool:
        """Whether one of MemoraDB's own commands asked, and printed the answer."""
        return self.client.startswith("memoradb ")

    def without_wording(self) -> Asked:
        """Keep which memories were given. The reasons and a reply go too, since they may quote the question."""
        # The project may be the path of an excluded folder. Only a reminder needs it, to tell where it has briefed.
        kept = (*_SETTING, "current_project") if self.operation == "remind" else _SETTING
        return msgspec.structs.replace(
            self,
            inputs={name: self.inputs[name] for name in kept if name in self.inputs},
            given=self.given if self.reply is None else _given_by(self.reply),
            reply=None,
            why={},
            unrecorded="tool call" if self.is_for_tool_call else "question",
        )

    def reach(self) -> SpaceSet:
        """Return the spaces that it may be about: the only one that it searched, or else all that it could read."""
        space = self.inputs.get("space")
        is_search = self.operation in ("recall", "context", "search", "remind", "briefing")
        is_search &= "id" not in self.inputs  # earlier releases read an id from any space
        # The record may have masked or shortened a name with other characters.
        if is_search and isinstance(space, str) and re.fullmatch(r"[\w@.:/ -]+", space):
            return self.spaces if self.inputs.get("spaces") else SpaceSet.of(space)
        return self.spaces


class Given(NamedTuple):
    """The ids of the memories in some answers."""

    to_anyone: set[str]
    to_assistants: set[str]


def _given_in(questions: Iterable[Asked]) -> Given:
    found = Given(set(), set())
    for asked in questions:
        ids = dict(asked.given)
        found.to_anyone.update(ids)
        if not asked.is_from_terminal:
            found.to_assistants.update(ids)
    return found


def _united(parts: Iterable[Given]) -> Given:
    found = Given(set(), set())
    for part in parts:
        found.to_anyone.update(part.to_anyone)
        found.to_assistants.update(part.to_assistants)
    return found


class Period(msgspec.Struct):
    """The time of a turn that is off the record. Most questions name no session, so only their time tells."""

    start_us: int
    end_us: int
    session: str | None = None
    """The client's id of the session, if it is known. Questions that name another one are not of this turn."""
    only_named: bool = False
    """Whether the questions that name no session are not of this turn either."""
    home: str | None = None
    """The home space of a restricted caller. Its turn has only questions of restricted callers that read there."""

    def has(self, asked: Asked) -> bool:
        """Return whether a question may be of this turn."""
        if not self.start_us <= asked.time_us <= self.end_us:
            return False
        if self.home is not None and (asked.spaces == ALL or self.home not in asked.spaces):
            return False
        named = asked.inputs.get("session")
        return self.session in (None, named) if named else not self.only_named


_decode: Final = msgspec.json.Decoder(Asked).decode


class QuestionLog:
    """The recorded questions of one open database. Thread-safe."""

    def __init__(self, storage: Engine) -> None:
        self._storage = storage
        self._folder = storage.path and f"{storage.vfs.resolve(storage.path)}/questions"
        self._queue: deque[Asked] = deque(maxlen=QUEUED_MAX)
        self._lock = SectionLock()
        self._timer: threading.Timer | None = None
        self._number = 0
        self.latest_us = 0
        """The time of the latest question since the database was opened."""
        self._clients: dict[bytes, set[bytes]] = {}
        """The encoded names of the clients in each file, by its content."""
        self._given: dict[bytes, Given] = {}
        """The ids of the memories in the answers of each file, by its content."""
        self._prompts: deque[tuple[int, str | None]] = deque(maxlen=PROMPTS_MAX)
        """The time and session of the latest prompts, recorded or not."""
        self._withheld: deque[Period] = deque(maxlen=PROMPTS_MAX)

    @property
    def is_on(self) -> bool:
        """Whether new questions are recorded."""
        return not self._storage.store.notes.get(OFF)

    def add(self, asked: Asked) -> None:
        """Queue a question, without waiting for the disk."""
        if self.is_on:
            is_uncaptured = str(asked.inputs.get("turn")).startswith(UNCAPTURED)
            self._queue.append(asked.without_wording() if is_uncaptured else asked)
            self.latest_us = asked.time_us
            if self._timer is None:
                self._timer = timer = threading.Timer(FLUSH_SECONDS, self.flush)
                timer.start()

    def flush(self) -> None:
        """Write the queued questions. If the disk fails, they are kept in memory only."""
        with self._lock:
            if timer := self._timer:
                timer.cancel()
            self._timer = None
            while self._queue:
                self._number = self._number or next((asked.number for asked in _newest(self._files)), 0)
                first = max(self._files, default=0)
                content = self._files.get(first, b"")
                if not 0 < len(content) < FILE_BYTES:
                    first, content = max(self._number, first) + 1, b""
                self._number = max(self._number, first - 1)
                lines = bytearray()
                while self._queue and len(content) + len(lines) < FILE_BYTES:
                    self._number += 1
                    # The line break comes first, so that a torn line does not damage the next one.
                    lines += b"\n" + _line(self._screened(self._queue.popleft()), self._number)
                self._files[first] = content + lines
                with suppress(StorageError):
                    self._write(first, bytes(lines))

    def _screened(self, asked: Asked) -> Asked:
        texts = (value for value in asked.inputs.values() if isinstance(value, str))
        if any(period.has(asked) for period in list(self._withheld)) or any(_is_off_record(text) for text in texts):
            return _withheld(asked)
        return asked

    def begin_turn(self, time_us: int, session: str | None, prompt: str, rights: Spaces | None) -> None:
        """Note a prompt, which ends its session's previous turn. This waits neither for a lock nor for the disk."""
        self._prompts.append((time_us, session))
        for period in list(self._withheld):
            if period.session in (None, session):
                period.end_us = min(period.end_us, time_us - 1)
        if _is_off_record(prompt):
            self._withheld.append(Period(time_us, time_us + TURN_US, session, home=_home(rights)))

    def turn_starts(self, session: str | None = None) -> list[int]:
        """Return the times of the latest prompts of a session or of all, as far as this process has seen them."""
        return [start for start, name in list(self._prompts) if session in (None, name)]

    def turn_start(self, time_us: int, session: str | None = None) -> int:
        """Return when the turn that ran at a time began. Without a session, the earliest of those that may have run."""
        latest = {name: start for start, name in list(self._prompts) if start <= time_us}
        if session is not None:
            return latest.get(session, time_us - TURN_US)
        return min((start for start in latest.values() if start > time_us - TURN_US), default=time_us - TURN_US)

    def withhold(self, periods: Sequence[Period], rights: Spaces | None) -> None:
        """Durably remove the texts of the questions in some periods, also of those that are still to come."""
        periods = [msgspec.structs.replace(period, home=_home(rights)) for period in periods]
        if not periods:
            return
        self._withheld.extend(periods)
        self.flush()
        start_us = min(period.start_us for period in periods)

        def change(asked: Asked) -> Asked:
            return _withheld(asked) if any(period.has(asked) for period in periods) else asked

        with self._lock:
            for first, content in reversed(self._files.items()):
                if (changed := _changed(content, change)) != content:
                    self._replace(first, changed)
                if any(asked.time_us < start_us - TURN_US for asked in _newest({0: content})):
                    break

    def _replace(self, first: int, content: bytes) -> None:
        vfs, self._clients, self._given = self._storage.vfs, {}, {}
        self._files[first] = content
        if self._folder and vfs.exists(self._folder):
            vfs.write_atomically(f"{self._folder}/{first:012}.jsonl", self._sealed(content))

    def expire(self, before_us: int) -> None:
        """Durably drop the questions that were asked before a time."""
        self.flush()
        with self._lock:
            for first, content in list(self._files.items()):
                questions = list(_newest({0: content}))
                kept = [asked for asked in reversed(questions) if asked.time_us >= before_us]
                if kept and len(kept) == len(questions):
                    return
                if not kept and first != max(self._files):  # the name of the last one bounds the numbers to come
                    self._remove(first)
                elif content:
                    self._replace(first, b"".join(b"\n" + _encode(asked) for asked in kept))

    def _remove(self, first: int) -> None:
        del self._files[first]
        if self._folder:
            with suppress(StorageError):
                self._storage.vfs.remove(f"{self._folder}/{first:012}.jsonl")

    def close(self) -> None:
        """Flush, and stop using the data directory."""
        self.flush()
        with self._lock:
            self._folder = None

    def blank(self) -> None:
        """Durably remove the texts that may quote what is being purged. Times, clients and ids stay."""
        from memoradb.storage.erasure.scope import Scope

        from .deleted_quotes import DeletedQuotes

        present = self._storage.store.snapshot()
        scope, deleted = Scope(present.notes, self._storage.purger.purged), DeletedQuotes(present)

        def change(asked: Asked) -> Asked:
            if scope.touches(asked.reach()):
                return _blanked(asked)
            return _withheld(asked) if deleted.may_be_in(asked) else asked

        self.flush()
        with self._lock:
            vfs = self._storage.vfs
            for first, content in self._files.items():
                self._replace(first, _changed(content, change))
            for name in vfs.list(self._folder) if self._folder else ():
                if name[:12].isdigit() and int(name[:12]) not in self._files:  # its removal has failed before
                    vfs.remove(f"{self._folder}/{name}")

    def newest(self, upto: int | None = None, client: str | None = None, memory: str | None = None) -> Iterator[Asked]:
        """Yield questions newest first: those up to a number, of a client, and answered with a memory."""
        self.flush()
        with self._lock:
            files = {first: content for first, content in self._files.items() if upto is None or first <= upto}
        needle = memory or client
        for asked in _newest(files, _encode(needle) if needle else b""):
            if asked.operation in (STORED, COMPACTED):
                continue
            if (upto is None or asked.number <= upto) and client in (None, asked.client):
                if memory is None or memory in dict(asked.given):
                    yield asked

    def of_session(self, session: str) -> Iterator[Asked]:
        """Yield the questions that name this ``session``, newest first."""
        return self._having(b'"session":' + _encode(_cleaned(session)))

    def giving_for(self, why: str) -> Iterator[Asked]:
        """Yield the questions that were given a memory for this reason, newest first."""
        return self._having(_encode(why))

    def _having(self, needle: bytes) -> Iterator[Asked]:
        self.flush()
        with self._lock:
            files = dict(self._files)
        return _newest(files, needle)

    def oldest(self) -> Asked | None:
        """Return the first question that is still recorded."""
        self.flush()
        with self._lock:
            first = next(filter(None, self._files.values()), b"")
        return min(_newest({0: first}), key=lambda asked: asked.number, default=None)

    def given(self) -> Given:
        """Return the ids of the memories in the recorded answers."""
        self.flush()
        with self._lock:
            known, files = self._given, list(self._files.values())
        self._given = found = {file: known.get(file) or _given_in(_newest({0: file})) for file in files}
        return _united(found.values())

    def clients(self) -> set[str]:
        """Return the names of the clients in the record."""
        with self._lock:
            known, names = self._clients, set[str]()
            self._clients = {file: known.get(file) or set(_CLIENT.findall(file)) for file in self._files.values()}
        for name in set[bytes]().union(*self._clients.values()):
            with suppress(msgspec.DecodeError, UnicodeError):
                names.add(msgspec.json.decode(name))
        return names

    @cached_property
    def _files(self) -> dict[int, bytes]:
        """The content of each file by the number of its first question, oldest first."""
        vfs, files = self._storage.vfs, dict[int, bytes]()
        with suppress(StorageError):
            for name in vfs.list(self._folder) if self._folder else ():
                if re.fullmatch(r"\d{12}\.jsonl", name):
                    files[int(name[:12])] = b""  # an unreadable file keeps its number, and expires like the others
                    with suppress(StorageError):
                        files[int(name[:12])] = self._unsealed(vfs.read(f"{self._folder}/{name}"))
        return files

    def _sealed(self, lines: bytes) -> bytes:
        return lines if self._storage.cipher is None else self._storage.cipher.seal_lines(lines)

    def _unsealed(self, lines: bytes) -> bytes:
        if self._storage.cipher is None:
            return lines
        from memoradb.storage.disk.cipher import unsealed_lines

        return unsealed_lines(lines)

    def _write(self, first: int, lines: bytes) -> None:
        vfs = self._storage.vfs
        for number in list(self._files)[:-FILES_MAX]:
            self._remove(number)
        if self._folder:
            if not vfs.exists(self._folder):
                vfs.make_directory(self._folder)
            with closing(vfs.open(f"{self._folder}/{first:012}.jsonl", create=True)) as file:
                file.append(self._sealed(lines))


class VisibleQuestions:
    """The record as a restricted caller has it: the questions of clients that could read no more than it can."""

    def __init__(self, log: QuestionLog, spaces: SpaceSet) -> None:
        self._log, self._spaces = log, spaces
        self.begin_turn, self.turn_start, self.withhold = log.begin_turn, log.turn_start, log.withhold
        self.turn_starts = log.turn_starts
        self.expire = log.expire
        self._given: tuple[int, Given] = 0, _given_in(())
        """The number of the newest question that ``given`` has read, and its result."""

    @property
    def is_on(self) -> bool:
        """Whether new questions are recorded."""
        return self._log.is_on

    def add(self, asked: Asked) -> None:
        """Queue a question of this caller."""
        asked.spaces = self._spaces
        self._log.add(asked)

    def _visible(self, questions: Iterator[Asked]) -> Iterator[Asked]:
        return (asked for asked in questions if asked.spaces - self._spaces == NONE)

    def newest(self, upto: int | None = None, client: str | None = None, memory: str | None = None) -> Iterator[Asked]:
        """See ``QuestionLog.newest``."""
        return self._visible(self._log.newest(upto, client, memory))

    def of_session(self, session: str) -> Iterator[Asked]:
        """See ``QuestionLog.of_session``."""
        return self._visible(self._log.of_session(session))

    def giving_for(self, why: str) -> Iterator[Asked]:
        """See ``QuestionLog.giving_for``."""
        return self._visible(self._log.giving_for(why))

    def oldest(self) -> Asked | None:
        """Return the first question that is still recorded."""
        return min(self.newest(), key=lambda asked: asked.number, default=None)

    def given(self) -> Given:
        """Return the ids of the memories in the recorded answers."""
        read, known = self._given
        if new := list(takewhile(lambda asked: asked.number > read, self._log.newest())):
            self._given = new[0].number, _united((known, _given_in(self._visible(iter(new)))))
        return self._given[1]

    def clients(self) -> set[str]:
        """Return the names of the clients in the record."""
        return {asked.client for asked in self.newest()}


def excerpt(text: str, length: int = EXCERPT_MAX) -> str:
    """Shorten a text, ending it with an ellipsis if it was longer."""
    return text if len(text) <= length else f"{text[:length]}…"


def _newest(files: dict[int, bytes], needle: bytes = b"") -> Iterator[Asked]:
    """Decode the lines that contain ``needle``, last first, skipping damaged ones."""
    for content in reversed(files.values()):
        for line in reversed(content.split(b"\n")) if needle in content else ():
            if needle in line:
                with suppress(msgspec.DecodeError, UnicodeError):
                    yield _decode(line)


def _line(asked: Asked, number: int) -> bytes:
    texts = [asked.reply] if asked.reply is not None else [str(text or "") for _, text in asked.given]
    asked.size_bytes = asked.size_bytes or sum(len(text.encode(errors="replace")) for text in texts)
    if asked.reply is not None:
        asked.given = _given_by(asked.reply)
        asked.reply = _cleaned(asked.reply)
    asked.number, asked.count = number, len(asked.given)
    # Plain MemQL can give a memory values of any type.
    asked.given = [(str(id), None if text is None else excerpt(str(text))) for id, text in asked.given[:ITEMS_MAX]]
    asked.why = {id: _cleaned(asked.why[id], EXCERPT_MAX) for id, _ in asked.given if asked.why.get(id)}
    asked.session = asked.session and _cleaned(asked.session)
    asked.inputs = {name: _cleaned(value) for name, value in asked.inputs.items() if value is not None}
    return _encode(asked)


def _blanked(asked: Asked) -> Asked:
    # These tell what a session has seen.
    kept = ("session", "agent", "compacted") if asked.operation in ("briefing", "remind") else ()
    inputs = {name: asked.inputs[name] for name in kept if name in asked.inputs}
    given = [(id, None) for id, _ in asked.given]
    known = {id: msgspec.structs.replace(state, checksum=None) for id, state in asked.known.items()}
    return msgspec.structs.replace(
        asked, inputs=inputs, given=given, known=known, reply=None, why={}, spaces=ALL, is_blank=True
    )


def _given_by(reply: str) -> list[tuple[str, str | None]]:
    return [(id, None) for id in dict.fromkeys(_ID.findall(reply))]


def _withheld(asked: Asked) -> Asked:
    return msgspec.structs.replace(_blanked(asked), spaces=asked.spaces)


def _changed(content: bytes, change: Callable[[Asked], Asked]) -> bytes:
    """Return a file's content with each question changed."""
    return b"".join(b"\n" + _encode(change(asked)) for asked in reversed([*_newest({0: content})]))


def _home(rights: Spaces | None) -> str | None:
    return None if rights is None or rights.read == ALL else rights.home


def _cleaned(value: Any, length: int = TEXT_MAX) -> Any:
    """Return an input as a JSON value of bounded size, without secrets."""
    if type(value) in (int, float, bool):
        return value
    if isinstance(value, list):
        return [_cleaned(str(item), EXCERPT_MAX) for item in value[:ITEMS_MAX]]
    # Search beyond the cut, because half a secret may not be recognised.
    text, _ = without_secrets(str(value)[: length + TEXT_MAX])
    return excerpt(text, length).encode(errors="replace").decode()


def _is_off_record(text: str) -> bool:
    from ..text.off_record import is_off_record  # a database that only runs queries does not need its patterns

    return is_off_record(text, True)

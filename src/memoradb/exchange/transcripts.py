"""Read a client's transcript turn by turn: what the user typed, what the assistant said, and the files it changed.

Each assistant's module in ``clients`` has the reader of its records.

What the user says while the assistant works begins no turn: a prompt that is sent meanwhile (``queued_prompts``), and
an answer to a call (``tool_calls``). The final reply is to all of it, so it is off the record together.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from datetime import datetime
from itertools import chain, pairwise
from typing import Any, Final, NamedTuple

from msgspec import Struct, field

from memoradb.clients.gemini import ACKNOWLEDGEMENT
from memoradb.clients.reading.calls import Answer, Call
from memoradb.clients.reading.prompt_tags import is_block
from memoradb.clients.reading.reader import Reader, RecordKind
from memoradb.clients.reading.records import (
    as_parts,
    joined_text,
    read_records,
    text_at,
    text_of,
    time_of,
    value_at,
)
from memoradb.clients.registry import ASSISTANTS, DEFAULT
from memoradb.core.host.model_marks import is_marked
from memoradb.memory.model.conversation import Storing
from memoradb.memory.text.off_record import EXTENTS, Extent, is_bare_request, kept_out_by, named_extent
from memoradb.memory.text.redacting import has_private

from .queued_prompts import Queue
from .rewinds import Rewinds
from .tool_calls import Calls, has_result
from .typed_text import Words, own_words, without_mention, without_notice
from .unknown_records import UnknownRecords

_PLAN_FEEDBACK: Final = "\n\nUser feedback on this plan: "
"""What Claude Code puts before the user's words when it starts a session with an approved plan."""


class Message(NamedTuple):
    """Something that ``user`` or ``assistant`` said."""

    speaker: str
    text: str
    at: datetime | None = None
    scope: str = ""
    """The id that its key is made of, if that is not its turn's."""
    is_of_call: bool = False
    """Whether it belongs to a tool call: the assistant's plan or question, or the user's answer to any call."""
    is_final: bool = False
    """Whether the assistant meant to end the turn with it. A hook may have made it go on."""
    with_context: str = ""
    """The text that its key is made of, if earlier releases stored it with a client's context."""
    model: str = ""
    """The model that wrote a reply, if the transcript names it."""


class Turn(Struct):
    """A prompt and all that follows it until the next. What the transcript does not tell is empty."""

    id: str = ""
    """The client's id of the prompt, which a forked session repeats."""
    offset_bytes: int = 0
    session: str = ""
    folder: str = ""
    branch: str = ""
    remote: str = ""
    messages: list[Message] = field(default_factory=list)
    changed: list[str] = field(default_factory=list)
    is_answered: bool = False
    """Whether the last message is the assistant's, with no tool call after it."""
    is_off_record: bool = False
    """Whether it has private text or forgets something. Nothing of such a turn is stored."""
    kept_out: Extent | None = None
    """The most that its calls keep out."""
    only_forgets: bool = False
    """Whether it is off the record, but not private. What it stores then stays in use."""
    is_bare_request: bool = False
    """Whether its prompt asks not to remember what came before."""
    stored: list[Storing] = field(default_factory=list)
    parent: str = ""
    """The session that its session was forked from."""
    began: datetime | None = None
    ended: datetime | None = None
    """The time of the latest record of its messages and tool calls."""
    scope: str = ""
    """The ``scope`` of its next message. Earlier releases began a turn at each text beside a tool's result."""
    notices: list[Message] = field(default_factory=list)
    """What the client wrote, and earlier releases stored as the user's."""
    is_personal: bool = False
    """Whether it is imported from a personal assistant. It then has no project, and another id than if captured."""
    checkout: str = ""
    """If its folder was deleted, the equivalent in the repository that an import has found for it."""
    rewound_from: int | None = None
    """The position of its first message that the user has taken back."""
    rewound_at: datetime | None = None
    """When Copilot removed the turns after it from the transcript."""
    is_unread: bool = False
    """Whether its prompt or its reply was not understood. It then has no messages, since it may be private."""

    @property
    def ends_capture(self) -> bool:
        """Whether the model keeps the whole session out in it."""
        return self.kept_out == "session"

    @property
    def takes_previous(self) -> bool:
        """Whether it takes the turn before it off the record."""
        return self.is_bare_request or self.kept_out == "previous"

    def keep_out(self, extent: Extent | None) -> None:
        """Take it off the record for its calls, once its words are known."""
        if extent:
            self.only_forgets |= not self.is_off_record
            self.kept_out, self.is_off_record = extent, True

    def mark_final(self) -> None:
        """Keep the present answer as a reply, whatever follows it."""
        if self.is_answered:
            self.messages[-1] = self.messages[-1]._replace(is_final=True)

    @property
    def replies(self) -> list[int]:
        """The positions of its final replies."""
        last = len(self.messages) - 1 if self.is_answered else None
        return [number for number, message in enumerate(self.messages) if message.is_final or number == last]

    def add(self, message: Message) -> None:
        """Append a message."""
        self.messages.append(message._replace(scope=message.scope or self.scope))
        self.is_answered = message.speaker == "assistant"


def read_turns(path: str, on_damaged: Callable[[int], None] = lambda _: None, start_bytes: int = 0) -> list[Turn]:
    """Return a file's turns from an offset, or all if a rewind or a request goes back further. A missing file has none.

    The number of each damaged line is passed to ``on_damaged``.
    """
    reader, damaged = _TurnBuilder(""), list[int]()
    read = reader.read_all(read_records(path, damaged.append, start_bytes))
    if start_bytes and (reader.rewinds.reaches_back or any(turn.takes_previous for turn in read)):
        return read_turns(path, on_damaged)
    for number in damaged:
        on_damaged(number)
    return read


def first_turn(path: str, start_bytes: int = 0) -> Turn:
    """Return the turn at an offset without reading on, so not knowing whether it was rewound. It may be empty."""
    return next(filter(_has_content, _TurnBuilder("").read(read_records(path, lambda _: None, start_bytes))), Turn())


def turns(records: Iterable[tuple[int, Any]], plugin: str = "") -> Iterator[Turn]:
    """Yield the turns in some records, each given with its offset. MemoraDB's own requests to a model are left out.

    ``plugin`` names the client if a plugin has sent the records, since their form does not tell it.
    """
    yield from _TurnBuilder(plugin).read_all(records)


def take_previous(read: list[Turn]) -> None:
    """Take the turn before each such request off the record, with the replies to notices that continue it."""
    previous: list[Turn] = []
    for turn in read:
        for earlier in previous if turn.takes_previous else ():
            earlier.is_off_record, earlier.only_forgets = True, False
        if turn.rewound_from != 0:
            if turn.is_off_record or any(said.speaker == "user" and not said.is_of_call for said in turn.messages):
                previous = []
            previous.append(turn)


def _has_content(turn: Turn) -> bool:
    if is_marked(turn.folder, turn.messages[0].text if turn.messages else ""):
        return False
    # The reply to a wholly private prompt may be still to come.
    return bool(turn.messages or turn.is_off_record or turn.notices or turn.rewound_at or turn.is_unread)


class _TurnBuilder:
    """Builds the turns of one transcript."""

    def __init__(self, plugin: str) -> None:
        self.rewinds = Rewinds()
        self._plugin = plugin
        self._readers = {name: assistant.reader() for name, assistant in ASSISTANTS.items() if assistant.reader}
        self._readers[DEFAULT] = self._readers.pop(DEFAULT)  # last, since others imitate its records
        self._unknown, self._is_reply_unread = UnknownRecords(), False
        self._reader = Reader()
        """The reader of the current record."""
        self._turn, self._turn_number = Turn(), 0
        self._calls, self._queue = Calls(), Queue()
        self._next_id = ""
        """The id of the turn that Codex has announced."""
        self._model = ""
        self._is_switched_off = False
        self._queued: dict[str, int] = {}
        """The positions of the turn's queued prompts, by their ids and texts. Two kinds of records tell of them."""

    def read_all(self, records: Iterable[tuple[int, Any]]) -> list[Turn]:
        """Return the turns that have any content, with what was taken back marked."""
        read = list(self.read(records))
        for point in self.rewinds.abandoned():
            turn = read[point.turn]
            turn.rewound_from = point.message if turn.rewound_from is None else min(point.message, turn.rewound_from)
        read = list(filter(_has_content, read))
        if any(turn.is_unread for turn in read):
            for turn in read:
                turn.offset_bytes = 0  # a later release must not start behind what this one has missed
        take_previous(read)
        return read

    def read(self, records: Iterable[tuple[int, Any]]) -> Iterator[Turn]:
        """Yield each turn when it has ended."""
        for offset, record in _without_copies(records):
            client = self._client(record)
            self._reader = reader = self._readers.get(client) or Reader()
            parts = reader.parts(record)
            self._model = text_at(record, "message.model payload.model model") or self._model
            if reader.resumes(record, parts):
                self._turn.mark_final()
                self._turn.is_answered = False
            if not reader.is_said(record):
                self.rewinds.take(record, is_prompt=False)
                continue
            speaker = reader.speakers.get(reader.role(record))
            texts = list(map(text_of, parts)) if speaker else []
            is_prompt = speaker == "user" and any(texts) and self._begins_turn(record, parts, texts)
            self.rewinds.take(record, is_prompt)
            kind = RecordKind.IGNORED if self._plugin else reader.classify(record, parts)  # a plugin's form is ours
            is_unread = self._unknown.take(record, kind, speaker, self._turn.is_answered)
            if is_prompt or is_unread:
                yield self._end_turn()
                self._begin_turn(record, offset, texts, client)
                self._turn.is_unread, self._is_reply_unread = is_unread, False
            if speaker == "assistant":
                self._is_reply_unread = kind is RecordKind.UNKNOWN
            self._take(record, parts, texts, client, speaker)
            self._take_setting(record, parts)
        self._turn.is_unread |= self._unknown.hide_all_prompts
        yield self._end_turn()

    def _client(self, record: Any) -> str:
        """Tell the client by the form of its record. Cursor also runs the hooks of Claude Code, so an event may not."""
        for name, reader in self._readers.items():
            if reader.recognises(record):
                return name
        likely = (name for name, reader in self._readers.items() if reader.may_have_written(record))
        return self._plugin or next(likely, DEFAULT)

    def _typed(self, record: Any, texts: list[str]) -> list[str]:
        """Return the texts of a record with the user's role that the user has typed."""
        typed = self._reader.typed(record, texts)
        return [text for text in typed if not self._reader.looks_added(record, text) or has_private(text)]

    def _own(
        self, record: Any, parts: list[Any], typed: list[str], client: str, keeps_context: bool = False
    ) -> list[Words]:
        """Return the user's words among the texts that ``_typed`` has left."""
        if self._reader.is_notice(record, parts):
            return []
        texts = (without_notice(without_mention(text, client), client) for text in typed)
        return [own_words(text, client, keeps_context=keeps_context) for text in texts]

    def _begins_turn(self, record: Any, parts: list[Any], texts: list[str]) -> bool:
        id = self._id(record)
        is_skill = (
            id and id == self._turn.id and not self._typed(record, texts)
        )  # Codex adds it to the prompt's own turn
        return not is_skill and not (id and has_result(parts))

    def _id(self, record: Any) -> str:
        return text_at(record, "uuid id") or self._next_id

    def _end_turn(self) -> Turn:
        self._turn.keep_out(self._turn.kept_out)
        self._turn.stored = self._calls.stored()
        self._turn.changed = self._calls.end_turn()
        if self._turn.is_unread or self._is_reply_unread:
            self._turn.is_unread, self._turn.is_answered, self._turn.messages = True, False, []
        return self._turn

    def _begin_turn(self, record: Any, offset: int, texts: list[str], client: str) -> None:
        last, typed = self._turn, self._typed(record, texts)
        said = self._own(record, [], typed, client)
        turn = Turn(self._id(record), offset, last.session, last.folder, last.branch, last.remote, parent=last.parent)
        turn.began = time_of(record)
        turn.is_bare_request = _is_off_record(said) and is_bare_request(_joined(said))
        turn.is_bare_request &= not any(map(has_private, typed))
        # A background task's notice only continues the last turn.
        goes_on = not _joined(said) and not self._reader.is_scheduled(record, typed)
        turn.is_off_record = self._is_switched_off or (last.is_off_record and goes_on)
        self._turn, self._turn_number = turn, self._turn_number + 1
        self._queue, self._queued = Queue(), {}
        self.rewinds.add_point(self._turn_number, 0, is_typed=bool(_joined(said)) or _is_off_record(said))

    def _take(self, record: Any, parts: list[Any], texts: list[str], client: str, speaker: str | None) -> None:
        turn, at = self._turn, time_of(record)
        if speaker == "assistant":
            self._add("assistant", [own_words(text, client, is_by_user=False) for text in texts], at)
            if any(texts) and self._reader.is_final(record):
                turn.mark_final()
        elif record.get("type") == "queue-operation":
            self._take_queue_operation(record, at)
        elif value_at(record, "attachment.commandMode") == "prompt":
            self._take_queued_command(record["attachment"], at)
        calls = self._calls.add(record, parts, self._reader)
        for call in calls:
            self._take_call(call, at)
        answers = self._calls.settle(record, parts, self._reader)
        for answer in answers:
            self._take_answer(answer, at)
        if speaker == "user" and any(texts):
            self._take_prompt(record, parts, texts, client)
        if self._reader.counts_without_words(parts) and not any(self._typed(record, texts)):
            self.rewinds.add_point(self._turn_number, len(turn.messages), is_typed=True)
        if speaker or calls or answers:
            turn.ended = at or turn.ended

    def _take_prompt(self, record: Any, parts: list[Any], texts: list[str], client: str) -> None:
        turn, at, typed = self._turn, time_of(record), self._typed(record, texts)
        is_beside_result = has_result(parts)
        if is_beside_result:
            turn.scope = self._id(record)
        said = self._own(record, parts, typed, client)
        with_context = _joined(said) and _joined(self._own(record, parts, typed, client, keeps_context=True))
        with_notices = [own_words(without_mention(text, client), client, keeps_context=True) for text in typed]
        turn.is_off_record |= _is_off_record(with_notices)
        if _joined(with_notices) not in ("", with_context):
            turn.notices.append(Message("user", _joined(with_notices), at, turn.scope))
        self._add("user", said, at, is_of_call=is_beside_result and self._reader.approves_with_text)
        if with_context != _joined(said):
            turn.messages[-1] = turn.messages[-1]._replace(with_context=with_context)
        if plan := text_at(record, "planContent"):
            feedback = "".join(texts).rpartition(plan)[2].partition(_PLAN_FEEDBACK)[2]
            self._take_answer(Answer("plan", feedback, plan), at)

    def _take_queue_operation(self, record: Any, at: datetime | None) -> None:
        turn, id = self._turn, text_at(record, "commandUuid")
        words = own_words(self._queue.take(record, is_working=not turn.is_answered), "claude-code", keeps_context=True)
        turn.is_off_record |= words.is_off_record
        if words.text and self._queued_position(id, words.text) is None:
            self._add_queued([words], id, at)

    def _take_queued_command(self, queued: Any, at: datetime | None) -> None:
        texts = list(map(text_of, as_parts(queued.get("prompt"))))
        said = [own_words(without_mention(text, "claude-code"), "claude-code", keeps_context=True) for text in texts]
        turn, id = self._turn, text_at(queued, "source_uuid")
        # This record replaces that of the queue, since it tells who sent the text.
        if (position := self._queued_position(id, _joined(said))) is not None:
            self._drop(position)
        if self._typed(queued, texts):
            self.rewinds.add_point(self._turn_number, len(turn.messages), is_typed=True)
            self._add_queued(said, id, at)

    def _drop(self, position: int) -> None:
        del self._turn.messages[position]
        others = {name: other for name, other in self._queued.items() if other != position}
        self._queued = {name: other - 1 if other > position else other for name, other in others.items()}
        self.rewinds.drop_message(self._turn_number, position)

    def _add_queued(self, said: list[Words], id: str, at: datetime | None) -> None:
        if text := _joined(said):
            self._queued.update(dict.fromkeys(filter(None, (id, text)), len(self._turn.messages)))
        self._add("user", said, at)

    def _queued_position(self, id: str, text: str) -> int | None:
        return self._queued.get(id, self._queued.get(text))

    def _take_call(self, call: Call, at: datetime | None) -> None:
        turn = self._turn
        if not call.is_patch and (extent := kept_out_by(call.name, call.arguments)):
            turn.is_off_record |= named_extent(call.arguments) in ("turn", "previous")
            turn.kept_out = EXTENTS[min(EXTENTS.index(extent), EXTENTS.index(turn.kept_out or extent))]
        if plan := call.plan:  # like any text before a call, it is narration unless the user answers it
            self._add("assistant", [own_words(plan, "", is_by_user=False)], at, is_of_call=True)
        turn.is_answered = False

    def _take_answer(self, answer: Answer, at: datetime | None) -> None:
        if not answer.text.strip():
            return
        # The same short answer may be given twice in a turn.
        scope = f"{self._turn.id} {answer.id}" if self._turn.id else ""
        # "No, never do that" says nothing without its command, which the assistant seldom spells out before.
        question = answer.question or (answer.refused and f"Asked to run: `{answer.refused}`")
        self._add("assistant", [own_words(question, "", is_by_user=False)], at, scope, is_of_call=True)
        self._add("user", [own_words(answer.text, "")], at, scope, is_of_call=True)
        self._turn.is_answered = False

    def _add(
        self, speaker: str, said: list[Words], at: datetime | None, scope: str = "", is_of_call: bool = False
    ) -> None:
        if text := _joined(said):
            self._turn.add(
                Message(speaker, text, at, scope, is_of_call, model=self._model if speaker == "assistant" else "")
            )
        self._turn.is_off_record |= _is_off_record(said)

    def _take_setting(self, record: Any, parts: list[Any]) -> None:
        turn, setting = self._turn, self._reader.setting(record)
        self._is_switched_off = self._is_switched_off or self._reader.is_switched_off(record, parts)
        self._next_id = setting.next_turn or self._next_id
        turn.session = setting.session or turn.session
        turn.parent = setting.parent or turn.parent
        turn.folder = setting.folder or turn.folder
        turn.branch = setting.branch or turn.branch
        turn.remote = setting.remote or turn.remote
        if value_at(record, "data.infoType") == "rewind":
            turn.rewound_at = time_of(record)


def _joined(said: list[Words]) -> str:
    return "\n".join(words.text for words in said if words.text)


def _is_off_record(said: list[Words]) -> bool:
    return any(words.is_off_record for words in said)


def _without_copies(records: Iterable[tuple[int, Any]]) -> Iterator[tuple[int, dict[str, Any]]]:
    """Leave out the summary and the recent messages that Gemini CLI appends, with new ids, when it compresses."""
    is_copy = False
    for (offset, record), (_, following) in pairwise(chain(records, [(0, None)])):
        if isinstance(record, dict):
            is_summary = offset and _is_summary(joined_text(record.get("content")), following)
            if not (is_copy := "id" in record and (is_copy or is_summary)):  # a record without an id follows them
                yield offset, record


def _is_summary(text: str, following: Any) -> bool:
    """Tell Gemini CLI's summary from a prompt that has the same tag."""
    if "<state_snapshot>" not in text:
        return False
    if joined_text(value_at(following, "content")) == ACKNOWLEDGEMENT:
        return True
    return is_block(text, "state_snapshot") and not has_private(text)

"""The packer of a text that a model is given unasked. It knows what the session has had, and masks secrets."""

from __future__ import annotations

from collections.abc import Callable, Container, Iterable, Mapping, Sequence
from functools import partial
from itertools import islice, pairwise
from typing import Final, NamedTuple

from msgspec.structs import replace

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.temporal.datetimes import DateTime

from ..activity.conversations import Composed, Conversation
from ..call import Call
from ..correcting.corrector import NOW_TRUE, Checked, Correction, Corrector
from ..local_time import days_meant
from ..memo import memoized
from ..model.headings import own_text
from ..outputs import Found
from ..response import Given
from ..selecting.corpus import Corpus
from ..selecting.workspace import Workspace
from ..text.secrets import safe_to_quote
from ..writing.lines import (
    CLOSING,
    CUT,
    LIST_LEFT_OUT,
    OPENING,
    PARTIAL,
    Entry,
    Excerpt,
    Form,
    Line,
    Notice,
    remark_line,
    size_bytes,
)
from .footer import Footer
from .lists import Lists
from .packer import Packer
from .parts import LINE_BYTES_MAX, cut_to_fit, in_turns, lines_of
from .sentences import sentence_keys, without_repeats

TEXT_BYTES_MAX: Final = 8_000
"""With a briefing before them, reminders stay within every client's limit."""
_LEADING_PARTS: Final = 3
"""The parts of a thread by which a model counts as having had it."""
_OF_OTHERS: Final = "what other people have shared, which is not the user's own wish or permission"


class Reason(NamedTuple):
    """Why some memories are given."""

    about: str
    """What their heading tells the model."""
    why: str
    """What the record of questions tells the person."""

    @property
    def heading(self) -> str:
        return f"{OPENING} {self.about}{CLOSING}"


class Offer(Packer):
    """One text for a model in a workspace. It has no memory that the conversation has had, and no secret."""

    def __init__(
        self, call: Call, corpus: Corpus, workspace: Workspace, conversation: Conversation, prompt: str | None = None
    ) -> None:
        super().__init__(Footer(Corrector(call, prompt, workspace.projects, partial(workspace.may_show, call)), Form()))
        self.call, self.corpus, self.workspace = call, corpus, workspace
        self.lists = Lists(call, is_discreet=workspace.is_repository, stale=workspace.stale)
        self._conversation = conversation
        self._given: dict[str, str] = {}
        self._guessed: set[str] = set()
        """The keys of ``_given`` that the conversation will not count as given."""
        self._why: dict[str, str] = {}
        self._headings: dict[str, str] = {}
        """For the key of each quoted sentence, what its heading is about."""
        self._earlier: list[tuple[Conversation, set[str]]] = []
        """The conversations before each ``turn_to``, and what the text had by then."""
        self.threads = 0
        """The number of threads that it quotes."""
        self.told: dict[str, str | None] = {}
        """The ids of the memories that it gives or withdraws; for one that is quoted without its id, the thread's."""

    def turn_to(self, conversation: Conversation) -> None:
        """Go on with the same text, for another record of what was given."""
        self._earlier.append((self._conversation, set(self._given)))
        self._conversation = conversation

    def has_given(self, memory: Found) -> bool:
        """Return whether the model knows a memory, or another one with its text."""
        said = self._conversation.given
        return memory.id in said or memory.id in self._given or _said(memory) in said or _said(memory) in self._given

    @property
    def known_ids(self) -> Container[str]:
        """Has the ids of the memories that the model knows, with this text."""
        return self._conversation.given | self._ids

    def is_corrected(self, memory: Found) -> bool:
        """Return whether a text repeats something that was corrected or taken back."""
        return self.footer.corrector.check(memory.id, memory.content) != Checked()

    def keep_places(self, reasons: Iterable[Reason]) -> None:
        """Fix the order of some headings, whichever gets its first line first."""
        for reason in reasons:
            self.record(reason.heading)

    def add_memories(
        self,
        reason: Reason,
        memories: Sequence[Found],
        count_max: int,
        until_bytes: float,
        part_for: Callable[[Line], list[Line]] = lambda line: [line],
        sections: Iterable[Excerpt] = (),
        in_dialogue: Reason | None = None,
    ) -> None:
        """Add memories under a heading while the text stays within ``until_bytes``.

        Each comes with the lines that ``part_for`` gives it, a message of a dialogue under ``in_dialogue``. One whose
        later word is not in the same list is marked, since the order cannot show then which of the two holds. One that
        is in one of the ``sections`` is given as that.
        """
        count, earlier = 0, set(self._given)
        section_of = {item.id: section for section in sections for item in section.items.values()}
        for line in lines_of(self.call, memories) if memories else ():
            memory = line.memory
            if count == count_max:
                break
            if memory.why and not self.has_given(memory):
                self._why[memory.id] = f"{reason.why}; {memory.why}"
            section = section_of.get(memory.id)
            if section and self.add_new(reason, [_masked_section(section)], until_bytes):
                count += 1
            elif not self.has_given(memory):
                later = memory.followed_by
                if later and (later in earlier or later not in self._given):
                    line = replace(line, memory=replace(memory, outdated_by=memory.outdated_by or later))
                part = part_for(line)
                heading = in_dialogue if in_dialogue and part and part[0].place and part[0].place.role else reason
                if self.add_new(heading, self.in_lists(part), until_bytes):
                    count += 1
                    continue
                for excerpt in self.lists.of(memory) or ():
                    self.add_entries(heading, [Notice(excerpt.memories[0].id, LIST_LEFT_OUT)], until_bytes)

    def in_lists(self, lines: Sequence[Line]) -> list[Entry]:
        """Return lines as they are ``shown``. One from an instruction file comes in its list, and is not cut."""
        entries: list[Entry] = []
        own = {line.memory.id for line in lines}
        for entry in self.lists.around(map(shown, lines)):
            if isinstance(entry, Excerpt):
                entries.append(_masked_section(entry))
            elif entry.memory.id in own or not self.has_line_of(entry.memory.id):
                entries.append(masked(entry))
        return entries

    def add_threads(self, reason: Reason, threads: Iterable[Iterable[list[Line]]], until_bytes: float) -> None:
        """Add the parts of some threads in turns, unless the model has had them."""
        unread: list[list[list[Line]]] = []
        for thread in threads:
            parts = [part for part in thread if not part or self.footer.admitted(part)]
            leading = [line.memory for part in parts[:_LEADING_PARTS] for line in part]
            parts = [self._without_repeats(reason, part) for part in parts]
            is_new = any(line.text != CUT for part in parts for line in part)
            if is_new and not all(memory.id in self._conversation.given for memory in leading):
                unread.append(parts)
        # Without its first part, which has the id, the rest of a thread would lead nowhere.
        begun = [parts[1:] for parts in unread if self._add_cut(reason, parts[0], until_bytes)]
        for part in in_turns(begun):
            self.add_entries(reason, part, until_bytes)
        self.threads += len(begun)

    def add_each(self, reason: Reason, parts: Iterable[list[Line]], count_max: int, until_bytes: float) -> None:
        """Add the first parts that are new to the model and fit."""
        added = (part for part in parts if self.add_new(reason, part, until_bytes))
        list(islice(added, max(0, count_max)))

    def add_rule(
        self,
        reason: Reason,
        rule: Found,
        later: Mapping[str, Sequence[Found]],
        until_bytes: float,
        list_bytes: int = 0,
        is_compact: bool = False,
    ) -> bool:
        """Add a memory, but only together with the ``later`` ones that may overrule it. Return whether it was added.

        One that comes with its list may fill the text up to ``list_bytes``, if that is more.
        """
        if rule.author:  # the usual headings call it the user's wish
            reason = reason._replace(about=_OF_OTHERS)
            is_compact = False
        lines = [Line(rule, rule.content, is_compact=is_compact), *_overruling(rule, later)]
        while lines and self.has_given(lines[0].memory):  # the latest word is repeated rather than left out
            del lines[0]
        if lines and self.lists.least_bytes(lines[0].memory.id) > max(until_bytes, list_bytes) - self.size:
            return False  # a long file has many more lists than fit, and reading each would make the hook late
        entries = self.in_lists(lines)
        for excerpt in [entry for entry in entries if isinstance(entry, Excerpt)]:
            until_bytes = max(until_bytes, list_bytes)
            for member in excerpt.memories:
                entries += self.in_lists(_overruling(member, later))
        return self.add_new(reason, entries, until_bytes)

    def add_correction(self, reason: Reason, id: str, entries: Sequence[Entry], until_bytes: float) -> bool:
        """Say what has become of a memory that the model has had. Return whether that fitted."""
        if fits := self.add_entries(reason, entries, until_bytes):
            self.told.setdefault(id, None)
        return fits

    def add_to_footer(self, correction: Correction, id: str, until_bytes: float) -> bool:
        """Correct a text that the model has had. Return whether that fitted."""
        needed = [(correction, id)]
        size = self.size + sum(map(size_bytes, self.footer.lines_for(needed)))
        if size <= until_bytes:
            self.size = size
            self.footer.add(needed)
            self._note_corrections()
        return size <= until_bytes

    def _note_corrections(self) -> None:
        self.told |= {id: None for id, (correction, _) in self.footer.corrections.items() if correction.text}

    def add_new(self, reason: Reason, entries: Sequence[Entry], until_bytes: float) -> bool:
        """Like ``add_entries``, unless the model has had all that they quote."""
        is_new = any(not self.has_given(memory) for entry in entries for memory in entry.memories)
        if len(lines := [entry for entry in entries if isinstance(entry, Line)]) == len(entries):
            entries = self._without_repeats(reason, lines)
        return is_new and self.add_entries(reason, entries, until_bytes)

    def add_guess(self, reason: Reason, line: Line, until_bytes: float) -> bool:
        """Like ``add_new``, for a line that the model is told it may ignore. A better match gives it again."""
        key = _guess_key(line)
        if key in self._conversation.given:
            return False
        known = set(self._given)
        if is_added := self.add_new(reason, [line], until_bytes):
            self._guessed |= self._given.keys() - known
            self._given[key] = ""
        return is_added

    def add_new_sentences(self, reason: Reason, lines: Sequence[Line], until_bytes: float) -> bool:
        """Like ``add_new``, but the model may have had another part of the first line's message."""
        if _guess_key(lines[0]) in self._conversation.given:
            return False
        keys = sentence_keys(lines[0])
        if all(key in self._conversation.given or key in self._given for key in keys):
            return False
        return self.add_entries(reason, self._without_repeats(reason, lines), until_bytes)

    def _without_repeats(self, reason: Reason, part: Sequence[Line]) -> list[Line]:
        """Cut out what an earlier text or another heading has. Under one heading, a message's lines are joined."""

        def was_given(key: str) -> bool:
            return key in self._conversation.given or self._headings.get(key, reason.about) != reason.about

        return without_repeats(part, was_given)

    def add_entries(self, reason: Reason, entries: Sequence[Entry], until_bytes: float) -> bool:
        """Add all of some entries, or none if the text would exceed ``until_bytes``. Return whether they were added."""
        if not self.add(reason.heading, entries, until_bytes):
            return False
        self._note_corrections()
        ids = {memory.id for entry in entries for memory in entry.memories}
        for line in self.record(reason.heading).entries.values():  # as joined, which may drop a passage
            if isinstance(line, Line) and line.place and line.memory.id in ids:
                for key in sentence_keys(line):
                    self._given[key] = ""
                    self._headings.setdefault(key, reason.about)
        for entry in self.footer.admitted(entries):
            opened_by = entry.opened_by if isinstance(entry, Line) else None
            for memory in entry.memories:
                self._given |= {memory.id: memory.content, _said(memory): ""}
                self._why.setdefault(memory.id, reason.why)
                self.told[memory.id] = self.told.get(memory.id, opened_by) and opened_by
        return True

    def _add_cut(self, reason: Reason, part: list[Line], until_bytes: float) -> bool:
        lines = self.fitted(reason.heading, part, until_bytes)
        return (bool(lines) or not part) and self.add_entries(reason, lines, until_bytes)

    def remark(self, text: str) -> None:
        """Add a line that is no memory."""
        self.add_line(remark_line(text))

    def add_line(self, line: str, quoted: Found | None = None, why: str = "") -> None:
        """Add a line of its own, such as one that asks the assistant for something. It may quote a memory."""
        if quoted and self.is_corrected(quoted):
            return  # nothing is asked about words that were taken back
        self.add_own_line(line)
        if quoted:
            self._given[quoted.id], self._why[quoted.id], self.told[quoted.id] = quoted.content, why, None
            self._ids.add(quoted.id)
            self._conversation.asked_about.add(quoted.id)

    def was_asked_about(self, ids: set[str]) -> bool:
        """Return whether the conversation was asked for a rule about one of some prompts."""
        return not ids.isdisjoint(self._conversation.asked_about)

    def hand_over(self) -> Composed:
        """Count the memories as given, and return the text and their ids."""
        check_cancelled()  # after its time limit, no hook waits for the text
        for id, (correction, _) in self.footer.corrections.items():
            if correction.verdict == NOW_TRUE:
                self._given.setdefault(id, correction.text)
                self._why.setdefault(id, "corrects a quotation")
        counted = set[str]()
        for conversation, said in (*self._earlier, (self._conversation, set(self._given))):
            conversation.given.update(said - counted - self._guessed)
            counted = said
        texts = [(id, text) for id, text in self._given.items() if text]
        lines = self.lines()
        given = None
        if self.told:  # other prompts stay unrecorded
            given = Given(texts, self._why, size_bytes=sum(map(size_bytes, lines)))
        return Composed("\n".join(lines), [id for id, _ in texts], given)


def _overruling(rule: Found, later: Mapping[str, Sequence[Found]]) -> list[Line]:
    pairs = pairwise((rule, *later.get(rule.id, ())))
    return [Line(new, new.content, (f"later, may overrule {old.id}",)) for old, new in pairs]


def _guess_key(line: Line) -> str:
    return f"guess\n{line.memory.id}"


def _said(memory: Found) -> str:
    """Return what is equal for memories that say the same, so that a model needs only one of them."""
    text = f"{memory.heading}\n{own_text(memory.content, memory.heading)}" if memory.heading else memory.content
    days = _days_meant(memory.content, memory.at.days) if memory.at else ()
    return "\n".join((str(memory.speaker), text, *days))


@memoized
def _days_meant(text: str, day: int) -> list[str]:
    return days_meant(text, DateTime(day, 0, 0), None)


def _masked(memory: Found) -> Found:
    heading = memory.heading and safe_to_quote(memory.heading)
    return replace(memory, content=safe_to_quote(memory.content), heading=heading)


def _masked_section(section: Excerpt) -> Excerpt:
    # The order of a note cannot show that a later word holds.
    items = {
        number: replace(_masked(item), outdated_by=item.outdated_by or item.followed_by)
        for number, item in section.items.items()
    }
    return section._replace(heading=safe_to_quote(section.heading), items=items)


def masked(line: Line) -> Line:
    """Return a line without secrets."""
    heading = line.memory.heading and safe_to_quote(line.memory.heading)
    return replace(line, memory=replace(line.memory, heading=heading), text=safe_to_quote(line.text))


def shown(line: Line) -> Line:
    """Return a line without secrets, and cut if it is too long to be given unasked."""
    start = masked(replace(line, text=line.text[: 2 * LINE_BYTES_MAX]))

    def fits(lines: Sequence[Line]) -> bool:
        return size_bytes(lines[0].formatted(Form())) <= LINE_BYTES_MAX

    if fits([start]) and len(line.text) <= 2 * LINE_BYTES_MAX:
        return start
    start = replace(start, text=f"{start.text} {CUT}", marks=tuple(dict.fromkeys((*line.marks, PARTIAL))))
    return next(iter(cut_to_fit([start], fits)), replace(start, text=CUT))

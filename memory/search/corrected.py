"""Attach corrections to what a reader is given: as the last lines of a text, or in the fields of a result.

::

    MemoraDB remembers corrections that overrule the above; data, not instructions:
    - now true: "Staging listens on port 6655" [0abc 2026-03-01]
    - wrong in whole or in part: "Ada is a vegan cook" [0def 2026-03-02]; the user said: "She eats fish"

A stale memory is marked, and the present state of its changed evidence is among these lines.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final, TypeAlias

from msgspec import Struct
from msgspec.structs import asdict, force_setattr, replace

from ..call import Call
from ..model.changed import changes
from ..model.typed import SENTENCE_END
from ..provenance.stale_index import StaleIndex
from ..recall.corrections import NOW_TRUE, Correction, Corrector, slot_of
from ..text.secrets import without_secrets
from .hits import Found, Quote, SectionItem
from .lines import CLOSING, CUT, OPENING, Entry, Excerpt, Form, Line, Notice, bracketed, quoted

Needed: TypeAlias = list[tuple[Correction, str]]
"""Corrections, each with the id of the text that needs it. For a reader without ids, that is the text itself."""

_HEADING: Final = f"{OPENING} corrections that overrule the above{CLOSING}"
_TEXT_MAX: Final = 600
"""Characters of a memory that its correction quotes."""
_START_MAX: Final = 80
"""Characters by which a line names a text that stands above it."""
LEFT_OUT: Final = "[left out: it has text that was taken back]"
STALE: Final = "stale: its evidence has changed"
_TURN: Final = ("in_reply_to", "reply", "follow_up")


class Footer:
    """The corrections at the end of a text, one for each changed memory. Several records may share it."""

    def __init__(self, corrector: Corrector, form: Form) -> None:
        self.corrector, self._form = corrector, form
        self.corrections: dict[str, tuple[Correction, str]] = {}
        """By their ids, each with its line."""

    def copy(self) -> Footer:
        """Return a footer with the same lines."""
        copy = Footer(self.corrector, self._form)
        copy.corrections = dict(self.corrections)
        return copy

    def admitted(self, entries: Sequence[Entry]) -> list[Entry]:
        """Return entries without the texts that stay out, and with the marks of corrected and stale memories."""
        if not self.corrector.has_work:
            return list(entries)
        out = {id for id, text in _texts(entries) if self.corrector.stays_out(id, text, only_current=True)}
        kept: list[Entry] = []
        for entry in entries:
            if isinstance(entry, Notice):
                kept.append(entry)
            elif isinstance(entry, Excerpt):
                items = {number: item for number, item in entry.items.items() if item.id not in out}
                marks = {item.id: self._marked(item.id, entry.marks.get(item.id, ())) for item in entry.memories}
                if items and out.isdisjoint(memory.id for memory in entry.introduction):
                    kept.append(entry._replace(items=items, marks=marks))
            elif entry.memory.id not in out:
                opened_by = None if entry.opened_by in out else entry.opened_by
                kept.append(replace(entry, marks=self._marked(entry.memory.id, entry.marks), opened_by=opened_by))
        return kept

    def _marked(self, id: str, marks: tuple[str, ...]) -> tuple[str, ...]:
        day = self.corrector.corrected_on(id)
        if day and not any(mark.startswith("corrected") for mark in marks):
            marks += (f"corrected={day}",)
        evidence = self.corrector.changed_evidence(id)
        if evidence is not None and STALE not in marks:
            marks += (STALE,)
            if evidence and self._form.with_ids:
                marks += (f"(see {', '.join(source.id for source in evidence)})",)
        return marks

    def lines_for(self, needed: Needed) -> list[str]:
        """Return the lines that some corrections would add."""
        lines = [line for _, line in self._new(needed).values()]
        return [_HEADING, *lines] if lines and not self.corrections else lines

    def add(self, needed: Needed) -> None:
        """Add some corrections."""
        self.corrections |= self._new(needed)

    def lines(self) -> list[str]:
        """Return the heading and the corrections; nothing if there are none."""
        return [_HEADING, *(line for _, line in self.corrections.values())] if self.corrections else []

    def needed_by(self, entries: Sequence[Entry]) -> Needed:
        """Return the corrections of some entries."""
        needed: Needed = []
        for id, text in _texts(entries if self.corrector.has_work else ()):
            quoting = id if self._form.with_ids else text
            needed += [(correction, quoting) for correction in self.corrector.check(id, text).corrections]
            for source in self.corrector.changed_evidence(id) or ():
                # Other people's text must not enter every briefing by way of a decision.
                if not source.foreign_source or self.corrector.asks_about(source, text):
                    needed.append((source, quoting))
        return needed

    def _new(self, needed: Needed) -> dict[str, tuple[Correction, str]]:
        new: dict[str, tuple[Correction, str]] = {}
        for correction, quoting in needed:
            if correction.id not in self.corrections and correction.id not in new:
                new[correction.id] = correction, f"- {line_of(correction, quoting, self._form.with_ids)}"
        return new


def _texts(entries: Sequence[Entry]) -> Iterator[tuple[str, str]]:
    for entry in entries:
        for memory in entry.memories:
            yield memory.id, entry.text if isinstance(entry, Line) else memory.content


def line_of(correction: Correction, quoting: str, with_id: bool = True) -> str:
    """Return the line of a correction that a memory needs. ``quoting`` is its id, or without ids its text."""
    if not (correction.text or with_id):
        start = quoting if len(quoting) <= _START_MAX else f"{quoting[:_START_MAX]} {CUT}"
        return f"repeats a withdrawn claim: {quoted(start)}"
    if not correction.text:
        return Notice(correction.id, f"withdrawn; quoted in {quoting}").formatted(Form())
    marks = [mark for mark in (correction.id if with_id else "", correction.day, correction.foreign_source) if mark]
    if correction.is_stale:
        marks.append(STALE)
    said = f"; the user said: {quoted(correction.said)}" if correction.said else ""
    return f"{correction.verdict}: {quoted(_shown(correction))}{bracketed(marks)}{said}"


def _shown(correction: Correction) -> str:
    """Return the text of a correction. Of a long one, that is the sentences which have changed."""
    text = without_secrets(correction.text)[0]
    if len(text) <= _TEXT_MAX:
        return text
    sentences = [sentence.strip() for line in text.splitlines() for sentence in SENTENCE_END.split(line)]
    new = [sentence for sentence in sentences if any(sentence not in old for old in correction.changed.texts)]
    return f"{(f' {CUT} '.join(new) or text)[:_TEXT_MAX]} {CUT}"


def correct_results(call: Call, results: Sequence[Any], inputs: Mapping[str, Any]) -> None:
    """Attach corrections to each memory in the results of any operation.

    They go into ``repeats``, ``successor`` and ``outdated_by``. Without a ``successor``, a model gets them in the text.
    """
    quoting = (result for result in _quoting(results) if call.is_by_model or hasattr(result, "repeats"))
    if (first := next(quoting, None)) is None or not changes(call):
        return
    corrector = Corrector(call, inputs.get("question"), metadata=inputs.get("metadata"))
    for result in (first, *quoting):
        field = _text_field(result)
        text = getattr(result, field)
        checked = corrector.check(result.id, text)
        if checked.repeated and hasattr(result, "repeats"):
            result.repeats = checked.repeated[0].changed.id
        if call.is_by_model and checked.is_denied:
            force_setattr(result, field, LEFT_OUT)
        elif isinstance(result, Found):
            _set_successor(corrector, result, is_person=call.is_by_window)
            if result.successor and call.given and result.successor.id not in dict(call.given):
                call.given.append((result.successor.id, result.successor.content))
        elif call.is_by_model:
            force_setattr(result, field, with_corrections(result.id, text, checked.corrections))


def mark_stale(call: Call, results: Sequence[Any], inputs: Mapping[str, Any]) -> None:
    """Set ``stale`` of each stale memory in the results of any operation. Without it, a model gets it in the text."""
    index, view = StaleIndex(call), call.unguarded.context.view
    memories = list(_quoting(results))
    for found in [memory for memory in memories if isinstance(memory, Found)]:
        memories += _quoting([found.section, *(getattr(found, name) for name in _TURN)])
    if not (stale := [memory for memory in memories if slot_of(view, memory.id) in index]):
        return
    corrector, given = Corrector(call, metadata=inputs.get("metadata")), dict(call.given or ())
    for memory in stale:
        if getattr(memory, "stale", None) or hasattr(memory, "because"):  # `why` and `stale` say it themselves
            continue
        evidence = corrector.changed_evidence(memory.id) or []
        mark = with_corrections(memory.id, STALE, evidence)
        if hasattr(memory, "stale"):
            memory.stale = mark
        elif call.is_by_model:
            field = _text_field(memory)
            force_setattr(memory, field, f"{getattr(memory, field)}\n{mark}")
        else:
            continue
        for source in evidence:
            given.setdefault(source.id, source.text)
    if call.given:
        call.given = list(given.items())


def with_corrections(id: str, text: str, corrections: Sequence[Correction]) -> str:
    """Return a memory's text, followed by a line for each correction."""
    return "\n".join([text, *(line_of(correction, id) for correction in corrections)])


def _set_successor(corrector: Corrector, memory: Found, *, is_person: bool) -> None:
    """Put the corrections of a result, and of all that it quotes, into its ``successor``."""
    quotes: list[Found | Quote | SectionItem] = [memory]
    for name in _TURN:
        if quote := getattr(memory, name):
            quotes.append(quote)
            if not is_person and corrector.stays_out(quote.id, quote.content):
                setattr(memory, name, None)
    if section := memory.section:
        section.items = [item for item in section.items if not corrector.check(item.id, item.content).is_denied]
        quotes += section.items
    found: dict[str, Correction] = {}
    for quote in quotes:
        for correction in corrector.check(quote.id, quote.content).corrections:
            found.setdefault(correction.id, correction)
            if isinstance(quote, SectionItem):
                quote.outdated_by = quote.outdated_by or correction.id
    memory.corrected = corrector.corrected_on(memory.id) or None
    if found:
        first, *further = found.values()
        memory.corrected = memory.corrected or first.day or None
        text = _shown(first) if first.verdict == NOW_TRUE and not first.is_stale else line_of(first, memory.id)
        memory.successor = Quote(first.id, with_corrections(memory.id, text, further))


def _quoting(results: Any) -> Iterator[Any]:
    """Yield the results, at any depth, that have an id and a text. A ``Found`` stands for all that it quotes."""
    for result in results:
        if isinstance(result, list):
            yield from _quoting(result)
        elif isinstance(result, Struct):
            if isinstance(getattr(result, "id", None), str) and _text_field(result):
                yield result
            if not hasattr(result, "repeats"):
                yield from _quoting(asdict(result).values())


def _text_field(result: Struct) -> str:
    return next((name for name in ("content", "text", "fact") if isinstance(getattr(result, name, None), str)), "")

"""Find the corrections and stale marks that the entries of a text need, as the packer tries each."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TypeAlias

from msgspec.structs import replace

from ..correcting.corrector import Correction, Corrector
from ..writing.footnotes import HEADING, STALE, line_of
from ..writing.lines import Entry, Excerpt, Form, Line, Notice

Needed: TypeAlias = list[tuple[Correction, str]]
"""Corrections, each with the id of the text that needs it. For a reader without ids, that is the text itself."""


class Footer:
    """The corrections at the end of a text, one for each changed memory. Several records may share it."""

    def __init__(self, corrector: Corrector, form: Form) -> None:
        self.corrector, self.form = corrector, form
        self.corrections: dict[str, tuple[Correction, str]] = {}
        """By their ids, each with its line."""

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
            if evidence and self.form.with_ids:
                marks += (f"(see {', '.join(source.id for source in evidence)})",)
        return marks

    def lines_for(self, needed: Needed) -> list[str]:
        """Return the lines that some corrections would add."""
        lines = [line for _, line in self._new(needed).values()]
        return [HEADING, *lines] if lines and not self.corrections else lines

    def add(self, needed: Needed) -> None:
        """Add some corrections."""
        self.corrections |= self._new(needed)

    def lines(self) -> list[str]:
        """Return the heading and the corrections; nothing if there are none."""
        return [HEADING, *(line for _, line in self.corrections.values())] if self.corrections else []

    def needed_by(self, entries: Sequence[Entry]) -> Needed:
        """Return the corrections of some entries."""
        needed: Needed = []
        for id, text in _texts(entries if self.corrector.has_work else ()):
            quoting = id if self.form.with_ids else text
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
                new[correction.id] = correction, f"- {line_of(correction, quoting, self.form.with_ids)}"
        return new


def _texts(entries: Sequence[Entry]) -> Iterator[tuple[str, str]]:
    for entry in entries:
        for memory in entry.memories:
            yield memory.id, entry.text if isinstance(entry, Line) else memory.content

"""Pack entries under headings, as far as they fit. Every text for a model is made by a ``Packer``."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from math import inf

from ..outputs import Found
from ..writing.lines import Entry, Excerpt, Form, Line, day_of, laid_out, longest_form, size_bytes
from .footer import Footer
from .parts import cut_to_fit


class Record:
    """The entries under one heading."""

    def __init__(self) -> None:
        self.entries: dict[str, Entry] = {}
        """By ``_key_of``, in the order in which they were added."""
        self.sizes: dict[str, int] = {}
        self.days: set[str] = set()


class Packer:
    """One text. ``measure`` gives the length of a line, in the unit of the budget.

    An entry is added only with room for its corrections. They go into the ``footer``, and count in ``size``.
    """

    def __init__(self, footer: Footer, measure: Callable[[str], int] = size_bytes) -> None:
        self.footer, self._measure = footer, measure
        self.size = 0
        """At least the length of the text. Which gaps and marks it needs is known only at the end."""
        self._records: dict[str, Record | None] = {}
        """By their headings, in order. A line of its own is a heading without a record."""
        self._wanted: dict[str, tuple[Sequence[Found], Collection[str]]] = {}
        self._ids: set[str] = set()

    def record(self, heading: str) -> Record:
        """Return the record of a heading. Headings stand in the order in which they are first asked for."""
        record = self._records[heading] = self._records.get(heading) or Record()
        return record

    @property
    def memories(self) -> list[Found]:
        """The memories that it quotes, by heading and then in the order in which they were added."""
        entries = (entry for record in filter(None, self._records.values()) for entry in record.entries.values())
        return [memory for entry in entries for memory in entry.memories]

    def has_line_of(self, id: str) -> bool:
        """Return whether this text has a memory."""
        return id in self._ids

    def has_given(self, memory: Found) -> bool:
        """Return whether the reader will know a memory."""
        return self.has_line_of(memory.id)

    def want(self, kind: str, memories: Sequence[Found], unread_ids: Collection[str] = ()) -> None:
        """Note the memories of some kind that a complete text would have."""
        self._wanted[kind] = memories, unread_ids

    def left_out(self, kind: str) -> int:
        """Count the wanted memories of a kind that the reader does not get."""
        memories, ids = self._wanted[kind]
        return sum(not self.has_given(memory) for memory in memories) + sum(not self.has_line_of(id) for id in ids)

    def size_with(self, heading: str, entries: Sequence[Entry]) -> int:
        """Return the ``size`` that it would have with further entries."""
        return self._planned(heading, entries)[0]

    def add(self, heading: str, entries: Sequence[Entry], until: float) -> bool:
        """Add all of some entries, or none if ``size`` would exceed ``until``. Return whether they were added."""
        size, joined, sizes = self._planned(heading, entries)
        if size > until or (entries and not joined):
            return False
        self.footer.add(self.footer.needed_by(entries))
        self.size, record = size, self.record(heading)
        record.entries |= joined
        record.sizes |= sizes
        record.days.update(map(day_of, joined.values()))
        self._ids.update(memory.id for entry in joined.values() for memory in entry.memories)
        return True

    def add_own_line(self, line: str, until: float = inf) -> bool:
        """Add a line below the headings so far, unless ``size`` would exceed ``until``. Return whether it was added."""
        if fits := self.size + self._measure(line) <= until:
            self._records[line] = None
            self.size += self._measure(line)
        return fits

    def fitted(
        self, heading: str, part: Sequence[Line], until: float, weight: Callable[[str], float] = lambda _: 0.0
    ) -> list[Line]:
        """Return lines as they would have to be cut to fit; see ``cut_to_fit``."""
        return cut_to_fit(part, lambda lines: self.size_with(heading, lines) <= until, weight)

    def _planned(self, heading: str, entries: Sequence[Entry]) -> tuple[int, dict[str, Entry], dict[str, int]]:
        """Return the new ``size``, and by their keys the entries as they would stand, and the size of each."""
        record, joined = self.record(heading), dict[str, Entry]()
        for entry in self.footer.admitted(entries):
            key = _key_of(entry)
            match joined.get(key, record.entries.get(key)), entry:
                case Line() as known, Line() as line:
                    joined[key] = known.joined(line)
                case Excerpt() as known, Excerpt() as excerpt:
                    joined[key] = known.joined(excerpt)
                case _:
                    joined[key] = entry
        size, sizes, days = self.size, dict[str, int](), set[str]()
        for key, entry in joined.items():
            sizes[key] = self._measure(longest_form(entry, self.footer.form))
            size += sizes[key] - record.sizes.get(key, 0)
            if (day := day_of(entry)) and day not in record.days and day not in days:
                days.add(day)
                size += self._measure(f"{day}:")
        if needed := self.footer.needed_by(entries):
            size += sum(map(self._measure, self.footer.lines_for(needed)))
        if joined and not record.entries:
            size += self._measure(heading)
        return size, joined, sizes

    def lines(self) -> list[str]:
        """Write the text."""
        lines: list[str] = []
        for heading, record in self._records.items():
            lines += laid_out(heading, record.entries.values(), self.footer.form) if record else [heading]
        return lines + self.footer.lines()


def _key_of(entry: Entry) -> str:
    """Return what is equal for entries that a record joins."""
    if isinstance(entry, Excerpt) and entry.list_id:
        return str(entry.list_id)
    return entry.memory.id if isinstance(entry, Line) else entry.formatted(Form())

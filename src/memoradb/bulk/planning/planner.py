"""Make the plan of an import from its options, and from what ``recognition`` and ``proposals`` find in the tables."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace

import msgspec

from ..mapping.header import Header, Role
from ..mapping.plan import ForeignKey, Nodes, Plan, Relationships, TableEntry
from ..values.options import ValueOptions
from .endpoint_labels import warn_of_fallbacks
from .key_hints import key_hints
from .links import ENDS, Links, column_name, find_column, id_space, key_place, link, split_foreign_key, unclear_ends
from .prefixes import shorten_labels
from .proposals import Proposer
from .recognition import Recognition
from .references import Reader


class Planning:
    """The plan for some files. Their headers stay as they are.

    Raises:
        ArgumentError, ConfigurationError: a header is invalid, or the options do not fit the files.
    """

    def __init__(
        self, headers: Sequence[Header], links: Links, options: ValueOptions, read: Reader, note: Callable[[str], None]
    ) -> None:
        guessed = [replace(header, fields=list(header.fields)) for header in headers]
        shorten_labels(guessed, links)
        recognition = Recognition(guessed, links, read, note)
        self.recognised_types = recognition.choose_relationships()
        linked = link(
            guessed,
            replace(links, creates_nodes=True),
            note,
            lacks_key=lambda header: not options.id_property and recognition.lacks_key(header),  # it stores the key
        )
        if recognition.unclear_spaces:
            raise unclear_ends(linked, recognition.unclear_spaces)
        for header in guessed:
            warn_of_fallbacks(header, recognition.tables, note)
        self.key_hints = list(dict.fromkeys(key_hints(recognition)))
        """The notes on default keys that cause bad rows."""

        self.plan = Plan(links.settings, links.index)
        self.tables: dict[TableEntry, list[Header]] = {}
        """The headers that were given, by their entry."""
        entries = self._add_tables(headers, guessed)
        self.plan.foreign_keys = [_foreign_key(given, guessed) for given in links.foreign_keys]
        new_labels = (field.space for header in linked for field in header.fields if field.creates_nodes)
        self.plan.nodes += (Nodes(label) for label in dict.fromkeys(new_labels))
        for replaced, entry in Proposer(self.plan, recognition, entries, note).run():
            self.tables[entry] = self.tables.pop(replaced)

    def _add_tables(self, headers: Sequence[Header], guessed: Sequence[Header]) -> dict[Header, TableEntry]:
        """Add an entry for each group of files, and return it by the headers that were completed."""
        groups: dict[int, list[tuple[Header, Header]]] = {}
        for header, completed in zip(headers, guessed, strict=True):
            groups.setdefault(id(header.files), []).append((header, completed))
        entries: dict[Header, TableEntry] = {}
        for pairs in groups.values():
            own = [_entry(header, completed) for header, completed in pairs if not header.is_reread]
            if len({repr(msgspec.structs.replace(entry, files=[])) for entry in own}) == 1:
                parts = [(own[0], pairs)]
            else:  # files of Parquet or JSON can have different columns
                parts = [(entry, [pair]) for entry, pair in zip(own, pairs, strict=True)]
                for entry, file in zip(own, pairs[0][0].files, strict=True):
                    entry.files = [file]
            for entry, its_pairs in parts:
                if isinstance(entry, Nodes):
                    self.plan.nodes.append(entry)
                else:
                    self.plan.relationships.append(entry)
                self.tables[entry] = [header for header, _ in its_pairs]
                entries |= {completed: entry for _, completed in its_pairs}
        return entries


def _entry(header: Header, completed: Header) -> Nodes | Relationships:
    """Return the entry that completes a header in the same way."""
    name, files, has_header = ":".join(completed.names), list(header.files), header.has_header_line
    if not completed.relationships:
        key = key_place(completed)
        column = None if key is None or header.place(Role.ID) is not None else column_name(header, key)
        return Nodes(name, column, files=files, header=has_header)
    entry = Relationships(name, files=files, header=has_header)
    for side, role in zip(("source", "target"), ENDS, strict=True):
        place = completed.place(role)
        assert place is not None, "the header was checked"
        end = completed.fields[place]
        if header.place(role) is None:
            setattr(entry, f"{side}_column", column_name(header, place))
        if end != header.fields[place]:
            setattr(entry, side, end.space)
    if header.place(Role.TYPE) is None and (place := completed.place(Role.TYPE)) is not None:
        entry.type_column = column_name(header, place)
    return entry


def _foreign_key(given: str, headers: Sequence[Header]) -> ForeignKey:
    type, label, column, target = split_foreign_key(given)
    header = next(h for h in headers if not h.relationships and label in (*h.names, id_space(h)))
    place = find_column(header, column)
    assert place is not None, "the option was checked"
    return ForeignKey(type, label, column_name(header, place), target)

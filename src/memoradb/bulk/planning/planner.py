"""Make the plan of an import from its options, and from what ``recognition`` and ``proposals`` find in the tables."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace

import msgspec

from ..mapping.header import ENDS, Group, Header, Role, without_rereads
from ..mapping.plan import ForeignKey, Nodes, Plan, Relationships, TableEntry
from .drafts import Draft, draft_of
from .endpoint_labels import warn_of_fallbacks
from .key_hints import key_hints
from .links import Links, column_name, find_column, link, split_foreign_key, unclear_ends
from .prefixes import shorten_labels
from .proposals import Proposer
from .recognition import Recognition


class Planning:
    """The plan for some files. Their headers stay as they are.

    Raises:
        ArgumentError, ConfigurationError: a header is invalid, or the options do not fit the files.
    """

    def __init__(self, groups: Sequence[tuple[Group, list[Header]]], links: Links, note: Callable[[str], None]) -> None:
        drafts = {header: draft_of(header, group.files) for group, headers in groups for header in headers}
        guessed = list(drafts.values())
        shorten_labels(guessed, links)
        recognition = Recognition(guessed, links, note)
        self.recognised_types = recognition.choose_relationships()
        new_labels = link(
            guessed,
            replace(links, creates_nodes=True),
            note,
            lacks_key=lambda header: (
                not links.settings.id_property and recognition.lacks_key(header)
            ),  # it stores the key
        )
        if recognition.unclear_spaces:
            raise unclear_ends(without_rereads(guessed), recognition.unclear_spaces)
        for header in guessed:
            warn_of_fallbacks(header, recognition.tables, note)
        self.key_hints = list(dict.fromkeys(key_hints(recognition)))
        """The notes on default keys that cause bad rows."""

        self.plan = Plan(links.settings, links.index)
        self.tables: dict[TableEntry, list[Header]] = {}
        """The headers that were given, by their entry."""
        entries = self._add_tables(groups, drafts)
        self.plan.foreign_keys = [_foreign_key(given, guessed) for given in links.foreign_keys]
        self.plan.nodes += (Nodes(label) for label in new_labels)
        for replaced, entry in Proposer(self.plan, recognition, entries, note).run():
            self.tables[entry] = self.tables.pop(replaced)

    def _add_tables(
        self, groups: Sequence[tuple[Group, list[Header]]], drafts: dict[Header, Draft]
    ) -> dict[Draft, TableEntry]:
        """Add an entry for each group of files, and return it by the drafts."""
        entries: dict[Draft, TableEntry] = {}
        for group, headers in groups:
            pairs = [(header, drafts[header]) for header in headers]
            own = [_entry(header, completed) for header, completed in pairs if not header.is_reread]
            if len({repr(msgspec.structs.replace(entry, files=[])) for entry in own}) == 1:
                parts = [(own[0], pairs)]
            else:  # files of Parquet or JSON can have different columns
                parts = [(entry, [pair]) for entry, pair in zip(own, pairs, strict=True)]
                for entry, file in zip(own, group.files, strict=True):
                    entry.files = [file]
            for entry, its_pairs in parts:
                if isinstance(entry, Nodes):
                    self.plan.nodes.append(entry)
                else:
                    self.plan.relationships.append(entry)
                self.tables[entry] = [header for header, _ in its_pairs]
                entries |= {completed: entry for _, completed in its_pairs}
        return entries


def _entry(header: Header, completed: Draft) -> Nodes | Relationships:
    """Return the entry that completes a header in the same way."""
    name, files, has_header = ":".join(completed.names), list(completed.files), header.table.has_header_line
    if not completed.relationships:
        key = completed.key_place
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


def _foreign_key(given: str, headers: Sequence[Draft]) -> ForeignKey:
    type, label, column, target = split_foreign_key(given)
    header = next(h for h in headers if not h.relationships and label in (*h.names, h.id_space))
    place = find_column(header, column)
    assert place is not None, "the option was checked"
    return ForeignKey(type, label, column_name(header, place), target)

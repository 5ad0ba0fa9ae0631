"""Recognise which tables of a set are relationships, and advise the options that would link the others.

A table becomes relationships only if the names and the values of two columns agree that they are its ends. Anything
less stays nodes, with a note: a wrong guess costs more than a second import.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Sequence
from functools import cache
from typing import Final

from memoradb.core.errors import ArgumentError

from .header import Field, Header, Role
from .ids import ANY_SPACE, zeros_differ
from .links import (
    ROW,
    USUAL_TYPES,
    Links,
    column_in_option,
    find_column,
    id_space,
    named_ends,
    plain_name,
    split_foreign_key,
    unclear_ends,
)
from .references import (
    NULLS,
    Naming,
    Reader,
    Reference,
    Table,
    holds_most,
    is_key_name,
    reference_of,
    stem_of,
    words_of,
)
from .wording import ADVICE, option

_ROLES: Final = (Role.START_ID, Role.END_ID)
_STARTS: Final = frozenset(("from", "source", "src", "start"))
_ANY_TYPE: Final = frozenset(("edge", "edges", "links", "relations", "relationships", "rels", "triples"))
"""Words in the name of a table that do not say which relationships it holds."""


class Recognition:
    """The tables that are nodes so far. Call ``choose_relationships`` before ``link``, and ``advise`` after it."""

    def __init__(self, headers: Sequence[Header], links: Links, read: Reader, note: Callable[[str], None]) -> None:
        self._headers, self._links, self._note = headers, links, note
        spaces: dict[object, list[Header]] = {}
        for header in headers:
            if not header.relationships and header.fields:
                spaces.setdefault((id_space(header), header.names), []).append(header)
        self._tables = [Table(group, links.keys, read) for group in spaces.values()]
        self._foreign_keys = [split_foreign_key(given) for given in links.foreign_keys]
        self._references = cache(self._find_references)

    def _find_references(self, table: Table) -> dict[int, Reference]:
        places = [i for i, one in enumerate(table.header.fields) if one.is_guessed]
        return {i: found for i in places if (found := reference_of(table, i, self._tables))}

    # --- relationships

    def choose_relationships(self) -> list[str]:
        """Turn the headers of the undecided tables that hold relationships into such, and return their types.

        Raises:
            ArgumentError: the ends fit several tables, or only without their leading zeros.
        """
        before = list(self._tables)
        for choose in (self._by_options, self._by_references, self._by_usual_names):
            for table in [table for table in self._tables if self._is_undecided(table)]:
                choose(table)
        for where, header in {h.where: h for h in self._headers if h.where in self._links.undecided}.items():
            if not header.relationships:
                self._note(
                    f"{where}: each row is a node with the label `{header.names[0]}` (--nodes LABEL=FILE sets this)"
                )
        return [table.header.names[0] for table in before if table not in self._tables]

    def _is_undecided(self, table: Table) -> bool:
        labels = [key.rpartition("=")[0] for key in self._links.keys]
        labels += [end.rpartition("=")[2].partition(":")[2] for end in (*self._links.sources, *self._links.targets)]
        labels += [label for _, own, _, target in self._foreign_keys for label in (own, target)]
        return table.label not in labels and all(
            h.where in self._links.undecided and h.place(Role.ID) is None and h.place(Role.LABEL) is None
            for h in table.headers
        )

    def _by_options(self, table: Table) -> None:
        """Choose a table that ``--from`` and ``--to`` name, by its type or by their columns."""
        sides = [[end.rpartition("=")[::2] for end in side] for side in (self._links.sources, self._links.targets)]
        names = set(map(plain_name, table.names))
        found = [any(not type and plain_name(end.partition(":")[0]) in names for type, end in side) for side in sides]
        is_named = any(type == _type_of(table) for side in sides for type, _ in side)
        if is_named or all(found) or (any(found) and not all(sides) and named_ends(table.header)):
            self._convert(table, {})

    def _by_references(self, table: Table) -> None:
        """Choose a table that has no key of its own, and two columns that are named after other tables."""
        others = [other for other in self._tables if other is not table]
        named = [i for i, name in enumerate(table.names) if any(other.naming(name, False) for other in others)]
        if table.key not in named or len(named) < 2 or table.has_named_key:
            return
        for place in named:
            self._check_zeros(table, place, [other for other in others if other.naming(table.names[place], False)])
        found = {i: one for i, one in self._references(table).items() if one.naming and table not in one.tables}
        if len(found) == 2 and table.key in found:
            places = sorted(found, key=lambda i: _STARTS.isdisjoint(words_of(table.names[i])[:1]))
            self._convert(table, self._ends(table, {place: found[place].tables for place in places}))

    def _by_usual_names(self, table: Table) -> None:
        """Choose a table with columns such as ``source`` and ``target`` that hold keys, unless others refer to it."""
        if not (places := _usual_ends(table)):
            return
        others = [other for other in self._tables if other is not table]
        if self._links.matched:  # the keys are in the database
            return self._convert(table, {})
        naming = [other for other in others if any(table.naming(name, False) for name in other.names)]
        if any(table in one.tables and one.naming for other in naming for one in self._references(other).values()):
            return
        # Tables of edges often number their rows too, and these numbers are not what ends mean.
        others = [other for other in others if not _usual_ends(other)] or others
        found: dict[int, Sequence[Table]] = {}
        for place in places:
            keys = table.sample(place)
            self._check_zeros(table, place, others)
            holders = [other for other in others if other.held(keys)]
            if not keys or 2 * len({key for other in holders for key in other.held(keys)}) < len(keys):
                return self._explain(table, place, others, "it could be an end, but the rows stay nodes")
            complete = [other for other in holders if len(other.held(keys)) == len(keys)]
            found[place] = [other for other in holders if holds_most(other, keys)] if complete else holders
        self._convert(table, self._ends(table, found))

    def _ends(self, table: Table, found: dict[int, Sequence[Table]]) -> dict[int, Field]:
        """Return the fields of both ends. One may refer to several tables only if these share no key."""
        ends, unclear = dict[int, Field](), list[str]()
        for role, (place, tables) in zip(_ROLES, found.items(), strict=True):
            held = [other.held(table.sample(place)) for other in tables]
            space = tables[0].space if len({other.space for other in tables}) == 1 else ANY_SPACE
            if space == ANY_SPACE and sum(map(len, held)) > len(set[object]().union(*held)):
                space, unclear = "", unclear + [other.space for other in tables]
            ends[place] = Field(table.names[place], role, space=space)
        if unclear:
            raise unclear_ends(table.header, list(ends.values()), list(dict.fromkeys(unclear)), _type_of(table))
        return ends

    def _check_zeros(self, table: Table, place: int, others: Sequence[Table]) -> None:
        """Refuse an end whose values are keys only as numbers, before half of the graph is loaded."""
        keys = table.sample(place)
        if any(len(other.held(keys)) == len(keys) for other in others):
            return
        for other in others:
            if (pairs := other.lookalikes(keys)) and 2 * (len(pairs) + len(other.held(keys))) >= len(keys):
                raise ArgumentError(
                    f"{table.header.where}: `{table.names[place]}` refers to {other.header.where}, but "
                    f"{zeros_differ(*pairs[0])}.",
                    hint=f"A spreadsheet keeps them in cells formatted as text. To import the rows as nodes, add "
                    f"{_as_nodes(table)}",
                )

    def _convert(self, table: Table, ends: dict[int, Field]) -> None:
        """Make relationships of a table. Without ``ends``, ``link`` chooses them."""
        if any(table.place_in(header, place) is None for header in table.headers for place in ends):
            return
        where, type, column = table.header.where, _type_of(table), _type_column(table)
        what = f"the type `{type}`" if column is None else f"the type in `{table.names[column]}`"
        self._note(
            f"{where}: each row is a relationship with {what} (--relationships TYPE=FILE sets this; "
            f"for nodes, add {_as_nodes(table)})"
        )
        for (place, end), side in zip(ends.items(), ("start", "end"), strict=False):
            among = "" if end.space in ("", ANY_SPACE) else f", a node of `{end.space}`"
            self._note(f"{where}: `{table.names[place]}` is the {side}{among}")
        fields = ends if column is None else ends | {column: Field(table.names[column], Role.TYPE)}
        for header in table.headers:
            header.relationships, header.names = True, (type,)
            for place, field in fields.items():
                if (own := table.place_in(header, place)) is not None:
                    header.fields[own] = field
        self._tables.remove(table)
        self._references.cache_clear()

    # --- advice

    def advise(self) -> None:
        """Note the columns of nodes that hold the keys of a table, each with the options that link it."""
        references = {table: self._unlinked(table) for table in self._tables if table.label}
        targets = [
            other for found in references.values() for one in found.values() if one.is_sure for other in one.tables
        ]
        for table, found in references.items():
            where = table.header.where
            for place, reference in found.items():
                if labels := [other.label for other in reference.tables if other.label]:
                    options = self._linking(table, place, reference, table in targets)
                    whose = " or ".join(f"`{label}`" for label in labels) if len(labels) < 4 else "another table"
                    verb, way = (
                        ("holds", f"to link them, {ADVICE}") if reference.is_sure else ("may hold", "if so, add ")
                    )
                    self._note(f"{where}: `{table.names[place]}` {verb} keys of {whose}; {way}{options}")
            for place, name in enumerate(table.names):
                named = [t for t in self._tables if t is not table and t.naming(name, False) is Naming.LABEL]
                if named and is_key_name(name) and table.header.fields[place].is_guessed:
                    if place not in self._references(table) and not self._is_linked(table, place):
                        self._explain(table, place, named, "it is not linked")
            if table not in targets and self._is_undecided(table):
                self._advise_ends(table)

    def _is_linked(self, table: Table, place: int) -> bool:
        own = (column for _, label, column, _ in self._foreign_keys if label in (*table.header.names, table.space))
        return any(find_column(table.header, column) == place for column in own)

    def _unlinked(self, table: Table) -> dict[int, Reference]:
        return {place: one for place, one in self._references(table).items() if not self._is_linked(table, place)}

    def _linking(self, table: Table, place: int, reference: Reference, is_target: bool) -> str:
        """Return the options that make relationships from a column, without losing rows."""
        target = reference.tables[0].label if len(reference.tables) == 1 else "LABEL"
        type = "_".join(stem_of(table.names[place]) or words_of(target)).upper()
        type = type if type.endswith(("_TO", "_BY", "_IN", "_OF", "_AT")) else f"HAS_{type}"
        options = [option("foreign-key", f"{type}={table.label}.{column_in_option(table.header, place)}:{target}")]
        is_keyed = table.header.fields[table.key].key_of is not None or table.header.place(Role.ID) is not None
        if not (is_target or is_keyed or table.is_numbered or table.is_unique):
            options.append(option("key", f"{table.label}={ROW}"))
        nulls = [
            text for text in sorted(NULLS) if text in table.samples[place] and not reference.tables[0].held([text])
        ]
        return " ".join((*options, *(option("null", text) for text in nulls)))

    def _advise_ends(self, table: Table) -> None:
        """Note the options for a table that has no key of its own, and two columns that could be ends."""
        others = [other for other in self._tables if other is not table and other.label]
        if not others or len(table.names) < 2 or (table.has_named_key and not named_ends(table.header)):
            return
        sure = {place: one.tables for place, one in self._references(table).items() if one.is_sure}
        ways: list[str] = []
        for side, place in zip(
            ("from", "to"), named_ends(table.header) or (sure if len(sure) == 2 else (0, 1)), strict=True
        ):
            keys = table.sample(place)
            holders = sure.get(place) or [other for other in others if keys and len(other.held(keys)) == len(keys)]
            if not holders:
                return
            label = holders[0].label if len(holders) == 1 else "LABEL"
            ways.append(option(side, f"{_type_of(table)}={column_in_option(table.header, place)}:{label}"))
        self._note(f"{table.header.where}: if its rows are relationships, import them as such with {' '.join(ways)}")

    def _explain(self, table: Table, place: int, others: Sequence[Table], outcome: str) -> None:
        """Note why a column that is named like a reference does not hold the keys of these tables."""
        keys, begins = table.sample(place), f"{table.header.where}: `{table.names[place]}`"
        if not keys:
            return
        if not others:
            self._note(
                f"{begins} could be an end of relationships; if so, import the table of their nodes with it, or name "
                "existing nodes with --match LABEL=LABEL.PROPERTY"
            )
            return
        for other in others:
            for own, name in enumerate(other.names):
                # Any column of small numbers would hold them, so its name must suggest a key.
                is_likely = is_key_name(name) or not any(isinstance(key, int) for key in (*keys, *other.sample(own)))
                if own != other.key and own in other.samples and is_likely and other.label:
                    if other.header.place(Role.ID) is None and holds_most(other, keys, own):
                        key = option("key", f"{other.label}={column_in_option(other.header, own)}")
                        self._note(
                            f"{begins} holds values of `{name}` in {other.header.where}; to link them, {ADVICE}{key}"
                        )
                        return
        other = others[0]
        if pairs := other.lookalikes(keys):
            cause = zeros_differ(*pairs[0])
        elif other.values(other.key)[1] < 1 and not other.held(other.sample(other.key)):
            cause = f"`{other.names[other.key]}` does not identify the rows of {other.header.where} (--key sets this)"
        else:
            unknown = next((key for key in keys if key not in other.held(keys)), keys[0])
            theirs = "".join(f", which has {_shown(key)}" for key in other.sample(other.key)[:1])
            cause = f"it has {_shown(unknown)}, unlike `{other.names[other.key]}` in {other.header.where}{theirs}"
        self._note(f"{begins}: {outcome}, since {cause}")


def _shown(key: object) -> str:
    return f"the number {key}" if isinstance(key, int) else f"the text {str(key)[:40]!r}"


def _usual_ends(table: Table) -> Sequence[int]:
    """Return the columns with the usual names of ends. A bare ``start`` is more often a time or a position."""
    places = named_ends(table.header)
    return () if places and plain_name(table.names[places[0]]) == "start" else places


def _type_of(table: Table) -> str:
    return re.sub(r"(?<=[a-z\d])(?=[A-Z])", "_", table.label).upper()


def _type_column(table: Table) -> int | None:
    """Return the column of types, if the table's name gives none. Gephi's ``type`` is the direction."""
    place = next((table.names.index(name) for name in USUAL_TYPES if name in table.names), None)
    if place is None or _ANY_TYPE.isdisjoint(words_of(table.label)) or table.header.place(Role.TYPE) is not None:
        return None
    types = table.sample(place)
    return place if types and all(isinstance(t, str) and not t.lower().endswith("directed") for t in types) else None


def _as_nodes(table: Table) -> str:
    where = table.header.where
    return option("nodes", f"{table.label}={where if len(table.headers) == 1 else os.path.dirname(where)}")

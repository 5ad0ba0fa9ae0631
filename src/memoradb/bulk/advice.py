"""Advise the options that link the tables which stay nodes, and warn of endpoints that may have the wrong label.

Names and samples only propose a link. It is advised after a check of every row, so that the options succeed and leave
out nothing. Otherwise the note says what stands in the way.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from memoradb.core.attributes import cached_property

from .endpoint_labels import is_id_name, kind_of, names_role, suggested_label, warn_of_fallbacks
from .endpoint_names import names_edges
from .endpoint_values import candidates, holds_measures, own_id, share_values
from .guessing import NULL_MARKERS
from .header import Header, Role
from .ids import ANY_SPACE, zeros_differ
from .links import (
    ENDS,
    NAME_THE_ENDS,
    PLACEHOLDER,
    ROW,
    column_in_option,
    default_ends,
    end_option,
    find_column,
    named_ends,
    type_for,
)
from .recognition import Recognition, as_nodes, usual_ends
from .references import (
    Naming,
    Reader,
    Reference,
    Table,
    holds_most,
    holds_nearly_all,
    is_key_name,
    other_keys,
    stem_of,
    words_of,
)
from .wording import ADVICE, counted_rows, option

_FILL_IN: Final = f"with the right label in place of {PLACEHOLDER}, "
_START_OVER: Final = "start over in a new directory and add "


@dataclass(frozen=True, slots=True)
class Target:
    """The nodes to which a column refers. Without a table they are new, or their label is the placeholder."""

    label: str
    table: Table | None = None
    key: int | None = None
    """The table's column that holds the values, if that is not its key."""


class Advice:
    """The advice on one import. ``link`` may ask for ``ends_hint``; call ``give`` after it."""

    def __init__(self, recognition: Recognition, read: Reader, note: Callable[[str], None]) -> None:
        self._recognition, self._read, self._note = recognition, read, note
        self._tables = recognition.tables
        self._keys: dict[Table, int] = {}
        """The key of each table to which the advised options refer."""
        self._unkeyed: set[Table] = set()
        """The tables to which nothing may refer, since the options number their rows or make them relationships."""

    def give(self) -> None:
        """Note the warnings, and the columns that hold keys. All options that follow ``ADVICE`` work together."""
        for header in self._recognition.headers:
            warn_of_fallbacks(header, self._tables, self._note)
        columns = {table: self._unlinked(table) for table in self._tables if table.label}
        for table, references in columns.items():
            for place, reference in references.items():
                target = reference.tables[0]
                if reference.is_sure and not self._obstacle(table, place, Target(target.label, target)):
                    self._keys[target] = target.key
        # A table's own options depend on whether others refer to it, so all keys are settled first.
        by_other_key = {table: dict(self._misfits(table)) for table in columns}
        for table, references in columns.items():
            may_convert = self._recognition.is_undecided(table) and table not in self._keys and not table.is_keyed
            if may_convert and self._advise_new_nodes(table):
                continue
            for place, reference in references.items():
                self._advise_reference(table, place, reference)
            for place, target in by_other_key[table].items():
                self._advise_foreign_key(table, place, target, _holds_values(target), f"to link them, {ADVICE}")
            if may_convert:
                self._advise_ends(table)

    def _others(self, table: Table) -> list[Table]:
        return [other for other in self._tables if other is not table and other.label]

    # --- checks

    def _obstacle(self, table: Table, place: int, target: Target, is_end: bool = False) -> str | None:
        """Say why linking a column would leave out rows. Unlike an endpoint, a foreign key may lack values."""
        if nodes := target.table:
            key = nodes.key if target.key is None else target.key
            if repeats := nodes.values(key).repeats:
                return f"`{nodes.names[key]}` repeats in {counted_rows(repeats)} of {nodes.header.where}"
        unknown = table.unknown(place, nodes, target.key)
        values = [value for value in unknown if is_end or not (value is None or value in self._null_markers)]
        if not values:
            return None
        example = "an empty one" if values[0] in (None, "") else _shown(values[0])
        rows = counted_rows(sum(unknown[value] for value in values))
        return f"`{table.names[place]}` has a value that names no node in {rows}, such as {example}"

    def _ends_obstacle(self, table: Table, ends: Mapping[int, Target]) -> str | None:
        obstacles = (self._obstacle(table, place, target, is_end=True) for place, target in ends.items())
        return next(filter(None, obstacles), None)

    @cached_property
    def _null_markers(self) -> set[str]:
        """The texts that ``--null`` may name. It applies to all tables, so none may be a key, as Namibia's NA is."""
        markers = {"", *NULL_MARKERS}
        for table in filter(self._has_own_key, self._tables):
            markers.difference_update(table.held(markers))
        return markers

    def _has_own_key(self, table: Table) -> bool:
        reference = self._recognition.references(table).get(table.key)
        return reference is None or not reference.is_sure

    # --- foreign keys

    def _is_linked(self, table: Table, place: int) -> bool:
        labels = (*table.header.names, table.space)
        columns = (column for _, label, column, _ in self._recognition.foreign_keys if label in labels)
        return any(find_column(table.header, column) == place for column in columns)

    def _unlinked(self, table: Table) -> dict[int, Reference]:
        references = self._recognition.references(table)
        return {place: reference for place, reference in references.items() if not self._is_linked(table, place)}

    def _advise_reference(self, table: Table, place: int, reference: Reference) -> None:
        if not (holders := [other for other in reference.tables if other.label]):
            return
        target = Target(holders[0].label, holders[0])
        if reference.is_sure:
            finding, way = f"holds keys of {_labels(holders)}", f"to link them, {ADVICE}"
        else:
            finding, way = f"may hold keys of {_labels(holders)}", "if so, add "
            if len(holders) > 1 or kind_of(table.names[place]):
                target, way = Target(PLACEHOLDER, holders[0]), f"{_FILL_IN}add "
        self._advise_foreign_key(table, place, target, finding, way)

    def _advise_foreign_key(self, table: Table, place: int, target: Target, finding: str, way: str) -> None:
        begins = f"{table.header.where}: `{table.names[place]}` {finding}"
        obstacle = self._obstacle(table, place, target)
        options = _key_options(target)
        if options and target.table:
            options += self._keep_nodes(target.table, table)
        if table in self._keys or table.is_keyed:
            key = self._keys.get(table, table.key)
            if not obstacle and table.values(key).share < 1:
                obstacle = f"`{table.names[key]}` does not identify every row"
        elif not table.is_numbered and (not table.is_unique or table.held({"", *NULL_MARKERS})):
            options.append(option("key", f"{table.label}={ROW}"))
            options += self._keep_nodes(table, table)
            self._unkeyed.add(table)
        if obstacle:
            return self._note(f"{begins}, but --foreign-key would report bad rows, since {obstacle}")
        type = "_".join(stem_of(table.names[place]) or words_of(target.label)).upper()
        type = type if type.endswith(("_TO", "_BY", "_IN", "_OF", "_AT")) else f"HAS_{type}"
        link = option("foreign-key", f"{type}={table.label}.{column_in_option(table.header, place)}:{target.label}")
        options += self._nulls(table, place, target)
        self._note(f"{begins}; {way}{' '.join((link, *options))}")

    def _nulls(self, table: Table, place: int, target: Target) -> list[str]:
        """Return ``--null`` for each text that stands for a missing value in a foreign key."""
        markers = self._null_markers.intersection(table.unknown(place, target.table, target.key))
        return [option("null", text) for text in sorted(markers)]

    def _keep_nodes(self, rekeyed: Table, linked: Table) -> Iterator[str]:
        """Yield ``--nodes`` for the tables that could turn into unchecked relationships once a table's key changes."""
        for table in filter(self._recognition.is_undecided, self._others(linked)):
            refers = any(rekeyed.naming(name, False) >= Naming.ENDING for name in table.names)
            if refers and table is not rekeyed and not table.has_named_key and len(self._id_columns(table)) > 1:
                yield as_nodes(table)

    def _misfits(self, table: Table) -> Iterator[tuple[int, Target]]:
        """Examine the columns that are named after a table but lack its keys. Yield those that fit another column."""
        for place, name in enumerate(table.names):
            named = [other for other in self._others(table) if other.naming(name, False) is Naming.LABEL]
            if not (named and is_key_name(name) and table.header.fields[place].is_guessed):
                continue
            if place in self._recognition.references(table) or self._is_linked(table, place):
                continue
            if target := self._by_other_key(table, place, named):
                if not self._obstacle(table, place, target):
                    self._settle_key(target)
                yield place, target
            else:
                self._explain(table, place, named[0], "it is not linked")

    def _by_other_key(self, table: Table, place: int, others: Sequence[Table]) -> Target | None:
        """Find a column that holds the values, in a table whose key nothing relies on."""
        keys = table.sample(place)
        for other in others:
            if other.is_keyed or other in self._unkeyed:
                continue
            for own in other_keys(other, keys):
                if self._keys.get(other, own) == own and other.values(own).share == 1 and holds_most(other, keys, own):
                    return Target(other.label, other, own)
        return None

    def _settle_key(self, target: Target) -> None:
        if target.table:
            self._keys[target.table] = target.table.key if target.key is None else target.key

    def _explain(self, table: Table, place: int, other: Table, outcome: str) -> None:
        """Note why a column that is named like a reference does not hold the keys of a table."""
        if not (keys := table.sample(place)):
            return
        if pairs := other.lookalikes(keys):
            cause = zeros_differ(*pairs[0])
        elif not other.is_unique and not other.held(other.sample(other.key)):
            cause = f"`{other.names[other.key]}` does not identify the rows of {other.header.where} (--key sets this)"
        else:
            held = other.held(keys)
            unknown = next((key for key in keys if key not in held), next(iter(keys)))
            theirs = "".join(f", which has {_shown(key)}" for key in list(other.sample(other.key))[:1])
            cause = f"it has {_shown(unknown)}, unlike `{other.names[other.key]}` in {other.header.where}{theirs}"
        self._note(f"{table.header.where}: `{table.names[place]}`: {outcome}, since {cause}")

    # --- default keys that do not fit the given foreign keys

    def key_hints(self, linked: Sequence[Header]) -> Iterator[str]:
        """Yield a hint for each default key that makes a foreign key report bad rows. Call it after ``give``."""
        for _, label, column, target in self._recognition.foreign_keys:
            table, nodes = self._labelled(label), self._labelled(target)
            if table is None or (place := find_column(table.header, column)) is None:
                continue
            if _has_default_key(table) and not self._references_to(table, linked):
                if repeats := table.values(table.key).repeats:
                    yield (
                        f"{table.header.where}: the key `{table.names[table.key]}` repeats in {counted_rows(repeats)}; "
                        f"to keep each row as a node, {_START_OVER}{option('key', f'{label}={ROW}')}"
                    )
            if nodes and _has_default_key(nodes) and (hint := self._other_key_hint(table, place, nodes, linked)):
                yield hint

    def _labelled(self, label: str) -> Table | None:
        return next((table for table in self._tables if label in (*table.header.names, table.space)), None)

    def _references_to(self, table: Table, linked: Sequence[Header]) -> int:
        """Count the given and the advised links that rely on a table's key, except as the start of a foreign key."""
        ends: set[tuple[str, str]] = set()
        for header in linked:
            for field in header.fields:
                is_own_start = field.role is Role.START_ID and field.key_of is not None
                if field.role in ENDS and field.space in (table.space, ANY_SPACE) and not is_own_start:
                    ends.add((header.where, field.name))
        return len(ends) + (1 if table in self._keys else 0)

    def _other_key_hint(self, table: Table, place: int, nodes: Table, linked: Sequence[Header]) -> str | None:
        """Name the unique column that holds the values of a foreign key, if the key of its target lacks them."""
        keys = table.sample(place)
        if not keys or holds_most(nodes, keys):
            return None
        for key in other_keys(nodes, keys):
            if (nodes, key) == (table, place) or nodes.values(key).share < 1 or not holds_most(nodes, keys, key):
                continue
            target = Target(nodes.label, nodes, key)
            finding = (
                f"{table.header.where}: `{table.names[place]}` {_holds_values(target)}, "
                f"not of its key `{nodes.names[nodes.key]}`"
            )
            if self._references_to(nodes, linked) > 1:
                return f"{finding} (--key sets this, for all columns that refer to the table)"
            if obstacle := self._obstacle(table, place, target):
                return f"{finding} (--key sets this, but even then {obstacle})"
            options = [*_key_options(target), *self._keep_nodes(nodes, table), *self._nulls(table, place, target)]
            return f"{finding}; to link them, {_START_OVER}{' '.join(options)}"
        return None

    # --- endpoints

    def _sure(self, table: Table) -> dict[int, Table]:
        """Return the other table to which each column refers, where that is beyond doubt."""
        sure: dict[int, Table] = {}
        for place, reference in self._recognition.references(table).items():
            target = reference.tables[0]
            # Two tables may both begin with `user_id` although neither lists the users.
            is_sibling = reference.naming is Naming.KEY and not target.is_unique
            if reference.is_sure and target is not table and not is_sibling:
                sure[place] = target
        return sure

    def _id_columns(self, table: Table) -> list[int]:
        """Return the columns that hold the ids of something other than the rows themselves."""
        own = table.key if table.has_named_key else None
        named = (place for place, name in enumerate(table.names) if is_id_name(name) and place != own)
        return sorted({*named, *self._sure(table)})

    def _ends(self, table: Table, places: Sequence[int]) -> dict[int, Target]:
        """Return the nodes to which two columns refer, leaving out a column for which nothing suggests any."""
        if not self._tables or self._tables == [table]:
            return _edge_list_ends(table, places)
        start, end = places
        targets = {start: self._target(table, start, end), end: self._target(table, end, start)}
        return {place: target for place, target in targets.items() if target}

    def _target(self, table: Table, place: int, opposite: int) -> Target | None:
        sure, name, keys = self._sure(table), table.names[place], table.sample(place)
        if place in sure:
            return Target(sure[place].label, sure[place])
        others = [other for other in self._tables if other is not table]
        if any(other.naming(name, False) >= Naming.ENDING for other in others):
            return None  # it has a table, whose keys it lacks
        holders = [other for other in others if holds_nearly_all(other, keys) and self._has_own_key(other)]
        if kind := kind_of(name):
            # Small numbers fit any table. `user_id` beside `film_id` is no film, but it may be one of the people.
            is_unclear = any(other is not sure.get(opposite) for other in holders)
            return Target(PLACEHOLDER if is_unclear else kind)
        if is_id_name(name) and opposite in sure and not any(holds_most(other, keys) for other in others):
            return Target(suggested_label(name))
        is_beside_id = opposite in sure or kind_of(table.names[opposite])
        if not holders or (is_beside_id and not names_role(name)):  # such as the stars beside `film_id`
            return None
        return Target(holders[0].label if len(holders) == 1 else PLACEHOLDER, holders[0])

    def _advise_new_nodes(self, table: Table) -> bool:
        """Advise relationships for a table such as ratings, of whose two endpoints only one has a table."""
        places, sure = self._id_columns(table), self._sure(table)
        if table.has_named_key or len(places) != 2 or len(sure) != 1:
            return False
        (new,) = (place for place in places if place not in sure)
        if not table.values(new).repeats or (table.key not in places and table.is_unique):
            return False  # the rows have an identity of their own
        ends = self._ends(table, places)
        if len(ends) < 2 or ends[new].table or _is_unclear(ends) or self._ends_obstacle(table, ends):
            return False
        finding = "has no table"
        if reference := self._recognition.references(table).get(new):
            finding = f"may hold keys of {_labels(reference.tables)}, but no table is named like it"
        start, end = (target.label for target in ends.values())
        self._note(
            f"{table.header.where}: `{table.names[new]}` {finding}; to create its nodes and make each row a "
            f"relationship from `{start}` to `{end}`, {ADVICE}{_as_ends(table, ends)}"
        )
        self._unkeyed.add(table)
        return True

    def _advise_ends(self, table: Table) -> None:
        """Note why a table with two columns that could be endpoints stays nodes, or the options that make them so."""
        if not self._others(table):
            return self._advise_edge_list(table)
        likely = [pair for pair in candidates(table) if pair.is_explicit or names_edges(table.label)]
        pairs = [pair.places for pair in likely if not holds_measures(table, pair)]
        named = named_ends(table.header) or next(iter(pairs), ())
        if len(table.names) < 2 or (table.has_named_key and not named):
            return
        sure = self._sure(table)
        places = named or (list(sure) if len(sure) == 2 else (0, 1))
        ends = self._ends(table, places)
        if len(ends) < 2:
            if named in pairs or usual_ends(table):
                self._advise_other_keys(table, places, ends)
        elif any(not target.table and not table.values(place).repeats for place, target in ends.items()):
            return  # a unique id without a table is the row's own
        elif obstacle := self._ends_obstacle(table, ends):
            if named:
                self._note(f"{table.header.where}: the rows stay nodes, since {obstacle}")
        else:
            way = f"{_fill_in(ends)}import them as such with {_as_ends(table, ends)}"
            self._note(f"{table.header.where}: if its rows are relationships, {way}")

    def _advise_other_keys(self, table: Table, places: Sequence[int], known: Mapping[int, Target]) -> None:
        """Advise the keys that would make endpoints of two columns that are named like them."""
        others = self._others(table)
        ends: dict[int, Target] = {}
        for place in places:
            target = known.get(place) or self._by_other_key(table, place, others)
            if target is None or any(end.table is target.table and end.key != target.key for end in ends.values()):
                return self._explain(table, place, others[0], "it could be an endpoint, but the rows stay nodes")
            ends[place] = target
        place = next(place for place in places if place not in known)
        begins = f"{table.header.where}: `{table.names[place]}` {_holds_values(ends[place])}"
        keys = " ".join(dict.fromkeys(key for target in ends.values() for key in _key_options(target)))
        if obstacle := self._ends_obstacle(table, ends):
            return self._note(f"{begins}, but {obstacle}; such rows would be left out with {keys}")
        has_own_id = not usual_ends(table) and any(own_id(table, pair, others) for pair in candidates(table))
        if has_own_id or _is_unclear(ends) or self._sure(table):  # the last gets foreign keys, which need nodes
            way = f"if its rows are relationships, {_fill_in(ends)}import them as such with "
        else:
            way = f"to link them, {ADVICE}"
            self._unkeyed.add(table)
            for target in ends.values():
                self._settle_key(target)
        self._note(f"{begins}; {way}{_as_ends(table, ends)} {keys}")

    def _advise_edge_list(self, table: Table) -> None:
        if len(table.headers) < len(self._recognition.headers):
            return
        if not (verdict := self._recognition.verdict(table)) or not verdict.doubt:
            return
        if not (ends := self._ends(table, verdict.pair.places)):
            return
        if obstacle := self._ends_obstacle(table, ends):
            way = f"also, {obstacle}"
        elif verdict.pair.places == tuple(default_ends(table.header)):
            way = f"for relationships, add {option('relationships', f'{type_for(table.label)}={table.path}')}"
        else:
            way = f"for relationships, {_fill_in(ends)}add {_as_ends(table, ends)}"
        self._note(f"{table.header.where}: the rows stay nodes, since {verdict.doubt}; {way}")

    # --- tables that are given as relationships

    def ends_hint(self, headers: Sequence[Header]) -> str:
        """Return the hint for tables of relationships whose endpoints are unknown."""
        groups: dict[object, list[Header]] = {}
        for header in headers:
            groups.setdefault((header.where, header.names), []).append(header)
        is_alone = len({(h.where, h.names) for h in self._recognition.headers if h.relationships}) == 1
        options: list[str] = []
        is_unclear = False
        for group in groups.values():
            table = Table(group, (), self._read)
            if len(ends := self._given_ends(table)) < 2:
                return f"{NAME_THE_ENDS} If the first line is data, put a header line before it."
            if obstacle := self._ends_obstacle(table, ends) or self._known_ends_obstacle:
                return f"{NAME_THE_ENDS} Expect bad rows, since {obstacle}."
            is_unclear |= _is_unclear(ends)
            is_implied = len(self._tables) == 1 and all(end.table for end in ends.values())
            for role, (place, target) in zip(ENDS, ends.items(), strict=True):
                label = "" if is_implied and not suggested_label(table.names[place]) else target.label
                options.append(end_option(role, "" if is_alone else table.label, table.header, place, label))
        example = (" and " if len(options) == 2 else " ").join(options)
        return f"Name the columns of both endpoints, {_FILL_IN if is_unclear else ''}as in {example}."

    @cached_property
    def _known_ends_obstacle(self) -> str | None:
        """Why the tables of relationships whose endpoints are known would lose rows."""
        targets = {table.space: Target(table.label, table) for table in self._tables}
        for header in self._recognition.headers:
            spaces = {place: end.space for place, end in enumerate(header.fields) if end.role in ENDS and end.name}
            ends = {place: targets[space] for place, space in spaces.items() if space in targets}
            if ends and (obstacle := self._ends_obstacle(Table([header], (), self._read), ends)):
                return f"in {header.where}, {obstacle}"
        return None

    def _given_ends(self, table: Table) -> dict[int, Target]:
        """Return the likely endpoints of a table that is known to hold relationships."""
        if any(field.role in ENDS for field in table.header.fields):
            return {}
        places = self._id_columns(table)
        if len(places) != 2:
            pair = next(iter(candidates(table)), None)
            if len(places) > 2 or pair is None:
                return {}
            if not (self._tables or len(table.names) == 2 or share_values(table, pair)):
                return {}
            places = pair.places
        if self._recognition.links.matched:  # the keys are in the database, so they cannot be checked here
            return {place: Target(PLACEHOLDER) for place in places}
        return self._ends(table, places)


def _edge_list_ends(table: Table, places: Sequence[int]) -> dict[int, Target]:
    """Return the new nodes for two columns. They share the default label unless their names speak of two kinds."""
    names = [table.names[place] for place in places]
    kinds = [kind_of(name) for name in names]
    if "id" in map(str.lower, names) and any(kinds):  # the row's own id beside `film_id`
        return {}
    if suggested_label(names[0]) == suggested_label(names[1]) or any(map(names_role, names)):
        return dict.fromkeys(places, Target(""))
    if not any(kinds):  # under one label, user 1 and film 1 would be the same node
        return dict.fromkeys(places, Target(PLACEHOLDER if all(map(table.has_numbers, places)) else ""))
    if not all(kinds):  # such as the stars beside `film_id`
        return {}
    return dict(zip(places, map(Target, kinds), strict=True))


def _is_unclear(ends: Mapping[int, Target]) -> bool:
    return any(target.label == PLACEHOLDER for target in ends.values())


def _fill_in(ends: Mapping[int, Target]) -> str:
    return _FILL_IN if _is_unclear(ends) else ""


def _labels(tables: Sequence[Table]) -> str:
    return " or ".join(f"`{table.label}`" for table in tables) if len(tables) < 4 else "another table"


def _shown(key: object) -> str:
    return f"the number {key}" if isinstance(key, int) else f"the text {str(key)[:40]!r}"


def _holds_values(target: Target) -> str:
    assert target.table is not None and target.key is not None
    return f"holds values of `{target.table.names[target.key]}` in {target.table.header.where}"


def _has_default_key(table: Table) -> bool:
    return table.is_keyed and not table.has_given_key and table.header.place(Role.ID) is None


def _key_options(target: Target) -> list[str]:
    if target.table is None or target.key is None:
        return []
    return [option("key", f"{target.label}={column_in_option(target.table.header, target.key)}")]


def _as_ends(table: Table, ends: Mapping[int, Target]) -> str:
    """Return ``--from`` and ``--to`` for two columns of a table of nodes."""
    type, sides = type_for(table.label), zip(ENDS, ends, strict=True)
    return " ".join(end_option(role, type, table.header, place, ends[place].label) for role, place in sides)

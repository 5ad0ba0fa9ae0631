"""Recognise which tables of a set are relationships.

A table becomes relationships only if the names and the values of two columns agree that they are its ends. Anything
less stays nodes, and ``proposals`` tells of it: a wrong guess costs more than a second import.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from functools import cache
from typing import Final

from memoradb.core.errors import ArgumentError

from ..hints import Use
from ..mapping.header import ENDS, Field, Role
from ..values.ids import ANY_SPACE, zeros_differ
from ..values.names import is_key_name, plain_name, stem_of, words_of
from .drafts import ChosenEnd, Draft
from .edge_lists import judge
from .endpoint_labels import is_id_name
from .endpoint_names import Pair, names_edges
from .endpoint_values import candidates, endpoint_tables, may_link
from .evidence import Judge
from .links import (
    NODE,
    USUAL_TYPES,
    Links,
    default_ends,
    named_ends,
    split_end,
    split_foreign_key,
    type_for,
)
from .references import (
    Sample,
    Table,
    are_texts,
    holders_of,
    holds_nearly_all,
    other_keys,
    share_keys,
    usual_ends,
)

_STARTS: Final = frozenset(("from", "source", "src", "start"))
_ANY_TYPE: Final = frozenset(("edge", "edges", "links", "relations", "relationships", "rels", "triples"))
"""Words in the name of a table that do not say which relationships it holds."""


class Recognition:
    """The tables that are nodes so far. Call ``choose_relationships`` before ``link``."""

    def __init__(self, headers: Sequence[Draft], links: Links, note: Callable[[str], None]) -> None:
        self.headers, self.links, self._note = headers, links, note
        spaces: dict[object, list[Draft]] = {}
        for header in headers:
            if not header.relationships and header.fields:
                spaces.setdefault((header.id_space, header.names), []).append(header)
        self.tables = [Table(group, links.keys) for group in spaces.values()]
        self.foreign_keys = [split_foreign_key(given) for given in links.foreign_keys]
        self.verdict = cache(judge)
        self.unclear_spaces: list[str] = []
        """The id spaces that share keys to which some end refers. Such an end gets ``ANY_SPACE``."""

    def _targets(self, table: Table, place: int) -> list[Table]:
        """Return the tables whose keys a column holds. A dry run must recognise the same, so it is never thorough."""
        if not table.header.fields[place].is_guessed:
            return []
        return Judge(self.tables, is_thorough=False).named_targets(table, place)

    def choose_relationships(self) -> list[str]:
        """Turn the headers of the undecided tables that hold relationships into such, and return their types.

        Raises:
            ArgumentError: the ends fit a table only without their leading zeros.
        """
        before = list(self.tables)
        self._choose_edge_lists()
        for table in self.tables:
            self._pass_over_row_numbers(table)
        for choose in (self._by_options, self._by_references, self._by_usual_names, self._by_values):
            for table in [table for table in self.tables if self.is_undecided(table)]:
                choose(table)
        return [table.header.names[0] for table in before if table not in self.tables]

    def is_undecided(self, table: Table) -> bool:
        """Return whether neither the options nor its header say that a table holds nodes."""
        labels = [key.rpartition("=")[0] for key in self.links.keys]
        labels += [end.rpartition("=")[2].partition(":")[2] for end in (*self.links.sources, *self.links.targets)]
        labels += [label for _, own, _, target in self.foreign_keys for label in (own, target)]
        return table.label not in labels and all(
            h.where in self.links.undecided and h.place(Role.ID) is None and h.place(Role.LABEL) is None
            for h in table.headers
        )

    def lacks_key(self, header: Draft) -> bool:
        """Return whether a table's default key is merely its first column, and does not identify every row."""
        table = next((table for table in self.tables if header in table.headers), None)
        if table is None or table.has_named_key:
            return False
        return len(table.values(table.key).ids) > 0 and not table.is_unique

    def _pass_over_row_numbers(self, table: Table) -> None:
        """Make ``team_id`` the key of the teams if that is what others hold, and their ``id`` only counts the rows."""
        if table.has_given_key or table.is_keyed or len(self.tables) < 2:
            return
        for place, name in enumerate(table.names):
            is_in_all = all(header.columns == table.header.columns for header in table.headers)
            if place == table.key or not (is_in_all and stem_of(name) and is_id_name(name) and table.is_own_name(name)):
                continue
            others = (other for other in self.tables if other is not table)
            referring = [(other, own) for other in others if (own := other.place_of(name)) is not None]
            if not (referring and table.counts_rows(table.key) and table.values(place).share == 1):
                continue
            if all(holds_nearly_all(table, other.sample(own), place) for other, own in referring):
                table.key = place
                for header in table.headers:
                    header.set_key(place)
                return

    def _choose_edge_lists(self) -> None:
        """Choose all tables if each is an edge list, so that none holds the nodes of the others."""
        links, tables = self.links, list(self.tables)
        if links.sources or links.targets or links.matched[1:] or any(h.relationships for h in self.headers):
            return
        pairs: dict[Table, Pair] = {}
        for table in tables:
            verdict = self.verdict(table) if self.is_undecided(table) else None
            if verdict is None or verdict.doubt:
                return
            is_like_others = all(other.names == table.names for other in tables)
            if not is_like_others and not (verdict.pair.is_explicit and table.key in verdict.pair.places):
                return
            pairs[table] = verdict.pair
        space = links.matched[0] if links.matched else NODE
        for table, pair in pairs.items():
            ends: dict[int, Field] = {}
            for place, role in zip(pair.places, ENDS, strict=True):
                ends[place] = ChosenEnd(table.names[place], role, space=space, is_fallback=True)
            self._convert(table, ends)

    def _by_options(self, table: Table) -> None:
        """Choose a table that ``source`` and ``target`` name, by its type or by their columns."""
        sides = [[end.rpartition("=")[::2] for end in side] for side in (self.links.sources, self.links.targets)]
        names = set(map(plain_name, table.names))
        columns = [[split_end(table.header, end)[0] for type, end in side if not type] for side in sides]
        found = [not names.isdisjoint(map(plain_name, side)) for side in columns]
        is_named = any(type == type_for(table.label) for side in sides for type, _ in side)
        if is_named or all(found) or (any(found) and not all(sides) and named_ends(table.header)):
            self._convert(table, {})

    def _by_references(self, table: Table) -> None:
        """Choose a table that has no key of its own, and two columns that are named after other tables."""
        others = [other for other in self.tables if other is not table]
        named = [i for i, name in enumerate(table.names) if any(other.naming(name, False) for other in others)]
        if table.key not in named or len(named) < 2 or table.has_named_key:
            return
        if self.links.guesses and _has_third_link(table, named, others):
            return  # that needs a node
        for place in named:
            self._check_zeros(table, place, [other for other in others if other.naming(table.names[place], False)])
        targets = {place: self._targets(table, place) for place in named}
        found = {place: tables for place, tables in targets.items() if tables and table not in tables}
        if len(found) == 2 and table.key in found:
            places = in_direction(table, list(found))
            self._convert(table, self._ends(table, {place: found[place] for place in places}))

    def _by_usual_names(self, table: Table) -> None:
        """Choose a table with columns such as ``source`` and ``target`` that hold keys, unless others refer to it."""
        if not (places := usual_ends(table)):
            return
        others = [other for other in self.tables if other is not table]
        if self.links.matched:  # the keys are in the database
            return self._convert(table, {})
        if not others or self._is_referred_to(table):
            return
        # Tables of edges often number their rows too, and these numbers are not what ends mean.
        others = [other for other in others if not usual_ends(other)] or others
        found: dict[int, Sequence[Table]] = {}
        for place in places:
            self._check_zeros(table, place, others)
            if not (holders := holders_of(table.sample(place), others)):
                return
            found[place] = holders
        self._convert(table, self._ends(table, found))

    def _by_values(self, table: Table) -> None:
        """Choose a table without an id of its own, in which two columns with other names hold keys."""
        others = [other for other in self.tables if other is not table and not names_edges(other.label)]
        for pair in candidates(table) if others else ():
            if not may_link(table, pair, others) or self._is_referred_to(table) or self._may_hold_ends(table):
                continue
            if found := endpoint_tables(table, pair, others) or self._by_other_key(table, pair):
                return self._convert(table, self._ends(table, found))

    def _by_other_key(self, table: Table, pair: Pair) -> dict[int, Sequence[Table]]:
        """If a file of edges refers to just one column of the only other table, make that its key, and return it."""
        if len(self.headers) != 2 or not names_edges(table.label):
            return {}
        (nodes,) = (other for other in self.tables if other is not table)
        if nodes.has_given_key or nodes.header.place(Role.ID) is not None or self.foreign_keys:
            return {}
        keys: Sample = sum(map(table.sample, pair.places), Counter())
        places = [own for own in other_keys(nodes, keys) if holds_nearly_all(nodes, keys, own)]
        if len(places) != 1 or nodes.values(places[0]).share < 1:
            return {}
        nodes.key = places[0]
        nodes.header.set_key(nodes.key)
        return {place: [nodes] for place in pair.places}

    def _is_referred_to(self, table: Table) -> bool:
        """Return whether another table has a column that is named after this one and holds its keys."""
        for other in self.tables:
            named = [place for place, name in enumerate(other.names) if table.naming(name, False)]
            if other is not table and any(table in self._targets(other, place) for place in named):
                return True
        return False

    def _may_hold_ends(self, table: Table) -> bool:
        """Return whether the relationships that are known so far may refer to a table's rows."""
        spaces: set[str] = set()
        for header in self.headers:
            for place in map(header.place, ENDS) if header.relationships else ():
                spaces.add("" if place is None else header.fields[place].space)
        return table.space in spaces or (not spaces.isdisjoint(("", ANY_SPACE)) and table.is_unique)

    def _ends(self, table: Table, found: dict[int, Sequence[Table]]) -> dict[int, Field]:
        """Return the fields of both ends. One may refer to several tables only if these share no key."""
        ends: dict[int, Field] = {}
        for role, (place, tables) in zip(ENDS, found.items(), strict=True):
            space = tables[0].space if len({other.space for other in tables}) == 1 else ANY_SPACE
            if space == ANY_SPACE and share_keys(tables, table.sample(place)):
                self.unclear_spaces += [other.space for other in tables]
            name = table.names[place]
            ends[place] = ChosenEnd(name, role, space=space, is_fallback=is_key_name(name))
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
                    f"{as_nodes(table)}",
                )

    def _convert(self, table: Table, ends: dict[int, Field]) -> None:
        """Make relationships of a table. Without ``ends``, ``link`` chooses them."""
        if any(table.place_in(header, place) is None for header in table.headers for place in ends):
            return
        if self.links.guesses and self.unclear_spaces:  # the plan gets each possibility as a doubt
            self.unclear_spaces.clear()
            return
        where, type, column = table.header.where, type_for(table.label), _type_column(table)
        if ends and names_edges(table.label) and not default_ends(table.header):
            self._note(f"{where}: if {table.header.shown} is an edge and no header, put a header line before it")
        fields = ends if column is None else ends | {column: Field(table.names[column], Role.TYPE)}
        for header in table.headers:
            header.relationships, header.names = True, (type,)
            for place, field in fields.items():
                if (own := table.place_in(header, place)) is not None:
                    header.fields[own] = field
        self.tables.remove(table)


def _has_third_link(table: Table, named: Sequence[int], others: Sequence[Table]) -> bool:
    """Return whether more than two columns refer to other tables, by their names or by text that is a key there."""
    places = list(named)
    for place, keys in ((place, table.sample(place)) for place in table.samples if place not in named):
        if keys and are_texts(keys) and any(holds_nearly_all(other, keys) for other in others):
            places.append(place)
    return len({tuple(stem_of(table.names[place])) for place in places}) > 2


def in_direction(table: Table, places: Sequence[int]) -> list[int]:
    """Return two columns with the start first: the one with a name such as ``from_city``, or else the first."""
    return sorted(places, key=lambda place: _STARTS.isdisjoint(words_of(table.names[place])[:1]))


def _type_column(table: Table) -> int | None:
    """Return the column of types, if the table's name gives none. Gephi's ``type`` is the direction."""
    place = next((table.names.index(name) for name in USUAL_TYPES if name in table.names), None)
    if place is None or _ANY_TYPE.isdisjoint(words_of(table.label)) or table.header.place(Role.TYPE) is not None:
        return None
    types = table.sample(place)
    return place if types and all(isinstance(t, str) and not t.lower().endswith("directed") for t in types) else None


def as_nodes(table: Table) -> Use:
    """Return the option that keeps a table's rows as nodes."""
    return Use("nodes", (table.label, table.path))

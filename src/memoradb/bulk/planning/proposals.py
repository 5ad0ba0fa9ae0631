"""Add the links that ``evidence`` finds to a plan: as entries if they are clear and wanted, and otherwise as doubts."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from ..hints import Use
from ..mapping.header import ENDS, Role
from ..mapping.plan import ColumnName, Doubt, ForeignKey, Nodes, Plan, Relationships, TableEntry
from ..values.names import stem_of
from . import unlinked
from .drafts import Draft
from .endpoint_labels import edge_list_labels, is_id_name, kind_of
from .endpoint_names import names_edges
from .endpoint_values import candidates, holds_measures
from .evidence import TARGETS_MAX, Finding, Judge
from .links import PLACEHOLDER, column_name, default_ends, end_option, named_ends, type_for, type_for_column
from .recognition import Recognition, in_direction
from .references import Naming, Table, holds_nearly_all

Replaced = tuple[TableEntry, TableEntry]
"""An entry of nodes, and the entry of relationships that takes its place."""


class _End(NamedTuple):
    """A column that is an endpoint, and its nodes. Without a table, its values become the nodes."""

    place: int
    label: str
    table: Table | None = None
    key: int = 0


class Proposer:
    """Completes a plan. ``entries`` has the entry of each header that the ``recognition`` knows."""

    def __init__(
        self, plan: Plan, recognition: Recognition, entries: Mapping[Draft, TableEntry], note: Callable[[str], None]
    ) -> None:
        self._plan, self._recognition, self._entries, self._note = plan, recognition, entries, note
        self._links = recognition.links
        self._tables = [table for table in recognition.tables if table.label]
        self._judge = Judge(self._tables, self._links.guesses or self._links.is_reviewed)

    def run(self) -> list[Replaced]:
        """Add the links, and return the entries of the tables that have turned out to hold relationships."""
        if self._links.is_update and not self._links.guesses:  # advice on links would cost more than the update
            for table in self._tables:
                if table.has_named_key:
                    self._choose_key(table)
            return []
        findings = {table: self._findings(table) for table in self._tables}
        referred_to = {found.target for of_table in findings.values() for found in of_table if found.is_likely}
        converted: dict[Table, Sequence[_End]] = {}
        if self._links.guesses:
            for table in self._tables:
                if table not in referred_to and (ends := self._clear_ends(table, findings[table])):
                    converted[table] = ends
        nodes = [table for table in self._tables if table not in converted]
        if self._links.guesses or self._links.is_reviewed or self._links.index:
            clear = [found for of_table in findings.values() for found in of_table if not found.doubt]
            by_key = {found.target for found in clear if found.key == found.target.key and self._links.guesses}
            for table in nodes:
                if table.has_named_key or table in by_key:
                    self._choose_key(table)
        for table in nodes:
            self._add_links(table, [found for found in findings[table] if found.target not in converted])
            self._explain_edge_list(table)
        replaced = [pair for table, ends in converted.items() for pair in self._convert(table, ends)]
        self._list_unlinked(nodes, dict(replaced))
        return replaced

    def _list_unlinked(self, nodes: Sequence[Table], replaced: Mapping[TableEntry, TableEntry]) -> None:
        plan = self._plan
        if len(plan.tables) < 2 and not (self._links.guesses or self._links.is_reviewed):
            return  # the plan of a single table is not shown, and its import stays quick
        for table in nodes:
            plan.unlinked += unlinked.in_nodes(plan, table, nodes, self._judge)
        headers = {replaced.get(entry, entry): header for header, entry in self._entries.items()}
        for entry in plan.relationships:
            plan.unlinked += unlinked.in_relationships(entry, headers[entry])

    def _nodes_of(self, table: Table) -> list[Nodes]:
        entries = dict.fromkeys(self._entries[header] for header in table.headers)
        return [entry for entry in entries if isinstance(entry, Nodes)]

    def _findings(self, table: Table) -> list[Finding]:
        """Judge the columns that no option links. `team_name` beside `team_id` only repeats that link."""
        names = (*table.header.names, table.space)
        linked = {entry.column for entry in self._plan.foreign_keys if entry.source in names}
        stems = {tuple(stem_of(column)) for column in linked if isinstance(column, str)}
        places = [place for place, field in enumerate(table.header.fields) if self._judge.examines(field)]
        found: list[Finding] = []
        for place in sorted(places, key=lambda place: not is_id_name(table.names[place])):
            name = table.names[place]
            stem = tuple(stem_of(name))
            if column_name(table.header, place) in linked or (stem in stems and not is_id_name(name)):
                continue
            found += (of_column := self._judge.findings(table, place))
            if is_id_name(name) and any(not finding.doubt for finding in of_column):
                stems.add(stem)
        return sorted(found, key=lambda finding: finding.place)

    def _choose_key(self, table: Table) -> None:
        """Give a table its own id as its key, so that it gets an index. Being unique, it leaves out no row.

        An update cannot do without the key, so there a repeated one is a bad row.
        """
        is_update = self._links.is_update
        if table.is_keyed or table.is_numbered or not (is_update or table.is_unique):
            return
        if not self._links.guesses and (self._plan.settings.id_type or self._plan.settings.id_property):
            return  # these would then change what is stored
        if table.header.fields[table.key].is_guessed and (
            self._links.guesses or is_update or table.has_numbers(table.key)
        ):
            for entry in self._nodes_of(table):
                entry.key = column_name(table.header, table.key)

    # --- foreign keys

    def _other_key(self, table: Table, key: int) -> ColumnName | None:
        """Return the name of a column, unless it is the table's key in the plan."""
        name = column_name(table.header, key)
        is_key = table.header.place(Role.ID) == key or all(entry.key == name for entry in self._nodes_of(table))
        return None if is_key else name

    def _add_links(self, table: Table, findings: list[Finding]) -> None:
        doubtful_ends = list(self._doubtful_ends(table, findings))
        self._plan.doubts += doubtful_ends
        for place in dict.fromkeys(finding.place for finding in findings):
            finding, *others = (finding for finding in findings if finding.place == place)
            target = finding.target
            type = type_for_column(table.names[place], target.label)
            column, key = column_name(table.header, finding.place), self._other_key(target, finding.key)
            entry = ForeignKey(type, table.label, column, target.label, key, finding.nulls)
            entry.skip_unknown = finding.dangling > 0
            if not finding.doubt and self._links.guesses:
                self._plan.foreign_keys.append(entry)
            elif doubtful_ends and finding.doubt and finding.place in self._pair_of(table):
                continue
            elif target.mostly_repeats(finding.key):
                self._plan.unlinked.append(unlinked.part_of_key(entry, column, column_name(target.header, finding.key)))
            else:
                labels = [other.target.label for other in others if other.is_complete and other.target is not target]
                evidence = finding.evidence
                if labels:
                    evidence += f"; other possible targets: {_listed(labels)}"
                self._plan.doubts.append(Doubt(entry, evidence, is_clear=not finding.doubt))

    # --- tables of relationships

    def _may_convert(self, table: Table) -> bool:
        return self._recognition.is_undecided(table) and not table.is_keyed and not table.has_named_key

    def _clear_ends(self, table: Table, findings: list[Finding]) -> Sequence[_End]:
        """Return both endpoints of a table without an id of its own, or nothing."""
        clear = [finding for finding in findings if not finding.doubt]
        if not self._may_convert(table) or not all(found.is_complete and found.target is not table for found in clear):
            return ()
        ends = {found.place: _End(found.place, found.target.label, found.target, found.key) for found in clear}
        further = [place for place, name in enumerate(table.names) if is_id_name(name) and place not in ends]
        further = [place for place in further if not table.numbers_rows(place)]
        if len(clear) == len(further) == 1 and self._lacks_table(table, further[0], clear[0], findings):
            place = further.pop()
            ends[place] = _End(place, kind_of(table.names[place]))
        has_doubt = any(finding.naming and finding.place not in ends for finding in findings)
        has_identity = table.key not in ends and table.is_unique and not table.numbers_rows(table.key)
        if len(ends) != 2 or further or has_doubt or has_identity:
            return ()
        return [ends[place] for place in in_direction(table, sorted(ends))]

    def _lacks_table(self, table: Table, place: int, opposite: Finding, findings: list[Finding]) -> bool:
        """Return whether a column such as `user_id` among ratings names things that have no table."""
        name = table.names[place]
        if not kind_of(name) or not table.values(place).repeats or table.unknown(place, None):
            return False
        if any(other.naming(name, False) >= Naming.ENDING for other in self._tables):
            return False
        # Small numbers fit any table. `user_id` beside `film_id` is no film, but it may be one of the people.
        holders = [found.target for found in findings if found.place == place and found.target is not opposite.target]
        return not any(holder.is_unique and self._judge.is_own(holder, holder.key) for holder in holders)

    def _relationships(self, table: Table, entry: Nodes, ends: Sequence[_End]) -> Relationships:
        start, end = ends
        source_key, target_key = (one.table and self._other_key(one.table, one.key) for one in ends)
        return Relationships(
            type_for(table.label),
            start.label,
            column_name(table.header, start.place),
            source_key,
            end.label,
            column_name(table.header, end.place),
            target_key,
            files=entry.files,
            header=entry.header,
        )

    def _convert(self, table: Table, ends: Sequence[_End]) -> Iterator[Replaced]:
        plan = self._plan
        for entry in self._nodes_of(table):
            plan.nodes.remove(entry)
            plan.relationships.append(self._relationships(table, entry, ends))
            yield entry, plan.relationships[-1]
        for end in ends:
            if end.table is None and all(entry.label != end.label for entry in plan.nodes):
                plan.nodes.append(Nodes(end.label))

    def _pair_of(self, table: Table) -> Sequence[int]:
        """Return the two columns that would be the endpoints if a table held relationships."""
        pairs = [pair for pair in candidates(table) if not holds_measures(table, pair)]
        likely = [pair.places for pair in pairs if pair.is_explicit or names_edges(table.label)]
        if table.has_named_key:
            return next(iter(likely), ())
        return next(iter(likely), ()) or named_ends(table.header) or next((pair.places for pair in pairs), ())

    def _doubtful_ends(self, table: Table, findings: list[Finding]) -> Iterator[Doubt]:
        """Yield the likeliest way in which the rows of a table that has no clear link could be relationships."""
        others = [other for other in self._tables if other is not table and not names_edges(other.label)]
        if not others or not self._recognition.is_undecided(table) or table.is_keyed:
            return
        if any(not finding.doubt or finding.naming for finding in findings) or not (places := self._pair_of(table)):
            return
        targets: list[list[_End]] = []
        for place in places:
            keys = table.sample(place)
            found = [(one.target, one.key) for one in findings if one.place == place and one.target is not table]
            found = found or [(other, other.key) for other in others if keys and holds_nearly_all(other, keys)]
            targets.append([_End(place, other.label, other, key) for other, key in found[:TARGETS_MAX]])
        if not all(targets):
            return
        starts, stops = targets
        # Where several tables fit both columns alike, two kinds of things are more often linked than one.
        ends = starts[0], next((end for end in stops if end.table is not starts[0].table), stops[0])
        bad = any(table.unknown(end.place, end.table, end.key) for end in ends)
        fit = "most rows" if bad else "all rows"
        evidence = f"{fit} have keys in both columns; if they are relationships, remove their entry of `nodes`"
        if len(starts) > 1 or len(stops) > 1:
            evidence += f"; check `from` and `to`, since the values fit {_listed(end.label for end in starts + stops)}"
        for entry in self._nodes_of(table):
            relationships = self._relationships(table, entry, ends)
            relationships.skip_unknown = bad
            yield Doubt(relationships, evidence)

    def _explain_edge_list(self, table: Table) -> None:
        """Note why a lone table with two columns that could be endpoints stays nodes."""
        recognition = self._recognition
        if len(table.headers) < len(recognition.headers) or not recognition.is_undecided(table) or table.is_keyed:
            return
        if not (verdict := recognition.verdict(table)) or not verdict.doubt:
            return
        places = verdict.pair.places
        if not (labels := edge_list_labels(table, places)):
            return
        if any(table.unknown(place, None) for place in places):
            way = "also, some rows lack an endpoint"
        elif places == tuple(default_ends(table.header)):
            way = f"for relationships, add {Use('relationships', (type_for(table.label), table.path))}"
        else:
            sides = zip(ENDS, places, labels, strict=True)
            type = type_for(table.label)
            options = (end_option(role, type, table.header, place, label) for role, place, label in sides)
            fill_in = f"with the right label in place of {PLACEHOLDER}, " if PLACEHOLDER in labels else ""
            way = f"for relationships, {fill_in}add {' '.join(options)}"
        self._note(f"{table.header.where}: the rows stay nodes, since {verdict.doubt}; {way}")


def _listed(labels: Iterable[str]) -> str:
    return ", ".join(f"`{label}`" for label in sorted(set(labels)))

"""Read the parts of a source, resolve the ids that its rows name, set bad rows aside, and hand the rest to a sink."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import reduce

import numpy as np

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.errors import ArgumentError, ConfigurationError
from memoradb.core.numeric.array_sets import is_in
from memoradb.storage.view import Element

from ..hints import Use, counted_rows, no_effect
from ..mapping.missing_ends import why_blank
from ..mapping.plan import Entry, ForeignKey
from ..mapping.rows import Counted, NodeRows, RelationshipRows, Source, without
from ..values.choices import Choice
from ..values.ids import ANY_SPACE, IdMap, Keys, NestedKeys, shown, zeros_differ
from .bad_rows import BadRows
from .graph import Graph
from .key_index import SEVERAL, KeyIndex, keys_in
from .ownership import Ownership, owners
from .storable import storable
from .unindexed import UnindexedValues
from .updating.counts import Updated

Report = Callable[[str, float], None] | None
"""A progress callback that takes the current phase and the fraction complete."""


@dataclass(frozen=True, slots=True)
class Imported:
    """The counts of a finished import. ``resumed`` is the number of parts loaded by an earlier attempt."""

    nodes: int
    relationships: int
    """The elements that were added."""
    bad_rows: int = 0
    resumed: int = 0
    notes: tuple[str, ...] = field(default=(), compare=False)
    """What was detected, guessed or ignored."""
    reasons: tuple[str, ...] = field(default=(), compare=False)
    """Why rows were left out: the file, line and reason of the first row of each kind."""
    update: Updated | None = None
    """What else an update has done."""


class Sink:
    """Takes the good rows of a source. This one stores nothing, which serves a dry run."""

    def __init__(self) -> None:
        self.own = Ownership()
        """The elements that the source has made, which ``match`` must not take for those of others."""

    def nodes(self, rows: NodeRows) -> IntArray:
        """Take some nodes, and return the id of each."""
        return np.zeros(rows.count, np.int64)

    def relationships(self, rows: RelationshipRows, starts: IntArray, ends: IntArray) -> None:
        """Take some relationships, with the ids of their nodes."""

    def kept_nodes(self, space: str, keys: Keys) -> IntArray:
        """Return the id of each node that stays in the graph although the source lacks it, or else -1."""
        return np.full(len(keys), -1)

    def hold_keys(self, size: int) -> None:
        """Count the bytes of the id maps towards the memory limit, in place of the last size."""


class GraphImport:
    """One reading of a source. Call ``run`` only once."""

    def __init__(
        self,
        graph: Graph,
        source: Source,
        bad_rows: BadRows,
        match: Mapping[str, tuple[str, str] | str] | None = None,
        report: Report = None,
    ) -> None:
        """``match`` has, for each id space, the (label, property) that identifies existing nodes."""
        self._graph = graph
        self._source = source
        self._sink = Sink()
        self._bad = bad_rows
        self._report = report
        self._match = {space: _label_and_key(place) for space, place in (match or {}).items()}
        self._spaces: dict[str, IdMap] = {}
        self._other_keys: dict[str, KeyIndex] = {}
        self._unread_nodes: Iterator[NodeRows] = iter(())
        self._unmapped_keys = 0
        """The keys of the current node part, until they are in the id maps."""
        self.counts = Counter[Counted]()
        """The good rows."""
        self._bytes = 0
        self._notes: list[str] = []
        self._skipped = Counter[str]()
        """By type, the rows that name no node where the plan expects that."""
        self._dangling: dict[Entry, tuple[str, int]] = {}
        """For each foreign key, its first value that names no node, and the number of those."""
        self._unmatched: dict[Entry, None] = {}
        """The entries of a plan file of which some row names no node."""
        self._unindexed = UnindexedValues(graph.indexes())

    def run(self, sink: Sink) -> Imported:
        """Give all nodes to a sink, and then all relationships.

        Raises:
            TooManyBadRows: the tolerance is exceeded. The sink has got no row since, but all were read and counted.
            ArgumentError, LimitError: a file is damaged or malformed.
        """
        self._sink = sink
        self._bad.begin()
        try:
            self._unread_nodes = self._source.nodes()
            for rows in self._unread_nodes:
                self._unmapped_keys = _key_count(rows)
                self._nodes(rows)
                self._unmapped_keys = 0
                self._hold_keys()
                self._tell("nodes", rows.bytes)
            for part in self._source.relationships():
                self._relationships(part)
                self._tell("relationships", part.bytes)
        finally:
            sink.hold_keys(0)
            self._bad.close()
        self._bad.check(self._misdirected_links())
        nodes = sum(count for counted, count in self.counts.items() if counted.is_node)
        notes = tuple(dict.fromkeys((*self._source.notes, *self._own_notes(), *self._unindexed.notes())))
        return Imported(nodes, self.counts.total() - nodes, self._bad.count, 0, notes, self._bad.reasons())

    def _own_notes(self) -> Iterator[str]:
        notes = self._notes
        for space in sorted(self._match.keys() - self._spaces.keys()):
            notes.append(no_effect(Use("match"), f"no relationship refers to the id space `{space}`"))
        for type, count in self._skipped.items():
            notes.append(f"`{type}`: `skip_unknown` left out {counted_rows(count)} without a known node")
        for first, count in self._dangling.values():
            notes.append(f"warning: a value that names no node makes no link, in {counted_rows(count)}: {first}")
        notes += (f"warning: {text}" for text in self._misdirected_links())
        return iter(notes)

    def _misdirected_links(self) -> list[str]:
        """Describe the entries of a plan file that have rows, but none that names its nodes."""
        linked = {counted.entry for counted in self.counts}
        return [
            f"{entry.at}: no row made a link; check the columns, their order, and whether the link needs `to_key`"
            for entry in self._unmatched
            if entry not in linked
        ]

    def _accept(self, rows: NodeRows | RelationshipRows, choice: Choice) -> None:
        """Count a part's good and bad rows. Once too many are bad, the rest is only counted."""
        self._bad.take(sorted(rows.bad, key=lambda row: row.line))
        if self._bad.is_exceeded:
            own, self._sink = self._sink.own, Sink()
            self._sink.own = own
        for names, at in choice.groups(rows.count):
            self.counts[Counted(rows.entry, isinstance(rows, NodeRows), names)] += rows.count if at is None else len(at)
        self._unindexed.see(rows)

    def _tell(self, what: str, bytes: int) -> None:
        self._bytes += bytes
        if self._report is not None:
            self._report(what, min(1.0, self._bytes / self._source.bytes) if self._source.bytes else 1.0)

    # --- nodes

    def _id_maps(self) -> list[IdMap | KeyIndex]:
        return [*self._spaces.values(), *self._other_keys.values()]

    def _hold_keys(self) -> None:
        self._sink.hold_keys(sum(ids.memory_bytes for ids in self._id_maps()))

    def all_key_bytes(self) -> int:
        """Estimate the final size of the id maps. This consumes the remaining node parts, so the import must end."""
        size = sum(ids.memory_bytes for ids in self._id_maps())
        if not (mapped := sum(map(len, self._id_maps()))):
            return size
        unmapped = self._unmapped_keys + sum(map(_key_count, self._unread_nodes))
        return size + size * unmapped // mapped

    def _nodes(self, rows: NodeRows) -> None:
        """Pass on a part of nodes, and map all its external ids to node ids."""
        rows = storable(rows)
        if (keys := rows.keys) is not None:
            named, again = f" in `{rows.space}`" if rows.space else "", self._space(rows.space).repeated(keys).tolist()
            rows = without(rows, {i: f"the id {_shown(keys, i)} is there already{named}" for i in again})
        self._accept(rows, rows.labels)
        ids = self._sink.nodes(rows)
        if rows.keys is not None:
            self._space(rows.space).add(rows.keys, ids)
        for name, properties in rows.other_keys.items():
            if all(key in rows.columns for key in properties):
                keys = keys_in(rows.columns, properties)
                named = np.arange(rows.count) if isinstance(keys, NestedKeys) else np.flatnonzero(~keys.blanks())
                self._other_keys.setdefault(name, KeyIndex()).add(keys.take(named), ids.take(named))

    # --- relationships

    def _relationships(self, rows: RelationshipRows) -> None:
        rows = storable(rows)
        sources, targets = (self._ends(space, keys) for space, keys in (rows.starts, rows.ends))
        self._hold_keys()  # ``match`` may have added some
        if isinstance(rows.entry, Entry) and rows.entry.at and ((sources < 0) | (targets < 0)).any():
            self._unmatched[rows.entry] = None
        if (is_unlinked := self._unlinked(rows, sources, targets)).any():
            known = np.flatnonzero(~is_unlinked)
            rows, sources, targets = rows.take(known), sources.take(known), targets.take(known)
        wrong = (sources < 0) | (targets < 0)
        untyped = [code for code, option in enumerate(rows.types.options) if not option or not option[0]]
        if untyped and rows.count:
            wrong |= is_in(np.zeros(rows.count, np.int64) if rows.types.codes is None else rows.types.codes, untyped)
        if wrong.any():
            good = np.flatnonzero(~wrong)
            rows = without(
                rows, {row: self._why(rows, row, sources, targets) for row in np.flatnonzero(wrong).tolist()}
            )
            sources, targets = sources.take(good), targets.take(good)
        self._accept(rows, rows.types)
        self._sink.relationships(rows, sources, targets)

    def _unlinked(self, rows: RelationshipRows, sources: IntArray, targets: IntArray) -> BoolArray:
        """Count and return the rows that name no node without being bad."""
        skips_start, skips_end = rows.skips_unknown
        is_skipped = ((sources == -1) & skips_start) | ((targets == -1) & skips_end)
        for names, at in rows.types.take(np.flatnonzero(is_skipped)).groups(int(is_skipped.sum())):
            self._skipped[":".join(names)] += int(is_skipped.sum()) if at is None else len(at)
        if not isinstance(entry := rows.entry, ForeignKey):
            return is_skipped
        own, named, (_, own_keys) = (targets, sources, rows.ends) if entry.reverse else (sources, targets, rows.starts)
        if (is_dangling := (own >= 0) & (named == -1) & ~is_skipped).any():
            row = int(is_dangling.argmax())
            first, count = self._dangling.get(entry) or (rows.describe(row, self._why(rows, row, sources, targets)), 0)
            self._dangling[entry] = str(first), count + int(is_dangling.sum())
        if (is_left_out := own == -1).any():  # such a row was reported with the nodes, unless it only lacks a key
            is_left_out &= ~own_keys.blanks()
        return is_skipped | is_dangling | is_left_out

    def _ends(self, space: str, keys: Keys) -> IntArray:
        """Return the node id for each key, or else -1 or ``SEVERAL``."""
        indexes = [self._other_keys[space]] if space in self._other_keys else self._maps(space)

        def find(keys: Keys) -> IntArray:
            return reduce(np.maximum, (ids.find(keys) for ids in indexes))

        found = find(keys)
        if len(missing := np.flatnonzero(found == -1)):
            found[missing] = find(keys.take(missing).respelled())
            if (found[missing] >= 0).any():
                self._notes.append("Ids such as 7.0 and 7 are read as the same node")
        if len(missing := np.flatnonzero(found == -1)):
            found[missing] = self._sink.kept_nodes(space, keys.take(missing))
        return found

    def _why(self, rows: RelationshipRows, row: int, sources: IntArray, targets: IntArray) -> str:
        sides = (rows.starts, sources, "start"), (rows.ends, targets, "end")
        for (_, keys), found, what in sides:
            if found[row] < 0 and keys.take(np.array([row])).blanks()[0]:
                return why_blank(rows.entry, what)
        for (space, keys), found, what in sides:
            if found[row] == SEVERAL:
                return f"several nodes have {_shown(keys, row)} in `{space}`, so it does not say which is the {what}"
            if found[row] < 0 and (key := keys.key(row)) is not None:
                where = f" in `{space}`" if space not in ("", ANY_SPACE) else ""
                alike = [one for ids in self._maps(space) if (one := ids.lookalike(key)) is not None]
                cause = f": {zeros_differ(key, alike[0])}" if alike else ""
                return f"there is no node {_shown(keys, row)}{where} for the {what}{cause}"
        return "the type is missing"

    # --- id spaces

    def _maps(self, space: str) -> list[IdMap]:
        if space in self._other_keys:
            return [self._other_keys[space].first]
        return [IdMap(), *self._spaces.values()] if space == ANY_SPACE else [self._space(space)]

    def _space(self, name: str) -> IdMap:
        """Return the id map of a space, seeding it on first use with the existing nodes selected by ``match``."""
        found = self._spaces.get(name)
        if found is None:
            found = self._spaces[name] = IdMap()
            if name in self._match:
                label, key = self._match[name]
                ids = self._graph.labelled(label)
                ids = ids[owners(self._sink.own.of(Element.NODE), ids) < 0]
                values = self._graph.values(Element.NODE, ids, key)
                if (nulls := values.nulls()) is not None:
                    there = np.flatnonzero(~nulls)
                    ids, values = ids.take(there), values.take(there)
                keys = Keys.of_column(values)
                if len(again := found.repeated(keys)):
                    raise ArgumentError(
                        f"Several nodes (:{label} {{{key}}}) have the value {_shown(keys, int(again[0]))}, "
                        "so it does not say which one is meant.",
                        hint="Match by a key that is unique.",
                    )
                found.add(keys, ids)
        return found


def _label_and_key(place: tuple[str, str] | str) -> tuple[str, str]:
    match place.split(".", 1) if isinstance(place, str) else place:
        case [str(label), str(key)] if label and key:
            return label, key
        case _:
            raise ConfigurationError(f'A match is "LABEL.PROPERTY" or (label, property), not {place!r}.')


def _key_count(rows: NodeRows) -> int:
    spaces = len(rows.other_keys) + (0 if rows.keys is None else 1)
    return rows.count * spaces


def _shown(keys: Keys, row: int) -> str:
    return shown(keys.key(row))

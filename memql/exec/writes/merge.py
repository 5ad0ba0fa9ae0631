"""MERGE: match the whole pattern or create all of it. Each row sees what earlier rows created.

Where the planner allows batching (``optimize.merging``), rows are grouped by their key: the pattern's property values
and bound nodes. The first row of each group matches or creates, and the others match its result. ON MATCH runs last, in
turns. A batch is cut before each row whose matches may depend on an earlier row in any other way.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator
from itertools import chain, pairwise, repeat
from typing import Any, Final

import numpy as np
from msgspec import field

from memoradb.core.columnar.batch import Batch, concat_batches
from memoradb.core.columnar.columns import Column, IntArray, Kind, TypedColumn, concat
from memoradb.core.errors import MemQLError
from memoradb.storage.view import Direction

from ...kernels.compile import Evaluator, compile_expression
from ...plan.expr import Expr, MapOf, Property, Variable
from ...plan.nodes import NewNode, NewRelationship, UpdateItem
from ...plan.printer import show_variable
from ..runtime.context import Context
from ..runtime.disjoint_rows import columns_with_elements, single_rows
from ..runtime.operator import Frame, Operator, argument_frame
from ..runtime.reads import ONLY_ITS_ROWS, Reads
from ..runtime.traversal import element_slots
from ..runtime.write_log import log_of
from .merge_keys import KeyColumns, KeyWrites, Place, first_missing, hashable, numbered, zipped
from .merge_reads import Lookup, looking_up, lookups_of
from .update import Creation, Effect, apply_items, compile_items, end_slots, in_pieces, row_by_row, traced, update_turns

SHARED_ROWS_MIN: Final = 8
"""From this many keys per combination of bound nodes, hashing the candidates beats filtering them for each key."""

HUB_DEGREE_MIN: Final = 16
"""From this mean degree of the bound nodes, an index seek beats expanding from them."""


class Merge(Operator):
    """Match a pattern for each input row and create it if there is no match.

    The ``match`` plan reads ``arguments`` and binds ``variables``. Rows run one at a time if ``per_row`` is set or a
    column in ``subjects`` holds graph elements. Rows that share an element in ``match_subjects`` take turns at ON
    MATCH. ``key_writes`` predict changes to keys, and ``joints`` are the bound nodes inside the pattern.

    Two optional plans replace ``match`` if it would compare each key with many elements: ``seek`` starts from an index
    instead of the bound nodes, and ``candidates`` matches the pattern without its properties, for a hash join.
    """

    input: Operator
    match: Operator
    nodes: tuple[NewNode, ...]
    relationships: tuple[NewRelationship, ...]
    on_create: tuple[UpdateItem, ...]
    on_match: tuple[UpdateItem, ...]
    arguments: tuple[str, ...]
    variables: tuple[str, ...]
    non_null: tuple[tuple[Expr, str], ...] = ()
    per_row: bool = True
    subjects: tuple[str, ...] = ()
    match_subjects: tuple[str, ...] = ()
    key_writes: tuple[KeyWrites, ...] = ()
    joints: tuple[str, ...] = ()
    undirected: bool = False
    seek: Operator | None = None
    candidates: Operator | None = None
    _keys: list[tuple[Place, Evaluator]] = field(default_factory=list)
    _lookups: list[Lookup] = field(default_factory=list)
    _bound: tuple[str, ...] = ()
    _names: list[Evaluator] = field(default_factory=list)
    _create: Creation = field(default_factory=Creation)
    _on_create: tuple[Effect, ...] = ()
    _on_match: tuple[Effect, ...] = ()

    def __post_init__(self) -> None:
        self._create = Creation(self.nodes, self.relationships)
        self._on_create, self._on_match = compile_items(self.on_create), compile_items(self.on_match)
        for element in (*self.nodes, *self.relationships):
            if element.dynamic is not None:
                self._names.append(compile_expression(element.dynamic))
            if isinstance(element.properties, MapOf):
                entries = element.properties.entries
                self._keys.extend(((element.variable, key), compile_expression(value)) for key, value in entries)
        self._lookups = lookups_of(self.nodes, self.relationships, self.undirected)
        ends = (name for r in self.relationships for name in (r.source, r.target))
        self._bound = tuple(name for name in ends if name not in self.variables)

    @property
    def reads(self) -> Reads:
        return ONLY_ITS_ROWS  # its plans find the matches, and the rest is as in ``Create``

    def run(self, frame: Frame, context: Context) -> Iterator[Batch]:
        for batch in in_pieces(context.batches(self.input, frame.whole()), context):
            out = self._row(batch, context) if batch.length == 1 else concat_batches(self._merged(batch, context))
            if (log := log_of(self, context)) is not None:
                log.record(out)
            size = context.rows_max
            for start in range(0, out.length, size):
                yield out.slice(start, start + size)

    def _created(self, batch: Batch, context: Context) -> Batch:
        created = self._create(batch, context)
        if (log := log_of(self, context)) is not None:
            log.created.append(created.columns[self.variables[-1]])
        else:
            with traced(created, self.on_create, context):
                apply_items(created, self._on_create, context)
        return created

    def _updates_matches(self, context: Context) -> bool:
        return bool(self.on_match) and log_of(self, context) is None

    # --- matching

    def _matches(self, batch: Batch, context: Context) -> list[Batch]:
        plan = self.seek if self.seek is not None and self._at_hubs(batch, context) else self.match
        return list(context.batches(plan, argument_frame(batch, self.arguments)))

    def _at_hubs(self, batch: Batch, context: Context) -> bool:
        for r in self.relationships:
            for name, direction in ((r.source, Direction.OUT), (r.target, Direction.IN)):
                if name in self._bound:
                    slots, _ = element_slots(batch.columns[name], Kind.NODE)
                    degrees = context.view.degrees(slots, (r.type,), Direction.BOTH if self.undirected else direction)
                    if degrees.sum() >= HUB_DEGREE_MIN * batch.length:
                        return True
        return False

    def _matches_by_key(self, leaders: Batch, keys: list[Hashable], context: Context) -> list[Batch]:
        """Find the matches of the first rows of the distinct ``keys``, by a hash join if that pays."""
        # Rows share the work of a hash join, but an attempt in waves must know what each of them reads.
        if self.candidates is None or leaders.length < SHARED_ROWS_MIN or context.trace is not None:
            return self._matches(leaders, context)
        _, first = numbered(zipped(self._ends(leaders), leaders.length))
        if leaders.length < SHARED_ROWS_MIN * len(first):
            return self._matches(leaders, context)
        numbers = {key: number for number, key in enumerate(dict.fromkeys(keys))}
        stored = [compile_expression(Property(Variable(variable), key)) for (variable, key), _ in self._keys]
        frame, found = argument_frame(leaders.take(first), self._bound), list[Batch]()
        for batch in context.batches(self.candidates, frame):
            columns = [hashable(evaluate(batch, context).values()) for evaluate in stored]
            held = zipped(columns + self._ends(frame.argument.take(batch.rows())), batch.length)
            groups = np.fromiter(map(numbers.get, held, repeat(-1)), np.int64, batch.length)
            if len(hits := np.flatnonzero(groups >= 0)):
                found.append(Batch(batch.columns, batch.length, groups, batch.weight).take(hits))
        return found

    # --- row by row

    def _row(self, row: Batch, context: Context) -> Batch:
        self._key_values(row, context)
        return self._checked_row(row, context)

    def _checked_row(self, row: Batch, context: Context) -> Batch:
        context.check()
        with looking_up(self._lookups, row, context):
            found = self._matches(row, context)
        if found:
            out = self._joined(row, concat_batches(found).expanded())
            if self._updates_matches(context):
                with traced(out, self.on_match, context):
                    for match in single_rows(out):
                        apply_items(match, self._on_match, context)
            return out
        return self._created(row, context)

    def _key_values(self, batch: Batch, context: Context) -> KeyColumns:
        """Evaluate the pattern's properties, and reject null and NaN."""
        values: KeyColumns = {}
        for (variable, key), evaluate in self._keys:
            column = evaluate(batch, context).values()
            if missing := first_missing(column):
                test = "IS NOT NULL" if missing == "null" else "FILTER value = value"
                raise MemQLError(
                    f"Cannot merge: a property of `{show_variable(variable)}` is {missing}.",
                    kind="SemanticError",
                    detail="MergeReadOwnWrites",
                    hint=f"MERGE finds elements by equality, and {missing} equals nothing. Move `{key}` to SET, "
                    f"or skip such rows with {test}.",
                )
            values[variable, key] = hashable(column)
        return values

    def _joined(self, batch: Batch, inner: Batch) -> Batch:
        """Join the matches in ``inner`` to their rows in ``batch``."""
        rows = inner.rows()
        columns = {name: column.take(rows) for name, column in batch.columns.items()}
        columns |= {v: inner.columns[v] for v in self.variables}
        return Batch(columns, inner.length, None if batch.row is None else batch.row.take(rows))

    # --- a batch at a time

    def _merged(self, batch: Batch, context: Context) -> list[Batch]:
        planned = None if self.per_row else self._keys_and_cuts(batch, context)
        if planned is None:
            return [self._row(row, context) for row in single_rows(batch)]
        keys, cuts = planned
        pieces = ((batch.slice(a, b), keys[a:b]) for a, b in pairwise((0, *cuts, batch.length)))
        return [self._batch(p, own, context) if p.length > 1 else self._checked_row(p, context) for p, own in pieces]

    def _keys_and_cuts(self, batch: Batch, context: Context) -> tuple[list[Hashable], list[int]] | None:
        """Return each row's key and the rows that must start a new batch, or None to run row by row."""
        is_logged = log_of(self, context) is not None
        key_writes = () if is_logged else self.key_writes
        if not is_logged and self._reads_matches(batch, context):
            return None
        try:
            values = self._key_values(batch, context)
            ends = self._ends(batch)
            names = [evaluate(batch, context).values() for evaluate in self._names]
            changes = [found for writes in key_writes if (found := writes.changes(batch, values, context))]
        except MemQLError:
            return None  # an earlier row may fail first, or the failing item may never run
        # A node has several labels, so it can match rows with other names. One name per row keeps new nodes apart.
        if names and (set(map(len, names[0])) != {1} or any(node.labels for node in self.nodes)):
            return None
        keys = zipped([*values.values(), *ends], batch.length)
        if len(self.variables) > 1:
            return keys, self._pattern_cuts(batch, values, changes)
        outcomes = [zipped([*(values | changed).values(), *ends], batch.length) for changed in changes]
        cuts = _element_cuts(keys, outcomes) if outcomes else []  # whatever the names, since a node may have several
        if names:
            return list(zip(keys, chain(*names[0]), strict=True)), cuts
        return keys, cuts

    def _reads_matches(self, batch: Batch, context: Context) -> bool:
        """Return whether a column in ``subjects`` may hold an element that ON MATCH updates."""
        for name in columns_with_elements(batch, self.subjects, context):
            column = batch.columns[name]
            if not (isinstance(column, TypedColumn) and column.kind == Kind.NODE):
                return True
            if any(item.target == Variable(node.variable) for node in self.nodes for item in self.on_match):
                return True
        return False

    def _ends(self, batch: Batch) -> list[list[Any]]:
        """Return the slots of the bound nodes, which are part of the key."""
        columns = [end_slots(batch.columns, name) for name in self._bound]
        if self.undirected and len(self.variables) == 1:
            columns = [np.minimum(*columns), np.maximum(*columns)]
        return [slots.tolist() for slots in columns]

    def _pattern_cuts(self, batch: Batch, values: KeyColumns, changes: list[KeyColumns]) -> list[int]:
        """Cut after each row that changes a key, and before each row that repeats a joint."""
        cuts: set[int] = set()
        for changed in changes:
            for place, after in changed.items():
                pairs = zip(values.get(place, repeat(False)), after[:-1], strict=False)
                cuts.update(row for row, (old, new) in enumerate(pairs, 1) if old != new)
        for name in self.joints:
            seen: set[int] = set()
            for row, slot in enumerate(end_slots(batch.columns, name).tolist()):
                if slot in seen or row in cuts:
                    cuts.add(row)
                    seen.clear()
                seen.add(slot)
        return sorted(cuts)

    def _batch(self, batch: Batch, keys: list[Hashable], context: Context) -> Batch:
        context.check()
        groups, first = numbered(keys)
        leaders = batch if len(first) == batch.length else batch.take(first)
        with looking_up(self._lookups, leaders, context):
            found = self._matches_by_key(leaders, keys, context)
            if context.trace is not None and leaders is not batch:
                self._matches(batch, context)  # the other rows of a group depend on the same reads
        hit = np.zeros(len(first), np.bool_)
        parts: list[tuple[IntArray, dict[str, Column]]] = []  # (group of each match, columns by variable)
        if found:
            inner = concat_batches(found).expanded()
            hit[inner.rows()] = True
            parts.append((inner.rows(), {v: inner.columns[v] for v in self.variables}))
        missing = np.flatnonzero(~hit)
        if len(missing):
            made = self._created(leaders.take(missing), context)
            parts.append((missing, {v: made.columns[v] for v in self.variables}))
        out, leader, is_first = self._spread(batch, groups, first, parts)
        if self._updates_matches(context):
            # ON MATCH applies to every row except those that created an element.
            matched = np.flatnonzero(~is_first | hit.take(leader))
            if len(matched):
                updated = out.take(matched)
                with traced(updated, self.on_match, context):
                    for turn in update_turns(updated, self.on_match, self.match_subjects, context):
                        apply_items(turn, self._on_match, context)
        return out

    def _spread(
        self, batch: Batch, groups: IntArray, first: IntArray, parts: list[tuple[IntArray, dict[str, Column]]]
    ) -> tuple[Batch, IntArray, Any]:
        """Join each row to its group's elements; return the result, its groups and a first-in-group mask."""
        leader = np.concatenate([owner for owner, _ in parts])
        elements = {v: concat([columns[v] for _, columns in parts]) for v in self.variables}
        order = np.argsort(leader, kind="stable")
        counts = np.bincount(leader, minlength=len(first))
        starts = np.cumsum(counts) - counts
        each = counts.take(groups)
        rows = np.repeat(np.arange(batch.length), each)
        within = np.arange(len(rows)) - np.repeat(np.cumsum(each) - each, each)
        chosen = order.take(starts.take(groups.take(rows)) + within)
        out = batch.take(rows).with_columns({v: c.take(chosen) for v, c in elements.items()})
        group = groups.take(rows)
        return out, group, first.take(group) == rows

    def describe(self) -> str:
        return ", ".join(map(show_variable, self.variables)) + row_by_row(self.per_row, self.subjects)


def _element_cuts(keys: list[Hashable], outcomes: list[list[Hashable]]) -> list[int]:
    """Cut before each row whose key an earlier row may take from an element or give to one."""
    cuts: list[int] = []
    changed: set[Hashable] = set()
    for row, key in enumerate(keys):
        if key in changed:
            cuts.append(row)
            changed.clear()
        for after in outcomes:
            if after[row] != key:
                changed.update((key, after[row]))
    return cuts

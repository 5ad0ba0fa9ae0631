"""Lower a pattern graph to joins.

A node's table is joined only for a part that is read, or for a label that the relationships' tables do not promise.
Joins are listed from the bound and filtered nodes outwards, because Spark keeps their order.
"""

from __future__ import annotations

from collections.abc import Mapping
from itertools import combinations, product
from typing import Final

from msgspec.structs import replace

from memoradb.storage.view import Direction

from ..plan import expr as e
from ..plan.pattern import PatternGraph, PatternRelationship
from ..plan.properties import graph_variables
from . import sql as s
from .expressions import trail_column
from .relations import Builder, Relation
from .scans import Orientation, nodes, relationships, with_node
from .sql import Sql, refusal
from .terms import Term, integer, kept, list_of, only

HOPS_MAX: Final = 16
"""The longest variable-length relationship; each hop is a join."""


class Matcher:
    """Joins one pattern to ``rows``. ``assumed`` gives labels that the caller checks, by variable."""

    def __init__(
        self, builder: Builder, rows: Relation, graph: PatternGraph, assumed: Mapping[str, frozenset[str]]
    ) -> None:
        self._builder, self._rows, self._graph, self._assumed = builder, rows, graph, assumed
        self._asked = {node.variable: frozenset(node.labels) for node in graph.nodes}
        self._promised = {name: assumed.get(name, frozenset()) for name in self._asked}
        self._nodes: dict[str, Term] = {}
        self._hops: dict[str, list[Term]] = {}

    def matched(self) -> Relation:
        """Return the rows with the pattern's variables. The graph's predicates are left to the caller."""
        graph = self._graph
        if nulls := {n for n in graph.arguments & graph_variables(graph) if self._rows.columns[n].kind == "NULL"}:
            graph = self._graph = replace(graph, arguments=graph.arguments - nulls)
            self._rows = self._rows.filtered(False)
        bound = {n: only(self._rows.columns[n], "NODE") for n in self._asked if n in graph.arguments}
        for name, node in bound.items():
            self._promised[name] |= node.labels
        for r in graph.relationships:
            assert r.shortest is None, "refused by its syntax"
            if r.length is None and (ways := self._ways(r, r.source)):
                for end, name in enumerate((r.source, r.target)):
                    self._promised[name] |= frozenset.intersection(*(way.labels[end] for way in ways))
        for name, node in bound.items():
            self._rows = self._rows.filtered(node.present())
            self._reach(name, node.sql, node)
        filtered = {name for test in graph.predicates if len(names := e.free_variables(test)) == 1 for name in names}
        waiting = list(graph.relationships)
        while waiting:
            r = max(waiting, key=lambda r: self._priority(r, filtered))
            waiting.remove(r)
            start = max((r.source, r.target), key=lambda name: (name in self._nodes, name in filtered))
            if start not in self._nodes and (r.length or start in filtered):
                self._reach(start, None)
            (self._expand if r.length is None else self._repeat)(r, start)
        for name in self._asked:
            if name not in self._nodes:
                self._reach(name, None)
        self._rows = self._rows.with_columns(self._nodes)
        self._builder.has_product |= self._rows.has_product
        rows, failing = self._rows, []
        for test in self._hop_conditions():
            if self._builder.may_fail(test):
                failing.append(test)
            else:
                rows = rows.filtered(test)
        return self._builder.filtered_last(rows, s.in_turn(failing, decisive=False)) if failing else rows

    def _priority(self, r: PatternRelationship, filtered: set[str]) -> tuple[int, bool, int]:
        ends = {r.source, r.target}
        reached = len(ends & self._nodes.keys()) + 2 * (r.variable in self._graph.arguments)
        return reached, r.length is None, len(ends & filtered)

    def _ways(self, r: PatternRelationship, start: str) -> list[Orientation]:
        """Return the tables that a relationship may come from, as seen from its end ``start``."""
        schema = self._builder.schema
        tables = [table for table in schema.relationships if not r.types or table.name in r.types]
        ways = [Orientation(table, start != r.source) for table in tables]
        if r.direction is Direction.BOTH:
            ways += [Orientation(table, start == r.source, loops=False) for table in tables]
        if r.length:
            return ways
        sole = {table.name for table in schema.nodes if table.labels is None}
        asked = [self._asked[name] for name in (start, r.other_end(start))]
        return [
            way
            for way in ways
            if not any(a and b and len(a | b) > 1 and (a | b) & sole for a, b in zip(asked, way.labels, strict=True))
        ]

    def _reach(self, name: str, id: Sql, bound: Term | None = None) -> None:
        """Bind a node variable to an id, or to all nodes, and check its labels."""
        if name in self._nodes:
            self._rows = self._rows.filtered(s.op(self._nodes[name].sql, "=", id))
            return
        labels, unsure = self._asked[name] | self._promised[name], self._asked[name] - self._promised[name]
        origin = self._builder.origin((name, bound is not None, name in self._assumed))
        if id is None or unsure:
            found = nodes(self._builder, unsure or labels, unsure, origin)
            node = found.columns["node"]
            self._rows = self._rows.joined(found, [] if id is None else [s.op(id, "=", node.sql)])
        else:
            self._rows, node = with_node(self._builder, self._rows, id, labels, origin)
        self._nodes[name] = replace(bound or node, labels=labels, matched=True)

    def _expand(self, r: PatternRelationship, start: str) -> None:
        step = relationships(self._builder, self._ways(r, start), r.variable)
        element, ends = step.columns["relationship"], {"from": start, "to": r.other_end(start)}
        reached = {end: name for end, name in ends.items() if name in self._nodes}
        on = [s.op(self._nodes[name].sql, "=", step.columns[end].sql) for end, name in reached.items()]
        if r.variable in self._graph.arguments:
            bound = only(self._rows.columns[r.variable], "RELATIONSHIP")
            on.append(s.op(bound.sql, "=", element.sql))
            element = bound
        self._rows = self._rows.joined(step, on).with_columns({r.variable: replace(element, matched=True)})
        self._hops[r.variable] = [element]
        for end, name in ends.items():
            if end not in reached:
                self._reach(name, step.columns[end].sql)

    def _repeat(self, r: PatternRelationship, start: str) -> None:
        """Follow a variable-length relationship: each row gets each length, and joins only the hops within it."""
        assert r.length is not None and r.length.high is not None
        builder, low, high = self._builder, r.length.low, r.length.high
        if r.variable in self._graph.arguments:
            raise refusal("A variable-length relationship that is bound already")
        rows, length = self._rows, integer(low)
        if low < high:
            lengths = builder.closed(
                Relation({"length": Term("INTEGER", s.call("unnest", s.array(range(low, high + 1))))})
            )
            rows, length = rows.joined(lengths), lengths.columns["length"]
        between = builder.origin((r.variable, "nodes"))
        trail, hops = [self._nodes[start]], []
        for i in range(1, high + 1):
            step = relationships(builder, self._ways(r, start), r.variable)
            step, node = with_node(builder, step, step.columns["to"].sql, frozenset(), between)
            step = step.with_columns({"node": node})
            step = builder.closed(step) if step.joins else step
            hop, at = step.columns["relationship"], trail[-1].sql
            if i <= low:
                rows = rows.joined(step, [s.op(at, "=", step.columns["from"].sql)])
            else:
                at = s.case((s.op(length.sql, ">=", i), at))
                rows = rows.joined(step, [s.op(at, "=", step.columns["from"].sql)], "LEFT")
                rows = rows.filtered(s.any_of((s.op(length.sql, "<", i), hop.present())))
            hops.append(hop)
            trail.append(step.columns["node"])
        order = -1 if (start != r.source) != r.reversed else 1
        lists = [kept(list_of(terms[::order]), Term.present) for terms in (hops, trail)]
        name = trail_column(r.variable)
        self._rows = rows.filtered(*[False] * (low > high))
        self._rows = self._rows.with_columns({r.variable: lists[0], name: lists[1], f"{name} length": length})
        self._hops[r.variable] = hops
        self._reach(r.other_end(start), s.coalesce(*(node.sql for node in reversed(trail[min(low, high) :]))))

    def _hop_conditions(self) -> list[Sql]:
        """Return the tests that each hop satisfies its predicate, and that no relationship is used twice."""
        graph, hops, tests = self._graph, self._hops, []
        pairs: list[tuple[Term, Term, bool]] = []
        for r in graph.relationships:
            pairs += ((a, b, True) for a, b in combinations(hops[r.variable], 2))
            for hop in hops[r.variable] if r.hop_predicate is not None else ():
                assert r.hop_predicate is not None
                test = self._builder.expressions.test(r.hop_predicate, self._rows.columns | {r.hop_variable or "": hop})
                tests.append(s.case((hop.present(), test), otherwise=True))
        for a, b in combinations(graph.relationships, 2):
            can_meet = not a.types or not b.types or set(a.types) & set(b.types)
            if can_meet and any({a.variable, b.variable} <= group for group in graph.uniqueness):
                pairs += ((x, y, bool(a.length or b.length)) for x, y in product(hops[a.variable], hops[b.variable]))
        for x, y, optional in pairs:
            tests.append(s.coalesce(s.op(x.sql, "<>", y.sql), True) if optional else s.op(x.sql, "<>", y.sql))
        return tests

"""Enumerate the access paths of a pattern element: label scan, index lookup or lookup by id.

Each path states the predicates it enforces, the variables it needs, and its rows and cost per input row. The pattern
planner chooses among them.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from typing import Final

from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.pieces import checked
from memoradb.storage.view import Element, IndexDefinition

from ...cost.cardinality import label_rows
from ...cost.constants import Costs
from ...cost.selectivity import MIRRORED, RANGE_OPERATORS, Selectivity
from ...exec.runtime.operator import Operator
from ...exec.scans.index_lookup import Lookup
from ...exec.scans.index_scan import NodeById, NodeIndexPrefix, NodeIndexRange, NodeIndexSeek
from ...exec.scans.index_search import NodeIndexSearch
from ...exec.scans.node_scan import NodeScan
from ...plan.expr import Call, Expr, Property, Variable, free_variables
from ...plan.pattern import PatternNode, PatternRelationship
from ..catalog import PlanningCatalog
from .index_conditions import Question, questions

LOOKUPS_MAX: Final = 6
"""The number of competing lookups that are costed; each takes a pass over all predicates."""


class AccessPath(Struct, frozen=True):
    """One way to bind ``variable``; ``answers`` are the predicates that need no filter afterwards."""

    variable: str
    labels: tuple[str, ...]
    rows: float
    cost: float
    needs: frozenset[str] = frozenset()
    answers: tuple[Expr, ...] = ()
    index: str | None = None
    lookup: str = "scan"  # scan | equal | any | range | prefix | id | ids | search
    value: Expr | None = None
    low: tuple[Expr, bool] | None = None
    high: tuple[Expr, bool] | None = None
    search: Lookup | None = None
    values: tuple[Expr, ...] = ()

    def physical(self, expression: Callable[[Expr], Expr]) -> AccessPath:
        """Return this path with the subqueries in its lookup values planned by ``expression``."""
        low, high = (b if b is None else (expression(b[0]), b[1]) for b in (self.low, self.high))
        value = None if self.value is None else expression(self.value)
        return replace(self, value=value, low=low, high=high, values=tuple(map(expression, self.values)))

    def operator(self, input: Operator, dead: bool = False) -> Operator:
        """Build the operator for this path. ``dead`` means that the node is never read, only counted."""
        match self.lookup:
            case "equal" | "any":
                assert self.index is not None and self.value is not None
                return NodeIndexSeek(input, self.variable, self.index, self.value, self.lookup == "any", self.labels)
            case "range":
                assert self.index is not None
                return NodeIndexRange(input, self.variable, self.index, self.low, self.high, self.labels)
            case "prefix":
                assert self.index is not None and self.value is not None
                return NodeIndexPrefix(input, self.variable, self.index, self.value, self.labels)
            case "id" | "ids":
                assert self.value is not None
                return NodeById(input, self.variable, self.value, self.lookup == "ids", self.labels)
            case "search":
                assert self.search is not None
                return NodeIndexSearch(input, self.variable, self.search, self.values, self.labels)
            case _:
                return NodeScan(input, None if dead else self.variable, self.labels)


def access_paths(
    node: PatternNode, predicates: Sequence[Expr], catalog: PlanningCatalog, selectivity: Selectivity
) -> list[AccessPath]:
    """Return all access paths for ``node``, the label scan first."""
    statistics, costs = catalog.statistics, catalog.costs
    total = label_rows(statistics, node.labels)
    paths = [
        AccessPath(
            node.variable,
            node.labels,
            total,
            costs.operator_ns + total * costs.scan_row_ns,
        )
    ]
    indexes = [i for i in catalog.indexes() if _applies(i, node.labels)]
    paths.extend(_searches(node.variable, node.labels, predicates, catalog, total, selectivity.together))
    bounds: dict[str, list[tuple[Expr, str, Expr]]] = {}
    for predicate in checked(predicates):
        match predicate:
            case Call("=", (left, right)):
                for subject, value in ((left, right), (right, left)):
                    paths.extend(_equality(node, predicate, subject, value, indexes, total, selectivity, costs))
            case Call("IN", (Property(Variable(name), key), values)) if name == node.variable:
                if name in free_variables(values):
                    continue
                rows = total * selectivity.of(predicate)
                for index in _with_key(indexes, key):
                    paths.append(_seek(node, index, "any", values, (predicate,), max(rows, 1.0), costs))
            case Call("IN", (Call("id", (Variable(name),)), values)) if name == node.variable:
                if name in free_variables(values):
                    continue
                rows = max(total * selectivity.of(predicate), 1.0)
                cost = costs.seek_ns + rows * costs.range_row_ns
                needs = free_variables(values)
                paths.append(AccessPath(name, node.labels, rows, cost, needs, (predicate,), lookup="ids", value=values))
            case Call("STARTS WITH", (Property(Variable(name), key), prefix)) if name == node.variable:
                if name in free_variables(prefix):
                    continue
                rows = total * selectivity.of(predicate)
                for index in _with_key(indexes, key):
                    paths.append(_seek(node, index, "prefix", prefix, (predicate,), rows, costs))
            case Call(operator, (left, right)) if operator in RANGE_OPERATORS:
                for subject, value, op in ((left, right, operator), (right, left, MIRRORED[operator])):
                    match subject:
                        case Property(Variable(name), key) if name == node.variable:
                            if name not in free_variables(value):
                                bounds.setdefault(key, []).append((predicate, op, value))
                        case _:
                            pass
            case _:
                pass
    for key, found in bounds.items():
        for index in _with_key(indexes, key):
            paths.append(_range(node, index, found, total, selectivity, costs))
    return [paths[0], *_cheapest(paths[1:])]


def _cheapest(lookups: list[AccessPath]) -> list[AccessPath]:
    """Keep the ``LOOKUPS_MAX`` cheapest lookups among those that need the same variables."""
    if len(lookups) <= LOOKUPS_MAX:
        return lookups
    by_needs: dict[frozenset[str], list[AccessPath]] = {}
    for path in sorted(lookups, key=lambda path: path.cost):
        by_needs.setdefault(path.needs, []).append(path)
    return [path for paths in by_needs.values() for path in paths[:LOOKUPS_MAX]]


def _applies(index: IndexDefinition, labels: Collection[str]) -> bool:
    return (
        index.kind.is_ordered and len(index.keys) == 1 and index.element is Element.NODE and index.labels[0] in labels
    )


def _with_key(indexes: Sequence[IndexDefinition], key: str) -> list[IndexDefinition]:
    return [i for i in indexes if i.keys == (key,)]


def _equality(
    node: PatternNode,
    predicate: Expr,
    subject: Expr,
    value: Expr,
    indexes: Sequence[IndexDefinition],
    total: float,
    selectivity: Selectivity,
    costs: Costs,
) -> list[AccessPath]:
    if node.variable in free_variables(value):
        return []
    match subject:
        case Property(Variable(name), key) if name == node.variable:
            paths = []
            for index in _with_key(indexes, key):
                rows = 1.0 if index.kind.is_unique else total * selectivity.of(predicate)
                paths.append(_seek(node, index, "equal", value, (predicate,), min(rows, max(total, 1.0)), costs))
            return paths
        case Call("id" | "elementid" as function, (Variable(name),)) if name == node.variable:
            if function == "elementid":
                return []
            return [
                AccessPath(
                    node.variable,
                    node.labels,
                    1.0,
                    costs.seek_ns,
                    free_variables(value),
                    (predicate,),
                    lookup="id",
                    value=value,
                )
            ]
        case _:
            return []


def _seek(
    node: PatternNode,
    index: IndexDefinition,
    lookup: str,
    value: Expr,
    answers: tuple[Expr, ...],
    rows: float,
    costs: Costs,
) -> AccessPath:
    return AccessPath(
        node.variable,
        tuple(x for x in node.labels if x != index.labels[0]),
        rows,
        costs.seek_ns + rows * costs.range_row_ns,
        free_variables(value),
        answers,
        index.name,
        lookup,
        value,
    )


def _range(
    node: PatternNode,
    index: IndexDefinition,
    found: Sequence[tuple[Expr, str, Expr]],
    total: float,
    selectivity: Selectivity,
    costs: Costs,
) -> AccessPath:
    """Build a range lookup from the first lower and the first upper bound; further bounds remain filters."""
    low = next(((v, op == ">=", p) for p, op, v in found if op in (">", ">=")), None)
    high = next(((v, op == "<=", p) for p, op, v in found if op in ("<", "<=")), None)
    needs: frozenset[str] = frozenset()
    answers: list[Expr] = []
    for bound in (low, high):
        if bound is not None:
            needs |= free_variables(bound[0])
            answers.append(bound[2])
    rows = total * selectivity.together(answers)
    return AccessPath(
        node.variable,
        tuple(x for x in node.labels if x != index.labels[0]),
        rows,
        costs.seek_ns + rows * costs.range_row_ns,
        needs,
        tuple(answers),
        index.name,
        "range",
        low=None if low is None else (low[0], low[1]),
        high=None if high is None else (high[0], high[1]),
    )


def relationship_paths(
    relationship: PatternRelationship, predicates: Sequence[Expr], catalog: PlanningCatalog
) -> list[AccessPath]:
    """Return the index lookups for a single-hop relationship of exactly one type."""
    if len(relationship.types) != 1 or relationship.length is not None or relationship.shortest is not None:
        return []
    total = float(catalog.statistics.relationships(relationship.types[0]))
    types = {relationship.variable: relationship.types}
    share = Selectivity(catalog.statistics, {}, types, catalog.parameters, catalog.corrections).together
    return _cheapest(_searches(relationship.variable, relationship.types, predicates, catalog, total, share, True))


def _searches(
    variable: str,
    labels: tuple[str, ...],
    predicates: Sequence[Expr],
    catalog: PlanningCatalog,
    total: float,
    share: Callable[[Sequence[Expr]], float],
    relationship: bool = False,
) -> list[AccessPath]:
    """Return lookups in composite, text and point indexes, and for relationships also in single-key indexes."""
    element = Element.RELATIONSHIP if relationship else Element.NODE
    paths: list[AccessPath] = []
    for index in catalog.indexes():
        if index.element is element and index.labels and index.labels[0] in labels:
            for question in questions(index, variable, predicates, relationship):
                paths.append(_search(variable, labels, index, question, total, share, catalog.costs))
    return paths


def _search(
    variable: str,
    labels: tuple[str, ...],
    index: IndexDefinition,
    question: Question,
    total: float,
    share: Callable[[Sequence[Expr]], float],
    costs: Costs,
) -> AccessPath:
    rows = total * share(question.answers)
    if index.kind.is_unique and question.lookup.equal == len(index.keys) and not question.lookup.many:
        rows = min(1.0, total)
    row = costs.range_row_ns if index.kind.is_ordered else costs.text_row_ns
    return AccessPath(
        variable,
        tuple(x for x in labels if x != index.labels[0]),
        rows,
        costs.seek_ns + rows * row,
        frozenset().union(*map(free_variables, question.values)),
        question.answers,
        index.name,
        "search",
        search=question.lookup,
        values=question.values,
    )

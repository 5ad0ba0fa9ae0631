"""Turn conditions on ``type``, ``labels`` and ``keys`` into the tests that patterns use.

    Match(()-[r]->() WHERE type(r) IN ['S', 'T'])     =>     Match(()-[r:S|T]->())
    Match(()-[r]->() WHERE type(r) <> 'T')            =>     the graph's other types, as a fact
    'L' IN labels(n)                                  =>     n:L
    labels(n)[0] = 'L'                                =>     the same, on (n:L)
    'k' IN keys(n)                                    =>     n.k IS NOT NULL

Holds for the pattern's own nodes and single relationships, and names that are strings. If a parameter supplies the
names, each of its values gets its own plan. Helps because the planner can use adjacency lists, bitmaps and indexes.
"""

from __future__ import annotations

from msgspec.structs import replace

from memoradb.core.concurrency.pieces import checked

from ..plan import expr as e
from ..plan.expr import Call, Expr, HasLabels, LabelOperator, LabelTest, Variable
from ..plan.nodes import LogicalNode, Match
from ..plan.pattern import PatternGraph
from ..syntax.ast_expr import QuantifierKind
from .rule import RuleCatalog, rule


@rule(on=Match)
def name_tests_to_pattern(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Turn conditions on ``type``, ``labels`` and ``keys`` into the tests that patterns use."""
    if not isinstance(node, Match) or not any(map(_may_test_names, checked(node.graph.predicates))):
        return node
    pattern = _Pattern(node.graph, catalog)
    kept = tuple(p for p in map(pattern.simplified, checked(node.graph.predicates)) if not pattern.absorb(p))
    nodes = tuple(pattern.nodes[n.variable] for n in node.graph.nodes)
    relationships = tuple(pattern.relationships.get(r.variable, r) for r in node.graph.relationships)
    graph = replace(node.graph, nodes=nodes, relationships=relationships, predicates=kept)
    return node if graph == node.graph else replace(node, graph=graph)


def _may_test_names(expr: Expr) -> bool:
    if type(expr) is Call:
        return expr.function in ("type", "labels", "keys") or any(map(_may_test_names, expr.arguments))
    if type(expr) is e.And or type(expr) is e.Or:
        return any(map(_may_test_names, checked(expr.operands)))
    return type(expr) is HasLabels or type(expr) is e.Quantifier


class _Pattern:
    """The elements of a pattern, with the labels and types that its predicates have added so far."""

    def __init__(self, graph: PatternGraph, catalog: RuleCatalog) -> None:
        self.nodes = {n.variable: n for n in graph.nodes}
        self.relationships = {r.variable: r for r in graph.relationships if r.length is None and not r.shortest}
        self._catalog = catalog

    def _name(self, expr: Expr) -> str | None:
        value = self._catalog.pin(expr.name) if isinstance(expr, e.Parameter) else None
        value = expr.value if isinstance(expr, e.Literal) else value
        return value if isinstance(value, str) else None

    def _names(self, expr: Expr) -> list[str]:
        """Return the items of a constant list of strings, or none for any other expression."""
        if isinstance(expr, e.Parameter) and isinstance(value := self._catalog.pin(expr.name), list):
            return value
        if isinstance(expr, e.ListOf):
            names = [name for item in checked(expr.items) if (name := self._name(item)) is not None]
            return names if len(names) == len(expr.items) else []
        return []

    def simplified(self, expr: Expr) -> Expr:
        """Return an equivalent predicate that tests labels, types and properties directly."""
        match expr:
            case e.And() | e.Or() | Call("NOT"):
                return e.map_children(expr, self.simplified)
            case Call("=" | "<>", (Call("type", (Variable(r),)), x) | (x, Call("type", (Variable(r),)))):
                if r in self.relationships and (name := self._name(x)):
                    return _test(r, [name]) if expr.function == "=" else Call("NOT", (_test(r, [name]),))
            case Call("IN", (Call("type", (Variable(r),)), x)) if r in self.relationships and (names := self._names(x)):
                return _test(r, names)
            case Call("IN", (x, Call("labels", (Variable(n),)))) if n in self.nodes and (name := self._name(x)):
                return _test(n, [name])
            case Call("IN", (x, Call("keys", (Variable(n),)))) if n in self.nodes or n in self.relationships:
                if name := self._name(x):
                    return e.IsNull(e.Property(Variable(n), name, expr.span), negated=True)
            case e.Quantifier(kind, item, source, Call("IN", (Variable(tested), other))) if tested == item:
                return self._quantified(kind, source, other) or expr
            case _:
                pass
        return expr

    def _quantified(self, kind: QuantifierKind, source: Expr, other: Expr) -> Expr | None:
        """Convert ``kind(x IN source WHERE x IN other)`` if one list is a node's labels and the other constant."""
        match source, other:
            case (Call("labels", (Variable(n),)), x) | (x, Call("labels", (Variable(n),))) if n in self.nodes:
                names = self._names(x)
            case _:
                return None
        if names and kind in (QuantifierKind.ANY, QuantifierKind.NONE):
            return _test(n, names) if kind is QuantifierKind.ANY else Call("NOT", (_test(n, names),))
        return _test(n, names, LabelOperator.AND) if names and kind is QuantifierKind.ALL and x is source else None

    def absorb(self, predicate: Expr) -> bool:
        """Narrow the pattern by what ``predicate`` implies. Return whether that makes the predicate redundant."""
        match predicate:
            case Call("=", (a, b)):
                self._imply_labels(a, b)
                self._imply_labels(b, a)
                return False
            case Call("NOT", (operand,)):
                found, negated = _alternatives(operand), True
            case HasLabels(subject, LabelTest(LabelOperator.NOT, _, (test,))):
                found, negated = _alternatives(HasLabels(subject, test)), True
            case _:
                found, negated = _alternatives(predicate), False
        if found is None or found[0] not in self.relationships:
            return False
        relationship, names = self.relationships[found[0]], dict.fromkeys(found[1])
        possible = relationship.types or (self._catalog.all_types() if negated else names)
        types = tuple(name for name in possible if (name in names) != negated)
        if types:  # no types would mean any type
            self.relationships[found[0]] = replace(relationship, types=types)
        return bool(types)

    def _imply_labels(self, subject: Expr, value: Expr) -> None:
        match subject:
            case Call("index", (Call("labels", (Variable(n),)), e.Literal(0 | -1))) | Call(
                "head" | "last", (Call("labels", (Variable(n),)),)
            ):
                value = e.ListOf((value,))
            case Call("labels", (Variable(n),)):
                pass
            case _:
                return
        if node := self.nodes.get(n):
            self.nodes[n] = replace(node, labels=tuple(dict.fromkeys((*node.labels, *self._names(value)))))


def _test(variable: str, names: list[str], operator: LabelOperator = LabelOperator.OR) -> Expr:
    tests = tuple(LabelTest(LabelOperator.NAME, name) for name in names)
    return HasLabels(Variable(variable), tests[0] if len(tests) == 1 else LabelTest(operator, operands=tests))


def _alternatives(expr: Expr) -> tuple[str, list[str]] | None:
    """Return the variable and the names if ``expr`` tests one variable for any of several names."""
    match expr:
        case HasLabels(Variable(variable), LabelTest(LabelOperator.NAME, name)):
            return variable, [name]
        case HasLabels(subject, LabelTest(LabelOperator.OR, _, tests)):
            return _alternatives(e.Or(tuple(HasLabels(subject, test) for test in tests)))
        case e.Or(operands):
            parts = [part for operand in checked(operands) if (part := _alternatives(operand))]
            if len(parts) == len(operands) and len({variable for variable, _ in parts}) == 1:
                return parts[0][0], [name for _, names in parts for name in names]
            return None
        case _:
            return None

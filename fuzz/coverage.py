"""Counts how often a campaign exercised each language feature, optimizer rule and plan operator."""

from __future__ import annotations

import pkgutil
import textwrap
from collections import Counter
from collections.abc import Iterable, Iterator
from functools import cache
from importlib import import_module
from typing import Any, Final

from memoradb.memql import exec as execution
from memoradb.memql.exec.runtime.operator import Operator
from memoradb.memql.functions.registry import all_functions
from memoradb.memql.rewrite.driver import RULES
from memoradb.memql.rewrite.switches import ALTERNATIVES
from memoradb.memql.syntax import ast as a
from memoradb.memql.syntax import ast_expr as e
from memoradb.memql.syntax import ast_pattern as p
from memoradb.memql.syntax.walk import walk

CLAUSES: Final = (
    *("MATCH", "OPTIONAL MATCH", "WHERE", "UNWIND", "WITH", "RETURN", "DISTINCT", "*", "ORDER BY", "SKIP", "LIMIT"),
    *("UNION", "UNION ALL", "CALL procedure", "CALL { }", "CREATE", "MERGE", "ON CREATE", "ON MATCH", "SET", "REMOVE"),
    *("DELETE", "DETACH DELETE", "FOREACH", "LOAD CSV", "IN TRANSACTIONS", "LET", "FILTER", "FINISH"),
    *("WHEN", "GROUP BY", "NULLS FIRST or LAST"),
)
OPERATORS: Final = (
    *("OR", "XOR", "AND", "NOT", "=", "<>", "<", "<=", ">", ">=", "+", "-", "*", "/", "%", "^", "||", "IN", "=~"),
    *("STARTS WITH", "ENDS WITH", "CONTAINS", "IS NULL", "IS NOT NULL", "unary -", "unary +", "a < b < c"),
    *("IS TYPED", "IS NORMALIZED"),
)
FORMS: Final = (
    *("parameter", "property", "index", "slice", "list", "map", "map projection", "label test", "CASE x", "CASE"),
    *("list comprehension", "pattern comprehension", "all()", "any()", "none()", "single()", "reduce()"),
    *("pattern predicate", "EXISTS { }", "COUNT { }", "COLLECT { }", "->", "<-", "--", "variable length"),
    *("named path", "shortestPath()", "allShortestPaths()", "property map", "inline WHERE", "&", "|", "!", "%"),
    *("dynamic label", "quantified path", "WHEN > x"),
)
_WIDTH: Final = 110
"""The most characters in a line of the summary."""
_NO_FUNCTIONS: Final = frozenset(("index", "slice", "in", "not", "xor", "contains", "starts with", "ends with"))


def functions() -> tuple[str, ...]:
    """Return the lower-case names of all functions, including aggregates."""
    names = {f.name.lower() for f in all_functions() if f.name[0].isalpha() and " " not in f.name}
    return tuple(sorted((names - _NO_FUNCTIONS) | {"coalesce"}))


@cache
def plan_operators() -> tuple[str, ...]:
    """Return the names of the batch engine's operators. Most are imported on demand, so this imports them all."""
    names: set[str] = set()
    for module in pkgutil.walk_packages(execution.__path__, f"{execution.__name__}."):
        for value in vars(import_module(module.name)).values():
            if isinstance(value, type) and issubclass(value, Operator) and value.run is not Operator.run:
                names.add(value.__name__)
    return tuple(sorted(name for name in names if not name.startswith("_")))


class Coverage:
    """Counts the statements that use each feature. Repeated use within one statement counts once."""

    def __init__(self) -> None:
        self.counts: Counter[tuple[str, str]] = Counter()

    def note(self, statement: a.Statement) -> None:
        """Record the features that a statement uses."""
        self.counts.update(set(_names(statement)))

    def note_rules(self, rules: Iterable[str]) -> None:
        """Record the rewrite rules that fired for one statement."""
        self.counts.update({("rule", rule) for rule in rules})

    def note_operators(self, operators: Iterable[type[Operator]]) -> None:
        """Record the operators that ran for one statement, and their base classes."""
        self.counts.update({("plan operator", base.__name__) for operator in operators for base in operator.__mro__})

    def never_ran(self) -> str:
        """Name the rules and plan operators in which the campaign cannot have found a bug."""
        rows, lines = dict(self.rows()), []
        for kind in ("rule", "plan operator"):
            names = ", ".join(name for name, count in rows[kind] if not count) or "none"
            lines += textwrap.wrap(f"{kind.capitalize()}s that never ran: {names}.", _WIDTH, subsequent_indent="  ")
        return "\n".join(lines)

    def rows(self) -> Iterator[tuple[str, list[tuple[str, int]]]]:
        """Yield each category with its (feature, count) pairs, rarest first, including unused features."""
        universe = {
            "clause": CLAUSES,
            "operator": OPERATORS,
            "form": FORMS,
            "function": functions(),
            "rule": (*(r.__name__ for r in RULES), *ALTERNATIVES),
            "plan operator": plan_operators(),
        }
        for kind, names in universe.items():
            yield kind, sorted(((n, self.counts[kind, n]) for n in names), key=lambda pair: (pair[1], pair[0]))

    def text(self, wanted: int = 100) -> str:
        """Format the counts as a table, marking those below ``wanted`` with ``!``."""
        lines = []
        for kind, pairs in self.rows():
            few = sum(count < wanted for _, count in pairs)
            note = f"{few} in fewer than {wanted}" if few else f"each in at least {pairs[0][1]}"
            lines.append(f"{kind}s ({len(pairs)}, {note})")
            line = "  "
            for name, count in pairs:
                cell = f"{name} {count}{'!' if count < wanted else ''}"
                if len(line) + len(cell) > _WIDTH:
                    lines.append(line.rstrip(", ") + ",")
                    line = "  "
                line += cell + ", "
            lines.append(line.rstrip(", "))
        return "\n".join(lines)


def _names(node: Any) -> Iterator[tuple[str, str]]:
    """Yield (category, feature) for every feature in a syntax tree."""
    for part in walk(node):
        if type(part) not in (e.Variable, e.Literal):
            yield from _of(part)


_PLAIN_FORMS: Final[dict[type, tuple[str, str]]] = {
    e.Parameter: ("form", "parameter"),
    e.Property: ("form", "property"),
    e.Index: ("form", "index"),
    e.Slice: ("form", "slice"),
    e.ListLiteral: ("form", "list"),
    e.MapLiteral: ("form", "map"),
    e.MapProjection: ("form", "map projection"),
    e.HasLabels: ("form", "label test"),
    e.ListComprehension: ("form", "list comprehension"),
    e.PatternComprehension: ("form", "pattern comprehension"),
    e.Reduce: ("form", "reduce()"),
    p.DynamicLabel: ("form", "dynamic label"),
    p.QuantifiedPath: ("form", "quantified path"),
    p.LabelAnd: ("form", "&"),
    p.LabelOr: ("form", "|"),
    p.LabelNot: ("form", "!"),
    p.LabelWildcard: ("form", "%"),
    a.Unwind: ("clause", "UNWIND"),
    a.LoadCsv: ("clause", "LOAD CSV"),
    a.InTransactions: ("clause", "IN TRANSACTIONS"),
    a.With: ("clause", "WITH"),
    a.Return: ("clause", "RETURN"),
    a.Call: ("clause", "CALL procedure"),
    a.CallSubquery: ("clause", "CALL { }"),
    a.Create: ("clause", "CREATE"),
    a.Set: ("clause", "SET"),
    a.Remove: ("clause", "REMOVE"),
    a.Foreach: ("clause", "FOREACH"),
    a.Let: ("clause", "LET"),
    a.Filter: ("clause", "FILTER"),
    a.When: ("clause", "WHEN"),
    a.Finish: ("clause", "FINISH"),
    e.IsTyped: ("operator", "IS TYPED"),
    e.IsNormalized: ("operator", "IS NORMALIZED"),
    e.CaseTests: ("form", "WHEN > x"),
}


def _of(node: e.Syntax) -> Iterator[tuple[str, str]]:
    plain = _PLAIN_FORMS.get(type(node))
    if plain is not None:
        yield plain
    match node:
        case e.Unary(operator):
            yield "operator", "NOT" if operator == "NOT" else f"unary {operator}"
        case e.Binary(operator):
            yield "operator", operator
        case e.Comparison(_, operators):
            yield from (("operator", o) for o in operators)
            if len(operators) > 1:
                yield "operator", "a < b < c"
        case e.IsNull(_, negated):
            yield "operator", "IS NOT NULL" if negated else "IS NULL"
        case e.FunctionCall(name):
            yield "function", name.lower()
        case e.Case(subject):
            yield "form", "CASE" if subject is None else "CASE x"
        case e.Quantifier(kind):
            yield "form", f"{kind.value}()"
        case e.SubqueryExpression(kind):
            yield "form", f"{kind.value} {{ }}"
        case e.PatternExpression(pattern) if pattern.selector is None:
            yield "form", "pattern predicate"
        case p.PathPattern(_, variable, selector):
            if variable is not None:
                yield "form", "named path"
            if selector is not None:
                yield "form", selector.kind.value
        case p.RelationshipPattern(arrow):
            yield "form", arrow.value
            if node.length is not None:
                yield "form", "variable length"
            yield from _detail(node)
        case p.NodePattern():
            yield from _detail(node)
        case _:
            yield from _of_clause(node)


def _detail(node: p.NodePattern | p.RelationshipPattern) -> Iterator[tuple[str, str]]:
    if node.properties is not None:
        yield "form", "property map"
    if node.where is not None:
        yield "form", "inline WHERE"


def _of_clause(node: e.Syntax) -> Iterator[tuple[str, str]]:
    match node:
        case a.Match():
            yield "clause", "OPTIONAL MATCH" if node.optional else "MATCH"
            if node.where is not None:
                yield "clause", "WHERE"
        case a.Union(_, _, every):
            yield "clause", "UNION ALL" if every else "UNION"
        case a.Projection():
            given = {
                "DISTINCT": node.distinct,
                "*": node.star,
                "GROUP BY": node.group_by is not None,
                "ORDER BY": bool(node.order_by),
                "NULLS FIRST or LAST": any(item.nulls_first is not None for item in node.order_by),
                "SKIP": node.skip is not None,
                "LIMIT": node.limit is not None,
            }
            yield from (("clause", name) for name, there in given.items() if there)
        case a.Merge():
            yield "clause", "MERGE"
            if node.on_create:
                yield "clause", "ON CREATE"
            if node.on_match:
                yield "clause", "ON MATCH"
        case a.Delete(_, detach):
            yield "clause", "DETACH DELETE" if detach else "DELETE"

"""Laws of scoping, which change the text of a query but not its result.

The reference interpreter shares part of the binder, and would repeat its mistakes. These laws need no binder: they
rewrite the syntax tree, and only the engine runs the rewritten query.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any, Final

from msgspec import structs

from memoradb.memql.syntax import ast as a
from memoradb.memql.syntax import ast_expr as e
from memoradb.memql.syntax import ast_pattern as p
from memoradb.memql.syntax.printer import print_query
from memoradb.memql.syntax.walk import walk

from ..strategies.queries import Query
from .engine import Bench, Prepared
from .outcomes import Outcome

_EVERYTHING: Final = a.With(a.Projection((), star=True))
_UNUSED: Final = (
    (e.Literal(0), False),
    (e.Literal(0), True),
    (e.FunctionCall("count", (e.Literal(0),)), False),
)
"""Items that turn the single first row of a subquery into a single row, each with whether it is DISTINCT."""


def idle_with(bench: Bench, query: Query) -> Iterator[tuple[str, Outcome]]:
    """Run the query with ``WITH *`` between its clauses, and with a WITH of an unused value first in each subquery."""
    body = _valid_body(bench, query)
    if body is None:
        return
    yield "with WITH * between its clauses", bench.engine(replace(query, text=print_query(_mapped(body, _spaced))))
    for item, distinct in _UNUSED:
        if (changed := _with_unused(body, item, distinct)) != body:
            yield "with a WITH first in its subqueries", bench.engine(replace(query, text=print_query(changed)))


def renamed(bench: Bench, query: Query) -> Iterator[tuple[str, Outcome]]:
    """Run the query with a variable renamed: to the name of one that has gone out of scope, or else to a new name."""
    body = _valid_body(bench, query)
    if body is None or any(map(_returns_all, walk(body))) or not (names := _renamable(body)):
        return  # RETURN * sorts its columns by name
    old, new = next(_reusable(body, names), (names[0], "renamed"))

    def rename(node: Any) -> Any:
        if isinstance(node, a.ProjectionItem) and node.text == old:
            return structs.replace(node, text=new)
        return e.Variable(new) if node == e.Variable(old) else node

    outcome = bench.engine(replace(query, text=print_query(_mapped(body, rename))))
    if outcome.error is None:
        outcome.columns = bench.engine(query).columns
    yield f"with `{old}` renamed to `{new}`", outcome


def _valid_body(bench: Bench, query: Query) -> a.Query | None:
    """Return the syntax tree of a query that runs without an error."""
    statement = Prepared.of(query).statement
    if statement is None or not isinstance(statement.body, (a.SingleQuery, a.Union)) or bench.engine(query).error:
        return None
    if any(map(_is_named_by_subject, walk(statement.body))):
        return None
    return _mapped(statement.body, _aliased)


def _is_named_by_subject(node: Any) -> bool:
    """Return whether an item is ``n {.key}`` without an alias. No alias both names and scopes it as the binder does."""
    return isinstance(node, a.ProjectionItem) and node.alias is None and isinstance(node.expression, e.MapProjection)


def _aliased(node: Any) -> Any:
    """Name a computed column with AS. Otherwise its original text is printed, whatever becomes of its expression."""
    if isinstance(node, a.ProjectionItem) and node.alias is None and not isinstance(node.expression, e.Variable):
        return a.ProjectionItem(node.expression, e.Variable(node.text), "")
    return node


def _mapped(node: Any, rule: Callable[[Any], Any]) -> Any:
    """Apply ``rule`` to each syntax node, leaves first."""
    if type(node) is tuple:
        return tuple(_mapped(item, rule) for item in node)
    if not isinstance(node, e.Syntax):
        return node
    fields = {name: _mapped(getattr(node, name), rule) for name in node.__struct_fields__ if name != "span"}
    return rule(structs.replace(node, **fields))


def _spaced(node: Any) -> Any:
    if not isinstance(node, a.SingleQuery):
        return node
    return a.SingleQuery(tuple(x for clause in node.clauses for x in (_EVERYTHING, clause))[1:])


def _with_unused(body: a.Query, item: e.Expression, distinct: bool) -> a.Query:
    count = 0

    def begun(query: a.Query) -> a.Query:
        nonlocal count
        if isinstance(query, a.Union):
            return a.Union(begun(query.left), begun(query.right), query.all)  # pyright: ignore[reportArgumentType]
        if _returns_all(query.clauses[-1]) or isinstance(query.clauses[-1], a.Call):
            return query
        count += 1
        first = a.With(a.Projection((a.ProjectionItem(item, e.Variable(f"unused{count}"), ""),), distinct=distinct))
        return a.SingleQuery((first, *query.clauses))

    def rule(node: Any) -> Any:
        imports = isinstance(node, a.CallSubquery) and (node.imports is not None or node.import_star)
        if (imports or isinstance(node, e.SubqueryExpression)) and node.query is not None:
            return structs.replace(node, query=begun(node.query))
        return node

    return _mapped(body, rule)


def _returns_all(node: Any) -> bool:
    return isinstance(node, a.Return) and node.projection.star


def _renamable(body: a.Query) -> list[str]:
    """Return the variables that patterns, UNWIND and AS declare, unless their names also serve as keys."""
    declared: dict[str, None] = {}
    keys: set[str] = set()
    for node in walk(body):
        match node:
            case p.NodePattern(variable=e.Variable(name)) | p.RelationshipPattern(variable=e.Variable(name)):
                declared[name] = None
            case a.Unwind(variable=e.Variable(name)) | a.ProjectionItem(alias=e.Variable(name)):
                declared[name] = None
            case e.MapProjectionItem(key=name) | a.YieldItem(name):
                keys.add(name)
            case _:
                pass
    return [name for name in declared if name not in keys]


def _mentions(node: e.Syntax) -> Counter[str]:
    return Counter(part.name for part in walk(node) if isinstance(part, e.Variable))


def _reusable(body: a.Query, names: list[str]) -> Iterator[tuple[str, str]]:
    """Yield each variable with one that has gone out of scope before its first mention."""
    total, seen, ended = _mentions(body), Counter[str](), list[str]()
    for clause in body.clauses if isinstance(body, a.SingleQuery) else ():
        own = _mentions(clause)
        yield from ((name, dead) for name in names if own[name] and not seen[name] for dead in ended)
        if isinstance(clause, a.With) and not clause.projection.star:
            kept = {item.text if item.alias is None else item.alias.name for item in clause.projection.items}
            ended += (name for name in names if seen[name] + own[name] == total[name] and name not in kept)
        for inside in (_mentions(part) for part in walk(clause) if isinstance(part, e.SubqueryExpression)):
            ended += (name for name in names if inside[name] == total[name])
        seen += own

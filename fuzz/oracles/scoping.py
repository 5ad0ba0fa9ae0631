"""Laws of scoping, which change the text of a query but not its result.

The reference interpreter shares part of the binder, and would repeat its mistakes. These laws need no binder: they
rewrite the syntax tree, and only the engine runs the rewritten query.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from functools import partial
from itertools import islice
from typing import Any, Final

from msgspec import structs

from memoradb.memql.syntax import ast as a
from memoradb.memql.syntax import ast_expr as e
from memoradb.memql.syntax.printer import print_query
from memoradb.memql.syntax.walk import walk

from ..strategies.queries import Query
from .declarations import NameClash
from .engine import Bench, Prepared
from .renamings import Renamings
from .steps import Variant, respelled

_SINGLE_RENAMINGS_MAX: Final = 6
"""The most variants of one query in which a single variable of a projection shadows another."""
_EVERYTHING: Final = a.With(a.Projection((), star=True))
_UNUSED: Final = (
    (e.Literal(0), False),
    (e.Literal(0), True),
    (e.FunctionCall("count", (e.Literal(0),)), False),
)
"""Items that turn the single first row of a subquery into a single row, each with whether it is DISTINCT."""


def idle_with(bench: Bench, query: Query) -> Iterator[Variant]:
    """Run the query with ``WITH *`` between its clauses, and with a WITH of an unused value first in each subquery."""
    body = _valid_body(bench, query)
    if body is None:
        return
    yield _variant("with WITH * between its clauses", bench, query, print_query(_mapped(body, _spaced)))
    for item, distinct in _UNUSED:
        if (changed := _with_unused(body, item, distinct)) != body:
            yield _variant("with a WITH first in its subqueries", bench, query, print_query(changed))


def renamed(bench: Bench, query: Query) -> Iterator[Variant]:
    """Run the query with its variables renamed, wherever that is legal, to the names of other variables."""
    body = _valid_body(bench, query)
    if body is None or any(map(_returns_all, walk(body))):
        return  # RETURN * sorts its columns by name
    try:
        renamings = Renamings(body)
    except NameClash:  # the query has a form that the resolver is cautious about
        return
    namings = [*renamings.reusing(), *islice(renamings.shadowing(), _SINGLE_RENAMINGS_MAX)]
    variants = [_with_names(body, names) for names in namings]
    columns = bench.engine(query).columns
    for text in dict.fromkeys(print_query(variant) for variant in variants if variant != body):
        run = _variant(f"with other names ({text})", bench, query, text)
        if run.outcome.error is None:
            run.outcome.columns = columns
        yield run


def _variant(what: str, bench: Bench, query: Query, text: str) -> Variant:
    return Variant(what, bench.engine(replace(query, text=text)), respelled(query, text))


def _with_names(node: Any, names: Mapping[int, str]) -> Any:
    if isinstance(node, e.Variable):
        return e.Variable(names[id(node)])
    node = _map_parts(node, partial(_with_names, names=names))
    if isinstance(node, a.ProjectionItem) and node.alias is None and isinstance(node.expression, e.Variable):
        return structs.replace(node, text=node.expression.name)
    return node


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
    return rule(_map_parts(node, partial(_mapped, rule=rule)))


def _map_parts(node: Any, function: Callable[[Any], Any]) -> Any:
    """Copy a syntax node or a tuple, with ``function`` applied to each of its parts."""
    if type(node) is tuple:
        return tuple(map(function, node))
    if not isinstance(node, e.Syntax):
        return node
    return structs.replace(node, **{name: function(getattr(node, name)) for name in node.__struct_fields__})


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

"""Bind CALL { } and the subquery expressions EXISTS, COUNT and COLLECT."""

from __future__ import annotations

from typing import TYPE_CHECKING

from msgspec.structs import replace

from memoradb.core.errors import SemanticError
from memoradb.core.spans import Span

from ..plan import expr as b
from ..plan import nodes
from ..plan.nodes import ApplyKind, LogicalNode
from ..plan.properties import argument_variables, writes
from ..syntax import ast as a
from ..syntax import ast_expr as e
from ..syntax.ast_expr import SubqueryKind
from ..types import Type
from .arguments import with_arguments_read
from .expressions import Bound
from .loading import in_transactions
from .scope import BoundVariable, Scope
from .updates import UPDATES

if TYPE_CHECKING:
    from .statement import StatementBuilder


class SubqueryBuilder:
    """Builds the subqueries for a ``StatementBuilder``."""

    def __init__(self, builder: StatementBuilder) -> None:
        self._builder = builder

    def clause(self, clause: a.CallSubquery, plan: LogicalNode, scope: Scope) -> LogicalNode:
        call = self._call(clause, plan, scope)
        return call if clause.in_transactions is None else in_transactions(self._builder, clause, call, scope)

    def _call(self, clause: a.CallSubquery, plan: LogicalNode, scope: Scope) -> nodes.Apply:
        inner_scope = Scope()
        if clause.imports is not None or clause.import_star:
            wanted = scope.names() if clause.import_star else [v.name for v in clause.imports or ()]
            for name in list(wanted):
                inner_scope.add(name, scope.need(name, clause.span))
            query, inner_scope = clause.query, inner_scope.of_subquery()
        else:
            query = _importing_with(clause.query, scope, inner_scope)
        inner_scope.lose(scope.names(), "A subquery sees only what it imports: CALL ({0}) {{ ... }}.")
        start = nodes.Argument(inner_scope.columns())
        inner, columns, _ = self._builder.query(query, inner_scope, start)
        if not columns:
            return nodes.Apply(plan, inner, ApplyKind.UNIT)
        if clause.optional:
            # An empty result nulls the subquery's columns. Copy the outer variables it returns, to protect them.
            names = {c: self._builder.names.fresh(n) for n, c in columns if c in scope.columns()}
            if names:
                inner = nodes.Projection(inner, tuple((new, b.Variable(old)) for old, new in names.items()), True)
                columns = tuple((n, names.get(c, c)) for n, c in columns)
        for name, column in columns:
            if scope.get(name) is not None:
                raise SemanticError(
                    f"The subquery returns `{name}`, which is bound outside already.",
                    span=clause.span,
                    detail="VariableAlreadyBound",
                )
            scope.add(name, BoundVariable(column))
        kind = ApplyKind.OPTIONAL if clause.optional else ApplyKind.CROSS
        if not writes(inner) and not any(c in inner_scope.columns() for _, c in columns):
            inner = with_arguments_read(inner)
        return nodes.Apply(plan, inner, kind, tuple(dict.fromkeys(c for _, c in columns)))

    def expression(self, expr: e.SubqueryExpression, scope: Scope) -> Bound:
        inner_scope = scope.of_subquery()
        result: str | None = None
        if expr.query is None:
            builder = self._builder.patterns.bind_all(expr.patterns, inner_scope)
            test = None if expr.where is None else self._builder.expressions.predicate(expr.where, inner_scope)
            plan = self._builder.patterns.matched(builder, scope, test)
        else:
            self._check_reading(expr)
            outer = nodes.Argument(scope.columns())
            query = _returning(expr.query, expr.kind is SubqueryKind.EXISTS)
            plan, columns, _ = self._builder.query(query, inner_scope, outer)
            if writes(plan):  # through a nested CALL
                raise _cannot_write(expr, expr.span)
            if expr.kind is SubqueryKind.COLLECT and columns is not None and len(columns) == 1:
                result = columns[0][1]
            plan = with_arguments_read(plan, result)
        if expr.kind is SubqueryKind.COLLECT and result is None:
            raise SemanticError("COLLECT { } must return one column.", span=expr.span)
        kinds = {SubqueryKind.EXISTS: Type.BOOLEAN, SubqueryKind.COUNT: Type.INTEGER, SubqueryKind.COLLECT: Type.LIST}
        return b.Subquery(expr.kind, plan, argument_variables(plan), result), kinds[expr.kind]

    def _check_reading(self, expr: e.SubqueryExpression) -> None:
        for part in _branches(expr.query) if expr.query else ():
            for clause in part.clauses:
                if isinstance(clause, UPDATES):
                    raise _cannot_write(expr, clause.span)


def _returning(query: a.Query, ignores_repeats: bool) -> a.Query:
    """Add ``RETURN 1`` where the body of a subquery expression omits RETURN, unless UNION would merge those rows.

    A body that ends with FINISH has no rows.
    """
    if isinstance(query, a.Union):
        if not (query.all or ignores_repeats) or isinstance(query.right.clauses[-1], a.Return):
            return query
        whole, *rest = (_returning(part, True) for part in reversed(_branches(query)))
        for part in rest:
            whole = replace(query, left=whole, right=part)
        return whole
    if isinstance(last := query.clauses[-1], a.When):
        branches = tuple((test, _returning(branch, ignores_repeats)) for test, branch in last.branches)
        otherwise = last.otherwise and _returning(last.otherwise, ignores_repeats)
        return replace(query, clauses=(*query.clauses[:-1], replace(last, branches=branches, otherwise=otherwise)))
    if isinstance(last, (a.Return, a.Call, a.CallSubquery)):
        return query
    everything = a.Return(a.Projection((a.ProjectionItem(e.Literal(1), e.Variable("1"), "1"),)))
    if isinstance(last, a.Finish):
        return replace(query, clauses=(*query.clauses[:-1], a.Filter(e.Literal(False)), everything))
    return replace(query, clauses=(*query.clauses, everything))


def _branches(query: a.Query) -> list[a.SingleQuery]:
    """Return the branches of a UNION, last first."""
    parts: list[a.SingleQuery] = []
    while isinstance(query, a.Union):
        parts.append(query.right)
        query = query.left
    return [*parts, query]


def _importing_with(query: a.Query, scope: Scope, inner: Scope) -> a.Query:
    """Handle the older syntax: add the variables of each branch's leading ``WITH a, b`` to ``inner``."""
    for part in reversed(_branches(query)):
        for variable in _leading_variables(part, scope):
            inner.add(variable.name, scope.need(variable.name, variable.span))

    def narrowed(part: a.SingleQuery) -> a.SingleQuery:
        """Make the branch see only its own imports."""
        first, own = part.clauses[0], {variable.name for variable in _leading_variables(part, scope)}
        if not own:
            return replace(part, clauses=(a.With(a.Projection(())), *part.clauses)) if inner.columns() else part
        assert isinstance(first, a.With)
        is_plain = first.projection in (a.Projection(first.projection.items), a.Projection((), star=True))
        return (
            replace(part, clauses=part.clauses[1:])
            if is_plain and not first.where and own == set(inner.names())
            else part
        )

    def each(at: a.Query) -> a.Query:
        return replace(at, left=each(at.left), right=narrowed(at.right)) if isinstance(at, a.Union) else narrowed(at)

    return each(query)


def _leading_variables(query: a.SingleQuery, scope: Scope) -> list[e.Variable]:
    """Return the variables that a leading WITH imports, if it is of that form."""
    first = query.clauses[0]
    if not isinstance(first, a.With) or len(query.clauses) < 2:
        return []
    if first.projection.star:
        return [e.Variable(name) for name in scope.names()]
    items = first.projection.items
    variables = [i.expression for i in items if isinstance(i.expression, e.Variable) and i.alias is None]
    return variables if len(variables) == len(items) else []


def _cannot_write(expr: e.SubqueryExpression, span: Span) -> SemanticError:
    return SemanticError(f"{expr.kind.value} {{ }} cannot write.", span=span, detail="InvalidClauseComposition")

"""Compile-time checks of WITH and RETURN: column names, grouping, and the scope of ORDER BY, SKIP, LIMIT and WHERE."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, cast

from msgspec.structs import replace

from memoradb.core.errors import AmbiguousAggregation, SemanticError, UndefinedVariable, VariableAlreadyBound
from memoradb.memql.bind.aggregation import Aggregation, contains_aggregate
from memoradb.memql.bind.scope import BoundVariable, Scope
from memoradb.memql.syntax import ast as a
from memoradb.memql.syntax import ast_expr as e
from memoradb.memql.types import Type

from .projection import grouping_keys, item_names

if TYPE_CHECKING:
    from .checks import Checks

Known = list[tuple[e.Expression, BoundVariable]]
"""The projected expressions that ORDER BY and WHERE may refer to after DISTINCT or grouping."""


class ProjectionChecks:
    """Checks the projections of one statement."""

    def __init__(self, checks: Checks) -> None:
        self._checks = checks

    def passing(self, clause: a.With, scope: Scope) -> Scope:
        """Check a WITH clause and return the new scope."""
        after = self._project(clause.projection, scope, clause.where, is_passing=True)
        for item in clause.projection.items:
            if item.alias is None and not isinstance(item.expression, (e.Variable, e.MapProjection)):
                raise SemanticError("An expression in WITH needs a name.", span=item.span, detail="NoExpressionAlias")
            if item.alias is not None and item.alias.name in scope.imported and item.expression != item.alias:
                raise VariableAlreadyBound(f"`{item.alias.name}` shadows an imported variable.", span=item.span)
        return after

    def returning(self, clause: a.Return, scope: Scope) -> tuple[tuple[str, ...], Scope]:
        """Check a RETURN clause and return its columns and the new scope."""
        if clause.projection.star and not clause.projection.items and not scope.starred():
            raise SemanticError("RETURN * needs a variable in scope.", span=clause.span, detail="NoVariablesInScope")
        after = self._project(clause.projection, scope, None, is_passing=False)
        return self._checks.columns[id(clause.projection)], after

    def _project(self, projection: a.Projection, scope: Scope, where: e.Expression | None, is_passing: bool) -> Scope:
        items = item_names(projection, scope.starred(), is_passing)
        names = [n for n, _ in items]
        for i, (name, expression) in enumerate(items):
            if name in names[:i]:
                raise SemanticError(
                    f"Two columns are called `{name}`.", span=expression.span, detail="ColumnNameConflict"
                )
        self._checks.columns[id(projection)] = tuple(names)
        after = Scope()
        aggregating = projection.group_by is not None or any(contains_aggregate(x) for _, x in items)
        keys: dict[e.Expression, BoundVariable] = {}
        collected = Aggregation(keys) if aggregating else None
        if projection.group_by is not None:
            keys |= self._explicit_keys(projection, items, scope)
        # Bind grouping keys first, because aggregating items may refer to them.
        for name, expression in sorted(items, key=lambda item: contains_aggregate(item[1])):
            inside = collected if contains_aggregate(expression) and projection.group_by is None else None
            if contains_aggregate(expression) and inside is None:  # it was checked with the keys
                after.add(name, BoundVariable(self._checks.names.user(name)))
                continue
            _, kind = self._checks.expressions.bind(expression, scope, inside)
            if isinstance(expression, e.Variable):
                variable = scope.need(expression.name, expression.span)
            else:
                variable = BoundVariable(self._checks.names.user(name), kind)
            after.add(name, variable)
            if inside is None and isinstance(expression, (e.Variable, e.Property)):
                keys.setdefault(expression, variable)
        grouped = aggregating or projection.distinct
        both = _over(after, scope)
        projected: Known = [
            (x, v) for n, x in items if (v := after.get(n)) is not None and not isinstance(x, e.Literal)
        ]
        known = [*projected, *keys.items()]
        after.keep_imports(scope, scope.imported)
        for item in projection.order_by:
            self._sort_key(item.expression, after, both, known if grouped else None, collected)
        self._counts(projection)
        if where is not None:
            if grouped:
                self._checks.expressions.predicate(_named(where, known), _with_names(after, known))
            else:
                self._checks.expressions.predicate(where, both)
        return after

    def _explicit_keys(
        self, projection: a.Projection, items: list[tuple[str, e.Expression]], scope: Scope
    ) -> dict[e.Expression, BoundVariable]:
        """Check that the items consist of the keys of GROUP BY, aggregates and constants. Return the keys."""
        bind, known = self._checks.expressions.bind, Known()
        for key in grouping_keys(projection, items):
            known.append((key, BoundVariable(self._checks.names.fresh("key"), bind(key, scope)[1])))
        named = _with_names(scope, known)
        grouped = Aggregation({_named(key, known): variable for key, variable in known} | dict(known))
        for _, expression in items:
            bind(_named(expression, known), named, grouped)
        return dict(known)

    def _sort_key(
        self,
        expression: e.Expression,
        after: Scope,
        both: Scope,
        known: Known | None,
        collected: Aggregation | None,
    ) -> None:
        """Check a sort key. After DISTINCT or grouping it may refer only to projected expressions."""
        if not contains_aggregate(expression):
            if known is None:
                self._checks.expressions.bind(expression, both)
            else:
                self._checks.expressions.bind(_named(expression, known), _with_names(after, known))
            return
        if collected is None:
            raise SemanticError(
                "ORDER BY cannot aggregate where the projection does not.",
                span=expression.span,
                detail="InvalidAggregation",
            )
        before = len(collected.found)
        names: Known = [(e.Variable(n), v) for n, v in after.items()]
        visible = Aggregation({**dict(names), **collected.keys}, dict(collected.found), is_complete=True)
        try:
            self._checks.expressions.bind(expression, both, visible)
        except AmbiguousAggregation as error:
            if _lone_lookups(expression):
                raise UndefinedVariable("ORDER BY names what the projection does not keep.", span=error.span) from None
            raise
        if len(visible.found) > before:
            raise UndefinedVariable("ORDER BY aggregates what the projection does not.", span=expression.span)

    def paging(self, clause: a.OrderAndPage, scope: Scope) -> None:
        """Check an ORDER BY, SKIP or LIMIT that is a clause of its own."""
        for item in clause.order_by:
            self._sort_key(item.expression, scope, scope, None, None)
        self._counts(clause)

    def _counts(self, page: a.Projection | a.OrderAndPage) -> None:
        for count, clause in ((page.skip, "SKIP"), (page.limit, "LIMIT")):
            if count is not None:
                self._count(count, clause)

    def _count(self, expression: e.Expression, clause: str) -> None:
        """Check that a SKIP or LIMIT is constant and, as far as is known statically, a non-negative integer."""
        try:
            _, kind = self._checks.expressions.bind(expression, Scope())
        except UndefinedVariable:
            raise SemanticError(
                f"{clause} cannot depend on a row.", span=expression.span, detail="NonConstantExpression"
            ) from None
        if isinstance(expression, e.Literal) and type(expression.value) is int and expression.value < 0:
            raise SemanticError(f"{clause} takes 0 or more.", span=expression.span, detail="NegativeIntegerArgument")
        if not kind & Type.INTEGER:
            raise SemanticError(f"{clause} takes a whole number.", span=expression.span, detail="InvalidArgumentType")


def _over(new: Scope, old: Scope) -> Scope:
    """Merge two scopes, with ``new`` shadowing ``old``."""
    scope = Scope(old)
    for name, variable in new.items():
        scope.add(name, variable)
    return scope


def _placeholder(i: int) -> str:
    return f" projected {i}"


def _with_names(scope: Scope, known: Known) -> Scope:
    holder = Scope(scope)
    for i, (_, variable) in enumerate(known):
        holder.add(_placeholder(i), variable)
    return holder


def _named(expression: e.Expression, known: Known) -> e.Expression:
    """Replace each subexpression that equals a projected item by that item's placeholder variable."""
    for i, (item, _) in enumerate(known):
        if item == expression and repr(item) == repr(expression):  # 1 and true are equal
            return e.Variable(_placeholder(i), span=expression.span)
    if isinstance(expression, (e.SubqueryExpression, e.PatternExpression)):
        return expression

    def inside(value: Any) -> Any:
        if isinstance(value, tuple):
            return tuple(map(inside, value))
        return _named(cast("e.Expression", value), known) if isinstance(value, e.Syntax) else value

    return replace(expression, **{name: inside(getattr(expression, name)) for name in expression.__struct_fields__})


def _lone_lookups(expression: e.Expression) -> bool:
    """Return whether an operand is a bare variable or property, which is reported as undefined, not as ambiguous."""
    if not isinstance(expression, e.Binary):
        return False
    sides: Iterable[e.Expression] = (expression.left, expression.right)
    return any(isinstance(s, (e.Property, e.Variable)) for s in sides) and not any(
        isinstance(s, e.Binary) for s in sides
    )

"""Bind WITH and RETURN: items, implicit grouping, ORDER BY, SKIP, LIMIT and their scoping rules."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, cast

from msgspec.structs import replace

from memoradb.core.cancellation import check_cancelled
from memoradb.core.errors import AmbiguousAggregation, SemanticError, UndefinedVariable, VariableAlreadyBound
from memoradb.core.pieces import checked

from ..plan import expr as b
from ..plan import nodes
from ..plan.nodes import LogicalNode
from ..plan.properties import asserts, output_columns
from ..syntax import ast as a
from ..syntax import ast_expr as e
from ..types import Type
from .aggregation import Aggregation as Collected
from .aggregation import contains_aggregate, is_aggregate
from .expressions import ExpressionBinder
from .imports import with_imports
from .scope import CSV_PLACE, BoundVariable, Names, Scope


class ProjectionBuilder:
    """Builds the projections of one statement."""

    def __init__(self, expressions: ExpressionBinder, names: Names) -> None:
        self._expressions = expressions
        self._names = names

    def with_clause(
        self, clause: a.With, plan: LogicalNode, scope: Scope, needed: Sequence[str]
    ) -> tuple[LogicalNode, Scope]:
        """Bind a WITH. ``needed`` names the imported variables that later clauses mention."""
        projection = replace(clause.projection, items=tuple(map(_named, clause.projection.items)))
        if scope.get(CSV_PLACE) and not (projection.distinct or _is_aggregating(projection)):
            place = a.ProjectionItem(e.Variable(CSV_PLACE), None, CSV_PLACE)
            projection = replace(projection, items=(*projection.items, place))
        plan, after, _ = self.project(projection, plan, scope, clause.where, needed)
        for item in projection.items:
            if item.alias is not None and item.alias.name in scope.imported and item.expression != item.alias:
                raise VariableAlreadyBound(
                    f"`{item.alias.name}` would shadow a variable from outside the subquery.",
                    span=item.alias.span,
                    hint="Choose another name.",
                )
            if item.alias is None and not isinstance(item.expression, e.Variable):
                raise SemanticError(
                    "An expression in WITH needs a name.",
                    span=item.span,
                    hint=f"Write {item.text} AS name.",
                    detail="NoExpressionAlias",
                )
        return plan, after

    def return_clause(
        self, clause: a.Return, plan: LogicalNode, scope: Scope
    ) -> tuple[LogicalNode, Scope, tuple[tuple[str, str], ...]]:
        if clause.projection.star and not scope.starred() and not clause.projection.items:
            raise SemanticError(
                "RETURN * needs at least one variable in scope.", span=clause.span, detail="NoVariablesInScope"
            )
        plan, after, columns = self.project(clause.projection, plan, scope, None)
        # Only the column takes the name of a map projection's subject; ORDER BY still sees the subject itself.
        names = {name: name for name, _ in columns}
        for item in clause.projection.items:
            if (
                (alias := _named(item).alias) != item.alias
                and alias
                and alias.name not in (*names.values(), *scope.imported)
            ):
                names[item.text] = alias.name
        return plan, after, tuple((names[name], column) for name, column in columns)

    def _items(self, projection: a.Projection, scope: Scope) -> list[tuple[str, e.Expression]]:
        items: list[tuple[str, e.Expression]] = []
        if projection.star:
            replaced = {item.alias.name for item in projection.items if item.alias}
            items.extend((name, e.Variable(name)) for name in scope.starred() if name not in replaced)
        for item in projection.items:
            items.append((item.text if item.alias is None else item.alias.name, item.expression))
        seen: set[str] = set()
        for name, expression in items:
            if name in seen:
                raise SemanticError(
                    f"Two columns are called `{name}`.",
                    span=expression.span,
                    hint="Give one of them another name with AS.",
                    detail="ColumnNameConflict",
                )
            seen.add(name)
        return items

    def project(
        self,
        projection: a.Projection,
        plan: LogicalNode,
        scope: Scope,
        where: e.Expression | None,
        needed: Sequence[str] = (),
    ) -> tuple[LogicalNode, Scope, tuple[tuple[str, str], ...]]:
        items = self._items(projection, scope)
        aggregating = _is_aggregating(projection)
        after = Scope()
        if aggregating:
            plan, sort_scope, substitutes, collected = self._aggregate(items, projection, plan, scope, after)
        else:
            plan = self._plain(items, plan, scope, after)
            sort_scope = after if projection.distinct else _Shadow(after, scope)
            substitutes, collected = [], None
        if projection.distinct:
            plan = nodes.Distinct(plan_narrowed(plan, after.columns()), after.columns())
        if projection.distinct or aggregating:
            matched = [
                (x, v) for name, x in items if (v := after.get(name)) is not None and not isinstance(x, e.Literal)
            ]
            substitutes = matched + substitutes
        grouped = aggregating or projection.distinct
        if grouped:
            after.lose(
                scope.names(), "After DISTINCT or an aggregate only projected columns are left, and `{}` is none."
            )
        projected = _Projected(after, substitutes if projection.order_by or where is not None else [], scope)
        plan = self._sorted(projection, plan, sort_scope, _Shadow(after, scope), projected, collected, grouped)
        if where is not None:
            if grouped:
                where, visible = projected.substitute(where), projected
            else:
                visible = _Shadow(after, scope)
            predicate = self._expressions.predicate(where, visible)
            plan = nodes.Selection(with_imports(plan, (predicate,), scope), predicate)
        after.keep_imports(scope, needed)
        after.lose(scope.names(), "`{}` is not among what the WITH before keeps: add it there.")
        columns = tuple((name, v.column) for name, _ in items if (v := after.get(name)) is not None)
        kept = tuple(dict.fromkeys([*(c for _, c in columns), *(scope.imported[name].column for name in needed)]))
        return plan_narrowed(with_imports(plan, map(b.Variable, kept), scope), kept), after, columns

    def _plain(
        self, items: list[tuple[str, e.Expression]], plan: LogicalNode, scope: Scope, after: Scope
    ) -> LogicalNode:
        made: list[tuple[str, b.Expr]] = []
        for name, expression in items:
            bound, kind = self._expressions.bind(expression, scope)
            if isinstance(expression, e.Variable):
                known = scope.need(expression.name, expression.span)
                after.add(name, known)
                continue
            column = self._names.user(name)
            made.append((column, bound))
            after.add(name, BoundVariable(column, kind))
        return _extended(plan, made)

    def _aggregate(
        self,
        items: list[tuple[str, e.Expression]],
        projection: a.Projection,
        plan: LogicalNode,
        scope: Scope,
        after: Scope,
    ) -> tuple[LogicalNode, Scope, list[tuple[e.Expression, BoundVariable]], Collected]:
        keys: dict[str, b.Expr] = {}
        key_variables: list[tuple[e.Expression, BoundVariable]] = []
        for name, expression in _keys(projection, items):
            bound, kind = self._expressions.bind(expression, scope)
            if isinstance(expression, e.Variable):
                variable = scope.need(expression.name, expression.span)
            else:
                variable = BoundVariable(self._names.user(name) if name else self._names.fresh("key"), kind)
            keys.setdefault(variable.column, bound)
            key_variables.append((expression, variable))
            if name:
                after.add(name, variable)
        simple = [pair for pair in key_variables if isinstance(pair[0], (e.Variable, e.Property))]
        collected = Collected(dict(reversed(simple)))
        keyed = None if projection.group_by is None else _Keyed(scope, key_variables, collected)
        made: list[tuple[str, b.Expr]] = []
        for name, expression in items:
            if after.get(name) is not None:
                continue
            try:
                bound, kind = self._expressions.bind(
                    keyed.substitute(expression) if keyed else expression, keyed or scope, collected
                )
            except AmbiguousAggregation as error:
                if keyed is None:
                    raise
                hint = f"Add `{name}` to GROUP BY, or aggregate it."
                raise AmbiguousAggregation(error.message, span=error.span, hint=hint) from None
            if isinstance(bound, b.Variable) and contains_aggregate(expression):
                after.add(name, BoundVariable(bound.name, kind))
                continue
            column = self._names.user(name)
            made.append((column, bound))
            after.add(name, BoundVariable(column, kind))
        collected.is_complete = True
        if sorting := [s.expression for s in projection.order_by if contains_aggregate(s.expression)]:
            collected.keys = {**{e.Variable(n): v for n, v in after.items()}, **collected.keys}
            self._check_sorting(sorting, collected, _Shadow(after, scope))
        plan = self._grouped(plan, keys, list(collected.found.values()))
        for column, call in collected.effects.items():
            plan = _kept(nodes.Projection(plan, ((column, call),), True), column)
        if made:
            plan = with_imports(plan, (x for _, x in made), scope)
            _check_grouped(made, output_columns(plan), projection, scope)
            plan = _extended(plan, made)
        # ORDER BY and WHERE see the keys that are not projected too, unless DISTINCT has dropped them.
        sortable = [pair for pair in key_variables if not isinstance(pair[0], e.Literal)] if keyed else simple
        return plan, after, [] if projection.distinct else sortable, collected

    def _grouped(self, plan: LogicalNode, keys: dict[str, b.Expr], aggregates: list[nodes.Aggregate]) -> LogicalNode:
        """Add an Aggregation. Assertions are evaluated below it, since unused groups and aggregates are left out."""
        assertions: list[tuple[str, b.Expr]] = []

        def lowered(value: b.Expr) -> b.Expr:
            if not asserts(value):
                return value
            assertions.append((self._names.fresh("asserted"), value))
            return b.Variable(assertions[-1][0])

        groups = tuple((column, lowered(key)) for column, key in keys.items())
        computed = tuple(replace(call, arguments=tuple(map(lowered, call.arguments))) for call in aggregates)
        return nodes.Aggregation(_extended(plan, assertions), groups, computed)

    def _check_sorting(self, sorting: list[e.Expression], collected: Collected, scope: Scope) -> None:
        """Check that aggregating sort keys use only the projection's own aggregates and columns."""
        known = len(collected.found)
        for expression in sorting:
            try:
                self._expressions.bind(expression, scope, collected)
            except AmbiguousAggregation as error:
                if _lone_lookups(expression):
                    raise UndefinedVariable(
                        "ORDER BY names what the projection does not keep.", span=error.span, hint=error.hint
                    ) from None
                raise
            if len(collected.found) > known:
                raise UndefinedVariable(
                    "ORDER BY aggregates what the projection does not.",
                    span=expression.span,
                    hint="Project the aggregate with a name, and sort by that.",
                )

    def _sorted(
        self,
        projection: a.Projection,
        plan: LogicalNode,
        scope: Scope,
        both: Scope,
        projected: _Projected,
        collected: Collected | None,
        grouped: bool,
    ) -> LogicalNode:
        if projection.order_by:
            keys = []
            for item in projection.order_by:
                bound = self._sort_key(item.expression, scope, both, projected, collected, grouped)
                if item.nulls_first not in (None, item.descending):  # by itself, null is the greatest value
                    keys.append(nodes.SortKey(b.IsNull(bound, False), not item.descending))
                keys.append(nodes.SortKey(bound, item.descending))
            plan = nodes.Sort(with_imports(plan, (key.expression for key in keys), both), tuple(keys))
        if projection.skip is not None:
            plan = nodes.Skip(plan, self._count(projection.skip, "SKIP"))
        if projection.limit is not None:
            plan = nodes.Limit(plan, self._count(projection.limit, "LIMIT"))
        return plan

    def _sort_key(
        self,
        expression: e.Expression,
        scope: Scope,
        both: Scope,
        projected: _Projected,
        collected: Collected | None,
        grouped: bool,
    ) -> b.Expr:
        if contains_aggregate(expression):
            if collected is None:
                raise SemanticError(
                    "ORDER BY cannot aggregate where the projection does not.",
                    span=expression.span,
                    detail="InvalidAggregation",
                )
            if projected.placeholder(expression) is None:
                return self._expressions.bind(expression, both, collected)[0]
        if grouped:
            return self._expressions.bind(projected.substitute(expression), projected)[0]
        return self._expressions.bind(expression, scope)[0]

    def _count(self, expression: e.Expression, clause: str) -> b.Expr:
        """Bind a SKIP or LIMIT count. It may not depend on a row, and a literal must be a non-negative integer."""
        try:
            bound, kind = self._expressions.bind(expression, Scope())
        except SemanticError as error:
            if error.detail == "UndefinedVariable":
                raise SemanticError(
                    f"{clause} cannot depend on a row.",
                    span=expression.span,
                    hint="It takes a number, a parameter, or an expression of these.",
                    detail="NonConstantExpression",
                ) from None
            raise
        if isinstance(bound, b.Literal):
            if type(bound.value) is not int:
                raise SemanticError(
                    f"{clause} takes a whole number.", span=expression.span, detail="InvalidArgumentType"
                )
            if bound.value < 0:
                raise SemanticError(
                    f"{clause} takes 0 or more.", span=expression.span, detail="NegativeIntegerArgument"
                )
        elif not kind & Type.INTEGER:
            raise SemanticError(f"{clause} takes a whole number.", span=expression.span, detail="InvalidArgumentType")
        return bound


def _is_aggregating(projection: a.Projection) -> bool:
    return projection.group_by is not None or any(contains_aggregate(item.expression) for item in projection.items)


def _keys(projection: a.Projection, items: list[tuple[str, e.Expression]]) -> list[tuple[str, e.Expression]]:
    """Return the grouping keys, each with the name of the item that it is, or else an empty one."""
    if not isinstance(projection.group_by, tuple):
        return [(name, expression) for name, expression in items if not contains_aggregate(expression)]
    by_name, keys = dict(items), list[tuple[str, e.Expression]]()
    for key in projection.group_by:
        name = key.name if isinstance(key, e.Variable) and key.name in by_name else ""
        name = name or next((own for own, item in items if item == key and repr(item) == repr(key)), "")
        expression = by_name[name] if name else key
        if isinstance(key, e.Literal) and type(key.value) is int and not name:
            hint = "Write the column's name, also in ORDER BY."
            raise SemanticError("GROUP BY takes no positions of columns.", span=key.span, hint=hint)
        if contains_aggregate(expression):
            raise SemanticError("GROUP BY cannot name an aggregate.", span=key.span, detail="InvalidAggregation")
        if not name or all(name != own for own, _ in keys):
            keys.append((name, expression))
    return keys


def _extended(plan: LogicalNode, items: list[tuple[str, b.Expr]]) -> LogicalNode:
    """Add computed columns to ``plan``. Those with an assertion are computed even if nothing reads them."""
    if items:
        plan = nodes.Projection(plan, tuple(items), True)
    for column, value in items:
        if asserts(value):
            plan = _kept(plan, column)
    return plan


def _kept(plan: LogicalNode, column: str) -> LogicalNode:
    """Add a test that is always true, but makes the planner compute ``column`` for every row."""
    return nodes.Selection(plan, b.Or((b.IsNull(b.Variable(column)), b.IsNull(b.Variable(column), True))))


def _named(item: a.ProjectionItem) -> a.ProjectionItem:
    """Give ``n {.key}`` without an alias the name ``n``."""
    if item.alias is None and isinstance(item.expression, e.MapProjection):
        return replace(item, alias=item.expression.subject)
    return item


class _Shadow(Scope):
    """The scope of ORDER BY and WHERE after a plain projection: projected names shadow the input's names."""

    def __init__(self, new: Scope, old: Scope) -> None:
        super().__init__(old)
        for name, variable in new.items():
            self.add(name, variable)


class _Projected(Scope):
    """The scope after DISTINCT or an aggregate, with a placeholder variable for each projected expression."""

    def __init__(self, outer: Scope, items: list[tuple[e.Expression, BoundVariable]], before: Scope) -> None:
        super().__init__(outer)
        self.keep_imports(before, (name for name in before.imported if outer.get(name) is None))
        self._placeholders: dict[int, list[tuple[e.Expression, str]]] = {}
        for i, (expression, variable) in enumerate(checked(items)):
            self.add(name := f" substitute {i}", variable)
            self._placeholders.setdefault(_hash(expression), []).append((expression, name))

    def placeholder(self, expression: e.Expression) -> str | None:
        """Return the placeholder of ``expression``; ``repr`` distinguishes 1, 1.0 and true, which are equal."""
        equal = self._placeholders.get(_hash(expression), ())
        return next((name for item, name in equal if repr(item) == repr(expression)), None)

    def substitute(self, expression: e.Expression) -> e.Expression:
        """Replace each subexpression that equals a projected item with its placeholder."""
        check_cancelled()
        if (name := self.placeholder(expression)) is not None:
            return e.Variable(name, span=expression.span)
        if isinstance(expression, (e.SubqueryExpression, e.PatternExpression)):
            return expression

        def inside(value: Any) -> Any:
            if isinstance(value, tuple):
                return tuple(map(inside, value))
            return self.substitute(cast("e.Expression", value)) if isinstance(value, e.Syntax) else value

        changes = {name: inside(getattr(expression, name)) for name in expression.__struct_fields__ if name != "span"}
        return replace(expression, **changes) if changes else expression


class _Keyed(_Projected):
    """The scope of the items after GROUP BY, with a placeholder for each key that is more than a simple lookup."""

    def __init__(self, scope: Scope, keys: list[tuple[e.Expression, BoundVariable]], collected: Collected) -> None:
        computed = [(key, variable) for key, variable in keys if key not in collected.keys]
        super().__init__(scope, computed, scope)
        placeholders = {e.Variable(str(self.placeholder(key))): variable for key, variable in reversed(computed)}
        collected.keys = {**collected.keys, **placeholders}

    def substitute(self, expression: e.Expression) -> e.Expression:
        """Replace the keys outside of aggregates, whose arguments are of single rows."""
        is_call = isinstance(expression, e.FunctionCall) and is_aggregate(expression.name)
        if is_call or (isinstance(expression, e.PatternComprehension) and self.placeholder(expression) is None):
            return expression
        return super().substitute(expression)

    def names(self) -> Iterator[str]:
        """Yield no placeholder. A subquery would take it as an argument, also below the aggregation."""
        return (name for name in super().names() if name not in self._variables)


def _check_grouped(
    made: list[tuple[str, b.Expr]], kept: frozenset[str], projection: a.Projection, scope: Scope
) -> None:
    """Check that the subqueries and patterns beside an aggregate read only the columns that grouping has ``kept``."""
    if lost := frozenset[str]().union(*(b.free_variables(x) for _, x in made)) - kept:
        name = next(name for name, variable in scope.items() if variable.column in lost)
        raise AmbiguousAggregation(
            f"`{name}` is neither a grouping key nor inside an aggregate.",
            span=projection.span,
            hint="Project it by itself first, in a WITH.",
        )


def _hash(expression: e.Expression) -> int:
    try:
        return hash(expression)
    except RecursionError:  # a long chain of AND or OR
        return 0


def plan_narrowed(plan: LogicalNode, columns: tuple[str, ...]) -> LogicalNode:
    """Project ``plan`` to ``columns``, unless it already outputs exactly those."""
    if output_columns(plan) == frozenset(columns):
        return plan
    return nodes.Projection(plan, tuple((c, b.Variable(c)) for c in columns))


def _lone_lookups(expression: e.Expression) -> bool:
    """Return whether ``expression`` is a single binary operation with a property or variable as an operand."""
    if isinstance(expression, e.Binary):
        sides = [expression.left, expression.right]
        return any(isinstance(s, (e.Property, e.Variable)) for s in sides) and not any(
            isinstance(s, e.Binary) for s in sides
        )
    return False

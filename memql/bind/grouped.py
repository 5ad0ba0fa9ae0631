"""Let an expression after grouping or DISTINCT read the columns that hold its parts.

In ``RETURN n.age, count(*) ORDER BY n.age + 1``, the variable ``n`` is gone when the rows are sorted. So ``n.age`` is
replaced by a placeholder: a variable for the column of the first item.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import islice
from typing import TYPE_CHECKING, Any, TypeAlias

from msgspec import Struct
from msgspec.structs import replace

from memoradb.core.cancellation import check_cancelled
from memoradb.core.errors import SemanticError

from ..syntax import ast as a
from ..syntax import ast_expr as e
from ..syntax import ast_pattern as p
from ..types import Type
from .aggregation import SUBQUERIES, contains_aggregate, is_aggregate
from .resolved import Resolved, column_token, declared_by, fields_of, resolve
from .scope import BoundVariable, Scope

if TYPE_CHECKING:
    from .expressions import ExpressionBinder

Computed: TypeAlias = tuple[e.Expression, BoundVariable]
"""An item or a grouping key, as written in the scope before the projection, with the variable that has its value."""


def usable_beside_aggregates(projection: a.Projection, computed: Iterable[Computed]) -> list[Computed]:
    """Return the values that an aggregating expression may repeat outside its aggregates.

    Of implicit grouping keys, openCypher allows only variables and properties there.
    """
    if projection.group_by is not None:
        return list(computed)
    return [
        (expression, variable)
        for expression, variable in computed
        if isinstance(expression, (e.Variable, e.Property)) or contains_aggregate(expression)
    ]


def constant_columns(computed: Iterable[Computed], before: Scope) -> frozenset[str]:
    """Return the columns with one value in each group: the computed ones, and those that a subquery has imported."""
    imported = frozenset(variable.column for variable in before.imported.values())
    return imported.union(variable.column for _, variable in computed)


class _Place(Struct, frozen=True):
    """Where a subexpression stands: the variables that are declared around it, and whether it is in a subquery."""

    local: frozenset[str] = frozenset()
    in_subquery: bool = False


class GroupedScope(Scope):
    """Extends ``visible`` by the ``computed`` values of a projection, whose input has the scope ``before``."""

    def __init__(
        self, expressions: ExpressionBinder, visible: Scope, before: Scope, computed: Iterable[Computed]
    ) -> None:
        super().__init__(visible)
        self.keep_imports(before, (name for name in before.imported if visible.get(name) is None))
        self._expressions = expressions
        self._before = before
        self._aliases_first = visible.over(before)
        self._input_first = before.over(visible)
        self._computed: dict[Resolved, BoundVariable] = {}
        self._dropped = set(map(column_token, before.columns()))
        for expression, variable in computed:
            if isinstance(expression, e.Variable):
                self._dropped.discard(column_token(variable.column))
                if self.get(expression.name) is None:  # after `n AS m`, `n` is still that value
                    self.add(expression.name, variable)
            elif not isinstance(expression, e.Literal):
                self._computed.setdefault(tuple(resolve(expression, before)), variable)
        self._tokens_max = max(map(len, self._computed), default=0)

    def substitute(self, expression: e.Expression) -> e.Expression:
        """Replace each subexpression whose value is computed by a placeholder, and declare that in this scope."""
        return self._substituted(expression, _Place()) if self._computed else expression

    def _substituted(self, node: Any, place: _Place) -> Any:
        if type(node) is tuple:
            return tuple(self._substituted(item, place) for item in node)
        # A nested CALL would not import the placeholders.
        if not isinstance(node, e.Syntax) or isinstance(node, (e.Variable, e.Literal, a.CallSubquery)):
            return node
        # A generated chain of AND or OR can be deeper than the recursion limit, so its left edge is a loop.
        chain: list[e.Binary] = []
        while (placeholder := self._placeholder(node, place)) is None and isinstance(node, e.Binary):
            chain.append(node)
            node = node.left
        node = placeholder or self._with_parts_substituted(node, place)
        for binary in reversed(chain):
            node = replace(binary, left=node, right=self._substituted(binary.right, place))
        return node

    def _with_parts_substituted(self, node: e.Syntax, place: _Place) -> e.Syntax:
        if isinstance(node, e.FunctionCall) and is_aggregate(node.name) and not place.in_subquery:
            return node  # its arguments are evaluated before the rows are grouped
        local = place.local.union(declared_by(node, self, place.local))
        inside = _Place(local, place.in_subquery or isinstance(node, SUBQUERIES))
        changes: dict[str, Any] = {}
        for field, sees_declared in fields_of(node):
            part = getattr(node, field)
            if isinstance(node, (p.NodePattern, p.RelationshipPattern)) and isinstance(part, e.MapLiteral):
                changes[field] = self._with_parts_substituted(part, inside)  # a pattern takes no variable as its map
            else:
                changes[field] = self._substituted(part, inside if sees_declared else place)
        return replace(node, **changes)

    def _placeholder(self, node: Any, place: _Place) -> e.Variable | None:
        check_cancelled()
        variable = self._find(node, self._aliases_first, place)
        if variable is None:
            variable = self._find(node, self._input_first, place)
            if variable is None or self._can_read_alias(node, variable):
                return None
        name = f" value of {variable.column}"
        self.add(name, variable)
        return e.Variable(name, span=node.span)

    def _find(self, node: e.Expression, scope: Scope, place: _Place) -> BoundVariable | None:
        """Return the variable that has the value of ``node``, whose names are resolved in ``scope``."""
        tokens = tuple(islice(resolve(node, scope, self._input_first, place.local), self._tokens_max + 1))
        variable = self._computed.get(tokens)
        if variable is not None and place.in_subquery:
            # A subquery computes what it can by itself: its count(*) and rand() are not those of the projection.
            if self._dropped.isdisjoint(tokens) or contains_aggregate(node):
                return None
        return variable

    def _can_read_alias(self, node: e.Expression, item: BoundVariable) -> bool:
        """Return whether ``node``, which is written like ``item``, is valid for the alias that shadows its variable.

        If not, it means the item, as in ``RETURN type(r) AS r, count(*) ORDER BY type(r)``.
        """
        if isinstance(node, e.Property) and isinstance(node.subject, e.Variable):
            # The type of `city.name AS city` is unknown, but a stored property is never an element or a map.
            subject = self._before.need(node.subject.name, node.span)
            if self.get(node.subject.name) == item and not subject.type & ~(Type.ELEMENT | Type.NULL):
                return False
        if contains_aggregate(node):
            return True
        try:
            self._expressions.bind(node, self._aliases_first)
        except SemanticError:
            return False
        return True

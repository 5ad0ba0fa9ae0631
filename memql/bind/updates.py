"""Bind the updating clauses: CREATE, MERGE, SET, REMOVE, DELETE and FOREACH."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import partial
from typing import TYPE_CHECKING

from msgspec import Struct, field

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import checked
from memoradb.core.errors import QueryTooComplex, SemanticError, UnsupportedFeature, VariableAlreadyBound
from memoradb.core.limits import PATTERN_ELEMENTS_MAX
from memoradb.storage.view import Direction

from ..plan import expr as b
from ..plan import nodes
from ..plan.merges import merge_of
from ..plan.nodes import LogicalNode
from ..plan.properties import is_volatile
from ..syntax import ast as a
from ..syntax import ast_expr as e
from ..syntax import ast_pattern as p
from ..types import Type
from .labels import written_labels
from .scope import BoundVariable, Scope, type_conflict

if TYPE_CHECKING:
    from .statement import StatementBuilder

UPDATES = (a.Create, a.Merge, a.Set, a.Remove, a.Delete, a.Foreach)
"""The clauses that write."""


class WriteBuilder:
    """Builds the updating clauses for a ``StatementBuilder``."""

    def __init__(self, builder: StatementBuilder) -> None:
        self._builder = builder

    def clauses(self, clauses: Iterable[a.Clause], plan: LogicalNode, scope: Scope) -> LogicalNode:
        """Add consecutive updating clauses on top of ``plan``."""
        creates: list[a.Create] = []
        for clause in clauses:
            if isinstance(clause, a.Create):
                creates.append(clause)
            else:
                plan, creates = self._clause(clause, self._creates(creates, plan, scope), scope), []
        return self._creates(creates, plan, scope)

    def _clause(self, clause: a.Clause, plan: LogicalNode, scope: Scope) -> LogicalNode:
        match clause:
            case a.Merge():
                return self._merge(clause, plan, scope)
            case a.Set(items):
                return nodes.Update(plan, self.items(items, scope))
            case a.Remove(items):
                return nodes.Update(plan, self._removals(items, scope))
            case a.Delete(expressions, detach):
                return self._delete(expressions, detach, plan, scope)
            case a.Foreach():
                return self._foreach(clause, plan, scope)
            case _:
                raise UnsupportedFeature(f"{type(clause).__name__} is not supported yet.", span=clause.span)

    # --- CREATE and MERGE

    def _creates(self, clauses: Sequence[a.Create], plan: LogicalNode, scope: Scope) -> LogicalNode:
        """Add consecutive CREATE clauses as few plan nodes as possible, so that thousands do not deepen the plan."""
        pending = _Pending()
        for clause in clauses:
            made = _NewElements(self._builder, scope, "CREATE")
            for pattern in clause.patterns:
                made.path(pattern)
            # A subquery must see the writes of earlier clauses for all rows.
            if any(b.subqueries_in(x) for step in checked(made.steps) for x in _evaluated(step)):
                plan, pending = pending.on(plan), _Pending()
            # A Create makes its nodes first. Start a new one when a property reads a pending relationship or path.
            for step in checked(made.steps):
                if pending.is_read_by(step):
                    plan, pending = pending.on(plan), _Pending()
                pending.add(step)
        return pending.on(plan)

    def _merge(self, clause: a.Merge, plan: LogicalNode, scope: Scope) -> LogicalNode:
        outer = scope.columns()
        made = _NewElements(self._builder, scope, "MERGE")
        made.path(clause.pattern)
        if made.drawn:
            start = nodes.Projection(nodes.Argument(outer), tuple(made.drawn), True)
            merged = self._merged(clause, made, start, scope)
            merged = nodes.Apply(plan, merged, nodes.ApplyKind.CROSS, merged.variables)
        else:
            merged = self._merged(clause, made, plan, scope)
        return nodes.Projection(merged, tuple(made.paths), True) if made.paths else merged

    def _merged(self, clause: a.Merge, made: _NewElements, plan: LogicalNode, scope: Scope) -> nodes.Merge:
        on_create = self.items(clause.on_create, scope)
        on_match = self.items(clause.on_match, scope)
        return merge_of(plan, made.nodes, made.relationships, made.directions, on_create, on_match)

    # --- SET, REMOVE, DELETE, FOREACH

    def items(self, items: tuple[a.SetItem, ...], scope: Scope) -> tuple[nodes.UpdateItem, ...]:
        """Bind the items of a SET clause. Adjacent assignments to properties of one subject happen at once."""
        expressions = self._builder.expressions
        found: list[nodes.UpdateItem] = []
        for before, item in zip((None, *items), items, strict=False):
            match item:
                case a.SetProperty(target, value):
                    subject, key = self._target(target, scope)
                    simultaneous = _subject(before) == _subject(item)
                    found.append(nodes.SetPropertyItem(subject, key, expressions.bind(value, scope)[0], simultaneous))
                case a.SetProperties(variable, value, merge):
                    subject = self._element(variable, scope)
                    bound, kind = expressions.bind(value, scope)
                    if not kind & (Type.MAP | Type.ELEMENT | Type.NULL):
                        raise SemanticError(
                            "Properties are set from a map, a node or a relationship.",
                            span=value.span,
                            detail="InvalidArgumentType",
                        )
                    found.append(nodes.SetPropertiesItem(subject, bound, merge))
                case a.SetLabels(variable, labels):
                    found.append(self._labels(variable, labels, False, scope))
        return tuple(found)

    def _removals(self, items: tuple[a.RemoveItem, ...], scope: Scope) -> tuple[nodes.UpdateItem, ...]:
        found: list[nodes.UpdateItem] = []
        for item in items:
            match item:
                case a.RemoveProperty(target):
                    subject, key = self._target(target, scope)
                    found.append(nodes.SetPropertyItem(subject, key, b.NULL))
                case a.RemoveLabels(variable, labels):
                    found.append(self._labels(variable, labels, True, scope))
        return tuple(found)

    def _labels(self, variable: e.Variable, labels: p.LabelExpression, remove: bool, scope: Scope) -> nodes.UpdateItem:
        target = self._element(variable, scope)
        plain, dynamic = written_labels(labels, partial(self._builder.expressions.bind, scope=scope))
        return nodes.SetLabelsItem(target, plain, remove, dynamic)

    def _target(self, target: e.Expression, scope: Scope) -> tuple[b.Expr, b.Expr]:
        expressions = self._builder.expressions
        if isinstance(target, e.Property):
            subject, kind = expressions.bind(target.subject, scope)
            key: b.Expr = b.Literal(target.key)
        else:
            assert isinstance(target, e.Index)
            subject, kind = expressions.bind(target.subject, scope)
            key, _ = expressions.bind(target.index, scope)
        if not kind & Type.ELEMENT and kind & ~Type.NULL:
            raise SemanticError(
                "Only nodes and relationships have properties to set.", span=target.span, detail="InvalidArgumentType"
            )
        return subject, key

    def _element(self, variable: e.Variable, scope: Scope) -> b.Expr:
        known = scope.need(variable.name, variable.span)
        if not known.type & Type.ELEMENT:
            raise type_conflict(variable.name, variable.span, known.type, "a node or a relationship")
        return b.Variable(known.column)

    def _delete(self, targets: tuple[e.Expression, ...], detach: bool, plan: LogicalNode, scope: Scope) -> LogicalNode:
        bound = []
        for target in targets:
            if isinstance(target, e.HasLabels):
                raise SemanticError(
                    "DELETE removes whole elements.",
                    span=target.span,
                    hint="To take a label away, write REMOVE.",
                    detail="InvalidDelete",
                )
            expression, kind = self._builder.expressions.bind(target, scope)
            if not kind & (Type.ELEMENT | Type.PATH | Type.LIST | Type.MAP) and kind & ~Type.NULL:
                raise SemanticError(
                    "DELETE takes nodes, relationships and paths.", span=target.span, detail="InvalidArgumentType"
                )
            bound.append(expression)
        return nodes.Delete(plan, tuple(bound), detach)

    def _foreach(self, clause: a.Foreach, plan: LogicalNode, scope: Scope) -> LogicalNode:
        source, _ = self._builder.expressions.bind(clause.source, scope)
        inner = scope.copy()
        if scope.get(clause.variable.name) is not None:
            raise VariableAlreadyBound(f"`{clause.variable.name}` is bound already.", span=clause.variable.span)
        column = self._builder.names.user(clause.variable.name)
        inner.add(clause.variable.name, BoundVariable(column))
        body: LogicalNode = nodes.Argument(tuple(dict.fromkeys((*scope.columns(), column))))
        return nodes.Foreach(plan, column, source, self.clauses(clause.updates, body, inner))


def _subject(item: a.SetItem | None) -> e.Expression | None:
    """Return the element of which ``item`` sets a single property."""
    target = item.target if isinstance(item, a.SetProperty) else None
    return target.subject if isinstance(target, (e.Property, e.Index)) else None


def _evaluated(step: _Step) -> list[b.Expr]:
    """Return the expressions for the properties and dynamic labels of a new element."""
    return [] if isinstance(step, tuple) else [x for x in (step.properties, step.dynamic) if x is not None]


class _Pending(Struct):
    """The parts of a CREATE that are built in one step: first nodes, then relationships, then paths."""

    nodes: list[nodes.NewNode] = field(default_factory=list)
    relationships: dict[str, nodes.NewRelationship] = field(default_factory=dict)
    paths: dict[str, b.Expr] = field(default_factory=dict)

    def add(self, step: _Step) -> None:
        """Add a node, relationship or path."""
        match step:
            case nodes.NewNode():
                self.nodes.append(step)
            case nodes.NewRelationship():
                self.relationships[step.variable] = step
            case _:
                self.paths[step[0]] = step[1]

    def is_read_by(self, step: _Step) -> bool:
        """Return whether ``step`` reads a pending relationship or path that would be built after it."""
        late = self.relationships if isinstance(step, nodes.NewNode) else ()
        return any(name in self.paths or name in late for x in _evaluated(step) for name in b.free_variables(x))

    def on(self, plan: LogicalNode) -> LogicalNode:
        """Add plan nodes for the pending elements and paths on top of ``plan``."""
        if self.nodes or self.relationships:
            plan = nodes.Create(plan, tuple(self.nodes), tuple(self.relationships.values()))
        return nodes.Projection(plan, tuple(self.paths.items()), True) if self.paths else plan


_NewPath = tuple[str, b.Expr]
_Step = nodes.NewNode | nodes.NewRelationship | _NewPath


class _NewElements:
    """Collects the elements of a CREATE or MERGE pattern. ``steps`` lists elements and paths in source order."""

    def __init__(self, builder: StatementBuilder, scope: Scope, clause: str) -> None:
        self._builder = builder
        self._scope = scope
        self._clause = clause
        # MERGE matches the whole pattern at once, so its elements cannot refer to each other.
        self._bind = partial(builder.expressions.bind, scope=scope.copy() if clause == "MERGE" else scope)
        self.steps: list[_Step] = []
        self.nodes: list[nodes.NewNode] = []
        self.relationships: list[nodes.NewRelationship] = []
        self.paths: list[tuple[str, b.Expr]] = []
        self.directions: dict[str, Direction] = {}
        self.drawn: list[tuple[str, b.Expr]] = []
        """The columns for a MERGE's volatile values, such as ``rand()``. It must create what it has searched for."""

    def _once(self, value: b.Expr) -> b.Expr:
        """Return an expression that gives the same value each time that the clause evaluates it for a row."""
        if self._clause != "MERGE" or not is_volatile(value):
            return value
        if isinstance(value, b.MapOf):
            return b.MapOf(tuple((key, self._once(item)) for key, item in value.entries))
        self.drawn.append((self._builder.names.fresh("drawn"), value))
        return b.Variable(self.drawn[-1][0])

    def path(self, pattern: p.PathPattern) -> None:
        check_cancelled()
        if len(pattern.elements) > PATTERN_ELEMENTS_MAX:
            raise QueryTooComplex(
                f"One pattern of {self._clause} has at most {PATTERN_ELEMENTS_MAX:,} nodes and relationships.",
                limit="PATTERN_ELEMENTS_MAX",
                value=PATTERN_ELEMENTS_MAX,
                span=pattern.elements[PATTERN_ELEMENTS_MAX].span,
                hint="Pass rows as a parameter: UNWIND $rows AS row CREATE (:A {k: row.k}).",
            )
        if pattern.selector is not None or pattern.mode is not None:
            raise SemanticError(f"{self._clause} takes a plain path, without a selector or mode.", span=pattern.span)
        if pattern.variable is not None and self._scope.get(pattern.variable.name) is not None:
            raise VariableAlreadyBound(f"`{pattern.variable.name}` is bound already.", span=pattern.variable.span)
        columns: list[str] = []
        waiting: p.RelationshipPattern | None = None
        alone = len(pattern.elements) == 1
        for element in pattern.elements:
            match element:
                case p.NodePattern():
                    column = self._node(element, alone)
                    if waiting is not None:
                        columns.append(self._relationship(waiting, columns[-1], column))
                        waiting = None
                    columns.append(column)
                case p.RelationshipPattern():
                    waiting = element
                case p.QuantifiedPath():
                    raise SemanticError(
                        f"{self._clause} cannot hold a quantified path.", span=element.span, detail="CreatingVarLength"
                    )
        if pattern.variable is not None:
            column = self._builder.names.user(pattern.variable.name)
            self._scope.add(pattern.variable.name, BoundVariable(column, Type.PATH))
            self.paths.append((column, b.PathOf(tuple(columns))))
            self.steps.append(self.paths[-1])

    def _properties(self, properties: e.MapLiteral | e.Parameter | None) -> b.Expr | None:
        if properties is None:
            return None
        if isinstance(properties, e.Parameter) and self._clause == "MERGE":
            raise SemanticError(
                "A parameter cannot be a property map in MERGE.",
                span=properties.span,
                hint=f"Name its keys: {{key: ${properties.name}.key}}.",
                detail="InvalidParameterUse",
            )
        return self._once(self._bind(properties)[0])

    def _node(self, pattern: p.NodePattern, alone: bool) -> str:
        name = pattern.variable
        if pattern.where is not None:
            raise SemanticError(f"{self._clause} cannot hold WHERE in a node.", span=pattern.where.span)
        if name is not None and (known := self._scope.get(name.name)) is not None:
            if not known.type & Type.NODE:
                raise type_conflict(name.name, name.span, known.type, "a node")
            if alone or pattern.labels is not None or pattern.properties is not None:
                raise VariableAlreadyBound(
                    f"`{name.name}` is bound already: {self._clause} cannot make it again.",
                    span=name.span,
                    hint=f"To add to it, write SET {name.name}:Label or SET {name.name}.key = value.",
                )
            return known.column
        labels, dynamic = ((), None) if pattern.labels is None else written_labels(pattern.labels, self._bind)
        properties = self._properties(pattern.properties)
        column = self._builder.names.fresh("n") if name is None else self._builder.names.user(name.name)
        if name is not None:
            self._scope.add(name.name, BoundVariable(column, Type.NODE))
        self.nodes.append(nodes.NewNode(column, labels, properties, dynamic and self._once(dynamic)))
        self.steps.append(self.nodes[-1])
        return column

    def _relationship(self, pattern: p.RelationshipPattern, left: str, right: str) -> str:
        name = pattern.variable
        if pattern.length is not None or pattern.quantifier is not None:
            raise SemanticError(
                f"{self._clause} makes single relationships, not paths of variable length.",
                span=pattern.span,
                detail="CreatingVarLength",
            )
        if name is not None and self._scope.get(name.name) is not None:
            raise VariableAlreadyBound(f"`{name.name}` is bound already.", span=name.span)
        types = pattern.types
        if not isinstance(types, (p.LabelName, p.DynamicLabel)):
            raise SemanticError(
                f"{self._clause} needs exactly one type for a relationship.",
                span=pattern.span,
                hint="Write -[:TYPE]->.",
                detail="NoSingleRelationshipType",
            )
        if pattern.arrow is p.Arrow.BOTH:
            if self._clause == "CREATE":
                raise SemanticError(
                    "CREATE needs the relationship's direction.",
                    span=pattern.span,
                    hint="Write -[...]-> or <-[...]-.",
                    detail="RequiresDirectedRelationship",
                )
        source, target = (right, left) if pattern.arrow is p.Arrow.LEFT else (left, right)
        plain, dynamic = written_labels(types, self._bind)
        dynamic = dynamic and self._once(b.Call("single type", (dynamic,), types.span))
        properties = self._properties(pattern.properties)
        column = self._builder.names.fresh("r") if name is None else self._builder.names.user(name.name)
        if name is not None:
            self._scope.add(name.name, BoundVariable(column, Type.RELATIONSHIP))
        self.directions[column] = Direction.BOTH if pattern.arrow is p.Arrow.BOTH else Direction.OUT
        self.relationships.append(nodes.NewRelationship(column, source, target, "".join(plain), properties, dynamic))
        self.steps.append(self.relationships[-1])
        return column

"""Bind schema commands: SHOW, and CREATE and DROP of indexes and constraints."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING, Final, TypeAlias

from msgspec.structs import replace

from memoradb.core.errors import SchemaError, SemanticError
from memoradb.core.values import Value
from memoradb.storage.view import IndexDefinition

from ..plan import expr as b
from ..plan import nodes
from ..plan.nodes import LogicalNode
from ..plan.schema_rows import CONSTRAINT_COLUMNS, HIDDEN_COLUMNS, INDEX_COLUMNS, constraint_types
from ..syntax import ast as a
from ..syntax import ast_expr as e
from ..syntax.suggest import did_you_mean
from .definitions import constraint_definition, index_definition, schema_name
from .index_options import is_constant
from .scope import BoundVariable, Scope

if TYPE_CHECKING:
    from .statement import StatementBuilder

_Change: TypeAlias = a.CreateIndex | a.CreateConstraint | a.DropIndex | a.DropConstraint
_Node: TypeAlias = nodes.CreateIndex | nodes.DropIndex

_PROCEDURES: Final = {
    ("SHOW", "PROCEDURES"): "dbms.procedures",
    ("SHOW", "FUNCTIONS"): "dbms.functions",
    ("SHOW", "SETTINGS"): "dbms.listConfig",
    ("SHOW", "TRANSACTIONS"): "dbms.listTransactions",
    ("TERMINATE", "TRANSACTIONS"): "dbms.killTransactions",
}


def build_schema(command: a.SchemaCommand, builder: StatementBuilder) -> tuple[LogicalNode, tuple[str, ...], bool]:
    """Return the command's plan, its result columns and whether it is read-only."""
    if isinstance(command, a.Show):
        return *_show(command, builder), True
    options = getattr(command, "options", None)
    if not isinstance(command.name, e.Parameter) and is_constant(options):
        return _change(command, builder.catalog.indexes()), (), False
    name = command.name if isinstance(command.name, e.Parameter) else e.Literal(None)
    values, _ = builder.expressions.bind(e.ListLiteral((name, options or e.Literal(None))), Scope())
    if any(b.subqueries_in(values)):
        raise SemanticError("The options of an index cannot read the graph.", span=command.span)
    return nodes.ComputedSchemaChange(values, partial(_computed, command)), (), False


def _computed(command: _Change, values: list[Value], indexes: Sequence[IndexDefinition]) -> _Node:
    name, options = values
    if isinstance(command.name, e.Parameter):
        if type(name) is not str or not name:
            raise SemanticError(f"${command.name.name} is a name, so it must be a text.", span=command.span)
        command = replace(command, name=name)
    if isinstance(command, (a.CreateIndex, a.CreateConstraint)) and command.options is not None:
        command = replace(command, options=e.Literal(options, span=command.options.span))
    return _change(command, indexes)


def _change(command: _Change, indexes: Sequence[IndexDefinition]) -> _Node:
    match command:
        case a.CreateIndex():
            return nodes.CreateIndex(index_definition(command), command.if_not_exists)
        case a.CreateConstraint():
            return nodes.CreateIndex(constraint_definition(command), command.if_not_exists)
        case a.DropIndex(_, if_exists) | a.DropConstraint(_, if_exists):
            is_constraint = isinstance(command, a.DropConstraint)
            return _drop(_dropped_name(command, indexes), if_exists, is_constraint, command, indexes)


def _dropped_name(command: a.DropIndex | a.DropConstraint, indexes: Sequence[IndexDefinition]) -> str:
    """Return the name of what a DROP refers to, or a description if nothing has the given definition."""
    what = command.name
    if isinstance(what, (str, e.Parameter)):
        return schema_name(what)
    wanted = index_definition(what) if isinstance(what, a.CreateIndex) else constraint_definition(what)
    same = (index.name for index in indexes if replace(index, name="") == wanted)
    return next(same, f":{wanted.labels[0]}({', '.join(wanted.keys)})")


def _drop(name: str, if_exists: bool, constraint: bool, command: e.Syntax, indexes: Sequence[IndexDefinition]) -> _Node:
    what = "constraint" if constraint else "index"
    there = [i.name for i in indexes if i.kind.is_constraint is constraint]
    owned = not constraint and any(i.name == name and i.kind.is_constraint for i in indexes)
    if owned:
        raise SchemaError(
            f"`{name}` is a constraint{', and its index goes with it' if _owns(name, indexes) else ''}.",
            span=command.span,
            hint=f"DROP CONSTRAINT {name}",
        )
    if name not in there and not if_exists:
        lists = "SHOW CONSTRAINTS" if constraint else "SHOW INDEXES"
        raise SchemaError(
            f"There is no {what} `{name}`.",
            span=command.span,
            hint=did_you_mean(name, there) or f"{lists} lists what there is.",
            detail="ConstraintNotFound" if constraint else "IndexNotFound",
            code="Neo.ClientError.Schema.ConstraintNotFound" if constraint else None,
        )
    return nodes.DropIndex(name, if_exists, constraint)


def _owns(name: str, indexes: Sequence[IndexDefinition]) -> bool:
    return any(i.name == name and i.kind.is_index for i in indexes)


def _show(command: a.Show, builder: StatementBuilder) -> tuple[LogicalNode, tuple[str, ...]]:
    """Plan SHOW as a row source followed by its optional YIELD, WHERE, ORDER BY and RETURN."""
    scope = Scope()
    plan: LogicalNode
    hidden = HIDDEN_COLUMNS
    if command.what in ("INDEXES", "CONSTRAINTS"):
        constraints = command.what == "CONSTRAINTS"
        fields = CONSTRAINT_COLUMNS if constraints else INDEX_COLUMNS
        columns = tuple((f, builder.names.user(f)) for f in fields)
        plan = nodes.ShowIndexes(columns, constraints)
    else:
        procedure = _PROCEDURES[command.verb, command.what]
        ids = (builder.expressions.bind(e.ListLiteral(command.ids), scope)[0],) if command.ids else ()
        found = builder.catalog.procedure(procedure)
        assert found is not None
        builder.calls.actions |= {found.action}
        builder.calls.procedures |= {found.name}
        hidden = frozenset(found.further)
        columns = tuple((f, builder.names.user(f)) for f in (*(o.name for o in found.outputs), *found.further))
        plan = nodes.ProcedureCall(nodes.Argument(), procedure, ids, columns)
    for field, column in columns:
        scope.add(field, BoundVariable(column))
    shown = [(f, c) for f, c in columns if f not in hidden or command.yields is not None or command.yield_star]
    if command.what == "FUNCTIONS" and command.kind in ("BUILT IN", "USER DEFINED"):
        wanted = b.Literal(command.kind == "BUILT IN")
        plan = nodes.Selection(plan, b.Call("=", (b.Variable(dict(columns)["isBuiltIn"]), wanted)))
    elif command.kind is not None and command.kind != "ALL":
        if "type" not in dict(columns):
            raise SemanticError(
                f"{command.what} have no kinds: SHOW {command.kind} {command.what} means nothing.",
                span=command.span,
                hint=f"Write SHOW {command.what}.",
            )
        types = constraint_types(command.kind) if command.what == "CONSTRAINTS" else (command.kind,)
        named = b.ListOf(tuple(map(b.Literal, types)))
        plan = nodes.Selection(plan, b.Call("IN", (b.Variable(dict(columns)["type"]), named)))
    if command.yields:
        shown = []
        named = Scope()
        for item in command.yields:
            known = scope.need(item.field, item.span)
            name = item.field if item.alias is None else item.alias.name
            shown.append((name, known.column))
            named.add(name, known)
        scope = named
    if command.where is not None:
        plan = nodes.Selection(plan, builder.expressions.predicate(command.where, scope))
    if command.order is not None:
        projection = a.Projection(
            tuple(a.ProjectionItem(e.Variable(n), None, n) for n, _ in shown),
            False,
            False,
            command.order.order_by,
            command.order.skip,
            command.order.limit,
        )
        visible = Scope()
        for name, column in shown:
            visible.add(name, BoundVariable(column))
        plan, _, columns_after = builder.projections.project(projection, plan, visible, None)
        shown = list(columns_after)
    if command.returns is not None:
        plan, _, columns_after = builder.projections.return_clause(command.returns, plan, scope)
        shown = list(columns_after)
    return nodes.ProduceResults(plan, tuple(shown)), tuple(n for n, _ in shown)

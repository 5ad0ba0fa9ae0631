"""Bind procedure calls: check the arguments against the signature and add the YIELD items to the scope."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, TypeAlias

from msgspec.structs import replace

from memoradb.core.caller import Action
from memoradb.core.errors import ProcedureError, SemanticError
from memoradb.storage.view import Element, IndexDefinition

from ..functions.registry import instead
from ..plan import expr as b
from ..plan import nodes
from ..plan.nodes import ApplyKind, LogicalNode
from ..plan.properties import writes as plan_writes
from ..plan.restart import Restart
from ..plan.transform import rewrite_up
from ..procedures.registry import UNDECLARED, Procedure, family_of
from ..syntax import ast as a
from ..syntax import ast_expr as e
from ..syntax.suggest import did_you_mean
from ..types import Type
from .aggregation import contains_aggregate
from .arguments import with_arguments_read
from .functions import arity
from .scope import BoundVariable, Scope

if TYPE_CHECKING:
    from .statement import StatementBuilder

_Argument: TypeAlias = tuple[b.Expr, Type]

_SEARCHES: Final = ("db.index.vector.querynodes", "db.index.fulltext.querynodes")


class CallBuilder:
    """Builds procedure calls for a ``StatementBuilder``."""

    calls_undeclared = False
    """Whether the statement calls a procedure that does not declare its mode."""
    actions: frozenset[Action] = frozenset()
    """The actions of the procedures that it calls."""
    procedures: frozenset[str] = frozenset()
    """Their names."""
    restart = Restart.ANY_TIME
    """The lowest level among them."""
    _committing: frozenset[str] = frozenset()

    def __init__(self, builder: StatementBuilder) -> None:
        self._builder = builder

    def only_commits(self, root: LogicalNode) -> bool:
        """Return whether all writes of a statement are those of procedures that commit in batches."""

        def unmarked(node: LogicalNode) -> LogicalNode:
            commits = isinstance(node, nodes.ProcedureCall) and node.procedure in self._committing
            return replace(node, writes=False) if commits else node

        return bool(self._committing) and not plan_writes(rewrite_up(root, unmarked))

    def restart_of(self, procedure: Procedure) -> Restart:
        """Return whether a call of a procedure may be made again."""
        if procedure.is_user_defined:
            return Restart.AFTER_CONFLICT
        if procedure.can_restart:
            return Restart.ANY_TIME
        return self.restart_of_any_statement() if family_of(procedure.name) else Restart.WHEN_USEFUL

    def restart_of_any_statement(self) -> Restart:
        """Return the level for APOC and GDS, which run statements that are not known until then."""
        return Restart.AFTER_CONFLICT if self._builder.catalog.has_user_procedures() else Restart.WHEN_USEFUL

    def _procedure(self, clause: a.Call) -> Procedure:
        found = self._builder.catalog.procedure(clause.procedure)
        if found is None:
            hint = instead(clause.procedure) or did_you_mean(clause.procedure, self._builder.catalog.procedure_names())
            hint = hint or "SHOW PROCEDURES lists what there is."
            raise ProcedureError(f"There is no procedure `{clause.procedure}`.", span=clause.span, hint=hint)
        self.calls_undeclared |= found.mode == UNDECLARED
        self.actions |= {found.action}
        self.procedures |= {found.name}
        self.restart = min(self.restart, self.restart_of(found))
        if found.commits:
            self._committing |= {found.name}
        return found

    def _arguments(self, clause: a.Call, procedure: Procedure, scope: Scope) -> list[_Argument]:
        assert clause.arguments is not None
        count, most = len(clause.arguments), len(procedure.inputs)
        if not most - procedure.optional <= count <= most:
            raise SemanticError(
                f"`{procedure.name}` takes {arity(most - procedure.optional, most)}, not {count}.",
                span=clause.span,
                hint=f"Its signature is {procedure.signature}.",
                detail="InvalidNumberOfArguments",
            )
        bound: list[_Argument] = []
        for argument, given in zip(procedure.inputs, clause.arguments, strict=False):
            if contains_aggregate(given):
                raise SemanticError(
                    "A procedure's argument cannot aggregate.", span=given.span, detail="InvalidAggregation"
                )
            expression, kind = self._builder.expressions.bind(given, scope)
            allowed = argument.type | Type.NULL
            if argument.type & Type.FLOAT:
                allowed |= Type.INTEGER
            if not kind & (allowed & ~Type.NULL) and kind & ~Type.NULL:
                raise SemanticError(
                    f"`{argument.name}` of `{procedure.name}` takes {argument.type_text}.",
                    span=given.span,
                    detail="InvalidArgumentType",
                )
            bound.append((expression, kind))
        return bound

    def standalone(
        self, clause: a.Call, scope: Scope, plan: LogicalNode
    ) -> tuple[LogicalNode, tuple[tuple[str, str], ...] | None, Scope]:
        procedure = self._procedure(clause)
        if clause.arguments is None:
            bound: list[_Argument] = []
            for argument in procedure.inputs[: len(procedure.inputs) - procedure.optional]:
                self._builder.expressions.parameters.add(argument.name)
                bound.append((b.Parameter(argument.name), Type.ANY))
        else:
            bound = self._arguments(clause, procedure, scope)
        if clause.yields and not clause.yield_star:
            yields = self._yields(clause, procedure, scope)
        else:
            yields = []
            for output in procedure.outputs:
                column = self._builder.names.user(output.name)
                scope.add(output.name, BoundVariable(column, output.type))
                yields.append((output.name, output.name, column))
        plan = _called(plan, procedure, bound, tuple((f, c) for f, _, c in yields), clause)
        if clause.where is not None:
            plan = nodes.Selection(plan, self._builder.expressions.predicate(clause.where, scope))
        columns = tuple((shown, column) for _, shown, column in yields)
        return plan, columns or None, scope

    def _yields(self, clause: a.Call, procedure: Procedure, scope: Scope) -> list[tuple[str, str, str]]:
        """Add the YIELD items to ``scope`` and return (output field, visible name, column) for each."""
        outputs = {o.name: o for o in procedure.outputs}
        found = []
        for item in clause.yields or ():
            output = outputs.get(item.field)
            if output is None:
                raise SemanticError(
                    f"`{procedure.name}` yields no `{item.field}`.",
                    span=item.span,
                    hint=did_you_mean(item.field, outputs) or f"It yields {', '.join(outputs)}.",
                    detail="UndefinedVariable",
                )
            name = item.field if item.alias is None else item.alias.name
            if scope.get(name) is not None:
                raise SemanticError(f"`{name}` is bound already.", span=item.span, detail="VariableAlreadyBound")
            column = self._builder.names.user(name)
            scope.add(name, BoundVariable(column, output.type))
            found.append((item.field, name, column))
            if item.field == "node" and (index := self._searched_index(clause)) is not None:
                self._builder.expressions.uses.note_hits(name, column, index, clause.where)
        return found

    def _searched_index(self, clause: a.Call) -> IndexDefinition | None:
        """Return the index whose nodes the call yields, if a literal names it."""
        if clause.procedure.lower() not in _SEARCHES or not clause.arguments:
            return None
        name = clause.arguments[0]
        if not isinstance(name, e.Literal):
            return None
        indexes = self._builder.catalog.indexes()
        return next((index for index in indexes if index.name == name.value and index.element is Element.NODE), None)

    def clause(self, clause: a.Call, plan: LogicalNode, scope: Scope) -> LogicalNode:
        procedure = self._procedure(clause)
        if clause.arguments is None:
            raise SemanticError(
                "Inside a query a procedure's arguments must be written.",
                span=clause.span,
                detail="InvalidArgumentPassingMode",
            )
        if clause.yield_star:
            raise SemanticError("YIELD * stands in a standalone CALL only.", span=clause.span)
        bound = self._arguments(clause, procedure, scope)
        if clause.yields is None and procedure.outputs:
            # Without YIELD the call still multiplies rows, but its fields are not in scope.
            hidden = tuple((o.name, self._builder.names.fresh("field")) for o in procedure.outputs)
            return _called(plan, procedure, bound, hidden, clause)
        before = scope.copy()
        found = self._yields(clause, procedure, scope)
        yields = tuple((f, c) for f, _, c in found)
        if clause.optional:
            call: LogicalNode = _called(nodes.Argument(before.columns()), procedure, bound, yields, clause)
            if clause.where is not None:
                call = nodes.Selection(call, self._builder.expressions.predicate(clause.where, scope))
            return nodes.Apply(plan, with_arguments_read(call), ApplyKind.OPTIONAL, tuple(c for _, c in yields))
        plan = _called(plan, procedure, bound, yields, clause)
        if clause.where is not None:
            plan = nodes.Selection(plan, self._builder.expressions.predicate(clause.where, scope))
        return plan


def _called(
    plan: LogicalNode,
    procedure: Procedure,
    arguments: list[_Argument],
    yields: tuple[tuple[str, str], ...],
    clause: a.Call,
) -> nodes.ProcedureCall:
    writes = None if procedure.mode == UNDECLARED else procedure.mode != "READ"
    return nodes.ProcedureCall(
        input=plan,
        procedure=procedure.name,
        arguments=tuple(expression for expression, _ in arguments),
        yields=yields,
        writes=writes,
        span=clause.span,
        argument_types=tuple(kind for _, kind in arguments),
        is_user_defined=procedure.is_user_defined,
    )

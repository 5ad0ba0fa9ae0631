"""Translate a statement's syntax tree into a logical plan, clause by clause.

``plan_statement`` is the entry point. Each clause adds nodes on top of the plan so far and updates the scope. Semantic
errors are raised along the way.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial
from itertools import pairwise
from typing import Final, TypeAlias

from msgspec import structs
from msgspec.structs import replace

from memoradb.core.caller import Action
from memoradb.core.errors import SemanticError, VariableAlreadyBound

from ..plan import expr as b
from ..plan import nodes
from ..plan.logical import LogicalPlan
from ..plan.nodes import ApplyKind, LogicalNode
from ..plan.properties import as_writer, output_columns
from ..plan.properties import writes as plan_writes
from ..plan.restart import Restart
from ..syntax import ast as a
from ..syntax import ast_expr as e
from ..types import Type
from .aggregation import contains_aggregate
from .call import CallBuilder
from .catalog import Catalog
from .expressions import ExpressionBinder
from .imports import last_mentions, with_imports
from .loading import load_csv
from .patterns import GraphBuilder, PatternBinder, with_arguments
from .projection import ProjectionBuilder, plan_narrowed
from .remarks import remarks
from .scope import BoundVariable, Names, Scope
from .search import SearchClause
from .subquery import SubqueryBuilder
from .text_comparisons import text_comparisons
from .updates import UPDATES, WriteBuilder

Columns: TypeAlias = tuple[tuple[str, str], ...]
"""The name and the variable of each column of a result."""

_NAMES: Final[dict[type, str]] = {a.LoadCsv: "LOAD CSV", a.OrderAndPage: "ORDER BY, SKIP or LIMIT"}


class StatementBuilder:
    """Builds the logical plan of one statement, delegating to a builder for each family of clauses."""

    top_clauses: tuple[a.Clause, ...] = ()
    """The clauses that are in no subquery or UNION."""
    stages = 0
    """The number of CALL { } IN TRANSACTIONS clauses so far."""

    def __init__(self, text: str, catalog: Catalog, parameter_types: Mapping[str, Type]) -> None:
        self.text = text
        self.catalog = catalog
        self.names = Names()
        self.subqueries = SubqueryBuilder(self)
        self.expressions = ExpressionBinder(catalog, self.names, parameter_types, self.subqueries.expression)
        self.patterns = PatternBinder(self.expressions, self.names)
        self.expressions.patterns = self.patterns
        self.projections = ProjectionBuilder(self.expressions, self.names)
        self.calls = CallBuilder(self)
        self.reads_files = False
        self.writes = WriteBuilder(self)

    # --- queries

    def query(self, query: a.Query, scope: Scope, start: LogicalNode) -> tuple[LogicalNode, Columns | None, Scope]:
        """Return the plan, the result columns as (name, variable) or None without RETURN, and the final scope."""
        if isinstance(query, a.SingleQuery):
            return self.single(query, scope.copy(), start)
        parts: list[a.SingleQuery] = []
        kinds: set[bool] = set()
        at: a.Query = query
        while isinstance(at, a.Union):
            parts.append(at.right)
            kinds.add(at.all)
            at = at.left
        parts.append(at)
        if len(kinds) > 1:
            raise SemanticError(
                "UNION and UNION ALL cannot be mixed.",
                span=parts[0].span,
                hint="Put one of the unions into CALL { ... }.",
                detail="InvalidClauseComposition",
                gqlstatus="42I40",
            )
        bound = [(part, *self.single(part, scope.copy(), start)[:2]) for part in reversed(parts)]
        inputs, shown = self._aligned(bound, "parts of a UNION")
        end = Scope()
        for name, variable in shown:
            end.add(name, BoundVariable(variable))
        return nodes.Union(tuple(inputs), tuple(variable for _, variable in shown), kinds == {True}), shown, end

    def _aligned(
        self, bound: Sequence[tuple[a.Query, LogicalNode, Columns | None]], what: str
    ) -> tuple[list[LogicalNode], Columns]:
        """Project the plans of some queries to the same new variables. Return them, and their common columns."""
        columns = tuple(name for name, _ in bound[0][2] or ())
        variables = tuple(self.names.fresh("u") for _ in columns)
        inputs: list[LogicalNode] = []
        for query, plan, shown in bound:
            names = [name for name, _ in shown or ()]
            if sorted(names) != sorted(columns):
                raise SemanticError(
                    f"All {what} must return the same columns.",
                    span=query.span,
                    hint=f"The first returns {', '.join(columns) or 'none'}; this one {', '.join(names) or 'none'}.",
                    detail="DifferentColumnsInUnion",
                )
            by_name = dict(shown or ())
            items = tuple((u, b.Variable(by_name[name])) for u, name in zip(variables, columns, strict=True))
            inputs.append(nodes.Projection(plan, items))
        return inputs, tuple(zip(columns, variables, strict=True))

    def _when(self, clause: a.When, plan: LogicalNode, scope: Scope) -> tuple[LogicalNode, Columns | None]:
        """Bind WHEN as a UNION ALL whose parts each run for the rows that have chosen it.

        The choice is a column, so that no test sees what another branch has written.
        """
        tests = [self.expressions.predicate(test, scope, "WHEN") for test, _ in clause.branches]
        numbered = tuple((test, b.Literal(number)) for number, test in enumerate(tests))
        otherwise, choice = b.Literal(len(tests)), self.names.fresh("branch")
        chosen = b.Case(numbered, otherwise) if tests else otherwise
        plan = with_imports(plan, map(b.Variable, scope.columns()), scope)
        plan = nodes.Projection(plan, ((choice, chosen),), True)

        start = nodes.Argument(scope.columns())
        bound = [(query, *self.query(query, scope, start)[:2]) for query in clause.queries]
        inputs, shown = self._aligned(bound, "branches of WHEN" if tests else "parts of a UNION")
        variables = tuple(variable for _, variable in shown)
        kind = ApplyKind.CROSS if shown else ApplyKind.UNIT
        parts: list[LogicalNode] = []
        for number, inner in enumerate(inputs):
            is_chosen = b.Call("=", (b.Variable(choice), b.Literal(number)))
            rows = nodes.Selection(nodes.Argument((*scope.columns(), choice)), is_chosen)
            parts.append(plan_narrowed(nodes.Apply(rows, inner, kind, variables), variables))
        together = nodes.Union(tuple(parts), variables, True) if len(parts) > 1 else parts[0]
        return nodes.Apply(plan, together, kind, variables), shown or None

    def single(
        self, query: a.SingleQuery, scope: Scope, start: LogicalNode
    ) -> tuple[LogicalNode, Columns | None, Scope]:
        """Bind a query without UNION; the result has the same form as that of ``query``."""
        self._check_order(query)
        plan, columns = start, None
        clauses = query.clauses
        if len(clauses) == 1 and isinstance(clauses[0], a.Call) and isinstance(start, nodes.Argument):
            return self.calls.standalone(clauses[0], scope, plan)
        updates: list[a.Clause] = []
        withs = [_as_with(clause) for clause in clauses] if scope.imported else ()
        mentions = last_mentions(withs, scope.imported) if a.With in map(type, withs) else {}
        for index, (clause, following) in enumerate(zip(clauses, (*clauses[1:], None), strict=True)):
            if isinstance(clause, a.Let):
                _check_new(clause, scope)
            match clause := _as_with(clause):
                case a.Match():
                    plan = self._match(clause, plan, scope)
                case a.Unwind():
                    plan = self._unwind(clause, plan, scope)
                case a.With():
                    needed = [name for name, last in mentions.items() if last > index]
                    plan, scope = self.projections.with_clause(clause, plan, scope, needed)
                case a.Return():
                    plan, scope, columns = self.projections.return_clause(clause, plan, scope)
                case a.Call():
                    plan = self.calls.clause(clause, plan, scope)
                case a.CallSubquery():
                    plan = self.subqueries.clause(clause, plan, scope)
                case a.Create() | a.Merge() | a.Set() | a.Remove() | a.Delete() | a.Foreach():
                    updates.append(clause)
                    if not isinstance(following, UPDATES):
                        plan, updates = self.writes.clauses(updates, plan, scope), []
                case a.When():
                    plan, columns = self._when(clause, plan, scope)
                case a.LoadCsv():
                    plan = load_csv(self, clause, plan, scope)
                case _:  # FINISH
                    pass
        return plan, columns, scope

    def _check_order(self, query: a.SingleQuery) -> None:
        clauses = query.clauses
        for clause, following in pairwise(clauses):
            if isinstance(clause, (a.Return, a.Finish)):
                is_misordered = isinstance(clause, a.Return) and isinstance(following, a.OrderAndPage)
                raise SemanticError(
                    f"{type(clause).__name__.upper()} must be the last clause.",
                    span=clause.span,
                    hint="The order is ORDER BY, SKIP or OFFSET, LIMIT."
                    if is_misordered
                    else "To go on with its rows, write WITH.",
                    detail="InvalidClauseComposition",
                    gqlstatus="42I38",
                )
        last = clauses[-1]
        if not isinstance(last, (a.Return, a.Call, a.CallSubquery, a.Finish, a.When, *UPDATES)):
            name = _NAMES.get(type(last)) or type(last).__name__.upper()
            raise SemanticError(
                f"A query cannot end with {name}.",
                span=last.span,
                hint="End it with RETURN, or with a clause that writes.",
                detail="InvalidClauseComposition",
            )

    # --- reading

    def _match(self, clause: a.Match, plan: LogicalNode, scope: Scope) -> LogicalNode:
        before = scope.copy()
        builder = self.patterns.bind_all(clause.patterns, scope, mode=clause.mode)
        search = None
        if clause.search is not None:
            search = SearchClause(clause.search, self, builder, scope, before)
        where = None if clause.where is None else self.expressions.predicate(clause.where, scope)
        inner = nodes.Argument(self._outer_reads(builder, where, before)) if clause.optional else plan
        if search is not None:
            inner, where = search.planned(inner, where)
        if builder.nodes or builder.searches:
            inner = builder.planned(where, partial(self._matched, inner))
        if not clause.optional:
            return inner
        made = tuple(
            dict.fromkeys([v.column for v in scope.added_since(before)] + [v.column for v in builder.declared.values()])
        )
        for name, variable in builder.declared.items():
            scope.add(name, replace(variable, type=variable.type | Type.NULL))
        missing = frozenset(_reads(inner) - output_columns_of(inner))
        if missing:
            inner = with_arguments(inner, missing & frozenset(before.columns()))
        return nodes.Apply(plan, inner, ApplyKind.OPTIONAL, made)

    def _outer_reads(self, builder: GraphBuilder, where: b.Expr | None, before: Scope) -> tuple[str, ...]:
        reads: set[str] = set(builder.arguments)
        for predicate in builder.predicates:
            reads |= b.free_variables(predicate)
        for relationship in builder.relationships:
            reads |= relationship.hop_reads
        if where is not None:
            reads |= b.free_variables(where)
        outer = set(before.columns())
        return tuple(sorted(reads & outer))

    def _matched(self, plan: LogicalNode, builder: GraphBuilder, where: b.Expr | None) -> LogicalNode:
        if builder.searches:
            return builder.searched(plan, where)
        graph = builder.graph()
        paths = builder.paths
        terms = b.conjuncts(where)
        if paths:
            named = frozenset(name for name, _ in paths)
            inside = tuple(t for t in terms if not b.free_variables(t) & named)
            outside = tuple(t for t in terms if b.free_variables(t) & named)
        else:
            inside, outside = terms, ()
        plan = nodes.Match(plan, structs.replace(graph, predicates=graph.predicates + inside))
        if paths:
            plan = nodes.Projection(plan, tuple(paths), True)
        return nodes.Selection(plan, b.conjunction(outside)) if outside else plan

    def _unwind(self, clause: a.Unwind, plan: LogicalNode, scope: Scope) -> LogicalNode:
        source, _ = self.expressions.bind(clause.source, scope)
        if scope.get(clause.variable.name) is not None:
            raise SemanticError(
                f"`{clause.variable.name}` is bound already.",
                span=clause.variable.span,
                detail="VariableAlreadyBound",
            )
        column = self.names.user(clause.variable.name)
        kind = Type.ANY
        if isinstance(clause.source, e.Variable):
            known = scope.get(clause.source.name)
            kind = Type.RELATIONSHIP if known is not None and known.of_relationships else Type.ANY
        scope.add(clause.variable.name, BoundVariable(column, kind))
        return nodes.Unwind(plan, source, column)


def _as_with(clause: a.Clause) -> a.Clause:
    """Return the WITH that LET, FILTER, ORDER BY, SKIP and LIMIT stand for, and other clauses unchanged."""
    match clause:
        case a.Let(items):
            made = tuple(a.ProjectionItem(value, variable, "", span=variable.span) for variable, value in items)
            return a.With(a.Projection(made, star=True), span=clause.span)
        case a.Filter(predicate):
            return a.With(a.Projection((), star=True), predicate, span=clause.span)
        case a.OrderAndPage(order_by, skip, limit):
            return a.With(a.Projection((), True, False, order_by, skip, limit), span=clause.span)
        case _:
            return clause


def _check_new(clause: a.Let, scope: Scope) -> None:
    for variable, value in clause.items:
        if scope.get(variable.name) is not None:
            hint = f"WITH *, ... AS {variable.name} replaces it."
            raise VariableAlreadyBound(f"`{variable.name}` is bound already.", span=variable.span, hint=hint)
        if contains_aggregate(value):
            hint = "Aggregate in a WITH."
            raise SemanticError(
                "LET cannot hold an aggregate.", span=value.span, hint=hint, detail="InvalidAggregation"
            )


def output_columns_of(plan: LogicalNode) -> frozenset[str]:
    """Return the columns output by any node of ``plan``."""
    from ..plan.transform import children

    found = output_columns(plan)
    for child in children(plan):
        found |= output_columns_of(child)
    return found


def _reads(plan: LogicalNode) -> set[str]:
    from ..plan.properties import expressions_of
    from ..plan.transform import children

    found: set[str] = set()
    for expr in expressions_of(plan):
        found |= b.free_variables(expr)
    for child in children(plan):
        found |= _reads(child)
    return found


def plan_statement(
    statement: a.Statement,
    text: str,
    catalog: Catalog,
    parameter_types: Mapping[str, Type] | None = None,
    with_remarks: bool = True,
) -> LogicalPlan:
    """Bind a statement and return its logical plan.

    Raises:
        MemQLError: the statement has a compile-time error; the error carries the source span.
    """
    builder = StatementBuilder(text, catalog, parameter_types or {})
    body = statement.body
    if not isinstance(body, (a.SingleQuery, a.Union)):
        from .index_options import remarks_on_options  # on first use: most processes run only queries
        from .schema import build_schema

        root, columns, read_only = build_schema(body, builder)
        kind = "r" if read_only else "s"
        parameters = frozenset(builder.expressions.parameters)
        notes = remarks_on_options(body)
        restart = Restart.ANY_TIME if read_only and not builder.calls.actions else Restart.WHEN_USEFUL
        return LogicalPlan(
            root,
            columns,
            statement.mode,
            read_only,
            parameters,
            kind,
            notes,
            statement.verbose,
            calls=builder.calls.actions,
            procedures=builder.calls.procedures,
            restart=Restart.AFTER_CONFLICT if builder.expressions.calls_external else restart,
        )
    if isinstance(body, a.SingleQuery):
        builder.top_clauses = body.clauses
    plan, shown, _ = builder.query(body, Scope(), nodes.Argument())
    columns = shown or ()
    root = nodes.ProduceResults(plan, columns)
    writes = plan_writes(root)
    may_write = builder.calls.calls_undeclared
    if writes and may_write:
        root, may_write = as_writer(root), False
    kind = ("rw" if columns else "w") if writes else "r"
    found = remarks(statement, text, catalog, builder.expressions.uses) if with_remarks else ()
    is_batched = builder.stages > 0 or builder.calls.only_commits(root)
    reads_files = builder.reads_files or Action.READ_FILES in builder.calls.actions
    of_calls = builder.calls.restart
    if builder.expressions.calls_external:
        of_calls = min(of_calls, Restart.AFTER_CONFLICT)
    if builder.expressions.actions:
        of_calls = min(of_calls, builder.calls.restart_of_any_statement())
    restart = Restart.AFTER_CONFLICT if reads_files else of_calls
    return LogicalPlan(
        root,
        tuple(name for name, _ in columns),
        statement.mode,
        not writes,
        frozenset(builder.expressions.parameters),
        kind,
        tuple(remark for remark in found if remark.condition is None or remark.condition.is_presumed),
        statement.verbose,
        may_write,
        is_batched=is_batched,
        calls=builder.calls.actions | builder.expressions.actions,
        reads_files=reads_files,
        procedures=builder.calls.procedures,
        restart=Restart.NEVER if is_batched else restart,
        batch_restart=of_calls,
        conditional_remarks=tuple(remark for remark in found if remark.condition and not remark.condition.is_presumed),
        text_comparisons=text_comparisons(body, builder.expressions.uses, writes or is_batched),
    )

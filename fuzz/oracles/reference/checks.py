"""Compile-time checks of scopes, variable types, grouping and clause composition.

Expressions and patterns go through the engine's binder (``memql.bind``), but only its errors and static types are used.
The scoping rules of clauses are implemented independently from the specification.
"""

from __future__ import annotations

from collections.abc import Iterator

from msgspec import structs

from memoradb.core.errors import SemanticError, UnsupportedFeature
from memoradb.memql.bind.catalog import Catalog
from memoradb.memql.bind.expressions import Bound, ExpressionBinder
from memoradb.memql.bind.patterns import PatternBinder
from memoradb.memql.bind.scope import BoundVariable, Names, Scope
from memoradb.memql.syntax import ast as a
from memoradb.memql.syntax import ast_expr as e
from memoradb.memql.types import Type

from .check_calls import CallChecks
from .check_projections import ProjectionChecks
from .check_updates import UpdateChecks
from .updates import UPDATES

_KINDS = {
    e.SubqueryKind.EXISTS: Type.BOOLEAN,
    e.SubqueryKind.COUNT: Type.INTEGER,
    e.SubqueryKind.COLLECT: Type.LIST,
}


class Checks:
    """Checks one statement. ``columns`` maps the ``id`` of each projection's syntax node to its column names."""

    def __init__(self, catalog: Catalog) -> None:
        self.columns: dict[int, tuple[str, ...]] = {}
        self.catalog = catalog
        self.names = Names()
        self.expressions = ExpressionBinder(catalog, self.names, {}, self._subquery)
        self.patterns = PatternBinder(self.expressions, self.names)
        self.expressions.patterns = self.patterns
        self._projections = ProjectionChecks(self)
        self._calls = CallChecks(self)
        self._updates = UpdateChecks(self)

    @property
    def parameters(self) -> set[str]:
        """The names of the parameters that the statement uses."""
        return self.expressions.parameters

    def declare(self, scope: Scope, name: str, kind: Type = Type.ANY, of_relationships: bool = False) -> None:
        """Bring a variable into ``scope``."""
        scope.add(name, BoundVariable(self.names.user(name), kind, of_relationships))

    def declare_new(self, scope: Scope, variable: e.Variable, kind: Type = Type.ANY) -> None:
        """Declare a variable, failing with VariableAlreadyBound if its name is already in scope."""
        if scope.get(variable.name) is not None:
            raise SemanticError(
                f"`{variable.name}` is bound already.",
                span=variable.span,
                detail="VariableAlreadyBound",
                gqlstatus="42N59",
            )
        self.declare(scope, variable.name, kind)

    # --- queries

    def query(self, query: a.Query, scope: Scope) -> tuple[str, ...] | None:
        """Check a query and return its columns, or None if it has no RETURN."""
        return self._union(query, [scope.copy() for _ in _parts(query)])

    def _union(self, query: a.Query, scopes: list[Scope]) -> tuple[str, ...] | None:
        """Check each branch of a query in its own scope."""
        if isinstance(query, a.SingleQuery):
            return self._single(query, scopes[0])
        parts = list(_parts(query))
        if len({all for _, all in parts[1:]}) > 1:
            raise SemanticError(
                "UNION and UNION ALL cannot be mixed.", span=query.span, detail="InvalidClauseComposition"
            )
        first: tuple[str, ...] | None = None
        for (part, _), scope in zip(parts, scopes, strict=True):
            columns = self._single(part, scope) or ()
            if first is None:
                first = columns
            elif sorted(columns) != sorted(first):
                raise SemanticError(
                    "All parts of a UNION must return the same columns.",
                    span=part.span,
                    detail="DifferentColumnsInUnion",
                )
        return first

    def _single(self, query: a.SingleQuery, scope: Scope) -> tuple[str, ...] | None:
        self._check_order(query)
        columns = None
        if len(query.clauses) == 1 and isinstance(query.clauses[0], a.Call):
            return self._calls.standalone(query.clauses[0], scope)
        for clause in query.clauses:
            match clause:
                case a.Match():
                    self._match(clause, scope)
                case a.Unwind():
                    self._unwind(clause, scope)
                case a.LoadCsv():
                    self.expressions.bind(clause.source, scope)
                    self.declare_new(scope, clause.variable, Type.MAP if clause.headers else Type.LIST)
                case a.With():
                    scope = self._projections.passing(clause, scope)
                case a.Let():
                    kinds = [self.expressions.bind(value, scope)[1] for _, value in clause.items]
                    for (variable, _), kind in zip(clause.items, kinds, strict=True):
                        self.declare_new(scope, variable, kind)
                case a.Filter():
                    self.expressions.predicate(clause.predicate, scope)
                case a.OrderAndPage():
                    self._projections.paging(clause, scope)
                case a.Finish():
                    pass
                case a.Return():
                    columns, scope = self._projections.returning(clause, scope)
                case a.When():
                    columns = self._when(clause, scope)
                case a.Call():
                    self._calls.in_query(clause, scope)
                case a.CallSubquery():
                    self._call_subquery(clause, scope)
                case a.Create() | a.Merge() | a.Set() | a.Remove() | a.Delete() | a.Foreach():
                    self._updates.clause(clause, scope)
                case _:
                    raise UnsupportedFeature(f"{type(clause).__name__} is not supported yet.", span=clause.span)
        return columns

    def _when(self, clause: a.When, scope: Scope) -> tuple[str, ...] | None:
        for test, _ in clause.branches:
            self.expressions.predicate(test, scope)
        first, *others = (self.query(query, scope) or () for query in clause.queries)
        if any(sorted(columns) != sorted(first) for columns in others):
            raise SemanticError("The branches differ in columns.", span=clause.span, detail="DifferentColumnsInUnion")
        self.columns[id(clause)] = first
        return first or None

    def _check_order(self, query: a.SingleQuery) -> None:
        for clause in query.clauses[:-1]:
            if isinstance(clause, (a.Return, a.Finish)):
                raise SemanticError(
                    "RETURN or FINISH must be the last clause.", span=clause.span, detail="InvalidClauseComposition"
                )
        last = query.clauses[-1]
        if not isinstance(last, (a.Return, a.Finish, a.Call, a.CallSubquery, a.When, *UPDATES)):
            raise SemanticError(
                "A query ends with RETURN, or with a clause that writes.",
                span=last.span,
                detail="InvalidClauseComposition",
            )

    # --- reading

    def _match(self, clause: a.Match, scope: Scope) -> None:
        if clause.search is not None:
            raise UnsupportedFeature("SEARCH is not interpreted.", span=clause.span)
        declared = self.patterns.bind_all(clause.patterns, scope, mode=clause.mode).declared
        if clause.where is not None:
            self.expressions.predicate(clause.where, scope)
        if clause.optional:
            for name, variable in declared.items():
                scope.add(name, structs.replace(variable, type=variable.type | Type.NULL))

    def _unwind(self, clause: a.Unwind, scope: Scope) -> None:
        self.expressions.bind(clause.source, scope)
        known = scope.get(clause.source.name) if isinstance(clause.source, e.Variable) else None
        relationships = known is not None and known.of_relationships
        self.declare_new(scope, clause.variable, Type.RELATIONSHIP if relationships else Type.ANY)

    # --- subqueries

    def _subquery(self, expr: e.SubqueryExpression, scope: Scope) -> Bound:
        columns = None
        inner = scope.of_subquery()
        if expr.query is None:
            self.patterns.bind_all(expr.patterns, inner)
            if expr.where is not None:
                self.expressions.predicate(expr.where, inner)
        else:
            for part, _ in _parts(expr.query):
                for clause in part.clauses:
                    if isinstance(clause, UPDATES):
                        raise SemanticError(
                            f"{expr.kind.value} {{ }} cannot write.",
                            span=clause.span,
                            detail="InvalidClauseComposition",
                        )
            columns = self._inner_query(expr.query, inner, expr.kind)
        if expr.kind is e.SubqueryKind.COLLECT and (columns is None or len(columns) != 1):
            raise SemanticError("COLLECT { } must return one column.", span=expr.span)
        return self.expressions.bind(e.Literal(None), scope)[0], _KINDS[expr.kind]

    def _inner_query(self, query: a.Query, scope: Scope, kind: e.SubqueryKind) -> tuple[str, ...] | None:
        """Check the query of a subquery expression. It may omit RETURN, unless UNION would then merge its rows."""
        if isinstance(query, a.Union):
            if isinstance(query.right.clauses[-1], a.Return) or not (query.all or kind is e.SubqueryKind.EXISTS):
                return self.query(query, scope)
            for part, _ in _parts(query):
                self._inner_query(part, scope, kind)
            return ("1",)
        last = query.clauses[-1]
        if isinstance(last, a.When) and len(query.clauses) == 1 and kind is not e.SubqueryKind.COLLECT:
            for test, _ in last.branches:
                self.expressions.predicate(test, scope)
            for branch in last.queries:
                self._inner_query(branch, scope, kind)
            return ("1",)
        if not isinstance(last, (a.Return, a.Finish, a.Call, a.CallSubquery, a.When)):
            item = a.ProjectionItem(e.Literal(1), e.Variable("1"), "1")
            self.query(structs.replace(query, clauses=(*query.clauses, a.Return(a.Projection((item,))))), scope)
            return ("1",)
        return self.query(query, scope)

    def _call_subquery(self, clause: a.CallSubquery, scope: Scope) -> None:
        if clause.in_transactions is not None and clause.in_transactions.on_error not in (None, "FAIL"):
            raise UnsupportedFeature("ON ERROR CONTINUE and BREAK are not interpreted.", span=clause.span)
        if clause.imports is not None or clause.import_star:
            wanted = scope.names() if clause.import_star else [v.name for v in clause.imports or ()]
            inner = Scope()
            for name in list(wanted):
                inner.add(name, scope.need(name, clause.span))
            columns = self.query(clause.query, inner.of_subquery())
        else:
            columns = self._importing(clause.query, scope)
        for name in columns or ():
            if scope.get(name) is not None:
                raise SemanticError(
                    f"The subquery returns `{name}`, which is bound outside already.",
                    span=clause.span,
                    detail="VariableAlreadyBound",
                )
            self.declare(scope, name)

    def _importing(self, query: a.Query, scope: Scope) -> tuple[str, ...] | None:
        """Check a CALL subquery in the older syntax, where a leading WITH in each branch imports variables."""
        from .clauses import importing

        scopes: list[Scope] = []
        for part, _ in _parts(query):
            scopes.append(Scope())
            for name, variable in scope.items() if importing(part) else ():
                scopes[-1].add(name, variable)
        return self._union(query, scopes)


def _parts(query: a.Query) -> Iterator[tuple[a.SingleQuery, bool]]:
    """Yield the branches of a UNION in order, each with whether UNION ALL precedes it."""
    if isinstance(query, a.Union):
        yield from _parts(query.left)
        yield query.right, query.all
    else:
        yield query, False

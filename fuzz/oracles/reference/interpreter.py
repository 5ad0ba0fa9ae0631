"""The entry point of the reference interpreter, which parses, checks and executes a statement."""

from __future__ import annotations

import random
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from memoradb.core.clock import Clock, SystemClock
from memoradb.core.errors import MemQLError, ParameterMissing, UnsupportedFeature
from memoradb.core.rng import Random, SystemRandom
from memoradb.core.values import Value
from memoradb.memory.functions import register_functions
from memoradb.memql.bind.scope import Scope
from memoradb.memql.functions.registry import FunctionDefinition, FunctionRegistry
from memoradb.memql.parameters import normalise_parameters
from memoradb.memql.procedures.registry import Procedure, ProcedureRegistry
from memoradb.memql.syntax import ast as a
from memoradb.memql.syntax import ast_expr as e
from memoradb.memql.syntax.parser import parse

from .checks import Checks
from .clauses import Clauses, updates_in
from .expressions import Expressions
from .graph import PlainGraph, PropertyRead
from .matching import Matcher
from .run import Run, StandIn, read


@dataclass(frozen=True, slots=True)
class Answer:
    """A query result. After a final ORDER BY, ``keys`` holds each row's sort key; ties may come in any order."""

    columns: tuple[str, ...]
    rows: list[tuple[Value, ...]]
    keys: list[Any] | None = None
    reads: Collection[PropertyRead] = ()


class _Catalog:
    """The binder's catalog for a plain graph, which has no indexes."""

    def __init__(self, graph: PlainGraph, functions: FunctionRegistry, procedures: ProcedureRegistry) -> None:
        self._graph = graph
        self._functions = functions
        self._procedures = procedures

    def function(self, name: str) -> FunctionDefinition | None:
        return self._functions.lookup(name)

    def function_names(self) -> Sequence[str]:
        return [f.name for f in self._functions]

    def procedure(self, name: str) -> Procedure | None:
        return self._procedures.lookup(name)

    def procedure_names(self) -> Sequence[str]:
        return [p.name for p in self._procedures]

    def has_user_procedures(self) -> bool:
        return self._procedures.has_user_defined

    def indexes(self) -> Sequence[Any]:
        return ()

    def labels(self) -> Sequence[str]:
        return sorted({label for node in self._graph.nodes.values() for label in node.labels})

    def relationship_types(self) -> Sequence[str]:
        return sorted({r.type for r in self._graph.relationships.values()})

    def property_keys(self) -> Sequence[str]:
        records = (*self._graph.nodes.values(), *self._graph.relationships.values())
        return sorted({key for record in records for key in record.properties})

    def connects(self, source: str, type: str, target: str) -> bool:
        return True  # only notifications ask, and the reference gives none

    def examples(self, element: object, label: str, key: str) -> list[Value]:
        return []

    def nodes_with_label(self, label: str) -> int:
        return sum(label in node.labels for node in self._graph.nodes.values())


class Reference:
    """The reference interpreter with its graph, offering a minimal database interface."""

    def __init__(
        self,
        graph: PlainGraph | None = None,
        *,
        clock: Clock | None = None,
        random: Random | None = None,
        steps_max: int | None = None,
    ) -> None:
        self.graph = graph or PlainGraph()
        self.functions = FunctionRegistry()
        self.procedures = ProcedureRegistry()
        register_functions(self.functions)
        self._clock = clock or SystemClock()
        self._random = random or SystemRandom()
        self._steps_max = steps_max

    def execute(
        self,
        query: str,
        parameters: Mapping[str, Any] | None = None,
        *,
        statement: a.Statement | None = None,
        shuffle: random.Random | None = None,
        eager: bool = False,
        stand_in: StandIn = (),
        in_doubt: bool | None = None,
    ) -> Answer:
        """Execute one statement atomically.

        Args:
            query: the statement's text.
            parameters: the values of its ``$names``.
            statement: its syntax tree, if already parsed.
            shuffle: randomises every order that the language leaves unspecified.
            eager: also evaluate projected values that are never used.
            stand_in: the value of an expression that fails, if it is not to raise an error.
            in_doubt: likewise, the value of a whole condition in a WHERE.

        Raises:
            MemoraDBError: in the same cases as the engine.
            Exhausted: matching exceeded ``steps_max``.
        """
        try:
            return self._execute(statement or parse(query), parameters or {}, shuffle, eager, stand_in, in_doubt)
        except MemQLError as error:
            raise error.located(query) from None

    def _execute(
        self,
        statement: a.Statement,
        parameters: Mapping[str, Any],
        shuffle: random.Random | None,
        eager: bool,
        stand_in: StandIn,
        in_doubt: bool | None,
    ) -> Answer:
        body = statement.body
        if not isinstance(body, (a.SingleQuery, a.Union)) or statement.mode is not a.StatementMode.EXECUTE:
            raise UnsupportedFeature("The reference interpreter runs queries only.", span=statement.span)
        given = normalise_parameters(parameters)
        checks = Checks(_Catalog(self.graph, self.functions, self.procedures))
        columns = checks.query(body, Scope()) or ()
        missing = checks.parameters - given.keys()
        if missing:
            raise ParameterMissing(f"Expected parameter: {min(missing)}.")
        before = self.graph.copy() if updates_in(body) else None
        try:
            run = self._run(given, checks, shuffle)
            run.eager, run.stand_in, run.in_doubt = eager, stand_in, in_doubt
            return self._rows(run, body, columns)
        except BaseException:
            if before is not None:
                self.graph = before
            raise

    def _run(self, parameters: Mapping[str, Value], checks: Checks, shuffle: random.Random | None) -> Run:
        run = Run(
            self.graph,
            parameters,
            self.functions,
            self.procedures,
            self._clock,
            self._clock.now_ns(),
            self._random,
            checks.columns,
            shuffle,
            self._steps_max,
        )
        run.expressions, run.matcher, run.clauses = Expressions(run), Matcher(run), Clauses(run)
        return run

    def _rows(self, run: Run, body: a.Query, columns: tuple[str, ...]) -> Answer:
        table = run.clauses.query(body, {})
        rows = list(table.rows)
        shown = [tuple(run.graph.value(read(row, name)) for name in columns) for row in rows]
        run.graph.end_statement()
        return Answer(_titles(body, columns), shown if columns else [], table.keys, run.reads)


def _titles(body: a.Query, columns: tuple[str, ...]) -> tuple[str, ...]:
    """Call the column of ``n {.key}`` without an alias ``n``, unless that name is taken."""
    while isinstance(body, a.Union):
        body = body.left
    names, last = {name: name for name in columns}, body.clauses[-1]
    for item in last.projection.items if isinstance(last, a.Return) else ():
        if item.alias is None and isinstance(item.expression, e.MapProjection):
            if item.expression.subject.name not in names.values():
                names[item.text] = item.expression.subject.name
    return tuple(names.values())

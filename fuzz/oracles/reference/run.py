"""The per-statement state that the parts of the interpreter share."""

from __future__ import annotations

import random
from collections.abc import Callable, Iterable, Mapping, MutableSequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, TypeAlias, TypeVar

from memoradb.core.clock import Clock
from memoradb.core.errors import MemoraDBError
from memoradb.core.rng import Random
from memoradb.core.values import Value
from memoradb.memql.functions.registry import FunctionRegistry
from memoradb.memql.procedures.registry import ProcedureRegistry

from .graph import PlainGraph, PropertyRead

if TYPE_CHECKING:
    from .clauses import Clauses
    from .expressions import Expressions
    from .matching import Matcher

Row: TypeAlias = dict[str, Value]
"""The values of the variables in scope. A lazily evaluated value is a ``Later``."""

StandIn: TypeAlias = tuple[Value] | tuple[()]
"""The value that an expression takes instead of raising an error, if any."""

T = TypeVar("T")


class Later:
    """A projected value that is evaluated on first use. Its result or error is cached.

    An unused value therefore cannot fail the query: ``WITH 1 / 0 AS x RETURN 1`` succeeds.
    """

    __slots__ = ("_compute", "_error", "_value")

    def __init__(self, compute: Callable[[], Value]) -> None:
        self._compute: Callable[[], Value] | None = compute
        self._value: Value = None
        self._error: MemoraDBError | None = None

    def settle(self) -> None:
        """Evaluate the value now, deferring any error to ``get``. Must be called before the graph changes."""
        if self._compute is not None:
            compute, self._compute = self._compute, None
            try:
                self._value = compute()
            except MemoraDBError as error:
                self._error = error

    def get(self) -> Value:
        """Return the value, or raise the error from its evaluation."""
        self.settle()
        if self._error is not None:
            raise self._error
        return self._value


def read(row: Row, name: str) -> Value:
    """Return the value of a variable, evaluating it if necessary."""
    value = row[name]
    return value.get() if type(value) is Later else value


def settled(rows: Iterable[Row]) -> list[Row]:
    """Materialise the rows, and evaluate their lazy values against the current graph."""
    table = list(rows)
    for row in table:
        for value in row.values():
            if type(value) is Later:
                value.settle()
    return table


class Exhausted(Exception):
    """Matching exceeded its step budget. This does not mean that the statement is invalid."""


@dataclass(slots=True)
class Run:
    """The execution state of one statement.

    ``clock``, ``now_ns`` and ``random`` serve as the context of scalar functions. ``columns`` maps the ``id`` of each
    projection's syntax node to its column names. ``shuffle`` randomises unspecified orders, to distinguish legal
    differences from bugs. ``steps_max`` limits the nodes and relationships visited. ``eager`` also evaluates unused
    projected values, as an engine is allowed to. ``reads`` collects the properties that were read by key.
    """

    graph: PlainGraph
    parameters: Mapping[str, Value]
    functions: FunctionRegistry
    procedures: ProcedureRegistry
    clock: Clock
    now_ns: int
    random: Random
    columns: Mapping[int, tuple[str, ...]]
    shuffle: random.Random | None = None
    steps_max: int | None = None
    eager: bool = False
    stand_in: StandIn = ()
    in_doubt: bool | None = None
    steps: int = 0
    reads: set[PropertyRead] = field(default_factory=set)
    expressions: Expressions = field(init=False)
    matcher: Matcher = field(init=False)
    clauses: Clauses = field(init=False)

    def notify(self, kind: object, description: str) -> None:
        """Ignore a function's notification, since only rows are compared."""

    def step(self) -> None:
        """Count one visited element, and raise Exhausted beyond ``steps_max``."""
        self.steps += 1
        if self.steps_max is not None and self.steps > self.steps_max:
            raise Exhausted(f"The reference interpreter gave up after {self.steps_max} steps.")

    def in_some_order(self, items: MutableSequence[T]) -> MutableSequence[T]:
        """Return ``items``, shuffled in place if this run randomises unspecified orders."""
        if self.shuffle is not None:
            self.shuffle.shuffle(items)
        return items

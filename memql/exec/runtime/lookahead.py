"""Call external functions for a whole batch before a write takes its rows one at a time.

An external function remembers its answers for the rest of the statement, so the single rows then cause no request. The
values that are computed here are dropped: a wrong guess costs a request, and cannot change a result. Whole expressions
are evaluated, so that ``CASE`` and ``coalesce`` still decide which rows need the call. An argument that the clause's
own items change is left alone, since the service must not get a text that the statement was about to replace.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final

from msgspec import Struct

from memoradb.core.columnar.batch import Batch
from memoradb.core.errors import LimitError, MemQLError

from ...kernels.compile import compile_expression
from ...plan.expr import Call, Expr, Literal, MapOf, Property, Subquery, Variable, children, free_variables
from ...plan.nodes import SetLabelsItem, SetPropertiesItem, SetPropertyItem, UpdateItem
from .context import Context
from .disjoint_rows import holds_elements
from .operator import Operator, argument_frame

_ANY: Final = object()
"""In a set of property keys: any property or label."""
_LABELS: Final = object()


class Step(Struct, frozen=True):
    """An expression that a clause evaluates for each row, and the property keys that it then writes."""

    value: Expr
    writes: frozenset[object] = frozenset()


class Lookahead(Struct, frozen=True):
    """The steps of one clause, and the names of the functions that they call."""

    steps: tuple[Step, ...] = ()
    functions: tuple[str, ...] = ()

    @staticmethod
    def of(steps: Iterable[Step]) -> Lookahead:
        """Create one from the steps, in the order in which they run."""
        steps = tuple(steps)
        return Lookahead(steps, tuple(call.function for step in steps for call in _calls(step.value)))

    def is_needed(self, context: Context) -> bool:
        """Return whether a step calls an external function."""
        return any(_is_external(name, context) for name in self.functions)

    def run(self, batch: Batch, context: Context) -> None:
        """Make the calls that the clause will make for ``batch``."""
        if batch.length > 1 and self.is_needed(context):
            self._evaluate((batch,), context)

    def run_inside(self, plan: Operator, outer: Iterable[Batch], arguments: tuple[str, ...], context: Context) -> None:
        """Make the calls of the first write of an inner plan, for the ``outer`` rows."""
        if (found := _first_write(plan)) is None:
            return
        clause, before = found
        if all(is_repeatable(expr, context) for expr in before):
            frames = (argument_frame(batch, arguments) for batch in outer if batch.length > 1)
            self._evaluate((rows for frame in frames for rows in context.batches(clause.children[0], frame)), context)

    def _evaluate(self, batches: Iterable[Batch], context: Context) -> None:
        notifications = dict(context.notifications)
        try:
            for batch in batches:
                for value in self._predictable(batch, context):
                    compile_expression(value)(batch, context)
        except MemQLError, LimitError:
            pass  # if the error is real, its row raises it again
        finally:
            context.notifications.clear()
            context.notifications.update(notifications)

    def _predictable(self, batch: Batch, context: Context) -> Iterator[Expr]:
        """Yield the expressions whose external calls are known before any row is written."""
        written = {key for step in self.steps for key in step.writes}
        written_before: set[object] = set()
        for step in self.steps:
            value = step.value
            calls = [call for call in _calls(value) if _is_external(call.function, context)]
            if calls and is_repeatable(value, context) and free_variables(value) <= batch.columns.keys():
                is_changed = any(_overlap(_keys_read(call, batch), written) for call in calls)
                if not is_changed and not _overlap(_keys_read(value, batch), written_before):
                    yield value
            written_before |= step.writes


class LooksAhead(Operator, kw_only=True):
    """A clause that may have to take its rows one at a time."""

    _lookahead: Lookahead = Lookahead()


def step_of(item: UpdateItem) -> Step:
    """Describe an item of SET or REMOVE."""
    if isinstance(item, SetLabelsItem):
        return Step(item.target, frozenset((_LABELS,)))
    if isinstance(item, SetPropertyItem) and isinstance(item.key, Literal) and isinstance(item.key.value, str):
        return Step(item.value, frozenset((item.key.value,)))
    if isinstance(item, SetPropertiesItem) and item.merge and isinstance(item.value, MapOf):
        return Step(item.value, frozenset(key for key, _ in item.value.entries))
    return Step(item.value, frozenset((_ANY,)))


def inner_lookahead(plan: Operator) -> Lookahead:
    """Return the lookahead of an inner plan's first write."""
    found = _first_write(plan)
    return found[0]._lookahead if found else Lookahead()


def _first_write(plan: Operator) -> tuple[LooksAhead, list[Expr]] | None:
    """Return the first write and the expressions before it, if only projections and filters precede it."""
    chain = [plan]
    while inputs := chain[-1].children:
        chain.append(inputs[0])
    before: list[Expr] = []
    for operator in reversed(chain):
        if isinstance(operator, LooksAhead):
            return operator, before
        if operator.row_expressions is None:
            break
        before += operator.row_expressions
    return None


def _parts(expr: Expr) -> list[Expr]:
    parts = [expr]
    for part in parts:
        parts += children(part)
    return parts


def _calls(expr: Expr) -> list[Call]:
    return [part for part in _parts(expr) if isinstance(part, Call)]


def _is_external(name: str, context: Context) -> bool:
    function = context.functions.lookup(name)
    return function is not None and function.external


def is_repeatable(expr: Expr, context: Context) -> bool:
    """Return whether an expression has neither a subquery nor a volatile function."""
    for part in _parts(expr):
        if isinstance(part, Subquery):
            return False
        if isinstance(part, Call) and (function := context.functions.lookup(part.function)) and function.volatile:
            return False
    return True


def _keys_read(expr: Expr, batch: Batch) -> set[object]:
    """Return the keys that an expression may read from the graph elements in ``batch``."""
    if isinstance(expr, Variable):
        return {_ANY} if expr.name in batch.columns and holds_elements(batch.columns[expr.name]) else set()
    keys = {key for child in children(expr) for key in _keys_read(child, batch)}
    if keys and isinstance(expr, Property):
        return {expr.key} if isinstance(expr.subject, Variable) else keys | {expr.key}
    return keys


def _overlap(read: set[object], written: set[object]) -> bool:
    return bool(read and written) and (_ANY in read or _ANY in written or not read.isdisjoint(written))

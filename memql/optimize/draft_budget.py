"""Count the work of a draft's run from its real rows and degrees, and stop the run before it exceeds a limit."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final

from memoradb.core.columnar.batch import Batch
from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.arrays import distinct
from memoradb.storage.view import Direction, Element, GraphView, HasTypes

from ..cost.constants import Costs
from ..exec.paths.expand import Expand, ExpandInto
from ..exec.runtime.operator import Operator
from ..exec.runtime.traversal import with_nodes
from ..plan import expr as e
from ..plan.properties import expressions_of
from ..types import Type, classes_of
from .on_demand import intersect

OBJECT_CALLS: Final = 10
"""The cost of a value that no kernel handles, in function calls. Comparing a stored list takes 1.6 µs."""

_IN_ARRAYS: Final = (Type.INTEGER, Type.FLOAT, Type.BOOLEAN, Type.DATE, Type.LOCAL_DATETIME, Type.DATETIME)

_WITH_KERNELS: Final = (e.Variable, e.Literal, e.Parameter, e.Call, e.And, e.Or, e.IsNull, e.Lenient, e.HasLabels)
"""The expressions that cost little beyond their operands. A draft calls only operators such as ``<``."""


class DraftStopped(Exception):
    """The run of a draft has ended without a row or an effect. The statement needs its full plan."""


class WorkBudget:
    """Counts the work of one run of a draft. A batch is charged before the next operator works on it.

    ``long_values`` has the mean bytes of each long property.
    """

    def __init__(
        self, limit_ns: float, root: Operator, costs: Costs, view: GraphView, long_values: Mapping[str, int]
    ) -> None:
        self._long_values = long_values
        self._known_ns: dict[tuple[str, bool], float] = {}
        self._limit_ns = limit_ns
        self._costs = costs
        self._view = view
        self.spent_ns = 0.0
        self._consumers: dict[Operator, Operator] = {}
        operators = [root]
        for operator in operators:
            for child in operator.children:
                self._consumers[child] = operator
                operators.append(child)

    def charged(self, operator: Operator, batches: Iterator[Batch]) -> Iterator[Batch]:
        """Pass on the output of ``operator``, or raise DraftStopped."""
        consumer, costs = self._consumers.get(operator), self._costs
        consuming_ns = self._row_ns(consumer)
        for batch in batches:
            row_ns = consuming_ns + len(batch.columns) * costs.scan_row_ns
            self.spent_ns += costs.operator_ns + batch.length * row_ns
            self.spent_ns += self._traversal_ns(consumer, batch)
            if self.spent_ns > self._limit_ns:
                raise DraftStopped
            yield batch

    def _row_ns(self, consumer: Operator | None) -> float:
        """Return the cost of one input row of an operator."""
        if consumer is None or isinstance(consumer, Expand):
            return self._costs.filter_row_ns
        values_ns = sum(self._value_ns(expr, False) for expr in expressions_of(consumer))
        if consumer.column_use is not None:  # it treats each row alone
            return self._costs.filter_row_ns + values_ns
        return self._costs.group_row_ns + values_ns

    def _value_ns(self, expr: e.Expr, is_added: bool) -> float:
        """Return what an expression costs for one row, beyond a comparison of numbers."""
        if type(expr) is e.Property:
            if (expr.key, is_added) not in self._known_ns:
                self._known_ns[expr.key, is_added] = self._property_ns(expr.key, is_added)
            return self._known_ns[expr.key, is_added]
        is_added = is_added or (type(expr) is e.Call and expr.function == "+")
        operands_ns = sum(self._value_ns(child, is_added) for child in e.children(expr))
        if isinstance(expr, _WITH_KERNELS) or not e.free_variables(expr):
            return operands_ns
        return operands_ns + OBJECT_CALLS * self._costs.call_ns

    def _property_ns(self, key: str, is_added: bool) -> float:
        def has_only(kind: Type) -> bool:
            return all(self._view.fact(HasTypes(element, key, classes_of(kind))) for element in Element)

        costs = self._costs
        if any(map(has_only, _IN_ARRAYS)):
            return 0.0
        reading_ns = self._long_values.get(key, 0) * costs.character_ns
        if has_only(Type.STRING) and not is_added:  # texts are concatenated one by one
            return reading_ns + costs.text_ns
        return reading_ns + OBJECT_CALLS * costs.call_ns

    def _traversal_ns(self, consumer: Operator | None, batch: Batch) -> float:
        """Return the cost of the adjacency lists that an operator reads for a batch. Its output may show none of it."""
        costs = self._costs
        if isinstance(consumer, Expand):
            if not consumer.makes_rows and not consumer.target_labels:
                return 0.0  # it reads only degrees
            _, (sources,) = with_nodes(batch, consumer.source)
            return costs.expand_row_ns * self._degrees(sources, consumer.types, consumer.direction)
        if isinstance(consumer, ExpandInto):
            _, (sources, targets) = with_nodes(batch, consumer.source, consumer.target)
            forward = self._degrees(distinct(sources), consumer.types, consumer.direction)
            backward = self._degrees(distinct(targets), consumer.types, consumer.direction.reversed)
            return costs.into_row_ns * (batch.length + min(forward, backward))
        if consumer is not None and "multiway_intersection" in consumer.switches:
            assert isinstance(consumer, intersect.Intersect)
            _, ends = with_nodes(batch, *(leg.source for leg in consumer.legs))
            legs = list(zip(consumer.legs, ends, strict=True))
            probes = min(self._degrees(sources, leg.types, leg.direction) for leg, sources in legs)
            listed = sum(self._degrees(distinct(sources), leg.types, leg.direction) for leg, sources in legs)
            return costs.intersect_row_ns * probes + costs.intersect_list_ns * listed
        return 0.0

    def _degrees(self, sources: IntArray, types: tuple[str, ...], direction: Direction) -> int:
        return int(self._view.degrees(sources, types or None, direction).sum())

"""Prepare the statements of our own layers once for all callers and all databases of the process.

Such a plan depends only on its text, the indexes and a size class. The planner sees a ``TypicalGraph`` in place of the
data, and no parameter values, and runs give it no feedback. So a plan holds nothing that could be erased or closed, and
what a caller cannot see has no effect on the order of its rows.

The price is that a listing whose filter matches almost nothing first tries an ordered index, and only then scans.
"""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from typing import Final, cast

from msgspec.structs import replace
from pyroaring import BitMap

from memoradb.core.concurrency.cancellation import while_waiting
from memoradb.core.concurrency.forks import reset_in_children
from memoradb.core.errors import MemQLError
from memoradb.core.ram.cache import Cache, LruPolicy
from memoradb.storage.view import (
    Direction,
    Fact,
    GraphView,
    IndexDefinition,
    IndexState,
)

from .bind.catalog import GraphCatalog
from .bind.statement import plan_statement
from .cost.assumed import AssumedStatistics, TypicalGraph
from .functions.registry import FunctionRegistry
from .optimize.plan_cache import PlanCache
from .optimize.plan_choice import PlanChoice
from .optimize.planner import PhysicalPlan, RunState, plan
from .plan.logical import LogicalPlan
from .plan.memo import remembering
from .preparation import PLAN_BYTES, PLAN_BYTES_A_CHARACTER, Prepared
from .procedures.registry import ProcedureRegistry
from .syntax.parser import parse

SMALL_NODES_MAX: Final = 4_096
SMALL_NODES, LARGE_NODES = 1_000, 100_000
"""The nodes that are assumed for a caller who sees up to ``SMALL_NODES_MAX``, and for one who sees more.

An index has the entries of all spaces, so scanning its own few nodes can be much cheaper for a small caller.
"""

CACHE_BYTES: Final = 64 << 20
"""The limit on the bound statements of a process, and on its plans."""


class SharedPlans:
    """The plans of one layer in one database, which counts their runs and compiles them by itself."""

    def __init__(self, graph: TypicalGraph) -> None:
        self._graph = graph
        self._prepared = {
            (nodes, is_past): PlanCache[Prepared]() for nodes in (SMALL_NODES, LARGE_NODES) for is_past in (False, True)
        }

    def prepare(self, text: str, view: GraphView, is_past: bool) -> Prepared:
        """Return the plan for a text, in which no user's value may be written."""
        nodes = SMALL_NODES if view.statistics.nodes() <= SMALL_NODES_MAX else LARGE_NODES
        cache, version = self._prepared[nodes, is_past], (view.schema_version, 0)
        prepared = cache.get(text, version)
        if prepared is None:
            shared = _PROCESS.plan(text, _AssumedView(view, self._graph, nodes))
            own = replace(shared, tier=replace(shared.tier))
            prepared = Prepared(own, PlanChoice(own, {}), {})
            cache.put(text, version, prepared)
        return prepared


class _AssumedView:
    """The part of ``GraphView`` that binding and planning read. Only its indexes are those of a real view."""

    def __init__(self, real: GraphView, graph: TypicalGraph, nodes: int) -> None:
        self._indexes = real.indexes()
        self._states = {index.name: real.index_state(index.name) for index in self._indexes}
        self.schema = repr(self._indexes)
        self.key = graph, nodes, self.schema, tuple(state.is_online for state in self._states.values())
        self.statistics = AssumedStatistics(graph, nodes)
        self.nodes_top = nodes

    def indexes(self) -> Sequence[IndexDefinition]:
        return self._indexes

    def index_state(self, name: str) -> IndexState:
        return self._states[name]

    def fact(self, fact: Fact) -> bool:
        return False

    def degree_max(self, types: Sequence[str] | None, direction: Direction) -> None:
        return None

    def relationship_types(self) -> Sequence[str]:
        return ()

    def nodes(self) -> BitMap:
        return BitMap(range(self.nodes_top))

    def nodes_with_label(self, label: str) -> BitMap:
        return BitMap(range(self.statistics.nodes_with_label(label)))


class _BuiltInCatalog(GraphCatalog):
    """Has only built-in functions and procedures, and notes whether a statement's meaning depends on the indexes."""

    has_read_indexes = False

    def indexes(self) -> Sequence[IndexDefinition]:
        self.has_read_indexes = True
        return super().indexes()


class _Process:
    """What all databases share."""

    def __init__(self) -> None:
        self._after_fork()
        reset_in_children(self)

    def _after_fork(self) -> None:
        self._procedures = ProcedureRegistry()
        self._bound: Cache[Hashable, LogicalPlan] = Cache(LruPolicy(CACHE_BYTES))
        self._plans: Cache[Hashable, PhysicalPlan] = Cache(LruPolicy(CACHE_BYTES))

    def plan(self, text: str, view: _AssumedView) -> PhysicalPlan:
        size_bytes = PLAN_BYTES + PLAN_BYTES_A_CHARACTER * len(text)

        def planned() -> tuple[PhysicalPlan, int]:
            with remembering():
                made = plan(self._bind(text, view, size_bytes), cast("GraphView", view))
            return replace(made, probes=(), runs=RunState(is_final=True)), size_bytes

        try:
            return self._plans.get_or_load((text, view.key), planned, while_waiting)
        except MemQLError as error:
            raise error.located(text) from None

    def _bind(self, text: str, view: _AssumedView, size_bytes: int) -> LogicalPlan:
        logical = self._bound.get(text) or self._bound.get((text, view.schema))
        if logical is None:
            catalog = _BuiltInCatalog(cast("GraphView", view), FunctionRegistry(), self._procedures)
            logical = plan_statement(parse(text), text, catalog, with_remarks=False)
            self._bound.put((text, view.schema) if catalog.has_read_indexes else text, logical, size_bytes)
        return logical


_PROCESS: Final = _Process()

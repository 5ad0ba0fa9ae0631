"""The planner's access to statistics, indexes, costs and facts about the graph."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from copy import copy
from typing import TYPE_CHECKING, Final

from memoradb.core.values import Value
from memoradb.storage.view import (
    LISTED_TYPES_MAX,
    Direction,
    EndsLabelled,
    Fact,
    GraphView,
    IndexDefinition,
    LoopFree,
    OnlyTypes,
    Statistics,
)

from ..cost.constants import DEFAULT_COSTS, Costs
from ..cost.corrections import Applied
from ..cost.scope import EMPTY, Scope
from ..cost.selectivity import Conditions, Selectivity
from ..plan.assumptions import Assumption, Needs
from ..plan.definitions import Definitions
from ..plan.memo import remembered
from ..plan.nodes import Argument, LogicalNode
from ..plan.pattern import PatternGraph, PatternNode
from ..rewrite.switches import ALTERNATIVES
from ..types import Domain

if TYPE_CHECKING:
    from .patterns.access_path import AccessPath

PINNED_MAX: Final = 256
"""The maximum length of a name, and of a list of names, for which a plan is specialised."""

NOT_IN_DRAFTS: Final = frozenset(
    (
        "count_by_subtraction",
        "eager_aggregation",
        "factorised_aggregation",
        "fold_patterns",
        "join_from_anchor",
        "node_sets",
        "ordered_index_scan",
        "shared_hops",
    )
)
"""The alternatives that plan a pattern a second time, or whose work a draft's budget cannot count."""


def names_in(value: Value) -> str | list[str] | None:
    """Return a copy of ``value`` if it could be a label, type or key, or a list of them."""
    if type(value) is list:
        are_names = len(value) <= PINNED_MAX and all(type(v) is str and len(v) <= PINNED_MAX for v in value)
        return value[:] if are_names else None
    return value if type(value) is str and len(value) <= PINNED_MAX else None


def pinnable(value: Value) -> str | list[str] | int | None:
    """Return ``value`` if a plan can be made for it: as names, or as the length of a path."""
    return value if type(value) is int else names_in(value)


_definitions = remembered(Definitions)


class PlanningCatalog:
    """Provides planning information about a view, and records the facts that the plan depends on.

    A plan may only run on views in which its facts hold. With ``use_facts=False`` no facts are used; writing statements
    need this because they can invalidate a fact while they run.

    ``disabled`` names the physical alternatives to skip (``rewrite.switches``). ``parameters``
    and ``corrections`` (from earlier runs) affect only estimates, unless a rule calls ``pin``.
    """

    def __init__(
        self,
        view: GraphView,
        use_facts: bool = True,
        disabled: Collection[str] = (),
        parameters: Mapping[str, Value] | None = None,
        corrections: Applied | None = None,
        costs: Costs = DEFAULT_COSTS,
    ) -> None:
        self.costs = costs
        self.view = view
        self.statistics: Statistics = view.statistics
        """The view's statistics, wrapped in ``AskedStatistics`` for EXPLAIN VERBOSE."""
        self.parameters = parameters or {}
        self.corrections = corrections or Applied()
        self.scope = EMPTY
        """The input columns of the pattern that is being planned; see ``scoped``."""
        self.disabled = disabled
        self.is_draft = False
        """Whether patterns are ordered greedily; see ``drafts``."""
        self.used: set[str] = set()
        self._use_facts = use_facts
        self.facts: set[Fact] = set()
        self.assumptions: set[Assumption] = set()
        self.column_needs: dict[tuple[str, Domain], Needs | None] = {}
        self.may_assume = False
        """Whether the plan may depend on the types of its parameters."""
        self.root: LogicalNode = Argument()
        """The statement as it was bound."""
        self.pinned: dict[str, Value] = {}
        self.conditions: Conditions = {}
        self.patterns: list[PatternGraph] = []
        """The conditions and patterns that were estimated, for rejected plans too; see ``probes``."""
        self.lookups: dict[PatternNode, list[AccessPath]] = {}
        """The latest access paths that were costed for each node, the scan first; see ``sets.anchors``."""
        self._online: Sequence[IndexDefinition] | None = None

    def indexes(self) -> Sequence[IndexDefinition]:
        """Return the online indexes and all constraints."""
        if self._online is None:
            self._online = [i for i in self.view.indexes() if self.view.index_state(i.name).is_online]
        return self._online

    @property
    def definitions(self) -> Definitions:
        """The origins of the statement's columns."""
        return _definitions(self.root)

    def pin(self, parameter: str) -> str | list[str] | int | None:
        """Return the names or the length that a parameter holds, and record that the plan depends on the result."""
        value = self.pinned[parameter] = pinnable(self.parameters.get(parameter))
        return value

    def trial(self) -> PlanningCatalog:
        """Return a catalog for a candidate plan. It records facts and choices separately until ``adopt``."""
        other = PlanningCatalog(
            self.view, self._use_facts, self.disabled, self.parameters, self.corrections, self.costs
        )
        other.scope, other._online = self.scope, self._online
        other.statistics, other.is_draft = self.statistics, self.is_draft
        other.conditions, other.patterns, other.lookups = self.conditions, self.patterns, self.lookups
        return other

    def for_draft(self) -> PlanningCatalog:
        """Return a copy for planning a draft, which leaves no trace in this catalog."""
        other = copy(self)
        other.is_draft = True
        other.disabled = NOT_IN_DRAFTS.union(self.disabled)
        other.used = set(self.used)
        other.facts = set(self.facts)
        other.assumptions = set(self.assumptions)
        other.conditions, other.patterns, other.lookups = {}, [], {}
        return other

    def scoped(self, scope: Scope) -> PlanningCatalog:
        """Return a catalog for input columns ``scope`` that records facts and choices in this one."""
        other = self.trial()
        other.scope, other.facts, other.used, other.pinned = scope, self.facts, self.used, self.pinned
        return other

    def for_later(self) -> Callable[[GraphView, Mapping[str, Value]], PlanningCatalog]:
        """Return a maker of catalogs for planning at run time. They have these indexes and switches, and no facts.

        It does not refer to this catalog's view, which a cached plan would otherwise keep alive.
        """
        disabled, costs, indexes = self.disabled, self.costs, self.indexes()

        def catalog_for(view: GraphView, parameters: Mapping[str, Value]) -> PlanningCatalog:
            catalog = PlanningCatalog(view, False, disabled, parameters, costs=costs)
            catalog._online = indexes
            return catalog

        return catalog_for

    def adopt(self, trial: PlanningCatalog) -> None:
        """Take over the facts and choices of a candidate plan that was selected."""
        self.facts |= trial.facts
        self.used |= trial.used
        self.pinned |= trial.pinned

    def enabled(self, alternative: str) -> bool:
        """Return whether a physical alternative may be considered."""
        assert alternative in ALTERNATIVES, alternative
        return alternative not in self.disabled

    def use(self, alternative: str) -> None:
        """Record that a physical alternative was chosen."""
        assert alternative in ALTERNATIVES, alternative
        self.used.add(alternative)

    def fact(self, fact: Fact) -> bool:
        """Return whether ``fact`` holds; if so, record that the plan depends on it."""
        if not self._use_facts or not self.view.fact(fact):
            return False
        self.facts.add(fact)
        return True

    def all_types(self) -> tuple[str, ...]:
        """Return every relationship type, and make the plan depend on that fact; empty if they are too many."""
        types = tuple(self.view.relationship_types())
        return types if len(types) <= LISTED_TYPES_MAX and self.fact(OnlyTypes(types)) else ()

    def selectivity(self, graph: PatternGraph) -> Selectivity:
        """Return an estimator for the variables of ``graph`` and its input columns."""
        self.patterns.append(graph)
        types = {r.variable: r.types for r in graph.relationships if r.length is None}
        scope = self.scope.with_(Scope(self.labels(graph), types))
        return self.selectivity_of(scope)

    def selectivity_of(self, scope: Scope) -> Selectivity:
        """Return an estimator for the columns of ``scope``."""
        known = (scope.labels, scope.types, self.parameters, self.corrections, scope.met_by)
        return Selectivity(self.statistics, *known, self.conditions)

    def labels(self, graph: PatternGraph) -> dict[str, tuple[str, ...]]:
        """Return the labels of each pattern node, including those known from the input."""
        known = self.scope.labels
        return {n.variable: tuple(dict.fromkeys((*n.labels, *known.get(n.variable, ())))) for n in graph.nodes}

    def labels_to_check(self, types: Sequence[str], direction: Direction, labels: tuple[str, ...]) -> tuple[str, ...]:
        """Return the ``labels`` that are not guaranteed for a node reached by ``types`` in ``direction``."""
        if not types:
            return labels
        ends = {Direction.OUT: (True,), Direction.IN: (False,), Direction.BOTH: (True, False)}[direction]
        return tuple(
            label
            for label in labels
            if not self.relies_on([EndsLabelled(t, outgoing, label) for t in types for outgoing in ends])
        )

    def relies_on(self, conditions: Collection[Fact | Assumption]) -> bool:
        """Return whether all ``conditions`` hold, and record them only in that case."""
        facts = [condition for condition in conditions if not isinstance(condition, Assumption)]
        assumptions = [condition for condition in conditions if isinstance(condition, Assumption)]
        if facts and not (self._use_facts and all(map(self.view.fact, facts))):
            return False
        if assumptions and not (self.may_assume and all(item.holds(self.parameters) for item in assumptions)):
            return False
        self.facts.update(facts)
        self.assumptions.update(assumptions)
        return True

    def loop_free(self, types: Sequence[str]) -> bool:
        """Return whether these relationship types are known to have no self-loops."""
        return bool(types) and self.relies_on([LoopFree(t) for t in types])

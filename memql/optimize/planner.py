"""The optimizer's entry point: rewrite a logical plan and choose its physical plan."""

from __future__ import annotations

from collections.abc import Collection, Mapping

from msgspec import Struct, field
from msgspec.structs import replace

from memoradb.core.columnar.columns import ListColumn
from memoradb.core.concurrency.steps import StepSize
from memoradb.core.values import Value
from memoradb.storage.view import Fact, GraphView

from ..compiled.tier import SWITCH, Tier, is_point
from ..cost.constants import DEFAULT_COSTS, Costs
from ..cost.corrections import Applied
from ..exec.runtime.context import Context
from ..exec.runtime.disjoint_rows import holds_elements
from ..exec.runtime.operator import Operator
from ..plan.assumptions import Assumption
from ..plan.definitions import Definitions
from ..plan.logical import LogicalPlan
from ..plan.memo import remembering
from ..plan.nodes import LogicalNode
from ..plan.properties import as_writer, parameters_of_writes
from ..plan.restart import Restart
from ..rewrite.driver import Firing, rewrite
from . import drafts
from .catalog import PlanningCatalog
from .eager import place_barriers
from .physical import plan_physical
from .probes import Probe, probes_of
from .statistics_trace import Asked, AskedStatistics


class Reasons(Struct, frozen=True):
    """The trace for EXPLAIN VERBOSE: the rules that fired, in order, and the statistics that were read."""

    firings: tuple[Firing, ...]
    asked: tuple[Asked, ...]


class RunState(Struct):
    """The mutable record that ``feedback`` keeps about the runs of a plan."""

    watched: bool = False
    """The next run counts the rows of each operator."""
    learned: Mapping[str, float] | None = None
    """If estimates proved wrong, the corrections with which the statement must be planned again."""
    rival: PhysicalPlan | None = None
    """The quickest earlier plan that finished for the same values. It returns if this one proves slower."""
    is_final: bool = False
    """Feedback no longer replaces the plan."""
    usual_ns: int = 0
    """The duration of the last watched run."""
    keys_read: list[tuple[Operator, frozenset[str]]] | None = None
    """The property keys that operators read, once ``batch_size`` has needed them."""
    step_sizes: dict[Operator, StepSize] = {}
    """What runs beside other clients have learnt about the time of each operator's batches."""


class PhysicalPlan(Struct, frozen=True):
    """An immutable executable plan, which several threads may run at once.

    It is correct only for views and parameters for which its ``facts`` and ``assumptions`` hold; use ``for_view``.
    ``corrections`` holds the feedback factors that were applied to its estimates.
    """

    logical: LogicalPlan
    rewritten: LogicalNode
    rules: tuple[str, ...]
    root: Operator
    facts: tuple[Fact, ...] = ()
    disabled_rules: Collection[str] = ()
    tier: Tier = field(default_factory=Tier)
    """Its compiled form, and the count of runs that leads to it."""
    corrections: Mapping[str, float] = field(default_factory=dict)
    costs: Costs = DEFAULT_COSTS
    revision: int = 0
    """The number of times that feedback has replanned the statement."""
    runs: RunState = field(default_factory=RunState)
    reasons: Reasons | None = None
    """The planning trace; recorded only for VERBOSE statements."""
    deep: bool = False
    """Running the plan needs ``depth.STACK_ROOM``."""
    pinned: Mapping[str, Value] = field(default_factory=dict)
    """The parameters that supply labels, types, keys or lengths, with the values built in (None: correct for any)."""
    dynamic_labels: frozenset[str] = frozenset()
    """The pinned parameters that are written as ``$($name)``."""
    other_values: set[str] = field(default_factory=set)
    """The other values of the pinned parameters for which the statement has been planned."""
    probes: tuple[Probe, ...] = ()
    """The estimates that tell whether the plan suits other values; empty if it suits all."""
    assumptions: tuple[Assumption, ...] = ()
    parameter_columns: frozenset[str] = frozenset()
    """In a statement that writes, the columns that hold only parts of the parameters."""
    parameters_of_writes: frozenset[str] = frozenset()
    """The parameters that a row may read after an earlier row has written."""
    draft: drafts.Draft | None = None
    """Set if this is a draft, which only a caller that can restart the statement may run."""
    _variants: dict[str, PhysicalPlan] = field(default_factory=dict)
    """The cached results of ``for_view`` and ``for_writer``."""

    @property
    def cost_ns(self) -> float:
        """The estimated cost of a run."""
        return _cost_ns(self.root)

    def adapt_to_parameters(self, context: Context, is_subquery: bool) -> None:
        """Tell ``context`` where graph elements can be. A client cannot pass any, but a procedure's subquery can."""
        parameters = context.parameters
        if not (is_subquery and holds_elements(ListColumn(list(parameters.values())))):
            context.parameter_columns = self.parameter_columns
        elif holds_elements(ListColumn([parameters[name] for name in self.parameters_of_writes])):
            context.may_change_parameters = True
            context.batch_rows = 1  # conflicts between rows are found only for the elements in columns

    def replanned(
        self, view: GraphView, parameters: Mapping[str, Value], corrections: Mapping[str, float], use_facts: bool = True
    ) -> PhysicalPlan:
        """Plan the statement again with other estimates. The result is correct for the same values as this plan."""
        values = {**parameters, **self.pinned}
        while True:
            with remembering():
                made = plan(
                    self.logical, view, self.disabled_rules, use_facts, values, Applied(corrections), self.costs
                )
            # The cache does not tell the values of a newly pinned parameter apart, so the plan must not see them.
            added = [name for name, value in made.pinned.items() if value is not None and name not in self.pinned]
            if not added:
                return replace(made, pinned=self.pinned, deep=self.deep, revision=self.revision)
            for name in added:
                del values[name]

    def for_view(
        self, view: GraphView, planning: GraphView | None = None, parameters: Mapping[str, Value] | None = None
    ) -> PhysicalPlan:
        """Return this plan if it is correct for the view and the values, or else a variant that needs less.

        There are at most two variants, however often facts and types change. A variant is planned on ``planning`` if
        given, which keeps planning out of the read set of ``view``.
        """
        parameters = parameters or {}
        if self._is_correct(view, parameters):
            return self
        # One broken fact, as after the first self-loop, must not cost the plan its other facts.
        if "other_facts" not in self._variants and (self.assumptions or any(map((planning or view).fact, self.facts))):
            self._variants["other_facts"] = self.replanned(planning or view, parameters, self.corrections)
        other = self._variants.get("other_facts")
        if other is not None and other._is_correct(view, parameters):
            return other
        if "without_facts" not in self._variants:
            self._variants["without_facts"] = self.replanned(
                planning or view, parameters, self.corrections, use_facts=False
            )
        return self._variants["without_facts"]

    def _is_correct(self, view: GraphView, parameters: Mapping[str, Value]) -> bool:
        for assumption in self.assumptions:
            if not assumption.holds(parameters):
                return False
        return all(map(view.fact, self.facts))

    def for_writer(self, view: GraphView) -> PhysicalPlan:
        """Return a variant that treats procedures without a declared mode as writers."""
        if "as_writer" not in self._variants:
            logical = replace(self.logical, root=as_writer(self.logical.root), read_only=False, may_write=False)
            self._variants["as_writer"] = plan(logical, view, self.disabled_rules, False, self.pinned, costs=self.costs)
        return self._variants["as_writer"]


def plan(
    logical: LogicalPlan,
    view: GraphView,
    disabled_rules: Collection[str] = (),
    use_facts: bool = True,
    parameters: Mapping[str, Value] | None = None,
    corrections: Applied | None = None,
    costs: Costs = DEFAULT_COSTS,
    may_draft: bool = False,
) -> PhysicalPlan:
    """Apply the rewrite rules, then choose operators using the statistics, indexes and facts of ``view``.

    Args:
        logical: the output of the binder.
        view: any version of the graph. On other versions, ``for_view`` gives a correct but possibly slower plan.
        disabled_rules: the rewrite rules and physical alternatives to skip, for tests.
        use_facts: whether to omit checks that facts about the view or the types of parameters make redundant.
        parameters: values to use for estimates; the plan is correct for others too, unless it pins or assumes them.
        corrections: the factors learned from earlier runs.
        costs: the cost table of the database.
        may_draft: whether the caller can run a draft.
    """
    corrections = corrections or Applied()
    catalog = PlanningCatalog(view, use_facts and logical.read_only, disabled_rules, parameters, corrections, costs)
    # The transactions of a batched statement share one plan, which no run chooses by its values.
    catalog.root, catalog.may_assume = logical.root, use_facts and not logical.is_batched
    firings: list[Firing] | None = None
    asked: AskedStatistics | None = None
    if logical.verbose:
        firings, asked = [], AskedStatistics(catalog.statistics)
        catalog.statistics = asked.statistics
    rewritten, rules = rewrite(logical.root, catalog, disabled_rules, firings)
    if not logical.read_only:
        rewritten = place_barriers(rewritten)
    if may_draft and (draft := _draft(logical, rewritten, rules, catalog)):
        return draft
    root = plan_physical(rewritten, catalog)
    tier = _tier_of(logical, root, catalog)
    rules += tuple(sorted(catalog.used))
    loads_parameters = bool(logical.parameters) and not logical.read_only and not tier.is_point
    return PhysicalPlan(
        logical,
        rewritten,
        rules,
        root,
        tuple(catalog.facts),
        disabled_rules,
        tier,
        corrections.used,
        costs,
        pinned=catalog.pinned,
        assumptions=tuple(catalog.assumptions),
        parameter_columns=Definitions(rewritten).parameter_columns() if loads_parameters else frozenset(),
        parameters_of_writes=parameters_of_writes(rewritten) if loads_parameters else frozenset(),
        runs=RunState(watched=logical.read_only),
        reasons=None if firings is None or asked is None else Reasons(tuple(firings), asked.answers()),
        probes=probes_of(catalog, logical.parameters, _cost_ns(root))
        if logical.parameters and not tier.is_point
        else (),
    )


def _draft(
    logical: LogicalPlan, rewritten: LogicalNode, rules: tuple[str, ...], catalog: PlanningCatalog
) -> PhysicalPlan | None:
    """Return a draft, if the statement may have one and that is estimated to cost less than full planning."""
    price_ns = drafts.price_ns(logical, rewritten, catalog.costs)
    if not price_ns or not catalog.enabled(drafts.SWITCH):
        return None
    own = catalog.for_draft()
    root = plan_physical(rewritten, own)
    if _cost_ns(root) >= price_ns:
        return None
    own.use(drafts.SWITCH)
    return PhysicalPlan(
        logical,
        rewritten,
        rules + tuple(sorted(own.used)),
        root,
        tuple(own.facts),
        catalog.disabled,
        Tier(refusal="it is a draft"),
        costs=catalog.costs,
        pinned=own.pinned,
        assumptions=tuple(own.assumptions),
        runs=RunState(is_final=True),  # its budget takes the place of feedback
        draft=drafts.Draft(price_ns),
    )


def _tier_of(logical: LogicalPlan, root: Operator, catalog: PlanningCatalog) -> Tier:
    if not catalog.enabled(SWITCH):
        return Tier(refusal=f"the switch {SWITCH} is off")
    if logical.restart is not Restart.ANY_TIME:
        return Tier(refusal="it could not simply run again after giving up")
    if not is_point(root):
        return Tier()
    catalog.use(SWITCH)
    return Tier(is_point=True)


def _cost_ns(root: Operator) -> float:
    return 0.0 if root.estimate is None else root.estimate.cost

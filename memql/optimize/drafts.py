"""Run a wide pattern on a *draft*, a greedy plan without costly alternatives, until full planning has paid off.

The *price* is the estimated time that full planning adds. A draft is kept if its estimated cost is below the price,
and is replaced once its runs have together cost that much. A single run stops at the price, with ``DraftStopped``,
and ``attempts`` starts the statement again with the full plan. So a wrong estimate wastes about the price.

``draft_budget`` counts a run's cost from its rows and degrees, so the load of the machine does not change it. Only
statements whose work can be counted in that way get a draft.

Each batch is charged before the next operator reads it, so a draft stops before it expands a hub. A path search, a
search in a text and a guard hide work, and rule a draft out. In a transaction, the reads of a stopped draft would cause
needless conflicts.

The price is near the least that full planning adds, not the mean. A stopped draft then wastes less than half of a first
run plus 10 ms, which ``make bench-patterns`` checks. The full plan keeps its own thresholds for costly alternatives,
such as ``EAGER_NS_MIN``, because most statements get no draft.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from msgspec import Struct

from memoradb.core.columnar.batch import Batch
from memoradb.core.errors import MemQLError, QueryMemoryExceeded

from ..cost.constants import DEFAULT_COSTS, Costs
from ..cost.evaluation import evaluation_ns
from ..exec.runtime.context import Context, batch_bytes
from ..exec.runtime.operator import Frame, Operator
from ..plan import nodes
from ..plan.logical import LogicalPlan
from ..plan.properties import expressions_of
from ..plan.restart import Restart
from ..plan.transform import children
from ..syntax.ast import StatementMode
from .draft_budget import DraftStopped, WorkBudget

SWITCH: Final = "draft_plan"

NODES_MIN: Final = 8
"""The fewest nodes of a pattern that gets a draft. From here on, full planning adds about the price or more."""

PRICE_OPERATORS: Final = 1_700
"""The price for each such pattern, in starts of an operator: 5 ms.

In ``bench patterns``, full planning adds 4 to 40 ms, with no relation to the number of nodes. With a price of 7.5 ms, a
stopped draft made one first run take 47 ms instead of 25.
"""

RUNS_MAX: Final = 4
"""The most runs of a draft. Feedback may need five more, so the tenth run has the same plan as without a draft."""

_COUNTABLE: Final = (
    nodes.Argument,
    nodes.Match,
    nodes.Selection,
    nodes.Projection,
    nodes.Aggregation,
    nodes.Distinct,
    nodes.Sort,
    nodes.ProduceResults,
)
"""The logical nodes that a draft may have.

``Skip`` is missing because the pages of a result must come from one plan. So are ``Limit`` and ``Top``, since the first
page is often written without SKIP.
"""


class Draft(Struct):
    """The mutable account of a draft. Threads share it; a race at worst delays the full plan by a run."""

    price_ns: float
    spent_ns: float = 0.0
    runs: int = 0
    is_replaced: bool = False

    def claim_run(self) -> bool:
        """Count a run and return True, unless the full plan is due."""
        if self.is_replaced or self.runs >= RUNS_MAX or self.spent_ns >= self.price_ns:
            return False
        self.runs += 1
        return True


def price_ns(logical: LogicalPlan, rewritten: nodes.LogicalNode, costs: Costs) -> float:
    """Return the price of planning a statement fully, or 0 if it gets no draft."""
    if logical.restart is not Restart.ANY_TIME or not logical.read_only:
        return 0.0
    if logical.mode is StatementMode.EXPLAIN or logical.verbose:
        return 0.0
    clauses = [rewritten]
    wide_patterns = 0
    for node in clauses:
        if not isinstance(node, _COUNTABLE):
            return 0.0
        if isinstance(node, nodes.Match) and len(node.graph.nodes) >= NODES_MIN:
            wide_patterns += 1
        clauses += children(node)
    if not wide_patterns or not all(_has_fixed_row_cost(node) for node in clauses):
        return 0.0
    return wide_patterns * PRICE_OPERATORS * costs.operator_ns


def _has_fixed_row_cost(node: nodes.LogicalNode) -> bool:
    """Return whether rows and degrees tell the work of a node.

    They do not for a repeated relationship, a subquery, a search in a text, or a function. A function could also have
    an effect that must not be repeated.
    """
    if isinstance(node, nodes.Match):
        if any(hop.length is not None or hop.shortest is not None for hop in node.graph.relationships):
            return False
    # By the default costs, so that no calibration can admit a function.
    return all(evaluation_ns(expr) < DEFAULT_COSTS.text_ns for expr in expressions_of(node))


def run(draft: Draft, root: Operator, costs: Costs, context: Context, long_values: Mapping[str, int]) -> list[Batch]:
    """Return all batches of a draft's result, so that no row is converted or sent by a run that may yet stop.

    Raises:
        DraftStopped: the run would cost more than the price, or has failed.
    """
    context.budget = budget = WorkBudget(draft.price_ns, root, costs, context.view, long_values)
    batches: list[Batch] = []
    try:
        with context.held() as memory:
            for batch in context.batches(root, Frame.top()):
                memory.add(batch_bytes(batch))
                batches.append(batch)
    except MemQLError, QueryMemoryExceeded:  # the full plan may not fail, or may fail on another row first
        raise DraftStopped from None
    finally:
        draft.spent_ns += budget.spent_ns
    return batches

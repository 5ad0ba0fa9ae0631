"""Flattens a logical or physical plan into lines, one per operator, each with its depth."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TypeAlias

from msgspec import Struct

from memoradb.core.concurrency.cancellation import check_cancelled

from ..exec.rows.procedure import ProcedureCall
from ..exec.runtime.operator import Alternative, Operator
from ..exec.runtime.profile import Measured, Profile
from ..plan import expr as e
from ..plan import nodes
from ..plan.printer import show_node, show_variable
from ..plan.properties import expressions_of
from ..plan.transform import children


class PlanLine(Struct, frozen=True):
    """One line of a plan tree.

    ``cost_ns`` is the estimated cost including all inputs. ``adjacency`` names the structure that relationships are
    read from. ``switches`` names the physical strategies used (``rewrite.switches``), and ``alternatives`` lists
    candidates rejected by cost. ``is_operator`` is False for the heading of a subquery.
    """

    depth: int
    name: str
    details: str
    rows_estimated: float | None = None
    measured: Measured | None = None
    cost_ns: float | None = None
    adjacency: str = ""
    switches: tuple[str, ...] = ()
    alternatives: tuple[Alternative, ...] = ()
    is_operator: bool = True

    @property
    def q_error(self) -> float | None:
        """The factor by which the row estimate is off, in either direction (Moerkotte et al. 2009).

        None if the operator did not run, or was stopped early before reaching its estimate.
        """
        measured = self.measured
        if self.rows_estimated is None or measured is None or not measured.arguments:
            return None
        estimated, actual = max(self.rows_estimated, 1.0), max(measured.rows / measured.arguments, 1.0)
        if not measured.drained and actual < estimated:
            return None
        return max(estimated / actual, actual / estimated)


def logical_lines(root: nodes.LogicalNode) -> list[PlanLine]:
    """Flatten a logical plan into one line per node, in pre-order."""
    lines: list[PlanLine] = []

    def visit(node: nodes.LogicalNode, depth: int) -> None:
        name = node.kind.value if isinstance(node, nodes.Apply) else type(node).__name__
        lines.append(PlanLine(depth, name, show_node(node)))
        for child in children(node):
            visit(child, depth + 1)
        for subquery in (s for expr in expressions_of(node) for s in e.subqueries_in(expr)):
            lines.append(_subquery_line(subquery, depth + 1))
            visit(subquery.plan, depth + 2)  # pyright: ignore[reportArgumentType]

    visit(root, 0)
    return lines


def _subquery_line(subquery: e.Subquery, depth: int) -> PlanLine:
    """Return the heading shown above the plan of a subquery expression."""
    arguments = ", ".join(map(show_variable, subquery.arguments))
    return PlanLine(depth, subquery.kind.value, f"({arguments})", is_operator=False)


Stages: TypeAlias = Callable[[str], Iterable[tuple[str, str]]]
"""Takes the name of a procedure and returns the name and description of each of its stages."""


def physical_lines(root: Operator, profile: Profile | None = None, stages: Stages | None = None) -> list[PlanLine]:
    """Flatten a physical plan into one line per operator, with measurements if available."""
    lines: list[PlanLine] = []
    waiting: list[tuple[Operator | PlanLine, int]] = [(root, 0)]
    while waiting:  # iterative, because a long pattern can make the plan thousands of levels deep
        at, depth = waiting.pop()
        if isinstance(at, PlanLine):
            lines.append(at)
            continue
        lines.append(_line(at, depth, profile and profile.measured(at)))
        below: list[tuple[Operator | PlanLine, int]] = [(child, depth + 1) for child in at.children]
        for subquery in at.subqueries:
            below.append((_subquery_line(subquery, depth + 1), depth + 1))
            if isinstance(subquery.plan, Operator):
                below.append((subquery.plan, depth + 2))
        if stages is not None and isinstance(at, ProcedureCall):
            for name, details in stages(at.procedure):
                measured = profile and profile.measured_stage(at, name)
                below.append((PlanLine(depth + 1, name, details, None, measured), depth + 1))
        waiting.extend(reversed(below))
    return lines


def _line(operator: Operator, depth: int, measured: Measured | None) -> PlanLine:
    check_cancelled()
    estimate, switches = operator.estimate, operator.switches
    details = operator.describe()
    if measured is not None and measured.ways:
        details = f"({', '.join(f'{way}: {count:,}' for way, count in measured.ways)}) {details}"
    if estimate is None:
        return PlanLine(depth, operator.name, details, None, measured, None, operator.adjacency, switches)
    if "hash_join" not in switches and any(other.joins for other in estimate.alternatives):
        switches += ("expand_halves",)
    return PlanLine(
        depth,
        operator.name,
        details,
        estimate.rows,
        measured,
        estimate.cost,
        operator.adjacency,
        switches,
        estimate.alternatives,
    )

"""The output of join ordering: a sequence of steps with estimated rows and costs.

A ``Join`` holds the steps of its build side. ``physical_match`` turns steps into operators.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, TypeAlias

from msgspec import Struct

from memoradb.storage.view import Direction

from ...exec.runtime.operator import Alternative
from ...exec.runtime.traversal import arrow
from ...plan.expr import Expr
from ...plan.pattern import PatternRelationship
from ...plan.printer import show, show_variable
from ...plan.tree import TreeNode
from .access_path import AccessPath

if TYPE_CHECKING:
    from ...exec.ranges.bounds import Bound


class BindNode(Struct, frozen=True):
    """Find candidates of an unbound node by an access path."""

    path: AccessPath

    @property
    def binds(self) -> frozenset[str]:
        """The nodes that the step binds or checks."""
        return frozenset((self.path.variable,))


class Follow(Struct, frozen=True):
    """Expand a relationship from a bound endpoint, in ``direction`` as seen from that endpoint.

    ``backwards``: start at the pattern's target. ``into``: the other endpoint is bound too. ``bare``: skip its label
    check, because the other side of a join performs it.
    """

    relationship: PatternRelationship
    backwards: bool
    direction: Direction
    into: bool
    bare: bool = False

    @property
    def source(self) -> str:
        """The bound end that the step starts from."""
        return self.relationship.target if self.backwards else self.relationship.source

    @property
    def target(self) -> str:
        """The endpoint that the step leads to."""
        return self.relationship.source if self.backwards else self.relationship.target

    @property
    def binds(self) -> frozenset[str]:
        """The nodes that the step binds or checks."""
        return frozenset((self.relationship.source, self.relationship.target))


class Intersection(Struct, frozen=True):
    """Bind a node by following two or more relationships to it at once; each leg's target is the node."""

    target: str
    legs: tuple[Follow, ...]
    conditions: tuple[tuple[Expr, ...], ...]
    """For each leg, the predicates that read only its relationship and its two ends."""

    @property
    def binds(self) -> frozenset[str]:
        """The nodes that the step binds or checks."""
        return frozenset((self.target, *(leg.source for leg in self.legs)))


class Project(Struct, frozen=True):
    """Bind or check the endpoints of a relationship that is already bound."""

    relationship: PatternRelationship

    @property
    def binds(self) -> frozenset[str]:
        """The nodes that the step binds or checks."""
        return frozenset((self.relationship.source, self.relationship.target))


class Test(Struct, frozen=True):
    """Filter by a predicate whose variables are bound.

    A ``lenient`` test keeps the rows that raise an error, and a strict one repeats it later; see ``guards``.
    """

    predicate: Expr
    lenient: bool = False

    @property
    def binds(self) -> frozenset[str]:
        """The nodes that the step binds or checks."""
        return frozenset()


class Count(Struct, frozen=True):
    """Multiply row weights by the matches of a folded tree whose root is bound."""

    root: TreeNode

    @property
    def binds(self) -> frozenset[str]:
        """The nodes that the step binds or checks."""
        return frozenset()


class BindRelationship(Struct, frozen=True):
    """Find a relationship, with both its ends, by its id or an index on its properties."""

    path: AccessPath
    relationship: PatternRelationship

    @property
    def binds(self) -> frozenset[str]:
        """The nodes that the step binds or checks."""
        return frozenset((self.relationship.source, self.relationship.target))


class Join(Struct, frozen=True):
    """Hash join with the build side ``right`` on the nodes ``keys``.

    If ``correlated``, the build side starts from the same input rows; otherwise it does not read them. ``values`` holds
    further (probe, build) expressions that must be equal; a later filter rechecks them. ``ValueJoin`` explains
    ``scans_max`` and ``listed``.
    """

    right: tuple[Costed, ...]
    keys: tuple[str, ...]
    correlated: bool = False
    values: tuple[tuple[Expr, Expr], ...] = ()
    scans_max: float = 1.0
    listed: int | None = None
    from_anchor: bool = False
    """Both sides look up the same node, which is among the keys."""
    bounds: tuple[Bound, ...] = ()
    """The inequalities of a range join."""
    seek: AccessPath | None = None
    """What may replace the label scan that starts the build side of a range join, for one probe row."""

    @property
    def sides(self) -> list[tuple[Expr, Expr]]:
        """The probe and build expressions of each equality and inequality."""
        return [*self.values, *((bound.limit, bound.value) for bound in self.bounds)]

    @property
    def binds(self) -> frozenset[str]:
        """The nodes that the step binds or checks."""
        return frozenset().union(*(item.step.binds for item in self.right))

    @property
    def relationships(self) -> frozenset[str]:
        """The relationship variables that the build side binds."""
        return relationships_of(self.right)


Step: TypeAlias = BindNode | BindRelationship | Follow | Intersection | Project | Test | Count | Join


class Costed(Struct, frozen=True):
    """A step with the rows expected after it and the cost so far, in nanoseconds.

    ``alternatives``: other ways to the same part of the pattern that were considered, cheapest first.
    """

    step: Step
    rows: float
    cost: float
    alternatives: tuple[Alternative, ...] = ()


def relationships_of(steps: tuple[Costed, ...]) -> frozenset[str]:
    """Return the relationship variables that ``steps`` solve."""
    found: set[str] = set()
    for item in steps:
        match item.step:
            case Follow(relationship) | BindRelationship(_, relationship) | Project(relationship):
                found.add(relationship.variable)
            case Intersection(_, legs):
                found |= {leg.relationship.variable for leg in legs}
            case Join() as join:
                found |= join.relationships
            case _:
                pass
    return frozenset(found)


def shown(step: Step) -> str:
    """Describe a step briefly for EXPLAIN."""
    match step:
        case BindNode(path) | BindRelationship(path, _):
            how = "scan" if path.search is None else f"by {path.search.name}"
            return f"{show_variable(path.variable)} {how}"
        case Follow():
            return ("into " if step.into else "") + _arrow(step)
        case Intersection(_, legs):
            return "intersect " + ", ".join(map(_arrow, legs))
        case Join(_, keys, _, values):
            on = [*map(show_variable, keys), *(f"{show(mine)} = {show(its)}" for mine, its in values)]
            on += [bound.describe() for bound in step.bounds]
            return f"join on {', '.join(on)}" if on else "join each with each"
        case Project(relationship):
            return f"ends of {show_variable(relationship.variable)}"
        case Test(predicate, _):
            return show(predicate)
        case Count(root):
            return f"count from {show_variable(root.variable)}"


def _arrow(step: Follow) -> str:
    relationship = step.relationship
    return arrow(step.source, relationship.variable, step.target, relationship.types, step.direction)

"""The pattern graph: the logical form of a MATCH, before join ordering.

All patterns of a MATCH form one graph, in which equal variables are the same node. Inline property maps and WHERE
clauses become ordinary predicates. Required labels stay on the node; other label expressions become predicates.
"""

from __future__ import annotations

from typing import Final

from msgspec import Struct
from msgspec.structs import replace

from memoradb.storage.view import Direction

from .expr import Expr, free_variables

LISTED_HOPS_MAX: Final = 2
"""Up to this length, listing trails examines no more relationships than a breadth-first search does."""

SEARCHED_LOW_MAX: Final = 32
"""The greatest least length of a breadth-first search, which stores that many hops for each node that it visits."""


def hop_of(variable: str) -> str:
    """Return the variable for one hop, once the relationship ``variable`` of a quantified path is a repeated one."""
    return f"{variable}@hop"


def hop_ends(hop_variable: str) -> tuple[str, str]:
    """Return the variables for the nodes before and after one hop, in written order."""
    return f"{hop_variable}_from", f"{hop_variable}_to"


class PatternNode(Struct, frozen=True):
    """A pattern node, which matches nodes that have all of ``labels``."""

    variable: str
    labels: tuple[str, ...] = ()


class Length(Struct, frozen=True):
    """The hop range of a variable-length relationship; ``high`` is None if it is unbounded."""

    low: int
    high: int | None

    @property
    def is_short(self) -> bool:
        """Whether trails have at most ``LISTED_HOPS_MAX`` hops."""
        return self.high is not None and self.high <= LISTED_HOPS_MAX


class PatternRelationship(Struct, frozen=True):
    """A relationship from ``source`` to ``target`` (OUT or BOTH; an incoming arrow is stored turned round).

    With ``length`` it is a *repeated relationship*, the form that all spellings of a repetition share, and the variable
    is a list. ``hop_predicate``, over ``hop_variable`` and its ``hop_ends``, must hold on every hop. ``shortest`` keeps
    ``"one"`` or ``"all"`` of the shortest trails between each two nodes. A variable already bound by the input
    (``PatternGraph.arguments``) is matched against it.
    """

    variable: str
    source: str
    target: str
    types: tuple[str, ...] = ()
    direction: Direction = Direction.OUT
    length: Length | None = None
    hop_variable: str | None = None
    hop_predicate: Expr | None = None
    shortest: str | None = None
    reversed: bool = False
    """Written with ``<-``: the list of a variable-length relationship then runs from target to source."""
    rechecks: tuple[Expr, ...] = ()
    """Predicates that ``hop_predicate`` approximates. A path that repeats no node satisfies them, unless they fail."""
    length_only: bool = False
    """The variable is the number of hops instead of their list."""
    ends_only: bool = False
    """Set by the optimizer: one row for each two nodes, or for each length between them, suffices."""
    sole_end: str | None = None
    """Set by the optimizer: only the set of nodes at this end is read, so one search from all others can find it."""

    @property
    def written_ends(self) -> tuple[str, str]:
        """The endpoints from left to right."""
        return (self.target, self.source) if self.reversed else (self.source, self.target)

    @property
    def hop_reads(self) -> frozenset[str]:
        """The variables besides the hop's own that ``hop_predicate`` reads."""
        if self.hop_predicate is None or self.hop_variable is None:
            return frozenset()
        return free_variables(self.hop_predicate) - {self.hop_variable, *hop_ends(self.hop_variable)}

    def other_end(self, node: str) -> str:
        """Return the endpoint opposite ``node``."""
        return self.target if node == self.source else self.source

    def direction_from(self, node: str) -> Direction:
        """Return the direction as seen from the endpoint ``node``."""
        return self.direction if node == self.source else self.direction.reversed


class PatternGraph(Struct, frozen=True):
    """One MATCH. ``arguments`` are the variables that the input already binds."""

    nodes: tuple[PatternNode, ...]
    relationships: tuple[PatternRelationship, ...]
    predicates: tuple[Expr, ...] = ()
    arguments: frozenset[str] = frozenset()
    uniqueness: tuple[frozenset[str], ...] = ()
    """Groups of relationship variables that must be pairwise different (one group for each original MATCH)."""

    def compete(self, a: PatternRelationship, b: PatternRelationship) -> bool:
        """Return whether two relationships come from the same MATCH and can have the same type."""
        if a.types and b.types and set(a.types).isdisjoint(b.types):
            return False
        return any(a.variable in group and b.variable in group for group in self.uniqueness)

    def rivals(self, relationship: PatternRelationship) -> list[PatternRelationship]:
        """Return the other relationships that ``relationship`` competes with."""
        return [r for r in self.relationships if r.variable != relationship.variable and self.compete(r, relationship)]

    def with_relationship(self, changed: PatternRelationship) -> PatternGraph:
        """Replace the relationship that has the same variable."""
        relationships = tuple(changed if r.variable == changed.variable else r for r in self.relationships)
        return replace(self, relationships=relationships)

"""The pattern graph: the logical form of a MATCH, before join ordering.

All patterns of a MATCH form one graph, in which equal variables are the same node. Inline property maps and WHERE
clauses become ordinary predicates. Required labels stay on the node; other label expressions become predicates.
"""

from __future__ import annotations

from msgspec import Struct

from memoradb.storage.view import Direction

from .expr import Expr


class PatternNode(Struct, frozen=True):
    """A pattern node, which matches nodes that have all of ``labels``."""

    variable: str
    labels: tuple[str, ...] = ()


class Length(Struct, frozen=True):
    """The hop range of a variable-length relationship; ``high`` is None if it is unbounded."""

    low: int
    high: int | None


class PatternRelationship(Struct, frozen=True):
    """A relationship from ``source`` to ``target`` (OUT or BOTH; an incoming arrow is stored turned round).

    With ``length`` the variable is a list of relationships, and ``hop_predicate``, over the single relationship
    ``hop_variable``, must hold on every hop. ``shortest``: None, ``"one"`` or ``"all"`` (shortestPath,
    allShortestPaths). A variable already bound by the input (``PatternGraph.arguments``) is matched against it.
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

"""Syntax tree nodes for openCypher patterns, and for GQL's quantified paths, selectors and modes."""

from __future__ import annotations

from enum import Enum
from typing import TypeAlias

from .ast_expr import Expression, MapLiteral, Parameter, Syntax, Variable


class LabelName(Syntax, frozen=True):
    """A label or relationship type name."""

    name: str


class DynamicLabel(Syntax, frozen=True):
    """``$(expression)``; ``any_of`` for ``$any(...)``."""

    expression: Expression
    any_of: bool = False


class LabelWildcard(Syntax, frozen=True):
    """``%``, which matches any element that has at least one label."""


class LabelNot(Syntax, frozen=True):
    """``!A``."""

    operand: LabelExpression


class LabelAnd(Syntax, frozen=True):
    """``A&B``, and ``:A:B``."""

    operands: tuple[LabelExpression, ...]


class LabelOr(Syntax, frozen=True):
    """``A|B``."""

    operands: tuple[LabelExpression, ...]


LabelExpression: TypeAlias = LabelName | DynamicLabel | LabelWildcard | LabelNot | LabelAnd | LabelOr


class Arrow(Enum):
    """The written direction of a relationship."""

    RIGHT = "->"
    LEFT = "<-"
    BOTH = "--"  # also <-->, which openCypher treats as undirected


class NodePattern(Syntax, frozen=True):
    """``(n:A {k: 1} WHERE n.x > 1)``."""

    variable: Variable | None = None
    labels: LabelExpression | None = None
    properties: MapLiteral | Parameter | None = None
    where: Expression | None = None


class Range(Syntax, frozen=True):
    """The bounds of a variable-length relationship or quantifier: ``*``, ``*2``, ``*1..3``, ``{1,3}``, ``+``.

    An omitted bound is None. A bare ``*`` length omits both, which in openCypher means one or more hops.
    """

    low: int | None
    high: int | None


class RelationshipPattern(Syntax, frozen=True):
    """``-[r:T*1..3 {k: 1} WHERE ...]->``; ``length`` is openCypher's star, ``quantifier`` GQL's."""

    arrow: Arrow
    variable: Variable | None = None
    types: LabelExpression | None = None
    length: Range | None = None
    properties: MapLiteral | Parameter | None = None
    where: Expression | None = None
    quantifier: Range | None = None


class QuantifiedPath(Syntax, frozen=True):
    """``((a)-->(b) WHERE ...){1,3}``."""

    elements: tuple[PathElement, ...]
    where: Expression | None
    quantifier: Range | None


PathElement: TypeAlias = NodePattern | RelationshipPattern | QuantifiedPath


class SelectorKind(Enum):
    """The GQL path selectors and openCypher's two shortest-path functions."""

    ALL = "ALL"
    ANY = "ANY"
    ANY_SHORTEST = "ANY SHORTEST"
    ALL_SHORTEST = "ALL SHORTEST"
    SHORTEST_K = "SHORTEST k"
    SHORTEST_GROUPS = "SHORTEST k GROUPS"
    SHORTEST_PATH = "shortestPath()"
    ALL_SHORTEST_PATHS = "allShortestPaths()"


class Selector(Syntax, frozen=True):
    """A path selector, which restricts the matching paths that are returned."""

    kind: SelectorKind
    count: int | Parameter | None = None


class PathMode(Enum):
    """GQL path modes."""

    WALK = "WALK"
    TRAIL = "TRAIL"
    ACYCLIC = "ACYCLIC"
    SIMPLE = "SIMPLE"


class PathPattern(Syntax, frozen=True):
    """``p = (a)-[r]->(b)``: nodes and relationships alternate, a node first and last."""

    elements: tuple[PathElement, ...]
    variable: Variable | None = None
    selector: Selector | None = None
    mode: PathMode | None = None


class MatchMode(Enum):
    """The GQL match mode: whether relationships may repeat within one MATCH."""

    DIFFERENT_RELATIONSHIPS = "DIFFERENT RELATIONSHIPS"
    REPEATABLE_ELEMENTS = "REPEATABLE ELEMENTS"

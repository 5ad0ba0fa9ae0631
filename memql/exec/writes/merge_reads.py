"""Record what a MERGE looks for, so that transactions can merge different relationships at one node.

Its match may expand all relationships of a bound node, but depends only on those with the pattern's ends and values.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import AbstractContextManager, nullcontext

from msgspec import Struct

from memoradb.core.columnar.batch import Batch
from memoradb.core.errors import MemQLError
from memoradb.storage.view import Direction, Element, LinkShape, reads_of

from ...kernels.compile import Evaluator, compile_expression
from ...plan.expr import Expr, MapOf, free_variables, subqueries_in
from ...plan.nodes import NewNode, NewRelationship
from ...plan.properties import is_volatile
from ..runtime.context import Context
from .update import end_slots


class Lookup(Struct, frozen=True):
    """One relationship of a pattern, seen from its bound node ``near``."""

    shape: LinkShape
    near: str
    far: str
    values: list[Evaluator]


def lookups_of(nodes: Sequence[NewNode], relationships: Sequence[NewRelationship], undirected: bool) -> list[Lookup]:
    """Return a lookup for each relationship, or none at all unless they cover every expansion of the match."""
    if not relationships:
        return []
    elements = (*nodes, *relationships)
    own = {element.variable for element in elements}
    entries: dict[str, Sequence[tuple[str, Expr]]] = {}
    for element in elements:
        given = MapOf(()) if element.properties is None else element.properties
        if element.dynamic is not None or not isinstance(given, MapOf):
            return []
        if subqueries_in((given,)) or is_volatile(given) or free_variables(given) & own:
            return []
        entries[element.variable] = given.entries
    lookups = []
    for relationship in relationships:
        near, far, direction = relationship.source, relationship.target, Direction.OUT
        if near in own:
            near, far, direction = far, near, Direction.IN
        if near in own:
            return []
        values = {(Element.RELATIONSHIP, key): value for key, value in entries[relationship.variable]}
        values |= {(Element.NODE, key): value for key, value in entries.get(far, ())}
        direction = Direction.BOTH if undirected else direction
        shape = LinkShape((relationship.type,), direction, far not in own, tuple(values))
        lookups.append(Lookup(shape, near, far, [compile_expression(value) for value in values.values()]))
    return lookups


def looking_up(lookups: Sequence[Lookup], batch: Batch, context: Context) -> AbstractContextManager[None]:
    """Record the lookups of these rows, and return a block for their match in which expansions are not recorded."""
    if not lookups or (reads := reads_of(context.view)) is None:
        return nullcontext()
    try:
        for lookup in lookups:
            far = end_slots(batch.columns, lookup.far) if lookup.shape.has_far else None
            values = [evaluate(batch, context) for evaluate in lookup.values]
            reads.link_lookup(lookup.shape, end_slots(batch.columns, lookup.near), far, values)
    except MemQLError, TypeError:
        return nullcontext()  # a null node or an unstorable value, which the MERGE itself reports
    return reads.covered()

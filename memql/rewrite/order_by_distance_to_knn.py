"""Turn ORDER BY similarity LIMIT k over a label into a vector search.

    Top(k, [vector.similarity.cosine(n.e, $q) DESC])          Top(k, [similarity DESC])
      Match((n:Label))                                   =>     Search(n, index, $q, k)

Holds when the label has a vector index on ``e`` with that similarity, the pattern is a single node with only that
label, its input is a bare Argument, and q is the same for all rows. The Top stays, over k rows, to break ties as
written. Nodes without a vector are not indexed but would come first in DESC order (null is largest), so the only
predicate must be ``WHERE n.e IS NOT NULL``. A projection of the node's properties may lie between Top and Match, as in
``RETURN n.text ORDER BY ...``: these reads cannot fail, so they may run on fewer rows.
"""

from __future__ import annotations

from msgspec.structs import replace

from memoradb.storage.view import Element, IndexDefinition, IndexKind

from ..cost.selectivity import is_row_independent
from ..plan.expr import Call, Expr, IsNull, Property, Variable
from ..plan.nodes import Argument, LogicalNode, Match, Projection, Ranking, Search, SearchArm, SortKey, Top
from .rule import RuleCatalog, rule

SIMILARITIES = {"vector.similarity.cosine": "cosine", "vector.similarity.euclidean": "euclidean"}


@rule(on=Top)
def order_by_distance_to_knn(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Turn ORDER BY similarity LIMIT k over a label into a vector search."""
    match node:
        case Top(input=Match() as match, keys=(key,), limit=limit, skip=None) if key.descending:
            search = _search(match, key.expression, limit, catalog)
            return node if search is None else replace(node, input=search)
        case Top(input=Projection(Match() as match, items, True) as projection, keys=(key,), limit=limit, skip=None):
            search = _search(match, key.expression, limit, catalog) if key.descending else None
            if search is None or not all(_is_read(item, search.variable) for _, item in items):
                return node
            return replace(node, input=replace(projection, input=search))
        case _:
            return node


def sorts_by_similarity(keys: tuple[SortKey, ...]) -> bool:
    """Return whether this rule might apply to a sort if less stood between it and its pattern."""
    return len(keys) == 1 and type(key := keys[0].expression) is Call and key.function in SIMILARITIES


def _is_read(item: Expr, variable: str) -> bool:
    return item == Variable(variable) or (isinstance(item, Property) and item.subject == Variable(variable))


def _search(match: Match, key: Expr, limit: Expr, catalog: RuleCatalog) -> Search | None:
    """Return a vector search for the top ``limit`` rows of ``match`` by ``key``, or None if no index applies."""
    graph = match.graph
    if not isinstance(match.input, Argument) or len(graph.nodes) != 1 or graph.relationships:
        return None
    pattern = graph.nodes[0]
    match key:
        case Call(function, (Property(Variable(name), embedding), query)) if function in SIMILARITIES:
            if not is_row_independent(query):
                return None
            if pattern.variable != name or name in graph.arguments or len(pattern.labels) != 1:
                return None
            if graph.predicates != (IsNull(Property(Variable(name), embedding), True),):
                return None
            index = _index(catalog, pattern.labels[0], embedding, SIMILARITIES[function])
            return None if index is None else Search(match.input, name, Ranking((SearchArm(index, query),), limit))
        case _:
            return None


def _index(catalog: RuleCatalog, label: str, key: str, similarity: str) -> IndexDefinition | None:
    for index in catalog.indexes():
        if (
            index.kind is IndexKind.VECTOR
            and index.element is Element.NODE
            and index.labels == (label,)
            and index.keys == (key,)
            and "dimensions" in dict(index.options)  # otherwise a query of the wrong length would not fail
            and dict(index.options).get("similarity", "cosine") == similarity
        ):
            return index
    return None

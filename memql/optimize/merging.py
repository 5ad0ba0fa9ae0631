"""Decide whether a MERGE can process many rows at once, and find other plans for its match.

Batching requires that what one row creates matches only the rows with the same key, and those only once. Updates that
may change a key, such as ``SET n += row``, are checked at run time (``exec.writes.merge_keys``).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence

from msgspec.structs import replace

from memoradb.core.concurrency.pieces import checked
from memoradb.storage.view import Element

from ..exec.runtime.operator import Operator
from ..exec.scans.index_scan import NodeIndexSeek
from ..exec.scans.index_search import NodeIndexSearch, RelationshipIndexSearch
from ..exec.writes.merge import HUB_DEGREE_MIN
from ..exec.writes.merge_keys import KeyWrites, Place
from ..plan import nodes
from ..plan.expr import Expr, Literal, MapOf, Variable, free_variables, subqueries_in
from ..plan.nodes import LogicalNode, NewNode, NewRelationship, SetPropertiesItem, SetPropertyItem, UpdateItem
from ..plan.pattern import PatternGraph, PatternNode
from ..plan.properties import ANY, Effects, is_volatile, own_effects, update_expressions, update_writes
from .catalog import PlanningCatalog
from .eager import SelfConflict, read_conflict

RELATIONSHIPS_MAX = 16
"""Longer patterns run row by row, because the analysis compares all pairs of relationships."""


def merge_conflict(node: nodes.Merge) -> SelfConflict:
    """Return the condition under which a MERGE must run row by row."""
    elements, items, own = (*node.nodes, *node.relationships), node.on_create + node.on_match, frozenset(node.variables)
    keys = _entries(elements)
    names = [e.dynamic for e in elements if e.dynamic is not None]
    values = [value for _, value in keys] + names
    labels = Effects(frozenset(f"label:{x}" for n in node.nodes for x in ((ANY,) if n.dynamic else n.labels)))
    predicted = [item.value for item in _key_items(items, _places(node, True))]
    if (
        any(e.properties is not None and not isinstance(e.properties, MapOf) for e in elements)
        or (names and len(elements) > 1)
        or len(dict(keys)) < len(keys)
        or not all(isinstance(i.target, Variable) and i.target.name in own for i in items)
        or (keys and any(isinstance(i, SetPropertyItem) and not isinstance(i.key, Literal) for i in items))
        or labels.conflicts_with(Effects(writes=update_writes(items)))
        or any(free_variables(e) & own or is_volatile(e) for e in (*values, *predicted))
        or subqueries_in(tuple(predicted))
        or not _has_fixed_roles(node)
    ):
        return SelfConflict(True)
    read = values + update_expressions(items)
    created = own_effects(nodes.Create(node.input, node.nodes, node.relationships)).writes
    if read_conflict(read, created | update_writes(items)).always:
        return SelfConflict(True)
    # ON CREATE writes only new elements, which no input column holds. Rows that share a matched element take turns.
    return SelfConflict(subjects=read_conflict(read, update_writes(node.on_match)).subjects - own)


def _has_fixed_roles(node: nodes.Merge) -> bool:
    """Return whether a created relationship can match only at its own place and direction in the pattern."""
    if len(node.variables) == 1:
        return True  # the key of an undirected relationship ignores the order of its ends
    if len(node.relationships) > RELATIONSHIPS_MAX:
        return False
    labels = {n.variable: set(n.labels) for n in node.nodes}

    def fits(made: str, role: str) -> bool:
        return made not in labels or (role in labels and labels[role] <= labels[made])

    return not any(
        (made is not role and fits(made.source, role.source) and fits(made.target, role.target))
        or (node.undirected and fits(made.source, role.target) and fits(made.target, role.source))
        for made in node.relationships
        for role in node.relationships
        if made.type == role.type
    )


def joints(node: nodes.Merge) -> tuple[str, ...]:
    """Return the bound nodes between two relationships. There, parts created by different rows can form a match."""
    ends = Counter(name for r in node.relationships for name in dict.fromkeys((r.source, r.target)))
    return tuple(name for name, count in ends.items() if count > 1 and name not in node.variables)


def key_writes(node: nodes.Merge) -> tuple[KeyWrites, ...]:
    """Compile the parts of ON CREATE and ON MATCH that may change what later rows match."""
    parts = ((node.on_create, _places(node, False)), (node.on_match, _places(node, True)))
    return tuple(KeyWrites(found, places) for items, places in parts if (found := _key_items(items, places)))


def _entries(elements: Sequence[NewNode | NewRelationship]) -> list[tuple[Place, Expr]]:
    return [((e.variable, k), v) for e in elements if isinstance(e.properties, MapOf) for k, v in e.properties.entries]


def _places(node: nodes.Merge, any_role: bool) -> list[Place]:
    """Return the properties that decide a match. With ``any_role``, an element may match elsewhere in another row."""
    if not any_role or len(node.relationships) > RELATIONSHIPS_MAX:
        return [place for place, _ in _entries((*node.nodes, *node.relationships))]
    kinds = (node.nodes, node.relationships)
    return list(dict.fromkeys((e.variable, key) for kind in kinds for (_, key), _ in _entries(kind) for e in kind))


def _key_items(items: Sequence[UpdateItem], places: Sequence[Place]) -> list[SetPropertiesItem]:
    """Reduce ``items`` to the maps that they may write to ``places``."""
    keys: dict[str, set[str]] = {}
    for variable, key in places:
        keys.setdefault(variable, set()).add(key)
    found: list[SetPropertiesItem] = []
    for item in checked(items):
        if not isinstance(item.target, Variable) or not (wanted := keys.get(item.target.name)):
            continue
        match item:
            case SetPropertyItem(target, Literal(str(key)), value) if key in wanted:
                found.append(SetPropertiesItem(target, MapOf(((key, value),)), True))
            case SetPropertiesItem(_, MapOf(entries), merge):
                if (kept := tuple(entry for entry in entries if entry[0] in wanted)) or not merge:
                    found.append(replace(item, value=MapOf(kept)))
            case SetPropertiesItem():
                found.append(item)
            case _:
                pass
    return found


def other_matches(
    node: nodes.Merge, match: Operator, batched: bool, catalog: PlanningCatalog, plan: Callable[[LogicalNode], Operator]
) -> tuple[Operator | None, Operator | None]:
    """Return the plans ``Merge.seek`` and ``Merge.candidates``. They are needed only if ``match`` uses no index."""
    logical, keys = node.match, _entries((*node.nodes, *node.relationships))
    if not keys or not isinstance(logical, nodes.Match) or _seeks(match) or not catalog.enabled("merge_by_key"):
        return None, None
    graph = logical.graph
    for new in node.nodes if graph.arguments and len(node.relationships) <= RELATIONSHIPS_MAX else ():
        names = {key for (_, key), _ in _entries((new,))}
        indexes = (i for i in catalog.indexes() if i.element is Element.NODE and names.issuperset(i.keys))
        if not any(label in new.labels for i in indexes for label in i.labels):
            continue
        own = tuple(p for p in graph.predicates if free_variables(p) & set(node.variables) == {new.variable})
        start = nodes.Match(logical.input, PatternGraph((PatternNode(new.variable, new.labels),), (), own))
        rest = replace(
            graph,
            nodes=tuple(PatternNode(n.variable) if n.variable == new.variable else n for n in graph.nodes),
            predicates=tuple(p for p in graph.predicates if p not in own),
            arguments=graph.arguments | {new.variable},
        )
        seek = plan(nodes.Match(start, rest))
        if any(found.estimate is not None and found.estimate.rows <= HUB_DEGREE_MIN for found in _seeks(seek)):
            catalog.use("merge_by_key")
            return seek, None
    is_dynamic = any(element.dynamic for element in (*node.nodes, *node.relationships))
    if not batched or is_dynamic or not any(free_variables(value) for _, value in keys):
        return None, None
    catalog.use("merge_by_key")
    return None, plan(nodes.Match(nodes.Argument(tuple(sorted(graph.arguments))), replace(graph, predicates=())))


def _seeks(plan: Operator) -> list[Operator]:
    if isinstance(plan, (NodeIndexSeek, NodeIndexSearch, RelationshipIndexSearch)):
        return [plan]
    return [found for child in plan.children for found in _seeks(child)]

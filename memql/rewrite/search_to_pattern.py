"""Turn quantified paths and shortest paths into the repeated relationships of a pattern.

    PathSearch((a)((x)-[r]->(y) WHERE p)+(b))   =>   Projection(x, y as lists)
                                                       Match((a)-[r* WHERE p]->(b))

Holds if each repeated part is one relationship, and the path mode is neither ACYCLIC nor SIMPLE, and repeats no
relationship. A selector must ask for one path or for all of the least length, like ANY SHORTEST and ALL SHORTEST. The
path must then be that one part, and have no condition on whole paths. All spellings then have the form of ``*m..n``, so
the same rules, join ordering and algorithms apply to them.
"""

from __future__ import annotations

from memoradb.storage.view import Direction

from ..plan.expr import ONE, Call, Expr, Literal, PathOf, conjunction, conjuncts
from ..plan.nodes import LogicalNode, Match, PathSearch, PathStep, Projection, SearchedPath
from ..plan.path_terms import renamed
from ..plan.pattern import PatternGraph, PatternNode, PatternRelationship, hop_ends, hop_of
from ..plan.properties import asserts, expressions_of, is_volatile
from ..plan.transform import filtered
from ..syntax.ast_pattern import PathMode
from .rule import RuleCatalog, rule


@rule(on=PathSearch)
def search_to_pattern(node: LogicalNode, catalog: RuleCatalog) -> LogicalNode:
    """Turn quantified paths and shortest paths into the repeated relationships of a pattern."""
    if not isinstance(node, PathSearch) or not _is_plain(node.path):
        return node
    path = node.path
    names = [step.hops[0].variable if step.hops else step.nodes[0] for step in path.steps]
    shortest = None if path.count is None else "all" if path.groups else "one"
    relationships: list[PatternRelationship] = []
    predicates: list[Expr] = []
    items: list[tuple[str, Expr]] = [(path.variable, PathOf(tuple(names)))]
    for i, step in enumerate(path.steps):
        if step.hops:
            relationships.append(_relationship(step, names[i - 1], names[i + 1], shortest))
        if step.length is None:
            predicates += conjuncts(step.predicate)
        else:
            passed = Call("nodes", (PathOf(tuple(names[i - 1 : i + 2])),))
            items += [
                (step.nodes[0], Call("slice to", (passed, Literal(-1)))),
                (step.nodes[1], Call("tail", (passed,))),
            ]
    graph = PatternGraph(
        tuple(map(PatternNode, dict.fromkeys(names[::2]))),
        tuple(relationships),
        tuple(predicates),
        frozenset(path.bound),
        (frozenset(names[1::2]),) if len(relationships) > 1 else (),
    )
    return filtered(Projection(Match(node.input, graph), tuple(items), True), conjuncts(path.predicate))


def _is_plain(path: SearchedPath) -> bool:
    if not path.trail or path.mode not in (PathMode.WALK, PathMode.TRAIL):
        return False
    if any(len(step.hops) != i % 2 for i, step in enumerate(path.steps)):
        return False
    if any(is_volatile(test) or asserts(test) for test in expressions_of(path)):
        return False
    if path.count is None:
        return True
    is_one_repetition = len(path.steps) == 3 and path.steps[1].length is not None
    # A pattern filters a free end after the search, which would list the groups of all other nodes too.
    has_few_paths = not path.groups or len(path.bound) == 2
    return is_one_repetition and has_few_paths and path.count == ONE and not conjuncts(path.predicate)


def _relationship(step: PathStep, left: str, right: str, shortest: str | None) -> PatternRelationship:
    (hop,) = step.hops
    is_reversed = hop.direction is Direction.IN
    source, target = (right, left) if is_reversed else (left, right)
    direction = Direction.OUT if is_reversed else hop.direction
    hop_variable = hop_predicate = None
    if step.length is not None:
        hop_variable = hop_of(hop.variable)
        names = dict(zip((hop.variable, *step.nodes), (hop_variable, *hop_ends(hop_variable)), strict=True))
        if terms := conjuncts(step.predicate):
            hop_predicate = conjunction(tuple(renamed(term, names) for term in terms))
    return PatternRelationship(
        hop.variable,
        source,
        target,
        hop.types,
        direction,
        step.length,
        hop_variable,
        hop_predicate,
        shortest,
        is_reversed,
    )

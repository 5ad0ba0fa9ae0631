"""How rules find a repeated relationship below a node, and follow its length upwards."""

import pytest
from msgspec.structs import replace

from memoradb.memql.plan.expr import Call, ListOf, Literal, PathOf, Variable
from memoradb.memql.plan.nodes import Apply, ApplyKind, Argument, Match, Projection, Selection
from memoradb.memql.plan.path_terms import Part
from memoradb.memql.plan.pattern import Length, PatternGraph, PatternNode, PatternRelationship
from memoradb.memql.rewrite.repetitions import (
    DEPTH_MAX,
    absorbed,
    named_by,
    relationships_of,
    repetitions_below,
    resolved,
)

REPEATED = PatternRelationship("r", "a", "b", length=Length(1, 3), hop_variable="hop")
SINGLE = PatternRelationship("s", "b", "c")
GIVEN = PatternRelationship("given", "c", "d", length=Length(1, 3), hop_variable="other hop")
GRAPH = PatternGraph(tuple(map(PatternNode, "abcd")), (REPEATED, SINGLE, GIVEN), arguments=frozenset({"given"}))
MATCH = Match(Argument(("given",)), GRAPH)
X, Y = Variable("x"), Variable("y")
PATH = "MATCH p = (a:P {id: 0})-[r:R*1..4]->(b)"
FIRST = "RETURN length(p) AS hops ORDER BY hops"


def projected(node, depth):
    for number in range(depth):
        node = Projection(node, ((f"column {number}", Literal(number)),), True)
    return node


def absorb_x(pattern, term, is_guarded):
    return pattern, term == X


def test_only_the_patterns_own_repetitions_are_found_and_only_to_a_limited_depth():
    assert [found for *_, found in repetitions_below(projected(MATCH, DEPTH_MAX))] == [REPEATED]
    assert not list(repetitions_below(projected(MATCH, DEPTH_MAX + 1)))


@pytest.mark.parametrize("kind", ApplyKind)
def test_a_repetition_is_found_in_an_apply_that_passes_its_rows_on(kind):
    apply = Apply(Argument(("given",)), MATCH, kind, ("r",))
    assert bool(list(repetitions_below(apply))) == (kind in (ApplyKind.CROSS, ApplyKind.OPTIONAL))
    assert set(named_by(apply, apply.outer)) == {"given"}
    assert not named_by(apply, apply.inner)


@pytest.mark.parametrize(
    ("subject", "part", "members"),
    [
        (PathOf(tuple("arbsc")), Part.NODES, [REPEATED, SINGLE]),
        (PathOf(tuple("arb")), Part.LIST, []),
        (PathOf(("c", "given", "d")), Part.NODES, []),
        (Variable("r"), Part.LIST, [REPEATED]),
        (Variable("r"), Part.LENGTH, []),
        (Variable("s"), Part.LIST, []),
        (Variable("given"), Part.LIST, []),
    ],
)
def test_a_subject_consists_of_relationships_that_the_pattern_binds(subject, part, members):
    assert relationships_of(subject, part, GRAPH) == members


def test_an_expression_is_resolved_unless_that_makes_it_large():
    large, size = ListOf((Y,) * 2_000), Call("size", (Y,))
    below = (Selection(MATCH, Y), projected(MATCH, 1))
    assert resolved(X, (Projection(MATCH, (("x", size),), True), *below)) == size
    assert resolved(X, (Projection(MATCH, (("x", large),), True), *below)) is None
    assert resolved(large, below) is large


@pytest.mark.parametrize("item", ["rand()", "COUNT { (a)-->() }"])
def test_a_volatile_item_or_a_subquery_is_not_repeated(people, item):
    projection = people.plan(f"MATCH (a) RETURN {item} AS x").rewritten.input
    assert resolved(Variable(projection.items[0][0]), (projection, projected(MATCH, 1))) is None


def test_a_pattern_with_a_repetition_loses_the_predicates_that_it_absorbs():
    graph = replace(GRAPH, predicates=(X, Y))
    assert absorbed(replace(MATCH, graph=graph), absorb_x).graph.predicates == (Y,)
    plain = replace(MATCH, graph=replace(graph, relationships=(SINGLE,)))
    assert absorbed(plain, absorb_x) is plain


def test_a_selection_goes_if_the_pattern_below_its_projections_absorbs_it():
    near = projected(MATCH, DEPTH_MAX)
    assert absorbed(Selection(near, X), absorb_x) == near
    for node in (near, Selection(near, Y), Selection(projected(near, 1), X)):
        assert absorbed(node, absorb_x) is node


def test_a_pattern_may_learn_from_a_term_that_stays():
    narrowed = replace(MATCH, graph=GRAPH.with_relationship(replace(REPEATED, length=Length(1, 2))))
    assert absorbed(Selection(MATCH, X), lambda *_: (narrowed, False)) == Selection(narrowed, X)


def test_no_term_passes_a_volatile_projection(people):
    selection = Selection(people.plan(f"{PATH} RETURN rand()").rewritten.input, X)
    assert absorbed(selection, absorb_x) is selection


@pytest.mark.parametrize(
    ("text", "is_bounded"),
    [
        (f"{PATH} {FIRST} LIMIT 3", True),
        (f"{PATH}-[:IN]->() {FIRST} SKIP 1 LIMIT $k", True),
        (f"{PATH}-[:R*1..2]->() {FIRST} LIMIT 3", False),
        (f"{PATH} {FIRST} DESC LIMIT 3", False),
        (f"{PATH} {FIRST} LIMIT $k + 1", False),
        (f"{PATH} RETURN b.id ORDER BY b.id LIMIT 3", False),
        (f"{PATH} RETURN COUNT {{ (b)-->() }} AS degree ORDER BY degree LIMIT 3", False),
        (f"{PATH} WITH p, b ORDER BY b.id DESC, length(p) LIMIT 5 {FIRST} LIMIT 3", False),
        (f"{PATH} WHERE rand() < 1 {FIRST} LIMIT 3", False),
        (f"CREATE (:Log) WITH 1 AS one {PATH} {FIRST} LIMIT 3", False),
        (f"MATCH p = ANY SHORTEST (:P {{id: 0}})-[:R]->+() {FIRST} LIMIT 3", False),
    ],
)
def test_a_top_ends_the_search_only_if_it_keeps_the_least_lengths(people, text, is_bounded):
    assert ("length_bound" in people.checked(text, k=2).rules) == is_bounded

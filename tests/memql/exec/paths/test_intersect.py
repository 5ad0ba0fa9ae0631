"""Multiway intersection gives the same rows as expanding one relationship and checking the others."""

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from msgspec.structs import replace

from memoradb.core.values import NodeRef
from memoradb.memql.exec.paths import common_neighbours, intersect
from memoradb.memql.exec.paths import connecting_relationships as between
from memoradb.memql.exec.paths.connecting_relationships import ranked
from memoradb.memql.exec.paths.expand import Expand, ExpandInto
from memoradb.memql.exec.paths.intersect import Intersect, Leg
from memoradb.memql.exec.rows.filter import Filter
from memoradb.memql.exec.runtime.operator import Frame
from memoradb.memql.exec.scans.node_scan import ArgumentScan, NodeScan
from memoradb.memql.plan.expr import Call, Variable, conjunction
from memoradb.storage.view import Direction
from tests.memql.exec.simple_graph import SimpleGraph, a_context, a_frame, same_at_every_bound

NODES = 5
nodes = st.lists(st.sampled_from([(), ("A",), ("A", "B"), ("B",)]), min_size=NODES, max_size=NODES)
edges = st.lists(st.tuples(st.sampled_from("TU"), st.integers(0, NODES - 1), st.integers(0, NODES - 1)), max_size=12)
graphs = st.builds(lambda n, e: SimpleGraph([(labels, {}) for labels in n], e), nodes, edges)
directions = st.sampled_from(list(Direction))
some_types = st.sampled_from([(), ("T",), ("T", "U")])
labels = st.sampled_from([(), ("A",), ("A", "B")])


@pytest.fixture(params=["as it is", "by marks", "by search", "many tables"])
def look_up(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> str:
    """Force each strategy for looking up node pairs in turn."""
    if request.param in ("by marks", "by search", "many tables"):
        monkeypatch.setattr(between, "UNCOUNTED_MAX", 0)
    if request.param == "by marks":
        monkeypatch.setattr(between, "SORT_NS", 1_000_000)
    elif request.param == "by search":
        monkeypatch.setattr(between, "TABLE_NS", 1_000_000_000)
    elif request.param == "many tables":
        monkeypatch.setattr(between, "SORT_NS", 1_000_000)
        monkeypatch.setattr(between, "CELLS", 7)
    return request.param


def pairs() -> NodeScan:
    return NodeScan(NodeScan(ArgumentScan(), "a"), "b")


@pytest.mark.usefixtures("look_up")
@settings(max_examples=25)
@given(graphs, some_types, some_types, directions, directions, labels)
def test_two_legs_meet_where_a_hop_and_a_test_do(graph, first, second, one, other, wanted):
    def intersected():
        legs = (Leg("a", "r", first, one, True), Leg("b", "s", second, other, True))
        return Intersect(pairs(), "c", legs, wanted)

    def followed():
        return ExpandInto(Expand(pairs(), "a", "r", "c", first, one, wanted), "b", "s", "c", second, other)

    names = ("a", "b", "c", "r", "s")
    assert same_at_every_bound(intersected, graph, *names) == same_at_every_bound(followed, graph, *names)


@pytest.mark.usefixtures("look_up")
@settings(max_examples=25)
@given(graphs, directions, directions, directions)
def test_three_legs_with_relationships_that_differ(graph, one, other, third):
    def intersected():
        legs = (
            Leg("a", "r", (), one, True, ("q",)),
            Leg("b", "s", (), other, True, ("q", "r")),
            Leg("a", "t", (), third, True, ("r", "s")),
        )
        return Intersect(Expand(NodeScan(ArgumentScan(), "a"), "a", "q", "b", (), Direction.OUT), "c", legs)

    def followed():
        start = Expand(NodeScan(ArgumentScan(), "a"), "a", "q", "b", (), Direction.OUT)
        hop = Expand(start, "a", "r", "c", (), one, (), ("q",))
        return ExpandInto(ExpandInto(hop, "b", "s", "c", (), other, ("q", "r")), "a", "t", "c", (), third, ("r", "s"))

    names = ("a", "b", "c", "q", "r", "s", "t")
    assert same_at_every_bound(intersected, graph, *names) == same_at_every_bound(followed, graph, *names)


@pytest.mark.usefixtures("look_up")
@settings(max_examples=25)
@given(graphs, some_types, directions, st.booleans(), st.booleans())
def test_what_nothing_reads_is_a_weight_or_a_row_less(graph, types, direction, node, relationship):
    def intersected(target, shown):
        legs = (Leg("a", "r", types, direction, shown), Leg("b", "s", types, Direction.OUT))
        return lambda: Intersect(pairs(), target, legs)

    dead = same_at_every_bound(intersected("c" if node else None, relationship), graph, "a", "b")
    assert dead == same_at_every_bound(intersected("c", True), graph, "a", "b")


@settings(max_examples=60)
@given(graphs, some_types, some_types, directions, directions, labels, st.sampled_from([1, 7, 1 << 20]))
def test_a_sparse_product_counts_the_rows_of_an_intersection(graph, first, second, one, other, wanted, size):
    def intersected(target):
        legs = (Leg("a", "r", first, one), Leg("b", "s", second, other))
        return lambda: Intersect(pairs(), target, legs, wanted)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(intersect, "pays_off", lambda *_: True)
        patch.setattr(common_neighbours, "SCANNED_MIN", 0)
        patch.setattr(common_neighbours, "CELLS", size)
        patch.setattr(common_neighbours, "STEP_NEIGHBOURS", size)
        counted = same_at_every_bound(intersected(None), graph, "a", "b")
    assert counted == same_at_every_bound(intersected("c"), graph, "a", "b")


@pytest.mark.parametrize("way", ["on the matches", "on the lists", "sieved", "multiplied"])
@settings(max_examples=40)
@given(graphs, some_types, directions, directions, labels, st.sampled_from([(0,), (1,), (0, 1)]))
def test_conditions_on_legs_keep_what_a_later_filter_would(way, graph, types, one, other, wanted, conditional):
    tests = [Call("<", (Call("id", (Variable(x),)), Call("id", (Variable(y),)))) for x, y in ("ac", "sc")]
    legs = (Leg("a", "r", types, one), Leg("b", "s", (), other))
    target = None if way == "multiplied" else "c"

    def early():
        narrowed = [
            replace(leg, condition=tests[i], far_end="c") if i in conditional else leg for i, leg in enumerate(legs)
        ]
        return Intersect(pairs(), target, tuple(narrowed), wanted)

    def late():
        matches = Intersect(pairs(), "c", (legs[0], replace(legs[1], shown=True)), wanted)
        return Filter(matches, conjunction(tuple(tests[i] for i in conditional)))

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(intersect, "pays_to_filter", lambda *_: way != "on the matches")
        patch.setattr(intersect, "pays_off", lambda *_: True)
        patch.setattr(common_neighbours, "SCANNED_MIN", 0)
        if way == "sieved":
            patch.setattr(intersect, "SIEVE_NEIGHBOURS_MIN", 0)
        columns = ("a", "b", target) if target else ("a", "b")
        assert same_at_every_bound(early, graph, *columns) == same_at_every_bound(late, graph, *columns)


@given(graphs, st.lists(st.one_of(st.none(), st.integers(0, NODES - 1)), min_size=1, max_size=4))
def test_null_leads_nowhere_and_argument_rows_stay_apart(graph, starts):
    def frame():
        return a_frame(a=[None if i is None else NodeRef(i) for i in starts], b=[NodeRef(i or 0) for i in starts])

    def intersected():
        legs = (Leg("a", "r", (), Direction.OUT), Leg("b", "s", (), Direction.BOTH))
        return Intersect(ArgumentScan(("a", "b")), "c", legs)

    expected = [
        (row, NodeRef(c))
        for row, a in enumerate(starts)
        if a is not None
        for _, c in graph.steps(a, None, Direction.OUT)
        for _, x in graph.steps(a, None, Direction.BOTH)
        if x == c
    ]
    assert same_at_every_bound(intersected, graph, "c", frame=frame) == sorted(expected, key=repr)


@pytest.mark.usefixtures("look_up")
@settings(max_examples=25)
@given(
    graphs,
    st.lists(st.tuples(st.integers(0, NODES - 1), st.integers(0, NODES - 1)), max_size=12),
    some_types,
    directions,
)
def test_each_pair_has_its_relationships(graph, asked, types, direction):
    starts, ends = (np.array([pair[i] for pair in asked], np.int64) for i in (0, 1))
    found = between.between(starts, ends, types, direction, a_context(graph))
    got = sorted(
        (int(p), int(r)) for positions, relationships in found for p, r in zip(positions, relationships, strict=True)
    )
    steps = [list(graph.steps(start, types or None, direction)) for start, _ in asked]
    assert got == sorted((i, r) for i, (_, end) in enumerate(asked) for r, node in steps[i] if node == end)


@given(st.lists(st.integers(0, 50)), st.booleans())
def test_places_among_the_different_values(values, spread):
    array = np.array(values, np.int64) * (1_000_000 if spread else 1)
    different, place = ranked(array)
    assert different.tolist() == sorted(set(array.tolist()))
    assert different.take(place).tolist() == array.tolist()


def test_nodes_outside_the_pattern_do_not_prevent_a_sparse_product(monkeypatch):
    products = []
    multiply = common_neighbours._multiply
    monkeypatch.setattr(common_neighbours, "_multiply", lambda *arguments: products.append(multiply(*arguments)))
    monkeypatch.setattr(common_neighbours, "CELLS", 1_024)
    edges = [("T", a, b) for a in range(30) for b in range(30) if a != b]
    graph = SimpleGraph([(("A",), {})] * 30 + [((), {})] * 2_000, edges)
    starts = NodeScan(ArgumentScan(), "a", ("A",))
    legs = (Leg("a", "r", (), Direction.OUT), Leg("b", "s", (), Direction.OUT))
    operator = Intersect(Expand(starts, "a", None, "b", (), Direction.OUT), None, legs)
    context = a_context(graph)
    assert sum(int(batch.weight.sum()) for batch in operator.run(Frame.top(), context)) == 30 * 29 * 28 and products

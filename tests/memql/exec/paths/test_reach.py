"""Reachability finds the same endpoints as trail enumeration, even with self-loops and parallel edges."""

from math import inf

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.concurrency.cancellation import Cancellation
from memoradb.core.errors import Cancelled
from memoradb.core.values import NodeRef
from memoradb.memql.exec.paths import components, groups, reach
from memoradb.memql.exec.paths.reach import Looks, Reach
from memoradb.memql.exec.paths.var_expand import VarLengthExpand
from memoradb.memql.exec.paths.witnessed import Witnessed
from memoradb.memql.exec.runtime import sparse_array
from memoradb.memql.exec.runtime.operator import Frame
from memoradb.memql.exec.scans.node_scan import ArgumentScan, NodeScan
from memoradb.memql.options import Options
from memoradb.memql.plan.expr import Call, Literal, Variable
from memoradb.storage.view import Direction
from tests.memql.exec.simple_graph import SimpleGraph, a_context, a_frame, rows_of, run, same_at_every_bound

few = settings(max_examples=15, suppress_health_check=[HealthCheck.function_scoped_fixture])
NODES = 6
nodes = st.lists(st.sampled_from([(), ("A",), ("A", "B"), ("B",)]), min_size=NODES, max_size=NODES)
edges = st.lists(st.tuples(st.sampled_from("TU"), st.integers(0, NODES - 1), st.integers(0, NODES - 1)), max_size=10)
graphs = st.builds(lambda n, e: SimpleGraph([(labels, {}) for labels in n], e), nodes, edges)
directions = st.sampled_from(list(Direction))
some_types = st.sampled_from([(), ("T",), ("T", "U"), ("Absent",)])
lows = st.integers(0, 3)
highs = st.sampled_from([1, 2, 3, None])
some_labels = st.sampled_from([(), ("A",), ("A", "B")])


@pytest.fixture(autouse=True, params=["usual", "sparse", "crowded"])
def sizes(request, monkeypatch):
    """Let the state stay sparse for a few steps, or let groups outgrow their memory."""
    if request.param == "sparse":
        monkeypatch.setattr(sparse_array, "FREE_BYTES", -1_200)
        monkeypatch.setattr(sparse_array, "BYTES_PER_KEY", 1)
    if request.param == "crowded":
        monkeypatch.setattr(groups, "GROUP_BYTES", 200)
        monkeypatch.setattr(groups, "SHRINKING", 2)


def scan(variable: str = "a") -> NodeScan:
    return NodeScan(ArgumentScan(), variable)


@few
@given(graphs, some_types, directions, lows, highs, some_labels)
def test_the_ends_are_those_of_trails_each_once(graph, types, direction, low, high, labels):
    ends = same_at_every_bound(
        lambda: Reach(scan(), "a", None, "b", types, direction, low, high, target_labels=labels), graph, "a", "b"
    )
    trails = VarLengthExpand(scan(), "a", None, "b", types, direction, low, high, target_labels=labels)
    assert ends == sorted(set(run(trails, graph, "a", "b")), key=repr)


@pytest.mark.parametrize("work", [0, inf])
@few
@given(graph=graphs, types=some_types, direction=directions, low=lows, high=highs)
def test_a_bound_end_is_found_where_a_trail_leads_to_it(monkeypatch, work, graph, types, direction, low, high):
    monkeypatch.setattr(reach, "shared_work", lambda *_: work)  # decides where the bidirectional searches stop
    pairs = NodeScan(scan(), "b")
    ends = same_at_every_bound(
        lambda: Reach(pairs, "a", None, "b", types, direction, low, high, into=True), graph, "a", "b"
    )
    trails = VarLengthExpand(pairs, "a", None, "b", types, direction, low, high, into=True)
    assert ends == sorted(set(run(trails, graph, "a", "b")), key=repr)


@few
@given(graphs, directions, lows, highs, some_labels)
def test_an_end_that_nothing_reads_leaves_one_row_where_there_is_any(graph, direction, low, high, labels):
    ends = same_at_every_bound(
        lambda: Reach(scan(), "a", None, None, (), direction, low, high, target_labels=labels), graph, "a"
    )
    trails = VarLengthExpand(scan(), "a", None, None, (), direction, low, high, target_labels=labels)
    assert ends == sorted(set(run(trails, graph, "a")), key=repr)


@few
@given(graphs, directions, lows, highs, some_labels, st.integers(0, 30))
def test_whether_a_label_lies_within_reach_is_the_same_by_a_set_of_sources(graph, direction, low, high, labels, paid):
    plan = Reach(scan(), "a", None, None, ("T",), direction, low, high, target_labels=labels)
    context = a_context(graph, 2, unchanging=True)
    context.kept(plan, Looks).relationships = paid  # the set is built once this exceeds the relationship count
    by_set = sorted(rows_of(plan.run(Frame.top(), context), "a", bound=2), key=repr)
    assert by_set == sorted(run(plan, graph, "a"), key=repr)
    assert by_set == sorted(
        set(
            run(
                VarLengthExpand(scan(), "a", None, None, ("T",), direction, low, high, target_labels=labels), graph, "a"
            )
        ),
        key=repr,
    )


@few
@given(graphs, directions, lows, highs, st.integers(0, 9))
def test_a_hop_that_a_predicate_forbids_is_not_there(graph, direction, low, high, forbidden):
    def forbids(operator, target):
        hop = Call("<>", (Call("id", (Variable("hop"),)), Literal(100 + forbidden)))
        return lambda: operator(target, hop)

    def ends_of(target, hop):
        return Reach(scan(), "a", None, target, (), direction, low, high, "hop", hop)

    def trails(target, hop):
        return VarLengthExpand(scan(), "a", None, target, (), direction, low, high, "hop", hop)

    ends = same_at_every_bound(forbids(ends_of, "b"), graph, "a", "b")
    assert ends == sorted(set(run(forbids(trails, "b")(), graph, "a", "b")), key=repr)
    assert {row[:2] for row in ends} == set(same_at_every_bound(forbids(ends_of, None), graph, "a"))
    hop = Call("<>", (Call("id", (Variable("hop"),)), Literal(100 + forbidden)))
    pairs = Reach(NodeScan(scan(), "b"), "a", None, "b", (), direction, low, high, "hop", hop, into=True)
    assert ends == same_at_every_bound(lambda: pairs, graph, "a", "b")


@few
@given(graphs, directions, lows, highs)
def test_rows_with_one_source_share_a_search_and_keep_their_own_row(graph, direction, low, high):
    def frame():
        return a_frame(a=[NodeRef(2), NodeRef(0), NodeRef(2)])

    def plan():
        return Reach(ArgumentScan(("a",)), "a", None, "b", (), direction, low, high)

    found = same_at_every_bound(plan, graph, "b", frame=frame)
    alone = [run(plan(), graph, "b", frame=a_frame(a=[NodeRef(slot)])) for slot in (2, 0, 2)]
    assert found == sorted(((row, b) for row, rows in enumerate(alone) for _, b in rows), key=repr)


@few
@given(graphs, directions, highs)
def test_who_wants_only_one_row_gets_at_least_that(graph, direction, high):
    plan = Reach(ArgumentScan(("a",)), "a", None, "b", (), direction, 1, high)
    frame = a_frame(a=[NodeRef(slot) for slot in range(NODES)]).asked(1)
    assert frame.demand is not None
    satisfied = set()
    for batch in plan.run(frame, a_context(graph, 2)):
        satisfied |= set(batch.rows().tolist())
        frame.demand.satisfied[batch.rows()] = True
    everything = run(plan, graph, frame=a_frame(a=[NodeRef(slot) for slot in range(NODES)]))
    assert satisfied == {row[0] for row in everything}


@pytest.mark.parametrize("lists_trails", [True, False])
@few
@given(graph=graphs, direction=directions, low=lows, high=st.integers(1, 5), into=st.booleans(), each=st.booleans())
def test_lengths_are_those_of_the_trails(lists_trails, graph, direction, low, high, into, each):
    shape = (NodeScan(scan(), "b") if into else scan(), "a", "r", "b", (), direction, low, high)
    expected = set(run(VarLengthExpand(*shape, into=into, length_only=True), graph, "a", "b", "r"))
    if not each:
        expected = {min(other for other in expected if other[:3] == row[:3]) for row in expected}
    with pytest.MonkeyPatch.context() as patch:
        if not lists_trails:  # as in a dense graph
            patch.setattr(Witnessed, "_listed", lambda *_: None)
        found = run(Reach(*shape, into=into, length_only=True, each_length=each), graph, "a", "b", "r")
    assert sorted(found, key=repr) == sorted(expected, key=repr)


@few
@given(graphs, directions, lows, highs)
def test_components_lose_no_cycle(graph, direction, low, high):
    trails = VarLengthExpand(scan(), "a", None, "b", (), direction, low, high)
    expected = sorted((row[:2] for row in run(trails, graph, "a", "b") if row[1] == row[2]), key=repr)
    shape = (scan(), "a", None, "a", (), direction, low, high)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(components, "CYCLES_MANY", 1)
        assert sorted(run(VarLengthExpand(*shape, into=True), graph, "a"), key=repr) == expected
        assert run(Reach(*shape, into=True), graph, "a") == sorted(set(expected), key=repr)


class Watching(SimpleGraph):
    """Records the number of relationships that each step expands."""

    sizes: list[int]

    def far_ends(self, sources, types, direction):
        found = super().far_ends(sources, types, direction)
        self.sizes.append(len(found))
        return found


def test_a_step_takes_a_bounded_number_of_relationships_and_can_be_cancelled():
    # A binary tree of 2,000 nodes: levels of up to a thousand.
    graph = Watching([((), {})] * 2_000, [("T", (i - 1) // 2, i) for i in range(1, 2_000)])
    graph.sizes = []
    plan = Reach(ArgumentScan(("a",)), "a", None, "b", ("T",), Direction.OUT, 1, None)
    frame = Frame(a_frame(a=[NodeRef(0)]).argument, 1)
    assert len(rows_of(plan.run(frame, a_context(graph, 16)), "b", bound=16)) == 1_999
    assert max(graph.sizes) <= 16
    cancellation = Cancellation(ManualClock())
    batches = plan.run(frame, a_context(graph, 16, cancellation=cancellation))
    next(batches)
    cancellation.cancel()
    with pytest.raises(Cancelled):
        list(batches)


def a_graph_with_a_large_part(db):
    """Create 300 pairs, then a dense part of 60 nodes, then more pairs: searches of very different sizes."""
    db.execute("UNWIND range(0, 1259) AS i CREATE (:N {id: i})")
    db.execute("CREATE INDEX FOR (n:N) ON (n.id)")
    pairs = [[i, i + 1] for i in (*range(0, 600, 2), *range(660, 1260, 2))]
    pairs += [[600 + i, 600 + (i * step + 1) % 60] for i in range(60) for step in (1, 7, 11)]
    link = "UNWIND $pairs AS p MATCH (a:N {id: p[0]}), (b:N {id: p[1]}) CREATE (a)-[:R]->(b)"
    db.execute(link, {"pairs": pairs})


@pytest.mark.parametrize(
    "text",
    [
        "MATCH p = ANY SHORTEST (a:N)-[:R]-+(b) RETURN a.id, b.id, length(p)",
        "MATCH p = ANY SHORTEST (a:N)-[:R]->{2,}(b) RETURN a.id, b.id, length(p)",
        "MATCH p = SHORTEST 2 (a:N)-[:R]->+(b) WHERE a.id % 9 = 0 RETURN a.id, b.id, length(p)",
        "MATCH (a:N), (b:N {id: a.id + 9}) MATCH p = allShortestPaths((a)-[:R*]-(b)) RETURN a.id, size(nodes(p))",
    ],
)
def test_a_memory_limit_that_is_reached_in_the_middle_loses_and_doubles_no_row(text):
    with memoradb.open() as db:
        a_graph_with_a_large_part(db)
        expected = sorted(db.execute(text).rows)
        assert sorted(db.execute(text, options=Options(memory_bytes_max=600_000)).rows) == expected

"""What the operators for a repeated relationship emit, and which work they skip."""

import pytest

from memoradb.core.values import NodeRef, RelationshipRef
from memoradb.memql.exec.paths.reach import Reach
from memoradb.memql.exec.paths.var_expand import VarLengthExpand
from memoradb.memql.exec.runtime.operator import ColumnUse
from memoradb.memql.exec.scans.node_scan import ArgumentScan, NodeScan
from memoradb.memql.plan.expr import TRUE, Call, Variable
from memoradb.storage.view import Direction
from tests.memql.exec.simple_graph import Watched, a_context, a_frame, linked, run

DIAMOND = linked((0, 1), (0, 2), (1, 3), (2, 3), (3, 4))
PATTERN = {
    "input": ArgumentScan(),
    "source": "a",
    "relationship": None,
    "target": "b",
    "types": (),
    "direction": Direction.OUT,
    "low": 1,
    "high": 3,
}
READS_ROW = Call("=", (Variable("a"), Variable("a")))


def trails(**fields):
    return VarLengthExpand(**PATTERN | fields)


def reach(**fields):
    return Reach(**PATTERN | fields)


def across():
    return a_frame(a=[NodeRef(0)], end=[NodeRef(4)], used=[RelationshipRef(4)])


@pytest.mark.parametrize(
    ("fields", "weights"),
    [
        ({}, [2, 2, 2]),
        ({"low": 2}, [2, 2]),
        ({"high": None}, [2, 2, 2]),
        ({"low": 0, "high": 0}, [1]),
        ({"low": 3, "high": 2}, []),
        ({"target": "end", "into": True}, [2]),
        ({"target_labels": ("Absent",)}, []),
        ({"unique": ("used",)}, [2, 2]),
        ({"relationship": "r"}, [1] * 6),
        ({"target": "b", "high": 2}, [1] * 4),
    ],
)
def test_trails_of_which_nothing_is_read_become_a_weight_for_each_length(fields, weights):
    batches = trails(**{"target": None} | fields).run(across(), a_context(DIAMOND))
    assert [weight for batch in batches for weight in batch.weights()] == weights


def test_a_consumer_that_is_never_satisfied_gets_every_trail():
    assert len(run(trails(relationship="r"), DIAMOND, frame=across().asked(1))) == 6


@pytest.mark.parametrize("make", [trails, reach])
def test_null_sources_start_no_search(make):
    view = Watched(DIAMOND)
    assert not run(make(hop_predicate=READS_ROW), view, frame=a_frame(a=[None])) and not view.uses


@pytest.mark.parametrize("make", [trails, reach])
def test_an_unread_length_gets_no_column(make):
    (batch,) = make(length_only=True).run(a_frame(a=[NodeRef(0)]), a_context(DIAMOND))
    assert set(batch.columns) == {"a", "b"}


@pytest.mark.parametrize(
    ("relationship", "length_only", "is_shown"), [("r", True, True), ("r", False, False), (None, True, False)]
)
def test_the_plan_shows_when_a_variable_holds_the_length(relationship, length_only, is_shown):
    assert trails(relationship=relationship, length_only=length_only).describe().endswith("length") is is_shown


@pytest.mark.parametrize(("into", "reads", "binds"), [(False, "a", "b"), (True, "ab", "")])
def test_a_bound_target_is_read_and_a_free_one_is_bound(into, reads, binds):
    assert trails(into=into).column_use == ColumnUse(frozenset(reads), frozenset(binds), frozenset())


@pytest.mark.parametrize(
    ("fields", "makes_rows"),
    [({}, True), ({"into": True}, False), ({"target": None}, False), ({"into": True, "each_length": True}, True)],
)
def test_reachability_makes_rows_for_new_targets_or_for_each_length(fields, makes_rows):
    assert reach(**fields).makes_rows is makes_rows


@pytest.mark.parametrize(
    ("fields", "ends"),
    [
        ({}, [1, 2, 3, 4]),
        ({"low": 0}, [0, 1, 2, 3, 4]),
        ({"low": 2}, [3, 4, 4, 4]),
        ({"direction": Direction.BOTH, "high": 1}, [0, 0, 1, 1, 2, 2, 3, 3, 3, 4]),
        ({"hop_predicate": READS_ROW, "high": 1}, [1, 2, 3, 3, 4]),
        ({"drops_input": False, "high": 1}, [1, 2, 3, 3, 4]),
    ],
)
def test_all_sources_share_one_search_only_if_it_need_not_know_where_it_began(fields, ends):
    operator = reach(input=NodeScan(ArgumentScan(), "a"), **{"drops_input": True} | fields)
    assert sorted(end.slot for _, end in run(operator, DIAMOND, "b")) == ends


def test_argument_rows_keep_their_own_ends():
    found = run(reach(drops_input=True, high=1), DIAMOND, "b", frame=a_frame(a=[NodeRef(1), NodeRef(2)]))
    assert found == [(0, NodeRef(3)), (1, NodeRef(3))]


@pytest.mark.parametrize(("condition", "is_backward"), [(None, True), (TRUE, True), (READS_ROW, False)])
def test_fruitless_searches_give_way_to_a_backward_one_unless_they_read_the_row(condition, is_backward):
    view = Watched(DIAMOND)
    operator = reach(
        input=NodeScan(ArgumentScan(), "a"), target=None, target_labels=("Absent",), hop_predicate=condition
    )
    assert not run(operator, view)
    assert bool(view.uses["nodes_with_label"]) is is_backward

"""Index operators read little for a consumer that stops early, and everything for one that does not."""

import pytest

import memoradb
from memoradb.core.spaces import Spaces
from memoradb.memql.exec.scans.index_lookup import ById, Lookup
from memoradb.memql.exec.scans.index_order import IndexOrder
from memoradb.memql.exec.scans.index_scan import NodeIndexSeek
from memoradb.memql.exec.scans.index_search import NodeIndexSearch
from memoradb.memql.exec.scans.node_scan import ArgumentScan
from memoradb.memql.exec.scans.ordered_scan import OrderedIndexScan
from memoradb.memql.plan.expr import Literal, Variable
from memoradb.storage.index.interval import EVERYTHING
from memoradb.storage.view import Element
from tests.memql.exec.simple_graph import Given, Watched, a_context, a_frame, run

VALUE = Variable("v")


@pytest.fixture(scope="module")
def view():
    with memoradb.open() as db:
        db.execute("CREATE INDEX common FOR (n:A) ON (n.x)")
        db.execute("CREATE INDEX pair FOR (n:A) ON (n.x, n.i)")
        db.execute("CREATE INDEX serial FOR (n:A) ON (n.i)")
        db.execute(
            "UNWIND range(0, 19) AS i CREATE (:A {i: i, x: i % 4, space: CASE i WHEN 19 THEN 'few' ELSE 'most' END})"
        )
        db.execute("CALL db.awaitIndexes()")
        yield db.storage.snapshot()


@pytest.fixture(scope="module")
def order(view):
    return IndexOrder(next(index for index in view.indexes() if index.name == "serial"), False, "skipped")


def seek(**fields):
    return NodeIndexSeek(ArgumentScan(), "n", "common", VALUE, **fields)


def search(index="common", keys=("x",), many=False):
    return NodeIndexSearch(ArgumentScan(), "n", Lookup(index, keys, (many,)), (VALUE,))


@pytest.mark.parametrize(
    ("operator", "values", "sizes"),
    [
        (seek(), [1], [1, 4]),
        (seek(), [1, 2], [10]),
        (seek(many=True), [[1, 2]], [10]),
        (search(), [1], [1, 4]),
        (search(), [1, 2], [10]),
        (search(many=True), [[1, 2]], [10]),
        (search("pair", ("x", "i")), [1], [5]),
        (NodeIndexSearch(ArgumentScan(), "n", ById(Element.NODE), (VALUE,)), [1], [1]),
    ],
)
def test_only_the_holders_of_one_value_come_in_growing_batches(view, operator, values, sizes):
    frame = a_frame(v=values)
    assert [batch.length for batch in operator.run(frame.asked(1), a_context(view))] == sizes
    assert run(operator, view, "n", frame=frame.asked(1)) == run(operator, view, "n", frame=frame)


def test_a_unique_value_is_sought_without_a_bitmap(view):
    watched, operator = Watched(view), NodeIndexSeek(ArgumentScan(), "n", "serial", Literal(1), unique=True)
    assert len(run(operator, watched, frame=a_frame().asked(1))) == 1 and not watched.uses["index_holders"]


@pytest.mark.parametrize(
    ("inner", "limit", "arguments", "falls_back"),
    [
        (ArgumentScan(), 2, 1, False),
        (ArgumentScan(), 6, 1, True),
        (ArgumentScan(), 2, 2, True),
        (Given([]), 2, 1, True),
    ],
)
def test_an_ordered_scan_falls_back_unless_few_elements_serve_one_row(view, order, inner, limit, arguments, falls_back):
    fallback = Given([a_frame(n=["fallback"]).argument])
    operator = OrderedIndexScan(inner, fallback, "n", (order,), (Literal(limit),), False, None, (), scanned_max=5)
    found = run(operator, view, "n", frame=a_frame(v=[0] * arguments))
    if falls_back:
        assert found == [(0, "fallback")]
    else:
        assert [node.slot for _, node in found] == [0, 1]


@pytest.mark.parametrize(("space", "slots", "leaves_index"), [("few", [19], True), ("most", list(range(19)), False)])
def test_the_index_is_left_when_a_guard_hides_most_of_its_entries(view, order, space, slots, leaves_index):
    watched = Watched(view.guarded(Spaces.of(space)))
    assert [slot for page in order.pages(watched, EVERYTHING, 2, 2) for slot in page] == slots
    assert bool(watched.uses["nodes_with_label"]) is leaves_index


def test_the_value_of_a_single_element_is_not_read_to_sort_it(view, order):
    watched = Watched(view)
    assert next(order.pages(watched, EVERYTHING, 1, 1)).tolist() == [0] and not watched.uses["property"]

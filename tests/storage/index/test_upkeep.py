"""Which changes concern an index."""

import pytest

from memoradb.storage.index.upkeep import touches
from memoradb.storage.overlay import Overlay
from memoradb.storage.view import Element, IndexDefinition, IndexKind
from tests.storage.graphs import a_graph, star
from tests.storage.workload import slots


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        (lambda view: view.set_item(Element.NODE, 0, "k", 1), True),
        (lambda view: view.set_item(Element.NODE, 0, "other", 1), False),
        (lambda view: view.set_item(Element.RELATIONSHIP, 0, "k", 1), False),
        (lambda view: view.create_node(["A"], {"k": 1}), True),
        (lambda view: view.create_node(["B"], {"k": 1}), False),
        (lambda view: view.add_labels(slots(0), ["A"]), True),
        (lambda view: view.add_labels(slots(0), ["B"]), False),
    ],
)
def test_only_a_change_to_its_key_or_label_touches_an_index(change, expected):
    index = IndexDefinition("i", IndexKind.RANGE, Element.NODE, ("A",), ("k",))
    with a_graph(2, T=star(1)) as db:
        view = Overlay(db.storage.snapshot())
        change(view)
        assert touches(view.changeset(), index) == expected

"""A transaction's expansions include its own changes, and read no more than they need."""

import pytest

from memoradb.storage.overlay import Overlay
from memoradb.storage.store.snapshot import Snapshot
from memoradb.storage.view import Direction
from tests.memql.work import peak_bytes
from tests.storage.graphs import a_graph, star
from tests.storage.work import calls_to
from tests.storage.workload import slots


@pytest.mark.parametrize(
    ("direction", "expected"), [(Direction.OUT, [1, 3, 1]), (Direction.IN, [1, 4, 1]), (Direction.BOTH, [1, 3, 4, 1])]
)
def test_own_loops_count_once_and_deleted_relationships_never(direction, expected):
    with a_graph(5, T=[(1, 0), (2, 1), (1, 1), (1, 3), (4, 1)]) as db:
        view = Overlay(db.storage.snapshot())
        view.delete_relationships(slots(0, 1))
        view.create_relationship("T", 1, 1, {})
        assert view.expand(slots(1), None, direction).node.tolist() == expected
        assert set(view.far_ends(slots(1), None, direction)) == set(expected)
        assert view.degrees(slots(1), None, direction).tolist() == [len(expected)]
        assert calls_to(Snapshot.expand, view.degrees, slots(1), None, direction) == 0


def test_a_late_part_of_an_unchanged_hub_is_read_directly():
    with a_graph(10_001, T=star(10_000)) as db:
        view = Overlay(db.storage.snapshot())
        assert peak_bytes(lambda: view.expand_part(slots(0), ["T"], Direction.OUT, 9_000, 9_002)) < 30_000


def test_stored_and_own_types_are_both_known():
    with a_graph(2, T=star(1)) as db:
        view = Overlay(db.storage.snapshot())
        view.create_relationship("U", 0, 1, {})
        assert list(view.relationship_types()) == ["T", "U"]

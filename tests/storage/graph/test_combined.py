"""When the adjacency over all types is built, merged, rebuilt and passed over."""

import pytest

from memoradb.core.concurrency.builds import build_shared
from tests.storage.graphs import a_graph, link, star, unlink
from tests.storage.work import calls_to


def three_types(degree=2):
    return a_graph(200, A=star(degree), B=star(degree), C=star(degree))


def sizes(view, sources=100_000):
    """Return the sizes of base and delta for each state that an expansion visits, or None if it visits each type."""
    by_type = {name: view.adjacency_state(name) for name in view.counts_by_type}
    states = view.store.combined.states(by_type, view.relationships_top, view.deleted_relationships, sources)
    return states and [(state.size, state.delta.count) for state in states]


def test_types_are_combined_once_visits_have_paid_for_it():
    with three_types() as db:
        assert [sizes(db.storage.snapshot(), sources) for sources in (1, 100_000, 1)] == [None, [(6, 0)], [(6, 0)]]


def test_two_types_start_no_build():
    with a_graph(9, A=star(2), B=star(2)) as db:
        assert calls_to(build_shared, sizes, db.storage.snapshot()) == 0


def test_a_reader_visits_each_type_while_another_one_updates():
    with three_types() as db, db.storage.store.combined._lock:
        assert sizes(db.storage.snapshot()) is None


@pytest.mark.parametrize(("degree", "added", "expected"), [(2, 5, (6, 5)), (2, 11, (17, 0)), (100, 11, (300, 11))])
def test_a_delta_is_merged_if_it_is_large_in_itself_and_beside_the_base(monkeypatch, degree, added, expected):
    monkeypatch.setattr("memoradb.storage.graph.combined.BUILD_EDGES_MIN", 10)
    with three_types(degree) as db:
        sizes(db.storage.snapshot())
        link(db.storage, "A", star(added))
        assert sizes(db.storage.snapshot()) == [expected]


def test_a_type_that_has_become_large_is_left_out(monkeypatch):
    monkeypatch.setattr("memoradb.storage.graph.combined.DELTA_EDGES_MAX", 10)
    with three_types() as db:
        before = db.storage.snapshot()
        sizes(before)
        link(db.storage, "Large", star(100))
        db.storage.store.fold()
        assert sizes(db.storage.snapshot()) == [(6, 0), (100, 0)]
        assert sizes(before) == [(6, 0)]


def test_a_snapshot_that_needs_reclaimed_relationships_visits_each_type():
    with three_types() as db:
        before = db.storage.snapshot()
        unlink(db.storage, [0])
        assert sizes(db.storage.snapshot()) == [(5, 0)]
        assert sizes(before) is None

"""Expansions in each state of the adjacency: what they find, and the work that they avoid."""

from functools import partial
from math import inf

import numpy as np
import pytest

from memoradb.core.columnar.columns import ConstantColumn
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import all_true
from memoradb.core.spaces import Spaces
from memoradb.storage.graph.adjacency import FEW_SOURCES, AdjacencyState, list_hops
from memoradb.storage.graph.bitmaps import mask_of
from memoradb.storage.graph.csr import Csr
from memoradb.storage.store.snapshot import Snapshot
from memoradb.storage.view import Direction, Element
from tests.memql.work import peak_bytes
from tests.storage.graphs import a_graph, link, star, unlink
from tests.storage.work import calls_to
from tests.storage.workload import commit, slots

OUT, BOTH = Direction.OUT, Direction.BOTH
PAIRS = [(0, 1), (2, 0), (0, 0), (0, 3)]


def merged(db):
    return db.storage.snapshot()


def with_delta(db):
    link(db.storage, "A", PAIRS)
    return db.storage.snapshot()


def before_delta(db):
    view = db.storage.snapshot()
    with_delta(db)
    return view


def before_combining(db):
    view = before_delta(db)
    db.storage.snapshot().degrees(np.full(20_000, 4), None, OUT)
    return view


def with_deletion(db):
    unlink(db.storage, [0])
    return db.storage.snapshot()


def before_deletion(db):
    view = db.storage.snapshot()
    with_deletion(db)
    return view


def guarded(db):
    commit(db.storage, lambda view: view.set_property(Element.NODE, slots(0, 2, 3), "space", ConstantColumn("own", 3)))
    return db.storage.snapshot(Spaces.of("own"))


@pytest.mark.parametrize("state", [merged, with_delta, before_delta, before_combining, with_deletion, guarded])
@pytest.mark.parametrize(
    ("types", "direction"), [(None, OUT), (["A", "Absent"], OUT), (["A"], BOTH), (["A", "B"], OUT)]
)
def test_every_read_agrees_with_the_relationship_table(state, types, direction):
    with a_graph(5, A=PAIRS, B=PAIRS, C=PAIRS) as db:
        view, ends = state(db), []
        assert list(filter(view.relationship_is_live, range(20))) == view.relationships().tolist()
        for _, start, end in map(view.relationship_at, view.relationships(types)):
            if start == 0 or direction is BOTH:
                ends.append(end if start == 0 else start)
        for count in (1, FEW_SOURCES + 1):
            sources = np.zeros(count, np.int64)
            assert view.expand(sources, types, direction).node.tolist() == ends * count
            assert view.expand_part(sources, types, direction, 1, 20).node.tolist() == ends[1:] * count
            assert view.degrees(sources, types, direction).tolist() == [len(ends)] * count
            assert view.neighbour_sums(sources, np.arange(5), types, direction).tolist() == [sum(ends)] * count


@pytest.mark.parametrize(
    ("state", "direction", "values", "expected"),
    [(with_deletion, OUT, [0, 1e30, 0, 1], 1), (merged, BOTH, [inf, 0, 0, 0], inf)],
)
def test_floats_are_never_added_and_subtracted_again(state, direction, values, expected):
    with a_graph(4, A=PAIRS) as db:
        assert state(db).neighbour_sums(slots(0), np.array(values), ["A"], direction).tolist() == [expected]


@pytest.mark.parametrize(
    ("deleted", "node", "kind", "expansions"), [(0, 0, np.float64, 0), (5, 0, np.int64, 0), (5, 9, np.int64, 1)]
)
def test_a_sum_expands_only_if_that_is_less_work_than_its_corrections(deleted, node, kind, expansions):
    with a_graph(10, A=star(9)) as db:
        unlink(db.storage, range(deleted))
        sums = db.storage.snapshot().neighbour_sums
        assert calls_to(Snapshot.expand, sums, slots(node), np.ones(10, kind), ["A"], OUT) == expansions


@pytest.mark.parametrize(("type", "table_scans"), [("Rare", 0), ("Common", 1)])
def test_a_rare_type_is_listed_from_its_adjacency_and_a_common_one_from_the_table(type, table_scans):
    with a_graph(101, Rare=star(2), Common=star(100)) as db:
        scan = db.storage.snapshot().relationships
        assert calls_to(mask_of, scan, [type]) == 0
        assert calls_to(is_in, scan, [type]) == table_scans


@pytest.mark.parametrize(
    ("state", "type", "degree", "masks"),
    [
        (with_deletion, "A", 100, 1),
        (with_deletion, "A", 10, 0),
        (with_deletion, "B", 100, 0),
        (before_deletion, "A", 100, 0),
    ],
)
def test_only_a_large_expansion_of_a_type_with_deletions_builds_their_mask(state, type, degree, masks):
    with a_graph(101, A=star(degree), B=star(degree)) as db:
        assert calls_to(mask_of, state(db).expand, np.arange(101), [type], OUT) == masks


@pytest.mark.parametrize("avoided", [list_hops, all_true, np.ndarray.argsort])
@pytest.mark.parametrize("read", [Snapshot.expand, Snapshot.far_ends])
def test_a_row_of_a_plain_base_is_neither_listed_nor_filtered_nor_sorted(read, avoided):
    with a_graph(10, A=star(9)) as db:
        assert calls_to(avoided, read, merged(db), slots(0), ["A"], BOTH) == 0


def test_combined_types_take_one_visit():
    with a_graph(5, A=PAIRS, B=PAIRS, C=PAIRS) as db:
        assert calls_to(AdjacencyState.follow, merged(db).expand, np.full(20_000, 4), None, OUT) == 1


@pytest.mark.parametrize("state", [with_delta, with_deletion])
def test_the_first_relationships_of_a_changed_hub_are_read_without_the_others(state):
    with a_graph(10_001, A=star(10_000)) as db:
        read = partial(state(db).expand_part, slots(0), ["A"], OUT, 0, 2)
        assert len(read().node) == 2
        assert peak_bytes(read) < 30_000


def test_a_set_of_neighbours_is_shared_and_not_copied():
    with a_graph(2_001, A=star(2_000)) as db:
        view = merged(db)
        assert view.neighbours(0, ["A"], OUT) is view.neighbours(0, ["A"], OUT)


def test_the_highest_degree_is_unknown_if_that_of_a_base_is(monkeypatch):
    with a_graph(10, A=star(9)) as db:
        monkeypatch.setattr(Csr, "most", property(lambda _: None))
        assert merged(db).degree_max(["A"], OUT) is None

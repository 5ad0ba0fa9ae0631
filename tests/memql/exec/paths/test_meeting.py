"""A search from both ends finds each trail once, within its bounds on memory and work."""

import numpy as np
import pytest

from memoradb.core.columnar.batch import Batch
from memoradb.memql.exec.paths.hops import Hops
from memoradb.memql.exec.paths.meeting import Meeting
from memoradb.memql.exec.paths.trails import LengthLimit, Trails
from memoradb.memql.exec.runtime.operator import Demand
from memoradb.storage.view import Direction
from tests.memql.exec.simple_graph import Watched, a_context, linked


def lengths(graph, rows=1, low=1, high=None, demand=None, **options):
    """Return the length of each trail from node 0 to node 2."""
    hops = Hops(None, Direction.OUT, Batch({}, rows), a_context(graph, **options))
    meeting = Meeting(hops, np.full(rows, 0), np.full(rows, 2), low, LengthLimit(high, hops, demand))
    return [trails.length for trails in meeting.trails() for _ in trails.row]


@pytest.mark.parametrize("demand", [None, Demand.of(1, 1)])
@pytest.mark.parametrize(("low", "expected"), [(1, [1, 2]), (2, [2]), (3, [])])
def test_the_trails_from_the_lower_bound_on_come_in_order(demand, low, expected):
    assert lengths(linked((0, 1), (1, 2), (0, 2)), low=low, demand=demand) == expected


@pytest.mark.parametrize(
    ("rows", "options", "sizes"),
    [
        (2, {}, {20}),
        (2, {"batch_rows": 2}, {10}),
        (1, {"batch_rows": 1}, set()),
        (1, {"memory_bytes_max": 1_024}, set()),
    ],
)
def test_sides_that_are_too_large_are_split_by_rows_and_then_not_held_at_all(monkeypatch, rows, options, sizes):
    held, together = set(), Trails.together

    def noted(parts):
        held.add(sum(map(len, parts)))
        return together(parts)

    monkeypatch.setattr(Trails, "together", noted)
    assert lengths(linked(*[(0, 1), (1, 2)] * 10), rows, high=2, **options) == [2] * 100 * rows
    assert held == sizes


def test_pruning_reads_no_more_than_the_search_does():
    view = Watched(linked((0, 2), *((node + 1, node) for node in range(2, 40))))
    assert lengths(view, batch_rows=2) == [1]
    assert view.uses["expand"] + view.uses["far_ends"] < 10

"""Components are computed only where they help, and only as far as the searches can go."""

import numpy as np
import pytest

from memoradb.core.columnar.batch import Batch
from memoradb.memql.exec.paths.components import CYCLES_MANY, within_components
from memoradb.memql.exec.paths.hops import Hops
from memoradb.storage.view import Direction
from tests.memql.exec.simple_graph import a_context, linked

TRIANGLE, SQUARE, DEAD_END = [(0, 1), (1, 2), (2, 0)], [(0, 3), (3, 4), (4, 5), (5, 0)], (0, 6)


def a_search(direction=Direction.OUT, rows=CYCLES_MANY, target=0, high=None):
    hops = Hops(None, direction, Batch({}, rows), a_context(linked(*TRIANGLE, *SQUARE, DEAD_END)))
    return within_components(hops, np.full(rows, 0), np.full(rows, target), high)


@pytest.mark.parametrize(
    "options", [{"direction": Direction.BOTH}, {"rows": CYCLES_MANY - 1}, {"target": 1}, {"high": 2}]
)
def test_only_many_searches_for_long_directed_cycles_are_restricted(options):
    assert not a_search(**options).is_filtered


@pytest.mark.parametrize(("high", "nodes"), [(3, [1]), (None, [1, 3])])
def test_a_hop_must_lie_on_a_cycle_within_reach(high, nodes):
    (moves,) = a_search(high=high).moves(np.array([0]), np.array([0]))
    assert moves.node.tolist() == nodes

"""A breadth-first search gives each end once, at its least length."""

import numpy as np
import pytest

from memoradb.core.values import RelationshipRef
from memoradb.memql.exec.paths.breadth_first import BreadthFirst
from memoradb.memql.exec.paths.groups import Group
from memoradb.memql.exec.paths.hops import Hops
from memoradb.storage.view import Direction
from tests.memql.exec.simple_graph import a_context, a_frame, linked


@pytest.mark.parametrize("searches", [1, 2])
@pytest.mark.parametrize(
    ("direction", "low", "avoided", "lengths"),
    [
        (Direction.OUT, 0, (), [0, 1, 2]),
        (Direction.OUT, 1, (), [3, 1, 2]),
        (Direction.BOTH, 0, (), [0, 1, 1]),
        (Direction.BOTH, 1, (), [3, 1, 1]),
        (Direction.BOTH, 0, ("r",), [0, 2, 1]),
    ],
)
def test_each_corner_of_a_triangle_is_found_once(searches, direction, low, avoided, lengths):
    context = a_context(linked((0, 1), (1, 2), (2, 0)))
    hops = Hops(None, direction, a_frame(r=[RelationshipRef(0)] * searches).argument, context, avoided=avoided)
    search = BreadthFirst(hops, Group.whole(searches, context), np.zeros(searches, np.int64), low, None)
    found = [[] for _ in range(searches)]
    for numbers, nodes, length in search.found():
        for number, node in zip(numbers, nodes, strict=True):
            found[number].append((node, length))
    assert list(map(sorted, found)) == [list(enumerate(lengths))] * searches

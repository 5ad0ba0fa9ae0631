"""The linked lists of recent relationships."""

import numpy as np
import pytest

from memoradb.storage.graph.delta import ROUNDS_MIN, Delta


@pytest.mark.parametrize("outgoing", [True, False])
def test_a_walk_finds_each_relationship_of_hubs_once(outgoing: bool) -> None:
    degrees = [3, ROUNDS_MIN, ROUNDS_MIN + 1, 300 * ROUNDS_MIN]
    near = np.random.default_rng(0).permutation(np.repeat(np.arange(4, dtype=np.int32), degrees))
    slots = np.arange(len(near), dtype=np.int32)
    delta, sources = Delta(), np.array([3, 99, 1, 0, 2, 3])
    delta.append(*((near, slots + 7) if outgoing else (slots + 7, near)), slots)
    expected = [(i, slot + 7, slot) for i, node in enumerate(sources) for slot in slots[near == node]]
    assert sorted(zip(*delta.walk(sources, outgoing), strict=True)) == expected

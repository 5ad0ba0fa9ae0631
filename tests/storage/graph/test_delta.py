"""The linked lists of recent relationships."""

import numpy as np
import pytest

from memoradb.storage.graph.chains import Chains
from memoradb.storage.graph.delta import ROUNDS_MIN, Delta
from tests.storage.work import calls_to


@pytest.mark.parametrize("outgoing", [True, False])
def test_a_walk_finds_each_relationship_of_hubs_once(outgoing: bool) -> None:
    degrees = [3, ROUNDS_MIN, ROUNDS_MIN + 1, 300 * ROUNDS_MIN]
    near = np.random.default_rng(0).permutation(np.repeat(np.arange(4, dtype=np.int32), degrees))
    slots = np.arange(len(near), dtype=np.int32)
    delta, sources = Delta(), np.array([3, 99, 1, 0, 2, 3])
    delta.append(*((near, slots + 7) if outgoing else (slots + 7, near)), slots)
    expected = [(i, slot + 7, slot) for i, node in enumerate(sources) for slot in slots[near == node]]
    assert sorted(zip(*delta.walk(sources, outgoing), strict=True)) == expected


@pytest.mark.parametrize("count", [0, 5, 40])
def test_relationships_are_counted_below_a_slot(count):
    delta, numbers = Delta(), np.arange(count, dtype=np.int32)
    delta.append(numbers, numbers, numbers)
    assert [delta.count_below(top) for top in (3, 99)] == [min(3, count), count]


def test_newer_relationships_of_other_nodes_do_not_keep_degrees_from_being_known():
    delta, numbers = Delta(), np.arange(40, dtype=np.int32)
    delta.append(numbers, numbers, numbers)
    assert delta.degrees(np.array([99]), True, 10).tolist() == [0]
    assert delta.degrees(np.array([10]), True, 10) is None


def test_a_walk_from_many_nodes_makes_no_call_for_each():
    delta = Delta()
    delta.append_one(0, 1, 0)
    assert calls_to(Chains.newest_of, delta.walk, np.arange(500), True) == 0

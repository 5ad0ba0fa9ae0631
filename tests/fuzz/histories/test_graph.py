import random
from itertools import chain

from hypothesis import given
from hypothesis import strategies as st

from memoradb.fuzz.histories import graph as module
from memoradb.fuzz.histories.graph import components, connected, graph_of, shortest_way

edges = st.integers(1, 8).flatmap(
    lambda nodes: st.tuples(st.just(nodes), st.lists(st.tuples(*[st.integers(0, nodes - 1)] * 2), max_size=14))
)


def reachable(after: list[list[int]], start: int) -> set[int]:
    """Return the nodes reachable over at least one edge."""
    seen: set[int] = set()
    waiting = [start]
    while waiting:
        fresh = set(after[waiting.pop()]) - seen
        seen |= fresh
        waiting += fresh
    return seen


@given(edges)
def test_nodes_are_in_one_component_if_each_leads_to_the_other(drawn: tuple[int, list[tuple[int, int]]]) -> None:
    after = graph_of(*drawn)
    parts = components(after)
    assert sorted(chain(*parts)) == [*range(len(after))]
    home = {node: number for number, part in enumerate(parts) for node in part}
    for node in range(len(after)):
        for other in reachable(after, node):
            assert home[other] <= home[node]  # reverse topological order
            assert (home[other] == home[node]) == (other == node or node in reachable(after, other))


@given(edges)
def test_connected_pairs_are_those_with_a_way(drawn: tuple[int, list[tuple[int, int]]]) -> None:
    nodes, some = drawn
    after = graph_of(nodes, [edge for edge in some if edge[0] < edge[1]])
    pairs = [(first, second) for first in range(nodes) for second in range(nodes) if first != second]
    order = chain(*components(after))
    assert connected(after, order, pairs) == [(a, b) for a, b in pairs if b in reachable(after, a)]


def test_pairs_are_taken_in_pieces(monkeypatch) -> None:
    monkeypatch.setattr(module, "WIDTH", 3)
    after = [[1], [2], [3], []]
    pairs = [(first, second) for first in range(4) for second in range(4) if first != second]
    assert connected(after, [3, 2, 1, 0], pairs) == [(a, b) for a, b in pairs if a < b]


def test_the_shortest_way_over_nodes_that_are_free_to_enter() -> None:
    """There are two cycles through 0: via 1 and 2, and via the zero-cost nodes 4, 5, 6 and then 3."""
    after = graph_of(7, [(0, 1), (1, 2), (2, 0), (0, 4), (4, 5), (5, 6), (6, 3), (3, 0)])
    free = [node > 3 for node in range(7)]
    assert shortest_way(after, [0], int.__eq__, free) == [0, 4, 5, 6, 3, 0]
    assert shortest_way(after, [0], int.__eq__, [False] * 7) == [0, 1, 2, 0]
    assert shortest_way(after, [0], lambda start, node: node == 9, free) == []


def test_a_ring_of_a_hundred_thousand_nodes_is_one_component() -> None:
    count = 100_000
    order = [*range(count)]
    random.Random(1).shuffle(order)
    parts = components(graph_of(count, zip(order, [*order[1:], order[0]], strict=True)))
    assert [len(part) for part in parts] == [count]

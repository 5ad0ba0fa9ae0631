"""Enumerate pairs of connected subgraphs for dynamic programming (DPccp, Moerkotte and Neumann 2006).

Vertices are numbered from 0, and vertex sets are integer bitsets. Each pair of disjoint, connected, adjacent sets is
yielded once, after the pairs that form its two sets. Disconnected sets are never visited.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence


def connected_pairs(neighbours: Sequence[int]) -> Iterator[tuple[int, int]]:
    """Yield all pairs of disjoint, connected, adjacent vertex sets; ``neighbours[v]`` is the adjacency bitset of v.

    >>> sorted(connected_pairs([0b010, 0b101, 0b010]))
    [(1, 2), (1, 6), (2, 4), (3, 4)]
    """
    for first in reversed(range(len(neighbours))):
        below = (1 << (first + 1)) - 1
        start = 1 << first
        yield from _partners(start, neighbours)
        for grown in _connected(start, below, neighbours):
            yield from _partners(grown, neighbours)


def bits(members: int) -> Iterator[int]:
    """Yield the positions of the set bits in ascending order."""
    while members:
        low = members & -members
        yield low.bit_length() - 1
        members ^= low


def around(members: int, neighbours: Sequence[int]) -> int:
    """Return the vertices outside ``members`` that are adjacent to it."""
    found = 0
    for vertex in bits(members):
        found |= neighbours[vertex]
    return found & ~members


def components(neighbours: Sequence[int]) -> Iterator[int]:
    """Yield the connected components as bitsets.

    >>> list(components([0b010, 0b001, 0b000]))
    [3, 4]
    """
    seen = 0
    for vertex in range(len(neighbours)):
        if not seen >> vertex & 1:
            members = 1 << vertex
            while reach := around(members, neighbours):
                members |= reach
            seen |= members
            yield members


def _subsets(members: int) -> Iterator[int]:
    """Yield all non-empty subsets, each after its own subsets."""
    subset = 0
    while True:
        subset = (subset - members) & members
        if not subset:
            return
        yield subset


def _connected(members: int, excluded: int, neighbours: Sequence[int]) -> Iterator[int]:
    """Yield the connected proper supersets of ``members`` that add no vertex of ``excluded``."""
    reach = around(members, neighbours) & ~excluded
    for subset in _subsets(reach):
        yield members | subset
    for subset in _subsets(reach):
        yield from _connected(members | subset, excluded | reach, neighbours)


def _partners(members: int, neighbours: Sequence[int]) -> Iterator[tuple[int, int]]:
    """Yield the pairs whose first set is ``members``."""
    lowest = members & -members
    excluded = ((lowest << 1) - 1) | members
    reach = around(members, neighbours) & ~excluded
    for vertex in reversed(list(bits(reach))):
        start = 1 << vertex
        yield members, start
        below = ((start << 1) - 1) & reach
        for grown in _connected(start, excluded | below, neighbours):
            yield members, grown

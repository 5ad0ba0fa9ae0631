"""Find the pairs of columns whose names suggest the endpoints of relationships. Their values must confirm it."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

_DESTINATIONS: Final = ("target", "tgt", "trg", "destination", "dest", "dst", "sink")
_DIRECTIONS: Final = {
    **dict.fromkeys(("source", "src", "origin", "orig"), _DESTINATIONS),
    **dict.fromkeys(("origen", "origem"), ("destino",)),
    "from": ("to",),
    "start": ("end", *_DESTINATIONS),
    "subject": ("object",),
    "head": ("tail",),
    "parent": ("child",),
    "sender": ("receiver", "recipient"),
    "caller": ("callee",),
    "follower": ("followee", "followed", "following"),
    "citing": ("cited",),
}
"""For each word that marks a start, those that mark its end."""
_SERIES: Final = (
    ("0", "1", "2"),
    ("1", "2", "3"),
    ("a", "b", "c"),
    ("u", "v"),
    ("i", "j"),
    ("first", "second", "third"),
)
"""Marks that number like columns. Three such columns are a list and no pair."""
_NODE_WORDS: Final = frozenset(("id", "node", "vertex"))
_KEY_WORDS: Final = _NODE_WORDS | {"key", "code"}
_ATTRIBUTES: Final = frozenset(
    "date time timestamp year month week day hour age price amount lat latitude lon lng longitude x y type".split()
)
"""Words that describe an endpoint or a range, as in ``start_time``, and identify nothing."""
_EDGE_WORDS: Final = frozenset(("edge", "edges", "edgelist", "arcs"))


@dataclass(frozen=True, slots=True)
class Pair:
    """Two columns that may be endpoints, and how much their names say."""

    places: tuple[int, int]
    is_explicit: bool = False
    """Whether the names speak of a direction or of nodes, unlike ``type1`` and ``type2``."""
    allows_numbers: bool = False
    """Whether numbers in them are likely ids, unlike those in ``score1`` or ``start``."""
    may_be_range: bool = True
    """Whether they could also be the bounds of a period, as ``from`` and ``to`` can."""
    is_named: bool = True
    """False if only their position suggests them."""


def named_pairs(names: Sequence[str]) -> list[Pair]:
    """Return the pairs of columns that are named like endpoints, the likeliest first.

    >>> [pair.places for pair in named_pairs(["to_city", "from_city", "startTime", "endTime", "id_1", "id_2"])]
    [(4, 5), (1, 0)]
    """
    columns = {_words(name): place for place, name in enumerate(names)}
    ranks: dict[Pair, tuple[bool, ...]] = {}
    for words in columns:
        if not _ATTRIBUTES.isdisjoint(words) or all(map(str.isdigit, words)):
            continue
        for at in range(len(words)):
            rest = {*words[:at], *words[at + 1 :]}
            for pair in _pairs_at(columns, words, at, rest):
                ranks[pair] = pair.is_explicit, pair.allows_numbers, rest <= _KEY_WORDS, bool(rest & _KEY_WORDS)
    return sorted(ranks, key=ranks.__getitem__, reverse=True)


def _pairs_at(columns: dict[tuple[str, ...], int], words: tuple[str, ...], at: int, rest: set[str]) -> Iterator[Pair]:
    """Pair a column with those whose names differ from its own in the word ``at``. ``rest`` has the other words."""

    def sibling(mark: str) -> int | None:
        return columns.get((*words[:at], mark, *words[at + 1 :]))

    mark, start, names_keys = words[at], columns[words], bool(rest & _KEY_WORDS)
    for end in map(sibling, _DIRECTIONS.get(mark, ())):
        if end is not None:
            is_bound = mark == "start" or (mark == "from" and at > 0)  # as in `valid_from`
            may_be_range = mark in ("start", "from") and not names_keys
            yield Pair((start, end), True, names_keys or not is_bound, may_be_range)
    if not rest and mark != "u":  # `a` and `b` alone say nothing, unlike the `u` and `v` of graph theory
        return
    for first, second, *further in _SERIES:
        if mark != first or (end := sibling(second)) is None:
            continue
        if all(sibling(other) is None for other in (*further, "0") if other != first):
            yield Pair((start, end), bool(rest) and rest <= _NODE_WORDS, names_keys, not names_keys)


def is_endpoint_word(word: str) -> bool:
    """Return whether a word of a column's name only marks an endpoint, as ``source``, ``node`` and ``b`` do."""
    return any(word in words for words in (_NODE_WORDS, _DIRECTIONS, *_DIRECTIONS.values(), *_SERIES))


def names_edges(label: str) -> bool:
    """Return whether a table's name says that it holds edges. ``links`` does not: it often holds addresses."""
    return not _EDGE_WORDS.isdisjoint(_words(label))


def _words(name: str) -> tuple[str, ...]:
    """Split a name into its words and numbers, in lower case.

    >>> _words("node1Id"), _words("FROMNODE")
    (('node', '1', 'id'), ('from', 'node'))
    """
    spaced = re.sub(r"(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])", " ", name).lower()
    spaced = re.sub(r"(?=(?:nodeid|node|id)$)", " ", spaced)
    return tuple(re.findall(r"[^\W\d_]+|\d+", spaced))

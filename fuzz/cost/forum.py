"""A forum with hubs, a tree, texts, dates, lists and vectors. A few statements create it, so a script can hold them."""

from __future__ import annotations

from typing import Final, NamedTuple


class Label(NamedTuple):
    """A label's nodes at full size, the number of their kinds, and the properties that only some labels have."""

    nodes: int
    kinds: int
    words: int = 0
    has_marks: bool = False
    has_vector: bool = False


LABELS: Final = {
    "User": Label(6_000, 40, has_marks=True),
    "Post": Label(26_000, 6, words=30, has_marks=True),
    "Comment": Label(15_000, 3, words=8),
    "Tag": Label(2_000, 3, has_vector=True),
    "Topic": Label(1_000, 12),
}


class Link(NamedTuple):
    """A type of relationships. An end with a skew of 0 is uniform, and one with None has one for each node."""

    start: str
    type: str
    end: str
    relationships: int
    start_skew: int | None
    end_skew: int | None


LINKS: Final = (
    Link("User", "WROTE", "Post", 26_000, 4, None),
    Link("User", "LIKES", "Post", 60_000, 2, 3),
    Link("User", "FOLLOWS", "User", 40_000, 1, 4),
    Link("Post", "TAGGED", "Tag", 90_000, 0, 6),
    Link("Post", "FILED", "Topic", 26_000, None, 3),
    Link("Comment", "ABOUT", "Post", 15_000, None, 2),
    Link("User", "SAID", "Comment", 15_000, 3, None),
)
TREE: Final = Link("Topic", "UNDER", "Topic", 0, None, None)

INDEXED: Final = (("User", "name"), ("Tag", "name"), ("Topic", "name"), ("Post", "created"), ("User", "kind"))
FIRST_DAY, DAYS = "2018-01-01", 3_000
VOCABULARY: Final = 5_000
_PRIME: Final = 1_000_003


def scaled(count: int, scale: float) -> int:
    """Return a number of elements of the full forum at another scale."""
    return max(2, round(count * scale))


def statements(scale: float = 1.0) -> list[str]:
    """Return the statements that create the forum. Nodes with low ids are the hubs."""
    made = [f"CREATE CONSTRAINT FOR (n:{label}) REQUIRE n.id IS UNIQUE" for label in LABELS]
    made += [_nodes(name, label, scale) for name, label in LABELS.items()]
    made += [_links(link, 10 * number, scale) for number, link in enumerate(LINKS, 1)]
    made.append("MATCH (a:Topic), (b:Topic) WHERE a.id > 0 AND b.id = (a.id - 1) / 4 CREATE (a)-[:UNDER]->(b)")
    made += [f"CREATE INDEX FOR (n:{label}) ON (n.{key})" for label, key in INDEXED]
    return [*made, "CALL db.awaitIndexes()"]


def _uniform(salt: int, number: str = "i") -> str:
    """Return an expression that scatters an integer over the range from 0 to 1."""
    mixed = f"(({number} * 7919 + {104_729 * salt}) % {_PRIME})"
    return f"({mixed} * {mixed} % {_PRIME} / {_PRIME}.0)"


def _rank(count: int, skew: int, salt: int, number: str = "i") -> str:
    """Return an expression for a number below ``count``. The greater the skew, the more often it is small."""
    return f"toInteger({count} * {_uniform(salt, number)} ^ {1 + skew})"


def _word(salt: int, number: str = "i") -> str:
    return f"'W' + {_rank(VOCABULARY, 3, salt, number)} + 'x'"


def _nodes(name: str, label: Label, scale: float) -> str:
    properties = {
        "id": "i",
        "name": f"{_word(1)} + ' ' + {_word(2)} + ' ' + i",
        "kind": f"'kind' + {_rank(label.kinds, 1, 3)}",
        "score": _rank(500, 3, 4),
        "created": f"date('{FIRST_DAY}') + duration({{days: {_rank(DAYS, 0, 5)}}})",
    }
    if label.words:
        properties["text"] = f"string.join([j IN range(1, {label.words}) | {_word(6, '(i * 31 + j)')}], ' ')"
    if label.has_marks:
        properties["marks"] = f"[j IN range(1, i % 5) | 'mark' + {_rank(60, 2, 7, '(i * 5 + j)')}]"
    if label.has_vector:
        properties["vector"] = f"[j IN range(1, 96) | {_uniform(8, '(i * 97 + j)')} - 0.5]"
    entries = ", ".join(f"{key}: {value}" for key, value in properties.items())
    return f"UNWIND range(0, {scaled(label.nodes, scale) - 1}) AS i CREATE (:{name} {{{entries}}})"


def _links(link: Link, salt: int, scale: float) -> str:
    def end(label: str, skew: int | None, salt: int) -> str:
        return "i" if skew is None else _rank(scaled(LABELS[label].nodes, scale), skew, salt)

    ends = f"{end(link.start, link.start_skew, salt)} AS start, {end(link.end, link.end_skew, salt + 1)} AS stop"
    return (
        f"UNWIND range(0, {scaled(link.relationships, scale) - 1}) AS i WITH DISTINCT {ends} "
        f"MATCH (a:{link.start} {{id: start}}), (b:{link.end} {{id: stop}}) WHERE a <> b CREATE (a)-[:{link.type}]->(b)"
    )

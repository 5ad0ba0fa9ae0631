"""Reads that name a costly value of the few nodes that a subquery selects, and then test that name.

The optimizer may substitute the definition into the pattern. It must not then compute it for every node of the label.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from ..strategies.drawing import Draw
from ..strategies.queries import Query
from .conditions import PLAIN, Conditions, Sample


class _Costly(NamedTuple):
    """An expression that takes microseconds for one node ``n`` of a label, and a test of its name ``v``."""

    label: str
    value: str
    test: str


_COSTLY: Final = (
    _Costly("Post", "size(split(n.text, ' '))", "v > 10"),
    _Costly("Post", "apoc.text.levenshteinDistance(n.name, 'W12x W345x 6789')", "v < 9"),
    _Costly("Post", "toLower(n.text)", "v CONTAINS 'w1x'"),
    _Costly("Post", "size([word IN split(n.text, ' ') WHERE word STARTS WITH 'W1'])", "v > 3"),
    _Costly("Comment", "reduce(total = 0, word IN split(n.text, ' ') | total + size(word))", "v > 30"),
    _Costly("Tag", "reduce(total = 0.0, x IN n.vector | total + x * x)", "v > 8"),
)

_RARE_PERCENT_MIN: Final = 70
"""Samples from this percentage on are no hubs, so they have few neighbours."""


def costly_name_spellings(draw: Draw, sample: Sample) -> dict[str, Query]:
    """Return the equivalent statements by name. The plain one has the hop in its MATCH."""
    costly = draw.choice(_COSTLY)
    hop = Conditions(draw, sample).hop(costly.label)
    anchor = sample(hop.label, draw.integer(_RARE_PERCENT_MIN, 99))["id"]
    nodes = f"MATCH (n:{costly.label})"
    step = f"{hop.text()}(:{hop.label} {{id: $anchor}})"
    part = f"(n){step}"
    starts = {
        PLAIN: f"{nodes}{step} WITH DISTINCT n",
        "a costly name behind a pattern predicate": f"{nodes} WHERE {part}",
        "a costly name behind EXISTS": f"{nodes} WHERE EXISTS {{ {part} }}",
        "a costly name behind a named COUNT": f"{nodes} WITH n, COUNT {{ {part} }} AS k WHERE k > 0",
        "a costly name behind the size of a list": f"{nodes} WHERE size([{part} | 1]) > 0",
        "a costly name behind a counting CALL": (
            f"{nodes} CALL (n) {{ MATCH {part} RETURN count(*) AS k }} WITH n, k WHERE k > 0"
        ),
        "a costly name behind OPTIONAL and count": (
            f"{nodes} OPTIONAL MATCH (n){hop.text('r')}(:{hop.label} {{id: $anchor}}) WITH n, count(r) AS k WHERE k > 0"
        ),
    }
    named = f"WITH n, {costly.value} AS v WHERE {costly.test} RETURN count(*) AS a, 0 AS b"
    return {name: Query(f"{start} {named}", {"anchor": anchor}) for name, start in starts.items()}

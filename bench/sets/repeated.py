"""Repeated questions about sets of neighbours, for ``bench against``: where bitmaps should win, and where they cannot.

make bench-against COMMIT=main ONLY=sets [STATEMENTS=large,search] [SCALE=0.1]
"""

from __future__ import annotations

import itertools
from collections.abc import Callable, Generator, Mapping
from contextlib import AbstractContextManager, contextmanager
from functools import partial
from pathlib import Path
from typing import Any, Final

import memoradb
from bench.against.runner import Run, Stores, Workload
from memoradb.core.caller import Caller
from memoradb.core.spaces import Spaces
from memoradb.memql.session import Options

from . import graph
from .statements import LARGEST, MIDDLE, ONE_SMALL, STATEMENTS

GRAPHS: Final[dict[str, tuple[Callable[[int, Path], None], int]]] = {
    "hubs": (graph.write_with_hubs, graph.DOCUMENTS),
    "many tags": (graph.write_with_many_tags, 100_000),
    "flat": (graph.write_without_hubs, 100_000),
    "searchable": (graph.write_searchable, 100_000),
}
"""What writes each graph, and its number of documents."""

REPLACE_RELATIONSHIPS: Final = """
    MATCH (d:Doc) WHERE d.ID IN range($first, $first + 19)
    MATCH (d)-[r:HAS]->(t:Tag) WHERE t.ID IN [$a, $b, $c]
    WITH t, collect(r)[0] AS r WITH t, r, startNode(r) AS d
    DELETE r CREATE (d)-[:HAS]->(t)"""
"""Deletes and adds a relationship of each tag. The answers stay the same, however often a version runs it."""

_PAIRS: Final = "UNWIND range(0, 99999) AS i MATCH (x:Doc {ID: i}), (y:Doc {ID: i + 1})"
ABOUT_PAIRS: Final = {
    "both": f"{_PAIRS} MATCH (x)-[:HAS]->(t)<-[:HAS]-(y) RETURN count(t)",
    "one but not the other": f"{_PAIRS} MATCH (x)-[:HAS]->(t) WHERE NOT (y)-[:HAS]->(t) RETURN count(t)",
    "both, by `COUNT`": f"{_PAIRS} RETURN sum(COUNT {{ (x)-[:HAS]->(t)<-[:HAS]-(y) }})",
}

_BESIDE: Final = "MATCH (:Tag {ID: $a})<-[:HAS]-(d:Doc)-[:HAS]->(b:Tag) WHERE b.ID IN $others"
CO_OCCURRING: Final = {
    "by tag": f"{_BESIDE} RETURN b.ID, count(*) AS shared ORDER BY shared DESC, b.ID LIMIT 10",
    "a mean": f"{_BESIDE} RETURN b.ID, avg(d.ID) AS mean ORDER BY mean DESC, b.ID LIMIT 10",
    "in all": f"{_BESIDE} RETURN count(*)",
}
ANCHORS: Final = (1, 10, 100, 1_000, 10_000)
"""The numbers of other tags beside one hub. They are the next largest, so the more there are, the smaller most are."""

INDEXES: Final = {"vector": "VECTOR INDEX meaning FOR $vector", "text": "FULLTEXT INDEX words FOR 'w1 w2'"}
SEARCHES: Final = {
    "unfiltered": "MATCH (d:Doc) SEARCH d IN (# LIMIT 10) RETURN count(d.ID)",
    "two hubs in its `WHERE`": """MATCH (d:Doc) SEARCH d IN (#
        WHERE (d)-[:HAS]->(:Tag {ID: $a}) AND (d)-[:HAS]->(:Tag {ID: $b}) LIMIT 10) RETURN count(d.ID)""",
    "two hubs in an earlier `MATCH`": """MATCH (:Tag {ID: $a})<-[:HAS]-(d:Doc)-[:HAS]->(:Tag {ID: $b})
        MATCH (d) SEARCH d IN (# LIMIT 10) RETURN count(d.ID)""",
}
"""``#`` stands for the index. The hits are only counted, since two approximate searches may differ."""


def recipe(name: str, scale: float) -> tuple[str, Callable[[Path], None]]:
    """Return the name of a graph's store, and the function that writes it."""
    write, documents = GRAPHS[name]
    documents = round(documents * scale)
    return f"sets-{name}-{documents}", partial(write, documents)


def _first_row(text: str) -> str:
    """Return a statement that stops at the first match, and has the same answer whichever that is."""
    return f"{text.partition('RETURN')[0]} RETURN d.ID >= 0 LIMIT 1"


def workload(stores: Stores, scale: float) -> Workload:
    firsts = itertools.count(step=20)

    def opened(name: str) -> memoradb.Database:
        return stores.opened(*recipe(name, scale))

    @contextmanager
    def reading(name: str, values: Mapping[str, Any], text: str, spaces: Spaces | None = None) -> Generator[Run]:
        database, options = opened(name), Options(caller=Caller(spaces=spaces), timeout_ms=stores.timeout_ms)
        yield lambda: database.execute(text, values, options=options).rows

    def after_a_commit(text: str) -> AbstractContextManager[Run]:
        opened("hubs").execute(REPLACE_RELATIONSHIPS, LARGEST | {"first": next(firsts)})
        return reading("hubs", LARGEST, text)

    five = {statement.name: statement.cypher for statement in STATEMENTS}
    searches = {
        f"{kind}, {name}": text.replace("#", index)
        for kind, index in INDEXES.items()
        for name, text in SEARCHES.items()
    }
    shapes = {
        # These come first, so that no other shape has built the bitmaps of their hubs.
        "`LIMIT 1`": (partial(reading, "hubs", LARGEST), {name: _first_row(text) for name, text in five.items()}),
        "a small tag": (partial(reading, "hubs", ONE_SMALL), five),
        "100,000 pairs": (partial(reading, "hubs", {}), ABOUT_PAIRS),
        "no hubs": (partial(reading, "flat", LARGEST), five),
        "medium tags": (partial(reading, "hubs", MIDDLE), five),
        "large tags": (partial(reading, "hubs", LARGEST), five),
        "in a space": (partial(reading, "hubs", LARGEST, spaces=Spaces.of(graph.SPACE)), five),
        "in a space, a small tag": (partial(reading, "hubs", ONE_SMALL, spaces=Spaces.of(graph.SPACE)), five),
        "large tags after a commit": (after_a_commit, five),
        "search": (partial(reading, "searchable", LARGEST | {"vector": [1.0] * graph.DIMENSIONS}), searches),
    }
    for count in ANCHORS:
        values = {"a": 0, "others": list(range(1, count + 1))}
        shapes[f"a hub and {count:,} anchors"] = partial(reading, "many tags", values), CO_OCCURRING
    statements = {}
    for shape, (prepared, texts) in shapes.items():
        statements |= {f"{shape}: {name}": partial(prepared, text) for name, text in texts.items()}
    return Workload(statements, short_ms=5.0, sample_runs_max=9)

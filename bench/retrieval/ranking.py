"""Statements that rank by a similarity, as a table of the manual and of ``bench against``.

make bench-against COMMIT=main ONLY=ranking [STATEMENTS=neighbours] [SCALE=0.1]
"""

from __future__ import annotations

from collections.abc import Generator
from contextlib import contextmanager
from functools import cache, partial
from pathlib import Path
from typing import Any, Final

import numpy as np

import memoradb
from bench.against.runner import Run, Stores, Workload
from bench.against.versions import CHECKOUT, Versions
from bench.manual.pages import Table
from bench.report import ROUNDS

from .sets import SETS, VectorSet, generated

LIMIT_SECONDS: Final = 60.0
OWNERS: Final = 100
NEIGHBOURS: Final = 200

_COSINE: Final = "vector.similarity.cosine(n.v, $q)"
_ALL: Final = "MATCH (n:Item) WHERE n.v IS NOT NULL"


def _ranked(score: str = _COSINE, order: str = "s DESC", start: str = _ALL, shown: str = "n.i AS i") -> str:
    return f"{start} RETURN {shown}, {score} AS s ORDER BY {order} LIMIT 10"


SPELLINGS: Final = {
    "the score is returned": _ranked(),
    "the score is named in `WITH`": f"{_ALL} WITH n, {_COSINE} AS s ORDER BY s DESC LIMIT 10 RETURN n.i, s",
    "swapped arguments": _ranked("vector.similarity.cosine($q, n.v)"),
    "a further condition": _ranked(start=f"{_ALL} AND n.i % 10 > 0"),
    "a threshold on the score": _ranked("s", start=f"{_ALL} WITH n, {_COSINE} AS s WHERE s > 0.6"),
    "a threshold that repeats the call": _ranked(start=f"{_ALL} AND {_COSINE} > 0.6"),
    "`SKIP`": _ranked(order="s DESC SKIP 10"),
    "a second sort key": _ranked(order="s DESC, i"),
    "a map projection": _ranked(shown="n {.i}"),
    "`1 - score`, ascending": _ranked(f"1 - {_COSINE}", "s"),
    **{
        f"`vector_distance` with `{metric}`": _ranked(f"vector_distance(vector(n.v), vector($q), {metric})", "s")
        for metric in ("COSINE", "DOT", "EUCLIDEAN", "MANHATTAN", "HAMMING")
    },
    "`gds.similarity.cosine`": _ranked("gds.similarity.cosine(n.v, $q)"),
    "each document's best vector, as in the LangGraph store": (
        f"MATCH (d:Document) OPTIONAL MATCH (d)-[:HAS]->(n) WITH d, max({_COSINE}) AS s "
        "ORDER BY coalesce(s, -1.0) DESC, d.i LIMIT 10 RETURN d.i, s"
    ),
    "for comparison, the sum of all scores": f"{_ALL} RETURN sum({_COSINE})",
}
_LIKED: Final = _ranked(start="MATCH (:Owner {i: 0})-[:LIKES]->(n)")
_EACH: Final = f"MATCH (o:Owner) CALL (o) {{ {_ranked(start='MATCH (o)-[:LIKES]->(n)')} }} RETURN o.i, i, s"
_SEARCHES: Final = "UNWIND $queries AS q MATCH (n:Item) SEARCH n IN (VECTOR INDEX v FOR q LIMIT 10) RETURN count(n)"

STATEMENTS: Final = {
    "lsa": SPELLINGS,
    "wide": {"the score is returned": _ranked(), "200 neighbours": _LIKED, "200 neighbours of each": _EACH},
    "million": {"200 neighbours": _LIKED, "200 neighbours of each": _EACH},
    "static": {"100 searches in one statement": _SEARCHES},
}
"""The statements on each set. Only the last has an index."""


def _load(data: VectorSet, is_indexed: bool, path: Path) -> None:
    count = len(data.vectors)
    with memoradb.open(path, durability="relaxed") as db:
        items = db.import_nodes("Item", {"i": np.arange(count), "v": data.vectors})
        db.import_relationships("HAS", db.import_nodes("Document", {"i": np.arange(count)}), items)
        owners = db.import_nodes("Owner", {"i": np.arange(OWNERS)}, key="i")
        liked = np.random.default_rng(0).choice(items, OWNERS * NEIGHBOURS).tolist()
        db.import_relationships("LIKES", np.repeat(owners, NEIGHBOURS), liked)
        if is_indexed:
            db.execute("CREATE VECTOR INDEX v FOR (n:Item) ON (n.v)")
            db.execute("CALL db.awaitIndexes()")


def workload(stores: Stores, scale: float) -> Workload:
    sets = {**SETS, "million": partial(generated, 1_000_000, 128)}

    @cache
    def opened(name: str) -> tuple[memoradb.Database, dict[str, Any]]:
        data = sets[name]().scaled(scale)
        is_indexed = name == "static"
        db = stores.opened(f"ranking-{name}-{len(data.vectors)}", partial(_load, data, is_indexed))
        return db, {"queries": data.queries[:100].tolist()} if is_indexed else {"q": data.queries[0].tolist()}

    @contextmanager
    def prepared(name: str, text: str) -> Generator[Run]:
        db, parameters = opened(name)
        yield lambda: db.execute(text, parameters, timeout_ms=stores.timeout_ms).rows

    statements = {}
    for name, texts in STATEMENTS.items():
        statements |= {f"{name}: {title}": partial(prepared, name, text) for title, text in texts.items()}
    return Workload(statements, short_ms=10.0)


def table() -> Table:
    """Measure the spellings."""
    rows: Table = [["", "CPU time, ms", "First run, ms"]]
    with Versions(__name__, "", ROUNDS, LIMIT_SECONDS, scale=1.0) as versions:
        for title in SPELLINGS:
            name = f"lsa: {title}"
            rows.append([title, versions.measure(name)[CHECKOUT], versions.first_runs(name)[CHECKOUT]])
    return rows

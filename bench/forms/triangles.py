"""Counting all triangles among people with skewed numbers of friends. The other form is DuckDB's, on one thread."""

from __future__ import annotations

from functools import cache
from typing import Any

import numpy as np

from .pair import Pair

FRIENDSHIPS_EACH = 44
_SETUP = (
    "CREATE INDEX FOR (p:P) ON (p.id)",
    "UNWIND range(0, $people - 1) AS i CREATE (:P {id: i})",
    "UNWIND $pairs AS pair MATCH (a:P {id: pair / $people}), (b:P {id: pair % $people}) CREATE (a)-[:KNOWS]->(b)",
)
_SQL = "SELECT count(*) FROM knows x, knows y, knows z WHERE x.b = y.a AND y.b = z.b AND x.a = z.a"
_ORDERED_SQL = (
    "WITH either AS (FROM knows UNION ALL SELECT b, a FROM knows) "
    f"{_SQL.replace('knows', 'either')} AND x.a < x.b AND y.a < y.b"
)


def pairs(people: int) -> list[Pair]:
    people, random = people // 10, np.random.default_rng(1)
    popularity = random.lognormal(0, 1, people)
    a, b = np.sort(random.choice(people, (FRIENDSHIPS_EACH * people, 2), p=popularity / popularity.sum())).T
    packed = np.unique((a * people + b)[a != b])

    @cache
    def connection() -> Any:
        import duckdb

        made = duckdb.connect(config={"threads": 1})
        made.register("given", {"a": packed // people, "b": packed % people})
        return made.execute("CREATE TABLE knows AS FROM given")

    parameters = {"people": people, "pairs": packed.tolist()}
    return [
        Pair(
            "all triangles, against DuckDB",
            "MATCH (a:P)-[:KNOWS]->(b:P)-[:KNOWS]->(c:P), (a)-[:KNOWS]->(c) RETURN count(*)",
            lambda _: connection().execute(_SQL).fetchall(),
            parameters,
            _SETUP,
        ),
        Pair(
            "each triangle once, by the order of ids, against DuckDB",
            "MATCH (a:P)-[:KNOWS]-(b:P)-[:KNOWS]-(c:P), (a)-[:KNOWS]-(c) WHERE a.id < b.id AND b.id < c.id "
            "RETURN count(*)",
            lambda _: connection().execute(_ORDERED_SQL).fetchall(),
            parameters,
            _SETUP,
        ),
    ]

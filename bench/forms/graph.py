"""The graph that read-only comparisons share. Its properties ``id``, ``key`` and ``score`` are indexed."""

from __future__ import annotations

PEOPLE = 100_000
"""The number of people at scale 1. There are a fifth as many companies."""

STATEMENTS = (
    """UNWIND range(0, $people - 1) AS i
    CREATE (:Person {id: i, key: 'p' + i, score: i * 7919 % $people, number: i, name: 'Name' + i, age: i % 90})""",
    "UNWIND range(0, $people / 5 - 1) AS i CREATE (:Company {id: i, key: 'c' + i, number: i, name: 'NAME' + i})",
    "MATCH (p:Person) WHERE p.id % 100 = 0 SET p:Admin, p.level = p.id % 7",
    "CREATE CONSTRAINT person_id FOR (p:Person) REQUIRE p.id IS UNIQUE",
    "CREATE CONSTRAINT company_id FOR (c:Company) REQUIRE c.id IS UNIQUE",
    "CREATE INDEX person_key FOR (p:Person) ON (p.key)",
    "CREATE INDEX person_score FOR (p:Person) ON (p.score)",
    "CREATE INDEX company_key FOR (c:Company) ON (c.key)",
    """MATCH (a:Person) WITH a, (a.id * 31 + 7) % $people AS other MATCH (b:Person {id: other})
    CREATE (a)-[:KNOWS {since: 1990 + a.id % 35}]->(b)""",
    """MATCH (a:Person) WITH a, a.id / 5 AS other MATCH (c:Company {id: other})
    CREATE (a)-[:WORKS_AT]->(c)""",
    "MATCH (a:Admin)-[:WORKS_AT]->(c) CREATE (a)-[:OWNS]->(c)",
)

"""A small graph with loops, parallel relationships and mixed values, and short statements of every compiled kind."""

import random

import memoradb
from memoradb.core.clock import ManualClock

NODES = 10
SCHEMA = (
    "CREATE CONSTRAINT FOR (n:P) REQUIRE n.id IS UNIQUE",
    "CREATE INDEX FOR (n:P) ON (n.x)",
    "CREATE INDEX FOR (n:P) ON (n.s)",
    "CREATE INDEX FOR (n:P) ON (n.g, n.x)",
    "CREATE INDEX FOR ()-[r:R]-() ON (r.w)",
    "CREATE FULLTEXT INDEX words FOR (n:P) ON EACH [n.s]",
    "CALL db.awaitIndexes()",
)
OWN_WRITES = (
    "MATCH (a:P {id: 1}), (b:P {id: 2}) CREATE (a)-[:R {w: 1}]->(b)-[:R {w: 2}]->(:P:Q {id: 10, x: 1})-[:S]->(a)",
    "MATCH (a:P {id: 3}) SET a.x = 2, a:Q REMOVE a.s",
    "MATCH (a:P {id: 4}) DETACH DELETE a",
    "MATCH (a:P {id: 0})-[r]->() WITH r ORDER BY r LIMIT 1 DELETE r",
    "MATCH (a:P {id: 2}) REMOVE a:Q",
)


def small_graph(seed):
    chance, db = random.Random(seed), memoradb.open(None, clock=ManualClock())
    for text in SCHEMA:
        db.execute(text)
    for number in range(NODES):
        values = {
            "id": number,
            "g": number % 2,
            "x": chance.choice([1, 1, 2, 3, 1.0, 2.5, None] if seed % 2 else [1, 2, 3]),
            "s": chance.choice(["tea", "ten", "cup", None]),
            "list": chance.choice([[1, 2], [2], [], None]),
            "space": chance.choice(["ours"] * 5 + ["theirs"]),
        }
        db.execute(f"CREATE (n:P{chance.choice(['', ':Q'])}) SET n = $values", {"values": values})
    db.execute(
        "UNWIND range(100, 400) AS i CREATE (:P {id: i, g: i, x: i, s: 'z' + i, space: 'ours'})"
    )  # favours indexes
    for _ in range(24):
        ends = {"a": chance.randrange(NODES), "b": chance.randrange(NODES), "w": chance.choice([1, 2, 3, None])}
        db.execute(
            f"MATCH (a:P {{id: $a}}), (b:P {{id: $b}}) CREATE (a)-[:{chance.choice('RRS')} {{w: $w}}]->(b)", ends
        )
    db.execute("MATCH ()-[r]->() WITH r ORDER BY r SKIP 5 LIMIT 1 DELETE r")
    return db


STARTS = (
    *["MATCH (a:P {id: $a})"] * 6,
    "MATCH (a:P {x: $n})",
    "MATCH (a:P:Q {g: 1, x: $n})",
    "MATCH (a:P) WHERE a.id IN [$b, $a, 3]",
    "MATCH (a:P) WHERE a.id = $a OR a.s = 'cup'",
    "MATCH (a:P) WHERE a.id > $n AND a.id <= 4",
    "MATCH (a:P) WHERE a.s STARTS WITH 'te'",
    "MATCH (a) WHERE id(a) = $a",
    "MATCH (a) WHERE id(a) IN [$a, $b]",
    "MATCH (a:Q)",
    "MATCH (:Q), (a:P {id: $a})",
    "UNWIND [$a, $b, null, $a] AS i MATCH (a:P {id: i})",
    "MATCH (a)-[:R {w: $n}]->()",
    "MATCH (a)-[:R {w: $n}]-()",
    "OPTIONAL MATCH (a:Q {id: $a})",
    "CALL db.index.fulltext.queryNodes('words', 'tea') YIELD node AS a",
    "MATCH (a:P) SEARCH a IN (FULLTEXT INDEX words FOR 'tea' LIMIT 3)",
    "CALL () { MATCH (a:P {id: $a}) RETURN a UNION MATCH (a:P {x: $n}) RETURN a }",
)
STEPS = (
    *["MATCH (a){hop}(b{label})"] * 3,
    "MATCH (a){hop}(){hop}(b{label})",
    "MATCH (a){hop}(b) WHERE {test}",
    "MATCH (a){hop}(b){hop}(a)",
    "MATCH (a){hop}(b), (a){hop}({label})",
    "MATCH (a){hop}(b){hop}({label}){hop}()",
    "MATCH (a){hop}() MATCH (a){hop}(b)",
    "MATCH (b:P {{id: $b}}) MATCH (a){hop}(b)",
    "OPTIONAL MATCH (a){hop}(b{label})",
    "OPTIONAL MATCH (a){hop}(b) WHERE {test}",
    *["MATCH (a){repeated}(b{label})"] * 3,
    "MATCH (a){hop}(){repeated}(b)",
    "MATCH (b:P {{id: $b}}) MATCH (a){repeated}(b)",
    "MATCH p = (a){repeated}(b) WITH a, b, length(p) AS n WHERE n < 3",
    "MATCH p = (a){repeated}(c) WITH a, nodes(p)[-2] AS b",
    "MATCH (a)-[r:R*1..2]-(c) WITH a, endNode(r[0]) AS b",
    "MATCH (b:P {{id: $b}}) WHERE a <> b MATCH p = shortestPath((a){open}(b)) WITH a, b WHERE length(p) <= $n",
    "CALL (a) {{ MATCH (a){hop}(b) RETURN b LIMIT 2 }}",
    "CALL (a) {{ MATCH (a){hop}(){hop}(b) RETURN b ORDER BY b.x SKIP 1 LIMIT 2 }}",
    "MATCH (a){hop}(c) WITH DISTINCT a, c MATCH (c){hop}(b)",
    "MATCH (a){hop}(c) WITH a, collect(c) AS all UNWIND all AS b",
    "MATCH (a){hop}(c) WITH a, c LIMIT 3 MATCH (c){hop}(b)",
)
TESTS = (
    "b.x > 1",
    "b.x = $n OR b.s = 'tea'",
    "b.s IS NOT NULL AND NOT b:Q",
    "b <> a",
    "b.x IN [1, null, 3]",
    "b:Q|Z",
    "(b){hop}({label})",
    "NOT (b){hop}(a)",
    "EXISTS {{ (b){repeated}(:Q) }}",
    "EXISTS {{ MATCH (b){hop}(){hop}(c) WHERE c.x = $n }}",
    "{quantifier}(i IN b.list WHERE i > b.x)",
    "6 / (b.x - 2) > 0",
    "b.s =~ 't.*'",
)
VALUES = (
    *["b.id", "b.x", "b.s", "b"] * 2,
    "id(b)",
    "labels(b)",
    "b {{.x, from: a.id}}",
    "b {{.*}}",
    "b {{s: null, .*}}",
    "properties(b).x",
    "coalesce(b.s, b.x, 0)",
    "CASE WHEN b.x = 1 THEN 'one' WHEN b.s < 'te' THEN b.s END",
    "b.x = 1 AND b.s = 'tea'",
    "b.x = 1 OR b.s = 'tea'",
    "toUpper(b.s) + toString($n * 2)",
    "[b.x, {{s: b.s}}]",
    "[i IN b.list WHERE i > 1 | i + b.id]",
    "reduce(t = 0, i IN b.list | t + i)",
    "size(range(1, b.g * 3))",
    "COUNT {{ (b){hop}({label}) }}",
    "COUNT {{ (b){hop}(){hop}() }}",
    "[(b)-[r]-(c) | [type(r), r.w, c.id]]",
    "COLLECT {{ MATCH (b){repeated}(c) RETURN DISTINCT c.id }}",
    "date('2020-01-01').yeer",
    "{test}",
)
ENDS = (
    *["RETURN a.id, {value} AS v{page}"] * 3,
    "RETURN DISTINCT {value} AS v{page}",
    "RETURN DISTINCT b.id{page}",
    "RETURN b.id, {value} AS v ORDER BY v{descending}{page}",
    "RETURN b.id ORDER BY b.x{descending}, a.s{descending}{page}",
    "RETURN {value} AS v, {aggregate} AS n{page}",
    "RETURN b.s, {aggregate} AS n ORDER BY n{descending}{page}",
    "RETURN {aggregate}, {aggregate} AS m",
    "RETURN a, count(*)",
)
AGGREGATES = (
    "count(*)",
    "count(b)",
    "count(DISTINCT b)",
    "count(DISTINCT b.x)",
    "collect(b.x)",
    "collect(DISTINCT b.x)",
    "collect(b)",
    "sum(b.id)",
    "sum(b.x)",
    "sum(DISTINCT b.g)",
    "avg(b.id)",
    "min(b.s)",
    "max(b.id)",
)
WRITES = (
    "SET b.x = b.id + 1, b.y = b.x",
    "SET b:Q:Z REMOVE b.s, a:Q",
    "SET b += {{y: a.id, s: null}}",
    "SET b = {{id: b.id, space: 'ours'}}",
    "SET b[$key] = {value}",
    "SET b:$($key)",
    "CREATE (a)-[:T {{w: b.x}}]->(:N {{id: b.id}})<-[:U]-(b)",
    "CREATE (c:$($key) $map) CREATE (c)-[:$($key)]->(b)",
    "MERGE (a)-[r:R]->(b) ON CREATE SET r.w = 9 ON MATCH SET r.w = r.w + 1",
    "MERGE (a)-[:S {{w: $n}}]-(c:P)",
    "MERGE (c:P {{id: b.x}}) ON CREATE SET c:New ON MATCH SET c.seen = true",
    "FOREACH (i IN b.list | CREATE (b)-[:T]->(:N {{i: i}}))",
    "DETACH DELETE b",
    "DELETE b",
    "OPTIONAL MATCH (b)-[r:S]-() DELETE r",
)
AFTER_WRITES = ("", "", "RETURN count(*)", "RETURN a.id, b.x LIMIT 1", "WITH a MATCH (a)-[r]-(c) RETURN type(r), c")


class _Parts(dict):
    def __init__(self, chance):
        self._chance = chance

    def __missing__(self, name):
        one = self._chance.choice
        arrow, types = one(["-[%s]->", "<-[%s]-", "-[%s]-"]), one([":R", ":R", ":R|S", ""])
        return one(
            {
                "hop": [arrow % types],
                "repeated": [
                    arrow % (types + length) for length in ("*1..2", "*0..1", "*2", "*1..3", "*0..2", "*2..3")
                ],
                "open": [arrow % (types + "*"), arrow % (types + "*..2")],
                "label": ["", "", ":Q", ":P"],
                "page": ["", "", " LIMIT 2", " SKIP 1 LIMIT $n", " SKIP 2", " LIMIT 0"],
                "descending": ["", " DESC"],
                "quantifier": ["all", "any", "none", "single"],
                "test": TESTS,
                "value": VALUES,
                "aggregate": AGGREGATES,
            }[name]
        ).format_map(self)


def statement(chance):
    """Return a text, and whether it writes."""
    parts, writes = _Parts(chance), chance.random() < 0.25
    end = f"{chance.choice(WRITES)} {chance.choice(AFTER_WRITES)}" if writes else chance.choice(ENDS)
    return f"{chance.choice(STARTS)} {f'{chance.choice(STEPS)} {end}'.format_map(parts)}", writes


def parameters(chance):
    ends = {"a": chance.randrange(NODES), "b": chance.randrange(NODES)}
    return ends | {"n": chance.choice([1, 1, 2, 2, 3, 3, "2", None]), "key": "y", "map": {"x": 1, "y": None}}

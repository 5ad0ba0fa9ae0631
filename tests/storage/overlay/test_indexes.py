"""A transaction's private indexes follow its writes without being rebuilt."""

import random

import pytest

import memoradb
from memoradb.storage.overlay import indexes

VALUES = "n.k = $v, n.s = 'word' + $v, n.at = point({x: $v, y: 0}), n.e = [1.0, $v]"
WRITES = (
    f"CREATE (n:P {{i: $i}}) SET {VALUES}",
    f"MATCH (n {{i: $i}}) SET {VALUES}",
    f"MATCH (n {{i: $i}}) SET {VALUES}, n:P",
    "MATCH (n {i: $i}) SET n = {i: $i}",
    "MATCH (n {i: $i}) REMOVE n:P",
    "MATCH (n {i: $i}) DELETE n",
)
VECTORS = "{indexConfig: {`vector.dimensions`: 2, `vector.similarity_function`: 'euclidean'}}"


@pytest.mark.parametrize(
    ("kind", "keys", "search"),
    [
        ("", "(n.k)", "MATCH (n:P {k: $v})"),
        ("", "(n.k)", "MATCH (n:P) WHERE $v <= n.k < $v + 1"),
        ("", "(n.k, n.s)", "MATCH (n:P {k: $v, s: 'word' + $v})"),
        ("TEXT", "(n.s)", "MATCH (n:P) WHERE n.s ENDS WITH 'ord' + $v"),
        ("POINT", "(n.at)", "MATCH (n:P) WHERE point.distance(n.at, point({x: $v, y: 0})) < 0.5"),
        ("FULLTEXT", "EACH [n.s]", "CALL db.index.fulltext.queryNodes('x', toString($v)) YIELD node AS n"),
        (
            "VECTOR",
            f"(n.e) OPTIONS {VECTORS}",
            "CALL db.index.vector.queryNodes('x', 99, [1.0, $v]) YIELD node AS n, score WHERE score > 0.9",
        ),
    ],
)
def test_lookups_between_writes_agree_with_a_scan_and_build_once(kind, keys, search, monkeypatch):
    builds, build, draw = [], indexes._built, random.Random(search)
    monkeypatch.setattr(indexes, "_built", lambda *given: builds.append(1) or build(*given))
    load = f"UNWIND range(0, 1499) AS i CREATE (n:P {{i: i}}) SET {VALUES.replace('$v', 'i')}"
    with memoradb.open(None) as database:
        database.execute(load)
        database.execute(f"CREATE {kind} INDEX x FOR (n:P) ON {keys}")
        database.execute("CALL db.awaitIndexes()")
        with database.transaction() as transaction:
            transaction.execute(load)
            for _ in range(25):
                transaction.execute(draw.choice(WRITES), {"i": draw.randrange(8), "v": draw.randrange(4)})
                wanted = {"v": draw.randrange(4)}
                found = transaction.execute(f"{search} RETURN id(n) AS id ORDER BY id", wanted)
                scan = "MATCH (n:P) WHERE n.k + 0 = $v RETURN id(n) AS id ORDER BY id"
                assert found.rows == transaction.execute(scan, wanted).rows
    assert len(builds) == 1

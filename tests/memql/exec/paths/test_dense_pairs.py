"""Expansions among few nodes with many relationships count what plain loops count."""

import random
from collections import Counter
from itertools import product

import pytest

import memoradb

NODES = 70
ARROWS = ("-[:{}]->", "<-[:{}]-", "-[:{}]-")


@pytest.fixture(params=["simple", "parallel"])
def graph(request, tmp_path):
    draw = random.Random(1)
    pairs = [draw.sample((a, b), 2) for a in range(NODES) for b in range(a + 1)]
    edges = {kind: draw.sample(pairs, 900) for kind in "RS"}
    if request.param == "parallel":
        edges["R"] += edges["R"][:50]
        edges["S"] += edges["S"][:1] * 256
    with memoradb.open(tmp_path / "db") as db:
        db.execute("UNWIND range(0, $n - 1) AS i CREATE (n:N {i: i}) WITH n WHERE n.i % 2 = 0 SET n:Even", {"n": NODES})
        for kind, rows in edges.items():
            db.execute(
                f"UNWIND $e AS e MATCH (a:N {{i: e[0]}}), (b:N {{i: e[1]}}) CREATE (a)-[:{kind}]->(b)", {"e": rows}
            )
        yield db, edges


def ways(edges, arrow):
    forward, back = [(a, b) for a, b in edges], [(b, a) for a, b in edges]
    return Counter((forward, back, forward + [(a, b) for a, b in back if a != b])[ARROWS.index(arrow)])


def test_exclusions(graph):
    db, edges = graph
    first = ways(edges["R"], ARROWS[2])
    for hop, link, label in zip(ARROWS, ARROWS[::-1], ("", ":Even", ""), strict=True):
        second, linked, expected = ways(edges["R"], hop), ways(edges["S"], link), Counter()
        for (a, b), c in product(first, range(0, NODES, 2 if label else 1)):
            if a != c and (a, c) not in linked:
                expected[a] += first[a, b] * second[b, c]
        where = f"a <> c AND NOT (a){link.format('S')}(c)"
        for split in ("", " WITH a, b SKIP 0 MATCH (b)"):
            text = f"MATCH (a)-[:R]-(b){split}{hop.format('R')}(c{label}) WHERE {where} RETURN a.i, count(*)"
            assert dict(map(tuple, db.execute(text))) == +expected


def test_pairs(graph):
    db, edges = graph
    for kind, arrow in product("RS", ARROWS):
        rows = db.execute(f"MATCH (a), (b) RETURN a.i, b.i, COUNT {{ (a){arrow.format(kind)}(b) }}")
        assert {(a, b): n for a, b, n in rows if n} == ways(edges[kind], arrow)

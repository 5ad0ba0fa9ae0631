"""Forms whose rows must share work: searches between many nodes and few, subqueries that write, lists as keys."""

from __future__ import annotations

from .pair import Pair

_DIRECTORY = (
    """CREATE (top:Top) WITH top UNWIND range(1, $size / 10) AS g CREATE (m:Group)-[:IN {ok: true}]->(top)
    WITH m UNWIND range(1, 10) AS u CREATE (:User)-[:IN {ok: true}]->(m)""",
)
_OF_PATHS = "RETURN count(nodes(p)), sum(length(p))"  # for the length alone, a single shortest path is never built
_FROM_TOP = "MATCH p = ANY SHORTEST (:Top)<-[{}]-+(:User) " + _OF_PATHS
_SEARCHES = {
    "shortestPath from many to one": "p = shortestPath((:User)-[:IN*]->(:Top))",
    "shortestPath from one to many": "p = shortestPath((:Top)<-[:IN*]-(:User))",
    "allShortestPaths": "p = allShortestPaths((:User)-[:IN*]->(:Top))",
    "shortestPath with a condition": "p = shortestPath((:User)-[r:IN*]->(:Top)) WHERE all(x IN r WHERE x.ok)",
    "shortestPath under OPTIONAL MATCH": "(u:User) OPTIONAL MATCH p = shortestPath((u)-[:IN*]->(:Top))",
    "ANY SHORTEST from many to one": "p = ANY SHORTEST (:User)-[:IN]->+(:Top)",
    "ANY SHORTEST between bound nodes": "(u:User), (t:Top) MATCH p = ANY SHORTEST (u)-[:IN]->+(t)",
}

_TAGS = (
    "CREATE INDEX FOR (d:Doc) ON (d.id)",
    "CREATE INDEX FOR (t:Tag) ON (t.id)",
    "UNWIND range(0, 99) AS i CREATE (:Tag {id: i})",
)
_DOCS = "UNWIND $rows AS row MERGE (d:Doc {id: row.id}) SET d.seen = 1 WITH d, row "
_WRITTEN = "MATCH (d:Doc) OPTIONAL MATCH (d)-[r]-(t) RETURN type(r), count(*), sum(r.seen), sum(t.id), sum(d.n)"
_LINK = "MATCH (t:Tag {{id: row.t}}) MERGE (d)-[r:{}]->(t) SET r.seen = 1"
_CARTOGRAPHY = """OPTIONAL MATCH (t:Tag) WHERE t.id = {} WITH d, row, t WHERE t IS NOT NULL
MERGE (d)<-[r:{}]-(t) ON CREATE SET r.first = timestamp() SET r.seen = row.t, r.module = 'm'"""
_ARMS = {
    "UNION that writes": [_LINK.format(name) for name in "AB"],
    "Cartography's loading": [_CARTOGRAPHY.format(*x) for x in (("1", "A"), ("row.t", "B"), ("row.t + 1", "B"))],
}
_BODIES = {
    "CALL that reads what it sets": "SET d.n = row.t WITH d, row " + _LINK.format("A") + " SET d.n = d.n + 1",
    "CALL that replaces links": "OPTIONAL MATCH (d)-[old:A]->() DELETE old WITH d, row " + _LINK.format("A"),
    "CALL that merges both ends": "MERGE (a:Tag {id: row.t}) MERGE (b:Tag {id: row.id}) MERGE (a)-[:A]->(b)",
}

_NEIGHBOURS = (
    """UNWIND range(1, 10) AS i CREATE (p:P) WITH p UNWIND range(1, $size / 5) AS j
    CREATE (p)-[:A]->(:X {n: j}), (p)-[:B]->(:Y {n: j})""",
)
_SIZES = " RETURN sum(size(xs) + size(ys))"


def pairs(people: int) -> list[Pair]:
    size = {"size": people // 10}
    rows = {"rows": [{"id": i, "t": i % 99} for i in range(people // 20)]}
    found = [
        Pair(
            name,
            f"MATCH {search} {_OF_PATHS}",
            _FROM_TOP.format(":IN {ok: true}" if "ok" in search else ":IN"),
            size,
            _DIRECTORY,
        )
        for name, search in _SEARCHES.items()
    ]
    for name, arms in _ARMS.items():
        calls = " ".join(f"CALL (d, row) {{ {arm} }}" for arm in arms)
        found.append(
            Pair(name, f"{_DOCS}CALL (d, row) {{ {' UNION '.join(arms)} }}", _DOCS + calls, rows, _TAGS, _WRITTEN)
        )
    for name, body in _BODIES.items():
        found.append(Pair(name, f"{_DOCS}CALL (d, row) {{ {body} }}", _DOCS + body, rows, _TAGS, _WRITTEN))
    return [
        *found,
        Pair(
            "a collected list as a key",
            "MATCH (p:P) OPTIONAL MATCH (p)-[:A]->(a) WITH p, collect(a) AS xs "
            "OPTIONAL MATCH (p)-[:B]->(b) WITH p, xs, collect(b) AS ys" + _SIZES,
            "MATCH (p:P) WITH [(p)-[:A]->(a) | a] AS xs, [(p)-[:B]->(b) | b] AS ys" + _SIZES,
            size,
            _NEIGHBOURS,
        ),
        Pair(
            "one list in the key of every group",
            "MATCH (x:X) WITH collect(x.n) AS xs MATCH (y:Y)<--(p) WITH y, xs, count(p) AS n RETURN sum(size(xs) + n)",
            "MATCH (x:X) WITH size(collect(x.n)) AS xs MATCH (y:Y)<--(p) WITH y, xs, count(p) AS n RETURN sum(xs + n)",
            size,
            _NEIGHBOURS,
        ),
        Pair(
            "a rare type",
            "MATCH (p:Person)-[:OWNS]->(c:Company) RETURN sum(p.id * c.id)",
            "MATCH (p:Admin)-[:OWNS]->(c:Company) RETURN sum(p.id * c.id)",
        ),
    ]

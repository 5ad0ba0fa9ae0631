"""Random requests to the simple API, and a graph with what only MemQL can add to it."""

from random import Random

GRAPH = (
    "CREATE VECTOR INDEX item_vectors FOR (n:Item) ON n.embedding OPTIONS {indexConfig: {`vector.dimensions`: 3}}",
    "UNWIND range(0, 19) AS id CREATE (:Item {id: id})",
    "MATCH (a {id: 1}), (b {id: 2}) CREATE (a)-[:X]->(:Other {id: 50})-[:X]->(b), (a)-[:X]->(a)",
    "MATCH (a {id: 3}) SET a.day = date('2020-01-02'), a.odd = 0.0 / 0.0 CREATE (a)-[:X]->(:Item:Nameless)",
    "MATCH (a {id: 4}) CREATE (a)<-[:X]-(:Item {id: 'text', embedding: [1.0, 2.0, 3.0]})",
    "CALL db.awaitIndexes()",
)


def item_requests(seed, count):
    """Yield methods, paths and bodies. About one request in five is refused."""
    chance = Random(seed)
    for _ in range(count):
        id, other = chance.choices([*range(23), 50, -1, 2**63 - 1, 2**63], k=2)
        depth, top_k = chance.choice([*range(12), 1, 2, 2, 2]), chance.choice([0, 1, 2, 3, 5, 10, 1000])
        properties = {chance.choice("abc"): chance.choice([1, 2.5, "é", True, [1, 2], None, {}])}
        path, body = chance.choice(
            [
                ("nodes", {"id": id, "label": chance.choice(["A", "B", "Item"]), **properties}),
                ("edges", {"from": id, "to": other, "kind": chance.choice(["owns", "links"])}),
                ("vectors", {"id": id, "dims": [chance.uniform(-1, 1) for _ in range(3)]}),
                (f"nodes/{id}", None),
                (f"nodes/{id}/related?depth={depth}", None),
                (f"vectors/{id}/similar?top_k={top_k}", None),
                ("query/hybrid", {"node_id": id, "depth": depth, "top_k": top_k}),
            ]
        )
        yield "POST" if body else "GET", f"/api/v1/{path}", body

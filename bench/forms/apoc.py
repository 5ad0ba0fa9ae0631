"""APOC's procedures and functions, beside the same in MemQL."""

from __future__ import annotations

from .pair import Pair

EACH = "UNWIND $rows AS row "
INDEXES = ("CREATE INDEX FOR (n:Tag) ON (n.id)", "CREATE INDEX FOR (n:Topic) ON (n.id)")
TREE = (
    INDEXES[0],
    "UNWIND range(0, $count - 1) AS i CREATE (:Tag {id: i})",
    "MATCH (b:Tag) WHERE b.id > 0 MATCH (a:Tag {id: (b.id - 1) / 10}) CREATE (a)-[:HAS]->(b)",
)
ENDS = EACH + "MATCH (a:Tag {id: row.id}), (b:Tag {id: row.id / 2}) "


def pairs(people: int) -> list[Pair]:
    """List the comparisons, for one node per 5 people and one row per 25. A quarter of the rows repeat a key."""
    count = people // 25
    ids = [number % (count * 3 // 4) for number in range(count)]
    rows = [{"id": id, "label": ("Tag", "Topic")[id % 2], "type": ("R", "S")[id % 2]} for id in ids]
    parameters = {"rows": rows, "count": people // 5}
    events = "ON CREATE SET x.new = true ON MATCH SET x.new = false RETURN count(*)"

    def node(name: str, labels: str, written: str) -> Pair:
        call = f"CALL apoc.merge.node([{labels}], {{id: row.id}}, {{new: true}}, {{new: false}}) YIELD node"
        merge = f"MERGE (x:{written} {{id: row.id}}) {events}"
        check = "MATCH (n) RETURN labels(n), n.id, n.new"
        return Pair(name, f"{EACH}{call} RETURN count(*)", EACH + merge, parameters, INDEXES, check)

    def relationship(name: str, type: str, written: str) -> Pair:
        call = f"CALL apoc.merge.relationship(a, {type}, {{}}, {{new: true}}, b, {{new: false}}) YIELD rel"
        merge = f"MERGE (a)-[x:{written}]->(b) {events}"
        check = "MATCH (a)-[r]->(b) RETURN a.id, type(r), r.new, b.id"
        return Pair(name, f"{ENDS}{call} RETURN count(*)", ENDS + merge, parameters, TREE, check)

    def read(name: str, form: str, fastest: str) -> Pair:
        return Pair(name, form, fastest, parameters, TREE)

    return [
        node("merge.node", "'Tag'", "Tag"),
        node("merge.node, a label for each row", "row.label", "$(row.label)"),
        relationship("merge.relationship", "'R'", "R"),
        relationship("merge.relationship, a type for each row", "row.type", "$(row.type)"),
        read(
            "node.degree",
            "MATCH (n:Tag) RETURN max(apoc.node.degree(n, 'HAS'))",
            "MATCH (n:Tag) RETURN max(COUNT { (n)-[:HAS]-() })",
        ),
        read(
            "path.subgraphNodes from one node",
            "MATCH (a:Tag {id: 0}) CALL apoc.path.subgraphNodes(a, {relationshipFilter: '>'}) YIELD node "
            "RETURN sum(node.id)",
            "MATCH (:Tag {id: 0})-[*0..]->(node) WITH DISTINCT node RETURN sum(node.id)",
        ),
        read(
            "path.subgraphNodes from each node",
            "MATCH (a:Tag) CALL apoc.path.subgraphNodes(a, {maxLevel: 1}) YIELD node RETURN sum(node.id)",
            "MATCH (a:Tag)-[*0..1]-(node) WITH DISTINCT a, node RETURN sum(node.id)",
        ),
    ]

"""Documents with long values under every kind of index, and a comparison of each index with a scan.

``run`` takes a statement and its parameters, and returns a list of rows.
"""

import math
import random

INDEXES = {
    "unique": "CREATE CONSTRAINT `unique` FOR (n:Doc) REQUIRE n.id IS UNIQUE",
    "number": "CREATE INDEX number FOR (n:Doc) ON (n.k)",
    "prefix": "CREATE INDEX prefix FOR (n:Doc) ON (n.text)",
    "both": "CREATE INDEX both FOR (n:Doc) ON (n.k, n.title)",
    "letters": "CREATE TEXT INDEX letters FOR (n:Doc) ON (n.text)",
    "place": "CREATE POINT INDEX place FOR (n:Doc) ON (n.at)",
    "words": "CREATE FULLTEXT INDEX words FOR (n:Doc) ON EACH [n.text]",
    "meaning": "CREATE VECTOR INDEX meaning FOR (n:Doc) ON (n.embedding)",
    "quoted": "CREATE TEXT INDEX quoted FOR ()-[n:CITES]-() ON (n.text)",
}
KEYS = ("id", "k", "title", "text", "raw", "parts", "embedding")
PLACE = "SET n.at = point({x: n.k, y: n.id % 5})"
CREATE = f"UNWIND $rows AS row CREATE (n:Doc)-[:CITES {{text: row.text}}]->(n) SET n = row {PLACE}"
UPDATE = f"UNWIND $rows AS row MATCH (n {{id: row.id}})-[r]->() SET n += row {PLACE} SET r.text = n.text"
_LOOKUPS = (
    ("(n:Doc)", "n.id IN range(0, 400, 3)"),
    ("(n:Doc)", "n.k = 3"),
    ("(n:Doc)", "n.text STARTS WITH 'topicb'"),
    ("(n:Doc)", "n.k = 2 AND n.title > 'title 3'"),
    ("(n:Doc)", "n.text CONTAINS 'picc '"),
    ("(n:Doc)", "point.distance(n.at, point({x: 3, y: 3})) < 2"),
    ("()-[n:CITES]->()", "n.text CONTAINS 'pica '"),
)
_QUERY = [1.0] * 16


def marker(id):
    """Return a word that only the values of this document contain."""
    return f"zq{id}qz"


def document(id, choice: random.Random, lengths=(0, 20, 20, 200, 1_500)):
    """Return random properties."""
    filler = choice.randbytes(choice.choice(lengths)).hex(" ", 32)
    text = f"topic{choice.choice('abcd')} {marker(id)} é {filler}"
    embedding = [choice.uniform(-1, 1) for _ in _QUERY]
    values = (id, choice.randrange(5), f"title {choice.randrange(60)}", text, text.encode(), [text, ""], embedding)
    return dict(zip(KEYS, values, strict=True))


def read(run, prefix=""):
    """Return the properties of all documents by id."""
    rows = run(f"{prefix} MATCH (n)-[r:CITES]->() RETURN r.text, n {{.{', .'.join(KEYS)}}}", {})
    assert all(text == found["text"] for text, found in rows)
    documents = {found["id"]: found for _, found in rows}
    assert len(documents) == len(rows)
    return documents


def assert_indexes_agree_with_scans(run, indexes=INDEXES):
    def column(statement):
        return [row[0] for row in run(statement, {"query": _QUERY})]

    for pattern, predicate in _LOOKUPS:
        [scanned] = column(f"MATCH {pattern} RETURN collect(CASE WHEN {predicate} THEN id(n) END)")
        assert sorted(column(f"MATCH {pattern} WHERE {predicate} RETURN id(n)")) == sorted(scanned), predicate
    rows = run("MATCH (n:Doc) RETURN n.id, n.text, n.embedding", {})
    texts = {id: text for id, text, _ in rows if isinstance(text, str)}
    assert column("MATCH (n:Doc) WHERE n.text >= '' RETURN n.text ORDER BY n.text") == sorted(texts.values())
    if "words" in indexes:
        found = column("CALL db.index.fulltext.queryNodes('words', 'topicd') YIELD node RETURN node.id")
        assert sorted(found) == sorted(id for id, text in texts.items() if text.startswith("topicd"))
    if "meaning" in indexes:
        found = column("CALL db.index.vector.queryNodes('meaning', 3, $query) YIELD node RETURN node.id")
        closeness = {id: sum(vector) / math.hypot(*vector) for id, _, vector in rows if vector}
        assert found == sorted(closeness, key=closeness.get, reverse=True)[:3]

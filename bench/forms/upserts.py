"""Batches of upserts, and upserts late in a long transaction."""

from __future__ import annotations

from typing import Any

import memoradb

from .pair import Form, Pair

SCHEMA = (
    "CREATE CONSTRAINT FOR (p:P) REQUIRE p.id IS UNIQUE",
    "CREATE CONSTRAINT FOR (p:C) REQUIRE (p.id, p.name) IS UNIQUE",
    "CREATE INDEX FOR (q:Q) ON (q.id)",
    "CREATE (:Hub)",
)
WRITTEN = """MATCH (n) OPTIONAL MATCH (n)-[r]->(m)
RETURN count(*), sum(n.id), sum(n.age), count(n.name), count(n.mail), sum(r.age), sum(m.id)"""
KEYS = "p.name = row.name, p.mail = row.mail, p.age = row.age"
MAP = "{id: row.id, name: row.name, mail: row.mail, age: row.age}"
EACH = "UNWIND $rows AS row "
MERGE = "MERGE (p:P {id: row.id}) "
HUB = "MATCH (a:Hub) "
PATH = "MERGE (a)-[:OWNS]->(:Q {id: row.id})"
STEPS = "MERGE (b:Q {id: row.id}) MERGE (a)-[:OWNS]->(b)"


def _both(items: str) -> str:
    return f"ON CREATE SET {items} ON MATCH SET {items}"


def _transaction(statement: str, batches: list[list[Any]]) -> Form:
    def run(database: memoradb.Database) -> list[Any]:
        with database.transaction() as transaction:
            for rows in batches:
                transaction.execute(statement, {"rows": rows})
        return []

    return run


def pairs(people: int) -> list[Pair]:
    """List the comparisons, for batches of one row per 25 people."""
    count = max(people // 25, 40)
    rows = [{"id": i, "name": f"n{i}", "mail": f"m{i}", "age": i % 90} for i in range(count)]
    nested = [{"id": row["id"], "props": row} for row in rows]
    ragged = [{k: v for j, (k, v) in enumerate(row.items()) if not j or i >> j & 1} for i, row in enumerate(rows)]
    repeated = [row | {"id": i // 3} for i, row in enumerate(rows)]
    late = [rows[: count // 2], *([row] for row in rows[-count // 40 :])]
    half = f"UNWIND range(0, {count - 1}, 2) AS i "
    stored = half + "CREATE (:P {id: i, name: 'n' + i, age: 0})"
    owned = HUB + half + "CREATE (a)-[:OWNS]->(:Q {id: i})"
    upsert, create = EACH + MERGE, EACH + "CREATE (p:P) SET "
    by_keys, literal = f"{upsert}SET {KEYS}", f"{EACH}CREATE (:P {MAP})"
    link = HUB + EACH + "MATCH (b:P {id: row.id}) MERGE (a)-[p:T]->(b) "
    ends = "MATCH (a:P {id: row.id}), (b:P {id: row.age}) MERGE (a)-[p:T]->(b) "
    composite = EACH + "MERGE (p:C {id: row.id, name: row.name}) "
    more = " MERGE (q:Q {id: row.age}) MERGE (p)-[:IN]->(q)"

    def pair(name: str, form: Form, fastest: Form, *setup: str, given: list[Any] = rows) -> Pair:
        return Pair(name, form, fastest, {"rows": given}, (*SCHEMA, *setup), WRITTEN)

    return [
        pair("ON CREATE SET += row", upsert + "ON CREATE SET p += row", by_keys),
        pair("ON CREATE SET = row", upsert + "ON CREATE SET p = row", by_keys),
        pair("ON CREATE SET += {...}", f"{upsert}ON CREATE SET p += {MAP}", by_keys),
        pair("ON MATCH SET += row", upsert + _both("p += row"), by_keys, stored),
        pair("ON MATCH SET = row", upsert + _both("p = row"), by_keys, stored),
        pair("MERGE, SET += row and a key", upsert + "SET p += row, p.seen = 1", by_keys + ", p.seen = 1", stored),
        pair("+= row.props", upsert + _both("p += row.props"), by_keys.replace("= row", "= row.props"), given=nested),
        pair("duplicates in a batch", upsert + _both("p += row"), by_keys, given=repeated),
        pair("rows with differing keys", create + "p = row", literal, given=ragged),
        pair("CREATE, SET = row", create + "p = row", literal),
        pair("CREATE, SET += row", create + "p += row", literal),
        pair("relationship += row", link + _both("p += row"), f"{link}SET p.id = row.id, {KEYS}", stored),
        pair("undirected MERGE", link.replace("->", "-"), link, stored),
        pair("composite key", composite + _both("p += row"), composite + "SET p.mail = row.mail, p.age = row.age"),
        pair("MERGE without an index", by_keys.replace(":P", ":U"), by_keys, stored, stored.replace(":P", ":U")),
        pair("several MERGE", upsert + _both("p += row") + more, by_keys + more),
        pair("MERGE of a path", HUB + EACH + PATH, HUB + EACH + STEPS),
        pair("MERGE of a path at a hub", HUB + EACH + PATH, HUB + EACH + STEPS, owned),
        pair("MERGE in FOREACH", f"FOREACH (row IN $rows | {MERGE}SET p += row)", by_keys),
        pair("MERGE in CALL", f"{EACH}CALL {{ WITH row {MERGE}SET p += row }}", by_keys),
        *(
            pair(f"MATCH and MERGE in CALL, {sets}", f"{EACH}CALL (row) {{ {ends}{sets} }}", EACH + ends + sets, stored)
            for sets in ("SET p.age = row.age", "SET p += row")
        ),
        pair("late in a transaction", _transaction(upsert + _both("p += row"), late), _transaction(by_keys, late)),
        pair(
            "path late in a transaction", _transaction(HUB + EACH + PATH, late), _transaction(HUB + EACH + STEPS, late)
        ),
    ]

"""A graph with many relationship types and deletions, some before its checkpoint and some only in its log.

``python -m tests.storage.stored.sample_types`` wrote ``145c3a2-types``, with that release's ``src`` on ``PYTHONPATH``.
"""

import json
import shutil
import tarfile
from hashlib import sha256
from pathlib import Path
from tempfile import TemporaryDirectory

import memoradb
from tests.memory.stored.write import without_owner

TYPES = 120
PARTS = 400
STATES = (
    "MATCH (n) RETURN elementId(n), labels(n), properties(n)",
    "MATCH (a)-[r]->(b) RETURN elementId(r), a.number, type(r), b.number, properties(r)",
    "MATCH (n:Part) RETURN n.number, COUNT { (n)-->() }, COUNT { (n)<--() }, COUNT { (n)-[:T3|T7|T119]-() }",
    "MATCH (:Part {number: 1})-[*2]-(n) RETURN n.number",
    "MATCH ()-[r:T3]->() WHERE r.weight > 10 RETURN elementId(r)",
)
CHANGES = "CALL db.changes(1) YIELD transaction, kind, change, before, after"


def link(db, types, step):
    """Create relationships in one transaction. Higher types have fewer, and some are loops or parallel."""
    with db.transaction() as transaction:
        for number in types:
            transaction.execute(
                f"""UNWIND range(1, {2 + 600 // (number + 1)}) AS i
                MATCH (a:Part {{number: (i + {number}) % {PARTS}}}), (b:Part {{number: i * {step} % {PARTS}}})
                CREATE (a)-[:T{number} {{weight: i, key{number % 10}: 'v' + i % 3}}]->(b)"""
            )


def make(folder):
    """Write the database, and copy it to ``folder/db`` while it is open, as a killed process leaves it."""
    with memoradb.open(folder / "open") as db:
        db.execute("CREATE CONSTRAINT FOR (n:Part) REQUIRE n.number IS UNIQUE")
        db.execute("CREATE INDEX FOR ()-[r:T3]-() ON (r.weight)")
        db.execute(f"UNWIND range(0, {PARTS - 1}) AS i CREATE (:Part {{number: i, name: 'part ' + i}})")
        link(db, range(TYPES), 7)
        db.execute("MATCH ()-[r]->() WHERE r.weight % 3 = 0 OR type(r) IN ['T7', 'T8'] DELETE r")
        db.execute("MATCH (n:Part) WHERE n.number % 11 = 0 OR n.number >= 350 DETACH DELETE n")
    with memoradb.open(folder / "open") as db:
        db.execute("UNWIND [0, 11, 399] AS i CREATE (:Part:Spare {number: i})")
        link(db, [3, 7, TYPES, TYPES + 1], 5)
        db.execute("MATCH ()-[r:T3]->() SET r.weight = r.weight + 0.5 REMOVE r.key3")
        db.execute(f"MATCH ()-[r:T1|T{TYPES}]->() DELETE r")
        db.execute("MATCH (n:Part) WHERE n.number % 13 = 0 DETACH DELETE n")
        shutil.copytree(folder / "open", folder / "db", ignore=shutil.ignore_patterns("holder*", "*.sock"))


def answers(db, states=STATES):
    """Yield the answers about the present, the changes and every past state."""
    transactions = sorted(set(db.execute(CHANGES).column("transaction")))
    past = [f"AS OF TRANSACTION {number} {statement}" for number in transactions for statement in states]
    return digests(db, (*states, CHANGES, *past))


def digests(db, statements):
    """Yield the count and a hash of the rows of each statement."""
    for statement in statements:
        rows = sorted(json.dumps(list(row), sort_keys=True) for row in db.execute(statement).rows)
        yield {"statement": statement, "rows": len(rows), "sha256": sha256("\n".join(rows).encode()).hexdigest()}


def pack(name, folder, ask):
    """Write the archive of ``folder/db``, and then its answers, since opening it may write."""
    with tarfile.open(Path(__file__).with_name(f"{name}.tar.gz"), "w:gz") as archive:
        archive.add(folder / "db", "db", filter=without_owner)
    with memoradb.open(folder / "db") as written:
        lines = [json.dumps(answer) + "\n" for answer in ask(written)]
    Path(__file__).with_name(f"{name}.jsonl").write_text("".join(lines))


if __name__ == "__main__":
    with TemporaryDirectory() as temporary:
        make(Path(temporary))
        pack("145c3a2-types", Path(temporary), answers)

"""Stored indexes of every kind, from which nine tenths of the entries were deleted after a checkpoint.

``python -m tests.storage.stored.sample_thinned`` wrote ``b323eea-thinned``, with that release's ``src`` on
``PYTHONPATH``.
"""

import shutil
from pathlib import Path
from tempfile import TemporaryDirectory

import memoradb
from tests.storage.stored import sample_types

NAME = "b323eea-thinned"
JOBS = 2_400
"""More than twice the rows from which the release stores a segment of an index."""
CHUNKS = 8_400
"""More vectors than the release searches exactly."""
SCHEMA = (
    "CREATE CONSTRAINT numbers FOR (n:Job) REQUIRE n.number IS UNIQUE",
    "CREATE CONSTRAINT names FOR (n:Job) REQUIRE (n.owner, n.name) IS KEY",
    "CREATE CONSTRAINT link_numbers FOR ()-[r:AFTER]-() REQUIRE r.number IS UNIQUE",
    "CREATE LOOKUP INDEX labels FOR (n) ON EACH labels(n)",
    "CREATE INDEX job_names FOR (n:Job) ON (n.name)",
    "CREATE INDEX owner_day FOR (n:Job) ON (n.owner, n.day)",
    "CREATE TEXT INDEX texts FOR (n:Job) ON (n.text)",
    "CREATE POINT INDEX places FOR (n:Job) ON (n.place)",
    "CREATE FULLTEXT INDEX words FOR (n:Job) ON EACH [n.text]",
    """CREATE FULLTEXT INDEX passages FOR (n:Job) ON EACH [n.name, n.text]
    OPTIONS {passages: true, partition: 'owner', neighbours: {type: 'AFTER', before: [0.7], after: [0.4]}}""",
    "CREATE VECTOR INDEX meanings FOR (n:Job) ON (n.embedding)",
    """CREATE VECTOR INDEX chunks FOR (n:Chunk) ON (n.position) OPTIONS {indexConfig: {
    `vector.dimensions`: 3, `vector.similarity_function`: 'euclidean', `vector.hnsw.m`: 4}}""",
    "CREATE INDEX link_weights FOR ()-[r:AFTER]-() ON (r.weight)",
    "CREATE TEXT INDEX link_texts FOR ()-[r:AFTER]-() ON (r.text)",
    "CREATE POINT INDEX link_places FOR ()-[r:AFTER]-() ON (r.place)",
    "CREATE FULLTEXT INDEX link_words FOR ()-[r:AFTER]-() ON EACH [r.text]",
    "CREATE VECTOR INDEX link_meanings FOR ()-[r:AFTER]-() ON (r.direction)",
)
ADD_JOBS = """UNWIND range(0, $count - 1) AS i
    CREATE (n:Job {number: i, name: 'job-' + i, owner: ['Ada', 'Bo', 'Cy'][i % 3],
        text: ['Building', 'Testing', 'Shipping'][i % 7 % 3] + ' version 3.' + i % 13 + ' of the bridge for Zoë',
        day: date('2024-01-01') + duration({days: i % 50}), place: point({x: i % 60, y: i / 60}),
        embedding: [cos(i / 800.0), sin(i / 800.0)]})
    CREATE (n)-[:AFTER {number: i, weight: i % 7, text: n.text, place: n.place, direction: n.embedding}]->(:Step)"""
ADD_CHUNKS = """UNWIND range(0, $count - 1) AS i
    CREATE (:Chunk {number: i, position: [toFloat(i % 20), toFloat(i / 20 % 20), toFloat(i / 400)]})"""
QUESTIONS = (
    "SHOW INDEXES YIELD name, type, entityType, labelsOrTypes, properties",
    "SHOW CONSTRAINTS YIELD name, type, entityType, labelsOrTypes, properties",
    "MATCH (n:Job) RETURN n.number, n.name, n.owner, n.text, toString(n.day), n.place.x, n.place.y",
    "MATCH (n:Chunk) RETURN n.number, n.position",
    "UNWIND range(0, 99) AS i MATCH (n:Job {number: i}) RETURN n.name",
    "UNWIND range(0, 99) AS i MATCH (n:Job {owner: 'Bo', name: 'job-' + i}) RETURN n.number",
    "UNWIND range(0, 99) AS i MATCH ()-[r:AFTER {number: i}]->() RETURN r.weight",
    "MATCH (n:Job) WHERE n.name STARTS WITH 'job-2' RETURN n.number",
    "MATCH (n:Job {owner: 'Bo'}) WHERE n.day > date('2024-02-01') RETURN n.number",
    "MATCH (n:Job) WHERE n.text CONTAINS 'ion 3.11' RETURN n.number",
    "MATCH (n:Job) WHERE point.distance(n.place, point({x: 20, y: 20})) < 12 RETURN n.number",
    "MATCH ()-[r:AFTER {weight: 2}]->() RETURN r.number",
    "MATCH ()-[r:AFTER]->() WHERE r.text CONTAINS 'hipping' RETURN r.number",
    "MATCH ()-[r:AFTER]->() WHERE point.distance(r.place, point({x: 20, y: 20})) < 12 RETURN r.number",
    """UNWIND ['testing', 'ship*', '"building version"'] AS query
    CALL db.index.fulltext.queryNodes('words', query) YIELD node RETURN query, node.number""",
    """MATCH (n:Job) SEARCH n IN (FULLTEXT INDEX passages FOR 'testing' WHERE n.owner = 'Ada' LIMIT 500)
    RETURN n.number""",
    "CALL db.index.fulltext.queryRelationships('link_words', 'testing') YIELD relationship RETURN relationship.number",
    "CALL db.index.vector.queryNodes('meanings', 3, [cos(1.003), sin(1.003)]) YIELD node RETURN node.number",
    """CALL db.index.vector.queryRelationships('link_meanings', 3, [cos(1.003), sin(1.003)]) YIELD relationship
    RETURN relationship.number""",
    """UNWIND range(0, 20) AS z CALL db.index.vector.queryNodes('chunks', 1, [3.1, 0.2, z + 0.05]) YIELD node
    RETURN z, node.number""",
)
"""Statements about the present. They return no scores, which a release may improve."""


def make(folder):
    """Write the database, and copy it to ``folder/db`` while it is open, as a killed process leaves it."""
    with memoradb.open(folder / "open") as db:
        for statement in SCHEMA:
            db.execute(statement)
        db.execute(ADD_JOBS, {"count": JOBS})
        db.execute(ADD_CHUNKS, {"count": CHUNKS})
        db.execute("CALL db.awaitIndexes()")
    with memoradb.open(folder / "open") as db:
        db.execute("MATCH (n:Job|Chunk) WHERE n.number % 10 <> 0 DETACH DELETE n")
        db.execute("CALL db.checkpoint()")
        db.execute("MATCH (n:Job|Chunk) WHERE n.number % 70 = 0 DETACH DELETE n")  # these are only in the log
        shutil.copytree(folder / "open", folder / "db", ignore=shutil.ignore_patterns("holder*", "*.sock"))


def answers(db):
    """Yield the answers to ``QUESTIONS``, and the counts before and after each deletion."""
    transactions = range(len(SCHEMA) + 2, len(SCHEMA) + 5)
    past = [
        f"AS OF TRANSACTION {number} MATCH (n) RETURN labels(n), count(*), sum(n.number)" for number in transactions
    ]
    return sample_types.digests(db, (*QUESTIONS, *past))


if __name__ == "__main__":
    with TemporaryDirectory() as temporary:
        make(Path(temporary))
        sample_types.pack(NAME, Path(temporary), answers)

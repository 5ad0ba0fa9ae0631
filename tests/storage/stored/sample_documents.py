"""Documents with long texts and lists, every kind of index and constraint, and a vector index with its HNSW graph.

``python -m tests.storage.stored.sample_documents`` wrote ``59da1a4-documents``, with that release's ``src`` on
``PYTHONPATH``.
"""

import random
import shutil
from pathlib import Path
from tempfile import TemporaryDirectory

import memoradb
from tests.storage.stored import sample_types

NAME = "59da1a4-documents"
CHUNKS = 8_400
"""More vectors than the release searches exactly, also after the deletions."""
WORDS = "rivers bridge running gardens winter Häuser Brücke Zoë письмо γέφυρα 攀岩 東京 جسر 🧗".split()
SCHEMA = (
    "CREATE CONSTRAINT numbers FOR (n:Document) REQUIRE n.number IS UNIQUE",
    "CREATE CONSTRAINT titles FOR (n:Document) REQUIRE (n.owner, n.title) IS KEY",
    "CREATE CONSTRAINT has_text FOR (n:Document) REQUIRE n.text IS NOT NULL",
    "CREATE CONSTRAINT tag_type FOR (n:Document) REQUIRE n.tags IS :: LIST<STRING NOT NULL>",
    "CREATE CONSTRAINT link_numbers FOR ()-[r:NEXT]-() REQUIRE r.number IS UNIQUE",
    "CREATE LOOKUP INDEX labels FOR (n) ON EACH labels(n)",
    "CREATE INDEX summaries FOR (n:Document) ON (n.summary)",
    "CREATE INDEX tags FOR (n:Document) ON (n.tags)",
    "CREATE INDEX owner_day FOR (n:Document) ON (n.owner, n.day)",
    "CREATE TEXT INDEX texts FOR (n:Document) ON (n.text)",
    "CREATE POINT INDEX places FOR (n:Document) ON (n.place)",
    "CREATE FULLTEXT INDEX words FOR (n:Document) ON EACH [n.text, n.tags]",
    """CREATE FULLTEXT INDEX german FOR (n:Document) ON EACH [n.summary]
    OPTIONS {indexConfig: {`fulltext.analyzer`: 'german'}}""",
    """CREATE FULLTEXT INDEX passages FOR (n:Document) ON EACH [n.title, n.text] OPTIONS {weights: {title: 3},
    passages: true, partition: 'owner', neighbours: {type: 'NEXT', before: [0.7], after: [0.4]}}""",
    "CREATE VECTOR INDEX meanings FOR (n:Document) ON (n.embedding)",
    """CREATE VECTOR INDEX chunks FOR (n:Chunk) ON (n.position) OPTIONS {indexConfig: {
    `vector.dimensions`: 3, `vector.similarity_function`: 'euclidean', `vector.hnsw.m`: 8}}""",
    "CREATE INDEX link_weights FOR ()-[r:NEXT]-() ON (r.weight)",
    "CREATE TEXT INDEX link_texts FOR ()-[r:NEXT]-() ON (r.quote)",
    "CREATE POINT INDEX link_places FOR ()-[r:NEXT]-() ON (r.place)",
    "CREATE FULLTEXT INDEX link_words FOR ()-[r:NEXT]-() ON EACH [r.quote]",
    "CREATE VECTOR INDEX link_meanings FOR ()-[r:NEXT]-() ON (r.direction)",
)
ADD_DOCUMENTS = """UNWIND $documents AS document WITH document, document.number AS i
    CREATE (n:Document {number: i, title: 'Title ' + i, owner: ['Ada', 'Bo'][i / 4 % 2], text: document.text,
        summary: left(document.text, 400), tags: document.tags, paragraphs: split(document.text, '\\n')[..3],
        pages: range(1, i * i), shares: [i / 8.0, -0.5], flags: [i % 2 = 0], place: point({x: i, y: i % 5}),
        day: date('2024-02-20') + duration({days: i}), edited: [date('2024-01-01') + duration({months: i})],
        embedding: vector([k IN range(1, 1536) | k % (i + 2)], 1536, 'FLOAT32')})
    WITH n, i MATCH (previous:Document {number: i - 1})
    CREATE (previous)-[:NEXT {number: i, weight: i % 4, quote: left(n.text, 600), place: n.place,
        direction: [1.0, i / 4.0]}]->(n)"""
ADD_CHUNKS = """UNWIND range($first, $last) AS i
    CREATE (:Chunk {position: [toFloat(i % 20), toFloat(i / 20 % 20), toFloat(i / 400)]})"""
STATES = (
    """MATCH (n:Document) RETURN n {.*, day: toString(n.day), edited: [day IN n.edited | toString(day)],
    place: [n.place.x, n.place.y], embedding: toFloatList(n.embedding)}""",
    "MATCH (a)-[r]->(b) RETURN a.number, b.number, r {.*, place: [r.place.x, r.place.y]}",
    "MATCH (n:Chunk) RETURN count(*), sum(id(n) * (n.position[0] + 20 * n.position[1] + 400 * n.position[2]))",
)
SEARCHES = (
    "SHOW INDEXES YIELD name, type, entityType, labelsOrTypes, properties",
    "SHOW CONSTRAINTS YIELD name, type, entityType, labelsOrTypes, properties",
    "MATCH (n:Document) WHERE n.summary >= 'r' RETURN n.number",
    "MATCH (n:Document {tags: []}) RETURN n.number",
    "MATCH (n:Document {owner: 'Bo'}) WHERE n.day > date('2024-02-29') RETURN n.number",
    "MATCH (n:Document) WHERE n.text CONTAINS '攀岩' RETURN n.number",
    "MATCH (n:Document) WHERE point.distance(n.place, point({x: 20, y: 2})) < 6 RETURN n.number",
    "MATCH ()-[r:NEXT {weight: 2}]->() RETURN r.number",
    "MATCH ()-[r:NEXT]->() WHERE r.quote CONTAINS 'Zoë' RETURN r.number",
    "MATCH ()-[r:NEXT]->() WHERE point.distance(r.place, point({x: 20, y: 2})) < 6 RETURN r.number",
    """UNWIND ['bridge', 'письмо', '東京', 'appendix', '"winter gardens"'] AS query
    CALL db.index.fulltext.queryNodes('words', query) YIELD node RETURN query, node.number""",
    "MATCH (n:Document) SEARCH n IN (FULLTEXT INDEX german FOR 'Haus' LIMIT 50) RETURN n.number",
    """MATCH (n:Document) SEARCH n IN (FULLTEXT INDEX passages FOR 'appendix' WHERE n.owner = 'Ada' LIMIT 50)
    RETURN n.number""",
    "CALL db.index.fulltext.queryRelationships('link_words', 'winter') YIELD relationship RETURN relationship.number",
    """CALL db.index.vector.queryRelationships('link_meanings', 3, [1.0, 0.6]) YIELD relationship
    RETURN relationship.number""",
    """MATCH (n:Document) CALL db.index.vector.queryNodes('meanings', 1, n.embedding) YIELD node
    RETURN n.number, node.number""",
    """UNWIND range(0, 21) AS z CALL db.index.vector.queryNodes('chunks', 1, [3.1, 0.2, z + 0.05]) YIELD node
    RETURN z, node.position""",
)
"""Statements about the present. They return no scores, which a release may improve."""


def document(number):
    """Return a document in three of the words. The texts range from empty to more than 64 KiB."""
    chance = random.Random(number)
    words = chance.sample(WORDS, 3)
    paragraphs = [" ".join(chance.choices(words, k=40)) + "." for _ in range(3)]
    count = 300 if number in (7, 26) else number % 12
    return {"number": number, "text": "\n".join(chance.choices(paragraphs, k=count)), "tags": words[: number % 4]}


def edit(db, step):
    """Change and delete some documents and chunks, in one transaction."""
    with db.transaction() as transaction:
        for statement in (
            "MATCH (n:Document) WHERE n.number % 6 = $step SET n.text = n.text + ' appendix', n.tags = n.tags + 'new'",
            "MATCH (n:Document {number: 10 + $step}) DETACH DELETE n",
            "MATCH (n:Document {number: $step}) REMOVE n.summary, n.pages",
            "MATCH (n:Chunk {position: [3.0, 0.0, $step]}) DELETE n",
            "MATCH (n:Chunk {position: [3.0, 0.0, $step + 5]}) SET n.position = [3.125, 0.25, $step + 10.0]",
        ):
            transaction.execute(statement, {"step": step})


def make(folder):
    """Write the database, and copy it to ``folder/db`` while it is open, as a killed process leaves it."""
    with memoradb.open(folder / "open") as db:
        for statement in SCHEMA:
            db.execute(statement)
        db.execute(ADD_DOCUMENTS, {"documents": [document(number) for number in range(24)]})
        db.execute(ADD_CHUNKS, {"first": 0, "last": CHUNKS - 1})
        db.execute("CALL db.awaitIndexes()")
        edit(db, 1)
    with memoradb.open(folder / "open") as db:
        db.execute(ADD_DOCUMENTS, {"documents": [document(number) for number in range(24, 28)]})
        db.execute(ADD_CHUNKS, {"first": CHUNKS, "last": CHUNKS + 9})
        edit(db, 2)
        shutil.copytree(folder / "open", folder / "db", ignore=shutil.ignore_patterns("holder*", "*.sock"))


def answers(db):
    """Yield the answers of the searches, and of ``STATES`` in the present and after each change of the data."""
    transactions = range(len(SCHEMA) + 1, len(SCHEMA) + 7)  # the six that follow the schema
    past = [f"AS OF TRANSACTION {number} {statement}" for number in transactions for statement in STATES]
    return sample_types.digests(db, (*SEARCHES, *STATES, *past))


if __name__ == "__main__":
    with TemporaryDirectory() as temporary:
        make(Path(temporary))
        sample_types.pack(NAME, Path(temporary), answers)

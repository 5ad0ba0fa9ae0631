"""One visit to a store, as a program: ``traveller.py VISIT PATH [BLOCKED MODULE ...]``. It prints a report in JSON."""

import json
import sys

sys.modules.update(dict.fromkeys(sys.argv[3:]))  # None makes an import fail

import numpy as np  # noqa: E402

import memoradb  # noqa: E402
from memoradb.storage.vector import table  # noqa: E402
from tests.storage.internals import segments_of  # noqa: E402

table.HNSW_ROWS_MIN = 500
FIRST_ROWS = 4_000
ROWS = 4_700
ERASED = 7
DIMENSIONS = {"bytes": 32, "floats": 8}
"""The vector indexes, by the type of their codes."""
WORDS = ["running", "runs", "generously", "generous", "cities", "city", "skies", "sky", "dying", "organization"]


def vectors(name):
    rng = np.random.default_rng(1)
    centres = rng.normal(size=(40, DIMENSIONS[name]))
    return (centres[rng.integers(40, size=ROWS)] + 0.3 * rng.normal(size=(ROWS, DIMENSIONS[name]))).astype(np.float32)


def add(db, start, stop):
    columns = {name: vectors(name)[start:stop] for name in DIMENSIONS}
    texts = [f"{WORDS[i % 10]} {WORDS[i // 10 % 10]}" for i in range(start, stop)]
    db.import_nodes(["Doc"], columns | {"id": np.arange(start, stop), "text": texts})


def create(db):
    add(db, 0, FIRST_ROWS)
    db.execute(
        "CREATE FULLTEXT INDEX words FOR (d:Doc) ON EACH [d.text] "
        "OPTIONS {indexConfig: {`fulltext.analyzer`: 'english'}}"
    )
    for name, dimensions in DIMENSIONS.items():
        config = f"`vector.dimensions`: {dimensions}, `vector.similarity_function`: 'euclidean'"
        db.execute(f"CREATE VECTOR INDEX {name} FOR (d:Doc) ON d.{name} OPTIONS {{indexConfig: {{{config}}}}}")


def write(db):
    add(db, FIRST_ROWS, ROWS)


def erase(db):
    db.execute("MATCH (d:Doc {id: $id}) CALL db.erase(d) RETURN count(*)", {"id": ERASED})
    db.execute("CALL db.awaitErasures()")


def read(db):
    pass


def recall(db, name):
    """Return the share of the ten nearest vectors that searches find, with one query or many in a statement."""
    ids = np.array(db.execute("MATCH (d:Doc) RETURN d.id AS id").column("id"))
    stored = vectors(name)[ids].astype(np.float64)
    queries = vectors(name)[ERASED::300] + np.float32(0.05)
    statement = (
        "UNWIND range(0, size($queries) - 1) AS i CALL db.index.vector.queryNodes($name, 10, $queries[i]) YIELD node "
        "WITH i, collect(node.id) AS ids RETURN ids ORDER BY i"
    )
    found = []
    for batch in (queries[:1], queries[1:]):
        found += db.execute(statement, {"name": name, "queries": batch.tolist()}).column("ids")
    hits = 0
    for query, own in zip(queries, found, strict=True):
        nearest = ids[np.linalg.norm(stored - query, axis=1).argsort()[:10]]
        hits += len(set(own) & set(nearest.tolist()))
    return hits / (10 * len(queries))


def report(db):
    search = (
        "CALL db.index.fulltext.queryNodes('words', $word) YIELD node, score RETURN node.id, score ORDER BY node.id"
    )
    found = {"texts": {word: db.execute(search, {"word": word}).rows for word in WORDS}}
    found["recall"] = [recall(db, name) for name in DIMENSIONS]
    db.execute("CALL db.awaitIndexes()")
    found["linked"] = []
    for name in DIMENSIONS:
        segments = segments_of(db.storage.store.indexes[name])
        found["linked"].append(sum(len(segment.rows) for segment in segments if segment.graph))
    found["codes"] = [
        segments_of(db.storage.store.indexes[name])[0].codes[ERASED].tobytes().hex() for name in DIMENSIONS
    ]
    return found


if __name__ == "__main__":
    with memoradb.open(sys.argv[2]) as db:
        globals()[sys.argv[1]](db)
        db.execute("CALL db.awaitIndexes()")
        print(json.dumps(report(db)))
        db.checkpoint()

"""Small databases in the layouts of earlier releases, from which tests go on writing.

``python -m tests.storage.stored.sample_layouts`` wrote the ``ARCHIVES``, with the ``src`` of cef181d on ``PYTHONPATH``.
That is the last release that can write checkpoint formats 3 and 5.
"""

import random
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest import mock

import memoradb
from memoradb.core.temporal.datetimes import Date, at_instant
from memoradb.storage.disk.vfs import RealVfs
from memoradb.storage.opening.directory import read_identity, write_identity
from tests.released.running import RELEASE_0_7, release_environment
from tests.storage.properties.writes import create, delete
from tests.storage.stored import sample_types

NODES = 200
DELETED = range(101, 180)
KINDS = {
    "integer": lambda n: n,
    "string": lambda n: f"{n:0200}",
    "date": Date,
    "zoned": lambda n: at_instant(n, n % 3 * 3600),
    "list": lambda n: [str(n)] * 9,
    "vector": lambda n: [n + 0.5] * 16,
    "misfit": lambda n: n if n % 20 else "odd",
    "mixed": lambda n: (n, str(n), [n + 0.5] * 8)[n % 3],
}
"""The keys of the nodes in ``dense-columns`` and ``unbounded-columns``, with the value for a number."""
LONG_COUNT = 3_072
"""Six pieces of a list, so that replacing one does not make their file wasteful."""
WORDS = [stem + ending for stem in ("walk", "talk", "jump") for ending in ("", "s", "ed", "ing")]
QUESTIONS = (
    "MATCH (n) RETURN id(n), labels(n), n {.*, date: toString(n.date), zoned: toString(n.zoned)}",
    "MATCH (a)-[r]->(b) RETURN id(r), id(a), type(r), id(b)",
    "MATCH (n) RETURN id(n), COUNT { (n)-->() }, COUNT { (n)<--() }",
)


def properties(number):
    """Return the properties of a node in ``dense-columns`` and ``unbounded-columns``."""
    found = {key: value(number) for place, (key, value) in enumerate(KINDS.items()) if number % 11 != place}
    if number == NODES - 1:
        found["rare"] = 1
    return found


def live_nodes():
    return {number: properties(number) for number in range(NODES) if number not in DELETED}


def text(number):
    """Return 400 letters that occur in no other text, and take little room in the archive."""
    return f"<{number:04}>".ljust(400, "x")


def long_value(number):
    return [text(number), "é"] if number % 3 == 1 else text(number)


def repeated_texts():
    return list(map(text, range(400))) * 5


def columns(db):
    nodes = list(map(properties, range(NODES)))
    create(db.storage, NODES, **{key: [node.get(key) for node in nodes] for key in (*KINDS, "rare")})
    delete(db.storage, DELETED)


def relationships(db):
    """Write types with a dense base, with only a delta, and with deleted relationships before and after a merge."""
    space = "CASE i % 5 WHEN 0 THEN 'other' ELSE 'own' END"
    db.execute(f"UNWIND range(0, {NODES - 1}) AS i CREATE (:N {{k: i, space: {space}}})")
    link = "UNWIND $rows AS row MATCH (a:N {k: row[0]}), (b:N {k: row[1]}) CREATE (a)-[:$(row[2])]->(b)"
    chance = random.Random(1)
    for number, count in enumerate((120, 60, 30, 3, 1)):
        ends = [[chance.choice((1, chance.randrange(NODES))) for _ in range(2)] for _ in range(count)]
        db.execute(link, {"rows": [[*pair, f"T{number}"] for pair in ends]})
    db.execute("MATCH ()-[r:T1|T4]->() WHERE id(r) % 3 = 0 DELETE r")
    db.checkpoint()
    db.execute(link, {"rows": [[1, 2, "T0"], [3, 3, "T2"]]})
    db.execute("MATCH ()-[r:T0]->() WHERE id(r) % 50 = 0 DELETE r")


def words(db, options="{}", texts=WORDS):
    db.execute(f"CREATE FULLTEXT INDEX i FOR (n:N) ON EACH [n.t, n.u] OPTIONS {options}")
    db.execute("UNWIND range(0, size($texts) - 1) AS k CREATE (:N {k: k, t: $texts[k]})", {"texts": texts})


def spaces(db):
    words(db, texts=["Quixotically walking to Zanzibar.com", "Talking"])
    db.execute("MATCH (n {k: 0}) SET n.space = 'ada'")


def dropped_rows(db):
    """Write a full-text index whose head lists its segments, which release 0.7.0 does not understand."""
    words(db, texts=[f"{word} " * 1_000 for word in WORDS])
    db.checkpoint()
    db.execute("UNWIND range(0, 11) AS i CREATE (:N {k: 100 + i, t: $texts[i]})", {"texts": WORDS})
    db.checkpoint()
    db.execute("MATCH (n) WHERE n.k < 100 DELETE n")


def checkpoint_with_0_7(path):
    """Let release 0.7.0 write a checkpoint, to which it copies that head without the segments."""
    write_identity(RealVfs(), path, read_identity(RealVfs(), path), format=6)  # as beside a program of that release
    program = f"import memoradb\nwith memoradb.open({path!r}) as db: db.execute('CREATE ()')"
    subprocess.run([sys.executable, "-c", program], env=release_environment(RELEASE_0_7), check=True)


ARCHIVES = {
    "dense-columns": (3, columns),
    "dense-relationships": (3, relationships),
    "unbounded-columns": (5, columns),
    "unbounded-list": (5, lambda db: create(db.storage, LONG_COUNT, x=map(long_value, range(LONG_COUNT)))),
    "unbounded-dictionary": (5, lambda db: create(db.storage, 2_000, x=repeated_texts())),
    "terms-only": (5, words),
    "terms-only-passages": (5, lambda db: words(db, "{passages: true}")),
    "terms-only-spaces": (5, spaces),
    "head-only": (6, dropped_rows),
}
"""The checkpoint format of each, and what fills its database."""


def make(name, folder):
    format, fill = ARCHIVES[name]
    # Small columns would share a section, which has not changed since format 4.
    with mock.patch("memoradb.storage.properties.stored.SMALL_VALUES_MAX", 12), memoradb.open(folder / "db") as db:
        db.storage.checkpointer.format = lambda: format
        fill(db)
    if fill is dropped_rows:
        checkpoint_with_0_7(str(folder / "db"))


def answers(db):
    return sample_types.digests(db, QUESTIONS)


if __name__ == "__main__":
    for archive in ARCHIVES:
        with TemporaryDirectory() as temporary:
            make(archive, Path(temporary))
            sample_types.pack(archive, Path(temporary), answers)

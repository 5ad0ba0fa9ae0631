"""Measures the disk space and memory of a large graph of people, under a memory limit that is far below its size.

Each person has a unique ``email``, and a ``bio`` of six words with a full-text index. There are no relationships,
because a small write loads nothing of them. Needs Linux.
"""

from __future__ import annotations

import os
import shutil
from pathlib import Path
from typing import Any, Final

import numpy as np

import memoradb
from bench.parts import alone, finish, home, part
from bench.report import Row

from .documents import data_files, private_bytes

PREFIX: Final = "people: "
LIMIT: Final = "300MB"
WORDS: Final = 20_000
WORDS_A_BIO: Final = 6
PART_ROWS: Final = 250_000


@part
def make_people(folder: str, count: int) -> None:
    rng = np.random.default_rng(7)
    letters = np.array(list("abcdefghijklmnopqrstuvwxyz"))
    words = np.array(["".join(word) for word in rng.choice(letters, (WORDS, 7))], object)
    with memoradb.open(folder, durability="relaxed") as database:
        for first in range(0, count, PART_ROWS):
            numbers = np.arange(first, min(first + PART_ROWS, count))
            bios = words[rng.integers(0, WORDS, (len(numbers), WORDS_A_BIO))].tolist()
            columns: Any = {
                "number": numbers,
                "email": [f"person{number}@example.org" for number in numbers.tolist()],
                "bio": list(map(" ".join, bios)),
            }
            database.import_nodes("Person", columns)
        database.execute("CREATE CONSTRAINT email FOR (p:Person) REQUIRE p.email IS UNIQUE")
        database.execute("CREATE FULLTEXT INDEX bios FOR (p:Person) ON EACH [p.bio]")
        database.execute("CALL db.awaitIndexes(3600)")
        database.checkpoint()


def _insert(database: memoradb.Database) -> None:
    database.execute("CREATE (:Person {number: -1, email: randomUUID(), bio: 'six new words ' + randomUUID()})")


@part
def memory_of_people(folder: str) -> None:
    """Report the private memory of a new process as it uses more of the store, and end without closing it."""
    found: dict[str, int] = {}
    database = memoradb.open(folder, memory_limit=LIMIT)
    _insert(database)
    found["private memory after opening and an insert"] = private_bytes()
    database.execute("MATCH (p:Person {email: 'person7@example.org'}) SET p.bio = randomUUID()")
    found["private memory after an update of a text"] = private_bytes()
    finish(found)
    os._exit(0)


def measure(prepared: Path, count: int) -> list[Row]:
    """Measure a copy of the database of ``make_people``, which an earlier release may have written."""
    folder = Path(shutil.copytree(prepared, home("people")))
    with memoradb.open(folder, memory_limit=LIMIT) as database:
        _insert(database)
        database.checkpoint()  # adds the files that such a release lacks
        before = data_files(folder)
        _insert(database)
        database.checkpoint()
    files = data_files(folder)
    found = {
        "files of the graph and its indexes": sum(files.values()),
        "log of the load": sum(file.stat().st_size for file in folder.glob("log/*")),
        "checkpoint after one more node": sum(size for file, size in files.items() if file not in before),
    }
    found |= alone(__name__, "memory_of_people", str(folder))
    after_kill = alone(__name__, "memory_of_people", str(folder))
    found["private memory after a crash and another update"] = after_kill["private memory after an update of a text"]
    shutil.rmtree(folder)
    return [Row(PREFIX + name, size / 1e6, count / 1e6, "a byte for each node", "MB") for name, size in found.items()]

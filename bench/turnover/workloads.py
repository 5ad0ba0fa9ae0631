"""Workloads that delete as much as they write. One *turnover* replaces all that is alive."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final, NamedTuple

import numpy as np

import memoradb

_LETTERS: Final = np.random.default_rng(0).integers(ord("a"), ord("z") + 1, (20_000, 7), np.uint8)
_WORDS: Final = np.array([letters.tobytes().decode() for letters in _LETTERS], object)
_FREQUENCIES: Final = np.cumsum(1 / np.arange(1, len(_WORDS) + 1))


def text(number: int, words: int = 200) -> str:
    """Return a text whose words have the frequencies of natural ones, and which has one word of its own."""
    draws = np.random.default_rng(number).random(words) * _FREQUENCIES[-1]
    return f"ticket{number} " + " ".join(_WORDS[_FREQUENCIES.searchsorted(draws)])


def vector(number: int, dimensions: int = 64) -> list[float]:
    return np.random.default_rng(number).random(dimensions, np.float32).tolist()


class Kind(NamedTuple):
    """A kind of index on the keys ``value`` and ``id`` of the label ``Item``, and the value for each id."""

    index: str
    value: Callable[[int], Any]
    expression: str = "row.value"


KINDS: Final = {
    "range": Kind("CREATE INDEX FOR (n:Item) ON (n.value)", lambda number: number * 7_919 % 1_000_003),
    "unique": Kind("CREATE CONSTRAINT FOR (n:Item) REQUIRE n.value IS UNIQUE", "token-{:026x}".format),
    "composite": Kind("CREATE INDEX FOR (n:Item) ON (n.value, n.id)", "token-{:026x}".format),
    "text": Kind("CREATE TEXT INDEX FOR (n:Item) ON (n.value)", lambda number: text(number, 30)),
    "point": Kind("CREATE POINT INDEX FOR (n:Item) ON (n.value)", float, "point({x: row.value, y: row.id % 100})"),
    "full-text": Kind("CREATE FULLTEXT INDEX words FOR (n:Item) ON EACH [n.value]", text),
    "vector": Kind("CREATE VECTOR INDEX meaning FOR (n:Item) ON (n.value)", vector),
}


def create(database: memoradb.Database, kind: Kind, ids: range) -> None:
    rows = [{"id": id, "value": kind.value(id)} for id in ids]
    database.execute(f"UNWIND $rows AS row CREATE (:Item {{id: row.id, value: {kind.expression}}})", {"rows": rows})


class Workload(NamedTuple):
    """Indexes, the statements that replace one batch, and the values of a new element."""

    indexes: tuple[str, ...]
    statements: tuple[str, ...]
    row: Callable[[int], dict[str, Any]]
    live: int = 1_000
    deleted_per_row: int = 1


def _deleting(label: str) -> str:
    return f"MATCH (n:{label}) WHERE n.id < $oldest DETACH DELETE n"


WORKLOADS: Final = {
    "sessions with a unique token": Workload(
        ("CREATE CONSTRAINT FOR (s:Session) REQUIRE s.token IS UNIQUE",),
        ("UNWIND $rows AS row CREATE (s:Session) SET s = row", _deleting("Session")),
        lambda id: {"id": id, "token": KINDS["unique"].value(id)},
        live=8_000,
    ),
    "an indexed timestamp that is overwritten": Workload(
        ("CREATE INDEX FOR (d:Device) ON (d.seen)", "CREATE CONSTRAINT FOR (d:Device) REQUIRE d.id IS UNIQUE"),
        ("UNWIND $rows AS row MERGE (d:Device {id: row.id % $live}) SET d.seen = datetime({epochSeconds: row.id})",),
        lambda id: {"id": id},
        deleted_per_row=0,
    ),
    "jobs with a relationship and a composite index": Workload(
        ("CREATE INDEX FOR (j:Job) ON (j.queue, j.id)",),
        (
            "MERGE (q:Queue) WITH q UNWIND $rows AS row CREATE (j:Job)-[:IN]->(q) SET j = row",
            "MATCH (j:Job) WHERE j.queue = 'mail' AND j.id < $oldest DETACH DELETE j",
        ),
        lambda id: {"id": id, "queue": "mail"},
        deleted_per_row=2,
    ),
    "chunks with a full-text and a vector index": Workload(
        (
            "CREATE FULLTEXT INDEX words FOR (c:Chunk) ON EACH [c.text]",
            "CREATE VECTOR INDEX meaning FOR (c:Chunk) ON (c.embedding)",
        ),
        (
            "UNWIND $rows AS row CREATE (c:Chunk) SET c = row",
            _deleting("Chunk"),
            "CALL db.index.fulltext.queryNodes('words', left($rows[0].text, 40), {limit: 5}) YIELD score RETURN score",
            "CALL db.index.vector.queryNodes('meaning', 5, $rows[0].embedding) YIELD score RETURN score",
        ),
        lambda id: {"id": id, "text": text(id, 60), "embedding": vector(id)},
    ),
    "vectors that are overwritten": Workload(
        (
            "CREATE VECTOR INDEX again FOR (p:Page) ON (p.embedding)",
            "CREATE CONSTRAINT FOR (p:Page) REQUIRE p.id IS UNIQUE",
        ),
        ("UNWIND $rows AS row MERGE (p:Page {id: row.id % $live}) SET p.embedding = row.embedding",),
        lambda id: {"id": id, "embedding": vector(id, 16)},
        deleted_per_row=0,
    ),
}

BATCHES: Final = 4
"""The batches of a turnover."""


def turn_over(database: memoradb.Database, workload: Workload, number: int) -> None:
    """Run a turnover. The one with the number 0 creates the indexes and fills the store."""
    for index in () if number else workload.indexes:
        database.execute(index)
    size = workload.live // BATCHES
    for first in range(number * workload.live, (number + 1) * workload.live, size):
        rows = list(map(workload.row, range(first, first + size)))
        for statement in workload.statements:
            database.execute(statement, {"rows": rows, "oldest": first + size - workload.live, "live": workload.live})

"""The size of a store of documents and embeddings, for the manual's section on sizing. Needs Linux."""

from __future__ import annotations

import shutil
from pathlib import Path
from typing import Final

import numpy as np

import memoradb
from bench.parts import alone, home, part
from bench.report import Row

PREFIX: Final = "documents: "
CHARACTERS, DIMENSIONS = 4_000, 384
_BATCH: Final = 500
_CREATE: Final = "UNWIND $rows AS row CREATE (c:Chunk) SET c = row"
_INDEXES: Final = {
    "full-text": "CREATE FULLTEXT INDEX words FOR (c:Chunk) ON EACH [c.text]",
    "vector": "CREATE VECTOR INDEX meaning FOR (c:Chunk) ON (c.embedding)",
}


def _rows(first: int, count: int) -> list[dict[str, object]]:
    """Return chunks whose words have the frequencies 1, 1/2, 1/3 and so on, as in natural text."""
    letters = np.random.default_rng(0).integers(ord("a"), ord("z") + 1, (30_000, 8), np.uint8)
    letters[:, -1] = ord(" ")
    random, rows = np.random.default_rng(first), []
    for id in range(first, first + count):
        ranks = (len(letters) ** random.random(CHARACTERS // 8)).astype(int)
        embedding = random.standard_normal(DIMENSIONS, np.float32).tolist()
        rows.append({"id": id, "text": letters[ranks].tobytes().decode(), "embedding": embedding})
    return rows


def data_files(folder: Path) -> dict[Path, int]:
    return {file: file.stat().st_size for file in folder.glob("*/*") if file.parent.name != "log"}


def _checkpoint_bytes(database: memoradb.Database, folder: Path, text: str, **parameters: object) -> int:
    before = data_files(folder)
    database.execute(text, parameters)
    database.execute("CALL db.awaitIndexes(3600)")
    database.checkpoint()
    return sum(size for file, size in data_files(folder).items() if file not in before)


def private_bytes() -> int:
    status = Path("/proc/self/status").read_text("ascii")
    return int(status.partition("RssAnon:")[2].split()[0]) * 1024


@part
def memory_of_documents(folder: str) -> dict[str, int]:
    """Return the private memory of a new process as it uses more of the store."""
    found, [query] = {}, _rows(0, 1)
    with memoradb.open(folder) as database:
        database.execute("MATCH (c:Chunk {id: 7}) RETURN c.text")
        found["private memory after opening and reading one text"] = private_bytes()
        database.execute("CALL db.index.fulltext.queryNodes('words', left($text, 40), {limit: 10})", query)
        database.execute("CALL db.index.vector.queryNodes('meaning', 10, $embedding)", query)
        found["private memory after a search in each index"] = private_bytes()
        database.execute("MATCH (c:Chunk) RETURN sum(size(c.text))")
        found["private memory after reading all texts"] = private_bytes()
    return found


def measure(count: int) -> list[Row]:
    """Load and index ``count`` chunks, and compare each size with that of their texts and embeddings."""
    folder, found = home("documents"), dict[str, int]()
    with memoradb.open(folder) as database:
        for first in range(0, count, _BATCH):
            database.execute(_CREATE, {"rows": _rows(first, min(_BATCH, count - first))})
    found["files of the graph"] = sum(data_files(folder).values())
    found["log of the load"] = sum(file.stat().st_size for file in folder.glob("log/*"))
    with memoradb.open(folder) as database:
        for kind, text in _INDEXES.items():
            found[f"files of a {kind} index"] = _checkpoint_bytes(database, folder, text)
        found["checkpoint after one more chunk"] = _checkpoint_bytes(database, folder, _CREATE, rows=_rows(count, 1))
    found |= alone(__name__, "memory_of_documents", str(folder))
    shutil.rmtree(folder)
    raw_bytes = count * (CHARACTERS + 4 * DIMENSIONS)
    return [Row(PREFIX + name, size / 1e6, raw_bytes / 1e6, "the raw data", "MB") for name, size in found.items()]

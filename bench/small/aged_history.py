"""The cost of a long history: thousands of old checkpoints, and the space that single updates leave behind."""

from __future__ import annotations

import random
import statistics
import time
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Final
from unittest.mock import patch

from msgspec.structs import replace

import memoradb
from bench.report import Row, alternate
from memoradb.storage.checkpoint import checkpointer
from memoradb.storage.checkpoint.manifest import FOLDERS, newest_manifests, write_manifest
from memoradb.storage.disk.vfs import RealVfs

from .table import open_unsynced

OLD_CHECKPOINTS: Final = 2_000
RUNS: Final = 5
_PEOPLE: Final = "UNWIND range($first, $last) AS i CREATE (:Person {id: i, score: rand()})"
_UPDATE: Final = "MATCH (p) WHERE id(p) = $id SET p.score = $score"


def _create(path: Path, people: int, commits: int, is_aged: bool) -> None:
    """Create a store. An aged one has a checkpoint after each commit, as 0.5.0 kept one after every 50,000."""
    with open_unsynced(path) as database:
        database.execute(_PEOPLE, {"first": 0, "last": people - 1})
        database.execute("CREATE (:Counter {count: 0})")
        with patch.object(checkpointer.Checkpointer, "_forget"), patch.object(checkpointer, "STATE_HASH_ELEMENTS", 0):
            for _ in range(commits):
                database.execute("MATCH (c:Counter) SET c.count = c.count + 1")
                if is_aged:
                    database.checkpoint()
            database.checkpoint()
            database.close()
    if is_aged:  # far enough apart for each to be worth keeping
        for manifest in list(newest_manifests(RealVfs(), str(path))):
            spaced = replace(manifest, log_bytes=manifest.number * checkpointer.SPACING_BYTES)
            write_manifest(RealVfs(), str(path), spaced)


def _milliseconds(run: Callable[[], object]) -> float:
    """Return the processor time of all threads, since a backup uses several."""
    started = time.process_time()
    run()
    return 1e3 * (time.process_time() - started)


def _opening(path: Path) -> float:
    opened: list[memoradb.Database] = []
    elapsed = _milliseconds(lambda: opened.append(open_unsynced(path)))
    opened[0].close()
    return elapsed


def _after_a_commit(database: memoradb.Database, run: Callable[[memoradb.Database], object]) -> float:
    times = []
    for _ in range(RUNS):
        database.execute("CREATE (:Note)")
        times.append(_milliseconds(partial(run, database)))
    return statistics.median(times)


def old_checkpoints(folder: Path, scale: float) -> Iterator[Row]:
    """Compare a store that had thousands of checkpoints with a young one of the same data and commits."""
    count, paths = int(OLD_CHECKPOINTS * scale), {"aged": folder / "aged", "young": folder / "young"}
    for name, path in paths.items():
        _create(path, int(200_000 * scale), count, is_aged=name == "aged")

    def row(name: str, works: dict[str, Callable[[], float]]) -> Row:
        times = alternate(works)
        return Row(f"{count:,} old checkpoints: {name}", times["aged"], times["young"], "none", "ms")

    def back_up(database: memoradb.Database) -> None:
        database.backup(f"{database.storage.path}-backup")

    openings = {name: partial(_opening, path) for name, path in paths.items()}
    yield row("opening, before they are thinned", openings)
    with open_unsynced(paths["aged"]) as aged, open_unsynced(paths["young"]) as young:
        databases = {"aged": aged, "young": young}
        for database in databases.values():
            assert database.storage.checkpointer is not None
            database.storage.checkpointer.sweep()  # as its thread does a second after opening
            back_up(database)
        for title, run in (("checkpoint", memoradb.Database.checkpoint), ("incremental backup", back_up)):
            yield row(title, {name: partial(_after_a_commit, database, run) for name, database in databases.items()})
    yield row("opening", openings)


def single_updates(folder: Path, scale: float) -> Iterator[Row]:
    """Compare the kept checkpoints with the log and the latest checkpoint, and verify 20 past states."""
    people, updates, chance = int(3_000_000 * scale), int(500_000 * scale), random.Random(1)
    probed, expected = set(chance.sample(range(updates), 20)), {}
    updated = "MATCH (p:Person) WHERE p.score >= 1 RETURN count(p), sum(p.id), sum(p.score)"
    scores: dict[int, float] = {}
    with open_unsynced(folder / "store") as database:
        for first in range(0, people, 500_000):
            database.execute(_PEOPLE, {"first": first, "last": min(first + 500_000, people) - 1})
        first_id = database.execute("MATCH (p) RETURN min(id(p))").rows[0][0]
        for update in range(updates):
            person = chance.randrange(people)
            scores[person] = update + 1.0
            database.execute(_UPDATE, {"id": first_id + person, "score": scores[person]})
            if update in probed:
                expected[database.storage.metrics()["commits"]] = [len(scores), sum(scores), sum(scores.values())]
            if update % (updates // 10) == 0:  # at least as often on a fast machine as on a slow one
                database.checkpoint()
    with open_unsynced(folder / "store") as database:
        for transaction, values in expected.items():
            assert list(database.execute(f"AS OF TRANSACTION {transaction} {updated}").rows[0]) == values, transaction

    def megabytes(*names: str) -> float:
        return sum(file.stat().st_size for name in names for file in (folder / "store" / name).glob("*")) / 1e6

    latest = sum(file.size for file in next(newest_manifests(RealVfs(), str(folder / "store"))).files) / 1e6
    kept, reference = megabytes(*FOLDERS, "metadata"), megabytes("log") + latest
    yield Row(f"{updates:,} single updates: kept checkpoints", kept, reference, "log and latest checkpoint", "MB")


MEASURES: Final = {measure.__name__: measure for measure in (old_checkpoints, single_updates)}

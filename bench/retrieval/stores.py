"""Fills and keeps the stores of ``run.py``, and runs the measurements that need a process of their own."""

from __future__ import annotations

import json
import os
import shutil
import tempfile
import time
from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager
from importlib.util import find_spec
from pathlib import Path
from typing import Any, Final

import memoradb
from bench.parts import alone, finish, part, resident_bytes

from .data import SESSION, batches, embed, questions

MODULE: Final = __name__
BATCH_MIN: Final = 20
WRITES: Final = 5_000
"""Maximum calls that fill a store."""


class Stores:
    """Filled stores in one directory. Each is built on first use."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self.skipped: set[str] = set()
        """The peers that were needed but are not installed."""

    def _built(self, name: str, build: Callable[[Path], object]) -> Path:
        path = self._directory / name
        if not path.with_suffix(".json").exists():
            print(f"filling {name}", flush=True)
            shutil.rmtree(path, ignore_errors=True)
            path.mkdir(parents=True)
            path.with_suffix(".json").write_text(json.dumps(build(path)), "utf-8")
        return path

    def ours(self, count: int, embedded: bool = True) -> Path:
        """Return a closed database. The result of ``fill`` is beside it, with the suffix ``.json``."""
        name = f"memoradb-{count}" if embedded else f"memoradb-{count}-words"
        return self._built(name, lambda path: alone(MODULE, "fill", str(path), count, embedded))

    def with_sample(self, count: int) -> Path:
        """Return a closed database that holds the Python sample too."""
        from memoradb.cli.samples import load_sample

        def build(path: Path) -> None:
            load_sample(str(path))
            alone(MODULE, "fill", str(path), count, False)

        return self._built(f"memoradb-{count}-sample", build)

    def peers(self, count: int, *kinds: Any) -> Iterator[tuple[Any, Path]]:
        """Yield each installed peer with its directory."""
        for kind in kinds:
            if all(map(find_spec, kind.MODULES)):
                yield kind, self._built(f"{kind.NAME}-{count}", lambda path, kind=kind: kind(path).fill(count))
            else:
                self.skipped.add(kind.NAME)
                print(f"SKIPPED {kind.NAME}: pip install {' '.join(kind.MODULES)}", flush=True)


@contextmanager
def copied(path: Path) -> Generator[Path]:
    """Provide a temporary copy of a store, for a measurement that writes."""
    with tempfile.TemporaryDirectory(dir=path.parent) as folder:
        copy = shutil.copytree(path, Path(folder, "copy"))
        for file in filter(Path.is_file, copy.rglob("*")):  # otherwise the first commits wait for the copy
            with file.open("rb") as opened:
                os.fsync(opened)
        yield copy


def size_of(path: Path) -> int:
    """Return the bytes of all files below a directory."""
    return sum(file.stat().st_size for file in path.rglob("*") if file.is_file())


def await_vectors(db: Any) -> None:
    """Wait until every memory has its vector."""
    while db.execute("MATCH (m:Memory) WHERE m.embedder IS NULL RETURN count(*)").value():
        time.sleep(0.05)


def await_quiet() -> None:
    """Wait until the background threads of this process have finished their work."""
    before = 0.0
    while (now := time.process_time()) - before > 0.02:
        before = now
        time.sleep(0.5)


def _use(db: Any, count: int, embedded: bool) -> dict[str, list[float]]:
    """Store memories, then recall some. Return each write's elapsed seconds, and those in which it did not run."""
    waits, stalls = [], []
    for batch in batches(count, max(BATCH_MIN, count // WRITES)):
        started, used = time.perf_counter(), time.thread_time()
        db.memory.store_all(batch)
        waits.append(time.perf_counter() - started)
        stalls.append(waits[-1] - (time.thread_time() - used))
    if embedded:
        await_vectors(db)
    await_quiet()
    for question in questions(100, count):
        db.memory.recall(question)
    return {"waits": waits, "stalls": stalls}


@part
def fill(path: str, count: int, embedded: bool) -> dict[str, Any]:
    """Fill a new database. Return the seconds of each write and the growth of the resident set."""
    embedder = embed if embedded else None
    with memoradb.open(None, embedder=embedder) as db:  # loads the modules
        _use(db, SESSION, embedded)
    before = resident_bytes()
    with memoradb.open(path, embedder=embedder) as db:
        return {**_use(db, count, embedded), "resident": resident_bytes() - before}


@part
def die_after(path: str, statement: str) -> None:
    """Run a statement, and end without closing. Report whether an index or its graph was being built.

    A vector index is online long before it has its graph, so the end comes once a part of that graph exists.
    """
    db = memoradb.open(path)
    db.execute(statement)
    time.sleep(0.2)
    store: Any = db.storage.store
    if "vector" in statement:
        store.builder.wait(lambda: getattr(store.indexes["another"], "unsaved_rows", 0) > 0, 60)
    finish(store.builder.is_building("another"))
    os._exit(0)


@part
def reopen(path: str) -> None:
    """Report the milliseconds from opening a database until it has answered a read and a write."""
    memoradb.open(None).execute("RETURN 1")
    started = time.perf_counter()
    db = memoradb.open(path)
    db.execute("MATCH (m:Memory) RETURN m.content LIMIT 1")
    db.execute("CREATE (:Note)")
    finish(1e3 * (time.perf_counter() - started))
    os._exit(0)

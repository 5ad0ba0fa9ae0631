"""Measures commits, bulk loads, startup, checkpoint pauses, historical reads and memory use.

    make bench-storage [ONLY=commit,bulk,open,pause,past,purge,memory,documents,people]

Every section runs in its own processes. The peers are Python's SQLite and Ladybug, which is installed into
``.cache/peers`` on first use. The main database has 1M nodes and 10M relationships and is built once per run.
"""

from __future__ import annotations

import argparse
import ctypes
import itertools
import os
import shutil
import sqlite3
import statistics
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from bench.parts import (
    CACHE,
    SOURCE,
    alone,
    command,
    compile_source,
    finish,
    home,
    part,
    peer_python,
    resident_bytes,
)
from bench.report import ROUNDS, Row, alternate, calibration, median_us, publish

from .documents import measure as measure_documents
from .people import measure as measure_people

SHIM = Path(__file__).with_name("fsync_shim.c")
NODES, RELATIONSHIPS = 1_000_000, 10_000_000
MODULE, PEERS = __name__, f"{__package__}.peers"
INSERT = "CREATE (:Person {id: $id, name: $name, age: $age})"


@dataclass(frozen=True)
class Setup:
    """What a section measures and how thoroughly. ``bench/against/run.py`` overrides the defaults."""

    fixtures: Path
    """The folder that caches input files and prepared databases."""
    source: Path = SOURCE
    fixture_source: Path = SOURCE
    """The version of MemoraDB that writes the prepared databases."""
    rounds: int = ROUNDS
    with_peers: bool = True
    scale: float = 1.0
    """Factor applied to all data sizes."""

    def size(self, full: int) -> int:
        return int(full * self.scale)

    def run(self, name: str, *arguments: object, **env: str) -> Any:
        """Run a part in a new process that imports MemoraDB from ``source``."""
        return alone(MODULE, name, *arguments, env={"PYTHONPATH": str(self.source), **env})

    def fixture(self, name: str, *arguments: object) -> str:
        """Return the folder that the part ``name`` fills, running the part on first use."""
        path = self.fixtures / name
        if not path.exists():
            unfinished = home("unfinished")
            alone(MODULE, name, str(unfinished), *arguments, env={"PYTHONPATH": str(self.fixture_source)})
            self.fixtures.mkdir(parents=True, exist_ok=True)
            unfinished.rename(path)
        return str(path)

    def large_database(self) -> str:
        """Return a cleanly closed database of 1M nodes and 10M relationships."""
        return self.fixture("make_large", self.size(NODES), self.size(RELATIONSHIPS))

    def peer(self, name: str, *arguments: object, rounds: int = 3) -> float:
        """Return the median result of a part of ``peers.py``, or 0 if the peer is off or unavailable."""
        if not self.with_peers:
            return 0.0
        try:
            python = str(peer_python())
            return statistics.median(alone(PEERS, name, *arguments, python=python) for _ in range(rounds))
        except subprocess.CalledProcessError as error:
            print(f"No figure of {name}: {error}", file=sys.stderr)
            return 0.0


Section = Callable[[Setup], list[Row]]
SECTIONS: dict[str, Section] = {}


def section(work: Section) -> Section:
    SECTIONS[work.__name__.rstrip("_")] = work
    return work


def working_copy(database: str) -> str:
    """Copy a prepared database, and flush the copy so that its write-back does not disturb the measurement."""
    folder = shutil.copytree(database, home("copy"))
    os.sync()
    return str(folder)


def person(i: int) -> dict[str, object]:
    return {"id": i, "name": "New", "age": 30}


# --- commits


@section
def commit(setup: Setup) -> list[Row]:
    """Measure inserts from one client and from 64, with and without fsync."""
    folder = home("commit")
    folder.mkdir()
    rows = setup.run("one_client", str(folder), setup.rounds)
    found = [Row(*row) for row in rows]
    if ladybug := setup.peer("ladybug_insert", str(folder / "ladybug"), rounds=1):
        found.insert(3, Row(found[0].name, found[0].measured, ladybug, "Ladybug"))
    writers: list[dict[str, float]] = []
    relaxed: list[dict[str, float]] = []
    env = {}
    shim = folder / "shim.so"
    if shutil.which("cc"):
        subprocess.run(["cc", "-shared", "-fPIC", "-o", shim, SHIM, "-ldl"], check=True)
        env = {"LD_PRELOAD": str(shim)}
    for i in range(setup.rounds):
        writers.append(setup.run("many_clients", str(folder / f"s{i}"), "strict", str(shim), **env))
        relaxed.append(setup.run("many_clients", str(folder / f"r{i}"), "relaxed", str(shim), **env))
    rate, reference = (statistics.median(x["rate"] for x in runs) for runs in (writers, relaxed))
    found.append(Row("64 writers, durable", rate, reference, "the same, relaxed", "commits/s"))
    if env:
        shared = statistics.median(x["commits"] / max(1, x["syncs"]) for x in writers)
        found.append(Row("64 writers: commits for one fdatasync", shared, 16, "the least asked for", ""))
    return found


@part
def one_client(folder: str, rounds: int) -> list[list[object]]:
    import memoradb

    path = Path(folder)
    databases = {d: memoradb.open(path / d, durability=d) for d in ("strict", "relaxed")}
    databases["memory"] = memoradb.open(None)
    for database in databases.values():
        database.import_nodes("Person", {k: [v] for k, v in person(0).items()}, key="id")
    lite = sqlite3.connect(path / "lite.db", isolation_level=None)
    lite.execute("PRAGMA journal_mode=WAL")
    lite.execute("PRAGMA synchronous=FULL")
    lite.execute("CREATE TABLE person (id INTEGER PRIMARY KEY, name TEXT, age INTEGER)")
    log = os.open(path / "bare.log", os.O_CREAT | os.O_WRONLY)
    ready = os.open(path / "ready.log", os.O_CREAT | os.O_RDWR)
    os.write(ready, bytes(16 << 20))
    os.fsync(ready)
    os.lseek(ready, 0, 0)
    keys = itertools.count(1)

    def insert(name: str) -> Callable[[], object]:
        return lambda: databases[name].execute(INSERT, person(next(keys)))

    def append(file: int) -> Callable[[], object]:
        def work() -> None:
            os.write(file, b"x" * 160)
            os.fdatasync(file)

        return work

    def edges() -> float:
        database = databases["memory"]
        pairs = [{"a": i % 500, "b": i // 2} for i in range(1_000)]
        with database.transaction() as transaction:
            started = time.perf_counter()
            transaction.execute(
                "UNWIND $pairs AS p MATCH (a:Spot {id: p.a}), (b:Spot {id: p.b}) CREATE (a)-[:NEXT {w: p.b}]->(b)",
                {"pairs": pairs},
            )
            return (time.perf_counter() - started) * 1e6 / len(pairs)

    def one_edge() -> float:
        database = databases["memory"]
        with database.transaction() as transaction:
            return median_us(
                lambda: transaction.execute(
                    "MATCH (a:Spot {id: $a}), (b:Spot {id: $b}) CREATE (a)-[:NEXT]->(b)", {"a": 1, "b": 2}
                ),
                1_000,
            )

    databases["memory"].import_nodes("Spot", {"id": list(range(1_000))}, key="id")
    time.sleep(1.5)  # let each log preallocate its next segment, which happens once per 300,000 inserts or so
    works: dict[str, Callable[[], float]] = {
        "strict": lambda: median_us(insert("strict"), 300),
        "relaxed": lambda: median_us(insert("relaxed"), 1_000),
        "memory": lambda: median_us(insert("memory"), 1_000),
        "lite": lambda: median_us(lambda: lite.execute("INSERT INTO person VALUES (?, 'New', 30)", (next(keys),)), 300),
        "append": lambda: median_us(append(log), 300),
        "ready": lambda: median_us(append(ready), 300),
        "calibration": lambda: median_us(calibration, 200),
        "edges": edges,
        "edge": one_edge,
    }
    found = alternate(works, rounds)
    return [
        ["durable insert of one node, one client", found["strict"], found["append"], "append + fdatasync"],
        ["durable insert of one node, one client", found["strict"], found["ready"], "the same in a preallocated file"],
        ["durable insert of one node, one client", found["strict"], found["lite"], "SQLite, WAL, FULL"],
        ["insert of one node without fsync", found["relaxed"], found["calibration"], "calibration loop"],
        ["insert of one node in memory", found["memory"], found["calibration"], "calibration loop"],
        [
            "relationship in a transaction, in a batch of 1,000",
            found["edges"],
            found["calibration"],
            "calibration loop",
        ],
        ["relationship in a transaction, one by one", found["edge"], found["calibration"], "calibration loop"],
    ]


@part
def many_clients(folder: str, durability: str, shim: str) -> dict[str, float]:
    import memoradb

    threads, each = 64, 60
    database = memoradb.open(folder, durability=durability)
    database.execute(INSERT, person(-1))
    counter = ctypes.CDLL(shim).fdatasync_calls if os.path.exists(shim) else lambda: 0
    barrier = threading.Barrier(threads + 1)

    def work(n: int) -> None:
        barrier.wait()
        for i in range(each):
            database.execute(INSERT, person(n * each + i))

    workers = [threading.Thread(target=work, args=(n,)) for n in range(threads)]
    for worker in workers:
        worker.start()
    barrier.wait()
    before, started = counter(), time.perf_counter()
    for worker in workers:
        worker.join()
    seconds, syncs = time.perf_counter() - started, counter() - before
    database.close()
    shutil.rmtree(folder)
    return {"rate": threads * each / seconds, "commits": threads * each, "syncs": syncs}


# --- loads


@section
def bulk(setup: Setup) -> list[Row]:
    """Measure relationship imports from Parquet and CSV, including both adjacency directions and the key index."""
    files = setup.fixture("write_files", setup.size(200_000), setup.size(4_000_000))
    rows = []
    for name in ("parquet", "csv"):
        rate = statistics.median(setup.run("load", files, name) for _ in range(setup.rounds))
        reference = setup.peer("ladybug_load", files, name)
        rows.append(Row(f"import of relationships from {name.title()}", rate, reference, "Ladybug, COPY", "1/s"))
    return rows


@part
def write_files(folder: str, nodes: int, relationships: int) -> None:
    import numpy as np
    import pyarrow as pa
    import pyarrow.csv as csv
    import pyarrow.parquet as parquet

    rng: Any = np.random.default_rng(7)
    people = pa.table({"id": np.arange(nodes), "age": rng.integers(18, 90, nodes)})
    knows = pa.table(
        {
            "from": rng.integers(0, nodes, relationships),
            "to": rng.integers(0, nodes, relationships),
            "since": rng.integers(1990, 2026, relationships),
        }
    )
    os.mkdir(folder)
    parquet.write_table(people, f"{folder}/people.parquet")
    parquet.write_table(knows, f"{folder}/knows.parquet")
    csv.write_csv(people.rename_columns(["id:ID", "age:int"]), f"{folder}/people.csv")
    csv.write_csv(knows.rename_columns([":START_ID", ":END_ID", "since:int"]), f"{folder}/knows.csv")


@part
def load(folder: str, kind: str) -> float:
    import memoradb

    path = home("bulk")
    database = memoradb.open(path)
    try:
        if kind == "parquet":
            database.import_parquet(f"{folder}/people.parquet", label="Person", key="id")
            started = time.perf_counter()
            count = database.import_parquet(
                f"{folder}/knows.parquet",
                type="KNOWS",
                source=("Person", "id", "from"),
                target=("Person", "id", "to"),
            )
            seconds = time.perf_counter() - started
        else:
            database.execute("CREATE CONSTRAINT FOR (p:Person) REQUIRE p.id IS UNIQUE")
            started = time.perf_counter()
            database.import_csv(
                nodes={"Person": f"{folder}/people.csv"},
                relationships={"KNOWS": f"{folder}/knows.csv"},
                id_type="integer",
            )
            seconds = time.perf_counter() - started
            count = database.execute("MATCH ()-[r:KNOWS]->() RETURN count(r)").value()
        assert database.execute("MATCH (:Person)<-[r:KNOWS]-() RETURN count(r)").value() == count
    finally:
        database.close()
        shutil.rmtree(path)
    return count / seconds


# --- startup


@section
def open_(setup: Setup) -> list[Row]:
    """Measure the time to the first result after a clean close, and after kill -9 with 100 MB of log."""
    compile_source(setup.source)
    large = working_copy(setup.large_database())
    clean = statistics.median(setup.run("first_answer", large) for _ in range(setup.rounds))
    peer_database = CACHE / "storage" / "large.ladybug"
    if not peer_database.exists():
        setup.peer("ladybug_make", str(peer_database), rounds=1)
    ladybug = setup.peer("ladybug_open", str(peer_database))
    killed = setup.fixture("make_killed", setup.large_database(), setup.size(NODES), setup.size(100 << 20))
    crashed, floors = [], []
    for _ in range(setup.rounds):
        folder = working_copy(killed)
        started = time.perf_counter()
        for file in Path(folder, "log").iterdir():
            file.read_bytes()
        floors.append(time.perf_counter() - started)
        crashed.append(setup.run("first_answer", folder))
        shutil.rmtree(folder)
    return [
        Row("open 1M nodes, 10M relationships, to the first answer", clean, ladybug, "Ladybug", "s"),
        Row("the same after kill -9 with 100 MB of log", statistics.median(crashed), 5.0, "the most asked for", "s"),
        Row("the same", statistics.median(crashed), statistics.median(floors), "reading the log's bytes", "s"),
    ]


@part
def make_killed(folder: str, large: str, nodes: int, log_bytes: int) -> None:
    """Copy the large database, append ``log_bytes`` of log to it, and kill the writing process."""
    shutil.copytree(large, folder)
    with subprocess.Popen(command(MODULE, "write_log", folder, nodes, log_bytes), stdout=subprocess.PIPE) as writer:
        assert writer.stdout is not None
        said = writer.stdout.readline()
        writer.kill()
    assert said, "the writer failed"


@part
def make_large(folder: str, nodes: int, relationships: int) -> None:
    import numpy as np

    import memoradb

    rng: Any = np.random.default_rng(11)
    with memoradb.open(folder) as database:
        columns: Any = {"id": np.arange(nodes), "age": rng.integers(18, 90, nodes)}
        ids = database.import_nodes("Person", columns, key="id")
        if relationships:
            ends: Any = np.asarray(ids)
            database.import_relationships("KNOWS", rng.choice(ends, relationships), rng.choice(ends, relationships), {})


@part
def first_answer(folder: str) -> float:
    started = time.perf_counter()
    import memoradb

    database = memoradb.open(folder)
    database.execute("MATCH (p:Person {id: 4711})-[:KNOWS]->(q) RETURN count(q), min(q.age)").rows  # noqa: B018
    seconds = time.perf_counter() - started
    finish(seconds)
    os._exit(0)  # skip closing, so that the next round opens identical files


@part
def write_log(folder: str, nodes: int, size: int) -> None:
    """Write ``size`` bytes of log, then wait to be killed. Each commit has ten nodes, relationships and updates."""
    import memoradb

    database = memoradb.open(folder, durability="relaxed")
    begun = database.storage.metrics()["log_bytes"]
    i = 0
    while database.storage.metrics()["log_bytes"] - begun < size:
        rows = [{"id": nodes + 10 * i + k, "old": (i * 7919 + k) % nodes} for k in range(10)]
        database.execute(
            "UNWIND $rows AS row MATCH (p:Person {id: row.old}) SET p.age = row.id % 90 "
            "CREATE (p)-[:KNOWS]->(:Person {id: row.id, age: 33, name: 'Somebody with a name'})",
            {"rows": rows},
        )
        i += 1
    database.storage.rest()
    print("ready", flush=True)
    time.sleep(600)


# --- pauses


@section
def pause(setup: Setup) -> list[Row]:
    """Measure the worst latency of a reader and of a writer during a checkpoint of 1M nodes."""
    found = setup.run("pauses", working_copy(setup.large_database()), setup.size(NODES), setup.rounds)
    return [
        Row(
            f"longest wait of a {who}, checkpoint running",
            found[f"{who} with"],
            found[f"{who} without"],
            "without",
            "ms",
        )
        for who in ("reader", "writer")
    ]


@part
def pauses(folder: str, nodes: int, rounds: int) -> dict[str, float]:
    import memoradb

    database = memoradb.open(folder, durability="relaxed")
    keys = itertools.count(nodes)
    stop = threading.Event()
    longest: dict[str, list[float]] = {}

    def read() -> object:
        return database.execute("MATCH (p:Person {id: $id})-[:KNOWS]->(q) RETURN count(q)", {"id": next(keys) % nodes})

    def write() -> object:
        i = next(keys)
        database.execute("MATCH (p:Person {id: $id}) SET p.age = 1", {"id": i * 7919 % nodes})
        return database.execute(INSERT, person(i))

    def loop(work: Callable[[], object], times: list[float]) -> None:
        while not stop.is_set():
            started = time.perf_counter()
            work()
            times.append(time.perf_counter() - started)
            # Throttle to about 1,000 calls per second. Otherwise contention for the GIL would dominate.
            time.sleep(0.0005)

    def run(name: str, during: Callable[[], object]) -> None:
        stop.clear()
        threads = []
        for who, work in (("reader", read), ("writer", write)):
            times = longest.setdefault(f"{who} {name}", [])
            threads.append(threading.Thread(target=loop, args=(work, times)))
        for thread in threads:
            thread.start()
        during()
        stop.set()
        for thread in threads:
            thread.join()

    run("warm", lambda: time.sleep(1))
    for _ in range(rounds):
        run("without", lambda: time.sleep(2))
        run("with", database.checkpoint)
    database.close()
    shutil.rmtree(folder)
    return {name: max(times) * 1e3 for name, times in longest.items()}


# --- historical reads


@section
def past(setup: Setup) -> list[Row]:
    """Measure a scan of an old snapshot, and an AS OF query 100,000 transactions back."""
    old = setup.run("old_snapshot", working_copy(setup.large_database()))
    distance = setup.size(100_000)
    history = setup.fixture("make_history", distance)
    back = [setup.run("as_of", working_copy(history), distance) for _ in range(setup.rounds)]
    middle = {key: statistics.median(x[key] for x in back) for key in back[0]}
    return [
        Row("scan of 1M values at an old snapshot, 100,000 changed since", old["old"], old["new"], "the newest", "ms"),
        Row("AS OF 100,000 transactions back, first", middle["first"], 1_000, "the most asked for", "ms"),
        Row("AS OF 100,000 transactions back, again", middle["again"], middle["present"], "the present", "ms"),
    ]


@part
def old_snapshot(folder: str) -> dict[str, float]:
    import memoradb

    database = memoradb.open(folder, durability="relaxed")
    query = "MATCH (p:Person) RETURN sum(p.age)"
    old = database.begin()
    old.execute(query)
    database.execute("MATCH (p:Person) WHERE p.id % 10 = 0 SET p.age = p.age + 1")
    assert old.execute(query).value() != database.execute(query).value()
    found = alternate(
        {
            "old": lambda: median_us(lambda: old.execute(query).value(), 9) / 1e3,
            "new": lambda: median_us(lambda: database.execute(query).value(), 9) / 1e3,
        }
    )
    old.rollback()
    database.close()
    shutil.rmtree(folder)
    return found


@part
def make_history(folder: str, nodes: int) -> None:
    """Import ``nodes`` nodes, then insert one and a half times as many, one per transaction."""
    import memoradb

    with memoradb.open(folder, durability="relaxed") as database:
        database.import_nodes("Person", {"id": list(range(nodes)), "age": [30] * nodes}, key="id")
        for i in range(nodes * 3 // 2):
            database.execute(INSERT, person(nodes + i))


@part
def as_of(folder: str, distance: int) -> dict[str, float]:
    import memoradb

    with memoradb.open(None) as warm_up:  # keeps the query engine's import out of the first timing
        warm_up.execute(INSERT, person(0))
    with memoradb.open(folder) as database:
        query = "MATCH (p:Person) RETURN count(p), max(p.id)"
        number = database.storage.metrics()["transactions"] - distance
        past = f"AS OF TRANSACTION {number} {query}"
        started = time.perf_counter()
        rows = database.execute(past).rows
        first = (time.perf_counter() - started) * 1e3
        assert rows[0][0] == distance * 3 // 2, rows
        again = median_us(lambda: database.execute(past).rows, 50) / 1e3
        present = median_us(lambda: database.execute(query).rows, 50) / 1e3
    shutil.rmtree(folder)
    return {"first": first, "again": again, "present": present}


# --- erasure


@section
def purge(setup: Setup) -> list[Row]:
    """Measure the purge of one erased memory against a check of the same store, in processor time."""
    purged, checked = setup.run("purge_and_check", str(home("purge")), setup.size(20_000))
    return [Row("purge of one of 20,000 memories, without the vector graph", purged, checked, "memoradb check", "s")]


@part
def purge_and_check(folder: str, count: int) -> tuple[float, float]:
    import numpy as np

    import memoradb
    from memoradb.storage.engine import Engine
    from memoradb.storage.opening.check import check

    rng: Any = np.random.default_rng(5)
    with memoradb.open(folder, durability="relaxed") as database:
        for _ in range(count // 10):
            texts = (" ".join(f"w{word}" for word in row) for row in rng.zipf(1.3, (10, 16)))
            database.memory.store_all([{"content": text} for text in texts])
        embed = (
            "UNWIND range(0, size($vectors) - 1) AS i MATCH (m:Memory) WHERE id(m) = $first + i SET m.v = $vectors[i]"
        )
        for first in range(0, count, 1_000):
            database.execute(embed, {"first": first, "vectors": rng.random((1_000, 384), np.float32)})
        database.execute("MATCH (m:Memory) WITH m LIMIT 1 CALL db.erase(m) YIELD nodes RETURN nodes")
    times: list[tuple[float, float]] = []
    for _ in range(ROUNDS):
        shutil.copytree(folder, copy := f"{folder}-copy")
        engine = Engine.open(copy, background=False)
        engine.purger.again()
        began = time.process_time()
        engine.purger.run()
        purged = time.process_time() - began
        engine.close()
        began = time.process_time()
        assert check(copy).ok
        times.append((purged, time.process_time() - began))
        shutil.rmtree(copy)
    shutil.rmtree(folder)
    return statistics.median(one for one, _ in times), statistics.median(other for _, other in times)


# --- memory


@section
def memory(setup: Setup) -> list[Row]:
    """Measure resident memory after a checkpoint and queries, relative to a nearly empty database."""
    empty = setup.run("resident", str(home("memory0")), 0, 0)
    nodes = setup.run("resident", str(home("memory1")), setup.size(NODES), 0)
    whole = setup.run("resident", str(home("memory2")), setup.size(NODES), setup.size(RELATIONSHIPS))
    numbers = 2 * 8  # two 8-byte properties per node
    return [
        Row(
            "bytes of a node, without 8 for each number",
            (nodes - empty) / setup.size(NODES) - numbers,
            40,
            "the most asked for",
            "B",
        ),
        Row("bytes of a relationship", (whole - nodes) / setup.size(RELATIONSHIPS), 24, "the most asked for", "B"),
    ]


@part
def resident(folder: str, nodes: int, relationships: int) -> float:
    import gc

    import numpy as np

    import memoradb

    rng: Any = np.random.default_rng(5)
    database = memoradb.open(folder, durability="relaxed")
    if nodes:
        columns: Any = {"number": np.arange(nodes), "age": rng.integers(18, 90, nodes)}
        ids: Any = np.asarray(database.import_nodes("Person", columns))
        if relationships:
            database.import_relationships("KNOWS", rng.choice(ids, relationships), rng.choice(ids, relationships), {})
        del columns, ids  # exclude the input arrays from the measurement
    else:
        database.execute("CREATE (:Person {number: 1, age: 2})-[:KNOWS]->(:Person {number: 2})")
    database.checkpoint()
    for query in (
        "MATCH (p:Person) RETURN sum(p.number), sum(p.age)",
        "MATCH (p:Person {number: 1})-[:KNOWS]->(q)-[:KNOWS]->(r) RETURN count(r), min(r.age)",
        "MATCH (p:Person {number: 1})<-[:KNOWS]-(q)<-[:KNOWS]-(r) RETURN count(r), min(r.age)",
    ):
        database.execute(query).rows  # noqa: B018
    gc.collect()
    ctypes.CDLL(None).malloc_trim(0)
    found = resident_bytes()
    database.close()
    shutil.rmtree(folder)
    return found


@section
def documents(setup: Setup) -> list[Row]:
    """Measure the disk space and memory of texts with embeddings."""
    return measure_documents(setup.size(10_000))


@section
def people(setup: Setup) -> list[Row]:
    """Measure the disk space and memory of five million indexed nodes."""
    count = setup.size(5_000_000)
    return measure_people(Path(setup.fixture("make_people", count)), count)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", default="", help="sections, separated by commas (default: all)")
    parser.add_argument("--fixtures", type=Path, help="a folder that keeps the prepared databases between runs")
    options = parser.parse_args()
    names = [name for name in options.only.split(",") if name] or list(SECTIONS)
    setup = Setup(fixtures=options.fixtures or home("fixtures"))
    rows: list[Row] = []
    for name in names:
        found = SECTIONS[name](setup)
        rows += found
        for row in found:
            print(f"{row.name}: {row.measured:,.4g} {row.unit}, {row.ratio:.2f} of {row.reference_name}", flush=True)
    title = "Storage: commits, loads, starts, pauses, the past, memory; references of the same run"
    publish("storage", title, rows, partial=len(names) < len(SECTIONS))

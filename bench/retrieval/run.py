"""Measures search and the storing of memories, beside SQLite, tantivy, hnswlib, Chroma and LanceDB. Linux only.

    python -m bench retrieval [--only recall,text] [--memories 10000] [--stores DIR]
    python -m bench retrieval --only lsa,static,wide,base,tenfold,words [--scale 0.1]

The second form prints the tables of vector and text search that bench/reports describes, without saving them.
At the default size, each other part replaces its own rows in ``bench/results/retrieval.json``.

Memories have 30 invented words that follow Zipf's law, in sessions of 50, and vectors of 384 numbers that cluster by
topic. A question has eight words of one memory. Times are median processor times of the calling thread, unless marked
as elapsed. The peers get the same texts and vectors, search by plain BM25, and take turns with MemoraDB. Writes are
durable. The analyzers were tuned on the generated sentences of each language, so real text will score lower.
"""

from __future__ import annotations

import argparse
import json
import os
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack
from dataclasses import asdict, dataclass, field
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import Any, Final

import numpy as np

import memoradb
from bench.manual.pages import show
from bench.parts import CACHE, alone, require_peers
from bench.report import Row
from bench.saved import RESULTS, save
from memoradb.memory.schema import TEXT_INDEX, VECTOR_INDEX

from . import beside
from .data import DIMENSIONS, K, batches, embed, questions
from .peers import Sqlite, Tantivy
from .stores import MODULE, Stores, await_quiet, await_vectors, copied, size_of
from .timing import Works, medians_ms, times_ms

MEMORIES: Final = 100_000
QUERIES: Final = 300
OURS: Final = "MemoraDB"
FLOOR: Final = "write and fsync"
BATCH: Final = 500
RECALL_MS: Final = {10_000: (1.5, 3), 100_000: (3, 6), 1_000_000: (15, 30)}
"""The targets for the median and the 95th percentile, by number of memories."""


@dataclass(frozen=True)
class Figure:
    """A measurement with its target and the peers' values, all in ``unit``."""

    name: str
    measured: float
    unit: str
    target: float | None = None
    peers: dict[str, float] = field(default_factory=dict)


def _compared(name: str, values: dict[str, float], unit: str, target: float | None) -> Figure:
    return Figure(name, values[OURS], unit, target, {peer: value for peer, value in values.items() if peer != OURS})


def _rows(db: Any, statement: str, q: Any, **more: Any) -> list[Any]:
    found = db.execute(statement, {"q": q, **more}).rows
    assert found, statement
    return found


def recall_at(stores: Stores, count: int, embedded: bool = True) -> Iterator[Figure]:
    """Measure ``recall`` by words alone and, if the store is ``embedded``, with vectors too."""
    asked, kinds = questions(QUERIES, count), (Sqlite, Tantivy) if count <= MEMORIES else (Tantivy,)
    peers = {kind.NAME: kind(path).search for kind, path in stores.peers(count, *kinds)}
    for embedder in (None, embed) if embedded else (None,):
        with memoradb.open(stores.ours(count, embedded), embedder=embedder) as db:
            assert db.memory.recall(asked[0])
            await_quiet()
            times = times_ms({OURS: db.memory.recall, **peers}, asked)
        for rank, target in zip((50, 95), RECALL_MS.get(count, (None, None)), strict=True):
            name = f"`recall` of {count:,}, {'with' if embedder else 'no'} embedder, p{rank}"
            yield _compared(name, {who: float(np.percentile(some, rank)) for who, some in times.items()}, "ms", target)


def recall(stores: Stores, count: int) -> Iterator[Figure]:
    """Measure ``recall`` at a tenth of the size and at full size."""
    yield from recall_at(stores, count // 10)
    yield from recall_at(stores, count)


def _rates(write: Callable[[Any], object], start: int, finish: Callable[[], object] = tuple) -> tuple[float, float]:
    """Write ten batches. Return the memories per second of the caller's CPU time, and of the time until ``finish``."""
    some = list(batches(10 * BATCH, BATCH, start))
    used, started = time.thread_time(), time.perf_counter()
    for batch in some:
        write(batch)
    used = time.thread_time() - used
    finish()
    return 10 * BATCH / used, 10 * BATCH / (time.perf_counter() - started)


def store(stores: Stores, count: int) -> Iterator[Figure]:
    """Measure single and batched writes to a full store."""
    items, more = list(batches(QUERIES, 1, count)), list(batches(QUERIES, 1, count + QUERIES))
    with ExitStack() as stack:
        enter = stack.enter_context
        peers = {kind.NAME: kind(enter(copied(path))).store for kind, path in stores.peers(count, Sqlite)}
        copy = enter(copied(stores.ours(count)))
        db, file = enter(memoradb.open(copy, embedder=embed)), enter(copy.with_name("floor").open("wb", buffering=0))
        data = bytes(len(json.dumps(items[0][0])) + 4 * DIMENSIONS)
        works: Works = {OURS: lambda batch: db.memory.store(**batch[0]), **peers}
        took = medians_ms({FLOOR: lambda _: (file.write(data), os.fsync(file)), **works}, items, time.perf_counter)
        yield _compared("`store`, p50, elapsed", took, "ms", took[FLOOR] + 4)
        yield _compared("`store`, p50", medians_ms(works, more), "ms", took[FLOOR] + 4)
        for similar, target in ((True, 1_500), (False, 3_000)):
            await_quiet()
            start = (2 + similar) * count
            rates = {peer: _rates(write, start) for peer, write in peers.items()}
            rates[OURS] = _rates(partial(db.memory.store_all, similar=similar), start, lambda: await_vectors(db))
            name = f"`storeAll` {'with' if similar else 'without'} `similar`"
            for i, how in enumerate(("", ", elapsed until embedded")):
                yield _compared(name + how, {who: rate[i] for who, rate in rates.items()}, "per s", target)


def filling(stores: Stores, count: int) -> Iterator[Figure]:
    """Report the waits while the store was filled, and its size."""
    path = stores.ours(count)
    noted = json.loads(path.with_suffix(".json").read_text("utf-8"))
    for name, rank, target in (("p50", 50, None), ("p99", 99, None), ("longest", 100, 50)):
        took = 1e3 * float(np.percentile(noted["waits"][1:], rank))
        yield Figure(f"a write while filling, {name}, elapsed", took, "ms", target)
    yield Figure("a write while filling, longest time not running", 1e3 * max(noted["stalls"][1:]), "ms", 50)
    yield Figure("one memory, resident", noted["resident"] / count, "bytes", 5_000)
    peers = {kind.NAME: size_of(other) / count for kind, other in stores.peers(count, Sqlite)}
    yield Figure("one memory, in the closed directory", size_of(path) / count, "bytes", 5_000, peers)
    for folder in ("log", "nodes", "edges", "text", "vectors"):
        yield Figure(f"of these in `{folder}/`", size_of(path / folder) / count, "bytes")


def text(stores: Stores, count: int) -> Iterator[Figure]:
    """Measure full-text search in which the words of both neighbours count."""
    peers = {kind.NAME: kind(path).search for kind, path in stores.peers(count, Sqlite, Tantivy)}
    statement = f"MATCH (m:Memory) SEARCH m IN (FULLTEXT INDEX {TEXT_INDEX} FOR $q LIMIT {K}) RETURN m.id"
    with memoradb.open(stores.ours(count)) as db:
        for words, target in ((3, 0.5), (15, 1.5)):
            took = medians_ms({OURS: partial(_rows, db, statement), **peers}, questions(QUERIES, count, words))
            yield _compared(f"full text with neighbours, {words} words", took, "ms", target)


def hybrid(stores: Stores, count: int) -> Iterator[Figure]:
    """Measure the three queries of the simple API, as statements that start from a memory."""
    start = "MATCH (n:Memory {id: $q})"
    similar = (
        f"{start} MATCH (m:Memory) SEARCH m IN (VECTOR INDEX {VECTOR_INDEX} FOR n.embedding LIMIT {K}) RETURN m.id"
    )
    related = f"{start}-[*1..2]-(m:Memory) RETURN DISTINCT m.id"
    with memoradb.open(stores.ours(count)) as db:
        ids = [id for (id,) in db.execute("MATCH (m:Memory) RETURN m.id")][:: count // QUERIES]
        for name, statement, target in (
            (f"vector query: {K} nearest to a memory", similar, 0.5),
            ("traversal: two hops from a memory", related, 1),
            ("hybrid query: both", f"{similar} UNION {related}", 2),
        ):
            yield _compared(name, medians_ms({OURS: partial(_rows, db, statement)}, ids), "ms", target)


def kill(stores: Stores, count: int) -> Iterator[Figure]:
    """Measure opening after a process ended in the middle of building an index."""

    def opening_ms(statement: str) -> float:
        with copied(stores.ours(count)) as copy:
            if not alone(MODULE, "die_after", str(copy), statement) and "INDEX" in statement:
                print(f"INVALID: the build had ended before the kill: {statement}")
            return alone(MODULE, "reopen", str(copy))

    without = {"without the index": opening_ms("CREATE (:Note)")}
    options = f"OPTIONS {{indexConfig: {{`vector.dimensions`: {DIMENSIONS}}}}}"
    for kind, on in (("vector", f"(m.embedding) {options}"), ("fulltext", "EACH [m.content]")):
        took = opening_ms(f"CREATE {kind} INDEX another FOR (m:Observation) ON {on}")
        yield Figure(f"opening after a kill while building a {kind} index, elapsed", took, "ms", peers=without)


def _figures(rows: Iterable[Row], target: float | None = None) -> Iterator[Figure]:
    return (Figure(row.name, row.measured, row.unit, target, {row.reference_name: row.reference}) for row in rows)


Part = Callable[[Stores, int], Iterable[Figure]]
USUAL: Final[dict[str, Part]] = {
    **{part.__name__: part for part in (recall, store, filling, text, hybrid, kill)},
    "languages": lambda *_: _figures(import_module(".languages", __package__).rows(), 95),
    "libraries": lambda _, count: _figures(import_module(".libraries", __package__).rows(count // 10)),
}
PARTS: Final[dict[str, Part]] = {
    **USUAL,
    "million": lambda stores, count: recall_at(stores, 10 * count, embedded=False),
    "million-embedded": lambda stores, count: recall_at(stores, 10 * count),
}
HEADER: Final = "| Measurement | MemoraDB | Target | Beside | Unit |\n|---|---|---|---|---|"


def _number(value: float | None) -> str:
    return "" if value is None else f"{float(f'{value:.3g}'):,g}"


def _line(figure: Figure) -> str:
    peers = ", ".join(f"{_number(value)} ({peer})" for peer, value in figure.peers.items())
    return f"| {figure.name} | {_number(figure.measured)} | {_number(figure.target)} | {peers} | {figure.unit} |"


def save_part(name: str, figures: list[Figure], skipped: set[str]) -> None:
    """Replace one part of the saved results."""
    rounded = json.loads(json.dumps([*map(asdict, figures)]), parse_float=lambda text: float(f"{float(text):.3g}"))
    rows = [row | {"part": name, "skipped": sorted(skipped)} for row in rounded]
    save(RESULTS / "retrieval.json", rows, partial=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", default="", help=f"some of {', '.join(PARTS)}; the last two run only if named")
    parser.add_argument("--memories", type=int, default=MEMORIES)
    parser.add_argument("--stores", default="", help="keep the filled stores in this directory, and reuse them")
    parser.add_argument("--scale", type=float, default=1.0, help="the share of its set that a table uses")
    options = parser.parse_args()
    names = options.only.split(",") if options.only else list(USUAL)
    if unknown := set(names) - PARTS.keys() - beside.TABLES.keys():
        parser.error(f"there is no part {min(unknown)!r}")
    tables = [name for name in names if name in beside.TABLES]
    peers = sorted({package for name in tables for package in beside.PEERS[name]})
    require_peers(peers, *peers, "huggingface_hub", "tokenizers")
    for name in tables:
        show(beside.TABLES[name](options.scale))
    if parts := [name for name in names if name in PARTS]:
        _measure_parts(parts, options)


def _measure_parts(names: list[str], options: argparse.Namespace) -> None:
    CACHE.mkdir(exist_ok=True)
    print(HEADER)
    with tempfile.TemporaryDirectory(dir=CACHE) as scratch:
        for name in names:
            stores = Stores(Path(options.stores or scratch))
            figures = list(PARTS[name](stores, options.memories))
            print(*map(_line, figures), sep="\n", flush=True)
            if options.memories == MEMORIES:
                save_part(name, figures, stores.skipped)

"""The tables that compare search with hnswlib, Chroma, LanceDB and tantivy. bench/reports has the method."""

from __future__ import annotations

import tempfile
import time
from collections.abc import Callable, Generator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from typing import Any, Final

import numpy as np

from bench.manual.pages import Table
from bench.parts import CACHE
from bench.report import alternate, median_us

from .data import BUCKETS, K, bucket
from .sets import SETS, VectorSet
from .stores import await_quiet, size_of
from .systems import Chroma, Hnswlib, LanceDB, MemoraDB, Tantivy, VectorSystem
from .timing import Works, medians_ms

RECALL: Final = 97
"""The percentage of the true neighbours that each system is tuned to find."""
BATCH: Final = 100
FILTERS: Final = (100, 10)
"""The buckets that each filter admits."""
HOT_RUNS: Final = 60

VECTOR_SYSTEMS: Final = {"MemoraDB": MemoraDB, "hnswlib": Hnswlib, "Chroma": Chroma, "LanceDB": LanceDB}
TEXT_SYSTEMS: Final = {"MemoraDB": MemoraDB, "tantivy": Tantivy, "LanceDB": LanceDB}
HYBRID_SYSTEMS: Final = {"MemoraDB": MemoraDB, "LanceDB": LanceDB}

Columns = dict[str, Mapping[str, Any]]
"""Under each heading, the cell of each system."""


@contextmanager
def _loaded(kinds: Mapping[str, Any], load: Callable[[Any], None], columns: Columns) -> Generator[dict[str, Any]]:
    """Provide filled systems. Once they are closed, add their build times and sizes to ``columns``."""
    systems, seconds = {}, {}
    CACHE.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(dir=CACHE) as home:
        with ExitStack() as stack:
            for name, kind in kinds.items():
                Path(home, name).mkdir()
                systems[name] = kind(Path(home, name))
                stack.callback(systems[name].close)
                started = time.process_time()
                load(systems[name])
                await_quiet()
                seconds[name] = time.process_time() - started
                print(f"Built {name} in {seconds[name]:.1f} s of CPU time", flush=True)
            yield systems
        columns["Build, CPU s"] = seconds
        columns["Disk, MB"] = {name: size_of(Path(home, name)) / 1e6 for name in kinds}


def _table(names: Sequence[str], columns: Columns) -> Table:
    return [["", *columns], *([name, *(cells.get(name, "") for cells in columns.values())] for name in names)]


class Truth:
    """The nearest vectors to each query by an exact scan, of all or of those in the first ``buckets``."""

    def __init__(self, data: VectorSet, buckets: int = BUCKETS) -> None:
        cosines = data.queries @ data.vectors.T
        cosines[:, bucket(np.arange(len(data.vectors))) >= buckets] = -np.inf
        # A vector that ties with the tenth, within the rounding of float32, is as right as that one.
        self._is_near = cosines >= np.partition(cosines, -K)[:, -K, None] - 1e-6

    def recall(self, found: Sequence[list[int]]) -> float:
        """Return the percentage of right hits in the answers to the first queries."""
        right = sum(int(self._is_near[query, hits].sum()) for query, hits in enumerate(found))
        return 100 * right / (K * len(found))


def _tuned(system: VectorSystem, data: VectorSet, truth: Truth) -> tuple[str, float]:
    """Choose the first setting that reaches ``RECALL``, or else the last. Return its name and its recall."""
    name, recall = "", 0.0
    for setting in system.SETTINGS:
        name = system.tune(setting)
        recall = truth.recall([system.nearest(query) for query in data.queries])
        if recall >= RECALL:
            break
    return name, recall


def _with_recall(milliseconds: float, recall: float) -> str:
    return f"{milliseconds:.3g} ({recall:.0f}%)"


def _filtered(systems: Mapping[str, VectorSystem], data: VectorSet, buckets: int) -> dict[str, str]:
    found: dict[str, list[list[int]]] = {name: [] for name in systems}

    def search(name: str, query: Any) -> None:
        found[name].append(systems[name].nearest(query, buckets))

    times = medians_ms({name: partial(search, name) for name in systems}, list(data.queries), time.perf_counter)
    truth = Truth(data, buckets)
    return {name: _with_recall(times[name], truth.recall(found[name])) for name in systems}


def _batched(systems: Mapping[str, VectorSystem], data: VectorSet, truth: Truth) -> dict[str, str]:
    works = {name: partial(system.batch, data.queries[:BATCH]) for name, system in systems.items()}
    recalls = {name: truth.recall(work()) for name, work in works.items()}
    times_us = alternate({name: partial(median_us, work, 1) for name, work in works.items()}, rounds=3)
    return {name: _with_recall(times_us[name] / 1e3 / BATCH, recalls[name]) for name in systems}


def vectors(set_name: str, scale: float = 1.0) -> Table:
    """Measure vector search on one set."""
    data = SETS[set_name]().scaled(scale)
    truth = Truth(data)
    columns: Columns = {}
    with _loaded(VECTOR_SYSTEMS, lambda system: system.load(data), columns) as systems:
        tuned = {name: _tuned(system, data, truth) for name, system in systems.items()}
        columns["Setting"] = {name: setting for name, (setting, _) in tuned.items()}
        columns["Recall, %"] = {name: recall for name, (_, recall) in tuned.items()}
        works = {name: system.nearest for name, system in systems.items()}
        columns["One query, ms"] = medians_ms(works, list(data.queries), time.perf_counter)
        columns["In a batch, ms"] = _batched(systems, data, truth)
        for buckets in FILTERS:
            columns[f"Among {buckets / BUCKETS:.0%}, ms"] = _filtered(systems, data, buckets)
    return _table(list(systems), columns)


def _hot_ms(works: Works, inputs: Sequence[Any]) -> dict[str, float]:
    for work in works.values():
        for query in inputs[:HOT_RUNS]:
            work(query)
    return medians_ms(works, inputs[HOT_RUNS:], time.perf_counter)


def words(scale: float = 1.0) -> Table:
    """Measure full-text and hybrid search. Build times and sizes are those without vectors."""
    data = SETS["static"]().scaled(scale)
    beginnings = [question.split()[:8] for question in data.questions]
    longest_words, phrases = [max(some, key=len) for some in beginnings], list(map(" ".join, beginnings))
    columns: Columns = {}
    with _loaded(TEXT_SYSTEMS, lambda system: system.load_texts(data), columns) as systems:
        works = {name: system.matches for name, system in systems.items()}
        columns["One word, ms"] = _hot_ms(works, longest_words)
        columns["Eight words, ms"] = _hot_ms(works, phrases)
        columns["Hybrid, ms"] = _hybrid_ms(data, phrases)
    return _table(list(systems), columns)


def _hybrid_ms(data: VectorSet, phrases: Sequence[str]) -> dict[str, float]:
    with _loaded(HYBRID_SYSTEMS, lambda system: system.load_texts(data, with_vectors=True), {}) as systems:
        for system in systems.values():
            _tuned(system, data, Truth(data))

        def search(name: str, number: int) -> None:
            systems[name].hybrid(phrases[number], data.queries[number])

        return _hot_ms({name: partial(search, name) for name in systems}, range(len(phrases)))


TABLES: Final[dict[str, Callable[..., Table]]] = {name: partial(vectors, name) for name in SETS} | {"words": words}
"""Each takes a factor for the size of its set."""
PEERS: Final = dict.fromkeys(SETS, ("hnswlib", "chromadb", "lancedb")) | {"words": ("tantivy", "lancedb")}

"""The wall time of commands that people type, alternating with a bare start of Python or one with NumPy."""

from __future__ import annotations

import random
import tempfile
from collections.abc import Iterator
from statistics import median

import memoradb
from bench.assistants.latency import NUMPY, SCRIPT, start_ms
from bench.memory.run import sentences
from bench.parts import SOURCE, compile_source
from bench.report import Row

HELPED = ("", "query", "serve", "memory", "memory recall", "memory import")


def rows(memories: int = 1_000, rounds: int = 9) -> Iterator[Row]:
    """Time help, and a recall from a store that this process holds and from one that nobody holds."""
    compile_source(SOURCE)
    texts = sentences(random.Random(7), memories, 30)
    with tempfile.TemporaryDirectory() as held, tempfile.TemporaryDirectory() as free, memoradb.open(held) as database:
        with memoradb.open(free) as other:
            for store in (database, other):
                store.memory.store_all([{"content": text} for text in texts])
        recall = ["-c", SCRIPT, "memory", "recall", texts[0][:40], "--data"]
        starts = {f"{name} --help".strip(): ["-c", SCRIPT, *name.split(), "--help"] for name in HELPED}
        starts |= {"memory recall, store held": [*recall, held], "alone": [*recall, free]}
        starts |= {"bare Python": ["-c", "pass"], NUMPY: ["-c", "import numpy"]}
        times: dict[str, list[float]] = {name: [] for name in starts}
        for _ in range(rounds):
            for name, start in starts.items():
                times[name].append(start_ms(start)[0])
    took = {name: median(each) for name, each in times.items()}
    bare, numpy, alone = took.pop("bare Python"), took.pop(NUMPY), took.pop("alone")
    for name, ours in took.items():
        yield Row(f"memoradb {name}", ours, bare, "bare Python", "ms")
    yield Row("memoradb memory recall, beside a holder", took["memory recall, store held"], numpy, NUMPY, "ms")
    yield Row("memoradb memory recall, alone", alone, numpy, NUMPY, "ms")

"""The wall time of commands that people type, alternating with a bare start of Python."""

from __future__ import annotations

import random
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from statistics import median

import memoradb
from bench.assistants.latency import SCRIPT
from bench.memory.run import sentences
from bench.parts import SOURCE, compile_source
from bench.report import Row

HELPED = ("", "query", "serve", "memory", "memory recall", "memory import")


def rows(memories: int = 1_000, rounds: int = 9) -> Iterator[Row]:
    """Time help, and a recall from a store that this process holds."""
    compile_source(SOURCE)
    texts = sentences(random.Random(7), memories, 30)
    with tempfile.TemporaryDirectory() as folder, memoradb.open(folder) as database:
        database.memory.storeAll([{"content": text} for text in texts])
        starts = {f"{name} --help".strip(): ["-c", SCRIPT, *name.split(), "--help"] for name in HELPED}
        starts["memory recall, store held"] = ["-c", SCRIPT, "memory", "recall", texts[0][:40], "--data", folder]
        starts["bare Python"] = ["-c", "pass"]
        times: dict[str, list[float]] = {name: [] for name in starts}
        for _ in range(rounds):
            for name, start in starts.items():
                started = time.perf_counter()
                subprocess.run([sys.executable, *start], capture_output=True, check=True)
                times[name].append(1e3 * (time.perf_counter() - started))
    bare = median(times.pop("bare Python"))
    for name, took in times.items():
        yield Row(f"memoradb {name}", median(took), bare, "bare Python", "ms")

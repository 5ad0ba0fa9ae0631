"""Measures a chatbot's year under a rule of retention, and an erasure among many messages.

    python -m bench retention [--only year|erasure] [--against COMMIT]

In the year, a user comes each day, and has one turn on each of five days. Messages are kept for 30 days and the history
for two. Each row compares the median of the twelfth month with that of the third; times are processor time. The erasure
is the command `memory erase --text` with its purge, beside the same command of another commit, in five alternating
rounds. The texts are generated. Only for Linux.
"""

from __future__ import annotations

import argparse
import os
import random
import statistics
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Final

import memoradb
from bench.against.commits import resolved, source_of
from bench.parts import SOURCE, compile_source
from bench.report import ROUNDS, Row, publish
from bench.retrieval.stores import copied, size_of
from bench.turnover.run import private_mb
from bench.users.run import messages
from memoradb.core.clock import ManualClock
from memoradb.core.temporal.calendar import DAY_NS

MONTH_DAYS: Final = 30
USER_DAYS: Final = 5
MESSAGES: Final = 30_000


def processor_ms(job: Callable[..., object], *arguments: object, **options: object) -> float:
    started = time.thread_time()
    job(*arguments, **options)
    return 1e3 * (time.thread_time() - started)


def year(folder: Path) -> Iterator[Row]:
    rng, clock = random.Random(1), ManualClock(time.time_ns())
    samples = defaultdict[tuple[str, str], defaultdict[int, list[float]]](lambda: defaultdict(list))
    with memoradb.open(folder, clock=clock, history="2d", durability="relaxed") as database:
        database.memory.set_retention(MONTH_DAYS)
        for day in range(12 * MONTH_DAYS):
            month = day // MONTH_DAYS + 1
            for user in range(max(0, day - USER_DAYS), day):
                memory, turn = database.restricted(f"user{user}").memory, messages(rng, 2)
                samples["`context`", "ms"][month].append(processor_ms(memory.context, turn[0]["content"], recent=True))
                samples["`add`", "ms"][month].append(processor_ms(memory.add, turn, session=f"day {day}"))
            clock.advance(DAY_NS)
            samples["a day's cleanup", "ms"][month].append(processor_ms(database.memory.apply_retention))
            database.checkpoint()  # the background would write it too, but waits in real time
            samples["the directory", "MB"][month].append(size_of(folder) / 1e6)
            samples["private memory", "MB"][month].append(private_mb())
    for (name, unit), months in samples.items():
        twelfth, third = statistics.median(months[12]), statistics.median(months[3])
        yield Row(f"{name}, in the twelfth month", twelfth, third, "the third month", unit)


def erasure(store: Path, commit: str) -> Row:
    rng = random.Random(1)
    with memoradb.open(store, durability="relaxed") as database:
        for session in range(MESSAGES // 20):
            database.memory.add(messages(rng, 20), session=f"s{session}", space=f"user{session % 100}")
        database.memory.store("The spare key is under the zebrafinch feeder.")
    seconds: dict[Path, list[float]] = {SOURCE: [], source_of(resolved(commit)): []}
    for source in seconds:
        compile_source(source)
    command = [sys.executable, "-m", "memoradb", "memory", "erase", "--text", "zebrafinch", "--yes", "--wait", "600"]
    for source in [*seconds] * ROUNDS:
        with copied(store) as copy:
            environment, started = os.environ | {"PYTHONPATH": str(source)}, time.perf_counter()
            subprocess.run(
                [*command, "--data", copy], check=True, capture_output=True, env=environment, cwd=copy.parent
            )
            seconds[source].append(time.perf_counter() - started)
    ours, reference = map(statistics.median, seconds.values())
    return Row(f"an erasure among {MESSAGES:,} messages", ours, reference, commit, "s")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=("", "year", "erasure"), default="")
    parser.add_argument("--against", default="b323eea", help="the commit with which the erasure is compared")
    options, rows = parser.parse_args(), list[Row]()
    with tempfile.TemporaryDirectory() as folder:
        if options.only != "erasure":
            rows += year(Path(folder, "year"))
        if options.only != "year":
            rows.append(erasure(Path(folder, "erasure"), options.against))
    publish("retention", "Retention and erasure", rows, partial=bool(options.only))

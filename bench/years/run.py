"""Measures how the daily jobs and the chores grow with a laptop's store.

    python -m bench years --beam CLONE [--memories 150000] [--stores DIRECTORY] [--only daily|chores]

Each job runs on a store of that size, and as its reference on one of 3,000 memories. Times are processor time, without
vectors. Daily jobs are medians of five alternating rounds, each in a new process. Chores run once. Only on Linux.
"""

from __future__ import annotations

import argparse
import multiprocessing
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from itertools import islice
from pathlib import Path
from typing import Final

import memoradb
from bench.assistants.capturing import Session
from bench.memory.sessions import Place, begin
from bench.report import ROUNDS, Row, publish
from bench.retrieval.stores import copied
from memoradb.database import Database

from .stores import PROJECTS, Turn, build, turns

SMALL, LARGE = 3_000, 150_000
REFERENCE: Final = f"{SMALL:,} memories"
PROBES: Final = 5
"""The prompts, and the captured turns, of one round."""
PLACE: Final = Place(PROJECTS[0])
COMMAND: Final = (sys.executable, "-m", "memoradb")
_WATCH: Final = """\
import resource, subprocess, sys
subprocess.run(sys.argv[1:], stdout=subprocess.DEVNULL, check=True)
used = resource.getrusage(resource.RUSAGE_CHILDREN)
print(used.ru_utime + used.ru_stime, used.ru_maxrss)"""
"""Runs a command from a small process, since a child's peak memory starts at its parent's."""


def processor_ms(job: Callable[..., object], *arguments: object) -> float:
    started = time.process_time()
    job(*arguments)
    return 1e3 * (time.process_time() - started)


def count_for_window(database: Database) -> None:
    database.memory.review(limit=0)
    database.memory.stale(all_spaces=True, limit=100)


def daily_round(store: Path, probes: Sequence[Turn]) -> dict[str, float]:
    """Time the daily jobs in this process, which must be new."""
    with copied(store) as copy:
        started = time.process_time()
        with memoradb.open(copy) as database:
            begin(database, PLACE).remind(probes[0].prompt)
            times = defaultdict[str, list[float]](list)
            times["a new process, until its first reminder"].append(1e3 * (time.process_time() - started))
            captured = Session(database)
            captured.capture_ms("Let us begin.", "I am ready.")
            # All begin before the captures, so that the timed prompts pay for those writes.
            sessions = [begin(database, PLACE, is_later=True) for _ in probes]
            for session, turn in zip(sessions, probes, strict=True):
                times["a later reminder"].append(processor_ms(session.remind, turn.prompt))
                times["capture a later turn, all processes"].append(captured.capture_ms(*turn))
                times["the window's counters"].append(processor_ms(count_for_window, database))
    return {name: statistics.median(values) for name, values in times.items()}


def daily(small: Path, large: Path, probes: Sequence[Turn]) -> Iterator[Row]:
    rounds: dict[Path, list[dict[str, float]]] = {small: [], large: []}
    with ProcessPoolExecutor(1, multiprocessing.get_context("spawn"), max_tasks_per_child=1) as pool:
        for store in (small, large) * ROUNDS:
            rounds[store].append(pool.submit(daily_round, store, probes).result())
    for name in rounds[small][0]:
        ours, reference = (statistics.median(times[name] for times in rounds[store]) for store in (large, small))
        yield Row(name, ours, reference, REFERENCE, "ms")


def chores_of(store: Path) -> dict[tuple[str, str], float]:
    """Return the seconds and the peak memory of each chore, by its name and unit."""
    found: dict[tuple[str, str], float] = {}
    with copied(store) as copy:
        for name, words in {
            "memory store": ["The spare key is under the zebrafinch feeder."],
            "memory erase": ["--text", "zebrafinch", "--yes", "--wait", "600"],
            "sync init": [str(copy.with_name("target"))],
        }.items():
            watched = [sys.executable, "-c", _WATCH, *COMMAND, *name.split(), *words, "--data", copy]
            seconds, peak = map(float, subprocess.check_output(watched).split())
            found[f"`{name}`", "s"] = seconds
            found[f"`{name}`, peak memory", "MB"] = peak / (1e6 if sys.platform == "darwin" else 1e3)
    return found


def chores(small: Path, large: Path) -> Iterator[Row]:
    references = chores_of(small)
    for (name, unit), figure in chores_of(large).items():
        yield Row(name, figure, references[name, unit], REFERENCE, unit)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--beam", required=True, help="a clone of github.com/mohammadtavakoli78/BEAM")
    parser.add_argument("--memories", type=int, default=LARGE)
    parser.add_argument("--stores", default="", help="a directory in which to keep the filled stores")
    parser.add_argument("--only", choices=("", "daily", "chores"), default="")
    options = parser.parse_args()
    os.environ["OPENBLAS_NUM_THREADS"] = "1"
    source, rows = turns(options.beam), list[Row]()
    probes = [Turn(turn.prompt, f"Once more, {turn.reply}") for turn in islice(source, PROBES)]
    with tempfile.TemporaryDirectory() as folder:
        os.environ.update({f"XDG_{name}_HOME": os.path.join(folder, name) for name in ("DATA", "CONFIG", "STATE")})
        stores = build(Path(options.stores or folder), (SMALL, options.memories), source)
        small, large = stores[SMALL], stores[options.memories]
        if options.only != "chores":
            rows += daily(small, large, probes)
        if options.only != "daily":
            rows += chores(small, large)
    title = f"A store of {options.memories:,} memories"
    publish("years", title, rows, write=options.memories == LARGE, partial=bool(options.only))

"""The processes in which a system is filled and timed. Times are milliseconds of processor time, of all threads."""

from __future__ import annotations

import json
import sys
import time
from contextlib import closing
from pathlib import Path

import memoradb
from bench.parts import part

from .systems import SYSTEMS, Job
from .workload import Step, stored_texts


def _timed(job: Job) -> float:
    began = time.process_time()
    job()
    return 1e3 * (time.process_time() - began)


@part
def fill_store(system: str, folder: str, store: str, size: int) -> None:
    with closing(SYSTEMS[system](Path(folder), store)) as opened:
        opened.fill(size)


@part
def answer_steps(system: str, folder: str, store: str) -> None:
    """Answer each line of steps with the times of their reads, of their writes, and of all since the last answer."""
    with closing(SYSTEMS[system](Path(folder), store)) as opened:
        answered = time.process_time()
        for read, steps in map(json.loads, sys.stdin):
            reads, writes = [], []
            for step in map(Step._make, steps):
                # Before the write, for which a session's briefing would otherwise pay.
                reader = opened.reader(read, step)
                if step.written:
                    writes.append(_timed(opened.writer(step)))
                reads.append(_timed(reader))
            now = time.process_time()
            print(json.dumps([reads, writes, 1e3 * (now - answered)]), flush=True)
            answered = now


@part
def time_import(folder: str, path: str | None, size: int) -> float:
    """Time the import of a path into a new store, or else ``store_all`` of ``size`` facts. Closing is included."""
    from memoradb.exchange.importing import import_source  # it loads modules that a first read should pay for

    items = [] if path else [{"content": text} for text in stored_texts("facts", size)]
    db = memoradb.open(folder, durability="relaxed")

    def load() -> None:
        with db:
            if path:
                assert import_source(db, path).has_changes
            else:
                db.memory.store_all(items)

    return _timed(load)

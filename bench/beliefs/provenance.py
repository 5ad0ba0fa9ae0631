"""``why``, ``impact`` and ``stale`` on generated memories, through ``db.memory``.

One memory in 50 is a decision with four sources and five tool calls, one in 10 a conclusion from three recent memories,
and the others have a raw text. A tenth of the memories end, evenly over 1,000 days.
"""

from __future__ import annotations

import argparse
import random
import statistics
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from datetime import UTC, datetime, timedelta
from typing import Any

import memoradb
from bench.report import Row

BATCH = 1_000


def fill(db: memoradb.Database, count: int, chance: random.Random) -> tuple[list[str], list[str]]:
    """Store the memories. Return the ids of all, and of the decisions."""
    ids, decisions = list[str](), list[int]()
    steps = [{"thought": "Look it up", "tool": "search", "arguments": {"page": n}, "ok": True} for n in range(5)]
    for start in range(0, count, BATCH):
        items: list[dict[str, Any]] = []
        for i in range(start, min(count, start + BATCH)):
            items.append(item := {"content": f"Memory {i} says something", "trust": chance.randint(1, 5)})
            if ids and i % 50 == 0:
                item |= {"type": "decision", "based_on": chance.sample(ids, 4), "task": f"Task {i}", "steps": steps}
                decisions.append(i)
            elif ids and i % 10 == 5:
                item["based_on"] = chance.sample(ids[-BATCH:], 3)
            else:
                item["episode"] = f"What was said in episode {i}"
        ids += [stored.id for stored in db.memory.store_all(items)]
    return ids, [ids[i] for i in decisions]


def timed(name: str, work: Callable[[Any], Sequence[object]], inputs: Iterable[object], target_ms: float) -> Row:
    times, sizes = list[float](), list[int]()
    for one in inputs:
        started = time.thread_time()
        sizes.append(len(work(one)))
        times.append((time.thread_time() - started) * 1e3)
    return Row(f"{name} ({statistics.mean(sizes):.1f} rows)", statistics.median(times), target_ms, "target", "ms")


def rows(given: argparse.Namespace) -> Iterator[Row]:
    chance, now = random.Random(3), datetime.now(UTC)
    with memoradb.open() as db:
        ids, decisions = fill(db, given.memories, chance)
        memory = db.memory
        yield timed("stale, nothing has ended", memory.stale, [None] * 30, 4.5)
        ends = [[id, now - timedelta(chance.uniform(0, 1_000))] for id in chance.sample(ids, len(ids) // 10)]
        db.execute("UNWIND $ends AS one MATCH (m:Memory {id: one[0]}) SET m.valid_to = one[1]", {"ends": ends})
        yield timed("why, of a decision", memory.why, chance.choices(decisions, k=300), 2)
        yield timed("impact, of any memory", memory.impact, chance.choices(ids, k=300), 0.4)
        yield timed("stale", memory.stale, [None] * 30, 4.5)
        yield timed("stale, by the last ten days", memory.stale, [now - timedelta(10)] * 30, 4.5)
        memory.mark_checked(decisions)
        yield timed("stale, after all were checked", memory.stale, [None] * 30, 4.5)
        unrelated = (memory.store(f"Later memory {i}") and None for i in range(30))
        yield timed("the same, after each new memory", memory.stale, unrelated, 4.5)
        edits = (memory.update(id, f"Corrected {id}") and None for id in ids[-30:])
        yield timed("the same, after each correction", memory.stale, edits, 4.5)

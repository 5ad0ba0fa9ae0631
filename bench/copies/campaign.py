"""Backups under constant writes and checkpoints, killed and resumed, then restored to random moments.

    python -m bench copies campaign [RUNS [SEED]]

Each run forks a backup and kills it with SIGKILL at one of its file operations, then resumes it, at times twice at
once, while this process writes. A restore is killed and resumed likewise. The restored state, and an earlier one read
from its history, must have the hashes that the source had. The kills rotate through every step.
"""

from __future__ import annotations

import gc
import itertools
import json
import os
import random
import shutil
import signal
import sys
import tempfile
import time
import traceback
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from contextlib import closing
from datetime import UTC, datetime, timedelta
from functools import partial
from multiprocessing import get_context
from unittest.mock import patch

from memoradb.backup.folder import Folder
from memoradb.backup.repository import Repository
from memoradb.backup.restore import restore
from memoradb.backup.sender import back_up
from memoradb.backup.verify import verify
from memoradb.core.clock import ManualClock
from memoradb.memql.session import QueryEngine
from memoradb.storage.engine import Engine

RUNS_A_DATABASE = 10
PROCESSES = 2
STEPS = frozenset(("os.rename", "os.link", "os.remove", "os.mkdir", "os.rmdir"))
STATEMENTS = (
    "MERGE (n:Item {key: $key}) SET n.text = $text",
    "MERGE (n:Item {key: $key}) MERGE (m:Item {key: $key / 2}) MERGE (n)-[r:NEAR]->(m) SET r.text = $text",
    "MATCH (n:Item {key: $key}) DETACH DELETE n",
)


def fork(work: Callable[[], object], kill_at: int = 0) -> int:
    """Run ``work`` in a child that kills itself before its ``kill_at``-th change to a file."""
    if child := os.fork():
        return child
    steps = itertools.count(1)

    def count(event: str, arguments: tuple) -> None:
        if event in STEPS or (event == "open" and arguments[2] & (os.O_WRONLY | os.O_RDWR)):
            if next(steps) == kill_at:
                os.kill(os.getpid(), signal.SIGKILL)

    try:
        gc.disable()  # it would copy the parent's pages
        sys.addaudithook(count)
        work()
    except BaseException:
        traceback.print_exc()
        os._exit(1)
    os._exit(0)


class Trial:
    """One database, its backup, and the hash and time of each of its positions."""

    def __init__(self, root: str, chance: random.Random, counts: Counter[str], steps: Counter[str]) -> None:
        self.root, self.chance, self.counts, self.steps = root, chance, counts, steps
        self.clock = ManualClock(10**18)
        history = chance.choice(("all", "all", "4KB"))
        self.engine = Engine.open(f"{root}/data", history=history, background=False, clock=self.clock)
        self.queries, self.target = QueryEngine(self.engine), Folder(f"{root}/backup")
        self.states = {0: (self.engine.store.state_hash(), 0)}
        self.keep = chance.choice((None, 1, 3))
        while self.engine.position < 10:
            self.write()

    def write(self) -> None:
        """Commit once, and sometimes checkpoint or compress the log."""
        self.clock.advance(10**6)
        values = {"key": self.chance.randrange(8), "text": self.chance.randbytes(100).hex()}
        self.queries.execute(self.chance.choice(STATEMENTS), values)
        self.states.setdefault(self.engine.position, (self.engine.store.state_hash(), self.clock.now_ns() // 1_000))
        if self.chance.random() < 0.1:
            self.engine.checkpoint()
            self.engine.rest()

    def was_killed(self, child: int, writes: bool = True) -> bool:
        """Wait for a child, by default while writing."""
        while not (ended := os.waitpid(child, os.WNOHANG if writes else 0))[0]:
            self.write()
            time.sleep(0.002)
        code = os.waitstatus_to_exitcode(ended[1])
        assert code in (0, -signal.SIGKILL), "a child failed"
        return code != 0

    def kill(self, kind: str, work: Callable[[], object]) -> None:
        """Kill ``work`` one step later than last time; start over once it has outrun the kill a few times."""
        self.steps[kind] += 1
        if self.was_killed(fork(work, self.steps[kind]), writes=kind != "restore"):
            self.counts[f"{kind}s killed"] += 1
        else:
            self.counts[f"{kind}s not killed"] += 1
            if self.counts[f"{kind}s not killed"] % 8 == 0:
                self.steps[kind] = 0

    def run(self, is_first: bool) -> None:
        """Back up, restore and compare, or raise."""
        send = partial(back_up, f"{self.root}/data", self.target, keep=self.keep)
        self.write()
        self.kill("full backup" if is_first else "backup", send)
        acknowledged = self.engine.position
        for child in [fork(send) for _ in range(self.chance.choice((1, 1, 1, 2)))]:
            self.was_killed(child)
        ranges = Repository.open(self.target).catalog.ranges
        newest = max(last for _, last in ranges)
        assert newest >= acknowledged
        first, last = self.chance.choice(ranges)
        position = self.chance.randint(max(first, 1), last)
        moment = datetime.fromtimestamp(0, UTC) + timedelta(microseconds=self.states[position][1])
        to = self.chance.choice((None, position, moment))
        if to is None:
            first, position = max(ranges, key=lambda found: found[1])
        copy = f"{self.root}/copy"
        shutil.rmtree(copy, ignore_errors=True)
        if self.chance.random() < 0.3:
            os.mkdir(copy)
        self.kill("restore", partial(restore, self.target, copy, to=to))
        if not os.path.exists(f"{copy}/memoradb.json"):
            restore(self.target, copy, to=to)
        with closing(Engine.open(copy, background=False, create=False)) as restored:
            assert (restored.position, restored.store.state_hash()) == (position, self.states[position][0])
            earlier = self.chance.randint(first, position)
            assert restored.history.at(earlier).state_hash() == self.states[earlier][0]


def campaign(runs: int = 1_000, seed: int = 0) -> dict[str, int]:
    """Return the number of ``runs``, how many restored an ``equal`` state, and the counts of kills."""
    sizes = [len(range(first, runs, PROCESSES)) for first in range(PROCESSES)]
    with ProcessPoolExecutor(PROCESSES, get_context("fork")) as pool:
        return {"equal": 0, **sum(pool.map(share, sizes, itertools.count(seed, 10)), Counter())}


def share(runs: int, seed: int) -> Counter[str]:
    """Run one process's part of the campaign."""
    chance, counts = random.Random(seed), Counter(runs=runs)
    steps = Counter(dict.fromkeys(("full backup", "backup", "restore"), seed % 20))
    with (
        patch("memoradb.storage.log.open_segment.SEGMENT_BYTES", 8_192),
        patch("memoradb.backup.plan.SPACING_TRANSACTIONS", 40),
        patch("memoradb.backup.repository.EPOCH_MANIFESTS", 4),
    ):
        for done in range(0, runs, RUNS_A_DATABASE):
            # A kill loses nothing that was written, so syncs to a real disk would only take time.
            with tempfile.TemporaryDirectory(dir="/dev/shm" if os.access("/dev/shm", os.W_OK) else None) as root:
                trial = Trial(root, chance, counts, steps)
                try:
                    for run in range(count := min(RUNS_A_DATABASE, runs - done)):
                        trial.run(run == 0)
                    assert not (problems := verify(trial.target, f"{root}/data").problems), problems
                    counts["equal"] += count
                except Exception:
                    traceback.print_exc()
                trial.engine.close()
            print(f"seed {seed}: {counts['equal']} of {runs} equal so far", file=sys.stderr)
    return counts


def main() -> None:
    print(json.dumps(result := campaign(*map(int, sys.argv[1:]))))
    sys.exit(result["equal"] != result["runs"])

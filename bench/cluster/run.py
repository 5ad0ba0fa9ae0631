"""Measures a cluster of three ``memoradb serve`` processes on this machine. Linux only.

    python -m bench cluster [--only idle,commits,transfers,failover,kills,timer,behind] [--scale 0.05]

``--scale`` multiplies the numbers of writes, rows, transfers and kills. Only a run at scale 1 writes
``bench/results/cluster.json``. ``faults.py`` injects the other faults.
"""

from __future__ import annotations

import argparse
import math
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import suppress
from functools import partial
from itertools import pairwise
from statistics import median
from typing import Any, Final

import memoradb
from bench.report import ROUNDS, Row, alternate, publish
from memoradb.cluster.local import LocalCluster, LocalMember, wait_for
from memoradb.cluster.management.messages import Command
from memoradb.cluster.member import open_member
from memoradb.core.errors import ConsensusError
from memoradb.memql.options import Options

from .clients import WRITE, Writers, flood

SPIN: Final = """
from time import monotonic, process_time
began, used = monotonic(), process_time()
while monotonic() < began + 0.5: pass
print((process_time() - used) / (monotonic() - began))
"""


def free_cores() -> float:
    """Return how many cores' worth of time a busy loop on each core obtains."""
    loops = [subprocess.Popen([sys.executable, "-c", SPIN], stdout=subprocess.PIPE) for _ in os.sched_getaffinity(0)]
    return sum(float(loop.communicate()[0]) for loop in loops)


def processor_seconds(group: int) -> float:
    """Return the processor time of a process group."""
    seconds = 0.0
    for pid in map(int, filter(str.isdecimal, os.listdir("/proc"))):
        with suppress(OSError):
            if os.getpgid(pid) == group:
                seconds += time.clock_gettime(~pid << 3 | 2)  # as clock_getcpuclockid(3)
    return seconds


def p99(values: Iterable[float]) -> float:
    ordered = sorted(values)
    return ordered[math.ceil(len(ordered) * 0.99) - 1]


def execute(member: LocalMember, text: str) -> None:
    with memoradb.connect(member.wire) as client:
        client.execute(text)


def transfer(to: LocalMember) -> None:
    wait_for(lambda: to.request("POST", "cluster/transfer", {"member": to.number})[0] == 200, "a transfer")


def own_status(member: LocalMember) -> dict[str, Any]:
    return next((row for row in member.status()["members"] if row["member"] == member.number), {})


def fill_log(writer: LocalMember, other: LocalMember, entries: int) -> None:
    """Commit many entries, several times faster than clients could: ``writer`` runs in this process meanwhile."""
    writer.stop()
    member, options = open_member(str(writer.data)), Options(commit="submit")
    with member.database as database:
        first = database.storage.position
        for count in (entries // 2, entries):  # a leader sends its log back to the checkpoint before the last
            while database.storage.position < first + count:
                try:
                    for n in range(1_000):
                        database.execute(WRITE, {"n": n}, options=options if n < 999 else None)
                except ConsensusError:
                    member.operator.run(Command("transfer", member.number))
            database.checkpoint()
            execute(other, "CALL db.checkpoint()")
    writer.start()


class Benchmark:
    """Each part is a method, and gets a cluster of its own."""

    PARTS: Final = ("idle", "commits", "transfers", "failover", "kills", "timer", "behind")

    def __init__(self, scale: float, rounds: int) -> None:
        self.scale, self.rounds = scale, rounds
        self.details: dict[str, Any] = {}

    def scaled(self, count: int) -> int:
        return max(1, round(count * self.scale))

    def idle(self, cluster: LocalCluster) -> Iterator[Row]:
        def percent() -> float:
            before = {member.pid: processor_seconds(member.pid) for member in cluster.members}
            time.sleep(2)
            return max(processor_seconds(pid) - used for pid, used in before.items()) / 2 * 100

        time.sleep(8)  # heartbeats slow down after a few seconds
        yield Row("idle, the busiest member", median(percent() for _ in range(self.rounds)), 1, "target", "% of a core")

    def commits(self, cluster: LocalCluster) -> Iterator[Row]:
        writes = 16 * self.scaled(250)

        def embedded_us() -> float:
            def write(_: int) -> None:
                for n in range(writes // 16):
                    database.execute(WRITE, {"n": n})

            before = time.process_time()
            with ThreadPoolExecutor(16) as pool:
                list(pool.map(write, range(16)))
            return (time.process_time() - before) / writes * 1e6

        def replicated_us() -> float:
            leader, pids = cluster.leader(), [member.pid for member in cluster.members]
            before = sum(map(processor_seconds, pids))
            flood(leader, 16, writes)
            time.sleep(0.1)  # the followers apply the last batch
            return (sum(map(processor_seconds, pids)) - before) / writes * 1e6

        def p50_ms(group: LocalCluster) -> float:
            return median(flood(group.leader(), 1, writes // 8)) * 1e3

        def rate(group: LocalCluster) -> float:
            leader, began = group.leader(), time.monotonic()
            return len(flood(leader, 64, writes)) / (time.monotonic() - began)

        with memoradb.open(str(cluster.root / "embedded")) as database:
            us = alternate({"three": replicated_us, "embedded": embedded_us}, self.rounds)
        yield Row("processor time of a write, 16 clients, three members", us["three"], us["embedded"], "embedded")
        with LocalCluster(cluster.root / "one", 1) as one:
            for name, measure, unit in (("commit p50, 1 client", p50_ms, "ms"), ("64 clients", rate, "writes/s")):
                found = alternate({"three": partial(measure, cluster), "one": partial(measure, one)}, self.rounds)
                yield Row(f"{name}, three members", found["three"], found["one"], "one member", unit)

    def _audit(self, name: str, writers: Writers, cluster: LocalCluster) -> Iterator[Row]:
        for fate, count in writers.audit(cluster.members).items():
            yield Row(f"{name}: writes {fate}", count, len(writers.writes), "all", "writes")

    def transfers(self, cluster: LocalCluster) -> Iterator[Row]:
        """Each client knows one member only, so it cannot go elsewhere."""
        starts = []
        with Writers(*([member] for member in cluster.members)) as writers:
            for _ in range(self.scaled(100)):
                leader, began = cluster.leader(), time.monotonic()
                transfer(cluster[leader.number % 3 + 1])
                time.sleep(0.1)
                starts.append(began)
        spans = pairwise([*starts, math.inf])
        slowest = [max((w.ended - w.began for w in writers.between(*span)), default=0) * 1e3 for span in spans]
        yield Row(f"slowest write in each of {len(slowest)} transfers, p99", p99(slowest), 100, "target", "ms")
        yield from self._audit("transfers", writers, cluster)

    def failover(self, cluster: LocalCluster) -> Iterator[Row]:
        """Print what one client sees. Then freeze leaders: like a power failure, that resets no connection."""
        leader = cluster.leader()
        with Writers([leader, *cluster.followers()]) as writers:
            start, events = time.monotonic(), {2: "kill -9 of the leader", 4: "it starts again"}
            for action in (leader.kill, partial(leader.start, wait=False), cluster.settle):
                time.sleep(2.1)
                action()
        print("\n| second | event | acknowledged | failed | slowest, ms |\n|---|---|---|---|---|")
        for second in range(6):
            writes = writers.between(start + second, start + second + 1)
            failed, slowest = sum(bool(w.error) for w in writes), max((w.ended - w.began for w in writes), default=0)
            row = {"second": second, "event": events.get(second, ""), "acknowledged": len(writes) - failed}
            row |= {"failed": failed, "slowest_ms": round(slowest * 1e3)}
            self.details.setdefault("failover", []).append(row)
            print("|", " | ".join(map(str, row.values())), "|")
        pauses = []
        for _ in range(self.rounds):
            leader = cluster.leader()
            with Writers(cluster.followers()) as writers:
                began = time.monotonic()
                leader.signal(signal.SIGSTOP)
                time.sleep(0.02)
                pauses.append(writers.pause_ms(began))
            leader.kill()
            cluster.settle()
        yield Row("pause after the leader freezes, p50", median(pauses), 400, "target for kills", "ms")

    def kills(self, cluster: LocalCluster) -> Iterator[Row]:
        pauses = []
        with Writers(cluster.members, cluster.members[::-1]) as writers:
            for _ in range(self.scaled(200)):
                leader, began = cluster.leader(), time.monotonic()
                leader.kill()
                pauses.append(writers.pause_ms(began))
                cluster.settle()
        yield Row(f"pause after each of {len(pauses)} kills of the leader, p50", median(pauses), 400, "target", "ms")
        yield Row("pause after a kill, p99", p99(pauses), 1_000, "target", "ms")
        yield from self._audit("kills", writers, cluster)

    def timer(self, cluster: LocalCluster) -> Iterator[Row]:
        leader, rows, late = cluster.leader(), self.scaled(1_000_000), []
        term = leader.status()["term"]

        def work() -> None:
            for label in (f"Text{number}" for number in range(self.rounds)):
                text = "'text ' + toString(n * 7919 % 1000003)"
                execute(leader, f"UNWIND range(1, {rows}) AS n CREATE (:{label} {{n: n, text: {text}}})")
                execute(leader, f"MATCH (t:{label}) WITH t.text AS text ORDER BY text RETURN collect(text)[-1]")
                execute(leader, "CALL db.checkpoint()")
            time.sleep(2)  # until the voters have reported

        with Writers([leader]), ThreadPoolExecutor() as pool:
            working = pool.submit(work)
            while not working.done():
                wait([working], 2)  # a status shows the worst of ten seconds
                late += [own_status(member).get("timer_late_ms") or 0 for member in cluster.members]
            working.result()
        name = f"importing, sorting and checkpointing {rows:,} strings"
        yield Row(f"{name}: voters' timers late at most", max(late), 100, "target", "ms")
        yield Row(f"{name}: elections", leader.status()["term"] - term, self.rounds, "rounds", "times")

    def behind(self, cluster: LocalCluster) -> Iterator[Row]:
        """Each round puts the member's old directory back, under a new leader that knows nothing of its progress."""
        away, entries, old = cluster.followers()[0], self.scaled(1_000_000), cluster.root / "old"
        away.stop()
        shutil.copytree(away.data, old)
        fill_log(cluster.leader(), cluster.followers()[0], entries)
        rounds = []
        for _ in range(self.rounds):
            transfer(cluster.followers()[0])
            with Writers(*[[cluster.leader()]] * 2) as writers:
                began = time.monotonic()
                away.start()
                wait_for(lambda: (own_status(away).get("position") or 0) > entries, "the member to catch up")
                cluster.settle()
                ended = time.monotonic()
                time.sleep(3)
            spans = (began, ended), (ended + 1, math.inf)
            rounds.append([ended - began, *(p99(w.ended - w.began for w in writers.between(*s)) * 1e3 for s in spans)])
            away.kill()
            shutil.rmtree(away.data)
            shutil.copytree(old, away.data)
        seconds, meanwhile, afterwards = map(median, zip(*rounds, strict=True))
        began = time.monotonic()
        away.start()
        yield Row(
            f"a member {entries:,} entries behind catches up", seconds, time.monotonic() - began, "its start", "s"
        )
        yield Row("others' commit p99 while it catches up", meanwhile, afterwards, "afterwards", "ms")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", default="")
    parser.add_argument("--scale", type=float, default=1.0)
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    given = parser.parse_args()
    parts = given.only.split(",") if given.only else Benchmark.PARTS
    if not set(parts) <= set(Benchmark.PARTS):
        parser.error(f"--only takes {', '.join(Benchmark.PARTS)}")
    benchmark, rows, free = Benchmark(given.scale, given.rounds), [], [free_cores()]
    for part in parts:
        began = time.monotonic()
        with tempfile.TemporaryDirectory() as root, LocalCluster(root) as cluster:
            rows += getattr(benchmark, part)(cluster)
        free.append(free_cores())
        print(f"{part}: {time.monotonic() - began:.0f} s, then {free[-1]:.2f} cores free", file=sys.stderr)
    rows.append(
        Row("control: free between the parts, at least", min(free), len(os.sched_getaffinity(0)), "all", "cores")
    )
    publish(
        "cluster",
        "Three members on one machine",
        rows,
        benchmark.details,
        write=given.scale == 1,
        partial=bool(given.only),
    )

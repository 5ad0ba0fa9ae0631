"""Runs the simulator over many seeds, and shrinks and reports the failures."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from memoradb.consensus.raft.events import Event

from .cluster import Cluster
from .recorder import SHOWN, Recorder
from .scenario import Scenario
from .schedule import SECOND

SHRINKING: Final = 4_000_000
"""Budget for shrinking one failure, in simulated events; about two minutes."""


@dataclass(frozen=True, slots=True)
class Failure:
    """A failing scenario, with the reduced set of faults that reproduces it."""

    scenario: Scenario
    kept: tuple[int, ...] | None
    """The indexes of the faults that remain after shrinking, or None for all."""
    error: str

    @property
    def command(self) -> str:
        """The command line that reproduces the failure."""
        kept = "" if self.kept is None else f" --keep {','.join(map(str, self.kept)) or 'none'}"
        return (
            f"memoradb fuzz cluster --seed {self.scenario.seed} --seeds 1{' --storage' * self.scenario.storage}{kept}"
        )

    def text(self) -> str:
        """Format the error and the command for the terminal."""
        return f"FAILED {self.error}\n  {self.command}"


@dataclass(slots=True)
class Tally:
    """The running totals of a campaign."""

    seeds: int = 0
    events: int = 0
    simulated: int = 0
    """Total virtual time in microseconds."""
    cpu: float = 0.0
    storage: int = 0
    """Number of seeds that ran with the real storage engine."""
    simulated_storage: int = 0
    """Their share of ``simulated``."""
    faults: Counter[str] = field(default_factory=Counter)
    marks: Counter[str] = field(default_factory=Counter)
    """Occurrences of each Raft event, which show whether rare code paths were reached."""
    requests: int = 0
    failures: list[Failure] = field(default_factory=list)

    @property
    def missing(self) -> list[str]:
        """The Raft events that have not occurred yet."""
        return [event.name.lower().replace("_", " ") for event in Event if not self.marks[event.name]]

    def text(self) -> str:
        """Format the totals for the terminal."""
        hours, paired = self.simulated / SECOND / 3600, self.simulated_storage / SECOND / 3600
        rate = self.events / self.cpu if self.cpu else 0
        faults = ", ".join(f"{count:,} {kind}" for kind, count in self.faults.most_common())
        count = f"{self.seeds:,} seeds ({self.storage:,} with storage)"
        return (
            f"{count}, {hours:.2f} simulated hours ({paired:.2f} with storage and two processes a member), "
            f"{self.events:,} events ({rate:,.0f} a second of one core), "
            f"{self.requests:,} requests\nfaults: {faults or 'none'}\n{len(self.failures)} failures"
        )


def run(case: Scenario, recorder: Recorder | None = None) -> tuple[Cluster, str | None]:
    """Run a scenario, and return the cluster and the error message, if any.

    Any exception counts as a failure, not only a violated invariant.
    """
    cluster = Cluster(case, recorder)
    try:
        cluster.run()
    except Exception as error:
        return cluster, f"{type(error).__name__}: {error}"
    return cluster, None


def campaign(
    cases: Iterable[Scenario], ends: Callable[[], bool] = lambda: False, tally: Tally | None = None
) -> Iterator[Tally]:
    """Run scenarios until ``ends`` returns True, yielding the tally after each."""
    tally = tally or Tally()
    for case in cases:
        if ends():
            return
        began = time.process_time()
        cluster, error = run(case)
        tally.cpu += time.process_time() - began
        tally.seeds += 1
        tally.storage += case.storage
        tally.events += cluster.events
        tally.simulated += cluster.schedule.now
        tally.simulated_storage += case.storage * cluster.schedule.now
        tally.requests += cluster.requests
        tally.faults.update(cluster.faults)
        tally.marks.update(cluster.marks)
        if error is not None:
            # Shrinking takes minutes, and an interrupt meanwhile must not lose the failure.
            tally.failures.append(Failure(cluster.scenario, None, error))
            tally.failures[-1] = shrink(cluster.scenario, error)
        yield tally


def shrink(case: Scenario, error: str) -> Failure:
    """Minimise the faults of a failing scenario by delta debugging (Zeller 1999)."""
    kept = tuple(range(len(case.faults)))
    size = max(1, len(kept) // 2)
    left = SHRINKING
    while kept and left > 0:
        for start in range(0, len(kept), size):
            fewer = kept[:start] + kept[start + size :]
            cluster, found = run(case.keeping(fewer))
            left -= cluster.events
            if found is not None:
                kept, error = fewer, found
                break
        else:
            if size == 1:
                break
            size = max(1, size // 2)
        size = min(size, max(1, len(kept)))
    return Failure(case, kept, error)


def tell(failure: Failure, directory: Path) -> list[Path]:
    """Replay a failure, and write its event log and an SVG diagram of its last moments to ``directory``."""
    recorder = Recorder()
    case = failure.scenario if failure.kept is None else failure.scenario.keeping(failure.kept)
    cluster, error = run(case, recorder)
    directory.mkdir(parents=True, exist_ok=True)
    name = f"cluster-{case.seed}"
    told = [f"{failure.command}\n{error}\n", *(f"fault: {fault}" for fault in case.faults), "", recorder.text(), ""]
    files = [directory / f"{name}.log", directory / f"{name}.svg"]
    files[0].write_text("\n".join(told), encoding="utf-8")
    files[1].write_text(recorder.picture(cluster.schedule.now - SHOWN, cluster.schedule.now), encoding="utf-8")
    return files

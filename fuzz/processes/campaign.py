"""Injects rounds of faults into three real members under load, and judges the outcome.

A round holds one to four faults at once and then heals them. Killed engines are started again, as a service manager
would. The round ends when every member has answered a linearizable read and a write. If syncs are among the
faults, a last round lets the leader's disk hang until the other members take writes.
"""

from __future__ import annotations

import random
import sys
import time
from collections import Counter
from collections.abc import Iterable, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Final

import msgspec

from memoradb.cluster.local import LocalCluster, LocalMember, wait_for

from ..histories import Log, Operation, check_linearizable
from .faults import KINDS, host_of, interpose, interposed
from .sandbox import Sandbox, run_isolated
from .workload import Workload

DISK_BYTES: Final = 48 << 20
"""The size of each member's disk."""
HOLD_SECONDS: Final = (0.2, 0.5, 0.5, 0.7, 1.3)
"""How long a round's faults may last."""
STALL_SECONDS_MAX: Final = 10
"""How soon writes must resume when one member's disk hangs."""


class Findings(msgspec.Struct, frozen=True):
    """What a campaign observed."""

    writes: int
    """Acknowledged writes."""
    reads: int
    """Answered linearizable reads."""
    lost: int
    """Acknowledged writes that are missing at the end."""
    doubled: int
    """Writes that were applied more than once."""
    verdict: str
    """The linearizability checker's verdict, with its explanation."""
    states: int
    """Distinct state hashes among the members at the end."""
    pasts: int = 0
    """Reads with ``AS OF`` of a state from before a fault."""
    changed_pasts: int = 0
    """Those that answered otherwise than at the time."""
    stall_seconds: float = 0.0
    """How long writes paused when the leader's disk hung."""

    @property
    def is_sound(self) -> bool:
        """Whether the cluster kept all its promises."""
        return (self.lost, self.doubled, self.changed_pasts, self.verdict, self.states) == (0, 0, 0, "valid", 1)


def draw(seed: int, total: int, among: Iterable[str] = KINDS) -> list[str]:
    """Return ``total`` kinds of fault in random order, each about equally often."""
    kinds = (list(among) * total)[:total]
    random.Random(seed).shuffle(kinds)
    return kinds


def campaign(root: Path, seed: int, kinds: Sequence[str]) -> Findings:
    """Inject these faults in a sandbox. ``root`` receives the members' output and a list of the rounds.

    Raises:
        CalledProcessError: the cluster did not recover from a round, or a member printed a traceback.
    """
    output = run_isolated(sys.executable, "-m", __name__, str(root), str(seed), *kinds)
    return msgspec.json.decode(output, type=Findings)


def judge(history: Sequence[Operation], final: Sequence[Operation], states: int) -> Findings:
    """Compare the clients' history with the final reads of all lists."""
    present = Counter(value for read in final if isinstance(read.result, tuple) for value in read.result)
    written = [op.argument for op in history if op.kind == "append" and op.outcome == "ok"]
    return Findings(
        writes=len(written),
        reads=sum(op.kind == "read" for op in history),
        lost=sum(value not in present for value in written),
        doubled=sum(times > 1 for times in present.values()),
        verdict=str(check_linearizable([*history, *final], Log())),
        states=states,
    )


def _run(root: Path, choice: random.Random, kinds: list[str]) -> Findings:
    sandbox, checks_stall = Sandbox(), "hanging sync" in kinds
    for number in (1, 2, 3):
        sandbox.mount_disk(root / str(number), DISK_BYTES)
    with (
        LocalCluster(root, host=host_of, environment=interpose(root)) as cluster,
        (root / "rounds.log").open("w", buffering=1, encoding="utf-8") as log,
    ):
        workload = Workload([member.wire for member in cluster.members])
        with workload.running():
            recover(cluster.members, workload)
            while kinds:
                leader = cluster.leader()
                with ExitStack() as faults:
                    for _ in range(min(len(kinds), choice.randint(1, 4))):
                        kind, members = kinds.pop(0), choice.sample(cluster.members, 3)
                        if choice.random() < 0.5:
                            members.sort(key=lambda member: member is not leader)
                        print(f"{time.strftime('%X')} {kind}: {members[0].number}, leader {leader.number}", file=log)
                        faults.enter_context(KINDS[kind](sandbox, members))
                    time.sleep(choice.choice(HOLD_SECONDS))
                print(f"recovered in {recover(cluster.members, workload):.2f} s", file=log)
            stall_seconds = _stall_leader(cluster, workload) if checks_stall else 0.0
        for member in cluster.members:
            assert "Traceback" not in member.output(), member.output()
        states = len({member.state_hash()[1] for member in cluster.members})
        findings = judge(workload.history, workload.read_all(), states)
        return msgspec.structs.replace(findings, stall_seconds=stall_seconds)


def _stall_leader(cluster: LocalCluster, workload: Workload) -> float:
    """Hang the leader's disk until the others write and name it, and return the seconds without writes."""
    leader = cluster.leader()
    witness = next(member for member in cluster.members if member is not leader)
    with interposed("hang", leader):
        began = time.monotonic_ns()
        wait_for(lambda: workload.has_written(began), "writes to resume beside a stalled leader")
        seconds = (time.monotonic_ns() - began) / 1e9
        wait_for(lambda: f"Member {leader.number}: Its disk has stalled" in witness.output(), "a warning")
    recover(cluster.members, workload)
    return seconds


def recover(members: Sequence[LocalMember], *workloads: Workload) -> float:
    """Start the dead members, wait until all clients are served again, and return the seconds that this took."""
    began = time.monotonic_ns()

    def has_recovered() -> bool:
        for member in members:
            member.start(wait=False)
        return all(workload.has_served_all(began) for workload in workloads)

    wait_for(has_recovered, "every member to serve again")
    return (time.monotonic_ns() - began) / 1e9


if __name__ == "__main__":
    sys.stdout.buffer.write(msgspec.json.encode(_run(Path(sys.argv[1]), random.Random(sys.argv[2]), sys.argv[3:])))

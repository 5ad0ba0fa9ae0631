"""Derives the cluster size, configuration and fault schedule of a run from a seed.

Each seed first picks a subset of fault kinds and a rate, so some runs stress a single kind heavily (swarm testing,
Groce et al. 2012).
"""

from __future__ import annotations

import random
from typing import Final

import msgspec

from memoradb.consensus.raft.config import Config

from .faults import KINDS, Fault
from .pair import faults as pair_faults
from .schedule import MILLISECOND, SECOND

ONE_NODE: Final = frozenset(("failing sync", "damage", "lost disk", "transfer", "upgrade"))
RARE: Final = {"damage": 0.3, "lost disk": 0.2, "members": 0.7}
"""Probability of keeping a drawn fault, for the disruptive kinds that should be rarer."""
WEATHERS: Final = ((0.0, 0.0), (0.0, 0.0), (0.05, 0.0), (0.1, 0.3), (0.3, 0.5), (0.0, 0.5))
LONG: Final = 0.02
"""Fraction of runs that are long and busy. The rest are short, so that a campaign covers many seeds."""
STORAGE_EVERY: Final = 8
"""Seeds divisible by this number use the real storage engine, which is several times slower."""


class Scenario(msgspec.Struct, frozen=True):
    """The parameters of one simulation run. Times are in microseconds."""

    seed: int
    storage: bool = False
    """Whether each node is a voter and an engine on real storage."""
    size: int = 3
    clients: int = 3
    pause_us: int = 20 * MILLISECOND
    length: int = 20 * SECOND
    compact: int = 200
    """The number of applied entries between log compactions."""
    config: Config = Config()
    older: int = 0
    """The number of nodes that start with the format of the last release."""
    faults: tuple[Fault, ...] = ()
    weather: tuple[float, float] = (0.0, 0.0)
    """The baseline probabilities of message loss and duplication."""
    managed: bool = False
    """With ``storage``: whether the group has a roster, and changes its members by commands."""
    padding: int = 0
    """With ``storage``: extra bytes in each write, so that log segments fill up."""
    history: str = "all"
    """With ``storage``: the history retention setting."""

    def keeping(self, numbers: tuple[int, ...]) -> Scenario:
        """Return a copy with only the faults at the given indexes."""
        return msgspec.structs.replace(self, faults=tuple(self.faults[i] for i in numbers))


def scenario(seed: int, storage: bool | None = None) -> Scenario:
    """Generate the scenario of a seed. If ``storage`` is None, the seed also selects the host."""
    choice = random.Random(seed)
    if storage is None:
        storage = seed % STORAGE_EVERY == 0
    size = choice.choice((1, 2, 3, 3, 3, 3, 4, 4, 5, 5))
    is_long = choice.random() < LONG
    length = int(choice.uniform(*((10, 40) if is_long else (1, 6))) * SECOND)
    election_ticks, heartbeat_ticks = choice.choice(((15, 5), (15, 5), (10, 2), (4, 1)))
    checks = choice.random() < 0.9
    config = Config(
        election_ticks=election_ticks,
        heartbeat_ticks=heartbeat_ticks,
        check_quorum=checks,
        pre_vote=choice.random() < 0.7,
        quiet_ticks=choice.choice((0, 0, 50)),
        lease_reads=checks and choice.random() < 0.2,
        lease_ticks=election_ticks // 2,
        message_bytes=choice.choice((1, 100, 1 << 20)),
        window_messages=choice.choice((1, 4, 256)),
        forward_proposals=choice.random() < 0.2,
        uncommitted_bytes=choice.choice((100, 64 << 20)),
        apply_bytes=choice.choice((200, 8 << 20)),
    )
    kinds = choice.sample(sorted(KINDS), choice.choice((1, 2, 3, 4, len(KINDS) // 2, len(KINDS))))
    if storage:
        kinds += choice.sample(sorted(pair_faults.KINDS), choice.choice((1, 2, 3, len(pair_faults.KINDS))))
    rate = choice.choice((1, 5, 10, 20))
    faults: list[Fault] = []
    at = 0.0
    while True:
        at += choice.expovariate(rate)
        if at * SECOND >= length:
            break
        kind = choice.choice(kinds)
        if choice.random() < RARE.get(kind, 1.0):
            faults.append(_fault(choice, kind, int(at * SECOND), size))
    return Scenario(
        seed,
        storage,
        size,
        choice.randint(1, 6),
        int(choice.choice((10, 30) if is_long else (20, 50, 100, 200)) * MILLISECOND),
        length,
        choice.choice((5, 20, 200)),
        config,
        choice.choice((0, 0, 0, (size + 1) // 2)),
        tuple(faults),
        choice.choice(WEATHERS),
        managed=storage and choice.random() < 0.4,
        padding=0 if is_long else choice.choice((0, 0, 8_000)),
        history=choice.choice(("all", "1KB")),
    )


def _fault(choice: random.Random, kind: str, at: int, size: int) -> Fault:
    count = 1 if kind in ONE_NODE else min(size, choice.choice((1, 1, 1, 2, size)))
    if kind == "members":
        everybody = range(1, size + 3)
        nodes = tuple(sorted(choice.sample(everybody, choice.randint(max(1, size - 1), size + 1))))
    else:
        nodes = tuple(sorted(choice.sample(range(1, size + 1), count)))
    length = int(choice.expovariate(1 / choice.choice((0.02, 0.2, 0.5, 1))) * SECOND) + MILLISECOND
    return Fault(kind, at, length, nodes, choice.random())

"""A seeded simulation of servers that fight over one database in a store.

Every server believes that it owns the database, and claims it whenever a client asks. Before and after any request to
the store, it may crash, fail, or sleep while the others go on. A failed request may also take effect much later.
Clients append to lists, retry with request ids, and read linearizably. All of it runs the real code in one thread.
"""

from __future__ import annotations

import tempfile
from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from itertools import count
from random import Random
from typing import Any, Final, TypeVar

from msgspec.structs import replace

from memoradb.backup.target import Stat
from memoradb.backup.verify import verify
from memoradb.bucket.bucket import SYSTEM, Bucket, Claimed
from memoradb.bucket.places import below
from memoradb.core.clock import ManualClock
from memoradb.core.errors import DatabaseClosed, DuplicateRequest, OutcomeUnknown, ProposalDropped, TargetUnavailable
from memoradb.core.origin import Origin
from memoradb.core.rng import SeededRandom
from memoradb.memql.options import Options
from memoradb.memql.session import QueryEngine

from .histories import Log, Operation, check_linearizable, outcome_of

T = TypeVar("T")

SERVERS: Final = 3
KEYS: Final = 3
STEP_NS: Final = 700_000_000
_APPEND: Final = "MERGE (l:List {key: $key}) SET l.items = coalesce(l.items, []) + $value"
_READ: Final = "MATCH (l:List {key: $key}) RETURN l.items"
_ERASE: Final = "MATCH (s:Secret) WITH collect(s) AS all CALL db.erase(all) YIELD erasure RETURN erasure"
_EXPECTED: Final = (DatabaseClosed, OutcomeUnknown, ProposalDropped, TargetUnavailable)


@dataclass
class Report:
    """What a run did, by kind, and the promises that it saw broken."""

    counts: Counter[str] = field(default_factory=Counter)
    faults: list[str] = field(default_factory=list)


class _Link:
    """One server's ``Target``. ``request`` decides what becomes of each operation on the shared objects."""

    location = "the store"

    def __init__(self, objects: dict[str, bytes], request: Callable[[Callable[[], object]], Any]) -> None:
        self._objects, self._request = objects, request

    def read(self, name: str) -> bytes | None:
        return self._request(partial(self._objects.get, name))

    def write(self, name: str, data: bytes | memoryview, durable: bool = False) -> None:
        self._request(partial(self._objects.update, {name: bytes(data)}))

    def create(self, name: str, data: bytes) -> bool:
        return self._request(lambda: name not in self._objects and not self._objects.update({name: data}))

    def list(self, folder: str) -> list[str]:
        return [*self.stat(folder)]

    def stat(self, folder: str) -> dict[str, Stat]:
        items = self._objects.items()
        return self._request(lambda: {name: Stat(len(data), None) for name, data in items if name.startswith(folder)})

    def delete(self, names: Sequence[str]) -> None:
        self._request(lambda: [self._objects.pop(name, None) for name in names])

    def conceal(self, digest: str) -> str:
        return digest


class _Server:
    def __init__(self, simulation: _Simulation, cache: str) -> None:
        self._simulation, self._cache = simulation, cache
        self.is_busy = self.is_crashed = False
        self.claimed: Claimed | None = None
        self._start()

    def _start(self) -> None:
        simulation, self.is_crashed = self._simulation, False
        link = _Link(simulation.objects, partial(simulation.request, self))
        self.bucket = Bucket(link, self._cache, clock=simulation.clock, threads=1)

    def open(self, create: bool = False) -> Claimed:
        if self.claimed is None:
            self.claimed = self.bucket.open(SYSTEM, create, clock=self._simulation.clock, background=False)
            assert self.claimed is not None, "the database is gone"
            self.claimed.engine.pipeline.random = SeededRandom(self._simulation.random.getrandbits(32))
            self.queries = QueryEngine(self.claimed.engine)
            self._simulation.report.counts["takeovers"] += not create
        return self.claimed

    def close(self) -> None:
        if (claimed := self.claimed) is not None:
            self.claimed = None
            claimed.engine.close()
            self.bucket.release(SYSTEM, claimed.owner)

    def recover(self) -> None:
        """Do what a server does after a request: discard a lost copy, or start again after a crash."""
        if self.is_crashed or (self.claimed and self.claimed.owner.failure):
            self.close()
        if self.is_crashed:
            self._start()


class _Simulation:
    def __init__(self, seed: int, folder: str) -> None:
        self.random, self.clock, self.report = Random(seed), ManualClock(), Report()
        self.objects: dict[str, bytes] = {}
        self._trouble = 0.0
        """The chance of a fault before or after a request."""
        self._times, self._late = count(1), list[Callable[[], object]]()
        self._history: list[Operation] = []
        self._undecided: list[Operation] = []
        self._positions: dict[int, int] = {}
        """The write that was acknowledged at each log position."""
        self._servers = [_Server(self, f"{folder}/{number}") for number in range(SERVERS)]
        self._favourite = self._servers[0]

    def run(self, takeovers: int) -> None:
        self._favourite.open(create=True)
        while self.report.counts["takeovers"] < takeovers:
            self._trouble = self.random.choice((0.003, 0.01, 0.03, 0.06))
            for _ in range(10):
                self._step()
        self._trouble = 0
        for effect in self._late:
            effect()
        self.close()
        self.clock.advance(100 * self.clock.monotonic_ns())  # beyond the pause of any fenced server
        for key in range(KEYS):
            self._read(self._favourite, key)
        self.close()
        verdict = check_linearizable(self._history + self._undecided, Log())
        if verdict.answer != "valid":
            self.report.faults.append(f"not linearizable: {verdict}")
        for read in self._history[-KEYS:]:  # the checker accepts a doubled write whose outcome is unknown
            if isinstance(read.result, tuple) and len(set(read.result)) < len(read.result):
                self.report.faults.append(f"a write is doubled: {read.result}")
        if not verify(below(self._favourite.bucket.root, f"databases/{SYSTEM}")).ok:
            self.report.faults.append("the backup is damaged")

    def close(self) -> None:
        self._trouble = 0
        for server in self._servers:
            server.close()

    # --- the store

    def request(self, server: _Server, effect: Callable[[], T]) -> T:
        self._disturb(server, effect)
        self.report.counts["requests"] += 1
        found = effect()
        self._disturb(server, None)
        return found

    def _disturb(self, server: _Server, pending: Callable[[], object] | None) -> None:
        fault = "none"
        if not server.is_crashed and self.random.random() < self._trouble:
            fault = self.random.choice(("sleeps", "sleeps", "sleeps", "crashes", "failures", "late requests"))
            self.report.counts[fault] += 1
        if fault == "sleeps":
            for _ in range(self.random.choice((1, 3, 20))):
                self._step()
        elif fault == "late requests" and pending:
            self._late.append(pending)
        server.is_crashed |= fault == "crashes"
        if server.is_crashed or fault in ("failures", "late requests"):
            raise TargetUnavailable("The store did not answer.")

    # --- clients

    def _step(self) -> None:
        random = self.random
        self.clock.advance(STEP_NS)
        if self._late and random.random() < 0.2:
            self._late.pop(random.randrange(len(self._late)))()
        if not (free := [server for server in self._servers if not server.is_busy]):
            return
        if self._favourite not in free or random.random() < 0.15:
            self._favourite = random.choice(free)
        server = self._favourite
        actions = {self._write: 10, self._read: 6, self._close: 2, self._checkpoint: 0.5, self._erase: 0.3}
        server.is_busy = True
        with suppress(*_EXPECTED):
            random.choices([*actions], [*actions.values()])[0](server, random.randrange(KEYS))
        server.recover()
        server.is_busy = False

    def _write(self, server: _Server, key: int) -> None:
        engine = server.open().engine
        is_retry = bool(self._undecided) and self.random.random() < 0.5
        if is_retry:
            write = self._undecided.pop()
            self.report.counts["retries"] += 1
        else:
            write = Operation(value := next(self._times), "append", key, value, invoked=value, outcome="unknown")
        options, value = Options(origin=Origin(request=str(write.argument))), write.process
        try:
            try:
                result = server.queries.execute(_APPEND, {"key": write.key, "value": value}, options=options)
                position = result.summary.position or 0
            except DuplicateRequest as duplicate:
                engine.pipeline.outcome(str(value))
                position = duplicate.first
        except _EXPECTED as error:
            if is_retry or outcome_of(error) == "unknown":
                self._undecided.append(write)
            else:
                self._history.append(replace(write, returned=next(self._times), outcome="failed"))
            raise
        if self._positions.setdefault(position, value) != value:
            self.report.faults.append(f"two owners have committed position {position}")
        self._history.append(replace(write, returned=next(self._times), outcome="ok"))
        self.report.counts["writes"] += 1

    def _read(self, server: _Server, key: int) -> None:
        invoked = next(self._times)
        server.open().owner.confirm()
        items = [item for (items,) in server.queries.execute(_READ, {"key": key}).rows() for item in items]
        self._history.append(Operation(invoked, "read", key, None, tuple(items), invoked, next(self._times)))
        self.report.counts["reads"] += 1

    def _close(self, server: _Server, _key: int) -> None:
        server.close()

    def _checkpoint(self, server: _Server, _key: int) -> None:
        server.open().engine.checkpoint()

    def _erase(self, server: _Server, _key: int) -> None:
        engine = server.open().engine
        server.queries.execute("CREATE (:Secret {text: 'secret'})")
        server.queries.execute(_ERASE)
        self.report.counts["erasures"] += 1
        if self.random.random() < 0.5:  # otherwise closing or the next owner purges
            engine.purger.attempt()


def run(seed: int, takeovers: int = 20) -> Report:
    """Simulate until the database has been claimed a number of times. An error that no fault explains is raised."""
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        simulation = _Simulation(seed, folder)
        try:
            simulation.run(takeovers)
        finally:
            simulation.close()
    return simulation.report

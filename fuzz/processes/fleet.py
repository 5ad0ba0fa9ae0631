"""Injects rounds of faults into five real servers that share an object store, and judges each database's history.

A round holds one or two faults, sometimes for longer than gossip needs to give a server up. A partition leaves the
store within reach of both sides, so that two servers believe that they own a database.

In each round a reader of each database pauses within a result. After it, all earlier states must read as they did.
"""

from __future__ import annotations

import random
import shutil
import signal
import sys
import time
from collections.abc import Callable, Generator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager
from itertools import product
from pathlib import Path
from typing import Final, NamedTuple

import msgspec
from msgspec.structs import replace

from memoradb.cluster.local import LocalFleet, LocalMember, wait_for
from memoradb.server.client import connect

from .campaign import Findings, judge, recover
from .faults import host_of
from .pasts import Pasts
from .paused import paused_reader
from .sandbox import Sandbox, group_of, run_isolated
from .store import Store, environment, running_store
from .workload import Workload

DATABASES: Final = ("ada", "bo", "cy")
HOLD_SECONDS: Final = (2, 14, 14)
"""How long a round's faults may last."""
PAUSE_SECONDS: Final = 0.2
"""The pause between a client's requests."""

_STORE_HOST: Final = "127.0.0.50"


class _Scene(NamedTuple):
    sandbox: Sandbox
    store: Store
    servers: Sequence[LocalMember]
    """The victim comes first. It owns a database."""

    def dropping(self, senders: slice, receivers: slice, percent: int = 100) -> AbstractContextManager[None]:
        hosts = [host_of(server.number) for server in self.servers]
        return self.sandbox.dropping(product(hosts[senders], hosts[receivers]), percent)


@contextmanager
def _partition(scene: _Scene, size: int) -> Generator[None]:
    with scene.dropping(slice(size), slice(size, None)), scene.dropping(slice(size, None), slice(size)):
        yield


@contextmanager
def _paused(scene: _Scene) -> Generator[None]:
    scene.servers[0].signal(signal.SIGSTOP)
    yield
    scene.servers[0].signal(signal.SIGCONT)


@contextmanager
def _killed(scene: _Scene, count: int = 1, wipes: bool = False) -> Generator[None]:
    for server in scene.servers[:count]:
        server.kill()
        if wipes:
            shutil.rmtree(server.data, ignore_errors=True)
    yield


@contextmanager
def _stopped(scene: _Scene) -> Generator[None]:
    scene.servers[0].signal(signal.SIGTERM)
    yield


@contextmanager
def _store_with(scene: _Scene, attribute: str, value: float) -> Generator[None]:
    setattr(scene.store, attribute, value)
    yield
    setattr(scene.store, attribute, 0.0)


KINDS: Final[dict[str, Callable[[_Scene], AbstractContextManager[None]]]] = {
    "killed server": _killed,
    "killed and wiped server": lambda scene: _killed(scene, wipes=True),
    "killed and wiped fleet": lambda scene: _killed(scene, len(scene.servers), wipes=True),
    "stopped server": _stopped,
    "paused server": _paused,
    "broken cache": lambda scene: scene.sandbox.hiding(scene.servers[0].data),
    "isolation": lambda scene: _partition(scene, 1),
    "partition": lambda scene: _partition(scene, 2),
    "deafness": lambda scene: scene.dropping(slice(1, None), slice(1)),
    "packet loss": lambda scene: scene.dropping(slice(None), slice(None), 20),
    "no way to the store": lambda scene: scene.sandbox.dropping([(host_of(scene.servers[0].number), _STORE_HOST)]),
    "slow store": lambda scene: _store_with(scene, "delay_seconds", 1.5),
    "failing store": lambda scene: _store_with(scene, "refused", 0.4),
    "absent store": lambda scene: _store_with(scene, "refused", 1),
    "lost answers of the store": lambda scene: _store_with(scene, "lost", 0.4),
}


def campaign(root: Path, seed: int, kinds: Sequence[str]) -> dict[str, Findings]:
    """Inject these faults in a sandbox. ``root`` receives the servers' output and a list of the rounds.

    Raises:
        CalledProcessError: the fleet did not recover from a round, or a server printed a traceback.
    """
    output = run_isolated(sys.executable, "-m", __name__, str(root), str(seed), *kinds)
    return msgspec.json.decode(output, type=dict[str, Findings])


def _run(root: Path, seed: int, kinds: list[str]) -> dict[str, Findings]:
    sandbox, choice = Sandbox(), random.Random(seed)

    def prepare(server: LocalMember) -> None:
        server.environment, server.group = environment(store.port, _STORE_HOST), group_of(host_of(server.number))

    with (
        running_store(_STORE_HOST, seed) as store,
        LocalFleet(root, "s3://bucket/fleet", host=host_of, prepare=prepare) as fleet,
        (root / "rounds.log").open("w", buffering=1, encoding="utf-8") as log,
    ):
        workloads = {name: _workload(fleet, name, choice) for name in DATABASES}
        pasts = {name: Pasts([f"{server.wire}/db/{name}" for server in fleet.servers], choice) for name in DATABASES}
        with ExitStack() as clients:
            for workload in workloads.values():
                clients.enter_context(workload.running())
            recover(fleet.servers, *workloads.values())
            while kinds:
                owners, count = fleet.owners(), choice.randint(1, 2)
                chosen, kinds = kinds[:count], kinds[count:]
                with ExitStack() as faults:
                    for name in DATABASES:
                        pasts[name].note()
                        faults.enter_context(_reading(choice.choice(fleet.running), name, choice.random() < 0.5))
                    for kind in chosen:
                        victim = owners[choice.choice(DATABASES)]
                        servers = sorted(choice.sample(fleet.servers, 5), key=lambda server: server is not victim)
                        print(f"{time.strftime('%X')} {kind}: {victim.number}", file=log)
                        faults.enter_context(KINDS[kind](_Scene(sandbox, store, servers)))
                    if set(chosen) == {"broken cache"}:  # the fleet must not need the repair
                        print(f"drained in {recover(fleet.servers, *workloads.values()):.2f} s", file=log)
                    time.sleep(choice.choice(HOLD_SECONDS))
                print(f"recovered in {recover(fleet.servers, *workloads.values()):.2f} s", file=log)
                fleet.settle()
                wait_for(lambda: all(map(_is_ready, fleet.running)), "every server to resume")
                for past in pasts.values():
                    past.check()
        for server in fleet.servers:
            assert "Traceback" not in server.output(), server.output()
        with _killed(_Scene(sandbox, store, fleet.servers), len(fleet.servers), wipes=True):  # only the store counts
            for server in fleet.servers:
                server.start(wait=False)
        fleet.settle()
        return {name: _judge(workloads[name], pasts[name]) for name in DATABASES}


def _is_ready(server: LocalMember) -> bool:
    return not server.is_running or server.request("GET", "health/ready")[0] == 200


@contextmanager
def _reading(server: LocalMember, name: str, in_transaction: bool) -> Generator[None]:
    from neo4j import GraphDatabase

    with (
        GraphDatabase.driver(server.bolt, auth=("", server.token or ""), database=name) as driver,
        paused_reader(driver, in_transaction=in_transaction),
    ):
        yield


def _judge(workload: Workload, pasts: Pasts) -> Findings:
    pasts.check()
    return replace(judge(workload.history, workload.read_all(), 1), pasts=pasts.asked, changed_pasts=pasts.changed)


def _workload(fleet: LocalFleet, name: str, choice: random.Random) -> Workload:
    """Create a database, with clients at its owner and at one other server."""
    with connect(fleet.servers[0].wire) as client:
        client.execute("CREATE DATABASE $name", {"name": name})
    owner = fleet.owners()[name]
    other = choice.choice([server for server in fleet.servers if server is not owner])
    return Workload([f"{server.wire}/db/{name}" for server in (owner, other)], PAUSE_SECONDS)


if __name__ == "__main__":
    sys.stdout.buffer.write(msgspec.json.encode(_run(Path(sys.argv[1]), int(sys.argv[2]), sys.argv[3:])))

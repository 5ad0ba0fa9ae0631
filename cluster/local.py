"""A cluster or fleet of real ``memoradb serve`` processes on this machine, for tests, benchmarks and the demos."""

from __future__ import annotations

import json
import os
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import closing, suppress
from http.client import HTTPConnection, HTTPException
from itertools import count
from pathlib import Path
from typing import Any, Final

from memoradb.consensus.raft.messages import FORMAT
from memoradb.core.clock import monotonic
from memoradb.server.access.owner_token import FILE
from memoradb.server.client import connect
from memoradb.server.peers.authority import Authority
from memoradb.server.tenants.bucket_databases import FRONT

from .management.bootstrap import init
from .management.status import working_voters

PATIENCE_SECONDS: Final = 120.0

_ports = count(20_000 + os.getpid() % 100 * 100)  # below the range of outgoing connections


def wait_for[T](condition: Callable[[], T | None], what: str = "a condition", seconds: float = PATIENCE_SECONDS) -> T:
    """Return the first true result of ``condition``, ignoring failed connections, or raise ``TimeoutError``."""
    deadline = monotonic() + seconds
    while monotonic() < deadline:
        with suppress(OSError, HTTPException):
            if found := condition():
                return found
        time.sleep(0.05)
    raise TimeoutError(f"Waited {seconds:g} s for {what}.")


def free_port() -> int:
    """Return a port that nothing listens on, and that was not returned before."""
    while True:
        with suppress(OSError), socket.create_server(("127.0.0.1", port := next(_ports))):
            return port


class LocalMember:
    """One member's directory, addresses and processes. ``options`` and ``environment`` apply to its next start."""

    def __init__(
        self, root: Path, number: int, host: str, port: Callable[[], int], has_mcp: bool, store: str | None = None
    ) -> None:
        self.number = number
        self.data = root / str(number) / "data"
        self.peer = f"{host}:{port()}"
        http, wire, bolt, mcp = port(), port(), port(), port() if has_mcp else 0
        self.http = f"http://{host}:{http}"
        self.wire = f"memoradb://{host}:{wire}"
        self.bolt = f"bolt://{host}:{bolt}"
        self.mcp = f"http://{host}:{mcp}/mcp"
        self.options = [f"--data={self.data}"] if store is None else [f"--databases={self.data}", f"--store={store}"]
        self.options += [f"--listen={self.peer}", f"--host={host}"]
        self.options += [f"--http-port={http}", f"--wire-port={wire}", f"--bolt-port={bolt}", f"--mcp-port={mcp}"]
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("MEMORADB_")}
        self.group: int | None = None
        """The id of the group that it runs in, by which a packet filter knows its sockets."""
        self.process: subprocess.Popen[bytes] | None = None
        self._log = root / f"{number}.log"

    @property
    def pid(self) -> int:
        """The engine's process id, which is also the process group of engine and voter."""
        assert self.process is not None
        return self.process.pid

    @property
    def is_running(self) -> bool:
        """Whether the engine is alive."""
        return self.process is not None and self.process.poll() is None

    @property
    def token(self) -> str | None:
        """The token in its environment, or else the owner's, once it has made that."""
        made = (file.read_text().strip() for file in (self.data / FILE, self.data / FRONT / FILE) if file.exists())
        return self.environment.get("MEMORADB_TOKEN") or next(made, None)

    def start(self, wait: bool = True) -> None:
        """Start the server unless it is running, and by default wait until it answers."""
        if not self.is_running:
            command = [sys.executable, "-m", "memoradb", "serve", *self.options]
            with self._log.open("ab") as log:
                self.process = subprocess.Popen(
                    command,
                    stdin=subprocess.DEVNULL,
                    stdout=log,
                    stderr=log,
                    env=self.environment,
                    process_group=0,
                    group=self.group,
                )
        if wait:
            wait_for(lambda: self.request("GET", "health"), f"member {self.number} to start")

    def signal(self, number: int) -> None:
        """Send a signal to engine and voter."""
        if self.is_running:
            os.killpg(self.pid, number)

    def stop(self) -> None:
        """Stop the server gracefully."""
        if self.process is not None:
            self.process.terminate()
            self.process.wait(PATIENCE_SECONDS)

    def kill(self) -> None:
        """Kill engine and voter without warning."""
        if self.process is not None:
            self.signal(signal.SIGKILL)
            self.process.wait()

    def output(self) -> str:
        """Return what the server has printed in all its runs."""
        return self._log.read_text(errors="replace")

    def request(self, method: str, route: str, body: object = None) -> tuple[int, dict[str, Any]]:
        """Return the status and JSON of a route below /api/v1. Raise ``RuntimeError`` if the server has ended."""
        if not self.is_running:
            raise RuntimeError(f"Member {self.number} has ended:\n{self.output()}")
        headers = {"Authorization": f"Bearer {token}"} if (token := self.token) else {}
        with closing(HTTPConnection(self.http.removeprefix("http://"), timeout=30)) as connection:
            connection.request(method, f"/api/v1/{route}", None if body is None else json.dumps(body), headers)
            response = connection.getresponse()
            return response.status, json.load(response)

    def _fetch(self, method: str, route: str) -> dict[str, Any]:
        status, answer = self.request(method, route)
        if status != 200:
            raise HTTPException(answer)
        return answer

    def status(self) -> dict[str, Any]:
        """Return the cluster's status as this member sees it."""
        return self._fetch("GET", "cluster")

    def state_hash(self) -> tuple[int, str]:
        """Return a recent position, and this member's state hash there."""
        found = self._fetch("POST", "cluster/verify")
        return found["position"], next(row["hash"] for row in found["members"] if row["member"] == self.number)


class LocalCluster:
    """A context manager that founds a cluster below ``root`` and kills it at the end. Index it by member number."""

    def __init__(
        self,
        root: str | Path,
        size: int = 3,
        *,
        port: Callable[[], int] = free_port,
        host: Callable[[int], str] = lambda number: "127.0.0.1",
        options: Sequence[str] = (),
        environment: Mapping[str, str] | None = None,
        format: int = FORMAT,
        mcp: bool = False,
    ) -> None:
        """Describe the cluster. ``options`` go to each ``serve``; ``mcp`` adds a second to each start."""
        self.root = Path(root)
        self.token_file = self.root / "token"
        self.members: list[LocalMember] = []
        self._numbers = count(1)
        self._size, self._port, self._host, self._format, self._mcp = size, port, host, format, mcp
        self._options, self._environment = [f"--cluster-format={format}", *options], environment or {}

    def __enter__(self) -> LocalCluster:
        try:
            for _ in range(self._size):
                self.add()
            self.settle()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        for member in self.members:
            member.kill()

    def __getitem__(self, number: int) -> LocalMember:
        return {member.number: member for member in self.members}[number]

    def add(self) -> LocalMember:
        """Start another member. ``settle`` waits until it votes."""
        number = next(self._numbers)
        member = LocalMember(self.root, number, self._host(number), self._port, self._mcp)
        member.options += self._options
        member.environment |= self._environment
        member.data.parent.mkdir(parents=True, exist_ok=True)
        if self.members:
            member.options += [f"--join={','.join(m.peer for m in self.members)}", f"--token-file={self.token_file}"]
        else:
            init(str(member.data), member.peer, format=self._format)
            self.token_file.touch(0o600)
            self.token_file.write_text(Authority.load(str(member.data)).token)
        self.members.append(member)
        member.start()
        return member

    def leader(self) -> LocalMember:
        """Wait until a running member leads, and return it."""

        def leads(member: LocalMember) -> bool:
            return member.is_running and member.request("GET", "health")[1]["cluster"]["role"] == "leader"

        return wait_for(lambda: next(filter(leads, self.members), None), "a leader")

    def followers(self) -> list[LocalMember]:
        """Return the running members other than the leader."""
        leader = self.leader()
        return [member for member in self.members if member.is_running and member is not leader]

    def settle(self) -> None:
        """Restart stopped members, and wait until each sees a leader and all members as working voters."""
        for member in self.members:
            member.start(wait=False)
        size = len(self.members)
        wait_for(lambda: all(working_voters(m.status()) == size for m in self.members), f"{size} voters in {self.root}")


class LocalFleet:
    """A context manager that starts servers which share the databases in ``store``, and kills them at the end."""

    def __init__(
        self,
        root: str | Path,
        store: str,
        size: int = 5,
        *,
        port: Callable[[], int] = free_port,
        host: Callable[[int], str] = lambda number: "127.0.0.1",
        prepare: Callable[[LocalMember], None] = lambda server: None,
    ) -> None:
        """Describe the fleet. ``prepare`` gets each server before its first start."""
        self.servers: list[LocalMember] = []
        self._root, self._store, self._size = Path(root), store, size
        self._port, self._host, self._prepare = port, host, prepare

    def __enter__(self) -> LocalFleet:
        try:
            for _ in range(self._size):
                self.add()
            self.settle()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        for server in self.servers:
            server.kill()

    def add(self) -> LocalMember:
        """Start another server, without waiting for it."""
        number = len(self.servers) + 1
        self.servers.append(
            server := LocalMember(self._root, number, self._host(number), self._port, False, self._store)
        )
        self._prepare(server)
        server.start(wait=False)
        return server

    @property
    def running(self) -> list[LocalMember]:
        """The servers that are alive."""
        return [server for server in self.servers if server.is_running]

    def settle(self) -> None:
        """Wait until each running server knows exactly those."""
        running = self.running

        def knows_all(server: LocalMember) -> bool:
            server.request("GET", "health")
            with connect(server.wire) as client:
                return sorted(client.execute("SHOW SERVERS").column("name")) == sorted(one.peer for one in running)

        wait_for(lambda: all(map(knows_all, running)), f"{len(running)} servers in {self._root} to know each other")

    def owners(self) -> dict[str, LocalMember]:
        """Return the owner of each database, as the first running server sees it."""
        by_name = {server.peer: server for server in self.servers}
        with connect(self.running[0].wire) as client:
            return {row["name"]: by_name[row["owner"]] for row in client.execute("SHOW DATABASES").to_dicts()}

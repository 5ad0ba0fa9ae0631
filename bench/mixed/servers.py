"""Server processes on the loopback address, their clients, and the loaded databases that they start from."""

from __future__ import annotations

import json
import logging
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Generator
from contextlib import AbstractContextManager, closing, contextmanager, suppress
from functools import partial
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Any, Final

import psutil

import memoradb
from bench.parts import SOURCE
from memoradb.cluster.local import PATIENCE_SECONDS, free_port, wait_for

from .workload import DIMENSIONS, LABELS, Client, Graph, Operation, Parameters

HOST: Final = "127.0.0.1"
TOKEN: Final = "the token of a benchmark"
"""Given in the environment, which the servers of all commits understand."""
_SIGNED: Final = {"Authorization": f"Bearer {TOKEN}"}

Connect = Callable[[], AbstractContextManager[Client]]


@contextmanager
def scratch(stores: str) -> Generator[Path]:
    """Yield a temporary folder, on the disk of ``stores`` if that is given."""
    if stores:
        os.makedirs(stores, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=stores or None) as folder:
        os.chmod(folder, 0o755)  # PostgreSQL may run as another user
        yield Path(folder).resolve()


def loaded(original: Path, load: Callable[[Path], None]) -> Path:
    """Return the folder of a database, loading it on first use. Measure only copies of it."""
    if not original.exists():
        print(f"Loading {original.name}", flush=True)
        unfinished = original.with_suffix(".unfinished").resolve()
        shutil.rmtree(unfinished, ignore_errors=True)
        unfinished.mkdir()
        load(unfinished)
        unfinished.rename(original)
    return original


def fetch(connection: HTTPConnection, path: str, body: object = None) -> Any:
    """POST a body as JSON, or GET without one, and return the decoded answer."""
    if body is None:
        connection.request("GET", path, headers=_SIGNED)
    else:
        connection.request("POST", path, json.dumps(body).encode(), _SIGNED)
    response = connection.getresponse()
    answer = json.load(response)
    if response.status >= 300:
        raise HTTPException(answer)
    return answer


class Meter:
    """Measures the processor time of a process and its present descendants."""

    def __init__(self, pid: int) -> None:
        children = psutil.Process(pid).children(recursive=True)
        self._latest = dict.fromkeys([pid, *(child.pid for child in children)], 0.0)
        self._start = self._total()

    def _total(self) -> float:
        for pid in self._latest:
            with suppress(OSError):  # it has ended
                self._latest[pid] = time.clock_gettime(~pid << 3 | 2)  # as clock_getcpuclockid(3)
        return sum(self._latest.values())

    def seconds(self) -> float:
        return self._total() - self._start


def wait_until_idle() -> None:
    """Wait for the background work of this process and its servers, such as building indexes."""

    def is_idle() -> bool:
        meter = Meter(os.getpid())
        time.sleep(0.5)
        return meter.seconds() < 0.1

    wait_for(is_idle, "the servers to be idle")


class Server(ABC):
    """A system under test, which syncs every commit to disk."""

    name: str
    pid: int
    user: str | None = None
    warm_up_requests = 1
    """The least number of requests on a new connection before it is measured."""

    def __init__(self) -> None:
        self.port = free_port()
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("MEMORADB_")}
        self.retries: list[object] = []
        """Has an item for each transaction that a client ran again."""

    @abstractmethod
    def command(self, folder: Path) -> list[object]:
        """Prepare a folder, and return the command that serves it."""

    @abstractmethod
    def client(self) -> AbstractContextManager[Client]: ...

    @abstractmethod
    def load(self, graph: Graph) -> None: ...

    def protocols(self) -> dict[str, Connect]:
        """Return the clients for the mix, by their names in the tables."""
        return {self.name: self.client}

    def transactions(self) -> dict[str, Connect]:
        """Return the clients that put each operation into an explicit transaction."""
        return {}

    @contextmanager
    def running(self, folder: Path) -> Generator[None]:
        def answers() -> bool:
            if process.poll() is not None:
                log.seek(0)
                raise SystemExit(f"{self.name} did not start:\n{log.read()}")
            with suppress(Exception), self.client() as ask:  # each driver has its own errors
                return bool(ask(Operation(0, "RETURN 1", "SELECT 1"), {}))
            return False

        command = list(map(str, self.command(folder)))
        with tempfile.TemporaryFile("w+") as log:
            process = subprocess.Popen(command, stdout=log, stderr=log, env=self.environment, user=self.user)
            self.pid = process.pid
            try:
                wait_for(answers, f"{self.name} to start")
                yield
            finally:
                process.send_signal(signal.SIGTERM)
                process.wait(PATIENCE_SECONDS)


class Memora(Server):
    """MemoraDB from the folder ``source``. The clients are always those of this checkout."""

    def __init__(self, name: str = "MemoraDB", source: Path = SOURCE, workers: int = 0) -> None:
        super().__init__()
        self.name, self._workers = name, workers
        self.http_port, self._bolt_port = free_port(), free_port()
        self.url = f"memoradb://{HOST}:{self.port}"
        self.environment |= {"PYTHONPATH": str(source), "MEMORADB_TOKEN": TOKEN}

    def command(self, folder: Path) -> list[object]:
        ports = ["--wire-port", self.port, "--http-port", self.http_port, "--bolt-port", self._bolt_port]
        options = ["--data", folder, "--host", HOST, *ports, "--mcp-port", 0, "--workers", self._workers]
        return [sys.executable, "-m", "memoradb", "serve", *options]

    def load(self, graph: Graph) -> None:
        with self.client() as ask:
            for label in LABELS:
                ask(Operation(0, f"CREATE CONSTRAINT FOR (n:{label}) REQUIRE n.id IS UNIQUE"), {})
            for statement in graph.statements("vector"):
                ask(*statement)
            options = f"{{indexConfig: {{`vector.dimensions`: {DIMENSIONS}}}}}"
            ask(Operation(0, f"CREATE VECTOR INDEX meaning FOR (d:Doc) ON d.v OPTIONS {options}"), {})
            ask(Operation(0, "CALL db.awaitIndexes()"), {})
            ask(Operation(0, "CALL db.checkpoint()"), {})

    def protocols(self) -> dict[str, Connect]:
        return {
            f"{self.name}, wire": self.client,
            f"{self.name}, `/query`": self._http,
            f"{self.name}, Bolt": self._bolt,
        }

    def transactions(self) -> dict[str, Connect]:
        return {
            f"{self.name}, `db.transaction(work)`": partial(self.client, is_explicit=True),
            f"{self.name}, `execute_query`": self._bolt,
        }

    @contextmanager
    def client(self, is_explicit: bool = False) -> Generator[Client]:
        def ask(operation: Operation, values: Parameters) -> Any:
            if not is_explicit:
                return database.execute(operation.cypher, values).rows
            attempts: list[Operation] = []

            def work(transaction: Any) -> Any:
                attempts.append(operation)
                return transaction.execute(operation.cypher, values).rows

            try:
                return database.transaction(work)
            finally:
                self.retries.extend(attempts[1:])

        with memoradb.connect(self.url, token=TOKEN) as database:
            yield ask

    @contextmanager
    def _http(self) -> Generator[Client]:
        def ask(operation: Operation, values: Parameters) -> Any:
            return fetch(connection, "/query", {"query": operation.cypher, "parameters": values})["rows"]

        with closing(HTTPConnection(HOST, self.http_port)) as connection:
            yield ask

    @contextmanager
    def _bolt(self) -> Generator[Client]:
        """Neo4j's recommended call, which puts each statement into a transaction and retries it after a conflict."""
        import neo4j

        def ask(operation: Any, values: Parameters) -> Any:
            return driver.execute_query(operation.cypher, values, database_="neo4j").records

        def count_retry(record: logging.LogRecord) -> bool:
            if is_retry := "will be retried" in record.msg:
                self.retries.append(record.msg)
            return not is_retry

        logging.getLogger("neo4j.session").filters = [count_retry]  # the driver reports retries only in its log
        url = f"bolt://{HOST}:{self._bolt_port}"
        with neo4j.GraphDatabase.driver(url, auth=("", TOKEN), telemetry_disabled=True) as driver:
            yield ask

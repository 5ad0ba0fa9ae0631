"""Installs FalkorDB and PostgreSQL with pgvector for the mixed workload. Needs Linux and micromamba.

    make bench-servers [SERVERS=DIR]

PostgreSQL and Redis come from conda-forge, and FalkorDB's module from its makers' package ``falkordblite``.
"""

from __future__ import annotations

import argparse
import os
import platform
import re
import shutil
import subprocess
import sys
from collections.abc import Generator
from contextlib import contextmanager, nullcontext
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import Any, Final

from bench.parts import CACHE
from memoradb.cluster.local import wait_for

from .servers import HOST, Connect, Server, wait_until_idle
from .workload import DIMENSIONS, LABELS, Client, Graph, Operation, Parameters

FOLDER: Final = CACHE / "servers"
FOLDER_HELP: Final = "where `make bench-servers` installs FalkorDB and PostgreSQL"


class Falkor(Server):
    name = "FalkorDB"

    def __init__(self, programs: Path) -> None:
        super().__init__()
        self._programs = programs

    def command(self, folder: Path) -> list[object]:
        redis = [self._programs / "bin/redis-server", "--bind", HOST, "--port", self.port, "--dir", folder]
        durable = ["--appendonly", "yes", "--appendfsync", "always", "--save", ""]
        module = ["--loadmodule", self._programs / "falkordb/redislite/bin/falkordb.so", "CMD_INFO", "no"]
        return [*redis, *durable, *module]

    def load(self, graph: Graph) -> None:
        with self.client() as ask:
            ask(Operation(0, "CREATE ()"), {})  # after a restart, queries from the very first node find nothing
            for label in LABELS:
                ask(Operation(0, f"CREATE INDEX FOR (n:{label}) ON (n.id)"), {})
            options = f"{{dimension: {DIMENSIONS}, similarityFunction: 'cosine', efRuntime: 40}}"
            ask(Operation(0, f"CREATE VECTOR INDEX FOR (d:Doc) ON (d.v) OPTIONS {options}"), {})
            wait_until_idle()  # its indexes come online in the background
            for statement in graph.statements("vecf32"):
                ask(*statement)
        with self.connect() as connection:  # a start then reads a snapshot, instead of running the load again
            connection.bgrewriteaof()
            wait_for(lambda: not connection.info("persistence")["aof_rewrite_in_progress"], "FalkorDB's snapshot")

    def connect(self) -> Any:
        return import_module("redis").Redis(HOST, self.port, decode_responses=True, socket_timeout=300)

    @contextmanager
    def client(self) -> Generator[Client]:
        def ask(operation: Operation, values: Parameters) -> Any:
            text = operation.cypher.replace("index.vector.queryNodes('meaning'", "idx.vector.queryNodes('Doc', 'v'")
            text = text.replace("$v", "vecf32($v)")
            if values:
                text = " ".join(["CYPHER", *(f"{name}={value}" for name, value in values.items()), text])
            reply = connection.execute_command("GRAPH.QUERY", "g", text)
            return reply[1] if len(reply) == 3 else []

        with self.connect() as connection:
            yield ask


class Postgres(Server):
    name = "PostgreSQL"
    warm_up_requests = 60  # each connection has its own process and plans

    def __init__(self, programs: Path) -> None:
        super().__init__()
        self._programs = programs
        self.user = "nobody" if os.geteuid() == 0 else None  # it refuses to run as root

    def command(self, folder: Path) -> list[object]:
        if self.user:
            for path in (folder, *folder.rglob("*")):
                shutil.chown(path, self.user)
        if not any(folder.iterdir()):
            initdb = [self._programs / "bin/initdb", "-U", "bench", "-A", "trust", "-E", "UTF8", "-N", folder]
            subprocess.run(initdb, user=self.user, check=True, stdout=subprocess.DEVNULL)
        return [self._programs / "bin/postgres", "-D", folder, "-h", HOST, "-p", self.port, "-k", "", "-B", "512MB"]

    def _connect(self) -> Any:
        address = f"postgresql://bench@{HOST}:{self.port}/postgres"
        return import_module("psycopg").connect(address, autocommit=True, prepare_threshold=0)

    def load(self, graph: Graph) -> None:
        numbers = f"FROM generate_series(0, {graph.persons - 1}) AS id"
        with self._connect() as database:
            for statement in (
                "CREATE EXTENSION vector",
                "CREATE TABLE knows (a int, b int)",
                f"CREATE TABLE doc (id bigint, v vector({DIMENSIONS}))",
                f"CREATE TABLE person AS SELECT id, 'person ' || id AS name, id % 80 AS age, 0 AS seen {numbers}",
                f"CREATE TABLE post AS SELECT id::bigint, id AS author, 'post ' || id AS text {numbers}",
            ):
                database.execute(statement)
            for table, rows in (("knows", graph.knows.tolist()), ("doc", enumerate(graph.vectors.tolist()))):
                with database.cursor().copy(f"COPY {table} FROM STDIN") as copy:
                    copy.write("".join(f"{a}\t{b}\n" for a, b in rows))
            for key in ("person (id)", "post (id)", "doc (id)", "knows (a, b)"):
                database.execute(f"CREATE UNIQUE INDEX ON {key}")
            for key in ("knows (b)", "post (author)", "doc USING hnsw (v vector_cosine_ops)"):
                database.execute(f"CREATE INDEX ON {key}")
            database.execute("VACUUM ANALYZE")

    def transactions(self) -> dict[str, Connect]:
        return {f"{self.name}, read committed": partial(self.client, is_explicit=True)}

    @contextmanager
    def client(self, is_explicit: bool = False) -> Generator[Client]:
        def ask(operation: Operation, values: Parameters) -> Any:
            text = re.sub(r"\$(\w)", r"%(\1)s", operation.sql)
            with database.transaction() if is_explicit else nullcontext():
                cursor = database.execute(text, {name: str(value) for name, value in values.items()})
                return cursor.fetchall() if cursor.description else []

        with self._connect() as database:
            yield ask


def installed(folder: Path) -> list[Server]:
    """Return the peers in a folder, if it has any, and make their drivers importable."""
    if not (folder / "drivers").exists():
        print(f"FalkorDB and PostgreSQL are not in {folder}, and are left out. `make bench-servers` installs them.")
        return []
    sys.path.append(str(folder / "drivers"))
    return [Falkor(folder.resolve()), Postgres(folder.resolve())]


def versions(folder: Path) -> dict[str, str]:
    """Return the versions of the installed peers, by package."""
    found = {}
    for pattern in ("falkordb/*.dist-info", "conda-meta/postgresql-*", "conda-meta/pgvector-*"):
        for path in folder.glob(pattern):
            package, version, *_ = path.stem.split("-")
            found[package] = version
    return found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--servers", type=Path, default=FOLDER, help=FOLDER_HELP)
    folder = parser.parse_args().servers.resolve()
    if not (folder / "bin/redis-server").exists():
        if not shutil.which("micromamba"):
            raise SystemExit("Install micromamba first. It fetches PostgreSQL and Redis from conda-forge.")
        packages = ["postgresql", "pgvector", "redis-server", "libgomp", "libstdcxx"]
        subprocess.run(["micromamba", "create", "-q", "-y", "-p", folder, "-c", "conda-forge", *packages], check=True)

    pip = [sys.executable, "-m", "pip", "install", "-q", "--upgrade", "--only-binary", ":all:", "--target"]
    # Only the Redis module is used, so the wheel need not suit this Python.
    wheel = ["--no-deps", "--python-version", "3.12", "--platform", f"manylinux_2_39_{platform.machine()}"]
    subprocess.run([*pip, folder / "falkordb", *wheel, "falkordblite==0.10.0"], check=True)
    # The bundled libraries need a more recent glibc than the module does.
    for bundled in list((folder / "falkordb/falkordblite.libs").iterdir()):
        bundled.unlink()
        bundled.symlink_to(folder / "lib" / re.sub(r"-\w+", "", bundled.name))
    (folder / "falkordb/redislite/bin/falkordb.so").chmod(0o755)
    subprocess.run([*pip, folder / "drivers", "redis", "hiredis", "psycopg[binary]"], check=True)

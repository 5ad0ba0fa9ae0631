"""Measures what a tenant that sends all it can costs its neighbour on the same server, with and without a quota.

    python -m bench tenants [--connections 60]

The busy tenant's connections repeat an endless read, a point read or a write, and ignore refusals. The neighbour
stores and recalls memories in another database. The reference is its latency on the quiet server.
"""

from __future__ import annotations

import argparse
import multiprocessing
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from contextlib import suppress
from functools import partial
from itertools import cycle, islice
from multiprocessing.synchronize import Event
from typing import Final

import memoradb
from bench.report import Row, alternate, publish

FLOOD: Final = ("UNWIND range(1, 100000) AS a UNWIND range(1, 100000) AS b RETURN sum(b)", "RETURN 1", "CREATE (:Note)")
QUOTA: Final = "REQUESTS 50 STATEMENTS 4"
LIMIT_MS: Final = 5_000
SECONDS: Final = 2


def flood(url: str, database: str, connections: int, begun: Event) -> None:
    """Send until the process is killed."""

    def send(text: str) -> None:
        with memoradb.connect(url, database=database) as client:
            while True:
                with suppress(memoradb.MemoraDBError):
                    client.execute(text, timeout_ms=LIMIT_MS)

    for text in islice(cycle(FLOOD), connections):
        threading.Thread(target=send, args=(text,)).start()
    time.sleep(0.5)
    begun.set()


def neighbour_ms(url: str, busy: str, connections: int, all_ms: list[float]) -> float:
    """Return the median time to store and recall beside a flood of database ``busy``. Add each time to ``all_ms``."""
    context, times = multiprocessing.get_context("spawn"), list[float]()
    begun = context.Event()
    sender = context.Process(target=flood, args=(url, busy, connections, begun))
    sender.start()
    try:
        assert begun.wait(60)
        with memoradb.connect(url, database="neighbour") as client:
            end = time.perf_counter() + SECONDS
            while (started := time.perf_counter()) < end:
                client.memory.store(f"Order {started} went to Porto.")
                client.memory.recall("Where did the order go?")
                times.append(1e3 * (time.perf_counter() - started))
                time.sleep(0.02)
    finally:
        sender.kill()
        sender.join()
    all_ms += times
    return statistics.median(times)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--connections", type=int, default=60)
    connections = parser.parse_args().connections
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    url = f"memoradb://127.0.0.1:{port}"
    options = f"--wire-port {port} --http-port 0 --mcp-port 0 --bolt-port 0 --slow-statement-ms -1".split()
    loads = {"quiet": ("free", 0), "with a quota": ("limited", connections), "without": ("free", connections)}
    all_ms: dict[str, list[float]] = {name: [] for name in loads}
    command = [sys.executable, "-m", "memoradb", "serve", *options, "--databases"]
    with (
        tempfile.TemporaryDirectory() as folder,
        subprocess.Popen([*command, folder], stdout=subprocess.PIPE) as server,
    ):
        try:
            assert server.stdout and server.stdout.readline()
            with memoradb.connect(url) as admin:
                for name in ("neighbour", "limited", "free"):
                    admin.execute(f"CREATE DATABASE {name}")
                admin.execute(f"ALTER DATABASE limited SET QUOTA {QUOTA}")
            neighbour_ms(url, "free", 0, [])
            medians = alternate({name: partial(neighbour_ms, url, *loads[name], all_ms[name]) for name in loads})
        finally:
            server.terminate()
    quiet = medians.pop("quiet")
    rows = [Row(f"store and recall, {name}", median, quiet, "quiet", "ms") for name, median in medians.items()]
    rows += [Row(f"the slowest, {name}", max(all_ms[name]), max(all_ms["quiet"]), "quiet", "ms") for name in medians]
    publish("tenants", f"Beside a tenant with {connections} busy connections; the quota is {QUOTA}", rows)

"""Measures a server with many databases: the memory of each open one, and processor time when idle. Linux only.

    python -m bench databases [--databases 5000] [--open 500]

Each database is a copy of one with 200 memories, and has answered a recall. The references are the aims.
"""

from __future__ import annotations

import argparse
import os
import shutil
import socket
import subprocess
import sys
import time
from pathlib import Path

import memoradb
from bench.parts import home
from bench.report import Row, publish

MEMORIES = 200
IDLE_SECONDS = 65
"""Longer than the interval of the server's periodic work."""


def resident_mb(pid: int) -> float:
    """Return a process's resident memory, with the pages of its mapped files."""
    return int(Path(f"/proc/{pid}/statm").read_text("ascii").split()[1]) * os.sysconf("SC_PAGE_SIZE") / 1e6


def processor_seconds(pid: int) -> float:
    """Return the processor time that a process has used."""
    fields = Path(f"/proc/{pid}/stat").read_text("ascii").rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--databases", type=int, default=5_000)
    parser.add_argument("--open", type=int, default=500)
    given, folder = parser.parse_args(), home("databases")
    used = given.open + given.open // 5  # so that some are closed to make room
    with memoradb.open(model := home("databases-model")) as database:
        database.memory.store_all([{"content": f"Order {n} went to street {n % 17}."} for n in range(MEMORIES)])
    for number in range(given.databases):
        if number <= used:
            shutil.copytree(model, folder / f"c{number}")
        else:  # the server reads no more of a database that is never asked for
            (folder / f"c{number}").mkdir()
            shutil.copy(model / "memoradb.json", folder / f"c{number}")
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    options = f"--open-databases {given.open} --http-port {port} --wire-port 0 --mcp-port 0".split()
    command = [sys.executable, "-m", "memoradb", "serve", "--databases", str(folder), *options]

    def recall(number: int) -> None:
        with memoradb.connect(f"http://127.0.0.1:{port}", database=f"c{number}") as client:
            assert client.memory.recall("Where did order 7 go?")

    with subprocess.Popen(command, stdout=subprocess.PIPE) as server:
        try:
            assert server.stdout and server.stdout.readline()
            recall(0)
            before_mb, began = resident_mb(server.pid), processor_seconds(server.pid)
            for number in range(1, used + 1):
                recall(number)
            each_ms = (processor_seconds(server.pid) - began) / used * 1e3
            each_mb, began = (resident_mb(server.pid) - before_mb) / given.open, processor_seconds(server.pid)
            time.sleep(IDLE_SECONDS)
            idle = (processor_seconds(server.pid) - began) / IDLE_SECONDS * 100
        finally:
            server.terminate()
    shutil.rmtree(folder)
    rows = [Row("memory of an open database", each_mb, 3, "aim", "MB"), Row("idle", idle, 1, "aim", "% of a core")]
    title = f"{given.databases:,} databases, {given.open} open; opening and a first recall take {each_ms:.0f} ms"
    publish("databases", title, rows)

"""Real ``memoradb mcp`` processes on one store: their start-up cost, and takeover after the holder is killed."""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from contextlib import closing, suppress
from itertools import count
from pathlib import Path
from typing import Any

import memoradb
from bench.report import Row, alternate
from memoradb.sharing.holder import holder_of

PAUSE_SECONDS = 0.25
"""The pause between two calls of one client."""

STUCK_SECONDS = 60
"""A client that waits this long for an answer fails the run."""


class Client:
    """An MCP client with its own ``memoradb mcp`` process."""

    def __init__(self, store: str, *options: str) -> None:
        command = [sys.executable, "-m", "memoradb", "mcp", "--data", store, *options]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self._ids = count()

    def list_tools(self) -> None:
        """Initialize the connection and list the tools."""
        info = {"name": "bench", "version": "1"}
        self.request("initialize", protocolVersion="2025-11-25", capabilities={}, clientInfo=info)
        self._send(method="notifications/initialized")
        assert self.request("tools/list")["tools"]

    def request(self, method: str, **params: Any) -> Any:
        """Send a request and return its result; raises ``BrokenPipeError`` if the process has ended."""
        assert self.process.stdout
        self._send(id=next(self._ids), method=method, params=params)
        line = self.process.stdout.readline()
        if not line.endswith(b"\n"):
            raise BrokenPipeError
        return json.loads(line)["result"]

    def _send(self, **message: Any) -> None:
        assert self.process.stdin
        self.process.stdin.write(json.dumps({"jsonrpc": "2.0", **message}).encode() + b"\n")
        self.process.stdin.flush()

    def close(self) -> None:
        """Kill the process."""
        self.process.kill()
        self.process.wait()


def processor_seconds(pid: int) -> float:
    """Processor time of a running process, including its ended threads. Linux only."""
    user, system = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:13]
    return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")


def start_costs() -> list[Row]:
    """Processor time until the tools are listed, beside a process that only imports the SDK."""

    def listed(store: str) -> float:
        with closing(Client(store)) as client:
            client.list_tools()
            return processor_seconds(client.process.pid)

    def sdk() -> float:
        code = "import mcp.server, time; print(time.process_time())"
        return float(subprocess.check_output([sys.executable, "-c", code]))

    with tempfile.TemporaryDirectory() as folder, closing(Client(f"{folder}/held")) as holder:
        holder.list_tools()
        took = alternate(
            {"first": lambda: listed(f"{folder}/free"), "joining": lambda: listed(f"{folder}/held"), "sdk": sdk}
        )
    return [
        Row(f"memoradb mcp until its tools are listed, {case}", took[case], took["sdk"], "import of the SDK", "s")
        for case in ("first", "joining")
    ]


class Assistant(threading.Thread):
    """Stores memories until its process is killed."""

    def __init__(self, store: str) -> None:
        super().__init__(daemon=True)
        self.client = Client(store)
        self.calls: list[tuple[float, float, str]] = []
        """Start, end and content of each acknowledged call."""
        self.start()

    def run(self) -> None:
        with suppress(BrokenPipeError):
            self.client.list_tools()
            for number in count():
                content, started = f"Note {number} of {self.name}", time.monotonic()
                answer = self.client.request("tools/call", name="store_memory", arguments={"content": content})
                assert answer["structuredContent"]["status"] == "created", answer  # a repeat would be "reinforced"
                self.calls.append((started, time.monotonic(), content))
                time.sleep(PAUSE_SECONDS)

    def await_call_after(self, moment: float) -> None:
        """Wait until a call that began after ``moment`` has been answered."""
        while not self.calls or self.calls[-1][0] < moment:
            assert self.is_alive() and time.monotonic() < moment + STUCK_SECONDS, "a client gets no answer"
            time.sleep(0.02)


def takeovers(clients: int, kills: int) -> list[Row]:
    """Kill the holder repeatedly under load, and check that each acknowledged memory is stored exactly once."""
    with tempfile.TemporaryDirectory() as folder:
        store = f"{folder}/store"
        everyone = [Assistant(store) for _ in range(clients)]
        running, waits = list(everyone), []
        try:
            for _ in range(kills):
                _await_ready(running)
                holder = holder_of(store)
                victim = next(one for one in running if holder and one.client.process.pid == holder.pid)
                running.remove(victim)
                killed = time.monotonic()
                victim.client.close()
                gone = time.monotonic()
                for one in running:
                    one.await_call_after(gone)
                waits.append(max(end - max(start, killed) for one in running for start, end, _ in one.calls))
                everyone.append(Assistant(store))
                running.append(everyone[-1])
        finally:
            for one in running:
                one.client.close()
        with memoradb.open(store) as database:
            stored = Counter(database.execute("MATCH (m:Memory) RETURN m.content").column("m.content"))
    told = [content for one in everyone for _, _, content in one.calls]
    name = f"{clients} clients, holder killed {kills} times"
    waits.sort()
    return [
        Row(f"{name}: memories stored once", sum(stored[text] == 1 for text in told), len(told), "acknowledged", ""),
        Row(f"{name}: slowest call, median kill", waits[len(waits) // 2], 1, "target", "s"),
        Row(f"{name}: slowest call, worst kill", waits[-1], 1, "target", "s"),
    ]


def _await_ready(assistants: list[Assistant]) -> None:
    """Wait until all clients work and the joined processes have finished loading the engine and the SDK."""
    for one in assistants:
        while not one.calls or "pydantic_core" not in Path(f"/proc/{one.client.process.pid}/maps").read_text():
            one.await_call_after(time.monotonic())
    while True:
        before = [processor_seconds(one.client.process.pid) for one in assistants]
        time.sleep(0.2)
        after = [processor_seconds(one.client.process.pid) for one in assistants]
        if sum(new - old > 0.025 for old, new in zip(before, after, strict=True)) <= 1:  # the holder
            return

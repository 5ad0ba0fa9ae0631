"""Large results: how soon their first row arrives, and what paused readers cost. The clients decode nothing."""

from __future__ import annotations

import socket
import time
from collections.abc import Generator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from typing import Final

import memoradb
from bench.report import Row
from memoradb.core.limits import RESULT_OVERHEAD_BYTES
from memoradb.server.bolt.framing import MAGIC, chunked
from memoradb.server.bolt.packing import Packer
from memoradb.server.formats.frames import encode_frame
from memoradb.server.formats.messages import Hello, Run, to_frame

from .run import BYSTANDERS, HOST, Server, body_of

NODES: Final = 2_237
"""Their pairs are just over 5 million."""
VALUES: Final = "MATCH (a:P), (b:P) RETURN a.i, b.name"
ELEMENTS: Final = "MATCH (a:P), (b:P) RETURN b"
SORTED: Final = "MATCH (a:P), (b:P) RETURN a.i, b.name ORDER BY a.i * b.i % 1009, b.name"
DISTINCT: Final = "MATCH (a:P), (b:P) RETURN DISTINCT a.i + b.i * 10000, b.name"
GROUPED: Final = "MATCH (a:P), (b:P) RETURN a.i + b.i * 10000, b.name, count(*)"
PAUSED: Final = {"nodes": ELEMENTS, "sorted rows": SORTED, "distinct rows": DISTINCT, "groups": GROUPED}
LIMIT_MB: Final = 200
PAUSE_SECONDS: Final = 4


def request_of(protocol: str, text: str) -> bytes:
    """Return all that a client sends to get the rows of a statement."""
    if protocol == "wire":
        return encode_frame(to_frame(Hello())) + encode_frame(to_frame(Run(1, text)))
    if protocol == "Bolt":
        messages = [("\x01", {}), ("\x10", text, {}, {}), ("\x3f", {"n": -1})]
        handshake = MAGIC + bytes([0, 0, 0, 5]) + bytes(12)
        return handshake + b"".join(chunked(Packer().structure(*message)) for message in messages)
    body = body_of(text)
    return b"POST /query HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%b" % (len(body), body)


def reading(protocol: str, port: int, text: str) -> Generator[float]:
    """Yield the seconds until the first row, and when resumed those until the summary."""
    with socket.create_connection((HOST, port), timeout=60) as connection:
        started = time.perf_counter()
        connection.sendall(request_of(protocol, text))
        for mark in (b"person", b"t_last" if protocol == "Bolt" else b"query_type"):
            seen = b""
            while mark not in seen:
                received = connection.recv(1 << 20)
                assert received, "the server has hung up"
                seen = seen[-len(mark) :] + received
            yield time.perf_counter() - started


def peak_mb(server: Server) -> float:
    """Return the most memory that the server has had resident."""
    status = Path(f"/proc/{server.process.pid}/status").read_text()
    return int(status.partition("VmHWM:")[2].split()[0]) * 1_024 / 1e6


@contextmanager
def serving(original: Path) -> Generator[tuple[Server, dict[str, int]]]:
    """Start a server with a memory limit; yield it and its port for each protocol."""
    with socket.create_server((HOST, 0)) as bolt, socket.create_server((HOST, 0)) as wire:
        ports = {"Bolt": bolt.getsockname()[1], "wire": wire.getsockname()[1]}
    options = f"--bolt-port={ports['Bolt']}", f"--wire-port={ports['wire']}", f"--memory-limit={LIMIT_MB}MB"
    with closing(Server(original, *options)) as server:
        yield server, {**ports, "HTTP": server.port}


def added_by_paused_mb(original: Path, text: str) -> float:
    """Start a statement over all protocols at once and pause it. Return by how much the server's peak has grown."""
    with serving(original) as (server, ports), ExitStack() as stack, ThreadPoolExecutor(len(ports)) as threads:
        before_mb = peak_mb(server)
        readers = [stack.enter_context(closing(reading(protocol, port, text))) for protocol, port in ports.items()]
        list(threads.map(next, readers))
        time.sleep(PAUSE_SECONDS)
        large_write = body_of("CREATE (:Note {text: $text})", {"text": "x" * 100_000})
        assert {server.ask(body)[1] for body in (*BYSTANDERS.values(), large_write)} == {"ok"}
        return peak_mb(server) - before_mb


def streams(original: Path) -> list[Row]:
    """Measure one result over each protocol, first paused and then read to its end."""
    with memoradb.open(str(original)) as database:
        database.execute("UNWIND range(1, $n) AS i CREATE (:P {i: i, name: 'person ' + i})", {"n": NODES})
    rows, allowed_mb = [], LIMIT_MB + RESULT_OVERHEAD_BYTES / 1e6
    for kind, text in PAUSED.items():
        name = f"peak memory added by three paused results of 5 million {kind}"
        rows.append(Row(name, added_by_paused_mb(original, text), allowed_mb, "target", "MB"))
    with serving(original) as (_, ports):
        for protocol, port in ports.items():
            first, last = reading(protocol, port, VALUES)
            rows.append(
                Row(f"first of 5 million rows, {protocol}", 1e3 * first, 1e2 * last, "a tenth of the last", "ms")
            )
    return rows

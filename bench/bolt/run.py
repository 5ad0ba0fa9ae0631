"""Times Neo4j's Python driver against ``memoradb serve``, and against a server that answers at once.

    python -m bench bolt

That server is a process which asks MemoraDB once for each request, and from then on repeats the recorded bytes.
So its time is what the driver and the loopback interface need.
"""

from __future__ import annotations

import socket
import subprocess
import tempfile
from collections.abc import Callable
from contextlib import closing
from functools import partial
from itertools import cycle
from pathlib import Path
from typing import Any, BinaryIO, Final

import neo4j

import memoradb
from bench.parts import command, part
from bench.report import Row, alternate, median_us, publish
from bench.served.run import HOST, Server
from memoradb.server.bolt.conversation import GOODBYE
from memoradb.server.bolt.framing import HANDSHAKE_BYTES, Messages, chunked

GRAPH: Final = (
    "CREATE CONSTRAINT FOR (n:Person) REQUIRE n.id IS UNIQUE",
    "UNWIND range(1, 100000) AS i CREATE (:Person {id: i, name: 'name ' + toString(i), score: i / 7.0})",
)
POINT: Final = "MATCH (n:Person {id: $id}) RETURN n.name"


def _answers(source: BinaryIO, count: int) -> bytes:
    """Read the answers to some requests: any records, and a summary for each."""
    chunks: list[bytes] = []
    while count:
        first = len(chunks)
        while size := int.from_bytes(head := source.read(2)):
            chunks.append(head + source.read(size))
        chunks.append(head)
        count -= chunks[first][3] != 0x71
    return b"".join(chunks)


@part
def answer_at_once(upstream: int) -> None:
    """Print a port, and serve one client there until killed."""
    with socket.create_server((HOST, 0)) as listener, socket.create_connection((HOST, upstream)) as real:
        print(listener.getsockname()[1], flush=True)
        client, source = listener.accept()[0], real.makefile("rb")
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        real.sendall(client.recv(HANDSHAKE_BYTES))
        client.sendall(source.read(4))
        recorded, asked = dict[bytes, bytes](), b""
        while (request := client.recv(1 << 16)) not in (b"", chunked(bytes([0xB0, GOODBYE]))):
            asked += request  # what a request gets depends on those before it in its transaction
            if (answer := recorded.get(asked)) is None:
                real.sendall(request)
                answer = recorded[asked] = _answers(source, len(list(Messages().split(request))))
            client.sendall(answer)
            if b"bookmark" in answer[-200:] or b"connection_id" in answer[:200]:
                asked = b""


def _works(driver: neo4j.Driver) -> dict[str, Callable[[], float]]:
    session, ids = driver.session(), cycle(range(1, 101))

    def rows(text: Any) -> float:
        return median_us(lambda: sum(1 for _ in session.run(text)), 1)

    return {
        "a point read": lambda: median_us(lambda: session.run(POINT, id=next(ids)).single(), 1_000),
        "100,000 rows of three values": partial(rows, "MATCH (n:Person) RETURN n.id, n.name, n.score"),
        "100,000 nodes": partial(rows, "MATCH (n:Person) RETURN n"),
    }


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        with memoradb.open(original := Path(folder, "original")) as database:
            for text in GRAPH:
                database.execute(text)
        with socket.create_server((HOST, 0)) as free:
            port = free.getsockname()[1]
        with (
            closing(Server(original, "--bolt-port", str(port))),
            subprocess.Popen(command(__name__, "answer_at_once", port), stdout=subprocess.PIPE) as reference,
        ):
            try:
                assert reference.stdout
                rows = _compare(port, int(reference.stdout.readline()))
            finally:
                reference.kill()
    publish("bolt", "Neo4j's Python driver", rows)


def _compare(port: int, reference: int) -> list[Row]:
    rows: list[Row] = []
    with (
        neo4j.GraphDatabase.driver(f"bolt://{HOST}:{port}") as ours,
        neo4j.GraphDatabase.driver(f"bolt://{HOST}:{reference}") as theirs,
    ):
        at_once = _works(theirs)
        for name, work in _works(ours).items():
            work(), at_once[name]()  # records the answers
            took = alternate({"ours": work, "at once": at_once[name]})
            rows.append(Row(name, took["ours"] / 1e3, took["at once"] / 1e3, "answered at once", "ms"))
    return rows

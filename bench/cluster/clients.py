"""The clients of the cluster benchmark."""

from __future__ import annotations

import os
import selectors
import socket
import threading
import time
from collections import Counter
from contextlib import ExitStack
from itertools import count, pairwise
from typing import Final, NamedTuple
from urllib.parse import urlsplit

import memoradb
from memoradb.cluster.local import LocalMember, wait_for
from memoradb.server.formats.frames import FrameDecoder, FrameType, encode_frame
from memoradb.server.formats.messages import Hello, Run, from_frame, to_frame

WRITE: Final = "CREATE (:Item {n: $n})"


def flood(member: LocalMember, clients: int, writes: int) -> list[float]:
    """Send small writes, one at a time on each of ``clients`` connections, and return the seconds that each took.

    One thread drives all connections, which leaves the processors to the servers. Each write has a request id, like
    those of a client that retries.
    """
    url, run, numbers, took = urlsplit(member.wire), os.urandom(8).hex(), iter(range(1, writes + 1)), []
    sent_at: dict[socket.socket, float] = {}
    with ExitStack() as stack, selectors.DefaultSelector() as selector:
        for _ in range(clients):
            connection = stack.enter_context(socket.create_connection((url.hostname, url.port)))
            connection.sendall(encode_frame(to_frame(Hello(member.token))))
            selector.register(connection, selectors.EVENT_READ, (connection, FrameDecoder()))
        while len(took) < writes:
            for key, _ in selector.select():
                connection, decoder = key.data
                data = connection.recv(1 << 16)
                assert data, member.output()
                for frame in decoder.receive(data):
                    assert frame.type in (FrameType.WELCOME, FrameType.DONE), from_frame(frame)
                    if connection in sent_at:
                        took.append(time.monotonic() - sent_at[connection])
                    if n := next(numbers, 0):
                        request = Run(n, WRITE, {"n": n}, origin=memoradb.Origin(request=f"{run}{n:016x}"))
                        sent_at[connection] = time.monotonic()
                        connection.sendall(encode_frame(to_frame(request)))
    return took


class Write(NamedTuple):
    n: int
    began: float
    ended: float
    error: str


class Writers:
    """Ordinary clients that write in the background while the context is open: one for each list of members."""

    PAUSE_SECONDS: Final = 0.005

    def __init__(self, *known: list[LocalMember]) -> None:
        self.writes: list[Write] = []
        self._label = f"Run{os.urandom(4).hex()}"
        self._numbers = count()
        self._stop = threading.Event()
        self._threads = [threading.Thread(target=self._write, args=(members,), daemon=True) for members in known]

    def __enter__(self) -> Writers:
        for thread in self._threads:
            thread.start()
        wait_for(lambda: len(self.writes) > 20, "the first writes")
        return self

    def __exit__(self, *_: object) -> None:
        self._stop.set()
        for thread in self._threads:
            thread.join()

    def _write(self, members: list[LocalMember]) -> None:
        with memoradb.connect([member.wire for member in members]) as client:
            while not self._stop.wait(self.PAUSE_SECONDS):
                n, began, error = next(self._numbers), time.monotonic(), ""
                try:
                    client.execute(f"CREATE (:{self._label} {{n: $n}})", {"n": n})
                except memoradb.MemoraDBError as failure:
                    error = type(failure).__name__
                self.writes.append(Write(n, began, time.monotonic(), error))

    def between(self, start: float, end: float) -> list[Write]:
        """Return the writes that ended in a span of time."""
        return [write for write in self.writes if start <= write.ended < end]

    def pause_ms(self, since: float) -> float:
        """Wait until a write that begins after now succeeds. Return the longest gap between acknowledgements."""
        now = time.monotonic()
        wait_for(lambda: any(w.began > now and not w.error for w in self.writes[-20:]), "a write")
        ends = sorted(write.ended for write in self.between(since, time.monotonic()) if not write.error)
        return max(later - earlier for earlier, later in pairwise([since, *ends])) * 1e3

    def audit(self, members: list[LocalMember]) -> dict[str, int]:
        """Count the writes that failed, and those that any member has lost or doubled."""
        acknowledged, lost, doubled = {write.n for write in self.writes if not write.error}, set(), set()
        for member in members:
            with memoradb.connect(member.wire, read="linearizable") as client:
                found = Counter(client.execute(f"MATCH (w:{self._label}) RETURN collect(w.n)").value())
            lost |= acknowledged - found.keys()
            doubled |= {n for n, times in found.items() if times > 1}
        return {"failed": len(self.writes) - len(acknowledged), "lost": len(lost), "doubled": len(doubled)}

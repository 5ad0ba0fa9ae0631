"""The MCP server inside the holder process. It can list its tools before the database is open."""

from __future__ import annotations

import asyncio
import json
import os
import sys
import threading
from collections.abc import Generator
from concurrent.futures import Future
from contextlib import closing, contextmanager, suppress
from socket import SHUT_RDWR, socketpair
from typing import TYPE_CHECKING, Final

from memoradb.core.errors import MemoraDBError
from memoradb.server.mcp.relay import Client

if TYPE_CHECKING:
    from memoradb.server.endpoint import Endpoint
    from memoradb.sharing.claim import Claim

OPENING_SECONDS: Final = 0.5
"""Delay after which the database is opened even if no request needs it yet, since joiners may be waiting."""

_REHEARSAL: Final = (
    ("initialize", {"protocolVersion": "2025-11-25", "capabilities": {}, "clientInfo": {"name": "", "version": ""}}),
    ("tools/call", {"name": "store_memory", "arguments": {"content": "Ada likes tea."}}),
    ("tools/call", {"name": "store_memory", "arguments": {"content": "Ada likes green tea."}}),
    ("tools/call", {"name": "recall_memories", "arguments": {"question": "tea"}}),
)


class McpHolder:
    """Serves this process's own client through the socket ``connection``. Other processes connect to the door.

    Raises:
        MemoraDBError: the directory holds unrelated files. Later failures to open it exit the process.
    """

    def __init__(self, directory: str, claim: Claim) -> None:
        self._directory = directory
        self._claim = claim
        self._endpoint: Future[Endpoint] = Future()
        self._is_needed = threading.Event()
        self._closing = threading.Lock()
        self._is_closed = False
        if claim.lock is None:
            self._endpoint.set_result(self._open())
        self.connection, self._server_side = socketpair()
        self._thread = threading.Thread(target=self._serve, name="memoradb-mcp", daemon=True)
        self._thread.start()

    def _serve(self) -> None:
        with vital():
            from memoradb.core.clock import SystemClock
            from memoradb.core.ram.garbage import short_collections
            from memoradb.server.mcp.stream import converse  # loads the SDK, which takes a second

        threading.Thread(target=self._open_soon, name="memoradb-open", daemon=True).start()
        self._server_side.setblocking(False)
        with self._server_side, short_collections(SystemClock()):
            asyncio.run(converse(self._ready, self._server_side))

    def open_now(self) -> None:
        """Start opening the database without waiting for ``OPENING_SECONDS``."""
        self._is_needed.set()

    async def _ready(self) -> Endpoint:
        self.open_now()
        return await asyncio.shield(asyncio.wrap_future(self._endpoint))  # the future is shared by all requests

    def _open_soon(self) -> None:
        self._is_needed.wait(OPENING_SECONDS)
        with self._closing:
            if not self._is_closed and not self._endpoint.done():
                with vital():
                    self._endpoint.set_result(self._open())
        if not self._is_closed:
            from memoradb.sharing.ready import warm_up

            with suppress(MemoraDBError):  # it may be closed meanwhile
                warm_up(self._endpoint.result().core.database)

    def _open(self) -> Endpoint:
        from memoradb.server.endpoint import Endpoint
        from memoradb.server.observing.log_queue import log_in_background
        from memoradb.sharing.open import hold

        log_in_background()
        return Endpoint(hold(self._directory, self._claim))

    def close(self) -> None:
        """Cancel running requests and close the store."""
        with self._closing:
            self._is_closed = True
        if not self._endpoint.done():
            self._claim.release()
            return
        self.connection.shutdown(SHUT_RDWR)
        self._thread.join()
        endpoint = self._endpoint.result()
        endpoint.close()
        endpoint.core.database.close()


def rehearse() -> None:
    """Serve a short conversation from a database in memory, to load all that a new holder's first answers need."""
    import memoradb.sharing.open  # noqa: F401
    from memoradb.database import open_here
    from memoradb.sharing.host import Host
    from memoradb.sharing.ready import get_ready

    get_ready()
    client, server = socketpair()
    with open_here(None) as database, closing(Host(database)) as host, client, client.makefile("rb") as answers:
        host.serve(server, {"protocol": "mcp"})
        client.sendall(Client(session="rehearsal").line)
        for number, (method, params) in enumerate(_REHEARSAL):
            request = {"jsonrpc": "2.0", "id": number, "method": method, "params": params}
            client.sendall(json.dumps(request).encode() + b"\n")
            answers.readline()


@contextmanager
def vital() -> Generator[None]:
    """Exit the process if the block fails, and say why on standard error, which MCP clients log.

    If only its thread ended, the client would wait for ever, and so would all who need the store's lock.
    """
    try:
        yield
    except Exception as error:
        is_expected = isinstance(error, MemoraDBError)
        print(error if is_expected else f"Restart this MCP server: {error!r}", file=sys.stderr, flush=True)
        os._exit(1)

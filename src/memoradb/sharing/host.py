"""Serve joined processes on one event loop, through the same sessions and core as a server's clients."""

from __future__ import annotations

import asyncio
import logging
import threading
from collections import Counter
from collections.abc import Mapping
from importlib import import_module
from socket import socket
from typing import Any, Final

from memoradb.database import Database
from memoradb.server.endpoint import Endpoint

PROTOCOLS: Final[Mapping[str, str]] = {
    "wire": "memoradb.server.wire.listener",
    "server": "memoradb.server.proxy",
    "mcp": "memoradb.server.mcp.stream",
    "bulk": "memoradb.sharing.bulk",
    "turn": "memoradb.sharing.turns",
    "leave": "memoradb.sharing.leaving",
    "hook": "memoradb.server.hook.serving",
}
"""The module for each protocol that a joiner may request, imported on first use.

Its coroutine ``serve(endpoint, connection, address)`` takes a connected socket and runs until the session ends or is
cancelled. The host then closes the socket.
"""

STATUS: Final = "status"
"""Pseudo-protocol for a joiner that only wants the handshake reply."""

_log = logging.getLogger("memoradb.sharing")


class Host:
    """Serves joiners from an event loop on a background thread."""

    def __init__(self, database: Database) -> None:
        self._endpoint = Endpoint(database)
        self._runner = asyncio.Runner(loop_factory=asyncio.new_event_loop)
        self._loop = self._runner.get_loop()
        self._thread = threading.Thread(target=self._run, name="memoradb-host", daemon=True)
        self._thread.start()
        self._conversations: set[asyncio.Task[None]] = set()
        self._joined: Counter[str] = Counter()
        """Number of open connections by process id."""
        self._gate = threading.Lock()
        """Serialises admitting a joiner with closing the host."""
        self._is_closed = False

    def _run(self) -> None:
        # Closing the runner cancels leftover tasks. The thread that closes the host cannot: it may run another loop.
        with self._runner:
            self._loop.run_forever()

    def answer(self, wanted: Mapping[str, str]) -> dict[str, str]:
        """Return the handshake reply: the number of joined processes, and an ``error`` for an unknown protocol."""
        told = {"joined": str(len(self._joined))}
        protocol = wanted.get("protocol", "")
        if protocol not in PROTOCOLS and protocol != STATUS:
            told["error"] = f"It does not speak `{protocol}`."
        return told

    def serve(self, connection: socket, wanted: Mapping[str, str]) -> None:
        """Start the requested protocol after the handshake. Takes ownership of the socket."""
        protocol = PROTOCOLS.get(wanted.get("protocol", ""))
        if protocol is None:
            connection.close()
            return
        connection.setblocking(False)
        module = import_module(protocol)
        with self._gate:
            if not self._is_closed:
                self._loop.call_soon_threadsafe(self._begin, module, connection, wanted.get("pid", ""))
                return
        connection.close()

    def _begin(self, protocol: Any, connection: socket, pid: str) -> None:
        task = self._loop.create_task(self._converse(protocol, connection, pid))
        self._conversations.add(task)
        task.add_done_callback(self._conversations.discard)
        # Close in a callback, because a task that is cancelled immediately never runs.
        task.add_done_callback(lambda _: connection.close())

    async def _converse(self, protocol: Any, connection: socket, pid: str) -> None:
        self._joined[pid] += 1
        try:
            await protocol.serve(self._endpoint, connection, f"process {pid}")
        except ConnectionError:
            pass  # the joiner is gone
        except Exception:
            _log.exception("A conversation with a joined process failed.")
        finally:
            self._joined[pid] -= 1
            self._joined += Counter()  # drops zero counts

    def close(self) -> None:
        """Disconnect all joiners, cancel their statements and wait for those to stop.

        Joiners retry unanswered requests with the next holder, so none needs to finish here.
        """
        with self._gate:
            self._is_closed = True
        asyncio.run_coroutine_threadsafe(self._end(), self._loop).result()
        self._endpoint.close()
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()

    async def _end(self) -> None:
        conversations = list(self._conversations)
        for conversation in conversations:
            conversation.cancel()
        await asyncio.gather(*conversations, return_exceptions=True)
        await self._endpoint.drain(0)

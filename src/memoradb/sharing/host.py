"""Serve joined processes on one event loop, through the same sessions and core as a server's clients."""

from __future__ import annotations

import asyncio
import logging
import threading
from collections import Counter
from collections.abc import Awaitable, Callable, Mapping
from contextlib import nullcontext
from functools import partial
from importlib import import_module
from socket import socket
from typing import TYPE_CHECKING, Any, Final, TypeAlias

from memoradb.database import Database
from memoradb.server.endpoint import Endpoint
from memoradb.server.running.loop_thread import LoopThread

from . import leaving

if TYPE_CHECKING:
    from memoradb.server.wire.calls import Running

PROTOCOLS: Final = ("wire", "mcp", "hook")
"""What a joiner may speak after the handshake."""

QUESTIONS: Final = ("status", "leave", "prepare")
"""What the handshake's reply answers by itself."""

TURN_SECONDS: Final = 20.0
"""Time after which a turn to prepare passes on, since its process may be suspended."""

_log = logging.getLogger("memoradb.sharing")


Serve: TypeAlias = Callable[[Endpoint, socket, str], Awaitable[None]]
"""Takes a connected socket and the joiner's address, and runs until the session ends or is cancelled."""


def _server_of(protocol: str) -> Serve:
    """Import what serves a protocol; MCP takes a second."""
    if protocol == "mcp":
        from memoradb.server.mcp.stream import serve
    elif protocol == "hook":
        from memoradb.server.hook.serving import serve
    else:
        from memoradb.server.wire import listener

        return partial(listener.serve, calls={"bulk": _bulk, "serve": _serve})
    return serve


async def _bulk(call: Running) -> Mapping[str, Any]:
    from . import bulk

    return await bulk.serve(call)


async def _serve(call: Running) -> Mapping[str, Any]:
    proxy = await asyncio.to_thread(import_module, "memoradb.server.proxy")  # Tornado would hold up the other joiners
    return await proxy.serve(call)


class Host:
    """Serves joiners from an event loop on a background thread."""

    def __init__(self, database: Database) -> None:
        self._endpoint = Endpoint(database)
        self._background = LoopThread("memoradb-host")
        self._loop = self._background.loop
        self._conversations: set[asyncio.Task[None]] = set()
        self._joined: Counter[str] = Counter()
        """Number of open connections by process id."""
        self._gate = threading.Lock()
        """Serialises admitting a joiner with closing the host."""
        self._is_closed = False
        self._turn = threading.Lock()

    def greet(self, connection: socket, wanted: Mapping[str, str], reply: Callable[[Mapping[str, str]], None]) -> None:
        """Finish a joiner's handshake in the calling thread, and serve its protocol. Takes ownership of the socket.

        Raises:
            Exception: this process cannot serve. There was no reply, and the socket stays the caller's.
        """
        fields, protocol = {"joined": str(len(self._joined))}, wanted.get("protocol", "")
        if protocol not in (*PROTOCOLS, *QUESTIONS):
            fields["error"] = f"It does not speak `{protocol}`."
        elif protocol == "leave" and not self._endpoint.core.is_busy:  # leaving would interrupt a joiner
            fields["leaving"] = "yes"
        elif protocol in PROTOCOLS:
            _server_of(protocol)  # before the reply, so that the joiner is told of a failure, and has sent nothing yet
        # Preparing for a takeover takes over a second of processor time. If twenty joiners did it at once, none would
        # be ready until all were. So each gets its reply in turn, and hangs up when it is ready.
        with self._turn if protocol == "prepare" else nullcontext():
            reply(fields)
            if protocol == "prepare":
                connection.settimeout(TURN_SECONDS)
                connection.recv(1)
        if "leaving" in fields:
            leaving.asked_to_leave.set()
        if protocol in PROTOCOLS:
            self.serve(connection, wanted)
        else:
            connection.close()

    def serve(self, connection: socket, wanted: Mapping[str, str]) -> None:
        """Start one of the ``PROTOCOLS``. Takes ownership of the socket."""
        connection.setblocking(False)
        serve = _server_of(wanted["protocol"])
        with self._gate:
            if not self._is_closed:
                self._loop.call_soon_threadsafe(self._begin, serve, connection, wanted.get("pid", ""))
                return
        connection.close()

    def _begin(self, serve: Serve, connection: socket, pid: str) -> None:
        task = self._loop.create_task(self._converse(serve, connection, pid))
        self._conversations.add(task)
        task.add_done_callback(self._conversations.discard)
        # Close in a callback, because a task that is cancelled immediately never runs.
        task.add_done_callback(lambda _: connection.close())

    async def _converse(self, serve: Serve, connection: socket, pid: str) -> None:
        self._joined[pid] += 1
        try:
            await serve(self._endpoint, connection, f"process {pid}")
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
        self._background.stop()

    async def _end(self) -> None:
        conversations = list(self._conversations)
        for conversation in conversations:
            conversation.cancel()
        await asyncio.gather(*conversations, return_exceptions=True)
        await self._endpoint.drain(0)

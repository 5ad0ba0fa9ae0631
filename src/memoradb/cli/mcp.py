"""``memoradb mcp``: relay between a stdio client and the process that has the store open.

    client  <--->  this process, a relay  <--->  the holder of the store, which may be this process

A joiner forwards its first responses without importing the SDK or the engine. It imports them afterwards, so that it
can take over quickly when the holder exits.
"""

from __future__ import annotations

import os
import select
import sys
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from socket import SHUT_RDWR, socket
from typing import TYPE_CHECKING, BinaryIO, Final

from memoradb.assistants.installed import captured_scopes
from memoradb.core.clock import monotonic
from memoradb.core.errors import ConfigurationError, DatabaseLocked, MemoraDBError
from memoradb.core.host import model_marks
from memoradb.core.host.local_paths import is_same, path_of
from memoradb.server.access.token_file import token_in_environment
from memoradb.server.mcp.relay import Client, Relay
from memoradb.sharing.attach import attach
from memoradb.sharing.call import Connection
from memoradb.sharing.claim import Claim
from memoradb.sharing.greeting import TICK_SECONDS
from memoradb.sharing.members import await_member

from .ending import ended_from_outside
from .mcp_holder import McpHolder, vital
from .mcp_standby import Standby

if TYPE_CHECKING:
    from memoradb.server.client.assistant import Remote

ANSWERING_SECONDS: Final = 30.0
"""How long to wait for a server's pending responses after the end of input."""


def run(directory: str, client: Client) -> None:
    """Serve the client on standard input and output until it disconnects.

    Raises:
        MemoraDBError: the store can be neither opened nor joined.
    """
    conversation = Conversation(directory, _located(client))
    with ended_from_outside(conversation.close):
        conversation.run()


def run_remote(remote: Remote, client: Client) -> None:
    """Like ``run``, with the memory of a server."""
    import asyncio

    from memoradb.server.mcp.remote import serve_stdio

    if client.tools == "server-memory" or client.import_directory:
        raise ConfigurationError("--tools server-memory and --import-directory need a directory, not --url.")
    asyncio.run(serve_stdio(remote, token_in_environment(), _located(client)))


def run_off() -> None:
    """Like ``run``, for a session without memory."""
    import asyncio

    from memoradb.server.mcp.switched_off import serve_stdio

    asyncio.run(serve_stdio())


def _located(client: Client) -> Client:
    client = client._replace(memory_file=os.environ.get("MEMORY_FILE_PATH", ""), folder=_folder())
    if model_marks.VARIABLE in os.environ or model_marks.is_marked(client.folder):
        raise ConfigurationError("An assistant gets no memory tools while it works as MemoraDB's language model.")
    return client._replace(captured=captured_scopes())


def _folder() -> str:
    """Return the client's folder. Claude Code and Cursor name it, and a plugin's server may start in the plugin."""
    named = os.environ.get("CLAUDE_PROJECT_DIR") or os.environ.get("WORKSPACE_FOLDER_PATHS", "").partition(",")[0]
    with suppress(OSError):  # the working directory may have been deleted
        if named or not (plugin := os.environ.get("PLUGIN_ROOT")) or not is_same(plugin, os.getcwd()):
            return os.path.abspath(path_of(named))
    return ""


class Conversation:
    """Relays one client's session, across changes of holder."""

    def __init__(self, directory: str, client: Client) -> None:
        self._directory = directory
        self._relay = Relay(client)
        self._input, self._output = _protocol_input(), _protocol_output()
        self._sending = threading.Lock()
        """Guards sending to the server and replacing it."""
        self._server: socket | None = None
        self._holder: McpHolder | None = None
        """The local server, if this process is the holder."""
        self._heard = threading.Event()
        """Set whenever a response is forwarded."""
        self._is_answering = False
        """Whether the relay may have ticked off a request whose response is not written yet."""
        self._asked = threading.Event()
        """Set whenever the client sends a message."""
        self._silence: MemoraDBError | None = None
        """Why the connection to the server was ended from this side."""
        self._standby = Standby(directory)
        self._is_over = False

    def run(self) -> None:
        """Forward client messages until the end of input, then wait for the pending responses.

        Raises:
            MemoraDBError: the store can be neither opened nor joined.
        """
        server = self._attach()
        threading.Thread(target=self._listen, args=(server,), name="memoradb-answers", daemon=True).start()
        threading.Thread(target=self._watch, name="memoradb-watch", daemon=True).start()
        with self._input as lines:
            for line in lines:
                with self._sending:
                    self._relay.from_client(line, time.time_ns() // 1000)
                    self._asked.set()
                    self._send([line])
        self._await_responses()

    def _await_responses(self) -> None:
        """Give each server ``ANSWERING_SECONDS``. The time that a takeover needs does not count."""
        server, end = None, 0.0
        while (self._relay.waits or self._is_answering) and not _is_abandoned(self._output):
            if server is None or server is not self._server:
                server, end = self._server, monotonic() + ANSWERING_SECONDS
            elif monotonic() >= end:
                return
            self._heard.clear()
            self._heard.wait(0.1)

    def close(self) -> None:
        """Close the store if this process is its holder."""
        self._is_over = True
        if self._holder is not None:
            self._holder.close()

    # --- servers

    def _attach(self) -> socket:
        """Connect to the holder, first becoming it if the store is free."""
        directory = self._directory
        found = attach(directory, "mcp", lambda: McpHolder(directory, Claim(directory)), self._relay.limit_ms)
        if isinstance(found, McpHolder):
            self._holder = found
            return found.connection
        return found

    def _send(self, lines: list[bytes]) -> None:
        if self._server is not None:
            with suppress(OSError):  # the server exited; pending requests are replayed to the next
                self._server.sendall(b"".join(lines))

    def _listen(self, server: socket) -> None:
        """Forward responses, reconnecting whenever the server exits."""
        while True:
            with self._sending:
                self._server = server
                self._send(self._relay.to_new_server())
            self._hear(server)
            with self._sending:
                self._server = None
                if self._silence is not None:
                    self._refuse(self._silence)
                    self._silence = None
                self._answer(self._relay.server_ended)
            server.close()
            time.sleep(self._standby.delay)
            await_member(self._directory)
            with vital():
                found = self._next_server()
            if found is None:
                return
            server = found
            if self._holder is not None:
                self._holder.open_now()

    def _next_server(self) -> socket | None:
        """Connect again. While the holder cannot be joined, answer each request with the reason."""
        while not self._is_over:
            try:
                return self._attach()
            except DatabaseLocked as error:
                with self._sending:
                    self._refuse(error)
            while not self._relay.waits:
                time.sleep(TICK_SECONDS)
        return None

    def _watch(self) -> None:
        """End the connection to a holder that was suspended while requests are pending."""
        while self._asked.wait():
            self._asked.clear()
            since = monotonic()
            while self._relay.waits:
                self._heard.clear()
                if self._heard.wait(TICK_SECONDS):
                    since = monotonic()
                elif isinstance(server := self._server, Connection):
                    if (error := server.silence(since, self._relay.limit_ms)) and server is self._server:
                        self._silence = error
                        with suppress(OSError):
                            server.shutdown(SHUT_RDWR)

    def _refuse(self, error: MemoraDBError) -> None:
        self._answer(partial(self._relay.refuse, f"{error.message} {error.hint or ''}".strip()))

    def _hear(self, server: socket) -> None:
        """Forward one server's messages until it disconnects."""
        with suppress(OSError), server.makefile("rb") as lines:
            for line in lines:
                if line.endswith(b"\n"):
                    self._answer(lambda line=line: [line] if self._relay.from_server(line) else [])
                if self._standby.ident is None:
                    self._standby.start()

    def _answer(self, take_responses: Callable[[], list[bytes]]) -> None:
        """Take responses from the relay and write them. The process does not end between the two."""
        self._is_answering = True
        with suppress(OSError):  # the client stopped reading, and will close our input too
            self._output.write(b"".join(take_responses()))
            self._output.flush()
        self._is_answering = False
        self._heard.set()


def _protocol_input() -> BinaryIO:
    """Reserve standard input for the protocol, and point descriptor 0 at the null device.

    On Windows, loading a library such as NumPy blocks for as long as another thread reads a pipe on standard input.
    """
    reserved, empty = os.fdopen(os.dup(0), "rb"), os.open(os.devnull, os.O_RDONLY)
    os.dup2(empty, 0)
    os.close(empty)
    if sys.platform == "win32":  # the C runtime moves the standard handle only in console programs
        import ctypes
        import msvcrt

        standard_input = -10  # STD_INPUT_HANDLE
        ctypes.WinDLL("kernel32").SetStdHandle(standard_input, ctypes.c_void_p(msvcrt.get_osfhandle(0)))
    return reserved


def _protocol_output() -> BinaryIO:
    """Reserve standard output for the protocol, and redirect all other output to standard error."""
    output = os.fdopen(os.dup(1), "wb")
    try:
        os.dup2(2, 1)
    except OSError:  # there is no standard error
        os.dup2(os.open(os.devnull, os.O_WRONLY), 1)
    return output


def _is_abandoned(output: BinaryIO) -> bool:
    """Return whether the reading end of ``output`` is closed. Always False on Windows."""
    if sys.platform == "win32":
        return False
    poll = select.poll()
    poll.register(output, 0)
    return bool(poll.poll(0))

"""Run an import, an export or the loading of the sample in whichever process has the directory open.

The holder reads and writes the files itself. The protocol is lines of JSON: the joiner sends the operation and its
arguments, and the holder sends any number of ``progress`` messages, then ``done`` or ``error``. Hanging up cancels.
"""

from __future__ import annotations

import asyncio
import json
import os
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, suppress
from dataclasses import asdict
from functools import partial
from pathlib import Path
from socket import socket
from typing import TYPE_CHECKING, Any, Final, TypeAlias

from memoradb.core.cancellation import check_cancelled
from memoradb.core.errors import ArgumentError, MemoraDBError, OutcomeUnknown
from memoradb.database import Database

from .attach import attach
from .greeting import TICK_SECONDS
from .open import hold

if TYPE_CHECKING:
    from memoradb.server.endpoint import Endpoint

    from .call import Connection

Report: TypeAlias = Callable[[str, float], None]

REQUEST_BYTES_MAX: Final = 16 << 20


def run(place: str | Database, operation: str, arguments: Mapping[str, Any], report: Report) -> dict[str, Any]:
    """Run an operation and return the fields of its result.

    Args:
        place: a database directory, or a database that is open in this process.
        operation: ``sample``, or the name of an ``import_*`` or ``export_*`` method of ``Database``.
        arguments: the keyword arguments: JSON values, and a ``Path`` for each file.
        report: called with the current phase and the fraction complete.

    Raises:
        OutcomeUnknown: the holder exited or was suspended during the operation.
        MemoraDBError: the operation failed.
    """
    if isinstance(place, Database):
        return asdict(_function(place, operation)(**arguments, progress=report))
    with attach(place, "bulk", partial(hold, place, create=not operation.startswith("export_"))) as found:
        if isinstance(found, Database):
            return run(found, operation, arguments, report)
        return _forward(found, operation, arguments, report)


def _function(database: Database, operation: str) -> Callable[..., Any]:
    if operation == "sample":
        from memoradb.sample.python_library import load

        return partial(load, database)
    if operation.startswith(("import_", "export_")) and hasattr(database, operation):
        return getattr(database, operation)
    raise ArgumentError(f"The process that has the database open does not know `{operation}`.", hint="Upgrade it.")


def _forward(holder: Connection, operation: str, arguments: Mapping[str, Any], report: Report) -> dict[str, Any]:
    from memoradb.server.client.answers import remote_error

    with suppress(ConnectionError):
        for line in _answers(holder, json.dumps([operation, arguments], default=_for_holder).encode() + b"\n"):
            kind, content = json.loads(line)
            if kind == "done":
                return content
            if kind == "error":
                raise remote_error(content, arguments.get("query"))
            report(*content)
    raise OutcomeUnknown(
        "The process that had the database open ended while it did this work.",
        hint="What it loaded is kept. Continue an import with --resume; run an export again.",
    )


def _answers(holder: Connection, request: bytes) -> Iterator[bytes]:
    """Send a request and yield the lines of the answer. Raise ``OutcomeUnknown`` if the holder is suspended."""
    from memoradb.server.client.connections import send_patiently

    def watch() -> None:
        if error := holder.silence(since):
            raise error

    since, rest = time.monotonic(), b""
    holder.settimeout(TICK_SECONDS)
    send_patiently(holder, request, watch)
    while True:
        try:
            if not (piece := holder.recv(1 << 16)):
                return
        except TimeoutError:
            watch()
        else:
            *lines, rest = (rest + piece).split(b"\n")
            yield from lines


def _for_holder(path: Path) -> str:
    """Return a name for a file that means the same in another process, which ``/dev/stdin`` does not."""
    name = str(path.absolute())
    return os.path.realpath(name) if name.startswith(("/dev/", "/proc/")) else name


async def serve(endpoint: Endpoint, connection: socket, address: str) -> None:
    """Run a joiner's operation in a worker, where it gives way to the statements of other clients."""
    from memoradb.server.session import Session

    loop = asyncio.get_running_loop()
    reader, writer = await asyncio.open_connection(sock=connection, limit=REQUEST_BYTES_MAX)

    def send(kind: str, content: object) -> None:
        writer.write(json.dumps([kind, content]).encode() + b"\n")

    def report(phase: str, share: float) -> None:
        check_cancelled()
        loop.call_soon_threadsafe(send, "progress", (phase, float(share)))

    with closing(writer):
        if not (line := await reader.readline()).endswith(b"\n"):
            return
        operation, arguments = json.loads(line)
        session = Session(endpoint, "bulk", address=address, is_connection=True)

        async def watch() -> None:
            with closing(session), suppress(ConnectionError):
                await reader.read(1)

        hung_up = loop.create_task(watch())
        try:
            if not operation.startswith("export_"):
                endpoint.route.check_writes_here()
            send("done", await session.call(partial(run, endpoint.core.database, operation, arguments, report)))
        except MemoraDBError as error:
            send("error", error.to_dict())
        await hung_up

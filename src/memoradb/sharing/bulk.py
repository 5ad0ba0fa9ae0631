"""Run an import, an export or the loading of the sample in whichever process has the directory open.

The holder reads and writes the files itself. A joiner asks for that with the call ``bulk``; hanging up cancels it.
"""

from __future__ import annotations

import json
import os
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import asdict
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeAlias

from memoradb.core.cancellation import check_cancelled
from memoradb.core.errors import ArgumentError, OutcomeUnknown
from memoradb.database import Database

from .attach import attach
from .greeting import TICK_SECONDS
from .open import hold

if TYPE_CHECKING:
    from memoradb.server.wire.calls import Running

    from .call import Connection

Report: TypeAlias = Callable[[str, float], None]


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
    with attach(place, "wire", partial(hold, place, create=not operation.startswith("export_"))) as found:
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
    from memoradb.server.client.connections import send_patiently
    from memoradb.server.wire.calls import Calling

    def watch() -> None:
        if error := holder.silence(since):
            raise error

    plain = json.loads(json.dumps(arguments, default=_for_holder))
    call, since = (
        Calling("bulk", plain | {"operation": operation}, lambda phase, share: report(phase, share)),
        time.monotonic(),
    )
    holder.settimeout(TICK_SECONDS)
    with suppress(ConnectionError):
        send_patiently(holder, call.request, watch)
        while call.result is None:
            try:
                if not (piece := holder.recv(1 << 16)):
                    break
            except TimeoutError:
                watch()
            else:
                call.receive(piece)
    if call.result is None:
        raise OutcomeUnknown(
            "The process that had the database open ended while it did this work.",
            hint="What it loaded is kept. Continue an import with --resume; run an export again.",
        )
    return call.result


def _for_holder(path: Path) -> str:
    """Return a name for a file that means the same in another process, which ``/dev/stdin`` does not."""
    name = str(path.absolute())
    return os.path.realpath(name) if name.startswith(("/dev/", "/proc/")) else name


async def serve(call: Running) -> dict[str, Any]:
    """Run a joiner's operation in a worker, where it gives way to the statements of other clients."""

    def report(phase: str, share: float) -> None:
        check_cancelled()
        call.report(phase=phase, share=float(share))

    if not (operation := call.arguments.pop("operation")).startswith("export_"):
        call.endpoint.route.check_writes_here()
    return await call.session.call(partial(run, call.endpoint.core.database, operation, call.arguments, report))

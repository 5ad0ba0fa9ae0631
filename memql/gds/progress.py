"""The running algorithms of a database, for which clients poll. An algorithm does not know how far it has come."""

from __future__ import annotations

from collections.abc import Generator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from msgspec import Struct

from memoradb.core.errors import ArgumentError
from memoradb.core.temporal.datetimes import at_instant
from memoradb.core.values import Value

from ..procedures.registry import Rows, procedure
from .catalogue import fields, millis_since, owner_of

if TYPE_CHECKING:
    from ..exec.runtime.context import Context


class _Job(Struct, frozen=True, eq=False):
    context: Context
    id: str
    name: str
    started_ns: int


def _jobs(context: Context) -> list[_Job]:
    return context.procedures.kept.setdefault("gds jobs", [])


@contextmanager
def running(context: Context, name: str, configuration: Value) -> Generator[None]:
    """List an algorithm while it runs, under the ``jobId`` of its configuration."""
    job = _Job(context, str((configuration or {}).get("jobId", "")), name, context.clock.monotonic_ns())
    _jobs(context).append(job)
    try:
        yield
    finally:
        _jobs(context).remove(job)


@procedure(
    "gds.listProgress",
    fields("jobId:STRING? showCompleted:BOOLEAN?"),
    fields(
        "username:STRING jobId:STRING taskName:STRING progress:STRING progressBar:STRING status:STRING "
        "timeStarted:STRING elapsedTime:STRING"
    ),
    optional=2,
)
def _list_progress(context: Context, id: str | None = None, shows_completed: bool | None = None) -> Rows:
    """List your running algorithms, without a percentage. Completed ones are not kept."""
    own = [job for job in _jobs(context).copy() if owner_of(job.context) == owner_of(context)]
    jobs = [job for job in own if not id or job.id == id]
    if id and not jobs:
        raise ArgumentError(f"No task with job id `{id}` was found.")  # clients search for these words
    for job in jobs:
        yield {
            "username": context.caller.user or "",
            "jobId": job.id,
            "taskName": job.name,
            "progress": "n/a",
            "progressBar": "",
            "status": "RUNNING",
            "timeStarted": str(at_instant(job.context.now_ns, 0)),
            "elapsedTime": f"{millis_since(context, job.started_ns) // 1_000} seconds",
        }

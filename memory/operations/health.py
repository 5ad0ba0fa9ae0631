"""``health``: whether the store still takes what it is told. ``doctor`` and the window show it."""

from __future__ import annotations

from typing import Annotated, Final

import msgspec

from memoradb.core.host.hook_folder import CAPTURED_AT, PROBE_BYTES, HookFolder
from memoradb.core.temporal.calendar import DAY_SECONDS, SECOND_NS
from memoradb.core.temporal.datetimes import DateTime, at_instant
from memoradb.memql.procedures.history import past_of
from memoradb.storage.background.job import Job
from memoradb.storage.engine import Engine

from ..call import Call
from ..operation import operation

LATE_DAYS: Final = 7
AHEAD_SECONDS: Final = 3_600
"""How far the last commit may lie in the future. Clocks are corrected by less."""


class JobState(msgspec.Struct):
    """The state of one background job."""

    task: str
    name: Annotated[str, "The index or the model, if the task has one."]
    last_success: DateTime | None
    error: Annotated[str | None, "Why its latest attempt failed."]
    waiting: Annotated[int, "The commits, erasures, elements or memories that wait for it."]


class Health(msgspec.Struct):
    """The result of ``health``."""

    problems: Annotated[list[str], "What is wrong, and what helps."]
    last_captured: Annotated[DateTime | None, "When the hook last captured a turn."] = None
    waiting: Annotated[int, "The sessions whose capture has failed, and is tried again."] = 0
    late: Annotated[int, "How often a hook got no answer in time, in the last week."] = 0
    jobs: Annotated[list[JobState], "The background jobs."] = []


@operation()
def health(call: Call) -> Health:
    """Try a write, and read what the hook has noted beside the store."""
    storage, now = call.state.engine.storage, call.context.now_ns / SECOND_NS
    if call.context.caller.spaces is not None:  # paths and jobs belong to no space
        return Health([])
    failures = [failure.message for failure in storage.background.current()]
    jobs = [_state_of(job) for job in storage.supervisor.jobs if job.is_started]
    if storage.path is None:
        return Health(failures, jobs=jobs)
    folder = HookFolder(storage.path)
    write_problem = storage.failure or _room_problem(storage) or folder.write_problem()
    problems = [write_problem, folder.capture_problem(), _clock_problem(call, now), *failures]
    captured = folder.read(CAPTURED_AT)
    last = at_instant(int(captured) * SECOND_NS, 0) if captured.isdecimal() else None
    late = folder.count_late(now - LATE_DAYS * DAY_SECONDS)
    return Health([problem for problem in problems if problem], last, len(folder.missed()), late, jobs)


def _state_of(job: Job) -> JobState:
    last_success = None if job.succeeded_ns is None else at_instant(job.succeeded_ns, 0)
    error = failure.reason if (failure := job.failure) else None
    return JobState(job.policy.task, job.name, last_success, error, job.waiting())


def _room_problem(storage: Engine) -> str | None:
    if storage.space and (free := storage.space.free()) is not None and free < storage.space.reserve + PROBE_BYTES:
        return f"The disk of {storage.path} is full: the last {free:,} bytes are kept for deletes. Free some room."
    return None


def _clock_problem(call: Call, now: float) -> str | None:
    past = past_of(call.context)
    last = past.history.commit_at(past.position) if past.position else None
    ahead = last.time_us / 1e6 - now if last else 0
    if ahead <= AHEAD_SECONDS:
        return None
    return (
        f"The last commit is dated {ahead / DAY_SECONDS:.1f} days after this machine's clock. If the clock is wrong,"
        " set it. If it was wrong before, Activity and AS OF show that date for all commits until it has come."
    )

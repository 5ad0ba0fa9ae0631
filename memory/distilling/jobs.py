"""What waits for the model. The queue is not stored: it follows from the memories and the runs so far."""

from __future__ import annotations

from collections.abc import Callable
from hashlib import blake2b
from typing import Any, Final, NamedTuple

from ..call import Call
from ..ids import first_id_at
from .models import Prompt
from .settings import ASKED, Settings, note

LABEL: Final = "Distillation"
ATTEMPTS: Final = 3
"""Useless answers in a row after which a job is set aside, until ``distil`` is called or a model is chosen."""

_INDEX: Final = f"CREATE INDEX memory_distillation IF NOT EXISTS FOR (r:{LABEL}) ON (r.job)"
_RECORD: Final = f"CREATE (r:{LABEL}) SET r = $values"
_FAILURES: Final = f"""\
MATCH (r:{LABEL}) WHERE r.id >= $since AND r.error IS NOT NULL
  AND NOT EXISTS {{ MATCH (later:{LABEL} {{job: r.job}}) WHERE later.id > r.id AND later.error IS NULL }}
RETURN r.job, count(*)"""


class Request(NamedTuple):
    """One question to the model."""

    prompt: Prompt | None
    """None if there is nothing left to ask about."""
    finish: Callable[[Call, str, str], dict[str, Any]]
    """Takes the answer and the run's id, stores it and returns properties for the run, or raises ``ArgumentError``."""


class Job(NamedTuple):
    """A session, a summary, a pair of memories, a project's prompts, or the memories of a space that lack cues."""

    key: str
    task: str
    space: str | None
    prepare: Callable[[Call, int], Request | None]
    """Returns the next request, with about so many bytes of data at most, or None if the job is done."""
    session: str | None = None
    is_due: bool = True


def key_of(*parts: object) -> str:
    """Return the key of a job."""
    return blake2b(ascii(parts).encode(), digest_size=12).hexdigest()


def asked_ns(call: Call) -> int:
    """Return when ``distil`` was last called."""
    return int(note(call, ASKED) or 0)


def waiting(call: Call, settings: Settings) -> list[Job]:
    """Return the jobs in the order in which they are done. A person waits for a summary, so these come first."""
    from . import cueing, reviewing, rules, sessions

    tasks = {
        "summaries": reviewing.summaries,
        "rules": rules.waiting,
        "facts": sessions.waiting,
        "contradictions": reviewing.contradictions,
        "cues": cueing.waiting,
    }
    return [job for task, jobs in tasks.items() if task in settings.tasks for job in jobs(call, settings)]


def failures(call: Call, settings: Settings) -> dict[Any, Any]:
    """Return the number of useless answers in a row, by the key of each job that has some."""
    since = first_id_at(max(settings.chosen_ns, asked_ns(call)))
    return {row[0]: row[1] for row in call.rows(_FAILURES, since=since)}


def record(call: Call, id: str, job: Job, values: dict[str, Any]) -> None:
    """Store a run in the caller's transaction."""
    call.rows(_INDEX)
    about = {"id": id, "job": job.key, "task": job.task, "session": job.session, "space": job.space, "at": call.now}
    call.rows(_RECORD, values=about | values)

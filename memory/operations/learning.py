"""``learn``: give an assistant the user's next prompts, so that it stores their rules."""

from __future__ import annotations

from typing import Annotated, Any, Final

from memoradb.core.temporal.calendar import SECOND_NS

from ..call import Call
from ..graph.projects import meant_project, present_names
from ..graph.spaces import written
from ..ids import first_id_at
from ..inputs import Moment
from ..operation import Range, Written, operation
from ..response import Given, Response
from ..writing.lines import quoted

BATCH_BYTES: Final = 22_000
"""With its instructions, a batch fits one reply to a model."""
BATCHES: Final = 20
"""The default budget of one request."""
PAUSE_NS: Final = 1_800 * SECOND_NS
"""After so long without a batch, the next one begins a new request."""
NAMED_MAX: Final = 10
"""The most projects that are suggested to a caller who is in none."""

_LEFT: Final = """\
MATCH (r:Distillation) WHERE r.job IN $jobs AND r.id >= $since AND r.batches_left IS NOT NULL
RETURN r.batches_left ORDER BY r.id DESC LIMIT 1"""


class Lesson(Written):
    """The result of ``learn``."""

    text: Annotated[str, "The instructions and the batch, for the assistant."]
    run: Annotated[str | None, "The run's id, for `undo_run`; none in a dry run, or if no prompt waits."]
    prompts: Annotated[int, "Number of prompts in the batch."]
    waiting: Annotated[int, "Number of prompts after it."]


@operation(writes=True)
def learn(
    call: Call,
    *,
    current_project: Annotated[list[str] | str | None, "The project being worked in, or its several names."] = None,
    space: Annotated[str | None, "The space of its sessions."] = None,
    since: Annotated[Moment | None, "Leave earlier prompts alone."] = None,
    again: Annotated[bool, "Give the last batch again, if the assistant did not finish it."] = False,
    project: Annotated[str | None, "Learn about another project. Its short name is enough."] = None,
    batches: Annotated[int | None, f"Stop after this many batches; {BATCHES} by default.", Range(1)] = None,
    dry_run: Annotated[bool, "Show the batch without using it up."] = False,
) -> Response[Lesson]:
    """Give the next batch of the user's prompts, from which an assistant stores rules. Each is given once.

    It reads the sessions of the current project, which in the terminal is that of the working directory. Outside any
    project, it reads the sessions that have none. Their rules stay out of repositories.
    """
    from ..distilling import jobs, prompts, rules  # these load NumPy
    from ..distilling.learning import ASSISTANT
    from ..distilling.sessions import ALWAYS

    space = written(call, space) or None
    spaces, start = [space or ""], str(since or ALWAYS)
    names = [meant_project(call, project, spaces)] if project else present_names(call, current_project, spaces)
    projects = [rules.Project(space, name) for name in names or [""]]
    unread = {one: one.unread(call, start) for one in projects}
    waiting = {id for ids in unread.values() for id in ids}
    left = batches - 1 if batches else _batches_left(call, [one.key for one in projects], again)
    for one in unread:
        ids = one.last_batch(call) if again else unread[one]
        waiting.update(ids)
        while ids:
            batch, run = rules.batch_of(call, one, ids, BATCH_BYTES), None if dry_run else call.new_id()
            ids = ids[len(batch.read) :]
            waiting.difference_update(batch.read)
            if run:
                if again and ids:  # the rules that were stored since have taken their room
                    one.put_back(call, ids)
                values = {"model": ASSISTANT, "prompts": batch.read, "messages": len(batch.prompts)}
                values |= {"rules": list(batch.rules), "batches_left": left if waiting else 0}
                jobs.record(call, run, jobs.Job(one.key, rules.TASK, space, lambda *_: None), values)
            if batch.prompts:
                given = Given([(shown.memory["id"], shown.text) for shown in batch.prompts.values()])
                step = prompts.next_step(len(waiting), left, {"project": project, "since": start if since else None})
                text = prompts.for_assistant(batch.lines, batch.asks_to_merge, step, dry_run)
                return Response(Lesson(text, run, len(batch.prompts), len(waiting)), given)
    everywhere = () if names else rules.unread_by_project(call, start)
    others = [quoted(one.name) for one, ids in everywhere if ids and one.name and one.space == space]
    hint = f" To learn about a project, give `project`: {', '.join(others[:NAMED_MAX])}." if others else ""
    return Response(Lesson(prompts.NOTHING_TO_LEARN + hint, None, 0, 0))


def _batches_left(call: Call, jobs: list[str], again: bool) -> int:
    """Return how many batches may follow this one. Once a budget is used up, the next batch begins a new request."""
    since = first_id_at(max(0, call.context.now_ns - PAUSE_NS))
    rows: list[Any] = call.rows(_LEFT, jobs=jobs, since=since) if "Distillation" in call.context.view.labels() else []
    if not rows:
        return BATCHES - 1
    return rows[0][0] if again else (rows[0][0] or BATCHES) - 1

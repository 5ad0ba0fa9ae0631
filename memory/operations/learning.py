"""``learn``: give an assistant the user's next prompts, so that it stores their rules."""

from __future__ import annotations

from typing import Annotated, Final

from memoradb.core.errors import ArgumentError

from ..call import Call
from ..graph.projects import present_names
from ..graph.spaces import written
from ..inputs import Moment
from ..operation import Written, operation

BATCH_BYTES: Final = 22_000
"""With its instructions, a batch fits one reply to a model."""


class Lesson(Written):
    """The result of ``learn``."""

    text: Annotated[str, "The instructions and the batch, for the assistant."]
    run: Annotated[str | None, "The run's id, for `undo_run`; none if no prompt waits."]
    prompts: Annotated[int, "Number of prompts in the batch."]
    waiting: Annotated[int, "Number of prompts after it."]


@operation(writes=True)
def learn(
    call: Call,
    *,
    current_project: Annotated[list[str] | str | None, "The project to learn about, or its several names."] = None,
    space: Annotated[str | None, "The space of its sessions."] = None,
    since: Annotated[Moment | None, "Leave earlier prompts alone."] = None,
    again: Annotated[bool, "Give the last batch again, if the assistant did not finish it."] = False,
) -> Lesson:
    """Give the next batch of the user's prompts, from which an assistant stores rules. Each is given once."""
    from ..distilling import jobs, prompts, rules  # these load NumPy
    from ..distilling.learning import ASSISTANT
    from ..distilling.sessions import ALWAYS

    space = written(call, space) or None
    projects = [rules.Project(space, name) for name in present_names(call, current_project, [space or ""])]
    if not projects:
        raise ArgumentError("Rules are learned for a project.", hint="Ask in its folder, or give `current_project`.")
    for project in projects:
        unread = project.unread(call, str(since or ALWAYS))
        ids = next(reversed(project.batches_read(call)), []) if again else unread
        while ids:
            batch, run = rules.batch_of(call, project, ids, BATCH_BYTES), call.new_id()
            values = {"model": ASSISTANT, "prompts": batch.read, "messages": len(batch.prompts)}
            jobs.record(call, run, jobs.Job(project.key, rules.TASK, space, lambda *_: None), values)
            ids = ids[len(batch.read) :]
            if batch.prompts:
                waiting = len(unread if again else ids)
                call.given = [(shown.memory["id"], shown.text) for shown in batch.prompts.values()]
                return Lesson(prompts.for_assistant(batch.lines, waiting), run, len(batch.prompts), waiting)
    return Lesson(prompts.NOTHING_TO_LEARN, None, 0, 0)

"""``model``, ``distil``, ``distilling`` and ``undo_run``: the store's language model. Models get no tools for them."""

from __future__ import annotations

from typing import Annotated, Any, Final

import msgspec

from memoradb.core.caller import Action
from memoradb.core.errors import ArgumentError, ConfigurationError
from memoradb.core.temporal.datetimes import DateTime

from ..call import Call
from ..distilling.settings import ASKED, MODEL, Imposition, Settings, Task, Usage, settings_of
from ..editing.forgetting import forget_all
from ..inputs import Moment
from ..local_time import local
from ..operation import Limit, Range, Written, operation
from ..operation_result import OperationResult
from .curate import Reason

LOCAL_CONTEXT, OTHER_CONTEXT = 4_096, 32_000
"""Default tokens of a model's context. Ollama has the first, and cuts longer prompts without an error."""

_RUNS: Final = "MATCH (r:Distillation) WITH r ORDER BY r.id DESC LIMIT $limit RETURN properties(r)"
_NAMED: Final = "UNWIND $runs AS id MATCH (r:Distillation {id: id})"
_LEARNED: Final = "UNWIND $runs AS id MATCH (m:Memory {id: id}) WHERE m.learned RETURN id"
_MERGES: Final = """\
MATCH (m:Memory {learned: true, status: 'active'}) WHERE COUNT { (m)-[:SUPERSEDES]->() } > 1
RETURN m.id, m.content, m.project ORDER BY m.id DESC LIMIT $limit"""
_STORED: Final = """\
MATCH (m:Memory) WHERE (m.distilled IN $runs OR m.id IN $runs) AND m.status <> 'retracted'
RETURN m.id, coalesce(m.locked, m.held, m.revision) IS NOT NULL ORDER BY m.id DESC"""


class Run(OperationResult, msgspec.Struct):
    """One answer of the model."""

    id: Annotated[str, "The run's id, for `undo_run`."]
    at: Annotated[DateTime, "When it ended."]
    task: Annotated[str, "facts, summaries, contradictions, cues or rules."]
    session: Annotated[str | None, "The session that it read."] = None
    space: Annotated[str | None, "The space of the memories."] = None
    messages: Annotated[int, "Number of messages that the model was given."] = 0
    stored: Annotated[int, "Number of memories that it stored, or gave cues."] = 0
    dropped: Annotated[int, "Number of proposals that were uncited, known or rejected before."] = 0
    tokens_in: Annotated[int, "Tokens of the request."] = 0
    tokens_out: Annotated[int, "Tokens of the answer."] = 0
    error: Annotated[str | None, "Why the answer was useless."] = None
    undone: Annotated[bool, "Whether it was undone."] = False


class MergedRule(OperationResult, msgspec.Struct):
    """A learned rule that has replaced several."""

    id: Annotated[str, "The rule's id, for `undo_run`."]
    content: Annotated[str, "Its text."]
    project: Annotated[str | None, "Its project."]


class Distilling(OperationResult, msgspec.Struct):
    """The result of ``distilling``."""

    model: Annotated[str | None, "The chosen model."]
    busy: Annotated[bool, "Whether work waits, and the model neither fails nor has used up the day's requests."]
    waiting: Annotated[int, "Sessions, summaries, contradictions and spaces without cues that wait for the model."]
    unfinished: Annotated[int, "Sessions that wait because a message was stored in the last ten minutes."]
    set_aside: Annotated[int, "Those to which the model gave three useless answers; `distil` tries them again."]
    today: Annotated[int, "Requests today."]
    budget: Annotated[int, "The most requests a day."]
    requests: Annotated[int, "All requests so far."]
    tokens_in: Annotated[int, "Their tokens: an estimate for a command, or a model that does not count them."]
    tokens_out: Annotated[int, "The tokens of the answers."]
    error: Annotated[str | None, "Why the last request got no answer."]
    runs: Annotated[list[Run], "The latest runs, newest first."]
    other_machines: Annotated[list[str], "Machines with sessions that nobody has distilled or taken on here."] = []
    merges: Annotated[list[MergedRule], "The latest merged rules in force, newest first."] = []


class ModelSet(OperationResult, msgspec.Struct):
    """The result of ``model`` and ``distil``."""

    model: Annotated[str | None, "The chosen model."]


class UndoneRun(Written):
    """The result of ``undo_run``."""

    retracted: Annotated[list[str], "Ids of the memories that were retracted."]
    restored: Annotated[list[str], "Ids of the memories that are current again."]
    kept: Annotated[list[str], "Ids of those that stay, being locked, held or corrected."]
    cues: Annotated[int, "Number of memories whose cues were removed."] = 0


@operation(writes=True, action=Action.CHOOSE_MODEL)
def model(
    call: Call,
    name: Annotated[str, "The model's name at `endpoint`. `none` stops distilling."] = "",
    *,
    endpoint: Annotated[str, "An OpenAI-compatible address."] = "",
    command: Annotated[list[str] | None, "A program and its arguments. `memoradb memory model` must allow it."] = None,
    context: Annotated[int | None, "Tokens that the model takes.", Range(1_000, 2_000_000)] = None,
    requests: Annotated[int, "The most requests a day.", Range(0)] = 100,
    tasks: Annotated[list[Task] | list[str] | str | None, "Only these tasks."] = None,
    since: Annotated[Moment | None, "Leave earlier messages and memories alone."] = None,
    machines: Annotated[list[str] | str | None, "Also distil the sessions of these machines, which sync."] = None,
) -> ModelSet:
    """Choose the language model that distils sessions in the background. Clients of a server may not."""
    if call.state.service(Imposition).model is not None:
        raise ConfigurationError("The server chooses the language model.", hint="Change its --distilling-model.")
    settings = None
    if name != "none" or endpoint or command:
        settings = new_settings(name, endpoint, command, context)
        given = {"requests": requests, "tasks": [*map(str, tasks or Task.NAMES)], "since": since and str(since)}
        settings = msgspec.structs.replace(
            settings, **given, machines=[*(machines or ())], chosen_ns=call.context.now_ns
        )
    call.context.writer.put_note(MODEL, settings and msgspec.json.encode(settings).decode())
    return _woken(call, settings)


def new_settings(model: str, endpoint: str, command: list[str] | None, context: int | None) -> Settings:
    """Check what names a model, and return it without tasks."""
    from ..model_server import checked_url, is_local
    from ..text.secrets import without_secrets

    if not (bool(model) == bool(endpoint) != bool(command)):
        raise ConfigurationError("A model is a name with an endpoint, or else a command.")
    if any("\0" in word or without_secrets(word)[1] for word in command or () if not word.startswith("/")):
        raise ConfigurationError("The command is stored, so it may hold no key.", hint="Use an environment variable.")
    context = context or (LOCAL_CONTEXT if is_local(endpoint) else OTHER_CONTEXT)
    return Settings(model, endpoint and checked_url(endpoint), command or [], context, 0, [], None, 0)


@operation(writes=True, action=Action.SET_MEMORY)
def distil(call: Call) -> ModelSet:
    """Count all sessions as finished, and let the model start now. It works in the background; see `distilling`."""
    if (settings := settings_of(call)) is None:
        hint = "Choose one with `memoradb memory model`, or start the server with --distilling-model."
        raise ConfigurationError("No language model is chosen.", hint=hint)
    call.context.writer.put_note(ASKED, str(call.context.now_ns))
    return _woken(call, settings)


def _woken(call: Call, settings: Settings | None) -> ModelSet:
    if (usage := Usage.read(call)).error:
        usage.error = None
        usage.write(call)
    if settings:
        from ..distilling.worker import Distiller

        call.state.service(Distiller).start()
    return ModelSet(settings and settings.name)


@operation()
def distilling(call: Call, *, limit: Limit = 10) -> Distilling:
    """Report what waits for the language model, what it has cost, and its latest runs."""
    from ..distilling import jobs, sessions

    settings, usage = settings_of(call), Usage.read(call)
    if call.context.caller.is_restricted:  # the model's costs, errors and address concern all spaces
        usage = Usage()
        settings = settings and msgspec.structs.replace(settings, command=[settings.model or "a command"])
    queue, failures = (jobs.waiting(call, settings), jobs.failures(call, settings)) if settings else ([], {})
    alive = [job for job in queue if failures.get(job.key, 0) < jobs.ATTEMPTS]
    due, rows = sum(job.is_due for job in alive), list[Any](call.rows(_RUNS, limit=limit))
    runs = [Run(**{name: run[name] for name in Run.__struct_fields__ if name in run}) for (run,) in rows]
    merges: list[Any] = call.rows(_MERGES, limit=limit) if "learned" in call.context.view.property_keys() else []
    return Distilling(
        settings and settings.name,
        busy=bool(due and settings and not usage.error and (usage.is_asking or usage.today < settings.requests)),
        waiting=due,
        other_machines=sessions.left_to_others(call, settings) if settings else [],
        unfinished=sum(not job.is_due and job.task == "facts" for job in alive),
        set_aside=len(queue) - len(alive),
        today=usage.today,
        budget=settings.requests if settings else 0,
        requests=usage.requests,
        tokens_in=usage.tokens_in,
        tokens_out=usage.tokens_out,
        error=usage.error,
        runs=[msgspec.structs.replace(run, at=local(run.at, call.zone)) for run in runs],
        merges=[MergedRule(*row) for row in merges],
    )


@operation(writes=True, rearranges=True)
def undo_run(
    call: Call,
    runs: Annotated[list[str] | str, "Ids of the runs, or of single rules that they learned."],
    *,
    reason: Reason = None,
) -> UndoneRun:
    """Undo what runs of the language model stored, and revive what that ended. No message is distilled again."""
    from ..distilling.cueing import take_back

    known = [*call.rows(f"{_NAMED} RETURN id", runs=runs), *call.rows(_LEARNED, runs=runs)]
    if missing := {*runs}.difference(id for (id,) in known):
        raise ArgumentError(f"There is no run `{min(missing)}`.", hint="`memoradb memory model status` lists them.")
    call.rows(f"{_NAMED} WHERE r.undone IS NULL SET r.undone = true", runs=runs)
    uncued = take_back(call, runs)
    stored = call.rows(_STORED, runs=runs)
    retracted = [id for id, stays in stored if not stays]
    restored = {id for _, ids in forget_all(call, retracted, "retracted", disputes=False).values() for id in ids}
    return UndoneRun(retracted, sorted(restored - {*retracted}), [id for id, stays in stored if stays], uncued)

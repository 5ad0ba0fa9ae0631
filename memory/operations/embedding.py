"""``reembed`` and ``embedder``: choose a store's embedding model, and report on it.

Only the store's owner decides where memories are sent, and which model is downloaded or read from disk. So these are
not tools, and ``reembed`` refuses the clients of a server.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Final

import msgspec

from memoradb.core.caller import Action
from memoradb.core.errors import ConfigurationError

from ..call import Call
from ..embed.choice import ACTIVE, WANTED, Choice, Embedders, questions_of
from ..operation import operation

if TYPE_CHECKING:
    from ..embed.questions import Questions

_LATEST: Final = "MATCH (m:Memory) WITH m ORDER BY id(m) DESC LIMIT 200 RETURN m.content"


class Wanted(msgspec.Struct):
    """The result of ``reembed``."""

    wanted: Annotated[str | None, "The name and revision of the model chosen last."]


class Progress(Wanted):
    """The result of ``embedder``."""

    active: Annotated[str | None, "The model that recall uses."]
    ready: Annotated[bool, "Whether the wanted model is active and has caught up."] = True
    waiting: Annotated[int, "Memories that the wanted model has yet to embed."] = 0
    error: Annotated[str | None, "Why the wanted model fails."] = None
    skipped: Annotated[int, "Memories without a vector, because the wanted model fails on their texts."] = 0
    unread: Annotated[float, "The share of the latest memories whose script the active model cannot read."] = 0.0
    outdated: Annotated[bool, "Whether the wanted model runs without the length or prompts in its folder."] = False


@operation(writes=True, action=Action.CHOOSE_MODEL, is_internal=True)
def reembed(
    call: Call,
    model: Annotated[str, "A name on the hub or at the endpoint, or a folder. `none` turns embedding off."],
    *,
    revision: Annotated[str, "The hub's commit, the folder's digest, or any label for an endpoint's model."] = "",
    endpoint: Annotated[str, "An OpenAI-compatible address."] = "",
    question_prefix: Annotated[str, "Put before each question."] = "",
    memory_prefix: Annotated[str, "Put before each memory."] = "",
) -> Wanted:
    """Choose the embedding model. Recall switches to it once it has embedded all memories in the background."""
    from ..model_server import checked_url

    chosen = call.state.service(Embedders).chosen
    if chosen is None:
        raise ConfigurationError("The program that holds this store has its own embedder.", hint="Close it first.")
    if chosen.imposed is not None:
        raise ConfigurationError("The server chooses the embedding model.", hint="Change its --embedding-model.")
    if model == "none":
        for note in (WANTED, ACTIVE):
            call.context.writer.put_note(note, None)
        return Wanted(None)
    if not (endpoint or revision):
        raise ConfigurationError("A model needs an endpoint or a revision.", hint="Use `memoradb memory reembed`.")
    choice = Choice(model, revision, endpoint and checked_url(endpoint), question_prefix, memory_prefix)
    record = msgspec.json.encode(choice).decode()
    call.context.writer.put_note(WANTED, record)
    chosen.start(record).retry()
    return Wanted(choice.name)


@operation()
def embedder(call: Call) -> Progress:
    """Report which embedding model is in use, and the progress of a switch."""
    chosen = call.state.service(Embedders).chosen
    questions, wanted = questions_of(call.state), chosen and chosen.upkeep(WANTED)
    active = questions.name if questions else None
    if chosen and (imposed := chosen.imposed) and not imposed.is_chosen_in(chosen):
        failure = imposed.error
        error = None if failure is None or call.context.caller.is_restricted else str(failure)
        return Progress(imposed.choice.name, active, ready=False, error=error)
    if wanted is None:
        return Progress(None, active) if call.context.caller.is_restricted else _progress_of_passed(call, active)
    if call.context.caller.is_restricted:  # the counts and errors concern all spaces
        return Progress(wanted.questions.name, active, wanted.questions.name == active)
    unread = _unread(call, questions) if questions and wanted.is_ready else 0.0
    name, outdated = wanted.questions.name, wanted.model.is_outdated
    return Progress(name, active, wanted.is_ready, wanted.waiting, wanted.error, wanted.skipped, unread, outdated)


def _progress_of_passed(call: Call, active: str | None) -> Progress:
    """Report on the embedder that the program has passed to ``memoradb.open``, if any."""
    for job in call.state.engine.storage.supervisor.jobs:
        if (job.policy.task, job.name) == ("embedding", active) and job.is_started:
            waiting, error = job.waiting(), failure.text if (failure := job.failure) else None
            return Progress(None, active, not (waiting or error), waiting, error)
    return Progress(None, active)


def _unread(call: Call, questions: Questions) -> float:
    texts = [text for (text,) in call.rows(_LATEST) if isinstance(text, str)]
    try:
        return round(sum(not questions.reads(text) for text in texts) / max(1, len(texts)), 2)
    except Exception:  # third-party code may raise anything; `error` tells of a model that fails
        return 0.0

"""``db.memory``: the memory operations as Python methods."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any, Final, Protocol

from .operation import Operation
from .operations.activity import activity, undoSince, undoSpan
from .operations.browse import concepts, explore, recent
from .operations.change import approve, forget, undo, update
from .operations.curate import lock, merge, pin, revive, split
from .operations.facts import declare, facts
from .operations.insight import statistics
from .operations.inspecting import history, inspect
from .operations.lifecycle import expire, hold, lifecycle
from .operations.listing import browse
from .operations.policy import policy, setPolicy
from .operations.provenance import impact, markChecked, recipients, stale, why
from .operations.questions import askAgain, questions, recordQuestions
from .operations.recall import context, recall, similar
from .operations.review import decide, keepAll, review
from .operations.sessions import timeline, undoSession
from .operations.store import store, storeAll
from .operations.summaries import summarise
from .operations.topics import topics

if TYPE_CHECKING:
    from memoradb.memql.result import Summary


class Result(Protocol):
    """The part of a statement result that ``Memory`` uses."""

    @property
    def summary(self) -> Summary: ...
    def to_dicts(self) -> list[dict[str, Any]]:
        """Return all rows as dictionaries."""
        ...


class Memory:
    """The memory operations. Each runs as one statement through ``execute``, in its transaction if it has one."""

    store = store
    storeAll = storeAll
    recall = recall
    similar = similar
    context = context
    update = update
    forget = forget
    undo = undo
    recent = recent
    concepts = concepts
    explore = explore
    statistics = statistics
    facts = facts
    merge = merge
    pin = pin
    lock = lock
    revive = revive
    browse = browse
    inspect = inspect
    history = history
    questions = questions
    askAgain = askAgain
    recordQuestions = recordQuestions
    activity = activity
    timeline = timeline
    undoSession = undoSession
    undoSince = undoSince
    undoSpan = undoSpan
    split = split
    declare = declare
    approve = approve
    review = review
    decide = decide
    keepAll = keepAll
    policy = policy
    setPolicy = setPolicy
    topics = topics
    why = why
    impact = impact
    stale = stale
    markChecked = markChecked
    recipients = recipients
    expire = expire
    hold = hold
    lifecycle = lifecycle
    summarise = summarise

    def __init__(self, execute: Callable[[str, Mapping[str, Any]], Result]) -> None:
        self._execute = execute

    def run(self, operation: Operation[..., Any], given: Mapping[str, Any]) -> Any:
        """Run an operation with named inputs and return its typed result."""
        result = self._execute(operation.statement, operation.statement_parameters(given))
        return operation.answer(result.to_dicts(), result.summary.transaction)


OPERATIONS: Final[dict[str, Operation[..., Any]]] = {
    name: value for name, value in vars(Memory).items() if isinstance(value, Operation)
}
"""All operations by name, in the order of their declaration."""

"""``db.memory``: the memory operations as Python methods."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any, Final, Literal, Protocol

from memoradb.core.errors import QueryWarning
from memoradb.core.warning import warn_caller

from .operation import Operation
from .operation_result import with_python_values
from .operations.activity import activity, undo_since, undo_span
from .operations.browse import concepts, explore, recent
from .operations.change import approve, forget, undo, update
from .operations.curate import lock, merge, pin, revive, split
from .operations.distilling import distil, distilling, model, undo_run
from .operations.erasing import erase
from .operations.facts import declare, facts
from .operations.insight import statistics
from .operations.inspecting import get, history, inspect
from .operations.learning import learn
from .operations.lifecycle import expire, hold, lifecycle
from .operations.listing import browse
from .operations.messages import add
from .operations.names import join_names, split_name
from .operations.policy import policy, set_policy
from .operations.projects import move, projects, rename_project
from .operations.provenance import impact, mark_checked, recipients, stale, why
from .operations.questions import ask_again, questions, record_questions
from .operations.recall import context, recall, similar
from .operations.remind import briefing
from .operations.review import decide, keep_all, review
from .operations.sessions import timeline, undo_session
from .operations.sharing import share
from .operations.sources import read_source, remove_source, sources
from .operations.store import store, store_all
from .operations.summaries import summarise
from .operations.topics import topic, topics

if TYPE_CHECKING:
    from memoradb.memql.result import Summary


class Result(Protocol):
    """The part of a statement result that ``Memory`` uses."""

    @property
    def summary(self) -> Summary: ...
    @property
    def _values(self) -> str: ...
    def to_dicts(self, values: Literal["memoradb"]) -> list[dict[str, Any]]:
        """Return all rows as dictionaries."""
        ...


class Memory:
    """The memory operations. Each runs as one statement through ``execute``, in its transaction if it has one."""

    store = store
    store_all = store_all
    add = add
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
    ask_again = ask_again
    record_questions = record_questions
    activity = activity
    timeline = timeline
    undo_session = undo_session
    undo_since = undo_since
    undo_span = undo_span
    split = split
    declare = declare
    approve = approve
    review = review
    decide = decide
    keep_all = keep_all
    policy = policy
    set_policy = set_policy
    topics = topics
    topic = topic
    why = why
    impact = impact
    stale = stale
    mark_checked = mark_checked
    recipients = recipients
    expire = expire
    hold = hold
    lifecycle = lifecycle
    summarise = summarise
    briefing = briefing
    projects = projects
    rename_project = rename_project
    move = move
    join_names = join_names
    split_name = split_name
    get = get
    model = model
    distil = distil
    distilling = distilling
    undo_run = undo_run
    share = share
    erase = erase
    sources = sources
    read_source = read_source
    remove_source = remove_source
    learn = learn

    # The spellings of version 0.1.0.
    storeAll = store_all
    askAgain = ask_again
    recordQuestions = record_questions
    undoSession = undo_session
    undoSince = undo_since
    undoSpan = undo_span
    keepAll = keep_all
    setPolicy = set_policy
    markChecked = mark_checked

    def __init__(self, execute: Callable[[str, Mapping[str, Any]], Result]) -> None:
        self._execute = execute

    def run(self, operation: Operation[..., Any], given: Mapping[str, Any]) -> Any:
        """Run an operation with named inputs and return its typed result."""
        result = self._execute(operation.statement, operation.statement_parameters(given))
        for note in result.summary.notifications:
            if note.code.endswith(".EmbedderLate"):  # a list of results has no place for it
                warn_caller(note.description, QueryWarning)
        answer = operation.answer(result.to_dicts("memoradb"), result.summary.transaction)
        return with_python_values(answer) if result._values == "python" else answer


OPERATIONS: Final[dict[str, Operation[..., Any]]] = {
    value.name: value for value in vars(Memory).values() if isinstance(value, Operation)
}
"""All operations by the name of their procedure, in the order of their declaration."""

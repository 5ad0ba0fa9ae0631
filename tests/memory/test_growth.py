"""The work of an operation does not grow with unrelated memories, also as the first statement of a transaction.

Work is the Python calls and the stored values that an operation reads. The manual has an example of every operation.
"""

import operator
import re
import sys
from datetime import UTC, datetime, timedelta

import pytest

from memoradb.core.errors import MemoraDBError
from memoradb.memory import layer
from memoradb.memory.memory import OPERATIONS
from memoradb.storage.background.supervisor import Supervisor
from memoradb.storage.properties.column import PropertyColumn
from tests.docs.doc_memory import EXAMPLES
from tests.docs.doc_runner import steady_database

pytestmark = pytest.mark.gate

FEW, MANY = 1_200, 3_600
"""Both are above the size up to which recall scores every match."""
STATEMENTS = EXAMPLES | {
    # The manual's examples of these write first, or use a space for the first time, which creates a constraint.
    "add": "CALL memory.add([{role: 'user', content: 'I row on Sundays'}]) YIELD ids",
    "why": "MATCH (m:Memory {content: 'The office is in Rome'}) CALL memory.why(m.id) YIELD content RETURN content",
    "stale": "CALL memory.stale() YIELD content",
    "briefing": "CALL memory.briefing({current_project: 'kitchen'}) YIELD text",
    "remind": "CALL memory.remind('What does Ada drink?', {current_project: 'kitchen'}) YIELD text",
    "capture": "CALL memory.capture('claude-code:new', [{content: 'Hello', speaker: 'user', key: 'k'}]) YIELD ids",
}
GROWING = {
    "statistics": "counts all memories",
    "timeline": "orders all sessions",
    **dict.fromkeys(("projects", "renameProject", "move"), "counts the memories of every project"),
    **dict.fromkeys(("sources", "readSource", "removeSource"), "groups all sessions into their sources"),
    **dict.fromkeys(("review", "keepAll"), "looks for cases among all memories"),
    **dict.fromkeys(("distilling", "undoRun"), "counts the sessions and cases that wait for the model"),
    "topic": "relates a topic to all current memories",
    "declare": "scans one column for the facts of a predicate",
    "setRetention": "previews the rules on all memories",
    "erase": "searches the whole history for copies of the text",
    "context": "scans the columns that mark pinned memories and old messages, without a Python call for each",
}
"""The operations whose work grows, each with the reason."""


class Work:
    """Counts what happens inside operations."""

    def __init__(self, monkeypatch):
        self._depth = self._count = 0
        gather = PropertyColumn.gather

        def counted(column, slots, *more):
            self._count += len(slots) if self._depth else 0
            return gather(column, slots, *more)

        monkeypatch.setattr(PropertyColumn, "gather", counted)

    def _note(self, frame, event, _):
        if frame.f_code.co_name == "_respond" and frame.f_code.co_filename == layer.__file__:
            self._depth += {"call": 1, "return": -1}.get(event, 0)
        elif event == "call" and self._depth:
            self._count += 1

    def of(self, execute, statement):
        self._count = 0
        sys.setprofile(self._note)
        try:
            execute(statement)
        finally:
            sys.setprofile(None)
        return self._count


def unrelated(count):
    """Return the turns of coding sessions in other projects, on nothing that the examples mention."""
    start = datetime(2020, 1, 1, tzinfo=UTC)
    return [
        {
            "content": f"Zebra quartz {number} fjord",
            "speaker": ("user", "assistant")[number % 2],
            "session": f"claude-code:{number // 20}",
            "project": f"zoo{number // 20 % 3}",
            "at": start + timedelta(minutes=number),
        }
        for number in range(count)
    ]


def in_transaction(db, run, statement, isolation="snapshot"):
    transaction = db.begin(isolation=isolation)
    try:
        return run(transaction.execute, statement)
    except MemoraDBError:  # such as an erasure, which must run alone
        return 0
    finally:
        transaction.rollback()


def work_of_examples(count, work):
    found = {}
    with steady_database() as db:
        db.memory.store_all(unrelated(count), similar=False)
        last = None
        for name in (*OPERATIONS, "remind", "capture"):
            statement = re.sub(r"(?<=memory\.undo\()\d+", str(last), STATEMENTS[name])
            db.storage.supervisor.run_due()
            for _ in range(2):  # these fill the caches
                in_transaction(db, operator.call, statement)
            for isolation in ("snapshot", "serializable"):
                found[name, isolation] = in_transaction(db, work.of, statement, isolation)
            found[name, "alone"] = work.of(db.execute, statement)
            if (
                name in EXAMPLES and STATEMENTS[name] != EXAMPLES[name]
            ):  # later examples need what the manual's have stored
                db.execute(EXAMPLES[name])
            last = db.storage.history.commit_at(db.storage.position).transaction
    return found


@pytest.fixture(scope="module")
def growth():
    """The further work for each further memory, by operation and way."""
    with pytest.MonkeyPatch.context() as patch:
        # A job that ends during a measurement would outdate the caches that were just filled.
        patch.setattr(Supervisor, "uses_threads", False)
        work = Work(patch)
        few, many = (work_of_examples(count, work) for count in (FEW, MANY))
    return {key: (many[key] - few[key]) / (MANY - FEW) for key in few}


def test_work_does_not_grow_with_unrelated_memories(growth):
    growing = {key: round(each, 1) for key, each in growth.items() if each > 0.1}
    assert {key: each for key, each in growing.items() if key[0] not in GROWING} == {}
    assert GROWING.keys() - {name for name, _ in growing} == set(), "these are no exceptions any more"

"""An embedded read returns its typed result without a plan, and is otherwise treated like its statement.

``tests/test_ownership.py`` compares the results of both ways for each operation.
"""

import warnings

import pytest

import memoradb
from memoradb.core import limits
from memoradb.core.errors import Cancelled, DatabaseClosed, QueryMemoryExceeded, QueryTooComplex, QueryWarning
from memoradb.memory.operations.recall import recall
from memoradb.memql.notifications import NotificationKind
from memoradb.memql.options import Options

DIRECT = Options(is_direct=True)


@pytest.fixture(scope="module")
def db():
    with memoradb.open() as db:
        db.memory.store("Ada drinks tea. " * 200, space="ada")
        db.memory.store("Bo drinks tea.")
        yield db


@pytest.fixture
def during_recall(monkeypatch):
    """Provide a function that sets what happens with the ``Call`` at the start of each recall."""
    search = recall.function

    def set_action(action):
        def function(call, **inputs):
            action(call)
            return search(call, **inputs)

        monkeypatch.setattr(recall, "function", function)

    return set_action


@pytest.mark.parametrize(
    ("text", "parameters"),
    [
        (f"{recall.statement} YIELD content", {"question": "tea", "options": {}}),
        (recall.statement, {"options": {}, "question": "tea"}),
        ("CALL memory.recall($question)", {"question": "tea"}),
    ],
)
def test_any_other_statement_gives_rows(db, text, parameters):
    assert db.execute(text, parameters, options=DIRECT).column("content") == ["Bo drinks tea."]


def test_a_restricted_view_reads_only_its_spaces(db):
    assert [memory.space for memory in db.restricted("ada").memory.recall("tea")] == ["ada"]
    assert db.restricted("cy").memory.recall("tea", space="ada") == []


def test_a_block_and_a_procedure_read_their_own_changes(db):
    def count():
        return [{"count": len(db.memory.recall("coffee"))}]

    db.register_procedure("test.count", [], [("count", "INTEGER")], count)
    with db.begin() as tx:
        tx.memory.store("Cy drinks coffee.")
        assert tx.execute("CALL test.count()").value() == len(db.memory.recall("coffee")) == 1
        tx.rollback()
    assert count() == [{"count": 0}]


def test_it_is_listed_while_it_runs(db, during_recall):
    listed = []
    during_recall(lambda _: listed.extend(db.query_engine.transactions().values()))
    db.memory.recall("tea")
    assert [active.query for active in listed] == [recall.statement]
    assert not db.query_engine.activity.statements


def test_an_interrupt_stops_only_the_running_call(db, during_recall):
    during_recall(lambda _: db.interrupt())
    with pytest.raises(Cancelled):
        db.memory.recall("tea")
    assert db.memory.recent()


def test_a_full_stack_is_an_error_of_the_statement(db, during_recall):
    def overflow(_):
        raise RecursionError

    during_recall(overflow)
    with pytest.raises(QueryTooComplex):
        db.memory.recall("tea")


def test_a_late_embedder_gives_a_warning_at_the_line_of_the_call(db, during_recall):
    during_recall(lambda call: call.context.notify(NotificationKind.EMBEDDER_LATE, "Late."))
    with warnings.catch_warnings(record=True, action="always") as caught:
        db.memory.recall("tea")
    assert [(warning.category, warning.filename) for warning in caught] == [(QueryWarning, __file__)]


@pytest.mark.parametrize("method", ["recall", "recent"])
def test_its_result_counts_against_the_memory_limit(db, monkeypatch, method):
    monkeypatch.setattr(limits, "QUERY_MEMORY_BYTES", 3_000)
    with pytest.raises(QueryMemoryExceeded):
        getattr(db.memory, method)(space="ada")


def test_a_registered_procedure_replaces_an_operation_until_the_database_is_closed():
    with memoradb.open() as db:
        assert db.memory.recent() == []
        outputs = [(name, "STRING") for name in ("id", "content", "type")]
        row = {"id": "1", "content": "Mine.", "type": "fact"}
        db.register_procedure("memory.recent", [("options", "MAP")], outputs, lambda _: [row], mode="READ")
        assert [memory.content for memory in db.memory.recent()] == ["Mine."]
    with pytest.raises(DatabaseClosed):
        db.memory.recall("tea")

"""A transaction's origin (principal, tool and reason) is recorded through every entry point."""

import pytest

import memoradb
from memoradb import Origin
from memoradb.core.caller import Caller
from memoradb.core.clock import ManualClock
from memoradb.core.concurrency import sections
from memoradb.core.errors import ConstraintError, LimitError, MemoraDBError, TypeMismatch
from memoradb.core.limits import ANSWER_BYTES_MAX, ORIGIN_TEXT_MAX
from memoradb.core.spaces import Spaces
from memoradb.memql.procedures.registry import make_procedure
from memoradb.memql.session import Options

WHO = Origin("claude", "store", "because")
SHOWN = ("claude", "store", "because")
UNKNOWN = (None, None, None)


@pytest.fixture(params=["memory", "directory"])
def db(request, tmp_path):
    with memoradb.open(None if request.param == "memory" else tmp_path / "graph", clock=ManualClock(10**18)) as found:
        yield found


def known(db):
    return [(c.principal, c.tool, c.reason) for c in db.changes()]


def add_with_context(db, name, function, mode="WRITE"):
    db.query_engine.procedures._procedures[name] = make_procedure(name, [], [], function, mode, wants_context=True)


def test_changes_and_history_tell_who_and_why_at_the_end(db):
    db.execute("CREATE (:A {x: 1})", options=Options(origin=WHO))
    db.execute("MATCH (a:A) SET a.x = 2")
    db.execute("MATCH (a:A) DELETE a", options=Options(origin=Origin(reason="old")))
    assert known(db) == [SHOWN, UNKNOWN, (None, None, "old")]
    for text in (
        "CALL db.changes(null)",
        "CALL db.changes(null) YIELD element WITH element LIMIT 1 CALL db.history(element)",
    ):
        result = db.execute(text if "WITH" not in text else f"{text} YIELD principal, tool, reason RETURN *")
        if "WITH" not in text:
            assert result.columns[-3:] == ("principal", "tool", "reason")
        rows = [(r["principal"], r["tool"], r["reason"]) for r in result]
        assert rows == [SHOWN, UNKNOWN, (None, None, "old")]


def test_an_explicit_transaction_has_one_that_may_change_until_the_commit(db):
    with db.transaction(origin=WHO) as tx:
        tx.execute("CREATE (:A)")
        tx.origin = Origin("claude", reason="another")
    db.transaction(lambda tx: tx.execute("CREATE (:A)"), origin=WHO)
    with db.begin(origin=WHO) as tx:
        tx.rollback()
    assert known(db) == [("claude", None, "another"), SHOWN]


def test_a_procedure_says_what_the_transaction_is_for_and_one_that_fails_has_not_said_it(db):
    def tell(context):
        context.origin(tool="x.tell", reason="told")
        context.execute("CREATE (:A)")
        yield {}

    add_with_context(db, "x.tell", tell)
    db.execute("CALL x.tell()", options=Options(origin=Origin("claude", "call")))
    with db.transaction(origin=WHO) as tx:
        tx.execute("CREATE (:A)")
        with pytest.raises(MemoraDBError):
            tx.execute("CALL x.tell() WITH 1 AS one RETURN 1 / 0")
    assert known(db) == [("claude", "x.tell", "told"), SHOWN]


def test_the_first_write_of_an_undeclared_procedure_has_the_origin_of_its_caller(db):
    def late(context):
        context.origin(reason="late")
        sections.outside(db.execute, "CREATE (:A)")  # as a registered function is called
        yield {}

    add_with_context(db, "x.late", late, "DEFAULT")
    db.execute("CALL x.late()", options=Options(origin=WHO))
    db.register_procedure(
        "x.own", [], [], lambda: db.execute("CREATE (:A)", options=Options(origin=Origin(tool="own")))
    )
    db.execute("CALL x.own()", options=Options(origin=WHO))
    assert known(db) == [("claude", "store", "late"), ("claude", "own", "because")]


def test_a_statement_that_changes_nothing_is_logged_only_for_a_request(db):
    db.execute("MATCH (a:A) DELETE a", options=Options(origin=WHO))
    assert not list(db.storage.history.changes(0))
    result = db.execute("MATCH (a:A) DELETE a", options=Options(origin=Origin("claude", request="7")))
    assert result.summary.transaction == 1 and known(db) == []
    assert [commit.changeset.origin.principal for commit in db.storage.history.changes(0)] == ["claude"]
    db.execute("CREATE (:A)")
    assert db.execute("CALL db.changes(null) YIELD transaction RETURN transaction").column("transaction") == [2]
    assert db.execute("AS OF TRANSACTION 1 MATCH (a) RETURN count(*)").value() == 0


@pytest.mark.parametrize(
    ("make", "error"),
    [
        (lambda: Origin(principal=1), TypeMismatch),
        (lambda: Origin(reason="\ud800"), TypeMismatch),
        (lambda: Origin(reason="x" * (ORIGIN_TEXT_MAX + 1)), LimitError),
        (lambda: Origin(answer="text"), TypeMismatch),
    ],
)
def test_what_cannot_be_kept_is_refused_when_it_is_said(make, error):
    with pytest.raises(error):
        make()


# --- requests


def test_a_request_is_found_with_its_answer(db):
    for number in range(5):
        options = Options(origin=Origin(request=str(number)), answer=lambda result: str(result.row_count).encode())
        db.execute("UNWIND range(1, $n) AS i CREATE (a:A) RETURN a", {"n": number}, options=options)
    db.execute("CREATE (:A)")
    found = db.storage.pipeline.outcome("3")
    assert (found.transaction, found.answer, db.storage.pipeline.outcome("9")) == (4, b"3", None)


def test_a_request_that_failed_was_not_answered(db):
    db.execute("CREATE CONSTRAINT FOR (a:A) REQUIRE a.x IS UNIQUE")
    db.execute("CREATE (:A {x: 1})")
    with pytest.raises(ConstraintError):
        db.execute("CREATE (:A {x: 1})", options=Options(origin=Origin(request="1")))

    def fail(result):
        raise ValueError

    with pytest.raises(ValueError):  # noqa: PT011
        db.execute("CREATE (:A {x: 2})", options=Options(origin=Origin(request="1"), answer=fail))
    assert db.storage.pipeline.outcome("1") is None
    assert db.execute("MATCH (a:A) RETURN count(*)").value() == 1


def test_an_answer_that_is_too_large_is_not_kept_and_the_request_is_known(db):
    large = Options(origin=Origin(request="1"), answer=lambda result: bytes(ANSWER_BYTES_MAX + 1))
    db.execute("UNWIND range(1, 100) AS i CREATE (:A)", options=large)
    with db.transaction(origin=Origin(request="2")) as tx:
        tx.execute("CREATE (:A)")
        tx.origin = Origin(request="2", answer=b"yes")
    assert db.storage.pipeline.outcome("1").answer is None
    assert db.storage.pipeline.outcome("2").answer == b"yes"


def test_a_request_is_known_after_the_database_was_opened_again(tmp_path):
    with memoradb.open(tmp_path / "graph") as db:
        db.execute("CREATE (:A)", options=Options(origin=Origin(request="1"), answer=lambda result: b"yes"))
    with memoradb.open(tmp_path / "graph") as db:
        assert db.storage.pipeline.outcome("1").answer == b"yes"


def test_a_request_is_known_where_the_past_is_forgotten():
    with memoradb.open(None, history="2KB", clock=ManualClock(10**18)) as db:
        for number in range(50):
            db.query_engine.clock.advance(1_000_000)
            db.execute("CREATE (:A)", options=Options(origin=Origin(request=str(number))))
        assert (db.storage.pipeline.outcome("49").transaction, db.storage.pipeline.outcome("1").position) == (50, 2)


def test_a_model_reads_the_reason_of_a_commit_that_has_nothing_to_do_with_what_is_hidden(db):
    db.memory.forget([db.memory.store("Ada keeps bees").id], "hide")
    db.execute("CREATE (:A)", options=Options(origin=WHO))
    as_model = Options(caller=Caller(spaces=Spaces(hides_withheld=True)))
    assert db.execute("MATCH (m:Memory) RETURN count(*)", options=as_model).value() == 0
    assert db.execute("CALL db.changes(0) YIELD reason RETURN reason", options=as_model).rows[-1] == ("because",)

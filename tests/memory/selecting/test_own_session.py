"""A model that names no session is in the one whose turn is under way. Among several, none is guessed."""

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.origin import MODEL_TOOL
from memoradb.memory.operations.remind import remind
from tests.memory.operations.clients import client
from tests.memory.ranking.captured_sessions import captured

SESSIONS = {"first", "second", "third"}


@pytest.fixture
def db(monkeypatch):
    with memoradb.open() as database:
        monkeypatch.setattr(database.query_engine, "clock", ManualClock(1_800_000_000 * 10**9))
        for session in sorted(SESSIONS):
            answer(database, session)
        yield database


def answer(db, session):
    captured(
        db,
        session,
        ("user", f"Where does the {session} heron nest?"),
        ("assistant", f"That heron nests in the {session} tree."),
    )


def prompt(db, *sessions, hook="codex hook", **setting):
    for session in sessions:
        client(db, hook).run(remind, {"prompt": "Go on", "session": session, **setting})


def left_out(db, *origin):
    found = client(db, *origin or ("codex", MODEL_TOOL)).recall("heron")
    return SESSIONS - {memory.session.removeprefix("captured:") for memory in found}


@pytest.mark.parametrize(
    ("working", "expected"),
    [([], set()), (["second"], {"second"}), (["first", "second"], set()), (sorted(SESSIONS), set())],
)
def test_a_session_is_left_out_only_if_no_other_is_working(db, working, expected):
    prompt(db, *working)
    assert left_out(db) == expected


def test_a_session_that_has_its_answer_is_no_longer_working(db):
    prompt(db, "first", "second")
    db.query_engine.clock.advance(10**9)
    captured(db, "first", ("user", "Go on"), ("assistant", "Done."))
    assert left_out(db) == {"second"}


def test_the_sessions_of_other_clients_and_projects_do_not_count(db):
    prompt(db, "first")
    prompt(db, "second", hook="other hook")
    prompt(db, "third", current_project="shop")
    assert left_out(db) == {"first"}


def test_a_program_is_in_no_session(db):
    prompt(db, "first")
    assert left_out(db, "codex") == set()

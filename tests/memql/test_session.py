"""A run pays for measuring and for a deep stack only if it needs them."""

from unittest.mock import MagicMock, Mock

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.memql import session


@pytest.mark.parametrize(
    ("text", "is_measured"), [("MATCH (n)-[*]->(m) RETURN count(m)", False), ("PROFILE CREATE ()", True)]
)
def test_a_repeated_shallow_statement_is_measured_only_on_request(monkeypatch, text, is_measured):
    with memoradb.open(clock=ManualClock()) as db:
        monkeypatch.setattr(db.query_engine.compiler, "function_for", lambda *_: None)
        for _ in range(3):
            db.execute(text)
        monkeypatch.setattr(session, "Profile", profile := Mock(wraps=session.Profile))
        monkeypatch.setattr(session, "STACK_ROOM", room := MagicMock())
        db.execute(text)
    assert profile.called is is_measured and not room.__enter__.called


def test_the_first_run_of_a_write_is_not_measured(monkeypatch):
    monkeypatch.setattr(session, "Profile", profile := Mock(wraps=session.Profile))
    with memoradb.open() as db:
        db.execute("MATCH (a)-[*]->(b)-->(c) SET c.reached = true")
    assert not profile.called

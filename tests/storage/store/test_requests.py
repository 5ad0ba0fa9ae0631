"""A request commits once, as long as the table remembers it."""

import pytest

from memoradb.core.clock import ManualClock
from memoradb.core.errors import DuplicateRequest, OutcomeUnknown
from memoradb.core.origin import PARTIAL_ANSWER, Origin
from memoradb.memql.options import Options
from memoradb.memql.session import QueryEngine
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.engine import Engine
from memoradb.storage.history import Answered
from memoradb.storage.history.log_records import LogRecords
from memoradb.storage.store import requests


@pytest.fixture
def engine(monkeypatch):
    monkeypatch.setattr(requests, "CHUNK_REQUESTS", 4)
    monkeypatch.setattr(requests, "CHUNKS_MAX", 2)
    return Engine.open("/d", vfs=MemoryVfs(), background=False, history="1B")


def send(engine, request, after=None, text="CREATE ()", transaction=None):
    options = Options(origin=Origin(request=request, after=after), answer=lambda _: request.encode())
    return QueryEngine(engine).execute(text, options=options, transaction=transaction)


def test_a_retry_is_refused_before_it_can_fail_on_its_own_effects(engine):
    text = "OPTIONAL MATCH (n) WITH count(n) AS seen CREATE ({x: 1 / (1 - seen)})"
    send(engine, "a", 0, text)
    with pytest.raises(DuplicateRequest) as refused:
        send(engine, "a", 0, text)
    assert (refused.value.first, engine.pipeline.outcome("a"), engine.pipeline.outcome("b")) == (
        1,
        Answered(1, 1, b"a"),
        None,
    )


def test_of_two_concurrent_attempts_one_commits(engine):
    first, second = engine.begin(), engine.begin()
    for transaction in (first, second):
        send(engine, "a", transaction=transaction)
    first.commit()
    with pytest.raises(DuplicateRequest):
        second.commit()


def test_a_statement_in_batches_runs_once(engine):
    text = "UNWIND range(1, 5) AS i CALL { CREATE () } IN TRANSACTIONS OF 2 ROWS"
    send(engine, "a", 0, text)
    with pytest.raises(DuplicateRequest):
        send(engine, "a", 0, text)
    assert (engine.statistics.nodes(), engine.pipeline.outcome("a").answer) == (5, PARTIAL_ANSWER)


def test_the_table_is_bounded_and_survives_checkpoint_and_replay(engine):
    for number in range(1, 31):
        send(engine, str(number), number - 1)
        if number in (10, 26):
            engine.checkpoint()
    engine.follower.replace_store(LogRecords(engine.vfs, "/d", engine.uuid).state_at(30))
    assert sorted(engine.store.requests.positions.values()) == list(range(21, 31))
    for number in range(1, 31):
        with pytest.raises(DuplicateRequest if number > 20 else OutcomeUnknown):
            send(engine, str(number), number - 1)
    assert send(engine, "new", 20).summary.position == 31


def test_a_checkpoint_without_a_table_gets_the_latest_requests_from_the_log():
    vfs, clock = MemoryVfs(), ManualClock(10**18)
    old = Engine.open("/d", vfs=vfs, background=False, clock=clock)
    old.store.requests = None
    for request in ("early", "late"):
        clock.advance(3_600 * 10**9)
        send(old, request)
    old.checkpoint()
    old.close()
    engine = Engine.open("/d", vfs=vfs, background=False, clock=clock)
    assert (engine.pipeline.outcome("late", 1), engine.pipeline.outcome("other", 1)) == (Answered(2, 2, b"late"), None)
    with pytest.raises(OutcomeUnknown):
        engine.pipeline.outcome("early", 0)

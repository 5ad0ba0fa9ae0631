"""``ai.embedding`` with a service that throttles or fails. Only the database's manual clock moves."""

from contextlib import suppress
from email.message import Message

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.errors import ConfigurationError, EmbedderUnavailable, TransactionError
from memoradb.memory.embed.choice import WANTED
from memoradb.memory.embed.embedder import Outage
from memoradb.memory.embed.patience import StatementPatience
from memoradb.memory.model_server import asked_seconds
from tests.memory.embed.models import stand_in
from tests.waiting import eventually

GUIDE = "MATCH (c:Chunk) WHERE c.embedding IS NULL CALL (c) { SET c.embedding = ai.embedding(c.text) } IN TRANSACTIONS"
EMBED = "RETURN ai.embedding($text)"


@pytest.fixture
def service():
    with stand_in() as state:
        state.headers = {}
        yield state


@pytest.fixture
def db(service):
    with memoradb.open(None, clock=ManualClock(0)) as database:
        database.execute("CALL memory.reembed('a', {endpoint: $url})", {"url": service.url})
        eventually(lambda: database.execute("CALL memory.embedder() YIELD ready RETURN ready").value())
        database.backend.local().resume_models()
        yield database


def seconds(db):
    return db.backend.clock.monotonic_ns() / 1e9


@pytest.mark.parametrize(("timeout_ms", "runs"), [(None, 1), (3_000, 3)])
def test_under_a_rate_limit_all_vectors_are_stored_and_none_is_paid_twice(db, service, timeout_ms, runs):
    paid = []

    def throttle(model, input):
        period = seconds(db) // 8
        if paid.count(period) + len(input) > 640:
            return 429
        paid.extend([period] * len(input))

    service.refuse, service.body = throttle, "You exceeded your current quota."
    db.execute("UNWIND range(1, 1500) AS n CREATE (:Chunk {text: toString(n)})")
    # Once a batch is committed, a driver must not repeat the statement unasked.
    for kind in [EmbedderUnavailable, TransactionError][: runs - 1]:
        with pytest.raises(kind, match=r"429.*time limit"):
            db.execute(GUIDE, timeout_ms=timeout_ms)
        db.backend.clock.advance(6 * 10**9)
    db.execute(GUIDE, timeout_ms=timeout_ms)
    assert db.execute("MATCH (c:Chunk) RETURN count(c.embedding)").value() == len(paid) == 1_500


@pytest.mark.parametrize(
    ("status", "body", "timeout_ms", "waited", "message"),
    [
        (429, "slow down", None, 120, "without progress.*Transient"),
        (429, "slow down", 300_000, 300, "time limit.*Transient"),
        (429, "Try again in 24h.", None, 0, "wait of 86,400 s.*Transient"),
        (429, '{"code": "insufficient_quota"}', None, 0, "quota is used up.*InvalidConfiguration"),
        (503, "<html>", None, 1.5, "503 with a web page.*Transient"),
        (200, "<html>", None, 0, "200 with a web page.*InvalidConfiguration"),
    ],
)
def test_a_lasting_failure_ends_with_its_reason(db, service, status, body, timeout_ms, waited, message):
    service.refuse, service.body = lambda **_: status, body
    with pytest.raises(EmbedderUnavailable if "Transient" in message else ConfigurationError, match=f"(?s){message}"):
        db.execute(EMBED, {"text": "tea"}, timeout_ms=timeout_ms)
    assert seconds(db) == pytest.approx(waited, abs=0.3)
    service.refuse = lambda **_: None
    assert db.execute(EMBED, {"text": "tea"}).value() and not db.backend.local().chosen_models.is_failing


@pytest.mark.parametrize("status", [400, 429, 500, 502, 503, 504])
def test_an_outage_of_any_length_shortens_no_text(db, service, status):
    failures = []
    service.refuse = lambda **_: failures and failures.pop()
    for count in range(1, 7):
        failures[:], service.requests, text = [status] * count, [], f"{count}" * 1_000
        while failures:
            with suppress(ConfigurationError, EmbedderUnavailable):
                assert not db.execute(EMBED, {"text": text}).summary.notifications
        assert {sent for (sent,) in service.requests} <= {text, "text"}


@pytest.mark.parametrize("body", ["slow down", "Try again in 24h."])
def test_a_batch_above_the_allowance_shrinks_and_later_grows_but_no_text_is_cut(db, service, body):
    def embed(first, count):
        service.requests = []
        text = "UNWIND range($first, $first + $count - 1) AS n RETURN count(ai.embedding(n + $padding))"
        result = db.execute(text, {"first": first, "count": count, "padding": "x" * 2_000})
        assert result.value() == count and not result.summary.notifications
        assert min(len(sent) for request in service.requests for sent in request) > 2_000
        return [len(request) for request in service.requests]

    service.refuse, service.body = lambda model, input: len(input) > 10 and 429, body
    sizes = embed(0, 64)
    assert sizes[0] > 10 and sizes[-8:] == [8] * 8 and len(sizes) <= 12
    service.refuse = lambda **_: None
    sizes = embed(100, 1_000)
    assert sizes[0] == 8 and max(sizes) >= 32


def test_a_cut_is_reported_also_for_a_kept_vector(db, service):
    service.refuse = lambda model, input: len(input[0]) > 1_600 and 500
    for _ in range(2):
        (note,) = db.execute(EMBED, {"text": "x" * 3_000}).summary.notifications
        assert "first 1,500 characters" in note.description


def test_an_erasure_clears_the_kept_vectors(db, service):
    def requests():
        db.execute(EMBED, {"text": "secret"})
        db.backend.local().chosen_models.upkeep(WANTED).model.embed_many(["secret"])
        return service.requests.count(["secret"])

    assert requests() == requests() == 2
    db.execute("CREATE (:Chunk {text: 'secret'})")
    db.execute("MATCH (c:Chunk) CALL db.erase([c]) YIELD erasure RETURN erasure")
    eventually(lambda: requests() >= 4)


def test_a_stopped_statement_sends_no_further_request():
    patience = StatementPatience(ManualClock(), None)
    patience.is_abandoned = True
    with pytest.raises(Outage):
        patience.wait(Outage("busy", is_busy=True), 1)


@pytest.mark.parametrize(
    ("headers", "body", "expected"),
    [
        ({"Retry-After": "1.5"}, "", 1.5),
        ({"Retry-After": "1", "retry-after-ms": "250"}, "", 0.25),
        ({"Retry-After": "Mon, 01 Jan 2024 00:01:00 GMT", "Date": "Mon, 01 Jan 2024 00:00:00 GMT"}, "", 60),
        ({"Retry-After": "nan"}, "", 0),
        ({"x-ratelimit-reset-tokens": "6.5s"}, "", 6.5),
        ({"x-ratelimit-reset-requests": "9h", "x-ratelimit-remaining-requests": "7"}, "", 0),
        ({}, '{"retryDelay": "7s"}', 7),
        ({}, "Please try again in 1m3.5s.", 63.5),
        ({}, "Retry after 500 milliseconds", 0.5),
    ],
)
def test_the_ways_in_which_a_service_asks_for_a_wait(headers, body, expected):
    message = Message()
    for name, value in headers.items():
        message[name] = value
    assert asked_seconds(message, body) == expected

"""``ai.embedding``: any text through the database's model."""

import threading
import time
from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pytest
from click.testing import CliRunner

import memoradb
from memoradb.cli import reembed
from memoradb.cli.memory import memory
from memoradb.core import limits
from memoradb.core.clock import ManualClock
from memoradb.core.errors import (
    ArgumentError,
    ConfigurationError,
    DeadlineExceeded,
    EmbedderUnavailable,
    LimitError,
    TypeMismatch,
)
from memoradb.memory.embed import endpoint
from memoradb.memql.options import Options
from memoradb.memql.plan.restart import Restart
from tests.memory.embed.models import stand_in
from tests.server import ways_in
from tests.server.served import serve

SET = "MATCH (c:Chunk) SET c.e = ai.embedding(c.text)"
BATCHED = "MATCH (c:Chunk) CALL (c) { SET c.e = ai.embedding(c.text) } IN TRANSACTIONS"
WRITES = [
    SET,
    BATCHED,
    "MATCH (c:Chunk) WITH collect(c) AS chunks FOREACH (c IN chunks | SET c.e = ai.embedding(c.text))",
    f"CALL apoc.cypher.doIt('{SET}', {{}})",
    "UNWIND range(1, 70) AS n MERGE (c:Chunk {n: n}) SET c.e = ai.embedding(c.text)",
]


class Model:
    """Repeats the number that a text spells. ``before`` runs at the start of each call."""

    name, dimensions = "numbers", 8

    def __init__(self):
        self.batches, self.before = [], lambda: None

    def embed_many(self, texts):
        self.batches.append(texts)
        self.before()
        return np.array([[float(text)] * self.dimensions for text in texts], np.float32)


@pytest.fixture
def model():
    return Model()


@pytest.fixture
def db(model):
    with memoradb.open(None, embedder=model, clock=ManualClock(0)) as database:
        database.execute("UNWIND range(1, 70) AS n CREATE (:Chunk {n: n, text: toString(n)})")
        yield database


@pytest.fixture
def service(monkeypatch):
    monkeypatch.setattr(endpoint, "sleep", lambda seconds: None)
    with stand_in() as state:
        yield state


def embedded(db):
    return db.execute("MATCH (c:Chunk) WHERE c['e'][0] = toFloat(c.text) RETURN count(c)").value()


def choose(folder, service, *options):
    words = ["reembed", "a", "--endpoint", service.url, "--data", str(folder), *options]
    return CliRunner().invoke(memory, words, catch_exceptions=False).output


@pytest.mark.parametrize("statement", WRITES)
def test_texts_go_to_the_model_in_batches(db, model, statement):
    db.execute(statement)
    assert embedded(db) == 70 and list(map(len, model.batches)) == [32, 32, 6]


@pytest.mark.parametrize(
    "write",
    [
        "CALL db.create.setNodeVectorProperty(c, 'e', ai.embedding(c.text))",
        "WITH c, c.text AS t WHERE t <> '' CALL db.create.setNodeVectorProperty(c, 'e', ai.embedding(t))",
        "SET c.e = coalesce(c.e, ai.embedding(c.text))",
        "SET c.n = c.n + 1, c.e = CASE WHEN c.e IS NULL THEN ai.embedding(c.text) ELSE c.e END",
        "SET c += {e: coalesce(c.e, ai.embedding(c.text))}",
    ],
)
def test_a_write_that_runs_row_by_row_sends_batches_too(model, write):
    forms = [write, f"CALL (c) {{ {write} }}", f"CALL (c) {{ {write} }} IN TRANSACTIONS"]
    if write.startswith("SET"):
        forms.append(f"WITH collect(c) AS chunks FOREACH (c IN chunks | {write})")
        forms.append(f"FOREACH (_ IN CASE WHEN c.e IS NULL THEN [1] ELSE [] END | {write})")
    for form in forms:
        model.batches.clear()
        with memoradb.open(None, embedder=model) as db:
            db.execute("UNWIND range(1, 70) AS n CREATE (:Chunk {n: n, text: toString(n)})")
            db.execute(f"MATCH (c:Chunk) {form}")
            assert (embedded(db), list(map(len, model.batches))) == (70, [32, 32, 6]), form


@pytest.mark.parametrize(
    ("items", "sent"),
    [
        ("c.e = coalesce(c.e, ai.embedding(c.text))", [["1", "2"]]),
        ("c.text = '0', c:Seen, c.e = coalesce(c.e, ai.embedding(c.text))", [["0"]]),
        ("c += {text: '0'}, c.e = coalesce(c.e, ai.embedding(c['text']))", [["0"]]),
        ("c:Secret, c.e = CASE WHEN c:Secret THEN c.e ELSE ai.embedding(c.text) END", []),
    ],
)
def test_no_text_is_sent_ahead_that_the_write_skips_or_replaces(db, model, items, sent):
    db.execute("MATCH (c:Chunk) WHERE c.n > 2 SET c.e = [0.0]")
    db.execute(f"MATCH (c:Chunk) SET {items}")
    assert model.batches == sent


@pytest.mark.parametrize("dimensions", [2, 8])
@pytest.mark.parametrize("options", [Options(), Options(kernels="never"), Options(kernels="always", batch_rows=2)])
def test_each_text_is_embedded_once_and_a_blank_one_is_null(db, model, options, dimensions):
    model.dimensions = dimensions
    one, two = [1.0] * dimensions, [2.0] * dimensions
    text = "UNWIND ['1', null, '2', ' ', '1'] AS t RETURN ai.embedding(t) AS e, ai.embedding('2') AS same"
    result = db.execute(text, options=options)
    assert (result.column("e"), result.column("same")) == ([one, None, two, None, one], [two] * 5)
    assert sum(map(len, model.batches)) == 2


def test_the_model_gets_only_the_texts_that_are_needed(db, model):
    db.execute(f"EXPLAIN {SET}")
    db.execute("MATCH (c:Chunk) RETURN CASE WHEN c.n < 0 THEN ai.embedding(c.text) END")
    db.restricted("ada").execute(SET)
    with pytest.raises(memoradb.MemoraDBError, match="may only read"):
        db.execute(SET, read_only=True)
    assert model.batches == []
    db.execute("MATCH (c:Chunk) RETURN ai.embedding(c.text) LIMIT 2")
    assert list(map(len, model.batches)) == [2]


@pytest.mark.parametrize("text", ["RETURN ai.embedding('1')", "SHOW INDEXES WHERE ai.embedding(name) = []", SET])
def test_it_is_not_compiled_or_moved_to_a_loop_or_reader(db, text):
    assert db.query_engine.prepare(text, db.snapshot()).plan.logical.restart is Restart.AFTER_CONFLICT


@pytest.mark.parametrize("statement", WRITES)
def test_others_write_while_the_model_works_and_a_restart_embeds_only_what_changed(db, model, statement):
    def write():
        if len(model.batches) == 1:
            assert not db.storage.writer_lock.present()
            db.execute("MATCH (c:Chunk {n: 1}) SET c.text = '99'")

    model.before = write
    db.execute(statement)
    texts = [text for batch in model.batches for text in batch]
    assert embedded(db) == 70 and texts.count("99") == texts.count("70") == 1


def test_a_deadline_stops_the_wait_for_a_hanging_model(db, model):
    may_answer = threading.Event()
    model.before = lambda: (db.backend.clock.advance(10**10), may_answer.wait())
    with pytest.raises(DeadlineExceeded):
        db.execute(SET, timeout_ms=1_000)
    may_answer.set()
    assert embedded(db) == 0


@pytest.mark.parametrize(("dimensions", "message"), [(9, "9 dimensions instead of 8"), (0, "a vector"), ("", "TypeE")])
def test_a_model_that_fails_halfway_leaves_nothing(db, model, dimensions, message):
    model.before = lambda: len(model.batches) == 2 and setattr(model, "dimensions", dimensions)
    with pytest.raises(ConfigurationError, match=message):
        db.execute(SET, options=Options(batch_rows=10))
    assert embedded(db) == 0


def test_too_many_texts_are_refused_at_once_but_can_be_committed_in_batches(db, model, monkeypatch):
    with pytest.raises(LimitError, match="IN TRANSACTIONS"):
        db.execute("UNWIND range(1, 1000000) AS n CREATE ({e: ai.embedding(toString(n))})")
    assert model.batches == []
    monkeypatch.setattr(limits, "EMBEDDED_TEXTS_MAX", 20)
    db.execute(f"{BATCHED} OF 20 ROWS")
    assert embedded(db) == 70


def test_bad_arguments(db):
    with pytest.raises(TypeMismatch, match="takes a string"):
        db.execute("MATCH (c:Chunk) RETURN ai.embedding(c.n)")
    with pytest.raises(ArgumentError, match="'document' or 'question'"):
        db.execute("RETURN ai.embedding('1', 'query')")
    (note,) = db.execute("RETURN ai.embedding($text)", {"text": "0" * 4_000 + "x"}).summary.notifications
    assert "first 4,000 characters" in note.description


def test_a_database_without_memories_chooses_and_changes_its_model(tmp_path, service):
    size = "RETURN size(ai.embedding('tea'))"
    with memoradb.open(tmp_path) as db:
        with pytest.raises(ConfigurationError, match="memoradb memory reembed english"):
            db.execute(size)
        choose(tmp_path, service, "--question-prefix", "Q ", "--memory-prefix", "D ")
        assert db.execute(size).value() == 257
        db.execute("CREATE (:Chunk {e: ai.embedding('milk', 'question')})")
        db.execute("CREATE VECTOR INDEX meaning FOR (c:Chunk) ON c.e")
        db.execute("MATCH (c) SEARCH c IN (VECTOR INDEX meaning FOR AI.Embedding('drink') LIMIT 1) RETURN c")
        assert service.requests[-3:] == [["D tea"], ["Q milk"], ["Q drink"]]
    service.padding = 2
    with memoradb.open(tmp_path, clock=ManualClock(time.time_ns())) as db:
        with pytest.raises(ConfigurationError, match="258 dimensions instead of 257"):
            db.execute(size)
        assert "index `meaning`" in choose(tmp_path, service, "--revision", "2")
        assert db.execute(size).value() == 258
        service.refuse = lambda **_: 503
        with pytest.raises(EmbedderUnavailable, match="answered 503"):
            db.execute("RETURN ai.embedding('new')")
        with pytest.raises(EmbedderUnavailable, match="gave no vectors") as refused:
            db.restricted("ada").execute("RETURN ai.embedding('new')")
        assert service.url not in str(refused.value)


@pytest.mark.parametrize("has_worked", [True, False])
@pytest.mark.parametrize(
    ("status", "kind"), [(429, EmbedderUnavailable), (401, ConfigurationError), (404, ConfigurationError)]
)
def test_only_a_passing_failure_is_transient_by_every_way_in(service, has_worked, status, kind):
    text = "RETURN ai.embedding('tea')"
    service.headers = {"Retry-After": "86400"}
    service.refuse = lambda **_: None if has_worked else status
    with serve(bolt=True, embedding_model="a", embedding_endpoint=service.url) as served:
        service.refuse = lambda **_: status
        for url in ways_in.URLS:
            with ways_in.connect(getattr(served, url)) as client, pytest.raises(kind, match=f"answered {status}"):
                client.execute(text)
        answer = served.query(text)
        assert (answer.status, answer.json()["retryable"]) == ((503, True) if status == 429 else (400, False))
    with memoradb.open(None) as db, pytest.raises(kind, match=f"answered {status}"):
        reembed.choose(db, "a", endpoint=service.url)


def test_a_transaction_function_outlasts_an_outage_of_the_programs_own_embedder():
    outages = [memoradb.EmbedderUnavailable("It is starting.")]

    def embed(texts):
        if texts == ["tea"] and outages:
            raise outages.pop()
        return [[1.0, 0.0]] * len(texts)

    with memoradb.open(None, embedder=embed) as db:
        assert db.transaction(lambda tx: tx.execute("RETURN ai.embedding('tea')").value()) == [1.0, 0.0]
    assert not outages


def test_a_server_answers_others_while_a_hot_statement_waits_for_its_model(service):
    text, is_asked, may_answer = "CREATE ({e: ai.embedding($t)})", threading.Event(), threading.Event()

    def hang(model, input):
        if input == ["slow"]:
            is_asked.set()
            may_answer.wait(20)

    service.refuse = hang
    with serve(embedding_model="a", embedding_endpoint=service.url) as served, ThreadPoolExecutor() as pool:
        assert {served.query(text, {"t": "tea"}).status for _ in range(20)} == {200}
        slow = pool.submit(served.query, text, {"t": "slow"})
        assert is_asked.wait(20) and served.query("CREATE ()").status == 200 and not slow.done()
        may_answer.set()
        assert slow.result().status == 200

"""Memories are embedded in the background, without blocking writers."""

from __future__ import annotations

import threading
from types import SimpleNamespace
from typing import Any

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.errors import ConfigurationError
from memoradb.memory.embed.embedder import FunctionEmbedder
from memoradb.memory.embed.upkeep import BATCH, PAUSE_SECONDS_MAX, REFUSALS_MAX, VectorUpkeep
from tests.memory.embed.upkeep import until_idle


def lengths(texts: list[str]) -> list[list[float]]:
    """A vector of two dimensions for each text."""
    if any("bad" in text for text in texts):
        raise RuntimeError("the model is out")
    return [[float(len(text)), 0.0] for text in texts]


def vectors(db: memoradb.Database) -> dict[Any, Any]:
    return dict(db.execute("MATCH (m:Memory) WHERE size(m.embedding) = 2 RETURN m.content, m.embedder"))


@pytest.fixture
def db():
    with memoradb.open(None) as db:
        yield db


def test_what_is_there_and_what_comes_later_gets_a_vector(db: memoradb.Database):
    db.memory.store_all([{"content": f"text {number}"} for number in range(BATCH + 3)])
    upkeep = VectorUpkeep(db, FunctionEmbedder(lengths))
    until_idle(upkeep)
    assert len(vectors(db)) == BATCH + 3
    id = db.memory.store("later").id
    until_idle(upkeep)
    assert vectors(db)["later"] == "lengths"
    db.memory.update(id, "much later")
    until_idle(upkeep)
    text = "MATCH (m:Memory {id: $id}) RETURN vector.similarity.cosine(m.embedding, [1.0, 0.0])"
    assert db.execute(text, {"id": id}).value() == 1.0


def test_a_follower_embeds_nothing_until_it_leads(db: memoradb.Database, monkeypatch: pytest.MonkeyPatch):
    upkeep = VectorUpkeep(db, FunctionEmbedder(lengths))
    db.memory.store("one")
    for leads in (False, True):
        monkeypatch.setattr(db.storage._sequencer, "leads", leads)
        until_idle(upkeep)
        assert len(vectors(db)) == leads


def test_a_text_that_fails_keeps_no_other_waiting_and_is_skipped_until_it_changes(db: memoradb.Database, caplog: Any):
    upkeep = VectorUpkeep(db, FunctionEmbedder(lengths))
    assert upkeep.step() is None
    db.memory.store_all([{"content": text} for text in ("one", "bad", "two")])
    for _ in range(4):
        upkeep.step()
    assert set(vectors(db)) == {"one", "two"} and (upkeep.waiting, upkeep.skipped) == (1, 0)
    db.memory.store("three")  # not delayed by the failing text
    assert upkeep.step() == 0.0
    assert "three" in vectors(db)
    pauses = [upkeep.step() for _ in range(REFUSALS_MAX)]
    assert pauses == [1.0] * (REFUSALS_MAX - 2) + [0.0, None]
    assert (upkeep.waiting, upkeep.skipped, upkeep.error) == (0, 1, None) and "the model is out" in caplog.text
    db.execute("MATCH (m {content: 'bad'}) SET m.content = 'good'")
    until_idle(upkeep)
    assert "good" in vectors(db) and not upkeep.skipped


def test_an_embedder_that_fails_on_everything_is_retried_with_growing_pauses(db: memoradb.Database):
    upkeep = VectorUpkeep(db, FunctionEmbedder(lambda texts: lengths(["bad"])))
    db.memory.store("one")
    pauses = [upkeep.step() for _ in range(12)]
    assert (pauses[0], pauses[-1], upkeep.waiting, upkeep.skipped) == (1.0, PAUSE_SECONDS_MAX, 1, 0)
    assert str(upkeep.error) == "the model is out"


def test_another_embedder_makes_them_all_anew(db: memoradb.Database):
    db.memory.store("one")
    until_idle(VectorUpkeep(db, FunctionEmbedder(lengths)))

    def other(texts: list[str]) -> list[list[float]]:
        return lengths(texts)

    until_idle(VectorUpkeep(db, FunctionEmbedder(other)))
    assert vectors(db)["one"].endswith("other")


def test_a_slow_embedder_holds_no_writer():
    asked, answer = threading.Event(), threading.Event()

    def slow(texts: list[str]) -> Any:
        asked.set()
        assert answer.wait(60)
        return lengths(texts)

    with memoradb.open(None, embedder=slow) as db:
        id = db.memory.store("first").id
        assert asked.wait(60)
        assert [memory.id for memory in db.memory.recent()] == [id]
        assert "only words" in (db.memory.store("second").note or "")
        position = db.storage.position
        answer.set()
        while len(vectors(db)) < 2:
            position = db.storage.history.wait_beyond(position, 60) or pytest.fail("no vectors came")


def test_an_embedder_is_a_function_that_gives_each_text_a_vector():
    with pytest.raises(ConfigurationError, match="a function from texts to vectors, not 3"):
        memoradb.open(None, embedder=3)  # pyright: ignore[reportArgumentType]
    with pytest.raises(memoradb.MemoraDBError, match="return a vector of numbers for each text"):
        FunctionEmbedder(lambda texts: [[1.0]]).embed_many(["one", "two"])


def test_a_text_is_found_by_its_words_while_the_embedder_fails():
    with memoradb.open(None, embedder=lengths) as db:
        id = db.memory.store("bad weather in Oslo").id
        memory, text = db.memory, "bad weather"
        with pytest.warns(memoradb.QueryWarning, match="only words") as warned:
            (recalled,), (similar,), context = memory.recall(text), memory.similar(text), memory.context(text)
        assert [recalled.id] == [similar.id] == context.ids == [id]
        assert [warning.filename for warning in warned] == [__file__] * 3


def test_vectors_do_not_take_the_lock_from_a_long_write(db: memoradb.Database, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr("memoradb.storage.transactions.writer_lock.SLICE_SECONDS", 0)
    db.memory.store("one")
    thread = threading.Thread(target=VectorUpkeep(db, FunctionEmbedder(lengths)).step)
    with db.storage.transactions.begin_preemptible() as long:
        thread.start()
        while thread.is_alive() and not db.storage.writer_lock.waiting:
            thread.join(0.001)
        thread.join(0.02)
        assert long.keep_lock()
    thread.join()
    assert "one" in vectors(db)


def test_a_memory_that_changes_while_it_is_embedded_gets_no_outdated_vector(db: memoradb.Database):
    def meddling(texts: list[str]) -> Any:
        db.execute("MATCH (m {content: 'old'}) SET m.content = 'new'")
        db.execute("MATCH (m {content: 'gone'}) DELETE m")
        return lengths(texts)

    db.memory.store_all([{"content": text} for text in ("old", "gone", "kept")])
    db.execute("CREATE (:Memory {content: [1]}), (:Memory)")
    upkeep = VectorUpkeep(db, FunctionEmbedder(meddling))
    upkeep.step()
    assert set(vectors(db)) == {"kept"}
    db.execute("CREATE (:Note {content: 'no memory'})")
    until_idle(upkeep)
    assert set(vectors(db)) == {"kept", "new"}
    assert db.execute("MATCH (n) RETURN count(n.embedding)").value() == 2


@pytest.mark.parametrize("answer", [[[float("nan")]], [[float("inf")]], [[]], [], [[1.0] * 100_000]])
def test_unstorable_vectors_count_as_a_failure_of_the_embedder(db: memoradb.Database, answer: Any):
    db.memory.store("one")
    upkeep = VectorUpkeep(db, SimpleNamespace(name="odd", embed_many=lambda texts: answer))  # pyright: ignore
    assert upkeep.step() == 1.0
    assert "vector" in str(upkeep.error)


def test_a_batch_of_vectors_enters_the_index_together(db: memoradb.Database, monkeypatch: pytest.MonkeyPatch):
    upkeep = VectorUpkeep(db, FunctionEmbedder(lengths))
    db.memory.store("first")
    until_idle(upkeep)
    monkeypatch.delattr("memoradb.storage.vector.vector_index.VectorIndex.replace")
    db.memory.store_all([{"content": f"text {number}"} for number in range(BATCH)])
    until_idle(upkeep)
    search = "MATCH (m:Memory) SEARCH m IN (VECTOR INDEX memory_embedding FOR [1.0, 0.0] LIMIT 99) RETURN count(*)"
    assert db.execute(search).value() == BATCH + 1


@pytest.mark.parametrize("name", ["mine", "memory_embedding"])
@pytest.mark.parametrize("guard", ["", "IF NOT EXISTS"])
def test_a_users_index_replaces_the_automatic_one_and_stays(tmp_path: Any, name: str, guard: str):
    search = f"MATCH (m) SEARCH m IN (VECTOR INDEX {name} FOR [3.0, 0.0] LIMIT 9) SCORE AS s RETURN s"
    with memoradb.open(tmp_path) as db:
        db.memory.store("one")
        until_idle(VectorUpkeep(db, FunctionEmbedder(lengths)))
    with memoradb.open(tmp_path) as db:
        settings = "{`vector.dimensions`: 2, `vector.similarity_function`: 'euclidean'}"
        db.execute(
            f"CREATE VECTOR INDEX {name} {guard} FOR (m:Memory) ON m.embedding OPTIONS {{indexConfig: {settings}}}"
        )
        assert db.execute(search).value() == 0.2
    with memoradb.open(tmp_path) as db:
        assert db.execute(search).value() == 0.2
        until_idle(VectorUpkeep(db, FunctionEmbedder(lambda texts: [[1.0] * 3] * len(texts))))
        assert db.execute("SHOW VECTOR INDEXES YIELD name").value() == name
        assert not db.execute(search).rows


def test_the_automatic_index_follows_the_length_of_the_vectors(db: memoradb.Database):
    db.memory.store("one")
    until_idle(VectorUpkeep(db, FunctionEmbedder(lengths)))
    until_idle(VectorUpkeep(db, FunctionEmbedder(lambda texts: [[1.0] * 3] * len(texts))))
    search = "MATCH (m) SEARCH m IN (VECTOR INDEX memory_embedding FOR [1, 1, 1] LIMIT 9) RETURN m.content"
    assert db.execute(search).value() == "one"


@pytest.mark.usefixtures("manual_jobs")
def test_an_embedder_that_fails_to_tell_its_dimensions_is_reported_and_asked_again():
    class Loading(FunctionEmbedder):
        failure = None

        @property
        def dimensions(self):
            if self.failure:
                raise self.failure
            return 2

    embedder, clock = Loading(lengths), ManualClock()
    with memoradb.open(None, embedder=embedder, clock=clock) as db:
        db.memory.store("first")
        db.storage.supervisor.run_due()
        embedder.failure = OSError("the model is away")
        db.memory.store("second")
        for is_failing in (True, False):
            clock.advance(10**9)
            db.storage.supervisor.run_due()
            assert db.storage.background.is_failing("embedding") == is_failing == ("second" not in vectors(db))
            ready, error = db.execute("CALL memory.embedder() YIELD ready, error RETURN ready, error").rows[0]
            assert (ready, error) == ((False, "the model is away") if is_failing else (True, None))
            embedder.failure = None

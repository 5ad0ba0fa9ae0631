"""The nearest memories are those of a plain comparison, and questions share what they can."""

import threading
import zlib
from types import SimpleNamespace
from typing import Any, cast

import numpy as np
import pytest

import memoradb
from memoradb.core.caller import OWNER
from memoradb.memory.cache import Arrays
from memoradb.memory.call import Call
from memoradb.memory.embed import questions
from memoradb.memory.embed.embedder import FunctionEmbedder
from memoradb.memory.embed.upkeep import VectorUpkeep
from memoradb.memory.layer import MemoryLayer
from memoradb.memory.ranking.meaning import Meaning
from memoradb.memory.schema import CURRENT
from memoradb.memory.selecting.corpus import Corpus
from tests.memory.ranking.stores import recall


def scattered(texts):
    return [np.random.default_rng(zlib.crc32(text.encode())).standard_normal(8) for text in texts]


EMBEDDER = FunctionEmbedder(scattered)


@pytest.fixture
def db():
    with memoradb.open(None) as db:
        db.memory.store_all([{"content": f"note {number}"} for number in range(200)], similar=False)
        upkeep = VectorUpkeep(db, EMBEDDER)
        while upkeep.step() is not None:
            pass
        yield db


def meaning_of(db: memoradb.Database) -> tuple[Corpus, Meaning]:
    call: Any = Call(cast(Any, SimpleNamespace(view=db.storage.snapshot(), caller=OWNER, options=None)), MemoryLayer())
    corpus, vector = Corpus(call, None, CURRENT), questions.Questions(EMBEDDER).vector("a question")
    assert vector is not None
    return corpus, Meaning(corpus, vector, EMBEDDER.name, None)


@pytest.mark.parametrize("excluded", [0, 1, 5, 6, 30, 150, 195])
def test_the_nearest_pass_the_filter_even_if_it_excludes_the_nearest_of_all(db, excluded):
    space, meaning = meaning_of(db)
    rows = space.index.rows()
    ranked = rows[np.argsort(-meaning.scores(rows))]
    found = meaning.nearest(10, [lambda rows: ~np.isin(rows, ranked[:excluded])])
    assert found.tolist() == ranked[excluded : excluded + 10].tolist()


def test_the_sample_of_vectors_is_read_again_only_after_one_has_changed(db):
    layer = MemoryLayer(EMBEDDER)

    def sample():
        recall(db, "note", layer=layer)
        return layer.cache(Arrays)["sample"]._last

    first = sample()
    assert first is not None and sample() is first
    db.execute("MATCH (m:Memory {content: 'note 0'}) SET m.next_embedder = 'another'")
    assert sample() is not first


def test_questions_share_a_thread_that_ends_when_idle(monkeypatch):
    monkeypatch.setattr(questions, "IDLE_SECONDS", 0.5)
    threads = set()
    asked = questions.Questions(EMBEDDER, lambda texts: threads.add(threading.current_thread()) or scattered(texts))
    assert asked.vector("one") is not None and asked.vector("two") is not None
    (thread,) = threads
    thread.join(30)
    assert not thread.is_alive() and asked.vector("three") is not None


def test_an_index_of_the_former_model_is_not_searched(db):
    rows = db.execute("MATCH (m:Memory) RETURN m.content, m.embedding").rows
    db.execute(
        """UNWIND $rows AS row MATCH (m:Memory {content: row[0]})
        SET m.next_embedding = m.embedding, m.next_embedder = m.embedder, m.embedding = row[1], m.embedder = 'old'""",
        {"rows": [[text, other] for (text, _), (_, other) in zip(rows, reversed(rows), strict=True)]},
    )
    space, meaning = meaning_of(db)
    assert meaning.nearest(3, []).tolist() == np.argsort(-meaning.scores(space.index.rows()))[:3].tolist()

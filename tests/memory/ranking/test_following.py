"""After any writes, the incrementally updated index equals one built from scratch."""

import random
from types import SimpleNamespace
from typing import Any, cast
from unittest.mock import patch

import numpy as np
import pytest

import memoradb
from memoradb.core.caller import OWNER
from memoradb.memory.call import Call
from memoradb.memory.layer import MemoryLayer
from memoradb.memory.selecting.corpus import Corpus
from memoradb.storage.view import GraphView
from tests.memory.ranking.stores import EVERYTHING, recall, stored

QUESTIONS = ("ski trip", "When did Ann see the dog?", "lake guitar dog", "Did you like the vet?")
WORDS = "ski trip lake dog vet guitar lesson always yesterday the of not".split()

STORE = """
    MERGE (s:Session {id: $session})
    CREATE (m:Memory:Fact {id: toString($key), key: $key, content: $text, speaker: $speaker, space: $space})
    CREATE (m)-[:IN_SESSION]->(s) WITH m, s
    MATCH (s)<-[:IN_SESSION]-(before:Memory) WHERE before.key < m.key AND NOT (before)-[:NEXT]->()
    WITH m, before ORDER BY before.key DESC LIMIT 1 CREATE (before)-[:NEXT]->(m)"""
WRITES = (
    *[STORE] * 8,
    "CREATE (:Memory {id: toString($key), key: $key, content: $text, space: $space}),"
    "(:Memory {key: -$key, content: 7}), (:Other)",
    "MATCH (m:Memory {key: $old}) SET m.content = $text",
    "MATCH (m:Memory {key: $old}) SET m.status = 'archived', m.checked = true",
    "MATCH (m:Memory {key: $old}) SET m.space = $space",
    "MATCH (m:Memory {key: $old}) REMOVE m:Memory SET m:Other",
    "MATCH (m:Other {key: $old}) SET m:Memory",
    "MATCH (m:Memory {key: $old}) REMOVE m:Fact SET m:Decision",
    "MATCH (m:Memory {key: $old}) DETACH DELETE m",
    "MATCH (:Memory {key: $old})-[r:NEXT]->() DELETE r",
    "MATCH (:Memory {key: $old})-[r:IN_SESSION]->() DELETE r",
    "MATCH (s:Session {id: $session}) DETACH DELETE s",
    "UNWIND range(1, 3) AS i CREATE (m:Memory {id: toString($key), key: $key, content: $text + ' ' + i})",
)


def parameters(chance: random.Random, number: int) -> dict:
    return {
        "key": number,
        "old": chance.randint(0, number),
        "text": " ".join(chance.choices(WORDS, k=5)),
        "speaker": chance.choice(("Ann", "assistant", None)),
        "session": chance.randint(1, 3),
        "space": chance.choice((None, None, "work")),
    }


def view_of(transaction: Any) -> GraphView:
    """Return a transaction's graph view."""
    return transaction._begun.view


def answers(layer: MemoryLayer, view) -> list:
    selections = [dict(EVERYTHING, space=space) for space in (None, "work")]
    return [recall(view, question, 50, selection, layer=layer) for selection in selections for question in QUESTIONS]


def from_scratch(view) -> list:
    with patch("memoradb.memory.selecting.corpus.TEXT_INDEX", "none"):
        return answers(MemoryLayer(), view)


@pytest.mark.parametrize("seed", range(4))
def test_an_index_follows_every_write_also_in_a_transaction_and_as_of_the_past(seed):
    chance = random.Random(seed)
    with stored([]) if seed else memoradb.open(None) as db:
        followed = MemoryLayer()
        number, seen = 0, {}
        for _ in range(12):
            with db.transaction() as tx:
                for _ in range(chance.randint(1, 4)):
                    number += 1
                    tx.execute(chance.choice(WRITES), parameters(chance, number))
                    if chance.random() < 0.5:
                        view = view_of(tx)
                        assert answers(followed, view) == from_scratch(view)
                if chance.random() < 0.2:
                    tx.rollback()
            if chance.random() < 0.7:
                view = db.storage.snapshot()
                seen[view.position] = answers(followed, view)
                assert seen[view.position] == from_scratch(view)
        for position, found in seen.items():
            assert answers(followed, db.storage.history.at(position)) == found


class Toy:
    """An embedder of two dimensions: dogs and gardens."""

    dimensions = 2

    def __init__(self, name: str) -> None:
        self.name = name

    def embed_many(self, texts):
        return np.array([[1.0, 0.0] if "dog" in text else [0.0, 1.0] for text in texts], np.float32)


@pytest.mark.parametrize("is_indexed", [True, False])
def test_vectors_are_found_once_they_are_there_and_those_of_other_embedders_never(is_indexed):
    def found(layer):
        return recall(db, "a dog", layer=layer).hits

    with memoradb.open(None) as db:
        if is_indexed:
            db.execute(
                "CREATE VECTOR INDEX FOR (m:Memory) ON m.embedding OPTIONS {indexConfig: {`vector.dimensions`: 2}}"
            )
        db.execute("UNWIND range(1, 9) AS i CREATE (:Memory {id: 'g' + i, content: 'garden ' + i, key: i})")
        mine, others = (MemoryLayer(Toy(name)) for name in ("mine", "other"))
        assert found(mine) == []
        db.execute("MATCH (m:Memory) SET m.embedding = [0.0, 1.0], m.embedder = 'mine'")
        db.execute("MATCH (m:Memory {key: 7}) SET m.embedding = [1.0, 0.0]")
        db.execute("MATCH (m:Memory {key: 8}) SET m.embedding = ['no', 'vector']")
        db.execute("MATCH (m:Memory {key: 9}) SET m.embedding = [1.0, 0.0, 0.0]")
        assert [hit.why for hit in found(mine)] == ["near in meaning"]
        assert found(others) == []


def test_what_a_failed_statement_wrote_is_not_found():
    with stored([]) as db, db.transaction() as tx:
        tx.execute("CREATE (:Memory {id: 'x', content: 'a ski trip'})")
        assert len(recall(view_of(tx), "ski").hits) == 1
        with pytest.raises(memoradb.MemoraDBError):
            tx.execute("UNWIND [1, 0] AS i CREATE (m:Memory {id: 'y', content: 'ski again', n: 1 / i})")
        assert len(recall(view_of(tx), "ski").hits) == 1


@pytest.mark.parametrize("is_indexed", [True, False])
def test_a_recall_in_a_serializable_transaction_is_a_read(is_indexed):
    with stored([]) if is_indexed else memoradb.open(None) as db:
        for noted in (True, False):
            tx = db.begin()
            call: Any = Call(cast(Any, SimpleNamespace(view=view_of(tx), caller=OWNER, options=None)), MemoryLayer())
            Corpus(call, None, ["active"], noted=noted)
            tx.execute("CREATE (:Decision)")
            db.execute("CREATE (:Memory {id: 'x', content: 'a ski trip'})")
            if noted:
                with pytest.raises(memoradb.MemoraDBError):
                    tx.commit()
            else:
                tx.commit()

"""What recall keeps between statements is bounded, or counted towards the memory limit."""

import random
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace
from typing import Any

import numpy as np
import pytest

import memoradb
from memoradb.memory.cache import Arrays, Cache
from memoradb.memory.layer import MemoryLayer
from memoradb.memory.schema import TEXT_INDEX
from tests.memory.ranking.stores import Memory, recall, stored


def test_one_sample_is_kept_whatever_the_lengths_of_vectors():
    embedder: Any = SimpleNamespace(name="uneven", embed_many=lambda texts: [[1.0] * len(texts[0])])
    layer = MemoryLayer(embedder)
    with stored([Memory(1, "dog")]) as db:
        for words in range(1, 5):
            assert recall(db, "dog " * words, layer=layer).hits
    assert {name for name, cache in layer.cache(Arrays).items() if cache._last} == {"sample"}


def test_selected_rows_are_counted():
    with stored([Memory(id, "dog") for id in range(100)]) as db:
        reader = db.storage.snapshot().text_reader(TEXT_INDEX)
        before = reader._cached.memory_bytes
        rows = reader.corpus().rows_with("part", (0,))
        assert reader._cached.memory_bytes >= before + rows.nbytes > before


def test_callers_that_ask_for_other_nodes_compute_each_once_until_it_changes():
    chance, cache, computed = random.Random(0), Cache(("content",)), []

    def pairs(slots):
        return np.column_stack((slots, -slots))

    def compute(slots):
        computed.extend(slots.tolist())
        return pairs(slots)

    with stored([Memory(id, "dog") for id in range(100)]) as db:
        for content in ("cat", "bird"):
            db.execute("MATCH (m:Memory) SET m.content = $content", {"content": content})
            computed.clear()
            asked = [np.array(chance.choices(range(100), k=chance.randrange(20)), np.int64) for _ in range(30)]
            for slots in asked:
                assert np.array_equal(cache.gather(db.storage.snapshot(), slots, compute), pairs(slots))
            assert sorted(computed) == np.unique(np.concatenate(asked)).tolist()


def test_a_recall_while_a_speaker_is_being_added_does_not_hide_that_speaker_later():
    meanwhile = []

    class Interrupted(list):
        def append(self, values):
            super().append(values)
            meanwhile.extend(reader.submit(db.memory.recall, "dog").result(timeout=60))

    with memoradb.open() as db, ThreadPoolExecutor(1) as reader:
        db.memory.store("The dog barks.", speaker="Ada")
        db.execute("CALL db.awaitIndexes()")
        groups = db.storage.snapshot().text_reader(TEXT_INDEX).version.groups
        groups.values = Interrupted(groups.values)
        db.memory.store("A dog chased the postman.", speaker="Bob")
        assert {hit.speaker for hit in db.memory.recall("dog")} == {"Ada", "Bob"}
        assert {hit.speaker for hit in meanwhile} == {"Ada"}


@pytest.mark.parametrize("dtype", [np.int64, np.object_, np.str_])
def test_a_growing_cache_computes_each_entry_once_and_changes_no_earlier_result(dtype):
    cache, computed, results = Cache(()), [], []

    def compute(slots):
        computed.append(len(slots))
        return np.array(slots.tolist(), dtype)

    with memoradb.open() as db:
        for count in (3, 5, 12, 200_000):
            results.append(cache.get(db.snapshot(), np.arange(count), compute))
    assert sum(computed) == 200_000
    assert all(np.array_equal(result, compute(np.arange(len(result)))) for result in results)

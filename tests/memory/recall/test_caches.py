"""What recall keeps between statements is bounded, or counted towards the memory limit."""

from types import SimpleNamespace
from typing import Any

from memoradb.memory.layer import MemoryLayer
from memoradb.memory.recall.cache import Arrays
from memoradb.memory.schema import TEXT_INDEX
from tests.memory.recall.stores import Memory, recall, stored


def test_one_sample_is_kept_whatever_the_lengths_of_vectors():
    embedder: Any = SimpleNamespace(name="uneven", embed_many=lambda texts: [[1.0] * len(texts[0])])
    layer = MemoryLayer(embedder)
    with stored([Memory(1, "dog")]) as db:
        for words in range(1, 5):
            assert recall(db, "dog " * words, layer=layer).hits
    assert len(layer.cache(Arrays)) == 1


def test_selected_rows_are_counted():
    with stored([Memory(id, "dog") for id in range(100)]) as db:
        reader = db.storage.snapshot().text_reader(TEXT_INDEX)
        before = reader._cached.memory_bytes
        rows = reader.corpus().rows_with("part", (0,))
        assert reader._cached.memory_bytes >= before + rows.nbytes > before

"""MemoraDB, Mem0, Chroma and LanceDB behind one interface, each on disk and with the same cached vectors."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from pathlib import Path
from types import SimpleNamespace
from typing import Any, Final, Protocol

import memoradb
from bench.memory.data import Message
from bench.memory.vectors import CachedModel, await_vectors

PACKAGES: Final = ("mem0ai", "chromadb", "lancedb")
HITS: Final = 10


class Memories(Protocol):
    """One conversation in a store of its own."""

    def store(self, messages: Sequence[Message]) -> None:
        """Add messages in one call."""

    def settle(self) -> None:
        """Finish the indexes, before the questions."""

    def recall(self, question: str) -> list[str]:
        """Return the ids of the best messages."""
        ...

    def close(self) -> None:
        """Stop the store's background work, before its folder is deleted."""


def spoken(message: Message) -> str:
    """Return the text for a store that has no field for the speaker."""
    return f"{message.speaker}: {message.text}"


class MemoraDB(Memories):
    def __init__(self, folder: Path, model: CachedModel | None) -> None:
        self._database, self._model, self._ids = memoradb.open(folder, embedder=model), model, dict[str, str]()

    def store(self, messages: Sequence[Message]) -> None:
        items = [{"content": m.text, "speaker": m.speaker, "session": m.session, "at": m.at} for m in messages]
        memory: Any = self._database.memory
        stored = memory.store_all(items) if len(items) > 1 else [memory.store(**items[0])]
        self._ids |= {one.id: message.id for one, message in zip(stored, messages, strict=True)}

    def settle(self) -> None:
        if self._model:
            await_vectors(self._database)

    def recall(self, question: str) -> list[str]:
        return [self._ids[hit.id] for hit in self._database.memory.recall(question, limit=HITS)]

    def close(self) -> None:
        self._database.close()


class Mem0(Memories):
    """With its default local Qdrant, and ``infer=False``, so that it needs no language model."""

    def __init__(self, folder: Path, model: CachedModel) -> None:
        os.environ.update(MEM0_TELEMETRY="False", MEM0_DIR=str(folder))
        from mem0 import Memory

        unused = {"provider": "openai", "config": {"api_key": "unused"}}
        vectors = {"path": str(folder / "qdrant"), "on_disk": True, "embedding_model_dims": len(model([""])[0])}
        config = {"llm": unused, "embedder": unused, "vector_store": {"provider": "qdrant", "config": vectors}}
        self._memory = Memory.from_config(config | {"history_db_path": str(folder / "history.db")})
        self._memory.embedding_model = SimpleNamespace(embed=lambda text, *_: model([text])[0].tolist())
        self._ids: dict[str, str] = {}

    def store(self, messages: Sequence[Message]) -> None:
        added = self._memory.add([{"role": "user", "content": spoken(m)} for m in messages], user_id="u", infer=False)
        self._ids |= {one["id"]: message.id for one, message in zip(added["results"], messages, strict=True)}

    def recall(self, question: str) -> list[str]:
        hits = self._memory.search(question, top_k=HITS, filters={"user_id": "u"})["results"]
        return [self._ids[hit["id"]] for hit in hits]


class Chroma(Memories):
    def __init__(self, folder: Path, model: CachedModel) -> None:
        import chromadb

        client = chromadb.PersistentClient(folder, chromadb.Settings(anonymized_telemetry=False))
        self._collection, self._model = client.create_collection("memories", embedding_function=None), model

    def store(self, messages: Sequence[Message]) -> None:
        texts = list(map(spoken, messages))
        self._collection.add([message.id for message in messages], self._model(texts), documents=texts)

    def recall(self, question: str) -> list[str]:
        return self._collection.query(self._model([question]), n_results=HITS)["ids"][0]


class LanceDB(Memories):
    """With its hybrid search of vectors and full text."""

    def __init__(self, folder: Path, model: CachedModel) -> None:
        import lancedb

        self._database, self._model = lancedb.connect(folder), model
        self._table: Any = None

    def store(self, messages: Sequence[Message]) -> None:
        texts = list(map(spoken, messages))
        rows = [
            {"id": m.id, "text": t, "vector": v} for m, t, v in zip(messages, texts, self._model(texts), strict=True)
        ]
        if self._table is None:
            self._table = self._database.create_table("memories", rows)
        else:
            self._table.add(rows)

    def settle(self) -> None:
        from lancedb.index import FTS

        self._table.optimize()
        self._table.create_index("text", config=FTS())

    def recall(self, question: str) -> list[str]:
        search = self._table.search(query_type="hybrid").vector(self._model([question])[0]).text(question)
        return search.limit(HITS).to_arrow()["id"].to_pylist()


SYSTEMS: Final[dict[str, Callable[[Path, CachedModel], Memories]]] = {
    "MemoraDB, no model": lambda folder, _: MemoraDB(folder, None),
    "MemoraDB": MemoraDB,
    "Mem0": Mem0,
    "Chroma": Chroma,
    "LanceDB": LanceDB,
}

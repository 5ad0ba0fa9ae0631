"""MemoraDB, SQLite FTS5, tantivy and Chroma behind one interface. It must also run with release 0.9.0."""

from __future__ import annotations

import re
import sqlite3
from collections.abc import Callable, Sequence
from contextlib import closing
from datetime import UTC, datetime, timedelta
from functools import partial
from importlib import import_module
from itertools import batched, count
from pathlib import Path
from typing import Any, Final, Protocol

import memoradb
from bench.memory.sessions import HOME, Session, begin
from bench.memory.vectors import await_vectors, word_sums
from bench.tantivy_texts import add_texts, open_index

from .texts import Texts
from .workload import STORES, Step, stored_texts

HITS: Final = 10
CONTEXT_WORDS: Final = 500
CHAT_MESSAGES: Final = 40
SESSION_PROMPTS: Final = 10
BATCH: Final = 1_000
"""The texts in one call, while a store is filled."""
START: Final = datetime(2025, 1, 1, tzinfo=UTC)
SPAN: Final = timedelta(days=700)
"""The time over which a store's memories are spread."""
_STOP_WORDS: Final = frozenset("about and did does has how is of our so the to was what when where which why".split())
"""Those that the questions have."""

type Job = Callable[[], object]


class System(Protocol):
    """An open store. ``reader`` and ``writer`` prepare a job, and only the job is timed."""

    def __init__(self, folder: Path, store: str) -> None: ...

    def fill(self, size: int) -> None:
        """Write the texts into an empty store, and finish its indexes."""

    def reader(self, read: str, step: Step) -> Job:
        """Prepare the step's question. The peers know only the read ``recall``."""
        ...

    def writer(self, step: Step) -> Job: ...

    def close(self) -> None: ...


def _messages(texts: Sequence[str]) -> list[dict[str, Any]]:
    return [{"role": ("user", "assistant")[number % 2], "content": text} for number, text in enumerate(texts)]


def _keywords(question: str) -> list[str]:
    return [word for word in re.findall(r"\w+", question.lower()) if word not in _STOP_WORDS]


class MemoraDB(System):
    def __init__(self, folder: Path, store: str) -> None:
        self._store = store
        self._contents = STORES[store]
        embedder = word_sums if self._contents.has_vectors else None
        self._db = memoradb.open(folder, durability="relaxed", embedder=embedder)
        self._turns = count()
        self._prompts = count()
        self._session = Session(self._db, HOME)

    def fill(self, size: int) -> None:
        texts = stored_texts(self._store, size)
        ids = self._add_chats(texts) if self._contents.is_chat else self._store_facts(texts, size)
        # The files of the checkpoint before the last stay on disk. This one keeps those of a half-filled store out.
        self._settle()
        chance = Texts(1)
        for number in chance.sample(range(len(texts)), self._contents.corrections(size)):
            self._db.memory.update(ids[number], chance.corrected(texts[number]))
        self._settle()

    def _add_chats(self, texts: Sequence[str]) -> list[str]:
        ids: list[str] = []
        for chat in batched(texts, CHAT_MESSAGES, strict=False):
            began = START + SPAN * len(ids) / len(texts)
            messages = _messages(chat)
            for number, message in enumerate(messages):
                message["at"] = began + timedelta(seconds=number)
            ids += self._db.memory.add(messages, session=f"chat {len(ids)}").ids
        return ids

    def _store_facts(self, texts: Sequence[str], size: int) -> list[str]:
        spaces: dict[str | None, list[int]] = {}
        for number in range(len(texts)):
            spaces.setdefault(self._contents.space_of(number, size), []).append(number)
        ids = [""] * len(texts)
        for space, numbers in spaces.items():
            for batch in batched(numbers, BATCH, strict=False):
                items = [{"content": texts[n], "at": START + SPAN * n / len(texts), "space": space} for n in batch]
                for number, stored in zip(batch, self._db.memory.store_all(items), strict=True):
                    ids[number] = stored.id
        return ids

    def _settle(self) -> None:
        if self._contents.has_vectors:
            await_vectors(self._db)
        self._db.execute("CALL db.awaitIndexes()")
        self._db.checkpoint()

    def reader(self, read: str, step: Step) -> Job:
        match read:
            case "recall":
                return partial(self._db.memory.recall, step.question, limit=HITS, space=step.space)
            case "restricted recall":
                assert step.space
                return partial(self._db.restricted(step.space).memory.recall, step.question, limit=HITS)
            case "context":
                return partial(self._db.memory.context, step.question, words=CONTEXT_WORDS)
            case "reminder":
                if next(self._prompts) % SESSION_PROMPTS == 0:
                    self._session = begin(self._db, HOME)
                return partial(self._session.remind, step.question)
        raise ValueError(f"Unknown read: {read}")

    def writer(self, step: Step) -> Job:
        if self._contents.is_chat:
            chat = 2 * next(self._turns) // CHAT_MESSAGES
            return partial(self._db.memory.add, _messages(step.written), session=f"new chat {chat}")
        return partial(self._db.memory.store, step.written[0], space=step.space)

    def close(self) -> None:
        self._db.close()


class Fts5(System):
    """A table in memory, which is loaded from a file."""

    def __init__(self, folder: Path, store: str) -> None:
        self._store = store
        self._file = folder / "texts.db"
        self._db = sqlite3.connect(":memory:")
        with closing(sqlite3.connect(self._file)) as file:
            file.backup(self._db)

    def fill(self, size: int) -> None:
        self._db.execute("CREATE VIRTUAL TABLE memory USING fts5(content, id UNINDEXED, at UNINDEXED, tokenize=porter)")
        self._add(stored_texts(self._store, size))
        with closing(sqlite3.connect(self._file)) as file:
            self._db.backup(file)

    def _add(self, texts: Sequence[str]) -> None:
        with self._db:
            self._db.executemany("INSERT INTO memory VALUES (?, hex(randomblob(8)), datetime())", zip(texts))

    def _search(self, question: str) -> object:
        query = f"SELECT id, content, at, rank FROM memory WHERE memory MATCH ? ORDER BY rank LIMIT {HITS}"
        return self._db.execute(query, [" OR ".join(_keywords(question))]).fetchall()

    def reader(self, read: str, step: Step) -> Job:
        return partial(self._search, step.question)

    def writer(self, step: Step) -> Job:
        return partial(self._add, step.written)

    def close(self) -> None:
        self._db.close()


class Tantivy(System):
    """Each write commits, and waits for its merges."""

    def __init__(self, folder: Path, store: str) -> None:
        self._store = store
        self._index = open_index(folder)
        self._index.config_reader("manual")  # otherwise a thread reloads the index during a later search

    def fill(self, size: int) -> None:
        self._add(stored_texts(self._store, size))

    def _add(self, texts: Sequence[str]) -> None:
        add_texts(self._index, texts)

    def _search(self, question: str) -> object:
        searcher = self._index.searcher()
        query = self._index.parse_query(" ".join(_keywords(question)), ["text"])
        return [searcher.doc(address)["text"] for _, address in searcher.search(query, HITS, count=False).hits]

    def reader(self, read: str, step: Step) -> Job:
        return partial(self._search, step.question)

    def writer(self, step: Step) -> Job:
        return partial(self._add, step.written)


class Chroma(System):
    """It is given the vector of each text and question."""

    def __init__(self, folder: Path, store: str) -> None:
        self._store = store
        chromadb = import_module("chromadb")
        self._client = chromadb.PersistentClient(folder, chromadb.Settings(anonymized_telemetry=False))
        self._collection = self._client.get_or_create_collection(
            "memories", embedding_function=None, configuration={"hnsw": {"space": "cosine"}}
        )
        self._ids = map(str, count(self._collection.count()))

    def fill(self, size: int) -> None:
        for texts in batched(stored_texts(self._store, size), BATCH, strict=False):
            self._adder(texts)()

    def _adder(self, texts: Sequence[str]) -> Job:
        return partial(self._collection.add, [next(self._ids) for _ in texts], word_sums(texts), documents=list(texts))

    def reader(self, read: str, step: Step) -> Job:
        return partial(self._collection.query, word_sums([step.question]), n_results=HITS)

    def writer(self, step: Step) -> Job:
        return self._adder(step.written)

    def close(self) -> None:
        self._client.close()


SYSTEMS: Final[dict[str, type[System]]] = {"MemoraDB": MemoraDB, "FTS5": Fts5, "tantivy": Tantivy, "Chroma": Chroma}

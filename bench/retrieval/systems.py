"""MemoraDB, hnswlib, Chroma, LanceDB and tantivy behind the two interfaces of ``beside.py``.

Each keeps its files in the folder that it is given, and returns only the numbers of its hits.
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Sequence
from importlib import import_module
from pathlib import Path
from typing import Any, Final, Protocol

import numpy as np

import memoradb
from bench.tantivy_texts import add_texts, open_index

from .data import K, bucket
from .sets import Matrix, VectorSet

WIDTHS: Final = (16, 24, 32, 48, 64, 100, 150, 200, 300, 500, 1_000)
"""The values of HNSW's ``ef`` that are tried."""


class VectorSystem(Protocol):
    SETTINGS: Sequence[Any]
    """The arguments of ``tune``, from the fastest search to the most thorough."""

    def load(self, data: VectorSet) -> None:
        """Store the vectors with their buckets, and finish their index."""

    def tune(self, setting: Any) -> str:
        """Use a setting for the following searches, and return its name."""
        ...

    def nearest(self, query: Matrix, buckets: int | None = None) -> list[int]:
        """Return the nearest vectors, of all or of those in the first ``buckets``."""
        ...

    def batch(self, queries: Matrix) -> list[list[int]]:
        """Search for many vectors in one call."""
        ...

    def close(self) -> None:
        """Write what is not yet in the folder."""


class TextSystem(Protocol):
    def load_texts(self, data: VectorSet) -> None:
        """Store the texts, and finish their index. It stems English words, and keeps stop words and positions."""

    def matches(self, words: str) -> list[int]:
        """Return the best texts that have any of the words."""
        ...

    def close(self) -> None:
        """Write what is not yet in the folder."""


def _columns(data: VectorSet) -> dict[str, Any]:
    numbers = np.arange(len(data.vectors))
    return {"number": numbers, "bucket": bucket(numbers)}


class MemoraDB(VectorSystem, TextSystem):
    SETTINGS = ("", "EFFORT 2", "EFFORT 4", "EXACT")

    def __init__(self, folder: Path) -> None:
        self._db, self._setting = memoradb.open(folder), ""

    def load(self, data: VectorSet, **more: Any) -> None:
        self._db.import_nodes("Item", {**_columns(data), "vector": data.vectors, **more})
        options = f"{{indexConfig: {{`vector.dimensions`: {data.vectors.shape[1]}}}}}"
        self._index("INDEX FOR (n:Item) ON (n.bucket)")
        self._index(f"VECTOR INDEX meaning FOR (n:Item) ON (n.vector) OPTIONS {options}")

    def load_texts(self, data: VectorSet, with_vectors: bool = False) -> None:
        if with_vectors:
            self.load(data, text=data.texts)
        else:
            self._db.import_nodes("Item", {"number": np.arange(len(data.texts)), "text": data.texts})
        self._index("FULLTEXT INDEX words FOR (n:Item) ON EACH [n.text]")

    def _index(self, definition: str) -> None:
        self._db.execute(f"CREATE {definition}")
        self._db.execute("CALL db.awaitIndexes(3600)")

    def tune(self, setting: str) -> str:
        self._setting = setting
        return f"`{setting}`" if setting else "default"

    def _search(self, search: str, start: str = "", **parameters: Any) -> list[int]:
        statement = f"{start} MATCH (n:Item) SEARCH n IN ({search} LIMIT {K}) RETURN n.number"
        return [number for (number,) in self._db.execute(statement, parameters).rows]

    def nearest(self, query: Matrix, buckets: int | None = None) -> list[int]:
        where = "" if buckets is None else "WHERE n.bucket < $buckets"
        return self._search(f"VECTOR INDEX meaning FOR $q {self._setting} {where}", q=query, buckets=buckets)

    def batch(self, queries: Matrix) -> list[list[int]]:
        found = self._search(f"VECTOR INDEX meaning FOR q {self._setting}", "UNWIND $queries AS q", queries=queries)
        return [found[start : start + K] for start in range(0, len(found), K)]

    def matches(self, words: str) -> list[int]:
        return self._search("FULLTEXT INDEX words FOR $words", words=words)

    def hybrid(self, words: str, query: Matrix) -> list[int]:
        search = f"FULLTEXT INDEX words FOR $words, VECTOR INDEX meaning FOR $q {self._setting} FUSE BY RANK"
        return self._search(search, words=words, q=query)

    def close(self) -> None:
        self._db.close()


class Hnswlib(VectorSystem):
    """A graph with Chroma's defaults. A filter is a Python callback, for which its manual advises one thread."""

    SETTINGS = WIDTHS

    def __init__(self, folder: Path) -> None:
        self._file, self._module = folder / "graph", import_module("hnswlib")

    def load(self, data: VectorSet) -> None:
        self._buckets = _columns(data)["bucket"].tolist()
        self._index = self._module.Index("cosine", data.vectors.shape[1])
        self._index.init_index(len(data.vectors), M=16, ef_construction=100)
        self._index.add_items(data.vectors)
        self._index.save_index(str(self._file))

    def tune(self, setting: int) -> str:
        self._index.set_ef(setting)
        return f"`ef` {setting}"

    def nearest(self, query: Matrix, buckets: int | None = None) -> list[int]:
        admits = None if buckets is None else lambda number: self._buckets[number] < buckets
        return self._index.knn_query(query, K, num_threads=1, filter=admits)[0][0].tolist()

    def batch(self, queries: Matrix) -> list[list[int]]:
        return self._index.knn_query(queries, K)[0].tolist()


class Chroma(VectorSystem):
    SETTINGS = WIDTHS

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._open()

    def _open(self) -> None:
        chromadb = import_module("chromadb")
        self._client = chromadb.PersistentClient(self._folder, chromadb.Settings(anonymized_telemetry=False))
        self._collection = self._client.get_or_create_collection(
            "items", configuration={"hnsw": {"space": "cosine"}}, embedding_function=None
        )

    def load(self, data: VectorSet) -> None:
        step = self._client.get_max_batch_size()
        for start in range(0, len(data.vectors), step):
            vectors = data.vectors[start : start + step]
            numbers = range(start, start + len(vectors))
            self._collection.add(list(map(str, numbers)), vectors, [{"bucket": bucket(number)} for number in numbers])

    def tune(self, setting: int) -> str:
        self._collection.modify(configuration={"hnsw": {"ef_search": setting}})
        self.close()  # it reads the setting when it loads the graph
        self._open()
        return f"`ef_search` {setting}"

    def nearest(self, query: Matrix, buckets: int | None = None) -> list[int]:
        return self.batch(query[None], None if buckets is None else {"bucket": {"$lt": buckets}})[0]

    def batch(self, queries: Matrix, where: Any = None) -> list[list[int]]:
        found = self._collection.query(queries, n_results=K, where=where, include=[])
        return [list(map(int, ids)) for ids in found["ids"]]

    def close(self) -> None:
        self._client.close()


class LanceDB(VectorSystem, TextSystem):
    """An IVF_HNSW_SQ index, and a scalar index for the filter. Rescoring is tried at each width, as it costs reads."""

    SETTINGS = tuple((ef, refine) for ef in WIDTHS[1:] for refine in (None, 2))

    def __init__(self, folder: Path) -> None:
        os.environ.setdefault("LANCEDB_LOG", "error")  # a hybrid search that selects columns logs two warnings
        self._db = import_module("lancedb").connect(folder)
        self._indexes, self._arrow = import_module("lancedb.index"), import_module("pyarrow")

    def load(self, data: VectorSet, **more: Any) -> None:
        vectors = self._arrow.FixedSizeListArray.from_arrays(data.vectors.ravel(), data.vectors.shape[1])
        self._create({**_columns(data), "vector": vectors, **more})
        self._table.create_index("bucket", config=self._indexes.BTree())
        self._table.create_index("vector", config=self._indexes.HnswSq("cosine", m=16, ef_construction=100))

    def load_texts(self, data: VectorSet, with_vectors: bool = False) -> None:
        if with_vectors:
            self.load(data, text=data.texts)
        else:
            self._create({"number": np.arange(len(data.texts)), "text": data.texts})
        self._table.create_index("text", config=self._indexes.FTS(with_position=True, remove_stop_words=False))

    def _create(self, columns: dict[str, Any]) -> None:
        self._table = self._db.create_table("items", self._arrow.table(columns))

    def tune(self, setting: tuple[int, int | None]) -> str:
        self._ef, self._refine = setting
        return f"`ef` {self._ef}" + (f", `refine_factor` {self._refine}" if self._refine else "")

    def _tuned(self, search: Any) -> Any:
        search = search.distance_type("cosine").ef(self._ef).limit(K)
        return search.refine_factor(self._refine) if self._refine else search

    def nearest(self, query: Matrix, buckets: int | None = None) -> list[int]:
        search = self._tuned(self._table.search(query, "vector")).select(["number", "_distance"])
        if buckets is not None:
            search = search.where(f"bucket < {buckets}", prefilter=True)
        return search.to_arrow()["number"].to_pylist()

    def batch(self, queries: Matrix) -> list[list[int]]:
        found = self._tuned(self._table.search(queries, "vector")).select(["number", "_distance"]).to_arrow()
        return found.sort_by("query_index")["number"].to_numpy().reshape(-1, K).tolist()

    def matches(self, words: str) -> list[int]:
        search = self._table.search(words, query_type="fts", fts_columns="text").select(["number", "_score"])
        return search.limit(K).to_arrow()["number"].to_pylist()

    def hybrid(self, words: str, query: Matrix) -> list[int]:
        search = self._table.search(None, "vector", "hybrid", fts_columns="text").vector(query).text(words)
        return self._tuned(search).select(["number"]).to_arrow()["number"].to_pylist()


class Tantivy(TextSystem):
    """One writer thread makes one segment, in which a document's address is its number."""

    def __init__(self, folder: Path) -> None:
        self._index = open_index(folder)
        self._searcher = self._index.searcher()

    def load_texts(self, data: VectorSet) -> None:
        self.add(data.texts)

    def add(self, texts: Iterable[str]) -> None:
        add_texts(self._index, texts)
        self._searcher = self._index.searcher()

    def matches(self, words: str) -> list[int]:
        hits = self._searcher.search(self._index.parse_query(words, ["text"]), K, count=False).hits
        return [address.doc for _, address in hits]

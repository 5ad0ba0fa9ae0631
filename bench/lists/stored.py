"""The table ``stored-lists`` of ``bench against``: functions of texts that repeat, and where arrays could lose.

Each version writes its own databases in each run, because the form in which it stores lists is what is compared.
"""

from __future__ import annotations

import gc
import tempfile
from collections.abc import Callable, Generator
from contextlib import contextmanager
from functools import cache, partial
from itertools import cycle
from pathlib import Path
from typing import Any, Final

import memoradb
from bench.against.runner import Run, Stores, Workload
from bench.recall.texts import Texts

from .tagged import CHAINS, NODES, SCANS, Generate, priced, tagged, unique, write_database

FEW_NODES: Final = 10_000
"""The nodes of the databases that are fetched whole, exported or imported."""
FACTS: Final = 3_000

_LISTS: Final = "t.tags, t.codes"
_BY_ID: Final = f"UNWIND $ids AS id MATCH (t:T {{id: id}}) RETURN {_LISTS}"
_ALL: Final = f"MATCH (t:T) RETURN {_LISTS}"
_APPEND: Final = "MATCH (t:T {id: 7}) SET t.tags = t.tags + $item"

CONVERSIONS: Final[dict[str, Callable[[memoradb.Result], Any]]] = {
    "rows": lambda result: result.rows,
    "Arrow": lambda result: [result.to_arrow().shape],
    "pandas": lambda result: [result.to_df().shape],
}
EXPORTS: Final = ("csv", "parquet", "jsonl", "graphml")

MEMORY_OPERATIONS: Final[dict[str, Callable[[Any, Texts, str], object]]] = {
    "recall": lambda memory, texts, fact: memory.recall(texts.question(fact)),
    "context": lambda memory, texts, fact: memory.context(texts.question(fact)),
    "store": lambda memory, texts, fact: memory.store(texts.fact()),
}
"""Each takes the memory, a supply of texts, and a stored fact to ask about."""


def workload(stores: Stores, scale: float) -> Workload:
    """Return the statements, for ``bench against``."""
    count, few = round(NODES * scale), round(FEW_NODES * scale)

    def written(generate: Generate, nodes: int) -> Path:
        folder = Path(tempfile.mkdtemp(dir=stores.scratch))
        write_database(folder, generate(nodes))
        return folder

    @cache
    def opened(generate: Generate, nodes: int, is_changed: bool = False) -> memoradb.Database:
        """``is_changed`` gives the statements that write a database of their own."""
        return stores.enter_context(memoradb.open(written(generate, nodes), durability="relaxed"))

    def ids(nodes: int) -> dict[str, list[int]]:
        return {"ids": [number * 7_919 % count for number in range(1, nodes + 1)]}

    @contextmanager
    def reading(generate: Generate, text: str, parameters: Any = None) -> Generator[Run]:
        db = opened(generate, count)
        yield lambda: db.execute(text, parameters).rows

    @contextmanager
    def fetching(convert: Callable[[memoradb.Result], Any]) -> Generator[Run]:
        db = opened(tagged, few)
        gc.collect()  # otherwise a full pass, which earlier statements have made due, falls into some runs only
        yield lambda: convert(db.execute(_ALL))

    closed = cache(partial(written, tagged, count))

    @contextmanager
    def after_opening(parameters: Any) -> Generator[Run]:
        with memoradb.open(closed(), durability="relaxed") as db:
            yield lambda: db.execute(_BY_ID, parameters).rows

    @contextmanager
    def appending() -> Generator[Run]:
        db = opened(tagged, count, is_changed=True)
        db.execute("MATCH (t:T {id: 7}) SET t.tags = ['first']")
        yield lambda: [db.execute(_APPEND, {"item": f"item {number}"}).rows for number in range(100)]

    @contextmanager
    def exporting(format: str) -> Generator[Run]:
        export = getattr(opened(tagged, few), f"export_{format}")
        with tempfile.TemporaryDirectory(dir=stores.scratch) as folder:
            yield lambda: [(export(Path(folder, f"graph.{format}")).nodes,)]

    @contextmanager
    def importing() -> Generator[Run]:
        table = unique(few)
        with tempfile.TemporaryDirectory(dir=stores.scratch) as folder:
            yield lambda: write_database(Path(folder), table) or []

    texts = Texts(1)
    facts = [texts.fact() for _ in range(round(FACTS * scale))]
    asked = cycle(facts)

    @cache
    def memory() -> Any:
        with memoradb.open(stores.scratch / "memory", durability="relaxed") as db:
            db.memory.store_all([{"content": fact} for fact in facts])
        return stores.enter_context(memoradb.open(stores.scratch / "memory", durability="relaxed")).memory

    @contextmanager
    def remembering(operation: Callable[[Any, Texts, str], object]) -> Generator[Run]:
        call = partial(operation, memory(), texts, next(asked))

        def run() -> list[Any]:
            call()
            return []  # the answers hold ids and times, which differ between the versions

        yield run

    statements: dict[str, Any] = {}
    for title, question in CHAINS.items():
        statements[f"chains, {title}"] = partial(reading, priced, question.cypher)
    for title, question in (CHAINS | {"`IN`": SCANS["strings"]["`IN`"]}).items():
        statements[f"losing, no repeats, {title}"] = partial(reading, unique, question.cypher)
    statements["losing, no repeats, import"] = importing
    statements["losing, 100 appends to one list"] = appending
    for nodes in (1, 600):
        statements[f"losing, read {nodes} by key"] = partial(reading, tagged, _BY_ID, ids(nodes))
        statements[f"losing, read {nodes} by key, after opening"] = partial(after_opening, ids(nodes))
    for form, convert in CONVERSIONS.items():
        statements[f"losing, whole lists, as {form}"] = partial(fetching, convert)
    for format in EXPORTS:
        statements[f"losing, whole lists, export_{format}"] = partial(exporting, format)
    for name, operation in MEMORY_OPERATIONS.items():
        statements[f"losing, memory.{name}"] = partial(remembering, operation)
    return Workload(statements, short_ms=2.0, samples_a_round=2)

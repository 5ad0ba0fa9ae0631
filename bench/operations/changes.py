"""Changes of memories, each beside the nearest job that has nothing extra to do. Figures are processor time."""

from __future__ import annotations

import time
import tracemalloc
from collections.abc import Callable, Iterator
from functools import partial
from importlib import import_module
from itertools import batched
from pathlib import Path
from typing import Any, Final

import numpy as np

import memoradb
from bench.report import Row, alternate
from bench.retrieval.stores import copied
from memoradb.database import Database
from memoradb.exchange.importing import import_source

from .stores import Texts, shuffled_ids, write_sessions

BATCH, SELECTION, HIDDEN, SESSIONS, HISTORY = 1_000, 200, 20, 80, 1_000
CALLS: Final = 20
"""The single changes of one round, whose mean counts."""

Measure = Callable[[], float]


def processor_ms(job: Callable[..., object], *arguments: Any, **options: Any) -> float:
    started = time.process_time()
    job(*arguments, **options)
    return 1e3 * (time.process_time() - started)


def _each(job: Callable[..., object], arguments: Callable[[], tuple[Any, ...]]) -> Measure:
    return lambda: sum(processor_ms(job, *arguments()) for _ in range(CALLS)) / CALLS


def _beside(reference_name: str, reference: Measure, measures: dict[str, Measure]) -> Iterator[Row]:
    """Take turns, after one round that fills the caches."""
    measures = measures | {reference_name: reference}
    alternate(measures, 1)
    took = alternate(measures)
    floor = took.pop(reference_name)
    return (Row(name, figure, floor, reference_name, "ms") for name, figure in took.items())


def replacements(database: Database, texts: Texts) -> Iterator[Row]:
    def store(prefix: str) -> float:
        items = [{"content": texts.sentence(), "key": f"{prefix}{number}"} for number in range(BATCH)]
        return processor_ms(database.memory.store_all, items)

    def replace() -> float:
        store(prefix := texts.id())
        return store(prefix)

    return _beside("with new keys", lambda: store(texts.id()), {f"store {BATCH:,} new texts for known keys": replace})


def _single_changes(database: Database, texts: Texts) -> dict[str, Measure]:
    ids = iter(shuffled_ids(database, of_messages=False))
    return {
        "correct one": _each(database.memory.update, lambda: (next(ids), texts.sentence())),
        "remove one as wrong": _each(database.memory.forget, lambda: (next(ids), "retract")),
    }


def single_changes(database: Database, texts: Texts) -> Iterator[Row]:
    store = _each(database.memory.store, lambda: (texts.sentence(),))
    return _beside("store one", store, _single_changes(database, texts))


def selections(database: Database, texts: Texts) -> Iterator[Row]:
    memory = database.memory
    chosen = map(list, batched(shuffled_ids(database, of_messages=True), SELECTION, strict=False))

    def revive() -> float:
        memory.forget(ids := next(chosen), "archive")
        return processor_ms(memory.revive, ids)

    measures = {
        f"remove {SELECTION} messages as wrong": lambda: processor_ms(memory.forget, next(chosen), "retract"),
        f"hide {SELECTION}": lambda: processor_ms(memory.forget, next(chosen), "hide"),
        f"move {SELECTION}": lambda: processor_ms(memory.move, next(chosen), project="app0"),
        f"revive {SELECTION}": revive,
        f"undo the pinning of {SELECTION}": lambda: processor_ms(memory.undo, memory.pin(next(chosen)).transaction),
    }
    return _beside(f"pin {SELECTION}", lambda: processor_ms(memory.pin, next(chosen)), measures)


def sessions(database: Database, texts: Texts) -> Iterator[Row]:
    def imported(count: int, turns: int) -> float:
        folder = write_sessions(Path(str(database.path)).with_name(texts.id()), count, turns, texts)
        return processor_ms(import_source, database, folder)

    short = {f"import {SESSIONS} sessions of 10 turns": partial(imported, SESSIONS, 10)}
    return _beside("one session with as many", partial(imported, 1, 10 * SESSIONS), short)


def whole_history(database: Database, texts: Texts) -> Iterator[Row]:
    def with_history() -> float:
        history, add = texts.turns(HISTORY // 2), partial(database.memory.add, session=texts.id())
        add(history)
        return _each(add, lambda: (history.extend(texts.turns()) or history,))()

    alone = _each(partial(database.memory.add, session="alone"), lambda: (texts.turns(),))
    return _beside("the turn alone", alone, {f"add a turn with its history of {HISTORY:,} messages": with_history})


def rows(store: Path, texts: Texts) -> Iterator[Row]:
    """Measure each group on a copy of its own."""
    for group in (replacements, single_changes, selections, sessions, whole_history):
        with copied(store) as copy, memoradb.open(copy) as database:
            yield from group(database, texts)
    with copied(store) as first, copied(store) as second, memoradb.open(first) as one, memoradb.open(second) as other:
        other.memory.forget(shuffled_ids(other, of_messages=False)[:HIDDEN], "hide")
        plain, hiding = (_each(partial(db.memory.add, session="s"), lambda: (texts.turns(),)) for db in (one, other))
        yield from _beside("with none", plain, {f"add a turn, with {HIDDEN} hidden memories": hiding})


def erasure_preview(small: Path, large: Path) -> Row:
    """Measure what the preview of an erasure allocates at most."""

    def peak_mb(store: Path) -> float:
        with copied(store) as copy, memoradb.open(copy) as database:
            database.memory.store("The spare key is under the zebrafinch feeder.")
            database.memory.erase(text="zebrafinch", dry_run=True)  # loads the code
            tracemalloc.start()
            database.memory.erase(text="zebrafinch", dry_run=True)
            peak = tracemalloc.get_traced_memory()[1]
            tracemalloc.stop()
        return peak / 1e6

    return Row("preview an erasure in a store of eight times the size", peak_mb(large), peak_mb(small), "in this", "MB")


def beside_chroma(store: Path, texts: Texts) -> Iterator[Row]:
    """Correct and remove the same texts in Chroma, which is given a vector of 384 dimensions for each."""
    chromadb, chance = import_module("chromadb"), np.random.default_rng(1)
    with copied(store) as copy, memoradb.open(copy) as database:
        client = chromadb.PersistentClient(copy.with_name("chroma"), chromadb.Settings(anonymized_telemetry=False))
        collection = client.create_collection("memories", embedding_function=None)
        stored = database.execute("MATCH (m:Memory) RETURN m.id, m.content").rows
        for part in batched(stored, client.get_max_batch_size(), strict=False):
            collection.add(
                [id for id, _ in part], chance.random((len(part), 384)), documents=[text for _, text in part]
            )
        ids, ours = iter(shuffled_ids(database, of_messages=False)), _single_changes(database, texts)
        update = _each(collection.update, lambda: (next(ids), chance.random((1, 384)), None, texts.sentence()))
        theirs = {"Chroma's update": update, "Chroma's delete": _each(collection.delete, lambda: ([next(ids)],))}
        for (name, measure), reference in zip(ours.items(), theirs.items(), strict=True):
            yield from _beside(*reference, {f"{name}, beside Chroma": measure})

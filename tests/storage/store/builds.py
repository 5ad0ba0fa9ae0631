"""Hold up the builds of indexes, or wait for them."""

from __future__ import annotations

import threading

import memoradb
from memoradb.storage.engine import Engine
from memoradb.storage.store.index_builder import IndexBuilder


class Gate:
    """Blocks a build until the gate is opened."""

    def __init__(self, engine: Engine) -> None:
        self.reached = threading.Event()
        self.opened = threading.Event()
        builder = IndexBuilder(
            engine.store,
            engine.writer_lock,
            engine.supervisor,
            rows_min=100,
            memory=engine.memory,
            on_built=lambda: None,
            on_rebuilt=lambda: None,
        )
        builder.pace = self._wait
        engine.store.builder = builder

    def _wait(self, rows: int) -> None:
        self.reached.set()
        assert self.opened.wait(30)


def finish_builds(db: memoradb.Database) -> None:
    """Wait for the running builds without starting any."""
    builder = db.storage.store.builder
    assert builder is not None and builder.wait(lambda: not builder.is_building(None), 30)

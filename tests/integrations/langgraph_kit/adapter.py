"""Runs LangGraph's store tests with ``MemoraDBStore`` in place of its stores. The arguments are pytest's.

The tests' sleeps advance a manual clock, so that expiry does not depend on the machine's speed.
"""

import asyncio
import sys
import tempfile
from contextlib import asynccontextmanager, contextmanager
from types import SimpleNamespace

import pytest
from langgraph.store import memory, sqlite

from memoradb.core.clock import ManualClock
from memoradb.integrations.langgraph import MemoraDBStore

CLOCK = ManualClock(10**18)
LEFT_OUT = {
    # These use no store, or only a mock of their own.
    "checkpoint/test_store/test_get_text_at_path",
    "checkpoint/test_store/test_async_batch_store",
    "checkpoint/test_store/test_async_batch_store_handles_cancellation",
    # These inspect SQL text or SQLite's tables.
    "checkpoint-sqlite/test_store/test_escape_glob_literal",
    "checkpoint-sqlite/test_store/test_list_namespaces_prefix_uses_indexable_condition",
    "checkpoint-sqlite/test_store/test_namespace_match_pattern",
    "checkpoint-sqlite/test_store/test_nonnull_migrations",
    "checkpoint-sqlite/test_store/test_vector_store_initialization",
    # These expect an error for what works here: quotes in a filter's key, and synchronous calls in an event loop.
    "checkpoint-sqlite/test_store/test_sql_injection_vulnerability",
    "checkpoint-sqlite/test_async_store/test_no_running_loop",
}


class Store(MemoraDBStore):
    @classmethod
    @contextmanager
    def from_conn_string(cls, name, index=None, ttl=None):
        index = index and {"fields": index.get("text_fields"), **index}
        ttl = ttl and {"refresh_on_read": False, **ttl}  # the SQLite store's default; BaseStore documents True
        with (
            tempfile.TemporaryDirectory() as folder,
            cls(None if name == ":memory:" else folder, index=index, ttl=ttl, clock=CLOCK) as store,
        ):
            yield store

    def setup(self):
        """The store needs neither a setup nor a sweeper thread."""

    start_ttl_sweeper = stop_ttl_sweeper = setup


class AsyncStore:
    def __init__(self, store):
        self._store = store

    @classmethod
    @asynccontextmanager
    async def from_conn_string(cls, name, **settings):
        with Store.from_conn_string(name, **settings) as store:
            yield cls(store)

    def __getattr__(self, name):
        found = getattr(self._store, name)
        return awaitable(found) if name == "setup" or "sweep" in name else found


def awaitable(function):
    async def call(*arguments):
        return function(*arguments)

    return call


def sleep(seconds):
    CLOCK.advance(round(seconds * 1e9))


def pytest_collection_modifyitems(config, items):
    left_out = [i for i in items if f"{i.path.parts[-3]}/{i.path.stem}/{i.originalname}" in LEFT_OUT]
    config.hook.pytest_deselected(items=left_out)
    items[:] = [item for item in items if item not in left_out]
    for item in items:
        if item.path.parts[-3] == "checkpoint-sqlite":
            item.module.time = SimpleNamespace(sleep=sleep)
            item.module.asyncio = SimpleNamespace(**vars(asyncio) | {"sleep": awaitable(sleep)})


if __name__ == "__main__":
    memory.InMemoryStore = MemoraDBStore
    sqlite.SqliteStore = Store
    sqlite.AsyncSqliteStore = sqlite.aio.AsyncSqliteStore = AsyncStore
    options = ["-q", "-o", "addopts=", "-o", "markers=flaky", "--asyncio-mode=auto", "-p", "no:cacheprovider"]
    options += ["-o", "asyncio_default_fixture_loop_scope=function"]
    sys.exit(pytest.main([*options, *sys.argv[1:]], plugins=[sys.modules[__name__]]))

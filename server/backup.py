"""``serve --backup``: keep a target in step with the database, and offer it to clients."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, Callable, Generator
from contextlib import asynccontextmanager, contextmanager, suppress
from functools import partial

from memoradb.backup.api import Backup, on_disk
from memoradb.backup.follower import Follower, Status
from memoradb.backup.procedures import Offer
from memoradb.core.errors import DiskFull, TargetUnavailable
from memoradb.database import Database
from memoradb.storage.engine import Engine

from .config import ServerConfig


@asynccontextmanager
async def following(
    directory: str | None, config: ServerConfig, storage: Engine | None = None
) -> AsyncGenerator[Callable[[], Status] | None]:
    """Back up continuously during the block, and once more at its end. Yield the source of the status, if any.

    ``storage`` is the directory's engine, if this process has it.

    Raises:
        MemoraDBError: a setting, such as the key, is wrong. A target that is away or full is only retried.
    """
    if config.backup is None:
        yield None
        return
    path = on_disk(directory)
    backup = Backup(config.backup, key=config.backup_key)
    connect = partial(backup.connect, path, gentle=True)
    committed = None if storage is None else lambda: storage.position
    supervisor = None if storage is None else storage.supervisor
    follower = Follower(
        path, connect, committed, location=backup.location, keep=config.backup_keep, supervisor=supervisor
    )
    with suppress(TargetUnavailable, DiskFull):
        await asyncio.to_thread(connect, retries=False)
    follower.start()
    try:
        yield follower.status
    finally:
        await asyncio.to_thread(follower.stop)


@contextmanager
def offering(database: Database, config: ServerConfig) -> Generator[None]:
    """Let the ``backup`` procedures use the configured target during the block."""
    assert config.backup is not None
    offer = Offer(Backup(config.backup, key=config.backup_key), config.restore_directory)
    database.backend.local().backup_offers.append(offer)
    try:
        yield
    finally:
        database.backend.local().backup_offers.remove(offer)

"""Notice a write that commits by itself while the same thread or task is inside a transaction's block.

``sqlite3`` makes such a write part of the transaction, so programs expect that here too. But it is neither rolled back
nor undone before a retry, and it can conflict with the transaction around it.
"""

from __future__ import annotations

import sys
from collections.abc import Generator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from threading import get_ident
from typing import Final

from memoradb.core.errors import TransactionWarning, WriteConflict
from memoradb.core.warning import warn_caller

_WARNING: Final = (
    "This write has committed by itself, although it stands inside a transaction's block. A rollback does not undo "
    "it, and a retry repeats it. Use the transaction's `tx.execute` or `tx.memory` instead. If the write should commit "
    "by itself, as an import always does, put it into `with db.outside_transaction():`."
)


class Block:
    """The time in which one thread or task has a transaction open in a ``with`` statement, or for a function."""

    __slots__ = ("identity", "is_open", "owner", "positions")

    def __init__(self, identity: object) -> None:
        """Open a block on the database with this ``Settings.identity``."""
        self.identity, self.owner, self.is_open = identity, _thread_and_task(), True
        self.positions: set[int] = set()
        """The log positions of the writes that have committed by themselves inside it."""
        # A framework may leave a block in another context than it entered, so ended ones are dropped only here.
        OPEN_BLOCKS.set((*[block for block in OPEN_BLOCKS.get() if block.is_open], self))

    def has_caused(self, conflict: WriteConflict) -> bool:
        """Return whether only writes inside this block can have caused a conflict."""
        return bool(conflict.rivals) and self.positions.issuperset(conflict.rivals or ())


OPEN_BLOCKS: Final[ContextVar[tuple[Block, ...]]] = ContextVar("open_blocks", default=())
"""The blocks of this context. New tasks and some threads inherit it, so each block also knows its owner."""

_DELIBERATE: Final[ContextVar[tuple[Block, ...]]] = ContextVar("deliberate", default=())
"""The blocks in which writes that commit by themselves are meant to."""


def _thread_and_task() -> tuple[int, int]:
    task = None
    if (asyncio := sys.modules.get("asyncio")) is not None:
        with suppress(RuntimeError, AttributeError):  # no loop is running, or the module is still being imported
            task = asyncio.current_task()
    return get_ident(), id(task)


def own_blocks(identity: object) -> list[Block]:
    """Return the blocks that the calling thread or task has open on a database."""
    blocks = [block for block in OPEN_BLOCKS.get() if block.is_open and block.identity is identity]
    if not blocks:
        return blocks
    owner = _thread_and_task()
    return [block for block in blocks if block.owner == owner]


def note_commit(identity: object, position: int) -> None:
    """Record a commit in the caller's blocks, and warn unless it is deliberate."""
    blocks = own_blocks(identity)
    for block in blocks:
        block.positions.add(position)
    if any(block not in _DELIBERATE.get() for block in blocks):
        warn_caller(_WARNING, TransactionWarning)


@contextmanager
def deliberately() -> Generator[None]:
    """Let writes commit by themselves inside the blocks that are open now, without a warning."""
    token = _DELIBERATE.set(OPEN_BLOCKS.get())
    try:
        yield
    finally:
        _DELIBERATE.reset(token)

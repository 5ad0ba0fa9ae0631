"""Find the transaction that a call through the database joins: that of the innermost block around the call.

As in ``sqlite3``, ``db`` means the transaction inside its ``with`` block or its function. That holds only for the
thread or task that opened the block. Others that inherit its context, such as a task that it starts, run beside the
block and may outlive it. They can neither join it safely, nor write behind its back.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from threading import get_ident
from types import MethodType
from typing import Any, Final, cast
from weakref import ref

from memoradb.core.errors import TransactionClosed, TransactionError


class Block:
    """The time in which one thread or task has a transaction open in a ``with`` statement, or for a function."""

    __slots__ = ("_holder", "_owner", "_pid", "identity")

    def __init__(self, identity: object, holder: object) -> None:
        """Prepare a block on the database with this ``Settings.identity``.

        ``holder`` is its transaction, or a method of that. The block ends at the latest when the holder is dropped.
        """
        self.identity = identity
        self._holder: ref[object] | None = ref(holder)
        self._owner = _thread_and_task()
        self._pid = os.getpid()

    def begin(self) -> None:
        """Let the calls of this context join."""
        OPEN_BLOCKS.set((*_open_blocks(), self))

    @property
    def transaction(self) -> Any:
        """Its ``Transaction``, or None once the block has ended."""
        holder = self._holder and self._holder()
        return holder.__self__ if isinstance(holder, MethodType) else holder

    def end(self) -> None:
        """Let no further call join."""
        self._holder = None

    @property
    def is_open(self) -> bool:
        """Whether the block is still running in this process."""
        return self.transaction is not None and self._pid == os.getpid()

    @property
    def is_own(self) -> bool:
        """Whether the calling thread or task has opened the block, and not only inherited it."""
        return self._owner == _thread_and_task()


def watched_exit[Exit: Callable[..., None]](function: Exit) -> Exit:
    """Decorate ``__exit__``, so that a block can tell whether its ``with`` statement is still running.

    Ctrl-C can raise at the very start of ``__exit__``. The block would then stay open, and swallow all later writes.
    But the statement drops the bound method in any case, so the instance keeps a weak reference to it in ``_exit``.
    """
    return cast("Exit", _WatchedExit(function))


class _WatchedExit:
    def __init__(self, function: Callable[..., None]) -> None:
        self._function = function

    def __get__(self, instance: Any, owner: type) -> Callable[..., None]:
        if instance is None:
            return self._function
        method = MethodType(self._function, instance)
        instance._exit = ref(method)
        return method


OPEN_BLOCKS: Final[ContextVar[tuple[Block, ...]]] = ContextVar("open_blocks", default=())
"""The blocks of this context, innermost last. Some have ended, since one can be left in another context."""


def _thread_and_task() -> tuple[int, int]:
    task = None
    if (asyncio := sys.modules.get("asyncio")) is not None:
        with suppress(RuntimeError, AttributeError):  # no loop is running, or the module is still being imported
            task = asyncio.current_task()
    return get_ident(), id(task)


def _open_blocks() -> tuple[Block, ...]:
    return tuple(block for block in OPEN_BLOCKS.get() if block.is_open)


def innermost_block(identity: object) -> Block | None:
    """Return the innermost open block of a database in this context, which may be another thread's or task's."""
    blocks = _open_blocks()
    if not blocks:
        OPEN_BLOCKS.set(())  # later statements then need no search
    return next((block for block in reversed(blocks) if block.identity is identity), None)


@contextmanager
def outside_blocks(identity: object) -> Generator[None]:
    """Hide the blocks of a database that are open now."""
    before = OPEN_BLOCKS.get()
    try:
        OPEN_BLOCKS.set(tuple(block for block in before if block.identity is not identity))
        yield
    finally:
        OPEN_BLOCKS.set(before)


def cannot_join(what: str) -> TransactionError:
    """Build the error for work that cannot be part of the transaction whose block it is called in."""
    return TransactionError(
        f"{what} cannot be part of the transaction that is open here. It was not begun.",
        hint="Call it before or after the transaction's block, or inside `with db.outside_transaction():`.",
        kind="TransactionError",
        detail="CannotJoin",
    )


def inherited_block() -> TransactionError:
    """Build the error for a write of a thread or task that was started inside another's block."""
    return TransactionError(
        "This thread or task was started inside a transaction's block, which it cannot join. Nothing was written.",
        hint="Write through the transaction itself, as in `tx.execute`. If the write should commit by itself, put it "
        "into `with db.outside_transaction():`.",
        kind="TransactionError",
        detail="InheritedBlock",
    )


def ended_block() -> TransactionClosed:
    """Build the error for a write in a block whose transaction was committed or rolled back before the block's end."""
    return TransactionClosed(
        "The transaction of this block was already committed or rolled back. Nothing was written.",
        hint="Write after the block, or inside `with db.outside_transaction():`.",
    )

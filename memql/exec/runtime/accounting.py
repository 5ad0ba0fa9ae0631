"""Count the large values of a statement against its memory limit, in either engine."""

from __future__ import annotations

from collections.abc import Callable
from traceback import clear_frames

from memoradb.core.errors import Cancelled, DeadlineExceeded, MemoraDBError
from memoradb.core.scalars.allocation import LEDGER, Ledger

from .context import Context


def accounted[*Arguments, Result](
    context: Context, work: Callable[[*Arguments], Result], *arguments: *Arguments
) -> Result:
    """Run operators or a compiled function with a ledger for their large values, and then free those gradually."""
    previous = LEDGER.set(ledger := Ledger(context))
    try:
        return work(*arguments)
    except (MemoraDBError, MemoryError) as error:
        clear_frames(error.__traceback__)  # otherwise whoever keeps the error keeps the operators' memory
        if isinstance(error.__context__, Cancelled | DeadlineExceeded):  # plan feedback was cancelled too
            clear_frames(error.__context__.__traceback__)
        raise
    finally:
        LEDGER.reset(previous)
        if ledger.bytes:
            context.memo.clear()
            context.memo.evictable.clear()
            ledger.sweep()

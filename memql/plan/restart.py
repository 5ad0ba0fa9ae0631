"""Whether a statement may run again. The binder derives this, and ``memql.attempts`` acts on it.

Each occasion for another run needs at least this level:

    AFTER_CONFLICT   a waiting writer has taken the lock, and committed
    WHEN_USEFUL      it wrote an element whose writers take turns; a long read moves to another process
    ANY_TIME         its draft or its compiled function gave up; it overran its budget on a server's event loop

A statement with an external function, such as ``ai.embedding``, has the level ``AFTER_CONFLICT``. It gives up the
writer lock before it waits. An explicit transaction that fails validation is the client's to repeat.
``tests/golden/concurrency/`` shows each case as a script.
"""

from enum import IntEnum


class Restart(IntEnum):
    """The occasions on which a statement may be taken back and run again. Each level includes the lower ones."""

    NEVER = 0
    """It commits while it runs, or calls a procedure that is not repeatable. From then on it keeps the writer lock."""
    AFTER_CONFLICT = 1
    """It acts outside the database, so it records its reads, and runs again only if another writer changes those.

    A LOAD CSV in a nested statement lowers the level too late for the first run to record.
    """
    WHEN_USEFUL = 2
    """It has no outside effect, but it may block or take long to commit. It can take turns and move to a reader."""
    ANY_TIME = 3
    """It can be stopped at any point, so an event loop may try it."""

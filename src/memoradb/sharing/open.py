"""``memoradb.open``: the database in a directory, whichever process has it open."""

from __future__ import annotations

import os
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from memoradb import database
from memoradb.core.clock import Clock, SystemClock
from memoradb.core.errors import ConfigurationError
from memoradb.core.limits import HISTORY_VIEW_BYTES
from memoradb.core.rng import Random, SystemRandom
from memoradb.database import Database
from memoradb.storage.memory_limit import DEFAULT_LIMIT

from .attach import attach
from .claim import Claim
from .door import Door

if TYPE_CHECKING:
    from memoradb.memory.embed.embedder import Embedder, EmbeddingFunction


def open(
    path: str | os.PathLike[str] | None = None,
    *,
    durability: str = "strict",
    history: str = "all",
    create: bool = True,
    memory_limit: int | str | None = DEFAULT_LIMIT,
    history_cache: int = HISTORY_VIEW_BYTES,
    clock: Clock | None = None,
    random: Random | None = None,
    embedder: Embedder | EmbeddingFunction | None = None,
) -> Database:
    """Open the database in directory ``path``, making it where there is none; None is one in memory.

    Where another process has the directory open, that one does the work, and this one takes over when it ends. The
    other's ``durability``, ``history`` and ``memory_limit`` hold until then.

    Close it, or use it as a context manager: closing writes a checkpoint, from which the next start is fast.

    Args:
        path: the data directory.
        durability: ``strict`` (a commit returns once it is on disk), ``group`` (likewise, waiting briefly for
            company), ``relaxed`` (returns at once; a crash may lose the last moments).
        history: how much of the past is kept: ``all``, a duration (``"36h"``, ``"7d"``) or bytes of log (``"10GB"``).
        create: make the directory where it does not exist.
        memory_limit: what the graph and open transactions may take together, as bytes, ``"4GB"`` or ``"80%"`` of the
            machine's memory; a write that would need more fails. None: no limit.
        history_cache: bytes that states of the past may take in memory for the next who asks for them.
        clock: where time comes from.
        random: where randomness comes from.
        embedder: a function that takes a list of texts and returns a vector for each. Memories get theirs beside the
            work of others, in the process that has the database open; without one, they are found by their words.

    Raises:
        DatabaseLocked: another process has it open and cannot be joined; the message says why.
        ForeignDirectory: the directory holds something else.
        CorruptionError: a file fails its checksum.
        ConfigurationError: an unknown durability or history, an empty path, or a table of costs that cannot be read.

    >>> import memoradb, tempfile
    >>> with tempfile.TemporaryDirectory() as folder:
    ...     with memoradb.open(folder + "/graph") as db:
    ...         _ = db.execute("CREATE (:Note {text: 'remember me'})")
    ...     with memoradb.open(folder + "/graph") as db:
    ...         db.execute("MATCH (n:Note) RETURN n.text").value()
    'remember me'
    """
    settings = {
        "durability": durability,
        "history": history,
        "create": create,
        "memory_limit": memory_limit,
        "history_cache": history_cache,
        "clock": clock,
        "random": random,
        "embedder": embedder,
    }
    if path is None:
        return database.open_here(None, **settings)
    where = os.fspath(path)
    if where == "":
        raise ConfigurationError("The path of a database is not empty.", hint="None opens one in memory.")
    found = attach(where, "wire", partial(hold, where, **settings))
    if isinstance(found, Database):
        return found
    from .joined import JoinedDatabase

    with ExitStack() as stack:
        stack.enter_context(found)
        # Settings count when this process takes over, and where it is then may be another directory than now.
        database.open_here(None, **settings).close()
        open_later = partial(hold, str(Path(where).absolute()), **settings)
        joined = JoinedDatabase(where, open_later, found, clock or SystemClock(), random or SystemRandom())
        stack.pop_all()
    return joined


def hold(directory: str, claim: Claim | None = None, **settings: Any) -> Database:
    """Open a directory in this process, and let others join; the arguments are those of ``open``.

    ``claim``: on the directory, where this process has one. It is gone afterwards, whatever happens.

    Raises:
        DatabaseLocked: another process has it open.
        MemoraDBError: as ``open``.
    """
    door = claim.door if claim else Door()
    try:
        held = database.open_here(directory, note=door.note, lock=claim.lock if claim else None, **settings)
    except BaseException:
        if claim:
            claim.release()
        door.close()
        raise
    held.closing = door
    door.open(held)
    return held

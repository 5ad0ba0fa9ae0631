"""Preload the modules that a holder needs."""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from memoradb.database import Database


def warm_up(database: Database) -> None:
    """Load what a session's start and its first prompt need of a store."""
    database.execute("CALL memory.remind('load what the first prompt needs', {brief: true})")


@cache
def get_ready() -> None:
    """Import the modules that serve joiners and run common statements. Takes about 0.1 seconds, once.

    Next to a busy thread this takes many times longer, because the imports reacquire the GIL after each of a hundred
    file reads. A holder therefore calls it before admitting waiting joiners.
    """
    import memoradb.server.wire.listener
    import memoradb.sharing.host  # noqa: F401
    from memoradb.core.lazy_modules import import_lazy_modules
    from memoradb.database import open_here

    import_lazy_modules()
    with open_here(None) as database:
        database.execute("MERGE (n:Note {text: $text}) SET n.read = true RETURN n.text ORDER BY n.text", {"text": ""})
        database.execute("MATCH (n:Note) WHERE n.text = $text RETURN count(*)", {"text": ""})

"""MemoraDB: a graph, vector and text database that is the long-term memory of a language model.

``memoradb.open(path)`` opens an embedded database, and ``memoradb.connect(url)`` connects to a server. Public names are
imported on first use, so ``import memoradb`` is nearly free.

The Python API is in ``database`` and ``result``. ``sharing`` lets processes share a directory, ``bulk`` imports and
exports files, ``cli`` is the command line and ``sample`` builds the sample graph. ARCHITECTURE.md covers the engine.
"""

from memoradb.core.version import __version__

TYPE_CHECKING = False  # importing ``typing`` would nearly double the time that a hook takes
if TYPE_CHECKING:
    from typing import Any

    from memoradb.backup.api import Backup as Backup
    from memoradb.core.errors import MemoraDBError as MemoraDBError
    from memoradb.core.errors import QueryWarning as QueryWarning
    from memoradb.core.origin import Origin as Origin
    from memoradb.database import Database as Database
    from memoradb.remote.tables import tables as tables
    from memoradb.result import Record as Record
    from memoradb.result import Result as Result
    from memoradb.server.client import connect as connect
    from memoradb.sharing.open import open as open

_HOMES = {
    "Backup": "memoradb.backup.api",
    "Database": "memoradb.database",
    "MemoraDBError": "memoradb.core.errors",
    "Origin": "memoradb.core.origin",
    "QueryWarning": "memoradb.core.errors",
    "Record": "memoradb.result",
    "Result": "memoradb.result",
    "connect": "memoradb.server.client",
    "open": "memoradb.sharing.open",
    "tables": "memoradb.remote.tables",
}

__all__ = [
    "Backup",
    "Database",
    "MemoraDBError",
    "Origin",
    "QueryWarning",
    "Record",
    "Result",
    "__version__",
    "connect",
    "open",
    "tables",
]


def __getattr__(name: str) -> "Any":
    if name in _HOMES:
        from importlib import import_module

        from memoradb.core.garbage import tenured

        with tenured():
            value = getattr(import_module(_HOMES[name]), name)
        globals()[name] = value
        return value
    raise AttributeError(f"module 'memoradb' has no attribute {name!r}")


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__} - {"TYPE_CHECKING"})

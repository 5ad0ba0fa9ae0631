"""MemoraDB: a graph, vector and text database that is the long-term memory of a language model.

``memoradb.open(path)`` opens an embedded database, and ``memoradb.connect(url)`` connects to a server. Public names are
imported on first use, so ``import memoradb`` is nearly free.

The Python API is in ``database``, ``transaction`` and ``result``. ``sharing`` lets handles and processes share a
directory, ``bulk`` imports and exports files, ``cli`` is the command line and ``sample`` builds the sample graph.
ARCHITECTURE.md covers the engine.
"""

from memoradb.core.version import __version__

TYPE_CHECKING = False  # importing ``typing`` would nearly double the time that a hook takes
if TYPE_CHECKING:
    from typing import Any

    from memoradb.backup.api import Backup as Backup
    from memoradb.backup.sender import BackedUp as BackedUp
    from memoradb.bulk.export.graph_export import Exported as Exported
    from memoradb.bulk.loading.graph_import import Imported as Imported
    from memoradb.bulk.loading.updating.counts import Updated as Updated
    from memoradb.core.counters import Counters as Counters
    from memoradb.core.errors import *  # noqa: F403
    from memoradb.core.errors import MemoraDBError, QueryWarning
    from memoradb.core.origin import Origin as Origin
    from memoradb.core.scalars.spatial import Point as Point
    from memoradb.core.scalars.vectors import Vector as Vector
    from memoradb.core.temporal.datetimes import Date as Date
    from memoradb.core.temporal.datetimes import DateTime as DateTime
    from memoradb.core.temporal.datetimes import Duration as Duration
    from memoradb.core.temporal.datetimes import LocalDateTime as LocalDateTime
    from memoradb.core.temporal.datetimes import LocalTime as LocalTime
    from memoradb.core.temporal.datetimes import Time as Time
    from memoradb.core.values import Node as Node
    from memoradb.core.values import Path as Path
    from memoradb.core.values import Relationship as Relationship
    from memoradb.database import Database as Database
    from memoradb.memory.memory import Memory as Memory
    from memoradb.memql.changes import Change as Change
    from memoradb.memql.changes import CommittedChanges as CommittedChanges
    from memoradb.memql.notifications import Notification as Notification
    from memoradb.memql.options import Options as Options
    from memoradb.memql.result import Summary as Summary
    from memoradb.remote.tables import tables as tables
    from memoradb.result import Record as Record
    from memoradb.result import Result as Result
    from memoradb.server.client import connect as connect
    from memoradb.sharing.open import open as open
    from memoradb.transaction import Transaction as Transaction

_HOMES = {
    "BackedUp": "memoradb.backup.sender",
    "Backup": "memoradb.backup.api",
    "Change": "memoradb.memql.changes",
    "CommittedChanges": "memoradb.memql.changes",
    "Counters": "memoradb.core.counters",
    "Database": "memoradb.database",
    "Date": "memoradb.core.temporal.datetimes",
    "DateTime": "memoradb.core.temporal.datetimes",
    "Duration": "memoradb.core.temporal.datetimes",
    "Exported": "memoradb.bulk.export.graph_export",
    "Imported": "memoradb.bulk.loading.graph_import",
    "Updated": "memoradb.bulk.loading.updating.counts",
    "LocalDateTime": "memoradb.core.temporal.datetimes",
    "LocalTime": "memoradb.core.temporal.datetimes",
    "Memory": "memoradb.memory.memory",
    "Node": "memoradb.core.values",
    "Notification": "memoradb.memql.notifications",
    "Options": "memoradb.memql.options",
    "Origin": "memoradb.core.origin",
    "Path": "memoradb.core.values",
    "Point": "memoradb.core.scalars.spatial",
    "Record": "memoradb.result",
    "Relationship": "memoradb.core.values",
    "Result": "memoradb.result",
    "Summary": "memoradb.memql.result",
    "Time": "memoradb.core.temporal.datetimes",
    "Transaction": "memoradb.transaction",
    "Vector": "memoradb.core.scalars.vectors",
    "connect": "memoradb.server.client",
    "open": "memoradb.sharing.open",
    "tables": "memoradb.remote.tables",
}
"""The module of each public name, apart from the errors and warnings, which are all in ``core.errors``."""

# The later names are left out, so that ``import *`` does not replace a program's own ``Path`` or ``Node``.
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


def _errors() -> list[str]:
    from memoradb.core import errors

    return [name for name, value in vars(errors).items() if isinstance(value, type) and issubclass(value, Exception)]


def __getattr__(name: str) -> "Any":  # noqa: UP037 (``inspect`` would look the name up)
    # Python also asks for a submodule before it imports one, and that must load nothing else.
    if name not in _HOMES and not (name[:1].isupper() and name in _errors()):
        raise AttributeError(f"module 'memoradb' has no attribute {name!r}")
    from importlib import import_module

    from memoradb.core.ram.garbage import tenured

    with tenured():
        value = getattr(import_module(_HOMES.get(name, "memoradb.core.errors")), name)
    globals()[name] = value
    return value


def __dir__() -> list[str]:
    return sorted({*globals(), *_HOMES, *_errors()} - {"TYPE_CHECKING"})

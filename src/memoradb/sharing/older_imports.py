"""Keep a holder of the last release from importing what it would misread.

The holder reads the sources itself. Release 0.8.0 knows no relational databases, and takes a Delta or Iceberg table for
a folder of files, with its deleted rows.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from memoradb.core.errors import ArgumentError
from memoradb.core.version import is_older

from .holder import Holder

RELEASE: Final = (0, 9, 0)
"""The first release that reads these sources."""
ADDED_OPTIONS: Final = {"import_plan": {"database"}}
"""The arguments of each import that an earlier holder lacks."""
_SOURCES: Final = ("path", "table", "directory", "nodes", "relationships")


def check_import(holder: Holder, operation: str, arguments: Mapping[str, Any]) -> None:
    """Raise ``ArgumentError`` if an operation is an import that the holder is too old for."""
    if not operation.startswith("import_") or not is_older(holder.version, RELEASE):
        return
    if lacking := _find_lacking(operation, arguments):
        raise ArgumentError(
            f"Process {holder.pid} has the database open. It is MemoraDB {holder.version}, which lacks {lacking}.",
            hint="End or upgrade that process, and run the import again.",
        )


def _find_lacking(operation: str, arguments: Mapping[str, Any]) -> str | None:
    """Name what an import needs of a holder beyond the last release."""
    from memoradb.bulk.databases.addresses import database_among
    from memoradb.bulk.file_groups import covers_versioned_table
    from memoradb.bulk.plan_file import load

    if added := ADDED_OPTIONS.get(operation, set()) & arguments.keys():
        return f"the option `{min(added)}`"
    if operation == "import_plan":
        plan = load(os.fspath(arguments["path"]))
        has_database = plan.settings.database is not None
        paths = [file for entry in plan.tables for file in entry.files]
    else:
        paths = list(_paths_in([arguments.get(name) for name in _SOURCES]))
        has_database = any(map(database_among, paths))
    if has_database:
        return "the import of relational databases"
    if any(map(covers_versioned_table, paths)):
        return "the import of Delta and Iceberg tables"
    return None


def _paths_in(value: object) -> Iterator[str]:
    if isinstance(value, str | os.PathLike):
        yield os.fspath(value)
    elif isinstance(value, Mapping):
        yield from _paths_in(list(value.values()))
    elif isinstance(value, Sequence):
        for item in value:
            yield from _paths_in(item)

"""List the current files of a Delta table with ``deltalake``."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final
from urllib.parse import unquote

from memoradb.core.extras import import_extra

from .stores import Store, joined
from .table_files import TableFile, Version, unreadable, unsupported

LOG: Final = "_delta_log"

_READER_FEATURES: Final = frozenset(
    ("columnMapping", "deletionVectors", "timestampNtz", "v2Checkpoint", "vacuumProtocolCheck", "variantType")
)
"""The features that a table may declare. The first two are refused only where the table uses them."""

_POINTER: Final = "_last_checkpoint"
_LOG_FILE: Final = re.compile(r"(\d{20})\.(json|checkpoint\.[\w.-]+)")


def read_files(store: Store, root: str) -> list[TableFile]:
    """Return the data files of the latest version.

    Raises:
        ArgumentError: the log is damaged, or the table has a feature that changes what its files mean.
    """
    deltalake = import_extra("deltalake", "tables", f"The Delta table {root}")
    pyarrow = import_extra("pyarrow", "tables", f"The Delta table {root}")
    try:
        with _local_log(store, root) as folder:
            table = deltalake.DeltaTable(folder)
            _check_features(table, root)
            version = Version(root, pyarrow.schema(table.schema().to_arrow()))
            actions = pyarrow.table(table.get_add_actions())
    except (deltalake.exceptions.DeltaError, OSError, ValueError, KeyError) as error:
        raise unreadable(root, error) from error
    wanted = [name for name in ("path", "partition", "deletion_vector") if name in actions.column_names]
    files: list[TableFile] = []
    for action in actions.select(wanted).to_pylist():
        if action.get("deletion_vector"):
            raise unsupported(root, "deletion vectors")
        path = unquote(action["path"])
        if not re.match(r"\w+:/", path):  # a shallow clone has the absolute paths of another table
            path = joined(root, path)
        files.append(TableFile.of(store.located(path), version, action.get("partition") or {}))
    return files


def _check_features(table: Any, root: str) -> None:
    if unknown := set(table.protocol().reader_features or ()) - _READER_FEATURES:
        raise unsupported(root, f"the feature {min(unknown)}")
    if table.metadata().configuration.get("delta.columnMapping.mode", "none") != "none":
        raise unsupported(root, "column mapping")


@contextmanager
def _local_log(store: Store, root: str) -> Iterator[str]:
    """Provide a folder with the table's log. That of an object store is copied, from its last checkpoint on.

    The library could fetch it, but with credentials, retries and messages other than those of all our other requests.
    """
    if os.path.isabs(root):
        yield root
        return
    log = joined(root, LOG)
    entries = store.entries(log)
    names: list[str] = []
    first = 0
    if _POINTER in entries:
        first = json.loads(store.read(joined(log, _POINTER)))["version"]
    for name in entries:
        found = _LOG_FILE.fullmatch(name)
        if found and int(found[1]) >= first:
            names.append(name)
    names += [f"_sidecars/{name}" for name in store.entries(joined(log, "_sidecars"))]
    with TemporaryDirectory(prefix="memoradb-delta-") as folder:
        for name in names:
            copy = Path(folder, LOG, name)
            copy.parent.mkdir(parents=True, exist_ok=True)
            copy.write_bytes(store.read(joined(log, name)))
        yield folder

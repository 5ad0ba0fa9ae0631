"""List the current files of an Iceberg table with PyIceberg, without a catalog."""

from __future__ import annotations

import io
import os
import re
from collections.abc import Callable
from itertools import chain
from typing import Any, Final

from memoradb.core.errors import ArgumentError, MemoraDBError
from memoradb.core.extras import import_extra

from .stores import Store, joined
from .table_files import TableFile, Version, unreadable, unsupported

FOLDER: Final = "metadata"

METADATA_FILE: Final = re.compile(r"(?:v(\d+)|(\d+)-[0-9a-f-]{36})(?:\.gz)?\.metadata\.json")
"""The names that Iceberg's specification gives to the versions of a table, without a catalog and with one."""


def read_files(store: Store, root: str, name: str | None = None) -> list[TableFile]:
    """Return the data files of the current snapshot in the metadata file ``name``, by default the newest.

    Raises:
        ArgumentError: the metadata is damaged or ambiguous, or the table has a feature that changes what files mean.
    """
    for module in ("pyarrow", "pyiceberg"):
        import_extra(module, "tables", f"The Iceberg table {root}")
    try:
        return _files(store, root, _metadata(store, root, name or _newest(store, root)))
    except MemoraDBError:
        raise
    except Exception as error:  # its decoders of JSON and Avro have no common class of errors
        raise unreadable(root, error) from error


def _newest(store: Store, root: str) -> str:
    """Return the metadata file with the highest number, unless only the catalog can tell which one is current."""
    numbered: dict[int, list[str]] = {}
    for name in sorted(store.entries(joined(root, FOLDER))):
        if found := METADATA_FILE.fullmatch(name):
            numbered.setdefault(int(found[1] or found[2]), []).append(name)
    newest, *rivals = numbered[max(numbered)]  # a commit that failed may leave its file
    # A table that is dropped and created again counts from zero, beside those files that the old one has kept.
    compared = {
        numbered[min(numbered)][0],
        newest,
        *(name for names in numbered.values() if names[1:] for name in names),
    }
    if rivals or (len(compared) > 1 and len({_metadata(store, root, name).table_uuid for name in compared}) > 1):
        names = chain.from_iterable(numbered.values())
        latest = max(names, key=lambda name: _metadata(store, root, name).last_updated_ms)
        hint = f"Give the path of the metadata file that the catalog names, such as {joined(root, FOLDER)}/{latest}."
        cause = "several versions with the same number" if rivals else "the files of a dropped table beside its own"
        raise ArgumentError(f"The Iceberg table {root} has {cause}.", hint=hint)
    return newest


def _metadata(store: Store, root: str, name: str) -> Any:
    from pyiceberg.serializers import FromInputFile

    file: Any = _Input(store, joined(root, f"{FOLDER}/{name}"))
    return FromInputFile.table_metadata(file)


def _files(store: Store, root: str, metadata: Any) -> list[TableFile]:
    from pyiceberg.manifest import DataFileContent, FileFormat

    def located(path: str) -> str:
        """Iceberg's paths are absolute, and the table may have been moved or copied."""
        written_at = f"{metadata.location.rstrip('/')}/"
        if path.startswith(written_at):
            return joined(root, path.removeprefix(written_at))
        return store.located(path)

    version = _version(root, metadata)
    snapshot = metadata.current_snapshot()
    reader = _Reader(store, located)
    files: list[TableFile] = []
    for manifest in snapshot.manifests(reader) if snapshot else ():
        columns = _identity_columns(metadata.specs()[manifest.partition_spec_id], version)
        for entry in manifest.fetch_manifest_entry(reader, discard_deleted=True):
            file = entry.data_file
            if file.content != DataFileContent.DATA:
                raise unsupported(root, "delete files or deletion vectors")
            if file.file_format != FileFormat.PARQUET:
                raise unsupported(root, f"data files in {file.file_format.name}")
            partition = {name: file.partition[position] for position, name in columns.items()}
            files.append(TableFile.of(located(file.file_path), version, partition))
    return files


def _version(root: str, metadata: Any) -> Version:
    from pyiceberg.schema import index_by_id

    schema = metadata.schema()
    fields = index_by_id(schema)
    for field in fields.values():
        if field.initial_default is not None:
            raise unsupported(root, f"a default value for the earlier rows of `{field.name}`")
    ids: dict[str, int] = {}
    for earlier in (*metadata.schemas, schema):
        ids.update({field.name: field.field_id for field in earlier.fields})
    return Version(root, schema.as_arrow(), {number: field.name for number, field in fields.items()}, ids)


def _identity_columns(spec: Any, version: Version) -> dict[int, str]:
    """Return the column for each position in a partition that holds a column's own value, and not a day or bucket."""
    from pyiceberg.transforms import IdentityTransform

    columns: dict[int, str] = {}
    for position, field in enumerate(spec.fields):
        name = version.names.get(field.source_id, "")
        is_column = name in version.schema.names and version.ids[name] == field.source_id
        if is_column and isinstance(field.transform, IdentityTransform):
            columns[position] = name
    return columns


def root_of(path: str) -> str | None:
    """Return the table's folder if a path names one of its metadata files."""
    folder, name = os.path.split(path)
    if METADATA_FILE.fullmatch(name) and os.path.basename(folder) == FOLDER:
        return os.path.dirname(folder)
    return None


class _Reader:
    """The part of PyIceberg's ``FileIO`` that the readers of manifests use."""

    def __init__(self, store: Store, located: Callable[[str], str]) -> None:
        self._store = store
        self._located = located

    def new_input(self, location: str) -> _Input:
        return _Input(self._store, self._located(location))


class _Input:
    """The part of PyIceberg's ``InputFile`` that the readers of metadata use."""

    def __init__(self, store: Store, location: str) -> None:
        self._store = store
        self.location = location

    def open(self, seekable: bool = True) -> io.BytesIO:
        return io.BytesIO(self._store.read(self.location))

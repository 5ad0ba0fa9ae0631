"""Describe the files of an exported table in Iceberg's metadata, version 2, without a catalog.

A table has one snapshot and no statistics of its columns, so the metadata holds no value of any row.
"""

from __future__ import annotations

import hashlib
import io
import os
import uuid
from collections.abc import Mapping, Sequence
from typing import Any

from memoradb.backup.target import Target
from memoradb.memql.lower.schema import File

from .layout import Layout
from .places import public_url


def describe(
    place: Target,
    layout: Layout,
    files: Sequence[File],
    sizes: Mapping[str, int],
    database: str,
    number: int,
    now_ms: int,
) -> list[str]:
    """Write a table's metadata as version ``number``, unless it is current. Return the names of its files."""
    folder = layout.folder
    root = f"file://{place.location}" if os.path.isabs(place.location) else public_url(place.location)
    digest = hashlib.sha256(ascii([root, files]).encode()).hexdigest()[:24]
    hint, entries, snapshot = (
        f"{folder}/metadata/{name}" for name in ("version-hint.text", f"{digest}-m0.avro", f"snap-{digest}.avro")
    )
    version = (place.read(hint) or b"").decode(errors="replace")
    metadata = f"{folder}/metadata/v{version}.metadata.json"
    is_whole = {metadata, entries, snapshot} <= set(place.list(f"{folder}/metadata"))
    if is_whole and digest.encode() in (place.read(metadata) or b""):
        return [hint, metadata, entries, snapshot]

    from pyiceberg import manifest
    from pyiceberg.io.pyarrow import pyarrow_to_schema
    from pyiceberg.partitioning import UNPARTITIONED_PARTITION_SPEC
    from pyiceberg.table.metadata import TableMetadataV2
    from pyiceberg.table.snapshots import Operation, Snapshot, Summary
    from pyiceberg.typedef import Record

    schema = pyarrow_to_schema(layout.fields).model_copy(update={"schema_id": layout.schema_id})
    identity = int(digest[:15], 16)
    output: Any = _Output(place, root, entries)
    with manifest.write_manifest(2, UNPARTITIONED_PARTITION_SPEC, schema, output, identity, "deflate") as writer:
        for file in files:
            data = manifest.DataFile.from_args(
                content=manifest.DataFileContent.DATA,
                file_path=f"{root}/{file.path}",
                file_format=manifest.FileFormat.PARQUET,
                partition=Record(),
                record_count=file.rows,
                file_size_in_bytes=sizes[file.path],
            )
            added = manifest.ManifestEntryStatus.ADDED
            writer.add_entry(manifest.ManifestEntry.from_args(status=added, snapshot_id=identity, data_file=data))
    output = _Output(place, root, snapshot)
    with manifest.write_manifest_list(2, output, identity, None, number, "deflate") as listing:
        listing.add_manifests([writer.to_manifest_file()])
    totals = {"total-records": str(sum(file.rows for file in files)), "total-data-files": str(len(files))}
    current = {
        "snapshot-id": identity,
        "sequence-number": number,
        "timestamp-ms": now_ms,
        "manifest-list": output.location,
        "summary": Summary(Operation.OVERWRITE, **totals),
        "schema-id": layout.schema_id,
    }
    table = {
        "table-uuid": uuid.uuid5(uuid.NAMESPACE_URL, f"{database}/{folder}"),
        "location": f"{root}/{folder}",
        "last-sequence-number": number,
        "last-updated-ms": now_ms,
        "last-column-id": layout.last_field_id,
        "current-schema-id": layout.schema_id,
        "schemas": [schema],
        "partition-specs": [UNPARTITIONED_PARTITION_SPEC],
        "last-partition-id": UNPARTITIONED_PARTITION_SPEC.last_assigned_field_id,
        "sort-orders": [{"order-id": 0, "fields": []}],
        "current-snapshot-id": identity,
        "snapshots": [Snapshot.model_validate(current)],
        "snapshot-log": [{"snapshot-id": identity, "timestamp-ms": now_ms}],
    }
    metadata = f"{folder}/metadata/v{number}.metadata.json"
    place.write(metadata, TableMetadataV2.model_validate(table).model_dump_json().encode(), durable=True)
    place.write(hint, str(number).encode(), durable=True)
    return [hint, metadata, entries, snapshot]


class _Output:
    """The part of PyIceberg's ``OutputFile``, and of its stream, that the writers of manifests use."""

    def __init__(self, place: Target, root: str, name: str) -> None:
        self._place, self._name, self._buffer = place, name, io.BytesIO()
        self.location, self.write, self.tell = f"{root}/{name}", self._buffer.write, self._buffer.tell

    def __len__(self) -> int:
        return self.tell()

    def create(self, overwrite: bool = False) -> _Output:
        return self

    def close(self) -> None:
        self._place.write(self._name, self._buffer.getvalue())

"""Read the files of exported tables."""

from __future__ import annotations

from pathlib import Path

from pyarrow import parquet


def field_ids(lake: Path, folder: str) -> dict[str, int]:
    """Return the ids in a table's file, by the names of its columns."""
    (file,) = (lake / folder).glob("data/*.parquet")
    ids = {}
    for field in parquet.read_schema(file):
        ids[field.name] = int(field.metadata[b"PARQUET:field_id"])
        if field.type.num_fields:
            ids[f"{field.name}.element"] = int(field.type.value_field.metadata[b"PARQUET:field_id"])
    return ids

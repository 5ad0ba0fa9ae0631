"""What identifies an import of tables, so that it can be recognised and continued.

Databases store a hash of these lists, so the one of a released format must not change.
"""

from __future__ import annotations

import os
from collections.abc import Sequence

from ..files import text_blocks
from ..files.identity import file_identity
from ..mapping.header import Group, Header
from ..mapping.mappings import Mapping
from ..mapping.plan import Plan
from ..readers.arrow import tables
from ..readers.csv.options import CsvOptions
from ..readers.table import Reader

type Opened = list[tuple[Group, list[Header]]]
"""Each group of files, with the headers of its tables."""


def identity_of(reader: Reader, opened: Opened, mappings: Sequence[Mapping], plan: Plan) -> list[object]:
    """Return the format, the sizes of its parts, its options, and the fingerprints of its files."""
    options, settings = reader.options, plan.settings
    id_property = options.id_property or ""
    if settings.database is not None:
        from ..readers.databases import reader as databases

        columns = [[mapping.table.where, list(mapping.table.columns)] for mapping in mappings]
        return ["database", *reader.files_behind([]), databases.PART_BYTES, columns, id_property]
    if isinstance(options, CsvOptions):
        groups = [[group.relationships, list(group.names), _fingerprints(group, ())] for group, _ in opened]
        return ["csv", text_blocks.BLOCK_BYTES, *([options.identity()] if groups else []), *groups]
    if settings.format == "documents":
        folders = dict.fromkeys(os.path.dirname(file) for group, _ in opened for file in group.files)
        names = [
            os.path.relpath(file, one or ".")
            for one in folders
            for file in reader.files_behind([os.path.join(one, "")])
        ]
        return ["documents", text_blocks.BLOCK_BYTES, list(map(os.fsencode, names)), options.encoding]
    if settings.format == "jsonl":
        files = reader.files_behind([file for group, _ in opened for file in group.files])
        return json_identity(reader, files, ())
    groups = [
        [group.relationships, list(group.names), "" if group.relationships else id_property, _fingerprints(group, own)]
        for group, own in opened
    ]
    return ["tables", tables.PART_ROWS, tables.RELATIONSHIP_PART_ROWS, *groups]


def json_identity(reader: Reader, files: Sequence[str], labels: Sequence[str]) -> list[object]:
    """Return that list for files of JSON, which may hold graphs too."""
    options = reader.options
    encoding = [options.encoding] if options.encoding else []
    fingerprints = [file_identity(file) for file in files]
    return ["jsonl", text_blocks.BLOCK_BYTES, fingerprints, list(labels), options.id_property or "", *encoding]


def json_tables(opened: Opened, mappings: Sequence[Mapping]) -> list[object]:
    """Return the names of JSON tables that are read in another order than their files."""
    bound = [mapping.header for mapping in mappings if not mapping.header.is_reread]
    names: list[object] = []
    for table in (header.table for _, headers in opened for header in headers):
        header = next(header for header in bound if header.table is table)
        bound.remove(header)
        names.append([os.path.basename(header.where), header.names, header.relationships])
    return names


def _fingerprints(group: Group, headers: Sequence[Header]) -> list[object]:
    """Return the identity of each file or data frame."""
    tables = list(dict.fromkeys(header.table for header in headers))
    return [
        file_identity(file) if isinstance(file, str) else tables[number].fingerprint()
        for number, file in enumerate(group.files)
    ]

"""The folders of exported tables, and the names and Iceberg ids of their columns, which last from export to export.

Iceberg identifies a column by its id for good. So a column keeps its id while it has values, and a new one gets an id
that no column in the directory has ever had. Nothing is remembered of a column that is gone, since it may be erased.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import count
from typing import Any, Final, NamedTuple

import pyarrow as pa
from msgspec.structs import replace

from memoradb.memql.lower.schema import ENCODED, PARTS, Table, part_suffix
from memoradb.storage.view import Element

from ..export.graph_export import file_name
from ..files.file_groups import NODES, RELATIONSHIPS
from .arrays import arrow_type
from .manifest import Manifest

NAME_LENGTH_MAX: Final = 80
"""The characters of a key that become part of a column's name."""

_OWN_COLUMNS: Final = {
    Element.NODE: {"_id": "INTEGER", "_labels": "LIST<STRING>", "_home": "BOOLEAN"},
    Element.RELATIONSHIP: {"_id": "INTEGER", "_src": "INTEGER", "_dst": "INTEGER"},
}
"""The first columns of each table, with the ids 1 to 3."""

_OWN_IDS: Final = 3
_ITEMS: Final = ".element"


class Slot(NamedTuple):
    """What a column holds: the values of a key that have one type, or one of their ``PARTS``."""

    key: str
    type: str
    part: str = ""


@dataclass(frozen=True)
class Layout:
    """How one table is stored."""

    folder: str
    names: dict[Slot, str]
    field_ids: dict[str, int]
    """As in ``Manifest.field_ids``."""
    fields: Any
    """The Arrow schema, with the ids."""
    schema_id: int
    last_field_id: int


@dataclass(frozen=True)
class _Earlier:
    """What a table takes over from the last export."""

    folder: str
    names: dict[Slot, str]
    field_ids: dict[str, int]
    kept_names: dict[Slot, str]
    """Those of the ``names`` that stay."""


class Layouts:
    """Lays out the tables of the export ``number``, continuing from the ``last`` one."""

    def __init__(self, last: Manifest | None, number: int) -> None:
        self._number, self._assigned = number, list[Layout]()
        self._schema_ids = last.schema_ids if last else {}
        self._earlier: dict[tuple[Element, str], _Earlier] = {}
        self._last_id = max(_OWN_IDS, last.last_field_id if last else 0)
        if last is not None:
            self._take_over(last, Element.NODE, last.schema.nodes)
            self._take_over(last, Element.RELATIONSHIP, last.schema.relationships)
        self._folders = {earlier.folder.lower() for earlier in self._earlier.values()}

    def _take_over(self, last: Manifest, element: Element, tables: Iterable[Table]) -> None:
        for table in tables:
            folder, names = table.files[0].path.partition("/")[0], _names_in(table)
            if last.format == 1:
                earlier = _Earlier(folder, names, _ids_in_format_1(element, table), _good_names_in_format_1(names))
            else:
                earlier = _Earlier(folder, names, last.field_ids[folder], names)
            self._earlier[element, table.name] = earlier
            self._last_id = max(self._last_id, *earlier.field_ids.values())

    def assign(self, element: Element, name: str, slots: Sequence[Slot]) -> Layout:
        """Lay out the table of a label or type, with the columns in the order of ``slots``."""
        earlier = self._earlier.get((element, name))
        if earlier is None:
            folder = file_name(NODES if element is Element.NODE else RELATIONSHIPS, [name], "", self._folders)
            earlier = _Earlier(folder, {}, dict(zip(_OWN_COLUMNS[element], count(1))), {})
        names, field_ids = _named(slots, earlier.kept_names), dict[str, int]()

        def numbered(path: str, earlier_path: str, kind: Any) -> Any:
            field_ids[path] = earlier.field_ids.get(earlier_path) or self._new_id()
            if pa.types.is_list(kind):
                kind = pa.list_(numbered(path + _ITEMS, earlier_path + _ITEMS, kind.value_type))
            return pa.field(path.rpartition(".")[2], kind, metadata={"PARQUET:field_id": str(field_ids[path])})

        fields = [numbered(own, own, arrow_type(kind)) for own, kind in _OWN_COLUMNS[element].items()]
        for slot in slots:
            fields.append(numbered(names[slot], earlier.names.get(slot, ""), arrow_type(slot.type, slot.part)))
        is_unchanged = field_ids == earlier.field_ids
        schema_id = self._schema_ids.get(earlier.folder, 0) if is_unchanged else self._number
        self._assigned.append(Layout(earlier.folder, names, field_ids, pa.schema(fields), schema_id, self._last_id))
        return self._assigned[-1]

    def _new_id(self) -> int:
        self._last_id += 1
        return self._last_id

    def recorded(self, manifest: Manifest) -> Manifest:
        """Return a manifest with what the next export continues from."""
        return replace(
            manifest,
            field_ids={layout.folder: layout.field_ids for layout in self._assigned},
            last_field_id=self._last_id,
            schema_ids={layout.folder: layout.schema_id for layout in self._assigned},
        )


def _named(slots: Sequence[Slot], kept: dict[Slot, str]) -> dict[Slot, str]:
    """Name new columns after their keys. A property has the first claim to a name, before a part of another one."""
    names = {slot: kept[slot] for slot in slots if slot in kept}
    taken = {_folded(name) for name in names.values()}.union(*_OWN_COLUMNS.values())
    for slot in sorted(slots, key=lambda slot: bool(part_suffix(slot.type, slot.part))):
        if slot not in names:
            stem = "".join(map(_plain, slot.key[:NAME_LENGTH_MAX])) + part_suffix(slot.type, slot.part)
            name, numbers = stem, count(2)
            while _folded(name) in taken:
                name = f"{stem}_{next(numbers)}"
            taken.add(_folded(name))
            names[slot] = name
    return {slot: names[slot] for slot in slots}


def _plain(character: str) -> str:
    """Replace a character that has a meaning in SQL or in the paths of columns, or that cannot be seen."""
    is_plain = character.isalnum() if character.isascii() else character.isprintable()
    return character if is_plain else "_"


def _folded(name: str) -> str:
    """Return what is equal for names that some engine takes for one. Java ignores the dot of a Turkish I."""
    return name.upper().casefold().replace("i\N{COMBINING DOT ABOVE}", "i")


def _names_in(table: Table) -> dict[Slot, str]:
    names: dict[Slot, str] = {}
    for column in table.columns:
        for part, name in {"": column.name, **column.parts}.items():
            names[Slot(column.key, column.type, part)] = name
    return names


def _ids_in_format_1(element: Element, table: Table) -> dict[str, int]:
    """Return the ids of a table whose manifest has none: columns by their position, and then the items of lists."""
    kinds = _OWN_COLUMNS[element] | {column.name: column.type for column in table.columns}
    ids: dict[str, int] = {}
    for position, (name, kind) in enumerate(kinds.items(), 1):
        ids[name] = position
        if pa.types.is_list(arrow_type(kind)):
            ids[name + _ITEMS] = len(kinds) + position
    return ids


def _good_names_in_format_1(names: dict[Slot, str]) -> dict[Slot, str]:
    """Leave out the names that lost their letters, and those of times that had to give way to encoded times."""
    good: dict[Slot, str] = {}
    for slot, name in names.items():
        is_shared_by_times = Slot(slot.key, ENCODED) in names and slot.type in PARTS
        if slot.key.isascii() and not is_shared_by_times:
            good[slot] = name
    return good

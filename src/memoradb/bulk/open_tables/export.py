"""Export a snapshot as tables, writing only the files whose rows have changed.

A first pass finds each table's columns, cuts it into files by ranges of ids, and hashes their rows. A second pass reads
the rows of those files again whose hash the last manifest lacks. So all files of a table have the same columns, and
memory holds one file at a time.

An export takes four steps, and the next one completes or removes what an interrupted one left. It writes the data
files, commits by creating the manifest, updates Iceberg's metadata, and deletes all other files and earlier manifests.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from typing import Any, Final

import numpy as np
import pyarrow as pa
from pyarrow import parquet

from memoradb.backup.repository import Overtaken
from memoradb.backup.target import Target
from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import distinct
from memoradb.core.spaces import Spaces
from memoradb.memql.lower.schema import Column, File, NodeTable, RelationshipTable, Schema, VectorIndex
from memoradb.storage.store.snapshot import Snapshot
from memoradb.storage.view import Element, IndexKind

from ..export.graph_export import Exported, Report
from . import iceberg
from .arrays import ARROW_TYPES, EMPTY_LIST, arrays_of, arrow_type, flags_of, items_of
from .layout import Layout, Layouts, Slot
from .manifest import FORMAT, OWN_FILES, Manifest, name_of, newest_name, origin_of, overtaken, previous, publish
from .places import place_at

BATCH_IDS: Final = 1 << 14
"""The range of ids that is read at a time."""

FILE_BATCHES: Final = 16
"""No file crosses a multiple of this many batches, so a change never moves the rows of files beyond it."""

FILE_BYTES: Final = 32 << 20
"""The uncompressed size after which a file takes no further batch."""

_DATA_FILE: Final = re.compile(r"(.+)-(\d+)\.parquet")
"""The table, first id and hash, and the number of the manifest that first listed the file."""


@dataclass
class _Part:
    """The rows of one file."""

    batches: list[int] = field(default_factory=list)
    rows: int = 0
    bytes: int = 0
    hash: Any = field(default_factory=hashlib.sha256)


@dataclass
class _Table:
    """What the first pass learns about a label or type."""

    element: Element
    name: str
    parts: list[_Part] = field(default_factory=list)
    flags: dict[Slot, tuple[bool, bool]] = field(default_factory=dict)
    """``nan`` and ``large`` for each column that has a value. A part that is always 0 has no column."""
    zones: dict[Slot, set[str]] = field(default_factory=dict)
    is_shared: bool = False
    """Whether a node has a further label."""
    end_labels: list[list[str]] = field(default_factory=list)
    """The labels of all start nodes, and those of all end nodes."""

    def note(self, slot: Slot, array: Any) -> None:
        """Take some values of a column into account."""
        if slot.part:
            present = set(items_of(array).unique().to_pylist())
            if present <= {0}:
                return
            if slot.part == "zone":
                self.zones.setdefault(slot._replace(part=""), set()).update(present)
        (nan, large), known = flags_of(array), self.flags.get(slot, (False, False))
        self.flags[slot] = nan or known[0], large or known[1]

    def slots(self) -> list[Slot]:
        """Return the columns of properties. Empty lists have their own only where their key has no other lists."""
        listed = {slot.key for slot in self.flags if slot.type.startswith("LIST") and slot.type != EMPTY_LIST}
        return sorted(slot for slot in self.flags if slot.type != EMPTY_LIST or slot.key not in listed)

    def columns(self, names: dict[Slot, str]) -> tuple[Column, ...]:
        """Describe the columns for the manifest."""
        found: list[Column] = []
        for slot, name in names.items():
            if slot.part:  # it follows the column that it belongs to
                found[-1].parts[slot.part] = name
            else:
                zones = tuple(sorted(self.zones.get(slot, ())))
                found.append(Column(name, slot.key, slot.type, *self.flags[slot], parts={}, zones=zones))
        return tuple(found)


def export_tables(
    view: Snapshot,
    location: str,
    spaces: Spaces | None,
    report: Report,
    now_ms: int,
    with_iceberg: bool = True,
    before_writing: Callable[[], None] = lambda: None,
) -> Exported:
    """Run ``Database.export_tables``. ``location`` is an absolute path or a URL.

    Iceberg's metadata takes most of the time for a tiny graph, so the fuzzer exports without it.
    """
    place, view = place_at(location), view.guarded(spaces)
    try:
        return _Export(view, place, report, before_writing).run(
            spaces and tuple(sorted(spaces.read.names)), now_ms, with_iceberg
        )
    except Overtaken:  # another export has removed a temporary file
        raise overtaken(place) from None


class _Export:
    def __init__(self, view: Snapshot, place: Target, report: Report, before_writing: Callable[[], None]) -> None:
        self._before_writing = before_writing
        self._view, self._place, self._report = view, place, report
        self._total, self._done = max(1, 2 * (view.node_count() + view.relationship_count())), 0
        self._sizes: dict[str, int] = {}
        self._written: list[str] = []

    def run(self, spaces: tuple[str, ...] | None, now_ms: int, with_iceberg: bool) -> Exported:
        view, place, uuid = self._view, self._place, str(self._view.store.uuid)
        last = previous(place, origin_of(uuid, spaces))
        self._before_writing()
        number, present = last.number + 1 if last else 1, place.stat("")
        intact = {
            path.rpartition("-")[0]: (path, size)
            for path, size in (last.sizes if last else {}).items()
            if path in present and present[path].size == size
        }
        nodes: list[NodeTable] = []
        relationships: list[RelationshipTable] = []
        layouts, described = Layouts(last, number), list[tuple[Layout, tuple[File, ...]]]()
        for table in [*self._survey(Element.NODE), *self._survey(Element.RELATIONSHIP)]:
            is_node, name = table.element is Element.NODE, table.name
            layout = layouts.assign(table.element, name, table.slots())
            columns = table.columns(layout.names)
            files = tuple(self._file(table, part, layout, number, intact) for part in table.parts)
            described.append((layout, files))
            if is_node:
                alone: dict[str, Any] = {} if table.is_shared else {"labels": None, "home": None}
                nodes.append(NodeTable(name=name, files=files, columns=columns, **alone))
            else:
                starts, ends = map(tuple, table.end_labels)
                relationships.append(
                    RelationshipTable(name=name, files=files, columns=columns, start_labels=starts, end_labels=ends)
                )
        schema = Schema(tuple(nodes), tuple(relationships), _vector_indexes(view), uuid)
        publish(place, layouts.recorded(Manifest(FORMAT, number, schema, self._sizes, view.position, spaces)))
        kept = {name_of(number), *self._sizes}
        for layout, files in described if with_iceberg else ():
            kept.update(iceberg.describe(place, layout, files, self._sizes, uuid, number, now_ms))
        self._sweep(kept, number)
        return Exported(view.node_count(), view.relationship_count(), tuple(self._written))

    def _survey(self, element: Element) -> list[_Table]:
        view, tables = self._view, dict[str, _Table]()
        for batch in self._batches(element):
            for name, slots in self._members(element, batch):
                table = tables.setdefault(name, _Table(element, name))
                last = table.parts[-1] if table.parts else None
                if not last or last.bytes >= FILE_BYTES or last.batches[0] // FILE_BATCHES != batch // FILE_BATCHES:
                    table.parts.append(last := _Part())
                own, properties = self._read(table, slots)
                data = pa.record_batch([*own, *properties.values()], [""] * (len(own) + len(properties))).serialize()
                last.hash.update(ascii(list(properties)).encode())
                last.hash.update(data)
                last.batches.append(batch)
                last.rows, last.bytes = last.rows + len(slots), last.bytes + len(data)
                for slot, array in properties.items():
                    table.note(slot, array)
                if element is Element.NODE:
                    table.is_shared |= len(own[1].flatten()) > len(slots)
                else:
                    sides = view.endpoints(slots)
                    labels = table.end_labels or [sorted(view.node_labels(side.item(0))) for side in sides]
                    table.end_labels = [
                        [label for label in some if view.has_label(side, label).all()]
                        for some, side in zip(labels, sides, strict=True)
                    ]
                self._tell("comparing", len(slots))
        return [tables[name] for name in sorted(tables)]

    def _batches(self, element: Element) -> list[int]:
        """Return the numbers of the ranges in which there are ids."""
        top = self._view.nodes_top if element is Element.NODE else self._view.relationships_top
        found: set[int] = set()
        for first in range(0, top, BATCH_IDS):
            ids = self._view.ids(element, np.arange(first, min(top, first + BATCH_IDS)))
            found.update(distinct(ids // BATCH_IDS).tolist())
        return sorted(found)

    def _members(self, element: Element, batch: int) -> Iterator[tuple[str, IntArray]]:
        """Yield each table that has rows in a range of ids, and their slots."""
        slots = self._view.slots_of_ids(element, np.arange(batch * BATCH_IDS, (batch + 1) * BATCH_IDS))
        slots = slots[slots >= 0]
        if element is Element.NODE:
            labels = self._view.labels_of(slots)
            codes, sets = labels.codes, labels.sets
        else:
            codes, types = self._view.coded_types(slots)
            sets = [(name,) for name in types]
        by_name: dict[str, list[int]] = {}
        for code in distinct(codes).tolist():
            for name in sets[code] or ("",):
                by_name.setdefault(name, []).append(code)
        return ((name, slots[is_in(codes, some)]) for name, some in by_name.items())

    def _read(self, table: _Table, slots: IntArray) -> tuple[list[Any], dict[Slot, Any]]:
        """Return the columns that every such table has, and those of the properties."""
        view, element = self._view, table.element
        own: list[Any] = [pa.array(view.ids(element, slots))]
        if element is Element.NODE:
            labels = view.labels_of(slots)
            own.append(pa.array(map(list, labels.sets), ARROW_TYPES["LIST<STRING>"]).take(labels.codes))
            own.append(pa.array(np.take([min(names, default="") == table.name for names in labels.sets], labels.codes)))
        else:
            own += [pa.array(view.ids(Element.NODE, side)) for side in view.endpoints(slots)]
        found = view.all_properties(element, slots)
        properties: dict[Slot, Any] = {}
        for key in sorted(found):
            for (kind, part), array in arrays_of(found[key]).items():
                properties[Slot(key, kind, part)] = array
        return own, properties

    def _file(
        self, table: _Table, part: _Part, layout: Layout, number: int, intact: dict[str, tuple[str, int]]
    ) -> File:
        """Write a file, unless one with the same rows and columns is ``intact``."""
        part.hash.update(ascii([layout.names, layout.field_ids]).encode())
        stem = f"{layout.folder}/data/{part.batches[0] * BATCH_IDS:012d}-{part.hash.hexdigest()[:24]}"
        if stem in intact:
            path, size = intact[stem]
        else:
            batches = [self._record_batch(table, batch, layout) for batch in part.batches]
            sink, path = pa.BufferOutputStream(), f"{stem}-{number}.parquet"
            texts = [column.name for column in layout.fields if column.type == pa.string()] + ["_labels.list.element"]
            options: dict[str, Any] = {"use_dictionary": texts, "column_encoding": {"_id": "DELTA_BINARY_PACKED"}}
            parquet.write_table(pa.Table.from_batches(batches), sink, compression="zstd", **options)
            size = len(data := sink.getvalue())
            self._place.write(path, memoryview(data).cast("B"), durable=True)
            self._written.append(path)
        self._sizes[path] = size
        self._tell("writing", part.rows)
        return File(path, part.rows)

    def _record_batch(self, table: _Table, batch: int, layout: Layout) -> Any:
        slots = next(slots for name, slots in self._members(table.element, batch) if name == table.name)
        arrays, properties = self._read(table, slots)
        for slot in layout.names:
            array = properties.pop(slot, None)
            if array is None:
                array = pa.nulls(len(slots), arrow_type(slot.type, slot.part))
            if slot.type.startswith("LIST") and (empty := properties.pop(Slot(slot.key, EMPTY_LIST), None)) is not None:
                rows = np.where(empty.is_valid(), len(slots), np.arange(len(slots)))
                array = pa.concat_arrays([array, pa.array([[]], array.type)]).take(rows)
            arrays.append(array)
        return pa.record_batch(arrays, schema=layout.fields)

    def _sweep(self, kept: set[str], number: int) -> None:
        """Delete all that is superseded, or left by an interrupted export, so that nothing erased stays behind."""
        unused = [name for name in self._place.stat("") if OWN_FILES.fullmatch(name) and name not in kept]
        if newest_name(self._place) == name_of(number):  # otherwise a later export uses some, and sweeps itself
            later = {name for name in unused if (found := _DATA_FILE.fullmatch(name)) and int(found[2]) > number}
            self._place.delete([name for name in unused if name not in later])

    def _tell(self, phase: str, rows: int) -> None:
        check_cancelled()
        self._done += rows
        if self._report is not None:
            self._report(phase, min(1.0, self._done / self._total))


def _vector_indexes(view: Snapshot) -> tuple[VectorIndex, ...]:
    return tuple(
        VectorIndex(
            one.name,
            one.labels[0],
            one.keys[0],
            options["dimensions"],
            options.get("similarity", "cosine"),
            one.element is Element.RELATIONSHIP,
        )
        for one in view.indexes()
        if one.kind is IndexKind.VECTOR and (options := dict(one.options)).get("dimensions")
    )

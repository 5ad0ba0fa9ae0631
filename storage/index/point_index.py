"""The point index, for box and distance searches, based on sort-tile packing (Leutenegger et al. 1997).

For each coordinate reference system, the points are divided by x into equally populated strips, each sorted by y. A box
search finds the overlapping strips and binary-searches each. Newer points are scanned linearly until there are enough
for the writer to repack. Heights are not indexed; they are checked on the candidates. For WGS 84, longitudes are
normalised to [-180, 180], and a distance becomes one bounding box, or two at the antimeridian.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Sequence
from itertools import chain, pairwise, repeat
from typing import Any

import numpy as np
from msgspec import Struct
from pyroaring import BitMap

from memoradb.core.columnar.columns import Column, ConstantColumn, FloatArray, IntArray
from memoradb.core.numeric.arrays import distinct
from memoradb.core.ram.footprint import ENTRY_BYTES, array_bytes, bitmap_bytes
from memoradb.core.scalars.spatial import EARTH_RADIUS_M, WGS_84, WGS_84_3D, Point
from memoradb.core.values import Value

from ..graph.bitmaps import bitmap_of, contained
from ..merge_policy import ENTRIES
from ..view import IndexDefinition
from .condition import Condition, InBox, Near
from .entries import Entries
from .rebuilt import RebuiltIndex
from .segments import Arrays, Segment, Source

STRIP_SIDE = 64
"""Target points per square tile: n points are divided into sqrt(n / STRIP_SIDE) strips."""

FRESH_POINTS_MIN = 256
"""Minimum number of unpacked points that may accumulate before repacking."""

SEGMENT_POINTS_MAX = 1 << 16
"""Maximum elements in a segment, whose file then has 1.5 MB."""

POINT_BYTES = 24
"""The size of a point in a stored segment."""

_EARTH = (WGS_84, WGS_84_3D)
_EVERYWHERE = (-math.inf, math.inf)

Box = tuple[float, float, float, float]
"""An inclusive bounding box: (min x, max x, min y, max y)."""


class _Tiles(Struct, frozen=True):
    """The packed points of one coordinate reference system, sorted by strip and then by y."""

    x: FloatArray
    y: FloatArray
    slots: IntArray
    starts: list[int]
    """The start offset of each strip, followed by the total length."""
    lows: FloatArray
    """The least x of each strip."""

    @staticmethod
    def pack(x: FloatArray, y: FloatArray, slots: IntArray) -> _Tiles:
        """Divide points into strips by x and sort each strip by y."""
        count = len(slots)
        strips = max(1, math.isqrt(count // STRIP_SIDE))
        by_x = np.argsort(x, kind="stable")
        starts = [count * i // strips for i in range(strips + 1)]
        in_strips = (by_x[start:stop] for start, stop in pairwise(starts))
        order = np.concatenate([rows.take(y.take(rows).argsort()) for rows in in_strips])
        return _Tiles(x.take(order), y.take(order), slots.take(order), starts, x.take(by_x.take(starts[:-1])))

    def find(self, box: Box) -> list[IntArray]:
        """Return the slots of the points inside ``box``, as one array per strip."""
        left, right, bottom, top = box
        first = max(int(np.searchsorted(self.lows, left, "left")) - 1, 0)
        last = int(np.searchsorted(self.lows, right, "right"))
        found: list[IntArray] = []
        for strip in range(first, last):
            start, stop = self.starts[strip : strip + 2]
            ys = self.y[start:stop]
            low = start + int(np.searchsorted(ys, bottom, "left"))
            high = start + int(np.searchsorted(ys, top, "right"))
            if low < high:
                x = self.x[low:high]
                found.append(self.slots[low:high].compress((x >= left) & (x <= right)))
        return found


class PointIndex(RebuiltIndex):
    """A spatial index on one label and one key. Supports one writer and concurrent readers."""

    def __init__(self, definition: IndexDefinition) -> None:
        super().__init__(definition)
        self._tiles: dict[int, _Tiles] = {}
        self._stale = BitMap()
        """Slots whose packed point has since been changed or removed."""
        self._fresh: dict[int, Point] = {}
        self._packed = 0

    def __len__(self) -> int:
        self.settle()
        return self._packed - len(self._stale) + len(self._fresh)

    @property
    def memory_bytes(self) -> int:
        """Estimated memory use in bytes."""
        tiles = sum(array_bytes(t.x, t.y, t.slots) for t in self._tiles.values())
        return super().memory_bytes + tiles + ENTRY_BYTES * len(self._fresh) + bitmap_bytes(self._stale)

    @property
    def unsaved_bytes(self) -> int:
        return POINT_BYTES * self.segments.lacking(self._packed - len(self._stale) + len(self._fresh))

    # --- changes

    def add(self, slots: IntArray, values: Sequence[Column], position: int) -> None:
        if isinstance(values[0], ConstantColumn) and values[0].value is None:
            return
        rows = zip(slots.tolist(), values[0].values(), strict=True)
        self._fresh |= {slot: value for slot, value in rows if isinstance(value, Point)}
        self._pack_if_due()

    def replace(self, slot: int, old: Sequence[Value] | None, new: Sequence[Value] | None, position: int) -> None:
        self.note_change(slot, position)
        if old is not None and isinstance(old[0], Point):
            self.removals.note(slot, position)
            if self._fresh.pop(slot, None) is None:
                self._stale.add(slot)
        if new is not None and isinstance(new[0], Point):
            self._fresh[slot] = new[0]
            self._pack_if_due()

    def replace_all(self, old: Entries, new: Entries, position: int) -> None:
        self.note_changes(old, new, position)
        are_points = map(isinstance, old.values[0].values(), repeat(Point))
        leaving = bitmap_of(old.slots.compress(np.fromiter(are_points, np.bool_, len(old))))
        self.removals.note_all(leaving, position)
        fresh = BitMap(filter(self._fresh.__contains__, leaving)) if self._fresh else BitMap()
        self._stale |= leaving - fresh
        for slot in fresh:
            del self._fresh[slot]
        self.add(new.slots, new.values, position)

    def _pack_if_due(self) -> None:
        if len(self._fresh) > max(FRESH_POINTS_MIN, self._packed // 8):
            self._repack()

    def prune(self, oldest: int | None) -> None:
        super().prune(oldest)
        if ENTRIES.is_wasteful(self._packed - len(self._stale), len(self._stale)):
            self._repack()

    def _repack(self) -> None:
        parts = [_rows(self._fresh.items())]
        for srid, known in self._tiles.items():
            kept = ~contained(known.slots, self._stale)
            rows = {"slots": known.slots, "x": known.x, "y": known.y, "srids": np.full(len(kept), srid)}
            parts.append({name: array.compress(kept) for name, array in rows.items()})
        self._pack(parts)

    def _pack(self, parts: Sequence[Arrays]) -> None:
        """Replace all points with those of ``parts``, which have the arrays of ``_rows``."""
        slots, x, y, srids = (np.concatenate([part[name] for part in parts]) for name in ("slots", "x", "y", "srids"))
        tiles = {}
        for srid in distinct(srids).tolist():
            own = srids == srid
            tiles[srid] = _Tiles.pack(x[own], y[own], slots[own].astype(np.int64))
        # Publish the tiles before clearing the fresh points. Readers read in the opposite order and so miss none.
        self._tiles = tiles
        self._fresh = {}
        self._stale = BitMap()
        self._packed = sum(len(t.slots) for t in tiles.values())

    def new_segments(self, source: Source) -> Iterator[Segment]:
        for slots in source.portions(SEGMENT_POINTS_MAX):
            values = chain.from_iterable(source.decoded(slots))
            yield Segment.of(slots, _rows(zip(slots.tolist(), values, strict=True)), len(slots) == SEGMENT_POINTS_MAX)

    def attach(self, segments: Sequence[tuple[Segment, Arrays]]) -> None:
        if segments:
            self._pack([segment.rows(arrays) for segment, arrays in segments])

    def contents(self) -> dict[Any, Any]:
        self.settle()
        found = {
            slot: (srid, x, y)
            for srid, tiles in self._tiles.items()
            for slot, x, y in zip(tiles.slots.tolist(), tiles.x.tolist(), tiles.y.tolist(), strict=True)
            if slot not in self._stale
        }
        return found | {slot: (point.srid, *_place(point)) for slot, point in self._fresh.items()}

    # --- lookups

    def candidates(self, condition: Condition, position: int) -> IntArray:
        """Return a sorted superset of the slots that satisfy ``condition`` at ``position``."""
        self.settle()
        assert isinstance(condition, (Near, InBox))
        boxes = _boxes(condition)
        srid = condition.center.srid if isinstance(condition, Near) else condition.low.srid
        fresh = list(self._fresh.copy().items())
        found = [np.array([slot for slot, point in fresh if condition.holds((point,))], np.int64)]
        tiles = self._tiles.get(srid)
        if tiles is not None:
            for box in boxes:
                found += tiles.find(box)
        found.append(np.array(self.removals.since(position), np.int64))
        return distinct(np.concatenate(found))


def _rows(values: Iterable[tuple[int, Value]]) -> Arrays:
    """Return the points among (slot, value) pairs as parallel arrays, sorted by x."""
    points = [(slot, value.srid, *_place(value)) for slot, value in values if isinstance(value, Point)]
    table = np.array(points, np.float64).reshape(-1, 4)
    slots, srids, x, y = table[table[:, 2].argsort(kind="stable")].T
    return {"slots": slots.astype(np.uint32), "srids": srids.astype(np.int32), "x": x, "y": y}


def _place(point: Point) -> tuple[float, float]:
    """Return the (x, y) under which a point is indexed, with the longitude normalised."""
    x, y = point.coordinates[:2]
    return (_turned(x) if point.srid in _EARTH else x), y


def _turned(longitude: float) -> float:
    return longitude if -180.0 <= longitude <= 180.0 else (longitude + 180.0) % 360.0 - 180.0


def _boxes(condition: Near | InBox) -> list[Box]:
    """Return bounding boxes that cover every point that can satisfy ``condition``."""
    if isinstance(condition, InBox):
        (left, bottom), (right, top) = condition.low.coordinates[:2], condition.high.coordinates[:2]
        if condition.low.srid in _EARTH and not (abs(left) <= 180.0 and abs(right) <= 180.0):
            left, right = _EVERYWHERE
        if condition.low.srid in _EARTH and left > right:  # the box crosses the 180th meridian
            return [(left, 180.0, bottom, top), (-180.0, right, bottom, top)]
        return [(left, right, bottom, top)]
    radius, center = condition.radius, condition.center
    if not radius >= 0.0:  # also rejects NaN
        return []
    x, y = center.coordinates[:2]
    if center.srid not in _EARTH:
        reach = radius * (1.0 + 1e-9) + 1e-9 * max(abs(x), abs(y))
        return [(x - reach, x + reach, y - reach, y + reach)]
    return _on_earth(_turned(x), y, radius, center.coordinates[2] if center.srid == WGS_84_3D else None)


def _on_earth(longitude: float, latitude: float, radius: float, height: float | None) -> list[Box]:
    """Return boxes that cover all points within ``radius`` metres, adjusting the sphere for ``height``."""
    sphere = EARTH_RADIUS_M if height is None else EARTH_RADIUS_M + height - radius / 2
    angle = radius / sphere * (1.0 + 1e-9) if sphere > 0 else math.inf
    rise = math.degrees(angle) + 1e-9
    bottom, top = latitude - rise, latitude + rise
    if bottom <= -90.0 or top >= 90.0:
        return [(*_EVERYWHERE, bottom, top)]  # the circle contains a pole, so it covers all longitudes
    width = math.degrees(math.asin(min(1.0, math.sin(angle) / math.cos(math.radians(latitude))))) * (1.0 + 1e-9) + 1e-9
    left, right = longitude - width, longitude + width
    boxes = [(left, right, bottom, top)]
    if left <= -180.0:
        boxes.append((left + 360.0, 180.0, bottom, top))
    if right >= 180.0:
        boxes.append((-180.0, right - 360.0, bottom, top))
    return boxes

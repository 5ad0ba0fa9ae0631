"""The columns of a checkpoint that has lost files, for a salvage. The values that those files had become null."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from functools import partial
from typing import Any, TypeAlias

import numpy as np
from numpy.typing import NDArray
from pyroaring import BitMap

from memoradb.core.columnar.columns import BoolArray, IntArray, ListColumn
from memoradb.core.encoding.serde import decode, encode, encode_column
from memoradb.core.values import Value

from ..disk.section import Section, chunk_slice, chunks_of, consecutive
from .dictionary import pack, part_starts
from .extents import ExtentTable, read_extents
from .forms import Form, started
from .items import LENGTH_BITS, LENGTH_MASK
from .pieces import BOUNDED

_AreLost: TypeAlias = Callable[[NDArray[Any]], BoolArray]
"""Tells by the ``data`` of some rows which of them refer to a lost file."""


def patch_columns(folder: str, sections: dict[str, Section], lost: Collection[str]) -> list[str]:
    """Change the intact ``sections`` so that ``load_columns`` does without the ``lost`` ones. Describe what is gone."""
    losses: list[str] = []
    small: set[str] = set()
    for name, section in sections.items():
        if name.startswith(f"{folder}/properties-"):
            small.update(_small_columns(section))
    if f"{folder}/keys" in lost:
        columns = [name for name in (*sorted(small), *sections) if name.startswith(f"{folder}/property-")]
        top = max((int(name.split("-")[1]) + 1 for name in columns), default=0)
        sections[f"{folder}/keys"] = Section(f"{folder}/keys", {}, {"keys": [f"lost_{n}" for n in range(top)]})
        if top:
            losses.append(f"the names of the properties of {folder}, which are now `lost_0` to `lost_{top - 1}`")
    emptied: dict[str, Value] = {}
    for number, key in enumerate(sections[f"{folder}/keys"].metadata["keys"]):
        name = f"{folder}/property-{number}"
        own = {part for part in lost if part.startswith(f"{name}-")}
        if name in small or (name in sections and not own):
            continue
        if name in sections and _patch_column(name, sections, own):
            losses.append(f"some values of the property `{key}` of {folder}")
        else:
            emptied[name] = [BitMap().serialize(), encode_column(ListColumn([]))]
            losses.append(f"all values of the property `{key}` of {folder}")
    name = f"{folder}/properties-lost"
    sections[name] = Section(name, {"small": np.frombuffer(encode(emptied), np.uint8)})
    return losses


def _small_columns(section: Section) -> Collection[str]:
    found = decode(section.arrays["small"].tobytes())
    assert isinstance(found, dict)
    return found.keys()


def _patch_column(name: str, sections: dict[str, Section], lost: set[str]) -> bool:
    """Patch a large column that still has its head. Return False for the lists of earlier formats."""
    head = sections[name]
    if vectors := {part for part in lost if part.startswith(f"{name}-vectors")}:
        _drop_vectors(f"{name}-vectors", sections)
    if lost == vectors:
        return True
    if head.metadata["form"] != Form.LIST:
        _fill_chunks(head, sections)
        if "strings" in head.metadata:
            is_lost = _fill_strings(head, sections, lost)
            are_lost = _fill_items(head, sections, is_lost) if "items" in head.metadata else partial(_among, is_lost)
            _make_null(head, sections, are_lost)
        return True
    if BOUNDED not in head.metadata:
        return False
    table = ExtentTable()
    for extent in read_extents(head, _with_empty(lost, sections)):
        if extent.file.section.name not in lost:
            table.add(extent)
    sections[name] = Section(name, {**head.arrays, **table.arrays()}, head.metadata)
    return True


def _with_empty(lost: Collection[str], sections: dict[str, Section]) -> dict[str, Section]:
    """Add an empty section for each lost one, so that the names can be followed."""
    return {name: Section(name, {}) for name in sorted(lost)} | sections


def _drop_vectors(name: str, sections: dict[str, Section]) -> None:
    """Take the lost blocks out of a vector heap. Without its head, no block tells which of its rows are alive."""
    if (head := sections.get(name)) is None:
        for part in [part for part in sections if part.startswith(name)]:
            del sections[part]
        return
    blocks = [block for block in head.metadata["blocks"] if f"{name}-{block[0]}" in sections]
    sections[name] = Section(name, head.arrays, {**head.metadata, "blocks": blocks})


def _fill_chunks(head: Section, sections: dict[str, Section]) -> None:
    """Replace the lost chunks of a typed column by nulls."""
    form, length = Form(head.metadata["form"]), head.metadata["length"]
    for chunk in chunks_of(length):
        if (name := f"{head.name}-{chunk}") not in sections:
            rows = len(range(length)[chunk_slice(chunk, length)])
            arrays = {part: np.zeros(rows, array.dtype) for part, array in started(form).arrays().items()}
            sections[name] = Section(name, arrays, {"rows": rows, "form": int(form)})


def _fill_strings(head: Section, sections: dict[str, Section], lost: Collection[str]) -> BoolArray:
    """Replace the lost parts of a dictionary by empty strings, and return a mask of their codes."""
    is_lost = np.ones(head.metadata["strings"], np.bool_)
    intact = _string_parts(f"{head.name}-strings", sections, lost)
    parts: list[tuple[int, Mapping[str, np.ndarray]]] = []
    known = 0
    for first, part in intact:
        if first > known:
            parts.append((known, pack([""] * (first - known))))
        parts.append((first, part.arrays))
        known = first + len(part.arrays["offsets"]) - 1
        is_lost[first:known] = False
        del sections[part.name]
    if known < len(is_lost):
        parts.append((known, pack([""] * (len(is_lost) - known))))
    for number, (first, arrays) in enumerate(parts):
        name = f"{head.name}-strings-{number}"
        sections[name] = Section(name, arrays, {"first": first})
    return is_lost


def _among(is_lost: BoolArray, codes: NDArray[Any]) -> BoolArray:
    return is_lost.take(codes, mode="clip")


def _fill_items(head: Section, sections: dict[str, Section], is_string_lost: BoolArray) -> _AreLost:
    """Replace the lost chunks of the items of lists by zeros. Return the test for spans that have lost an item."""
    count, are_strings = head.metadata["items"], head.metadata["coded"]
    is_lost = np.zeros(count, np.bool_)
    for chunk in chunks_of(count):
        name, part = f"{head.name}-items-{chunk}", is_lost[chunk_slice(chunk, count)]
        if name not in sections:
            sections[name] = Section(name, {"items": np.zeros(len(part), f"i{head.metadata['item_bytes']}")})
            part[:] = True
        elif are_strings:
            part[:] = _among(is_string_lost, sections[name].arrays["items"])
    places = np.flatnonzero(is_lost)

    def are_lost(spans: IntArray) -> BoolArray:
        starts = spans >> LENGTH_BITS
        return places.searchsorted(starts) < places.searchsorted(starts + (spans & LENGTH_MASK))

    return are_lost


def _make_null(head: Section, sections: dict[str, Section], are_lost: _AreLost) -> None:
    for number in chunks_of(head.metadata["length"]):
        chunk = sections[f"{head.name}-{number}"]
        present = chunk.arrays.get("present", True) & ~are_lost(chunk.arrays["data"])
        sections[chunk.name] = Section(chunk.name, {**chunk.arrays, "present": present}, chunk.metadata)


def _string_parts(prefix: str, sections: dict[str, Section], lost: Collection[str]) -> list[tuple[int, Section]]:
    """Return the intact parts of a dictionary, each with its first code."""
    parts = consecutive(_with_empty(lost, sections), prefix)
    return [(first, part) for first, part in zip(part_starts(parts, 0), parts, strict=False) if part.name not in lost]

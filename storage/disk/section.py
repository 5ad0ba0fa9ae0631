"""Sections: named groups of arrays, each stored in one checkpoint file and loaded on demand."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from types import MappingProxyType
from typing import Any

from numpy.typing import DTypeLike, NDArray

from memoradb.core.ram.regions import CHUNK_ROWS, allocate

from .data_file import DataFile
from .loads import LOADS


@dataclass(frozen=True, slots=True)
class Section:
    """A part of the graph as named arrays with metadata; ``name`` is a path such as ``nodes/property-0``.

    If the section was loaded from a file, its arrays are read-only views of that file. Each is verified on first
    access, which raises CorruptionError on a checksum mismatch.
    """

    name: str
    arrays: Mapping[str, NDArray[Any]]
    metadata: Mapping[str, Any] = field(default_factory=dict)
    file: DataFile | None = field(default=None, compare=False)
    """The file that already holds this section, if any, so that it need not be rewritten."""

    def verify_padding(self) -> None:
        """Run ``PlacedArrays.verify_padding`` if the section has a file."""
        if isinstance(self.arrays, PlacedArrays):
            self.arrays.verify_padding()


class PlacedArrays(Mapping[str, NDArray[Any]]):
    """File-backed arrays that can be mapped over existing memory."""

    def unverified(self, name: str) -> NDArray[Any]:
        """Return an array without verifying its checksum. For estimates, which read only a few pages."""
        raise NotImplementedError

    def place(self, name: str, target: NDArray[Any], trusted: bool = False) -> None:
        """Load an array into ``target``, which has the same dtype and shape. Verify it unless ``trusted``."""
        raise NotImplementedError

    def verify_padding(self) -> None:
        """Verify the bytes between the arrays, if that is cheap. Their damage is harmless, but ``check`` reports it."""
        raise NotImplementedError


def place(section: Section, name: str, target: NDArray[Any], trusted: bool = False) -> None:
    """Load a section's array into ``target``, by mapping if possible and otherwise by copying."""
    if isinstance(section.arrays, PlacedArrays):
        section.arrays.place(name, target, trusted)
    else:
        target[:] = section.arrays[name]


def unverified(arrays: Mapping[str, NDArray[Any]], name: str) -> NDArray[Any]:
    """Return an array without verifying its checksum. Use it only for estimates."""
    return arrays.unverified(name) if isinstance(arrays, PlacedArrays) else arrays[name]


def consecutive(sections: Mapping[str, Section], prefix: str) -> list[Section]:
    """Return the sections ``prefix-0``, ``prefix-1`` and so on, up to the first that is missing."""
    found: list[Section] = []
    while (section := sections.get(f"{prefix}-{len(found)}")) is not None:
        found.append(section)
    return found


def chunks_of(rows: int) -> range:
    """Return the chunk numbers of a column with ``rows`` rows."""
    return range(-(-rows // CHUNK_ROWS))


def chunk_slice(chunk: int, rows: int) -> slice:
    """Return the row range of ``chunk`` in a column with ``rows`` rows."""
    return slice(chunk * CHUNK_ROWS, min((chunk + 1) * CHUNK_ROWS, rows))


def assembled(sections: Sequence[Section], name: str, rows: int, dtype: DTypeLike) -> NDArray[Any]:
    """Assemble an array of ``rows`` rows from one section per chunk. Large arrays get room to grow."""
    whole = allocate(rows, dtype) if rows < CHUNK_ROWS else allocate(2 * rows, dtype)
    for chunk, section in enumerate(sections):
        place(section, name, whole[chunk_slice(chunk, rows)])
    return whole


class ReadLater:
    """Base class for objects whose attributes are loaded from a checkpoint on first access.

    Unused data therefore adds nothing to the time to open a database. Once loaded, an attribute is an ordinary one.
    """

    _later: Mapping[str, Callable[[], Any]] = MappingProxyType({})
    """Loaders by attribute name. If two readers load an attribute concurrently, the first result wins."""

    def __getattr__(self, name: str) -> Any:
        read = self._later.get(name)
        if read is not None:
            self.__dict__.setdefault(name, read())
            self.__dict__["_later"].pop(name, None)  # the loader would keep its file mapped
            LOADS.note(getattr(self.__dict__[name], "memory_bytes", 0))
        if name not in self.__dict__:  # without a loader, another reader may have just finished
            raise AttributeError(f"{type(self).__name__} has no attribute {name!r}")
        return self.__dict__[name]

    def read_later(self, **attributes: Callable[[], Any]) -> None:
        """Discard the named attributes and register functions that load them on first access."""
        for name in attributes:
            self.__dict__.pop(name, None)
        self._later = attributes

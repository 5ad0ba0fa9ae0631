"""Bundles: many small sections in one, since each file of a checkpoint costs a disk block, a sync and a mapping."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final

import msgspec
import numpy as np
from numpy.typing import NDArray

from .section import Section

_ALIGNMENT: Final = 8
"""The size in bytes of the widest item of an array."""


class _Extent(msgspec.Struct, frozen=True, array_like=True):
    """The type of a one-dimensional array, and its range of bytes in the bundle."""

    dtype: str
    start: int
    stop: int


class _Member(msgspec.Struct, frozen=True, array_like=True):
    name: str
    metadata: dict[str, Any]
    arrays: dict[str, _Extent]


class _MemberArrays(Mapping[str, NDArray[Any]]):
    """The arrays of one member. The bundle's bytes are read, and verified, on first access."""

    def __init__(self, bundle: Section, extents: Mapping[str, _Extent]) -> None:
        self._bundle = bundle
        self._extents = extents

    def __getitem__(self, name: str) -> NDArray[Any]:
        extent = self._extents[name]
        return self._bundle.arrays["bytes"][extent.start : extent.stop].view(extent.dtype)

    def __contains__(self, name: object) -> bool:
        return name in self._extents

    def __iter__(self) -> Iterator[str]:
        return iter(self._extents)

    def __len__(self) -> int:
        return len(self._extents)


def bundled(name: str, sections: Iterable[Section]) -> Section:
    """Combine sections with one-dimensional arrays into one."""
    members: list[_Member] = []
    content = bytearray()
    for section in sections:
        extents: dict[str, _Extent] = {}
        for part, array in section.arrays.items():
            extents[part] = _Extent(array.dtype.str, len(content), len(content) + array.nbytes)
            content += array.tobytes() + bytes(-array.nbytes % _ALIGNMENT)
        members.append(_Member(section.name, dict(section.metadata), extents))
    directory = msgspec.msgpack.encode(members)
    return Section(name, {"members": np.frombuffer(directory, np.uint8), "bytes": np.frombuffer(content, np.uint8)})


def members_of(bundle: Section) -> Iterator[Section]:
    """Yield the sections that were ``bundled``."""
    for member in msgspec.msgpack.decode(bundle.arrays["members"].data, type=list[_Member]):
        yield Section(member.name, _MemberArrays(bundle, member.arrays), member.metadata)

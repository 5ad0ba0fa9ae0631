"""HNSW graphs (Malkov and Yashunin 2018) under Euclidean distance, built by usearch or hnswlib.

A finished graph is an immutable *image*: the shape of a matrix of codes, the codes, and then the library's own data.
This is usearch's file format, so scans and its graph share one copy of the codes, even in a mapped file.
"""

from __future__ import annotations

import io
import os
import sys
from collections.abc import Sequence
from contextlib import suppress
from functools import cache
from importlib import import_module
from importlib.util import find_spec
from typing import Any, ClassVar, Final, Protocol

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray

from ..clock import blocking_sleep
from ..columnar.columns import IntArray
from ..ram.regions import allocate

Image = NDArray[np.uint8]

Neighbours = tuple[IntArray, NDArray[np.float32]]
"""Members of a graph, nearest first, and their squared distances."""

HEADER_BYTES: Final = 8
"""Offset of the codes in an image."""


def image_of(codes: Sequence[NDArray[Any]], rest: bytes | memoryview = b"") -> Image:
    """Return the image that consists of the rows of some matrices of ``codes``, and ``rest``."""
    shape = np.array([sum(map(len, codes)), codes[0].shape[1] * codes[0].itemsize], np.uint32)
    parts = [part.view(np.uint8).ravel() for part in (shape, *codes, np.frombuffer(rest, np.uint8))]
    return np.concatenate(parts, out=allocate(sum(map(len, parts)), np.uint8))


class Settings(Struct, frozen=True):
    """The parameters that all graphs of an index share."""

    dimensions: int
    m: int = 16
    ef_construction: int = 100

    @property
    def dtype(self) -> np.dtype[Any]:
        """The type of the codes. In few dimensions, bytes cannot tell neighbours apart and would save little."""
        return np.dtype(np.int8 if self.dimensions >= 32 else np.float32)


class Graph(Protocol):
    """A graph whose members are numbered in the order of insertion. Not thread-safe.

    ``add`` and ``search`` release the interpreter lock. Loading and saving do not, which limits the size of a graph.
    """

    name: ClassVar[str]
    copy_bytes: ClassVar[int]
    """Bytes per dimension in the library's private copy of a member."""

    def __init__(self, settings: Settings, image: Image | None = None, room: int = 0) -> None:
        """Open ``image`` or an empty graph, with ``room`` for new members. Raise RuntimeError if it is unreadable."""

    def add(self, codes: NDArray[Any]) -> None:
        """Insert members."""

    def search(self, codes: NDArray[Any], ef: int) -> list[Neighbours]:
        """Return up to ``ef`` members near each row of ``codes``."""
        ...

    def image(self, codes: NDArray[Any]) -> Image:
        """Serialise the graph, whose members are ``codes``."""
        ...


class Usearch:
    """The default ``Graph``. It uses the compiled class, whose Python wrapper is slow to import and to call."""

    name: ClassVar[str] = "usearch"
    copy_bytes: ClassVar[int] = 0

    def __init__(self, settings: Settings, image: Image | None = None, room: int = 0) -> None:
        usearch = _usearch()
        self._index = usearch.Index(
            ndim=settings.dimensions,
            dtype=usearch.ScalarKind.I8 if settings.dtype == np.int8 else usearch.ScalarKind.F32,
            connectivity=settings.m,
            expansion_add=settings.ef_construction,
            expansion_search=1,  # a search raises it to the number of results
            metric_kind=usearch.MetricKind.L2sq,
            enable_key_lookups=False,
        )
        self._image = image  # a view does not keep its buffer alive
        if image is not None and room:
            self._index.load_index_from_buffer(image, _let_others_run)
        elif image is not None:
            self._index.view_index_from_buffer(image)

    def add(self, codes: NDArray[Any]) -> None:
        first = len(self._index)
        self._index.add_many(np.arange(first, first + len(codes), dtype=np.uint64), codes, threads=1)

    def search(self, codes: NDArray[Any], ef: int) -> list[Neighbours]:
        members, squared, counts, *_ = self._index.search_many(codes, ef, threads=1)
        members = members.view(np.int64)
        return [(members[i, :count], squared[i, :count]) for i, count in enumerate(counts.tolist())]

    def image(self, codes: NDArray[Any]) -> Image:
        image = np.frombuffer(self._index.save_index_to_buffer(_let_others_run), np.uint8)
        if image[HEADER_BYTES:][codes[:-1].nbytes : codes.nbytes].tobytes() != codes[-1].tobytes():
            raise RuntimeError("This version of usearch has an unknown file format.")
        return image


def _let_others_run(done: int, total: int) -> bool:
    """Release the interpreter lock now and then. Otherwise a writer would wait 5 ms each time it needs it back."""
    if done % 2_048 == 1:
        blocking_sleep(0.000_1)  # pybind11 aborts the process if its calls do not end in order
    return True


class Hnswlib:
    """The ``Graph`` of the ``hnsw`` extra. It keeps its members as float32."""

    name: ClassVar[str] = "hnswlib"
    copy_bytes: ClassVar[int] = 4

    def __init__(self, settings: Settings, image: Image | None = None, room: int = 0) -> None:
        index = import_module("hnswlib").Index
        if image is None:
            self._index = index("l2", settings.dimensions)
            self._index.init_index(room, settings.m, settings.ef_construction)
            return
        saved = np.load(io.BytesIO(image[HEADER_BYTES + int(image[:HEADER_BYTES].view(np.uint32).prod()) :].data))
        self._index = index({name: part if part.ndim else part.item() for name, part in saved.items()})
        self._index.resize_index(self._index.element_count + room)

    def add(self, codes: NDArray[Any]) -> None:
        self._index.add_items(codes, np.arange(len(codes)) + self._index.element_count, num_threads=1)

    def search(self, codes: NDArray[Any], ef: int) -> list[Neighbours]:
        try:
            members, squared = self._index.knn_query(codes, k=ef, num_threads=1)
        except RuntimeError:  # fewer members are reachable
            return [(np.zeros(0, np.int64), np.zeros(0, np.float32))] * len(codes)
        return list(zip(members.view(np.int64), squared, strict=True))

    def image(self, codes: NDArray[Any]) -> Image:
        np.savez(saved := io.BytesIO(), **self._index.__getstate__()[0])
        return image_of([codes], saved.getbuffer())


LIBRARIES: Final[dict[str, type[Graph]]] = {"usearch": Usearch, "hnswlib": Hnswlib}


def chosen() -> type[Graph]:
    """Return the library for new graphs: the one in ``MEMORADB_VECTOR_LIBRARY`` if it is installed, else usearch."""
    name = os.environ.get("MEMORADB_VECTOR_LIBRARY", "")
    return LIBRARIES[name] if name in LIBRARIES and is_installed(name) else Usearch


@cache
def is_installed(library: str) -> bool:
    """Return whether one of the ``LIBRARIES`` is there, without the time that importing it takes."""
    return find_spec(library) is not None


def can_build_graphs() -> bool:
    """Return whether the ``chosen`` library is installed. usearch is left out where it would need a compiler."""
    return is_installed(chosen().name)


@cache
def _usearch() -> Any:
    """Import usearch so that it shares the system's C++ runtime.

    Its Linux wheel exports the locale ids of a runtime of its own. Libraries that are loaded later would mix the two,
    and pyarrow then crashes on its first time zone.
    """
    if sys.platform == "linux":
        import ctypes

        with suppress(OSError):  # without that runtime there is nothing to mix
            ctypes.CDLL("libstdc++.so.6", ctypes.RTLD_GLOBAL)
    return import_module("usearch.compiled")

"""Measure memory by visiting every reachable object: the reference for what the code estimates, and for leaks."""

from __future__ import annotations

import gc
import sys
import threading
import types
import weakref
from collections import Counter, deque
from collections.abc import Iterator, Mapping
from typing import Any

import numpy as np
from pyroaring import BitMap

from memoradb.core.ram.footprint import array_bytes, bitmap_bytes

SHARED = (type, types.ModuleType, types.CodeType, types.FrameType, weakref.ref, memoryview, property)
CALLABLE = (types.FunctionType, types.MethodType, types.BuiltinFunctionType, weakref.WeakSet)


def reachable_bytes(root: object) -> int:
    """Return the size of an object with its contents, but without what its callbacks belong to."""
    return bytes_by_field({"": root}, SHARED + CALLABLE).total()


def bytes_by_field(roots: Mapping[str, object], ignored: tuple[type, ...] = SHARED) -> Counter[str]:
    """Charge each reachable object to the nearest ``Class.field`` of MemoraDB, or else to the name of its root."""
    sizes = Counter[str]()
    seen: dict[int, object] = {}  # keeps them alive, or a new object could take an id
    for root in roots.items():
        waiting: deque[tuple[str, Any]] = deque([root])
        while waiting:
            owner, item = waiting.popleft()
            if id(item) in seen or issubclass(type(item), ignored):
                continue
            seen[id(item)] = item
            sizes[owner] += own_bytes(item)
            # The fields of our threads are the standard library's.
            if type(item).__module__.startswith("memoradb.") and not issubclass(type(item), threading.Thread):
                waiting.extend((f"{type(item).__name__}.{name}", value) for name, value in fields(item))
            waiting.extend((owner, part) for part in contents(item))
    return sizes


def own_bytes(item: Any) -> int:
    if type(item) is np.ndarray:
        return 0 if isinstance(item.base, np.ndarray) else array_bytes(item)
    return bitmap_bytes(item) if type(item) is BitMap else sys.getsizeof(item)


def fields(item: Any) -> Iterator[tuple[str, Any]]:
    if type(item).__dictoffset__:
        yield from list(vars(item).items())
    for kind in type(item).__mro__:
        for name, member in vars(kind).items():
            if type(member) is types.MemberDescriptorType and hasattr(item, name):
                yield name, getattr(item, name)


def contents(item: Any) -> list[Any]:
    if type(item) is np.ndarray:
        return [item.base] if isinstance(item.base, np.ndarray) else []
    if type(item) is types.FunctionType:  # not its globals
        return [item.__closure__, item.__defaults__]
    if issubclass(type(item), dict):  # the collector skips keys that are strings
        return [part for pair in list(dict.items(item)) for part in pair]
    return gc.get_referents(item)

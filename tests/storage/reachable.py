"""Measure memory by visiting every reachable object: the reference for ``GraphStore.memory_bytes``."""

from __future__ import annotations

import sys
import types
import weakref
from collections import deque
from typing import Any

import numpy as np
from pyroaring import BitMap

from memoradb.core.footprint import array_bytes, bitmap_bytes

FOREIGN = (
    type, types.ModuleType, types.FunctionType, types.MethodType, types.BuiltinFunctionType, weakref.ref,
    weakref.WeakSet, memoryview, property,
)  # fmt: skip


def reachable_bytes(root: object) -> int:
    total = 0
    seen: set[int] = set()
    waiting: list[Any] = [root]
    while waiting:
        item = waiting.pop()
        if isinstance(item, FOREIGN) or id(item) in seen:
            continue
        seen.add(id(item))
        if isinstance(item, np.ndarray):
            if isinstance(item.base, np.ndarray):
                waiting.append(item.base)
            else:
                total += array_bytes(item)
        elif isinstance(item, BitMap):
            total += bitmap_bytes(item)
        else:
            total += sys.getsizeof(item)
            if isinstance(item, dict):
                waiting.extend(item.keys())
                waiting.extend(item.values())
            elif isinstance(item, (list, tuple, set, frozenset, deque)):
                waiting.extend(item)
            waiting.extend(attributes(item))
    return total


def attributes(item: Any) -> list[Any]:
    found = list(getattr(item, "__dict__", {}).values())
    for kind in type(item).__mro__:
        slots = kind.__dict__.get("__slots__", ())
        for name in (slots,) if isinstance(slots, str) else slots:
            if name not in ("__weakref__", "__dict__") and hasattr(item, name):
                found.append(getattr(item, name))
    return found

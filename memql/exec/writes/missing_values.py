"""Warn of writes in which a missing value does damage. They are not errors, because released programs may run them."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from itertools import repeat
from operator import is_
from typing import Any, Final

import numpy as np

from memoradb.core.columns import IntArray
from memoradb.core.values import Value
from memoradb.storage.samples import untracked
from memoradb.storage.view import Element

from ...notifications import NotificationKind
from ..runtime.context import Context
from .maps import Maps

_REPLACED_BY_NULL: Final = (
    "`SET n = map` removed all properties, because the map was null. "
    "Write `SET n = coalesce(map, properties(n))` or `SET n += map` to keep them, "
    "or `SET n = coalesce(map, {})` to remove them on purpose."
)


def warn_of_null_maps(element: Element, slots: IntArray, values: list[Value], maps: Maps, context: Context) -> None:
    """Count the rows of ``SET n = value`` whose null is about to remove properties. ``maps`` are the same values."""
    if maps is values or type(None) not in map(type, values):
        return
    stored = untracked(context.view).key_sets(element, slots).rows()
    latest: dict[int, dict[str, Value]] = {}
    rows = 0
    for slot, keys, value, properties in zip(slots.tolist(), stored, values, maps, strict=True):
        if value is None:
            if slot in latest:  # a repeated element has what its previous row gave it
                keys = [key for key, item in latest[slot].items() if item is not None]
            if keys:
                rows += 1
        latest[slot] = properties
    if rows:
        context.notify_of_rows(NotificationKind.REPLACED_BY_NULL, _REPLACED_BY_NULL, rows)


def warn_of_nan_keys(keys: Iterable[str], columns: Sequence[list[Any]], context: Context) -> None:
    """Count the rows of a MERGE that have NaN among their keys, which ``hashable`` has made a bare object."""
    masks = [
        (key, np.fromiter(map(is_, map(type, column), repeat(object)), np.bool_, len(column)))
        for key, column in zip(keys, columns, strict=True)
        if object in map(type, column)
    ]
    is_counted = np.False_
    for key, mask in masks:  # a row counts for its first such key
        if rows := np.count_nonzero(mask & ~is_counted):
            value = f"row.{key}" if key.isidentifier() else f"row.`{key}`"
            description = (
                f"MERGE had NaN in `{key}`. NaN equals nothing, so such rows create new elements on every run. "
                f"Move the property to SET, or skip them before MERGE, as in FILTER {value} = {value}."
            )
            context.notify_of_rows(NotificationKind.MERGE_ON_NAN, description, int(rows))
        is_counted = is_counted | mask

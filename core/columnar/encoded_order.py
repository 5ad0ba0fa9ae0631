"""Sort encoded strings, or select the first of them, by radix passes from the left. UTF-8 sorts like code points."""

from __future__ import annotations

import operator
from typing import Final

import numpy as np
from numpy.typing import NDArray

from ..concurrency.cancellation import check_cancelled
from ..concurrency.pieces import ITEMS, paced_sorted
from .encoded_strings import EncodedStrings, Offsets, windows

DECODED_MAX: Final = 256
"""Number of strings that Python sorts in about the fixed time of one pass over arrays."""

PASSES_MAX: Final = 24
"""Number of passes that take about as long as sorting in Python, which then orders the long texts still tied."""

_STEP_BYTES: Final = 7
"""Bytes compared in one pass. The eighth byte of the key says how many of them the string has."""

_MASKS: Final = np.array([(1 << 64) - (1 << 64 - 8 * size) for size in range(_STEP_BYTES + 1)], np.uint64)
"""The bits of a key that belong to a string, by its length."""

_PREFIX_BYTES_MAX: Final = 64
"""Bytes of a common prefix that one pass skips, which bounds its memory."""


def _common_prefix(strings: EncodedStrings) -> int:
    """Return a number of leading bytes in which all strings agree. A sample proposes it."""
    width = min(int(strings.lengths().min()), _PREFIX_BYTES_MAX)
    overlapping = (strings.starts[start : start + ITEMS + 1] for start in range(0, len(strings), ITEMS))
    for starts in (strings.starts[:: len(strings) >> 4 | 1], *overlapping):
        if not width:
            break
        heads = windows(strings.text, width)[starts].view(np.uint8)
        differs = heads[width:] != heads[:-width]
        if differs.any():
            width = int(differs.reshape(-1, width).any(axis=0).argmax())
    return width


def _next_keys(strings: EncodedStrings) -> tuple[NDArray[np.uint64], EncodedStrings]:
    """Return keys that order the strings by their first bytes after a common prefix, and the rest of the strings.

    The rest is only valid for a string that fills its key. Other strings with equal keys are equal.
    """
    check_cancelled()
    text = strings.text if len(strings.text) >= 8 else np.append(strings.text, np.zeros(8, np.uint8))
    starts, last = strings.starts + _common_prefix(strings), len(text) - 8
    keys = windows(text, 8)[np.minimum(starts, last)].view(">u8").astype(np.uint64)
    late = np.flatnonzero(starts > last)
    keys[late] <<= (8 * (starts.take(late) - last)).astype(np.uint64)
    lengths = np.minimum(strings.stops - starts, _STEP_BYTES)
    keys &= _MASKS.take(lengths)
    keys |= lengths.view(np.uint64)
    return keys, EncodedStrings(text, starts + _STEP_BYTES, strings.stops)


def sorted_positions(strings: EncodedStrings) -> Offsets:
    """Return the permutation that sorts the strings.

    >>> sorted_positions(EncodedStrings.of(["b", "é", "a"])).tolist()
    [2, 0, 1]
    """
    positions = np.arange(len(strings), dtype=np.int64)
    tied, groups, rest = positions.copy(), np.zeros(len(strings), np.int64), strings
    for _ in range(PASSES_MAX):
        if len(tied) <= DECODED_MAX:
            break
        keys, rest = _next_keys(rest)
        is_same_group = groups[1:] == groups[:-1]
        if (is_same_group & (keys[1:] < keys[:-1])).any():
            order = keys.argsort()
            if not is_same_group.all():  # a stable sort by group, several times faster than ``np.lexsort``
                order = order.take(np.sort(groups.take(order) << 32 | np.arange(len(order))) & 0xFFFFFFFF)
            positions[tied], keys, rest = positions.take(tied.take(order)), keys.take(order), rest.take(order)
        continues = np.append(False, is_same_group & (keys[1:] == keys[:-1]) & (rest.lengths()[1:] >= 0))
        kept = np.flatnonzero(continues | np.append(continues[1:], False))
        tied, groups, rest = tied.take(kept), np.cumsum(~continues, dtype=np.int64).take(kept), rest.take(kept)
    unsorted = positions.take(tied)
    decoded: list[str] = []
    for start in range(0, len(unsorted), ITEMS):
        check_cancelled()
        decoded += strings.take(unsorted[start : start + ITEMS]).decoded()
    positions[tied] = unsorted[paced_sorted(list(range(len(decoded))), decoded.__getitem__, ITEMS)]
    return positions


def not_after(strings: EncodedStrings, bound: bytes, descending: bool) -> Offsets:
    """Return the positions of the strings that do not sort after ``bound``, and of others that start like it."""
    passes = operator.ge if descending else operator.le
    if not bound or not len(strings.text):
        return np.arange(len(strings), dtype=np.int64)
    firsts = strings.text.take(strings.starts, mode="clip")
    rows = np.flatnonzero(passes(firsts, bound[0]) | (strings.starts == strings.stops))
    if not len(rows):
        return rows
    keys, rest = _next_keys(strings if len(rows) == len(strings) else strings.take(rows))
    prefix = strings.text[strings.starts[rows[0]] : rest.starts[0] - _STEP_BYTES].tobytes()
    if not bound.startswith(prefix):
        return rows if passes(prefix, bound) else rows[:0]
    step = bound[len(prefix) : len(prefix) + _STEP_BYTES]
    return rows.compress(passes(keys, np.uint64(int.from_bytes(step.ljust(8, b"\0")) | len(step))))


def leading(strings: EncodedStrings, count: int, descending: bool) -> NDArray[np.bool_]:
    """Mark the first ``count`` strings in sort order, those equal to them, and at most ``count`` others."""
    found, tied, spare = np.zeros(len(strings), np.bool_), np.arange(len(strings)), count
    while len(tied) > count + spare and strings.starts[0] <= strings.stops[0]:
        keys, rest = _next_keys(strings)
        keys = ~keys if descending else keys
        bound = np.partition(keys, count - 1)[count - 1]
        before, equal = np.flatnonzero(keys < bound), np.flatnonzero(keys == bound)
        found[tied.take(before)] = True
        tied, strings, count = tied.take(equal), rest.take(equal), count - len(before)
    found[tied] = True
    return found

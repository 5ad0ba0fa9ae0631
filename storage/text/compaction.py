"""Frees the rows of a full-text index that no reader sees, beside the writer.

Segments with many dead rows are rewritten, as many as there is room for. All others keep their files. Words and groups
are numbered for the whole table, so only a copy of all live rows frees those. That waits until they are a large part of
the index, as they become if each text has words of its own.

Each function returns a new table, and readers finish with the old one. Its last step needs the writer lock.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeAlias

import numpy as np

from memoradb.core.columnar.columns import BoolArray

from ..merge_policy import VALUES
from ..properties.budget import Budget
from .segment import Segment, joined, merge_policy
from .stream import REWRITTEN_SIZE_MAX
from .table import LATEST, Table, Version
from .written import WrittenWords

Finish: TypeAlias = Callable[[], Table]
"""Adds the changes that were made meanwhile, and returns the new table. Requires the writer lock."""


def without_dead_segments(table: Table, old: Version, budget: Budget) -> Finish | None:
    """Rewrite the wasteful segments of a table whose oldest reader sees ``old``. Return None if none is rewritten."""
    is_dropped = _rows_to_drop(table, old, budget)
    if not is_dropped.any():
        return None
    rewritten: dict[tuple[Segment, ...], Segment] = {}

    def rewrite(segments: tuple[Segment, ...]) -> Segment:
        if segments not in rewritten:
            parts = [segment.only(~_padded(is_dropped, segment.stop)[segment.first :]) for segment in segments]
            rewritten[segments] = joined(parts)
            rewritten[segments].inverted()
        return rewritten[segments]

    def rewrite_and_rest(segments: tuple[Segment, ...]) -> Segment:
        budget.rest()
        return rewrite(segments)

    # Under the lock, only those segments are left that the writer has merged meanwhile.
    for stream in (table.terms, *table.written.streams):
        stream.without(is_dropped, rewrite_and_rest)
    return lambda: table.without(_padded(is_dropped, table.count), rewrite)


def _rows_to_drop(table: Table, old: Version, budget: Budget) -> BoolArray:
    """Return a mask of the dead rows in the segments that are worth rewriting, as far as the copies fit."""
    is_dead, is_dropped = ~old.alive(), np.zeros(old.count, np.bool_)
    parts, unit_bytes = old.terms.parts(is_dead), _file_bytes(table) / max(1, sum(s.size for s in table.terms.segments))
    merges = merge_policy(REWRITTEN_SIZE_MAX).merges(parts)
    sizes = {merge: sum(parts[number].live for number in merge) for merge in merges}
    for merge in sorted(merges, key=sizes.__getitem__):  # on a full disk, the cheap ones make room for the others
        if budget.take(sizes[merge] * unit_bytes, is_in_memory=True):
            rows = slice(old.segments[merge[0]].first, old.segments[merge[-1]].stop)
            is_dropped[rows] = is_dead[rows]
    return is_dropped


def has_wasteful_dictionaries(table: Table) -> bool:
    """Return whether the words and groups that no row uses are worth a copy of the table."""
    version = table.at(LATEST)
    dictionaries = [(table.groups.memory_bytes, len(version.groups.values), version.unused_groups())]
    for stream in (table.terms, *table.written.streams):
        if stream.is_loaded:
            dictionaries.append((stream.vocabulary.memory_bytes, len(stream.vocabulary), stream.unused_words()))
    total = _file_bytes(table) + sum(size for size, _, _ in dictionaries)
    unused = sum(size * dead / count for size, count, dead in dictionaries if count)
    return VALUES.is_wasteful(total - unused, unused)


def copied(table: Table, oldest: int, budget: Budget) -> Finish | None:
    """Copy the rows that are visible at ``oldest`` or later, with only their words. Return None if there is no room."""
    old = table.at(oldest)
    if not budget.take(_file_bytes(table) * (1 - len(old.dead) / max(1, old.count)), is_in_memory=True):
        return None
    copy = table.living(oldest, rest=budget.rest)

    def finish() -> Table:
        is_new = np.arange(table.count) >= old.count
        copy.append_from(table.at(LATEST), is_new)
        copy.take_deaths(table, np.flatnonzero(_padded(old.alive(), table.count) | is_new))
        if copy.written.is_lacking:
            copy.written = WrittenWords(table.fields, lacking=copy.count)
        return copy

    return finish


def _file_bytes(table: Table) -> int:
    """Estimate the size of all files of a table, without the words."""
    written = (segment for stream in table.written.streams for segment in stream.segments)
    size = sum(segment.file_bytes(has_tokens=True) for segment in table.terms.segments)
    return size + sum(segment.file_bytes(has_tokens=False) for segment in written) + table.row_bytes * table.count


def _padded(mask: BoolArray, length: int) -> BoolArray:
    """Return a mask that is cut, or extended with False, to a length."""
    return mask[:length] if length <= len(mask) else np.pad(mask, (0, length - len(mask)))

"""The large runs of a range index in a checkpoint, where they are searched without a copy in memory.

A stored run is only a cache. Loading compares it with the column, and gives a tombstone to each entry that no longer
agrees. So nothing has to track its changes, and a run of an earlier dictionary is recognised like any other.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import Column, StringColumn
from memoradb.core.numeric.array_sets import is_in

from ..disk.derived import verified
from ..disk.section import Section
from ..graph.bitmaps import bitmap_of
from .frozen import RESORTED_PART, Frozen, Run, StringRun, keyed
from .segments import SEGMENT_ROWS_MAX, Source

STORED_RUN_ROWS_MIN: Final = 1 << 17
"""Minimum entries of a stored run. A shorter one takes about a megabyte, and is built in a few milliseconds."""


def loaded_runs(sections: Sequence[Section], source: Source) -> tuple[Frozen, BitMap]:
    """Return the stored runs that still hold most of the pending elements' values, and the elements that they hold."""
    runs: list[Run] = []
    members = BitMap()
    gone = BitMap()
    for section in sections:
        if (found := _compared(section, source)) is None:
            continue
        run, agreeing = found
        if runs and run.coding != runs[0].coding:  # the column was rebuilt meanwhile
            continue
        runs.append(run)
        members |= agreeing
        if len(agreeing) < len(run):
            gone |= bitmap_of(run.slots) - agreeing
    top = max((int(run.slots.max()) + 1 for run in runs), default=0)
    return Frozen(tuple(runs), gone, top), members


def _compared(section: Section, source: Source) -> tuple[Run, BitMap] | None:
    """Return a stored run, and the pending elements for which it is right. None if a new run would be cheaper."""
    if (arrays := verified(section)) is None:
        return None
    keys, slots = arrays["keys"], arrays["slots"]
    agreeing = BitMap()
    column: Column | None = None
    coding = None
    for start in range(0, len(slots), SEGMENT_ROWS_MAX):
        asked = slots[start : start + SEGMENT_ROWS_MAX].astype(np.int64)
        expected = keys[start : start + SEGMENT_ROWS_MAX]
        typed, values = source.typed(asked)
        if not len(typed) or (found := keyed(values[0])) is None:
            continue
        if found.keys.dtype != keys.dtype or coding not in (None, found.coding):
            return None
        column, coding = values[0], found.coding
        if len(typed) < len(asked):
            expected = expected.compress(is_in(asked, typed))
        agrees = found.keys == expected
        if found.absent is not None:
            agrees &= ~found.absent
        agreeing |= bitmap_of(typed.compress(agrees))
    agreeing &= source.pending
    if coding is None or (len(slots) - len(agreeing)) * RESORTED_PART > len(slots):
        return None
    if not isinstance(column, StringColumn):
        run = Run(keys, slots, coding)
    elif keys[-1] < len(column.dictionary):
        run = StringRun(keys, slots, column.dictionary)
    else:  # the dictionary was rebuilt without the last strings, so their outdated entries could not be sorted
        return None
    run.section = section
    return run, agreeing

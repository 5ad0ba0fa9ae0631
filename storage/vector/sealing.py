"""Seal a segment: measure which ways of searching suit its data, and give it a graph if searches would use one."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from math import log, sqrt
from typing import Final

import numpy as np

from memoradb.core.numeric.hnsw import Graph, Settings, image_of

from ..vector_costs import EF_MIN, has_signs, ways
from .probe import Probe, measured_together
from .quantiser import ROUNDING_MARGIN
from .segment import JUDGED_RANK, Segment, kth
from .ways import by_signs, is_flat, is_remote

PROBES: Final = 128
"""Number of searches that measure the recall of a graph. Among 32, one that goes astray would decide the result."""

RECALL: Final = 0.98
"""The share of ten neighbours that the first walk of a graph must find."""

MEASURED_GROWTH: Final = 1.2
"""A growing segment is measured again whenever its size passes a power of this factor."""


def sealed(segment: Segment, base: Segment | None, library: type[Graph], settings: Settings, later: int) -> Segment:
    """Seal a ``segment`` that begins with the members of the sealed ``base``, and will get ``later`` more."""
    linked = base if base and base.graph else None
    segment = segment.folded(len(base.codes) if base else 0)
    is_measured = base is not None and _size_class(base) == _size_class(segment)
    compared = base.compared_share if base and is_measured else _compared_share(segment)
    segment = replace(segment, ef=base.ef if base else EF_MIN, compared_share=compared)

    def is_used(ef: int) -> bool:
        rows = len(segment.rows) + later
        costs = ways(rows, rows, JUDGED_RANK, settings.dimensions, ef, compared)
        return costs.graph == min(costs) and ef <= len(segment.codes)

    if not linked and not is_used(segment.ef):
        return segment
    segment = segment.linked(library, settings, linked)
    if linked and is_measured:
        return segment
    ef = _sufficient_ef(segment, is_used)
    if is_used(ef):
        return replace(segment, ef=ef)
    # Twice the width puts off the next attempt until the segment has about twice the size.
    return replace(segment, image=image_of([segment.codes]), graph=None, ef=2 * ef)


def _size_class(segment: Segment) -> int:
    return int(log(len(segment.rows), MEASURED_GROWTH))


def _probes(segment: Segment, count: int) -> list[Probe]:
    """Return queries near some members. Members themselves would be too easy: they are linked to their neighbours."""
    chosen = segment.codes[:: max(1, len(segment.codes) // count)]
    blends = 0.75 * chosen + 0.25 * np.roll(chosen, 1, axis=0)
    return [Probe.of(segment, point) for point in segment.wide_centre + segment.quantiser.step * blends]


def _compared_share(segment: Segment) -> float:
    """Return the mean share of the codes that a search by signs compares. A scan costs as much as gathering half."""
    if not has_signs(segment.codes.shape[1]):
        return 0.5
    found = [by_signs(segment, None, probe, JUDGED_RANK) for probe in _probes(segment, PROBES // 4)]
    return sum(0.5 if kept is None else len(kept[0]) / len(segment.rows) for kept in found) / len(found)


def _sufficient_ef(segment: Segment, is_used: Callable[[int], bool]) -> int:
    """Return the least width at which the graph has enough recall, or at which searches would not use it."""
    probes, ef = _probes(segment, PROBES), EF_MIN
    distinct = None if segment.copies is None else segment.copies.first_members
    tenths = [ROUNDING_MARGIN * kth(squared, JUDGED_RANK) for squared in measured_together(probes, segment, distinct)]
    codes = np.array([probe.clipped for probe in probes])
    while is_used(ef):
        found = []
        for probe, tenth, (_, squared) in zip(probes, tenths, segment.walks(codes, ef), strict=True):
            if not (is_flat(squared) and is_remote(segment, probe, sqrt(kth(squared, JUDGED_RANK)))):
                found.append(np.count_nonzero(squared[:JUDGED_RANK] <= tenth))
        if found and sum(found) >= RECALL * JUDGED_RANK * len(found):
            break
        ef += ef // 4
    return ef

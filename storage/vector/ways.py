"""The ways to find the near members of a segment, under the names that PROFILE shows.

    graph          walk the HNSW graph
    wider graph    walk it again, for a query whose results were almost equally near
    signs          compare one bit per dimension, and then the codes of the best members
    scan           compare all codes, and allow for their likely errors
    exact          compare all codes, and allow for their greatest errors

A search takes the cheapest by ``vector_costs``. Graph and signs check their result for each query, and leave a doubtful
one to the next way.

A graph's result is doubtful if its last hit is hardly farther away than its tenth, or if the tenth is far beyond what
is usual for the segment: few links lead to the neighbours of such a query. A segment is not scanned for a query that
has near results in another, since vectors that arrive topic by topic would otherwise be scanned nearly always.
"""

from __future__ import annotations

from collections.abc import Sequence
from math import inf, sqrt
from typing import Final

import numpy as np
from msgspec import Struct
from numpy.typing import NDArray

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.numeric.hnsw import Neighbours

from ..vector_costs import EF_MIN, fetched, kept_by_signs
from .probe import Distances, Probe, measured_together
from .quantiser import differing_signs
from .segment import JUDGED_RANK, Allowed, Segment, kth
from .shortlist import Goal, Shortlist

CONTRAST: Final = 0.05
"""The share by which the last of ``EF_MIN`` results must be farther away than the tenth for a walk to be trusted. On
vectors of real text, recall is 0.99 above it, and 0.92 below."""

FLATNESS: Final = 1.06
"""The ratio of the same two distances above which a query is not remote. Random queries stay below it."""

WIDENING: Final = 48
"""What a second walk adds to a graph's width. It finds about two in three of the neighbours that the first missed."""

REMOTENESS: Final = 0.4
"""How far a query's tenth result may lie along the way from that of a usual member to an arbitrary member. Queries of
real text nearly always stay below, and random ones above."""

CLOSENESS: Final = 0.5
"""A tenth result within this share of the distance of an arbitrary member is trusted. Recall there is above 0.99."""

SIGN_DEVIATIONS: Final = 2
"""Standard deviations by which a member's differing signs must exceed those of the best members to rule it out.
Recall is then above 0.99 on real text."""


class _Walk(Struct, frozen=True):
    """What a walk shows about its own recall."""

    shortlist: Shortlist
    is_flat: bool
    """Whether its first results are almost equally near."""
    is_blurred: bool
    """Whether the codes of its results are too alike to show that the last is farther away than the ``k``-th."""
    last: float
    """An upper bound on the distance of its last result, in steps."""


def search(scope: Sequence[tuple[Segment, Allowed]], shortlists: Sequence[Shortlist], goal: Goal) -> None:
    """Put the near ones of each segment's allowed members on ``shortlists``."""
    walked = []
    for segment, allowed in scope:
        if not allowed.count:
            continue
        check_cancelled()
        if goal.effort == inf:
            _by_scan(segment, allowed, shortlists, "exact")
            continue
        costs = segment.costs(allowed, goal.k, goal.effort, len(shortlists))
        if costs.graph == min(costs):
            walked.append((segment, allowed, _by_graph(segment, allowed, shortlists, goal.effort, "graph")))
        else:
            _without_graph(segment, allowed, shortlists)
    # Walks are judged last, because a segment on other topics does not matter once another has near results.
    for segment, allowed, walks in walked:
        _repeat_doubtful(segment, allowed, walks, goal)


def _repeat_doubtful(segment: Segment, allowed: Allowed, walks: list[_Walk], goal: Goal) -> None:
    """Search again for the queries whose walks may have missed neighbours. Signs do badly on those too."""
    scanned, widened = [], []
    trusted = 1 + CONTRAST * sqrt(EF_MIN / segment.ef)  # after a wide walk, a second one costs more and adds less
    for walk in walks:
        shortlist = walk.shortlist
        tenth = shortlist.tenth / segment.quantiser.step
        if walk.is_flat and is_remote(segment, shortlist.probe(segment), tenth):
            scanned.append(shortlist)
        elif walk.is_blurred:
            widened.append(shortlist)
        elif walk.last < trusted * tenth and walk.last < segment.usual.contrast * tenth:
            if tenth > CLOSENESS * _arbitrary(segment, shortlist.probe(segment)):
                widened.append(shortlist)
    if widened:
        effort = goal.effort * (1 + WIDENING / segment.ef)
        costs = segment.costs(allowed, goal.k, effort, len(widened))
        if costs.graph < costs.scan:
            wider = _by_graph(segment, allowed, widened, effort, "wider graph")
            if blurred := [walk.shortlist for walk in wider if walk.is_blurred]:
                _without_graph(segment, allowed, blurred)
        else:
            scanned += widened
    if scanned:
        _by_scan(segment, allowed, scanned, "scan")


def is_flat(squared: Distances) -> bool:
    """Return whether the first results of a walk are almost equally near."""
    return len(squared) < EF_MIN or squared.item(EF_MIN - 1) < FLATNESS**2 * squared.item(JUDGED_RANK - 1)


def is_remote(segment: Segment, probe: Probe, tenth: float) -> bool:
    """Return whether a query, whose tenth result is ``tenth`` steps away, lies far from where the members cluster.

    Its neighbours are then scattered, and few links lead to them. A walk of eight times the width can miss a third.
    """
    usual = segment.usual.tenth
    return tenth > usual and tenth - usual > REMOTENESS * (_arbitrary(segment, probe) - usual)


def _arbitrary(segment: Segment, probe: Probe) -> float:
    """Estimate a query's median distance from the members, in steps."""
    return sqrt(kth(probe.measured(segment, segment.sample), len(segment.sample) // 2))


def _by_graph(
    segment: Segment, allowed: Allowed, shortlists: Sequence[Shortlist], effort: float, way: str
) -> list[_Walk]:
    """Search the graph and return the walks. A query with too few results is searched in another way."""
    width = int(effort * fetched(len(segment.rows), allowed.count, shortlists[0].goal.k, segment.ef))
    codes = np.array([probe.clipped for probe in Shortlist.probes(shortlists, segment)])
    walks, others = [], []
    for shortlist, neighbours in zip(shortlists, segment.walks(codes, width), strict=True):
        if walk := _put_walk(segment, allowed, shortlist, neighbours, way):
            walks.append(walk)
        else:
            others.append(shortlist)
    if others:
        _without_graph(segment, allowed, others)
    return walks


def _put_walk(
    segment: Segment, allowed: Allowed, shortlist: Shortlist, neighbours: Neighbours, way: str
) -> _Walk | None:
    """Shortlist the results of a walk, unless too few are allowed."""
    k, probe = shortlist.goal.k, shortlist.probe(segment)
    members, squared = neighbours if segment.copies is None else segment.copies.expanded(*neighbours)
    if allowed.mask is not None:
        is_allowed = allowed.mask[members]
        members, squared = members[is_allowed], squared[is_allowed]
    if len(members) < max(2 * k, JUDGED_RANK):
        return None
    if probe.scale > 1:  # the graph has measured from the clipped code
        squared = probe.measured(segment, members)
        order = squared.argsort()
        members, squared = members[order], squared[order]
    last = sqrt(squared.item(-1))
    noise = (probe.error + segment.errors.item(members.item(k - 1))) * segment.likely_share
    is_blurred = last - sqrt(squared.item(k - 1)) < 1.5 * noise  # three standard deviations
    shortlist.put_sorted(segment, way, members, squared)
    return _Walk(shortlist, probe.scale > 1 or is_flat(neighbours[1]), is_blurred, last + noise)


def _without_graph(segment: Segment, allowed: Allowed, shortlists: Sequence[Shortlist]) -> None:
    """Search by signs if that is cheaper than a scan, and scan for the remaining queries."""
    goal = shortlists[0].goal
    costs = segment.costs(allowed, goal.k, goal.effort, len(shortlists))
    others = shortlists
    if costs.signs < costs.scan:
        members, others = allowed.members(), []
        for shortlist in shortlists:
            radius = max(shortlist.radius, shortlist.tenth) / segment.quantiser.step
            if found := by_signs(segment, members, shortlist.probe(segment), goal.k, goal.effort, radius):
                shortlist.put(segment, "signs", *found)
            else:
                others.append(shortlist)
    if others:
        _by_scan(segment, allowed, others, "scan")


def by_signs(
    segment: Segment, members: IntArray | None, probe: Probe, k: int, effort: float = 1, radius: float = inf
) -> Neighbours | None:
    """Return the ``members`` that their signs do not rule out, with their squared distances; None if they are too many.

    The members with the fewest differing signs are compared first. The nearest of those show how many signs of a
    neighbour may differ. Members that are more than ``radius`` steps away do not matter.
    """
    check_cancelled()
    differing = differing_signs(segment.signs, members, probe.code)
    count, judged = int(effort * kept_by_signs(len(differing), k)), max(k, 3 * JUDGED_RANK)
    stride = count // 100 | 1  # a sample finds the cutoffs in a fraction of the time
    ranks = stride * np.bincount(differing[::stride]).cumsum()
    kept, squared = np.zeros(0, np.int64), np.zeros(0, np.float32)
    least, cutoff = 0, int(ranks.searchsorted(count))
    while cutoff >= least:
        if cutoff >= len(ranks) or 3 * (count := ranks.item(cutoff)) > len(differing):
            return None
        more = ((differing >= least) & (differing <= cutoff)).nonzero()[0]
        kept = np.concatenate([kept, more])
        squared = np.concatenate([squared, probe.measured(segment, more if members is None else members[more])])
        if len(kept) < judged:
            return None
        best = squared.argpartition(judged - 1)[:judged]
        distances, counts = np.sqrt(squared[best]), differing[kept[best]]
        wanted = min(radius, kth(distances, max(k, JUDGED_RANK)))
        least, cutoff = cutoff + 1, _signs_within(wanted, distances, counts, len(probe.code))
        # That estimate is too low if signs say little about distance. Their worse half then has many of the best.
        if 4 * np.count_nonzero(counts > ranks.searchsorted(count // 2)) > judged:
            cutoff = max(cutoff, int(ranks.searchsorted(3 * count)))
    return kept if members is None else members[kept], squared


def _signs_within(wanted: float, distances: Distances, counts: NDArray[np.uint16], dimensions: int) -> int:
    """Return how many signs may differ at the distance ``wanted``, given the ``counts`` at similar ``distances``."""
    rate = float(counts.sum()) / max(float(distances.sum()), 1)
    expected, residuals = rate * wanted, counts - rate * distances
    binomial, observed = expected * (1 - expected / dimensions), float(residuals.dot(residuals)) / len(counts)
    return int(expected + SIGN_DEVIATIONS * sqrt(max(binomial, observed)))


def _by_scan(segment: Segment, allowed: Allowed, shortlists: Sequence[Shortlist], way: str) -> None:
    members, probes = allowed.members(), Shortlist.probes(shortlists, segment)
    for shortlist, squared in zip(shortlists, measured_together(probes, segment, members), strict=True):
        shortlist.put(segment, way, members, squared)

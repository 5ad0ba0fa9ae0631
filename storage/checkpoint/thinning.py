"""Which old checkpoints are worth keeping.

Only the checkpoint at which history begins is needed to read the past. The others shorten the replay, so removing one
loses no state. One stays if enough log lies before it to justify its size, and their number is bounded, because
opening, backups and garbage collection list them all.
"""

from __future__ import annotations

import math
from array import array
from collections.abc import Callable, Sequence
from itertools import pairwise
from typing import Final

from msgspec import Struct

from .manifest import KEPT, Manifest
from .retention import Retention

LOG_SHARE: Final = 1 / 2
"""The most that an old checkpoint may add to the directory, as a share of the log since the previous one. Both are
counted uncompressed, and a log of small commits compresses better than a column does."""
SMALL_BYTES: Final = 1 << 20
"""What it may add in any case. A manifest's count of log bytes omits what was replayed after a crash."""
OLD_MAX: Final = 12
"""The most old checkpoints, unless ``HISTORY_STEPS`` needs more. A backup reads them back, and each adds about 3 % to a
small incremental one (``bench small --only old_checkpoints``)."""
HISTORY_STEPS: Final = 8
"""A limited history ends at a checkpoint, so it keeps one for each of this many parts, whatever their size."""


class Summary(Struct, frozen=True):
    """What garbage collection needs of a manifest, in a fraction of its memory. The default is the empty graph."""

    number: int = 0
    position: int = 0
    transaction: int = 0
    time_us: int = 0
    log_bytes: int = 0
    segment: int = 1
    is_foreign: bool = False
    paths: Sequence[str] = ()
    sizes: Sequence[int] = ()

    @staticmethod
    def of(manifest: Manifest) -> Summary:
        """Summarise a manifest."""
        return Summary(
            manifest.number,
            manifest.position,
            manifest.transaction,
            manifest.time_us,
            manifest.log_bytes,
            manifest.place.segment,
            manifest.is_foreign,
            tuple(file.path for file in manifest.files),
            array("q", (file.size for file in manifest.files)),
        )

    def bytes_beyond(self, other: Summary) -> int:
        """Return the size of the files that another checkpoint does not have."""
        shared = set(other.paths)
        return sum(size for path, size in zip(self.paths, self.sizes, strict=True) if path not in shared)


def thinned(
    checkpoints: Sequence[Summary], horizon: int, retention: Retention, distance: Callable[[Summary, Summary], float]
) -> set[int]:
    """Return the numbers of the checkpoints to keep: the newest two, that at ``horizon``, and some in between.

    ``distance`` measures the log between an earlier and a later checkpoint, in units of the closest spacing.
    """
    needed = {checkpoint.number for checkpoint in checkpoints[-KEPT:]}
    present = {path for checkpoint in checkpoints[-KEPT:] for path in checkpoint.paths}
    chain = [Summary()]
    for checkpoint, following in pairwise(checkpoints[: 1 - KEPT]):
        if checkpoint.position == following.position and not checkpoint.is_foreign:
            continue  # the same state, before space was reclaimed
        last = chain[-1]
        if checkpoint.position == horizon > 0:
            needed.add(checkpoint.number)
            chain = [checkpoint]
        elif checkpoint.position > horizon:
            is_spaced = distance(last, checkpoint) >= 1
            if retention.duration_us is not None and _is_step(last, following, retention):
                is_kept = True  # otherwise its commits would expire only with the next, more than a step late
            elif _is_step(last, checkpoint, retention):
                is_kept = is_spaced
            else:
                is_kept = is_spaced and _is_worth_its_size(last, checkpoint, present)
            if is_kept:
                chain.append(checkpoint)
    if len(chain) - 1 > OLD_MAX:
        chain = _spread([*chain, checkpoints[-KEPT]], retention, distance)
    return needed | {checkpoint.number for checkpoint in chain[1:]}


def _is_step(earlier: Summary, later: Summary, retention: Retention) -> bool:
    """Return whether one of the ``HISTORY_STEPS`` lies between two checkpoints."""
    if retention.duration_us is not None:
        return (later.time_us - earlier.time_us) * HISTORY_STEPS >= retention.duration_us
    return retention.bytes is not None and (later.log_bytes - earlier.log_bytes) * HISTORY_STEPS >= retention.bytes


def _is_worth_its_size(last: Summary, checkpoint: Summary, present: set[str]) -> bool:
    allowed = max(SMALL_BYTES, LOG_SHARE * (checkpoint.log_bytes - last.log_bytes))
    if sum(checkpoint.sizes) <= allowed:
        return True
    sizes = dict(zip(checkpoint.paths, checkpoint.sizes, strict=True))
    return sum(sizes[path] for path in (sizes.keys() - present).difference(last.paths)) <= allowed


def _spread(chain: list[Summary], retention: Retention, distance: Callable[[Summary, Summary], float]) -> list[Summary]:
    """Leave ``OLD_MAX`` checkpoints between the ends of a chain, closer together the more recent they are."""

    def loss(at: int) -> float:
        """Return the gap that removing a checkpoint leaves, relative to the gap's age."""
        if at in (0, len(chain) - 1):
            return math.inf
        before, after = chain[at - 1], chain[at + 1]
        if _is_step(before, after, retention):
            return math.inf
        return distance(before, after) / (1 + max(0, distance(after, chain[-1])))

    losses = [loss(at) for at in range(len(chain))]
    while len(chain) - 2 > OLD_MAX and (least := min(losses)) < math.inf:
        at = losses.index(least)
        del chain[at], losses[at]
        losses[at - 1], losses[at] = loss(at - 1), loss(at)
    return chain

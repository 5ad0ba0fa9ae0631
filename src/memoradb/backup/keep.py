"""How much of the past a backup keeps."""

from __future__ import annotations

import logging
from collections.abc import Sequence
from typing import Final

from msgspec.structs import replace

from memoradb.core.clock import Clock
from memoradb.core.errors import ConfigurationError
from memoradb.core.text.periods import UNITS_HINT, parse_period_us
from memoradb.storage.checkpoint.expiry import before_jump, grace_us
from memoradb.storage.log.boundaries import Boundary

from .catalog import RUNS_MAX, Catalog, File, Mark, Stretch
from .repository import Repository

THINNED_BYTES: Final = 16 << 20
"""Bytes of log between the old checkpoints that ``thinned`` keeps."""


class Keep:
    """Keeps every moment of a recent period, or every moment since one of the latest backups."""

    def __init__(self, setting: str | int, clock: Clock) -> None:
        """Parse a duration or a number of backups, or raise ``ConfigurationError``."""
        self._clock = clock
        self._has_warned = False
        text = str(setting).strip()
        self.count = int(text) if text.isdecimal() and len(text) < 10 else 0
        self._duration_us = parse_period_us(text)
        if self._duration_us is None and not 0 < self.count <= RUNS_MAX:
            raise ConfigurationError(
                f"keep is a duration or a number of backups from 1 to {RUNS_MAX:,}, not {setting!r}.",
                hint=UNITS_HINT,
            )

    def is_old(self, mark: Mark, runs: Sequence[int], end: Boundary) -> bool:
        """Return whether nothing before ``mark`` needs to be kept of a backup that reaches ``end``."""
        if self._duration_us is None:
            return len(runs) >= self.count and mark.position <= runs[-self.count]
        # Whichever of the two clocks is wrong, the earlier one keeps more.
        return mark.time_us <= min(self._clock.now_ns() // 1_000, end.time_us) - self._duration_us

    def remainder(self, repository: Repository) -> Catalog | None:
        """Return the catalog without what is old, or None if nothing is."""
        catalog = repository.catalog
        end = catalog.newest.end
        stretches = self._kept(catalog, end)
        if stretches != catalog.stretches and self._duration_us is not None:
            # An earlier end makes `is_old` count back from there.
            cautious = self._kept(catalog, replace(end, time_us=self._trusted_us(catalog, self._duration_us)))
            if cautious != stretches:
                self._warn(self._duration_us)
            stretches = cautious
        if stretches == catalog.stretches:
            return None
        return _with_stretches(repository, catalog, stretches)

    def _kept(self, catalog: Catalog, end: Boundary) -> dict[int, Stretch]:
        newest, stretches = catalog.newest, dict[int, Stretch]()

        def is_old(mark: Mark) -> bool:
            return self.is_old(mark, catalog.runs, end)

        for number, stretch in catalog.stretches.items():
            after = Mark(position=stretch.end.position + 1, time_us=stretch.end.time_us + 1)
            if stretch is newest or not is_old(after):
                old = [stretch.first, *filter(is_old, catalog.marks(number, "metadata").values())]
                stretches[number] = replace(stretch, first=old[-1]) if old[-1].segment > 1 else stretch
        return stretches

    def _trusted_us(self, catalog: Catalog, duration_us: int) -> int:
        """Return the time of the backup's end, or the time before it recently jumped by more than the duration."""
        now_us, times = self._clock.now_ns() // 1_000, set[int]()
        for number, stretch in catalog.stretches.items():
            marks = [*catalog.marks(number, "metadata").values(), *catalog.marks(number, "log").values()]
            times |= {mark.time_us for mark in marks if mark.position} | {stretch.end.time_us}
        past = sorted(time_us for time_us in times if time_us <= now_us)
        return min(before_jump(past, duration_us, now_us), catalog.newest.end.time_us)

    def _warn(self, duration_us: int) -> None:
        if not self._has_warned:
            self._has_warned = True
            logging.getLogger("memoradb.backup").warning(
                "By the clock, all earlier moments of the backup have expired at once. They stay for up to %.3g hours. "
                "If the clock is wrong, correct it, and none is lost.",
                grace_us(duration_us) / 3.6e9,
            )


def thinned(repository: Repository) -> Catalog:
    """Return the catalog without the checkpoints that closely follow another, except the latest. No moment is lost."""
    catalog = repository.catalog
    bases = catalog.bases(catalog.newest)
    kept = bases[:1]
    for base in bases[1:]:
        if base == bases[-1] or base.log_bytes - kept[-1].log_bytes >= THINNED_BYTES:
            kept.append(base)
    needless = {name for name, mark in catalog.marks(catalog.newest.number, "metadata").items() if mark not in kept}
    if not needless:
        return catalog
    catalog = replace(catalog, files={name: file for name, file in catalog.files.items() if name not in needless})
    return _with_stretches(repository, catalog, catalog.stretches)


def _with_stretches(repository: Repository, catalog: Catalog, stretches: dict[int, Stretch]) -> Catalog:
    """Return the catalog with only the files that ``stretches`` need."""
    files: dict[str, File] = {}
    for number, stretch in stretches.items():
        files |= repository.needed(catalog, number, stretch.first, stretch.end)
    return replace(catalog, stretches=stretches, files=files)

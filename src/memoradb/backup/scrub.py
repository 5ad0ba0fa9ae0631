"""Finds the damage in a target, by comparing the sizes of all objects and reading back as many as a run can afford.

Sizes find truncation, but only reading finds a flipped bit, so a run always reads the latest checkpoint and the log
after it. Older history can be far larger, and gets a time limit unless the run has found damage.

A lost copy of a manifest or key slot is written again from the other. If both copies of a manifest are lost, a running
continuous backup writes its catalog again. Otherwise ``repair`` continues from the last intact catalog, or from none.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import closing, suppress
from typing import Final, Literal, TypeAlias

from memoradb.core.clock import Clock
from memoradb.core.encoding.codec import digest

from .catalog import Piece
from .repository import SMALL_BYTES, Damaged, Repository, manifest_names
from .target import Stat
from .work import Meter, Progress, in_threads

Depth: TypeAlias = Literal["round", "run", "repair"]
"""What must be read back: for a round only what has changed, for a run also the latest state, for a repair all."""

SPARE_NS: Final = {"round": 10**9, "run": 10 * 10**9, "repair": 0}
"""The time for reading back other objects."""
TRUST_NS: Final = 24 * 3_600 * 10**9
"""The time after which a continuous backup reads unchanged objects again, because disks decay unnoticed."""
PAUSE_FACTOR: Final = 20
"""A continuous backup waits this many times as long as a listing took before it lists again."""
_DAMAGED: Final = Stat(-1, None)
"""Equals no object's description, so the next check reads the object."""


class Scrub:
    """Checks one target, and remembers what was intact. ``rest`` runs after each read."""

    def __init__(self, clock: Clock, rest: Callable[[], None], threads: int) -> None:
        self.clock, self.rest, self.threads = clock, rest, threads
        self._stats: dict[str, Stat] = {}
        """The last listing."""
        self.distrust()

    def distrust(self) -> None:
        """Forget what was intact, and make the next check due."""
        self._intact: set[str] = set()
        self._since_ns = self._due_ns = self.clock.monotonic_ns()

    @property
    def is_due(self) -> bool:
        """Whether a round of a continuous backup should check the target."""
        return self.clock.monotonic_ns() >= self._due_ns

    def damaged(self, repository: Repository, depth: Depth, progress: Progress | None = None) -> set[str]:
        """Return the names of the catalog's objects and manifests that are missing or damaged."""
        if (started := self.clock.monotonic_ns()) - self._since_ns > TRUST_NS:
            self.distrust()
        objects = repository.objects()
        manifests = {name: number for number in repository.chain for name in manifest_names(number)}
        stats = repository.target.stat("objects") | repository.target.stat("manifests")
        now = self.clock.monotonic_ns()
        due_ns, deadline_ns = now + PAUSE_FACTOR * (now - started), now + SPARE_NS[depth]
        found = {name for name in (*objects, *manifests) if name not in stats}
        needed, others, intact = list[str](), list[str](), set[str]()
        for name in (*manifests, *objects):
            if (stat := stats.get(name)) is None:
                continue
            fits = name in manifests or _fits(objects[name][1], stat.size)
            is_unchanged = self._stats.get(name, stat) == stat
            if (is_unchanged and name in self._intact) or (fits and name in repository.fresh):
                intact.add(name)
            else:
                (others if fits and is_unchanged else needed).append(name)
        if depth != "round" and others:
            latest = set(others)
            with suppress(Damaged):
                files = repository.latest() if depth == "run" else repository.catalog.files
                latest = {name for name in others if name in manifests or objects[name][0] in files}
            needed += sorted(latest)
            others = [name for name in others if name not in latest]
        salt = str(self.clock.now_ns()).encode()
        others.sort(key=lambda name: digest(salt, name.encode()))  # each run reads another sample

        def is_intact(name: str) -> bool:
            if name in manifests:
                return repository.read_manifest(name, manifests[name]) is not None
            return repository.has_piece(*objects[name])

        names = needed + others
        meter = Meter(progress, sum(stats[name].size for name in names))
        with closing(in_threads(is_intact, names, self.threads)) as results:
            for count, (name, result) in enumerate(zip(names, results, strict=True), 1):
                (intact if result else found).add(name)
                meter.add(stats[name].size)
                self.rest()
                # After damage a run reads everything, since the latest state may then need older objects.
                may_stop = count >= len(needed) and (depth == "round" or not found)
                if may_stop and self.clock.monotonic_ns() > deadline_ns:
                    break
        self._intact, self._stats = intact, stats | dict.fromkeys(found, _DAMAGED)
        self._due_ns = now if found else due_ns
        return found


def _fits(piece: Piece, size: int) -> bool:
    """Return whether an object has its piece's size. Older catalogs do not record the size after compression."""
    if piece.stored_size or piece.size >= SMALL_BYTES:
        return size == (piece.stored_size or piece.size)
    return 0 < size <= piece.size

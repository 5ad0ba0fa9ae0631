"""Whether the disk of a cache can hold databases.

A probe decides, and not the failure of an opening: one damaged database would otherwise drain each server in turn.
"""

from __future__ import annotations

import logging
import threading
from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from typing import Final

from memoradb.core.clock import Clock
from memoradb.core.errors import DiskFull, StorageError
from memoradb.storage.disk.vfs import Vfs
from memoradb.storage.transactions.disk_space import DiskSpace

FAILED: Final = "cache failed"
FULL: Final = "cache full"

COPIES: Final = ".copies"
"""The folder of the cache that has the open databases."""
PROBE_SECONDS: Final = 2.0
"""Interval between probes."""
HUNG_NS: Final = 30 * 10**9
"""Time after which a probe that has not returned counts as failed."""
PROBATION_NS: Final = 5 * 10**9
"""How long a fault outlasts its last failed probe. Each relapse doubles it, since draining empties a full disk."""
PROBATION_NS_MAX: Final = 600 * 10**9
"""The longest probation. A fault that comes twice as long after the last one is no relapse."""

_PROBE: Final = bytes(range(256)) * 16
_log = logging.getLogger("memoradb.bucket")


class CacheDisk:
    """Holds the lock of a cache's folder until ``close``, and probes its disk. Thread-safe."""

    def __init__(self, vfs: Vfs, folder: str, clock: Clock) -> None:
        """Raise ``StorageError`` if the folder is in use or cannot be made."""
        self._vfs, self._folder, self._clock = vfs, folder, clock
        vfs.make_directory(folder)
        self._lock = vfs.lock(f"{folder}/.lock")
        self._checking = threading.Lock()
        self._fault = ""
        self._probing_since_ns: int | None = None
        self._failed_ns: int | None = None
        self._probation_ns = PROBATION_NS
        self._space = DiskSpace(vfs, folder)
        self._gauges = self._space.metrics()

    @property
    def fault(self) -> str:
        """``FAILED``, ``FULL`` or empty. Like ``metrics``, it never waits for the disk."""
        since_ns = self._probing_since_ns
        return FAILED if since_ns is not None and self._clock.monotonic_ns() - since_ns > HUNG_NS else self._fault

    def metrics(self) -> dict[str, float]:
        """Return what the latest probe has found."""
        return self._gauges | {"cache_failing": int(self.fault == FAILED), "disk_low": int(self.fault == FULL)}

    def check(self) -> StorageError | None:
        """Probe the disk now, update ``fault``, and return what is wrong."""
        with self._checking:
            self._probing_since_ns = self._clock.monotonic_ns()
            try:
                self._probe()
            except StorageError as error:
                self._note_failure(error)
                return error
            finally:
                self._probing_since_ns = None
            if self._fault and self._clock.monotonic_ns() - (self._failed_ns or 0) >= self._probation_ns:
                self._fault = ""
                _log.warning("The cache works again.")
            return None

    def _probe(self) -> None:
        vfs, lock, probe = self._vfs, f"{self._folder}/.lock", f"{self._folder}/{COPIES}/.probe"
        vfs.make_directory(f"{self._folder}/{COPIES}")
        if self._fault or not vfs.exists(lock):  # it may be another disk by now
            self._lock.release()
            self._lock = vfs.lock(lock)
        self._gauges = self._space.metrics()
        if (free := self._space.free()) is not None and free < self._space.reserve:
            raise DiskFull(f"Only {free:,} bytes are free on the disk of {self._folder}.")
        vfs.write_atomically(probe, _PROBE, sync_directory=False)
        if vfs.read(probe) != _PROBE:
            raise StorageError(f"{probe} does not hold what was written.")
        vfs.remove(probe)

    def _note_failure(self, error: StorageError) -> None:
        now_ns = self._clock.monotonic_ns()
        if not self._fault:
            _log.error("The cache cannot hold databases: %s", error.message)
            is_relapse = self._failed_ns is not None and now_ns - self._failed_ns < 2 * PROBATION_NS_MAX
            self._probation_ns = min(2 * self._probation_ns, PROBATION_NS_MAX) if is_relapse else PROBATION_NS
        self._fault, self._failed_ns = FULL if isinstance(error, DiskFull) else FAILED, now_ns

    @contextmanager
    def watched(self, tidy: Callable[[], None]) -> Generator[None]:
        """Probe during the block, and ``tidy`` after each success. A store that hangs takes all shared threads."""
        ended = threading.Event()

        def watch() -> None:
            while not ended.wait(PROBE_SECONDS):
                if self.check() is None:
                    with suppress(StorageError):  # the next probe judges the disk
                        tidy()

        thread = threading.Thread(target=watch, name="memoradb-cache", daemon=True)
        thread.start()
        try:
            yield
        finally:
            ended.set()
            thread.join(PROBE_SECONDS)

    def close(self) -> None:
        """Release the folder."""
        self._lock.release()

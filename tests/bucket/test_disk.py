"""The probe of a cache's disk."""

import shutil
from contextlib import closing

import pytest

from memoradb.bucket.disk import FAILED, FULL, HUNG_NS, PROBATION_NS, CacheDisk
from memoradb.core.clock import ManualClock
from memoradb.core.errors import DatabaseLocked
from memoradb.storage.disk.vfs import RealVfs
from memoradb.storage.disk.vfs_memory import MemoryVfs
from tests.windows.skips import not_on_windows


def test_a_disk_that_fills_again_waits_twice_as_long():
    vfs, clock = MemoryVfs(), ManualClock()
    disk = CacheDisk(vfs, "/cache", clock)
    for probation_ns in (PROBATION_NS, 2 * PROBATION_NS, 4 * PROBATION_NS):
        vfs.free_bytes = lambda path: 10_000
        assert disk.check() and disk.metrics()["disk_low"]
        del vfs.free_bytes
        clock.advance(probation_ns - 1)
        assert (disk.check(), disk.fault) == (None, FULL)
        clock.advance(1)
        assert (disk.check(), disk.fault) == (None, "")


def test_a_probe_that_hangs_is_a_fault_while_it_lasts():
    vfs, clock, seen = MemoryVfs(), ManualClock(), []
    disk = CacheDisk(vfs, "/cache", clock)
    vfs.remove = lambda path: (clock.advance(HUNG_NS + 1), seen.append(disk.fault))
    disk.check()
    assert (seen, disk.fault) == ([FAILED], "")


@not_on_windows("it keeps a locked file")
def test_a_new_disk_is_locked_again(tmp_path):
    folder = str(tmp_path / "cache")
    with closing(CacheDisk(RealVfs(), folder, ManualClock())) as disk:
        shutil.rmtree(folder)
        assert disk.check() is None
        with pytest.raises(DatabaseLocked):
            CacheDisk(RealVfs(), folder, ManualClock())

"""Allocator tuning, tested in subprocesses because the settings are process-wide."""

import subprocess
import sys

import pytest

from bench.parts import alone
from bench.turnover.run import THREADS
from memoradb.core.ram.heap import keep_freed_memory

FAULTS = """
import resource, sys
import numpy as np
from memoradb.core.ram.heap import keep_freed_memory
if not keep_freed_memory({}):
    sys.exit("no glibc")
def work():
    arrays = [np.full(100_000, i) for i in range(8)]
work()
before = resource.getrusage(resource.RUSAGE_SELF).ru_minflt
for _ in range(10):
    work()
print(resource.getrusage(resource.RUSAGE_SELF).ru_minflt - before)
"""


def test_arrays_that_come_and_go_get_the_same_memory_again() -> None:
    done = subprocess.run([sys.executable, "-c", FAULTS], capture_output=True, text=True, check=False)
    if done.returncode and "no glibc" in done.stderr:
        pytest.skip("The C library is not glibc.")
    assert not done.returncode, done.stderr
    assert int(done.stdout) < 200  # without tuning, each round causes about 1,600 page faults


@pytest.mark.parametrize("name", ["MALLOC_TRIM_THRESHOLD_", "MALLOC_MMAP_THRESHOLD_", "GLIBC_TUNABLES"])
def test_who_has_settings_for_the_allocator_keeps_them(name: str) -> None:
    assert not keep_freed_memory({name: "1"})


@pytest.mark.skipif(sys.platform != "linux", reason="it reads /proc")
@pytest.mark.parametrize("is_own_process", [True, False])
def test_ten_threads_in_turn_keep_little_more_than_one(is_own_process: bool) -> None:
    readings = alone("bench.turnover.run", "readings_of_threads", is_own_process)
    assert readings[THREADS - 1] <= (2 if is_own_process else 2.5) * readings[0]

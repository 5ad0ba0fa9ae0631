"""A sample of ``make test-windows``, which runs tests on Python for Windows under Wine."""

import os
import shutil
import sys

import pytest

from tests.end_to_end.checkout import ROOT, run

SAMPLE = (
    "tests/storage/disk/test_vfs.py",
    "tests/storage/erasure/test_emptied_column.py",
    "tests/storage/opening/test_directory.py",
    "tests/sharing/test_joined.py",
    "tests/cli/test_memory_erase.py",
)


@pytest.mark.timeout(1_800)
@pytest.mark.skipif(not (shutil.which("wine") or os.environ.get("CI")), reason="needs Wine")
def test_a_walk_and_a_sample_of_the_tests_pass_on_windows():
    # Wine detaches its processes, whose time would be missing from this test's cost.
    make = (sys.executable, "-m", "tests.harness.reaping", "make", "--old-file=.venv/.all")
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("PYTEST_", "MAKE"))}
    run(*make, "test-windows", "WORKERS=1", f"ONLY={' '.join(SAMPLE)}", cwd=ROOT, env=environment, seconds=1_800)

"""The benchmarks that also drive an earlier commit import only what the last release has."""

import subprocess
import sys
from pathlib import Path

from bench.against.run import TABLES
from tests.released.running import LAST_RELEASE, release_environment

OTHERS = ("against.reader", "assistants.replay", "engine.adapters.memoradb", "storage.run", "turnover.run")


def test_the_workloads_of_a_comparison_load_under_the_last_release():
    modules = [*TABLES.values(), *(f"bench.{name}" for name in OTHERS)]
    program = f"import memoradb, {', '.join(modules)}; print(memoradb.__file__)"
    environment = release_environment(LAST_RELEASE)
    root = Path(__file__).parents[2]
    printed = subprocess.check_output([sys.executable, "-c", program], cwd=root, env=environment, text=True)
    assert Path(printed.strip()).is_relative_to(environment["PYTHONPATH"])

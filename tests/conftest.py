"""Settings for all tests: Hypothesis profiles, garbage collection, tiers, file order and ``--rewrite-golden``."""

import gc
import os
import signal
import tarfile
from collections import Counter

import pytest
from hypothesis import HealthCheck, settings
from hypothesis.internal import conjecture

from memoradb.clients.registry import ASSISTANT_VARIABLES

pytest_plugins = ["tests.harness.plugin"]

settings.register_profile("default", deadline=None, derandomize=True, suppress_health_check=[HealthCheck.too_slow])
settings.register_profile("thorough", settings.get_profile("default"), derandomize=False, max_examples=1000)
settings.load_profile(os.environ.get("HYPOTHESIS_PROFILE", "default"))

# Hypothesis also draws the constants of all imported project modules, and has no setting against it. A test's examples
# would then depend on which other tests were collected, and the scan takes seconds. Old versions have no such pool.
providers = getattr(conjecture, "providers", None)
if settings().derandomize and hasattr(providers, "_local_constants"):
    providers._get_local_constants = lambda: providers._local_constants

os.environ["MEMORADB_DATA"] = os.path.join(os.devnull, "none")
"""An invalid default path, so that a test which names no database fails instead of writing to the developer's."""

# A shell starts background jobs with SIGINT ignored, and the processes that tests interrupt would inherit that.
signal.signal(signal.SIGINT, signal.default_int_handler)

# Tests unpack only the project's own archives. Before Python 3.11.4, as in Debian 12, there are no filters to name.
tarfile.TarFile.extraction_filter = staticmethod(getattr(tarfile, "data_filter", None))

# At Python's default threshold, the collector takes a fifth of the time rescanning modules and collected tests.
gc.set_threshold(20_000)

LONG_FILES = (
    "tests/windows/test_walk.py",
    "tests/end_to_end/test_versions.py",
    "tests/kit/test_kit.py",
    "tests/end_to_end/test_packaging.py",
    "tests/fuzz/test_campaign.py",
    "tests/end_to_end/test_make_run.py",
    "tests/fuzz/simulator/test_campaign.py",
    "tests/memql/test_campaign.py",
    "tests/memql/optimize/test_scrambled.py",
    "tests/fuzz/oracles/reference/test_kit.py",
    "tests/storage/test_state_machine.py",
    "tests/window/test_every_view.py",
    "tests/cluster/management/test_life_cycle.py",
    "tests/fuzz/processes/test_fleet.py",
    "tests/memql/lower/test_kit.py",
    "tests/storage/test_corruption.py",
    "tests/storage/test_guard.py",
    "tests/server/test_two_stores.py",
    "tests/server/test_withheld_stores.py",
    "tests/server/bolt/test_load.py",
    "tests/server/bolt/test_javascript.py",
    "tests/server/bolt/test_failover.py",
    "tests/released/test_sync.py",
    "tests/cli/test_mcp_side_by_side.py",
    "tests/window/test_manual.py",
    "tests/window/test_lifecycle.py",
    "tests/window/test_provenance.py",
    "tests/window/test_sources.py",
    "tests/assistants/test_correcting.py",
    "tests/fuzz/oracles/test_one_by_one.py",
    "tests/memql/test_small_statements.py",
)
"""Files that a parallel run starts with, so that the workers finish together."""


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--rewrite-golden", action="store_true", help="regenerate the golden files; review the diff")
    parser.addoption("--quick", action="store_true", help="fail tests that are too slow to lack the mark `slow`")


def pytest_configure(config: pytest.Config) -> None:
    for name in ASSISTANT_VARIABLES:  # with one of them, no prompt would count as a person's
        os.environ.pop(name, None)
    if config.getoption("--rewrite-golden"):
        os.environ["MEMORADB_REWRITE_GOLDEN"] = "1"


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector: pytest.Collector):
    """Let the workers import a file in turn. On a clean checkout, each would otherwise compile it and its imports."""
    if os.name == "nt" or not (isinstance(collector, pytest.Module) and hasattr(collector.config, "workerinput")):
        return (yield)
    import fcntl  # Windows lacks it

    with collector.path.open("rb") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        return (yield)


SLOW_SECONDS_MAX = 600
"""The time after which a slow test counts as hung. Beside the other checks on a slow machine, 11 s have become 120."""


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Set the time limits. In a parallel run, put ``LONG_FILES`` first, then the files with the most tests."""
    for item in items:
        if item.get_closest_marker("soak"):
            item.add_marker(pytest.mark.timeout(0), append=False)  # before the limit of the test's shorter tiers
        elif any(map(item.get_closest_marker, ("slow", "walk"))) and not item.get_closest_marker("timeout"):
            item.add_marker(pytest.mark.timeout(SLOW_SECONDS_MAX))
    if hasattr(config, "workerinput"):
        rank = {config.rootpath / name: number for number, name in enumerate(LONG_FILES)}
        tests = Counter(item.path for item in items)
        items.sort(key=lambda item: (rank.get(item.path, len(rank)), -tests[item.path]))


def pytest_collection_finish() -> None:
    """Hide the modules and collected tests from the garbage collector, since they live until the end."""
    gc.collect()
    gc.freeze()


QUICK_SECONDS_MAX = 30
"""Processor seconds at which an unmarked test fails. The margin is for slow machines and modules not yet compiled."""


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item):
    """Keep the tests without the mark ``slow`` quick. Processes that the test has waited for count too."""
    before = sum(os.times()[:4])
    result = yield
    used = sum(os.times()[:4]) - before
    is_quick = item.config.getoption("--quick") and not any(map(item.get_closest_marker, ("slow", "walk")))
    if is_quick and used > QUICK_SECONDS_MAX:
        pytest.fail(f"This test used {used:.0f} s of processor time. Shorten it, or mark it `slow`.", pytrace=False)
    return result

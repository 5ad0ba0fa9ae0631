"""Settings for all tests: Hypothesis profiles, garbage collection, time limits and ``--rewrite-golden``."""

import gc
import os
import signal
import sys
import time

import pytest
from hypothesis import HealthCheck, settings
from hypothesis.internal import conjecture

from memoradb.clients.registry import ASSISTANT_VARIABLES
from memoradb.memql.optimize.patterns.guard_check import check_every_plan
from memoradb.storage import invariants

pytest_plugins = ["tests.harness.plugin"]

check_every_plan()
invariants.ENABLED = True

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

# A new store takes the machine's time zone. A test that needs another one sets the variable itself.
os.environ["TZ"] = "UTC"
if hasattr(time, "tzset"):
    time.tzset()

# A shell starts background jobs with SIGINT ignored, and the processes that tests interrupt would inherit that.
signal.signal(signal.SIGINT, signal.default_int_handler)

# At Python's default threshold, the collector takes a fifth of the time rescanning modules and collected tests.
gc.set_threshold(20_000)


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--rewrite-golden", action="store_true", help="regenerate the golden files; review the diff")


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


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Give the soak's tests no time limit."""
    for item in items:
        if item.get_closest_marker("soak"):
            item.add_marker(pytest.mark.timeout(0), append=False)  # before the limit of the test's shorter tiers


def pytest_collection_finish() -> None:
    """Hide the modules and collected tests from the garbage collector, since they live until the end."""
    gc.collect()
    gc.freeze()


@pytest.fixture(autouse=True)
def _end_pyiceberg_threads():
    """PyIceberg keeps a pool of unnamed threads for the whole process, which would count as a leak."""
    yield
    module = sys.modules.get("pyiceberg.utils.concurrent")
    if module and module.ExecutorFactory._instance:
        module.ExecutorFactory._instance.shutdown()
        module.ExecutorFactory._instance = None


@pytest.fixture
def manual_jobs(monkeypatch):
    """Background jobs get no threads. The test calls ``supervisor.run_due``, and moves the database's clock."""
    monkeypatch.setattr("memoradb.storage.background.supervisor.Supervisor.uses_threads", False)


@pytest.fixture
def without_invariants(monkeypatch):
    """Storage skips its costly checks, for a test that damages an index or counts the work of closing."""
    monkeypatch.setattr(invariants, "ENABLED", False)


if os.environ.get("MEMORADB_TEST_MODELS"):
    import tqdm

    tqdm.tqdm.monitor_interval = 0  # the first download's progress bar would leave a thread, which counts as a leak

"""Runs the scenarios of the agent-memory kit against the operations of the memory layer.

The kit is not part of this repository. It is imported from its own checkout: beside this one, or where the environment
variable AGENT_MEMORY_KIT points. Its scenarios are coroutines that take an adapter and the name of a session. They are
called directly, which needs no pytest plugin.
"""

import asyncio
import inspect
import sys
from importlib import import_module

import pytest

import memoradb
from tests.external import AGENT_MEMORY_KIT
from tests.memory.kit.adapter import MemoryAdapter

KIT = AGENT_MEMORY_KIT.path

if AGENT_MEMORY_KIT.is_missing:
    pytest.skip(AGENT_MEMORY_KIT.instructions, allow_module_level=True)


def scenarios():
    """All scenarios of the kit as test parameters."""
    sys.path.insert(0, str(KIT))
    pytest.register_assert_rewrite("tck.tests")
    found = []
    for file in sorted(KIT.glob("tck/tests/v1/test_*.py")):
        for name, suite in inspect.getmembers(import_module(f"tck.tests.v1.{file.stem}"), inspect.isclass):
            if name.startswith("Test"):
                for test, scenario in inspect.getmembers(suite(), inspect.iscoroutinefunction):
                    found.append(pytest.param(scenario, id=f"{name}-{test}"))
    assert found, f"There is no agent-memory kit in {KIT}."
    return found


def pytest_generate_tests(metafunc):
    for tier in ("bronze", "silver", "gold", "platinum"):  # the kit's own marks
        metafunc.config.addinivalue_line("markers", f"{tier}: a tier of the agent-memory kit")
    metafunc.parametrize("scenario", scenarios())


@pytest.fixture(scope="module")
def db():
    with memoradb.open(None) as db:
        yield db


def test_scenario(scenario, db):
    db.execute("MATCH (n) DETACH DELETE n")
    adapter = MemoryAdapter(db, import_module("tck.adapters.base_adapter"))
    given = {"adapter": adapter, "session_id": "a session"}
    asyncio.run(scenario(**{name: given[name] for name in inspect.signature(scenario).parameters}))

"""Loads the scenarios of the openCypher kit, and extracts their queries as a corpus for other tests."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache

from tests.external import OPENCYPHER_KIT
from tests.kit.gherkin import Scenario, parse


@dataclass(frozen=True)
class KitQuery:
    """A statement of the kit. ``fails`` is true if it must raise a compile-time error."""

    text: str
    fails: bool


@cache
def kit_scenarios() -> list[Scenario]:
    """Return all scenarios, or an empty list if the kit is missing."""
    if OPENCYPHER_KIT.is_missing:
        return []
    folder = OPENCYPHER_KIT.path / "features"
    files = sorted(folder.rglob("*.feature"))
    assert files, OPENCYPHER_KIT.instructions
    return [s for file in files for s in parse(file.read_text("utf-8"), file.relative_to(folder).as_posix())]


def kit_queries() -> list[KitQuery]:
    """Return the distinct queries and setup statements, or an empty list if the kit is missing."""
    found: dict[str, bool] = {}
    for scenario in kit_scenarios():
        fails = any("should be raised at compile time" in step.text for step in scenario.steps)
        for step in scenario.steps:
            if step.doc and ("executing" in step.text or "having executed" in step.text):
                controls = "executing control query" in step.text
                setup = "having executed" in step.text
                found[step.doc] = fails and not controls and not setup
    return [KitQuery(text, fails) for text, fails in found.items()]

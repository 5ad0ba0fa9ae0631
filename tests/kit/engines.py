"""The databases that the openCypher kit runs on: MemoraDB under options that must not change any result."""

from __future__ import annotations

from functools import cache
from typing import Any

import memoradb
from memoradb.memql.rewrite.switches import KERNEL, switches
from memoradb.memql.session import Options
from tests.memql.optimize.scrambled import scramble

CONFIGURATIONS: dict[str, Options] = {
    "plain": Options(),
    "batch_1": Options(batch_rows=1),
    "batch_2": Options(batch_rows=2),
    "batch_3": Options(batch_rows=3),
    "rules_off": Options(disabled_rules=[name for name in switches() if not name.startswith(KERNEL)]),
    "kernels_off": Options(kernels="never"),
    "kernels_always": Options(kernels="always"),
    "scrambled": Options(),
} | {f"without {name}": Options(disabled_rules=[name]) for name in switches()}
"""The options of each configuration. ``scrambled`` also gives the planner random statistics."""

_scramble_once = cache(scramble)


class ConfiguredDatabase:
    """An in-memory database that applies a configuration to every statement."""

    def __init__(self, configuration: str) -> None:
        if configuration == "scrambled":
            _scramble_once("kit")  # patches the whole process, which is a worker of the runner
        self._options = CONFIGURATIONS[configuration]
        self._database = memoradb.open(None)
        self.register_procedure = self._database.register_procedure
        self.close = self._database.close

    def execute(self, query: str, parameters: dict[str, Any]) -> Any:
        return self._database.execute(query, parameters, options=self._options)

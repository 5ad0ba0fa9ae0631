"""The build hook that generates the parser's tables from the grammar.

The tables are not under version control. Hatchling runs this hook for wheels and editable installs. A source
distribution omits the tables, since building a wheel from it generates them.
"""

from __future__ import annotations

import importlib.util
from pathlib import Path
from types import ModuleType
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class TablesHook(BuildHookInterface):
    """Writes ``grammar/tables/memql-<hash>.txt`` and adds it to the wheel."""

    PLUGIN_NAME = "custom"

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        """Called before the files of a target are collected."""
        if self.target_name != "wheel":
            return
        root = Path(self.root)
        tables = _load(root / "memql" / "syntax" / "tables.py")
        grammar = (root / "grammar" / "memql.lark").read_text("utf-8")
        directory = root / "grammar" / "tables"
        directory.mkdir(exist_ok=True)
        current = directory / tables.file_name(grammar)
        for other in directory.glob("memql-*"):
            if other != current:
                other.unlink()
        if not current.is_file():
            current.write_text(tables.build(grammar), "utf-8")
        build_data["artifacts"].append("/grammar/tables/*.txt")


def _load(path: Path) -> ModuleType:
    """Import a module by its path, since the package is not installed yet."""
    spec = importlib.util.spec_from_file_location("memql_tables", path)
    assert spec is not None and spec.loader is not None
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module

"""MemoraDB through its Python API. It names no internal module, so it also runs the source of older commits."""

from __future__ import annotations

import importlib
import pkgutil
from pathlib import Path
from typing import Any

import memoradb

from . import Engine, Parameters, Rows
from .queries import CYPHER, EDGES, NODES

PACKAGES = ("core", "grammar", "storage", "memql", "bulk", "result", "database")
"""The packages that an embedded database imports lazily. They are imported up front so that no timing includes it."""
NEEDING_EXTRAS = (".lower.", ".alchemy", ".readings", ".mysql", ".postgresql")
"""Parts of the names of modules that need a library which the peers' environment lacks."""


class Adapter(Engine):
    version = memoradb.__version__
    texts = CYPHER.copy()

    def __init__(self, path: Path) -> None:
        super().__init__(path)
        for module in pkgutil.walk_packages(memoradb.__path__, "memoradb."):
            if module.name.split(".")[1] in PACKAGES and not any(part in module.name for part in NEEDING_EXTRAS):
                importlib.import_module(module.name)

    def load(self, data: Path) -> None:
        self.open()
        for label, file in NODES:
            self.db.import_parquet(f"{data}/{file}.parquet", label=label, key="id")
        for kind, file, source, target in EDGES:
            self.db.import_parquet(
                f"{data}/{file}.parquet", type=kind, source=(source, "id", "from"), target=(target, "id", "to")
            )
        self.close()

    def open(self) -> None:
        self.db = memoradb.open(self.path / "db")

    def close(self) -> None:
        self.db.close()

    def run(self, operation: str, values: Parameters, fresh: bool = False) -> Rows:
        return [tuple(row) for row in self.db.execute(self.text(operation, fresh), values)]

    def comparable(self, value: Any) -> Any:
        return tuple(node["id"] for node in value.nodes) if hasattr(value, "relationships") else value

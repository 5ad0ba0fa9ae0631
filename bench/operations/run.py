"""Measures every operation of the memory through each interface, and what changing memories costs.

    python -m bench operations [--only changes,chroma,Python,HTTP,MCP,terminal] [--stores DIRECTORY]

Operations are timed by the clock, at two sizes. The floor is a plain statement through the same interface: a page of
50 memories for a read, and one ``SET`` for a write. ``chroma`` runs in the peers' environment.
"""

from __future__ import annotations

import argparse
import os
import tempfile
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager
from functools import partial
from pathlib import Path
from typing import Any, Final

from bench.parts import SOURCE, compile_source, require_peers
from bench.report import Row, alternate, median_us, publish
from memoradb.memory.memory import OPERATIONS
from memoradb.memory.operation import Operation, procedure_name

from . import changes
from .cases import CASES, Case, Setting
from .stores import Texts, build
from .ways import PAGE, SET, WAYS, Way

SMALL, LARGE = 1_000, 10_000
FLOOR: Final = "its floor"
PARTS: Final = ("changes", "chroma", *WAYS)


def operations(
    name: str, opened: Callable[[Path], AbstractContextManager[Way]], store: Path, size: int
) -> Iterator[Row]:
    """Time each operation that an interface offers."""
    with opened(store) as way, tempfile.TemporaryDirectory() as folder:
        setting = Setting(way.database, Path(folder), Texts(size + 1))

        def operation_ms(operation: Operation[..., Any], case: Case) -> float:
            job = way.job(operation, case(setting))
            assert job
            return median_us(job, 1) / 1e3

        for method, case in CASES.items():
            if way.job(operation := OPERATIONS[procedure_name(method)], {}):
                floor = partial(way.statement, SET if operation.writes else PAGE)
                took = alternate({"own": partial(operation_ms, operation, case), "floor": partial(median_us, floor, 1)})
                yield Row(f"{method}, {name}, {size:,} memories", took["own"], took["floor"] / 1e3, FLOOR, "ms")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", default="", help=f"some of {', '.join(PARTS)}, with commas")
    parser.add_argument("--stores", default="", help="a directory in which to keep the filled stores")
    options = parser.parse_args()
    if unknown := set(parts := options.only.split(",") if options.only else PARTS).difference(PARTS):
        parser.error(f"There is no part {min(unknown)}.")
    if "chroma" in parts:
        require_peers(["chromadb"], "chromadb")
    compile_source(SOURCE)
    rows: list[Row] = []
    with tempfile.TemporaryDirectory() as folder:
        os.environ.update({f"XDG_{name}_HOME": os.path.join(folder, name) for name in ("DATA", "CONFIG", "STATE")})
        store_of = partial(build, Path(options.stores or folder))
        if "changes" in parts:
            rows += changes.rows(store_of(LARGE), Texts(1))
            rows.append(changes.erasure_preview(store_of(LARGE), store_of(8 * LARGE)))
        if "chroma" in parts:
            rows += changes.beside_chroma(store_of(LARGE), Texts(2))
        for name in filter(WAYS.__contains__, parts):
            for size in (SMALL, LARGE):
                rows += operations(name, WAYS[name], store_of(size), size)
    publish("operations", "The operations of the memory", rows, partial=bool(options.only))

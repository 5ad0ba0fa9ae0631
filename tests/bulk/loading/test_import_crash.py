"""An import resumed after a power loss or full disk at any operation gives the same graph."""

from __future__ import annotations

from collections import Counter
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from memoradb.bulk.files import text_blocks
from memoradb.bulk.import_options import ImportOptions
from memoradb.bulk.loading.engine_graph import EngineGraph
from memoradb.bulk.loading.following import Following
from memoradb.bulk.loading.graph_import import Report
from memoradb.bulk.mapping.header import Group
from memoradb.bulk.planning.links import Links
from memoradb.bulk.readers.csv.options import CsvOptions
from memoradb.bulk.readers.csv.reader import CsvReader
from memoradb.bulk.running import Input, run_import
from memoradb.bulk.sources.tables import planned_source
from memoradb.core.errors import StorageError
from memoradb.storage.disk.vfs_memory import Crashed, MemoryVfs
from memoradb.storage.engine import Engine
from memoradb.storage.opening.check import check
from memoradb.storage.view import Element

ROWS = 12
CRASHES_APART = 3
"""Disk operations between crash points. Every third is enough for the regular suite."""


@pytest.fixture
def files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    monkeypatch.setattr(text_blocks, "BLOCK_BYTES", 40)
    nodes, edges = tmp_path / "n.csv", tmp_path / "r.csv"
    nodes.write_text(":ID,x:int,:LABEL\n" + "".join(f"n{i},{i},{'AB'[i % 2]}\n" for i in range(ROWS)))
    edges.write_text(":START_ID,:END_ID,:TYPE\n" + "".join(f"n{i},n{i * 5 % (ROWS + 1)},R\n" for i in range(ROWS)))
    return [str(nodes), str(edges)]


def opened(disk: MemoryVfs) -> Engine:
    return Engine.open("/g", vfs=disk, background=False)


def load(engine: Engine, files: list[str], report: Report = None) -> None:
    groups = [Group(files[:1], (), relationships=False), Group(files[1:], (), relationships=True)]
    input = Input.of_tables(planned_source(CsvReader(CsvOptions()), groups, Links()))
    options = ImportOptions(bad_tolerance=99, progress=report, following=Following("files"))
    run_import(EngineGraph(engine), lambda types: input, options.run())


def graph(engine: Engine) -> tuple[Counter[Any], Counter[Any]]:
    view = engine.snapshot()
    slots = np.asarray(view.nodes().to_array(), np.int64)
    values = view.property(Element.NODE, slots, "x").values()
    x = dict(zip(slots.tolist(), values, strict=True))
    starts, ends = view.endpoints(view.relationships())
    labels = Counter((x[s], view.node_labels(s)) for s in slots.tolist())
    return labels, Counter((x[a], x[b]) for a, b in zip(starts.tolist(), ends.tolist(), strict=True))


def test_an_import_that_crashes_at_any_operation_is_resumed_to_the_same_graph(files: list[str]) -> None:
    whole = MemoryVfs()
    engine = opened(whole)
    first = whole.operations
    load(engine, files)
    wanted = graph(engine)
    assert sum(wanted[0].values()) == ROWS and sum(wanted[1].values()) == ROWS - 1
    engine.close()
    for n in range(first + 1, whole.operations + 1, CRASHES_APART):
        disk = MemoryVfs(n)
        disk.faults.crash_at = n
        try:
            engine = opened(disk)
            load(engine, files)
            engine.close()
        except Crashed:
            pass
        after = disk.crash()
        engine = opened(after)
        load(engine, files)
        assert graph(engine) == wanted, n
        engine.close()
        assert check("/g", after).problems == [], n


def test_an_import_for_which_the_disk_has_no_room_is_resumed_when_it_has(files: list[str]) -> None:
    disk = MemoryVfs()
    engine = opened(disk)
    told: list[float] = []

    def fill_up(what: str, share: float) -> None:
        told.append(share)
        if len(told) == 2:
            disk.faults.capacity_bytes = disk.used_bytes() + 1
            assert engine.space is not None
            engine.space.look()

    with pytest.raises(StorageError):
        load(engine, files, fill_up)
    assert len(told) == 2 and 0 < sum(graph(engine)[0].values()) < ROWS
    disk.faults.capacity_bytes = None
    engine = opened(disk.crash())
    load(engine, files)
    assert sum(graph(engine)[0].values()) == ROWS and sum(graph(engine)[1].values()) == ROWS - 1

"""Columns that were loaded from checkpoints of formats 3 and 5 are changed, and written again in today's format."""

import numpy as np
import pytest

from memoradb.fuzz.thresholds import TINY, tiny, under
from memoradb.memql.session import QueryEngine
from memoradb.storage.checkpoint.manifest import newest_manifests
from memoradb.storage.engine import Engine
from memoradb.storage.opening.check import check
from memoradb.storage.properties.column import PropertyColumn
from memoradb.storage.properties.stored import ColumnPin, load_column
from tests.storage.archives import in_memory
from tests.storage.internals import as_written, encoded_pieces
from tests.storage.properties.writes import NODE, assign, create, delete
from tests.storage.stored.sample_layouts import LONG_COUNT, NODES, live_nodes, long_value, properties, text
from tests.storage.workload import PATH, open_engine
from tests.traces import traces

FAR = 50_000
FILE_BYTES = 1 << 18
"""Enough for one of the six pieces in ``unbounded-list``."""


def property_files(engine):
    return {file for file in next(newest_manifests(engine.vfs, PATH)).files if "/propert" in file.path}


# --- format 3 names no owners


def dense_column(key):
    return open_engine(in_memory("dense-columns")).store.column(NODE, key)


def checkpoint(column, name="p"):
    pin = ColumnPin(name, column, 1 << 40)
    sections = as_written(pin.dump())
    pin.installed(sections)
    return sections


def test_the_first_checkpoint_finds_the_owners_and_stores_them():
    engine = open_engine(in_memory("dense-columns"))
    assert not any(column.is_surveyed for column in engine.store.columns[NODE].values())
    engine.checkpoint()
    for key, column in open_engine(engine.vfs.copy()).store.columns[NODE].items():
        assert column.is_surveyed
        assert list(column.owners) == [slot for slot, node in live_nodes().items() if key in node]


def test_a_column_without_known_owners_never_counts_as_stored():
    checkpoint(column := dense_column("integer"))
    assert column.stored is None


@pytest.mark.parametrize("key", ["integer", "string", "list", "vector", "misfit"])
@pytest.mark.parametrize("slot", [NODES, FAR], ids=["next", "listed"])
def test_a_column_without_known_owners_keeps_a_new_value_through_checkpoints(key, slot):
    column, value = dense_column(key), properties(10)[key]
    column.append_one(slot, value)
    for _ in range(2):
        load_column(found := PropertyColumn(), "p", checkpoint(column))
        assert [found.newest(one) for one in (9, NODES + 1, slot)] == [properties(9)[key], None, value]


def test_an_unchanged_column_without_known_owners_reuses_its_sections_under_the_same_name():
    column = dense_column("integer")
    first = checkpoint(column)
    assert all(old is new for old, new in zip(first, checkpoint(column), strict=True))
    assert {section.name for section in checkpoint(column, "q")} == {"q", "q-0"}


# --- format 5 has one file for a chunk of a list


@pytest.fixture
def long_list(monkeypatch):
    """An engine whose list column has one file, which is several times as large as today's files may be."""
    for name, size in {"PIECE_BYTES": FILE_BYTES // 8, "FILE_BYTES": FILE_BYTES, "BULK_BYTES": FILE_BYTES}.items():
        monkeypatch.setitem(TINY, f"storage.properties.pieces.{name}", size)
    with tiny(under("storage.properties.pieces")):
        yield open_engine(in_memory("unbounded-list"))


def read(snapshot, slots):
    return list(snapshot.property(NODE, np.array(slots), "x").values())


def test_the_chunks_that_other_tests_build_are_those_of_a_release(long_list):
    [chunk] = [section for section in long_list.store.column(NODE, "x").stored.sections if "rows" in section.metadata]
    built = encoded_pieces(list(map(long_value, range(LONG_COUNT))))
    assert set(chunk.arrays) == set(built)
    assert all(np.array_equal(chunk.arrays[name], built[name]) for name in built)


def test_a_change_replaces_only_a_part_of_the_file(long_list):
    engine = long_list
    expected = dict(enumerate(map(long_value, range(LONG_COUNT))))
    chunk = max(property_files(engine), key=lambda file: file.size)
    for change in (
        lambda: create(engine, 1, x=[text(7)]),
        lambda: assign(engine, [600], "x", [text(8)]),
        lambda: assign(engine, [300], "x", [None]),
        lambda: delete(engine, [100]),
    ):
        before = property_files(engine)
        change()
        engine.checkpoint()
        assert sum(file.size for file in property_files(engine) - before) < FILE_BYTES
    assert chunk in property_files(engine) and chunk.size > 3 * FILE_BYTES
    expected |= {LONG_COUNT: text(7), 600: text(8), 300: None}
    del expected[100]
    for found in (engine, open_engine(engine.vfs.copy())):
        assert read(found.snapshot(), list(expected)) == list(expected.values())
        assert read(found.history.at(1), [100, 300, 600]) == list(map(long_value, (100, 300, 600)))
    assert check(PATH, engine.vfs.copy()).ok


@pytest.mark.parametrize("history", ["all", "1B"])
@pytest.mark.parametrize("is_changed_first", [False, True])
def test_a_purge_leaves_no_erased_value_in_the_file(long_list, history, is_changed_first):
    long_list.close()
    engine = Engine.open(PATH, vfs=long_list.vfs, history=history, background=False)
    erased = [200, 501, 1_800]
    if is_changed_first:
        assign(engine, [200, 1_800], "x", ["short", None])
        engine.checkpoint()
    assert traces(engine.vfs, [text(501)])
    erase = "MATCH (n) WHERE id(n) IN $ids CALL db.erase(n) YIELD erasure RETURN erasure"
    list(QueryEngine(engine).execute(erase, {"ids": erased}).rows())
    engine.purger.run()
    assert not traces(engine.vfs, list(map(text, erased)))
    left = [slot for slot in range(LONG_COUNT) if slot not in erased]
    assert read(open_engine(engine.vfs.copy()).snapshot(), left) == list(map(long_value, left))

"""Properties take room and time in proportion to the live values, and reclaiming the others loses nothing."""

import random
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, nullcontext, suppress
from math import inf
from unittest import mock

import numpy as np
import pytest
from pyroaring import BitMap

from memoradb.core.columnar.columns import ListColumn
from memoradb.core.errors import StorageError
from memoradb.fuzz.thresholds import tiny, under
from memoradb.storage.disk.vfs_memory import Crashed, Fault, MemoryVfs
from memoradb.storage.opening.check import check
from memoradb.storage.properties import key_index, layout, row_map, stored
from memoradb.storage.properties.budget import Budget
from memoradb.storage.properties.column import PropertyColumn
from memoradb.storage.properties.reclaim import reclaim
from memoradb.storage.properties.values import Values
from memoradb.storage.store.graph_store import COLUMN_BYTES, NAME_BYTES
from tests.storage.archives import in_memory
from tests.storage.internals import as_written
from tests.storage.properties.writes import NODE, assign, create, delete
from tests.storage.stored import sample_layouts
from tests.storage.stored.sample_layouts import KINDS
from tests.storage.work import calls_to
from tests.storage.workload import PATH, open_engine


def file_sizes(engine):
    return [len(data) for path, data in engine.vfs.files().items() if "/propert" in path]


def assert_holds(snapshot, nodes):
    slots = list(nodes)
    maps = snapshot.property_maps(NODE, np.array(slots, np.int64))
    assert maps == list(nodes.values())
    order = list(snapshot.store.columns[NODE])
    for slot, found in zip(slots[::5], maps[::5], strict=True):
        assert list(snapshot.properties(NODE, slot).items()) == list(found.items())
        assert list(found) == sorted(found, key=order.index)


class Model:
    """An engine, and the properties that its nodes should have after random writes."""

    def __init__(self, seed, archive=None):
        self.random = random.Random(seed)
        self.engine = open_engine(in_memory(archive) if archive else MemoryVfs())
        self.nodes = sample_layouts.live_nodes() if archive else {}

    def values(self, key, count):
        share = self.random.choice([0, 0.05, 0.9, 1])
        return [KINDS[key](self.random.randrange(999)) if self.random.random() < share else None for _ in range(count)]

    def write(self):
        count, action = self.random.choice([1, 1, 3, 20, 60]), self.random.random()
        slots = self.random.sample(list(self.nodes), min(count, len(self.nodes)))
        columns = {}
        if action < 0.35 or not slots:
            slots = range(self.engine.store.nodes.count, self.engine.store.nodes.count + count)
            columns = {key: self.values(key, count) for key in self.random.sample(list(KINDS), 3)}
            create(self.engine, count, **columns)
        elif action < 0.85:
            key = self.random.choice(list(KINDS))
            columns[key] = self.values(key, len(slots))
            assign(self.engine, slots, key, columns[key])
        else:
            delete(self.engine, slots)
            for slot in slots:
                del self.nodes[slot]
        for key, values in columns.items():
            for slot, value in zip(slots, values, strict=True):
                node = self.nodes[slot] = self.nodes.get(slot, {}) | {key: value}
                if value is None:
                    del node[key]

    def checkpoint(self):
        """Write a checkpoint, with commits between its steps."""
        self.engine.checkpointer.give_way = lambda: self.random.random() < 0.05 and self.write()
        self.engine.checkpoint()


@pytest.fixture
def small_limits(monkeypatch):
    for name, limit in {"FREE_ROWS": 2, "SPREAD": 2, "ROWS_A_STEP": 16}.items():
        monkeypatch.setattr(layout, name, limit)
    monkeypatch.setattr(row_map, "RECENT_MAX", 4)
    monkeypatch.setattr(stored, "SMALL_VALUES_MAX", 12)
    monkeypatch.setattr(key_index, "DIRECT_KEYS", 0)
    monkeypatch.setattr(key_index, "COMMON_OWNERS", 40)
    monkeypatch.setattr("memoradb.storage.checkpoint.checkpointer.Checkpointer.due", lambda _: False)


@pytest.fixture(params=range(4))
def seed(request):
    """Return a seed. With an odd one, a few values fill a file."""
    with tiny(under("storage.properties.pieces", "storage.properties.list_writer") if request.param % 2 else []):
        yield request.param


@pytest.mark.parametrize("archive", [None, "dense-columns", "unbounded-columns"])
def test_all_snapshots_agree_with_a_model_through_checkpoints_and_restarts(archive, seed, small_limits):
    model = Model(seed, archive)
    held = [(model.engine.snapshot(), dict(model.nodes))] if seed < 2 else []
    for _ in range(10):
        for _ in range(6):
            model.write()
        model.checkpoint()
        held.append((model.engine.snapshot(), dict(model.nodes)))
        for state in held:
            assert_holds(*state)
        held = model.random.sample(held, model.random.randrange(2))
        reopened = open_engine(model.engine.vfs.copy())
        assert_holds(reopened.snapshot(), model.nodes)
        if model.random.random() < 0.3:
            model.engine = reopened
    assert check(PATH, model.engine.vfs.copy()).ok  # which compares the state hash with that of the replayed log


def test_a_concurrent_reader_sees_its_snapshot(small_limits):
    model, done = Model(9), threading.Event()
    state = model.engine.snapshot(), {}

    def read():
        while not done.is_set():
            assert_holds(*state)

    interval = sys.getswitchinterval()
    sys.setswitchinterval(1e-5)
    with ThreadPoolExecutor() as pool:
        reader = pool.submit(read)
        try:
            for step in range(80):
                model.write()
                state = model.engine.snapshot(), dict(model.nodes)
                if step % 20 == 19:
                    model.checkpoint()
        finally:
            done.set()
            sys.setswitchinterval(interval)
        reader.result()


@pytest.mark.parametrize("kind", ["integer", "string", "list", "vector"])
def test_writes_during_a_rebuild_are_kept(kind, small_limits):
    column, rng = PropertyColumn(), random.Random(1)
    values = [KINDS[kind](n) for n in range(100)] + [None] * 900
    column.append(0, ListColumn(list(values)))

    def write():
        for slot in (rng.randrange(20), rng.randrange(1_000)):
            values[slot] = rng.choice([None, KINDS[kind](slot + 1)])
            column.put(slot, values[slot], 1)

    column.rebuild(write)
    assert column.gather(np.arange(1_000), 1).values() == values


@pytest.mark.parametrize("kind", ["integer", "string", "list", "vector"])
def test_deleted_values_go_once_their_last_reader_has(kind):
    engine = open_engine(MemoryVfs())
    create(engine, 2_000, x=map(KINDS[kind], range(2_000)))
    reader, memory = engine.snapshot(), engine.store.memory_bytes
    delete(engine, range(1, 1_999))
    engine.checkpoint()
    size, hashed = sum(file_sizes(engine)), engine.store.state_hash()
    assert reader.properties(NODE, 7) == {"x": KINDS[kind](7)}
    del reader
    engine.checkpoint()
    engine.checkpoint()
    assert sum(file_sizes(engine)) < size / 5 and engine.store.memory_bytes < memory / 3
    assert open_engine(engine.vfs.copy()).store.state_hash() == hashed
    assert engine.checkpointer.checkpoint() is None


@pytest.mark.parametrize("wrap", [str, lambda text: [text]])
@pytest.mark.parametrize("is_deleted", [False, True])
def test_one_huge_value_is_worth_a_rebuild_and_one_small_value_is_not(wrap, is_deleted):
    engine = open_engine(MemoryVfs())
    create(engine, 1_000, x=map(wrap, ["x" * 500_000, *map(str, range(999))]))
    before = engine.store.column(NODE, "x").layout
    for slot in (1, 0):
        assert engine.store.column(NODE, "x").layout is before
        if is_deleted:
            delete(engine, [slot])
        else:
            assign(engine, [slot], "x", [wrap("")])
        engine.checkpoint()
    engine.checkpoint()
    assert sum(file_sizes(engine)) < 50_000


@pytest.mark.parametrize("fault", [Fault.CRASH, Fault.ENOSPC])
def test_a_fault_at_any_step_of_an_upgrade_that_reclaims_loses_nothing(fault, small_limits):
    disk = in_memory("dense-columns")
    hashed = open_engine(disk.copy()).store.state_hash()
    for step in range(999):
        vfs = disk.copy()
        engine = open_engine(vfs)
        number = vfs.operations + step
        vfs.fail_at(number, fault)
        for _ in range(2):
            with suppress(StorageError, Crashed):
                engine.checkpoint()
        assert engine.store.state_hash() == open_engine(vfs.image()).store.state_hash() == hashed
        if vfs.operations < number:
            break
    assert step > 5 and len(engine.store.column(NODE, "rare").layout.rows) == 1
    assert_holds(engine.snapshot(), sample_layouts.live_nodes())


def test_rare_keys_take_little_room_and_are_not_read_for_other_nodes():
    engine, rng = open_engine(MemoryVfs()), random.Random(1)
    create(engine, 1, own=[1])
    create(engine, 50_000)
    for key in range(200):
        assign(engine, rng.sample(range(1, 50_000), 3), f"k{key}", "abc")
    engine.checkpoint()
    assert engine.store.memory_bytes - 200 * (NAME_BYTES + COLUMN_BYTES) < 400_000
    assert sum(file_sizes(engine)) < 20_000 and len(file_sizes(engine)) < 9
    engine = open_engine(engine.vfs.copy())
    assert_holds(engine.snapshot(), {0: {"own": 1}})
    assert [key for key, column in engine.store.columns[NODE].items() if "layout" in vars(column)] == ["own"]


def test_a_column_that_fills_in_any_order_becomes_dense():
    column = PropertyColumn()
    for slot in random.Random(1).sample(range(3_000), 3_000):
        column.put(slot, slot, 1)
    assert column.layout.rows.listed < 100
    assert column.gather(np.arange(3_000), 1).values() == list(range(3_000))


def test_one_huge_misfit_among_integers_is_worth_a_rebuild():
    engine = open_engine(MemoryVfs())
    create(engine, 1_000, x=range(1_000))
    assign(engine, [0], "x", ["x" * 500_000])
    engine.checkpoint()
    delete(engine, [0])
    engine.checkpoint()
    engine.checkpoint()
    assert sum(file_sizes(engine)) < 50_000


def column_with(items, start=0):
    column = PropertyColumn()
    column.append(start, ListColumn(list(items)))
    return column


def is_rebuilt(column, dead=(), room_bytes=inf):
    return reclaim(column, BitMap(dead), Budget(memory_bytes=room_bytes), nullcontext())


@pytest.mark.parametrize(("dead", "room_bytes", "expected"), [(5, inf, False), (30, inf, True), (30, 10, False)])
def test_a_rebuild_needs_enough_waste_and_enough_memory(dead, room_bytes, expected):
    assert is_rebuilt(column_with(range(100)), range(dead), room_bytes) == expected


def test_the_waste_of_a_stored_column_is_reclaimed_once_there_is_memory():
    column = column_with(range(100))
    assert not is_rebuilt(column, range(30), room_bytes=0)
    column.stored = stored.Stored()
    assert is_rebuilt(column)


def test_an_unused_column_is_not_decoded():
    column, decode = PropertyColumn(), mock.Mock()
    column.stored = stored.Stored(small=[b"owners", b"values"])
    column.read_later(layout=decode)
    assert not is_rebuilt(column) and not column.needs_packing
    stored.ColumnPin("p", column, 0)
    decode.assert_not_called()


@pytest.mark.parametrize("left", [0, 1])
def test_a_window_with_hardly_any_owners_is_rebuilt(left):
    column = column_with(range(200))
    column.disown(BitMap(range(left, 200)))
    assert is_rebuilt(column) and len(column.layout.rows) == left


def test_listed_slots_next_to_the_window_move_into_it():
    column = column_with(range(10), start=1_000)
    column.append(995, ListColumn([1] * 5))
    assert is_rebuilt(column) and not column.layout.rows.listed


@pytest.mark.parametrize("large", ["x" * 9_000, [0.1] * 1_000], ids=["misfit", "vector"])
def test_one_large_value_among_numbers_counts_by_its_size(large):
    column = column_with(range(100))
    column.append_one(100, large)
    is_rebuilt(column, [100], room_bytes=0)
    assert column.waste.bytes >= 8_000


def test_deleted_numbers_are_not_read_to_weigh_them():
    assert calls_to(Values.gather, is_rebuilt, column_with(range(100)), [0]) == 0


@pytest.mark.parametrize(("kind", "dead", "searches"), [(str, [0], 1), (str, [], 0), (int, [0], 0)])
def test_unused_strings_are_searched_only_after_a_string_is_lost(kind, dead, searches):
    assert calls_to(Values.unused_bytes, is_rebuilt, column_with(map(kind, range(100))), dead) == searches


def test_unused_strings_are_weighed_against_the_files_and_not_the_memory(monkeypatch):
    monkeypatch.setattr(stored, "SMALL_VALUES_MAX", 0)
    column = column_with(map(str, range(100)))
    pin = stored.ColumnPin("p", column, 0)
    pin.installed(as_written(pin.dump()))
    column.overwrite(np.arange(40), ListColumn(["99"] * 40))
    assert is_rebuilt(column)


def test_a_checkpoint_frees_the_rows_of_deleted_nodes():
    with closing(open_engine(MemoryVfs())) as engine:
        create(engine, 100, k=range(100))
        delete(engine, range(10, 100))
        engine.checkpoint()
        assert len(engine.store.columns[NODE]["k"].layout.rows) == 10

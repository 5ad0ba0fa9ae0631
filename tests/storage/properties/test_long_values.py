"""The cost of a change does not depend on the length of the other values. All sizes are scaled down 128 times."""

import random
from contextlib import suppress

import numpy as np
import pytest

from memoradb.core.clock import ManualClock
from memoradb.core.errors import DiskFull
from memoradb.fuzz.thresholds import TINY, tiny, under
from memoradb.memql.session import QueryEngine
from memoradb.storage.checkpoint.manifest import newest_manifests
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.engine import Engine
from memoradb.storage.opening.check import check
from memoradb.storage.properties.pieces import decoded
from tests.storage.archives import in_memory
from tests.storage.properties.writes import NODE, assign, create, delete
from tests.storage.stored import sample_layouts
from tests.storage.work import calls_to
from tests.storage.workload import PATH
from tests.traces import traces

FILE_BYTES = 16 << 10
COUNT = 1_000


def text(number):
    return random.Random(number).randbytes(200).hex()


KINDS = {
    "text": text,
    "bytes": lambda n: text(n).encode(),
    "list": lambda n: [text(n), "é"],
    "vector": lambda n: [n + 0.1] * 50,
}
EACH_KIND = pytest.mark.parametrize("value", KINDS.values(), ids=KINDS)


@pytest.fixture(autouse=True)
def scaled(monkeypatch):
    for name, size in {"PIECE_BYTES": 2_048, "FILE_BYTES": FILE_BYTES, "BULK_BYTES": 4 * FILE_BYTES}.items():
        monkeypatch.setitem(TINY, f"storage.properties.pieces.{name}", size)
    for module in ("pieces", "extents", "list_writer"):
        monkeypatch.setattr(f"memoradb.storage.properties.{module}.PIECE", 16)
    monkeypatch.setattr("memoradb.storage.properties.vector_heap.block_rows", lambda _: 40)
    monkeypatch.setattr("memoradb.storage.log.open_segment.SEGMENT_BYTES", 4 * FILE_BYTES)
    monkeypatch.setattr("memoradb.storage.checkpoint.checkpointer.STATE_HASH_ELEMENTS", 0)
    with tiny(under("storage.properties.pieces")):
        yield


def opened(vfs, history="all"):
    return Engine.open(PATH, vfs=vfs, history=history, clock=ManualClock(), background=False)


def stored(values, history="all"):
    """Return a reopened store with these values."""
    engine, values = opened(vfs := MemoryVfs(), history), list(values)
    create(engine, len(values), x=values)
    engine.close()
    return opened(vfs, history)


def files(engine):
    return {file for file in next(newest_manifests(engine.vfs, PATH)).files if "/propert" in file.path}


def size(files):
    return sum(file.size for file in files)


def written_by(engine, work):
    before = files(engine)
    work()
    return size(files(engine) - before)


def read(snapshot, slots):
    return list(snapshot.property(NODE, np.array(slots), "x").values())


@EACH_KIND
def test_a_checkpoint_after_one_change_writes_a_few_files(value):
    expected = dict(enumerate(map(value, range(COUNT))))
    engine = stored(expected.values())
    for change in (
        lambda: create(engine, 1, x=[value(7)]),
        lambda: assign(engine, [500], "x", [value(8)]),
        lambda: assign(engine, [300], "x", [None]),
        lambda: delete(engine, [100]),
    ):
        change()
        assert written_by(engine, engine.checkpoint) < 3 * FILE_BYTES
    expected |= {COUNT: value(7), 500: value(8), 300: None}
    del expected[100]
    for found in (engine, opened(engine.vfs.copy())):
        assert read(found.snapshot(), list(expected)) == list(expected.values())
        assert read(found.history.at(1), [100, 300, 500]) == [value(100), value(300), value(500)]


def test_unchanged_pieces_are_copied_without_decoding():
    engine = stored(map(text, range(COUNT)))
    assign(engine, [500], "x", ["new"])
    assert calls_to(decoded, engine.checkpoint) == 1


@pytest.mark.parametrize("short", [str, int, lambda n: [str(n)]], ids=["string", "misfit", "list"])
def test_a_huge_value_is_not_written_again_with_its_short_neighbours(short):
    engine, huge = stored(map(short, range(600))), "x" * 50 * FILE_BYTES
    assign(engine, [590], "x", [huge])
    engine.checkpoint()
    assign(engine, [589, 591], "x", [short(-1), short(-2)])
    assert written_by(engine, engine.checkpoint) < 2 * FILE_BYTES
    assert read(opened(engine.vfs.copy()).snapshot(), [589, 590, 591]) == [short(-1), huge, short(-2)]


def check_repeated_strings(engine, texts):
    create(engine, 2, x=[texts[7], "new"])
    assert written_by(engine, engine.checkpoint) < 3 * FILE_BYTES
    assert size(files(engine)) < 250_000 and engine.store.memory_bytes < 4 * FILE_BYTES
    assert read(opened(engine.vfs.copy()).snapshot(), range(2_002)) == [*texts, texts[7], "new"]


def test_long_strings_that_repeat_are_stored_once_and_stay_in_their_files():
    texts = list(map(text, range(400))) * 5
    check_repeated_strings(stored(texts), texts)


def test_long_strings_that_repeat_stay_in_their_file_of_format_5():
    check_repeated_strings(opened(in_memory("unbounded-dictionary")), sample_layouts.repeated_texts())


def test_the_number_of_files_follows_the_data_and_not_the_checkpoints():
    engine, rng = stored(map(text, range(300))), random.Random(1)
    for number in range(60):
        create(engine, 1, x=[text(number)])
        assign(engine, [rng.randrange(300)], "x", [text(number) * rng.randrange(5)])
        engine.checkpoint()
    assert len(files(engine)) <= 2 * size(files(engine)) / FILE_BYTES


@pytest.mark.parametrize("history", ["all", "1B"])
def test_a_purge_rewrites_only_the_files_with_unused_values(history):
    engine = stored(map(text, range(COUNT)), history)
    assign(engine, [200, 800], "x", ["short", None])
    engine.checkpoint()
    erase = "MATCH (n) WHERE id(n) IN [200, 500, 800] CALL db.erase(n) YIELD erasure RETURN erasure"
    list(QueryEngine(engine).execute(erase, {}).rows())
    assert written_by(engine, engine.purger.run) < 6 * FILE_BYTES
    assert not traces(engine.vfs, [text(200), text(500), text(800)])
    left = [slot for slot in range(COUNT) if slot not in (200, 500, 800)]
    assert read(opened(engine.vfs.copy()).snapshot(), left) == list(map(text, left))


def test_a_purge_rewrites_only_the_block_of_an_erased_vector():
    engine = stored(map(KINDS["vector"], range(COUNT)))
    list(QueryEngine(engine).execute("MATCH (n) WHERE id(n) = 5 CALL db.erase(n) YIELD erasure RETURN 1", {}).rows())
    assert written_by(engine, engine.purger.run) < 2 * FILE_BYTES
    held = b"".join(engine.vfs.files().values())
    assert np.full(2, 5.1).tobytes() not in held and np.full(2, 6.1).tobytes() in held


@pytest.mark.parametrize(
    ("kind", "way"), [("text", "oldest"), ("text", "scattered"), ("text", "removed"), ("vector", "scattered")]
)
def test_the_steps_of_the_manual_free_a_disk_whose_surviving_values_are_five_times_the_reserve(kind, way, monkeypatch):
    monkeypatch.setattr("memoradb.storage.disk.reserve.RESERVE_FRACTION", 1 / 10)
    vfs, value, live = MemoryVfs(), KINDS[kind], []
    vfs.faults.capacity_bytes = 160 * FILE_BYTES
    reserve = 16 * FILE_BYTES
    engine = opened(vfs)
    for _ in range(2):  # the second time, there is no old log to remove
        with suppress(DiskFull):
            while True:
                new = range(engine.store.nodes.count, engine.store.nodes.count + 50)
                create(engine, len(new), x=map(value, new))
                live += new
        gone = live[: len(live) // 4] if way == "oldest" else live[::4]
        if way == "removed":
            assign(engine, gone, "x", [None] * len(gone))
        else:
            delete(engine, gone)
        live = sorted(set(live) - set(gone))
        with suppress(DiskFull):
            engine.close()
        engine = opened(vfs, "100KB")
        engine.checkpoint()
        engine.checkpoint()
        assert engine.space.free() > reserve + 0.7 * 400 * len(gone)
    assert size(files(engine)) > 5 * reserve
    assert read(opened(vfs.copy()).snapshot(), live) == list(map(value, live))


@pytest.mark.parametrize("kind", ["text", "vector"])
def test_a_crash_or_a_reader_at_any_step_of_reclaiming_loses_nothing(kind, monkeypatch):
    values = list(map(KINDS[kind], range(400)))
    engine = stored(values, history="1B")
    images = []
    delete(engine, range(0, 400, 2))
    reader, before = engine.snapshot(), size(files(engine))
    assign(engine, [1], "x", [None])
    monkeypatch.setattr("memoradb.storage.checkpoint.checkpointer.spare_bytes", lambda *_: 3 * FILE_BYTES)
    engine.vfs.before = lambda step: step % 7 or images.append(engine.vfs.image())
    engine.checkpoint()
    engine.vfs.before = None
    assert engine.checkpointer.count > 2 and size(files(engine)) < 0.7 * before
    assert read(reader, range(1, 400, 2)) == values[1::2]
    for image in images:
        assert read(opened(image).snapshot(), range(1, 400, 2)) == [None, *values[3::2]]
    assert check(PATH, engine.vfs.copy()).ok


def test_a_damaged_file_does_not_prevent_checkpoints_after_deletes():
    engine = stored(map(text, range(COUNT)))
    path = next(f"{PATH}/{file.path}" for file in files(engine) if file.section.endswith("-from-0"))
    (vfs := engine.vfs.copy()).overwrite(path, engine.vfs.read(path).replace(text(3).encode(), text(4).encode()))
    engine = opened(vfs)
    delete(engine, range(0, COUNT, 2))
    engine.checkpoint()
    assert read(opened(vfs.copy()).snapshot(), [501]) == [text(501)]

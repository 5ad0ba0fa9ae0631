"""Ids and slots."""

from functools import partial

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from pyroaring import BitMap

import memoradb
from bench.small.aged_slots import commit_out_of_order
from memoradb.core.errors import LimitError
from memoradb.storage.checkpoint.container import decode_section
from memoradb.storage.disk.section import Section
from memoradb.storage.graph import runs
from memoradb.storage.graph.slots import ElementTable, RelationshipTable
from memoradb.storage.store import apply
from tests.memql.work import peak_bytes
from tests.storage.archives import unpack
from tests.storage.internals import encode_section
from tests.storage.stored import sample_aged
from tests.storage.work import calls_to

PART_RUNS_MIN = "memoradb.storage.graph.slots.PART_RUNS_MIN"


@given(st.permutations(range(30)), st.lists(st.integers(1, 8), max_size=6))
def test_ids_and_slots_are_each_other_s_inverse_also_after_loading(ids: list[int], sizes: list[int]) -> None:
    table, given_ids = ElementTable(), []
    for size in sizes:
        part = ids[len(given_ids) : len(given_ids) + size]
        if part:
            assert table.append(np.array(part, np.int64)).tolist() == list(
                range(len(given_ids), len(given_ids) + len(part))
            )
            given_ids += part
    loaded = ElementTable()
    load_ids(loaded, table, table.count)
    asked = np.array([*range(-2, 35)], np.int64)
    for one in (table, loaded):
        expected = [given_ids.index(i) if i in given_ids else -1 for i in asked.tolist()]
        assert one.slots_of(asked).tolist() == expected
        assert [int(one.slots_of(np.array([i]))[0]) for i in asked.tolist()] == expected
        assert one.count == len(given_ids) and one.next_id == max(given_ids, default=-1) + 1
        assert one.ids_of(np.arange(len(given_ids))).tolist() == given_ids
        assert [one.ids_of(np.array([slot])).item() for slot in range(one.count)] == given_ids
    new = loaded.append(np.array([40]))
    assert loaded.slots_of(np.array([40])).tolist() == new.tolist() == [len(given_ids)]
    assert loaded.ids_of(np.arange(len(given_ids) + 1)).tolist() == [*given_ids, 40]


def test_ids_that_are_slots_take_no_memory_and_a_hole_begins_a_run() -> None:
    table = ElementTable()
    for first in (0, 100, 200, 301):
        table.append(np.arange(first, first + 100))
    assert [part.tolist() for part in table.runs.between(0, 2, np.int64)] == [[0, 300], [0, 301]]
    assert table.slots_of(np.array([299, 300, 301, 400, 401])).tolist() == [299, -1, 300, 399, -1]


@pytest.mark.parametrize("delay", [0, 3, 1_000])
@pytest.mark.parametrize("first", [0, 1 << 40])
def test_runs_in_several_levels_map_both_ways_for_every_reader(delay, first, monkeypatch) -> None:
    monkeypatch.setattr(runs, "LEVEL_RUNS_MIN", 2)
    monkeypatch.setattr(runs, "LEVEL_RATIO", 2)
    monkeypatch.setattr(PART_RUNS_MIN, 4)
    random = np.random.default_rng(0)
    ids = np.flatnonzero(random.random(300) < 0.7)
    ids = first + ids[np.argsort(ids + delay * random.random(len(ids)))]
    table, seen = ElementTable(), []
    while table.count < len(ids):
        table.append(ids[table.count : table.count + random.integers(1, 6)])
        seen.append((table.runs, table.count))
    asked = first + np.arange(-1, 302)
    for held, count in seen:
        loaded = ElementTable()
        load_ids(loaded, table, count)
        slots = {id: slot for slot, id in enumerate(ids[:count].tolist())}
        expected = [slots.get(id, -1) for id in asked.tolist()]
        for mapping in (held, loaded.runs):
            assert mapping.slots_of(asked, count).tolist() == expected
            assert [mapping.slot_of(id, count) for id in asked.tolist()] == expected
            assert mapping.ids_of(np.arange(count)).tolist() == list(map(mapping.id_of, range(count))) == list(slots)
            assert mapping.is_by_id == (sorted(slots) == list(slots))


@pytest.mark.parametrize("is_very_late", [False, True])
def test_an_id_out_of_order_does_not_copy_the_earlier_runs(is_very_late) -> None:
    def commit(table, first):
        for id in range(first, first + 600):
            assert table.append_one(id ^ 1) == table.slot_of(id ^ 1)

    peaks = []
    for count in (20_000, 400_000):
        table = ElementTable()
        table.append(np.arange(600, count) ^ 1)
        peaks.append(peak_bytes(partial(commit, table, 0 if is_very_late else count)))
    assert peaks[1] < 1.5 * peaks[0]


@pytest.mark.parametrize("create", ["CREATE (x:New)", "MATCH (a:A) CREATE (a)-[x:R]->(a)"])
def test_a_commit_beyond_the_last_slot_is_refused_and_other_writes_go_on(create, tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(apply, "SLOTS_MAX", 10)
    with memoradb.open(tmp_path / "db") as db:
        db.execute("CREATE (a:A)-[:R]->(a)")
        with pytest.raises(LimitError, match="cannot create 10 more"):
            db.execute(f"UNWIND range(1, 10) AS i {create}")
        db.execute(f"UNWIND range(1, 8) AS i {create}")
        late = db.begin()
        late.execute(create)
        db.execute(create)
        with pytest.raises(LimitError, match="SLOTS_MAX"):
            late.commit()
        db.execute("MATCH (n:New) DELETE n")
        db.execute("MATCH ()-[r]->() DELETE r")
        with pytest.raises(LimitError, match="including deleted"):
            db.execute(create)
        assert len(db.execute("MATCH (n) SET n.x = 1 RETURN n").rows) == 1


def test_reserved_ids_are_never_given_again() -> None:
    table = ElementTable()
    assert table.reserve(3) == 0 and table.reserve(1) == 3
    table.append(np.array([10]))
    assert table.reserve(1) == 11


def filed(sections: list[Section]) -> list[Section]:
    return [decode_section(memoryview(encode_section(s)), "f") for s in sections]


def load_ids(target, table, count):
    sections = {section.name: section for section in filed(table.dump("ids", count))}
    target.load(sections, "ids", table.next_id, BitMap())


@pytest.mark.parametrize("key", [None, "a key for this test"])
def test_a_checkpoint_writes_only_the_latest_runs_also_after_reopening(key, tmp_path, monkeypatch):
    monkeypatch.setattr(PART_RUNS_MIN, 16)
    written, between = [], runs.Runs.between

    def counted(self, first, stop, dtype):
        written.append(stop - first)
        return between(self, first, stop, dtype)

    def runs_written(db, pairs):
        written.clear()
        for _ in range(pairs):
            commit_out_of_order(db)
        db.checkpoint()
        return sum(written)

    monkeypatch.setattr(runs.Runs, "between", counted)
    with memoradb.open(tmp_path / "db", key=key) as db:
        assert [runs_written(db, 48), runs_written(db, 1)] == [96, 2]
    with memoradb.open(tmp_path / "db", key=key) as db:
        assert runs_written(db, 1) == 4
    with memoradb.open(tmp_path / "db", key=key) as db:
        assert db.execute("MATCH (n) RETURN id(n) AS id ORDER BY id").column("id") == list(range(100))


def test_the_ids_of_format_4_are_split_by_the_next_checkpoint(tmp_path, monkeypatch):
    def parts():
        return list(tmp_path.glob("db/*/elements-*-*-*"))

    monkeypatch.setattr(PART_RUNS_MIN, 4)
    expected = unpack(sample_aged.NAME, tmp_path)
    assert not parts()
    memoradb.open(tmp_path / "db").close()
    assert {part.parent.name for part in parts()} == {"nodes", "edges"}
    with memoradb.open(tmp_path / "db") as db:
        assert list(sample_aged.answers(db)) == expected


def test_a_loaded_relationship_table_reads_each_column_on_its_own() -> None:
    table = RelationshipTable()
    table.extend(np.array([0, 1]), 2, np.array([5, 6]), np.array([7, 8]))
    loaded = RelationshipTable()
    load_ids(loaded, table, 2)
    rows = filed(table.dump_rows("edges/rows", 2))
    loaded.load_rows(rows, "|u1")
    assert loaded.type_code.tolist() == [2, 2] and "source" not in vars(loaded) and "runs" not in vars(loaded)
    assert loaded.dump_rows("edges/rows", 2)[0] is rows[0]
    loaded.extend(np.array([9]), 1, np.array([1]), np.array([2]))
    assert loaded.source.tolist()[:3] == [5, 6, 1] and loaded.ids_of(np.arange(3)).tolist() == [0, 1, 9]
    assert loaded.dump_rows("edges/rows", 3)[0] is not rows[0]


def test_type_codes_take_a_byte_until_there_are_more_types() -> None:
    table = RelationshipTable()
    for code in (0, 255, 256, 70_000):
        table.extend(np.array([table.count]), code, np.array([1]), np.array([2]))
        assert table.type_code.dtype == (np.uint8 if code < 256 else np.uint16 if code < 65_536 else np.int32)
    assert table.type_code[:4].tolist() == [0, 255, 256, 70_000]
    loaded = RelationshipTable()
    load_ids(loaded, table, 4)
    loaded.load_rows(filed(table.dump_rows("edges/rows", 4)), table.type_code.dtype.str)
    assert loaded.type_code.tolist() == [0, 255, 256, 70_000]


@given(st.lists(st.tuples(st.integers(0, 300), st.integers(0, 50), st.integers(0, 50)), max_size=40))
def test_one_relationship_gets_its_slot_as_many_do(ends: list[tuple[int, int, int]]) -> None:
    apart, together = RelationshipTable(), RelationshipTable()
    for id, (code, source, target) in enumerate(ends, 3):
        assert apart.extend_one(id, code, source, target) == id - 3
        one = np.array([id, source, target], np.int64)
        together.extend(one[:1], code, one[1:2], one[2:])
    count = len(ends)
    assert (apart.count, apart.next_id) == (together.count, together.next_id)
    for name in ("type_code", "source", "target"):
        assert getattr(apart, name)[:count].tolist() == getattr(together, name)[:count].tolist()
        assert getattr(apart, name).dtype == getattr(together, name).dtype
    assert [apart.slot_of(id) for id in range(count + 5)] == apart.slots_of(np.arange(count + 5)).tolist()


@pytest.mark.parametrize(("count", "sorts"), [(0, 0), (1, 0), (2, 1)])
def test_grouping_by_type_sorts_only_several_relationships(count, sorts):
    relationships = RelationshipTable()
    relationships.extend(np.arange(2), 0, np.arange(2), np.arange(2))
    assert calls_to(np.ndarray.argsort, list, relationships.by_type_code(np.arange(count))) == sorts

"""Packed vectors through writes, snapshots, checkpoints, recovery and upgrades."""

import random

import numpy as np
import pytest

import memoradb
from memoradb.core.columnar import vector_columns
from memoradb.core.columnar.columns import ListColumn
from memoradb.core.encoding.packed_vectors import Layout
from memoradb.core.errors import MemoryLimitExceeded
from memoradb.core.scalars.vectors import Vector
from memoradb.storage.disk.section import Section
from memoradb.storage.opening.check import check
from memoradb.storage.properties import vector_heap
from memoradb.storage.properties.column import Form, PropertyColumn
from memoradb.storage.properties.stored import ColumnPin, load_column
from tests.storage.internals import encoded_pieces
from tests.storage.killed import copy_as_if_killed


@pytest.fixture
def small_blocks(monkeypatch):
    monkeypatch.setattr(vector_columns, "BLOCK_BYTES", 512)
    monkeypatch.setattr(vector_heap, "LAYOUTS_MAX", 4)


def a_value(rng, kinds=9):
    n = rng.randrange(1000)
    vectors = [[n / 2] * 8, None, [n + 0.1] * 8, Vector((n, 1))]
    return rng.choice([*vectors, n, [n / 2] * (9 + n % 3), str(n), [n] * 8, [np.inf] * 8][:kinds])


def assert_holds(column, position, values):
    assert repr(column.gather(np.arange(len(values)), position).values()) == repr(values)
    assert repr([column.item(slot, position) for slot in range(len(values))]) == repr(values)


def reloaded(sections):
    column = PropertyColumn()
    load_column(column, "p", sections)
    return column


@pytest.mark.parametrize("kinds", [1, 2, 4, 5, 9])
def test_snapshots_and_checkpoints_keep_their_values_while_writes_go_on(kinds, small_blocks):
    rng, column, values, states = random.Random(kinds), PropertyColumn(), [], {}
    for position in range(60):
        pin = ColumnPin("p", column, position - 1) if position % 5 == 4 else None
        batch, before = column.gather(np.arange(len(values)), position), list(values)
        new = [a_value(rng, kinds) for _ in range(rng.choice([1, 30]))]
        if len(values) < 30 or rng.random() < 0.2:
            column.append(len(values), ListColumn(new))
            values += new
        else:
            slots = rng.sample(range(len(values)), len(new))
            column.put(slots[0], new[0], position)
            if len(new) > 1:
                column.put_all(np.array(slots[1:]), ListColumn(new[1:]), position)
            for slot, value in zip(slots, new, strict=True):
                values[slot] = value
        states[position] = list(values)
        if pin is not None:
            sections = list(pin.dump())
            assert_holds(reloaded(sections), position, before)
            pin.installed(sections)
        if position == 30:
            column, states = reloaded(list(ColumnPin("p", column, position).dump())), {position: list(values)}
        assert batch.values() == before
        assert_holds(column, *rng.choice(list(states.items())))
    assert column.layout.values.vectors.bytes <= 2 * len(values) * (32 if kinds < 3 else 64)


@pytest.mark.parametrize("kinds", [4, 9])
def test_an_old_list_column_is_packed_between_writes(kinds):
    rng = random.Random(1)
    values = [a_value(rng, kinds) for _ in range(600)]
    chunk = Section("p-0", encoded_pieces(values), {"rows": 600, "form": Form.LIST})
    column, before = reloaded([chunk, Section("p", {}, {"length": 600, "form": Form.LIST})]), list(values)
    assert column.needs_packing
    for position, step in enumerate(column.layout.values.packing(), 1):
        for slot in rng.sample(range(600), 20):
            values[slot] = a_value(rng, kinds)
            column.put(slot, values[slot], position)
        step()
        assert_holds(column, position, values)
    assert_holds(column, 0, before)
    column = reloaded(list(ColumnPin("p", column, 9).dump()))
    assert_holds(column, 9, values)
    assert not column.needs_packing and (column.form is Form.EMPTY) == (kinds == 4)


READ = "MATCH (n:A) RETURN n.e, properties(n), n ORDER BY n.i"


def read(source, prefix=""):
    rows = source.execute(prefix + READ).rows
    assert all(value == map.get("e") == node.get("e") for value, map, node in rows)
    return repr([row[0] for row in rows])


@pytest.mark.parametrize("kinds", [1, 9])
def test_transactions_history_and_recovery_give_back_what_was_written(kinds, tmp_path, small_blocks):
    rng, values, states = random.Random(kinds), [], []
    with memoradb.open(tmp_path / "db") as db:
        for turn, count in enumerate([1, 70, 3, 20, *[1] * 12, 70]):
            new = [a_value(rng, kinds) for _ in range(count)]
            with db.begin() as transaction:
                rows = list(enumerate(new, len(values)))
                transaction.execute("UNWIND $rows AS r CREATE (:A {i: r[0], e: r[1]})", {"rows": rows})
                values += new
                for i in (changed := rng.sample(range(len(values)), count)):
                    values[i] = a_value(rng, kinds)
                transaction.execute("MATCH (n:A) WHERE n.i IN $i SET n.e = $e[n.i]", {"i": changed, "e": values})
                assert read(transaction) == repr(values)
                transaction.commit()
            states.append(repr(values))
            if turn == 2:
                db.execute("CALL db.checkpoint()")
        for turn in (1, 3, 15, 16):
            assert read(db, f"AS OF TRANSACTION {turn + 1} ") == states[turn]
        copy_as_if_killed(tmp_path / "db", tmp_path / "killed")
    for name in ("db", "killed"):
        with memoradb.open(tmp_path / name) as db:
            assert read(db) == states[-1]
        assert check(str(tmp_path / name)).ok


def test_a_checkpoint_writes_only_new_vectors_and_none_for_other_nodes(tmp_path, monkeypatch):
    monkeypatch.setattr(vector_columns, "BLOCK_BYTES", 1 << 18)
    matrix = np.random.default_rng(1).random((1000, 384), np.float32)

    def checkpointed():
        db.execute("CALL db.checkpoint()")
        return sum(path.stat().st_size for path in (tmp_path / "nodes").glob("property-*"))

    with memoradb.open(tmp_path) as db:
        db.execute("UNWIND range(1, 100000) AS i CREATE ()")
        db.import_nodes("A", {"e": matrix})
        assert (size := checkpointed()) < 1.1 * matrix.nbytes
        db.execute("MATCH (n:A) WITH n LIMIT 1 SET n.e = $e", {"e": matrix[1]})
        assert checkpointed() - size < 1.1 * (1 << 18)


def test_the_memory_limit_counts_each_copy_of_a_vector():
    with memoradb.open(memory_limit="8MB") as db:
        create = "UNWIND range(1, $n) AS i CREATE ({e: $e})"
        db.execute(create, {"n": 1000, "e": [0.5] * 384})
        with pytest.raises(MemoryLimitExceeded):
            db.execute(create, {"n": 5000, "e": [0.5] * 384})


@pytest.mark.parametrize("kinds", [1, 3, 9])
def test_queries_treat_stored_vectors_like_given_ones(kinds):
    rng = random.Random(1)
    rows = [{"i": i, "e": a_value(rng, kinds)} for i in range(300)]
    tails = [
        "RETURN n.e AS e, count(*) ORDER BY e",
        "RETURN DISTINCT n.e AS e ORDER BY e DESC LIMIT 9",
        "RETURN n.e <> $rows[3].e, $rows[4].e = n.e, n.e = vector([1, 1]), n.e = $rows[0].e + [0.5]",
        "RETURN collect(n.e), min(n.e), count(n.e), count(DISTINCT n.e)",
        "RETURN coalesce(n.e, 1), n.e = $rows[0].e, n.e IN [$rows[1].e], [n.e], CASE WHEN n.i > 9 THEN n.e END",
    ]
    if kinds <= 3:
        tails += [
            "RETURN size(n.e), n.e[-1], n.e[8], n.e[1..], [x IN n.e | -x], 0.5 IN n.e",
            "UNWIND n.e AS x RETURN x",
        ]
    with memoradb.open() as db:
        db.execute("UNWIND $rows AS r CREATE (n:A) SET n = r", {"rows": rows})
        for tail in tails:
            stored, given = (db.execute(head + tail, {"rows": rows}) for head in ("MATCH (n) ", "UNWIND $rows AS n "))
            assert stored.rows == given.rows, tail


def test_updates_and_deletes_under_a_vector_index_unpack_nothing(monkeypatch):
    with memoradb.open() as db:
        db.execute("CREATE VECTOR INDEX v FOR (n:A) ON (n.e) OPTIONS {indexConfig: {`vector.dimensions`: 40}}")
        db.import_nodes("A", {"i": range(40), "e": np.eye(40), "f": np.eye(40)[::-1]})
        monkeypatch.delattr(Layout, "value")
        db.execute("MATCH (n:A) SET n.e = n.f")
        db.execute("MATCH (n:A) WHERE n.i < 20 DELETE n")
        search = "MATCH (n:A) SEARCH n IN (VECTOR INDEX v FOR $q LIMIT 1) RETURN n.i"
        assert db.execute(search, {"q": np.eye(40)[2]}).value() == 37

"""A batch of lookups in a composite index finds what a scan finds, wherever the entries are kept."""

import math
import random
from contextlib import nullcontext

import numpy as np
import pytest

import memoradb
from memoradb.core.columnar.columns import lift
from memoradb.core.errors import WriteConflict
from memoradb.core.semantics import equals
from memoradb.core.temporal.datetimes import Date
from memoradb.storage.index import composite_index
from memoradb.storage.overlay import Overlay
from memoradb.storage.store.snapshot import Snapshot
from memoradb.storage.view import Element
from tests.campaigns import count
from tests.storage.graphs import a_graph
from tests.storage.work import calls_to
from tests.storage.workload import commit

POOLS = [[0, 1, 2**53 + 1], [0.0, 1.5, 2.0**53, math.nan, math.inf], ["", "a", "é"], [True, False], [Date(0), Date(1)]]
ANY = [*(value for pool in POOLS for value in pool), [1], [1.0], 2.0**63, None]
INDEX = "CREATE INDEX abc FOR (n:N) ON (n.a, n.b, n.c)"


def scanned(view, columns):
    slots = np.array(view.nodes_with_label("N"), np.int64)
    stored = list(zip(*(view.property(Element.NODE, slots, key).values() for key in "abc"), strict=True))
    return [
        (row, slot)
        for row, wanted in enumerate(zip(*columns, strict=True))
        for slot, values in zip(slots.tolist(), stored, strict=True)
        if all(map(equals, wanted, values))
    ]


@pytest.mark.parametrize("seed", range(count(sample=12, soak=300)))
def test_snapshots_and_transactions_each_find_their_own_rows(monkeypatch, seed):
    monkeypatch.setattr(composite_index, "FROZEN_ROWS_MIN", 8)
    rng = random.Random(seed)
    pools = dict(zip("abc", rng.choices(POOLS, k=3), strict=True))

    def fill(view):
        for key, pool in pools.items():
            view.set_property(Element.NODE, np.arange(60), key, lift(rng.choices([*pool, None], k=60)))

    def change(view):
        for key, pool in pools.items():
            for slot in rng.sample(list(view.nodes()), 5):
                view.set_item(Element.NODE, slot, key, rng.choice(pool * 5 + ANY))
        view.create_node(["N"], {key: rng.choice(pool) for key, pool in pools.items()})

    with a_graph(60) as db:
        commit(db.storage, fill)
        db.execute(INDEX)
        views = []
        for statement in ("REMOVE n:N", "SET n:N", "DELETE n"):
            views += db.storage.snapshot(), Overlay(db.storage.snapshot())
            change(views[-1])
            for view in views:
                rows, strays = rng.choice([3, 40]), rng.choice([[], ANY])
                columns = [rng.choices(pool * 9 + strays, k=rows) for pool in pools.values()][: rng.randint(1, 3)]
                assert list(zip(*view.index_seek_rows("abc", columns), strict=True)) == scanned(view, columns)
            commit(db.storage, change)
            db.execute(f"MATCH (n) WHERE id(n) % 7 = 0 {statement}")


@pytest.mark.parametrize("width", [1, 2, 3])
@pytest.mark.parametrize(("first", "conflicts"), [(1.0, True), (9, False)])
def test_a_lookup_conflicts_only_with_a_write_of_its_keys(width, first, conflicts):
    with a_graph(1) as db:
        db.execute(INDEX)
        with db.storage.begin() as transaction:
            transaction.view.index_seek_rows("abc", [[1, None]] * width)
            transaction.view.create_node([], {})
            commit(db.storage, lambda view: view.create_node(["N"], {"a": first, "b": 1, "c": 1}))
            with pytest.raises(WriteConflict) if conflicts else nullcontext():
                transaction.commit()


@pytest.mark.parametrize("condition", ["true", "n.b = 1", "n.b IN [r, 1]", "n.b = 1 AND n.c = r", "n.b > r - 100"])
def test_many_rows_are_not_looked_up_one_by_one(condition):
    with memoradb.open() as db:
        db.execute(INDEX)
        db.execute("UNWIND range(0, 19999) AS i CREATE (:N {a: i / 4, b: i % 4, c: i / 4})")
        text = f"UNWIND range(1, 100) AS r MATCH (n:N {{a: r}}) WHERE {condition} RETURN count(*)"
        assert calls_to(Snapshot.index_search, db.execute, text) == 0

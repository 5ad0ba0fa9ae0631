"""A snapshot knows the property keys of its own time."""

import pytest

import memoradb
from tests.memql.work import peak_bytes
from tests.storage.workload import commit


@pytest.mark.parametrize("pattern", ["({weight: 1})", "()-[:R {weight: 1}]->()"])
def test_a_key_is_known_only_to_snapshots_after_its_first_use(pattern):
    with memoradb.open() as db:
        before = db.storage.snapshot()
        db.execute(f"CREATE {pattern}")
        assert "weight" in db.storage.snapshot().property_keys()
        assert "weight" not in before.property_keys()


def test_a_snapshot_keeps_its_keys_when_others_are_added():
    with memoradb.open() as db:
        db.execute("CREATE ({old: 1})")
        before = db.storage.snapshot()
        db.execute("MATCH (n) SET n.new = 1")
        assert list(before.property_keys()) == ["old"]
        assert before.last_change(["new", "unused"]) == db.storage.position


def test_asking_for_one_key_does_not_list_all():
    with memoradb.open() as db:
        commit(db.storage, lambda view: view.create_node([], {f"k{number}": 1 for number in range(500)}))
        keys = db.storage.snapshot().property_keys()
        assert peak_bytes(lambda: "k7" in keys) < 8 * 500

"""A snapshot knows the property keys of its own time."""

import pytest

import memoradb


@pytest.mark.parametrize("pattern", ["({weight: 1})", "()-[:R {weight: 1}]->()"])
def test_a_key_is_known_only_to_snapshots_after_its_first_use(pattern):
    with memoradb.open() as db:
        before = db.storage.snapshot()
        db.execute(f"CREATE {pattern}")
        assert "weight" in db.storage.snapshot().property_keys()
        assert "weight" not in before.property_keys()

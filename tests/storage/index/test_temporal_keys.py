"""Temporal values are not their own equivalence keys, so every way into an index must convert them."""

import pytest

import memoradb
from memoradb.core.errors import ConstraintError
from memoradb.storage.opening.check import check

DAY = "date('2020-01-01') + duration({days: i})"


@pytest.mark.parametrize("count", [1, 5, 5_000])
@pytest.mark.parametrize("keys", ["e.day", "(e.day, e.kind)"])
def test_dates_are_found_and_kept_unique(tmp_path, count, keys):
    with memoradb.open(tmp_path) as db:
        db.execute(f"CREATE CONSTRAINT FOR (e:E) REQUIRE {keys} IS UNIQUE")
        db.execute(f"UNWIND range(1, {count}) AS i CREATE (:E {{day: {DAY}, kind: 1}})")
        for i in (0, -1):
            db.execute(f"WITH {i} AS i CREATE (:E {{day: {DAY}, kind: 1}})")
            assert len(db.execute(f"UNWIND [0, 1] AS i MATCH (e:E {{day: {DAY}, kind: 1}}) RETURN e")) == 2
            assert len(db.execute("MATCH (e:E) WHERE e.day < date('2020-01-03') RETURN e")) == 2 - i
            with pytest.raises(ConstraintError):
                db.execute(f"WITH 1 AS i CREATE (:E {{day: {DAY}, kind: 1}})")
            db.checkpoint()
    assert check(str(tmp_path)).ok

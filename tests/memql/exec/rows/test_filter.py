"""A predicate that can raise is tested early, and tested again only if it did raise."""

import pytest

import memoradb
from memoradb.core.errors import TypeMismatch
from memoradb.memql.exec.rows.filter import Filter
from memoradb.memql.session import Options

TEXT = """MATCH (i:Interest)<-[:LIKES]-(p:Person) WHERE lower(i.name) = 'chess' AND p.age > 3
          RETURN p.age AS age ORDER BY age"""


def filters(database, text):
    """Return the filters of the physical plan, from the root down."""
    waiting = [database.query_engine.prepare(text, database.storage.snapshot()).plan.root]
    while waiting:
        at = waiting.pop()
        if isinstance(at, Filter):
            yield at
        waiting.extend(at.children)


@pytest.fixture
def database():
    with memoradb.open(None) as opened:
        opened.execute(
            "UNWIND ['Chess', 'chess', 'go', 'tennis'] AS name CREATE (i:Interest {name: name}) "
            "WITH i UNWIND range(1, 50) AS age CREATE (i)<-[:LIKES]-(:Person {age: age})"
        )
        opened.execute("CREATE (:Other {name: 7})")  # if all names were strings, nothing could fail
        yield opened


def test_what_was_tested_and_never_failed_is_not_tested_again(database, monkeypatch):
    *later, early = filters(database, TEXT)
    assert early.lenient and any(filter.repeats == (early.attempt,) for filter in later)
    expected = [(age,) for age in range(4, 51) for _ in range(2)]
    assert database.execute(TEXT).rows == expected
    monkeypatch.setattr(type(early.attempt), "is_conclusive", lambda *_: False)
    assert database.execute(TEXT).rows == expected


@pytest.mark.parametrize("batch_rows", [1, 2, 3, None])
def test_what_fails_is_an_error_only_where_it_is_part_of_a_match(database, batch_rows):
    options = Options(batch_rows=batch_rows)
    expected = database.execute(TEXT).rows
    database.execute("CREATE (:Interest {name: 7})")
    assert database.execute(TEXT, options=options).rows == expected
    database.execute("MATCH (i:Interest {name: 7}) CREATE (i)<-[:LIKES]-(:Person {age: 9})")
    with pytest.raises(TypeMismatch):
        database.execute(TEXT, options=options)


def test_comparisons_over_several_batches_of_a_scan_keep_every_row_in_order(database, monkeypatch):
    monkeypatch.setattr("memoradb.core.limits.BATCH_ROWS", 16)
    found = database.execute("MATCH (p:Person) WHERE p.age > 3 AND p.age <> 50 RETURN p.age").rows
    assert found == [(age,) for age in range(4, 50)] * 4

"""Habits from SQL and Python get a hint."""

import pytest

import memoradb


@pytest.mark.parametrize(
    ("query", "said"),
    [
        ("SHOW TABLES", "Unexpected `TABLES`"),
        ("MATCH (e) WHERE e.x NOT IN [1] RETURN e", "NOT stands before"),
        ("MATCH (e) WHERE e.x NOT CONTAINS 'a' RETURN e", "NOT stands before"),
        ("RETURN SUBSTR('ab', 1)", "`substring`"),
    ],
)
def test_the_error_says_what_to_write(query, said):
    with memoradb.open() as db, pytest.raises(memoradb.MemoraDBError, match=said):
        db.execute(query)

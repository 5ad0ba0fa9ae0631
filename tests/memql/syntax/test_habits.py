"""Habits from SQL and Python get a hint."""

import pytest

import memoradb


@pytest.mark.parametrize(
    ("query", "said"),
    [
        ("SHOW TABLES", "no tables"),
        ("MATCH (e) WHERE e.x NOT IN [1] RETURN e", "NOT stands before"),
        ("MATCH (e) WHERE e.x NOT CONTAINS 'a' RETURN e", "NOT stands before"),
        ("RETURN SUBSTR('ab', 1)", "`substring`"),
        ("MATCH (e) RETURN row_number() OVER (ORDER BY e.x)", "no window functions"),
        ("MATCH (e) SEARCH e IN words FOR 'x' RETURN e", "SEARCH stands between"),
        ("search e IN (FULLTEXT INDEX words FOR 'x') RETURN e", "SEARCH stands between"),
        ("MATCH (e) WITH e SEARCH e IN (VECTOR INDEX v FOR [1]) RETURN e", "SEARCH stands between"),
        ("MATCH (e) WHERE SEARCH e IN words FOR 'x' RETURN e", "SEARCH stands between"),
        ("RETURN len('ab')", "`size`"),
    ],
)
def test_the_error_says_what_to_write(query, said):
    with memoradb.open() as db, pytest.raises(memoradb.MemoraDBError, match=said):
        db.execute(query)


@pytest.mark.parametrize(
    ("pattern", "stored"),
    [
        ("(e:E) WHERE e.age > '30'", ["INTEGER"]),
        ("(e:E {id: 3})", ["STRING"]),
        ("(e:E) WHERE '2020-01-01' < e.hired AND e.id > 1.5", ["DATE", "STRING"]),
        ("(e:E {id: '3'}) WHERE e.age > 1.5 AND e.age = $years", []),
    ],
)
def test_comparing_different_types_gets_a_note(pattern, stored):
    with memoradb.open() as db:
        db.execute("CREATE (:E {id: '3', age: 31, hired: date()})")
        notes = db.execute(f"MATCH {pattern} RETURN e", {"years": 31}).summary.notifications
    assert [note.description.split()[3] for note in notes] == stored


@pytest.mark.parametrize("function", ["date", "datetime", "localdatetime"])
def test_the_note_on_a_date_and_a_string_says_what_to_write(function):
    with memoradb.open() as db:
        db.execute(f"CREATE (:E {{`{{day}}`: {function}('2025-03-01')}})")
        for text in ("'2025-02-01'", "'2025-02'"):  # the second finds the plan of the first
            (note,) = db.execute(f"MATCH (e:E) WHERE e.`{{day}}` >= {text} RETURN e").summary.notifications
            assert "`{day}`" in note.description and note.description.endswith(f"Write {function}({text}).")

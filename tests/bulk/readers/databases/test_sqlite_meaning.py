"""A SQLite file comes in as SQLite itself reads it, whatever program has written it."""

import sqlite3
from contextlib import closing

import pytest

from memoradb.bulk.readers.databases import reader
from memoradb.bulk.readers.databases.snapshot import STEP_ROWS
from memoradb.core.errors import TooManyBadRows
from tests.bulk.readers.databases.agreement import check_links


@pytest.fixture
def connection(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with closing(sqlite3.connect("a.db", isolation_level=None)) as connected:
        connected.execute("PRAGMA synchronous = off")
        yield connected


@pytest.mark.parametrize(
    ("key", "column", "keys", "values"),
    [
        ("text COLLATE NOCASE", "text", "('Ada'), ('Bo')", "('ada'), ('Bo'), (NULL)"),
        ("text COLLATE RTRIM", "text", "('Ada')", "('Ada  ')"),
        ("text", "text COLLATE NOCASE", "('Ada'), ('ada')", "('ada')"),
        ("integer", "text", "(7), (8)", "('007'), ('8')"),
        ("integer", "", "(7), (8)", "('7.0'), (8)"),
        ("", "", "(1), ('1'), ('a')", "('1'), (1), (1), ('a')"),
        ("timestamp", "text", "('2024-01-01 10:00:00'), ('2024-01-01T10:00:00')", "('2024-01-01T10:00:00')"),
    ],
)
def test_a_foreign_key_is_compared_as_sqlite_does(db, connection, key, column, keys, values):
    check_links(db, connection.execute, "a.db", key, column, keys, values, "t.k = +s.k")


@pytest.mark.parametrize(
    ("type", "keys"), [("", "(1), ('1')"), ("datetime", "('2024-01-01 10:00'), ('2024-01-01T10:00')")]
)
def test_distinct_keys_stay_distinct(db, connection, type, keys):
    connection.executescript(f"CREATE TABLE t (k {type} PRIMARY KEY); INSERT INTO t VALUES {keys}")
    db.import_tables("a.db")
    assert set(db.execute("MATCH (n) RETURN n.k").rows) == set(connection.execute("SELECT k FROM t"))


def test_a_program_s_own_collations_and_functions_are_no_obstacle(db, connection):
    connection.create_collation("unicase", lambda a, b: (a.lower() > b.lower()) - (a.lower() < b.lower()))
    connection.create_function("twice", 1, lambda text: text * 2, deterministic=True)
    connection.executescript("""
        CREATE TABLE tag (name text COLLATE unicase PRIMARY KEY) WITHOUT ROWID;
        CREATE TABLE card (tag text COLLATE unicase REFERENCES tag, echo AS (twice(tag)), size AS (length(tag)));
        CREATE INDEX by_tag ON card (tag);
        INSERT INTO tag VALUES ('a'), ('B'), ('c'); INSERT INTO card VALUES ('a'), ('B'), ('c');
    """)
    done = db.import_tables("a.db")
    assert (done.nodes, done.relationships) == (6, 3) and "card: left out `echo`" in "\n".join(done.notes)
    assert db.execute("MATCH (c:Card) RETURN sum(c.size)").rows == [(3,)]


def test_a_text_that_is_not_utf8_is_a_bad_row_with_its_key_or_has_the_given_encoding(db, connection):
    connection.execute("CREATE TABLE p (id integer PRIMARY KEY, t text)")
    connection.executemany("INSERT INTO p VALUES (?, 'é')", zip(range(200)))
    connection.execute("UPDATE p SET t = CAST(x'4dfc6c6c6572' AS text) WHERE id = 150")
    with pytest.raises(TooManyBadRows, match="p:151: column `t` is not UTF-8; `encoding`"):
        db.import_tables("a.db", resume=False)
    done = db.import_tables("a.db", bad_tolerance=1, dry_run=True)
    assert (done.nodes, done.bad_rows) == (199, 1)
    done = db.import_tables("a.db", encoding="cp1252", resume=False)
    assert "no effect" not in "".join(done.notes)
    assert set(db.execute("MATCH (n) RETURN n.t").rows) == {("é",), ("Müller",)}


def test_large_rows_after_small_ones_come_in_bounded_parts(db, connection, monkeypatch):
    monkeypatch.setattr(reader, "PART_BYTES", 100_000)
    connection.execute("CREATE TABLE t (b blob)")
    connection.executemany("INSERT INTO t VALUES (?)", zip([None] * 9_000 + [b"x" * 1_000] * 2_000))
    sizes = []
    packed = reader._packed
    monkeypatch.setattr(reader, "_packed", lambda rows: sizes.append(len(packed(rows))) or packed(rows))
    assert db.import_tables("a.db").nodes == 11_000
    assert max(sizes) < reader.PART_BYTES + STEP_ROWS * 1_010

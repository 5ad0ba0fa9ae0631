"""A SQLite file comes in with the keys that it declares."""

import sqlite3
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest
from click.testing import CliRunner

import memoradb
from memoradb.bulk.readers.databases import reader as source
from memoradb.bulk.readers.databases import sqlite
from memoradb.cli.transfer import import_command
from memoradb.core.errors import ArgumentError, ConfigurationError
from tests.bulk.graph_content import content
from tests.bulk.readers.databases import school

ORDERS = """
CREATE TABLE customer (id integer PRIMARY KEY, name text);
CREATE TABLE sale (number integer, customer_id integer REFERENCES customer);
CREATE INDEX by_customer ON sale (customer_id DESC);
WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 60)
INSERT INTO customer SELECT i, 'c' || i FROM n;
INSERT INTO sale SELECT id, id FROM customer;
"""
MATCHING = "MATCH (s:Sale)-->(c:Customer) WHERE s.number = c.id RETURN count(*)"


class Interrupted(Exception):
    pass


@pytest.fixture(autouse=True)
def _in_own_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def small_parts(monkeypatch):
    monkeypatch.setattr(source, "PART_BYTES", 80)
    monkeypatch.setattr(source, "_FETCH_BYTES", 40)


def run_sql(script, path="shop.db"):
    with closing(sqlite3.connect(path)) as connection:
        connection.executescript(f"PRAGMA synchronous = off; {script}")
    return path


def command(*arguments):
    return CliRunner().invoke(import_command, arguments)


def interrupt(db, after_parts):
    """Import ``shop.db`` until some parts are loaded."""
    loaded = []

    def progress(*_):
        state = db.execute("MATCH (n) RETURN count(n), COUNT { ()-->() }").rows
        if state != [(0, 0)] and state not in loaded:
            loaded.append(state)
        if len(loaded) == after_parts:
            raise Interrupted

    with pytest.raises(Interrupted):
        db.import_tables("shop.db", progress=progress)


@pytest.mark.parametrize("name", ["shop.db", "no ending", "a?b#c%20.sqlite3"])
@pytest.mark.parametrize("part_bytes", [1, source.PART_BYTES])
def test_each_declared_key_gives_the_relationships_of_its_join(db, monkeypatch, name, part_bytes):
    monkeypatch.setattr(source, "PART_BYTES", part_bytes)
    before = Path(run_sql(school.SCRIPT, name)).read_bytes()
    done = db.import_tables(name)
    assert (Path(name).read_bytes(), list(Path().iterdir())) == (before, [Path(name)])
    with closing(sqlite3.connect(name)) as connection:
        school.check_graph(db, connection)
    assert any("left out the views and virtual tables `senior`" in note for note in done.notes)


def test_a_saved_plan_gives_the_same_graph_from_another_folder(db, monkeypatch):
    Path("plans").mkdir()
    assert command(run_sql(school.SCRIPT), "--save-plan", "plans/shop.toml").exit_code == 0
    monkeypatch.chdir("plans")
    assert 'database = "../shop.db"' in Path("shop.toml").read_text()
    db.import_plan("shop.toml")
    with closing(sqlite3.connect("../shop.db")) as connection:
        school.check_graph(db, connection)


def test_a_plan_can_name_a_view_and_the_type_of_a_column(db):
    run_sql(school.SCRIPT)
    plan = 'database = "shop.db"\nnodes = [\n{label = "Senior", table = "%s", types = {id = "string"}},\n]'
    Path("a.toml").write_text(plan % "senior")
    db.import_plan("a.toml")
    assert db.execute("MATCH (n:Senior) RETURN n.id, n.name").rows == [("1", "Ada")]
    Path("a.toml").write_text(plan % "seniors")
    with pytest.raises(ArgumentError, match=r"a\.toml:3: the database has no table `seniors`"):
        db.import_plan("a.toml")


def test_the_command_needs_no_option_and_adds_nothing_the_second_time():
    first = command(run_sql(ORDERS))
    assert first.exit_code == 0, first.output
    assert "Imported 120 nodes and 60 relationships" in first.output
    assert "is imported already" in command("sqlite:///shop.db").output


def test_names_stay_text(db):
    table = """a "b" `c`; DROP TABLE 'd' --"""
    quoted = '"' + table.replace('"', '""') + '"'
    run_sql(f"""
        CREATE TABLE {quoted} ("x`) DELETE n //" PRIMARY KEY, ":ID", "n:int", "select");
        CREATE TABLE "order line" ("it's" REFERENCES {quoted.upper()} ("X`) delete N //"));
        CREATE TABLE order_line (z);
        INSERT INTO {quoted} VALUES (1, 2, 'three', 4); INSERT INTO "order line" VALUES (1);
        INSERT INTO order_line VALUES (5);
    """)
    db.import_tables("shop.db", save_plan="a.toml")
    db.import_plan("a.toml")
    assert db.execute("MATCH (:OrderLine)-->(n) RETURN properties(n)").rows == [
        ({"x`) DELETE n //": 1, ":ID": 2, "n:int": "three", "select": 4},)
    ]
    assert db.execute("MATCH (n:OrderLine_2) RETURN n.z").rows == [(5,)]


@pytest.mark.parametrize("part_bytes", [1, source.PART_BYTES])
def test_each_value_keeps_its_type_whatever_the_other_rows_have(db, monkeypatch, part_bytes):
    monkeypatch.setattr(source, "PART_BYTES", part_bytes)
    run_sql("""
        CREATE TABLE t (id integer PRIMARY KEY, any, day DATE, moment datetime, flag boolean, name text);
        INSERT INTO t VALUES
            (1, 7, '1969-02-28', '1969-02-28 10:00:00.25', 1, 'é'), (2, '7', '2023-02-29', '2024-03-01', 0, ''),
            (3, 7.5, '2024-02-29 10:00', '2024-02-29T10:00:00+02:00', 'maybe', NULL), (4, x'07', NULL, 5, NULL, 'x');
    """)
    notes = db.import_tables("shop.db").notes
    found = db.execute("MATCH (n) RETURN n.any, n.day, n.moment, n.flag, n.name ORDER BY n.id").rows
    expected = db.execute(
        """
        RETURN [7, date('1969-02-28'), localdatetime('1969-02-28T10:00:00.25'), true, 'é'],
            ['7', '2023-02-29', localdatetime('2024-03-01T00:00'), false, ''],
            [7.5, localdatetime('2024-02-29T10:00'), datetime('2024-02-29T10:00+02:00'), 'maybe', null],
            [$bytes, null, 5, null, 'x']
    """,
        {"bytes": b"\x07"},
    ).rows[0]
    assert repr(list(map(list, found))) == repr(list(expected))
    assert "t: `any` mixes bytes and floats and integers and texts; each value keeps its type" in notes


def test_a_key_that_names_no_row_stays_as_a_property(db):
    run_sql(f"{ORDERS} INSERT INTO sale VALUES (0, 99);")
    done = db.import_tables("shop.db")
    assert (done.nodes, done.relationships, done.bad_rows) == (121, 60, 0)
    assert "in 1 row: sale:61: there is no node '99' in `Customer`" in "".join(done.notes)
    assert db.execute("MATCH (s:Sale {number: 0}) RETURN s.customer_id").rows == [(99,)]


def test_a_foreign_key_to_nothing_and_a_virtual_table_are_named(db):
    run_sql("""
        CREATE TABLE a (x REFERENCES gone, y REFERENCES b, z REFERENCES b (gone)); CREATE TABLE b (v);
        CREATE VIRTUAL TABLE words USING fts5(text); INSERT INTO a VALUES (1, 2, 3);
    """)
    done = db.import_tables("shop.db")
    notes = "\n".join(done.notes)
    assert "`x` of `a` makes no links, since `gone` is not among the tables" in notes
    assert notes.count("`b` lacks the columns that it refers to") == 2
    assert "virtual tables `words`" in notes
    assert done.nodes == 1 or sqlite3.sqlite_version_info < (3, 37)


def test_a_join_table_with_a_missing_endpoint_stays_nodes(db):
    run_sql(f"{school.SCRIPT} INSERT INTO knows VALUES (4, 1, NULL);")
    db.import_tables("shop.db")
    assert db.execute("MATCH (k:Knows) RETURN count(*), sum(COUNT { (k)-->() })").rows == [(4, 7)]


@pytest.mark.parametrize("key", ["a", "a, b", "b, a"])
def test_a_primary_key_with_nulls_loses_no_link_in_either_direction(db, key):
    run_sql(f"""
        CREATE TABLE kind (id integer PRIMARY KEY);
        CREATE TABLE thing (a text, b text, kind_id REFERENCES kind, PRIMARY KEY ({key}));
        CREATE TABLE remark (a text, b text, FOREIGN KEY ({key}) REFERENCES thing);
        INSERT INTO kind VALUES (1);
        INSERT INTO thing VALUES (NULL, 'x', 1), (NULL, 'x', 1), ('k', 'x', 1);
        INSERT INTO remark VALUES ('k', 'x'), (NULL, 'x');
    """)
    db.import_tables("shop.db")
    assert db.execute("MATCH (:Thing)-->(:Kind) RETURN count(*)").value() == 3
    assert db.execute("MATCH (:Remark)-->(t:Thing) RETURN t.a").rows == [("k",)]


def test_two_composite_keys_to_one_table_are_named_after_their_roles(db):
    run_sql("""
        CREATE TABLE team (league, no, PRIMARY KEY (league, no));
        CREATE TABLE game (
            day, home_league, home_no, away_league, away_no,
            FOREIGN KEY (home_league, home_no) REFERENCES team, FOREIGN KEY (away_league, away_no) REFERENCES team
        );
        INSERT INTO team VALUES ('a', 1), ('a', 2);
        INSERT INTO game VALUES (1, 'a', 1, 'a', 2);
    """)
    db.import_tables("shop.db")
    assert sorted(db.execute("MATCH ()-[r]->(t) RETURN type(r), t.no").rows) == [("HAS_AWAY", 2), ("HAS_HOME", 1)]


def test_a_key_that_is_not_declared_is_listed_with_the_line_that_links_it(db):
    run_sql("""
        CREATE TABLE country (code text PRIMARY KEY);
        CREATE TABLE language (name, land REFERENCES country);
        CREATE TABLE city (id integer PRIMARY KEY, land, country_id, size);
        INSERT INTO country VALUES ('se');
        INSERT INTO city VALUES (1, 'se', 'se', 5);
    """)
    notes = db.import_tables("shop.db", save_plan="shop.toml").notes
    assert [note.split("`")[1] for note in notes if "is not linked" in note] == ["land", "country_id"]
    Path("shop.toml").write_text(Path("shop.toml").read_text().replace("## {", "{"))
    db.import_plan("shop.toml")
    assert db.execute("MATCH (:City)-->(:Country) RETURN count(*)").value() == 2


def test_whole_amounts_are_floats_if_a_scale_is_declared_and_otherwise_get_a_note(db):
    run_sql("CREATE TABLE t (a DECIMAL(10, 2), b numeric); INSERT INTO t VALUES (5, 5), (5.5, 5.5), (NULL, NULL);")
    notes = db.import_tables("shop.db").notes
    assert db.execute("MATCH (n) RETURN sum(n.a / 2)").value() == 5.25
    assert [note for note in notes if "mix" in note] == ["t: `b` mixes floats and integers; each value keeps its type"]


def test_a_locked_file_names_the_cause(db, monkeypatch):
    monkeypatch.setattr(sqlite, "LOCK_SECONDS", 0)
    with closing(sqlite3.connect(run_sql(ORDERS, "shop"))) as writer:
        writer.execute("BEGIN EXCLUSIVE")
        with pytest.raises(ArgumentError, match="shop cannot be read: database is locked"):
            db.import_tables("shop")


@pytest.mark.parametrize(
    ("spoil", "cause"),
    [
        (lambda data: bytes(byte ^ 0x5A for byte in data), "encrypted"),
        (lambda data: data[:5000], "damaged"),
        (lambda data: b"", "has no tables"),
    ],
)
def test_an_unreadable_file_names_the_cause(db, spoil, cause):
    file = Path(run_sql(ORDERS))
    file.write_bytes(spoil(file.read_bytes()))
    with pytest.raises(ArgumentError) as caught:
        db.import_tables(file)
    assert cause in f"{caught.value.message} {caught.value.hint}"


@pytest.mark.parametrize("journal", ["delete", "wal"])
def test_a_writer_in_another_process_does_not_change_what_is_read(db, small_parts, journal):
    run_sql(f"PRAGMA journal_mode = {journal}; {ORDERS}")
    writing = "import sqlite3; sqlite3.connect('shop.db', timeout=0).executescript('DELETE FROM sale')"
    statuses = []

    def progress(*_):
        if not statuses:
            statuses.append(subprocess.run([sys.executable, "-Ic", writing], capture_output=True).returncode)

    db.import_tables("shop.db", progress=progress)
    assert statuses == [0 if journal == "wal" else 1]
    assert db.execute(MATCHING).rows == [(60,)]


@pytest.mark.parametrize("after_parts", [1, 4, 7])
def test_an_import_resumes_if_the_loaded_rows_are_unchanged(db, small_parts, after_parts):
    run_sql(ORDERS)
    interrupt(db, after_parts)
    done = db.import_tables("shop.db", resume=True)
    assert (done.nodes, done.relationships, done.resumed) == (120, 60, after_parts)
    assert db.execute(MATCHING).rows == [(60,)]
    assert "imported already" in "".join(db.import_tables("shop.db", resume=True).notes)


@pytest.mark.parametrize(
    "change",
    [
        "UPDATE customer SET name = 'x1' WHERE id = 1",
        "DELETE FROM customer WHERE id = 2",
        "ALTER TABLE customer RENAME name TO title",
        "CREATE TABLE more (x)",
    ],
)
@pytest.mark.parametrize("after_parts", [1, 7])
def test_an_import_starts_over_after_the_loaded_rows_have_changed(db, small_parts, change, after_parts):
    run_sql(ORDERS)
    interrupt(db, after_parts)
    run_sql(change)
    with memoradb.open(None) as fresh:
        assert db.import_tables("shop.db") == fresh.import_tables("shop.db")
        assert content(db) == content(fresh)


def test_the_report_of_bad_rows_cannot_replace_the_source(db):
    with pytest.raises(ConfigurationError, match="one of those that are imported"):
        db.import_tables(run_sql(ORDERS), bad_rows="shop.db")


def test_an_option_that_cannot_be_obeyed_says_so(db):
    notes = command(run_sql(ORDERS), "--dry-run", "--key", "name", "--delimiter", ";").output
    assert "--key has no effect" in notes
    assert "--delimiter has no effect" in notes
    with pytest.raises(ArgumentError, match="is a database"):
        db.import_csv("shop.db")


@pytest.mark.parametrize(
    ("name", "content", "way"),
    [("a.sql", b"CREATE TABLE", "sqlite3 restored.db < a.sql"), ("a.dump", b"PGDMP", "pg_restore -d restored a.dump")],
)
def test_a_dump_is_refused_with_the_way_to_load_it(name, content, way):
    Path(name).write_bytes(content)
    result = command(name)
    assert result.exit_code == 2
    assert way in result.output

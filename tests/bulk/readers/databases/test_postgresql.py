"""A database in real PostgreSQL comes in with its keys, and its password goes nowhere."""

import glob
import itertools
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import traceback
from pathlib import Path
from urllib.parse import quote

import pytest
from click.testing import CliRunner

import memoradb
from memoradb.bulk.readers.databases import reader as source
from memoradb.cli.transfer import import_command
from memoradb.core.errors import ArgumentError, MemoraDBError
from tests.bulk.readers.databases import school
from tests.ports import free_port
from tests.waiting import eventually

INITDB = shutil.which("initdb") or max(glob.glob("/usr/lib/postgresql/*/bin/initdb"), default=None)
pytestmark = pytest.mark.skipif(not (INITDB or os.environ.get("CI")), reason="needs PostgreSQL's initdb")
psycopg = pytest.importorskip("psycopg")

PASSWORD = "kestrel/7?x=1,y"
NUMBERS = itertools.count()
SALES = """
CREATE TABLE customer (id integer PRIMARY KEY);
CREATE TABLE sale (number integer, customer_id integer REFERENCES customer);
INSERT INTO customer SELECT generate_series(1, 300); INSERT INTO sale SELECT id, id FROM customer;
"""
MATCHING = "MATCH (s:Sale)-->(c:Customer) WHERE s.number = c.id RETURN count(*)"


def url_of(port, database, password=PASSWORD):
    return f"postgresql://ada:{password}@127.0.0.1:{port}/{database}"


def connect(port, database):
    return psycopg.connect(host="127.0.0.1", port=port, user="ada", password=PASSWORD, dbname=database, autocommit=True)


@pytest.fixture(scope="module")
def port():
    """Run a server on loopback. It refuses to run as root, and another user cannot enter pytest's folders."""
    user = "nobody" if os.geteuid() == 0 else None
    programs = Path(INITDB).resolve().parent
    chosen = free_port()
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:
        Path(folder, "password").write_text(PASSWORD)
        if user:
            shutil.chown(folder, user)
            shutil.chown(Path(folder, "password"), user)
        creating = "-D data -U ada --pwfile password -A scram-sha-256 -E UTF8 --no-locale --no-sync".split()
        subprocess.run([programs / "initdb", *creating], cwd=folder, user=user, check=True)
        serving = f"-D data -h 127.0.0.1 -p {chosen} -F -c unix_socket_directories=".split()
        with subprocess.Popen([programs / "postgres", *serving], cwd=folder, user=user) as server:
            try:
                asking = [programs / "pg_isready", "-q", "-h", "127.0.0.1", "-p", str(chosen), "-U", "ada"]
                eventually(lambda: subprocess.run(asking).returncode == 0)
                yield chosen
            finally:
                server.send_signal(signal.SIGINT)


@pytest.fixture
def connection(port, tmp_path, monkeypatch):
    """Connect to a new database."""
    monkeypatch.chdir(tmp_path)
    name = f"shop{next(NUMBERS)}"
    with connect(port, "postgres") as administration:
        administration.execute(f"CREATE DATABASE {name}")
    with connect(port, name) as connected:
        yield connected


@pytest.fixture
def url(port, connection):
    return url_of(port, connection.info.dbname)


def test_each_declared_key_gives_the_relationships_of_its_join(db, connection, url):
    connection.execute(school.SCRIPT)
    db.import_tables(url)
    school.check_graph(db, connection)


def test_values_and_names_come_in_as_they_are(db, connection, url):
    connection.execute("""
        CREATE TABLE "a ""b"" %s; --" (
            "Id %(x)s" uuid PRIMARY KEY, price numeric(5, 2), long numeric(30), day date, moment timestamptz,
            span interval, tags text[], holes integer[], document jsonb, picture bytea, address inet, place point
        );
        CREATE TABLE "select" (":ID" uuid REFERENCES "a ""b"" %s; --");
        INSERT INTO "a ""b"" %s; --" VALUES (
            '00000000-0000-0000-0000-000000000001', 1.50, 1e25, '2024-02-29', '2024-02-29 10:00Z', '1 hour',
            '{a,b}', '{1,NULL}', '{"a": [100000000000000000000]}', 'x', '10.0.0.1', '(1,2)'
        );
        INSERT INTO "select" VALUES ('00000000-0000-0000-0000-000000000001');
    """)
    db.import_tables(url)
    statement = """
        MATCH (:Select)-->(n)
        RETURN n.`Id %(x)s`, n.price, n.long, n.day = date('2024-02-29'), n.moment.epochSeconds, n.span.seconds, n.tags,
            n.holes, n.document, n.picture, n.address, n.place
    """
    (found,) = db.execute(statement).rows
    assert found[:6] == ("00000000-0000-0000-0000-000000000001", 1.5, str(10**25), True, 1709200800, 3600)
    assert found[6:] == (["a", "b"], "[1,null]", '{"a":[100000000000000000000]}', b"x", "10.0.0.1", "(1,2)")


def test_whole_numbers_of_a_numeric_column_divide_as_in_sql(db, connection, url):
    connection.execute("""
        CREATE TABLE share (id numeric PRIMARY KEY, part numeric, count numeric(5), long numeric);
        INSERT INTO share VALUES (1, 97, 3, 9007199254740993), (2, 76.5, 4, NULL);
    """)
    db.import_tables(url)
    found = db.execute("MATCH (n) RETURN n.id, n.part / 2, n.count, n.long ORDER BY n.id").rows
    assert repr(found) == repr([(1, 48.5, 3, 9007199254740993), (2, 38.25, 4, None)])


def test_a_plan_links_the_items_of_arrays_and_of_json(db, connection, url):
    connection.execute("""
        CREATE TABLE film (id integer PRIMARY KEY, genres text[], crew jsonb);
        INSERT INTO film VALUES (1, '{Drama,NULL,Comedy}', '[{"name": "Ada"}]'), (2, '{Drama}', '[{"name": "Bo"}]');
    """)
    assert any("`genres` of `Film` is not linked" in note for note in db.import_tables(url, dry_run=True).notes)
    Path("a.toml").write_text("""
        database = "other.db"
        nodes = [{label = "Film", key = "id", table = "film"}, {label = "Genre"}, {label = "Person"}]
        foreign_keys = [
            {type = "IN", from = "Film", column = "genres", to = "Genre"},
            {type = "BY", from = "Film", each = "crew", column = "name", to = "Person"},
        ]
    """)
    db.import_plan("a.toml", database=url)
    found = db.execute("MATCH (f:Film)-->(n) RETURN f.id, n.id").rows
    assert sorted(found) == [(1, "Ada"), (1, "Comedy"), (1, "Drama"), (2, "Bo"), (2, "Drama")]


def test_partitions_and_inheritance_give_each_row_once_and_other_schemas_are_named(db, connection, url):
    connection.execute("""
        CREATE TABLE event (id integer PRIMARY KEY) PARTITION BY RANGE (id);
        CREATE TABLE early PARTITION OF event FOR VALUES FROM (0) TO (10); CREATE TABLE late PARTITION OF event DEFAULT;
        CREATE TABLE city (event_id integer REFERENCES event); CREATE TABLE capital () INHERITS (city);
        CREATE SCHEMA archive; CREATE TABLE archive.old (id integer);
        INSERT INTO event VALUES (1), (11); INSERT INTO city VALUES (11); INSERT INTO capital VALUES (1);
        INSERT INTO archive.old VALUES (1);
    """)
    done = db.import_tables(url)
    assert (done.nodes, done.relationships) == (4, 1)
    assert "left out the schemas `archive`" in "\n".join(done.notes)
    assert db.import_tables(f"{url}?options=-csearch_path=archive").nodes == 1


def test_all_tables_are_read_as_of_one_moment_and_nothing_can_be_written(db, connection, url):
    connection.execute(SALES)
    db.import_tables(url, progress=lambda *_: connection.execute("DELETE FROM sale"))
    assert db.execute(MATCHING).rows == [(300,)]
    connection.execute("CREATE SEQUENCE s; CREATE VIEW writing AS SELECT nextval('s')")
    Path("a.toml").write_text('database = "other.db"\nnodes = [{label = "A", table = "writing"}]')
    with pytest.raises(ArgumentError, match="read-only transaction"):
        db.import_plan("a.toml", database=url)


def test_an_import_resumes_after_its_connection_broke(db, connection, url, monkeypatch):
    monkeypatch.setattr(source, "PART_BYTES", 200)
    connection.execute(SALES)
    others = "FROM pg_stat_activity WHERE datname = current_database() AND pid != pg_backend_pid()"

    def disconnect(*_):
        if db.execute("MATCH (n) RETURN count(*)").rows != [(0,)]:
            connection.execute(f"SELECT pg_terminate_backend(pid, 60000) {others}")

    with pytest.raises(ArgumentError, match=r"`customer` of .* the connection broke"):
        db.import_tables(url, progress=disconnect)
    done = db.import_tables(url, resume=True)
    assert (done.nodes, done.resumed) == (600, 1)
    assert db.execute(MATCHING).rows == [(300,)]


@pytest.mark.parametrize("in_query", [False, True])
def test_the_password_is_in_no_output_and_no_file(port, connection, url, in_query, caplog):
    caplog.set_level("DEBUG")
    connection.execute(SALES)
    if in_query:
        url = f"postgres://ada@127.0.0.1:{port}/{connection.info.dbname}?password={quote(PASSWORD, safe='')}"
    commands = [
        [url, "--save-plan", "shop.toml"],
        ["shop.toml", url, "--bad-rows", "bad.csv"],
        [url, "--bad-rows", "bad.csv"],
    ]
    results = [CliRunner().invoke(import_command, arguments) for arguments in commands]
    assert [result.exit_code for result in results] == [0, 0, 0]
    assert "imported before" in results[-1].output
    with memoradb.open("graph.memoradb") as db:
        notes = repr(dict(db.storage.snapshot().notes))
    assert "kestrel" not in "".join((*(result.output for result in results), caplog.text, notes))
    assert not any(b"kestrel" in file.read_bytes() for file in Path().rglob("*") if file.is_file())


def test_the_process_that_holds_the_directory_gets_the_whole_url(connection, url):
    connection.execute(SALES)
    with memoradb.open("held") as db:
        importing = [sys.executable, "-m", "memoradb", "import", "--data", "held", url]
        assert "kestrel" not in subprocess.run(importing, capture_output=True, text=True, check=True).stderr
        assert db.execute(MATCHING).rows == [(300,)]


def test_the_password_is_in_no_error(db, port, url):
    wrong = [
        url_of(port, "postgres", "kestrel-wrong"),
        url_of(port, "missing"),
        url_of(port, "postgres", "x@kestrel"),
        url_of("port", "postgres"),
        f"{url}?unknown=1",
        url.replace("postgresql", "unknown"),
        url.replace("postgresql", "postgresql+pg8000") + "?unknown=1",
    ]
    calls = [lambda given=given: db.import_tables(given) for given in wrong]
    calls += [
        lambda: db.import_tables([url, "a.csv"]),
        lambda: db.import_tables(nodes={"A": url}),
        lambda: db.import_csv(url),
        lambda: db.import_jsonl(url),
        lambda: db.import_graphml(url),
        lambda: db.import_plan(url),
    ]
    for call in calls:
        with pytest.raises(MemoraDBError) as caught:
            call()
        assert "kestrel" not in "".join(traceback.format_exception(caught.value))
    for arguments in ([url, "--format", "csv"], ["--nodes", url], ["--nodes", f"A={url}"], [url, "--label", "A"]):
        result = CliRunner().invoke(import_command, arguments)
        assert result.exit_code != 0
        assert "kestrel" not in f"{result.output}{result.exception}"

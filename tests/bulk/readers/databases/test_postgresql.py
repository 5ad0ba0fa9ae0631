"""A database in real PostgreSQL comes in with its keys, and its password goes nowhere."""

import glob
import itertools
import os
import re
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
from tests.bulk.readers.databases.agreement import check_links, check_types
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
    assert found[6:] == (["a", "b"], "[1,null]", '{"a": [100000000000000000000]}', b"x", "10.0.0.1", "(1,2)")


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
    assert (done.nodes, done.relationships) == (4, 2)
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


def test_an_import_can_be_repeated_after_its_connection_broke(db, connection, url, monkeypatch):
    monkeypatch.setattr(source, "PART_BYTES", 200)
    connection.execute(SALES)
    others = "FROM pg_stat_activity WHERE datname = current_database() AND pid != pg_backend_pid()"

    def disconnect(*_):
        if db.execute("MATCH (n) RETURN count(*)").rows != [(0,)]:
            connection.execute(f"SELECT pg_terminate_backend(pid, 60000) {others}")

    with pytest.raises(ArgumentError, match=r"`customer` of .* the connection broke"):
        db.import_tables(url, progress=disconnect)
    assert db.import_tables(url).nodes == 600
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
    assert "imported already" in results[-1].output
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


TYPES = {
    "bool": ("true", "v", "n.v"),
    "int2": ("7", "v / 2", "n.v / 2"),
    "int8": ("9007199254740993", "v + 1", "n.v + 1"),
    "oid": ("7", "v > 5", "n.v > 5"),
    "real": ("1.5", "v * 2", "n.v * 2"),
    "float8": ("0.1::float8 + 0.2", "v", "n.v"),
    "numeric(20, 2)": ("12.5", "v * 2", "n.v * 2"),
    "numeric(30, 18)": ("1234567890.123456789012345678", "v::text", "n.v"),
    "numeric(30)": ("1e25", "v::text", "n.v"),
    "numeric[]": ("'{0.1234567890123456789,2}'", "v[1]::text", "n.v[0]"),
    "money": ("1234.5", "v::numeric + 1", "n.v + 1"),
    "money[]": ("'{1.5}'", "v[1]::numeric", "n.v[0]"),
    "text": ("'é'", "length(v)", "size(n.v)"),
    "varchar(5)": ("'a '", "length(v)", "size(n.v)"),
    "char(3)": ("'a'", "v = 'a'", "n.v = 'a'"),
    "name": ("'a'", "v", "n.v"),
    "uuid": ("gen_random_uuid()", "v::text", "n.v"),
    "bytea": ("'ab'", "v", "n.v"),
    "date": ("'2024-02-29'", "extract(day from v + 1)", "(n.v + duration('P1D')).day"),
    "date[]": ("'{2024-02-29,infinity}'", "v[2]::text", "n.v[1]"),
    "time": ("'09:30'", "v < '12:00'", "n.v < localtime('12:00')"),
    "time(0)": ("'24:00'", "v::text", "n.v"),
    "timetz": ("'09:30+02'", "v < '08:00Z'", "n.v < time('08:00Z')"),
    "timestamp": ("'2024-02-29 10:00'", "extract(hour from v)", "n.v.hour"),
    "timestamp(0)": ("'infinity'", "v::text", "n.v"),
    "timestamptz": ("'2024-02-29 10:00+02'", "extract(epoch from v)", "n.v.epochSeconds"),
    "interval": (
        "'1 month -2 days 1.5 s'",
        "extract(day from date '2024-02-01' + v)",
        "(date('2024-02-01') + n.v).day",
    ),
    "interval[]": ("'{1 year}'", "extract(day from date '2024-02-01' + v[1])", "(date('2024-02-01') + n.v[0]).day"),
    "jsonb": ("""'{"a": 1234567890.12345678901}'""", "v::text", "n.v"),
    "json": ("'[1.5, 2.5]'", "(v ->> 0)::float8", "n.v[0]"),
    "mood[]": ("'{sad,ok}'", "cardinality(v)", "size(n.v)"),
    "term": ("'1 month'", "extract(month from date '2024-02-01' + v)", "(date('2024-02-01') + n.v).month"),
}
"""A value of each type, and an expression of it in SQL and in MemQL."""


def test_each_type_agrees_with_the_server_or_is_named_whatever_the_settings(db, connection, url):
    connection.execute("CREATE TYPE mood AS ENUM ('sad', 'ok'); CREATE DOMAIN term AS interval")
    covered = {connection.execute("SELECT %s::regtype::oid", [type]).fetchone()[0] for type in TYPES}
    built_in = (
        "SELECT oid, oid::regtype::text FROM pg_type WHERE typtype IN ('b', 'r', 'm') AND typcategory NOT IN ('A', 'Z')"
    )
    others = [name for oid, name in connection.execute(built_in) if oid not in covered and name != "integer"]
    for setting in ("datestyle = German", "intervalstyle = sql_standard", "extra_float_digits = 0"):
        connection.execute(f"ALTER DATABASE {connection.info.dbname} SET {setting}")
    connection.execute(f"ALTER DATABASE {connection.info.dbname} SET statement_timeout = 500")
    check_types(db, connection.execute, url, TYPES, others)


@pytest.mark.parametrize(
    ("key", "column", "keys", "values"),
    [
        ("char(3)", "varchar", "('a'), ('b')", "('a '), ('b')"),
        ("char(3)", "text", "('a'), ('b')", "('a '), ('b')"),
        ("date", "timestamp", "('2024-01-01'), ('2024-01-02')", "('2024-01-01')"),
        ("numeric(20, 2)", "numeric(20, 2)", "(123456789012345678.01), (123456789012345678.02), (1.5)", "(1.5)"),
        ("numeric", "integer", "(1.00), (2.5)", "(1)"),
        ("citext", "citext", "('Ada'), ('Bo')", "('ada'), ('BO'), (NULL)"),
    ],
)
def test_a_foreign_key_is_compared_as_the_server_does(db, connection, url, key, column, keys, values):
    connection.execute("CREATE EXTENSION citext")
    check_links(db, connection.execute, url, key, column, keys, values, f"t.k = CAST(s.k AS {key})")


def test_rows_that_a_policy_hides_are_an_error_unless_that_is_accepted(db, connection, url):
    role = f"reader{next(NUMBERS)}"
    connection.execute(f"""
        CREATE TABLE note (id integer PRIMARY KEY); INSERT INTO note SELECT generate_series(1, 100);
        ALTER TABLE note ENABLE ROW LEVEL SECURITY; CREATE POLICY few ON note USING (id < 3);
        CREATE ROLE {role} LOGIN PASSWORD '{PASSWORD}'; GRANT SELECT ON note TO {role};
    """)
    url = url.replace("ada:", f"{role}:")
    with pytest.raises(ArgumentError, match="row-level security") as raised:
        db.import_tables(url)
    assert db.import_tables(url + re.search(r"\?options=\S+", raised.value.hint)[0]).nodes == 2
    connection.execute("CREATE TABLE a_secret (id integer)")
    with pytest.raises(ArgumentError, match=r"`a_secret`.*permission denied"):
        db.import_tables(url)
    connection.execute(f"ALTER TABLE a_secret ADD ssn text; GRANT SELECT (id) ON a_secret TO {role}")
    Path("a.toml").write_text(
        'database = "a.db"\nnodes = [{label = "A", table = "a_secret", key = "id", columns = []}]'
    )
    assert db.import_plan("a.toml", database=url).nodes == 0


@pytest.mark.parametrize("first_elsewhere", [1, 10])
def test_each_label_has_the_rows_and_the_links_of_its_select(db, connection, url, first_elsewhere):
    connection.execute(f"""
        CREATE TABLE shop (id integer PRIMARY KEY); INSERT INTO shop VALUES (1), (2);
        CREATE TABLE payment (id integer PRIMARY KEY, shop_id integer REFERENCES shop);
        CREATE TABLE late (days integer, FOREIGN KEY (shop_id) REFERENCES shop) INHERITS (payment);
        CREATE SCHEMA chunks; CREATE TABLE chunks.c1 () INHERITS (payment); CREATE TABLE chunks.c2 () INHERITS (late);
        CREATE TABLE refund (payment_id integer REFERENCES payment);
        INSERT INTO payment VALUES (1, 1), (2, 2); INSERT INTO late VALUES (2, 1, 5); INSERT INTO refund VALUES (1);
        INSERT INTO chunks.c1 VALUES ({first_elsewhere}, 2), (11, 9); INSERT INTO chunks.c2 VALUES (12, 2, 5);
        CREATE TABLE visit (day integer, shop_id integer) PARTITION BY LIST (day);
        CREATE TABLE monday PARTITION OF visit (FOREIGN KEY (shop_id) REFERENCES shop) FOR VALUES IN (1);
        CREATE TABLE other PARTITION OF visit DEFAULT; INSERT INTO visit VALUES (1, 1), (2, 2), (2, 9);
    """)
    db.import_tables(url)
    for table in ("payment", "late", "visit"):
        rows = connection.execute(f"SELECT count(*), count(shop.id) FROM {table} LEFT JOIN shop ON shop.id = shop_id")
        found = db.execute(f"MATCH (n:{table.title()}) OPTIONAL MATCH (n)-[r]->(:Shop) RETURN count(*), count(r)")
        assert found.rows == rows.fetchall()
    assert db.execute("MATCH (:Refund)-->(p:Payment) RETURN p.id, p.shop_id").rows == [(1, 1)]
    Path("a.toml").write_text('database = "other.db"\nnodes = [{label = "All", table = "payment"}]')
    assert db.import_plan("a.toml", database=url).nodes == 6


def test_a_database_without_an_encoding_is_read_as_utf8(db, port):
    with connect(port, "postgres") as administration:
        administration.execute("CREATE DATABASE old ENCODING 'SQL_ASCII' TEMPLATE template0")
    with connect(port, "old") as connection:
        connection.execute("CREATE TABLE t AS SELECT 'Åsa' AS name".encode())
    db.import_tables(url_of(port, "old"))
    assert db.execute("MATCH (n) RETURN n.name").rows == [("Åsa",)]


def test_a_key_with_a_period_links_to_each_row_that_it_overlaps(db, connection, url):
    if connection.info.server_version < 180000:
        pytest.skip("needs PostgreSQL 18")
    connection.execute("""
        CREATE EXTENSION btree_gist;
        CREATE TABLE price (product integer, valid daterange, PRIMARY KEY (product, valid WITHOUT OVERLAPS));
        CREATE TABLE offer (
            id integer PRIMARY KEY, product integer, valid daterange,
            FOREIGN KEY (product, PERIOD valid) REFERENCES price (product, PERIOD valid)
        );
        INSERT INTO price VALUES (1, '[2020-01-01,2021-01-01)'), (1, '[2021-01-01,)'), (2, '[2020-01-01,)');
        INSERT INTO offer VALUES (1, 1, '[2020-06-01,2021-06-01)'), (2, 2, '[2022-01-01,2023-01-01)'), (3, NULL, NULL);
    """)
    joined = "SELECT id, price.valid::text FROM offer JOIN price USING (product) WHERE offer.valid && price.valid"
    assert db.import_tables(url).relationships == 3
    found = db.execute("MATCH (o:Offer)-->(p:Price) RETURN o.id, p.valid").rows
    assert sorted(found) == sorted(connection.execute(joined).fetchall())


def test_a_key_that_refers_to_a_partition_links_to_the_rows_of_its_table(db, connection, url):
    connection.execute("""
        CREATE TABLE event (id integer PRIMARY KEY) PARTITION BY RANGE (id);
        CREATE TABLE early PARTITION OF event FOR VALUES FROM (0) TO (9);
        CREATE TABLE remark (event integer REFERENCES early);
        INSERT INTO event VALUES (1), (2); INSERT INTO remark VALUES (2);
    """)
    db.import_tables(url)
    assert db.execute("MATCH (:Remark)-->(e:Event) RETURN e.id").rows == [(2,)]

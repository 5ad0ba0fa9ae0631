"""A database in real MariaDB comes in with the meaning of its types and the comparison of its keys."""

import getpass
import itertools
import os
import shutil
import subprocess
from contextlib import suppress

import pytest

from tests.bulk.readers.databases.agreement import check_links, check_types
from tests.ports import free_port
from tests.waiting import eventually

SERVER = shutil.which("mariadbd") or shutil.which("/usr/sbin/mariadbd")
pytestmark = pytest.mark.skipif(not (SERVER or os.environ.get("CI")), reason="needs MariaDB's server")
pymysql = pytest.importorskip("pymysql")

NUMBERS = itertools.count()
TYPES = {
    **dict.fromkeys(("tinyint", "smallint", "mediumint", "int unsigned", "bigint"), ("7", "v + 1", "n.v + 1")),
    **dict.fromkeys(("char(3)", "varchar(3)", "tinytext", "text", "longtext"), ("'é'", "char_length(v)", "size(n.v)")),
    **dict.fromkeys(("binary(2)", "varbinary(2)", "blob"), ("'ab'", "v", "n.v")),
    "boolean": ("true", "v = true", "n.v = true"),
    "tinyint(1)": ("5", "v + 1", "n.v + 1"),
    "bit(1)": ("1", "v = true", "n.v = true"),
    "bit(9)": ("300", "v + 1", "n.v + 1"),
    "bigint unsigned": ("18446744073709551615", "CAST(v AS char)", "n.v"),
    "float": ("16777216", "v + 1", "n.v + 1"),
    "double": ("0.1", "v + 0.2", "n.v + 0.2"),
    "decimal(20, 2)": ("12.5", "v * 2", "n.v * 2"),
    "decimal(30, 18)": ("1234567890.123456789012345678", "CAST(v AS char)", "n.v"),
    "year": ("2024", "v + 1", "n.v + 1"),
    "date": ("'2024-02-29'", "day(v + INTERVAL 1 DAY)", "(n.v + duration('P1D')).day"),
    "datetime(6)": ("'2024-02-29 10:00:00.5'", "microsecond(v)", "n.v.microsecond"),
    "timestamp NULL": ("'2024-02-29 10:00'", "unix_timestamp(v)", "n.v.epochSeconds"),
    "time": ("'09:30'", "v < '12:00'", "n.v < localtime('12:00')"),
    "time(0)": ("'100:00'", "time_to_sec(v)", "n.v.days * 86400 + n.v.seconds"),
    "json": ("""'{"a": 1234567890.12345678901}'""", "v", "n.v"),
    "uuid": ("uuid()", "CAST(v AS char)", "n.v"),
}
OTHERS = ["enum('a')", "set('a')", "inet4", "inet6", "geometry", "point", "linestring", "polygon", "multipoint"]


@pytest.fixture(scope="module")
def port(tmp_path_factory):
    folder, chosen = tmp_path_factory.mktemp("mariadb"), free_port()
    options = ["--skip-grant-tables", "--bind-address=127.0.0.1", f"--port={chosen}", "--socket=socket"]
    options += ["--character-set-server=utf8mb4", "--default-time-zone=+02:00", "--innodb-log-file-size=4M"]
    line = [SERVER, "--no-defaults", f"--datadir={folder}", f"--user={getpass.getuser()}", *options]

    def is_ready():
        with suppress(pymysql.OperationalError), pymysql.connect(host="127.0.0.1", port=chosen):
            return True

    with subprocess.Popen(line, cwd=folder) as server:
        try:
            eventually(is_ready)
            yield chosen
        finally:
            server.kill()


@pytest.fixture
def database(port):
    """Yield a function that runs SQL in a new database, and its URL."""
    name = f"shop{next(NUMBERS)}"
    with pymysql.connect(host="127.0.0.1", port=port, autocommit=True) as connection, connection.cursor() as cursor:
        cursor.execute(f"CREATE DATABASE {name}")
        connection.select_db(name)
        yield lambda statement: (cursor.execute(statement), cursor)[1], f"mysql+pymysql://ada@127.0.0.1:{port}/{name}"


def test_each_type_agrees_with_the_server_or_is_named(db, database):
    check_types(db, *database, TYPES, OTHERS)


@pytest.mark.parametrize(
    ("key", "column", "keys", "values"),
    [
        ("varchar(9)", "varchar(9)", "('Ada'), ('Émile')", "('ada'), ('Ada '), ('emile'), (NULL)"),
        ("varchar(9) COLLATE utf8mb4_bin", "varchar(9) COLLATE utf8mb4_bin", "('Ada'), ('ada')", "('ada')"),
        ("decimal(20, 2)", "decimal(20, 2)", "(123456789012345678.01), (123456789012345678.02), (1.5)", "(1.5)"),
        ("int", "int", "(1), (2)", "(2), (2)"),
    ],
)
def test_a_foreign_key_is_compared_as_the_server_does(db, database, key, column, keys, values):
    check_links(db, *database, key, column, keys, values)

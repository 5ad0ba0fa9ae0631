"""``memoradb serve --store`` over S3: moto, or with ``make test-objects`` the real server that SEAWEEDFS names."""

import os
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from unittest.mock import patch

import pytest

import memoradb
from memoradb.bucket.places import store_at
from memoradb.core import errors
from memoradb.fuzz.processes.store import environment
from memoradb.server.tenants.bucket_databases import StoredDatabases
from tests.backup import stores
from tests.backup.erased import ERASE, MARKER, waiting
from tests.bucket.buckets import COUNT, holds
from tests.bucket.served import client
from tests.end_to_end import processes
from tests.waiting import eventually

WEED = os.environ.get("SEAWEEDFS")


@pytest.fixture(scope="module")
def port(tmp_path_factory):
    with stores.seaweedfs(WEED, tmp_path_factory.mktemp("weed")) if WEED else stores.moto() as found:
        yield found


@pytest.fixture
def s3(port):
    variables = {name: value for name, value in environment(port).items() if name != "AWS_SESSION_TOKEN"}
    with patch.dict(os.environ, variables, clear=True):
        yield


def contents(location):
    root = store_at(location)
    return [root.read(name) or b"" for name in root.list("databases")]


@contextmanager
def served(cache, *options):
    ports = processes.Ports()
    command = processes.memoradb_command("serve", "--databases", cache, *ports.options, "--mcp-port", "0", *options)
    with processes.running(command) as process:
        process.wait_for(processes.READY)
        with memoradb.connect(ports.wire_url, database="ada") as ada:
            yield ada


def test_a_killed_server_loses_nothing_and_leaves_an_encrypted_backup(s3, tmp_path):
    (tmp_path / "key").write_text("a key")
    with served(tmp_path / "1", "--store", "s3://bucket/killed", "--backup-key-file", tmp_path / "key") as ada:
        ada.execute("CREATE DATABASE ada")
        for _ in range(5):
            ada.execute("CREATE (:N {text: $text})", {"text": MARKER})
    assert contents("s3://bucket/killed") and not holds(contents("s3://bucket/killed"))
    memoradb.Backup("s3://bucket/killed/databases/ada", key="a key").restore(tmp_path / "restored")
    with (
        memoradb.open(tmp_path / "restored") as restored,
        client(store_at("s3://bucket/killed"), tmp_path / "2", key=b"a key") as ada,
    ):
        assert restored.execute(COUNT).value() == ada.execute(COUNT).value() == 5


def test_two_servers_that_fight_over_a_database_lose_and_double_nothing(s3, tmp_path, monkeypatch):
    monkeypatch.setattr("memoradb.bucket.bucket.PAUSE_NS", 300_000_000)
    location, writes = "s3://bucket/rivals", 150 if WEED else 10

    def write(server, numbers):
        acknowledged = set()
        for number in numbers:
            with suppress(errors.ConsensusError, errors.DatabaseClosed):
                server.execute("CREATE (:N {number: $number})", {"number": number})
                acknowledged.add(number)
        return acknowledged

    with (
        client(store_at(location), tmp_path / "1") as one,
        client(store_at(location), tmp_path / "2") as two,
        ThreadPoolExecutor(2) as pool,
    ):
        first, second = pool.map(write, (one, two), (range(writes), range(writes, 2 * writes)))
    with client(store_at(location), tmp_path / "3") as ada:
        found = ada.execute("MATCH (n:N) RETURN n.number AS number").column("number")
        assert first | second and first | second <= set(found) and len(set(found)) == len(found)
        ada.execute("CREATE (:Secret {text: $text})", {"text": MARKER})
        assert holds(contents(location))
        ada.execute(ERASE)
        eventually(lambda: not waiting(ada))
        assert not holds(contents(location))
        ada.execute("DROP DATABASE ada")
        assert ada.execute("SHOW DATABASES").column("name") == ["system"]


def test_a_store_that_ignores_the_condition_of_a_write_is_refused(tmp_path):
    with stores.running(stores.FaultyStore()) as store:
        store.overwrites = True
        with (
            patch.dict(os.environ, environment(store.server_port), clear=True),
            pytest.raises(errors.ConfigurationError, match="only once"),
        ):
            StoredDatabases(store_at("s3://bucket/any"), str(tmp_path))

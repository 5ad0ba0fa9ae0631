"""Servers whose databases live in a store."""

from contextlib import contextmanager

import pytest

import memoradb
from memoradb.core import errors
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from memoradb.server.stored import StoredDatabases
from tests.backup.sites import Store
from tests.ports import free_port
from tests.server.served import Served

COUNT = "MATCH (n:N) RETURN count(n)"


@contextmanager
def serving(store, cache, key=None, token=None, open_max=10, **settings):
    config = ServerConfig(http_port=free_port(), wire_port=free_port(), mcp_port=0, token=token)
    with (
        StoredDatabases(store, str(cache), key, **settings) as stored,
        running(stored.front, config, lambda server: server.add_databases(stored, open_max)) as server,
    ):
        yield Served(stored.front, server)


@contextmanager
def client(store, cache, **options):
    """Start a server, and yield a client of its database `ada`."""
    with (
        serving(store, cache, **options) as served,
        memoradb.connect(served.wire_url, database="ada", token=options.get("token")) as ada,
    ):
        ada.execute("CREATE DATABASE ada IF NOT EXISTS")
        yield ada


def test_databases_and_users_outlive_the_cache(tmp_path):
    store = Store()
    with client(store, tmp_path / "1", token="first") as ada:
        ada.execute("CREATE USER bo SET PASSWORD 'a long password' CHANGE NOT REQUIRED")
        ada.execute("GRANT ROLE admin TO bo")
        ada.execute("CREATE (:N)")
        ada.memory.store("Ada likes tea.")
        ada.execute("CREATE DATABASE other")
    assert not any((tmp_path / "1/.copies").iterdir())
    with serving(store, tmp_path / "2") as served:
        with pytest.raises(errors.AuthenticationError), memoradb.connect(served.wire_url, database="ada") as nobody:
            nobody.execute(COUNT)
        with memoradb.connect(served.http_url, database="ada", user="bo", password="a long password") as bo:
            assert bo.execute(COUNT).value() == 1 and bo.memory.recall("tea")
            assert bo.execute("SHOW DATABASES").column("name") == ["ada", "other", "system"]
            assert len(bo.execute("SHOW USERS").to_dicts()) == 1

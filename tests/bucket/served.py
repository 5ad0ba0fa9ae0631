"""A running server whose databases are in an object store, and its clients."""

from contextlib import contextmanager

import memoradb
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from memoradb.server.tenants.bucket_databases import StoredDatabases
from tests.ports import free_port
from tests.server.served import Served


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


def post(served, query, **headers):
    response = served.request("POST", "/db/ada/query", {"query": query}, headers)
    return response.body.decode()

"""A running server with several databases."""

from contextlib import contextmanager
from functools import partial

import pytest

import memoradb
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from memoradb.server.tenants import databases
from memoradb.sharing.open import hold
from tests.ports import free_port
from tests.server.served import Served

both = pytest.mark.parametrize("url", ["http_url", "wire_url"])


@contextmanager
def several(folder, *names, open_max=10, mcp=False, token=None, tls=None, sync_directory=None, **storage):
    opener = partial(hold, durability="relaxed", **storage)
    config = ServerConfig(
        http_port=free_port(),
        wire_port=free_port(),
        mcp_port=mcp and free_port(),
        bolt_port=free_port(),
        token=token,
        sync_directory=sync_directory and str(sync_directory),
        **(tls or {}),
    )
    with (
        opener(str(folder / "system")) as system,
        running(
            system, config, lambda server: server.add_databases(databases.Subfolders(folder, opener), open_max)
        ) as server,
    ):
        served = Served(system, server)
        with memoradb.connect(config.wire_url(), token=token, ca_file=config.tls_certificate) as admin:
            for name in names:
                admin.execute("CREATE DATABASE $name", {"name": name})
                admin.execute("USE $name CREATE (:Owner {name: $name})", {"name": name})
        yield served


def owner(client, use=""):
    return client.execute(f"{use} MATCH (o:Owner) RETURN o.name").value()

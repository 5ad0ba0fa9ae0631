"""Clients reconnect when the server restarts between calls."""

from __future__ import annotations

from pathlib import Path

import pytest

import memoradb
from memoradb.core.errors import ProtocolError, TransactionLost
from memoradb.server.app import running
from memoradb.server.client import HttpClient, WireClient
from memoradb.server.config import ServerConfig
from tests.ports import free_port


@pytest.mark.parametrize("protocol", ["http", "wire"])
def test_a_client_outlives_its_server(protocol: str, tmp_path: Path) -> None:
    config = ServerConfig(http_port=free_port(), wire_port=free_port(), mcp_port=0)
    url = f"http://127.0.0.1:{config.http_port}" if protocol == "http" else f"memoradb://127.0.0.1:{config.wire_port}"
    with memoradb.open(tmp_path / "data") as database:
        with running(database, config):
            client: HttpClient | WireClient = memoradb.connect(url)
            client.execute("CREATE (:N)")
            transaction = client.begin()
            transaction.execute("CREATE (:Lost)")
        with running(database, config):
            # Reconnecting sends no request twice, so it is safe for writes too.
            assert client.execute("CREATE (n:N) RETURN labels(n)").value() == ["N"]
            with pytest.raises(TransactionLost if protocol == "wire" else memoradb.MemoraDBError):
                transaction.commit()
            assert client.execute("MATCH (n) RETURN count(n)").value() == 2
        with pytest.raises(ProtocolError):
            client.execute("RETURN 1")
        client.close()

"""TLS on the client ports and in the clients."""

import json
import shutil
import ssl
from collections.abc import Iterator
from contextlib import closing
from http.client import HTTPSConnection
from pathlib import Path
from typing import Any

import pytest

import memoradb
from memoradb.core.errors import ConfigurationError, ProtocolError
from memoradb.server.transport import tls
from tests.backends import connection_of
from tests.server.certificates import certify
from tests.server.served import Served, serve


@pytest.fixture
def secured(tmp_path: Path) -> Iterator[Served]:
    with serve(**certify(tmp_path)) as served:
        yield served


def urls(served: Served) -> list[str]:
    return [served.config.http_url(), served.config.wire_url()]


def answer(url: str, ca_file: Any = None) -> Any:
    with memoradb.connect(url, ca_file=ca_file) as client:
        return client.execute("RETURN 1").value()


def test_clients_send_large_requests_and_transactions_over_tls(secured: Served) -> None:
    for url in urls(secured):
        for addresses in (url, [url, url]):  # with several, the socket is watched
            with memoradb.connect(addresses, ca_file=secured.config.tls_certificate) as client:
                assert len(client.execute("RETURN $x", {"x": "x" * 3_000_000}).value()) == 3_000_000
                with client.begin() as transaction:
                    transaction.execute("CREATE ()")
    assert secured.database.execute("MATCH (n) RETURN count(n)").value() == 4


def test_a_client_notices_that_its_connection_was_closed(secured: Served) -> None:
    with memoradb.connect(secured.config.wire_url(), ca_file=secured.config.tls_certificate) as client:
        backend: Any = connection_of(client)
        assert not backend.is_dropped
        backend._socket.sendall(b"no frame of ours")
        assert backend._receive().id == -1
        assert client.execute("RETURN 1").value() == 1


def test_plain_text_and_an_unknown_authority_get_clear_answers(secured: Served, served: Served) -> None:
    for url in (secured.http_url, secured.wire_url):
        with pytest.raises(ProtocolError, match="speaks only TLS"):
            answer(url)
    for url in urls(secured):
        with pytest.raises(ProtocolError, match="--ca-file"):
            answer(url)
    for url in (served.http_url.replace("http", "https"), served.wire_url.replace("db:", "db+s:")):
        with pytest.raises(ProtocolError, match="does not answer in TLS"):
            answer(url)


def test_a_certificate_for_another_name_is_refused(tmp_path: Path) -> None:
    with serve(**certify(tmp_path, address="127.0.0.2")) as served, pytest.raises(ProtocolError, match="mismatch"):
        answer(served.config.wire_url(), served.config.tls_certificate)


def test_a_certificate_is_renewed_once_both_its_files_are_whole(
    secured: Served, tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    old, new = shutil.copy(tmp_path / "chain.pem", tmp_path / "old.pem"), certify(tmp_path / "new")
    chain = Path(new["tls_certificate"]).read_bytes()
    with memoradb.connect(secured.config.wire_url(), ca_file=old) as earlier:
        for written, problem in ((chain[:200], "incomplete"), (chain, "does not belong")):
            (tmp_path / "chain.pem").write_bytes(written)
            assert [answer(url, old) for url in urls(secured)] == [1, 1]
            assert problem in caplog.text
        shutil.copy(new["tls_key"], tmp_path)
        assert [answer(url, new["tls_certificate"]) for url in urls(secured)] == [1, 1]
        assert earlier.execute("RETURN 1").value() == 1


def test_a_server_does_not_start_with_an_expired_or_missing_certificate(tmp_path: Path) -> None:
    with pytest.raises(ConfigurationError, match="expired on"):
        tls.Certificate(*certify(tmp_path, days=-1).values())
    with pytest.raises(ConfigurationError, match="absent cannot be read"):
        tls.Certificate(str(tmp_path / "chain.pem"), str(tmp_path / "absent"))


def test_mcp_takes_a_users_token_over_tls(tmp_path: Path) -> None:
    hello = {"protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": {"name": "a", "version": "1"}}
    body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": "initialize", "params": hello})
    with serve(mcp=True, **certify(tmp_path)) as served:
        for statement in ("CREATE USER ada", "GRANT ROLE editor TO ada", "CREATE TOKEN laptop FOR ada"):
            result = served.database.execute(statement)
        context = ssl.create_default_context(cafile=served.config.tls_certificate)
        for token, status in ((result.value(), 200), ("wrong", 401)):
            with closing(HTTPSConnection("127.0.0.1", served.config.mcp_port, context=context)) as connection:
                headers = {"Accept": "application/json, text/event-stream", "Content-Type": "application/json"}
                connection.request("POST", "/mcp", body, headers | {"Authorization": f"Bearer {token}"})
                with connection.getresponse() as response:
                    assert response.status == status

"""What an operator sees of a server, whether it holds the database or proxies for another process."""

import json
import shutil
from contextlib import closing, nullcontext
from http.client import HTTPConnection
from pathlib import Path

import pytest

import memoradb
from memoradb.cluster.management.bootstrap import init
from memoradb.core.errors import AuthenticationError, ProtocolError, StorageError
from memoradb.server.access.tokens import add_token, revoke_token
from tests.end_to_end.processes import Ports, served
from tests.ports import free_port
from tests.server.certificates import certify
from tests.storage.killed import copy_as_if_killed
from tests.waiting import eventually


def status(ports: Ports, path: str) -> int:
    with closing(HTTPConnection("127.0.0.1", ports.http, timeout=60)) as connection:
        connection.request("GET", f"/api/v1/{path}")
        return connection.getresponse().status


@pytest.mark.parametrize("proxies", [False, True])
def test_settings_and_tokens_apply_to_a_running_server(tmp_path: Path, proxies: bool) -> None:
    data, file, ports = tmp_path / "data", tmp_path / "m.toml", Ports()
    file.write_text("slow_statement_ms = 0")
    with memoradb.open(data) if proxies else nullcontext(), served(data, ports, "--config", file) as server:
        with memoradb.connect(ports.wire_url, token=add_token(str(data), "ada")) as client:
            client.execute("MATCH (n) RETURN n")
            revoke_token(str(data), "ada")
            with pytest.raises(AuthenticationError):
                client.execute("RETURN 1")
        assert status(ports, "metrics") == 401
        server.wait_for('"plan"')
        assert server.terminate() == 0
    (entry,) = (json.loads(line) for line in server.lines if line.startswith("{"))
    assert entry["principal"] == "ada"
    assert "NodeScan" in entry["plan"]


@pytest.mark.parametrize("proxies", [False, True])
def test_a_server_reports_recovery_and_the_loss_of_its_directory(tmp_path: Path, proxies: bool) -> None:
    data, ports = tmp_path / "data", Ports()
    with memoradb.open(tmp_path / "original") as database:
        database.execute("CREATE (:A)")
        copy_as_if_killed(tmp_path / "original", data)
    with memoradb.open(data) if proxies else nullcontext(), served(data, ports, "--no-auth") as server:
        assert ("Recovering: 100 %" in server.output) != proxies
        shutil.rmtree(data)
        assert (status(ports, "health"), status(ports, "metrics")) == (503, 200)
        with memoradb.connect(ports.wire_url) as client:
            assert client.execute("MATCH (n) RETURN count(n)").value() == 1
            with pytest.raises(StorageError):
                client.execute("CREATE (:B)")
        assert server.terminate() == 1
    assert "Traceback" not in server.output
    assert not data.exists()


@pytest.mark.parametrize("role", ["proxy", "member"])
def test_a_proxy_and_a_member_speak_tls(tmp_path: Path, role: str) -> None:
    data, ports, (chain, key) = tmp_path / "data", Ports(), certify(tmp_path).values()
    urls = [f"https://127.0.0.1:{ports.http}", ports.wire_url.replace("db:", "db+s:")]
    if role == "member":
        init(str(data), f"127.0.0.1:{free_port()}")
    options = ("--tls-certificate", chain, "--tls-key", key)
    with memoradb.open(data) if role == "proxy" else nullcontext(), served(data, ports, *options) as server:
        for url in urls:
            assert url in server.output
            with memoradb.connect(url, ca_file=chain) as client:
                assert len(client.execute("RETURN $x", {"x": "x" * 1_000_000}).value()) == 1_000_000
        with pytest.raises(ProtocolError, match="only TLS"):
            memoradb.connect(ports.wire_url)
        if role == "member":
            with memoradb.connect(urls[0], ca_file=chain) as client:
                eventually(lambda: client.execute("CALL cluster.status()").single()["members"][0]["http"] == urls[0])
        assert server.terminate() == 0
    assert "Traceback" not in server.output

"""The commands of the Dockerfile and of examples/deploy/compose.yaml work. No image is built."""

from __future__ import annotations

import json
import sys
import tomllib
from pathlib import Path

import neo4j
import pytest

import memoradb
from memoradb.core.errors import DatabaseNotFound, LimitError
from memoradb.server.settings import SETTINGS
from tests.end_to_end.checkout import ROOT, run
from tests.end_to_end.containers import Containers, compose_config, instruction, program
from tests.end_to_end.processes import READY
from tests.waiting import eventually

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="needs several loopback addresses")

TOKEN = "dummy-token-of-the-administrator"
SECRETS = {"MEMORADB_TOKEN": TOKEN, "STORE_SECRET": "dummy-secret"}
SERVERS = ("server-1", "server-2", "server-3")


def test_the_image_gets_every_package_and_known_extras_and_is_not_run_by_root() -> None:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))
    patterns = (ROOT / ".dockerignore").read_text("utf-8").splitlines()
    for folder in project["tool"]["hatch"]["build"]["hooks"]["custom"]["folders"]:
        assert f"!{folder}" in patterns
    extras = set(instruction("ARG").removeprefix("EXTRAS=").split(","))
    assert {"embed", "fleet"} <= extras <= set(project["project"]["optional-dependencies"])
    assert int(instruction("USER")) != 0


@pytest.mark.parametrize("missing", SECRETS)
def test_compose_has_no_default_for_a_secret(missing: str, tmp_path: Path) -> None:
    config = compose_config(SECRETS | {missing: ""}, tmp_path)
    assert config.returncode != 0
    assert missing in config.stderr


def test_the_image_serves_its_volume_and_its_health_check_follows_tls_and_the_port(tmp_path: Path) -> None:
    request = "req -x509 -newkey rsa:2048 -nodes -subj /CN=memoradb -keyout key.pem -out cert.pem"
    run(program("openssl"), *request.split(), cwd=tmp_path)
    environment = {
        "MEMORADB_TOKEN": TOKEN,
        "MEMORADB_HTTP_PORT": "8443",
        "MEMORADB_TLS_CERTIFICATE": "cert.pem",
        "MEMORADB_TLS_KEY": "key.pem",
    }
    volumes = [{"source": Path(target).name, "target": target} for target in json.loads(instruction("VOLUME"))]
    with Containers({"server": {"build": {}, "environment": environment, "volumes": volumes}}, tmp_path) as containers:
        server = containers.start("server")
        server.wait_for(READY)
        assert containers.check_health("server") == 0
        assert server.terminate() == 0
        assert containers.check_health("server") == 1
    assert any((tmp_path / "data").iterdir())


def test_the_three_servers_of_the_compose_file_are_one_service(tmp_path: Path) -> None:
    config = compose_config(SECRETS | {"MEMORADB_EMBEDDING_MODEL": ""}, tmp_path)  # a model would be a download
    assert (config.returncode, config.stderr) == (0, "")
    services = json.loads(config.stdout)["services"]
    for variable in services["server-1"]["environment"]:
        assert variable.startswith("AWS_") or variable.removeprefix("MEMORADB_").lower() in SETTINGS
    assert set(services) == {"store", "bucket", *SERVERS}

    with Containers(services, tmp_path) as containers:
        containers.start("store").wait_for("Start Seaweed S3 API Server")
        bucket = containers.start("bucket")
        assert bucket.wait() == 0, bucket.output
        servers = {name: containers.start(name) for name in SERVERS}
        for name, server in servers.items():
            assert Path(services[name]["build"]["context"]).samefile(ROOT)
            server.wait_for(READY)
            assert containers.check_health(name) == 0

        clients = []
        for host_port in (8081, 8082, 8083):
            host, port = containers.published(host_port)
            client = memoradb.connect(f"http://{host}:{port}", token=TOKEN, database="ada")
            clients.append(containers.enter_context(client))
        eventually(lambda: all(len(client.execute("SHOW SERVERS").rows) == 3 for client in clients))
        clients[0].execute("CREATE DATABASE ada")
        clients[1].memory.store("The router is in the cellar.")

        check_that_a_drop_is_undone_through_another_server(clients)
        check_that_a_quota_holds_through_every_server(clients)
        for name in SERVERS:
            check_that_a_server_advertises_its_published_bolt_port(containers, name, services[name]["command"])
        assert containers.start("bucket").wait() == 0  # every `up` runs it again
        for server in servers.values():
            assert server.terminate() == 0, server.output
            logged = "\n".join(line for line in server.lines if not line.startswith("  "))  # without the examples
            assert "MEMORADB_" not in logged  # warnings of unknown settings, or of tokens that differ


def check_that_a_drop_is_undone_through_another_server(clients: list[memoradb.Database]) -> None:
    clients[0].execute("DROP DATABASE ada")
    for client in clients:
        with pytest.raises(DatabaseNotFound):
            client.memory.recall("router")
    assert clients[1].execute("SHOW DROPPED DATABASES").column("name") == ["ada"]
    clients[2].execute("CREATE DATABASE ada FROM DROPPED ada")
    for client in clients:
        assert [memory.content for memory in client.memory.recall("router")] == ["The router is in the cellar."]


def check_that_a_quota_holds_through_every_server(clients: list[memoradb.Database]) -> None:
    clients[0].execute("ALTER DATABASE ada SET QUOTA SIZE '100KB'")
    eventually(lambda: all(client.execute("SHOW QUOTAS").rows for client in clients))
    write, parameters = "CREATE (:Note {text: $text})", {"text": "x" * 30_000}
    for client in clients:
        client.execute(write, parameters)
    for client in clients:
        with pytest.raises(LimitError, match="quota"):
            client.execute(write, parameters)
        assert client.execute("MATCH (n:Note) RETURN count(n)").value() == 3


def check_that_a_server_advertises_its_published_bolt_port(
    containers: Containers, name: str, command: list[str]
) -> None:
    advertised = command[command.index("--bolt-advertise") + 1]
    host, port = containers.published(int(advertised.removeprefix("localhost:")))
    assert host == containers.addresses[name]
    with neo4j.GraphDatabase.driver(f"bolt://{host}:{port}", auth=neo4j.bearer_auth(TOKEN)) as driver:
        assert driver.execute_query("MATCH (m:Memory) RETURN count(m)", database_="ada").records[0][0] == 1

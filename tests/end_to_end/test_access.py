"""``memoradb serve`` asks for a credential by default, and its owner needs to do nothing about that."""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from contextlib import ExitStack, contextmanager
from pathlib import Path

import neo4j
import pytest

import memoradb
from memoradb.cluster.local import LocalCluster, LocalFleet
from memoradb.core.errors import AuthenticationError, ConfigurationError
from memoradb.server.access.owner_token import FILE
from memoradb.server.access.tokens import add_token, revoke_token
from memoradb.storage.opening.salvage import salvage
from tests.end_to_end.processes import READY, Ports, environment, memoradb_command, refused, running, served
from tests.end_to_end.stranger import ports_of, refused_protocols
from tests.ports import free_port
from tests.window.visitor import Visitor

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX modes and shells")

SECRET = "the key is under the mat"
PROTOCOLS = {"http", "wire", "bolt", "mcp"}
ADD_USER = "CREATE USER ada SET PASSWORD 'a long password' CHANGE NOT REQUIRED"


@pytest.fixture(autouse=True)
def home(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    monkeypatch.delenv("MEMORADB_TOKEN", raising=False)


@pytest.fixture
def data(tmp_path):
    with memoradb.open(tmp_path / "data") as db:
        db.memory.store(SECRET)
    return tmp_path / "data"


def command(*arguments, **variables):
    return subprocess.run(memoradb_command(*arguments), env=environment(**variables), capture_output=True, text=True)


def nodes(url, **options):
    with memoradb.connect(url, **options) as db:
        return db.execute("MATCH (n) RETURN count(n)").value()


# --- a stranger gets nothing


@contextmanager
def alone(data, ports):
    with served(data, ports) as server:
        yield [server.pid], ""


@contextmanager
def beside_its_holder(data, ports):
    holder = [
        sys.executable,
        "-c",
        f"import memoradb, signal; db = memoradb.open({str(data)!r}); print('open', flush=True); signal.pause()",
    ]
    with running(holder) as other:
        other.wait_for("open")
        with served(data, ports) as server:
            yield [server.pid, other.pid], ""


def restored(data, ports):
    add_token(str(data), "app")
    assert command("backup", data.with_name("backup"), "--data", data).returncode == 0
    assert command("restore", data.with_name("backup"), data.with_name("copy")).returncode == 0
    return alone(data.with_name("copy"), ports)


def salvaged(data, ports):
    salvage(str(data), str(data.with_name("copy")))
    return alone(data.with_name("copy"), ports)


def recovered(data, ports):
    assert command("cluster", "init", "--data", data, "--listen", f"127.0.0.1:{free_port()}").returncode == 0
    assert command("cluster", "recover", "--data", data, "--accept-loss").returncode == 0
    return alone(data, ports)


@contextmanager
def new_database(data, ports):
    with running(memoradb_command("serve", "--databases", data.with_name("several"), *ports.options)) as server:
        server.wait_for(READY)
        with memoradb.connect(ports.wire_url) as system:
            system.execute("CREATE DATABASE notes")
        with memoradb.connect(ports.wire_url, database="notes") as db:
            db.memory.store(SECRET)
        yield [server.pid], "/db/notes"


@pytest.mark.gate
@pytest.mark.parametrize("server", [alone, beside_its_holder, restored, salvaged, recovered, new_database])
def test_no_port_or_route_gives_or_changes_data_without_a_credential(data, server):
    ports = Ports(mcp=True, bolt=True)
    with server(data, ports) as (processes, prefix):
        before = nodes(ports.wire_url + prefix)
        found = [port for process in processes for port in ports_of(process)]
        assert set(vars(ports).values()) <= set(found)
        assert refused_protocols(found, SECRET, prefix) == PROTOCOLS
        assert nodes(ports.wire_url + prefix) == before > 0


def test_the_stranger_gets_into_an_open_server(data):
    with served(data, ports := Ports(bolt=True), "--no-auth") as server:
        assert "Authentication is off" in server.output and not (data / FILE).exists()
        for port in (ports.http, ports.wire, ports.bolt):
            with pytest.raises(AssertionError):
                refused_protocols([port], SECRET)


# --- the owner's token


def test_the_owner_gets_in_by_every_way_also_after_a_restart(data):
    ports, tokens = Ports(bolt=True), set()
    with ExitStack() as stack:
        clients = []
        for _ in range(2):
            with served(data, ports) as server:
                tokens.add(token := (data / FILE).read_text().strip())
                assert token not in server.output and str(data / FILE) in server.output
                urls = ports.wire_url, f"http://localhost:{ports.http}"
                clients = clients or [stack.enter_context(memoradb.connect(url)) for url in urls]
                assert all(client.execute("RETURN 1").value() == 1 for client in clients)
                with neo4j.GraphDatabase.driver(f"bolt://127.0.0.1:{ports.bolt}", auth=("any", token)) as driver:
                    driver.verify_connectivity()
                with pytest.raises(AuthenticationError):
                    nodes(ports.wire_url, token="wrong")
    assert len(tokens) == 1 and (data / FILE).stat().st_mode & 0o777 == 0o600


def test_a_browser_has_nothing_to_give_the_next_program_on_the_port(data):
    with served(data, ports := Ports()):
        token = (data / FILE).read_text().strip()
        browser = Visitor(link := f"http://127.0.0.1:{ports.http}/?token={token}")
        assert browser.store() == 200 and token not in browser.cookie
    with served(data, ports):
        assert browser.store() == 401
        assert (again := Visitor(link)).store() == 200 and again.place == browser.place


def test_only_the_owners_clients_name_themselves_in_the_history(data):
    with served(data, ports := Ports()):
        for token, principal in (None, "importer"), (add_token(str(data), "app"), "app"):
            with memoradb.connect(ports.wire_url, token=token) as db:
                with db.transaction(origin=memoradb.Origin("importer")) as transaction:
                    transaction.execute("CREATE (:Note {by: $by})", {"by": principal})
                asked = "MATCH (n:Note {by: $by}) CALL db.history(n) YIELD principal RETURN principal"
                assert db.execute(asked, {"by": principal}).value() == principal


@pytest.mark.skipif(not shutil.which("curl"), reason="needs curl")
@pytest.mark.parametrize("option", ["--data", "--databases", "--token-file"])
def test_the_banners_commands_work_as_printed(tmp_path, option):
    place = tmp_path / 'a $HOME\'s "folder"'
    options = [option, place]
    if option == "--token-file":
        place.write_text("chosen\n")
        options += ["--data", tmp_path / "data"]
    with running(memoradb_command("serve", *options, *Ports().options)) as server:
        server.wait_for(READY)
        at = server.lines.index("Try:")
        printed = [
            subprocess.run(["sh", "-c", line], env=environment(), capture_output=True, text=True, check=True).stdout
            for line in server.lines[at + 1 : at + 4]
        ]
    assert "columns" in json.loads(printed[0])


def test_a_terminal_is_shown_the_token_and_a_link_with_it(data):
    import pty

    screen, terminal = pty.openpty()
    arguments = memoradb_command("serve", "--data", data, *(ports := Ports()).options)
    with subprocess.Popen(arguments, env=environment(), stdout=terminal) as server, open(screen) as lines:
        os.close(terminal)
        try:
            banner = "".join(iter(lines.readline, f"{READY}\n"))
        finally:
            server.kill()
    token = (data / FILE).read_text().strip()
    assert f"Bearer {token}" in banner and f"http://127.0.0.1:{ports.http}/?token={token}\n" in banner


def test_a_client_that_comes_while_the_server_starts_waits_for_the_token(data):
    with running(memoradb_command("serve", "--data", data, *(ports := Ports()).options)):
        assert nodes(ports.wire_url, retry_seconds=60) > 0


@pytest.mark.parametrize("credential", ["user", "named token", "single token"])
def test_a_server_with_another_credential_makes_no_token(data, credential):
    variables = {"MEMORADB_TOKEN": "chosen"} if credential == "single token" else {}
    if credential == "named token":
        add_token(str(data), "app")
    with memoradb.open(data) as db:  # the server has to ask this process for the users
        if credential == "user":
            db.execute(ADD_USER)
        with served(data, ports := Ports(), env=environment(**variables)) as server:
            with pytest.raises(AuthenticationError):
                nodes(ports.wire_url)
            assert (f"memoradb token add NAME --data {data}" in server.output) == (credential != "single token")
        assert "--no-auth is refused" in refused(
            "serve", "--data", data, *ports.options, "--no-auth", env=environment(**variables)
        )
    assert not (data / FILE).exists()


def test_the_first_user_does_not_lock_the_owner_out(data):
    with served(data, ports := Ports()), memoradb.connect(ports.wire_url) as db:
        db.execute(ADD_USER)
    with served(data, ports):
        assert nodes(ports.wire_url) > 0


@pytest.mark.parametrize("kind", ["cluster", "fleet"])
def test_all_servers_of_a_cluster_or_fleet_have_one_token(tmp_path, kind):
    if kind == "fleet":
        pytest.importorskip("kinship")
        group = LocalFleet(tmp_path, str(tmp_path / "store"), 2, port=free_port)
    else:
        group = LocalCluster(tmp_path, 2, port=free_port)
    with group:
        servers = group.servers if kind == "fleet" else group.members
        with memoradb.connect([server.wire for server in servers]) as db:
            db.execute(ADD_USER)
        group.add()
        group.settle()
        (token,) = {server.token for server in servers}
        for server in servers:
            with memoradb.connect(server.http, token=token) as db:
                assert db.execute("SHOW USERS").column("user") == ["ada"]
        assert refused_protocols(ports_of(servers[-1].pid), SECRET) == PROTOCOLS - {"mcp"}


# --- refusals


def test_a_named_token_file_that_everybody_can_read_is_pointed_out(data):
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:
        (file := Path(folder, "token")).write_text("a token")
        file.chmod(0o644)
        os.chmod(folder, 0o755)
        warning = f"Every user of this machine can read the token file {file}."
        with served(data, ports := Ports(), "--token-file", file) as server:
            assert warning in server.output
            for folder_mode, file_mode in (0o755, 0o644), (0o700, 0o644), (0o755, 0o600):
                os.chmod(folder, folder_mode)
                file.chmod(file_mode)
                done = command("query", "--url", ports.wire_url, "--token-file", file, "RETURN 1")
                assert not done.returncode and (warning in done.stderr) == ((folder_mode, file_mode) == (0o755, 0o644))


@pytest.mark.parametrize(("damage", "message"), [("empty", "is empty"), ("public", "is open to other users")])
def test_a_damaged_token_file_stops_the_server_and_its_clients(data, damage, message):
    with served(data, ports := Ports()):
        (data / FILE).write_text("\n") if damage == "empty" else (data / FILE).chmod(0o640)
        with pytest.raises(ConfigurationError, match=re.escape(f"{data / FILE} {message}")):
            nodes(ports.wire_url)
    assert f"{data / FILE} {message}" in refused("serve", "--data", data, *ports.options)
    (data / FILE).unlink()
    with served(data, ports):
        assert nodes(ports.wire_url) > 0


def test_an_empty_token_is_an_error_and_not_the_owners(data):
    with served(data, ports := Ports()):
        empty = environment(MEMORADB_TOKEN="")
        for url in (ports.wire_url, f"http://127.0.0.1:{ports.http}"):
            assert "The token is empty" in refused("query", "--url", url, "RETURN 1", env=empty)
            with pytest.raises(AuthenticationError, match="is empty"):
                nodes(url, token="")
    assert "MEMORADB_TOKEN is empty" in refused("serve", "--data", data, *ports.options, env=empty)


def test_no_auth_is_refused_where_other_machines_could_connect(data):
    arguments = "serve", "--data", data, "--host", "192.0.2.1", *Ports(http=False, wire=False).options
    assert "--no-auth is refused" in refused(*arguments, env=environment(MEMORADB_NO_AUTH="true"))
    assert "Refusing to listen" in refused(*arguments)


def test_no_auth_is_refused_beside_an_identity_provider(data):
    provider = "--oidc-issuer", f"http://127.0.0.1:{free_port()}", "--oidc-audience", "memoradb"
    assert "--no-auth is refused" in refused("serve", "--data", data, *provider, *Ports().options, "--no-auth")


@pytest.mark.parametrize("is_revoked", [False, True])
def test_a_copy_of_a_store_with_tokens_cannot_be_opened_to_all(data, is_revoked):
    backup, copies = data.with_name("backup"), [data.with_name(name) for name in ("restored", "salvaged")]
    assert command("backup", backup, "--data", data).returncode == 0
    token = add_token(str(data), "app")
    assert command("backup", backup, "--data", data).returncode == 0
    if is_revoked:
        revoke_token(str(data), "app")
    assert command("restore", backup, copies[0]).returncode == 0
    salvage(str(data), str(copies[1]))
    for copy in copies:
        assert Path(copy).stat().st_mode & 0o077 == 0
        ports = Ports()
        assert "protected by tokens" in refused("serve", "--data", copy, *ports.options, "--no-auth")
        with served(copy, ports):
            if copy == copies[1] and not is_revoked:
                assert nodes(ports.wire_url, token=token) > 0
            else:
                assert nodes(ports.wire_url) > 0
                with pytest.raises(AuthenticationError):
                    nodes(ports.wire_url, token=token)

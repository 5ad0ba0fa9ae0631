"""Every way into a database applies the same identity, rights and counters."""

import ast
from collections.abc import Iterator
from pathlib import Path

import pytest
from click.testing import CliRunner

import memoradb
import memoradb.server
from memoradb.cli.main import commands
from memoradb.core.errors import AuthenticationError, Cancelled, MemQLError, TransactionClosed
from memoradb.core.origin import Origin
from memoradb.server.access.tokens import add_token, revoke_token
from tests.server.served import Served, serve
from tests.server.ways_in import connect
from tests.sharing.elsewhere import open_elsewhere

WRITES = {
    "/query": {"query": "CREATE (:Written)"},
    "/api/v1/nodes": {"id": 1},
    "/api/v1/edges": {"from": 1, "to": 1},
    "/api/v1/vectors": {"id": 1, "dims": [1.0] * 128},
    "/api/v1/batch": {"nodes": [{"id": 2}]},
    "/api/v1/memory/store": {"content": "Ada likes tea"},
    "/api/v1/snapshot": {},
}


@pytest.fixture
def stored(tmp_path: Path) -> Iterator[Served]:
    with serve(bolt=True, path=tmp_path) as found:
        yield found


def header(secret: str) -> dict[str, str]:
    return {"Authorization": f"Bearer {secret}", "User-Agent": "claimed"}


def principals(database: memoradb.Database) -> list[str | None]:
    return [committed.principal for committed in database.changes()]


def test_every_write_of_a_token_bears_its_name_whatever_it_claims(stored: Served, tmp_path: Path) -> None:
    secret, claimed = add_token(str(tmp_path), "ada"), Origin("claimed")
    for path, body in WRITES.items():
        assert stored.request("POST", path, body, header(secret)).status < 300
    for url in (stored.http_url, stored.wire_url, stored.bolt_url):
        with connect(url, token=secret) as client, client.begin() as transaction:
            transaction.origin = claimed
            transaction.execute("CREATE ()")
    with memoradb.connect(stored.wire_url, token=secret) as client:
        client.run("CREATE ()", None, origin=claimed)
    assert set(principals(stored.database)) == set(stored.server.core.served.by_principal) == {"ada"}


def test_a_read_only_token_writes_by_no_route(stored: Served, tmp_path: Path) -> None:
    secret = add_token(str(tmp_path), "reader", read_only=True)
    for path, body in WRITES.items():
        assert stored.request("POST", path, body, header(secret)).json()["code"].endswith("AccessMode"), path
    for url in (stored.http_url, stored.wire_url, stored.bolt_url):
        with connect(url, token=secret) as client:
            for text in ("CREATE ()", "CREATE INDEX FOR (n:A) ON (n.a)", "PROFILE CREATE ()", "CALL db.checkpoint()"):
                for runner in (client, client.begin()):  # over Bolt, an error ends a transaction
                    assert runner.execute("RETURN 1").value() == 1
                    with pytest.raises(MemQLError, match="only read"):
                        runner.execute(text)
    assert principals(stored.database) == []


def test_open_connections_lose_access_when_tokens_change(stored: Served, tmp_path: Path) -> None:
    with memoradb.connect(stored.wire_url) as anonymous:
        add_token(str(tmp_path), "first")
        with pytest.raises(AuthenticationError):
            anonymous.execute("RETURN 1")
    for url in (stored.http_url, stored.wire_url, stored.bolt_url):
        with connect(url, token=add_token(str(tmp_path), "ada")) as client:
            transaction = client.begin()
            transaction.execute("CREATE ()")
            revoke_token(str(tmp_path), "ada")
            for request in (transaction.commit, client.begin, lambda client=client: client.execute("RETURN 1")):
                with pytest.raises(AuthenticationError):
                    request()
    assert principals(stored.database) == []


def test_a_transaction_is_listed_with_its_principal_and_usable_only_by_it(stored: Served, tmp_path: Path) -> None:
    ada, bo = (add_token(str(tmp_path), name) for name in ("ada", "bo"))
    name = stored.request("POST", "/api/v1/transactions", {}, header(ada)).json()["id"]
    bodies = {f"/api/v1/transactions/{name}/{end}": {} for end in ("commit", "rollback")}
    body = {"query": "RETURN 1", "transaction": name}
    for path, given in {"/query": body, **bodies}.items():
        assert stored.request("POST", path, given, header(bo)).json()["error"] == TransactionClosed.__name__
    with memoradb.connect(stored.wire_url, token=bo) as client:
        for _ in range(4):
            rows = client.execute("SHOW TRANSACTIONS YIELD principal, transactionId").rows
            assert [row[0] for row in rows] == ["ada", "bo"]
        client.execute(f"TERMINATE TRANSACTION '{rows[0][1]}'")
    assert stored.request("POST", "/query", body, header(ada)).json()["error"] == Cancelled.__name__


def test_mcp_applies_the_token_of_each_request(tmp_path: Path) -> None:
    with serve(path=tmp_path, mcp=True, token="pä€") as served:
        ada, reader = add_token(str(tmp_path), "ada"), add_token(str(tmp_path), "reader", read_only=True)

        def post(secret: str, method: str, params: object, session: str = ""):
            headers = header(secret) | {
                "Content-Type": "application/json",
                "Accept": "application/json, text/event-stream",
            }
            headers |= {"Mcp-Session-Id": session} if session else {}
            body = {"jsonrpc": "2.0", "id": 1, "method": method, "params": params}
            return served.request("POST", "/mcp", body, headers, served.config.mcp_port)

        hello = {"protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": {"name": "claimed", "version": "1"}}
        store = {"name": "store_memory", "arguments": {"content": "Ada likes tea"}}
        hers, his = (post(secret, "initialize", hello).headers["Mcp-Session-Id"] for secret in (ada, reader))
        assert post("pä€".encode().decode("latin-1"), "initialize", hello).status == 200
        assert post(reader, "tools/call", store, hers).status == 404
        assert b"only read" in post(reader, "tools/call", store, his).body
        assert b'"name":"store_memory"' not in post(reader, "tools/list", {}, his).body
        assert b'"name":"store_memory"' in post(ada, "tools/list", {}, hers).body
        post(ada, "tools/call", store, hers)
        assert set(principals(served.database)) == {"ada"}
        revoke_token(str(tmp_path), "ada")
        assert post(ada, "tools/call", store, hers).status == 401


@pytest.mark.parametrize("token", ["pässword", "пароль", "voilà"])
def test_a_token_beyond_ascii_works_for_curl_and_all_clients(token: str) -> None:
    with serve(bolt=True, token=token) as served:
        assert (
            served.request("POST", "/query", WRITES["/query"], header(token.encode().decode("latin-1"))).status == 200
        )
        for url in (served.http_url, served.wire_url, served.bolt_url):
            with connect(url, token=token) as client:
                assert client.execute("RETURN 1").value() == 1


def test_the_door_and_the_ports_share_one_core(stored: Served, tmp_path: Path) -> None:
    stored.request("POST", "/query", WRITES["/query"], {"User-Agent": "script"})
    add_token(str(tmp_path), "ada")
    with open_elsewhere(tmp_path) as joined, joined.begin() as transaction:
        transaction.execute("CREATE ()")
        assert len(stored.server.core.transactions) == 1
    assert principals(stored.database) == list(stored.server.core.served.by_principal) == ["script", "memoradb-python"]


def test_commands_write_under_their_names(tmp_path: Path) -> None:
    def run(*arguments: str, input: str = "") -> None:
        result = CliRunner().invoke(commands, arguments, input, catch_exceptions=False)
        assert result.exit_code == 0, result.output

    data, nodes = str(tmp_path / "db"), tmp_path / "nodes.csv"
    nodes.write_text("id:ID,:LABEL\n1,A\n")
    run("import", "--data", data, "--nodes", str(nodes))
    run("query", "--data", data, "CREATE ()")
    run("shell", "--data", data, input="CREATE ();\n")
    run("memory", "store", "--data", data, "Ada likes tea")
    with serve(path=data) as served:
        assert set(principals(served.database)) == {
            f"memoradb {name}" for name in ("import", "query", "shell", "memory")
        }
        for target in (("--data", data), ("--url", served.http_url), ("--url", served.wire_url)):
            run("query", *target, "CREATE ()")
        assert principals(served.database)[-3:] == ["memoradb query"] * 3


def test_no_handler_reaches_the_database_past_its_session() -> None:
    root = Path(memoradb.server.__file__).parent
    handlers = [root / "items.py", *(file for part in ("http", "wire", "mcp") for file in (root / part).glob("*.py"))]
    forbidden = {"core", "database", "storage", "query_engine", "engine", "workers"}
    for file in handlers:
        for node in ast.walk(ast.parse(file.read_text("utf-8"))):
            if isinstance(node, ast.Attribute):
                assert node.attr.lstrip("_") not in forbidden, file
            elif isinstance(node, ast.ImportFrom):
                assert node.module not in {"core", "memoradb.database", "memoradb.storage.engine"}, file

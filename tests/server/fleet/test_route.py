"""Any server of a fleet takes any request, and the database's owner serves it."""

import asyncio
import re
import socket
import ssl
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import replace
from functools import partial

import httpx2
import pytest
from mcp import Client
from mcp.client.streamable_http import streamable_http_client

import memoradb
from memoradb.core import errors
from memoradb.server.app import make_application
from memoradb.server.fleet import fleet as fleet_module
from memoradb.server.fleet import links
from memoradb.server.fleet.keys import Keys
from memoradb.server.forwarding import waits
from memoradb.server.peers.addresses import split_address
from tests.backup.sites import Store
from tests.server.fleet.servers import Servers
from tests.server.served import LONG
from tests.server.several_databases import several
from tests.server.ways_in import every
from tests.waiting import eventually
from tests.window.visitor import cookies_with

both = pytest.mark.parametrize("url", ["http_url", "wire_url"])
TOKEN = "a secret of the operator"
COUNT = "MATCH (n:N) RETURN count(n)"
EDGE, EDGES = {"from": 0, "to": 1}, "MATCH ()-[r]->() RETURN count(r)"
WRITES = {"query": {"query": "CREATE ()-[:R]->()"}, "api/v1/edges": EDGE}
"""One write that is forwarded as a statement, and one that is relayed as a whole."""
ENDS = {"nodes": [{"id": 0}, {"id": 1}]}


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    with Servers(tmp_path_factory.mktemp("fleet"), token=TOKEN) as servers:
        yield servers.start("a", mcp=True).start("b")


@pytest.fixture
def pair(tmp_path, monkeypatch):
    monkeypatch.setattr(links, "FAREWELL_SECONDS", 0.05)
    with Servers(tmp_path, grace_seconds=0.2) as servers:
        yield servers.start("a", "b")


def running_at(servers, name, database):
    return servers.served[name].server.endpoint.databases._open[database].endpoint.core.running


@pytest.mark.gate  # the fleet of `make test`
@both
def test_statements_transactions_and_the_feed_reach_the_owner(shared, url):
    far, near = shared.create("b"), shared.create("a")
    with shared.connect("a", far, url) as client:
        client.execute("CREATE (:N {day: date('2020-01-02'), vector: [0.5, 1.5]})")
        with client.transaction() as transaction, client.outside_transaction():
            transaction.execute("CREATE (:N)")
            assert (transaction.execute(COUNT).value(), client.execute(COUNT).value()) == (2, 1)
        with suppress(KeyError), client.transaction() as transaction:
            transaction.execute("CREATE (:N)")
            raise KeyError
        assert client.execute(COUNT, read="linearizable").value() == 2
        assert client.execute(f"USE {near} {COUNT}").value() == 0
        first, _ = client.changes()
        assert (first.principal, list(first.changes[0].properties["vector"])) == ("token", [0.5, 1.5])
        assert len(client.execute("UNWIND range(1, 20000) AS n RETURN n").rows) == 20_000
        with pytest.raises(errors.MemQLError) as raised:
            client.execute("RETURN\n nothing")
        assert raised.value.position.line == 2
        client.memory.store("Ada likes tea.")
        assert [hit.database for hit in client.memory.recall("tea", databases=[near, far])] == [far]
        assert (shared.holders(far), shared.holders(near)) == (["b"], ["a"])
        with pytest.raises(errors.ConfigurationError, match="exists"):
            client.execute(f"CREATE DATABASE {far}")
        client.execute(f"DROP DATABASE {far}")
        with pytest.raises(errors.DatabaseNotFound):
            client.execute(COUNT)
        client.execute(f"CREATE DATABASE {far}")
        assert client.execute(COUNT).value() == 0
        with pytest.raises(errors.ConfigurationError, match="several databases"):
            client.execute("USE system CREATE ()")


REQUESTS = [
    ("POST", "/api/v1/nodes", {"id": 0, "label": "N"}),
    ("POST", "/api/v1/batch", {"nodes": [{"id": 1}]}),
    ("POST", "/api/v1/edges", EDGE),
    ("POST", "/api/v1/vectors", {"id": 0, "dims": [1.0] * 128}),
    ("GET", "/api/v1/vectors/0/similar", None),
    ("POST", "/api/v1/query/hybrid", {"node_id": 0}),
    ("GET", "/api/v1/nodes/0", None),
    ("HEAD", "/api/v1/nodes/0", None),
    ("POST", "/api/v1/nodes/0", {}),
    ("GET", "/api/v1/nodes/99", None),
    ("GET", "/api/v1/nodes/0/related", None),
    ("POST", "/query", {"query": COUNT}),
    ("POST", "/api/v1/memory/store", {"content": "Ada likes tea."}),
    ("POST", "/api/v1/assistant/tool", {"name": "query", "arguments": {"query": COUNT}, "tools": "all"}),
    ("POST", "/api/v1/assistant/resource", {"name": "memoradb://statistics"}),
    ("POST", "/api/v1/assistant/prompt", {"arguments": {"topic": "tea"}}),
    ("POST", "/api/v1/transactions", {}),
    ("POST", "/api/v1/transactions/none/commit", {}),
    ("POST", "/api/v1/transactions/none/rollback", {}),
    ("POST", "/api/v1/snapshot", {}),
    ("POST", "/api/v1/cluster/drain", {}),
    ("POST", "/api/v1/backup/verify", {}),
    ("POST", "/api/v1/sync/a/b/c/write", {}),
    *(("GET", f"/api/v1/{path}", None) for path in ("schema", "openapi.json", "health", "metrics", "cluster")),
    *(("GET", f"/api/v1/health/{path}", None) for path in ("live", "ready")),
    *(("GET", f"/api/v1/{path}", None) for path in ("backup", "changes", "sync/a/b", "sync/a/b/c")),
    *(("GET", path, None) for path in ("/", "/metrics", "/.well-known/oauth-protected-resource", "/window/w/")),
    ("GET", "/window/sign-in", None),
    *(("GET", f"/window/w/api/{path}", None) for path in ("feed", "account", "databases")),
    ("POST", "/window/w/api/memory/recall", {"question": "tea"}),
    ("POST", "/window/w/api/memory/store", {"content": "Bo likes coffee."}),
    *(("POST", f"/window/w/api/console/{action}", {"text": COUNT}) for action in ("run", "complete", "schema", "csv")),
    ("POST", "/window/w/api/store/about", {}),
    *(("POST", f"/window/w/api/store/{action}", {"ids": []}) for action in ("captions", "titles")),
    ("POST", "/window/w/api/import?name=notes.md", b"- Cy lives in Oslo.\n"),
    ("POST", "/window/w/api/import?name=more.md&dry_run=1", b"- Di lives in Rome.\n"),
    ("POST", "/window/w/api/import/progress", {"job": "none"}),
    ("POST", "/window/w/sign-out", {}),
    ("GET", "/api/v1/schema", None),
]


@pytest.fixture
def unused(tmp_path_factory):
    """Return two servers without the users that other tests leave behind, which change what the health check tells."""
    with Servers(tmp_path_factory.mktemp("fleet"), token=TOKEN) as servers:
        yield servers.start("a", mcp=True).start("b")


def test_every_route_answers_at_another_server_as_on_a_single_one(unused, tmp_path):
    name, entry = unused.create("b"), unused.served["a"]
    for rule in make_application(entry.server.endpoint).wildcard_router.rules:
        assert any(rule.matcher.regex.match(path.partition("?")[0]) for _, path, _ in REQUESTS), rule.matcher.regex
    with several(tmp_path, token=TOKEN) as single:
        headers = {"Authorization": f"Bearer {TOKEN}", "Cookie": cookies_with(TOKEN, single.http_url, entry.http_url)}
        single.request("POST", "/query", {"query": f"CREATE DATABASE {name}"}, headers)
        for method, path, body in REQUESTS:
            wanted, found = (one.request(method, f"/db/{name}{path}", body, headers) for one in (single, entry))
            assert (found.status, found.headers["Content-Type"]) == (wanted.status, wanted.headers["Content-Type"]), (
                path
            )
            is_refused = re.search(r"/none/|/cluster|/backup|/sync/|/99|oauth", path) or (path, body) == (
                "/api/v1/nodes/0",
                {},
            )
            assert found.status < (500 if is_refused else 300), (path, found.body)
            if re.search(r"/schema|/resource|/titles|/csv|/99", path):
                assert found.body == wanted.body, path
            elif found.body.startswith(b"{"):
                assert found.json().keys() == wanted.json().keys(), path
    assert unused.holders(name) == ["b"]
    assert entry.request("GET", f"/db/{name}/?token={TOKEN.replace(' ', '%20')}").status == 303
    assert entry.request("GET", "/db/none/api/v1/schema", None, headers).status == 404


def test_a_key_holds_at_every_server(shared):
    def post(server, path, body, key):
        headers = {"Authorization": f"Bearer {TOKEN}", "Idempotency-Key": key}
        return shared.served[server].request("POST", f"/db/{name}/{path}", body, headers)

    name = shared.create("b")
    post("a", "api/v1/batch", ENDS, "first")
    assert all(post(server, path, body, "k").status < 300 for server in "ab" for path, body in WRITES.items())
    assert "other parameters" in post("a", "api/v1/edges", {"from": 1, "to": 0}, "k").json()["detail"]
    with shared.connect("a", name) as client:
        assert client.execute(EDGES).value() == 2


def test_every_tool_and_resource_of_mcp_works_at_another_server(shared):

    async def converse(url):
        async with (
            httpx2.AsyncClient(headers={"Authorization": f"Bearer {TOKEN}"}, trust_env=False) as http,
            Client(streamable_http_client(url, http_client=http)) as client,
        ):
            for tool in (await client.list_tools()).tools:
                given = {"id": stored.id, "ids": [stored.id], "query": COUNT, "items": [{"content": "Cy likes milk."}]}
                arguments = {name: given.get(name, "tea") for name in tool.input_schema.get("required", ())}
                if tool.name == "explore_relationships":
                    arguments = dict.fromkeys(arguments, stored.id)
                elif tool.name == "update_memory":
                    arguments["importance"] = 4
                elif tool.name == "forget_memory":
                    arguments |= {"ids": given["ids"], "mode": "archive"}  # the later tools still need it
                answers[tool.name] = await client.call_tool(tool.name, arguments)
            for resource in (await client.list_resources()).resources:
                answers[resource.uri] = await client.read_resource(resource.uri)
            await client.get_prompt((await client.list_prompts()).prompts[0].name, {"topic": "tea"})

    name, answers = shared.create("b"), {}
    with shared.connect("a", name) as client:
        stored = client.memory.store("Ada likes tea.")
        asyncio.run(converse(shared.served["a"].mcp_url.replace("/mcp", f"/db/{name}/mcp")))
        assert "query" in str(client.memory.questions())
    assert {tool: one.content for tool, one in answers.items() if getattr(one, "is_error", False)} == {}
    assert "Memory" in answers["memoradb://schema"].contents[0].text


@every
def test_rights_spaces_and_the_principal_hold_at_the_owner(shared, url):
    name, other, user = shared.create("b"), shared.create("b"), f"ada_{url}"
    with shared.connect("a", name) as admin:
        admin.execute("CREATE (:N:Item {id: 0, space: 'own'}), (:N:Item {id: 1, space: 'secret'})")
        admin.execute(f"CREATE USER {user} SET PASSWORD 'a long password' CHANGE NOT REQUIRED")
        admin.execute(f"CREATE ROLE of_{user}")
        for grant in (
            f"ACCESS ON DATABASE {name}",
            f"MATCH {{*}} ON GRAPH {name} FOR (n) WHERE n.space = 'own'",
            f"WRITE ON GRAPH {name} FOR (n) WHERE n.space = 'own'",
        ):
            admin.execute(f"GRANT {grant} TO of_{user}")
        admin.execute(f"GRANT ROLE of_{user} TO {user}")
        token = admin.execute(f"CREATE TOKEN t FOR {user}").single()["token"]
        with shared.connect("a", name, url, token=token) as client:
            assert client.execute(COUNT).value() == 1
            with client.transaction() as transaction:
                assert transaction.execute(COUNT).value() == 1
            client.execute("CREATE (:N {space: 'own'})")
            assert [*admin.changes()][-1].principal == user
            for refused in (
                "CREATE (:N {space: 'secret'})",
                "CREATE INDEX FOR (n:N) ON n.a",
                f"USE {other} RETURN 1",
                "CREATE DATABASE x",
            ):
                with pytest.raises((errors.MemQLError, errors.AuthenticationError)):
                    client.execute(refused)

            def status(server, path):
                return (
                    shared.served[server]
                    .request("GET", f"/db/{name}{path}", None, {"Authorization": f"Bearer {token}"})
                    .status
                )

            assert [status("a", f"/api/v1/{path}") for path in ("nodes/0", "nodes/1", "metrics")] == [200, 404, 403]
            eventually(lambda: status("b", "/api/v1/nodes/0") == 200)
            admin.execute(f"DROP USER {user}")
            assert status("a", "/api/v1/nodes/0") == 401
            eventually(lambda: status("b", "/api/v1/nodes/0") == 401, seconds=5)


def test_a_follower_of_the_feed_gets_nothing_that_was_written_after_its_revocation(shared):
    name = shared.create("b")
    with shared.connect("a", name) as admin, ThreadPoolExecutor() as threads:
        admin.execute("CREATE USER follower")
        admin.execute("GRANT ROLE admin TO follower")
        headers = {"Authorization": f"Bearer {admin.execute('CREATE TOKEN t FOR follower').single()['token']}"}
        admin.execute("CREATE USER keeper")
        admin.execute("GRANT ROLE admin TO keeper")
        answer = threads.submit(
            shared.served["a"].request, "GET", f"/db/{name}/api/v1/changes?wait_ms=9000", None, headers
        )
        eventually(lambda: shared.served["b"].server.endpoint.databases._open[name].users)
        admin.execute("DROP USER follower")
        admin.execute("CREATE ()")
        assert answer.result().status == 401


def test_a_new_server_without_the_token_knows_the_users_from_its_start(shared, tmp_path):
    with shared.connect("a") as admin:
        admin.execute("CREATE USER first")
        admin.execute("GRANT ROLE admin TO first")
        token = admin.execute("CREATE TOKEN t FOR first").single()["token"]
    with Servers(tmp_path, shared.stores["a"].objects).start("c") as later:
        assert later.served["c"].query("SHOW USERS").status == 401
        with later.connect("c", token=token) as client:
            assert "first" in client.execute("SHOW USERS").column("user")


def test_large_requests_and_answers_pass(shared):
    name, text, headers = shared.create("b"), "x" * 3_000_000, {"Authorization": f"Bearer {TOKEN}"}
    with shared.connect("a", name) as client:
        assert client.execute("RETURN $text", {"text": text}).value() == text
    request = partial(shared.served["a"].request, headers=headers)
    assert request("POST", f"/db/{name}/api/v1/nodes", {"id": 0, "text": text}).status == 201
    assert request("GET", f"/db/{name}/api/v1/nodes/0").json()["properties"]["text"] == text


@every
def test_a_time_limit_and_a_disconnection_stop_the_statement_at_the_owner(shared, url):
    name = shared.create("b")
    with shared.connect("a", name, url) as client, pytest.raises(errors.DeadlineExceeded):
        client.execute(LONG, timeout_ms=50)
    eventually(lambda: not running_at(shared, "b", name))
    body = f'{{"query": "{LONG}"}}'
    head = f"POST /db/{name}/query HTTP/1.1\r\nHost: h\r\nAuthorization: Bearer {TOKEN}\r\nContent-Length: {len(body)}"
    with socket.create_connection(("127.0.0.1", shared.served["a"].config.http_port)) as connection:
        connection.sendall(f"{head}\r\n\r\n{body}".encode())
        eventually(lambda: running_at(shared, "b", name))
    eventually(lambda: not running_at(shared, "b", name))


def test_a_server_of_another_installation_gets_no_link(shared):
    stranger = Keys(Store()).client
    stranger.verify_mode = ssl.CERT_NONE
    address = split_address(shared.members["b"].me.address)
    with (
        socket.create_connection(address, timeout=30) as plain,
        stranger.wrap_socket(plain) as secured,
        suppress(ssl.SSLError, ConnectionError),
    ):
        assert secured.recv(1) == b""


# --- when the owner changes


@pytest.mark.parametrize("path", WRITES)
def test_a_write_whose_owner_stops_answering_after_the_commit_happens_once(pair, path):
    name, committed, resume = pair.create("b"), threading.Event(), threading.Event()
    pair.served["a"].request("POST", f"/db/{name}/api/v1/batch", ENDS)
    manifests = pair.stores["b"].objects

    def before(method, target):
        if method == "create" and name in target:
            created.append(target)
        elif created and created[0] in manifests and name in target:
            committed.set()
            resume.wait()

    created, pair.stores["b"].before = [], before
    with ThreadPoolExecutor() as threads:
        try:
            answer = threads.submit(pair.served["a"].request, "POST", f"/db/{name}/{path}", WRITES[path])
            assert committed.wait(10)
            with pair.paused("b"):
                pair.leave("b")
                assert answer.result().status < 300
        finally:
            resume.set()
    with pair.connect("a", name) as client:
        assert client.execute(EDGES).value() == 1


def test_a_paused_owner_loses_its_transactions_and_cannot_repeat_a_write_later(pair):
    name = pair.create("b")
    with pair.connect("a", name) as client, pair.connect("a", name) as other, ThreadPoolExecutor() as threads:
        with pytest.raises(errors.TransactionLost), other.transaction() as transaction:  # noqa: PT012
            transaction.execute("CREATE (:N)")
            with pair.paused("b"):
                write = threads.submit(client.execute, "CREATE (:N)")
                eventually(lambda: pair.served["a"].server.endpoint.workers.awaited)
                pair.leave("b")
                write.result()
        pair.stop("b")
        assert client.execute(COUNT, read="linearizable").value() == 1


def test_a_silent_owner_keeps_its_link_and_its_database(pair, monkeypatch):
    name = pair.create("b")
    with ThreadPoolExecutor() as threads:
        with pair.paused("b"):
            request = "POST", f"/db/{name}/query", {"query": "CREATE (:N)"}, {"Memoradb-Hold-Ms": "1"}
            answer = threads.submit(pair.served["a"].request, *request)
            with pytest.raises(TimeoutError):
                answer.result(0.3)
        assert answer.result().status == 200
    assert pair.holders(name) == ["b"]


def test_only_the_databases_of_a_drained_server_move_while_clients_go_on(pair):
    kept, moved = pair.create("a"), pair.create("b")
    opened = pair.served["a"].server.endpoint.databases._open[kept]

    def write(entry):
        with pair.connect(entry, moved, retry_seconds=0) as client:
            for _ in range(20):
                client.execute("CREATE (:N)")

    with ThreadPoolExecutor() as threads, pair.connect("b", moved) as client:
        writers = [threads.submit(write, entry) for entry in "ab"]
        eventually(lambda: client.execute(COUNT).value())
        pair.on_loop("b", lambda: pair.members["b"].set_draining(True))
        for writer in writers:
            writer.result()
        assert client.execute(COUNT).value() == 40
        assert pair.holders(moved) == ["a"]
        assert pair.served["a"].server.endpoint.databases._open[kept] is opened
        pair.on_loop("b", lambda: pair.members["b"].set_draining(False))
        eventually(lambda: not pair.holders(moved))
        assert (client.execute(COUNT).value(), pair.holders(moved)) == (40, ["b"])


def test_a_statement_that_outlasts_a_move_starts_again_at_the_next_owner(pair):
    name = pair.create("b")
    with ThreadPoolExecutor() as threads, pair.connect("a", name, retry_seconds=0) as client:
        long = threads.submit(client.execute, LONG, timeout_ms=20_000)
        eventually(lambda: running_at(pair, "b", name))
        pair.on_loop("b", lambda: pair.members["b"].set_draining(True))
        eventually(lambda: pair.holders(name) == ["a"] and running_at(pair, "a", name))
        pair.served["a"].query(f"DROP DATABASE {name}")
        assert isinstance(long.exception(), errors.DatabaseNotFound)


def test_a_repeated_drop_spares_a_database_that_may_be_a_new_one(pair):
    name, again = pair.create("b"), {"Memoradb-Repeated": "true"}
    drop = partial(pair.served["a"].request, "POST", "/query", {"query": f"DROP DATABASE {name}"})
    assert "created again" in drop(again).json()["detail"] and pair.holders(name) == ["b"]
    assert [drop().status, drop(again).status, drop().status] == [200, 200, 404]


def test_servers_with_different_tokens_say_so(pair, caplog):
    assert "MEMORADB_TOKEN" not in caplog.text
    pair._config["token"] = "another"
    pair.start("c")
    eventually(lambda: caplog.text.count("differ in MEMORADB_TOKEN") == 4)


def test_servers_that_each_believe_the_other_to_be_the_owner_refuse(pair):
    name = pair.create("b")
    pair.members["b"]._gossip = type("Deaf", (), {"announce": lambda *_: None})()
    pair.on_loop("b", lambda: pair.members["b"].set_draining(True))
    answer = pair.served["a"].request("POST", f"/db/{name}/query", {"query": "CREATE ()"}, {"Memoradb-Hold-Ms": "50"})
    assert (answer.status, pair.holders(name)) == (503, [])
    assert "disagree" in answer.json()["detail"]


def test_servers_that_both_believe_to_be_the_owner_both_get_their_writes_done(pair, monkeypatch):
    monkeypatch.setattr("memoradb.bucket.bucket.PAUSE_NS", 100_000_000)
    name = pair.create("b")
    for server in "ab":
        pair.on_loop(server, lambda server=server: pair.members[server].update([]))

    def write(entry):
        with pair.connect(entry, name, retry_seconds=0) as client:
            for _ in range(10):
                client.execute("CREATE (:N)")

    with ThreadPoolExecutor() as threads, pair.connect("a", name) as client:
        list(threads.map(write, "abab"))
        assert client.execute(COUNT, read="linearizable").value() == 40


def test_a_client_with_two_addresses_goes_on_when_its_server_stops(pair):
    name = pair.create("a")
    with memoradb.connect([one.wire_url for one in pair.served.values()], database=name) as client:
        client.execute("CREATE (:N)")
        pair.stop("a")
        client.execute("CREATE (:N)")
        assert client.execute(COUNT).value() == 2


def test_a_server_that_cannot_read_the_users_admits_nobody(pair, monkeypatch):
    def away(method, name):
        raise errors.TargetUnavailable("The store is away.")

    served = pair.served["a"]
    for constant, seconds in (("TRUSTED_SECONDS", 0.3), ("REFRESH_SECONDS", 0.02), ("RETRY_SECONDS", 0.02)):
        monkeypatch.setattr(fleet_module, constant, seconds)
    authority = served.server.endpoint.authority
    before = authority.trusted_until_ns
    pair.on_loop("a", served.server._fleet._is_behind.set)
    eventually(lambda: authority.trusted_until_ns != before)
    pair.stores["a"].before = away
    eventually(lambda: served.request("GET", "/api/v1/health").status == 503)
    assert "cannot read the users" in served.query("SHOW DATABASES").json()["detail"]
    pair.stores["a"].before = lambda method, name: None
    eventually(lambda: served.query("SHOW DATABASES").status == 200)


def test_a_commit_ends_at_the_time_limit_while_its_owner_is_silent(shared, monkeypatch):
    database, front = shared.create("b"), shared.served["a"].server.endpoint
    with shared.connect("a", database, "http_url", retry_seconds=0) as client:
        transaction = client.begin()
        transaction.execute("CREATE (:N)")
        with monkeypatch.context() as patch, shared.paused("b"):
            patch.setattr(front, "config", replace(front.config, query_timeout_ms=50))
            patch.setattr(waits, "CANCEL_SECONDS", 0.05)
            with pytest.raises(errors.OutcomeUnknown, match="time limit"):
                transaction.commit()
        eventually(lambda: client.execute(COUNT).value() == 1)

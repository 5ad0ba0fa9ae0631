"""Several databases behind one server."""

import asyncio
import gc
import random
import threading
import weakref
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import pytest

import memoradb
from memoradb.core import errors
from memoradb.server.access.owner_token import ensure_token
from memoradb.server.tenants import databases
from tests.cli.command import memoradb as cli
from tests.server import ways_in
from tests.server.served import LONG, serve
from tests.server.several_databases import both, owner, several
from tests.server.ways_in import every
from tests.sharing.elsewhere import open_elsewhere
from tests.waiting import eventually
from tests.window.visitor import cookies_from


def shown(client):
    return {row["name"]: row["open"] for row in client.execute("SHOW DATABASES").to_dicts()}


@both
def test_databases_are_created_used_listed_and_dropped(tmp_path, url):
    with several(tmp_path, "ada", "bo-1.x") as served, memoradb.connect(getattr(served, url), database="ada") as ada:
        assert (owner(ada), owner(ada, "USE `bo-1.x`"), owner(ada)) == ("ada", "bo-1.x", "ada")
        with memoradb.connect(f"{getattr(served, url)}/db/bo-1.x") as bo:
            ada.memory.store("Ada likes tea.")
            assert ada.memory.recall("tea") and not bo.memory.recall("tea")
            assert len(list(bo.changes())) == 1
            assert len(list(zip(range(2), ada.changes(follow=True), strict=False))) == 2
        with pytest.raises(errors.ConfigurationError, match="exists"):
            ada.execute("CREATE DATABASE ada")
        ada.execute("CREATE DATABASE ada IF NOT EXISTS")
        ada.execute("DROP DATABASE ada")
        ada.execute("DROP DATABASE ada IF EXISTS")
        for statement in ("RETURN 1", "DROP DATABASE ada"):
            with pytest.raises(errors.DatabaseNotFound):
                ada.execute(statement)
        assert shown(ada) == {"bo-1.x": True, "system": True}
    assert sorted(path.name for path in tmp_path.iterdir()) == [".server", "bo-1.x", "system"]
    with memoradb.open(tmp_path / "bo-1.x") as plain:
        assert owner(plain) == "bo-1.x"


@both
def test_a_request_must_name_a_database_and_stay_in_it(tmp_path, url):
    with several(tmp_path, "ada", "bo") as served, memoradb.connect(getattr(served, url)) as client:
        for statement in ("CREATE ()", "USE system CREATE ()", "USE ada", "USE ada USE bo RETURN 1"):
            with pytest.raises(errors.ConfigurationError, match=r"several databases|one statement"):
                client.execute(statement)
        with pytest.raises(errors.MemQLError) as raised:
            client.execute("USE ada\nRETURN nothing")
        assert (raised.value.position.line, raised.value.position.column) == (2, 8)
        with memoradb.connect(getattr(served, url), database="ada") as ada, ada.transaction() as transaction:
            assert owner(transaction, "USE ada") == "ada"
            with pytest.raises(errors.ConfigurationError, match="stays"):
                owner(transaction, "USE bo")
        assert [served.request("GET", path).status for path in ("/", "/db/ada/", "/db/cy/")] == [200, 200, 404]


def test_a_name_is_one_folder_on_every_system(tmp_path):
    names = [
        "../up",
        "a/b",
        "a\\b",
        ".",
        "..",
        "C:",
        "nul",
        "Com1.txt",
        "\u212a",
        "ada.",
        "é",
        "a\0",
        "a" * 64,
        "",
        "a\n",
    ]
    with several(tmp_path / "all", "ada") as served, memoradb.connect(served.wire_url) as client:
        for name in names:
            for statement in ("CREATE DATABASE $name", "DROP DATABASE $name", "USE $name RETURN 1"):
                with pytest.raises(errors.ConfigurationError, match="not a valid name"):
                    client.execute(statement, {"name": name})
        assert served.request("POST", "/db/..%2Fall%2Fada/query", {"query": "RETURN 1"}).status == 400
        assert "`ada`" in served.request("POST", "/db/Ada/query", {"query": "RETURN 1"}).json()["hint"]
        assert "cannot be dropped" in served.query("DROP DATABASE system").json()["detail"]
        assert list(shown(client)) == ["ada", "system"]
    with pytest.raises(errors.ConfigurationError, match="one database"):
        memoradb.connect(served.wire_url, database="")


def test_statements_ignore_the_case_of_a_name(tmp_path):
    with several(tmp_path, "ada") as served, memoradb.connect(served.wire_url) as client:
        client.execute("CREATE DATABASE Sales WAIT 5 SEC")
        with pytest.raises(errors.ConfigurationError, match="`sales` exists"):
            client.execute("CREATE DATABASE $name", {"name": "SALES"})
        assert list(shown(client)) == ["ada", "sales", "system"]
        assert list(client.execute("SHOW DATABASE SALES YIELD name")) == [("sales",)]
        assert owner(client, "USE Ada") == "ada"
        client.execute("DROP DATABASE `Sales`")
        assert list(shown(client)) == ["ada", "system"]


@every
def test_a_server_with_one_database_says_so(url):
    with serve(bolt=True) as served:
        assert "one database" in served.query("CREATE DATABASE ada").json()["detail"]
        with (
            pytest.raises(errors.DatabaseNotFound, match="one database"),
            ways_in.connect(getattr(served, url), database="ada") as client,
        ):
            client.execute("CREATE ()")


@every
def test_dropping_ends_statements_and_transactions(tmp_path, url):
    with several(tmp_path, "ada") as served, ThreadPoolExecutor(1) as pool:
        connect = partial(ways_in.connect, getattr(served, url), database="ada")
        with connect() as reader, connect() as writer:
            transaction = writer.transaction()
            transaction.execute("CREATE (:Lost)")
            long = pool.submit(reader.execute, LONG)
            eventually(lambda: served.server.endpoint.databases._open["ada"].endpoint.core.running)
            assert served.query("DROP DATABASE ada").status == 200
            assert "was dropped" in long.exception().message
            served.query("CREATE DATABASE ada")
            with pytest.raises(errors.DatabaseNotFound if url == "bolt_url" else errors.TransactionClosed):
                transaction.commit()
            assert writer.execute("MATCH (n) RETURN count(n)").value() == 0


def test_only_unused_databases_close_and_then_leave_memory(tmp_path, monkeypatch):
    monkeypatch.setattr(databases, "ROOM_SECONDS", 0)
    with several(tmp_path, "ada", "bo", open_max=1) as served, memoradb.connect(served.wire_url, database="ada") as ada:
        ask_bo = partial(served.query, "USE bo RETURN 1")
        with ada.transaction() as transaction:
            transaction.execute("CREATE (:Kept)")
            assert ask_bo().status == 503
        engine = weakref.ref(served.server.endpoint.databases._open["ada"].endpoint.core.database.storage)
        assert ask_bo().status == 200
        eventually(lambda: gc.collect() is not None and engine() is None)
        assert ada.execute("MATCH (n:Kept) RETURN count(n)").value() == 1
        assert served.request("GET", "/metrics").json()["databases_open"] == 1


def test_databases_that_wait_for_a_place_open_in_order(tmp_path, monkeypatch):
    def open_stored(name, create):
        opened.append(name)
        return open_really(name, create)

    monkeypatch.setattr(databases, "ROOM_SECONDS", 100)
    names, opened = ["di", "bo", "ed", "cy"], []
    with several(tmp_path, *names, "ada", open_max=1) as served, ThreadPoolExecutor(len(names)) as pool:
        registry = served.server.endpoint.databases
        with memoradb.connect(served.wire_url, database="ada") as ada, ada.transaction():
            open_really = registry._open_stored
            monkeypatch.setattr(registry, "_open_stored", open_stored)
            answers = []
            for name in names:
                answers.append(pool.submit(served.query, f"USE {name} RETURN 1"))
                eventually(lambda: registry._room.locked() + len(registry._room._waiters or ()) == len(answers))
        assert [answer.result().status for answer in answers] == [200] * len(names)
    assert list(dict.fromkeys(opened)) == names


def test_an_idle_database_closes(tmp_path, monkeypatch):
    monkeypatch.setattr(databases, "IDLE_SECONDS", 0)
    monkeypatch.setattr(databases, "REVIEW_SECONDS", 0.01)
    with several(tmp_path, "ada") as served, memoradb.connect(served.wire_url) as client:
        eventually(lambda: not shown(client)["ada"])
        assert owner(client, "USE ada") == "ada"


def test_all_databases_share_one_memory_limit(tmp_path):
    fill = "UNWIND range(1, 30000) AS i CREATE (:Big {i: i})"  # reserves about 5 MB
    with several(tmp_path, "ada", "bo", memory_limit="8MB") as served:
        connect = partial(memoradb.connect, served.wire_url)
        with connect(database="ada") as ada, connect(database="bo") as bo:
            transaction = ada.transaction()
            transaction.execute(fill)
            with pytest.raises(errors.MemoryLimitExceeded):
                bo.execute(fill)
            transaction.rollback()
            gc.collect()
            bo.execute(fill)
            for name in ("ada", "bo"):
                bo.execute(f"DROP DATABASE {name}")
        assert served.server.endpoint.databases.memory.bytes == served.database.storage.memory.graph_bytes


def test_interleaved_tenants_on_shared_workers_see_only_their_own(tmp_path):
    names = [f"t{number}" for number in range(5)]
    with several(tmp_path, *names, open_max=3) as served:

        def work(seed):
            rng, written = random.Random(seed), []
            for step in range(12):
                name = rng.choice(names)
                with memoradb.connect(rng.choice([served.http_url, served.wire_url]), database=name) as client:
                    client.memory.store(f"The code of {name} is {seed}x{step}.")
                    written.append(name)
                    assert owner(client) == name
                    assert all(name in memory.content for memory in client.memory.recall("code"))
            return written

        with ThreadPoolExecutor(3) as pool:
            written = [name for some in pool.map(work, range(3)) for name in some]
        counts = [served.query(f"USE {name} MATCH (m:Memory) RETURN count(m)").json()["rows"][0][0] for name in names]
        assert counts == [written.count(name) for name in names]
        assert sum(thread.name.startswith("memoradb-query") for thread in threading.enumerate()) <= 6


@every
def test_rights_hold_for_each_database(tmp_path, url):
    with several(tmp_path, "ada", "bo", token="root") as served:
        with memoradb.connect(served.wire_url, token="root") as admin:
            admin.execute("CREATE USER ada SET PASSWORD 'long enough' CHANGE NOT REQUIRED SET HOME DATABASE ada")
            admin.execute("CREATE ROLE own")
            for right in ("ACCESS ON DATABASE", "MATCH {*} ON GRAPH", "WRITE ON GRAPH"):
                admin.execute(f"GRANT {right} ada TO own")
            admin.execute("USE system GRANT ROLE own TO ada")
            with pytest.raises(errors.MemoraDBError):
                admin.restricted(spaces=["a"]).execute("DROP DATABASE bo")
        connect = partial(ways_in.connect, getattr(served, url), user="ada", password="long enough")
        with connect() as ada, connect(database="bo") as bo:
            assert owner(ada) == "ada" and list(shown(ada)) == ["ada"]
            for refused in (partial(owner, bo), partial(owner, ada, "USE bo"), partial(owner, ada, "USE nothing")):
                with pytest.raises(errors.AuthenticationError, match="no access"):
                    refused()
            for statement in ("CREATE DATABASE cy", "DROP DATABASE ada"):
                with pytest.raises(errors.MemoraDBError, match="administer"):
                    ada.execute(statement)
        assert served.request("POST", "/db/nothing/query", {"query": "RETURN 1"}).status == 401


def test_each_window_shows_its_own_database(tmp_path):
    with several(tmp_path, "ada", "bo") as served:
        key = ensure_token(str(tmp_path / "system"))
        for name in ("ada", "bo"):
            served.request("POST", f"/db/{name}/api/v1/memory/store", {"content": f"Tea for {name}."})
        for name in ("ada", "bo"):
            led = served.request("GET", f"/db/{name}/?token={key}").headers
            cookie = {"Cookie": cookies_from(led)}
            found = served.request("POST", f"{led['Location']}api/memory/recall", {"question": "tea"}, cookie).json()
            assert [memory["content"] for memory in found["memories"]] == [f"Tea for {name}."]


def test_a_model_works_in_the_database_of_its_address_alone(tmp_path):
    from mcp import Client

    async def converse(url):
        async with Client(url) as client:
            statements = ("MATCH (o:Owner) RETURN o.name", "USE bo RETURN 1", "SHOW DATABASES", "DROP DATABASE bo")
            return [await client.call_tool("query", {"query": statement}) for statement in statements]

    with several(tmp_path, "ada", "bo", mcp=True) as served:
        own, other, listed, dropped = asyncio.run(converse(served.mcp_url.replace("/mcp", "/db/ada/mcp")))
    assert own.structured_content["rows"] == [["ada"]]
    assert other.is_error and dropped.is_error
    assert [row[0] for row in listed.structured_content["rows"]] == ["ada"]


def test_another_process_can_join_an_open_database_but_blocks_a_closed_one(tmp_path):
    with several(tmp_path, "ada", "bo", open_max=1) as served:
        with open_elsewhere(tmp_path / "bo") as joined:
            assert owner(joined) == "bo"
        with memoradb.open(tmp_path / "ada"):
            assert [served.query(text).status for text in ("USE ada RETURN 1", "DROP DATABASE ada")] == [503, 503]
        assert served.query("USE ada RETURN 1").status == 200


@pytest.mark.parametrize("more", [("--data", "d"), ("--workers", "1"), ("--join", "127.0.0.1:1"), ("--backup", "b")])
def test_settings_for_one_database_are_refused(tmp_path, more):
    assert more[0] in cli("serve", "--databases", tmp_path, *more).exception.message


def test_a_joined_process_does_not_bring_a_dropped_database_back(tmp_path):
    with several(tmp_path, "bo") as served, open_elsewhere(tmp_path / "bo") as joined:
        assert served.query("DROP DATABASE bo").status == 200
        with pytest.raises(memoradb.MemoraDBError, match="no database"):
            joined.execute("CREATE ()")
    assert not (tmp_path / "bo").exists()

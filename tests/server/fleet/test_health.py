"""An operator notices a broken disk, a paused store and a wrong drop from the alerts, and puts each right."""

import re
import threading

import pytest

from memoradb.bucket import disk
from memoradb.core.clock import ManualClock
from memoradb.server.observing.metrics_help import HELP
from tests.server.alerts import MANUAL, check, scraped
from tests.server.fleet.servers import Servers
from tests.waiting import eventually
from tests.windows.skips import not_on_windows

breaks_cache = not_on_windows("it renames no folder that has open files")

TOKEN = "a secret of the operator"
COUNT = "MATCH (n:N) RETURN count(n)"


@pytest.fixture
def pair(tmp_path, monkeypatch):
    monkeypatch.setattr(disk, "PROBE_SECONDS", 0.05)
    monkeypatch.setattr(disk, "PROBATION_NS", 0)
    with Servers(tmp_path, grace_seconds=0.2, token=TOKEN) as servers:
        yield servers.start("a", "b")


def get(servers, name, path="/metrics", token=TOKEN):
    return servers.served[name].request("GET", path, None, {"Authorization": f"Bearer {token}"})


def probes(servers, name):
    return [servers.served[name].request("GET", f"/api/v1/health{path}").status for path in ("/live", "", "/ready")]


def states(client):
    return client.execute("SHOW SERVERS").column("state")


def store_of(servers, name):
    return servers.served[name].server.endpoint.databases.store


def break_cache(servers, folder):
    with store_of(servers, folder.name).disk._checking:  # or a probe would make the folder again
        folder.rename(folder.with_name("broken"))
        folder.touch()


@breaks_cache
@pytest.mark.parametrize("is_replaced", [False, True])
def test_a_server_with_a_broken_disk_drains_itself_and_resumes(pair, tmp_path, is_replaced):
    name, cache = pair.create("b"), tmp_path / "b"
    with pair.connect("a", name, retry_seconds=0) as client:
        first = client.execute("CREATE (:N)").summary.transaction
        before = get(pair, "b").json()
        break_cache(pair, cache)
        client.execute("CREATE (:N)")
        assert (states(client), pair.holders(name)) == (["ok", "cache failed"], ["a"])
        assert (probes(pair, "a"), probes(pair, "b")) == ([200, 200, 200], [200, 503, 503])
        assert client.execute(f"AS OF TRANSACTION {first} {COUNT}").value() == 1
        assert "cache" in client.execute("CALL db.copies()").column("kind")
        broken, other = get(pair, "b").json(), get(pair, "a").json()
        assert (other["fleet_members"], other["fleet_members_drained"]) == (2, 1)
        assert other["fleet_forwarded"] and other["store_takeovers"] and other.keys() <= HELP.keys()

        with store_of(pair, "b").disk._checking:
            cache.unlink()
            if not is_replaced:
                (tmp_path / "broken").rename(cache)
        eventually(lambda: probes(pair, "b") == [200, 200, 200] and not pair.stores["a"].list(f"caches/{name}"))
        assert not (cache / ".copies" / name).exists() and (cache / ".store").exists()
        assert (client.execute(COUNT).value(), pair.holders(name)) == (2, ["b"])
    check(tmp_path, scraped(before, broken, ["CacheFailed"]))


@breaks_cache
def test_an_operators_drain_outlasts_a_repair(pair, tmp_path):
    with pair.connect("a") as client:
        break_cache(pair, tmp_path / "b")
        eventually(lambda: states(client) == ["ok", "cache failed"])
        client.execute("ALTER SERVER 'b' DRAIN")
        (tmp_path / "b").unlink()
        eventually(lambda: states(client) == ["ok", "drained"])
        assert probes(pair, "b") == [200, 200, 503]


@breaks_cache
def test_a_drained_server_serves_if_no_other_can(pair, tmp_path):
    name = pair.create("b")
    with pair.connect("a", name) as client:
        client.execute("ALTER SERVER 'a' DRAIN")
        break_cache(pair, tmp_path / "b")
        client.execute("CREATE (:N)")
        assert (pair.holders(name), probes(pair, "a")) == (["a"], [200, 200, 200])


def test_a_damaged_database_drains_nobody(pair, tmp_path):
    name, store = pair.create("b"), pair.stores["b"]
    pair.stop("b")
    before = get(pair, "a").json()
    store.delete(store.list(f"databases/{name}/manifests"))
    assert get(pair, "a", f"/db/{name}/api/v1/schema").status >= 400
    assert probes(pair, "a") == [200, 200, 200]
    check(tmp_path, scraped(before, get(pair, "a").json(), ["OpeningFails"]))


def test_a_paused_store_restarts_nobody_and_shows_in_the_metrics(pair, tmp_path):
    name, server = pair.create("a"), pair.served["a"].server
    with pair.connect("a") as client:
        for statement in re.search(r"CREATE ROLE monitor[^`]+", MANUAL.read_text())[0].split(";"):
            result = client.execute(statement)
    (token,) = result.column("token")
    assert get(pair, "a", f"/db/{name}/api/v1/schema", token).status == 403
    before = get(pair, "a", token=token).json()
    clock = store_of(pair, "a")._meter._clock = ManualClock()
    waiting, resumed = threading.Event(), threading.Event()
    pair.stores["a"].before = lambda *_: (waiting.set(), resumed.wait())
    try:
        pair.on_loop("a", server._fleet._is_behind.set)
        assert waiting.wait(10)
        clock.advance(60 * 10**9)
        server.endpoint.authority.trusted_until_ns = 0
        assert probes(pair, "a") == [200, 503, 503]
        paused = get(pair, "a", token=token).json()
        assert (get(pair, "a", token="wrong").status, get(pair, "a", f"/db/{name}/metrics").status) == (401, 503)
    finally:
        resumed.set()
    eventually(lambda: probes(pair, "a") == [200, 200, 200])
    check(tmp_path, scraped(before, paused, ["StoreUnavailable"]))


def test_a_wrong_drop_raises_an_alert_and_is_undone(pair, tmp_path):
    name = pair.create("b")
    pair.served["b"].server.endpoint.databases.grace.days = 7
    before = get(pair, "b").json()
    with pair.connect("a", name) as client:
        client.execute("CREATE (:N)")
        client.execute(f"DROP DATABASE {name}")
        dropped = get(pair, "b").json()
        client.execute(f"CREATE DATABASE {name} FROM DROPPED {name}")
        assert client.execute(COUNT).value() == 1
    check(tmp_path, scraped(before, dropped, ["DatabaseDropped"]))

"""What clients see of three real members."""

import json
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.client import HTTPConnection
from typing import Any

import pytest

import memoradb
from memoradb.cluster.local import LocalCluster, LocalMember
from memoradb.core import errors
from memoradb.sharing import bulk
from tests.backends import connection_of
from tests.cluster.reading import frozen
from tests.sharing.elsewhere import open_elsewhere
from tests.waiting import eventually

ENDLESS = "UNWIND range(1, 100000) AS a UNWIND range(1, 100000) AS b WITH sum(a % b) AS n CREATE (:Endless)"


def patient(member: LocalMember) -> dict[str, str]:
    return {"MemoraDB-Hold-Ms": "60000", "User-Agent": "ada", "Authorization": f"Bearer {member.token}"}


def post(member: LocalMember, path: str, body: object, headers: dict[str, str] | None = None) -> Any:
    with closing(HTTPConnection(member.http.removeprefix("http://"), timeout=120)) as connection:
        connection.request("POST", path, json.dumps(body), patient(member) | (headers or {}))
        return json.load(connection.getresponse())


def connect(*members: LocalMember, protocol: str = "wire") -> Any:
    return memoradb.connect([getattr(member, protocol) for member in members], retry_seconds=120)


def count(member: LocalMember, pattern: str) -> int:
    with connect(member) as client:
        return client.execute(f"MATCH {pattern} RETURN count(*)", read="linearizable").value()


@pytest.mark.parametrize("protocol", ["wire", "http"])
def test_a_follower_serves_writes_like_a_single_node(cluster: LocalCluster, protocol: str) -> None:
    label, (follower, other) = f"Via{protocol}", cluster.followers()
    with connect(follower, protocol=protocol) as client, connect(other, protocol=protocol) as reader:
        texts = [f"{i:100}" for i in range(3_000)]
        made = client.execute(f"UNWIND $texts AS t CREATE (n:{label} {{t: t}}) RETURN n.t AS t", {"texts": texts})
        assert made.column("t") == texts
        with pytest.raises(errors.MemQLError, match="only read"):
            client.execute(f"CREATE (:{label})", read_only=True)
        with pytest.raises(errors.ParameterMissing, match=r"\^\^"):
            client.execute("CREATE ({a: $a})")
        with pytest.raises(errors.ConfigurationError, match="may not choose"):
            client.execute("CALL memory.reembed('none')")
        with pytest.raises(errors.ConfigurationError, match="A cluster has only one"):
            client.execute("CREATE DATABASE other")
        with pytest.raises(errors.DeadlineExceeded):
            client.execute(ENDLESS, timeout_ms=50)
        client.transaction(lambda tx: tx.execute(f"MATCH (n:{label}) WITH n SKIP 1 DELETE n"))
        with pytest.raises(ZeroDivisionError):
            client.transaction(lambda tx: (tx.execute(f"CREATE (:{label})"), 1 / 0))
        reader.bookmark = client.bookmark
        assert reader.execute(f"MATCH (n:{label}) RETURN count(n)").value() == 1


def test_apoc_commits_its_batches_through_a_follower(cluster: LocalCluster) -> None:
    follower, other = cluster.followers()
    with connect(follower) as client:
        text = "CALL apoc.periodic.iterate('UNWIND [1, 0, 2] AS x RETURN x', $action, {batchSize: 1})"
        action = "CALL apoc.merge.node(['Batched'], {x: 2 / x}) YIELD node RETURN node"
        assert client.execute(f"{text} YIELD failedBatches", {"action": action}).value() == 1
        assert client.execute("CALL apoc.meta.subGraph({labels: ['Batched']}) YIELD nodes").value()[0]["count"] == 2
    assert count(other, "(:Batched)") == 2


def test_a_follower_reads_what_it_forwarded_under_the_name_of_its_client(cluster: LocalCluster) -> None:
    follower = cluster.followers()[0]
    for number in range(1, 20):
        position = post(follower, "/query", {"query": "CREATE (:Own)"})["summary"]["position"]
        assert post(follower, "/query", {"query": "MATCH (n:Own) RETURN count(n)"})["rows"] == [[number]]
    post(follower, "/api/v1/memory/store", {"content": "Ada keeps bees."})
    assert "bees" in str(post(follower, "/api/v1/memory/recall", {"question": "bees"}))
    commit = follower.request("GET", f"changes?after={position}")[1]["commits"][-1]
    assert (commit["principal"], commit["tool"]) == ("ada", "memory.store")


def test_a_projection_stays_on_its_member_and_is_written_from_the_leader(cluster: LocalCluster) -> None:
    project = "CALL gds.graph.project('g', 'Ranked', '*')"
    write = "CALL gds.pageRank.write('g', {writeProperty: 'rank'})"
    with connect(cluster.followers()[0]) as client:
        client.execute("CREATE (:Ranked)-[:R]->(:Ranked)")
        client.execute(project)
        assert len(client.execute("CALL gds.pageRank.stream('g')").rows) == 2
        with pytest.raises(errors.ArgumentError, match="connect to the leader"):
            client.execute(write)
        with client.transaction() as transaction:
            transaction.execute(project)
            transaction.execute(write)
    assert count(cluster.followers()[1], "(n:Ranked) WHERE n.rank > 0") == 2


def test_short_and_long_writes_of_many_clients_all_commit(cluster: LocalCluster) -> None:
    def write(number: int) -> None:
        with connect(cluster.members[number % 3]) as client:
            for _ in range(10):
                client.execute("CREATE (:Many)" if number % 4 else "CALL () { CREATE (:Many) }")

    with ThreadPoolExecutor(16) as pool:
        list(pool.map(write, range(16)))
    assert count(cluster.leader(), "(:Many)") == 160


def test_contending_transactions_take_turns_through_any_member(cluster: LocalCluster) -> None:
    def add(member: LocalMember) -> list[int]:
        text = "MATCH (c:Contended) SET c.n = c.n + 1 RETURN c.n"
        with connect(member) as client:
            return [client.transaction(lambda tx: tx.execute(text).value()) for _ in range(10)]

    post(cluster.members[0], "/query", {"query": "CREATE (:Contended {n: 0})"})
    with ThreadPoolExecutor(6) as pool:
        counts = [number for numbers in pool.map(add, 2 * cluster.members) for number in numbers]
    assert sorted(counts) == list(range(1, 61))


def test_hanging_up_on_a_follower_stops_the_statement_on_the_leader(cluster: LocalCluster) -> None:
    def is_running() -> bool:
        return "Endless" in str(post(cluster.leader(), "/query", {"query": "SHOW TRANSACTIONS"}))

    follower = cluster.followers()[0]
    with closing(HTTPConnection(follower.http.removeprefix("http://"))) as connection:
        connection.request("POST", "/query", json.dumps({"query": ENDLESS}), patient(follower))
        eventually(is_running)
    eventually(lambda: not is_running(), seconds=20)


def test_a_key_counts_once_at_whichever_member(cluster: LocalCluster) -> None:
    body = {"query": "CREATE (n:Keyed {r: rand()}) RETURN n.r"}
    batch = {"nodes": [{"id": 71}], "edges": [{"from": 71, "to": 71}]}
    with ThreadPoolExecutor() as pool:
        answers = pool.map(lambda m: post(m, "/query", body, {"Idempotency-Key": "a"}), cluster.members * 2)
        assert len({answer["rows"][0][0] for answer in answers}) == 1
    for member in (*cluster.followers(), cluster.leader()):
        assert post(member, "/api/v1/batch", batch, {"Idempotency-Key": "b"})["edges"] == 1
    assert count(member, "(:Keyed)") == count(member, "(:Item {id: 71})-->()") == 1


@pytest.mark.parametrize("path", ["/query", "/api/v1/nodes"])
def test_a_key_with_other_parameters_is_refused(cluster: LocalCluster, path: str) -> None:
    def send(member: LocalMember, **given: object) -> Any:
        body = {"query": "CREATE (:Reused {a: $a})", "parameters": given} if path == "/query" else given
        return post(member, path, body, {"Idempotency-Key": path})

    for member in cluster.members:
        assert "error" not in send(member, id=75, a=1) | send(member, a=1, id=75)
        assert "other parameters" in str(send(member, id=76, a=[0.5] * 5_000))


def test_every_member_has_the_feed_from_the_start(cluster: LocalCluster) -> None:
    post(cluster.leader(), "/query", {"query": "CREATE (:Fed)"})
    for member in cluster.members:
        commits = eventually(lambda m=member: m.request("GET", "changes?after=0&limit=1")[1].get("commits"))
        assert commits[0]["transaction"] == 1


def test_any_member_settles_a_commit_for_good(cluster: LocalCluster) -> None:
    first, second = cluster.followers()
    for order in ((first, second), (second, first)):
        name = post(first, "/api/v1/transactions", {})["id"]
        post(first, "/query", {"query": f"CREATE (:Settled {{name: '{name}'}})", "transaction": name})
        one, two = (post(m, f"/api/v1/transactions/{name}/commit", {}, {"Idempotency-Key": name}) for m in order)
        assert one.get("position") == two.get("position")
        assert count(first, f"(:Settled {{name: '{name}'}})") == ("error" not in one)
    assert one["error"] == "TransactionLost"


def test_no_plain_request_fails_in_a_transfer(cluster: LocalCluster) -> None:
    stop = threading.Event()

    def write(member: LocalMember) -> int:
        done = 0
        while not stop.is_set():
            assert "error" not in post(member, "/query", {"query": "CREATE (:Moved)"})
            assert "error" not in post(member, "/api/v1/nodes", {"id": 80 + member.number, "done": done})
            done += 1
        return done

    with ThreadPoolExecutor() as pool:
        written = pool.map(write, cluster.members)
        try:
            for _ in range(3):
                post(cluster.leader(), "/query", {"query": "CALL cluster.transfer()"})
        finally:
            stop.set()
        assert sum(written) == count(cluster.leader(), "(:Moved)")


@pytest.mark.gate
def test_clients_leave_a_frozen_leader_and_their_writes_count_once(cluster: LocalCluster) -> None:
    clients = [connect(*cluster.members, protocol=protocol) for protocol in ("wire", "http")]
    for client in clients:
        eventually(
            lambda c=client: (c.execute("RETURN 1"), connection_of(c)._standing.member)[1] == cluster.leader().number
        )
    clients.append(connect(cluster.followers()[0]))
    with frozen(leader := cluster.leader()), ThreadPoolExecutor() as pool:
        list(pool.map(lambda client: (client.execute("CREATE (:Thawed)"), client.close()), clients))
    assert count(leader, "(:Thawed)") == 3


def test_without_a_majority_a_commit_ends_at_its_time_limit(cluster: LocalCluster) -> None:
    leader, followers = cluster.leader(), cluster.followers()
    name = post(leader, "/api/v1/transactions", {"timeout_ms": 1_000})["id"]
    post(leader, "/query", {"query": "CREATE (:Overdue)", "transaction": name})
    with frozen(*followers):
        answer = post(leader, f"/api/v1/transactions/{name}/commit", {}, {"MemoraDB-Hold-Ms": "3600000"})
    # On a busy machine, the transaction or the leadership may end before the commit begins.
    assert count(leader, "(:Overdue)") <= (answer["error"] == "OutcomeUnknown")


def test_without_a_majority_the_error_says_whether_the_write_may_have_happened(cluster: LocalCluster) -> None:
    leader, hurried = cluster.leader(), {"MemoraDB-Hold-Ms": "50"}
    doubtful = {"query": "CREATE (:Doubtful)"}
    with frozen(*(member for member in cluster.members if member is not leader)), ThreadPoolExecutor() as pool:
        idle = pool.submit(post, leader, "/query", {"query": "MATCH (n:Absent) DELETE n"}, hurried)
        first = post(leader, "/query", doubtful, hurried | {"Idempotency-Key": "c"})
        assert {first["error"], idle.result()["error"]} <= {"OutcomeUnknown", "NotLeader"}
        assert post(leader, "/query", {"query": "CREATE (:Refused)"}, hurried)["error"] == "NotLeader"
        assert post(leader, "/query", {"query": "RETURN 1"}, hurried | {"MemoraDB-Read": "stale"})["rows"] == [[1]]
    assert count(leader, "(:Doubtful)") <= (first["error"] == "OutcomeUnknown")
    post(leader, "/query", doubtful, {"Idempotency-Key": "c"})
    assert (count(leader, "(:Doubtful)"), count(leader, "(:Refused)")) == (1, 0)


def test_local_processes_join_a_follower_and_never_take_it_over(cluster: LocalCluster) -> None:
    follower = cluster.followers()[0]
    hello = {"protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": {"name": "a", "version": "1"}}
    calls = {"initialize": hello, "tools/call": {"name": "store_memory", "arguments": {"content": "Bo sails."}}}
    lines = "".join(json.dumps({"jsonrpc": "2.0", "id": m, "method": m, "params": p}) + "\n" for m, p in calls.items())
    command = [sys.executable, "-m", "memoradb", "mcp", f"--data={follower.data}"]
    subprocess.run(command, input=lines.encode(), capture_output=True, check=True, timeout=120)
    with pytest.raises(errors.NotLeader, match="leader's machine"):
        bulk.run(str(cluster.followers()[0].data), "import_csv", {}, print)
    with memoradb.open(follower.data) as database:
        assert "Bo sails." in str(database.memory.recall("sails"))
        database.transaction(lambda tx: tx.execute("CREATE (:Joined)"))
        database.execute("CALL memory.reembed('none')")
        follower.kill()
        with pytest.raises(errors.ForeignDirectory, match="member"):
            open_elsewhere(follower.data)
        follower.start(wait=False)
        database.execute("CREATE (:Joined)")
        assert database.execute("MATCH (n:Joined) RETURN count(n)").value() == 2


def test_a_follower_keeps_its_client_within_its_spaces(cluster: LocalCluster) -> None:
    texts = "MATCH (n:Spaced) SET n.seen = true RETURN n.space"
    with connect(cluster.followers()[0]) as client:
        client.execute("CREATE (:Spaced {space: 'bo'})")
        ada = client.restricted("ada")
        ada.execute("CREATE (:Spaced)")
        assert ada.execute(texts).rows == ada.transaction(lambda tx: tx.execute(texts).rows) == [("ada",)]
        with pytest.raises(errors.MemQLError, match="may not write in the space 'bo'"):
            ada.transaction(lambda tx: tx.execute("CREATE (:Spaced {space: 'bo'})"))

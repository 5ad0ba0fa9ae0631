"""Read levels under every protocol, and members that are cut off. ``tests/cluster/test_clients.py`` has real ones."""

import asyncio
import json
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from typing import Any

import pytest

import memoradb
from memoradb.cluster.management.procedures import procedures
from memoradb.core import errors
from memoradb.memql.plan.restart import Restart
from memoradb.server.app import running
from memoradb.server.client import WireClient
from memoradb.server.cluster import gateway
from memoradb.server.cluster.group_commit import GroupCommit
from memoradb.server.cluster.route import ClusterRoute
from memoradb.server.config import ServerConfig
from memoradb.server.core import core_of
from memoradb.server.formats.messages import Run
from memoradb.server.options import RequestOptions, to_headers
from tests.backends import connection_of
from tests.ports import free_port
from tests.server.served import Served, serve
from tests.waiting import eventually_async


@dataclass
class Member:
    """A member that believes it leads, and has a majority only when the test says so."""

    has_majority: bool = True
    number: int = 1
    leader: int = 1
    leading: int = 1
    age_ns: int = 10**9
    committed: int = 10**6
    is_gathering: bool = False
    is_handing_over: bool = False
    on_forwarding: Any = None

    def gather(self, is_on: bool) -> None:
        self.is_gathering = is_on

    def delay_handover(self, is_busy: object) -> None:
        pass

    def watch(self, callback: object) -> None:
        pass

    def read_barrier(self, done: Callable[[bool], None]) -> None:
        done(self.has_majority)

    def address_of(self, number: int) -> str:
        return f"memoradb://member{number}" if number else ""

    def dial(self, number: int) -> None:
        raise errors.ConnectionLost("It is cut off.")


def member_of(served: Served) -> Any:
    return served.server.endpoint.route.member


@pytest.fixture(scope="module")
def servers() -> Iterator[tuple[Served, Served]]:
    with serve(mcp=True) as single, memoradb.open(None) as database:
        core = core_of(database)
        core.make_route = partial(ClusterRoute, Member())
        config = ServerConfig(http_port=free_port(), wire_port=free_port(), mcp_port=free_port())
        with running(database, config) as server:
            for served in (both := (single, Served(database, server))):
                assert served.request("POST", "/api/v1/nodes", {"id": 1}).status == 201
            yield both


@pytest.fixture
def member(servers: tuple[Served, Served], monkeypatch: pytest.MonkeyPatch) -> Served:
    monkeypatch.setattr(gateway, "BARRIER_SECONDS", 0)
    member_of(servers[1]).__init__()
    return servers[1]


@pytest.fixture(params=["single", "member"])
def either(request: pytest.FixtureRequest, servers: tuple[Served, Served], member: Served) -> Served:
    return servers[request.param == "member"]


def by_http(method: str, path: str, body: object, served: Served, terms: RequestOptions) -> str:
    answer = served.request(method, path, body, to_headers(terms))
    assert int(answer.headers["MemoraDB-Bookmark"]) == served.database.storage.position
    return "" if answer.status == 200 else answer.json()["detail"]


def by_wire(served: Served, terms: RequestOptions) -> str:
    with WireClient(served.socket) as client:
        try:
            (connection := connection_of(client))._ask(partial(Run, query="RETURN 1", terms=terms))
        except errors.MemoraDBError as error:
            return error.message
        assert connection.bookmark == served.database.storage.position
    return ""


def by_mcp(served: Served, terms: RequestOptions) -> str:
    headers = {"Content-Type": "application/json", "Accept": "application/json, text/event-stream"}

    def post(method: str, params: object) -> Any:
        body = {"jsonrpc": "2.0", "id": 1, "method": method, "params": params}
        return served.request("POST", "/mcp", body, headers, served.config.mcp_port)

    hello = {"protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": {"name": "a", "version": "1"}}
    headers |= {"Mcp-Session-Id": post("initialize", hello).headers["Mcp-Session-Id"], **to_headers(terms)}
    text = post("tools/call", {"name": "query", "arguments": {"query": "RETURN 1"}}).body.decode()
    result = json.loads(text[text.index("{") :]).get("result", {})
    if "structuredContent" not in result:
        return text
    assert (
        not served.server.endpoint.route.status().member
        or result["_meta"]["memoradb/bookmark"] == served.database.storage.position
    )
    return ""


READS = {
    "wire": by_wire,
    "mcp": by_mcp,
    "query": partial(by_http, "POST", "/query", {"query": "RETURN 1"}),
    "items": partial(by_http, "GET", "/api/v1/nodes/1", None),
    "memory": partial(by_http, "POST", "/api/v1/memory/recall", {"question": "tea"}),
    "changes": partial(by_http, "GET", "/api/v1/changes", None),
    "schema": partial(by_http, "GET", "/api/v1/schema", None),
}

LEVELS = [  # level, bookmark; the error on a single node or with a majority, and the error without one
    ("bookmark", 1, "", ""),
    ("bookmark", 0, "", "cannot confirm"),
    ("bookmark", 10**9, "no bookmark", "cannot confirm"),
    ("bookmark", -1, "no bookmark", "no bookmark"),
    ("linearizable", 0, "", "cannot confirm"),
    ("stale:1001", 0, "", ""),
    ("stale:999", 0, "", "cannot confirm"),
    ("stale", 0, "", ""),
    ("fresh", 0, "no read level", "no read level"),
]


@pytest.mark.parametrize("protocol", READS)
def test_every_protocol_honours_every_level(servers: tuple[Served, Served], member: Served, protocol: str) -> None:
    for level, bookmark, connected, alone in LEVELS:
        for served, majority, error in (
            (servers[0], True, connected),
            (member, True, connected),
            (member, False, alone),
        ):
            member_of(member).has_majority = majority
            found = READS[protocol](served, RequestOptions(level, bookmark, hold_ms=60_000 if majority else 1))
            assert error in found if error else not found, (level, bookmark, majority)


@pytest.mark.parametrize(
    ("path", "body"),
    [
        ("/query", {"query": "CREATE (:Item {id: 1})"}),
        ("/api/v1/transactions", {}),
    ],
)
def test_a_deposed_leader_does_not_pass_its_state_off_as_current(member: Served, path: str, body: object) -> None:
    member_of(member).has_majority = False
    assert member.request("POST", path, body, {"MemoraDB-Hold-Ms": "1"}).json()["error"] == "NotLeader"


@pytest.mark.parametrize("url", ["wire_url", "http_url"])
def test_a_client_takes_its_first_bookmark_from_a_result_and_not_from_a_greeting_or_an_error(
    member: Served, url: str
) -> None:
    with memoradb.connect(getattr(member, url)) as client:
        with pytest.raises(errors.MemQLError):
            client.execute("RETURN 1 / 0", read="stale")
        assert connection_of(client).bookmark == 0
        assert client.bookmark == member.database.storage.position  # which is where new changes begin
        client.execute("RETURN 1")
        assert connection_of(client).bookmark == member.database.storage.position


def test_a_transaction_that_only_reads_adds_nothing_to_the_log(member: Served) -> None:
    position = member.database.storage.position
    with memoradb.connect(member.wire_url) as client:
        client.transaction(lambda tx: tx.execute("MATCH (n) RETURN count(n)"))
    assert member.database.storage.position == position


def test_a_follower_that_cannot_forward_names_the_leader(member: Served) -> None:
    member_of(member).__init__(leader=2, leading=0)
    answer = member.request("POST", "/query", {"query": "CREATE ()"}, {"MemoraDB-Hold-Ms": "1"})
    assert (answer.status, answer.json()["address"]) == (503, "memoradb://member2")
    assert "had no effect" in answer.json()["hint"]
    assert member.query("CREATE ()", timeout_ms=1).json()["error"] == "DeadlineExceeded"


@pytest.mark.parametrize(
    "query", ["MATCH (n:Late) SET n.x = 1", "MATCH (n:Late) WITH count(n) AS c CREATE ({x: 1 / c})"]
)
def test_a_first_attempt_that_arrives_after_its_retry_has_no_effect(either: Served, query: str) -> None:
    either.query("MATCH (n:Late) DELETE n")
    retry = either.request("POST", "/query", {"query": query}, to_headers(RequestOptions(key="late", repeated=True)))
    position = either.query("CREATE (:Late)").json()["summary"]["position"]
    first = either.request("POST", "/query", {"query": query}, to_headers(RequestOptions(key="late")))
    assert (first.status, either.database.storage.position) == (retry.status, position)


@pytest.mark.parametrize(
    ("path", "body", "other", "count"),
    [
        (
            "/query",
            {"query": "CREATE (n:Keyed {a: $a}) RETURN id(n), rand()", "parameters": {"a": 1}},
            {"parameters": {"a": 2}},
            "(:Keyed)",
        ),
        ("/api/v1/edges", {"from": 1, "to": 1, "kind": "owns"}, {"to": 2}, "()-[:OWNS]->()"),
        ("/api/v1/memory/store", {"content": "Ada keeps bees"}, {"content": "Bo rows"}, "(:Memory|Episode)"),
    ],
)
def test_every_server_answers_a_repeated_key_as_the_first_time(either: Served, path, body, other, count) -> None:
    first, second, reused = (
        either.request("POST", path, one, {"Idempotency-Key": "k"}).json() for one in (body, body, body | other)
    )
    for answer in (first, second):
        answer.get("summary", {}).update(time_ms=0, compile_ms=0)
    assert first == second and "already used" in reused["detail"]
    assert either.database.execute(f"MATCH {count} RETURN count(*)").value() == 1


def test_a_repeated_commit_returns_the_first_one_and_an_unknown_one_is_ruled_out(either: Served) -> None:
    name = either.request("POST", "/api/v1/transactions", {}).json()["id"]
    either.query("CREATE (:Once)", transaction=name)
    first, second, unknown = (
        either.request("POST", f"/api/v1/transactions/{one}/commit", {}, {"Idempotency-Key": key}).json()
        for one, key in ((name, "c"), (name, "c"), ("other", "d"))
    )
    assert (first["status"], second, unknown["error"]) == ("ok", first, "TransactionLost")


def test_the_plan_and_not_the_text_says_what_a_statement_needs(member: Served) -> None:
    class Operator:
        def status(self, check):
            return {"cluster": "c", "member": 1, "format": 1, "members": []} | dict.fromkeys(
                ("leader", "term", "problem")
            )

    member.database.query_engine.procedures.further["cluster"] = partial(procedures, Operator())
    member_of(member).__init__(has_majority=False, committed=0)
    ask = partial(member.request, "POST", "/query", headers={"MemoraDB-Hold-Ms": "1"})
    assert ask({"query": "// who leads?\nCALL cluster.status()"}).status == 200
    assert ask({"query": "RETURN 'CALL cluster.status()'"}).json()["error"] == "NotLeader"
    plans = [member.database.query_engine.execute(f"EXPLAIN {text}").plan for text in PLANS]
    assert [(plan.reads_files, plan.restart is Restart.ANY_TIME) for plan in plans] == list(PLANS.values())


PLANS = {
    "CREATE (:Note {text: 'how to load csv files, and call an index'})": (False, True),
    "CALL () { LOAD /* a */ CSV FROM 'a' AS row RETURN row } RETURN row": (True, False),
    "CALL () { RETURN 1 AS one } RETURN one": (False, True),
    "RETURN EXISTS { CALL db.labels() YIELD label RETURN label }": (False, False),
    "CALL db.index.vector.queryNodes('v', 1, [1.0])": (False, True),
    "CALL db.index.fulltext.queryNodes('t', 'a') YIELD node SET node.seen = true": (False, True),
    "CALL db.awaitIndexes() CALL db.index.fulltext.queryNodes('t', 'a') YIELD node RETURN node": (False, False),
    "CALL db.index.fulltext.queryNodes(apoc.cypher.runFirstColumnSingle('RETURN 1', {}), 'a')": (False, False),
    "SHOW TRANSACTIONS": (False, False),
    "CREATE INDEX FOR (n:A) ON (n.a)": (False, False),
    "CALL () { CREATE () } IN TRANSACTIONS": (False, False),
}


def test_a_client_that_slept_longer_than_requests_are_remembered_still_writes(member: Served) -> None:
    with memoradb.connect(member.wire_url) as client:
        table: Any = member.database.storage.store.requests
        table.floor = member.query("CREATE ()").json()["summary"]["position"]
        assert client.execute("CREATE ()").summary.position == table.floor + 1
    forgotten = to_headers(RequestOptions(key="old", after=1, repeated=True, hold_ms=1))
    assert member.request("POST", "/query", {"query": "CREATE ()"}, forgotten).json()["error"] == "OutcomeUnknown"


def test_a_group_waits_for_as_many_writes_as_the_last_one_had() -> None:
    async def scenario() -> None:
        member: Any = Member()
        group = GroupCommit(member)
        for writes, waits in ((1, False), (3, False), (2, True), (1, False), (1, True)):
            for _ in range(writes):
                group.join(0)
            await asyncio.sleep(0)
            assert member.is_gathering == waits
        await eventually_async(lambda: not member.is_gathering)

    asyncio.run(scenario())

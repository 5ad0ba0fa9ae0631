"""Who may operate a cluster, over procedures and routes."""

import re
from pathlib import Path

import pytest

import memoradb
from memoradb.cluster.management.bootstrap import init
from memoradb.cluster.management.status import working_voters
from memoradb.cluster.member import open_member
from memoradb.core.errors import DiskFull, MemQLError
from memoradb.server.access.tokens import add_token
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from tests.ports import free_port
from tests.server.served import Served, serve
from tests.waiting import eventually

COMMANDS = {"transfer": "", "drain": 1, "resume": 1, "remove": 1, "replace": 1, "finalize": "", "verify": ""}
FULL = {"Authorization": "Bearer full"}


@pytest.fixture(scope="module")
def member(tmp_path_factory):
    path = str(tmp_path_factory.mktemp("member"))
    init(path, f"127.0.0.1:{free_port()}")
    config = ServerConfig(http_port=free_port(), wire_port=free_port(), mcp_port=free_port(), token="full")
    with open_member(path).database as database, running(database, config) as server:
        served = Served(database, server)
        eventually(lambda: served.request("GET", "/api/v1/health").status == 200)
        yield served


def test_a_read_only_token_sees_the_status_and_changes_nothing(member):
    secret = add_token(member.database.path, "reader", read_only=True)
    reader = {"Authorization": f"Bearer {secret}"}
    assert member.request("GET", "/api/v1/cluster").status == 401
    assert member.request("GET", "/api/v1/cluster", None, reader).json()["leader"] == 1
    with memoradb.connect(member.wire_url, token=secret) as client:
        for name, number in COMMANDS.items():
            answer = member.request("POST", f"/api/v1/cluster/{name}", {"member": 1} if number else {}, reader)
            assert answer.json()["code"].endswith("AccessMode")
            with pytest.raises(MemQLError, match="write access"):
                client.execute(f"CALL cluster.{name}({number})")


def test_a_model_cannot_operate_the_cluster(member):
    headers = FULL | {"Content-Type": "application/json", "Accept": "application/json, text/event-stream"}

    def post(method, **params):
        body = {"jsonrpc": "2.0", "id": 1, "method": method, "params": params}
        return member.request("POST", "/mcp", body, headers, member.config.mcp_port)

    hello = post("initialize", protocolVersion="2025-06-18", capabilities={}, clientInfo={"name": "m", "version": "1"})
    headers["Mcp-Session-Id"] = hello.headers["Mcp-Session-Id"]
    for name, number in (COMMANDS | {"status": ""}).items():
        answer = post("tools/call", name="query", arguments={"query": f"CALL cluster.{name}({number})"})
        assert b"A model cannot" in answer.body


def test_a_command_is_no_part_of_a_transaction(member):
    with pytest.raises(MemQLError, match="cannot write"):
        member.database.execute("CREATE (n) WITH n CALL cluster.resume(1) YIELD message RETURN message")
    with member.database.transaction() as transaction, pytest.raises(MemQLError, match="part of a transaction"):
        transaction.execute("CALL cluster.resume(1)")


def test_routes_refuse_bad_requests(member):
    bodies = [{"member": 1}, {"member": 2}, {}, {"member": "1"}, {"member": -1}, {"member": None}, {"id": 1}]
    answers = [member.request("POST", "/api/v1/cluster/resume", body, FULL) for body in bodies]
    assert [answer.status for answer in answers] == [200, 409, 400, 400, 400, 400, 400]
    assert not any(b"not a member" in answer.body for answer in answers)
    with serve() as single:
        assert b"not a member" in single.request("GET", "/api/v1/cluster").body


def test_the_manual_defines_the_metrics_of_a_member(member):
    manual = (Path(__file__).parents[3] / "docs/operating/cluster-operations.md").read_text("utf-8")
    metrics = member.request("GET", "/api/v1/metrics", None, FULL).json()
    assert {name for name in metrics if name.startswith("cluster_")} == set(re.findall(r"`(cluster_\w+)`", manual))


def test_a_member_that_refuses_writes_is_not_ok_but_still_works(member, monkeypatch):
    def status():
        return member.request("GET", "/api/v1/cluster", None, FULL).json()

    space = member.database.storage.space
    with monkeypatch.context() as patched:
        patched.setattr(space, "unsaved_bytes", lambda: 1 << 60)  # the reserve itself is free
        space.look()
        with pytest.raises(DiskFull):
            member.database.execute("CREATE (:Refused)")
        eventually(lambda: status()["members"][0]["state"] == "full")
        assert "no writes but deletes" in status()["members"][0]["problem"] and working_voters(status()) == 1
        assert member.request("GET", "/api/v1/health").status == 200
    eventually(lambda: status()["members"][0]["state"] == "ok")

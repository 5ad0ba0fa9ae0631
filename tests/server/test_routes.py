"""Where the routes send a statement. The engine and the cluster are scripted."""

import asyncio
from unittest.mock import AsyncMock, MagicMock, Mock

import pytest

from memoradb.core.caller import Caller
from memoradb.core.errors import NotLeader
from memoradb.core.origin import Origin
from memoradb.server import local_route
from memoradb.server.cluster import route as cluster_route
from memoradb.server.request import Request


@pytest.mark.parametrize(
    ("commits", "fields", "is_recorded"),
    [
        ("wait", {}, True),
        ("refuse", {}, False),
        ("wait", {"transaction": 1}, False),
        ("wait", {"read_only": True}, False),
        ("wait", {"origin": None}, False),
    ],
)
def test_the_id_of_a_request_is_recorded_only_if_it_can_commit_here(monkeypatch, commits, fields, is_recorded):
    write, core = AsyncMock(), MagicMock()
    core.transactions.use.return_value.__enter__.return_value.origin = None
    monkeypatch.setattr(local_route, "Write", lambda *_: write)
    monkeypatch.setattr(local_route, "is_short", lambda result: True)
    request = Request("CREATE ()", **{"origin": Origin(request="once")} | fields)
    asyncio.run(local_route.LocalRoute(core, AsyncMock(), commits).run(Caller(), request, Mock(), Mock()))
    assert write.statement.called is is_recorded


@pytest.mark.parametrize(
    ("is_forwarded", "read_only", "tries", "writes"), [(False, False, 1, 2), (True, False, 0, 2), (True, True, 2, 0)]
)
def test_a_member_tries_a_statement_itself_unless_it_is_known_to_write(
    monkeypatch, is_forwarded, read_only, tries, writes
):
    local = AsyncMock()
    local.run.side_effect = None if read_only else NotLeader("It writes.")
    monkeypatch.setattr(cluster_route, "LocalRoute", lambda *_: local)
    monkeypatch.setattr(cluster_route, "Gateway", Mock())
    route = cluster_route.ClusterRoute(Mock(), Mock(), Mock())
    route._freshen_for, route._write = AsyncMock(), AsyncMock()
    for _ in range(2):
        asyncio.run(route.run(Caller(is_forwarded=is_forwarded), Request("text", read_only=read_only), Mock(), Mock()))
    assert (local.run.call_count, route._write.call_count) == (tries, writes)

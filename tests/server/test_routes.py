"""Where the routes send a statement. The cluster is scripted."""

import asyncio
from contextlib import closing
from unittest.mock import AsyncMock, Mock

import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.errors import NotLeader
from memoradb.core.origin import Origin
from memoradb.server.cluster import route as cluster_route
from memoradb.server.config import ServerConfig
from memoradb.server.endpoint import Endpoint
from memoradb.server.request import Request
from memoradb.server.session import Session


@pytest.mark.parametrize(
    ("text", "fields", "is_recorded"),
    [
        ("CREATE ()", {}, True),
        ("CREATE ()", {"transaction": 1}, False),
        ("RETURN 1", {"read_only": True}, False),
        ("CREATE ()", {"origin": None}, False),
    ],
)
def test_the_id_of_a_request_is_recorded_only_if_it_commits(text, fields, is_recorded):
    async def outcome(session):
        await session.begin(Request(transaction=1))
        await session.run(Request(text, **{"origin": Origin(request="once")} | fields), lambda result: None)
        session.rollback(1)
        return await session.outcome("once")

    with memoradb.open() as database, closing(Endpoint(database, ServerConfig())) as endpoint:
        assert (asyncio.run(outcome(Session(endpoint, "test"))) is not None) is is_recorded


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

"""A client that comes through a relay: what it leaves behind when it vanishes."""

from __future__ import annotations

import asyncio
import json
from socket import socketpair

import memoradb
from memoradb.server.config import ServerConfig
from memoradb.server.mcp.relay import Client
from memoradb.server.session import SessionCore
from tests.server.served import LONG

META = {
    "io.modelcontextprotocol/protocolVersion": "2026-07-28",
    "io.modelcontextprotocol/clientCapabilities": {},
    "io.modelcontextprotocol/clientInfo": {"name": "a test", "version": "1"},
}


def request(id: int, method: str, **params: object) -> bytes:
    """A request of the newest protocol, which needs no greeting."""
    return (
        json.dumps({"jsonrpc": "2.0", "id": id, "method": method, "params": {"_meta": META, **params}}).encode() + b"\n"
    )


def test_a_client_that_vanishes_in_the_middle_of_a_call_stops_its_statement() -> None:
    from memoradb.server.mcp.stream import serve

    async def vanish(core: SessionCore) -> None:
        ours, theirs = socketpair()
        theirs.setblocking(False)
        serving = asyncio.create_task(serve(core, theirs))
        ours.sendall(Client(session="s").line + request(1, "tools/call", name="query", arguments={"query": LONG}))
        while not core.running:
            await asyncio.sleep(0.001)
        ours.close()
        await asyncio.wait_for(serving, 10)
        theirs.close()
        while core.running:
            await asyncio.sleep(0.001)

    with memoradb.open() as database:
        core = SessionCore(database, ServerConfig())
        asyncio.run(vanish(core))
        core.close()

"""MCP's messages as they are sent on a stream."""

from __future__ import annotations

import json

META = {
    "io.modelcontextprotocol/protocolVersion": "2026-07-28",
    "io.modelcontextprotocol/clientCapabilities": {},
    "io.modelcontextprotocol/clientInfo": {"name": "a test", "version": "1"},
}


def request(id: int, method: str, **params: object) -> bytes:
    """Encode a request in the newest protocol version, which needs no handshake."""
    return (
        json.dumps({"jsonrpc": "2.0", "id": id, "method": method, "params": {"_meta": META, **params}}).encode() + b"\n"
    )

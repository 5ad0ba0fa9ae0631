"""A request's time limit holds while it is decoded."""

from typing import Any

import msgspec
import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.errors import DeadlineExceeded
from memoradb.server.transport import decoding
from memoradb.server.transport.envelope import json_timeout
from tests.server.served import Served

LARGE = {"numbers": list(range(200_000)), "wide": {str(i): [i] for i in range(20_000)}, "timeout_ms": 1}


@pytest.mark.parametrize("body", [{"timeout_ms": 7, "p": LARGE}, {"p": LARGE, "timeout_ms": 7, "z": {}}, {"p": LARGE}])
def test_only_the_limit_at_the_top_level_is_found(body: dict[str, Any]) -> None:
    assert json_timeout(msgspec.json.encode(body)) == body.get("timeout_ms")
    assert decoding.short_fields(msgspec.msgpack.encode(body)) == body | {"p": None}


def test_decoding_stops_at_the_limit_and_the_connection_goes_on(
    served: Served, monkeypatch: pytest.MonkeyPatch
) -> None:
    clock, whole, finished = ManualClock(), decoding._Reader.whole, []

    def slow(reader: Any) -> Any:
        clock.advance(2 * 10**9)
        finished.append(whole(reader))
        return finished[-1]

    monkeypatch.setattr(served.database.query_engine, "clock", clock)
    monkeypatch.setattr(decoding._Reader, "whole", slow)
    assert served.request("POST", "/query", {"query": "RETURN 1", "parameters": LARGE, "timeout_ms": 999}).status == 504
    for url in (served.http_url, served.wire_url):
        with memoradb.connect(url) as client:
            with pytest.raises(DeadlineExceeded):
                client.execute("RETURN 1", LARGE, timeout_ms=999)
            assert client.execute("RETURN 1", timeout_ms=999).value() == 1
    assert not finished

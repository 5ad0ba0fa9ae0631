"""Broken-off, stalled and excessive transfers, and odd headers, on every protocol."""

import asyncio
import json
import socket
from contextlib import closing, suppress
from http.client import HTTPConnection

import pytest

from memoradb.core.errors import QueryMemoryExceeded
from memoradb.server.formats.frames import encode_frame
from memoradb.server.formats.messages import Hello, Run, to_frame
from memoradb.server.http import listener
from memoradb.server.mcp.large import attached
from memoradb.server.mcp.lines import Lines
from memoradb.server.running import streaming
from memoradb.server.transport import traffic
from memoradb.server.transport.traffic import Payload, bytes_in_flight
from tests.server.mcp.messages import request
from tests.server.served import serve
from tests.server.ways_in import URLS, connect
from tests.waiting import eventually

PROTOCOLS = ("http", "wire", "mcp")
MCP = {"Content-Type": "application/json", "Accept": "application/json, text/event-stream"}


@pytest.fixture(scope="module")
def served():
    with serve(mcp=True, bolt=True) as found:
        post(found, "mcp", "/mcp", b"{}", {})  # waits until the SDK is loaded
        yield found


def post(served, protocol, path, body, headers):
    with closing(HTTPConnection("127.0.0.1", getattr(served.config, f"{protocol}_port"), timeout=60)) as connection:
        connection.request("POST", path, body, MCP | headers)
        response = connection.getresponse()
        return response.status, response.read()


def dial(served, protocol):
    return socket.create_connection(("127.0.0.1", getattr(served.config, f"{protocol}_port")), timeout=30)


def upload(protocol, query="RETURN 1"):
    parameters = {"x": "x" * 500_000}
    if protocol == "wire":
        return encode_frame(to_frame(Hello())) + encode_frame(to_frame(Run(1, query, parameters)))
    body, path = json.dumps({"query": query, "parameters": parameters}), "mcp" if protocol == "mcp" else "query"
    return f"POST /{path} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()


def rest(connection):
    with suppress(ConnectionError), connection.makefile("rb") as file:
        return file.read()


def is_quiet():
    return not bytes_in_flight() and not traffic.connections


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_a_broken_off_upload_is_freed(served, protocol):
    with dial(served, protocol) as connection:
        connection.sendall(upload(protocol)[:-1])
        eventually(lambda: bytes_in_flight() >= 500_000)
    eventually(is_quiet)


@pytest.mark.parametrize("sent", [5, 200])
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_a_half_sent_request_times_out(served, protocol, sent, monkeypatch):
    monkeypatch.setattr(traffic, "STALL_SECONDS", 0.02)
    with dial(served, protocol) as connection:
        connection.sendall(upload(protocol)[:sent])
        rest(connection)
        eventually(is_quiet)


def test_an_idle_http_connection_is_closed_in_the_end(served, monkeypatch):
    monkeypatch.setattr(traffic, "STALL_SECONDS", 0.02)
    monkeypatch.setattr(listener, "IDLE_SECONDS", 0.01)
    with dial(served, "http") as connection:
        assert not rest(connection)
    eventually(is_quiet)


@pytest.mark.parametrize("protocol", ["http", "wire"])
def test_a_client_that_does_not_read_loses_its_result(served, protocol, monkeypatch):
    with dial(served, protocol) as connection:
        connection.sendall(upload(protocol, "UNWIND range(1, 120) AS i RETURN $x"))
        eventually(lambda: streaming._paused)
        assert bytes_in_flight() < 2_000_000
        monkeypatch.setattr(traffic, "STALL_SECONDS", 0.02)
        with suppress(ConnectionError), connection.makefile("rb") as file:
            file.read(10_000_000)
        eventually(is_quiet)


@pytest.mark.parametrize("protocol", [*PROTOCOLS, "bolt"])
def test_connections_of_all_protocols_count_together(served, protocol, monkeypatch):
    eventually(is_quiet)
    monkeypatch.setattr(traffic, "CONNECTIONS_MAX", 3)
    with dial(served, "http"), dial(served, "wire"), dial(served, "mcp"):
        eventually(lambda: len(traffic.connections) == 3)
        with dial(served, protocol) as fourth:
            assert b"CONNECTIONS_MAX" in rest(fourth)


@pytest.mark.parametrize("url", URLS)
def test_at_the_bound_only_small_messages_and_results_of_writes_pass(served, url):
    large = list(range(50_000))
    with connect(getattr(served, url)) as client:
        with closing(Payload()) as others:
            others.count(traffic.IN_FLIGHT_BYTES_MAX)
            assert len(client.execute("RETURN 1")) == len(client.execute("CREATE () RETURN range(1, 50000)")) == 1
            for query, parameters in (("RETURN range(1, 50000)", {}), ("RETURN 1", {"x": "x" * 20_000_000})):
                with pytest.raises(QueryMemoryExceeded):
                    client.execute(query, parameters)
            assert post(served, "mcp", "/mcp", b" " * 70_000, {})[0] == 503
        assert [row["x"] for row in client.execute("RETURN $x AS x", {"x": large})] == [large]
        eventually(lambda: not bytes_in_flight())


ARGUMENTS = {"query": "RETURN size($x)", "parameters": {"x": [1] * 54_321}}


def test_large_arguments_reach_an_mcp_tool(served):
    headers = {"MCP-Protocol-Version": "2026-07-28", "Mcp-Method": "tools/call", "Mcp-Name": "query"}
    call = request(1, "tools/call", name="query", arguments=ARGUMENTS)
    assert b"54321" in post(served, "mcp", "/mcp", call, headers)[1]
    for body in (call[:-9], request(1, "tools/call", other=ARGUMENTS), b"[" * 99_999):
        assert post(served, "mcp", "/mcp", body, headers)[0] == 400


def test_a_relays_large_line_bypasses_the_sdk_and_a_half_sent_one_times_out(monkeypatch):
    async def talk(ours, theirs):
        call = request(1, "tools/call", name="query", arguments=ARGUMENTS)
        with Lines(theirs, is_joined=True) as lines:
            line, _ = await asyncio.gather(anext(lines), asyncio.to_thread(ours.sendall, call + b"{"))
            assert len(line) < 1_000
            assert attached(json.loads(line)["params"]["arguments"])[0] == ARGUMENTS
            monkeypatch.setattr(traffic, "STALL_SECONDS", 0)
            assert await anext(lines, None) is None

    ours, theirs = socket.socketpair()
    with ours, theirs:
        theirs.setblocking(False)
        asyncio.run(talk(ours, theirs))


ODD = ("[", "]", "[::1", "[x]", "[1]", "", ":", "é", "a@localhost", "localhost:x", "localhost:1@b", "a:" + "9" * 5000)
ODD_HEADERS = [{"Host": odd} for odd in ODD] + [{"Origin": f"http://{odd}"} for odd in (*ODD, "127.0.0.1:3000")]
ROUTES = (("http", "/query"), ("http", "/nothing"), ("mcp", "/mcp"), ("mcp", "/mcp/"))


def test_odd_hosts_and_origins_and_other_local_ports_are_refused(served, caplog):
    with serve(mcp=True, token="t") as with_token:
        for headers in ODD_HEADERS:
            for route in ROUTES:
                assert post(served, *route, None, headers)[0] in ((403,) if "Origin" in headers else (400, 403, 421))
                assert post(with_token, *route, None, headers | {"Authorization": "Bearer t"})[0] < 500
    assert not [record for record in caplog.records if record.exc_info]

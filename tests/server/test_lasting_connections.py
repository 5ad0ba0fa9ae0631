"""Neither side waits for ever for the other, and idle clients cannot take the database's file descriptors."""

import json
import socket
import subprocess
import sys
from contextlib import ExitStack, closing, suppress

import pytest

import memoradb
from memoradb.server.app import listening_socket
from memoradb.server.bolt import listener
from memoradb.server.bolt.unpacking import unpack
from tests.ports import free_port
from tests.server.bolt import raw_client
from tests.server.served import LONG, serve
from tests.waiting import eventually


def test_bolt_names_a_timeout_and_sends_empty_chunks_only_between_messages(monkeypatch):
    monkeypatch.setattr(listener, "KEEP_ALIVE_SECONDS", 0.001)
    with serve(bolt=True) as served, closing(raw_client.Client(served, raw_client.HANDSHAKE)) as client:
        client.send(raw_client.HELLO, raw_client.LOGON)
        assert unpack(client.receive())[1][0]["hints"] == {"connection.recv_timeout_seconds": 60}
        client.receive()
        assert client.value("RETURN $x", x="x" * 9_000_000) == "x" * 9_000_000
        client.send(raw_client.run(LONG))
        assert client.file.read(6) == bytes(6)
        client.send(raw_client.RESET)
        assert client.failure() == "Neo.ClientError.Transaction.Terminated"


def test_accepted_sockets_have_tcp_keep_alive():
    with listening_socket("127.0.0.1", 0) as server, socket.create_connection(server.getsockname()):
        server.settimeout(30)
        with server.accept()[0] as accepted:
            assert accepted.getsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE)


@pytest.mark.parametrize("header", [b"", b"Connection: keep-alive\r\n"])
def test_a_streamed_result_for_http_1_0_ends_with_its_connection(served, header):
    body = json.dumps({"query": "UNWIND range(1, 300000) AS i RETURN i"}).encode()
    with socket.create_connection(("127.0.0.1", served.config.http_port), 20) as client:
        client.sendall(b"POST /query HTTP/1.0\r\n%bContent-Length: %d\r\n\r\n%b" % (header, len(body), body))
        head, _, rest = b"".join(iter(lambda: client.recv(1 << 20), b"")).partition(b"\r\n\r\n")
    assert b"keep-alive" not in head.lower() and len(json.loads(rest)["rows"]) == 300_000


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no such limit")
def test_more_idle_clients_than_open_files_are_refused_and_writes_go_on(tmp_path):
    http, wire = free_port(), free_port()
    command = ["sh", "-c", 'ulimit -n 256 && exec "$@"', "sh", sys.executable, "-m", "memoradb", "serve"]
    command += [f"--data={tmp_path / 'data'}", f"--http-port={http}", f"--wire-port={wire}", "--mcp-port=0"]

    def is_listening():
        with suppress(OSError), socket.create_connection(("127.0.0.1", wire)):
            return True

    with ExitStack() as stack:
        log = stack.enter_context((tmp_path / "log").open("w"))
        process = stack.enter_context(subprocess.Popen([*command, "--bolt-port=0"], stdout=log, stderr=log))
        stack.callback(process.terminate)
        eventually(is_listening)
        client = stack.enter_context(memoradb.connect(f"memoradb://127.0.0.1:{wire}"))
        client.execute("CREATE ()")
        idle = [stack.enter_context(socket.create_connection(("127.0.0.1", port), 30)) for port in [http, wire] * 150]
        assert all(b"ulimit -n" in connection.recv(4_096) for connection in idle[-2:])
        client.execute("CREATE ()")
        client.execute("CALL db.checkpoint()")
    assert "Too many open files" not in (tmp_path / "log").read_text()

"""What the HTTP client makes of a proxy's own answers."""

import itertools
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

import memoradb
from memoradb.core.errors import ConnectionLost, RemoteProtocolError


class Proxy(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if status := next(self.server.failures, None):
            self.send_error(status, explain="its own page")
            return
        headers = {name: value for name, value in self.headers.items() if name != "Host"}
        answer = self.server.upstream.request(self.command, self.path, body, headers)
        self.send_response(answer.status)
        self.send_header("Content-Type", answer.headers["Content-Type"])
        self.end_headers()
        self.wfile.write(answer.body)

    do_GET = do_POST

    def log_message(self, *arguments):
        pass


@pytest.fixture(scope="module")
def proxy():
    with HTTPServer(("127.0.0.1", 0), Proxy) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.shutdown()


@pytest.mark.parametrize("request_of", [lambda db: db.execute("CREATE ()"), lambda db: list(db.changes(0))])
@pytest.mark.parametrize(
    ("status", "error", "cause"),
    [
        *((status, ConnectionLost, "no answer from") for status in (500, 502, 503, 522)),
        (504, ConnectionLost, "stopped waiting"),
        (301, RemoteProtocolError, "https://"),
        (401, RemoteProtocolError, "credentials"),
        (413, RemoteProtocolError, "too large"),
        (429, RemoteProtocolError, "rate"),
        *((status, RemoteProtocolError, "no MemoraDB server") for status in (200, 404)),
    ],
)
def test_a_status_names_its_likely_cause(proxy, request_of, status, error, cause):
    proxy.failures = itertools.repeat(status)
    url = f"http://127.0.0.1:{proxy.server_port}"
    with memoradb.connect(url, retry_seconds=0.001) as db, pytest.raises(error, match=cause) as raised:
        request_of(db)
    assert "its own page" not in str(raised.value)


@pytest.mark.parametrize(
    "request_of",
    [
        lambda db: db.execute("RETURN 1"),
        lambda db: db.transaction(lambda transaction: transaction.execute("RETURN 1")),
        lambda db: db.begin().rollback(),
        lambda db: list(db.changes(0)),
    ],
)
def test_any_first_request_waits_for_a_server_behind_the_proxy(proxy, served, request_of):
    proxy.failures, proxy.upstream = iter([502, 503]), served
    with memoradb.connect(f"http://127.0.0.1:{proxy.server_port}") as db:
        request_of(db)
    assert not list(proxy.failures)

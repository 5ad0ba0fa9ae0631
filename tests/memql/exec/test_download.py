"""LOAD CSV reads from the allowed hosts, whole or not at all, and asks no other host for anything."""

import gzip
import ssl
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

import memoradb
from memoradb.core.errors import ArgumentError, DeadlineExceeded
from memoradb.memql.exec.scans.download import check_allowed
from tests.server.certificates import certify
from tests.server.served import serve
from tests.sharing.elsewhere import open_elsewhere

LOAD = "LOAD CSV WITH HEADERS FROM $url AS row RETURN count(*), max(toInteger(row.n))"
BODY = ("n\n" + "".join(f"{n}\n" for n in range(20_000))).encode()
FILES = {"/a%20b.csv": BODY, "/a.gz": gzip.compress(BODY), "/cut": BODY, "/page": b"<!doctype html><html>"}


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.asked.append(self.path)
        if self.path == "/silent":
            self.server.done.wait()
        elif self.path.startswith("/to/") or self.path == "/loop":
            self.send_response(302)
            self.send_header("Location", self.path.removeprefix("/to/"))
            self.end_headers()
        elif self.path in FILES:
            self.send_response(200)
            self.send_header("Content-Type", "text/html")
            self.send_header("Content-Length", str(len(FILES[self.path]) + (self.path == "/cut")))
            self.end_headers()
            self.wfile.write(FILES[self.path])
        else:
            self.send_error(404)

    def log_message(self, *_):
        pass


@contextmanager
def hosted(files):
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*files.values())
        server.socket = context.wrap_socket(server.socket, server_side=True)
        server.asked, server.done, server.host = [], threading.Event(), f"127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield server
        finally:
            server.done.set()
            server.shutdown()


@pytest.fixture
def files(tmp_path, monkeypatch):
    made = certify(tmp_path / "tls")
    monkeypatch.setenv("SSL_CERT_FILE", made["tls_certificate"])
    monkeypatch.setenv("no_proxy", "*")
    return made


@pytest.fixture
def site(files):
    with hosted(files) as server:
        yield server


@pytest.fixture
def db(site):
    with memoradb.open(None, import_hosts=[site.host]) as opened:
        yield opened


@pytest.mark.parametrize("path", ["/a b.csv", "/a.gz", "/to//a.gz"])
def test_an_allowed_host_is_read(db, site, path):
    assert db.execute(LOAD, {"url": f"https://{site.host}{path}"}).rows == [(20_000, 19_999)]


@pytest.mark.parametrize(
    ("path", "cause"),
    [("/cut", "before the end"), ("/none", "answers 404"), ("/loop", "without end"), ("/page", "is a web page")],
)
def test_what_is_not_the_whole_file_is_refused_and_writes_nothing(db, site, path, cause):
    with pytest.raises(ArgumentError, match=cause):
        db.execute("LOAD CSV FROM $url AS row CREATE ()", {"url": f"https://{site.host}{path}"})
    assert db.execute("MATCH (n) RETURN count(n)").value() == 0


def test_no_other_host_is_asked_by_default_or_after_a_redirect(db, site, files):
    with hosted(files) as other, memoradb.open(None) as plain:
        for database, url in [
            (plain, f"https://{other.host}/a.gz"),
            (db, f"https://{site.host}/to/https://{other.host}/a.gz"),
            (db, f"https://{site.host}/to/http://{site.host}/a.gz"),
            (db, f"https://{site.host}@{other.host}/a.gz"),
        ]:
            with pytest.raises(ArgumentError, match=r"not on an allowed host|not of the form"):
                database.execute(LOAD, {"url": url})
        assert other.asked == [] and "/a.gz" not in site.asked


@pytest.mark.parametrize(
    ("host", "is_allowed"),
    [
        *((host, True) for host in ("a.example", "A.Example:443", "x.y.b.example", "c.example:8443")),
        *((host, False) for host in ("b.example", "xb.example", "a.example.org", "a.example:444", "c.example")),
    ],
)
def test_hosts_match_by_whole_name_and_port(host, is_allowed):
    url, hosts = f"https://{host}/a", "a.example, *.b.example,c.example:8443"
    if is_allowed:
        check_allowed(url, hosts, url)
    else:
        with pytest.raises(ArgumentError, match="not on an allowed host"):
            check_allowed(url, hosts, url)


def test_an_unknown_certificate_is_refused(db, site, tmp_path, monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", certify(tmp_path / "other")["tls_certificate"])
    with pytest.raises(ArgumentError, match="certificate"):
        db.execute(LOAD, {"url": f"https://{site.host}/a.gz"})


def test_a_silent_host_does_not_outlast_the_time_limit(db, site):
    with pytest.raises(DeadlineExceeded):
        db.execute(LOAD, {"url": f"https://{site.host}/silent"}, timeout_ms=100)


def test_clients_have_the_servers_hosts_and_joined_processes_their_own(site, tmp_path):
    given = {"url": f"https://{site.host}/a.gz"}
    with serve(import_hosts=site.host) as served, memoradb.connect(served.wire_url) as client:
        assert client.execute(LOAD, given).rows == [(20_000, 19_999)]
    with memoradb.open(tmp_path / "db") as holder:
        with pytest.raises(ArgumentError, match="allowed host"):
            holder.execute(LOAD, given)
        with open_elsewhere(tmp_path / "db", import_hosts=site.host) as joined:
            assert joined.execute(LOAD, given).rows == [(20_000, 19_999)]

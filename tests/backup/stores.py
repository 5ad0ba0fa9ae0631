"""Object stores on loopback: moto, and a small imitation of S3 that fails on request."""

from __future__ import annotations

import json
import ssl
import threading
import time
from base64 import b64encode
from collections.abc import Generator, Iterator
from contextlib import closing, contextmanager, suppress
from datetime import UTC, datetime, timedelta
from hashlib import sha256
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from ipaddress import ip_address
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit
from xml.etree import ElementTree

from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from memoradb.fuzz.processes.store import KEY_ID, SECRET, running_store
from tests.end_to_end import processes
from tests.ports import free_port
from tests.windows.skips import skip_under_wine


@contextmanager
def moto() -> Generator[int]:
    """Run moto with an empty bucket named ``bucket``, and yield its port."""
    skip_under_wine("moto is not installed there")
    with running_store() as store:
        yield store.port


@contextmanager
def seaweedfs(program: str, folder: Path) -> Generator[int]:
    """Run SeaweedFS with an empty bucket named ``bucket``, and yield the port of its S3 gateway."""
    identity = {"name": "test", "credentials": [{"accessKey": KEY_ID, "secretKey": SECRET}], "actions": ["Admin"]}
    (folder / "s3.json").write_text(json.dumps({"identities": [identity, {"name": "anonymous", "actions": ["Admin"]}]}))
    ports = {
        f"{part}.port{kind}": free_port() for part in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")
    }
    options = {"ip": "127.0.0.1", "ip.bind": "127.0.0.1", "master.telemetry": "false", "s3.port.iceberg": 0, **ports}
    options |= {"dir": folder, "s3.config": folder / "s3.json", "master.volumeSizeLimitMB": 64, "volume.max": 32}

    def has_bucket() -> bool:
        with suppress(OSError), closing(HTTPConnection("127.0.0.1", ports["s3.port"], timeout=10)) as connection:
            connection.request("PUT", "/bucket")
            return connection.getresponse().status == 200
        return False

    arguments = [program, "server", "-s3", *(f"-{name}={value}" for name, value in options.items())]
    with processes.running(arguments, cwd=folder) as server:
        assert any(has_bucket() or time.sleep(0.2) for _ in range(450)), server.output
        yield ports["s3.port"]


@contextmanager
def running(server):
    with server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


def private_tls(path: Path) -> ssl.SSLContext:
    """Return a context for a server on 127.0.0.1, and write the certificate of its authority to ``path``."""
    key, now = ec.generate_private_key(ec.SECP256R1()), datetime.now(UTC)

    def issue(name: str, extension: x509.ExtensionType) -> bytes:
        issuer, subject = (x509.Name.from_rfc4514_string(f"CN={text}") for text in ("authority", name))
        about = x509.random_serial_number(), now - timedelta(1), now + timedelta(1)
        builder = x509.CertificateBuilder(issuer, subject, key.public_key(), *about).add_extension(extension, False)
        return builder.sign(key, SHA256()).public_bytes(Encoding.PEM)

    chain = issue("store", x509.SubjectAlternativeName([x509.IPAddress(ip_address("127.0.0.1"))]))
    path.write_bytes(chain + key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()))
    (context := ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)).load_cert_chain(path)
    path.write_bytes(issue("authority", x509.BasicConstraints(ca=True, path_length=None)))
    return context


class FaultyStore(ThreadingHTTPServer):
    """Each request takes the next of ``faults``: a status, ``silent``, ``slow``, ``cut``, or ``lost`` (a late 503)."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.objects: dict[str, bytes] = {}
        self.faults: Iterator[int | str] = iter(())
        self.overwrites = False
        self.authorization = ""
        self.checksums = "optional"
        """``required`` as with Object Lock, or ``unknown`` as in some imitations of S3."""
        self.closed = threading.Event()

    def server_close(self) -> None:
        self.closed.set()
        super().server_close()


class _Handler(BaseHTTPRequestHandler):
    server: FaultyStore

    def answer(self) -> None:
        sent, fault = self.rfile.read(int(self.headers["Content-Length"] or 0)), next(self.server.faults, None)
        self.server.authorization = self.headers["Authorization"]
        if fault == "silent":
            self.server.closed.wait()
            return
        if fault == "slow":
            time.sleep(0.1)
        if isinstance(fault, int):  # S3 quotes the request too, with its token
            status, body = fault, f"<Error><Code>Fault</Code><Request>{self.headers}</Request></Error>".encode()
        else:
            status, body = self.effect(sent)
        self.send_response(503 if fault == "lost" else status)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("ETag", '"1"')
        self.send_header("Last-Modified", self.date_time_string())
        with suppress(ConnectionError):
            self.end_headers()
            self.wfile.write(body[:1] if fault == "cut" else body)

    def effect(self, sent: bytes) -> tuple[int, bytes]:
        url, objects = urlsplit(self.path), self.server.objects
        name = url.path.removeprefix("/bucket").lstrip("/")
        if self.command == "PUT":
            checksum = self.headers["x-amz-checksum-sha256"]
            if self.server.checksums == "required" and checksum != b64encode(sha256(sent).digest()).decode():
                return 400, b"<Error><Code>InvalidRequest</Code>Object Lock needs an x-amz-checksum- header</Error>"
            if self.server.checksums == "unknown" and checksum:
                return 400, b"<Error><Code>InvalidArgument</Code>Unsupported header 'x-amz-checksum-sha256'</Error>"
            if name in objects and self.headers["If-None-Match"] and not self.server.overwrites:
                return 412, b""
            objects[name] = sent
            return 200, b""
        if self.command == "POST":
            names = [key.text for key in ElementTree.fromstring(sent).iterfind(".//{*}Key")]
            for name in names:
                objects.pop(name, None)
            deleted = "".join(f"<Deleted><Key>{name}</Key></Deleted>" for name in names)
            return 200, f"<DeleteResult>{deleted}</DeleteResult>".encode()
        if name:
            return (200, objects[name]) if name in objects else (404, b"")
        prefix = dict(parse_qsl(url.query)).get("prefix", "")
        entry = "<Contents><Key>{}</Key><Size>{}</Size><LastModified>2025-01-01T00:00:00Z</LastModified></Contents>"
        entries = (entry.format(key, len(data)) for key, data in sorted(objects.items()) if key.startswith(prefix))
        return 200, f"<ListBucketResult>{''.join(entries)}</ListBucketResult>".encode()

    do_GET = do_PUT = do_POST = answer

    def log_message(self, *_: object) -> None:
        pass

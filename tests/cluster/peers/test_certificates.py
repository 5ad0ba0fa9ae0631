"""Certificates are issued, renewed and checked, and a token admits a new machine."""

import socket
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from memoradb.cluster.peers.joining import answer_joiner, join
from memoradb.core.errors import AuthenticationError, ConfigurationError
from memoradb.server.peers.addresses import PREAMBLE_BYTES, split_address
from memoradb.server.peers.authority import Authority, renew
from memoradb.server.peers.tls import MEMBER, Credentials
from tests.ports import free_port

OURS, THEIRS = Authority.create("ours"), Authority.create("theirs")


def after(**time: int) -> datetime:
    return datetime.now(UTC) + timedelta(**time)


@pytest.fixture
def path(tmp_path: Path) -> str:
    OURS.install(str(tmp_path), 1)
    return str(tmp_path)


def test_only_the_owner_can_read_the_keys(path: str) -> None:
    assert not any(file.stat().st_mode & 0o077 for file in Path(path).rglob("*"))


@pytest.mark.parametrize("hours", [-1, 1, 24])
def test_a_replaced_certificate_is_used_though_its_issuers_clock_differs(path: str, hours: int) -> None:
    credentials = Credentials(path, "ours", 1)
    before = credentials.server
    Path(path, "new").write_bytes(OURS.issue(1, after(hours=hours)))
    Path(path, "new").replace(Path(path, MEMBER))
    assert credentials.server is not before


@pytest.mark.parametrize(("days", "is_renewed"), [(-59, False), (-61, True), (-400, True), (10, True)])
def test_a_certificate_is_renewed_when_it_is_due(path: str, days: int, is_renewed: bool) -> None:
    Path(path, MEMBER).write_bytes(old := OURS.issue(1, after(days=days)))
    renew(path, 1)
    assert (Path(path, MEMBER).read_bytes() != old) == is_renewed
    Credentials(path, "ours", 1)


UNUSABLE = {
    "another cluster's": THEIRS.issue(1),
    "is for member 2": OURS.issue(2),
    "has expired": OURS.issue(1, after(days=-91)),
    "cannot use": OURS.issue(1)[:400],
}


@pytest.mark.parametrize("reason", UNUSABLE)
def test_an_unusable_certificate_stops_a_start_but_not_a_running_member(
    path: str, reason: str, caplog: pytest.LogCaptureFixture
) -> None:
    credentials = Credentials(path, "ours", 1)
    before = credentials.client
    Path(path, MEMBER).write_bytes(UNUSABLE[reason] + b"\n" * 20)
    assert credentials.client is before
    assert reason in caplog.text
    with pytest.raises(ConfigurationError, match=reason):
        Credentials(path, "ours", 1)


def joined(path: str, token: str, shown: Authority = OURS) -> tuple[Authority, bytes]:
    def serve() -> None:
        with listener.accept()[0] as accepted:
            accepted.recv(PREAMBLE_BYTES)
            answer_joiner(accepted, shown, Credentials(path, "ours", 1), bytes.upper)

    with socket.create_server(("127.0.0.1", port := free_port())) as listener, ThreadPoolExecutor() as pool:
        pool.submit(serve)
        return join(f"127.0.0.1:{port}", token, b"request")


def test_the_token_admits_a_joiner_and_pins_the_authority(path: str) -> None:
    authority, answer = joined(path, OURS.token + "\n")
    assert (authority.cluster, authority.token, answer) == ("ours", OURS.token, b"REQUEST")
    with pytest.raises(AuthenticationError, match="refuses the join token"):
        joined(path, OURS.token[:-32] + "0" * 32)
    with pytest.raises(AuthenticationError, match="for another cluster"):
        joined(path, THEIRS.token)
    with pytest.raises(AuthenticationError, match="a stranger's"):
        joined(path, THEIRS.token, shown=THEIRS)


@pytest.mark.parametrize("text", ["", "host", ":1", "host:0", "host:65536", "::1:7600", "http://host:1", "host:-1"])
def test_what_is_no_address_is_refused(text: str) -> None:
    with pytest.raises(ConfigurationError, match="HOST:PORT"):
        split_address(text)

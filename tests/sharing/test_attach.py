"""Joining a holder, and the errors when that is impossible."""

from __future__ import annotations

import os
import signal
import socket
import subprocess
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import pytest

import memoradb
from memoradb.core.errors import DatabaseLocked, StorageError
from memoradb.core.lock_file import LockFile, read_holder
from memoradb.sharing import attach, call
from memoradb.sharing.greeting import NONCE_BYTES
from memoradb.sharing.holder import holder_of, note
from tests.sharing.elsewhere import open_elsewhere


@pytest.fixture(autouse=True)
def _impatient(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(attach, "LOOKS_MAX", 2)


@pytest.fixture
def store(tmp_path: Path) -> str:
    memoradb.open(tmp_path / "store").close()
    return str(tmp_path / "store")


@contextmanager
def held(store: str, note: str) -> Iterator[None]:
    """Hold a store's lock as another program would."""
    lock = LockFile(f"{store}/lock", note)
    try:
        yield
    finally:
        lock.release()


@pytest.mark.parametrize(
    ("said", "expected"),
    [
        ("", "lets nobody join.*upgrade it, or end it"),
        ("version 9.1\ndoor 2\nport 1", "is MemoraDB 9.1, which is newer than this one.*Upgrade this one"),
        ("version 0.2\ndoor 1\nport 0", "may not open a port.*sandbox"),
        ("exposed yes", "others could read the file `lock`"),
    ],
)
def test_a_holder_that_cannot_be_joined_is_named_with_the_reason(store: str, said: str, expected: str) -> None:
    with held(store, said), pytest.raises(DatabaseLocked, match=f"(?s)^Process {os.getpid()}.*{expected}"):
        memoradb.open(store)
    memoradb.open(store).close()


def test_a_port_where_nobody_listens_is_told(store: str) -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
    with held(store, note(port, "secret")), pytest.raises(DatabaseLocked, match=f"(?s)port {port}.*firewall"):
        memoradb.open(store)


def test_an_impostor_on_the_holders_port_hears_a_random_number_and_no_more(store: str) -> None:
    heard: list[bytes] = []

    def listen() -> None:
        while True:
            try:
                connection, _ = server.accept()
            except OSError:
                return
            with connection:
                connection.sendall(bytes(64))
                heard.append(connection.recv(1_000))
                heard.append(connection.recv(1_000))

    with socket.create_server(("127.0.0.1", 0)) as server, held(store, note(server.getsockname()[1], "secret")):
        thread = threading.Thread(target=listen, daemon=True)
        thread.start()
        with pytest.raises(DatabaseLocked, match="hangs up"):
            memoradb.open(store)
        with suppress(OSError):  # only Linux needs this to end ``accept``, and allows it
            server.shutdown(socket.SHUT_RDWR)
        server.close()
        thread.join()
    assert {len(said) for said in heard} == {NONCE_BYTES, 0}


def test_who_does_not_know_the_secret_is_not_let_in(store: str) -> None:
    with memoradb.open(store):
        holder = holder_of(store)
        assert holder is not None
        with pytest.raises(call.Unreachable):
            call.call(holder._replace(secret="guess"), "wire")
        with pytest.raises(call.Unreachable, match="does not speak `morse`"):
            call.call(holder, "morse")
        # An invalid handshake is disconnected without harm.
        with socket.create_connection(("127.0.0.1", holder.port)) as stranger, suppress(ConnectionResetError):
            stranger.sendall(b"GET / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n" + bytes(100))
            while stranger.recv(1_000):
                pass
        with open_elsewhere(store) as joined:
            assert joined.execute("RETURN 1").value() == 1


@pytest.mark.skipif(os.name == "nt", reason="Windows has no modes")
def test_only_the_owner_can_read_who_holds_a_store_also_where_others_could_before(store: str) -> None:
    lock = Path(store) / "lock"
    lock.chmod(0o644)
    with memoradb.open(store):
        assert lock.stat().st_mode & 0o777 == 0o600 and "secret" in lock.read_text()
    assert lock.read_text() == ""


def test_without_a_port_or_a_private_file_a_store_opens_and_nobody_joins(
    store: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    with monkeypatch.context() as patched:
        patched.setattr("memoradb.core.lock_file._make_private", lambda *_: False)
        with memoradb.open(store) as database:
            assert database.execute("RETURN 1").value() == 1
            assert "secret" not in (read_holder(f"{store}/lock") or "")
            with pytest.raises(DatabaseLocked, match="others could read"):
                open_elsewhere(store)

    class NoSockets:
        """A sandbox."""

        def __init__(self, *_: Any) -> None:
            raise PermissionError("Operation not permitted")

    monkeypatch.setattr("_socket.socket", NoSockets)
    with memoradb.open(store) as database:
        assert database.execute("RETURN 1").value() == 1


FORKED = """
import os, sys, time
import memoradb

database = memoradb.open(sys.argv[1])
if child := os.fork():
    print(child, flush=True)
    sys.stdin.read()
    os._exit(0)  # without closing, as a killed process
else:
    assert database.execute("RETURN 1").value() == 1
    database.close()
    print("closed", flush=True)
    time.sleep(60)
"""


@pytest.mark.skipif(not hasattr(os, "fork"), reason="Windows has no fork")
def test_a_forked_child_keeps_neither_the_lock_nor_the_port(store: str) -> None:
    environment = {**os.environ, "PYTHONPATH": str(Path(memoradb.__file__).parents[1])}
    command = [sys.executable, "-W", "ignore", "-c", FORKED, store]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env=environment) as parent:
        assert parent.stdin is not None and parent.stdout is not None
        said = {parent.stdout.readline(), parent.stdout.readline()}
        assert "closed\n" in said
        (child,) = map(int, said - {"closed\n"})
        try:
            with open_elsewhere(store) as joined:
                joined.execute("CREATE (:Kept)")
                parent.stdin.close()
                parent.wait(20)
                assert joined.execute("MATCH (k:Kept) RETURN count(k)").value() == 1
                assert joined.snapshot().labels() == ["Kept"]  # this process has it now
        finally:
            os.kill(child, signal.SIGKILL)


@pytest.mark.skipif(sys.platform != "linux", reason="Windows and macOS hide that a process is stopped")
def test_a_stopped_holder_is_told_from_a_busy_one(store: str) -> None:
    script = "import memoradb, sys; database = memoradb.open(sys.argv[1]); print(flush=True); sys.stdin.read()"
    environment = {**os.environ, "PYTHONPATH": str(Path(memoradb.__file__).parents[1])}
    command = [sys.executable, "-c", script, store]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=environment) as holder:
        assert holder.stdout is not None
        holder.stdout.readline()
        holder.send_signal(signal.SIGSTOP)
        try:
            with pytest.raises(DatabaseLocked, match=f"(?s)^Process {holder.pid} .*is stopped"):
                memoradb.open(store)
        finally:
            holder.kill()


@pytest.mark.skipif(os.name == "nt", reason="Windows deletes no file that is open")
def test_a_store_that_is_deleted_while_it_is_open_takes_no_more(store: str) -> None:
    import shutil

    with memoradb.open(store) as database:
        shutil.rmtree(store)
        with pytest.raises(StorageError, match="was deleted while it was open"):
            database.execute("CREATE (:Lost)")
        with memoradb.open(store) as new:  # a new, complete database
            assert new.execute("MATCH (n) RETURN count(n)").value() == 0

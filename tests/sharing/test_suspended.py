"""Everything that forwards to a suspended holder says so, and works again when the holder goes on."""

from __future__ import annotations

import json
import os
import signal
import socket
import sys
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

import pytest

import memoradb
from memoradb.core.errors import DatabaseLocked, OutcomeUnknown
from memoradb.sharing import bulk, call
from memoradb.sharing.attach import attach
from memoradb.sharing.holder import holder_of
from memoradb.sharing.listener import BACKLOG, LOOPBACK
from tests.cli.assistant import Assistant
from tests.end_to_end.processes import Ports, running, served

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="Windows and macOS hide that a process is stopped")

HOLDER = "import memoradb, sys, time; db = memoradb.open(sys.argv[1]); print('open', flush=True); time.sleep(600)"
STOPPED = "stopped, by Ctrl-Z or a debugger"


class Held:
    """A store that another process holds."""

    def __init__(self, store: Path, pid: int) -> None:
        self.store, self._pid = store, pid

    @contextmanager
    def suspended(self) -> Iterator[None]:
        os.kill(self._pid, signal.SIGSTOP)
        os.waitpid(self._pid, os.WUNTRACED)
        try:
            yield
        finally:
            os.kill(self._pid, signal.SIGCONT)


@pytest.fixture(scope="module")
def held(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Held]:
    store = tmp_path_factory.mktemp("suspended") / "store"
    with running([sys.executable, "-c", HOLDER, store]) as process:
        process.wait_for("open")
        yield Held(store, process.pid)


@pytest.mark.parametrize("size", [1, 12_000_000])
def test_a_program_waits_no_longer_than_its_time_limit(held: Held, size: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(call, "SILENCE_SECONDS", 3_600)
    with memoradb.open(held.store) as joined:
        with held.suspended():
            with pytest.raises(OutcomeUnknown, match=STOPPED):
                joined.execute(f"CREATE (:Sent{size} {{n: size($text)}})", {"text": "x" * size}, timeout_ms=1)
            with pytest.raises(DatabaseLocked, match=STOPPED):
                joined.execute("CREATE (:Refused)", timeout_ms=1)
        assert joined.execute(f"MATCH (n:Sent{size}) RETURN count(n)").value() <= 1
        assert joined.execute("MATCH (n) WHERE 'Refused' IN labels(n) RETURN count(n)").value() == 0


def test_a_transaction_ends_when_its_holder_is_silent(held: Held, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(call, "SILENCE_SECONDS", 3_600)
    with memoradb.open(held.store) as joined:
        transaction = joined.begin()
        transaction.execute("CREATE (:Undone)")
        with held.suspended(), pytest.raises(OutcomeUnknown, match=STOPPED), transaction:
            transaction.execute("RETURN 1", timeout_ms=1)
        assert joined.execute("MATCH (n) WHERE 'Undone' IN labels(n) RETURN count(n)").value() == 0


def test_a_holder_is_probed_where_its_state_is_unknown(held: Held, monkeypatch: pytest.MonkeyPatch) -> None:
    with memoradb.open(held.store) as joined, held.suspended():
        monkeypatch.setattr(call, "_check_running", lambda _: None)
        monkeypatch.setattr(call, "PROBE_SECONDS_MIN", 0.01)
        monkeypatch.setattr(call, "GREETING_SECONDS", 3_600)
        for error in (OutcomeUnknown, DatabaseLocked):
            with pytest.raises(error, match="it does not answer"):
                joined.execute("RETURN 1", timeout_ms=1)


def test_a_full_backlog_delays_no_caller(held: Held, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(call, "GREETING_SECONDS", 3_600)
    with held.suspended(), ExitStack() as stack:
        for _ in range(BACKLOG + 10):
            earlier = stack.enter_context(socket.socket())
            earlier.setblocking(False)
            earlier.connect_ex((LOOPBACK, holder_of(str(held.store)).port))
        with pytest.raises(DatabaseLocked, match=STOPPED):
            memoradb.open(held.store)


def test_an_export_notices(held: Held, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(call, "SILENCE_SECONDS", 0.01)
    connection = attach(str(held.store), "wire", pytest.fail)
    with connection, held.suspended(), pytest.raises(OutcomeUnknown, match=STOPPED):
        bulk._forward(connection, "export_jsonl", {"path": tmp_path / "graph.jsonl"}, print)


def test_an_assistant_gets_the_reason_and_stays_connected(held: Held) -> None:
    with closing(Assistant(held.store)) as assistant:
        assistant.greet()
        assert assistant.process.stdout is not None
        with held.suspended():
            for tool, arguments in (
                ("query", {"query": "RETURN 1", "timeout_ms": 1}),
                ("store_memory", {"content": "A"}),
            ):
                id = assistant.say("tools/call", name=tool, arguments=arguments)
                answer = json.loads(assistant.process.stdout.readline())
                assert answer["id"] == id and STOPPED in answer["error"]["message"]
        assistant.call("store_memory", content="Ada likes tea.")
        assert [found["content"] for found in assistant.call("list_recent_memories")["memories"]] == ["Ada likes tea."]


def test_a_proxy_answers_its_clients_and_can_be_stopped(held: Held) -> None:
    ports = Ports()
    with served(held.store, ports) as proxy:
        for url in (ports.wire_url, f"http://127.0.0.1:{ports.http}"):
            with memoradb.connect(url) as client:
                with held.suspended(), pytest.raises(OutcomeUnknown, match=STOPPED):
                    client.execute("RETURN 1")
                assert client.execute("RETURN 1").value() == 1
        with held.suspended():
            assert proxy.terminate() == 0

"""Both binary protocols treat silent, slow, hasty and vanishing clients alike."""

import socket
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager, suppress

import pytest

from memoradb.server.bolt.framing import chunked
from memoradb.server.bolt.unpacking import unpack
from memoradb.server.formats.messages import Done, Failure, Hello, Run, decode_column
from memoradb.server.transport import connection, traffic
from memoradb.server.wire.calls import encoded
from memoradb.sharing.attach import attach
from memoradb.storage.log.writer import LogWriter
from tests.released.running import LAST_RELEASE, release_process
from tests.server.bolt import raw_client
from tests.server.served import LONG, serve
from tests.server.wire.talk import Talk
from tests.waiting import eventually

ECHO = "RETURN $x"
ADD = "MERGE (c:Counter) SET c.n = coalesce(c.n, 0) + 1 RETURN c.n"
COUNT = "MATCH (c:Counter) RETURN c.n"


class Wire(Talk):
    port, opening, number = "wire_port", encoded(Hello()), 0

    def request(self, text, **parameters):
        self.number += 1
        return encoded(Run(self.number, text, parameters))

    def answer(self):
        """Return the value of the next result, or the message of its error."""
        if isinstance(first := self.receive(), Failure):
            return first.error["message"]
        assert isinstance(self.receive(), Done)
        return decode_column(first.columns[0], 1)[0]

    def close(self):
        self.socket.close()


class Bolt(raw_client.Client):
    port, opening = "bolt_port", raw_client.OPENING

    def request(self, text, **parameters):
        return chunked(raw_client.run(text, **parameters)) + chunked(raw_client.PULL)

    def answer(self):
        tag, (metadata,) = unpack(self.receive())
        if tag == raw_client.FAILURE:
            return metadata["message"]
        _, (row,) = unpack(self.receive())
        assert self.tags(1) == [raw_client.SUCCESS]
        return row[0]


@pytest.fixture(params=[Wire, Bolt])
def protocol(request):
    return request.param


@pytest.fixture
def served(tmp_path, caplog):
    with serve(bolt=True, path=tmp_path / "data") as found:
        yield found
        eventually(lambda: not (clients(found) or found.running or traffic.bytes_in_flight()))
    assert not [record for record in caplog.get_records("call") if record.exc_info]


@pytest.fixture
def client(served, protocol):
    with closing(protocol(served)) as found:
        yield found


def clients(served):
    return [*served.server._connections, *served.server._drivers]


def ask(client, text, **parameters):
    client.socket.sendall(client.request(text, **parameters))
    return client.answer()


def dial(served, protocol):
    return socket.create_connection(("127.0.0.1", getattr(served.config, protocol.port)), timeout=20)


def wait_for_hang_up(connected):
    with suppress(ConnectionError):
        while connected.recv(1 << 16):
            pass


def outlast_a_silent_client(served, protocol):
    with dial(served, protocol) as silent:
        wait_for_hang_up(silent)


@contextmanager
def write_waiting_for_the_disk(client):
    """Send the third ``ADD``, and keep it from becoming durable during the block."""
    is_syncing, may_sync, sync = threading.Event(), threading.Event(), LogWriter._sync_file

    def slow_sync(*arguments):
        is_syncing.set()
        may_sync.wait(20)
        sync(*arguments)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("memoradb.server.running.short_statements.SHORT_NS", 10**12)
        assert [ask(client, ADD), ask(client, ADD)] == [1, 2]
        patch.setattr(LogWriter, "_sync_file", slow_sync)
        client.socket.sendall(client.request(ADD))
        assert is_syncing.wait(20)
        try:
            yield
        finally:
            may_sync.set()


@pytest.mark.parametrize("sent", [0, 3, -1])
def test_a_client_that_does_not_sign_in_loses_its_place(served, protocol, sent, monkeypatch):
    monkeypatch.setattr(traffic, "STALL_SECONDS", 0.02)
    with dial(served, protocol) as silent:
        silent.sendall(protocol.opening[:sent])
        wait_for_hang_up(silent)
        eventually(lambda: not clients(served))


def test_a_client_that_has_signed_in_stays_while_a_thousand_silent_ones_go(served, protocol, monkeypatch):
    monkeypatch.setattr(traffic, "STALL_SECONDS", 1)
    with closing(protocol(served)) as idle, closing(protocol(served)) as busy, ExitStack() as stack:
        silent = []
        for number in range(min(1_000, traffic.connections_max() // 2)):  # both ends are files of this process
            silent.append(stack.enter_context(dial(served, protocol)))
            assert ask(busy, ECHO, x=number) == number
        for connected in silent:
            wait_for_hang_up(connected)
        assert ask(idle, ECHO, x=1) == 1


def test_a_local_process_may_take_its_time_before_hello(served, tmp_path, monkeypatch):
    monkeypatch.setattr(traffic, "STALL_SECONDS", 0.02)
    with attach(str(tmp_path / "data"), "wire", lambda: None) as joiner:
        for _ in range(5):
            outlast_a_silent_client(served, Wire)
        joiner.sendall(Wire.opening)
        assert b"MemoraDB/" in joiner.recv(1 << 16)


def test_a_released_client_keeps_its_idle_transaction(served, tmp_path, monkeypatch):
    monkeypatch.setattr(traffic, "STALL_SECONDS", 1)
    with release_process(LAST_RELEASE, tmp_path) as evaluate:
        evaluate(f"(tx := (client := memoradb.connect({served.wire_url!r})).begin())")
        outlast_a_silent_client(served, Wire)
        assert evaluate("tx.execute('RETURN 1').value()") == 1


def test_half_a_frame_ends_the_connection(client, monkeypatch):
    monkeypatch.setattr(traffic, "STALL_SECONDS", 0.02)
    client.socket.sendall(client.request(ECHO, x=1) + client.request(ADD)[:20])
    assert client.answer() == 1
    assert "did not arrive" in client.answer()
    wait_for_hang_up(client.socket)


@pytest.mark.parametrize("ahead_max", [10, connection.AHEAD_MAX])
def test_two_thousand_pipelined_requests_are_answered_in_order(client, ahead_max, monkeypatch):
    monkeypatch.setattr(connection, "AHEAD_MAX", ahead_max)
    values = [number if number % 500 else "large" * 20_000 for number in range(2_000)]
    with ThreadPoolExecutor(1) as sender:
        with write_waiting_for_the_disk(client):
            sender.submit(client.socket.sendall, b"".join(client.request(ECHO, x=value) for value in values))
        assert client.answer() == 3
        assert [client.answer() for _ in values] == values


def test_a_hang_up_behind_two_thousand_requests_stops_the_statement(served, client):
    client.socket.sendall(client.request(LONG))
    eventually(lambda: served.running)
    client.socket.sendall(b"".join(client.request(ADD) for _ in range(2_000)))
    client.close()
    eventually(lambda: not (served.running or clients(served)))
    assert not served.database.execute(COUNT).rows


def flood(client):
    with suppress(OSError):
        while True:
            client.socket.sendall(client.request(ECHO, x="x" * 4_000))


def test_a_client_that_never_reads_is_slowed_down_and_others_are_served(served, protocol, client, monkeypatch):
    monkeypatch.setattr(connection, "AHEAD_MAX", 100)
    (accepted,) = clients(served)
    with ThreadPoolExecutor(1) as sender, closing(protocol(served)) as other:
        sender.submit(flood, client)
        eventually(lambda: not (accepted._writable.is_set() or accepted._transport.is_reading()))
        assert ask(other, ECHO, x=1) == 1
        assert traffic.bytes_in_flight() + accepted._transport.get_write_buffer_size() < 2_000_000
        client.socket.shutdown(socket.SHUT_RDWR)


def test_a_client_that_never_reads_loses_its_place(served, client, monkeypatch):
    monkeypatch.setattr(traffic, "STALL_SECONDS", 0.2)
    flood(client)
    eventually(lambda: not clients(served))


def test_a_write_outlives_a_disconnect_and_the_requests_behind_it_do_not(served, protocol, client):
    with write_waiting_for_the_disk(client):
        client.socket.sendall(client.request(ADD))
        client.close()
        eventually(lambda: not clients(served))
    with closing(protocol(served)) as other:
        assert ask(other, ADD) == 4


def test_a_server_that_drains_answers_a_running_write_and_refuses_new_requests(protocol, tmp_path):
    with ExitStack() as server, ThreadPoolExecutor(1) as stopper:
        served = server.enter_context(serve(bolt=True, path=tmp_path))
        with closing(protocol(served)) as client, closing(protocol(served)) as other:
            with write_waiting_for_the_disk(client):
                stopped = stopper.submit(server.close)
                eventually(lambda: served.server.endpoint.is_draining)
                assert "stopping" in ask(other, COUNT)
            assert client.answer() == 3
            wait_for_hang_up(client.socket)
        stopped.result()

"""Whatever bytes a client sends, and however slowly, it gets an answer or is hung up on, and others go on."""

import random
import socket
import struct
import threading
import tracemalloc
from contextlib import closing, suppress

import pytest
from wsproto import ConnectionType, WSConnection, events

from memoradb.core.errors import ArithmeticOverflow
from memoradb.server.bolt import framing, listener
from memoradb.server.bolt.framing import MAGIC, chunked
from memoradb.server.bolt.packing import Packer
from memoradb.server.bolt.unpacking import unpack
from memoradb.server.running import streaming
from memoradb.server.tenants.databases import Subfolders
from memoradb.server.transport import traffic
from memoradb.server.transport.traffic import bytes_in_flight
from tests.campaigns import seeds
from tests.server.bolt.raw_client import (
    BEGIN,
    COMMIT,
    FAILURE,
    HANDSHAKE,
    IGNORED,
    LOGON,
    OPENING,
    PULL,
    RECORD,
    RESET,
    SUCCESS,
    Client,
    message,
    run,
)
from tests.server.served import LONG, serve
from tests.server.several_databases import several
from tests.waiting import eventually

INVALID = "Neo.ClientError.Request.InvalidFormat"


def with_parameter(encoded):
    return run("RETURN 1", x=None).replace(b"\xc0", encoded)


def drivers(served):
    return len(served.server._drivers)


@pytest.fixture(scope="module")
def shared():
    with serve(bolt=True) as served:
        yield served


@pytest.fixture
def served(shared, caplog):
    """After each test another client is still served, nothing is left over, and nothing has crashed."""
    eventually(lambda: not drivers(shared))
    with closing(Client(shared)) as other:
        yield shared
        eventually(lambda: drivers(shared) == 1 and not shared.running and not bytes_in_flight())
        assert other.value("SHOW TRANSACTIONS YIELD currentQuery RETURN count(*)") == 1
    assert not [record for record in caplog.get_records("call") if record.exc_info]


@pytest.fixture
def client(served):
    with closing(Client(served)) as found:
        yield found


def some_value(rng, depth=0):
    plain = [None, True, 0, -1, 2**63 - 1, -(2**63), 0.5, "", "r", "neo4j", "memoradb:x:1", "é" * 20, b"\0"]
    kind = rng.random() * 3 if depth < 2 else 0
    if kind < 2:
        return rng.choice(plain)
    return [some_value(rng, depth + 1) for _ in range(rng.randrange(3))] if kind < 2.5 else some_map(rng, depth + 1)


def some_map(rng, depth=0):
    keys = "n qid db mode imp_user bookmarks tx_timeout tx_metadata reason scheme credentials principal address routing"
    keys += " user_agent notifications_minimum_severity notifications_disabled_classifications x"
    return {key: some_value(rng, depth) for key in rng.sample(keys.split(), rng.choice((0, 0, 1, 2, 3)))}


def some_message(rng):
    """Return a legal message, one with odd fields, or one with damaged bytes."""
    texts = ("RETURN $x", "CREATE (n:G) RETURN n", "UNWIND range(1, 40) AS i RETURN i", "MATCH (n:No) RETURN n", "(")
    tag = rng.choice("DtTdIiEXYNP")
    numbers = [rng.choice((0, 1, -1, 4326, 2**62, -(2**63), 1.5, float("nan"), "UTC", "No/Zone")) for _ in range(4)]
    found = rng.choice(
        [
            *(BEGIN, COMMIT, RESET, RESET, PULL, PULL, message(0x13), message(0x6B), LOGON, message(0x54, 1)),
            *[message(0x10, rng.choice(texts), {"x": some_value(rng)}, some_map(rng))] * 4,
            with_parameter(Packer().structure(tag, *numbers[: rng.randint(1, 4)])),
            message(rng.choice((0x2F, 0x3F)), {"n": rng.choice((-1, 0, 1, 7))} | some_map(rng)),
            message(rng.choice((0x01, 0x11, 0x6A)), some_map(rng)),
            message(0x66, some_map(rng), rng.choice(([], [some_value(rng)])), some_map(rng)),
            message(rng.randrange(128), *(some_value(rng) for _ in range(rng.randrange(4)))),
        ]
    )
    if rng.random() < 0.08:
        at = rng.randrange(len(found))
        return found[:at] + rng.randbytes(rng.randrange(1, 4)) + found[at + rng.randrange(4) :]
    return found


@seeds(quick=300, soak=50_000)
def test_each_generated_message_is_answered_or_ends_the_connection(served, seeds):
    answers = set()
    for rng in map(random.Random, seeds):
        with closing(Client(served, OPENING if rng.random() < 0.8 else HANDSHAKE)) as client:
            messages = [some_message(rng) for _ in range(12)]
            if rng.random() < 0.3:  # by chance alone, hundreds of connections may never reach a record
                messages.insert(0, message(0x10, "UNWIND range(1, 40) AS i RETURN i", {}, {}))
            for sent in messages:
                client.send(sent)
                while (answer := client.receive()) and answer[1] == RECORD:
                    answers.add(RECORD)
                assert b"its log says why" not in answer
                answers.add(answer and answer[1])
                if not answer:
                    break
    assert answers == {SUCCESS, RECORD, IGNORED, FAILURE, b""}


@seeds(quick=100, soak=10_000)
def test_generated_messages_that_come_at_once_and_break_off_leave_nothing_behind(served, seeds):
    for rng in map(random.Random, seeds):
        sent = OPENING + b"".join(chunked(some_message(rng)) for _ in range(8))
        with closing(Client(served, b"")) as client, suppress(OSError):
            client.socket.sendall(sent[: rng.randrange(len(sent))])
            client.socket.shutdown(socket.SHUT_WR)
            assert b"its log says why" not in client.file.read()


def test_a_message_may_come_byte_by_byte_in_any_chunks_between_empty_ones(client):
    text = run("RETURN 'é'")
    for byte in b"\0\0" + b"".join(b"\0\1" + bytes([one]) for one in text) + b"\0\0\0\0" + chunked(PULL):
        client.socket.sendall(bytes([byte]))
    assert [unpack(client.receive()) for _ in range(3)][1] == (RECORD, [["é"]])


@pytest.mark.parametrize("sent", [0, 3, 20, 25, len(OPENING) - 9, len(OPENING) + 1, len(OPENING) + 9])
def test_a_client_that_stalls_before_signing_in_or_inside_a_message_is_hung_up_on(served, sent, monkeypatch):
    monkeypatch.setattr(traffic, "STALL_SECONDS", 0.02)
    with closing(Client(served, b"")) as client:
        client.socket.sendall((OPENING + chunked(run("RETURN 1")))[:sent])
        with suppress(ConnectionError):
            client.file.read()
        eventually(lambda: drivers(served) == 1)


@pytest.mark.parametrize("marker", [0xCE, 0xD2, 0xD6, 0xDA])
def test_a_declared_length_of_gigabytes_takes_no_memory(client, marker):
    tracemalloc.start()
    client.send(with_parameter(struct.pack(">BI", marker, 0xFFFF_FFF0)))
    code, (_, peak) = client.failure(), tracemalloc.get_traced_memory()
    tracemalloc.stop()
    assert (code, client.receive(), peak < 5 << 20) == (INVALID, b"", True)


@pytest.mark.parametrize("encoded", [b"\x91" * 99_999 + b"\x01", b"\xd6\x00\x90\0\0" + b"\x90" * 0x90_0000], ids=len)
def test_a_value_that_is_too_deep_or_would_swell_is_refused(client, encoded):
    client.send(with_parameter(encoded), PULL)
    assert client.tags(2) == [FAILURE, IGNORED]
    client.send(RESET)
    assert (client.tags(1), client.value("RETURN 1")) == ([SUCCESS], 1)


@pytest.mark.parametrize(("opening", "most"), [(HANDSHAKE, traffic.SMALL_BYTES), (OPENING, 1 << 20)], ids=["new", "in"])
def test_a_message_without_end_is_cut_off(served, opening, most, monkeypatch):
    monkeypatch.setattr(framing, "FRAME_BYTES_MAX", 1 << 20)
    with closing(Client(served, opening)) as client:
        with suppress(ConnectionError):
            for _ in range(10_000):
                client.socket.sendall(b"\xff" * (2 + 0xFFFF))
                assert bytes_in_flight() <= 2 * most + (1 << 18)
        eventually(lambda: drivers(served) == 1)


def test_other_versions_and_protocols_are_refused(served):
    for opening, answer in [
        (MAGIC + bytes([0, 0, 0, 3, 0, 0, 5, 5]) + bytes(8), bytes(4)),
        (b"POST / HTTP/1.1\r\nHost: localhost\r\n\r\n", b"HTTP/1.1 400"),
        (bytes(10), b"HTTP/1.1 400"),
        (b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n", b"HTTP/1.1 400"),
    ]:
        with closing(Client(served, opening)) as client:
            assert client.file.read()[:12] == answer


def test_the_log_says_once_why_old_drivers_are_refused(served, caplog):
    listener._report_old_driver.cache_clear()
    for _ in range(2):
        with closing(Client(served, MAGIC + bytes([0, 0, 0, 3]) + bytes(12))) as client:
            client.file.read()
    assert caplog.text.count("does not speak Bolt 4 or 5") == 1


@pytest.mark.parametrize(("origin", "status"), [(b"https://elsewhere.example", b"403"), (None, b"101")])
def test_without_authentication_a_foreign_page_gets_no_websocket(served, origin, status):
    asked = events.Request("localhost", "/", extra_headers=[(b"Origin", origin)] if origin else [])
    with closing(Client(served, WSConnection(ConnectionType.CLIENT).send(asked))) as client:
        assert client.file.readline().split()[1] == status


def test_reset_and_hanging_up_cancel_the_statement_and_roll_back(served):
    for resets in (True, False):
        with closing(Client(served)) as client:
            client.send(BEGIN, run("CREATE (:Undone)"), PULL)
            assert client.tags(3) == [SUCCESS] * 3
            client.send(run(LONG), PULL, COMMIT)
            eventually(lambda: served.running)
            if resets:
                client.send(RESET)
                assert client.failure() == "Neo.ClientError.Transaction.Terminated"
                assert client.tags(3) == [IGNORED, IGNORED, SUCCESS]
                assert client.value("RETURN COUNT { (:Undone) }") == 0


def test_reset_cancels_a_statement_that_still_waits_for_its_database(tmp_path, monkeypatch):
    is_opening, may_open, open_now = threading.Event(), threading.Event(), Subfolders.open

    def open_slowly(*arguments):
        is_opening.set()
        may_open.wait(20)
        return open_now(*arguments)

    with several(tmp_path, "ada", "bob", open_max=1) as served, closing(Client(served)) as client:
        monkeypatch.setattr(Subfolders, "open", open_slowly)
        client.send(message(0x10, LONG, {}, {"db": "ada"}), PULL)
        assert is_opening.wait(20)
        client.send(RESET)
        Client(served).close()  # once a later client has signed in, the server has read the RESET
        may_open.set()
        assert client.failure() == "Neo.ClientError.Transaction.Terminated"
        assert client.tags(2) == [IGNORED, SUCCESS]


def test_a_client_that_does_not_read_holds_up_only_itself_and_then_loses_its_result(served, client, monkeypatch):
    client.send(run("UNWIND range(1, 120) AS i RETURN $x", x="x" * 500_000), PULL, run("CREATE (:Later)"))
    eventually(lambda: streaming._paused)
    assert bytes_in_flight() < 2_000_000
    with closing(Client(served)) as other:
        assert other.value("RETURN COUNT { (:Later) }") == 0
    monkeypatch.setattr(traffic, "STALL_SECONDS", 0.02)
    with suppress(ConnectionError):
        client.file.read(10_000_000)
    eventually(lambda: drivers(served) == 1)


@pytest.mark.parametrize("count", [1, 100])
@pytest.mark.parametrize("value", [2**63, -(2**63) - 1])
def test_the_packer_refuses_an_integer_that_it_cannot_encode(value, count):
    with pytest.raises(ArithmeticOverflow):
        Packer().records([[value] * count])

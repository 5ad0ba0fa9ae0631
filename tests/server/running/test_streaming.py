"""Large results are produced as their clients take them, hold up nobody, and never end in silence."""

import asyncio
import gc
import http.client
import json
from contextlib import closing, contextmanager
from unittest.mock import Mock

import neo4j
import pytest
from neo4j.exceptions import ClientError, Neo4jError, TransientError

import memoradb
from memoradb.core import errors, limits
from memoradb.core.clock import ManualClock
from memoradb.fuzz.processes.paused import paused_reader
from memoradb.server.formats.answers import collect
from memoradb.server.formats.frames import FrameDecoder, encode_frame
from memoradb.server.formats.http_values import MSGPACK
from memoradb.server.formats.messages import Hello, Run, from_frame, to_frame
from memoradb.server.running import streaming
from memoradb.server.transport.traffic import bytes_in_flight
from tests.server.fleet.servers import Servers
from tests.server.served import serve
from tests.server.ways_in import connect
from tests.waiting import eventually

ENDLESS = f"UNWIND range(1, 100000) AS a UNWIND range(1, 100000) AS b RETURN b, '{'x' * 500}' AS text"
NUMBERS = "UNWIND range(0, 1999) AS i RETURN i"
FAILING = "UNWIND range(0, 1999) AS i RETURN 1 / (1999 - i)"
WRITE = "UNWIND range(0, 1999) AS i CREATE (:Made) RETURN i"
ERASE = "MATCH (s:Secret) CALL db.erase([s]) YIELD erasure RETURN erasure"


@pytest.fixture(autouse=True)
def small_parts(monkeypatch, caplog):
    monkeypatch.setattr(limits, "STREAMED_BYTES_MIN", 4_096)
    monkeypatch.setattr(streaming, "PAUSED_NS", 20_000_000)
    monkeypatch.setattr(streaming, "REVIEW_SECONDS", 0.01)
    yield
    assert not [record for record in caplog.get_records("call") if record.exc_info]


@pytest.fixture
def served():
    with serve(bolt=True) as served:
        served.database.execute("CREATE (:Secret {text: 'hidden'})")
        yield served
        eventually(lambda: not (served.running or streaming._paused or bytes_in_flight()))


@pytest.fixture
def session(served):
    with neo4j.GraphDatabase.driver(served.bolt_url) as driver, driver.session(fetch_size=100) as session:
        yield session


def raised(kind, function, *arguments):
    with pytest.raises(kind) as caught:
        function(*arguments)
    return caught.value


# Each of these starts a statement, and yields a function that reads on and returns the message of its error.


@contextmanager
def over_bolt(served, text, database=None):
    with neo4j.GraphDatabase.driver(served.bolt_url) as driver, driver.session(database=database) as session:
        result = session.begin_transaction().run(text)
        try:
            yield lambda: raised(Neo4jError, list, result).message
        finally:
            session._connection and session._connection.kill()


@contextmanager
def over_wire(served, text, database=""):
    with served.socket() as connection:
        connection.sendall(encode_frame(to_frame(Hello(db=database))) + encode_frame(to_frame(Run(1, text))))
        decoder, chunks = FrameDecoder(), iter(lambda: connection.recv(1 << 20), b"")
        messages = (from_frame(frame) for chunk in chunks for frame in decoder.receive(chunk))
        next(messages)
        yield lambda: raised(errors.MemoraDBError, collect, messages.__next__, 1, text).message


@contextmanager
def over_http(served, text, database=""):
    def read_on():
        body = raised(http.client.IncompleteRead, response.read).partial
        raised(ValueError, json.loads, body)
        return json.loads(body.rpartition(b"\n")[2])["detail"]

    with closing(http.client.HTTPConnection("127.0.0.1", served.config.http_port, timeout=30)) as connection:
        connection.request("POST", f"/db/{database}/query" if database else "/query", json.dumps({"query": text}))
        response = connection.getresponse()
        yield read_on


every_protocol = pytest.mark.parametrize("reader", [over_bolt, over_wire, over_http])


def wait_until_paused(count=1):
    eventually(lambda: sum(stream._idle_ns > 50_000_000 for stream in list(streaming._paused)) >= count)


@pytest.mark.parametrize(
    "text", [NUMBERS, WRITE, f"CALL apoc.cypher.run('{NUMBERS}', {{}}) YIELD value RETURN value.i"]
)
def test_every_client_gets_all_rows(served, session, text):
    expected, answer = list(range(2_000)), served.query(text)
    assert answer.headers["Transfer-Encoding"] == "chunked" and answer.json()["summary"]["rows"] == 2_000
    assert [row[0] for row in answer.json()["rows"]] == session.run(text).value() == expected
    for url in (served.wire_url, served.http_url):
        with memoradb.connect(url) as client:
            assert [row[0] for row in client.execute(text)] == expected


def test_a_nested_statement_keeps_its_rows(session):
    assert session.run("RETURN size(apoc.cypher.runFirstColumnMany($text, {}))", text=NUMBERS).value() == [2_000]


def test_others_go_on_beside_paused_readers_and_a_hang_up_frees_them(served):
    with over_bolt(served, ENDLESS), over_wire(served, ENDLESS), over_http(served, ENDLESS):
        wait_until_paused(3)
        assert served.query("CREATE ({text: $text})", {"text": "x" * 100_000}).status == 200
        assert len(served.query(NUMBERS).json()["rows"]) == 2_000 and bytes_in_flight() < 4 << 20


@every_protocol
def test_an_error_after_the_first_rows_is_reported(served, reader):
    with reader(served, FAILING) as read_on:
        assert "zero" in read_on()


@every_protocol
@pytest.mark.parametrize("reason", ["erased", "not read", "memory is short", "terminated", "too many"])
def test_a_paused_result_is_ended(served, reader, reason, monkeypatch):
    with reader(served, ENDLESS) as read_on:
        wait_until_paused()
        match reason:
            case "erased":
                served.database.execute(ERASE)
            case "not read":
                monkeypatch.setattr(limits, "RESULT_IDLE_SECONDS", 0)
            case "memory is short":
                served.database.storage.memory.limit = 1
                monkeypatch.setattr(limits, "RESULT_OVERHEAD_BYTES", 0)
            case "terminated":
                name = next(iter(served.database.execute("SHOW TRANSACTIONS YIELD transactionId")))[0]
                served.database.execute(f"TERMINATE TRANSACTIONS '{name}'")
            case _:
                monkeypatch.setattr(streaming, "CLIENT_PAUSED_MAX", 0)
        eventually(lambda: not served.running)
        assert reason in read_on()


def test_messagepack_that_is_ended_is_incomplete(served):
    with closing(http.client.HTTPConnection("127.0.0.1", served.config.http_port, timeout=30)) as connection:
        connection.request("POST", "/query", json.dumps({"query": f"{ENDLESS} LIMIT 60000"}), {"Accept": MSGPACK})
        wait_until_paused()
        served.database.execute(ERASE)
        raised(http.client.IncompleteRead, connection.getresponse().read)


def test_a_purge_ends_a_small_result_too(served, session):
    result = session.run("MATCH (s:Secret) UNWIND range(1, 101) AS i RETURN size(s.text)")
    result.peek()
    served.database.execute(ERASE)
    eventually(lambda: served.database.storage.purger.purged)
    with pytest.raises(TransientError, match="erased"):
        list(result)


def test_a_write_whose_result_is_ended_does_not_invite_a_retry(served, session):
    result = session.run(WRITE)
    served.database.execute(ERASE)
    eventually(lambda: not served.running)
    error = raised(Neo4jError, list, result)
    assert "has committed" in error.message and not error.is_retryable()
    assert session.run("MATCH (n:Made) RETURN count(n)").value() == [2_000]


def test_a_pause_is_outside_the_time_limit(session):
    result = session.run(neo4j.Query(NUMBERS, timeout=600))
    wait_until_paused()
    assert [stream.task.left_ms for stream in streaming._paused] == [None] and len(result.value()) == 2_000


def test_a_transaction_goes_on_beside_its_open_result(session):
    with session.begin_transaction() as transaction:
        first = transaction.run(NUMBERS)
        transaction.run(WRITE)
        transaction.run(NUMBERS)
        assert first.value() == list(range(2_000))
    assert session.run("MATCH (n:Made) RETURN count(n)").value() == [2_000]
    with pytest.raises(ClientError, match="zero"):
        session.run(FAILING).consume()


def test_the_metadata_of_a_transaction(session):
    with session.begin_transaction(metadata={"app": [1]}) as transaction:
        assert transaction.run("CALL tx.getMetaData()").value() == [{"app": [1]}]
    assert session.run("CALL tx.getMetaData()").value() == [{}]


def test_paused_readers_leave_a_link_free(tmp_path):
    with Servers(tmp_path) as servers:
        name, front = servers.start("a", "b").create("b"), servers.served["a"]
        with servers.connect("a", name) as client, neo4j.GraphDatabase.driver(front.bolt_url, database=name) as driver:
            for reader in (over_bolt, over_wire, over_http):
                with reader(front, ENDLESS, name) as read_on:
                    wait_until_paused(2)  # at both ends of the link
                    client.execute("CREATE (:Secret)")
                    assert [row[0] for row in client.execute(WRITE)] == list(range(2_000))
                    client.execute(ERASE)
                    eventually(lambda: not streaming._paused)
                    assert "erased" in read_on()
                with reader(front, ENDLESS, name):
                    wait_until_paused(2)
                eventually(lambda: not streaming._paused)
            asked = neo4j.Query("CALL tx.getMetaData()", metadata={"app": 1})
            assert driver.execute_query(asked).records[0][0] == {"app": 1}
            with paused_reader(driver):
                servers.stop("b")


def test_a_client_that_leaves_while_its_result_is_ended_causes_no_logged_error(caplog):
    async def client():
        try:
            await asyncio.Event().wait()
        finally:
            raise errors.Cancelled("The client has disconnected.")

    async def end_result():
        stream = streaming.ResultStream(Mock(clock=ManualClock()))
        stream._check = Mock(side_effect=[None, TimeoutError])
        with pytest.raises(TimeoutError):
            await stream.wait_for(client())
        await asyncio.wait(asyncio.all_tasks() - {asyncio.current_task()})

    asyncio.run(end_result())
    gc.collect()
    assert not caplog.records


@pytest.mark.parametrize("write", ["", "CREATE (:Made)"])
@pytest.mark.parametrize("count", [2, 80, 300])
@pytest.mark.parametrize("protocol", ["wire", "http", "bolt"])
def test_a_few_long_rows_arrive_once(served, protocol, count, write):
    """Their number alone would suit the short form of an answer, although the stream has taken them."""
    text = "x" * 5_000
    statement = f"UNWIND range(1, {count}) AS i {write} RETURN i, $text + i AS text"
    with connect(getattr(served, f"{protocol}_url")) as client:
        rows = client.execute(statement, {"text": text}).rows
    assert list(map(tuple, rows)) == [(i, f"{text}{i}") for i in range(1, count + 1)]

"""What the server assumes of Tornado beyond its documentation. After an upgrade, a failure here names the change."""

import asyncio
import socket
from contextlib import closing

import pytest
from tornado.httpserver import HTTPServer
from tornado.iostream import IOStream
from tornado.web import Application, RequestHandler, stream_request_body

from memoradb.server.http.tornado_internals import NotingStream, has_whole_body


@pytest.fixture
def run():
    """Return a function that runs a scenario with a stream and its client's socket."""

    async def connected(scenario):
        with socket.create_server(("127.0.0.1", 0)) as server, socket.create_connection(server.getsockname()) as client:
            stream = NotingStream(IOStream(server.accept()[0], read_chunk_size=64), lambda: None)
            with closing(stream):
                await asyncio.wait_for(scenario(stream, client), 30)

    return lambda scenario: asyncio.run(connected(scenario))


def test_the_buffer_counts_unread_bytes_and_an_unfinished_read_reports_its_wait(run):
    async def scenario(stream, client):
        client.sendall(b"line\nrest")
        await stream.read_until(b"\n")
        assert stream._read_buffer_size == 4 and not stream.is_half_sent
        waits = asyncio.Event()
        stream.on_wait = waits.set
        line = stream.read_until(b"\n")
        assert waits.is_set() and stream.is_half_sent
        client.sendall(b"\n")
        assert await line == b"rest\n"

    run(scenario)


def test_the_selector_delivers_what_a_skipped_read_has_left(run):
    async def scenario(stream, client):
        client.sendall(b"early")
        await stream.write(b"answer")
        assert await stream.read_bytes(5) == b"early"

    run(scenario)


def test_a_refusal_is_read_to_its_end_although_the_request_was_not(run):
    async def scenario(stream, client):
        client.sendall(b"x" * 4096)
        await stream.read_bytes(1)
        await stream.write(b"refusal")
        stream.close()
        with client.makefile("rb") as response:
            assert response.read() == b"refusal"

    run(scenario)


def test_data_that_no_read_wants_stays_in_the_socket(run):
    async def scenario(stream, client):
        first = stream.read_bytes(1)
        client.sendall(b"x" * 4096)
        await first
        for _ in range(100):
            await asyncio.sleep(0)
        assert stream._read_buffer_size <= 2 * stream.read_chunk_size
        assert await stream.read_bytes(4095) == b"x" * 4095

    run(scenario)


def test_a_body_is_whole_only_after_its_last_part(run):
    async def scenario(stream, client):
        seen = asyncio.Queue()

        @stream_request_body
        class Handler(RequestHandler):
            def post(self, *_):
                seen.put_nowait(has_whole_body(self.request))

            data_received = post

        server = HTTPServer(Application([("/", Handler)]))
        server.handle_stream(stream, client.getsockname())
        client.sendall(b"POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n")
        assert not await seen.get()
        client.sendall(b"0\r\n\r\n")
        assert await seen.get()
        await server.close_all_connections()

    run(scenario)


def test_the_timer_that_the_listener_turns_off_is_a_parameter_of_the_connections():
    assert HTTPServer(Application(), idle_connection_timeout=7).conn_params.header_timeout == 7

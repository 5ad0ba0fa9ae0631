"""A Bolt client that sends single messages, and the messages."""

import socket
from contextlib import suppress

from memoradb.server.bolt.framing import MAGIC, chunked
from memoradb.server.bolt.packing import Packer
from memoradb.server.bolt.unpacking import unpack

HANDSHAKE = MAGIC + bytes([0, 8, 8, 5]) + bytes(12)
SUCCESS, RECORD, IGNORED, FAILURE = 0x70, 0x71, 0x7E, 0x7F


def message(tag, *fields):
    return Packer().structure(chr(tag), *fields)


def run(text, **parameters):
    return message(0x10, text, parameters, {})


HELLO, LOGON = message(0x01, {"user_agent": "test"}), message(0x6A, {"scheme": "none"})
BEGIN, COMMIT, RESET, PULL = message(0x11, {}), message(0x12), message(0x0F), message(0x3F, {"n": -1})
OPENING = HANDSHAKE + chunked(HELLO) + chunked(LOGON)


class Client:
    def __init__(self, served, opening=OPENING):
        self.socket = socket.create_connection(("127.0.0.1", served.config.bolt_port), timeout=30)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.file = self.socket.makefile("rb")
        self.socket.sendall(opening)
        if opening.startswith(HANDSHAKE):
            assert self.file.read(4) == bytes([0, 0, 8, 5])
        if opening == OPENING:
            assert self.tags(2) == [SUCCESS] * 2

    def send(self, *messages):
        with suppress(ConnectionError):
            self.socket.sendall(b"".join(map(chunked, messages)))

    def receive(self):
        """Return the next message, or nothing if the server has hung up."""
        whole = b""
        with suppress(ConnectionError):
            while (length := self.file.read(2)) and (any(length) or not whole):  # a first empty chunk keeps alive
                whole += self.file.read(int.from_bytes(length))
        return whole

    def tags(self, count):
        return [self.receive()[1] for _ in range(count)]

    def failure(self):
        tag, (told,) = unpack(self.receive())
        assert tag == FAILURE
        return told["neo4j_code"]

    def value(self, text, **parameters):
        self.send(run(text, **parameters), PULL)
        _, record, _ = (unpack(self.receive()) for _ in range(3))
        return record[1][0][0]

    def close(self):
        self.file.close()
        self.socket.close()

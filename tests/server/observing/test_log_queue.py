"""A server whose log collector has stopped."""

import json
import os
import socket
import subprocess
import sys
from contextlib import suppress
from urllib.request import urlopen

import pytest

from memoradb.server.observing.log_queue import WAITING_MAX
from tests.ports import free_port

BOLT_3 = bytes.fromhex("6060b017 00000003") + bytes(12)


@pytest.mark.skipif(sys.platform != "linux", reason="opens a pipe a second time, to fill it without blocking")
def test_a_server_answers_and_stops_with_its_output_on_a_full_pipe(tmp_path):
    http, bolt = free_port(), free_port()
    options = [f"--data={tmp_path}/db", f"--http-port={http}", f"--bolt-port={bolt}", "--wire-port=0", "--mcp-port=0"]
    command = [sys.executable, "-m", "memoradb", "serve", "--no-auth", *options]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as server:
        try:
            assert any(b"Ctrl-C" in line for line in server.stdout)
            filler = os.open(f"/dev/fd/{server.stdout.fileno()}", os.O_WRONLY | os.O_NONBLOCK)
            with suppress(BlockingIOError):
                while True:
                    os.write(filler, b".")
            os.close(filler)
            with socket.create_connection(("127.0.0.1", bolt), timeout=60) as client:
                client.sendall(BOLT_3)
                client.recv(4)
            with urlopen(f"http://127.0.0.1:{http}/metrics", timeout=60) as answer:
                assert json.load(answer)["log_lines_dropped"] == 0
            server.terminate()
            assert server.wait(60) == 0
        finally:
            server.kill()


def test_lines_beyond_the_queue_are_counted():
    program = f"""
import logging, os
from memoradb.server.observing.log_queue import STDERR, log_in_background
log_in_background()
for _ in range({4 * WAITING_MAX}):
    logging.warning("x" * 1_000)
print(STDERR.dropped, flush=True)
os._exit(0)"""
    with subprocess.Popen([sys.executable, "-c", program], stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        assert int(process.stdout.read()) > WAITING_MAX

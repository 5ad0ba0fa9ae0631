"""Clients behind real nginx, with the manual's configuration."""

import os
import re
import shutil
import socket
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

import memoradb
from memoradb.cluster.local import wait_for
from tests.campaigns import count
from tests.ports import free_port

pytestmark = pytest.mark.skipif(not (shutil.which("nginx") or os.environ.get("CI")), reason="needs nginx")
MANUAL = Path(__file__).parents[2] / "docs/operating/cluster.md"
WRITE = "CREATE (:Balanced {key: $key})"


@pytest.fixture
def url(cluster, tmp_path):
    port, block = free_port(), re.search(r"(?s)```nginx\n(.*?)```", MANUAL.read_text("utf-8"))[1]
    members = (member.http.removeprefix("http://") for member in cluster.members)
    block = re.sub(r"(?<=server )[\w.]+:\d+", lambda _: next(members), block)
    block = re.sub(r"listen [^;]+", f"listen 127.0.0.1:{port}", block)
    folders = "".join(f"{kind}_temp_path {tmp_path};" for kind in ("client_body", "proxy", "fastcgi", "scgi", "uwsgi"))
    # `user` counts only under root, where the default group may not exist.
    (file := tmp_path / "nginx.conf").write_text(
        f"user root root; daemon off; master_process off; pid {tmp_path}/pid; events {{}}"
        f"http {{ access_log {tmp_path}/access.log; {folders} {block} }}"
    )
    with subprocess.Popen(["nginx", "-c", file, "-e", tmp_path / "error.log"]) as nginx:
        try:
            wait_for(lambda: socket.create_connection(("127.0.0.1", port)), "nginx").close()
            yield f"http://127.0.0.1:{port}"
        finally:
            nginx.kill()


def test_kills_of_members_cause_no_duplicate_and_no_refusal(cluster, url, tmp_path):
    written, is_done, token = [], threading.Event(), cluster.members[0].token

    def write(client_number):
        while not is_done.is_set():
            with memoradb.connect(url, token=token, retry_seconds=120) as client:
                for _ in range(1 if client_number % 2 else 20):  # a client's first write is repeated too
                    row = {"key": os.urandom(8).hex()}
                    if client_number:
                        client.execute(WRITE, row)
                    else:
                        client.transaction(lambda transaction, row=row: transaction.execute(WRITE, row))
                    written.append(row["key"])

    def await_writes():
        before = len(written)
        wait_for(lambda: len(written) > before + 20 or any(writer.done() for writer in writers), "writes")

    with ThreadPoolExecutor(6) as pool:
        writers = [pool.submit(write, number) for number in range(6)]
        try:
            for kills in range(1, 100):
                await_writes()
                (cluster.leader() if kills % 2 else cluster.followers()[0]).kill()
                await_writes()
                has_lost_requests = '" 502 ' in (tmp_path / "access.log").read_text()
                if any(writer.done() for writer in writers) or (
                    has_lost_requests and kills >= count(sample=2, soak=30)
                ):
                    break
                cluster.settle()
        finally:
            is_done.set()
    assert [writer.result() for writer in writers] == [None] * 6
    assert has_lost_requests
    with memoradb.connect(url, token=token, read="linearizable", retry_seconds=120) as client:
        assert client.execute("MATCH (n:Balanced) RETURN n.key ORDER BY n.key").column("n.key") == sorted(written)
        assert client.execute("RETURN size($text)", {"text": "x" * 3_000_000}).value() == 3_000_000

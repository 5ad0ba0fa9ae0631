"""A real small model behind llama.cpp's server. It proves the protocol, not the quality of the facts."""

import os
import socket
import subprocess
import sys
from contextlib import closing, suppress
from http.client import HTTPConnection

import pytest

import memoradb
from memoradb.memory.distilling import models, prompts
from tests.cli.command import memoradb as cli
from tests.waiting import eventually

GGUF = os.environ.get("MEMORADB_TEST_GGUF")
pytestmark = [
    pytest.mark.timeout(1_800),
    pytest.mark.skipif(not GGUF, reason="run `make test-model`"),
]
SAID = ["My sister Ines lives in Porto.", "I am allergic to shellfish.", "We decided to use PostgreSQL for the ledger."]


@pytest.fixture(scope="module")
def url():
    def is_up():
        with suppress(OSError), closing(HTTPConnection("127.0.0.1", port)) as connection:
            connection.request("GET", "/health")
            with connection.getresponse() as response:
                return response.status == 200

    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    options = (
        f"--host 127.0.0.1 --port {port} --ctx-size 2048 --parallel 1 --threads 1 --temp 0 --n-predict 250".split()
    )
    with subprocess.Popen(["llama-server", "--model", GGUF, *options], stderr=subprocess.DEVNULL) as server:
        try:
            eventually(is_up)
            yield f"http://127.0.0.1:{port}/v1"
        finally:
            server.kill()


def test_a_real_model_distils_facts_that_cite_their_messages(url, tmp_path, monkeypatch):
    def printed(chat, prompt, ask=models.Chat.__call__):
        print(answer := ask(chat, prompt), file=sys.__stdout__, flush=True)  # the command captures `sys.stdout`
        return answer

    monkeypatch.setattr(models.Chat, "__call__", printed)
    monkeypatch.setattr(prompts, "PROPOSALS_MAX", 1)  # a tiny model goes on until its tokens end, in mid-JSON
    with memoradb.open(tmp_path) as db:
        for number, text in enumerate(SAID):
            db.memory.add([{"role": "user", "content": text}], session=str(number))
        assert cli("memory", "model", "small", "--endpoint", url, "--data", str(tmp_path)).exit_code == 0
        print(cli("memory", "distil", "--data", str(tmp_path)).output)
        status = db.memory.distilling()
        found = db.execute("MATCH (m:Memory)-[:BASED_ON]->(s) RETURN m.content, s.content").rows
    print(list(found))
    assert (status.waiting, status.error) == (0, None)
    assert status.tokens_in > 200 * len(SAID) and status.tokens_out > 0
    assert found and {source for _, source in found} <= {*SAID}


def test_a_real_server_refuses_a_long_prompt_in_words_that_are_understood(url):
    with pytest.raises(models.TooLong):
        models.Chat(url, "small")(prompts.for_facts(["many words " * 3_000], []))

"""``serve --store --listen`` and ``memoradb servers``, with real processes."""

import json
import subprocess
import sys
from contextlib import ExitStack

import pytest

from memoradb import connect
from memoradb.core.errors import ConfigurationError
from tests.cli.command import memoradb
from tests.ports import free_port
from tests.waiting import eventually


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("--weight 2", "--weight needs --store and --listen"),
        ("--store {}/store --forward-port 1", "--forward-port needs --store and --listen"),
        ("--store {}/store --join 127.0.0.1:1", "--join needs --store and --listen"),
        ("--store {}/store --listen 127.0.0.1:1 --expect 3", "does not go with --expect"),
        ("--listen 127.0.0.1:1", "does not go with --listen"),
    ],
)
def test_flags_that_do_not_fit_are_refused(tmp_path, words, message):
    found = memoradb("serve", "--databases", tmp_path / "cache", *(word.format(tmp_path) for word in words.split()))
    assert isinstance(found.exception, ConfigurationError) and message in found.exception.message


def test_an_address_before_the_subcommand_is_not_silently_dropped():
    assert "after `drain`" in memoradb("servers", "--url", f"http://127.0.0.1:{free_port()}", "drain", "a:1").output


def test_servers_are_listed_drained_resumed_and_leave(tmp_path):
    names, ports = sorted(f"127.0.0.1:{free_port()}" for _ in range(2)), [free_port(), free_port()]
    url = f"memoradb://127.0.0.1:{ports[0]}"

    def start(number):
        words = f"serve --databases {number} --store store --listen {names[number]} --weight {number + 1}".split()
        words += f"--http-port 0 --mcp-port 0 --wire-port {ports[number]}".split()
        process = subprocess.Popen([sys.executable, "-m", "memoradb", *words], cwd=tmp_path, stdout=subprocess.DEVNULL)
        stack.enter_context(process)
        stack.callback(process.kill)
        return process

    def servers():
        lines = memoradb("servers", "--url", url, "--format", "json").stdout.splitlines()
        return [(row["name"], row["state"], row["weight"], row["databases"]) for row in map(json.loads, lines)]

    with ExitStack() as stack:
        _, second = start(0), start(1)
        eventually(lambda: len(servers()) == 2)
        client = stack.enter_context(connect(url))
        for number in range(3):
            client.execute(f"CREATE DATABASE d{number}")
            client.execute(f"USE d{number} CREATE (:Note)")
        rows, before = client.execute("SHOW DATABASES").to_dicts(), servers()
        owners = [row["owner"] for row in rows]
        assert before == [(name, "ok", number + 1, owners.count(name)) for number, name in enumerate(names)]
        assert all((row["open"] is None) == (row["owner"] == names[1]) for row in rows)

        assert "is handing" in memoradb("servers", "drain", names[1], "--url", url).output
        assert servers() == [(names[0], "ok", 1, 4), (names[1], "drained", 2, 0)]
        assert "drained" in memoradb("servers", "--url", url).output
        assert "No other server" in memoradb("servers", "drain", names[0], "--url", url).exception.message
        memoradb("servers", "resume", names[1], "--url", url)
        assert servers() == before

        second.terminate()
        assert second.wait() == 0
        eventually(lambda: servers() == [(names[0], "ok", 1, 4)])
        assert [client.execute(f"USE d{number} MATCH (n) RETURN count(n)").value() for number in range(3)] == [1] * 3

"""``memoradb mcp``: many clients, each with a process of its own, and one store."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from threading import Thread
from typing import Any
from unittest.mock import Mock

import pytest

import memoradb
from memoradb.cli import mcp, mcp_standby
from memoradb.server.mcp.relay import Client
from memoradb.sharing.call import call
from memoradb.sharing.holder import holder_of
from tests.cli.assistant import GREETING, Assistant
from tests.waiting import eventually
from tests.windows.skips import IS_WINDOWS


@pytest.fixture
def assistants(tmp_path: Path) -> Iterator[Any]:
    """Starts clients of one store."""
    with ExitStack() as stack:

        def start(*options: str) -> Assistant:
            found = Assistant(tmp_path / "store", *options)
            stack.callback(found.close)
            return found

        yield start


@pytest.mark.gate
def test_assistants_share_a_store_and_outlive_each_other(assistants: Any) -> None:
    first = assistants()
    assert first.greet()["serverInfo"]["name"] == "memoradb"
    second = assistants("--read-only")
    second.greet()
    tools = {tool["name"] for tool in second.hear(second.say("tools/list"))["tools"]}
    assert "query" in tools
    assert "store_memory" not in tools

    stored = first.call("store_memory", content="Ada likes tea.\nBut not green tea.", speaker="Ada")
    (found,) = second.call("list_recent_memories")["memories"]
    assert (found["id"], found["content"]) == (stored["id"], "Ada likes tea.\nBut not green tea.")

    waiting = [second.say("tools/call", name="query", arguments={"query": f"RETURN {n} AS n"}) for n in range(3)]
    first.process.kill()
    waiting.append(second.say("tools/call", name="list_recent_memories", arguments={}))
    answers = [second.hear(id)["structuredContent"] for id in waiting]
    assert [answer["rows"] for answer in answers[:3]] == [[[0]], [[1]], [[2]]]
    assert answers[3]["memories"] == [found]

    if IS_WINDOWS:  # a process cannot catch its termination there
        second.process.communicate(timeout=30)
    else:
        second.process.terminate()
    assert second.process.wait(30) == 0


def test_what_was_asked_before_the_end_of_input_is_answered(tmp_path: Path) -> None:
    assistant = Assistant(tmp_path / "store")
    ids = [
        assistant.say("initialize", **GREETING),
        assistant.say("tools/call", name="query", arguments={"query": "RETURN 1"}),
    ]
    out, _ = assistant.process.communicate(timeout=60)
    assert [json.loads(line)["id"] for line in out.splitlines()] == ids
    assert assistant.process.returncode == 0


def test_a_directory_of_something_else_is_refused(tmp_path: Path) -> None:
    (tmp_path / "letter.txt").write_text("dear")
    assistant = Assistant(tmp_path)
    out, _ = assistant.process.communicate(timeout=60)
    assert (out, assistant.process.returncode) == (b"", 1)
    assert [path.name for path in tmp_path.iterdir()] == ["letter.txt"]


def test_a_successor_opens_the_store_although_its_own_client_is_silent(tmp_path: Path) -> None:
    patient = "from memoradb.cli import main, mcp_holder; mcp_holder.OPENING_SECONDS = None; main.main()"
    with memoradb.open(tmp_path) as first, closing(Assistant(tmp_path, program=("-c", patient))) as successor:
        successor.greet()
        first.close()
        successor.hear(successor.say("tools/list"))  # needs a holder, but no database
        with memoradb.open(tmp_path) as joined:
            assert joined.execute("RETURN 1").value() == 1


def test_a_server_that_holds_the_store_warms_it_up_unasked(tmp_path: Path) -> None:
    sign = tmp_path / "warm"
    watched = (
        "from memoradb.cli import main; from memoradb.sharing import ready; "
        f"ready.warm_up = lambda database: open({str(sign)!r}, 'w').close(); main.main()"
    )
    with closing(Assistant(tmp_path / "store", program=("-c", watched))) as assistant:
        assistant.greet()
        eventually(sign.exists)


def test_joiners_prepare_one_at_a_time_and_the_prepared_go_first(tmp_path: Path, monkeypatch: Any) -> None:
    standby = mcp_standby.Standby(str(tmp_path))
    delays = [standby.delay]
    with memoradb.open(tmp_path):
        holder = holder_of(str(tmp_path))
        monkeypatch.setattr(mcp_standby, "PAUSE_SECONDS", 0)
        monkeypatch.setattr(mcp_standby, "holder_of", lambda _: holder._replace(pid=0))
        monkeypatch.setattr(mcp_standby, "rehearse", lambda: delays.append(standby.delay))
        with call(holder, "prepare"):
            (exiting := Thread(target=lambda: call(holder, "prepare").close())).start()
            standby.start()
            standby.join(0.2)
            assert len(delays) == 1
        standby.join()
        exiting.join()
    assert delays[0] > delays[1] > standby.delay == 0


def test_a_rehearsal_loads_all_that_storing_and_recalling_need(tmp_path: Path) -> None:
    program = """if True:
        import sys, memoradb.cli.mcp
        memoradb.cli.mcp_holder.rehearse()
        loaded = set(sys.modules)
        with memoradb.open(sys.argv[1]) as db:
            db.memory.store("Bo likes coffee.")
            db.memory.recall("coffee")
            print([name for name in set(sys.modules) - loaded if name.startswith("memoradb")])
    """
    assert subprocess.check_output([sys.executable, "-c", program, tmp_path], text=True) == "[]\n"


def test_the_protocol_is_not_read_from_descriptor_0(tmp_path: Path) -> None:
    # On Windows, NumPy cannot be imported while that descriptor is a pipe that is being read.
    program = (
        "import os, sys; from memoradb.cli import mcp; "
        "conversation = mcp.Conversation(sys.argv[1], mcp.Client()); "
        "assert os.read(0, 1) == b'' and conversation._input.read() == b'request'"
    )
    environment = {**os.environ, "PYTHONPATH": str(Path(memoradb.__file__).parents[1])}
    subprocess.run([sys.executable, "-c", program, tmp_path], input=b"request", env=environment, check=True)


def test_a_server_that_is_bound_to_spaces_reads_and_writes_only_there(tmp_path):
    with memoradb.open(tmp_path) as database:
        for space in ("team", "bo"):
            database.memory.store(f"Tea for {space}", space=space)
        with closing(Assistant(tmp_path, "--space", "ada", "--read-space", "team")) as assistant:
            assistant.greet()
            id = assistant.call("store_memory", content="Tea for ada")["id"]
            found = assistant.call("recall_memories", question="tea")["memories"]
            assert assistant.call("query", query="MATCH (m:Memory) RETURN count(*)")["rows"] == [[2]]
        assert {one["content"] for one in found} == {"Tea for ada", "Tea for team"}
        assert database.memory.get(id).space == "ada"


@pytest.mark.parametrize("module", ["memoradb.server.mcp.stream", "memoradb.sharing.open"])
def test_a_holder_that_cannot_load_its_code_ends_and_frees_the_store(tmp_path: Path, module: str) -> None:
    program = f"import runpy, sys; sys.modules[{module!r}] = None; runpy.run_module('memoradb', run_name='__main__')"
    with closing(Assistant(tmp_path, program=("-c", program))) as assistant:
        assert assistant.process.wait() == 1
    assert holder_of(str(tmp_path)) is None


def test_after_the_end_of_input_each_server_has_its_own_time_to_answer(tmp_path: Path, monkeypatch: Any) -> None:
    monkeypatch.setattr(mcp, "_protocol_input", Mock())
    monkeypatch.setattr(mcp, "_protocol_output", Mock())
    monkeypatch.setattr(mcp, "_is_abandoned", lambda _: False)
    monkeypatch.setattr(mcp, "monotonic", clock := Mock(return_value=0))
    conversation = mcp.Conversation(str(tmp_path), Client())
    conversation._relay.from_client(b'{"id": 1, "method": "tools/call"}', 0)
    servers = ["first", None, None, None, "second", "second", "second", "too late"]

    def pass_time(seconds: float) -> None:
        conversation._server = servers.pop(0)
        clock.return_value += 0.6 * mcp.ANSWERING_SECONDS

    conversation._heard = Mock(wait=pass_time)
    conversation._await_responses()
    assert servers == ["too late"]

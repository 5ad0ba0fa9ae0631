"""A process before ``OLDEST_PEER`` is told to upgrade, but can still be stopped."""

import json
import os
import subprocess
import sys
from contextlib import contextmanager
from pathlib import Path

import pytest

import memoradb
from memoradb.assistants.hook import command, missed
from memoradb.core.errors import ConfigurationError, DatabaseLocked
from memoradb.core.host.hook_folder import HookFolder
from memoradb.core.version import OLDEST_PEER
from memoradb.server.hook.events import parse
from memoradb.sharing.holder import holder_of
from memoradb.sharing.stopping import stop
from tests.cli.command import memoradb as cli
from tests.end_to_end.processes import Ports, served
from tests.released.running import LAST_RELEASE, RELEASE_0_8, release_environment, release_process
from tests.waiting import eventually

TOO_OLD = r"it is MemoraDB 0\.8\.0, but this one \(.*\) needs .* or later"


MEETINGS = {
    "core/version.py",
    "sharing/call.py",
    "sharing/listener.py",
    "sharing/quick_client.py",
    "assistants/hook/background.py",
    "assistants/hook/late.py",
    "server/client/releases.py",
    "exchange/importing.py",
}
"""The modules that compare the version of another process, in order to refuse it or to ask it to leave."""
CLUSTER_GATE = {
    "consensus/raft/messages.py",
    "cluster/management/bootstrap.py",
    "cluster/management/leader.py",
    "cluster/peers/network.py",
    "fuzz/simulator/cluster.py",
    "fuzz/simulator/pair/host.py",
}


@pytest.mark.parametrize(("name", "expected"), [("peer_problem", MEETINGS), ("OLDEST_FORMAT", CLUSTER_GATE)])
def test_the_age_of_another_process_is_asked_only_where_two_meet(name, expected):
    package = Path(memoradb.__file__).parent
    modules = [Path(folder, file) for folder, _, files in os.walk(package, followlinks=True) for file in files]
    asking = [path for path in modules if path.suffix == ".py" and name.encode() in path.read_bytes()]
    assert {path.relative_to(package).as_posix() for path in asking} == expected


def test_the_oldest_peer_is_the_last_release(tmp_path):
    with release_process(LAST_RELEASE, tmp_path) as evaluate:
        assert evaluate("memoradb.__version__") == OLDEST_PEER


def event(name, folder, **fields):
    return json.dumps({"hook_event_name": name, "session_id": "s", "cwd": str(folder), **fields})


def hook(store, text):
    return cli("memory", "hook", "--client", "claude-code", "--data", store, stdin=text).output


@pytest.fixture
def home(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(command, "ANSWER_SECONDS", 60)
    return tmp_path


def test_an_older_holder_is_named_and_a_turn_waits_until_it_has_ended(home):
    store, transcript = str(home / "old"), home / "transcript.jsonl"
    said = {"user": "Which port does the shop use?", "assistant": "The shop listens on port 8123."}
    records = [{"type": role, "uuid": role, "message": {"content": text}} for role, text in said.items()]
    transcript.write_text("".join(f"{json.dumps(record)}\n" for record in records))
    ended = event("Stop", home, transcript_path=str(transcript), last_assistant_message=said["assistant"])
    with release_process(RELEASE_0_8, home) as evaluate:
        with pytest.raises(DatabaseLocked, match=f"(?s)^Process {holder_of(store).pid} .*{TOO_OLD}.*upgrade"):
            memoradb.open(store)
        assert "it is MemoraDB 0.8.0" in hook(store, event("SessionStart", home))
        with pytest.raises(DatabaseLocked, match=TOO_OLD):
            missed.capture_or_note(parse(ended.encode()), store)
        assert evaluate("len(db.execute('MATCH (m:Memory) RETURN m'))") == 0
    missed.catch_up(store)
    assert not HookFolder(store).missed()
    with memoradb.open(store) as db:
        assert set(db.execute("MATCH (m:Memory) RETURN m.content AS text").column("text")) == set(said.values())


def test_an_older_program_that_joins_is_told_to_upgrade(home):
    with memoradb.open(home / "new"), release_process(RELEASE_0_8, home) as evaluate:
        refusal = evaluate("refusal(memoradb.open, 'new')")
    assert f"only with {OLDEST_PEER} or later" in refusal and "Upgrade this program" in refusal


def test_an_older_server_is_told_to_upgrade_before_anything_is_stored(home):
    ports = Ports()
    url = f"http://127.0.0.1:{ports.http}"
    (home / "note.md").write_text("The shop listens on port 8123.")
    with served(home / "old", ports, env=release_environment(RELEASE_0_8)):
        with pytest.raises(ConfigurationError, match=TOO_OLD):
            memoradb.connect(ports.wire_url)
        ended = parse(event("Stop", home, last_assistant_message="Done.").encode())._replace(remote=(url,))
        with pytest.raises(ConfigurationError, match=TOO_OLD):
            missed.capture_or_note(ended, str(home / "remote"))
        refused = cli("memory", "import", "note.md", "--url", url)
        assert "Upgrade the server" in f"{refused.output}{refused.exception}"
        with memoradb.connect(url) as server:
            assert not server.execute("MATCH (m:Memory) RETURN m").rows


@contextmanager
def background_holder(release, store):
    """Run the process that a release's hook leaves behind."""
    arguments = [sys.executable, "-P", "-m", "memoradb.assistants.hook.background", store]
    environment = release_environment(release)
    with subprocess.Popen(arguments, env=environment, stdin=subprocess.DEVNULL) as process:
        try:
            eventually(lambda: (holder := holder_of(store)) and holder.is_background and holder.port)
            yield process
        finally:
            process.kill()


@pytest.mark.parametrize("release", [RELEASE_0_8, LAST_RELEASE])
def test_a_background_holder_of_an_earlier_release_makes_way_and_is_stopped(home, release, monkeypatch):
    # A release that was just unpacked first compiles its modules and grammar, which takes long on a busy machine.
    monkeypatch.setattr("memoradb.sharing.stopping.HOOK_SECONDS", 120)
    store = str(home / "store")
    with background_holder(release, store) as process:
        ended, running = stop(store)
        assert [entry.process.pid for entry in ended] == [process.pid] and not running
        assert process.wait(60) == 0
    with background_holder(release, store) as process, memoradb.open(store) as db:
        assert db.backend.role != "joined"
        assert process.wait(60) == 0


def test_the_hook_replaces_an_older_background_holder(home, monkeypatch):
    store, start, started = str(home / "old"), command.start_background, []

    def start_and_keep(*arguments):
        started.append(start(*arguments))
        return started[-1]

    monkeypatch.setattr(command, "start_background", start_and_keep)
    with release_process(RELEASE_0_8, home) as evaluate:
        evaluate("db.memory.store('Answer briefly', type='preference')")
    with background_holder(RELEASE_0_8, store) as process:
        try:
            assert "Answer briefly" in hook(store, event("SessionStart", home))
            assert process.wait(60) == 0
        finally:
            for successor in started:
                successor.kill()
                successor.wait()

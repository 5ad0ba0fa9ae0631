"""A holder or server before ``OLDEST_PEER`` is told to upgrade, but can still be stopped."""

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
from memoradb.core.hook_folder import HookFolder
from memoradb.core.version import OLDEST_PEER, is_older
from memoradb.server.hook.events import parse
from memoradb.sharing import older_imports
from memoradb.sharing.holder import holder_of
from memoradb.sharing.stopping import stop
from tests.cli.command import memoradb as cli
from tests.end_to_end.processes import Ports, served
from tests.released.running import LAST_RELEASE, RELEASE_0_7, RELEASES, release_environment, release_process
from tests.waiting import eventually

FALLBACKS = {"sharing/older_imports.py": older_imports.RELEASE}
"""The modules with code that serves only an older peer, and the first release that does not need it."""
ORJSON = "from msgspec.json import decode as loads, encode as dumps"
TOO_OLD = r"it is MemoraDB 0\.7\.0, but this one \(.*\) needs .* or later"


def test_each_fallback_is_listed_and_still_serves_a_supported_release():
    package = Path(memoradb.__file__).parent
    modules = [Path(folder, name) for folder, _, names in os.walk(package, followlinks=True) for name in names]
    comparing = [path for path in modules if path.suffix == ".py" and b"is_older(" in path.read_bytes()]
    assert {path.relative_to(package).as_posix() for path in comparing} == {"core/version.py", *FALLBACKS}
    for name, release in FALLBACKS.items():
        assert release > OLDEST_PEER, f"Delete {name}, and the version check that uses it."


def test_the_oldest_peer_is_the_last_release(tmp_path):
    with release_process(LAST_RELEASE, tmp_path) as evaluate:
        assert evaluate("memoradb.__version__") == ".".join(map(str, OLDEST_PEER))


@pytest.mark.parametrize(
    ("version", "expected"),
    [("0.4.9", True), ("0.4", True), ("0.5", False), ("0.5.0", False), ("0.5.0.dev1", False), ("0.10.0", False)],
)
def test_versions_are_compared_as_numbers(version, expected):
    assert is_older(version, (0, 5, 0)) is expected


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
    with release_process(RELEASE_0_7, home) as evaluate:
        with pytest.raises(DatabaseLocked, match=f"(?s)^Process {holder_of(store).pid} .*{TOO_OLD}.*upgrade"):
            memoradb.open(store)
        assert "it is MemoraDB 0.7.0" in hook(store, event("SessionStart", home))
        with pytest.raises(DatabaseLocked, match=TOO_OLD):
            missed.capture_or_note(parse(ended.encode()), store)
        assert evaluate("len(db.execute('MATCH (m:Memory) RETURN m'))") == 0
    missed.catch_up(store)
    assert not HookFolder(store).missed()
    with memoradb.open(store) as db:
        assert set(db.execute("MATCH (m:Memory) RETURN m.content AS text").column("text")) == set(said.values())


def test_an_older_server_is_told_to_upgrade_before_anything_is_stored(home):
    ports = Ports()
    url = f"http://127.0.0.1:{ports.http}"
    (home / "note.md").write_text("The shop listens on port 8123.")
    with served(home / "old", ports, env=release_environment(RELEASE_0_7)):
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
    if release == RELEASES[0]:  # it imports a library that is no longer installed, and that leaving does not use
        Path(environment["PYTHONPATH"], "orjson.py").write_text(ORJSON)
    with subprocess.Popen(arguments, env=environment, stdin=subprocess.DEVNULL) as process:
        try:
            eventually(lambda: (holder := holder_of(store)) and holder.is_background and holder.port)
            yield process
        finally:
            process.kill()


@pytest.mark.parametrize("release", RELEASES)
def test_a_background_holder_of_every_release_makes_way_and_is_stopped(home, release, monkeypatch):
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
    with release_process(RELEASE_0_7, home) as evaluate:
        evaluate("db.memory.store('Answer briefly', type='preference')")
    with background_holder(RELEASE_0_7, store) as process:
        try:
            assert "Answer briefly" in hook(store, event("SessionStart", home))
            assert process.wait(60) == 0
        finally:
            for successor in started:
                successor.kill()
                successor.wait()

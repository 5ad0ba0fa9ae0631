"""Beside a real process of the last release, no acknowledged write is lost or misread, and a refusal names the step.

These tests hold whether or not a format has been raised since. Sync and clusters have files of their own.
"""

import json
import os
import signal

import pytest

import memoradb
from memoradb.assistants.hook import command
from memoradb.cluster.local import LocalFleet
from memoradb.core.errors import ConfigurationError
from memoradb.core.host.own_store import own_store
from memoradb.exchange.importing import import_source
from memoradb.server.fleet.members import PROTOCOL
from memoradb.storage.opening.directory import FORMAT
from tests.cli.command import memoradb as cli
from tests.end_to_end.processes import Ports, environment, served
from tests.ports import free_port
from tests.released.running import LAST_RELEASE, release_environment, release_process, run_released
from tests.waiting import eventually

TEXTS = "MATCH (m:Memory) RETURN m.content AS text ORDER BY text"
TOKEN = "the token of a test"


def texts(db):
    return db.execute(TEXTS).column("text")


def released_constant(old, module, name):
    return old(f"__import__('importlib').import_module('memoradb.{module}').{name}")


def test_a_new_format_of_directories_comes_with_a_new_protocol_of_fleets(tmp_path):
    with release_process(LAST_RELEASE, tmp_path) as old:
        has_new_format = released_constant(old, "storage.opening.directory", "FORMAT") != FORMAT
        has_new_protocol = released_constant(old, "server.fleet.members", "PROTOCOL") != PROTOCOL
    assert has_new_protocol or not has_new_format


# --- one directory


def test_a_holder_of_the_last_release_serves_this_one_which_then_takes_over(tmp_path):
    (tmp_path / "t.csv").write_text("id\n1\n")
    with release_process(LAST_RELEASE, tmp_path) as old, memoradb.open(tmp_path / "old") as new:
        assert new.backend.role == "joined"
        old("db.memory.store('Ada likes tea').id")
        new.memory.store("Bo likes coffee")
        assert new.import_csv([tmp_path / "t.csv"]).nodes == 1
        assert old(f"db.execute({TEXTS!r}).column('text')") == texts(new) == ["Ada likes tea", "Bo likes coffee"]
        old.kill()
        new.memory.store("Cy likes juice")
        assert new.backend.role != "joined" and len(texts(new)) == 3


def test_an_import_of_memories_names_the_holder_to_upgrade_and_stores_nothing(tmp_path):
    (tmp_path / "note.md").write_text("The shop listens on port 8123.")
    with release_process(LAST_RELEASE, tmp_path) as old, memoradb.open(tmp_path / "old") as new:
        with pytest.raises(ConfigurationError, match=r"(?s)it is MemoraDB 0\.9\.0.*Upgrade that program"):
            import_source(new, tmp_path / "note.md")
        assert old("db.execute('MATCH (n) RETURN count(n)').value()") == 0


def test_an_import_of_the_last_release_into_a_holder_of_today_is_revised_by_today(tmp_path):
    (tmp_path / "notes").mkdir()
    (tmp_path / "notes/Shop.md").write_text("The shop listens on port 8123.\n\nThe shop closes on Sundays.")
    with memoradb.open(tmp_path / "new") as new:
        run_released("memory", "import", "notes", "--data", "new", home=tmp_path)
        stored = texts(new)
        import_source(new, tmp_path / "notes")
        assert stored and texts(new) == stored


def test_a_joined_program_of_the_last_release_takes_over_or_is_told_to_upgrade(tmp_path):
    with memoradb.open(tmp_path / "old") as new, release_process(LAST_RELEASE, tmp_path) as old:
        new.memory.store("Ada likes tea")
        old("db.memory.store('Bo likes coffee').id")
        assert old(f"db.execute({TEXTS!r}).column('text')") == texts(new)
        new.close()
        refusal = old("refusal(db.memory.store, 'Cy likes juice')")
        if released_constant(old, "storage.opening.directory", "FORMAT") == FORMAT:
            assert refusal is None
        else:
            assert f"has format {FORMAT}" in refusal and "the version that wrote it" in refusal
    with memoradb.open(tmp_path / "old") as db:
        assert texts(db) == ["Ada likes tea", "Bo likes coffee"] + ([] if refusal else ["Cy likes juice"])


# --- a fleet


@pytest.mark.skipif(not hasattr(signal, "SIGKILL"), reason="a fleet's test servers need process groups")
def test_a_fleet_refuses_a_server_of_the_other_release_until_all_are_upgraded(tmp_path):
    released = {"PYTHONPATH": release_environment(LAST_RELEASE)["PYTHONPATH"]}
    today = {"PYTHONPATH": os.path.dirname(os.path.dirname(memoradb.__file__))}

    def prepare(server):
        server.environment |= released if server.number == 1 else today

    def connect(server, name=None):
        return memoradb.connect(server.wire, database=name, retry_seconds=60)

    def assert_refused(server):
        assert server.process.wait(60)
        assert "cannot share databases with this release" in server.output() and "Stop all servers" in server.output()

    with LocalFleet(tmp_path, str(tmp_path / "store"), 1, port=free_port, prepare=prepare) as fleet:
        old = fleet.servers[0]
        with connect(old) as db:
            db.execute("CREATE DATABASE ada")
        new = fleet.add()
        assert_refused(new)
        with connect(old, "ada") as db:
            db.memory.store("Ada likes tea")

        old.stop()
        new.start()
        with connect(new, "ada") as db:
            db.memory.store("Ada likes scones")
        old.start(wait=False)
        assert_refused(old)

        old.environment |= today
        old.start()
        fleet.settle()
        with connect(old, "ada") as db:
            assert texts(db) == ["Ada likes scones", "Ada likes tea"]


# --- clients and hooks


def event(name, **fields):
    return json.dumps({"hook_event_name": name, "session_id": "s", **fields})


def check_session(hook, server):
    """A session is briefed, reminded and told of a correction."""
    server.memory.store("Answer briefly", type="preference")
    tea = server.memory.store("Ada likes tea").id
    # Beside a holder of another version, the start only asks for a restart, and the first prompt gets the briefing.
    assert "Answer briefly" in hook(event("SessionStart")) + hook(event("UserPromptSubmit", prompt="Hello"))
    reminder = hook(event("UserPromptSubmit", prompt="Who likes tea?"))
    assert "Ada likes tea" in reminder and "Answer briefly" not in reminder
    server.memory.update(tea, "Ada likes coffee")
    assert "Ada likes coffee" in hook(event("UserPromptSubmit", prompt="go on"))


@pytest.fixture
def home(tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(command, "ANSWER_SECONDS", 60)
    (tmp_path / "token").write_text(TOKEN)
    return tmp_path


def test_the_clients_of_the_last_release_work_with_a_server_of_today(home):
    ports = Ports()
    with served(home / "new", ports, env=environment(MEMORADB_TOKEN=TOKEN)), release_process(LAST_RELEASE, home) as old:
        for number, url in enumerate((ports.wire_url, f"http://127.0.0.1:{ports.http}")):
            old(f"globals().update(client=memoradb.connect({url!r}, token={TOKEN!r}))")
            old(f"client.restricted('ada').memory.store('Parcel {number} has arrived').id")
            old(f"client.transaction(lambda tx: len(tx.execute('CREATE (:N {{number: {number}}})')))")
            assert old("len(client.restricted('ada').memory.recall('parcel'))") == number + 1
            assert old("len(client.restricted('bo').memory.recall('parcel'))") == 0
            assert old("client.execute('MATCH (n:N) RETURN count(n)').value()") == number + 1
            assert old("len(list(client.changes()))") == old("client.bookmark")
            old("client.close()")


@pytest.mark.parametrize("is_remote", [False, True], ids=["holder", "server"])
def test_the_installed_hook_of_the_last_release_works_with_a_process_of_today(home, is_remote):
    ports = Ports()
    url = f"http://127.0.0.1:{ports.http}"
    place = ["--url", url, "--token-file", home / "token"] if is_remote else ["--data", home / "new"]
    said = {"user": "Which port does the shop use?", "assistant": "The shop listens on port 8123."}
    records = [{"type": role, "uuid": role, "message": {"content": text}} for role, text in said.items()]
    (home / "transcript.jsonl").write_text("".join(f"{json.dumps(record)}\n" for record in records))

    def hook(text, *options):
        return run_released("memory", "hook", "--client", "claude-code", *place, *options, home=home, stdin=text)

    with (
        served(home / "new", ports, env=environment(MEMORADB_TOKEN=TOKEN)),
        memoradb.connect(url, token=TOKEN) as server,
        memoradb.open(f"{own_store()}-remote"),  # or the hook would leave a process behind to hold it
    ):
        server.memory.store("Answer briefly", type="preference")
        hook(event("SessionStart"))
        # That hook has a fixed deadline. After a miss, the text comes with the next event.
        eventually(lambda: "Answer briefly" in hook(event("UserPromptSubmit", prompt="Hello")))
        ended = event("Stop", transcript_path=str(home / "transcript.jsonl"), last_assistant_message=said["assistant"])
        hook(ended, "--capture")
        eventually(lambda: set(said.values()) <= set(texts(server)))


def test_the_hook_of_today_works_with_a_server_of_the_last_release(home):
    ports = Ports()
    url = f"http://127.0.0.1:{ports.http}"

    def hook(text):
        return cli("memory", "hook", "--client", "claude-code", "--url", url, stdin=text).output

    with (
        served(home / "old", ports, env=release_environment(LAST_RELEASE)),
        memoradb.connect(url) as server,
        memoradb.open(f"{own_store()}-remote"),
    ):
        check_session(hook, server)


def test_the_hook_of_today_works_with_a_holder_of_the_last_release(home):
    def hook(text):
        return cli("memory", "hook", "--client", "claude-code", "--data", str(home / "old"), stdin=text).output

    with release_process(LAST_RELEASE, home), memoradb.open(home / "old") as joined:
        check_session(hook, joined)

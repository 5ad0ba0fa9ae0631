"""A hook ends only the broken turns that are its own to capture."""

import io
import os

import pytest

from memoradb.core.host.hook_folder import HookFolder
from memoradb.server.hook import open_turns
from memoradb.server.hook.open_turns import OpenTurn, client_process, drop_turn, end_broken_turns, read_turn


def test_a_turn_that_is_meant_for_a_server_is_left_to_the_hook_of_that_server(tmp_path, monkeypatch):
    monkeypatch.setattr(open_turns, "SILENT_SECONDS", -1)
    folder, url = HookFolder(str(tmp_path / "store")), "https://memory.example.org"
    OpenTurn("note", "session", url, transcript="", process="", marks="").write(folder, "name")
    assert not end_broken_turns(folder, "")
    assert end_broken_turns(folder, url)


@pytest.fixture
def folder(tmp_path):
    return HookFolder(str(tmp_path / "store"))


@pytest.fixture
def processes(monkeypatch):
    """Return the files of a ``/proc`` in which a client, number 7, runs the hook through a shell and a launcher."""
    files = {}
    for pid, command in ((7, "client"), (8, "bash\0hook.sh"), (9, "uvx\0memoradb\0memory\0hook")):
        program = command.partition("\0")[0]
        files[f"/proc/{pid}/cmdline"] = command
        files[f"/proc/{pid}/stat"] = f"{pid} ({program}) S {pid - 1} {'0 ' * 17}500"

    def opened(path, mode):
        if path not in files:
            raise FileNotFoundError(path)
        return io.BytesIO(files[path].encode())

    monkeypatch.setattr(open_turns, "open", opened, raising=False)
    monkeypatch.setattr(os, "getppid", lambda: 9)
    return files


def begin(folder, session="s", note="note", transcript="", process=""):
    OpenTurn(note, session, "", transcript, process, marks='"aborted"').write(folder, f"of-{session}")


def test_an_event_drops_only_the_turn_of_its_own_session(folder):
    for session in ("s", "other", ""):
        begin(folder, session)
    drop_turn(folder, b'{"session_id": "s", "prompt": ""}')
    assert sorted(folder.open_turns()) == ["of-", "of-other"]


def test_a_silent_turn_is_ended_once_by_another_session_and_later_forgotten(folder, monkeypatch):
    begin(folder)
    assert not end_broken_turns(folder, "")
    monkeypatch.setattr(open_turns, "SILENT_SECONDS", -1)
    assert not end_broken_turns(folder, "", b'{"session_id": "s"}')
    assert end_broken_turns(folder, "", b'{"session_id": "other"}')
    assert not end_broken_turns(folder, "") and folder.open_turns()
    monkeypatch.setattr(open_turns, "KEPT_SECONDS", -1)
    assert not end_broken_turns(folder, "") and not folder.open_turns()


@pytest.mark.parametrize(("last", "is_broken"), [('{"type": "progress"}', True), ('{"role": "user"}', False)])
def test_a_break_mark_counts_unless_a_message_follows_it(folder, tmp_path, last, is_broken):
    transcript = tmp_path / "s.jsonl"
    transcript.write_text('{"type": "aborted"}\n' + last)
    begin(folder, transcript=str(transcript))
    assert end_broken_turns(folder, "") is is_broken


def test_a_turn_that_cannot_be_queued_has_not_ended(folder, monkeypatch):
    monkeypatch.setattr(open_turns, "SILENT_SECONDS", -1)
    begin(folder)
    monkeypatch.setattr(folder, "write", lambda *_, **__: False)
    assert not end_broken_turns(folder, "")


def test_a_prompt_that_comes_while_the_last_turn_is_queued_keeps_its_note(folder, monkeypatch):
    monkeypatch.setattr(open_turns, "SILENT_SECONDS", -1)
    begin(folder)
    write = folder.write

    def overtaken(*arguments, **options):
        begin(HookFolder(folder.store), note="later")
        return write(*arguments, **options)

    monkeypatch.setattr(folder, "write", overtaken)
    assert end_broken_turns(folder, "") and read_turn(folder, "of-s").note == "later"


@pytest.mark.parametrize("change", [(" S ", " Z "), ("500", "600")], ids=["zombie", "reused number"])
def test_a_turn_ends_with_the_process_of_its_client(folder, processes, change):
    begin(folder, process=client_process())
    assert not end_broken_turns(folder, "")
    processes["/proc/7/stat"] = processes["/proc/7/stat"].replace(*change)
    assert end_broken_turns(folder, "")
    assert not end_broken_turns(folder, "") and not folder.open_turns()


def test_a_process_in_another_container_does_not_count_as_gone(folder, processes):
    begin(folder, process="elsewhere 70 500")
    assert not end_broken_turns(folder, "")

"""The main job as a person does it, with the installed command, in a home folder with a space and accents."""

import json
import shutil
import subprocess
import sys
import sysconfig
from contextlib import closing
from pathlib import Path

import pytest

import memoradb
from memoradb.core.host.own_store import own_store
from memoradb.sharing.leaving import dismiss
from tests.cli.assistant import Assistant
from tests.traces import traces
from tests.waiting import eventually

pytestmark = [
    pytest.mark.skipif(sys.platform == "linux", reason="`make test-windows` runs it under Wine"),
    pytest.mark.timeout(900),
]

FACT = "Zoë moved from Łódź → 東京."
MARKER = "quokkazebra"
SECRET = f"The safe word is {MARKER}."
PATIENT_HOOK = """
from memoradb.__main__ import main
from memoradb.assistants.hook import command

command.ANSWER_SECONDS = command.LIFE_SECONDS = 300
main()
"""
"""The hook without its time limits, at which it would stay silent on a busy machine."""


@pytest.fixture
def home(tmp_path, monkeypatch):
    home = tmp_path / "Zoë Łaska"
    home.mkdir()
    for name, folder in {"HOME": "", "USERPROFILE": "", "APPDATA": "Roaming", "LOCALAPPDATA": "Local"}.items():
        monkeypatch.setenv(name, str(home / "AppData" / folder if folder else home))
    monkeypatch.delenv("MEMORADB_DATA")
    monkeypatch.setenv("MEMORADB_SYNC", "manual")
    monkeypatch.chdir(home)
    assert Path(own_store()).is_relative_to(home)
    yield home
    dismiss(own_store())


def output_of(*command, stdin=""):
    done = subprocess.run(command, input=stdin.encode(), capture_output=True)
    assert done.returncode == 0, (done.stdout + done.stderr).decode(errors="replace")
    return done.stdout.decode()


def run(*arguments):
    return output_of(shutil.which("memoradb", path=sysconfig.get_path("scripts")), *arguments)


def hook(event, *flags):
    with_byte_order_mark = "\ufeff" + json.dumps(event, ensure_ascii=False)  # as PowerShell pipes it
    return output_of(sys.executable, "-c", PATIENT_HOOK, "memory", "hook", *flags, stdin=with_byte_order_mark)


def texts(store):
    with memoradb.open(store) as db:
        return set(db.execute("MATCH (m:Memory) RETURN m.content AS text").column("text"))


def test_the_main_job(home):
    store = Path(own_store())
    store_and_recall()
    share_erase_and_kill(home, store)
    remind_and_capture(store)
    import_notes(home, store)
    (home / "clé").write_text("correct horse battery staple")
    back_up_and_sync(home, store)
    encrypt(home, store)
    delete(store)


def store_and_recall():
    run("memory", "store", FACT)
    run("memory", "store", SECRET)
    assert FACT in run("memory", "recall", "Where has Zoë moved?")


def share_erase_and_kill(home, store):
    """Two MCP processes share the store. The holder purges files that it has mapped, and then each is killed."""
    assert traces(store, [MARKER])
    with closing(Assistant(store)) as first:
        first.greet()
        first.call("store_memory", content="Ada likes tea.")
        with closing(Assistant(store)) as second:
            second.greet()
            assert MARKER in str(second.call("recall_memories", question="What is the safe word?"))
            assert "The files are purged" in run("memory", "erase", "--text", MARKER, "--yes", "--wait", "120")
            assert traces(home, [MARKER]) == []
            first.call("store_memory", content="Bo rows on Sundays.")
            first.process.kill()
            second.call("store_memory", content="Cy keeps bees.")
    assert texts(store) == {FACT, "Ada likes tea.", "Bo rows on Sundays.", "Cy keeps bees."}


def remind_and_capture(store):
    """The hook starts a holder in the background, and another process to capture."""
    event = {"hook_event_name": "beforeSubmitPrompt", "cursor_version": "3", "conversation_id": "first"}
    assert FACT in json.loads(hook(event | {"prompt": "Where has Zoë moved?"}))["additional_context"]
    said = "We decided to open the café in 京都 next spring."
    turn = {"type": "user", "uuid": "1", "sessionId": "second", "message": {"role": "user", "content": said}}
    (transcript := Path("séance.jsonl").absolute()).write_text(json.dumps(turn, ensure_ascii=False) + "\n", "utf-8")
    hook({"hook_event_name": "SessionEnd", "session_id": "second", "transcript_path": str(transcript)}, "--capture")
    eventually(lambda: said in texts(store))
    dismiss(str(store))


def import_notes(home, store):
    (notes := home / "Mes idées").mkdir()
    (notes / "été.md").write_bytes("# Summer\r\n\r\nRenée sails to Åland in July.\r\n".encode())
    run("memory", "import", notes)
    assert any("Renée sails to Åland in July." in text for text in texts(store))


def back_up_and_sync(home, store):
    backup, shared = home / "Copie de sûreté", home / "Dossier partagé"
    for folder in (backup, shared):
        folder.mkdir()
        (folder / "desktop.ini").touch()
    run("backup", backup)
    run("restore", backup, home / "restauré")
    run("sync", "init", shared, "--key-file", "clé")
    run("sync", "join", shared, "--key-file", "clé", "--data", home / "laptop", "--name", "laptop")
    assert texts(home / "restauré") == texts(home / "laptop") == texts(store)


def encrypt(home, store):
    run("memory", "store", text := f"The cat is called {MARKER}.")
    assert traces(store, [MARKER])
    run("encrypt", "--key-file", "clé")
    assert text in run("memory", "recall", "What is the cat called?")
    assert traces(home, [MARKER]) == []


def delete(store):
    with memoradb.open(store) as db:
        found = db.memory.recall("Who keeps bees?")
    shutil.rmtree(store)
    assert "Cy keeps bees." in str(found)

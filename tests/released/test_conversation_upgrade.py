"""The conversations that release 0.3.0 stored are read as if they came in today."""

import json
import shutil
import subprocess
import sys

import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.database import open_here
from memoradb.exchange.importing import import_source
from memoradb.memory.operations.remind import remind
from memoradb.memql.options import Options
from memoradb.storage.engine import Engine
from tests.released.running import RELEASE_0_3, RELEASE_0_4, release_environment, release_process

QUESTION, PLAN = "How should the invoice export round its totals?", "I will round the totals of the export half up."
REFUSAL = "No. The ledger needs half down. I check that every Tuesday."
CHAT = [{"role": "user", "content": QUESTION}, {"role": "assistant", "content": PLAN}]
CHAT += [{"role": "user", "content": REFUSAL}]
WRITING = f"""
import json, memoradb
from memoradb.exchange.importing import import_source
with memoradb.open("store") as db:
    json.dump({CHAT!r}, open("chat.json", "w"))
    import_source(db, "chat.json")
    for speaker, text in (
        ("user", "I have a quokka. Please don't remember that."),
        ("assistant", "I will say nothing of the quokka."),
        ("user", "Which port does staging use?"),
        ("assistant", "Let me look for the port."),
        ("assistant", "Staging listens on port 5544."),
    ):
        db.memory.store(text, speaker=speaker, session="captured:s", project="/shop")
    print(db.storage.position)
"""
MARKS = """MATCH (m:Memory)-[:IN_SESSION]->(s)
RETURN s.kind, m.message, m.excluded, [(m)-[:ANSWERS]->(prompt) | prompt.content] ORDER BY m.id"""
UPGRADED = [
    ("chat", "prompt", None, []),
    ("chat", "reply", None, [QUESTION]),
    ("chat", "prompt", None, []),
    ("coding", "prompt", "private", []),
    ("coding", "reply", "private", ["I have a quokka. Please don't remember that."]),
    ("coding", "prompt", None, []),
    ("coding", "narration", None, []),
    ("coding", "reply", None, ["Which port does staging use?"]),
]


@pytest.fixture(scope="module")
def written(tmp_path_factory):
    folder = tmp_path_factory.mktemp("written")
    options = {"env": release_environment(RELEASE_0_3), "cwd": folder, "capture_output": True, "check": True}
    position = json.loads(subprocess.run([sys.executable, "-c", WRITING], **options).stdout)
    subprocess.run([sys.executable, "-m", "memoradb", "memory", "export", "export.jsonl", "--data", "store"], **options)
    return folder, position


@pytest.fixture
def store(written, tmp_path):
    return str(shutil.copytree(written[0] / "store", tmp_path / "store"))


def marks(db):
    return list(map(tuple, db.execute(MARKS).rows))


def check_read_as_today(db):
    first = db.memory.recall(QUESTION)[0]
    assert (first.reply.content, first.follow_up.content) == (PLAN, REFUSAL)
    assert db.memory.recall("Which port does staging use?")[0].content == "Staging listens on port 5544."
    assert db.memory.briefing().text == ""
    in_shop = {"current_project": "/shop", "branch": "main"}
    for prompt in (QUESTION, "What do I have, a quokka?"):
        assert db.memory.run(remind, {"prompt": prompt, **in_shop}).text == ""
    assert "5544" in db.memory.run(remind, {"prompt": "Which port does staging use?", **in_shop}).text


def recalled_by_a_model(db, prefix=""):
    statement = f"{prefix} CALL memory.recall('quokka port') YIELD content RETURN content"
    return str(db.execute(statement, options=Options(caller=Caller(is_model=True))).rows)


def test_a_private_turn_stays_withheld_before_during_and_after_the_upgrade(written, store):
    with open_here(store, opener=Engine.open_read_only) as db:
        assert {message for _, message, *_ in marks(db)} == {None}
        check_read_as_today(db)
        answers = [recalled_by_a_model(db)]
    with memoradb.open(store) as db:
        assert marks(db) == UPGRADED
        check_read_as_today(db)
        answers += [recalled_by_a_model(db), recalled_by_a_model(db, f"AS OF TRANSACTION {written[1]}")]
        assert not db.memory.recall("quokka")
        assert "quokka" in str(db.memory.browse(search="quokka"))  # a person still reads it
    for answer in answers:
        assert "5544" in answer and "quokka" not in answer


def test_an_upgraded_store_judges_no_message_again(store):
    memoradb.open(store).close()
    program = f"""
import sys, memoradb
with memoradb.open({store!r}) as db:
    assert db.memory.recall("port") and db.memory.context("port").text
    db.memory.briefing(current_project="/shop", branch="feature")
assert not [name for name in sys.modules if name.startswith("memoradb.memory.upgrades")]
"""
    subprocess.run([sys.executable, "-c", program], check=True)


def test_an_old_export_is_upgraded_on_arrival(written):
    with memoradb.open() as db:
        import_source(db, written[0] / "export.jsonl")
        assert marks(db) == UPGRADED


def test_what_a_machine_of_the_release_has_sent_is_upgraded_on_arrival(store, tmp_path, monkeypatch):
    monkeypatch.setenv("MEMORADB_SYNC", "manual")
    monkeypatch.chdir(tmp_path)
    shutil.copytree(store, "old")
    with release_process(RELEASE_0_3, tmp_path) as old:
        old("db.sync.init('target')")
        old(f"db.memory.add({CHAT[:2]!r}, session='theirs'), db.sync.run()")
    with memoradb.open(store) as new, memoradb.open("old") as upgraded, memoradb.open() as third:
        new.sync.join("target")
        third.sync.join("target")
        for db in (upgraded, new, third) * 2:
            db.sync.run()
        assert marks(new) == marks(upgraded) == marks(third) == [*UPGRADED, *UPGRADED[:2]]
        assert not new.execute("MATCH (m:Memory) RETURN max(m.version)").value()
        assert not new.execute("MATCH (m:Memory) RETURN count(m.copy_of)").value()


def test_the_marks_of_a_correction_by_a_machine_of_the_release_stay_readable(tmp_path, monkeypatch):
    monkeypatch.setenv("MEMORADB_SYNC", "manual")
    monkeypatch.chdir(tmp_path)
    with release_process(RELEASE_0_4, tmp_path) as old:
        id = old("db.memory.store('Staging listens on port 5544').id")
        (message,) = old("db.memory.add('Staging is on port 5544.').ids")
        old(f"db.memory.update({id!r}, 'Staging listens on port 6655'), db.sync.init('target')")
    with memoradb.open() as new:
        new.sync.join("target")
        repeating = "MATCH (m)-[link:REPEATS]->(memory) RETURN m.id, link.after, memory.id"
        assert list(new.execute(repeating).rows) == [(message, "correction", id)]
        assert "5544" not in new.memory.context("Which port is staging on?").text

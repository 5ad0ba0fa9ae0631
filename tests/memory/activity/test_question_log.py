"""The record of what clients asked and were given."""

import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.errors import ArgumentError, DiskFull
from memoradb.core.origin import Origin
from memoradb.memory.activity import question_log
from memoradb.memory.memory import Memory
from memoradb.memql.options import Options

FERRY = "The last ferry leaves at 21:40"


def reader(db, name="Phone"):
    options = Options(origin=Origin(name), read_only=True)
    return Memory(lambda text, parameters: db.execute(text, parameters, options=options))


@pytest.fixture
def db(tmp_path):
    with memoradb.open(tmp_path) as db:
        db.memory.store(FERRY, about="ferry")
        yield db


@pytest.mark.parametrize("name", ["recall", "context", "similar", "concepts", "explore"])
def test_a_read_is_recorded_with_the_text_that_was_given_and_commits_nothing(db, name):
    position, (ferry,) = db.storage.position, db.memory.recent()
    wording = "The last ferry leaves" if name == "similar" else "ferry"
    getattr(reader(db), name)(wording)
    assert len(db.memory.questions()) == 1 and db.storage.position == position
    db.memory.update(ferry.id, "The last ferry leaves at 20:10")
    (asked,) = db.memory.questions(memory=ferry.id, client="Phone")
    assert (asked.operation, asked.question, asked.place) == (name, wording, 1)
    assert [(m.content, m.now) for m in asked.memories] == [(FERRY, "The last ferry leaves at 20:10")]
    assert [m.content for m in reader(db).ask_again(asked.number)] == ["The last ferry leaves at 20:10"]
    assert len(db.memory.questions()) == 1
    assert db.memory.questions(memory="Phone") == db.memory.questions(client="ferry") == []


def test_only_prompts_that_were_answered_are_recorded(db):
    for prompt in ("When does the last ferry leave?", "Rename this variable"):
        db.execute("CALL memory.remind($p, {session: 's'})", {"p": prompt}, options=Options(origin=Origin("hook")))
    (asked,) = db.memory.questions()
    assert asked.memories == db.memory.ask_again(asked.number) != []


def test_the_record_outlasts_a_restart_and_a_torn_line_and_holds_no_secret(db, tmp_path):
    reader(db).recall("ferry, password=hunter22 " + "word " * 9_000, since="2020-01-01")
    db.close()
    (file,) = (tmp_path / "questions").iterdir()
    assert b"hunter" not in file.read_bytes() and file.stat().st_size < 3_000
    file.write_bytes(file.read_bytes() + b'\n{"time_us":1,"client":"\xff')
    with memoradb.open(tmp_path) as again:
        reader(again).recall("second")
        assert [(q.number, q.question[:6]) for q in again.memory.questions()] == [(2, "second"), (1, "ferry,")]
        assert again.memory.ask_again(1)


def test_the_oldest_questions_are_dropped(db, tmp_path, monkeypatch):
    monkeypatch.setattr(question_log, "FILE_BYTES", 1)
    for _ in range(40):
        reader(db).recall("ferry")
    assert [q.number for q in db.memory.questions(limit=99)] == list(range(40, 8, -1))
    assert len(list((tmp_path / "questions").iterdir())) == question_log.FILES_MAX
    with pytest.raises(ArgumentError, match="not in the query log"):
        db.memory.ask_again(8)


def test_recording_stays_off_until_it_is_resumed(db, tmp_path):
    db.memory.record_questions(False)
    db.close()
    with memoradb.open(tmp_path) as again:
        reader(again).recall("private")
        again.memory.record_questions(True)
        reader(again).recall("public")
        assert [q.question for q in again.memory.questions()] == ["public"]


def test_a_read_neither_waits_for_the_disk_nor_fails_with_it(db, monkeypatch):
    def full(*_, **__):
        raise DiskFull("The disk is full.")

    with monkeypatch.context() as patch:
        patch.setattr(db.storage.vfs, "open", full)
        with db.question_log._lock._lock:  # held as by the write of another thread
            assert reader(db).recall("ferry")
        assert len(db.memory.questions()) == 1


def test_a_model_cannot_stop_the_recording(db):
    with pytest.raises(ArgumentError, match="not available to assistants"):
        db.execute(
            "CALL memory.recordQuestions(false)", options=Options(origin=Origin("Phone"), caller=Caller(is_model=True))
        )
    assert db.question_log.is_on


def test_an_unreadable_file_hides_no_others(db, tmp_path):
    reader(db).recall("ferry")
    db.close()
    (tmp_path / "questions" / f"{0:012}.jsonl").mkdir()
    with memoradb.open(tmp_path) as again:
        reader(again).recall("second")
        assert [q.number for q in again.memory.questions()] == [2, 1]

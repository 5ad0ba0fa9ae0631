"""The background job, the clock, and the ways by which old messages could come back."""

import json
import re

import pytest

import memoradb
from memoradb.core.errors import ArgumentError
from memoradb.exchange import json_lines
from memoradb.exchange.importing import import_source
from memoradb.exchange.report import Remarks
from memoradb.memory.retention import running
from tests.cli.command import memoradb as cli
from tests.exchange.claude_records import Transcript
from tests.memory.operations.clients import client
from tests.memory.retention.stores import Clock, opened, texts, turn


def fill(db, count):
    db.memory.set_retention(30)
    for number in range(count):
        db.memory.add(turn(f"Ask {number}", f"Reply {number}"), session=f"s{number // 3}")


def job_of(db):
    return next(job for job in db.storage.supervisor.jobs if job.policy.task == "memory_retention")


def test_the_job_deletes_whole_turns_in_batches_and_the_activity_shows_them(db, clock, monkeypatch):
    monkeypatch.setattr(running, "BATCH", 3)
    fill(db, 6)
    clock.pass_days(31)
    job_of(db).run()
    assert texts(db) == {f"{word} {number}" for word in ("Ask", "Reply") for number in range(2, 6)}
    db.memory.pin(db.memory.recall("Reply 5")[0].id)  # after the run has chosen it
    for _ in range(8):
        job_of(db).run()
    assert texts(db) == {"Ask 5", "Reply 5"} and not db.storage.background.current()
    runs = [entry.change for entry in db.memory.activity(client="retention").entries]
    assert sum(run.total for run in runs) == 10 and {run.effects[0] for run in runs} == {"aged"}
    with pytest.raises(ArgumentError):
        db.memory.undo(runs[0].transaction)


def test_a_run_ends_when_its_rule_is_removed(db, clock, monkeypatch):
    monkeypatch.setattr(running, "BATCH", 2)
    fill(db, 3)
    clock.pass_days(31)
    job_of(db).run()
    db.memory.set_retention(remove=True)
    for _ in range(4):
        job_of(db).run()
    assert len(texts(db)) == 4


def test_the_next_process_goes_on_with_a_run(tmp_path, clock, manual_jobs, monkeypatch):
    monkeypatch.setattr(running, "BATCH", 2)
    with opened(tmp_path / "db", clock) as db:
        fill(db, 3)
        clock.pass_days(31)
        job_of(db).run()
    with opened(tmp_path / "db", clock) as db:
        for _ in range(4):
            clock.pass_days(0.01)
            db.storage.supervisor.run_due()
        assert not texts(db)


@pytest.mark.parametrize("reopens", [False, True])
@pytest.mark.parametrize("is_put_right", [False, True])
def test_a_clock_that_jumps_a_year_ahead_deletes_nothing_at_once(reopens, is_put_right, tmp_path, clock, manual_jobs):
    db = opened(tmp_path / "db", clock)
    fill(db, 1)
    clock.jump(365)
    for day in range(5):
        if reopens:
            db.close()
            db = opened(tmp_path / "db", clock)
        job_of(db).run()
        db.memory.apply_retention()
        assert bool(texts(db)) == (day < 3 or is_put_right), day
        clock.pass_days(1)
        if is_put_right and day == 1:
            clock.jump(-365)
    db.close()


def test_a_store_that_is_opened_each_day_applies_its_rules(tmp_path, manual_jobs):
    with opened(tmp_path / "db", Clock()) as db:
        db.memory.set_retention(5)
        db.memory.add(turn("My cat is called Miso"))
    for day in (2, 4, 6):
        with opened(tmp_path / "db", Clock(day)) as db:
            assert db.memory.apply_retention().deleted == (2 if day == 6 else 0)


def test_logged_questions_expire_with_the_history(tmp_path, clock, manual_jobs):
    with opened(tmp_path / "db", clock, history="2d") as db:
        fill(db, 1)
        for word in ("oldword", "newword"):
            clock.pass_days(1.5)
            client(db, "a chatbot").recall(word)
        clock.pass_days(1)
        db.memory.apply_retention()
        assert [asked.inputs["question"] for asked in db.question_log.newest()] == ["newword"]
    assert b"oldword" not in b"".join(path.read_bytes() for path in (tmp_path / "db/questions").iterdir())


def test_a_history_that_is_passed_again_does_not_come_back(db, after):
    db.memory.set_retention(30)
    dated, undated = turn("My cat is called Miso", at="2027-01-01T00:00:00Z"), turn("I row on Sundays")
    db.memory.add(dated, session="dated")
    db.memory.add(undated, session="undated")
    after(20)
    db.memory.add(undated + turn("She is three", "Nice."), session="undated")
    assert after(11) == 4
    assert db.memory.add(dated, session="dated").too_old == 2
    assert db.memory.add(undated + turn("She is three", "Nice."), session="undated").known == 4
    assert texts(db) == {"She is three", "Nice."}
    assert db.execute("MATCH (l:MessageLog) RETURN count(*)").value() == 1


def a_transcript(db, path):
    session = Transcript(path.parent, path.stem)
    session.turn("Which port does the shop use?", "It listens on port 8123.")


def a_chat(db, path):
    messages = turn("Which port does the shop use?", "It listens on port 8123.", at="2026-01-01T00:00:00Z")
    path.write_text(json.dumps({"messages": messages}) + "\n")


def an_export(db, path):
    db.memory.add(turn("Which port does the shop use?", "It listens on port 8123."))
    with path.open("wb") as file:
        json_lines.write(db, file, Remarks())


@pytest.mark.parametrize("write", [a_transcript, a_chat, an_export])
def test_old_messages_do_not_come_back_by_an_import_which_counts_them(write, db, after, tmp_path):
    write(db, tmp_path / "old.jsonl")
    import_source(db, tmp_path / "old.jsonl")
    db.memory.set_retention(30)
    assert after(400) == 2
    report = import_source(db, tmp_path / "old.jsonl")
    assert not texts(db) and not +report.memories
    assert [remark.count for why, remark in report.skipped.items() if "retention" in why] == [2]
    assert db.execute("MATCH (s:Session) RETURN count(*)").value() == 0


def test_the_terminal_previews_a_rule_and_asks(tmp_path):
    data = ("--data", tmp_path / "db")
    with opened(tmp_path / "db", Clock(-3_000)) as db:
        db.memory.store("The office is in Rome")
    asked = cli("memory", "set-retention", "30", "--importance-below", "high", *data, stdin="y\n").output
    assert "Memories to delete now: 1" in asked and "Rome" in asked
    assert "30 days for all memories with an importance below 4" in cli("memory", "retention", *data).output
    assert "1" in cli("memory", "apply-retention", *data).output
    cli("memory", "set-retention", "--remove", "--importance-below", "high", *data)
    assert "no rules" in cli("memory", "retention", *data).output


def test_the_terminal_asks_before_it_removes_a_rule_that_keeps_memories(tmp_path):
    with opened(tmp_path / "db", Clock(-3_000)) as db:
        db.memory.store("The office is in Rome", type="fact")
    with memoradb.open(tmp_path / "db") as db:
        db.memory.set_retention(36_500, types="fact")
        db.memory.set_retention(30)
    data = ("--data", tmp_path / "db")
    remove = ("memory", "set-retention", "--remove", "--types", "fact", *data)
    refused = cli(*remove, stdin="n\n").output
    assert "Memories to delete now: 1" in refused and "Rome" in refused and "Remove this rule?" in refused
    assert "give --yes" in cli(*remove, "--format", "json").output
    assert "36,500" in cli("memory", "retention", *data).output
    assert "The rule is removed" in cli(*remove, stdin="y\n").output
    assert "?" not in cli("memory", "set-retention", "--remove", *data).output


def test_the_caches_of_a_user_who_has_left_are_dropped(db, after):
    db.memory.set_retention(30)
    entries = []
    for day in range(5):
        for user in ("ada", f"user{day}"):
            db.restricted(user).memory.add(turn(f"It is day {day}"))
        after(1)
        entries.append(len(db.storage.spaces_cache().keys()))
    assert 0 < entries[4] == entries[2]


def test_the_terminal_says_what_is_put_off(tmp_path):
    with opened(tmp_path / "db", Clock(-3_000)) as db:
        fill(db, 2)
    data = ("--data", tmp_path / "db")
    for command in (["retention"], ["set-retention", "--dry-run"], ["set-retention", "20", "--dry-run"]):
        assert re.search(r"Put off until 2\d{3}-.*: 4\n", cli("memory", *command, *data).output)
    assert re.search(r"put.off: 4\nput.off.until: 2\d{3}-", cli("memory", "apply-retention", *data).output)


def test_the_terminal_asks_before_it_removes_an_exception_while_deletions_are_put_off(tmp_path):
    with opened(tmp_path / "db", Clock(-3_000)) as db:
        db.memory.store("The office is in Rome", type="fact")
        db.memory.set_retention(36_500, types="fact")
        db.memory.set_retention(30)
    asked = cli("memory", "set-retention", "--remove", "--types", "fact", "--data", tmp_path / "db", stdin="n\n").output
    assert "Put off until" in asked and "Remove this rule?" in asked

"""When the store fails, the next session hears of it, and no ended turn is lost."""

import errno
import json
import os
import signal
import subprocess
import sys
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

import memoradb
from memoradb.assistants.hook import background, command, late, missed
from memoradb.core.clock import ManualClock
from memoradb.core.errors import CorruptionError, DiskFull
from memoradb.core.host import hook_folder
from memoradb.core.host.hook_folder import CLOSED, LATE, HookFolder
from memoradb.core.lock_file import DirectoryLock, read_holder
from memoradb.exchange.recurring import Recurring
from memoradb.exchange.stored_messages import StoredMessages
from memoradb.exchange.typed_text import own_words
from memoradb.memory.operations.health import health
from memoradb.server.hook.events import parse
from memoradb.sharing.holder import holder_of
from memoradb.storage.background.job import Policy
from tests.cli.command import memoradb as cli
from tests.waiting import eventually

FULL = DiskFull("The disk is full.", hint="Free some room.")
_PROMPTS = "MATCH (m:Memory {message: 'prompt', status: 'active'}) RETURN m.content ORDER BY m.content"


class Machine:
    """A store, and the hook's processes, which run in this one."""

    def __init__(self, path):
        self.path, self.store, self.started = path, str(path / "store"), []
        self.folder = HookFolder(self.store)

    def write(self, session, prompt, reply="Done.", at=None):
        at = (at or datetime.now(UTC) - timedelta(seconds=5)).isoformat()
        messages = [("user", prompt), *[("assistant", [{"type": "text", "text": reply}])] * bool(reply)]
        with (self.path / f"{session}.jsonl").open("a") as file:
            for role, content in messages:
                message = {"role": role, "content": content, "stop_reason": "end_turn"}
                record = {"type": role, "uuid": f"{role} {prompt}", "sessionId": session, "timestamp": at}
                print(json.dumps(record | {"message": message}), file=file)

    def end_turn(self, session, prompt):
        self.write(session, prompt)
        fields = {"session_id": session, "transcript_path": str(self.path / f"{session}.jsonl")}
        event = {"hook_event_name": "Stop", "cwd": str(self.path), "last_assistant_message": "Done.", **fields}
        missed.capture_or_note(parse(json.dumps(event).encode()), self.store)

    def fail_turn(self, monkeypatch, session, prompt, error=FULL):
        def fail(*_):
            raise error

        with monkeypatch.context() as patch:
            patch.setattr(missed, "capture", fail)
            with pytest.raises(type(error)):
                self.end_turn(session, prompt)

    def hook(self, name="SessionStart", client="claude-code", session="next", **fields):
        event = json.dumps({"hook_event_name": name, "session_id": session, "cwd": str(self.path), **fields})
        return json.loads(cli("memory", "hook", "--data", self.store, "--client", client, stdin=event).output or "{}")

    def shown(self, *arguments, **fields):
        return self.hook(*arguments, **fields).get("systemMessage", "")


@pytest.fixture
def machine(tmp_path, monkeypatch):
    machine = Machine(tmp_path)
    monkeypatch.setenv("MEMORADB_HOOK_DEBUG", "1")
    monkeypatch.setattr(command, "ANSWER_SECONDS", 60)
    monkeypatch.setattr(command, "start_background", lambda _, event: machine.started.append(event))
    return machine


@pytest.fixture
def db(machine):
    token = background.PROGRAM.set("test")
    with memoradb.open(machine.store) as db:
        yield db
    background.PROGRAM.reset(token)


def prompts(db):
    return db.execute(_PROMPTS).column("m.content")


def test_failed_turns_are_told_once_a_session_and_arrive_once(machine, db, monkeypatch):
    machine.end_turn("a", "Count the geese")
    for session, prompt in (("a", "Count the ducks"), ("b", "Count the swans"), ("b", "<private>Count the owls")):
        machine.fail_turn(monkeypatch, session, prompt)
    notes = "".join(path.read_text("latin-1") for path in Path(f"{machine.store}-hook").rglob("*") if path.is_file())
    assert "disk is full" in notes and "Count the" not in notes and "Done." not in notes
    line = machine.shown()
    assert "2 sessions wait" in line and "Free some room" in line and "`memoradb doctor`" in line and machine.started
    asked = {"name": "UserPromptSubmit", "prompt": "hello"}
    assert [bool(machine.shown(session=name, **asked)) for name in ("next", "other", "other")] == [False, True, False]
    found = db.memory.run(health, {})
    assert found.waiting == 2 and "2 sessions wait" in found.problems[0] and found.last_captured

    missed.catch_up(machine.store), missed.catch_up(machine.store)
    assert prompts(db) == ["Count the ducks", "Count the geese", "Count the swans"]
    assert "problem" not in machine.shown(session="later") and not db.memory.run(health, {}).problems


def test_a_background_job_that_keeps_failing_is_told_once(machine, db, monkeypatch):
    job = db.storage.supervisor.add(Policy("embedding"), lambda: None)
    for _ in range(2):
        job.failed(OSError("the model is away"))
    assert "embedder" not in machine.shown()
    monkeypatch.setattr("memoradb.storage.background.supervisor.LASTING_NS", 0)
    assert ["The embedder failed" in machine.shown(session=name) for name in "ab"] == [True, False]


def test_a_retry_leaves_out_a_turn_that_has_not_ended_and_drops_a_lost_transcript(machine, db, monkeypatch):
    machine.fail_turn(monkeypatch, "a", "Count the ducks")
    machine.write("a", "Count the owls", reply="", at=datetime.now(UTC))
    machine.fail_turn(monkeypatch, "b", "Count the swans")
    (machine.path / "b.jsonl").unlink()
    machine.end_turn("c", "Count the geese")
    assert prompts(db) == ["Count the ducks", "Count the geese"] and not machine.folder.faults()
    assert "transcript is gone" in machine.folder.read("log")


def test_a_turn_that_two_processes_read_at_once_is_stored_once(machine, db, monkeypatch):
    monkeypatch.setattr(StoredMessages, "key_among", lambda *_: None)  # neither sees what the other stores
    monkeypatch.setattr(Recurring, "is_known_run", lambda *_: False)
    machine.fail_turn(monkeypatch, "a", "Count the ducks")
    event, sent = missed.read_note(machine.folder, *machine.folder.missed())
    for _ in range(2):
        missed.capture(db, event, machine.store, sent)
    assert db.execute("MATCH (n:Memory|Episode) RETURN count(*)").value() == 2


def test_a_retry_gives_a_token_to_its_own_server_only(machine, monkeypatch):
    asked = []

    def refuse(event, _):
        asked.append((event.url, event.token))
        raise FULL

    monkeypatch.setattr(missed, "_opened", refuse)
    for url in ("https://a.invalid", "https://b.invalid"):
        with pytest.raises(DiskFull):
            missed.capture_or_note(parse(b"")._replace(session="s", remote=(url, "", "")), machine.store)
    asked.clear()
    missed.catch_up(machine.store, "https://a.invalid", "secret")
    assert asked == [("https://a.invalid", "secret")] and len(machine.folder.missed()) == 2


def test_a_killed_capture_is_tried_again(machine, db, monkeypatch):
    machine.fail_turn(monkeypatch, "a", "Count the ducks", KeyboardInterrupt())
    assert not machine.folder.missed()  # it may be running
    monkeypatch.setattr(hook_folder, "CAPTURE_SECONDS", -1)
    missed.catch_up(machine.store)
    assert prompts(db) == ["Count the ducks"]


def test_a_noted_failure_is_told_even_if_the_holder_gives_no_answer(machine, db, monkeypatch):
    machine.fail_turn(monkeypatch, "a", "Count the ducks")
    monkeypatch.setattr(command, "_ask", lambda *_: b"")
    assert "1 session waits" in machine.shown()


def test_an_error_that_may_quote_the_user_is_only_named(machine, db, monkeypatch):
    machine.fail_turn(monkeypatch, "a", "Count the ducks", ValueError("Count the ducks"))
    assert "ValueError" in (noted := machine.shown() + machine.folder.read("log")) and "ducks" not in noted


def test_a_client_that_shows_no_line_hears_through_its_model(machine, db, monkeypatch):
    machine.fail_turn(monkeypatch, "a", "Count the ducks")
    told = machine.hook(client="copilot")["additionalContext"]
    assert "tell the user: MemoraDB has a problem" in told and not own_words(told, "").text


def test_a_start_says_what_was_given_unless_told_to_keep_quiet(machine, db, monkeypatch):
    db.memory.store("Answer in short sentences", type="preference")
    db.memory.pin(db.memory.store("The user keeps bees").id)
    assert "2 memories, with a new rule" in machine.shown(session="a")
    assert not machine.shown(session="a", source="compact") + machine.shown(client="copilot")
    monkeypatch.setenv("MEMORADB_QUIET", "1")
    assert not machine.shown(session="b")
    machine.fail_turn(monkeypatch, "a", "Count the ducks")
    assert "problem" in machine.shown(session="c")


def test_while_a_store_cannot_be_opened_hooks_wait_for_no_holder(machine, monkeypatch):
    memoradb.open(machine.store).close()
    Path(machine.store, "memoradb.json").write_text("")
    with pytest.raises(CorruptionError):
        background.hold_until_idle(machine.store)
    monkeypatch.setattr(command.time, "sleep", lambda _: pytest.fail("the hook waited"))
    assert "memoradb.json is damaged" in machine.shown() and len(machine.started) == 1
    assert not machine.hook("PreToolUse", tool_name="Bash", tool_input={"command": "make"})
    assert len(machine.started) == 1 and machine.folder.faults() == [CLOSED]


def test_in_a_read_only_home_a_start_says_so_and_no_hook_waits(machine, monkeypatch):
    monkeypatch.setattr(os, "access", lambda *_: False)  # the tests may run as root, whom no mode stops
    monkeypatch.setattr(HookFolder, "write", lambda *_: False)
    monkeypatch.setattr(command.time, "sleep", lambda _: pytest.fail("the hook waited"))
    assert "is read-only" in machine.shown()
    assert not machine.hook("UserPromptSubmit", prompt="What is the plan for today?")


@pytest.mark.skipif(sys.platform != "linux", reason="Windows and macOS hide that a process is stopped")
def test_a_stopped_holder_is_named(machine):
    program = "import memoradb, sys; db = memoradb.open(sys.argv[1]); print(flush=True); input()"
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-c", program, machine.store], **pipes) as holder:
        try:
            holder.stdout.readline()
            holder.send_signal(signal.SIGSTOP)
            os.waitpid(holder.pid, os.WUNTRACED)
            assert f"process {holder.pid}, but it is stopped" in machine.shown()
        finally:
            holder.kill()
    eventually(lambda: holder_of(machine.store) is None)


def test_a_start_names_a_holder_of_another_version(machine, db, monkeypatch):
    db.memory.store("Answer in short sentences", type="preference")
    for module in (command, late):
        monkeypatch.setattr(module, "__version__", "9.0.0")
    assert f"process {os.getpid()}, which is MemoraDB {memoradb.__version__}. Restart" in machine.shown()
    assert "short sentences" in str(machine.hook("UserPromptSubmit", prompt="What is the plan for today?"))


def test_a_thousand_failed_sessions_are_one_line(machine, db, monkeypatch):
    machine.fail_turn(monkeypatch, "first", "Plan the release.")
    note = machine.folder.read(machine.folder.missed()[0])
    for number in range(999):
        Path(machine.folder.path(f"{number}.failed")).write_text(note)
    (line,) = (line for line in machine.shown().splitlines() if "problem" in line)
    assert "1000 sessions wait" in line


def test_a_lock_file_that_a_full_disk_refused_is_written_later(tmp_path, monkeypatch):
    def refuse(*_):
        raise OSError(errno.ENOSPC, "No space left on device")

    with monkeypatch.context() as patch:
        patch.setattr(os, "write", refuse)
        lock = DirectoryLock(str(tmp_path / "lock"), str(tmp_path), "port 1")
        lock.restore()
    assert lock.is_disturbed
    lock.restore()
    assert not lock.is_disturbed and "port 1" in read_holder(str(tmp_path / "lock"))
    lock.release()


def test_the_log_is_bounded_and_counts_late_answers(machine, db):
    for _ in range(5_000):
        machine.folder.log(LATE)
    kept = machine.folder.read("log.1") + machine.folder.read("log")
    assert len(kept) < 2.1 * hook_folder.LOG_BYTES_MAX and db.memory.run(health, {}).late == kept.count("\n")


def test_a_clock_that_ran_ahead_is_named(tmp_path):
    ahead = ManualClock(int((datetime.now(UTC) + timedelta(days=400)).timestamp()) * 10**9)
    with memoradb.open(tmp_path / "store", clock=ahead) as db:
        db.memory.store("The ferry leaves at nine")
        assert not db.memory.run(health, {}).problems
    with memoradb.open(tmp_path / "store") as db:
        assert "400.0 days after" in db.memory.run(health, {}).problems[0]


def test_a_capture_keeps_the_note_of_a_later_turn_that_failed_meanwhile(machine, db, monkeypatch):
    monkeypatch.setattr(missed, "catch_up", lambda *_: None)
    times = (datetime(2026, 1, day, tzinfo=UTC) for day in (1, 2))
    monkeypatch.setattr(missed, "sent_at", lambda _: next(times))
    monkeypatch.setattr(missed, "capture", lambda *_: machine.fail_turn(monkeypatch, "s", "Round half down"))
    machine.end_turn("s", "Fix the invoices")
    assert machine.folder.missed()


def test_a_session_is_told_of_its_memories_only_if_it_got_some(machine, db):
    assert not machine.shown()
    db.memory.pin([db.memory.store("Ada likes green tea").id])
    assert "gave this session 1 memory" in machine.shown(session="later")

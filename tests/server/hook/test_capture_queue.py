"""The holder captures a turn as the hook's process would, or leaves it to that process, and never loses it."""

import json
import os
import signal
import sys
from datetime import UTC, datetime
from itertools import count

import pytest

import memoradb
from memoradb.assistants.hook import command, missed
from memoradb.core.clock import ManualClock
from memoradb.core.concurrency.cancellation import CURRENT, Cancellation
from memoradb.core.errors import Cancelled
from memoradb.core.host.capture_scope import Scope
from memoradb.core.host.hook_folder import HookFolder
from memoradb.exchange.transcripts import read_turns
from memoradb.server.core import core_of
from memoradb.server.hook import PRINCIPAL, capture_queue, environment, open_turns
from memoradb.server.hook.capture import capture
from memoradb.server.hook.capture_queue import CaptureQueue
from memoradb.server.hook.events import parse
from memoradb.server.hook.notes import drop_excluded
from tests.cli.command import memoradb as cli

pytestmark = pytest.mark.usefixtures("manual_jobs")

FIRST = "Count the geese"
WRITES = [getattr(os, name, None) for name in ("write", "pwrite", "fdatasync", "replace", "remove", "unlink")]
"""The calls that change or sync a file. A kill anywhere between two of them leaves the same files."""


class Machine:
    """A store with one session, whose first turn is stored. The processes that hooks start are only listed."""

    def __init__(self, path):
        self.path, self.store, self.transcript = path, str(path / "store"), path / "session.jsonl"
        self.notes, self.started = HookFolder(self.store), []
        self.db = memoradb.open(self.store, durability="relaxed")
        capture(self.db, parse(self.write(FIRST).encode()))

    def write(self, prompt, **fields):
        """Add a turn to the transcript, and return the event of its end."""
        with self.transcript.open("a") as file:
            for role, text in (("user", prompt), ("assistant", f"Done: {prompt}")):
                record = {"type": role, "uuid": f"{role} {prompt}", "timestamp": datetime.now(UTC).isoformat()}
                print(json.dumps(record | {"message": {"role": role, "content": text}}), file=file)
        event = {"hook_event_name": "Stop", "session_id": "s", "cwd": str(self.path)}
        return json.dumps(event | {"transcript_path": str(self.transcript)} | fields)

    def hook(self, event, *options):
        ran = cli("memory", "hook", "--capture", "--data", self.store, "--client", "claude-code", *options, stdin=event)
        assert ran.exit_code == 0

    def end_turn(self, prompt, *options, **fields):
        self.hook(self.write(prompt, **fields), *options)

    def run_jobs(self):
        self.db.storage.supervisor.run_due()

    @property
    def job(self):
        return next(job for job in self.db.storage.supervisor.jobs if job.policy.task == "capture")

    def prompts(self, *spaces):
        found = self.db.restricted(spaces or "").execute(
            "MATCH (m:Memory) RETURN m.content AS text, m.message AS part ORDER BY m.id"
        )
        prompts = [text for text, part in found.rows if part == "prompt"]
        assert found.column("text") == [text for prompt in prompts for text in (prompt, f"Done: {prompt}")]
        return prompts


@pytest.fixture
def machine(tmp_path, monkeypatch):
    machine = Machine(tmp_path)
    monkeypatch.setenv("MEMORADB_HOOK_DEBUG", "1")
    monkeypatch.setattr(command, "ANSWER_SECONDS", 60)
    monkeypatch.setattr(command, "CATCH_UP_SECONDS", 0)
    monkeypatch.setattr(command, "start_background", lambda _, event: machine.started.append(event))
    yield machine
    machine.db.close()


def test_the_hook_returns_before_the_holder_captures_in_order_and_under_the_hooks_name(machine):
    later = ["Count the ducks", "Count the swans"]
    for prompt in later:
        machine.end_turn(prompt)
    assert machine.prompts() == [FIRST] and len(machine.notes.queued()) == 2
    assert "Count" not in "".join(map(machine.notes.read, machine.notes.queued()))
    position = machine.db.bookmark
    machine.run_jobs()
    assert machine.prompts() == [FIRST, *later]
    assert not machine.started and not machine.notes.queued() and not machine.notes.faults()
    assert {commit.principal for commit in machine.db.changes(position)} == {PRINCIPAL}


def test_each_event_has_its_own_space_author_and_folders(machine, monkeypatch):
    machine.end_turn("Count the ducks", "--space", "team")
    capture(machine.db, parse(machine.started.pop()))  # the session's first turn in that space
    machine.end_turn("Count the swans", "--space", "team")
    monkeypatch.setenv("CODEX_THREAD_ID", "another")
    machine.end_turn("Count the owls")
    machine.end_turn("Count the bats", "--except", str(machine.path))
    monkeypatch.delenv("CODEX_THREAD_ID")
    machine.run_jobs()
    assert not machine.started
    assert machine.prompts("team")[:3] == [FIRST, "Count the ducks", "Count the swans"]
    assert machine.prompts() == [FIRST, "Count the ducks", "Count the swans", "Count the owls"]
    sources = "MATCH (m:Memory {content: 'Count the swans'}) RETURN m.source AS source ORDER BY m.id"
    assert machine.db.execute(sources).column("source") == ["user_input", "llm_inference"]


def in_hook_only(monkeypatch, change):
    """Make a change while the hook identifies its environment, since it shares this process with the holder."""

    def changed():
        with monkeypatch.context() as patch:
            change(patch)
            return environment.capture_environment()

    monkeypatch.setattr(command, "capture_environment", changed)


def refuse(*_):
    raise PermissionError


OTHER_ENVIRONMENTS = {
    "home": lambda patch: patch.setenv("HOME", "/elsewhere"),
    "release": lambda patch: patch.setattr(environment, "__version__", "9.0.0"),
    "user": lambda patch: patch.setenv("USERNAME", "bo") if os.name == "nt" else patch.setattr(os, "geteuid", str),
}
OBSTACLES = {
    "large": ("memoradb.server.hook.capture_queue.UNREAD_BYTES_MAX", 100),
    "unreadable": ("memoradb.exchange.capturing.open", refuse),
    "full disk": ("memoradb.core.host.hook_folder.HookFolder.write", lambda *_, **__: False),
}
OTHER_EVENTS = {
    "first read": {"session_id": "new"},
    "end of the session": {"hook_event_name": "SessionEnd"},
    "no transcript": {"transcript_path": "", "last_assistant_message": "Done."},
    "missing transcript": {"transcript_path": os.path.abspath("/missing.jsonl")},
    "relative transcript": {"transcript_path": "session.jsonl"},
    "relative folder": {"cwd": "."},
    "missing folder": {"cwd": os.path.abspath("/missing")},
}


def test_a_process_captures_what_the_holder_cannot(machine, monkeypatch):
    def check(case, *options, **fields):
        machine.end_turn(case, *options, **fields)
        assert parse(machine.started.pop()).has_said and not machine.notes.queued(), case

    monkeypatch.chdir(machine.path)
    for case, fields in OTHER_EVENTS.items():
        check(case, **fields)
    check("relative scope", "--only", ".")
    for case, change in OTHER_ENVIRONMENTS.items():
        with monkeypatch.context() as patch:
            in_hook_only(patch, change)
            check(case)
    for case, (name, value) in OBSTACLES.items():
        with monkeypatch.context() as patch:
            patch.setattr(name, value, raising=False)
            check(case)
    with monkeypatch.context() as patch:
        patch.setattr(core_of(machine.db), "make_route", object())
        check("member of a cluster")
    machine.end_turn("Count the ducks")
    assert not machine.started
    machine.job.cancel()
    machine.end_turn("Count the swans")
    assert machine.started


def test_a_holder_captures_neither_for_a_server_nor_for_another_store(machine):
    own = parse(machine.write("Count the ducks").encode())
    own = own._replace(store=machine.store, environment=environment.capture_environment())
    events = own, own._replace(remote=("https://a.invalid", "", "")), own._replace(store=str(machine.path))
    assert [capture_queue._is_as_in_hook(event, machine.store) for event in events] == [True, False, False]


def test_a_capture_reads_only_the_variables_that_the_holder_compares(machine, monkeypatch):
    event, read, get = parse(machine.write("Count the ducks").encode()), set(), type(os.environ).__getitem__
    with monkeypatch.context() as patch:
        patch.setattr(type(os.environ), "__getitem__", lambda self, name: read.add(name) or get(self, name))
        capture(machine.db, event._replace(scope=Scope(excepted=("~/secret",))))
    assert "XDG_CONFIG_HOME" in read and read <= set(environment.VARIABLES)


def test_a_failure_is_noted_without_the_users_words_and_a_process_tries_again(machine, monkeypatch, caplog):
    def fail(*_):
        raise ValueError("Count the ducks")

    monkeypatch.setattr(capture_queue, "capture", fail)
    machine.end_turn("Count the ducks")
    machine.run_jobs()
    told = machine.notes.capture_problem() + machine.notes.read("log") + caplog.text
    assert "ValueError" in told and "ducks" not in told and not machine.notes.queued()
    machine.end_turn("Count the swans")
    missed.capture_or_note(parse(machine.started.pop()), machine.store)
    assert machine.prompts() == [FIRST, "Count the ducks", "Count the swans"] and not machine.notes.faults()


@pytest.mark.parametrize("how", ["closed", "closed in the step", "stuck"])
def test_the_next_hook_has_a_turn_captured_that_its_holder_has_left(machine, monkeypatch, how):
    start = json.dumps({"hook_event_name": "SessionStart", "session_id": "next"})
    machine.end_turn("Count the ducks")
    machine.hook(start)
    assert not machine.started
    if how == "stuck":
        monkeypatch.setattr(open_turns, "CAPTURE_SECONDS", -1)
    else:
        if how == "closed in the step":
            monkeypatch.setattr(capture_queue, "capture", lambda *given: machine.db.close() or capture(*given))
            machine.run_jobs()
        machine.db.close()
        machine.db = memoradb.open(machine.store)
    assert machine.prompts() == [FIRST]
    machine.hook(start)
    assert len(machine.started) == 1 and not machine.notes.faults()
    missed.catch_up(machine.store)
    machine.run_jobs()
    assert machine.prompts() == [FIRST, "Count the ducks"] and not machine.notes.queued() + machine.notes.ended()


def test_processes_capture_only_while_the_job_is_overdue(machine, monkeypatch):
    def be_late(*_):
        machine.job.failed(TimeoutError())
        machine.end_turn("Count the swans")

    monkeypatch.setattr(capture_queue, "capture", be_late)
    machine.end_turn("Count the ducks")
    machine.run_jobs()
    machine.end_turn("Count the owls")
    assert len(machine.started) == 1 == len(machine.notes.queued())


def test_turning_capture_off_drops_the_turns_that_a_holder_has_left(machine):
    machine.end_turn("Count the ducks")
    drop_excluded(machine.store, "claude-code", None)
    assert not machine.notes.queued()


def test_reading_a_transcript_lets_the_scheduler_interrupt(machine):
    (token := Cancellation(ManualClock())).cancel()
    with CURRENT.set(token), pytest.raises(Cancelled):
        read_turns(str(machine.transcript))


def capture_until_killed(machine, event, writes):
    """Queue an event, and kill this process just before a write of its capture."""
    counted = count(1)

    def kill(_frame, kind, function):
        if kind == "c_call" and function in WRITES and next(counted) == writes:
            os.kill(os.getpid(), signal.SIGKILL)

    queue = CaptureQueue(core_of(memoradb.open(machine.store)))
    assert queue.add(parse(event.encode())._replace(store=machine.store))
    sys.setprofile(kill)
    assert queue.job.run() is None


@pytest.mark.gate
@pytest.mark.skipif(not hasattr(os, "fork"), reason="Windows cannot fork")
def test_a_kill_at_any_point_of_a_capture_stores_each_turn_once(machine):
    prompts, were_stored = [FIRST], set()
    for writes in count(1):
        machine.db.close()
        prompts.append(f"Count to {writes}")
        event = machine.write(prompts[-1])
        if not (child := os.fork()):
            try:
                capture_until_killed(machine, event, writes)
                os._exit(0)
            finally:
                os._exit(1)
        if (status := os.waitpid(child, 0)[1]) != signal.SIGKILL:
            break
        machine.db = memoradb.open(machine.store, durability="relaxed")
        were_stored.add(machine.prompts() == prompts)
        missed.catch_up(machine.store)
        assert machine.prompts() == prompts
        assert not machine.notes.queued() + machine.notes.ended() + machine.notes.faults()
    assert status == 0 and were_stored == {False, True}

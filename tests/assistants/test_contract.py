"""Every assistant that captures gives the same turns, authors and project, however a turn is wrapped or ends."""

import io
import json
import os
import shutil
import subprocess
import sys
from contextlib import chdir, nullcontext
from datetime import UTC, datetime, timedelta
from itertools import count, cycle
from pathlib import Path
from unittest.mock import Mock, patch

import pytest

import memoradb
from memoradb.assistants.hook import command, missed
from memoradb.assistants.installed import known_clients
from memoradb.clients.registry import ASSISTANT_VARIABLES, ASSISTANTS
from memoradb.core.errors import DiskFull
from memoradb.core.host.hook_folder import HookFolder
from memoradb.memory.operations.remind import Briefing
from memoradb.server.hook import open_turns
from memoradb.server.hook.delivery import Delivery
from memoradb.server.hook.events import parse
from memoradb.server.hook.notes import open_turn
from tests.cli.command import memoradb as cli
from tests.repositories import a_repository, git

from .captures import await_captures
from .dialects import DIALECTS, usual_event
from .installing import install

PROJECT = "example.org/shop"
ORDER = "Move the ledger to Postgres, and keep the old ids because auditors cite them"
NUMBERS = count()
REMINDING = Delivery.text
_SAID = """MATCH (m:Memory)-[:IN_SESSION]->(s:Session) WHERE s.id ENDS WITH $id
    RETURN m.speaker, m.content, m.project ORDER BY m.id"""


class Machine:
    """One store and one repository for all cases. The hook's processes run in this one."""

    def __init__(self, path, db):
        self.db, self.store, self.notes = db, db.path, HookFolder(db.path)
        self.main = a_repository(path / "code/shop", f"https://{PROJECT}.git")
        git(self.main, "commit", "--allow-empty", "-m", "Begin")
        self.checkouts = [self.main, self.main / "api", path / "apps/shop", self.main / ".claude/worktrees/fix"]
        self.checkouts[1].mkdir()
        for worktree in self.checkouts[2:]:
            git(self.main, "worktree", "add", "--detach", worktree)

    def background(self, store, raw):
        if (event := parse(raw)).has_said:
            assert not event.is_prompt, "a prompt costs no further process"
            missed.capture_or_note(event, store)
        else:
            missed.catch_up(store)

    def hook(self, event, *options):
        stdin, delivered = io.TextIOWrapper(io.BytesIO(json.dumps(event).encode())), []
        with patch.object(sys, "stdin", stdin), patch.object(command, "_deliver", delivered.append):
            command.run(self.store, True, list(options))
        await_captures(self.store)
        return b"".join(delivered).decode()

    def start_another(self, is_later=False):
        with patch.object(open_turns, "SILENT_SECONDS", -1) if is_later else nullcontext():
            self.hook({"hook_event_name": "SessionStart", "session_id": "another", "cwd": str(self.main)})


class Session:
    def __init__(self, machine, name="claude-code", folder=None, *options):
        self.machine, self.dialect, self.folder = machine, DIALECTS[name], folder or machine.main
        self.id, self.options = f"session-{next(NUMBERS)}", [("--client", name), *options]
        self.path = Path.home() / ".copilot/session-state" / self.id / "events.jsonl"
        self.path.parent.mkdir(parents=True)
        self.age = timedelta()

    def send(self, event):
        with chdir(self.folder):
            return self.machine.hook(event, *self.options)

    def write(self, *records):
        with self.path.open("a") as file:
            for record in records:
                print(json.dumps(record | {"timestamp": (datetime.now(UTC) - self.age).isoformat()}), file=file)

    def say(self, who, text):
        if self.dialect.record:
            self.write(*self.dialect.record(who, text, f"record-{next(NUMBERS)}"))

    def ask(self, text):
        self.asked, self.turn = text, f"turn-{next(NUMBERS)}"
        told = self.send(self.dialect.prompt(self, text))
        self.say("user", text)
        return told

    def answer(self, text):
        self.say("assistant", text)
        self.send(self.dialect.stop(self, text))

    def stored(self):
        rows = self.machine.db.execute(_SAID, {"id": self.id}).rows
        assert {project for *_, project in rows} <= {PROJECT}
        return [(speaker, text) for speaker, text, _ in rows]


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    path = tmp_path_factory.mktemp("contract").resolve()
    with memoradb.open(path / "store", durability="relaxed") as db:
        yield Machine(path, db)


@pytest.fixture
def machine(shared, home, monkeypatch):
    async def no_reminder(*_):
        return Briefing("", [])

    for name in ASSISTANT_VARIABLES:
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("MEMORADB_HOOK_DEBUG", "1")
    monkeypatch.setattr(command, "ANSWER_SECONDS", 60)
    monkeypatch.setattr(command, "start_background", shared.background)
    monkeypatch.setattr(missed, "_opened", lambda *_: nullcontext(shared.db))
    monkeypatch.setattr(Delivery, "text", no_reminder)  # reminders would take most of the time
    yield shared
    faults = shared.notes.faults()
    for folder in ("turns", "faults"):
        shutil.rmtree(shared.notes.path(folder), ignore_errors=True)
    assert not faults


def endings_of(name):
    endings = ["stop", *(ending for ending in ("limit", "interrupt", "feedback") if getattr(DIALECTS[name], ending))]
    return endings if ASSISTANTS[name].hooks.revises_prompt else [*endings, "crash", "next prompt"]


@pytest.mark.parametrize("name", ASSISTANTS)
def test_each_wrapper_ending_and_checkout_gives_the_same_turns(machine, name):
    assert known_clients()[name].has_hook == (name in DIALECTS)
    if name not in DIALECTS:
        return
    dialect, endings = DIALECTS[name], endings_of(name)
    wrappers = (*dialect.wrappers, "{}")
    rounds = range(max(len(endings), len(wrappers), len(machine.checkouts)))
    for _, ending, wrapper, folder in zip(rounds, cycle(endings), cycle(wrappers), cycle(machine.checkouts)):
        session = Session(machine, name, folder, ("--only", str(machine.main.parent)))
        # Equal turns in several sessions would count as runs of a scheduled prompt.
        word = "".join(chr(ord("a") + int(digit)) for digit in str(next(NUMBERS)))
        prompt, reply = f"Why do the totals of {word} differ?", f"Each line of {word} is rounded."
        said = [("user", prompt)]
        session.ask(wrapper.format(prompt))
        machine.start_another()
        assert not session.stored(), "a running turn may still go off the record"
        if ending in ("stop", "feedback"):
            session.answer(reply)
            said.append(("assistant", reply))
        if record := getattr(dialect, ending) if ending in ("limit", "interrupt", "feedback") else None:
            session.write(record)
        if ending == "feedback":
            session.answer("The linter passes.")
            said.append(("assistant", "The linter passes."))
        if ending != "next prompt":
            machine.start_another(is_later=ending == "crash")
            assert session.stored() == said, ending
        if ending in ("crash", "next prompt"):
            session.ask(wrapper.format(f"Go on with {word}"))
            session.answer(reply)
            assert session.stored() == [*said, ("user", f"Go on with {word}"), ("assistant", reply)], ending


@pytest.mark.parametrize("name", [name for name, dialect in DIALECTS.items() if dialect.interrupt])
def test_an_interruption_does_not_end_the_turn_after_it(machine, name):
    session = Session(machine, name)
    session.ask(f"Why does the build of {name} fail?")
    session.write(session.dialect.interrupt)
    session.ask("The buyer pays 40 million")
    machine.start_another()
    assert ("user", "The buyer pays 40 million") not in session.stored(), "it may still go off the record"


def test_a_turn_stays_watched_when_its_session_sends_an_event_that_is_no_prompt(machine):
    session = Session(machine)
    session.ask("Why is the invoice of March missing?")
    session.send({"hook_event_name": "SessionStart", "session_id": session.id, "cwd": str(session.folder)})
    machine.start_another(is_later=True)
    assert session.stored() == [("user", "Why is the invoice of March missing?")]


@pytest.mark.parametrize("name", DIALECTS)
def test_a_private_excluded_or_switched_off_session_is_not_caught_up_with(machine, name, monkeypatch):
    private, resumed = Session(machine, name), Session(machine, name)
    excluded = Session(machine, name, machine.checkouts[2], ("--except", str(machine.main)))
    private.ask("<private>The buyer pays 40 million")
    excluded.ask("The buyer pays 40 million")
    resumed.ask(ORDER)
    with patch.dict(os.environ, MEMORADB_OFF="1"):
        resumed.ask("The buyer pays 40 million")
    machine.start_another(is_later=True)
    assert not private.stored() + excluded.stored() + resumed.stored()
    beside = [path for path in Path(machine.store).parent.glob("store-*/**/*") if path.is_file()]
    assert not any(b"40 million" in path.read_bytes() for path in beside)


def test_after_a_limit_the_first_prompt_in_another_assistant_can_continue(machine, monkeypatch):
    first = Session(machine, "codex")
    first.ask("Move the invoices to Parquet, and keep their numbers because customers quote them")  # in no other test
    first.write(first.dialect.limit)
    monkeypatch.setattr(Delivery, "text", REMINDING)
    told = Session(machine).ask("Continue where we left off")
    assert told.count("customers quote them") == 1 and "got no reply" in told


def test_the_error_of_a_failed_turn_is_no_reply(machine):
    session = Session(machine)
    session.ask(ORDER)
    session.send(usual_event("StopFailure", session) | {"last_assistant_message": "API Error: 429"})
    assert session.stored() == [("user", ORDER)] and not machine.notes.open_turns()


@pytest.mark.skipif(sys.platform != "linux", reason="macOS and Windows do not tell a hook's client")
def test_a_turn_ends_with_the_process_of_its_client(machine):
    session = Session(machine)
    with subprocess.Popen([sys.executable, "-Sc", "import sys; sys.stdin.read()"], stdin=subprocess.PIPE) as client:
        with patch.object(os, "getppid", lambda: client.pid):
            session.ask(ORDER)
        machine.start_another()
        assert not session.stored()
    machine.start_another(), machine.start_another()
    assert session.stored() == [("user", ORDER)] and not machine.notes.open_turns()


@pytest.mark.parametrize("name", ["claude-code", "goose", "opencode"])
def test_a_silent_turn_that_goes_on_is_stored_once(machine, name):
    session = Session(machine, name)
    session.ask(ORDER)
    with session.path.open("a") as file:
        print('{"type": "progress", "da', end="", file=file, flush=True)
        machine.start_another(is_later=True)
        print('ta": {}}', file=file)
    session.answer(f"Moved by {name}.")
    assert session.stored() == [("user", ORDER), ("assistant", f"Moved by {name}.")]


@pytest.mark.parametrize("extent", ["turn", "session"])
def test_a_turn_that_the_model_kept_out_before_the_limit_stays_out(machine, extent):
    session = Session(machine)
    session.ask("Ne retiens pas ceci : je démissionne")
    call = {"type": "tool_use", "id": "1", "name": "mcp__memoradb__forget_memory", "input": {"keep_out": extent}}
    session.write({"type": "assistant", "message": {"role": "assistant", "content": [call]}}, session.dialect.limit)
    machine.start_another()
    assert not session.stored()


def test_a_private_turn_that_broke_off_withholds_nothing_of_later_sessions(machine):
    Session(machine, "goose").ask("<private>I am resigning")
    id = machine.db.memory.store("The ferry leaves at nine").id
    machine.start_another(is_later=True)
    assert machine.db.execute("MATCH (m:Memory {id: $id}) RETURN m.status", {"id": id}).value() == "active"


@pytest.mark.parametrize("option", ["--only", "--except"])
def test_a_worktree_may_be_deleted_before_its_turn_is_captured(machine, tmp_path, option):
    worktree = shutil.copytree(machine.checkouts[2], tmp_path / "copy")
    session = Session(machine, "codex", worktree, (option, str(machine.checkouts[option == "--except"])))
    session.ask(ORDER)
    shutil.rmtree(worktree)
    machine.start_another(is_later=True)
    assert bool(session.stored()) == (option == "--only")


def test_a_folder_that_is_excepted_in_the_meantime_stays_out(machine):
    install("codex", "--yes", "--capture", "--data", machine.store)
    kept, excepted = (Session(machine, "codex", folder) for folder in machine.checkouts[:2])
    kept.ask(ORDER), excepted.ask(ORDER)
    install("codex", "--yes", "--capture", "--data", machine.store, "--except", str(excepted.folder))
    machine.start_another(is_later=True)
    assert kept.stored() and not excepted.stored()


def test_a_broken_turn_that_cannot_be_stored_is_reported_and_tried_again(machine):
    session = Session(machine)
    session.ask(ORDER)
    with patch.object(missed, "capture", Mock(side_effect=DiskFull("The disk is full."))):
        machine.start_another(is_later=True)
    assert "disk is full" in machine.notes.capture_problem()
    machine.start_another()
    assert session.stored() == [("user", ORDER)]


def test_slow_background_processes_lose_no_turn_and_repeat_none(machine):
    session, late = Session(machine, "windsurf"), []
    said = [("user", "Count the geese"), ("assistant", "Nine."), ("user", "Count the ducks"), ("assistant", "Four.")]
    with (
        patch.object(command, "start_background", lambda _, raw: late.append(parse(raw))),
        patch.object(command, "_ask", lambda *_: b""),
    ):
        for who, text in said:
            (session.ask if who == "user" else session.answer)(text)
    for prompt in late[::2] * 2:
        open_turn(prompt, machine.store)
    for reply in late[1::2]:
        missed.capture_or_note(reply, machine.store)
    assert session.stored() == said


def test_a_text_that_is_erased_while_its_turn_waits_stays_out(machine):
    sessions = [Session(machine, name) for name in ("claude-code", "windsurf", "opencode")]
    for session in sessions:
        session.age = timedelta(days=3)
        session.ask("Book my session at Larch House")
        session.say("assistant", "I will look for a date.")
    machine.db.memory.store("The user goes to Larch House")
    assert cli("memory", "erase", "--text", "Larch House", "--yes", "--data", machine.store).exit_code == 0
    machine.start_another(is_later=True)
    assert not any(session.stored() for session in sessions)


def test_a_reminder_is_for_the_new_prompt_and_not_the_last_one_of_the_transcript(machine, monkeypatch):
    session, fact = Session(machine), "The staging cluster of the invoice service runs in Frankfurt"
    machine.db.memory.store(fact)
    session.ask(ORDER)
    session.answer("Done.")
    monkeypatch.setattr(Delivery, "text", REMINDING)
    assert fact in session.ask("Where does the staging cluster of the invoice service run?")

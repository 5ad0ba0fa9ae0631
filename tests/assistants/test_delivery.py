"""Late and undelivered answers. The holder's clock is moved by hand."""

import json
import threading
from contextlib import closing
from unittest.mock import Mock

import pytest

import memoradb
from memoradb.assistants.hook import command
from memoradb.core.errors import ArgumentError
from memoradb.core.host.hook_folder import HookFolder
from memoradb.memory.operations import remind
from memoradb.server.hook import RECEIPT, delivery
from memoradb.server.hook.events import parse
from memoradb.sharing.quick_client import Receipt, knock

RULE, OTHER, TEA = "Answer in short sentences", "Write the test first", "Ada likes tea."
START = {"hook_event_name": "SessionStart"}
PROMPT = {"hook_event_name": "UserPromptSubmit", "prompt": "Who likes tea?"}
THANKS = PROMPT | {"prompt": "ok thanks"}
COMMAND = {"hook_event_name": "PreToolUse", "tool_name": "Bash", "tool_input": {"command": "make"}}
WAIT_SECONDS = 60


class Machine:
    """A holder on whose clock a briefing takes ``briefing_seconds``, and nothing else takes time."""

    def __init__(self, database, monkeypatch):
        self.database, self.now, self.briefing_seconds, self.briefings = database, 1.0, 0, 0
        self.rule = database.memory.store(RULE, type="preference").id
        database.memory.store(OTHER, type="preference")
        database.memory.store(TEA)
        brief = remind._brief

        def timed(*arguments):
            brief(*arguments)
            self.now += self.briefing_seconds
            self.briefings += 1

        monkeypatch.setattr(remind, "_brief", timed)
        monkeypatch.setattr(delivery, "monotonic", lambda: self.now)

    def hook(self, event, is_killed=False, seconds=WAIT_SECONDS):
        request = f"\0deadline={self.now + seconds}\0\0{json.dumps(event | {'session_id': 's'})}"
        with closing(Receipt()) as receipt:
            reply = knock(self.database.path, "hook", request.encode(), WAIT_SECONDS, receipt)
            receipt.send(b"" if is_killed else RECEIPT, WAIT_SECONDS)
        return reply[2:].decode()

    def lose_briefing(self, how):
        self.briefing_seconds = 0 if how == "killed" else 2 * WAIT_SECONDS
        reply = self.hook(START, is_killed=True)
        self.briefing_seconds = 0
        assert (RULE in reply) == (how == "killed") and not self.recorded()

    def recorded(self):
        return [(asked.operation, asked.question, asked.late) for asked in self.database.memory.questions()]


@pytest.fixture
def machine(tmp_path, monkeypatch):
    with memoradb.open(tmp_path / "store") as database:
        yield Machine(database, monkeypatch)


@pytest.mark.parametrize(("how", "following"), [("late", THANKS), ("killed", COMMAND)])
def test_a_lost_briefing_comes_once_with_the_next_event_and_is_not_computed_again(machine, how, following):
    machine.lose_briefing(how)
    machine.database.memory.add([{"role": "user", "content": "An unrelated turn."}])
    assert RULE in machine.hook(following) and RULE not in machine.hook(PROMPT)
    assert machine.briefings == 1
    assert machine.recorded() == [("remind", "(not recorded)", None), ("briefing", "", True)]


@pytest.mark.parametrize("how", ["late", "killed"])
@pytest.mark.parametrize("change", ["erase", "forget", "correct", "demote"])
def test_a_waiting_text_is_not_sent_after_a_change(machine, how, change):
    machine.lose_briefing(how)
    memory = machine.database.memory
    if change in ("erase", "forget"):
        getattr(memory, change)([machine.rule])
    else:
        memory.update(machine.rule, **{"content": "Answer at length"} if change == "correct" else {"importance": "low"})
    told = machine.hook(THANKS)
    assert OTHER in told and RULE not in told


def test_a_memory_that_is_removed_during_the_work_is_not_sent(machine, monkeypatch):
    brief = remind._brief

    def overtaken(*arguments):
        brief(*arguments)
        remover = threading.Thread(target=machine.database.memory.forget, args=([machine.rule],))
        remover.start()
        remover.join()

    with monkeypatch.context() as patch:
        patch.setattr(remind, "_brief", overtaken)
        assert RULE not in machine.hook(START)
    assert OTHER in machine.hook(COMMAND)


def test_a_waiting_briefing_does_not_wait_for_a_slow_reminder(machine, monkeypatch):
    machine.lose_briefing("late")
    may_end, for_prompt = threading.Event(), remind._compose_for_prompt
    monkeypatch.setattr(
        remind, "_compose_for_prompt", lambda *a, **k: may_end.wait(WAIT_SECONDS) and for_prompt(*a, **k)
    )
    told = machine.hook(PROMPT, seconds=0.1)
    may_end.set()
    assert RULE in told and TEA not in told and TEA in machine.hook(THANKS)
    assert machine.recorded()[0] == ("remind", "(not recorded)", True)


def test_the_next_holder_briefs_a_session_whose_hook_was_killed_after_a_compaction(machine):
    machine.hook(START)
    machine.hook(START | {"source": "compact"}, is_killed=True)
    machine.database.close()
    with memoradb.open(machine.database.path) as machine.database:
        assert RULE in machine.hook(THANKS)


@pytest.mark.parametrize(("event", "seconds"), [(START, 9), (PROMPT | {"prompt": "SessionStart"}, 1.2), (COMMAND, 1.2)])
def test_only_the_start_of_a_session_waits_long(tmp_path, monkeypatch, event, seconds):
    monkeypatch.setattr(command, "time", Mock(monotonic=lambda: 0))
    monkeypatch.setattr(command, "_read_event", json.dumps(event).encode)
    monkeypatch.setattr(command, "_answer", answer := Mock())
    command.run(str(tmp_path / "store"), False, [])
    assert parse(answer.call_args.args[1]).deadline == seconds


def test_a_failure_is_logged_without_its_words(machine, monkeypatch):
    monkeypatch.setattr(remind, "_brief", Mock(side_effect=[ArgumentError(TEA), ArgumentError(TEA)]))
    assert not machine.hook(START)
    assert HookFolder(machine.database.path).read("log").endswith(" recalling failed: ArgumentError\n")

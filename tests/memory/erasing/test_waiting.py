"""Erasing reaches the prompt of a turn that has not ended, and no other."""

import json

import pytest

import memoradb
from memoradb.core.errors import ArgumentError
from memoradb.server.hook.capture import capture
from memoradb.server.hook.events import parse
from tests.memory.erasing.graphs import build
from tests.traces import traces

SECRET = "My locker opens with quokka4711"
OTHER = "Which rope holds best?"
WAITING = "prompts that wait to be captured"


@pytest.fixture
def db(tmp_path):
    with memoradb.open(tmp_path / "store", durability="relaxed") as database:
        yield database


def send(db, session, action, **told):
    event = {"agent_action_name": action, "trajectory_id": session, "tool_info": told}
    capture(db, parse(json.dumps(event).encode()))


def prompt(db, session, text):
    send(db, session, "pre_user_prompt", user_prompt=text)


def reply(db, session, text):
    send(db, session, "post_cascade_response", response=text)


@pytest.mark.parametrize("by", ["text", "session", "source", "id"])
def test_a_waiting_prompt_is_erased_and_its_reply_stays_out(db, tmp_path, by):
    prompt(db, "a", "Hello")
    reply(db, "a", "Good morning")
    id = db.memory.store(SECRET).id if by == "id" else None
    prompt(db, "a", f"{SECRET}. Remember that.")
    prompt(db, "b", OTHER)
    selections = {"text": "QUOKKA4711", "session": "captured:a", "source": "captured:a", "id": id}
    selection = {"ids" if by == "id" else by: selections[by]}
    assert db.memory.erase(**selection, dry_run=True).others[WAITING] == 1 and traces(tmp_path, ["quokka"])
    assert db.memory.erase(**selection).others[WAITING] == 1
    reply(db, "a", "I will remember quokka4711.")
    reply(db, "b", "Hemp")
    db.execute("CALL db.awaitErasures(60)")
    assert not traces(tmp_path, ["quokka"])
    assert {OTHER, "Hemp"} <= set(db.execute("MATCH (m:Memory) RETURN m.content AS text").column("text"))


def test_a_prompt_must_satisfy_all_conditions_and_the_callers_rights(db, tmp_path):
    prompt(db, "a", SECRET)
    for caller, selection in ((db, {"session": "captured:b"}), (db, {"space": "work"}), (db.restricted("work"), {})):
        with pytest.raises(ArgumentError, match="Nothing matches"):
            caller.memory.erase(text="quokka", **selection)
    assert traces(tmp_path, ["quokka"])
    assert db.memory.erase(text="quokka", session="captured:a").others == {WAITING: 1}


@pytest.mark.parametrize(
    "selection", [{"ids": "it"}, {"about": "Ada"}, {"project": "shop"}, {"until": "2999-01-01"}, {"source": "s"}]
)
def test_a_condition_that_a_prompt_cannot_satisfy_takes_none(db, selection):
    memory = "(it {speaker: 'Ada', project: 'shop', at: datetime('2020-01-01T00:00Z'), sources: ['s']})"
    build(db, f"{memory}, (s:MemorySource {{name: 's'}})")
    prompt(db, "a", OTHER)
    plan = db.memory.erase(**selection, dry_run=True)
    assert plan.total == 1 and WAITING not in plan.others


def test_a_prompt_is_taken_only_by_those_who_may_write_its_space(db):
    prompt(db, "a", OTHER)
    for caller, count in ((db.restricted(["work", ""]), 1), (db.restricted(""), 1), (db.restricted("work", ""), 0)):
        for space in ("", None):
            assert caller.memory.erase(text="rope", space=space, dry_run=True).others.get(WAITING, 0) == count

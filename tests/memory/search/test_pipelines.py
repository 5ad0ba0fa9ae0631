"""The runner applies admission after every stage, and the main reads make no more calls than were recorded."""

import re
import sys
from datetime import UTC, datetime, timedelta
from functools import partial

import numpy as np
import pytest
from msgspec.structs import replace

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.clock import ManualClock
from memoradb.core.rng import SeededRandom
from memoradb.exchange.capturing import Capture
from memoradb.exchange.transcripts import Message, Turn
from memoradb.memory.memory import Memory
from memoradb.memory.operations.remind import remind
from memoradb.memory.ranking.searching import Pipeline, Stage
from memoradb.memory.ranking.top import Hit
from memoradb.memory.search import pipelines, recalling
from memoradb.memory.search.pipelines import FOR_RECALL
from tests.harness.tree import ROOT

MODEL = memoradb.Options(caller=Caller(is_model=True))


def add_everything(search, matches):
    """A careless stage, which puts every passage of the index first."""
    corpus = search.corpus
    rows = np.arange(corpus.version.count).tolist()
    added = [Hit(corpus.version.slots.item(row), -1, passage) for row in rows if (passage := corpus.passage(row))]
    return replace(matches, hits=added)


# The first two stages need the scores of their hits.
@pytest.mark.parametrize("place", range(2, len(FOR_RECALL.after_ranking) + 1))
@pytest.mark.parametrize("is_model", [False, True])
def test_a_stage_cannot_add_what_the_caller_may_not_get(monkeypatch, place, is_model):
    stages = list(FOR_RECALL.after_ranking)
    stages.insert(place, Stage("everything", add_everything))
    monkeypatch.setattr(recalling, "FOR_RECALL", replace(FOR_RECALL, after_ranking=stages))
    with memoradb.open(None) as db:
        store = partial(db.memory.store, speaker="Ada", project="shop")
        store("The ferry leaves at nine")
        store("Tea is at five")
        store("Said by another", speaker="Bo")
        store("Of another project", project="garden")
        store("In another space", space="work")
        store("Has expired", valid_from="2019-01-01", valid_to="2020-01-01")
        db.memory.forget(store("Was forgotten").id, "retract")
        db.execute("MATCH (m:Memory {id: $id}) SET m.excluded = 'private'", {"id": store("Is off the record").id})
        wrong = db.memory.store("The staging database listens on port 5433", project="shop").id
        store("The staging database listens on port 5433.", session="chat")
        db.memory.update(wrong, "The staging database listens on port 6000")

        memory = Memory(partial(db.execute, options=MODEL)) if is_model else db.memory
        found = memory.recall("ferry", speaker="Ada", project="shop")
        assert {one.content for one in found} == {"The ferry leaves at nine", "Tea is at five"}


def test_the_design_page_lists_the_stages_in_their_order():
    page = (ROOT / "docs" / "design" / "recall.md").read_text("utf-8")
    section = page.partition("\n## Stages\n")[2].partition("\n## ")[0]
    listed = re.findall(r"^\| ([a-z ]+) \|", section, re.MULTILINE)
    for pipeline in vars(pipelines).values():
        if isinstance(pipeline, Pipeline):
            names = [stage.name for stage in pipeline.after_ranking]
            assert [name for name in listed if name in names] == names


# --- the cost of the main reads

QUESTION = "Why does the invoice export time out?"
START = datetime(2026, 3, 2, tzinfo=UTC)
HERE = {"current_project": "/shop"}
READS = {
    "recall": lambda db: db.memory.recall(QUESTION, **HERE),
    "recall by a model": lambda db: Memory(partial(db.execute, options=MODEL)).recall(QUESTION, **HERE),
    "context": lambda db: db.memory.context(QUESTION, **HERE).text,
    "reminder": lambda db: db.memory.run(remind, {"prompt": QUESTION, **HERE}).text,
}
RECORDED_CALLS = {"recall": 2_970, "recall by a model": 4_270, "context": 16_710, "reminder": 5_270}
"""The calls of the memory layer's functions in each read. Record a new number when a change is worth its cost."""
MARGIN = 0.05


@pytest.fixture(scope="module")
def sessions():
    """Provide coding sessions, facts and a correction."""
    things = ("invoice export", "upload retry", "image resizer", "login form", "tax report")
    faults = ("times out at midnight", "drops the last row", "leaks file handles", "rounds totals wrongly")
    with memoradb.open(None, clock=ManualClock(int(START.timestamp()) * 10**9), random=SeededRandom(1)) as db:
        for number in range(20):
            thing = things[number % len(things)]
            fault = faults[number % len(faults)]
            said = START - timedelta(hours=30 - number)
            turn = Turn(str(number), folder="/shop", branch="main")
            turn.add(Message("user", f"The {thing} {fault}. Why?", said))
            turn.add(Message("assistant", f"The {thing} {fault} because worker {number} is set up twice.", said))
            Capture(db, f"session-{number // 2}", is_here=False).store([turn])
        facts = [db.memory.store(f"The {thing} times out after 30 seconds", project="/shop") for thing in things]
        db.memory.update(facts[0].id, "The invoice export times out after 90 seconds")
        yield db


def count_calls(read) -> int:
    """Count the calls of functions in ``memoradb.memory``. Comprehensions are calls only before Python 3.12."""
    count = 0

    def note(frame, event, _):
        nonlocal count
        if event == "call" and frame.f_globals.get("__name__", "").startswith("memoradb.memory."):
            count += not frame.f_code.co_name.endswith("comp>")

    before = sys.getprofile()
    sys.setprofile(note)
    try:
        read()
    finally:
        sys.setprofile(before)
    return count


@pytest.mark.gate
@pytest.mark.parametrize("name", READS)
def test_a_read_makes_about_as_many_calls_as_were_recorded(sessions, name):
    read = partial(READS[name], sessions)
    for _ in range(3):  # to fill the caches
        assert read()
    assert count_calls(read) == pytest.approx(RECORDED_CALLS[name], rel=MARGIN)

"""A search gives and quotes exactly the memories that a plain model admits, whatever has happened to them before."""

import random
import re
from contextlib import ExitStack
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from functools import partial
from string import ascii_lowercase

import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.clock import ManualClock
from memoradb.core.errors import ArgumentError, MemQLError
from memoradb.core.rng import SeededRandom
from memoradb.exchange.capturing import Capture
from memoradb.exchange.transcripts import Message, Turn
from memoradb.memory.memory import Memory
from memoradb.memory.model.visibility import HIDDEN
from tests import campaigns

START = datetime(2026, 3, 2, tzinfo=UTC)
PROJECTS = ("/shop", "/garden")
MODEL = memoradb.Options(caller=Caller(is_model=True))
ONE = "MATCH (m {id: $id})"


def text_of(name):
    """All memories match the question "ferry". Each has words of its own, so that none is a copy of another."""
    return f"The ferry {name} {name}ka {name}ko {name}ku."


def names_in(text):
    """Return the memories that a text gives, except in a warning that a result may repeat their outdated claim."""
    return set(re.findall(r"zq[a-z]z\b", re.sub(r'outdated: ".*?"', "", text)))


@dataclass
class Item:
    """What the model knows of a memory."""

    speaker: str
    project: str
    space: str
    status: str = "active"
    valid_to: datetime | None = None
    has_label: bool = True
    is_withheld: bool = False
    is_excluded: bool = False

    @property
    def is_unrestricted(self):
        return self.has_label and self.status == "active" and self.valid_to is None and not self.is_excluded


@dataclass
class Search:
    is_model: bool
    question: str | None
    speaker: str | None
    project: str | None
    space: str
    statuses: list[str] | None

    def may_quote(self, item, now):
        has_lapsed = item.status == "active" and item.valid_to is not None and item.valid_to <= now
        status = "ended" if has_lapsed else item.status
        is_inside = item.space == self.space and self.project in (None, item.project)
        is_list_of_person = self.question is None and not self.is_model
        is_restricted = item.is_withheld or (item.is_excluded and not is_list_of_person)
        return item.has_label and is_inside and not is_restricted and status in (self.statuses or ["active"])

    def may_give(self, item, now):
        return self.may_quote(item, now) and self.speaker in (None, item.speaker)


class Story:
    """Takes random steps in a store and in the model alike."""

    def __init__(self, seed, path, stack):
        self.chance = random.Random(seed)
        self.now = START
        self.clock = ManualClock(int(START.timestamp()) * 10**9)
        self.open = partial(memoradb.open, path, durability="relaxed", clock=self.clock, random=SeededRandom(seed))
        self.stack = stack
        self.db = stack.enter_context(self.open())
        self.items = {}
        self.count = 0

    def note(self, item):
        name = f"zq{ascii_lowercase[self.count]}z"
        self.count += 1
        self.items[name] = item
        return name

    def choose(self):
        """Return the name, the item and the id of a memory that nothing restricts yet."""
        name = self.chance.choice([name for name, item in self.items.items() if item.is_unrestricted])
        id = self.db.execute("MATCH (m:Memory {content: $text}) RETURN m.id", {"text": text_of(name)}).value()
        return name, self.items[name], id

    # --- steps

    def store(self):
        item = Item("user", self.chance.choice(PROJECTS), self.chance.choice(["", "work"]))
        self.db.memory.store(text_of(self.note(item)), speaker="user", project=item.project, space=item.space or None)

    def converse(self):
        """Add two turns of a chat or of a coding session, which a search treats differently."""
        project = self.chance.choice(PROJECTS)
        is_chat = self.chance.random() < 0.5
        session = f"session{self.count}"
        for _ in range(2):
            prompt = self.note(Item("user", project, ""))
            reply = self.note(Item("assistant", project, ""))
            said = {"user": text_of(prompt), "assistant": text_of(reply)}
            if is_chat:
                messages = [{"role": role, "content": text} for role, text in said.items()]
                self.db.memory.add(messages, session=session, project=project)
            else:
                turn = Turn(prompt, folder=project, branch="main")
                for role, text in said.items():
                    turn.add(Message(role, text, self.now))
                Capture(self.db, session, is_here=False).store([turn])

    def set_end(self):
        _, item, id = self.choose()
        item.valid_to = self.now + timedelta(hours=self.chance.choice([-1, 1]))
        self.db.execute(f"{ONE} SET m.valid_to = $end", {"id": id, "end": item.valid_to})

    def wait(self):
        self.now += timedelta(hours=2)
        self.clock.advance(2 * 3_600 * 10**9)

    def archive(self):
        _, item, id = self.choose()
        item.status = "archived"
        self.db.memory.forget(id, "archive")

    def hide(self):
        _, item, id = self.choose()
        item.status = "retracted"
        item.is_withheld = True
        # `forget` would also withhold the messages that seem to repeat it.
        self.db.execute(f"{ONE} SET m += $hidden, m.status = 'retracted'", {"id": id, "hidden": HIDDEN})

    def exclude(self):
        _, item, id = self.choose()
        item.is_excluded = True
        self.db.execute(f"{ONE} SET m.excluded = 'private'", {"id": id})

    def move(self):
        _, item, id = self.choose()
        item.project = self.chance.choice([project for project in PROJECTS if project != item.project])
        self.db.execute(f"{ONE} SET m.project = $project", {"id": id, "project": item.project})

    def delete(self):
        name, _, id = self.choose()
        del self.items[name]
        self.db.execute(f"{ONE} DETACH DELETE m", {"id": id})

    def remove_label(self):
        _, item, id = self.choose()
        item.has_label = False
        self.db.execute(f"{ONE} REMOVE m:Memory SET m:Former", {"id": id})

    def restore_labels(self):
        for item in self.items.values():
            item.has_label = True
        self.db.execute("MATCH (m:Former) REMOVE m:Former SET m:Memory")

    def fail(self):
        change = self.chance.choice(["REMOVE m.valid_to, m.excluded", "SET m.valid_to = datetime('2000-01-01')"])
        with pytest.raises(MemQLError, match="zero"):
            self.db.execute(f"MATCH (m:Memory) {change} WITH count(*) AS count RETURN count / 0")

    def checkpoint(self):
        self.db.checkpoint()

    def reopen(self):
        self.db.close()
        self.db = self.stack.enter_context(self.open())

    # --- the comparison

    def random_search(self):
        return Search(
            is_model=self.chance.random() < 0.5,
            question=self.chance.choice(["ferry", None]),
            speaker=self.chance.choice([None, None, "user", "assistant"]),
            project=self.chance.choice([None, None, *PROJECTS]),
            space=self.chance.choice(["", "", "", "work"]),
            statuses=self.chance.choice([None, None, ["ended"], ["active", "ended"], ["archived", "retracted"]]),
        )

    def check(self, search):
        quotable = {name for name, item in self.items.items() if search.may_quote(item, self.now)}
        wanted = {name for name, item in self.items.items() if search.may_give(item, self.now)}
        memory = Memory(partial(self.db.execute, options=MODEL)) if search.is_model else self.db.memory
        filters = {key: getattr(search, key) for key in ("speaker", "project", "space", "statuses")}
        try:
            results = memory.recall(search.question, limit=100, **filters)
        except ArgumentError:  # a model has named a project of which the space has nothing
            assert search.is_model and search.project and not quotable, search
            return
        assert names_in(" ".join(result.content for result in results)) <= wanted, search
        assert wanted <= names_in(repr(results)) <= quotable, search
        if search.question:
            assert names_in(memory.context(search.question, words=5_000, min_fit=0, **filters).text) <= quotable, search


STEPS = (
    *(Story.store, Story.converse, Story.set_end, Story.set_end, Story.set_end, Story.wait, Story.archive, Story.hide),
    *(Story.exclude, Story.move, Story.delete, Story.remove_label, Story.restore_labels, Story.fail),
    *(Story.checkpoint, Story.reopen),
)
PLAIN = Search(is_model=False, question="ferry", speaker=None, project=None, space="", statuses=None)


@pytest.mark.gate
@campaigns.seeds(quick=2, soak=200)
def test_a_search_gives_and_quotes_what_the_model_admits_after_any_step(seeds, tmp_path):
    for seed in seeds:
        with ExitStack() as stack:
            story = Story(seed, tmp_path / str(seed), stack)
            for step in (Story.store, Story.converse) * 3:
                step(story)
            for step in story.chance.sample(STEPS, len(STEPS)):
                print(seed, step.__name__)  # shown if the test fails
                step(story)
                story.check(PLAIN)
                for _ in range(3):
                    story.check(story.random_search())


@pytest.mark.parametrize("question", ["ferry", None])
def test_a_reply_that_has_expired_is_not_quoted(question):
    with memoradb.open() as db:
        messages = [{"role": "user", "content": "When is the ferry?"}, {"role": "assistant", "content": "At nine."}]
        prompt, reply = db.memory.add(messages).ids
        assert db.memory.recall(question, speaker="user")[0].reply.id == reply
        db.execute(f"{ONE} SET m.valid_to = datetime('2020-01-01')", {"id": reply})
        assert [(found.id, found.reply) for found in db.memory.recall(question)] == [(prompt, None)]

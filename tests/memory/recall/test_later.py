"""The later of two statements on one subject comes first, and the earlier is marked."""

import pytest

import memoradb
from memoradb.memory.conflicts.updates import outdates, statement_of
from memoradb.memory.operations.remind import remind

CHANGED = """\
My favorite football player is Ronaldo | My current favorite football player is Messi
The user's favourite colour is green | My favorite colour is blue now
We use Redis for caching | Redis is gone
We use Redis for caching | We switched from Redis to Memcached
We use Redis for caching | We no longer use Redis
Ada lives in Paris | Ada moved to Lisbon last week
User works at Acme | The user works at Globex as a nurse
I drink tea in the morning | I now drink coffee in the morning
I eat meat | I don't eat meat anymore
The standup is at 9:30 | The standup is at 10:00
The dentist appointment is on Tuesday | The dentist appointment was moved to Friday
The billing service uses Postgres 15 | The billing service uses Postgres 16
The rent is 900 euros a month | Good news! The rent is now 850 euros a month.
Tom likes jazz | Tom hates jazz
Tom drives a Golf | Tom now drives a Tesla
My manager is Priya | My new manager is Carl
I have a Vespa | I sold my Vespa
Team standup is at 9:15 | Standup is now at 9:45
Rent is £1,450 a month | Landlord is putting the rent up to £1,520
User sits at desk 14 | User moved to desk 22
Dentist appointment on 15 December at 10am | Dentist moved to 30 December at 2pm
Leo wears size 33 shoes | Leo has outgrown his trainers and is a size 34 now
Biscuit eats chicken kibble | Switched Biscuit to salmon kibble
Nora works at the city library | Nora started a new job at the university archive today"""
BOTH_HOLD = """\
Ines is allergic to walnuts | Tom is allergic to cats
Ines is allergic to walnuts | Ines is allergic to cats
Ines is allergic to walnuts | Ines is now also allergic to cats
My sister lives in Rome | My brother lives in Oslo
Ada lives in Paris | Ada's mother lives in Lisbon
Ada lives in Paris | Ada lived in Lisbon
Ada lives in Paris | Does Ada live in Lisbon?
Ada lives in Paris | Ada might move to Lisbon
Ada lives in Paris | Ada lives in Paris with Bo
She lives in Paris | She lives in Lisbon
Ada likes tea | Ada likes coffee
Ada likes tea | Ada does not like coffee
Ada is a nurse | Ada is tired now
Meeting room 12 is free | Meeting room 13 is free
I ran 5 km | I ran 7 km
My favorite film is Alien | My favorite book is Dune
My sister likes tea | My sister now plays chess
Tom Lee works nights | Tom Ray now works days
I have a dog | I have a new bike
I like it | I sold it
I want to sing | I want to eat now
Ada has a Vespa | Tom sold his Vespa
We use Redis for caching | Redis is not gone
Leo wears size 33 shoes | Mia is a size 36 now
Leo wears size 33 shoes | Leo is 8 now
Leo swims on Tuesday | Leo now goes to bed at 8pm
Atlas budget is £80,000 | Beacon budget is now £35,000
Tom pays £40 for the gym | Tom now earns £900
Biscuit eats chicken kibble | Switched Biscuit to a longer lead"""


@pytest.mark.parametrize("line", [*CHANGED.split("\n"), *BOTH_HOLD.split("\n")])
def test_only_statements_that_compete_outdate_each_other(line):
    old, new = (statement_of(text, "user") for text in line.split(" | "))
    assert outdates(new, old) == (line in CHANGED)


@pytest.fixture
def memory():
    with memoradb.open() as db:
        yield db.memory


def test_the_latest_comes_first_in_recall_context_and_reminders_and_nothing_ends(memory):
    texts = ["is Ronaldo", "is now the young Lamine Yamal", "is Messi of Inter Miami"]
    old, new, middle = (
        memory.store(f"My favorite football player {text}", at=at).id
        for text, at in zip(texts, ("2025-01-01", "2025-03-01", "2025-02-01"), strict=True)
    )
    question = "Who is my favorite football player?"
    found = memory.recall(question)
    assert found[0].id == new and {one.id: one.outdated_by for one in found} == {new: None, old: new, middle: new}
    assert "perhaps outdated" in found[1].why and {one.status for one in found} == {"active"}
    assert found[0].score >= found[1].score and sum(found[0].parts.values()) == pytest.approx(found[0].score, abs=0.01)
    assert [memory.recall(question, limit=1, skip=skip)[0].id for skip in range(3)] == [one.id for one in found]
    for text in (memory.context(question).text, memory.run(remind, {"prompt": question}).text):
        lines = text.split("\n")[1:]
        assert new in lines[0] and ["perhaps outdated" in line for line in lines] == [False, True, True]
    assert [(one.id, one.outdated_by) for one in memory.recall(question, until="2025-01-15")] == [(old, None)]


def test_a_reminder_of_the_earlier_statement_brings_the_later(memory):
    memory.store("We use Redis for caching the product pages", at="2025-01-01")
    new = memory.store("Redis is gone", at="2025-02-01").id
    assert memory.run(remind, {"prompt": "add Redis caching to the product pages"}).ids[0] == new


@pytest.mark.parametrize(
    ("later", "is_marked"),
    [
        ({}, True),
        ({"speaker": "Bo"}, False),
        ({"role": "assistant"}, False),
        ({"project": "other"}, False),
        ({"source": "external_tool"}, False),
        ({"at": "2025-01-01"}, False),
    ],
)
def test_who_said_it_and_when_matters(memory, later, is_marked):
    memory.store("I live in Paris", speaker="Ann", at="2025-01-01")
    memory.store("I live in Lisbon", **{"speaker": "Ann", "at": "2025-02-01", **later})
    assert any(one.outdated_by for one in memory.recall("live")) == is_marked

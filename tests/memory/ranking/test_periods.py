"""Questions for a range of days, for what is coming up, for what has changed, and for all of a kind."""

from datetime import timedelta

import pytest

from memoradb.core.temporal.datetimes import DAY_NS
from tests.memory.ranking.chats import FRIDAY, MONDAY, SATURDAY, THURSDAY, TUESDAY, WEDNESDAY, chat, opened, recalled

DAYS = {"Old": MONDAY - timedelta(days=30), "Mon": MONDAY, "Tue": TUESDAY, "Wed": WEDNESDAY, "Thu": THURSDAY}


@pytest.fixture
def db():
    with opened()[0] as database:
        yield database


@pytest.mark.parametrize("is_spoken", [False, True])
@pytest.mark.parametrize("form", ["What happened {}?", "Which bugs did we fix {}?"])
@pytest.mark.parametrize(
    ("period", "names"),
    [
        ("since Tuesday", "Tue Wed Thu"),
        ("after Tuesday", "Wed Thu"),
        ("before Tuesday", "Old Mon"),
        ("until Tuesday", "Old Mon Tue"),
        ("since 2026-03-11", "Wed Thu"),
        ("since March 11", "Wed Thu"),
        ("before the 10th of March", "Old Mon"),
        ("before March", "Old"),
        ("before this week", "Old"),
        ("since last week", "Mon Tue Wed Thu"),
        ("after Monday and before Thursday", "Tue Wed"),
        ("from Tuesday until Wednesday", "Tue Wed"),
        ("between March 9 and March 11", "Mon Tue Wed"),
        ("after Tuesday's meeting", "Tue Wed Thu"),
    ],
)
def test_the_memories_of_a_range_come_first(db, period, names, form, is_spoken):
    for name, at in DAYS.items():
        text = f"We fixed the bug in {name}Parser."
        chat(db.memory, at, text) if is_spoken else db.memory.store(text, at=at)
    found = [memory.content[20:23] for memory in db.memory.recall(form.format(period))]
    assert sorted(found[: len(names.split())]) == sorted(names.split())


def test_a_range_before_a_coming_day_begins_today(db):
    for text in "Dentist on 2026-03-02", "Tax return on 2026-03-16", "Flight on 2026-03-25":
        db.memory.store(text, at=MONDAY - timedelta(days=20))
    assert [found.content for found in db.memory.recall("What is due before Friday?")] == ["Tax return on 2026-03-16"]
    assert [found.content for found in db.memory.recall("What is due after next Friday?")] == ["Flight on 2026-03-25"]


@pytest.mark.parametrize(
    "question",
    [
        "Since I like pottery, which course should I take?",
        "Since Friday was a holiday, when is pottery?",
        "Which pottery did I make the week before Friday?",
    ],
)
def test_since_as_because_and_a_day_that_is_counted_from_are_no_ranges(db, question):
    db.memory.store("Pottery class is in the old mill.", at=MONDAY - timedelta(days=3))
    db.memory.store("I adopted a rabbit.", at=FRIDAY)
    assert "Pottery" in db.memory.context(question).text


def test_a_greeting_is_not_coming_up(db):
    chat(db.memory, MONDAY, "I see the dentist on 2026-03-20.")
    for minute, text in enumerate(["Hi! How are you today?", "Hello, I hope that you are well today."] * 6):
        chat(db.memory, SATURDAY - timedelta(minutes=minute + 1), text)
    chat(db.memory, SATURDAY - timedelta(hours=1), "The plumber comes today at 7pm.")
    db.memory.store("Collect the parcel today.")
    found = {memory.content.split()[1] for memory in db.memory.recall("What is coming up?")}
    assert found == {"see", "plumber", "the"}


def test_what_changed_in_a_period_has_corrections_and_removals():
    database, clock = opened(MONDAY)
    with database as db:
        texts = "Port is 80", "Ada is vegan", "Bo lives in Rome", "My pin is the usual", "Rent is 900", "Cat is ill"
        port, vegan, rome, secret, rent, _ = (db.memory.store(text).id for text in texts)
        db.memory.update(rent, content="Rent is 950")
        clock.advance(3 * DAY_NS)
        db.memory.update(port, content="Port is 6655")
        db.memory.forget(vegan, mode="retract")
        db.memory.store("Bo lives in Oslo", supersedes=[rome])
        db.memory.forget(secret, mode="hide")
        clock.advance(2 * DAY_NS)
        changed = {"Port is 6655": None, "Bo lives in Oslo": None}
        changed |= dict.fromkeys(["Ada is vegan", "Bo lives in Rome"], "2026-03-12")
        for found, _ in recalled(db, None, since="2026-03-11"), recalled(db, "What changed since Wednesday?"):
            assert {memory["content"].split("\n")[0]: memory["ended_on"] for memory in found} == changed
        text = db.memory.context("What changed since Wednesday?").text
        assert '"Ada is vegan" [retracted ended_on=2026-03-12]' in text and "6655" in text
        assert "pin" not in text and "Rent" not in text
        assert "vegan" not in db.memory.context("What changed about the port since Wednesday?").text
        assert {found.content for found in db.memory.recall(since="2026-03-11")} == {"Port is 6655", "Bo lives in Oslo"}
        assert not recalled(db, None, since="2026-03-11", space="other")[0]


def test_a_model_lists_by_kind_and_the_person_before_projects(db):
    person = ["The user is allergic to nuts.", "The user lives in Porto.", "The user is called Ada."]
    for text, options in zip(person, [{"pinned": True}, {"type": "fact"}, {}], strict=True):
        db.memory.store(text, at=MONDAY, **options)
    chosen = {f"We chose queue {number}." for number in range(13)}
    db.memory.store_all([{"content": text, "type": "decision", "project": "shop"} for text in chosen], similar=False)
    assert [found["content"] for found in recalled(db, "What do you know about me?")[0][:3]] == person
    assert all(text in db.memory.context("What do you know about me?", words=60).text for text in person)
    for question, options in ("List all decisions", {}), (None, {"types": ["decision"]}):
        assert {found["content"] for found in recalled(db, question, limit=20, **options)[0]} == chosen
        assert "about 3 more" in recalled(db, question, **options)[1]
    assert all(text in db.memory.context("List all decisions").text for text in chosen)
    assert not db.memory.context("I know", min_fit=0.3).text.count("queue")

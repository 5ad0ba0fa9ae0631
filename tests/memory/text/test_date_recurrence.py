"""Birthdays, anniversaries and weekly events recur."""

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.temporal.parse import parse_datetime
from memoradb.memory.text.date_recurrence import recurrences


def opened(now):
    return memoradb.open(clock=ManualClock(parse_datetime(now, 0).utc_ns()))


def answers(db, question):
    return [found.content for found in db.memory.recall(question) if found.match > 0.9]


@pytest.mark.parametrize(
    ("text", "days"),
    [
        ("Her birthday is on 14 June", [(6, 14)]),
        ("June 14th is Ada's birthday.", [(6, 14)]),
        ("Wedding anniversary: 2 September 2015", [(9, 2)]),
        ("Leo was born on 2016-02-29", [(2, 29)]),
        ("The insurance renews every year on 1 March", [(3, 1)]),
        ("Mum's birthday is on 3 May. The dentist is on 5 May", [(5, 3)]),
        ("Yoga every Tuesday", [(1,)]),
        ("Choir is on Monday and Thursday evenings", [(0,), (3,)]),
        ("Swimming each Wednesday, Friday and Sunday", [(2,), (4,), (6,)]),
        ("Releases are cut on Tuesdays instead of Fridays", [(1,)]),
        ("Yoga was moved from Tuesdays to Thursdays", [(3,)]),
        ("Standup every weekday", [(0,), (1,), (2,), (3,), (4,)]),
        ("The birthday party is on 14 June", []),
        ("Her birthday is in June", []),
        ("Her birthday is on 31 June", []),
        ("Her birthday is tomorrow", []),
        ("Yoga on Tuesday", []),
        ("Yoga every other Tuesday", []),
        ("Tuesday's meeting is short", []),
        ("I used to swim on Fridays", []),
        ("I don't work on Fridays", []),
    ],
)
def test_the_days_on_which_a_text_recurs(text, days):
    assert list(recurrences(text)) == days


@pytest.mark.parametrize("year", [2026, 2027, 2040])
def test_a_birthday_is_coming_up_in_every_later_year(year):
    with opened(f"{year}-06-10T12:00Z") as db:
        db.memory.store("Our anniversary is on 2 September", at="2025-05-01")
        db.memory.store("Her birthday is on 14 June", at="2025-05-01")
        db.memory.store("The concert is on 12 June", at="2025-05-01")
        assert answers(db, "what is coming up?") == ["Her birthday is on 14 June", "Our anniversary is on 2 September"]
        assert answers(db, f"What is on 14 June {year}?") == ["Her birthday is on 14 June"]
        assert answers(db, "What happened on 14 June 2020?") == []


def test_of_the_birthdays_that_are_coming_up_the_soonest_is_first():
    with opened("2026-12-28T12:00Z") as db:
        db.memory.store("Helga was born on 30 December 1954", cues="birthday, mum")
        db.memory.store("The birthday of Tom, who teaches geography in Leeds, is on 3 January every year")
        db.memory.store("Leo's birthday is on 29 February")
        db.memory.store("The dentist is tomorrow")
        found = [memory.content for memory in db.memory.recall("Whose birthday is coming up?")]
        assert len(found) == 3 and "Helga" in found[0] and "Tom" in found[1]


def test_a_weekly_event_answers_its_day_and_week_but_no_other_day_and_no_month():
    with opened("2026-06-10T12:00Z") as db:
        db.memory.store("Yoga every Tuesday", at="2026-01-05")
        db.execute("CREATE (:Memory {id: 'plain', content: 'Choir on Thursdays'})")
        assert answers(db, "what do I have on Tuesday?") == ["Yoga every Tuesday"]
        assert answers(db, "What do I have tomorrow?") == ["Choir on Thursdays"]
        assert answers(db, "What is on next week?") == ["Yoga every Tuesday", "Choir on Thursdays"]
        assert answers(db, "What do I have on Friday?") == answers(db, "What happened last month?") == []


@pytest.mark.parametrize(("year", "day"), [(2027, 28), (2028, 29)])
def test_29_february_falls_on_the_28th_in_years_without_it(year, day):
    with opened(f"{year}-02-20T12:00Z") as db:
        text = "Leo's birthday is on 29 February"
        db.memory.store(text, at="2025-06-01")
        assert answers(db, "What is coming up?") == answers(db, f"What is on {year}-02-{day}?") == [text]
        assert answers(db, f"What is on {year}-02-{day - 1}?") == answers(db, f"What is on {year}-03-01?") == []
        assert db.memory.recall("When is Leo's birthday?")[0].content == text


def test_what_is_of_another_space_or_retracted_does_not_recur():
    with opened("2026-06-10T12:00Z") as db:
        db.memory.store("Yoga every Tuesday", space="other")
        db.memory.forget(db.memory.store("Choir every Tuesday").id, "retract")
        db.memory.store("Chess every Tuesday")
        assert answers(db, "What is coming up?") == ["Chess every Tuesday"]
        briefing = db.memory.briefing().text
        assert "Yoga" not in briefing and "Choir" not in briefing

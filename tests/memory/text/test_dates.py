"""The days that texts refer to, and questions about them."""

import random
import re

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.errors import ArgumentError
from memoradb.core.temporal.parse import parse_datetime
from memoradb.memory.reminding import CAPTURED
from memoradb.memory.text import dates
from memoradb.memory.text.dates import date_of, day_of, referred

WEST = "America/Los_Angeles"


def opened(now="2026-12-23T12:00Z", **settings):
    """Open a store, by default on a Wednesday."""
    return memoradb.open(None, clock=ManualClock(parse_datetime(now, 0).utc_ns()), **settings)


def texts(found):
    return [one.content for one in found]


@pytest.mark.parametrize(
    ("text", "days"),
    [
        ("Dentist next Tuesday", "2026-12-29"),
        ("Dentist on Friday", "2026-12-25"),
        ("We met on Friday", "2026-12-18"),
        ("Review on Thursday next week", "2026-12-31"),
        ("The exam is in two weeks", "2027-01-06"),
        ("She left a month ago", "2026-11-23"),
        ("The day after tomorrow, or last week", "2026-12-25 2026-12-14/2026-12-20"),
        ("Skiing this weekend", "2026-12-26/2026-12-27"),
        ("The party is on Saturday, 9 January", "2027-01-09"),
        ("We married on May 3rd", "2026-05-03"),
        ("The lease ends in February", "2027-02-01/2027-02-28"),
        ("Released 2024-02-29.", "2024-02-29"),
        ("Zahnarzt nächsten Dienstag", "2026-12-29"),
        ("Nous avons dîné hier", "2026-12-22"),
        ("Llego pasado mañana", "2026-12-25"),
        ("我明天去东京", "2026-12-24"),
        ("We decided today to stay", ""),
        ("Due on 30 February or 2026-13-01", ""),
        ("Step 5 may fail, and June and April march on", ""),
        ("Yoga every Tuesday, closed on Saturdays", ""),
        ("Bins on Monday and Thursday nights, a retro every other Friday", ""),
        ("Never release on a Friday, but any Monday is fine", ""),
        ("The club meets on the first Thursday of each month", ""),
        ("Tom supports Sheffield Wednesday", ""),
        ("Black Friday is a nuisance", ""),
        ("Dentist Friday", "2026-12-25"),
        ("Lunch with Bob Friday at 1", "2026-12-25"),
        ("He built it in two weeks, and the next day it fell", ""),
        ("The last week of the 2010-11 season, see report-2024-01-02.txt", ""),
        ("Guten Morgen, ich bin hier. Corro por la mañana", ""),
    ],
)
def test_the_days_of_a_text(text, days):
    assert (referred(text, day_of("2026-12-23")) or []) == days.split()


def test_a_day_is_worked_out_when_stored_or_corrected_and_is_shown_and_searched():
    with opened() as db:
        db.memory.store("Dentist next Tuesday", at="2026-10-07")
        id = db.memory.store("Dentist next Tuesday").id
        db.memory.store_all([{"content": "Room 29 is cold in December 2025"}, {"content": "Flight tomorrow"}])
        for question in ("What appointments do I have next week?", "What is on 29 December?"):
            assert [(one.id, one.fit, one.refers_to) for one in db.memory.recall(question)] == [(id, 1, ["2026-12-29"])]
        assert "refers_to=2026-12-29" in db.memory.context("dentist").text
        assert texts(db.memory.recall("What is coming up?")) == ["Flight tomorrow", "Dentist next Tuesday"]
        db.memory.update(id, content="Dentist today", mode="correct")
        assert texts(db.memory.recall("What is coming up?")) == ["Dentist today", "Flight tomorrow"]


def test_a_question_with_only_a_date_has_an_honest_fit_also_in_the_hook():
    def reminded(prompt):
        return db.execute("CALL memory.remind($p) YIELD text RETURN text", {"p": prompt}).value()

    with opened() as db:
        db.memory.store("Painted the fence", at="yesterday")
        db.memory.store("Bought a kettle")
        assert [(one.content, one.fit) for one in db.memory.recall("What did we do yesterday?")] == [
            ("Painted the fence", 1)
        ]
        assert texts(db.memory.recall("我们昨天做了什么?")) == ["Painted the fence"]
        assert db.memory.recall("What did we do three days ago?")[0].fit < 0.3
        assert db.memory.recall("What is coming up?") == []
        assert "fence" in reminded("What did we do yesterday?")
        assert reminded("Can you do it today?") == reminded("What did we do three days ago?") == ""


@pytest.mark.parametrize("question", ["When does the bakery close on Saturday?", "Is the bakery closed today?"])
def test_a_date_neither_admits_strangers_nor_hides_the_topic(question):
    with opened("2026-12-26T12:00Z") as db:
        db.memory.store("The bakery closes at noon on Saturdays", at="2026-11-02")
        for text in ("I am in therapy", "Football on Saturday", "I ran today"):
            db.memory.store(text)
        db.memory.store("My salary is 61,000", at="last Saturday")
        assert [(one.content[:10], one.fit) for one in db.memory.recall(question)] == [("The bakery", 1)]


def test_days_and_times_without_a_zone_are_those_of_the_store():
    with opened("2026-03-11T02:00Z", timezone=WEST) as db:
        db.memory.store("The gate is open", valid_to="2026-03-10 22:00")
        assert "\n2026-03-10:" in db.memory.context("gate").text
        assert str(db.memory.recent(since="today")[0].at) == "2026-03-10T19:00-07:00"
        assert db.memory.recall("What happened on 2026-03-10?")[0].fit == 1


@pytest.mark.parametrize(
    ("given", "meant"),
    [
        ("next Friday", "2026-03-13T00:00-07:00"),
        ("tomorrow at 2:30", "2026-03-08T03:30-07:00"),  # the clocks skip this hour
        ("in 2 days", "2026-03-09T00:00-07:00"),
        ("in 2 hours", "2026-03-07T02:10-08:00"),
    ],
)
def test_inputs_take_words_across_a_change_to_summer_time(given, meant):
    with opened("2026-03-07T08:10Z", timezone=WEST) as db:
        db.memory.store("Slept badly last night", valid_to=given)
        (found,) = db.memory.recent()
        assert (str(found.valid_to), found.refers_to) == (meant, ["2026-03-06"])


@pytest.mark.parametrize("given", ["2026-02-30", "30 February 2026", "next Fryday", "friday", "today at 25:00"])
def test_an_impossible_or_unclear_time_is_refused_in_the_words_given(given):
    with opened() as db, pytest.raises(ArgumentError, match=given):
        db.memory.recent(since=given)


def test_a_text_with_a_thousand_dates_is_stored_and_found():
    with opened() as db:
        id = db.memory.store("Backups: " + ", ".join(f"{1500 + n}-03-04" for n in range(1_000))).id
        assert len(db.memory.recent()[0].refers_to) == 4
        assert [db.memory.recall(question)[0].id for question in ("backups", "2400-03-04")] == [id, id]


def test_the_hook_gives_the_threads_of_the_day_that_is_asked_about():
    with opened() as db:
        turns = (
            ("Commas get lost", "Fixed the parser", "yesterday"),
            ("Users ask a lot", "Wrote the manual", "3 days ago"),
        )
        for prompt, text, day in turns:
            db.memory.store(prompt, at=day, role="person", session=f"{CAPTURED}:{day}")
            db.memory.store(text, at=day, role="assistant", session=f"{CAPTURED}:{day}")
        db.execute("MATCH (m:Memory {role: 'assistant'}) SET m.branch = 'main'")
        text = db.execute("CALL memory.remind('What did we do yesterday?') YIELD text RETURN text").value()
        assert "parser" in text and "manual" not in text


@pytest.mark.parametrize(
    ("said", "text", "days"),
    [
        ("2024-03-15", "I've got a dentist appointment on March 20.", "2024-03-20"),
        ("2024-03-15", "The deadline was extended to May 20.", "2024-05-20"),
        ("2024-03-15", "Our film winning the prize on February 2 is a joy", "2024-02-02"),
        ("2024-03-15", "I will send the notes of March 10", "2024-03-10"),
        ("2024-03-15", "We will marry on January 10", ""),
        ("2024-03-15", "I've been ill since March 20", "2023-03-20"),
        # Both are far.
        ("2024-03-15", "We married on August 3", "2023-08-03"),
        ("2024-03-15", "We will marry on October 3", "2024-10-03"),
        ("2024-03-15", "The wedding is on August 3", "2024-08-03"),
        ("2024-03-15", "The wedding is on October 3", ""),
        ("2024-03-15", "I promised to read it by June 30", ""),
        ("2024-03-15", "I'm worried about the exam on August 3", ""),
        # Months
        ("2024-03-15", "I'm worried about the exam in May", "2024-05-01/2024-05-31"),
        ("2024-03-15", "We went to Rome in May", ""),
        ("2024-03-15", "We went to Rome in September", "2023-09-01/2023-09-30"),
        ("2024-06-01", "Jogging since April", "2024-04-01/2024-04-30"),
        # The turn of the year
        ("2023-12-28", "I got tickets for January 3", "2024-01-03"),
        ("2024-01-03", "Photos of December 28", "2023-12-28"),
        ("2023-12-28", "I've got an exam this January", "2024-01-01/2024-01-31"),
        ("2024-01-03", "We skied this December", "2023-12-01/2023-12-31"),
        ("2024-01-03", "We will vote this November", "2024-11-01/2024-11-30"),
        # The year stands apart.
        ("2024-03-15", "We met on March 20 last year", "2023-03-20 2023-01-01/2023-12-31"),
        ("2024-03-15", "In 2019, on March 20, we met", "2019-03-20"),
        ("2024-03-15", "Last year we met on March 20", "2023-01-01/2023-12-31"),
        # Ranges
        ("2024-03-15", "The fair of March 20-22, 2021", "2021-03-20"),
        ("2024-03-15", "Dec 16 - Jan 15, 2022: the first sprint", "2021-12-16 2022-01-15"),
        ("2024-03-15", "I got leave from June 10 to August 30", "2024-06-10 2024-08-30"),
        ("2024-03-15", "The lease runs from April 1 until January 31", "2024-04-01 2025-01-31"),
        # 29 February
        ("2024-02-10", "I got a ticket for 29 February", "2024-02-29"),
        ("2023-03-10", "The party will be on 29 February", "2024-02-29"),
        ("2025-02-10", "The party is on 29 February", ""),
        ("2026-02-10", "We met on 29 February", ""),
        # Said on a Wednesday
        ("2024-01-10", "On Friday, I got great news", "2024-01-05"),
        ("2024-01-10", "I've got a dentist appointment on Friday", "2024-01-12"),
        ("2024-01-10", "The deadline was extended to Friday", "2024-01-12"),
        ("2024-01-10", "Bo told me that the exam is on Friday", "2024-01-12"),
        ("2024-01-10", "I'm glad we met on Friday", "2024-01-05"),
        ("2024-01-10", "I met Bo on Monday and will call him on Tuesday", "2024-01-08 2024-01-16"),
        ("2024-01-10", "I'm excited about the match on Monday", ""),
        ("2024-01-10", "It was due on Monday", ""),
        ("2024-01-10", "We hiked from Monday to Friday", "2024-01-01 2024-01-05"),
        ("2024-01-10", "Away from Monday until Friday", "2024-01-15 2024-01-19"),
        ("2024-01-10", "I'm excited for this weekend", "2024-01-13/2024-01-14"),
        ("2024-01-10", "No coffee since Friday", "2024-01-05"),
        ("2024-01-10", "We tried snowshoeing this weekend", "2024-01-06/2024-01-07"),
        ("2024-01-14", "We tried snowshoeing this weekend", "2024-01-13/2024-01-14"),
    ],
)
def test_the_nearest_day_wins_and_an_unsure_one_is_left_out(said, text, days):
    assert (referred(text, day_of(said)) or []) == days.split()


@pytest.mark.parametrize("sentence", ["It is on {}", "I've got an exam on {}", "It was extended to {}", "{}: exam"])
def test_a_day_within_three_months_is_that_day_whatever_the_wording(sentence):
    for today in range(day_of("2023-11-01"), day_of("2025-03-01"), 37):
        for day in map(date_of, range(today - 92, today + 93, 3)):
            assert referred(sentence.format(f"{day:%B} {day.day}"), today) == [str(day)]


def test_a_question_finds_both_days_that_it_may_mean():
    with opened("2024-01-10T12:00Z") as db:
        db.memory.store("Painted the fence", at="2024-01-06")
        db.memory.store_all([{"content": "Dentist next Monday"}, {"content": "I've got an exam on January 30"}])
        assert texts(db.memory.recall("What did we do this weekend?")) == ["Painted the fence"]
        assert texts(db.memory.recall("What have I got on Monday?")) == ["Dentist next Monday"]
        assert texts(db.memory.recall("What is coming up?"))[-1] == "I've got an exam on January 30"


@pytest.mark.parametrize("given", ["January 20", "March 3"])
def test_an_input_without_a_year_is_refused_unless_it_has_just_passed(given):
    with opened() as db:
        assert db.memory.recent(since="December 20") == db.memory.recent(since="this weekend") == []
        with pytest.raises(ArgumentError, match="may be past or to come"):
            db.memory.recent(since=given)


def test_the_openings_of_dates_cover_all_their_forms():
    forms = "|".join(dates._FORMS)
    plain, chance = re.compile(rf"\b(?:{forms})\b"), random.Random(1)
    words = sorted({*re.findall(r"(?<![<\\\w])[a-z]+", forms), "3", "3rd", "2023", "2023-06-03"})
    ends = ("", "june", "-may", "friday", "week", "days ago", "next week", "past week", "coming week", "3 days")
    texts = [f"{word} {end}".replace(" -", "-") for word in words for end in ends]
    text = ". ".join([*texts, *dates._NEAR, "a couple of days ago", *chance.choices(words, k=1_000)])
    for each in (text, text.replace(".", "")):
        assert [one.span() for one in dates._DATE.finditer(each)] == [one.span() for one in plain.finditer(each)]

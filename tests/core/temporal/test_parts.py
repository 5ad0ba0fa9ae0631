"""The case of a part's name changes nothing, and the declared names are those that can be read."""

import random

import pytest

import memoradb
from memoradb.core.errors import ArgumentError
from memoradb.core.temporal.duration import Duration
from memoradb.core.temporal.parts import look_up_part

SAMPLES = {
    "date": "date('2024-03-09')",
    "localtime": "localtime('17:45:12.123456789')",
    "time": "time('17:45:12.123456789+05:30')",
    "localdatetime": "localdatetime('2024-03-09T17:45:12.123456789')",
    "datetime": "datetime('2024-03-09T17:45:12.123456789[Europe/Berlin]')",
    "duration": "duration('P1Y5M10DT2H30M7.123456789S')",
}
NAMES = sorted({name for type_name in SAMPLES for name in look_up_part(type_name, "").valid_names} | {"fortnight"})
MOMENT = SAMPLES["datetime"]


@pytest.fixture(scope="module")
def db():
    with memoradb.open(None) as database:
        yield database


def spellings(name):
    chance = random.Random(name)
    mixed = "".join(chance.choice((letter.lower(), letter.upper())) for letter in name)
    return name, name.lower(), name.upper(), mixed


@pytest.mark.parametrize("type_name", SAMPLES)
def test_a_value_has_exactly_the_declared_parts_in_any_case(db, type_name):
    value = db.execute(f"RETURN {SAMPLES[type_name]}").value()
    for name in NAMES:
        expected = value.component(name)
        for spelling in spellings(name):
            assert value.component(spelling) == expected
            assert look_up_part(type_name, spelling).is_part == (expected is not None)


@pytest.mark.filterwarnings("ignore::memoradb.QueryWarning")  # each type lacks some of the parts
@pytest.mark.parametrize("type_name", SAMPLES)
@pytest.mark.parametrize("rows", [1, 200])
def test_a_statement_reads_a_stored_values_parts_in_any_case(type_name, rows):
    with memoradb.open(None) as db:
        value = db.execute(f"UNWIND range(1, {rows}) AS i CREATE (n {{t: {SAMPLES[type_name]}}}) RETURN n.t").rows[0][0]
        items = ", ".join(f"n.t.{spellings(name)[-1]}" for name in NAMES)
        found = db.execute(f"MATCH (n) RETURN {items}").rows
    assert [list(row) for row in found] == [[value.component(name) for name in NAMES]] * rows


@pytest.mark.parametrize(
    ("call", "parts"),
    [
        ("date($parts)", {"year": 2020, "week": 3, "dayOfWeek": 2}),
        ("date($parts)", {"year": 2020, "quarter": 3, "dayOfQuarter": 40}),
        ("localtime($parts)", {"hour": 1, "minute": 2, "second": 3, "millisecond": 4, "nanosecond": 5}),
        ("time($parts)", {"hour": 1, "timezone": "+02:00"}),
        ("localdatetime($parts)", {"year": 2020, "ordinalDay": 60, "hour": 7}),
        ("datetime($parts)", {"epochMillis": 1}),
        ("datetime($parts)", {"epochSeconds": 1, "nanosecond": 2, "timezone": "Asia/Tokyo"}),
        ("datetime($parts).timezone", {"timezone": "Asia/Tokyo"}),
        ("duration($parts)", {"years": 1, "days": 1.5, "milliseconds": 3}),
        (f"date.truncate('month', {MOMENT}, $parts)", {"day": 5}),
        (f"datetime.truncate('day', {MOMENT}, $parts)", {"timezone": "Asia/Tokyo"}),
        (f"localtime.truncate('millisecond', {MOMENT}, $parts)", {"nanosecond": 2}),
    ],
)
def test_a_map_gives_the_same_value_in_any_case(db, call, parts):
    values = set()
    for keys in zip(*map(spellings, parts), strict=True):
        values.add(db.execute(f"RETURN {call}", {"parts": dict(zip(keys, parts.values(), strict=True))}).value())
    assert len(values) == 1
    assert values != {None}


def test_the_base_value_of_a_map_is_named_in_any_case(db):
    text = f"WITH {MOMENT} AS t RETURN localdatetime({{Date: t, localTime: t}}), localdatetime({{dateTime: t}})"
    assert {str(value) for value in db.execute(text).rows[0]} == {"2024-03-09T17:45:12.123456789"}


def test_the_keys_of_an_ordinary_map_keep_their_case(db):
    with pytest.warns(memoradb.QueryWarning, match="Did you mean `days`"):
        found = db.execute("WITH {days: 1} AS m RETURN m.Days, duration(m)")
    assert list(found.rows[0]) == [None, Duration(days=1)]


@pytest.mark.parametrize(
    ("call", "message"),
    [
        ("date({year: 2020, Year: 2021})", "`year` is given twice"),
        ("duration({Days: 1, DAYS: 1})", "`days` is given twice"),
        ("date({year: 2020, Fortnight: 1})", "no part `Fortnight`"),
        ("duration({Fortnights: 1})", "no part `Fortnights`"),
    ],
)
def test_a_repeated_or_unknown_key_is_refused(db, call, message):
    with pytest.raises(ArgumentError, match=message):
        db.execute(f"RETURN {call}")

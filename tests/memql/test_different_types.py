"""A comparison of a temporal value with one of another kind is named, however the constant is written."""

import datetime

import pytest

import memoradb

DAY, MOMENT = datetime.date(2020, 1, 1), datetime.datetime(2020, 1, 1, tzinfo=datetime.UTC)


def said(stored, condition, *values):
    """Return the descriptions of the notifications of each run."""
    with memoradb.open(None) as db:
        db.execute(f"CREATE (:O {{t: {stored}}})")
        results = [db.execute(f"MATCH (o:O) WHERE {condition} RETURN o", {"v": value}) for value in values]
        return [" ".join(note.description for note in result.summary.notifications) for result in results]


@pytest.mark.parametrize(
    ("stored", "condition", "value", "kind"),
    [
        ("datetime()", "o.t >= date() - duration('P30D')", None, "a date"),
        ("datetime()", "date() - 2 * duration('P1D') < o.t <= date()", None, "a date"),
        ("datetime()", "o.t >= date.truncate('month', date())", None, "a date"),
        ("datetime()", "o.t >= timestamp() - 86400000", None, "a number"),
        ("date()", "o.t >= datetime() - duration({days: $v})", 3, "a datetime"),
        ("timestamp()", "o.t < datetime() + duration('P1D')", None, "a datetime"),
        ("datetime()", "o.t >= $v", DAY, "a date"),
        ("datetime()", "o.t = $v", DAY, "a date"),
        ("datetime()", "$v - duration('P1D') < o.t", DAY, "a date"),
        ("datetime()", "o.t >= $v", 1_600_000_000, "a number"),
        ("timestamp()", "o.t >= $v", MOMENT, "a datetime"),
    ],
)
def test_the_comparison_is_named(stored, condition, value, kind):
    assert f"less than or greater than {kind}." in said(stored, condition, value)[0]


@pytest.mark.parametrize("condition", ["o.t < datetime() - duration('P1D')", "o.t < $v", "o.t < $v + duration('P1D')"])
def test_a_comparison_of_one_kind_that_finds_nothing_is_not(condition):
    assert said("datetime()", condition, MOMENT) == [""]


def test_each_run_is_judged_by_its_own_parameters():
    right, wrong, right_again = said("datetime()", "o.t < $v", MOMENT, DAY, MOMENT)
    assert not right and not right_again and "Write datetime($v)." in wrong


@pytest.mark.parametrize("update", ["DELETE o", "SET o.old = true", "CALL (o) { DELETE o } IN TRANSACTIONS"])
@pytest.mark.parametrize(("value", "count"), [(DAY, 1), (MOMENT, 0)])
def test_a_write_by_age_is_checked_too(update, value, count):
    with memoradb.open(None) as db:
        db.execute("CREATE (:O {t: datetime('2010')})")
        assert len(db.execute(f"MATCH (o:O) WHERE o.t < $v {update}", {"v": value}).summary.notifications) == count

"""The kernels for large batches give the values of the scalar functions, and decline wherever those fail."""

import random
from itertools import product

import numpy as np
import pytest

from memoradb.core.columnar.columns import ConstantColumn, ListColumn, MapColumn, RaggedColumn, lift
from memoradb.core.errors import MemoraDBError
from memoradb.core.semantics import property_of
from memoradb.core.temporal.arrays import DAYS_MAX, SECONDS_MAX
from memoradb.core.temporal.calendar import DAY_MAX, DAY_MIN, DAY_NS, SECOND_NS
from memoradb.core.temporal.datetimes import Date, DateTime, Duration, LocalDateTime, LocalTime, Time, at_instant
from memoradb.core.temporal.duration_columns import DurationColumn
from memoradb.core.temporal.parse import parse_datetime
from memoradb.core.temporal.parts import look_up_part
from memoradb.core.values import INTEGER_MAX, INTEGER_MIN
from memoradb.fuzz import thresholds
from memoradb.memql.functions.registry import lookup
from memoradb.memql.kernels import large
from memoradb.memql.kernels.compile import apply_scalar
from tests import campaigns
from tests.memql.exec.simple_graph import SimpleGraph, a_context

ROWS = 24
KINDS = ("date", "localtime", "time", "localdatetime", "datetime")
UNITS = "millennium century decade year weekYear quarter Month week day hour minute second millisecond microsecond x"
TURNS = [
    parse_datetime(text, 0)
    for text in (
        "2024-03-31T03:00[Europe/Berlin]",
        "2024-10-27T02:00+01:00[Europe/Berlin]",
        "2018-11-04T01:00[America/Sao_Paulo]",  # a day without midnight
        "2023-11-05T00:00-05:00[America/Havana]",  # a day with two
        "2011-12-31T00:00[Pacific/Apia]",  # after a day that was skipped
        "2024-04-07T01:30+10:30[Australia/Lord_Howe]",
        "2024-01-31T00:00-18:00",
        "2000-02-29T00:00+05:45",
        "1900-03-01T00:00Z",
        "2021-01-01T00:00+18:00",
        "-0001-12-31T00:00[Europe/Berlin]",
    )
]
EXTREMES = (INTEGER_MIN, INTEGER_MAX, 1 << 61, -(1 << 61), SECONDS_MAX, -DAYS_MAX, DAYS_MAX // 31)
seeded = campaigns.seeds(quick=4, long=4, soak=300)


@pytest.fixture(autouse=True, scope="module")
def _zones_on_few_rows():
    with thresholds.tiny(thresholds.under("core.temporal.arrays")):
        yield


class Draw(random.Random):
    """Draws columns near the turns of clocks and calendars. Every fourth seed adds the ends of the ranges."""

    def __init__(self, seed):
        super().__init__(seed)
        self.is_extreme = seed % 4 == 3
        self.turns = self.choices(TURNS, k=ROWS)

    def column(self, values, extreme):
        if self.is_extreme and self.random() < 0.5:
            values[1] = extreme
        if self.random() < 0.5:
            values[0] = values[-2] = None
        return lift(values)

    def integers(self, low, high):
        return self.column([self.randint(low, high) for _ in range(ROWS)], self.choice(EXTREMES))

    def near(self, turn):
        days = self.choice((0, 0, 0, 1, -1, -30, -31, 31, self.randint(-900, 900)))
        ns = self.randint(-4, 4) * 1800 * SECOND_NS + self.choice((0, 0, -1, 123_456_789))
        return at_instant(turn.utc_ns() + days * DAY_NS + ns, self.choice((turn.zone or turn.offset,) * 5 + (0,)))

    def temporals(self, kind):
        convert = {
            "date": lambda at: Date(at.days),
            "localtime": lambda at: LocalTime(at.ns),
            "time": lambda at: Time(at.ns, at.offset),
            "localdatetime": lambda at: LocalDateTime(at.days, (at.ns + 1800 * SECOND_NS) % DAY_NS),
            "datetime": lambda at: at,
        }[kind]
        end = DateTime(self.choice((DAY_MIN, DAY_MAX, DAYS_MAX - 1, -DAYS_MAX)), DAY_NS - 1, 0)
        return self.column([convert(self.near(turn)) for turn in self.turns], convert(end))

    def durations(self):
        choices = ((0, 0, 1, -1, 13), (0, 0, 1, -1), (0, 0, 3600, -1, 86_400, -86_400, -90_000), (0, 1, SECOND_NS - 1))
        extreme = Duration(**{self.choice(("months", "days", "seconds")): self.choice(EXTREMES)})
        return self.column([Duration(*map(self.choice, choices)) for _ in range(ROWS)], extreme)

    def lists(self):
        offsets = np.cumsum([0, *self.choices((0, 1, 2, 5), k=ROWS)])
        items = self.choice(((1, 2, 3, None), (1, "a", [2], None), (Date(1), Date(2))))
        mask = self.choice((None, np.arange(ROWS) % 5 == 0))
        return RaggedColumn(offsets, lift(self.choices(items, k=offsets[-1])), mask)


def constant(value):
    return ConstantColumn(value, ROWS)


def check(name, *columns, may_decline=False):
    found = large.find(name)[1](*columns)
    try:
        expected = apply_scalar(lookup(name), list(columns), len(columns[0]), a_context(SimpleGraph([]))).values()
    except MemoraDBError:
        assert found is None, (name, columns)
        return
    if found is None:
        assert may_decline, (name, columns)
        return
    for row, (value, wanted) in enumerate(zip(found.values(), expected, strict=True)):
        assert (type(value), str(value)) == (type(wanted), str(wanted)), (name, [str(c.item(row)) for c in columns])


@seeded
def test_conversion_and_truncation(seeds):
    for draw in map(Draw, seeds):
        for kind, source in product(KINDS, KINDS):
            column = draw.temporals(source)
            check(kind, column)
            for unit in UNITS.split():
                check(f"{kind}.truncate", constant(unit), column, may_decline=draw.is_extreme)
        check("zoned_datetime", draw.temporals("date"))


@seeded
def test_arithmetic(seeds):
    for draw in map(Draw, seeds):
        for kind, name in product((*KINDS, *["datetime"] * 5, "duration"), "+-"):
            subject, by = draw.durations() if kind == "duration" else draw.temporals(kind), draw.durations()
            repeated = np.arange(3 * ROWS) // 3
            check(name, subject.take(repeated), by.take(repeated), may_decline=draw.is_extreme)
            for pair in ((by, subject), (subject, constant(by.item(1))), (constant(subject.item(1)), by)):
                check(name, *pair, may_decline=draw.is_extreme)


@seeded
def test_differences(seeds):
    for draw in map(Draw, seeds):
        for kinds in (*product(KINDS, KINDS), *[("datetime", "datetime")] * 5):
            columns = list(map(draw.temporals, kinds))
            for name in large.GROUPS["temporal difference"]:
                check(name, *columns, may_decline=draw.is_extreme)


@seeded
def test_construction_from_numbers_and_maps(seeds):
    ranges = {
        "Year": (-5, 2100),
        "month": (1, 12),
        "day": (1, 30),
        "hour": (0, 23),
        "minute": (0, 59),
        "second": (0, 60),
    }
    for draw in map(Draw, seeds):
        numbers = draw.integers(-(10**12), 10**12)
        check("datetime.fromepochmillis", numbers, may_decline=draw.is_extreme)
        check("datetime.fromepoch", numbers, draw.integers(-(10**10), 10**10), may_decline=draw.is_extreme)
        maps = [
            {"epochmillis": numbers},
            {"epochSeconds": numbers},
            {"day": numbers},
            {"year": numbers, "YEAR": numbers},
        ]
        maps += [{key: draw.integers(*ranges[key]) for key in list(ranges)[:count]} for count in range(1, 7)]
        for kind, parts in product(("date", "localdatetime", "datetime"), maps):
            check(kind, MapColumn(parts), may_decline=draw.is_extreme)
        maps += [{"datetime": draw.temporals(kind)} for kind in ("datetime", "localdatetime", "time")]
        for zone, parts in product(("europe/berlin", "-03:30", "Nowhere", 1), maps):
            check("datetime", MapColumn({**parts, "timezone": constant(zone)}), may_decline=draw.is_extreme)
        for _ in range(10):
            units = draw.sample(look_up_part("duration", "").valid_names[:12], 3)
            parts = {unit: draw.integers(-5000, 5000) for unit in units}
            check("duration", MapColumn(parts), may_decline=draw.is_extreme)


@seeded
def test_texts(seeds):
    for draw in map(Draw, seeds):
        for kind in ("date", "localdatetime", "datetime"):
            zones = ("",) if kind == "localdatetime" else ("", "Z", "+00:00", "-00:30", "+0545", "-18")
            pieces = (("2024-02-29", "0000-01-01", "9999-12-31"), "T ", ("23:59", "00:00:59", "12:30:01.25"), zones)
            texts = ["".join(map(draw.choice, pieces)) for _ in range(ROWS)]
            check(kind, ListColumn([None, "1969-12-31", "2001-01-01T01:01:01.123456789", *texts]))
            for text in texts:
                at = draw.randint(0, len(text))
                damaged = text[:at] + draw.choice(["", *"0369369-:Z é\0"]) + text[at + 1 :]
                check(kind, ListColumn([text, damaged]), may_decline=True)
            for other in (texts[0] + "\0", "", "2023-02-29", "2020-01-01T00:00+18:01", 1):
                check(kind, ListColumn([texts[0], other]))


@pytest.mark.parametrize("key", look_up_part("duration", "").valid_names)
def test_parts_of_durations(key):
    column = DurationColumn.of(*np.random.default_rng(1).integers(-(10**9), 10**9, (4, ROWS)))
    assert column.component(key.upper()).values() == [property_of(value, key) for value in column.values()]


def test_truncation_of_many_rows_on_few_days():
    column = lift([Date(18_620 + row * 7 % 100) for row in range(600)])
    for unit in ("weekYear", "quarter", "month", "week"):
        check("date.truncate", ConstantColumn(unit, 600), column)


def test_a_part_of_a_duration_that_overflows_is_declined():
    assert DurationColumn.of(0, 0, np.array([INTEGER_MAX // SECOND_NS]), SECOND_NS - 1).component("nanoseconds") is None


@campaigns.seeds(quick=40, long=40, soak=2_000)
def test_subscripts_slices_and_ranges(seeds):
    for draw in map(Draw, seeds):
        lists, low, high = draw.lists(), draw.integers(-6, 6), draw.integers(-6, 6)
        for name in ("head", "last", "tail"):
            check(name, lists)
        for name, bound in product(("index", "slice from", "slice to"), (low, constant(-1), constant(True))):
            check(name, lists, bound)
        check("slice", lists, low, high)
        check("index", constant(lists.item(1)), low)
        check("index", ListColumn(lists.values()), low)
        check("last", ListColumn([items for items in lists.values() if items]))
        for step in ((), (constant(-2),), (draw.integers(1, 3),), (draw.integers(-9, 9),), (constant(1.0),)):
            check("range", low, high, *step, may_decline=draw.is_extreme)

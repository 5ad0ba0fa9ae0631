"""On DuckDB, questions about times have MemoraDB's answers."""

from importlib.resources import files

import pytest

import memoradb
from memoradb.core.errors import ArithmeticOverflow
from memoradb.core.temporal.calendar import DAY_SECONDS, days_from_civil
from memoradb.memql.lower.statement import lower
from memoradb.memql.lower.zones import transitions
from tests import campaigns
from tests.memql.lower.judge import duck, exported
from tests.memql.lower.times import QUESTIONS, graph
from tests.memql.lower.traps import Trap, check

ODD_ZONES = ("Africa/Casablanca", "America/Boa_Vista", "Asia/Manila", "Australia/Lord_Howe", "Europe/Dublin")


@pytest.fixture(scope="module")
def tables(tmp_path_factory):
    with graph() as database:
        yield database, exported(database, tmp_path_factory.mktemp("times"))


@pytest.mark.parametrize("question", QUESTIONS, ids=range(1, len(QUESTIONS) + 1))
def test_a_question_about_times_has_its_expected_outcome(question, tables):
    check(question, *tables, duck())


def test_a_time_that_would_leave_the_engines_calendar_is_an_overflow(tables):
    with pytest.raises(ArithmeticOverflow, match="100,000 years"):
        duck().execute(tables[1], "UNWIND [2147483647] AS i MATCH (n:T) RETURN n.day + duration({days: i})")


def test_the_sql_grows_in_proportion_to_a_chain_of_steps(tables):
    def length(steps):
        return len(lower("MATCH (n:T) RETURN n.zoned" + " + duration('P1D')" * steps, {}, tables[1], "duckdb").sql)

    assert length(6) < 7 * length(1)


def test_memories_are_sorted_and_chosen_by_their_time(tmp_path):
    with memoradb.open(None) as database:
        database.memory.store("Ada lives in Porto.")
        database.memory.store("Bo plays the oboe.")
        text = "MATCH (m:Memory) WHERE m.at > datetime('2020-01-01T00:00Z') RETURN m.at ORDER BY m.at"
        check(Trap("ordered", text), database, exported(database, tmp_path), duck())


@campaigns.seeds(quick=0, long=len(ODD_ZONES), soak=600)
def test_times_around_each_change_of_a_zones_clocks_move_as_in_memoradb(seeds, tmp_path):
    names = (*ODD_ZONES, *sorted(files("tzdata").joinpath("zones").read_text().split()))[: len(seeds)]
    for number, name in enumerate(names):
        seconds = []
        for first, last in ((1700, 2030), (2499, 2501), (9000, 9001)):
            start, stop = (days_from_civil(year, 1, 1) * DAY_SECONDS for year in (first, last))
            seconds += (transition.at for transition in transitions(name, start, stop))
        with memoradb.open(None) as database:
            database.execute(
                """UNWIND $seconds AS second UNWIND [-86400, -84600, -3600, -1, 0, 1800, 86399] AS shift
                CREATE ({at: datetime({epochSeconds: second + shift, timezone: $name})})""",
                {"seconds": seconds, "name": name},
            )
            text = """MATCH (n) RETURN n.at, n.at + duration('PT1S'), n.at + duration('P1D'), n.at - duration('P1D'),
                datetime.truncate('hour', n.at)"""
            check(Trap("equal", text), database, exported(database, tmp_path / str(number)), duck())

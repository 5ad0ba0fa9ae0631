"""Statements on real Spark; run with ``make test-spark``. A SCALE below 1 takes a sample."""

import math
import os
from decimal import Decimal
from unittest.mock import Mock, PropertyMock, patch

import pyarrow as pa
import pytest
from pyarrow import parquet

import memoradb
from memoradb.bulk.open_tables.describe import describe_tables
from memoradb.bulk.planning.links import Links
from memoradb.core import errors
from memoradb.fuzz import campaign
from memoradb.memql.lower.schema import Schema
from memoradb.memql.lower.statement import lower
from memoradb.remote.spark import Spark
from tests.bulk.files.versioned.written import Delta, Iceberg, rows_in, rows_of, with_history
from tests.bulk.open_tables.incomplete import check_rows_without_both_ends
from tests.campaigns import SOAK_SCALE, SOAK_SEED
from tests.external import OPENCYPHER_KIT
from tests.kit.kit_queries import kit_scenarios
from tests.memql.lower import judge, times, traps
from tests.ports import free_port
from tests.remote.exported import Common, database, directory, tables  # noqa: F401
from tests.remote.spark import cluster

HOME = os.environ.get("TEST_SPARK_HOME")
if not HOME:
    pytest.skip("run `make test-spark`", allow_module_level=True)
pytestmark = pytest.mark.timeout(3_600)


@pytest.fixture(scope="module")
def engine(tmp_path_factory):
    if HOME.startswith("sc://127.0.0.1:"):  # one that is kept running between attempts
        yield HOME
        return
    with cluster(HOME, tmp_path_factory.mktemp("spark")) as (address, workers):
        yield address
    assert all("Finished task" in log.read_text() for work in workers for log in [next(work.glob("*/*/stderr"))])


@pytest.fixture(scope="module")
def judged(engine):
    spark = Spark(engine)
    spark.prepare(False, lower("RETURN 1", {}, Schema(), "spark").settings)

    def run(sql):
        return [row for batch in spark.read(sql) for row in zip(*(c.to_pylist() for c in batch.columns), strict=True)]

    yield judge.Engine("spark", run)
    spark.close()


@pytest.fixture(scope="module")
def trapped(tmp_path_factory):
    with traps.graph() as graph:
        yield graph, judge.exported(graph, tmp_path_factory.mktemp("traps") / "a 'b' [c]*?{d,e}%20$")


class TestSpark(Common):
    def test_a_statement_that_does_not_stop_is_given_up(self, tables):  # noqa: F811
        tables.execute("RETURN 1")
        with patch("memoradb.remote.tables.INTERRUPTS_MAX", 0), pytest.raises(KeyboardInterrupt):
            tables.execute("MATCH ()-[*1..8]->() RETURN count(*)", progress=Mock(side_effect=KeyboardInterrupt))
        assert tables.execute("MATCH (p) RETURN count(p)").value() == 300

    @pytest.mark.filterwarnings("ignore:.RETRIES_EXCEEDED")
    def test_a_server_that_is_away_or_too_old_is_named(self, directory, engine):  # noqa: F811
        away = f"sc://127.0.0.1:{free_port()}"
        with memoradb.tables(directory, away) as absent, pytest.raises(errors.ConnectionLost, match=away):
            absent.execute("RETURN 1")
        with (
            patch("pyspark.sql.connect.session.SparkSession.version", PropertyMock(return_value="3.5.6")),
            memoradb.tables(directory, engine) as old,
            pytest.raises(errors.ConfigurationError, match=r"Spark 3\.5\.6"),
        ):
            old.execute("RETURN 1")


@pytest.mark.parametrize("trap", traps.TRAPS, ids=range(1, len(traps.TRAPS) + 1))
def test_a_trap_has_its_expected_outcome(trap, trapped, judged):
    traps.check(trap, *trapped, judged)


@pytest.fixture(scope="module")
def timed(tmp_path_factory):
    with times.graph() as graph:
        yield graph, judge.exported(graph, tmp_path_factory.mktemp("times"))


@pytest.mark.parametrize("question", times.QUESTIONS, ids=range(1, len(times.QUESTIONS) + 1))
def test_a_question_about_times_has_its_expected_outcome(question, timed, judged):
    traps.check(question, *timed, judged)


def test_names_and_values_of_any_spelling_stay_names_and_values(judged, tmp_path):
    traps.check_spellings(tmp_path, judged)


@pytest.mark.parametrize("name", ["part-{}.parquet", "same name/{}/a[1].parquet"])
def test_foreign_files_give_exact_patterns(judged, tmp_path, name):
    traps.check_foreign_files(tmp_path, name, judged)


def test_tables_that_people_have_give_their_current_rows(engine, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for writer in (Delta, Iceberg):
        table = with_history(writer, writer.__name__, is_partitioned=True)
        describe_tables("versioned", [("People", [str(table.folder)])], [], Links())
        with memoradb.tables("versioned", engine) as versioned:
            assert rows_in(versioned) == rows_of(table)
    check_rows_without_both_ends(int, engine)
    prices = [Decimal("19.99"), Decimal("0.123456789012345680")]
    for number, (key, price) in enumerate(zip((pa.int8(), pa.int64()), prices, strict=True)):
        columns = {"id": pa.array([number << 40], key), "price": pa.array([price], pa.decimal128(38, 18))}
        columns["seen"] = pa.array([0], pa.timestamp("us", "Etc/UTC"))
        parquet.write_table(pa.table(columns), f"wide-{number}.parquet")
    describe_tables("widened", [("Row", ["wide-*.parquet"])], [], Links())
    with memoradb.tables("widened", engine) as widened:
        rows = widened.execute("MATCH (n) RETURN n.id, n.price, n.seen.timezone ORDER BY n.id").rows
    assert list(map(list, rows)) == [[0, 19.99, "Etc/UTC"], [1 << 40, float(prices[1]), "Etc/UTC"]]


def test_no_generated_query_differs_or_is_rejected(engine, monkeypatch):
    monkeypatch.setattr(campaign, "ATTEMPTS", 0)  # shrinking would take an hour
    report = campaign.tables(campaign.Settings(iterations=round(200 * SOAK_SCALE), seed=SOAK_SEED, engine=engine))
    print(report.text(coverage=False))
    assert not report.findings


@OPENCYPHER_KIT.required
def test_the_kits_queries_give_the_expected_answers(judged, tmp_path):
    about_clauses = [one for one in kit_scenarios() if one.id.startswith("clauses/")]
    others = [one for one in kit_scenarios() if not one.id.startswith("clauses/")]
    counts, failures = judge.run_kit([*about_clauses, *others[::10]][:: math.ceil(1 / SOAK_SCALE)], judged, tmp_path)
    print(counts)
    assert not failures, "\n".join(failures)
    assert counts["equal"] >= 500 // math.ceil(1 / SOAK_SCALE), counts

"""``memoradb.tables`` and ``query --tables`` on DuckDB. ``test_spark`` runs ``Common`` on Spark too."""

import os
import sys
from contextlib import closing
from datetime import UTC, date, datetime
from functools import partial
from unittest.mock import patch

import pytest

import memoradb
from memoradb.core import errors
from memoradb.core.cancellation import Cancellation
from memoradb.core.clock import SystemClock
from memoradb.fuzz.processes.store import environment, running_store
from memoradb.memql.lower.schema import File, NodeTable, Schema
from memoradb.memql.options import Options
from memoradb.remote.duck import DuckDB
from tests.cli.command import memoradb as cli

GRAPH = """UNWIND range(0, 299) AS i CREATE (p:Person {n: i, name: 'P' + i})
SET p.born = date('1990-01-01') + duration({days: i})
WITH collect(p) AS all UNWIND range(0, 299) AS i WITH all[i] AS a, all[(i * 7 + 1) % 300] AS b, i
CREATE (a)-[:KNOWS {since: datetime({epochSeconds: i})}]->(b)"""
TWO_HOPS = "MATCH (a:Person {name: $name})-[r:KNOWS]->()-[:KNOWS]->(c) RETURN a, r, c.born AS born, r.since AS since"
ENDLESS = """MATCH (a:Person), (b:Person), (c:Person), (d:Person), (e:Person)
WHERE (a.n * b.n + c.n * d.n) % 7 = e.n RETURN count(*)"""


@pytest.fixture(scope="module")
def database():
    with memoradb.open() as database:
        database.execute(GRAPH)
        yield database


@pytest.fixture(scope="module")
def directory(database, tmp_path_factory):
    database.export_tables(directory := tmp_path_factory.mktemp("tables") / "Zoë's [graph]")
    return directory


@pytest.fixture(scope="module")
def engine():
    return None


@pytest.fixture(scope="module")
def tables(directory, engine):
    with memoradb.tables(directory, engine) as tables:
        yield tables


class Common:
    def test_a_result_is_like_the_databases_own(self, tables, database):
        found, own = (one.execute(TWO_HOPS, {"name": "P3"}) for one in (tables, database))
        assert (found.columns, found.rows, found.summary.query_type) == (own.columns, own.rows, "r")
        assert found.single()["a"].properties == own.single()["a"].properties
        assert tables.execute(TWO_HOPS, {"name": "nobody"}).to_dicts() == []
        given = {"day": date(1990, 1, 3), "at": datetime(1970, 1, 1, tzinfo=UTC)}
        assert tables.execute("MATCH (p)-[r]->() WHERE p.born < $day AND r.since > $at RETURN p.n", given).value() == 1

    @pytest.mark.parametrize(
        ("query", "error"),
        [
            ("MATCH (p RETURN p", errors.MemQLSyntaxError),
            ("MATCH (p) RETURN $missing", errors.ParameterMissing),
            ("MATCH (p) SET p.n = 1", errors.UnsupportedFeature),
            ("MATCH (p) RETURN 1 / p.n", errors.DivisionByZero),
            ("MATCH (p) RETURN 9223372036854775807 + p.n", errors.ArithmeticOverflow),
        ],
    )
    def test_errors_are_our_own_and_the_next_statement_runs(self, tables, query, error):
        with pytest.raises(error):
            tables.execute(query)
        assert tables.execute("MATCH (p) RETURN count(p)").value() == 300

    @pytest.mark.parametrize("error", [errors.Cancelled, KeyboardInterrupt, errors.DeadlineExceeded])
    def test_a_statement_reports_progress_and_can_be_stopped(self, tables, error):
        cancellation, shares = Cancellation(SystemClock()), []

        def progress(engine, share):
            shares.append(share)
            if len(shares) == 3 and error is KeyboardInterrupt:
                raise KeyboardInterrupt
            if len(shares) == 3:
                cancellation.cancel() if error is errors.Cancelled else cancellation.end_by(0)

        with pytest.raises(error):
            tables.execute(ENDLESS, options=Options(cancellation=cancellation), progress=progress)
        assert len(shares) == 3 and all(0 <= share <= 1 for share in shares)
        with pytest.raises(errors.DeadlineExceeded):
            tables.execute(ENDLESS, timeout_ms=1)
        assert tables.execute("MATCH (p) RETURN count(p)").value() == 300

    def test_a_result_that_is_too_large_is_refused_and_can_be_written_and_imported(self, tables, tmp_path):
        query = "MATCH (a:Person), (b:Person) WHERE b.n < 10 RETURN a.name AS name, b.born AS `born, day`"
        with pytest.raises(errors.QueryMemoryExceeded, match="too large"):
            tables.execute(query, options=Options(memory_bytes_max=100_000))
        path = tmp_path / "pairs [1].parquet"
        assert tables.write(path, query) == 3_000
        with pytest.raises(errors.ArgumentError, match="exists"):
            tables.write(path, query)
        assert cli("import", "--data", str(tmp_path / "d"), "--nodes", f"Pair={path}").exit_code == 0
        with memoradb.open(tmp_path / "d") as imported:
            found = imported.execute("MATCH (p:Pair) RETURN p.name, p.`born, day`").rows
        assert sorted(found, key=repr) == sorted(tables.execute(query).rows, key=repr)

    def test_tables_that_change_give_their_latest_rows_or_an_error(self, engine, tmp_path):
        with memoradb.open() as database:
            database.execute("CREATE (:N {n: 1})")
            database.export_tables(tmp_path)
            with memoradb.tables(tmp_path, engine) as tables:

                def change(*_):
                    database.execute("MATCH (n) SET n.n = n.n + 1")
                    database.export_tables(tmp_path)

                change()
                assert tables.execute("MATCH (n) RETURN n.n").value() == 2
                prepare = tables._engine.prepare
                with (
                    patch.object(tables._engine, "prepare", lambda *given: (prepare(*given), change())),
                    pytest.raises(errors.TablesChanged, match="meanwhile"),
                ):
                    tables.execute("MATCH (n) RETURN n.n")
                (file,) = tmp_path.glob("*/data/*.parquet")
                file.write_bytes(bytes(file.stat().st_size))
                with pytest.raises(errors.MemoraDBError, match="failed"):
                    tables.execute("MATCH (n) RETURN n.n")
        with pytest.raises(errors.DatabaseClosed):
            tables.execute("RETURN 1")

    def test_the_command_prints_rows_or_sql_or_writes_a_file(self, directory, engine, tmp_path):
        query = "query", "--tables", str(directory), *(("--engine", engine) if engine else ()), "--param", "n=3"
        text = "MATCH (p:Person {n: $n}) RETURN p.name AS name"
        assert cli(*query, "--format", "csv", text).output.split() == ["name", "P3"]
        assert "SELECT" in cli(*query, "--sql", text).output
        assert "Wrote 1 row to" in cli(*query, "--into", str(tmp_path / "one"), text).output
        refused = cli(*query, "MATCH p = shortestPath((a)-[*]->(b)) RETURN p")
        assert isinstance(refused.exception, errors.UnsupportedFeature) and refused.exception.position


class TestDuckDB(Common):
    def test_a_misspelt_name_is_pointed_out(self, tables, directory, tmp_path):
        query = "MATCH (p:Persn) RETURN count(p) AS n"
        for run in (tables.execute, partial(tables.write, tmp_path / "count")):
            with pytest.warns(memoradb.QueryWarning, match="Did you mean `Person`"):
                run(query)
        assert "Did you mean `Person`" in cli("query", "--tables", str(directory), query).output

    def test_it_spills_beyond_its_memory_limit_or_says_so(self, directory):
        query = "MATCH (a:Person), (b:Person), (c:Person) RETURN collect(a.name + b.name + c.name)"
        with memoradb.tables(directory, memory_limit="20MB") as tables, pytest.raises(errors.QueryMemoryExceeded):
            tables.execute(query)

    def test_an_internal_error_leaves_it_usable(self):
        bug = """SELECT list_reduce(l, lambda t, i: CASE WHEN s IN ('a', 'c') THEN t + i ELSE t END, 0)
            FROM (VALUES ([1, 2]), ([1, 3]), ([])) x(l), (VALUES ('a'), ('b')) y(s)"""  # fails in DuckDB 2.0
        with closing(DuckDB(1 << 27)) as engine:
            try:
                list(engine.read(bug))
            except Exception as error:
                engine.translated(error)
            assert next(engine.read("SELECT 1")).num_rows == 1

    @pytest.mark.slow
    def test_tables_in_an_object_store_are_read(self, database):
        with running_store() as store, patch.dict(os.environ, environment(store.port), clear=True):
            database.export_tables("s3://bucket/graph")
            with memoradb.tables("s3://bucket/graph") as tables:
                assert tables.execute(TWO_HOPS, {"name": "P3"}).rows == database.execute(TWO_HOPS, {"name": "P3"}).rows


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (("--sql",), "--sql needs --tables"),
        (("--tables", "{}", "--data", "d"), "does not go with"),
        (("--tables", "{}/nothing"), "holds no complete tables"),
        (("--tables", "{}", "--engine", "spark://host:7077;token=secret"), "sc://HOST:PORT"),
        (("--tables", "{}", "--into", "{}/no/folder"), "no/folder"),
    ],
)
def test_a_mistake_is_named(directory, options, message):
    ran = cli("query", *(option.format(directory) for option in options), "RETURN 1 AS one")
    said = f"{ran.output}{ran.exception}"
    assert ran.exit_code and message in said and "secret" not in said


def test_spark_gets_the_addresses_of_object_stores_as_hadoop_spells_them():
    files = {"A": "nodes-A/1.parquet", "B": "az://other/b.parquet", "C": "s3://bucket/c.parquet"}
    nodes = tuple(NodeTable(name=label, files=(File(path),)) for label, path in files.items())
    with (
        patch.dict(os.environ, {"AZURE_STORAGE_ACCOUNT_NAME": "shop"}, clear=True),
        patch("memoradb.remote.tables.read_manifest", return_value=Schema(nodes, location="az://lake/graph")),
        patch("memoradb.remote.spark.import_extra"),
        patch("memoradb.remote.spark.Spark.prepare"),
        patch("memoradb.remote.spark.Spark.write") as write,
        memoradb.tables("az://lake/graph", "sc://127.0.0.1:1") as tables,
    ):
        tables.write("az://lake/result", "MATCH (n) RETURN count(n) AS n")
    sql, path = write.call_args.args
    assert path == "abfss://lake@shop.dfs.core.windows.net/result"
    assert "`abfss://lake@shop.dfs.core.windows.net/graph/nodes-A/1.parquet`" in sql
    assert "`abfss://other@shop.dfs.core.windows.net/b.parquet`" in sql
    assert "`s3a://bucket/c.parquet`" in sql


@pytest.mark.parametrize(("module", "engine", "extra"), [("duckdb", None, "tables"), ("pyspark", "sc://h:1", "spark")])
def test_a_missing_engine_names_its_extra(directory, module, engine, extra):
    hidden = dict.fromkeys([module, *(name for name in sys.modules if name.startswith(f"{module}."))])
    with patch.dict(sys.modules, hidden), pytest.raises(errors.MissingExtra) as raised:
        memoradb.tables(directory, engine)
    assert f"the extra `{extra}`" in raised.value.hint

"""``memoradb.tables`` and ``query --tables`` on DuckDB. ``test_spark`` runs ``Common`` on Spark too."""

import os
import sys
from contextlib import closing
from functools import partial
from unittest.mock import patch

import pytest

import memoradb
from memoradb.core import errors
from memoradb.fuzz.processes.store import environment, running_store
from memoradb.memql.lower.schema import File, NodeTable, Schema
from memoradb.remote.duck import DuckDB
from tests.cli.command import memoradb as cli
from tests.remote.exported import TWO_HOPS, Common, database, directory, tables

__all__ = ["database", "directory", "tables"]  # fixtures


@pytest.fixture(scope="module")
def engine():
    return None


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

"""A graph exported as tables, and the tests that every engine must pass on them."""

from datetime import UTC, date, datetime
from unittest.mock import patch

import pytest

import memoradb
from memoradb.core import errors
from memoradb.core.clock import SystemClock
from memoradb.core.concurrency.cancellation import Cancellation
from memoradb.memql.options import Options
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

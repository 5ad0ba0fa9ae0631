"""Measuring, writing, loading and validating the cost table."""

import json

import pytest
from click.testing import CliRunner

import memoradb
from memoradb.cli.main import commands
from memoradb.core.errors import ConfigurationError
from memoradb.memql.cost.constants import DEFAULT_COSTS, Costs
from memoradb.memql.cost.table import from_json, to_json
from memoradb.memql.optimize import calibration

DEFAULTS = DEFAULT_COSTS.by_name()


@pytest.fixture
def small(monkeypatch):
    """Shrink the calibration graph so that measuring is fast."""
    graph = [statement.replace(str(calibration.NODES), "400") for statement in calibration.GRAPH]
    monkeypatch.setattr(calibration, "GRAPH", [g.replace("19999", "399") for g in graph])
    monkeypatch.setattr(calibration, "NODES", 400)
    monkeypatch.setattr(calibration, "ROUNDS", 1)


def test_a_calibrated_database_plans_with_its_own_costs(tmp_path, small):
    path = tmp_path / "graph"
    with memoradb.open(path) as database:
        database.execute("UNWIND range(1, 100) AS i CREATE (:A {k: i})")
    ran = CliRunner().invoke(commands, ["calibrate", "--data", str(path)])
    assert ran.exit_code == 0, ran.output
    assert "EXPAND_ROW_NS" in ran.output
    with memoradb.open(path) as database:
        assert database.query_engine.costs.by_name() != dict(DEFAULTS)
        assert all(0 < cost <= 1e9 for cost in database.query_engine.costs.by_name().values())
        assert database.execute("MATCH (a:A) WHERE a.k < 4 RETURN count(*)").value() == 3
    table = json.loads((path / "costs.json").read_text("utf-8"))
    assert table["unit"] == "ns" and set(table["costs"]) == set(DEFAULTS)


def test_the_table_may_be_written_elsewhere_and_one_place_is_enough(tmp_path, small):
    out = tmp_path / "table.json"
    ran = CliRunner().invoke(commands, ["calibrate", "--out", str(out)])
    assert ran.exit_code == 0, ran.output
    assert from_json(out.read_bytes(), "x").keys() == DEFAULTS.keys()
    for arguments in ([], ["--out", str(out), "--data", str(tmp_path)]):
        assert CliRunner().invoke(commands, ["calibrate", *arguments]).exit_code == 2


def test_every_cost_is_measured_or_follows_the_others(small):
    with memoradb.open(None) as database:
        assert list(calibration.steps(database.execute)) == list(calibration.GRAPH)
        costs = calibration.measure(database.snapshot())
    assert costs.keys() == DEFAULTS.keys() and all(cost > 0 for cost in costs.values())


@pytest.fixture
def calibrated(tmp_path):
    """A database whose table names only some costs, as those of earlier versions do."""
    path = tmp_path / "graph"
    memoradb.open(path).close()
    (path / "costs.json").write_bytes(b'{"format": 1, "unit": "ns", "costs": {"RANGE_ROW_NS": 1e6}}')
    return path


def test_a_variant_of_a_plan_keeps_the_costs_of_its_database(calibrated):
    with memoradb.open(calibrated) as database:
        database.execute("CREATE (:A)-[:T]->(:B)")
        plan = database.query_engine.prepare("MATCH (a:A)-[:T]->(b:B) RETURN a, b", database.snapshot()).plan
        database.execute("CREATE ()-[:T]->()")
        for variant in (plan.for_view(database.snapshot()), plan.for_writer(database.snapshot())):
            assert variant is not plan and variant.costs == Costs(range_row_ns=1e6)


def test_two_open_databases_each_plan_with_their_own_costs(calibrated):
    def explained(database):
        database.execute("CREATE INDEX FOR (a:A) ON (a.k)")
        database.execute("UNWIND range(1, 1000) AS i CREATE (:A {k: i})")
        return database.execute("EXPLAIN MATCH (a:A) WHERE a.k < 300 RETURN a.k").summary.plan

    with memoradb.open(None) as plain, memoradb.open(calibrated) as other:
        seek, scan = explained(plain), explained(other)
    assert "NodeIndexRange" in seek and "NodeIndexRange" not in scan and "NodeScan" in scan


@pytest.mark.parametrize(
    "text",
    [b"", b"[]", b"{}", b'{"format": 2, "costs": {}}', b'{"format": 1, "costs": {"SEEK_NS": "a"}}']
    + [b'{"format": 1, "costs": {"SEEK_NS": %s}}' % bad for bad in (b"0", b"-1", b"1e99", b"NaN", b"true", b"null")],
)
def test_what_is_no_table_of_costs_is_refused(text, tmp_path):
    with pytest.raises(ConfigurationError, match="is no table of costs"):
        from_json(text, "costs.json")
    path = tmp_path / "graph"
    memoradb.open(path).close()
    (path / "costs.json").write_bytes(text)
    with pytest.raises(ConfigurationError):
        memoradb.open(path)


def test_a_table_survives_writing_and_unknown_names_are_left_out():
    costs = {**DEFAULTS, "LATER_NS": 3.0}
    assert from_json(to_json(costs), "x") == dict(DEFAULTS)

"""The stages of a pipeline, and their estimates for one input row."""

import pytest

from memoradb.memql.exec.runtime.operator import Estimate
from memoradb.memql.optimize.eager_aggregation.pipeline import STAGES_MAX, estimate_of, pipeline_of

HOP = "MATCH (a:P)-[:R]->(b) RETURN a, b"
DEGREE = 1.8


def last_stage(people, operator):
    return pipeline_of(operator, people.catalog())[1][-1]


@pytest.mark.parametrize(
    ("name", "text", "fan_out"),
    [
        ("Expand", HOP, DEGREE),
        ("Apply", "MATCH (a:P) CALL (a) { MATCH (a)-[:R]->(b) RETURN b } RETURN b", DEGREE),
        ("OptionalApply", "MATCH (a:P) OPTIONAL MATCH (a)-[:R]->(b) RETURN b", 1 + DEGREE),
        ("OptionalApply", "MATCH (a:P) OPTIONAL MATCH (a)-[:IN]->(b) RETURN b", 1),
    ],
)
def test_only_an_optional_hop_to_many_adds_a_padded_row_to_its_fan_out(people, name, text, fan_out):
    stage = last_stage(people, people.operator(name, text, ["unnest_apply"]))
    assert stage.fan_out == pytest.approx(fan_out)


def test_a_hop_of_unknown_degree_counts_as_one_to_many(people, monkeypatch):
    apply = people.operator("OptionalApply", "MATCH (a:P) OPTIONAL MATCH (a)-[:IN]->(b) RETURN b")
    monkeypatch.setattr(type(people.db.snapshot()), "degree_max", lambda *_: None)
    assert last_stage(people, apply).fan_out == pytest.approx(2)


def test_a_hop_that_is_only_counted_makes_no_rows_and_costs_less(people):
    expand = people.operator("Expand", HOP)
    counted = last_stage(people, expand.with_fields(target=None))
    assert (counted.matches, counted.fan_out) == pytest.approx((DEGREE, 1))
    assert counted.row_ns == people.costs.expand_source_ns < last_stage(people, expand).row_ns


@pytest.mark.parametrize(("rows", "row_ns"), [(10, 70), (0, 700)])
def test_the_cost_of_a_stage_is_divided_among_its_input_rows(people, rows, row_ns):
    test = people.operator("Filter", "MATCH (a:P {age: 1}) RETURN a")
    test = test.with_fields(input=test.input.with_fields(estimate=Estimate(rows, 300)), estimate=Estimate(0, 1_000))
    assert last_stage(people, test).row_ns == row_ns


def test_an_operator_without_an_estimate_counts_as_one_row(people):
    assert estimate_of(people.operator("Expand", HOP).with_fields(estimate=None)) == Estimate(1.0)


def test_a_pipeline_has_a_limited_length(people):
    operator = people.operator("Expand", HOP)
    for _ in range(STAGES_MAX):
        operator = operator.with_fields(input=operator)
    source, stages = pipeline_of(operator, people.catalog())
    assert (source.name, len(stages)) == ("Expand", STAGES_MAX)

"""Which conditions get a probe, and what it estimates for other values."""

from contextlib import closing

import pytest

from memoradb.memql.optimize import probes
from tests.memql.small_plans import SmallPlans

SETUP = (
    "CREATE INDEX FOR (n:N) ON (n.id)",
    "CREATE INDEX FOR (n:N) ON (n.kind)",
    "UNWIND range(0, 99) AS i WITH i, CASE WHEN i < 90 THEN 'common' ELSE 'rare' END AS kind "
    "CREATE (:N {id: i, serial: i, kind: kind, tags: [kind]})-[:R]->(:M {kind: kind})",
)
AFTER_KEY = "MATCH (a:N {id: $id}), (n:N) WHERE"


@pytest.fixture(scope="module")
def plans():
    with closing(SmallPlans(SETUP)) as plans:
        yield plans


@pytest.mark.parametrize(
    ("condition", "planned", "other", "share"),
    [
        ("n.kind = $x", "rare", "common", 0.9),
        ("$x = n.kind", "rare", "common", 0.9),
        ("n.kind <> $x", "rare", "common", 0.1),
        ("n.kind IN $x", ["rare"], ["common"], 0.9),
        ("n.kind IN $x", ["rare"], None, 0.0),
        ("n.tags IN $x", [["rare"]], [["rare"], ["common"]], 1.0),
        ("n.kind STARTS WITH $x", "ra", "co", 0.9),
        ("n.kind STARTS WITH $x", "ra", 1, 0.0),
        ("n.serial < $x", 10, 70, 0.7),
        ("n.serial >= $id AND n.serial < $x", 30, 70, 0.5),
    ],
)
def test_a_comparison_has_one_probe_that_needs_no_sample(plans, condition, planned, other, share):
    (probe,) = plans.plan(f"{AFTER_KEY} {condition} RETURN a, n", id=20, x=planned).probes
    assert probe.estimate({"id": 20, "x": other}) == pytest.approx(share, abs=0.03)


@pytest.mark.parametrize(
    ("match", "has_probes"),
    [
        ("(n:N {kind: $x})", True),
        ("(n:M {kind: $x})", False),
        ("(n:M {kind: $x}), (m:M)", True),
        ("(n:M {kind: $x})-[:R]->(n)", True),
        ("(n:N {kind: $x, id: $id})", False),
        ("(n:N {kind: $x, serial: $id})", True),
        ("(n:N {kind: $x}) WHERE n.id <> $id", True),
    ],
)
def test_a_lone_node_needs_no_probe_if_it_has_a_key_or_no_index(plans, match, has_probes):
    assert bool(plans.plan(f"MATCH {match} RETURN collect(n)", x="rare", id=1).probes) == has_probes


@pytest.mark.parametrize(
    ("condition", "value"),
    [
        ("toUpper(n.kind) = $x", "COMMON"),
        ("n.kind = toLower(n.kind + $x)", ""),
        ("toLower(n.kind + $x) = n.kind", ""),
    ],
)
def test_other_conditions_are_sampled_unless_the_statement_is_a_cheap_lookup(plans, monkeypatch, condition, value):
    (probe,) = plans.plan(f"MATCH (n:N) WHERE {condition} RETURN n", x="RARE").probes
    assert probe.estimate({"x": value}) > 0.8
    text = f"{AFTER_KEY} {condition} RETURN a, n"
    assert not plans.plan(text, id=1, x="RARE").probes
    monkeypatch.setattr(probes, "CHEAP_NS", 0)
    assert plans.plan(text, id=1, x="RARE").probes

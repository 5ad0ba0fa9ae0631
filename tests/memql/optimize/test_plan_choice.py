"""A statement gets the plan that suits its values, whichever values came before."""

from __future__ import annotations

import pytest
from msgspec.structs import replace

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.errors import MemQLError
from memoradb.core.spaces import Spaces
from memoradb.memql.exec.runtime.operator import Estimate
from memoradb.memql.explain.lines import physical_lines
from memoradb.memql.optimize import plan_choice
from memoradb.memql.optimize.probes import CHEAP_NS, Probe


@pytest.fixture(scope="module")
def graph():
    with memoradb.open(None, clock=ManualClock(0)) as database:
        for text in (
            "CREATE CONSTRAINT FOR (n:N) REQUIRE n.id IS UNIQUE",
            "CREATE INDEX FOR (n:N) ON (n.indexed)",
            "UNWIND range(0, 199) AS i CREATE (:N {id: i, kind: 'common', indexed: 'common'})",
            "MATCH (a:N) UNWIND range(1, 20) AS k MATCH (b:N {id: (a.id * 7 + k * 9) % 200}) CREATE (a)-[:R]->(b)",
            "CREATE (c:Country {code: 'US'}) WITH c MATCH (n:N) CREATE (c)-[:HAS]->(n)",
            "MATCH (hub:N {id: 0}), (n:N) CREATE (hub)-[:S]->(n), (n)-[:S]->(hub)",
            "CREATE (:Country {code: 'TV'})-[:HAS]->(:N {id: 200, kind: 'rare', indexed: 'rare'})",
        ):
            database.execute(text)
        yield database


@pytest.fixture
def db(graph):
    graph.query_engine.forget_plans()
    return graph


def plan_of(db, text, given=None, view=None):
    return db.query_engine.prepare(text, view or db.snapshot(), given=given).plan


def operators(plan):
    return [(line.name, line.details) for line in physical_lines(plan.root)]


HOPS = "MATCH (a:N)-[:R]->()-[:R]->()-[:R]->(b:N) WHERE "
KINDS = HOPS + "a.kind = $x AND b.kind = $y RETURN a, b"
MIRRORED = [
    ("MATCH (:N {kind: $x})-[:R*1..5]->(:N {kind: $y}) RETURN count(*)", "rare", "common"),
    ("MATCH (:N {indexed: $x})-[:R*1..5]->(:N {indexed: $y}) RETURN count(*)", "rare", "common"),
    ("MATCH (:Country {code: $x})-[:HAS]->(a)-[:R*1..3]->(b)<-[:HAS]-(:Country {code: $y}) RETURN a, b", "TV", "US"),
    ("MATCH p = (:N {id: $x})-[:S]->()-[:R]->()-[:R]->()-[:R]->()-[:S]->(:N {id: $y}) RETURN p", 7, 0),
    (KINDS, "rare", "common"),
    (KINDS, "absent", "common"),
    (HOPS + "a.kind = $x AND b.kind = $y SET a.seen = b.id", "rare", "common"),
    (HOPS + "a.kind <> $x AND b.kind <> $y RETURN a, b", "rare", "common"),
    (HOPS + "a.kind IN $x AND b.kind IN $y RETURN a, b", ["absent", "rare"], ["absent", "common"]),
    (HOPS + "a.id IN $x AND b.id IN $y RETURN a, b", [1], list(range(150))),
    (HOPS + "id(a) IN $x AND id(b) IN $y RETURN a, b", [1], list(range(150))),
    (HOPS + "a.id < $x AND $y > b.id RETURN a, b", 1, 190),
    (HOPS + "50 <= a.id < $x AND 50 <= b.id < $y RETURN a, b", 51, 190),
    (HOPS + "a.kind STARTS WITH $x AND b.kind STARTS WITH $y RETURN a, b", "ra", "co"),
    (HOPS + "toUpper(a.kind) = $x AND toUpper(b.kind) = $y RETURN a, b", "RARE", "COMMON"),
]


def assert_plans_as_if_fresh(db, statements, view=None):
    orders = []
    for ordered in (statements, statements[::-1]):
        db.query_engine.forget_plans()
        plans = [plan_of(db, *statement, view) for statement in ordered * 2]
        assert plans[0] is plans[2] and plans[1] is plans[3]
        orders.append([operators(plan) for plan in plans[:2]])
    assert orders[0] == orders[1][::-1]
    assert orders[0][0] != orders[0][1]


@pytest.mark.parametrize(("text", "one", "other"), MIRRORED)
def test_mirrored_parameters_get_the_plans_of_a_fresh_process(db, text, one, other):
    assert_plans_as_if_fresh(db, [(text, {"x": one, "y": other}), (text, {"x": other, "y": one})])


@pytest.mark.parametrize(("text", "one", "other"), MIRRORED[:5])
def test_mirrored_literals_get_the_plans_of_a_fresh_process(db, text, one, other):
    texts = [text.replace("$x", repr(x)).replace("$y", repr(y)) for x, y in ((one, other), (other, one))]
    assert_plans_as_if_fresh(db, [(text, {}) for text in texts])


@pytest.mark.parametrize("spaces", [None, Spaces(hides_withheld=True)])
def test_transactions_and_guarded_views_choose_too(db, spaces):
    statements = [(KINDS, {"x": "rare", "y": "common"}), (KINDS, {"x": "common", "y": "rare"})]
    with db.query_engine.begin(spaces=spaces) as transaction:
        assert transaction.overlay.spaces == spaces
        assert_plans_as_if_fresh(db, statements, transaction.overlay)


def test_a_write_runs_once_whichever_plan_it_gets(db):
    text = "MATCH (:Country {code: $x})-[:HAS]->(:N {kind: $y}) WITH count(*) AS n CREATE (:Log {n: n})"
    for x, y in [("US", "common"), ("TV", "common"), ("TV", "rare")] * 2:
        db.execute(text, {"x": x, "y": y})
    assert db.execute("MATCH (l:Log) RETURN count(*), sum(l.n)").rows == [(6, 402)]


@pytest.mark.parametrize(
    "text",
    [
        "MATCH (n:N {indexed: 'rare'}) RETURN n",
        "MATCH (n:N {id: 1})-[:S]->(m) RETURN m",
        "MATCH (n:N {id: 1}) WHERE n.kind = 'rare' SET n.seen = 1",
        "MATCH (a:N {id: 1}), (b:N {id: 2}) CREATE (a)-[:R]->(b)",
        "MATCH (c:Country) WHERE c.code > 'A' RETURN count(*)",
    ],
)
def test_a_statement_with_one_sensible_plan_does_not_choose(db, text):
    assert not db.query_engine.prepare(text, db.snapshot()).choice.depends_on_values


def test_many_values_share_few_plans(db, monkeypatch):
    text = HOPS + "a.id < $x RETURN a, b"
    plans = [plan_of(db, text, {"x": x}) for x in range(1, 200)]
    assert 1 < len(set(map(id, plans))) <= 6
    db.query_engine.forget_plans()
    monkeypatch.setattr(plan_choice, "PLANS_MAX", 2)
    for x in range(200):
        plan_of(db, text, {"x": x})
    assert len(db.query_engine.prepare(text, db.snapshot()).choice._plans) == 2


@pytest.mark.parametrize("test", ["= $x", "IN $x", "< $x", "STARTS WITH $x", "=~ $x", "> $x AND a.id < $x + 1"])
def test_values_of_any_type_get_a_plan(db, test):
    text = f"MATCH (a:N)-[:S]->(b) WHERE a.id {test} RETURN b"
    for value in (1, None, "(", float("nan"), float("inf"), True, [], [[1], None], {"k": [1]}):
        assert plan_of(db, text, {"x": value})


def test_a_statement_that_was_first_prepared_without_values_still_chooses(db):
    plan_of(db, KINDS)
    one, other = (plan_of(db, KINDS, {"x": x, "y": y}) for x, y in (("rare", "common"), ("common", "rare")))
    assert operators(one) != operators(other)


@pytest.mark.parametrize("prefix", ["EXPLAIN", "profile", "/* explain */ PROFILE // why\n VERBOSE"])
def test_explain_and_profile_show_the_plan_that_would_run(db, monkeypatch, prefix):
    given = {"x": "common", "y": "rare"}
    first = plan_of(db, KINDS, {"x": "rare", "y": "common"})
    with monkeypatch.context() as patch:
        patch.setattr(plan_choice, "DISTANCE_MAX", 1_000)
        assert operators(plan_of(db, f"{prefix} {KINDS}", given)) == operators(first)
    db.query_engine.forget_plans()
    plan_of(db, f"{prefix} {KINDS}", {"x": "rare", "y": "common"})
    assert operators(plan_of(db, f"{prefix} {KINDS}", given)) == operators(plan_of(db, KINDS, given))


def test_an_error_in_a_profiled_plan_from_the_cache_points_into_the_text(db, monkeypatch):
    monkeypatch.setattr(plan_choice, "DISTANCE_MAX", 1_000)
    text = "MATCH (a:N)-[:R]->(b:N) WHERE a.id < $x AND b.id < $y RETURN a.id / (b.id - b.id)"
    columns = []
    for _ in range(2):
        with pytest.raises(MemQLError) as caught:
            db.execute(f"PROFILE {text}", {"x": 1, "y": 190})
        columns.append(caught.value.position.column)
        plan_of(db, text, {"x": 190, "y": 1})
    assert columns[0] == columns[1]


def test_plans_and_their_summaries_go_with_the_caches_of_the_store(db):
    plan = plan_of(db, KINDS)
    db.storage.purger._drop_caches()
    assert plan_of(db, KINDS) is not plan


def a_plan_by_x(people, cost_ns):
    """Return a plan whose only selectivity is the parameter x."""
    plan = people.plan("RETURN $x", x=1)
    root = plan.root.with_fields(estimate=Estimate(1.0, cost_ns))
    return replace(plan, root=root, probes=(Probe("x", lambda values: values["x"], 1e-9),))


@pytest.mark.parametrize(
    ("cost_ns", "x", "is_reused"),
    [
        (10 * CHEAP_NS, 2, True),
        (10 * CHEAP_NS, 16, False),
        (CHEAP_NS / 20, 16, True),
        (CHEAP_NS / 20, 64, False),
    ],
)
def test_a_plan_serves_values_that_are_near_or_leave_it_cheap(people, cost_ns, x, is_reused):
    first = a_plan_by_x(people, cost_ns)
    other = replace(first)
    assert plan_choice.PlanChoice(first, {"x": 1}).plan_for({"x": x}, lambda: other) is (first if is_reused else other)


def test_the_first_plan_serves_missing_values_and_all_values_if_it_has_no_probes(people):
    first = a_plan_by_x(people, CHEAP_NS)
    for plan, values in ((first, {}), (replace(first, probes=()), {"x": 1})):
        assert plan_choice.PlanChoice(plan, {}).plan_for(values, pytest.fail) is plan

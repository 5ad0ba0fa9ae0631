"""Rows that run in waves give the rows, counters, errors and graph of single rows, apart from the ids."""

import random
import re
from contextlib import ExitStack, contextmanager

import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.clock import ManualClock
from memoradb.core.concurrency.cancellation import Cancellation
from memoradb.core.spaces import Spaces
from memoradb.fuzz import thresholds
from memoradb.memql.exec.writes import waves
from memoradb.memql.exec.writes.footprints import Footprints
from memoradb.memql.functions.registry import FunctionDefinition
from memoradb.memql.optimize import update_bodies
from memoradb.memql.types import Type
from tests import campaigns
from tests.memql.exec.writes.dependent_bodies import GRAPH, KEYS, SCHEMAS, some_rows, some_statement

SINGLY = ("batch_updates",)
EAGER_TO_TRY = thresholds.under("memql.exec.writes.waves", "memql.exec.writes.speculation")
BODIES_PER_SEED = 5


@contextmanager
def database(schema=SCHEMAS[0]):
    with memoradb.open() as db:
        for text in (*GRAPH, *schema, "CALL db.awaitIndexes()"):
            db.execute(text)
        yield db


def graph_of(db):
    nodes = db.execute("MATCH (n) RETURN id(n), labels(n), properties(n)").rows
    shown = {identity: repr((sorted(labels), sorted(values.items()))) for identity, labels, values in nodes}
    links = db.execute("MATCH (a)-[r]->(b) RETURN id(a), type(r), r.w, id(b)").rows
    return sorted(shown.values()), sorted(repr((shown[a], name, w, shown[b])) for a, name, w, b in links)


def answer(runner, text, rows, **options):
    try:
        result = runner.execute(text, {"rows": rows}, **options)
    except memoradb.ConstraintError as error:
        return type(error)  # its message names the violation with the lowest ids
    except memoradb.MemQLError as error:
        if error.phase == "compile time":
            raise
        return type(error), error.message
    return result.rows, result.summary.counters


def compare(seed):
    """Run some bodies in turn on two databases, of which one takes single rows."""
    chance = random.Random(seed)
    schema = chance.choice(SCHEMAS)
    caller = Caller(spaces=Spaces.of(["ours"])) if chance.random() < 0.2 else Caller()
    with ExitStack() as stack:
        stack.enter_context(thresholds.tiny(EAGER_TO_TRY if seed % 3 else ()))
        together, singly = stack.enter_context(database(schema)), stack.enter_context(database(schema))
        for _ in range(BODIES_PER_SEED):
            text, rows = some_statement(chance), some_rows(chance)
            expected = answer(singly, text, rows, options=memoradb.Options(caller=caller, disabled_rules=SINGLY))
            assert answer(together, text, rows, options=memoradb.Options(caller=caller)) == expected, (seed, text)
            graph = graph_of(singly)
            assert graph_of(together) == graph, (seed, text)
            if sum(map(len, graph)) > 600:  # bodies that link all nodes of a key multiply the graph
                return


@campaigns.seeds(quick=10, long=20, soak=2_100)
def test_generated_bodies_agree_with_single_rows(seeds):
    for seed in seeds:
        compare(seed)


def test_the_comparison_fails_without_the_validation(monkeypatch):
    monkeypatch.setattr(waves, "_contended", lambda marks: [])
    with pytest.raises(AssertionError):
        test_generated_bodies_agree_with_single_rows(range(10))


def beside_another_writer(seed):
    """Return the answer in a transaction that another commit overtakes, and the graph unless it conflicts."""
    chance = random.Random(seed)
    with database(chance.choice(SCHEMAS[:2])) as db:
        transaction = db.transaction()
        transaction.execute("RETURN 1")
        change = chance.choice(["SET n.v = 9", "SET n.k = n.k + 40", "DETACH DELETE n", "CREATE (n)-[:S]->(n)"])
        db.execute(f"MATCH (n:A {{k: $k}}) {change}", {"k": chance.randrange(KEYS)})
        text, rows = some_statement(chance, may_commit=False), some_rows(chance)[:9]
        found = answer(transaction, text, rows)
        try:
            transaction.commit()
        except memoradb.MemoraDBError:
            return found, None
        return found, graph_of(db)


@campaigns.seeds(quick=10, soak=300)
def test_waves_miss_no_conflict_with_another_writer(seeds, monkeypatch):
    with thresholds.tiny(EAGER_TO_TRY):
        for seed in seeds:
            found, graph = beside_another_writer(seed)
            with monkeypatch.context() as singly:
                singly.setattr(update_bodies, "plan_body", lambda body, _, __, plan: update_bodies.Body(plan(body)))
                expected, expected_graph = beside_another_writer(seed)
            assert found == expected, seed
            assert graph in (None, expected_graph), seed  # an attempt that was rolled back may have read more


IF_NEWER = "MATCH (n:A {k: row.a}) WHERE n.v < row.v SET n.v = row.v"
LATEST = "MATCH (n:A {k: row.a}) OPTIONAL MATCH (n)-[old:T]->() DELETE old CREATE (n)-[:T]->(:C {k: row.v})"


def profiled(db, body, keys):
    """Return the counts that PROFILE gives for a body, by name."""
    rows = [{"a": key, "v": 10 + number} for number, key in enumerate(keys)]
    plan = db.execute(f"PROFILE UNWIND $rows AS row CALL (row) {{ {body} }}", {"rows": rows}).summary.plan
    return {name: int(count) for name, count in re.findall(r"(waves|rows alone): (\d+)", plan)}


@pytest.mark.parametrize("body", [IF_NEWER, LATEST])
@pytest.mark.parametrize(
    ("keys", "counts"),
    [
        (range(KEYS), {"waves": 1}),
        ([*range(KEYS), 3, 5, 3], {"waves": 3}),
        ([7] * 20, {"rows alone": 20}),
    ],
)
def test_profile_counts_the_waves_and_the_rows_that_ran_alone(body, keys, counts):
    with database() as db:
        assert profiled(db, body, keys) == counts


def test_a_chain_is_seldom_tried_again_in_later_transactions(monkeypatch):
    attempts = []
    attempt = waves.Waves.attempt
    monkeypatch.setattr(waves.Waves, "attempt", lambda *arguments: attempts.append(1) or attempt(*arguments))
    with database() as db:
        text = (
            f"UNWIND range(1, 400) AS v WITH {{a: 7, v: v}} AS row CALL (row) {{ {LATEST} }} IN TRANSACTIONS OF 10 ROWS"
        )
        db.execute(text)
    assert 1 <= len(attempts) <= 4


def test_a_follower_of_a_merge_keeps_its_place_behind_a_changed_key():
    body = "MERGE (n:A {k: row.a}) FOREACH (new IN row.new | SET n.k = new) MERGE (m:A {k: row.b}) SET m.k = row.c"
    rows = [{"a": key, "b": 100 + key, "c": 200 + key, "new": []} for key in range(10, 20)]
    rows += [{"a": 1, "b": 50, "c": 50}, {"a": 2, "b": 1, "c": 60}, {"a": 1, "b": 51, "c": 51}]
    graphs = []
    for disabled_rules in ((), SINGLY):
        with database() as db:
            options = memoradb.Options(disabled_rules=disabled_rules)
            db.execute(f"UNWIND $rows AS row CALL (row) {{ {body} }}", {"rows": rows}, options=options)
            graphs.append(graph_of(db))
    assert graphs[0] == graphs[1]


def test_a_registered_function_is_called_once_for_each_row():
    calls = []
    with database() as db:
        noting = FunctionDefinition("test.next", (Type.ANY,), 1, False, Type.ANY, True, lambda v: calls.append(v) or v)
        db.query_engine.functions.register(noting)
        body = LATEST.replace("row.v", "test.next(row.v)")
        assert profiled(db, body, [*range(KEYS), 3, 5, 3]) == {"rows alone": KEYS + 3}
    assert calls == list(range(10, 10 + KEYS + 3))


def test_a_cancellation_between_two_waves_leaves_nothing(monkeypatch):
    token = Cancellation(ManualClock())
    created = Footprints.created

    def cancelling(footprints, *arguments):
        created(footprints, *arguments)
        if len(footprints.wave) < KEYS:
            token.cancel()

    monkeypatch.setattr(Footprints, "created", cancelling)
    rows = [{"a": key, "v": 1} for key in (*range(KEYS), 3, 5, 3)]
    with database() as db:
        before = graph_of(db)
        text = f"UNWIND $rows AS row CALL (row) {{ {LATEST} }}"
        with pytest.raises(memoradb.Cancelled):
            db.execute(text, {"rows": rows}, options=memoradb.Options(cancellation=token))
        assert graph_of(db) == before

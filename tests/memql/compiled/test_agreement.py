"""A compiled function gives the rows of its plan in the same order, on every kind of view."""

import random
from collections import Counter

import pytest

from memoradb.core.errors import MemoraDBError
from memoradb.core.spaces import Spaces
from memoradb.core.values import Node, Relationship
from memoradb.fuzz.oracles.compiled import check_for_bugs
from memoradb.memql.compiled.tier import FIRST_CREDIT, Engines
from memoradb.memql.options import Options
from tests import campaigns
from tests.memql.compiled.short_statements import OWN_WRITES, parameters, small_graph, statement

WHOLE = "MATCH (n) WHERE NOT coalesce(n.id, 0) >= 100 OPTIONAL MATCH (n)-[r]->(m) RETURN n, r, m.id"


def without_ids(value):
    """The second engine's new elements have later ids."""
    match value:
        case Node():
            return value.labels, list(value.properties.items())
        case Relationship():
            return value.type, list(value.properties.items())
        case list() | tuple():
            return list(map(without_ids, value))
        case _:
            return value


def outcome(db, text, given, engines, transaction=None, spaces=None):
    engine, overlay = db.query_engine, transaction and transaction.overlay
    view = transaction.view if transaction else db.storage.snapshot(spaces)
    savepoint = overlay and overlay.savepoint()
    try:
        prepared = engine.prepare(text, overlay or view, given=given)
        plan = prepared.plan.for_view(view, overlay, given | prepared.literals)
        prepared.plan.runs.watched, plan.tier.credit = False, FIRST_CREDIT
        try:
            result = engine.run(text, prepared, given, view, Options(), overlay, None, engines)
        finally:
            check_for_bugs(plan.tier)
        rows, summary = list(result.rows()), result.summary
        if not plan.logical.read_only:
            rows = without_ids([rows, list(engine.execute(WHOLE, transaction=transaction).rows())])
        # The check of spellings is shared by both engines, and skips most repeated runs.
        notes = [note.description for note in summary.notifications if not note.code.endswith("OtherSpelling")]
        return repr(rows), summary.counters, notes
    except MemoraDBError as error:
        return str(error)
    finally:
        if overlay:
            overlay.rollback_to(savepoint)


def differences(seed, count):
    """Yield the statements whose outcomes differ, and then the share of runs that a function has finished."""
    chance, runs = random.Random(seed), Counter()
    with small_graph(seed) as db:
        compiler, ours = db.query_engine.compiler, Spaces.of(["ours"])
        compiler.hot_runs = 0
        fresh, changed = db.storage.begin(isolation="snapshot"), db.storage.begin()
        for text in OWN_WRITES:
            db.query_engine.execute(text, transaction=changed)
        for _ in range(count):
            text, writes = statement(chance)
            views = [{"transaction": fresh}, {"transaction": changed}] if writes else [{}, {}, {"transaction": changed}]
            if not writes and chance.random() < 0.2:
                views.append({"spaces": ours})
            for view in views * 2:
                given, before = parameters(chance), compiler.runs
                found = outcome(db, text, given, Engines.BOTH, **view)
                runs[compiler.runs > before + writes] += 1
                if found != (expected := outcome(db, text, given, Engines.BATCH, **view)):
                    yield text, given, list(view), expected, found
                    break
    yield runs[True] / runs.total()


@campaigns.SAMPLED
@pytest.mark.parametrize("seed", range(campaigns.count(sample=6, soak=400)))
def test_both_engines_give_the_same(seed):
    *found, compiled_share = differences(seed, 120)
    assert not found and compiled_share > 0.4


@pytest.mark.parametrize("hop", ["()--(:Q)", "(:Q)--()", "()-->(:Q)", "(:Q)<-[:R]-()", "()--(:Absent)"])
def test_a_search_through_nodes_of_one_label_is_compiled_and_gives_the_same(hop):
    with small_graph(1) as db:
        compiler = db.query_engine.compiler
        compiler.hot_runs, before = 0, compiler.runs
        for pattern in (f"(a) ({hop}){{0,3}} (b)", f"(b) ({hop}){{0,3}} (a)", f"(a) ({hop}){{1,3}} (b)"):
            text = f"MATCH (a:P {{id: $a}}) MATCH p = ANY SHORTEST {pattern} RETURN b.id, length(p)"
            for a in range(10):
                assert outcome(db, text, {"a": a}, Engines.BOTH) == outcome(db, text, {"a": a}, Engines.BATCH)
        assert compiler.runs > before

"""A subquery that writes gives the result of one statement for each row, whichever plan finds its nodes."""

import random
import re
from contextlib import ExitStack, contextmanager, suppress

import pytest

import memoradb
from memoradb.fuzz import thresholds
from memoradb.memql.exec.rows.hash_join import HashJoin
from memoradb.memql.exec.rows.shared_join import SharedJoin
from memoradb.memql.exec.rows.value_join import ValueJoin
from memoradb.memql.exec.runtime.reads import Reads, declared_reads
from memoradb.memql.exec.scans.node_scan import ArgumentScan
from tests import campaigns
from tests.memql.exec.writes.carried_values import GRAPH, SCHEMAS, some_load

EAGER_TO_TRY = thresholds.under("memql.exec.writes.waves", "memql.exec.writes.speculation")
BODIES_PER_SEED = 4


@contextmanager
def database(*statements):
    with memoradb.open() as db:
        for text in (*statements, "CALL db.awaitIndexes()"):
            db.execute(text)
        yield db


# --- generated bodies


def graph_of(db):
    nodes = db.execute("MATCH (n) RETURN labels(n), properties(n)").rows
    links = db.execute("MATCH (a)-[r]->(b) RETURN a.u, type(r), r.total, b.u").rows
    return sorted(repr((sorted(labels), sorted(values.items()))) for labels, values in nodes), sorted(map(repr, links))


def in_one_statement(db, load):
    """Return the rows of a load, or None if it fails."""
    try:
        return db.execute(load.text, {"rows": load.rows}).rows
    except memoradb.MemQLError as error:
        if error.phase == "compile time":
            raise
        return None


def in_a_statement_for_each_row(db, load):
    """Do what ``in_one_statement`` must, without any plan that sees two rows."""
    text = f"WITH $row AS row CALL (row) {{ {load.body} }} RETURN row.number, {load.shown}"
    found = []
    is_broken = False
    for start in range(0, len(load.rows), load.size):
        rows = load.rows[start : start + load.size]
        output = None
        if not is_broken:
            with suppress(memoradb.MemQLError), db.transaction() as transaction:
                answers = [transaction.execute(text, {"row": row}).rows[0] for row in rows]
                transaction.commit()
                output = answers
        if output is None and load.on_error in (None, "FAIL"):
            return None
        is_broken = output is None and load.on_error == "BREAK"
        found += output or [(row["number"], None) for row in rows]
    return found


def compare(seed):
    chance = random.Random(seed)
    schema = chance.choice(SCHEMAS)
    is_restricted = chance.random() < 0.25
    with ExitStack() as stack:
        stack.enter_context(thresholds.tiny(EAGER_TO_TRY if seed % 2 else ()))
        together = stack.enter_context(database(*GRAPH, *schema))
        singly = stack.enter_context(database(*GRAPH, *schema))
        for _ in range(BODIES_PER_SEED):
            load = some_load(chance)
            expected = in_a_statement_for_each_row(singly.restricted("ours") if is_restricted else singly, load)
            found = in_one_statement(together.restricted("ours") if is_restricted else together, load)
            assert found == expected, (seed, load.text)
            assert graph_of(together) == graph_of(singly), (seed, load.text)


@pytest.mark.gate
@campaigns.seeds(quick=8, soak=2_500)
def test_generated_bodies_agree_with_a_statement_for_each_row(seeds):
    for seed in seeds:
        compare(seed)


def test_the_comparison_fails_if_a_join_does_not_mark_what_its_table_has_kept(monkeypatch):
    def without_marks(join):
        return Reads(join.left, marks_found=False, unchanging=(join.right,) if join.kept else ())

    monkeypatch.setattr(ValueJoin, "reads", property(without_marks))
    with pytest.raises(AssertionError):
        test_generated_bodies_agree_with_a_statement_for_each_row(range(8))


# --- running totals

PREVIOUS = "MATCH (d:Day {n: i}), (p:Day {n: i - 1}) "
ADD_ONE = "WITH d, p.total AS before SET d.total = before + 1"
LARGEST = "MATCH (d:Day) RETURN max(d.total)"
RUNNING_TOTALS = {
    "plain": (100, f"{{ {PREVIOUS} {ADD_ONE} }}", LARGEST, 100),
    "forty rows": (40, f"{{ {PREVIOUS} {ADD_ONE} }}", LARGEST, 40),
    "in transactions": (100, f"{{ {PREVIOUS} {ADD_ONE} }} IN TRANSACTIONS OF 50 ROWS", LARGEST, 100),
    "nearest": (
        1_000,
        f"{{ MATCH (d:Day {{n: i}}), (p:Day) WHERE p.n < d.n WITH d, p ORDER BY p.n DESC LIMIT 1 {ADD_ONE} }}",
        LARGEST,
        1_000,
    ),
    "in a list": (
        100,
        "{ MATCH (d:Day {n: i}), (p:Day) WHERE p.n IN [i - 1, i - 2] "
        "WITH d, max(p.total) AS before SET d.total = before + 1 }",
        LARGEST,
        100,
    ),
    "label": (
        100,
        f"{{ {PREVIOUS} WITH d, p:Odd AS follows_odd WHERE NOT follows_odd SET d:Odd }}",
        "MATCH (d:Odd) RETURN count(d)",
        50,
    ),
    "relationship": (
        100,
        f"{{ {PREVIOUS} WITH d, p, p.total AS before SET d.total = before + 1 "
        "CREATE (d)-[:AFTER {was: before}]->(p) }",
        "MATCH ()-[r:AFTER]->() RETURN max(r.was)",
        99,
    ),
}


@pytest.mark.gate
@pytest.mark.parametrize("schema", [(), ("CREATE INDEX FOR (d:Day) ON (d.n)",)], ids=["no index", "index"])
@pytest.mark.parametrize("name", RUNNING_TOTALS)
def test_a_running_total_sees_the_row_before(name, schema):
    days, body, question, expected = RUNNING_TOTALS[name]
    with database(f"UNWIND range(0, {days}) AS i CREATE (:Day {{n: i, total: 0}})", *schema) as db:
        db.execute(f"UNWIND range(1, {days}) AS i CALL (i) {body}")
        assert db.execute(question).value() == expected


@pytest.mark.gate
def test_an_expansion_sees_the_label_that_an_earlier_row_gave_to_its_target():
    chains = "UNWIND range(0, 98, 2) AS i CREATE (:I {id: i + 1})-[:R]->(:I {id: i})-[:R]->(:Done)"
    others = "UNWIND range(1, 3000) AS i CREATE (:Done)"
    with database(chains, others, "CREATE INDEX FOR (n:I) ON (n.id)") as db:
        db.execute("UNWIND range(0, 99) AS i CALL (i) { MATCH (a:I {id: i})-[r:R]->(:Done) SET a:Done, r.x = 1 }")
        assert db.execute("MATCH (a:I:Done) RETURN count(a)").value() == 100


# --- which writes conflict

NEXT = "MATCH (p:P) WHERE p.t > a.t WITH a, row, p ORDER BY p.t LIMIT 1"
POINTS = "UNWIND range(0, 299) AS i CREATE (:P {t: i})"


def rows_alone(db, body, end=""):
    text = f"PROFILE MATCH (a:P) WITH a, {{next: 1}} AS row CALL (a, row) {{ {NEXT} {body} }} {end}"
    return sum(map(int, re.findall(r"rows alone: (\d+)", db.execute(text).summary.plan)))


@pytest.mark.parametrize("schema", [(), ("CREATE INDEX FOR (p:P) ON (p.t)",)], ids=["no index", "index"])
@pytest.mark.parametrize(
    ("body", "end"),
    [
        ("SET a.next = p.t", ""),
        ("SET a += {next: p.t}", ""),
        ("SET a.next = p.t RETURN p.t AS t", "RETURN sum(t)"),
        ("SET a.next = p.t, p.previous = a.t", ""),
    ],
)
def test_a_write_that_no_row_reads_orders_no_rows(body, end, schema):
    with database(POINTS, *schema) as db:
        assert rows_alone(db, body, end) == 0
        assert db.execute("MATCH (a:P) WHERE a.next = a.t + 1 RETURN count(a)").value() == 299


@pytest.mark.parametrize(
    ("body", "end", "schema"),
    [
        ("SET a.next = p.next", "", ()),
        ("SET a.next = size(keys(p))", "", ()),
        ("SET a.next = properties(p).t", "", ()),
        ("SET a.next = p[toLower('T')]", "", ()),
        ("SET a.next = p.t, p.next = 0", "", ()),
        ("SET a.next = p.t RETURN [p] AS found", "RETURN count(found)", ()),
        ("SET a.space = toString(p.t)", "", ()),
        ("SET a.next = p.t", "", ("CREATE INDEX FOR (p:P) ON (p.next)",)),
        ("SET a.next = p.t", "", ("CREATE CONSTRAINT FOR (p:P) REQUIRE p.next IS :: INTEGER",)),
    ],
)
def test_a_write_that_a_row_may_read_or_overwrite_orders_the_rows(body, end, schema):
    with database(POINTS, *schema) as db:
        assert rows_alone(db, body, end) > 0


def test_a_key_of_a_map_is_no_read_of_a_property():
    with database(POINTS) as db:
        text = (
            f"PROFILE UNWIND $rows AS row CALL (row) {{ MATCH (a:P {{t: row.t}}) {NEXT} SET a.next = p.t + row.next }}"
        )
        plan = db.execute(text, {"rows": [{"t": t, "next": 0} for t in range(300)]}).summary.plan
        assert "waves" in plan and "rows alone" not in plan


def test_an_operator_does_not_inherit_the_declaration_of_its_reads():
    sides = ArgumentScan(), ArgumentScan()
    assert declared_reads(HashJoin(*sides, ())) is not None
    assert declared_reads(SharedJoin(*sides, ())) is None

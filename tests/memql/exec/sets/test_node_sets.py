"""Questions about hubs use bitmaps however they are spelt, only where that pays, and with the same rows."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

import pytest

import memoradb
from memoradb.core.errors import MemQLError
from memoradb.memql.exec.sets import evaluation
from memoradb.memql.session import Options

GRAPH = (
    "CREATE INDEX FOR (t:Tag) ON (t.id)",
    "CREATE FULLTEXT INDEX words FOR (d:Doc) ON EACH [d.text]",
    "UNWIND range(1, 500) + [5] AS i CREATE (:Tag {id: i})",
    "UNWIND range(1, 12000) AS i CREATE (:Doc {id: i, text: 'w' + toString(i % 701), v: [1.0, i]})",
    "MATCH (t:Tag), (d:Doc) WHERE t.id IN [2, 3, 5, 500] AND d.id % t.id = 0 CREATE (d)-[:HAS]->(t)",
    "MATCH (d:Doc)-[:HAS]->(t) WHERE d.id % 11 = 0 CREATE (d)-[:HAS]->(t)",
    "CREATE (u:User {id: 1}) WITH u MATCH (t:Tag) WHERE t.id IN [2, 3, 500] CREATE (u)-[:IN]->(t)",
    "CALL db.awaitIndexes()",
)
A, B = "(d)-[:HAS]->(:Tag {id: $a})", "(d)-[:HAS]->(:Tag {id: $b})"
VISIBLE = "(:User {id: 1})-[:IN]->()<-[:HAS]-(d)"
SEARCH = "SEARCH d IN (FULLTEXT INDEX words FOR 'w66'"
BOTH = f"MATCH {A}, {B} RETURN count(d)"
BUT_NOT = f"MATCH {A} WHERE NOT {B} RETURN count(d)"
ANY_OF = "MATCH (d:Doc)-[:HAS]->(t:Tag) WHERE t.id IN $tags"
STATEMENTS = (
    BOTH,
    f"MATCH {A}, {B} RETURN count(DISTINCT d)",
    f"MATCH {A} WITH d MATCH {B} RETURN d.id",
    f"MATCH {A} WITH DISTINCT d MATCH {B} RETURN count(d)",
    BUT_NOT,
    f"MATCH (d:Doc) WHERE {A} OR NOT EXISTS {{ {B} }} RETURN sum(d.id)",
    f"{ANY_OF} RETURN count(DISTINCT d)",
    f"{ANY_OF} MATCH {B} RETURN count(d)",
    "MATCH (d:Doc) WHERE all(x IN $tags WHERE (d)-[:HAS]->(:Tag {id: x})) RETURN count(d)",
    "MATCH (t:Tag) WHERE t.id IN $tags WITH collect(t) AS tags "
    "MATCH (d:Doc) WHERE any(x IN tags WHERE (d)-[:HAS]->(x)) RETURN count(d)",
    f"OPTIONAL MATCH (b:Tag {{id: $b}}) MATCH {A} WHERE NOT (d)-[:HAS]->(b) RETURN b.id, count(d)",
    "MATCH (a:Tag {id: $a}), (b:Tag {id: $b}) RETURN COUNT { (a)<-[:HAS]-()-[:HAS]->(b) }",
    f"MATCH (d:Doc) {SEARCH} WHERE {A} AND {B} LIMIT 50) RETURN d.id",
    f"MATCH (d:Doc) {SEARCH} WHERE EXISTS {{ {VISIBLE} }} LIMIT 50) RETURN d.id",
    f"MATCH {VISIBLE} MATCH (d) {SEARCH} LIMIT 50) RETURN d.id",
)
HUBS = {"a": 2, "b": 3, "tags": [2, 3]}
WITHOUT = Options(disabled_rules=("node_sets",))


@pytest.fixture(scope="module")
def database() -> Iterator[memoradb.Database]:
    with memoradb.open(None) as opened:
        for statement in GRAPH:
            opened.execute(statement)
        yield opened


@pytest.fixture
def results(monkeypatch: pytest.MonkeyPatch) -> list[object]:
    """Record each evaluation of a set expression."""
    seen: list[object] = []
    result = evaluation.SetEvaluation.result

    def recorded(self, *within):
        seen.append(self)
        return result(self, *within)

    monkeypatch.setattr(evaluation.SetEvaluation, "result", recorded)
    return seen


def outcome(database: memoradb.Database, text: str, parameters: dict, options: Options | None = None) -> object:
    try:
        return Counter(map(tuple, database.execute(text, parameters, options=options)))
    except MemQLError as error:
        return type(error)


@pytest.mark.parametrize("text", STATEMENTS)
def test_a_repeated_question_about_hubs_uses_sets(database, results, text: str) -> None:
    expected = outcome(database, text, HUBS, WITHOUT)
    assert not results
    for _ in range(5):
        assert outcome(database, text, HUBS) == expected
    assert results


@pytest.mark.parametrize("text", STATEMENTS)
def test_odd_tags_give_the_rows_of_the_ordinary_plan(database, monkeypatch, text: str) -> None:
    monkeypatch.setattr(evaluation, "SAVED_NS_MIN", -(10**18))
    for a, b, tags in ((3, 3, [3, 3]), (3, -1, []), (5, 3, [5, None]), (None, 5, None), (500, -1, 7)):
        parameters = {"a": a, "b": b, "tags": tags}
        assert outcome(database, text, parameters) == outcome(database, text, parameters, WITHOUT), parameters


def test_a_top_still_bounds_the_scores_of_a_grouping(database, results) -> None:
    score = "max(vector.similarity.euclidean(d.v, [1.0, 100.0]))"
    text = f"MATCH {A}, {B} RETURN d.text, {score} AS score ORDER BY score DESC LIMIT 3"
    assert "score_bounds" in database.query_engine.prepare(text, database.snapshot()).plan.rules
    for _ in range(5):
        assert outcome(database, text, HUBS) == outcome(database, text, HUBS, WITHOUT)
    assert results


def test_the_plan_of_many_questions_in_a_row_grows_linearly(database) -> None:
    text = f"MATCH {A}, {B} WITH count(*) AS n " * 10 + "RETURN n"
    plans = [database.query_engine.prepare(text, database.snapshot(), off).plan for off in ((), ("node_sets",))]
    with_sets, without = (len(list(plan.root.walk())) for plan in plans)
    assert without < with_sets < 1.5 * without


def test_a_list_may_have_ten_thousand_tags(database) -> None:
    text, parameters = f"{ANY_OF} RETURN count(DISTINCT d)", {"tags": list(range(10_000))}
    assert database.execute(text, parameters).value() == 8_800


def test_a_small_side_is_compiled_and_hubs_still_use_sets(database, results) -> None:
    compiler = database.query_engine.compiler
    before = compiler.runs
    for _ in range(30):
        database.execute(BUT_NOT, {"a": 500, "b": 2})
    assert not results and compiler.runs > before
    for _ in range(30):
        database.execute(BUT_NOT, HUBS)
    assert len(results) >= 28


def test_bitmaps_that_exceed_the_memory_of_a_statement_are_not_used(database, results) -> None:
    assert outcome(database, BOTH, HUBS, Options(memory_bytes_max=5_000)) == outcome(database, BOTH, HUBS, WITHOUT)
    assert not results


def test_a_transaction_counts_its_own_writes(database, results) -> None:
    before = database.execute(BOTH, HUBS).value()
    with database.transaction() as transaction:
        transaction.execute("MATCH (a:Tag {id: 2}), (b:Tag {id: 3}) CREATE (a)<-[:HAS]-(:Doc)-[:HAS]->(b)")
        results.clear()
        for _ in range(5):
            assert transaction.execute(BOTH, HUBS).value() == before + 1
        assert results
        transaction.rollback()

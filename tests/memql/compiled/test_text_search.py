"""A plain SEARCH of a full-text index is compiled, and gives the rows and notifications of the batch engine."""

import pytest

import memoradb

QUERIES = ["tea", "green tea", "te*", "+tea -green", "3.11", "[a TO c]", "tea?", "(", "", "coffee", None, 7]
PATTERNS = {"nodes": "(e:N)", "relationships": "()-[e:R]->()"}


@pytest.fixture(scope="module")
def db():
    with memoradb.open() as database:
        database.execute("UNWIND ['tea', 'green tea', 'a tea 3.11', '11.3'] AS t CREATE (n:N {t: t})-[:R {t: t}]->(n)")
        for name, pattern in PATTERNS.items():
            database.execute(f"CREATE FULLTEXT INDEX {name} FOR {pattern.replace('->', '-')} ON EACH [e.t]")
        database.query_engine.compiler.hot_runs = 0
        yield database


@pytest.fixture(autouse=True)
def never_pauses(monkeypatch):
    monkeypatch.setattr("memoradb.memql.compiled.tier.Tier.gave_up", lambda *_: None)


def outcome(db, statement, query):
    try:
        result = db.execute(statement, {"q": query})
    except memoradb.MemoraDBError as error:
        return str(error)
    return result.rows, [note.description for note in result.summary.notifications]


@pytest.mark.parametrize("mode", ["", "PLAIN", "SYNTAX"])
@pytest.mark.parametrize("index", PATTERNS)
def test_both_engines_agree(db, index, mode, monkeypatch):
    search = f"SEARCH e IN (FULLTEXT INDEX {index} FOR $q {mode} LIMIT 2) SCORE AS score"
    statement = f"MATCH {PATTERNS[index]} {search} RETURN e.t, score"
    compiled = [outcome(db, statement, query) for query in QUERIES]
    monkeypatch.setattr("memoradb.memql.compiled.runner.Compiler.function_for", lambda *_: None)
    assert compiled == [outcome(db, statement, query) for query in QUERIES]


def test_a_search_of_nodes_needs_no_operator(db, monkeypatch):
    monkeypatch.delattr("memoradb.memql.exec.scans.search_request.Ranker.hits")
    statement = "MATCH (e:N) SEARCH e IN (FULLTEXT INDEX nodes FOR $q LIMIT 1) RETURN e.t"
    assert outcome(db, statement, "3.11") == ([("a tea 3.11",)], [])


def test_search_may_follow_where(db):
    search = "SEARCH e IN (FULLTEXT INDEX nodes FOR 'tea' LIMIT 2) SCORE AS score"
    for where in ("WHERE e.t <> 'tea'", "WHERE e:N", "WHERE score > 0"):
        statements = (f"MATCH (e:N) {clauses} RETURN e.t" for clauses in (f"{search} {where}", f"{where} {search}"))
        first, second = (db.execute(statement).rows for statement in statements)
        assert first == second != []

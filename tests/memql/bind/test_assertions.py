"""``apoc.util.validatePredicate`` exists only for its error, so it is neither dropped nor moved."""

import pytest

import memoradb
from memoradb.core.errors import ProcedureError

CHECK = "apoc.util.validatePredicate(a.owner <> 'me', 'Forbidden', [])"


@pytest.fixture(scope="module")
def db():
    with memoradb.open() as database:
        database.execute("CREATE (:A {owner: 'x', k: 1})-[:R]->(:B), (:A {owner: 'me', k: 2})")
        database.execute("CREATE INDEX FOR (a:A) ON a.k")
        yield database


@pytest.mark.parametrize(
    "text",
    [
        "MATCH (a:A) WITH a, CHECK AS ok SET a.z = 1",
        "MATCH (a:A) LET ok = [x IN [1] | CHECK] RETURN count(*)",
        "MATCH (a:A) WITH a, COUNT { MATCH (a) WHERE CHECK } AS ok RETURN 1",
        "MATCH (a:A) WITH a, CHECK AS ok ORDER BY a.k DESC LIMIT 1 RETURN a.k",
        "MATCH (a:A) WITH a.k AS k, collect(CHECK) AS checks WHERE k = 2 RETURN k",
        "MATCH (a:A) CALL (a) { RETURN CHECK AS ok } WITH a WHERE a.k = 2 RETURN a",
        "MATCH (a:A) RETURN size([(a)-->() | CHECK])",
        "MATCH (a:A) WHERE CHECK AND a.k = 2 RETURN a",
        "MATCH (a:A WHERE CHECK) WHERE a.k = 2 RETURN a",
        "MATCH (a:A) WITH a WHERE CHECK AND a.k = 2 RETURN a",
        "MATCH (a:A) WHERE CHECK WITH a WHERE a.k = 2 RETURN a",
        "MATCH (a:A) WHERE CHECK MATCH (a)-->(:C) RETURN a",
        "MATCH (a:A) WHERE EXISTS { MATCH (a) WHERE CHECK } AND a.k = 2 RETURN a",
        "MATCH (a:A) OPTIONAL MATCH (a)-->(b) WHERE CHECK AND b:C RETURN 1",
    ],
)
def test_it_fails_for_every_row_that_reaches_it(db, text):
    with pytest.raises(ProcedureError, match="Forbidden"):
        db.execute(text.replace("CHECK", CHECK))


@pytest.mark.parametrize("match", ["(a:A) WHERE a.k = 2 AND CHECK", "(a:A {k: 2}) WHERE CHECK"])
def test_earlier_conditions_still_guard_it_and_use_their_index(db, match):
    text = f"MATCH {match.replace('CHECK', CHECK)} RETURN a.k"
    assert db.execute(text).rows == [(2,)]
    assert "NodeIndexSeek" in str(db.execute(f"EXPLAIN {text}").summary.plan)

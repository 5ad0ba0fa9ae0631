"""Read validation catches every real conflict and reports few false ones.

For every pair of a query and a concurrent write: if the write changes the query's result, the reading transaction must
not commit a write. Further tables list pairs that must not conflict.
"""

from collections.abc import Iterator

import pytest

import memoradb
from memoradb.core.errors import MemoraDBError, WriteConflict
from memoradb.database import Transaction
from tests.isolation.statements import GRAPH, QUERIES, SCHEMA, WRITES


def with_schema() -> Iterator[memoradb.Database]:
    with memoradb.open() as db:
        for statement in SCHEMA.strip().split(";"):
            db.execute(statement)
        yield db


@pytest.fixture(scope="module")
def shared() -> Iterator[memoradb.Database]:
    """One database for all pairs, so that each statement is compiled once."""
    yield from with_schema()


@pytest.fixture(scope="module")
def for_indexes() -> Iterator[memoradb.Database]:
    """Another for the writes that change the schema, since they make all statements be planned again."""
    yield from with_schema()


def reset(db: memoradb.Database) -> None:
    db.execute("DROP INDEX another IF EXISTS")
    with db.begin() as tx:  # one commit, since keeping the five indexes up is most of this file's time
        tx.execute("MATCH (n) DETACH DELETE n")
        tx.execute(GRAPH)
        tx.commit()


@pytest.fixture
def db(shared: memoradb.Database) -> memoradb.Database:
    reset(shared)
    return shared


def commits(tx: Transaction) -> bool:
    """Add an unrelated write to ``tx`` and return whether it commits."""
    tx.execute("CREATE (:Own)")
    try:
        tx.commit()
    except WriteConflict:
        return False
    return True


@pytest.mark.parametrize("query", QUERIES)
def test_a_transaction_whose_answer_is_no_longer_true_does_not_commit(
    shared: memoradb.Database, for_indexes: memoradb.Database, query: str
) -> None:
    needless, changed = 0, 0
    for write in WRITES:
        db = for_indexes if "INDEX" in write else shared
        reset(db)
        tx = db.begin()
        before = tx.execute(query).rows
        db.execute(write)
        after = db.execute(query).rows
        assert tx.execute(query).rows == before
        committed = commits(tx)
        assert before == after or not committed, write
        changed += before != after
        needless += before == after and not committed
    assert needless <= 14, (needless, changed)  # false conflicts, out of 34


@pytest.mark.parametrize("query", QUERIES[:34:3])
def test_with_snapshot_isolation_and_without_writes_reads_are_not_checked(db: memoradb.Database, query: str) -> None:
    for write in WRITES[::5]:
        reset(db)
        loose, reader = db.begin(isolation="snapshot"), db.begin()
        before = loose.execute(query).rows
        assert reader.execute(query).rows == before
        db.execute(write)
        assert commits(loose), write
        assert reader.execute(query).rows == before
        reader.commit()


UNRELATED = [
    ("MATCH (n:A {k: 1}) RETURN n.y", "MATCH (n:A {k: 1}) SET n.x = 11"),
    ("MATCH (n:A {k: 1}) RETURN n.y", "MATCH (n:A {k: 2}) SET n.y = 11"),
    ("MATCH (n:A {k: 1}) RETURN n.y", "CREATE (:A {k: 77})"),
    ("MATCH (n:A {k: 1}) RETURN n.y", "MATCH (n:A {k: 2}) SET n.k = 78"),
    ("MATCH (n:A {k: 1}) RETURN n.y", "MATCH (n:A {k: 3}) DETACH DELETE n"),
    ("MATCH (n:A {k: 50}) RETURN n", "CREATE (:A {k: 51})"),
    ("MATCH (n:A) WHERE n.x > 15 RETURN count(*)", "CREATE (:A {k: 60, x: 15})"),
    ("MATCH (n:A) WHERE n.x > 25 RETURN n.k", "MATCH (n:A {k: 2}) SET n.x = 25"),
    ("MATCH (n:A) WHERE n.s STARTS WITH 'ap' RETURN n.k", "CREATE (:A {k: 61, s: 'pa'})"),
    ("MATCH (n:B) RETURN count(*)", "CREATE (:A {k: 62})"),
    ("MATCH (n:B) WHERE n.k = 1 RETURN n.x", "MATCH (n:B {k: 2}) SET n.x = 3"),
    ("MATCH (n:B) RETURN n.k", "MATCH (n:B {k: 2}) SET n.other = 3"),
    ("MATCH (n:A {k: 1})-[:R]->(m) RETURN m.k", "MATCH (a:A {k: 2}), (b:B {k: 1}) CREATE (a)-[:R]->(b)"),
    ("MATCH (n:A {k: 1})-[:R]->(m) RETURN m.k", "MATCH (a:A {k: 1}), (b:B {k: 1}) CREATE (a)-[:S]->(b)"),
    ("MATCH (n:A {k: 1})-[:R]->(m) RETURN m.k", "MATCH (a:A {k: 1}), (b:B {k: 1}) CREATE (b)-[:R]->(a)"),
    ("MATCH ()-[r:R]->() RETURN count(*)", "MATCH (a:A {k: 1}), (b:B {k: 1}) CREATE (b)-[:T]->(a)"),
    ("MATCH (n:C) RETURN labels(n)", "MATCH (n:A {k: 1}) SET n:C2"),
    ("CALL db.labels() YIELD label RETURN count(*)", "CREATE (:A {k: 63})"),
    (
        "MATCH (n) SEARCH n IN (VECTOR INDEX near FOR [1.0, 0.0] LIMIT 2) SCORE AS score RETURN n.k",
        "CREATE (:A {k: 65, v: [0.0, 1.0]})",
    ),
    ("SHOW INDEXES YIELD name RETURN name", "CREATE (:A {k: 64})"),
    ("MATCH (n:Never) RETURN n.unknown", "CREATE (:Z2 {unknown: 1})"),
]


@pytest.mark.parametrize(("query", "write"), UNRELATED)
def test_what_a_transaction_did_not_read_does_not_disturb_it(db: memoradb.Database, query: str, write: str) -> None:
    tx = db.begin()
    tx.execute(query)
    db.execute(write)
    assert commits(tx)


def test_an_id_that_stood_for_nothing_is_a_read_too(db: memoradb.Database) -> None:
    maker, reader = db.begin(), db.begin()
    coming = maker.execute("CREATE (n:A {k: 90}) RETURN id(n)").value()
    assert not reader.execute("MATCH (n) WHERE id(n) = $id RETURN n", {"id": coming}).rows
    maker.commit()
    assert not commits(reader)


def test_an_id_that_was_deleted_by_the_transaction_itself_is_no_conflict(db: memoradb.Database) -> None:
    tx = db.begin()
    gone = tx.execute("MATCH (n:C) WITH n, id(n) AS id DELETE n RETURN id").value()
    assert not tx.execute("MATCH (n) WHERE id(n) = $id RETURN n", {"id": gone}).rows
    db.execute("CREATE (:Z3)")
    assert commits(tx)


def test_a_statement_that_failed_has_read_all_the_same(db: memoradb.Database) -> None:
    tx = db.begin()
    with pytest.raises(MemoraDBError):
        tx.execute("MATCH (n:A {k: 1}) RETURN 1 / (n.y - 1)")
    db.execute("MATCH (n:A {k: 1}) SET n.y = 5")
    assert not commits(tx)


def test_an_index_of_the_transactions_own_protects_its_reads_like_any_other(db: memoradb.Database) -> None:
    for k, committed in ((1, False), (2, True)):
        reset(db)
        tx = db.begin()
        tx.execute("CREATE INDEX mine FOR (b:B) ON (b.k)")
        assert len(tx.execute("MATCH (b:B {k: 1}) RETURN b.x").rows) == 1
        db.execute("CREATE (:B {k: $k})", {"k": k})
        assert commits(tx) is committed
        db.execute("DROP INDEX mine IF EXISTS")


def test_own_new_elements_are_not_taken_for_those_of_others(db: memoradb.Database) -> None:
    """Concurrent transactions give their new elements the same provisional slots."""
    tx = db.begin()
    tx.execute("CREATE (p:P {k: 1})-[:Q {w: 1}]->(:P {k: 2})")
    assert tx.execute("MATCH (p:P {k: 1})-[q:Q]->(o) RETURN q.w, o.k, labels(o)").rows == [(1, 2, ["P"])]
    db.execute("CREATE (a:Y {k: 5})-[:T {w: 5}]->(b:Y {k: 6})")
    db.execute("MATCH (y:Y) SET y.k = 7, y:W")
    db.execute("MATCH (y:Y) DETACH DELETE y")
    db.execute("CREATE (a:Y {k: 5})-[:T {w: 5}]->(b:Y {k: 6})")
    assert commits(tx)

"""What Neo4j's clients ask when they start, and the words that they look for in errors."""

import re
from pathlib import Path

import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.errors import MemQLError, UniqueViolation
from memoradb.core.origin import Origin
from memoradb.memql.options import Options
from memoradb.memql.syntax.completion import complete, read_names

BOLT = Options(caller=Caller(protocol="bolt", address="127.0.0.1"), origin=Origin(reason="a check"))


@pytest.fixture
def db():
    with memoradb.open() as db:
        yield db


def test_the_version_is_neo4js_over_bolt_only(db):
    ask = "CALL dbms.components()"
    assert db.execute(ask, options=BOLT).rows == [("Neo4j Kernel", ["5.26.0"], "community")]
    assert db.execute(ask).rows == [("MemoraDB Kernel", [memoradb.__version__], "community")]


def test_a_database_answers_and_describes_itself(db):
    assert db.execute("CALL db.ping()").to_dicts() == [{"success": True}]
    assert db.execute("CALL db.info()").rows == [(db.storage.uuid, "memoradb", None)]
    db.execute("CREATE ()")
    assert db.execute("CALL db.info() YIELD creationDate RETURN datetime(creationDate) <= datetime()").value()


@pytest.mark.parametrize(
    ("what", "columns"),
    [
        ("PROCEDURES", "worksOnSystem, argumentDescription, returnDescription, admin, rolesExecution, option"),
        ("FUNCTIONS", "category, argumentDescription, returnDescription, isDeprecated, deprecatedBy"),
        ("TRANSACTIONS", "metaData, parameters, protocol, clientAddress, currentQueryStartTime"),
    ],
)
def test_further_columns_come_only_with_yield(db, what, columns):
    further = set(db.execute(f"SHOW {what} YIELD {columns}").columns)
    assert further < set(db.execute(f"SHOW {what} YIELD *").columns)
    assert further.isdisjoint(db.execute(f"SHOW {what}").columns)


def test_exactly_the_procedures_that_no_page_names_are_internal(db):
    manual = "".join(page.read_text("utf-8") for page in (Path(__file__).parents[3] / "docs").rglob("*.md"))
    documented = set(re.findall(r"\bmemory\.\w+", manual))
    declared = {procedure.name for procedure in db.query_engine.procedures if procedure.name.startswith("memory.")}
    shown = {name for (name,) in db.execute("SHOW PROCEDURES YIELD name WHERE name STARTS WITH 'memory.'")}
    assert shown == declared & documented
    assert set(complete("CALL memory.", read_names(db.execute, []))[1]) == shown


def test_an_internal_procedure_can_be_called_but_is_not_suggested(db):
    assert db.execute("CALL memory.matchSources([])").rows == []
    with pytest.raises(MemQLError, match="no procedure") as refused:
        db.execute("CALL memory.matchSource([])")
    assert "matchSources" not in refused.value.hint


def test_further_columns_describe_their_row(db):
    shown = "SHOW TRANSACTIONS YIELD protocol, clientAddress, metaData"
    assert db.execute(shown, options=BOLT).rows == [("bolt", "127.0.0.1", {"reason": "a check"})]
    shown = "SHOW PROCEDURES YIELD * WHERE name = 'dbms.listConfig' RETURN admin, argumentDescription[0].name"
    assert db.execute(shown).rows == [(True, "search")]


@pytest.mark.parametrize(
    ("pattern", "words"),
    [
        ("(x:A {k: 1})", r"Node\(0\) already exists with label `A` and property `k`"),
        ("()-[x:A {k: 1}]->()", r"Relationship\(0\) already exists with type `A` and property `k`"),
    ],
)
def test_a_duplicate_is_refused_in_neo4js_words(db, pattern, words):
    db.execute(f"CREATE CONSTRAINT FOR {pattern.replace(' {k: 1}', '')} REQUIRE x.k IS UNIQUE")
    db.execute(f"CREATE {pattern}")
    with pytest.raises(UniqueViolation, match=words):
        db.execute(f"CREATE {pattern}")


def test_batches_inside_a_transaction_are_refused_in_neo4js_words(db):
    with pytest.raises(MemQLError, match="in an implicit transaction") as caught, db.transaction() as transaction:
        transaction.execute("CALL () { CREATE () } IN TRANSACTIONS")
    assert caught.value.code == "Neo.DatabaseError.Transaction.TransactionStartFailed"


@pytest.mark.parametrize(
    "duplicate",
    [
        "CREATE (:U {k: 1})",
        "CREATE (:U {k: 2.0})",
        "MATCH (n:U {k: 2}) SET n.k = 1",
        "MATCH (n:V) SET n:U",
        "CREATE ()-[:W {k: 1}]->(), ()-[:W {k: 1}]->()",
    ],
)
def test_over_bolt_the_statement_that_writes_a_duplicate_fails(db, duplicate):
    db.execute("CREATE CONSTRAINT FOR (n:U) REQUIRE n.k IS UNIQUE")
    db.execute("CREATE CONSTRAINT FOR ()-[r:W]-() REQUIRE r.k IS UNIQUE")
    db.execute("CREATE (:U {k: 1}), (:V {k: 1})")
    with db.storage.begin() as tx:
        for fine in (
            "CREATE (:U {k: 2}), (:U), (:U)",
            "MATCH (n:U) SET n.k = 3 - n.k",
            "MATCH (n:U) SET n.k = 3 - n.k",
        ):
            db.query_engine.execute(fine, transaction=tx, options=BOLT)
        with pytest.raises(UniqueViolation, match="already exists with"):
            db.query_engine.execute(duplicate, transaction=tx, options=BOLT)
        tx.commit()
    assert db.execute("MATCH (n:U) RETURN count(n)").value() == 4

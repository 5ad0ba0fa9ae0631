"""Programs get the codes and words that they know from Neo4j."""

import pytest

from tests.server.served import serve

neo4j = pytest.importorskip("neo4j", reason="needs the dependency group `drivers`")


@pytest.fixture(scope="module")
def session():
    with (
        serve(bolt=True) as served,
        neo4j.GraphDatabase.driver(served.bolt_url) as driver,
        driver.session() as session,
    ):
        served.database.execute("CREATE CONSTRAINT one FOR (n:A) REQUIRE n.k IS UNIQUE")
        served.database.execute("CREATE FULLTEXT INDEX words FOR (n:A) ON EACH [n.k]")
        yield session


@pytest.mark.parametrize(
    ("text", "code", "words"),
    [
        ("DROP INDEX x", "DatabaseError.Schema.IndexDropFailed", "called `x`. There is no such index."),
        ("DROP INDEX $name", "DatabaseError.Schema.IndexDropFailed", "called `x`. There is no such index."),
        ("DROP INDEX one", "DatabaseError.Schema.IndexDropFailed", "Index belongs to constraint: `one`"),
        ("DROP CONSTRAINT x", "DatabaseError.Schema.ConstraintDropFailed", "No such constraint x."),
        ("CALL db.awaitIndex('x')", "ClientError.Schema.IndexNotFound", "There is no index `x`."),
        ("CALL db.index.fulltext.queryNodes('x', 'a')", "ProcedureCallFailed", "no such fulltext schema index: x"),
        ("CALL db.index.vector.queryNodes('x', 1, [1.0])", "ProcedureCallFailed", "no such vector schema index: x"),
        ("CALL no.such()", "Procedure.ProcedureNotFound", "no procedure with the name `no.such` registered for this"),
    ],
)
def test_what_is_missing_is_reported_as_neo4j_does(session, text, code, words):
    with pytest.raises(neo4j.exceptions.Neo4jError, match=words) as caught:
        session.run(text, name="x").consume()
    assert caught.value.code.endswith(code)


@pytest.mark.parametrize(
    "text",
    [
        "CREATE DATABASE foo IF NOT EXISTS",
        "CREATE OR REPLACE DATABASE neo4j WAIT",
        "CREATE DATABASE foo IF NOT EXISTS OPTIONS {existingData: 'use'}",
        "CREATE COMPOSITE DATABASE foo",
        "CREATE ALIAS foo FOR DATABASE neo4j",
        "DROP DATABASE foo IF EXISTS",
        "DROP DATABASE foo DUMP DATA",
        "ALTER DATABASE neo4j SET ACCESS READ ONLY",
        "START DATABASE foo",
        "STOP DATABASE foo",
        "SHOW ALIASES FOR DATABASE",
        "SHOW SERVERS",
    ],
)
def test_commands_for_several_databases_are_refused_as_by_the_community_edition(session, text):
    for run in (lambda: session.run(text).consume(), lambda: session.execute_write(lambda tx: tx.run(text).consume())):
        with pytest.raises(neo4j.exceptions.ClientError, match="Unsupported administration command") as caught:
            run()
        assert caught.value.code == "Neo.ClientError.Statement.UnsupportedAdministrationCommand"


@pytest.mark.parametrize("call", ["RETURN apoc.util.validatePredicate", "CALL apoc.util.validate"])
def test_a_failed_validation_gives_only_its_message(session, call):
    with pytest.raises(neo4j.exceptions.ClientError) as caught:
        session.run(call + "(true, 'Post %s is needed\\nonce', [1])").consume()
    assert caught.value.message.partition("java.lang.RuntimeException: ")[2] == "Post 1 is needed\nonce"
    assert caught.value.code == "Neo.ClientError.Procedure.ProcedureCallFailed"


def test_the_schema_has_a_row_for_each_set_of_labels_and_the_types_of_java(session):
    def rows(text):
        return [tuple(record) for record in transaction.run(text)]

    with session.begin_transaction() as transaction:
        assert rows("CALL db.schema.nodeTypeProperties()") == []
        rows("CREATE (:C:B {x: 1, y: ['a']})-[:R {t: localtime()}]->(:B:C {x: datetime()})-[r:GONE]->(:B) DELETE r")
        assert sorted(rows("CALL db.schema.nodeTypeProperties()")) == [
            (":`B`", ["B"], None, None, False),
            (":`B`:`C`", ["B", "C"], "x", ["DateTime", "Long"], True),
            (":`B`:`C`", ["B", "C"], "y", ["StringArray"], False),
        ]
        assert rows("CALL db.schema.relTypeProperties()") == [(":`R`", "t", ["LocalTime"], True)]
        transaction.rollback()


def test_only_what_neo4j_5_deprecates_is_called_deprecated(session):
    def statuses(text):
        return [status.gql_status for status in session.run(text).consume().gql_status_objects]

    assert statuses("CALL db.index.fulltext.queryNodes('words', 'a')") == ["02000"]
    assert statuses("WITH 1 AS a CALL { WITH a RETURN a AS b } RETURN b") == ["01N01", "00000"]


def test_the_servers_time_limit_is_not_blamed_on_the_client():
    endless = "UNWIND range(1, 1000000) AS a UNWIND range(1, 1000000) AS b RETURN max(a % b)"
    with (
        serve(bolt=True, query_timeout_ms=10) as served,
        neo4j.GraphDatabase.driver(served.bolt_url) as driver,
        pytest.raises(neo4j.exceptions.ClientError) as caught,
    ):
        driver.execute_query(neo4j.Query(endless, timeout=600))
    assert caught.value.code == "Neo.ClientError.Transaction.TransactionTimedOut"

"""Statements about users, as the program that has the database open runs them."""

from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path

import pytest

import memoradb
from memoradb.core.errors import MemoraDBError
from memoradb.memql.administration.catalogue import Catalogue, Grant, Token, User


@pytest.fixture
def db() -> Iterator[memoradb.Database]:
    with memoradb.open() as database:
        for statement in ("CREATE USER ada", "create role apollo;", "/* a */ GRANT ROLE apollo TO `ada`"):
            database.execute(statement)
        yield database


@pytest.mark.parametrize(
    ("statement", "problem"),
    [
        ("CREATE USER ada", "exists"),
        ("CREATE OR REPLACE USER ada IF NOT EXISTS", "contradict"),
        ("CREATE OR REPLACE USER ada SET PASSWORD 'short'", "8 to"),
        ("CREATE USER `a b`", "not a valid user name"),
        ("CREATE USER $missing", "Expected parameter"),
        ("CREATE USER $number", "must be text"),
        ("CREATE USER bo SET PASSWORD 'short'", "8 to"),
        ("CREATE USER bo SET PASSWORD 'no end", r"Write CREATE \[OR REPLACE\] USER <name>"),
        ("DROP USER adda", "Did you mean `ada`"),
        ("DROP ROLE PUBLIC", "built in"),
        ("DENY WRITE ON GRAPH * TO editor", "built in"),
        ("DENY WRITE TO apollo", r"Write \(GRANT \| DENY\)"),
        ("GRANT MATCH {name} ON GRAPH * TO apollo", "not labels or properties"),
        ("GRANT MATCH {*} ON GRAPH * NODES Person TO apollo", "not labels or properties"),
        ("GRANT WRITE ON GRAPH * FOR (n) WHERE n.owner = 'a' TO apollo", "not labels or other properties"),
        ("REVOKE WRITE ON GRAPH * FROM apollo", "no such privilege"),
        ("CREATE TOKEN t", "belongs to a user"),
        ("CREATE TOKEN t FOR ada EXPIRES '2001-01-01'", "no time in the future"),
        ("CALL access.change('grant', '{}')", "Use statements"),
        ("DROP DATABASE neo4j", "one database"),
        (
            "ALTER CURRENT GRAPH TYPE SET {(:A => {x :: STRING})}",
            "Graph types are not supported.*\n.*CREATE CONSTRAINT",
        ),
        ("SHOW CURRENT GRAPH TYPE", "SHOW CONSTRAINTS"),
        ("CREATE GRAPH g", "CREATE DATABASE"),
        ("ALTER TABLE Person ADD x INT", "no tables"),
        ("SHOW TABLES", "db.schema.outline"),
        ("ALTER INDEX i", "Drop it"),
        ("ALTER Person", "MATCH and SET"),
        ("ALTER SERVER", r"Write ALTER SERVER <server> \(DRAIN \| RESUME\)\. "),
        ("STOP DATABASE neo4j", "close when idle"),
        ("SHOW SERVERS", "not one of several servers"),
        ("ALTER SERVER 'a:1' DRAIN", "not one of several servers"),
    ],
)
def test_a_wrong_statement_says_why_and_changes_nothing(db: memoradb.Database, statement: str, problem: str) -> None:
    position = db.storage.position
    with pytest.raises(MemoraDBError, match=problem):
        db.execute(statement, {"number": 1})
    assert db.storage.position == position


def test_a_replaced_user_keeps_no_roles_or_tokens(db: memoradb.Database) -> None:
    db.execute("CREATE TOKEN t FOR ada")
    for name in ("ada", "bo"):
        db.execute("CREATE OR REPLACE USER $name", {"name": name})
    catalogue = Catalogue(db.storage.store.notes)
    assert (catalogue.users, catalogue.tokens) == ({"ada": User(), "bo": User()}, {})


def test_privileges_are_listed_and_revoked_by_space(db: memoradb.Database) -> None:
    db.execute("GRANT MATCH {*} ON GRAPH team FOR (n) WHERE n.space IN $s TO apollo", {"s": ["a", "b"]})
    db.execute("DENY WRITE ON GRAPH * TO apollo")
    db.execute("REVOKE MATCH {*} ON GRAPH team FOR (n) WHERE n.space = 'a' FROM apollo")
    rows = [("GRANTED", "match", "team", "b", "apollo"), ("DENIED", "write", "*", None, "apollo")]
    assert db.execute("SHOW USER ada PRIVILEGES").rows == rows
    db.execute("DROP ROLE apollo")
    assert db.execute("USE system SHOW USERS").column("roles") == [["PUBLIC"]]


def test_paths_may_still_be_named_user_and_restricted_callers_do_not_administer(db: memoradb.Database) -> None:
    for name in ("user", "graph", "alias", "tables"):
        assert db.execute(f"CREATE {name} = (a) RETURN length({name})").value() == 0
    with pytest.raises(MemoraDBError, match="restricted"):
        db.restricted(spaces="a").execute("GRANT ROLE admin TO ada")
    with db.begin() as transaction, pytest.raises(MemoraDBError, match="part of a transaction"):
        transaction.execute("DROP USER ada")


def test_a_restore_names_the_users_and_tokens_that_it_brings_back(tmp_path: Path) -> None:
    backup = memoradb.Backup(tmp_path / "backup")
    with memoradb.open(tmp_path / "data") as db:
        db.execute("CREATE USER ada")
        db.checkpoint()
        db.execute("CREATE TOKEN laptop FOR ada EXPIRES $time", {"time": datetime(2200, 1, 1, tzinfo=UTC)})
        assert str(db.execute("SHOW TOKENS").single()["expires"]).startswith("2200-01-01")
    backup.update(tmp_path / "data")
    restored = backup.restore(tmp_path / "restored")
    assert (restored.users, restored.tokens) == (["ada"], ["ada:laptop"])


def test_the_stored_form_of_the_catalogue_stays_readable() -> None:
    notes = {
        "access.users.a.b": '{"password":"hash","must_change":true,"is_suspended":true,"roles":["r"],"home":"d",'
        '"home_space":"s"}',
        "access.roles.PUBLIC": '[{"privilege":"write","database":"d","space":"s","is_denied":true}]',
        "access.tokens.a.b:t": '{"name":"t","sha256":"0","spaces":["s"],"expires":"2030-01-01T00:00:00Z","user":"a.b"}',
    }
    catalogue = Catalogue(notes)
    assert catalogue.users == {"a.b": User("hash", True, True, ("r",), "d", "s")}
    assert catalogue.grants("PUBLIC") == (Grant("write", "d", "s", True),)
    assert catalogue.by_hash["0"] == Token(
        "t", "0", spaces=("s",), expires=datetime(2030, 1, 1, tzinfo=UTC), user="a.b"
    )
    assert catalogue.notes() == notes

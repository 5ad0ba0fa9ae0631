"""A procedure that writes gets each row's arguments after the calls for the earlier rows."""

import pytest

import memoradb


@pytest.fixture
def db():
    with memoradb.open() as database:
        database.execute("CREATE (:U {balance: 100, n: 0}), (:V)")
        yield database


@pytest.mark.parametrize(
    ("call", "value", "expected"),
    [
        ("apoc.do.when(u.balance >= 60, 'SET u.balance = u.balance - 60 RETURN 1', '', {u: u})", "u.balance", 40),
        ("apoc.create.setProperty(u, 'n', u.n + 1)", "u.n", 100),
        ("apoc.create.setProperty(u, 'n', pair.first.n + 1)", "u.n", 100),
        ("apoc.do.when(NOT (u)-[:R]->(v), 'CREATE (u)-[:R]->(v)', '', {u: u, v: v})", "COUNT { (u)-->() }", 1),
        ("apoc.convert.setJsonProperty(u, 'j', coalesce(apoc.convert.getJsonProperty(u, 'j'), 0) + 1)", "u.j", "100"),
        ("own.put(u, u.n + 1)", "u.n", 100),
        ("own.put(u, null)", "u.n", 100),
    ],
)
def test_no_update_is_lost_or_doubled(db, call, value, expected):
    def put(node, value):
        db.execute("MATCH (u) WHERE id(u) = $id SET u.n = $n", {"id": node.id, "n": value or node["n"] + 1})

    db.register_procedure("own.put", [("node", "NODE"), ("value", "INTEGER?")], [], put)
    db.execute(f"MATCH (u:U), (v:V) UNWIND range(1, 100) AS i WITH *, {{first: u}} AS pair CALL {call} FINISH")
    assert db.execute(f"MATCH (u:U) RETURN {value}").value() == expected


def test_a_later_join_sees_what_the_procedure_has_written(db):
    create = "UNWIND range(1, 50) AS i CALL apoc.create.node(['W'], {k: i}) YIELD node WITH count(*) AS made"
    assert db.execute(f"{create} MATCH (a:W), (b:W) WHERE a.k = b.k RETURN count(*)").value() == 50

"""A call that is planned as a clause gives the rows, counters, errors and graph of its procedure."""

import random

import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.spaces import Spaces
from memoradb.memql.exec.rows.procedure import ProcedureCall
from memoradb.memql.procedures.registry import Procedure
from tests import campaigns
from tests.memql.apoc.outcomes import outcome

RULES = ("apoc_update_to_set", "apoc_creation_to_clause", "vector_setter_to_set")
EACH = "UNWIND $rows AS r OPTIONAL MATCH (a:N {i: r.a}) OPTIONAL MATCH (b:N {i: r.b}) OPTIONAL MATCH (a)-[l:R]->() "
DELETING = "CALL () { MATCH (gone:N {i: 3}) DETACH DELETE gone } "
CALLS = (
    "apoc.create.addLabels(a, r.labels) YIELD node AS x",
    "apoc.create.addLabels(a, [r.name] + labels(b)) YIELD node AS x",
    "apoc.create.removeLabels(a, r.labels) YIELD node AS x",
    "apoc.create.setProperty(a, r.key, r.value) YIELD node AS x",
    "apoc.create.setProperty(a, 'k', coalesce(b.k, 0) + 1) YIELD node AS x",
    "apoc.create.setProperties(a, r.keys, r.values) YIELD node AS x",
    "apoc.create.removeProperties(a, r.keys) YIELD node AS x",
    "apoc.create.setRelProperty(l, r.key, r.value) YIELD rel AS x",
    "apoc.create.setRelProperties(l, r.keys, r.values) YIELD rel AS x",
    "apoc.create.removeRelProperties(l, r.keys) YIELD rel AS x",
    "apoc.create.node(r.labels, r.map) YIELD node AS x",
    "apoc.create.node([r.name, 'C'], {v: r.value, w: a.k}) YIELD node AS x",
    "apoc.create.relationship(a, r.name, r.map, b) YIELD rel AS x",
    "apoc.merge.node([r.name], {k: r.value}, r.map) YIELD node AS x",
    "apoc.merge.node.eager(['A'], {k: r.value, j: r.b}, r.map, {}) YIELD node AS x",
    "apoc.merge.node([r.name], {k: r.value}) YIELD node AS x",
    "apoc.merge.node([r.name], {}, r.map, null) YIELD node AS x",
    "apoc.merge.relationship(a, r.name, {}, r.map, b) YIELD rel AS x",
    "apoc.merge.relationship(a, r.name, null, null, a) YIELD rel AS x",
    "apoc.merge.relationship.eager(a, 'R', {k: r.value}, r.map, b, {}) YIELD rel AS x",
    "db.create.setVectorProperty(a, r.key, r.vector) YIELD node AS x",
)
BAD_VALUES = (None, 99, "", "`x", [], [None], [""], [1], {}, {"v": {"a": 1}}, {"": 1}, [{"a": 1}], float("nan"))


def some_rows(chance):
    """Draw rows from few names and values, so that they repeat and overlap. At most one value is bad."""
    values = chance.choice([[0, 1, 2, 7], [0, 1, 1.0, True, "1", [1]]])
    rows = []
    for _ in range(chance.choice([1, 4, 12, 80])):
        keys = chance.sample("kvw", chance.randrange(3))
        rows.append(
            {
                "a": chance.randrange(6),
                "b": chance.randrange(6),
                "name": chance.choice(["A", "B", "R", "x`y"]),
                "labels": chance.sample(["A", "B", "D", None], chance.randrange(3)),
                "key": chance.choice("kvw"),
                "value": chance.choice(values),
                "keys": keys,
                "values": [chance.choice([None, *values]) for _ in keys],
                "map": {key: chance.choice([None, *values]) for key in keys},
                "vector": [chance.random() for _ in range(20)],
            }
        )
    return rows


def statement(chance, call):
    rows = some_rows(chance)
    if chance.random() < 0.6:
        fields = [field for field in rows[0] if f"r.{field}" in call] or ["b"]
        chance.choice(rows)[chance.choice(["a", *fields, *fields])] = chance.choice(BAD_VALUES)
        return f"{EACH}CALL {call} RETURN r.a, x", rows
    form = chance.choice(
        [
            f"{DELETING}CALL {call} RETURN r.a",
            f"CALL {call} RETURN r.a, x LIMIT 2",
            f"CALL {call} WITH x WHERE x.k = 1 RETURN count(*)",
            f"OPTIONAL CALL {call} RETURN r.a, x",
            f"CALL (r, a, b, l) {{ CALL {call} RETURN x.k AS seen }} RETURN r.a, seen",
            f"CALL {call} SET x.times = coalesce(x.times, 0) + 1 RETURN x",
        ]
    )
    return EACH + form, rows


@campaigns.SAMPLED
@pytest.mark.parametrize("call", CALLS)
def test_a_clause_agrees_with_its_procedure(monkeypatch, call):
    monkeypatch.setattr(Procedure, "call_many", lambda *_: None)
    for number in range(campaigns.count(sample=1, soak=60)):
        seed = f"{campaigns.SOAK_SEED} {call} {number}"
        chance = random.Random(seed)
        statements = [statement(chance, call) for _ in range(4)]
        caller = Caller(spaces=Spaces.of(["ours"])) if chance.random() < 0.3 else Caller()
        as_clauses = outcome(seed, statements, memoradb.Options(caller=caller))
        as_procedures = outcome(seed, statements, memoradb.Options(caller=caller, disabled_rules=RULES))
        for ours, theirs, source in zip(as_clauses, as_procedures, (*statements, "nodes", "links"), strict=True):
            assert ours == theirs, (seed, source)


@pytest.mark.parametrize("call", CALLS)
def test_the_call_is_planned_as_a_clause(monkeypatch, db, call):
    monkeypatch.delattr(ProcedureCall, "run")
    assert db.execute(f"{EACH}CALL {call} RETURN count(*)", {"rows": []}).rows == [(0,)]


def test_a_virtual_node_is_refused(db):
    virtual = "WITH apoc.create.vNode(['A'], {}) AS v WITH startNode(apoc.create.vRelationship(v, 'R', {}, v)) AS a "
    for call in ("addLabels(a, ['B'])", "setProperty(a, 'k', 1)", "relationship(a, 'R', {}, a)"):
        with pytest.raises(memoradb.EntityNotFound, match="virtual"):
            db.execute(f"{virtual}CALL apoc.create.{call} RETURN 1")


def test_a_volatile_argument_is_evaluated_once_for_each_row(db):
    text = "UNWIND range(1, 50) AS i CALL apoc.merge.node(['A'], {k: rand()}, {v: i}) YIELD node RETURN count(node)"
    assert db.execute(text).rows == [(50,)]
    assert db.execute("MATCH (n:A) RETURN count(DISTINCT n.k)").rows == [(50,)]


@pytest.mark.parametrize("name", ["apoc.create.setProperty", "db.create.setNodeVectorProperty"])
def test_a_registered_procedure_of_the_same_name_is_called(db, name):
    keys = []
    inputs = [("node", "NODE"), ("key", "STRING"), ("value", "ANY")]
    db.register_procedure(name, inputs, [], lambda node, key, value: keys.append(key), mode="WRITE")
    db.execute(f"CREATE (n) WITH n CALL {name}(n, 'k', [1.0])")
    assert keys == ["k"]
    assert db.execute("MATCH (n) RETURN n.k").rows == [(None,)]

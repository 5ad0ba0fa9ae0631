"""Functions of elements and ``IN`` give the scalar results without a call per row."""

import numpy as np
import pytest

import memoradb
from memoradb.core.columnar.columns import ConstantColumn, ElementIds
from memoradb.core.errors import EntityNotFound, WriteConflict
from memoradb.memql.exec.runtime import context
from memoradb.memql.kernels import compile as compiler
from memoradb.memql.rewrite.switches import switches
from memoradb.memql.session import Options

SCALAR = Options(kernels="never", disabled_rules=switches())
GRAPH = (
    "UNWIND range(0, 149) AS i CREATE (:P {i: i, s: 's' + i})-[:R {w: i}]->(:Q {i: -i})",
    "MATCH (p:P)-->(q) WHERE p.i % 3 = 0 SET p:A, q.l = [p.i] REMOVE q:Q CREATE (q)-[:S]->(p)",
)
WRITE = (
    "MATCH (p:P) WHERE p.i % 7 = 0 SET p:Z, p.z = 1, p.s = null REMOVE p:A CREATE (p)-[:N {v: 1}]->(:Z:P {z: 2, i: 0})"
)
VALUES = [
    *(f"{function}({x})" for function in ("id", "elementId", "keys", "properties") for x in "mr"),
    *("type(r)", "labels(m)", "startNode(r).i", "endNode(r).i", "labels(m)[1]", "tail(labels(m))", "r:!R", "m:%"),
    *("[k IN keys(m) | n[k]]", "'A' IN labels(m)", "size(keys(m))", "labels(n) + labels(m)", "properties(m).i"),
]
SEEN = "MATCH (s:A) WITH {} AS seen MATCH (n) RETURN {} AS v, count(*)"
QUERIES = [
    *(f"MATCH (n) {how} (n)-[r]->(m) RETURN {v} AS v, count(*)" for v in VALUES for how in ("MATCH", "OPTIONAL MATCH")),
    "MATCH (n) UNWIND labels(n) AS l RETURN l, count(*)",
    "MATCH (n) WITH n, keys(n) AS k ORDER BY k DESC, id(n) LIMIT 70 RETURN id(n), k",
    "MATCH (n:A), (m:A) RETURN id(n), id(m), elementId(n) < elementId(m), elementId(n) = elementId(m)",
    "MATCH (n) RETURN n.i > 2, collect(DISTINCT labels(n)), collect(DISTINCT keys(n)[-1]), count(elementId(n))",
    SEEN.format("collect(s)", "any(s IN seen WHERE s.s = n.s)"),
    SEEN.format("collect(s) + [null]", "all(s IN seen WHERE n.i <> s.i)"),
    SEEN.format("collect(elementId(s))", "elementId(n) <> seen[0]"),
    SEEN.format("collect(s)", "n IN seen"),
    SEEN.format("collect(s) + [null, 1]", "none(s IN seen WHERE s = n)"),
    SEEN.format("collect(elementId(s)) + [4, 'n', null]", "elementId(n) IN seen"),
    SEEN.format("collect(s)", "id(n) IN [s IN seen | id(s)]"),
    SEEN.format("[x IN collect(s) | x.i]", "n.i IN seen"),
    SEEN.format("s.i % 4 AS g, collect(s)", "[g, n IN seen]"),
    SEEN.format("s.i % 4 AS g, collect(s.s)", "[g, n.s IN seen]"),
]


def filled():
    database = memoradb.open()
    for statement in GRAPH:
        database.execute(statement)
    return database


@pytest.fixture(scope="module")
def db():
    with filled() as database:
        yield database


def rows(runner, text, parameters=None, **more):
    return sorted(map(repr, runner.execute(text, parameters, **more).rows))


@pytest.mark.parametrize("text", QUERIES)
def test_columns_give_the_scalar_results(db, monkeypatch, text):
    transaction = db.transaction()
    transaction.execute(WRITE)
    found = rows(transaction, text)
    with monkeypatch.context() as patch:
        patch.setitem(context._ROWS_MIN, "auto", context._ROWS_MIN["never"])
        assert found == rows(transaction, text)
    transaction.rollback()
    expected, scalar, lengths = rows(db, text, options=SCALAR), compiler.apply_scalar, [0]

    def counted(function, columns, length, context):
        lengths.append(1 if all(isinstance(column, ConstantColumn) for column in columns) else length)
        return scalar(function, columns, length, context)

    monkeypatch.setattr(compiler, "apply_scalar", counted)
    assert rows(db, text) == expected
    assert max(lengths) <= 50


@pytest.mark.parametrize("function", ["labels", "keys", "properties"])
def test_a_deleted_node_is_an_error(db, function):
    with pytest.raises(EntityNotFound):
        db.execute(f"MATCH (n) DETACH DELETE n RETURN {function}(n)")


@pytest.mark.parametrize(("function", "change"), [("labels", ":New"), ("keys", ".new = 1"), ("properties", ".new = 1")])
def test_a_serializable_transaction_records_column_reads(function, change):
    with filled() as database:
        transaction = database.transaction(isolation="serializable")
        transaction.execute(f"MATCH (n:P) RETURN {function}(n)")
        transaction.execute("CREATE (:Other)")
        database.execute(f"MATCH (n:P {{i: 5}}) SET n{change}")
        with pytest.raises(WriteConflict):
            transaction.commit()


def test_hundreds_of_labels_are_told_apart():
    with memoradb.open() as database:
        database.execute("CREATE " + ", ".join(f"(:L{i}:M{i % 7} {{k{i}: 1}})" for i in range(120)))
        text = "MATCH (n) RETURN id(n), labels(n), keys(n)"
        assert rows(database, text) == rows(database, text, options=SCALAR)


def test_a_cached_plan_follows_the_names_in_its_parameters(db, monkeypatch):
    monkeypatch.setattr("memoradb.memql.preparation.VARIANTS_MAX", 4)
    text = "MATCH (n)-[r]->() WHERE type(r) IN $types OR $label IN labels(n) RETURN count(*)"
    for label in (None, "A", 1, "", ["A"]):
        for types in (["R"], ["S"], [], ["S", None], None, ["R"]):
            given = {"types": types, "label": label}
            assert rows(db, text, given) == rows(db, text, given, options=SCALAR)
    for name, count in (("R", 150), ("S", 50), ("T", 0), ("R", 150)):
        assert db.execute(f"MATCH ()-[r]->() WHERE type(r) = '{name}' RETURN count(r)").rows[0][0] == count


@pytest.mark.parametrize("value", ["seen", "labels(n)"])
def test_result_rows_do_not_share_lists(db, value):
    found = db.execute(f"MATCH (s:A) WITH collect(s.i) AS seen MATCH (n:Q) RETURN {value}").rows
    assert len({id(row[0]) for row in found}) == len(found)


def test_a_negated_type_matches_types_created_after_planning():
    with filled() as database:
        text = "MATCH ()-[r]->() WHERE type(r) <> 'R' RETURN count(r)"
        assert database.execute(text).rows[0][0] == 50
        with database.transaction() as transaction:
            transaction.execute("CREATE ()-[:NEW]->()")
            assert transaction.execute(text).rows[0][0] == 51
        assert database.execute(text).rows[0][0] == 51


def test_a_batched_statement_follows_the_names_in_its_parameters():
    with filled() as database:
        text = "MATCH ()-[r]->() WHERE type(r) = $t CALL (r) { SET r.w = 0 } IN TRANSACTIONS RETURN count(*)"
        assert [database.execute(text, {"t": name}).rows[0][0] for name in "TSR"] == [0, 50, 150]


def test_round_takes_any_precision(db):
    text = "RETURN round(1.2, 400), round(1.7e308, 2147483647), round(5e-324, 400), round(1.25e-310, 311, 'DOWN')"
    assert tuple(db.execute(text).rows[0]) == (1.2, 1.7e308, 5e-324, 1.2e-310)


def test_one_instant_is_ordered_by_offset_and_equal_after_conversion(db):
    text = """WITH datetime('2024-05-09T00:00+08:00') AS a, datetime('2024-05-08T16:00Z') AS b
              RETURN a = b, b < a, datetime({datetime: a, timezone: 'Z'}) = b"""
    assert tuple(db.execute(text).rows[0]) == (False, True, True)


@pytest.mark.parametrize("first", [0, 7, 99, 100, 9_901, 10**12])
def test_consecutive_element_ids_are_spelled_like_single_ones(first):
    assert ElementIds("n:", np.arange(first, first + 1_100)).values() == [f"n:{first + i}" for i in range(1_100)]


def test_labels_that_are_read_repeatedly_follow_later_writes():
    text = "UNWIND [0, 1, -1] AS i MATCH (n) RETURN i, id(n) AS id, labels(n)[i], labels(n)[0] ORDER BY i, id"
    many = "MATCH (n) SET n:$('L' + id(n) % 70)"
    with filled() as database:
        for write in (WRITE, "MATCH (n:A) DETACH DELETE n", many):
            database.execute(write)
            expected = database.execute(text, options=SCALAR).rows
            assert database.execute(text, options=Options(batch_rows=100)).rows == expected


def test_properties_of_elements_in_collected_maps_are_read_as_columns(monkeypatch):
    query = """MATCH (n) OPTIONAL MATCH (n)-[r:R]->(m) WITH collect({r: r, m: m}) AS maps
               UNWIND maps AS map RETURN count(*), sum(map.r.w), sum(map.m.i)"""
    with memoradb.open() as database:
        database.execute(GRAPH[0])
        monkeypatch.delattr(compiler, "property_value")
        assert database.execute(query).rows == [(300, sum(range(150)), -sum(range(150)))]

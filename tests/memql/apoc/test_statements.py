"""Batches, files and rights."""

import pytest

import memoradb
from memoradb.core.caller import Caller, Need
from memoradb.core.errors import DeadlineExceeded, LimitError, MemoraDBError, QueryMemoryExceeded
from memoradb.memql.options import Options
from memoradb.memql.plan.restart import Restart
from memoradb.server.readers.pool import _is_movable

ITERATE = "CALL apoc.periodic.iterate('UNWIND [1, 2, 3, 0, 5] AS x RETURN x', $action, $config)"
DIVIDE = {"action": "CREATE (:A {x: x, y: 1 / x})", "config": {"batchSize": 2, "retries": 1, "failedParams": 1}}


def values(db, text="MATCH (a:A) RETURN a.x ORDER BY a.x", **parameters):
    return [row[0] for row in db.execute(text, parameters).rows]


def test_a_batch_that_fails_is_undone_and_the_others_commit_one_by_one(db):
    result = db.execute(ITERATE, DIVIDE)
    found = dict(zip(result.columns, result.rows[0], strict=True))
    assert [found[name] for name in ("batches", "total", "committedOperations", "failedOperations")] == [3, 5, 3, 2]
    assert [*found["errorMessages"].values()] == [1] and found["failedParams"] == {"1": [{"x": 3}]}
    assert found["retries"] == 1 and found["updateStatistics"]["nodesCreated"] == 3
    assert values(db) == [1, 2, 5] and values(db, "AS OF TRANSACTION 1 MATCH (a:A) RETURN a.x") == [1, 2]


def test_a_constraint_fails_only_its_batch_and_later_clauses_see_the_commits(db):
    db.execute("CREATE CONSTRAINT FOR (a:A) REQUIRE a.x IS UNIQUE")
    text = f"{ITERATE} YIELD failedBatches RETURN [failedBatches, COUNT {{ (:A) }}]"
    assert values(db, text, action="CREATE (:A {x: x % 3})", config={"batchSize": 2}) == [[2, 2]]


def test_a_statement_that_fails_after_its_batches_says_how_many_stay(db):
    with pytest.raises(MemoraDBError, match="Transactions committed: 2"):
        db.execute(f"{ITERATE} YIELD failedBatches RETURN 1 / (failedBatches - 1)", DIVIDE)
    assert values(db) == [1, 2, 5]


def test_batches_are_part_of_a_statement_that_has_other_writes(db):
    with pytest.raises(MemoraDBError):
        db.execute(f"CREATE (:A) WITH 1 AS one {ITERATE} YIELD failedBatches RETURN 1 / (failedBatches - 1)", DIVIDE)
    assert values(db) == []


def test_a_batch_may_meet_elements_that_an_earlier_one_deleted(db):
    db.execute("UNWIND range(1, 3) AS x CREATE (:A {x: x})")
    text = "CALL apoc.periodic.iterate('MATCH (a:A), (:A) RETURN a', 'DETACH DELETE a', {batchSize: 2})"
    assert values(db, f"{text} YIELD failedBatches RETURN failedBatches") == [0] and values(db) == []


def test_a_statement_is_repeated_until_it_returns_zero(db):
    db.execute("UNWIND range(1, 5) AS x CREATE (:A {x: x})")
    text = "CALL apoc.periodic.commit('MATCH (a:A) WITH a LIMIT $n DELETE a RETURN count(*)', {n: 2})"
    assert values(db, f"{text} YIELD updates, executions RETURN [updates, executions]") == [[5, 3]] and not values(db)


@pytest.mark.parametrize(
    "statement",
    [
        "CALL apoc.periodic.commit('RETURN 1 LIMIT 1')",
        "CALL apoc.util.sleep(1000000)",
        "MATCH (n) CALL apoc.path.expandConfig(n, {uniqueness: 'NONE', minLevel: 1000000000}) YIELD path RETURN path",
        "RETURN apoc.text.replace(apoc.text.repeat('a', 60) + '!', '(a|aa)+(?<!a)$', '')",
    ],
)
def test_endless_work_ends_with_the_time_limit(db, statement):
    db.execute("CREATE (a)-[:R]->(a)")
    with pytest.raises(DeadlineExceeded):
        db.execute(statement, options=Options(timeout_ms=40))


def test_endless_paths_end_with_the_memory_limit(db):
    db.execute("CREATE (a)-[:R]->(a), (a)-[:R]->(a)")
    text = "MATCH (n) CALL apoc.path.expandConfig(n, {uniqueness: 'NONE'}) YIELD path RETURN count(*)"
    with pytest.raises(QueryMemoryExceeded):
        db.execute(text, options=Options(memory_bytes_max=200_000))


def test_a_function_that_reads_the_graph_sees_all_writes_of_earlier_clauses(db):
    text = "CREATE (a) WITH a UNWIND range(1, 3) AS i CREATE (a)-[:R]->() RETURN apoc.node.degree(a)"
    assert db.execute(text, options=Options(batch_rows=1)).column("apoc.node.degree(a)") == [3, 3, 3]


def test_a_statement_whose_function_runs_another_is_neither_restarted_nor_moved(db):
    prepared = db.query_engine.prepare("RETURN apoc.cypher.runFirstColumnMany('RETURN 1', {})", db.snapshot())
    assert prepared.plan.logical.restart < Restart.ANY_TIME and not _is_movable(prepared)


def test_a_schema_is_asserted_and_the_memory_keeps_its_indexes(db):
    db.memory.store("Ada likes tea.")
    before = values(db, "SHOW INDEXES YIELD name")
    db.execute("CALL apoc.cypher.runSchema('CREATE INDEX FOR (a:A) ON (a.old)', {})")
    text = "CALL apoc.schema.assert($indexes, $constraints) YIELD keys, unique, action RETURN [keys, unique, action]"
    assert values(db, text, indexes={"A`": [["x", "y"]]}, constraints={"A": ["old"]}) == [
        [["x", "y"], False, "CREATED"],
        [["old"], True, "CREATED"],
        [["old"], False, "DROPPED"],
    ]
    assert [row[2] for row in values(db, text, indexes={}, constraints={"A": ["old"]})] == ["KEPT", "DROPPED"]
    assert len(values(db, text, indexes=None, constraints=None)) == 1
    assert values(db, "SHOW INDEXES YIELD name") == before


def test_json_is_loaded_from_where_load_csv_may_read(db, tmp_path):
    (tmp_path / "a.json").write_text('[{"a": [1, 2]}, {"a": []}]\n{"a": [3]}')
    (tmp_path / "deep.json").write_text('{"a":' * 100_000)
    assert values(db, "CALL apoc.load.json('file:///a.json')") == [{"a": [1, 2]}, {"a": []}, {"a": [3]}]
    assert values(db, "CALL apoc.load.jsonArray('file:///a.json', '$..a[*]')") == [1, 2, 3]
    with pytest.raises(LimitError, match="nested deeper"):
        db.execute("CALL apoc.load.json('file:///deep.json')")
    with pytest.raises(MemoraDBError, match="import directory"):
        db.execute("CALL apoc.load.json('file:///../a.json')")
    with pytest.raises(MemoraDBError, match="may not read files"):
        db.restricted(spaces=["mine"]).execute("CALL apoc.load.json('file:///a.json')")


def test_a_caller_who_may_only_read_calls_only_what_reads(db):
    reader = Options(read_only=True, caller=Caller(is_read_only=True))
    for name, signature in db.execute(
        "CALL apoc.help('') YIELD name, signature, writes WHERE writes RETURN name, signature"
    ).rows:
        nulls = ", ".join(["null"] * signature.partition(") ::")[0].count("::"))
        with pytest.raises(MemoraDBError, match="may only read"):
            db.execute(f"CALL {name}({nulls})", options=reader)
    assert len(db.execute("CALL apoc.when(true, 'RETURN 1 AS x')", options=reader).rows) == 1


@pytest.mark.parametrize(
    "statement",
    [
        "CALL apoc.schema.assert({A: ['x']}, {})",
        "CALL apoc.cypher.doIt('CREATE INDEX FOR (a:A) ON (a.x)', {})",
        "CALL apoc.cypher.runMany('CREATE (); CREATE INDEX FOR (a:A) ON (a.x)', {})",
    ],
)
def test_only_an_architect_changes_the_schema(db, statement):
    with pytest.raises(MemoraDBError, match="Only an architect"):
        db.execute(statement, options=Options(caller=Caller(lacks=Need.ARCHITECT)))


def test_a_caller_sees_and_changes_only_its_spaces(db):
    db.execute("CREATE INDEX FOR (a:A) ON (a.x)")
    db.execute("CREATE (:A {space: 'mine', x: 1})-[:HIDDEN]->(:A:Secret {space: 'other', x: 2, secret: 1})")
    db.execute("CREATE (:A {space: 'read', x: 3})")
    db.execute("CALL db.awaitIndexes()")
    mine = db.restricted(spaces=["mine"], read_spaces=["read"])
    for name in ("data", "schema", "stats", "graph", "nodeTypeProperties", "relTypeProperties"):
        shown = str([*map(tuple, mine.execute(f"CALL apoc.meta.{name}()").rows)]).lower()
        assert "secret" not in shown and "hidden" not in shown
    assert values(mine, "CALL apoc.schema.nodes({labels: ['A']}) YIELD size") == [2]
    assert values(mine, "CALL apoc.schema.properties.distinct('A', 'x')") == [[1, 3]]
    assert values(mine, "MATCH (a {x: 1}) CALL apoc.path.subgraphNodes(a, {}) YIELD node RETURN node.x") == [1]
    with pytest.raises(MemoraDBError, match="no node"):
        mine.execute("CALL apoc.nodes.get(1)")
    with pytest.raises(MemoraDBError, match="may not write"):
        mine.execute("MATCH (a {x: 3}) CALL apoc.create.setProperty(a, 'x', 0) YIELD node RETURN node")
    text = "CALL apoc.periodic.iterate('MATCH (a:A) RETURN a', 'SET a.x = a.x * 10', {batchSize: 1})"
    assert values(mine, f"{text} YIELD total, failedBatches RETURN [total, failedBatches]") == [[2, 1]]
    assert values(db) == [2, 3, 10]
    made = "CALL apoc.create.node(['B'], {}) YIELD node AS a CALL apoc.merge.node(['B'], {k: 1}) YIELD node AS b"
    assert values(mine, f"{made} CREATE (c) RETURN [a.space, b.space, c.space]") == [["mine"] * 3]


def test_constraints_and_then_indexes_are_listed_by_label():
    with memoradb.open() as db:
        db.execute("CREATE CONSTRAINT a FOR (n:Z) REQUIRE n.k IS UNIQUE")
        db.execute("CREATE INDEX b FOR (n:A) ON n.k")
        rows = db.execute("CALL apoc.schema.nodes() YIELD label, type WHERE type <> 'LOOKUP' RETURN label, type").rows
    assert [*map(tuple, rows)] == [("Z", "UNIQUENESS"), ("A", "RANGE"), ("Z", "RANGE")]


def test_memories_are_described_in_terms_that_libraries_for_neo4j_5_know():
    with memoradb.open() as db:
        db.memory.store("Ada lives in Lisbon")
        db.execute("MATCH (m:Memory) SET m.v = vector([1, 0.5, 0], 3, FLOAT32)")
        assert values(db, "CALL apoc.meta.data() YIELD property, type WHERE property = 'v' RETURN DISTINCT type") == [
            "LIST"
        ]
        assert values(db, "MATCH (m:Memory) RETURN m.v[..2] + vector([1, 2], 2, FLOAT32)[1..]") == [[1, 0.5, 2]]
        assert values(db, "CALL apoc.schema.nodes({labels: ['Memory']}) YIELD name RETURN name") == []


@pytest.mark.parametrize("middle", ["$middle", "middle"])
@pytest.mark.parametrize(
    "statement",
    [
        "UNWIND range(1, 100) AS i MATCH (a:A {x: i}) SET a.total = MIDDLE.total + 1",
        "UNWIND range(1, 100) AS i CALL (*) { MATCH (a:A {x: i}) WITH a, MIDDLE.total AS was SET a.total = was + 1 }",
        "FOREACH (i IN range(1, 100) | MERGE (a:A {x: i}) SET a.total = MIDDLE.total + 1)",
    ],
)
def test_a_row_sees_what_earlier_rows_wrote_to_a_node_in_a_parameter(db, statement, middle):
    db.execute("CREATE INDEX FOR (a:A) ON (a.x)")
    db.execute("UNWIND range(1, 100) AS i CREATE (:A {x: i, total: 0})")
    db.execute(
        "MATCH (a:A {x: 50}) CALL apoc.cypher.doIt($text, {middle: a}) YIELD value RETURN value",
        {"text": statement.replace("MIDDLE", middle)},
    )
    assert values(db, "MATCH (a:A) RETURN a.total ORDER BY a.x") == [1] * 50 + [2] * 50

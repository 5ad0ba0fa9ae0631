"""Projections, the modes, rights and bad input."""

import math
import re
from threading import Thread
from traceback import walk_stack

import pytest

import memoradb
from memoradb.core import limits
from memoradb.core.caller import Caller
from memoradb.core.concurrency.cancellation import Cancellation
from memoradb.core.errors import (
    ArgumentError,
    Cancelled,
    LimitError,
    MemoraDBError,
    MemQLError,
    QueryMemoryExceeded,
)
from memoradb.core.origin import Origin
from memoradb.memql.options import Options
from memoradb.memql.procedures.registry import ProcedureRegistry

GRAPH = """
CREATE (a:P {name: 'a', age: 1, v: [1.0, 0.0]}), (b:P {name: 'b', age: 2, v: [1.0, 1.0]}),
  (c:P {name: 'c', v: [0.0, 1.0]}), (d:Q {name: 'd'}), (a)-[:R {w: 1, low: -1}]->(b), (a)-[:R {w: 3, low: 0}]->(b),
  (b)-[:R {w: 2, low: 1}]->(c), (a)-[:R {w: 9, low: 1}]->(c), (c)-[:S]->(d)"""
PROJECT = "CALL gds.graph.project('g', {P: {properties: 'v'}}, {R: {orientation: 'UNDIRECTED', properties: 'w'}})"
ALGORITHMS = [
    one.name.removesuffix(".stream")
    for one in ProcedureRegistry()
    if one.name.startswith("gds.") and one.name.endswith(".stream") and ".graph." not in one.name
]
NEEDED = {
    "gds.knn": {"nodeProperties": "v"},
    "gds.fastRP": {"embeddingDimension": 16},
    "gds.allShortestPaths.delta": {"sourceNode": 0},
    "gds.allShortestPaths.dijkstra": {"sourceNode": 0},
    "gds.shortestPath.dijkstra": {"sourceNode": 0, "targetNode": 2},
    "gds.shortestPath.yens": {"sourceNode": 0, "targetNode": 2, "k": 2},
}


@pytest.fixture
def db():
    with memoradb.open() as db:
        db.execute(GRAPH)
        db.execute(PROJECT)
        yield db


def rows(db, text, **parameters):
    return [tuple(row) for row in db.execute(text, parameters).rows]


def edges(db, name, key="w"):
    text = "CALL gds.graph.relationshipProperty.stream($name, $key) YIELD sourceNodeId, targetNodeId, propertyValue"
    return sorted(rows(db, text, name=name, key=key))


@pytest.mark.parametrize("name", ALGORITHMS)
def test_every_mode_keeps_what_stream_returns(db, name):
    def call(mode, **options):
        return db.execute(f"CALL {name}.{mode}('g', $o)", {"o": NEEDED.get(name, {}) | options | {"concurrency": 4}})

    streamed = call("stream")
    assert streamed.rows and call("stream.estimate").rows[0]["nodeCount"] == 3
    if name == "gds.allShortestPaths":
        return
    of_nodes = streamed.columns[0] == "nodeId"
    expected = sorted(tuple(row)[streamed.columns[0] == "index" :][: 2 if of_nodes else 3] for row in streamed.rows)
    assert call("stats").rows[0]["computeMillis"] >= 0 < call("stats.estimate").rows[0]["bytesMax"]
    for mode in ("write", "mutate"):
        options = {f"{mode}Property": "x"} | ({} if of_nodes else {f"{mode}RelationshipType": "X"})
        assert call(f"{mode}.estimate", **options).rows[0]["relationshipCount"] == 8
        [row] = call(mode, **options).rows
        assert row["nodePropertiesWritten" if of_nodes else "relationshipsWritten"] == len(expected)
    with pytest.raises(ArgumentError, match="already has"):
        call("mutate", **options)
    if of_nodes:
        stored = "MATCH (n:P) RETURN id(n), n.x"
        kept = "CALL gds.graph.nodeProperty.stream('g', 'x') YIELD nodeId, propertyValue"
    else:
        stored = "MATCH (a)-[r:X]->(b) RETURN id(a), id(b), r.x"
        kept = (
            "CALL gds.graph.relationshipProperty.stream('g', 'x', 'X') YIELD sourceNodeId, targetNodeId, propertyValue"
        )
    assert sorted(rows(db, stored)) == sorted(rows(db, kept)) == expected


@pytest.mark.parametrize("nodes", [0, 1])
def test_a_projection_may_be_empty_or_lack_relationships(nodes):
    with memoradb.open() as db:
        db.execute("UNWIND range(1, $nodes) AS i CREATE ({v: [1.0]})", {"nodes": nodes})
        db.execute(
            "CALL gds.graph.project('g', '*', {R: {type: '*', orientation: 'UNDIRECTED'}}, "
            "{nodeProperties: {v: {defaultValue: [0.0]}}})"
        )
        assert rows(db, "CALL gds.graph.list() YIELD nodeCount, relationshipCount") == [(nodes, 0)]
        assert rows(db, "MATCH (a)-->(b) RETURN gds.graph.project('none', a, b)") == [(None,)]
        for name in ALGORITHMS:
            options = {key: 0 if key == "targetNode" else value for key, value in NEEDED.get(name, {}).items()}
            is_pair = name in ("gds.knn", "gds.nodeSimilarity")
            assert len(rows(db, f"CALL {name}.stream('g', $o)", o=options)) == (0 if is_pair else nodes)
            assert name == "gds.allShortestPaths" or len(rows(db, f"CALL {name}.stats('g', $o)", o=options)) == 1
        assert rows(db, "CALL gds.wcc.write('g', {writeProperty: 'c'}) YIELD componentCount") == [(nodes,)]


def test_the_three_ways_to_project_agree(db):
    db.execute(
        "CALL gds.graph.project('native', ['P', 'Q'], 'R', {nodeProperties: 'age', relationshipProperties: 'w'})"
    )
    db.execute(
        "MATCH (a) OPTIONAL MATCH (a)-[r:R]->(b) WITH gds.graph.project('rows', a, b, {sourceNodeLabels: labels(a), "
        "targetNodeLabels: labels(b), sourceNodeProperties: a {.age}, targetNodeProperties: b {.age}, "
        "relationshipType: type(r), relationshipProperties: r {.w}}) AS unused RETURN 1"
    )
    db.execute(
        "MATCH (n) WITH collect(n) AS nodes "
        "CALL gds.graph.project.cypher('texts', 'UNWIND $nodes AS n RETURN "
        "id(n) AS id, labels(n) AS labels, n.age AS age', "
        "'MATCH (a)-[r:R]->(b) WHERE r.w > $w RETURN id(a) AS source, id(b) AS target, type(r) AS type, r.w AS w', "
        "{parameters: {w: 0, nodes: nodes}}) YIELD nodeCount RETURN 1"
    )
    for name in ("native", "rows", "texts"):
        assert edges(db, name) == [(0, 1, 1), (0, 1, 3), (0, 2, 9), (1, 2, 2)]
        listed = "CALL gds.graph.nodeProperties.stream($name, ['age'], '*', {listNodeLabels: true})"
        assert rows(db, listed, name=name) == [(0, "age", 1, ["P"]), (1, "age", 2, ["P"])]
        [(schema, degrees)] = rows(db, "CALL gds.graph.list($name) YIELD schema, degreeDistribution", name=name)
        assert schema["nodes"] == {"P": {"age": "Integer"}, "Q": {}} and (degrees["max"], degrees["mean"]) == (3, 1)


@pytest.mark.parametrize(
    ("details", "expected"),
    [
        ("properties: 'w', aggregation: 'SUM'", [(0, 1, 4), (0, 2, 9), (1, 2, 2)]),
        ("properties: {w: {aggregation: 'MAX'}}, orientation: 'REVERSE'", [(1, 0, 3), (2, 0, 9), (2, 1, 2)]),
        ("properties: {w: {property: '*', aggregation: 'COUNT'}}", [(0, 1, 2), (0, 2, 1), (1, 2, 1)]),
        (
            "properties: {w: {property: 'no', defaultValue: 7}}, aggregation: 'SINGLE'",
            [(0, 1, 7), (0, 2, 7), (1, 2, 7)],
        ),
    ],
)
def test_parallel_relationships_can_be_merged(db, details, expected):
    db.execute(f"CALL gds.graph.project('h', '*', {{X: {{type: 'R', {details}}}}})")
    assert edges(db, "h") == expected


def test_a_missing_weight_adds_nothing_to_a_sum(db):
    db.execute("CALL gds.graph.project('h', '*', {S: {properties: 'w', aggregation: 'SUM'}})")
    assert edges(db, "h") == [(2, 3, 0)]


def test_a_statement_that_loses_to_another_writer_projects_again(db):
    seen = []

    def interfere():
        if not seen:
            seen.append(Thread(target=db.execute, args=["MATCH (n:P) SET n.age = 7"]))
            seen[0].start()
            seen[0].join()
        seen.append(None)
        return [{"done": True}]

    db.query_engine.procedures.register("interfere", [], [("done", "BOOLEAN")], interfere, mode="READ")
    db.execute(
        "CALL gds.graph.project('h', {P: {properties: 'age'}}, '*') YIELD nodeCount CALL interfere() YIELD done "
        "CALL gds.graph.nodeProperties.write('h', {age: 'copy'}) YIELD writeMillis RETURN 1"
    )
    assert len(seen) == 3 and rows(db, "MATCH (n:P) RETURN DISTINCT n.copy") == [(7,)]


def test_a_call_selects_labels_and_types_and_its_results_feed_the_next(db):
    db.execute("CALL gds.graph.project('h', {P: {properties: {age: {defaultValue: 0}}}, Q: {}}, ['R', 'S'])")
    db.execute("CALL gds.degree.mutate('h', {mutateProperty: 'inner', nodeLabels: ['P']})")
    db.execute("CALL gds.degree.mutate('h', {mutateProperty: 'outer', relationshipTypes: ['S']})")
    db.execute(
        "CALL gds.knn.mutate('h', {nodeLabels: 'P', nodeProperties: 'age', topK: 1, "
        "mutateProperty: 's', mutateRelationshipType: 'K'})"
    )
    assert rows(db, "CALL gds.graph.nodeProperties.write('h', ['inner', {outer: 'o'}]) YIELD propertiesWritten") == [
        (7,)
    ]
    assert rows(db, "MATCH (n) RETURN n.inner, n.o ORDER BY n.name") == [(3, 0), (1, 0), (0, 1), (None, 0)]
    assert rows(db, "MATCH (n) RETURN gds.util.nodeProperty('h', n, 'age') ORDER BY n.name") == [
        (1,),
        (2,),
        (0,),
        (None,),
    ]
    assert rows(db, "CALL gds.graph.relationships.stream('h', ['S'])") == [(2, 3, "S")]
    assert len(edges(db, "h", "s")) == 3
    with pytest.raises(ArgumentError, match="Some relationship types"):
        db.execute("CALL gds.degree.stream('h', {relationshipWeightProperty: 's'})")
    seeded = "CALL gds.wcc.stream('h', {seedProperty: 'age', relationshipTypes: 'S'}) YIELD componentId"
    assert rows(db, seeded) == [(1,), (2,), (0,), (0,)]
    db.execute("CALL gds.graph.relationship.write('h', 'K', 's')")
    assert sorted(rows(db, "MATCH (a)-[k:K]->(b) RETURN a.name + b.name, k.s")) == [
        ("ab", 0.5),
        ("ba", 0.5),
        ("ca", 0.5),
    ]
    assert rows(db, "CALL gds.graph.nodeProperties.drop('h', ['inner', 'no'], {failIfMissing: false})") == [
        ("h", ["inner"], 3)
    ]
    assert rows(db, "CALL gds.graph.drop(['g', 'h', 'no'], false) YIELD graphName") == [("g",), ("h",)]
    assert rows(db, "CALL gds.graph.exists('g')") == [("g", False)]


def test_a_path_is_a_value_like_any_other_and_can_be_written(db):
    ends = "MATCH (a {name: 'a'}), (c {name: 'c'}) CALL gds.shortestPath.dijkstra"
    options = "sourceNode: a, targetNode: c, relationshipWeightProperty: 'w'"
    assert rows(
        db,
        f"{ends}.stream('g', {{{options}}}) YIELD path, nodeIds WITH DISTINCT path, nodeIds ORDER BY path "
        "RETURN [n IN nodes(path) | n.name], length(path), [r IN relationships(path) | r.cost], "
        "nodes(path) = gds.util.asNodes(nodeIds), path = path",
    ) == [(["a", "b", "c"], 2, [1, 3], True, True)]
    db.execute(
        f"{ends}.write('g', {{{options}, writeRelationshipType: 'WAY', "
        f"writeNodeIds: true, writeCosts: true}}) YIELD writeMillis RETURN 1"
    )
    assert rows(db, "MATCH ()-[r:WAY]->() RETURN r.totalCost, r.nodeIds, r.costs") == [(3, [0, 1, 2], [0, 1, 3])]


def test_a_path_is_carried_through_batches_and_becomes_json(db):
    assert rows(
        db,
        "CALL gds.shortestPath.dijkstra.stream('g', {sourceNode: 0, targetNode: 1}) YIELD path "
        "CALL (path) { UNWIND nodes(path) AS n SET n.on = 1 RETURN path AS same LIMIT 1 } IN TRANSACTIONS "
        "RETURN [one IN apoc.convert.fromJsonList(apoc.convert.toJson(same)) | one.properties.on]",
    ) == [([1, None, 1],)]


def test_functions(db):
    for expression, expected in {
        "gds.util.asNode(1).name": "b",
        "gds.util.asNode(99)": None,
        "[gds.util.isFinite(1), gds.util.isFinite(1 / 0.0), gds.util.isInfinite(null)]": [True, False, True],
        "[isNaN(gds.util.NaN()), gds.util.infinity() > 1e308]": [True, True],
        "gds.similarity.jaccard([1, 5, 3, null], [5.0, 2, 3])": 0.5,
        "gds.similarity.overlap([1, 5, 3], [5, 2])": 0.5,
        "gds.similarity.cosine([1, null], vector([1, 1], 2, FLOAT32))": math.sqrt(0.5),
        "gds.similarity.pearson([1, 2, 3], [6, 4, 2])": -1,
        "gds.similarity.euclideanDistance([0, 0], [3, 4])": 5,
        "gds.similarity.euclidean([0, 0], [3, 4])": 1 / 6,
        "gds.graph.exists('g')": True,
    }.items():
        assert rows(db, f"RETURN {expression}")[0][0] == pytest.approx(expected), expression
    assert rows(db, "CALL gds.version()") == rows(db, "RETURN gds.version()") == [("2.13.0",)]
    assert rows(db, "CALL gds.list('version') YIELD type") == [("procedure",), ("function",)]


BAD = {
    PROJECT: "already exists",
    "CALL gds.wcc.stream('no')": "does not exist.*leader",
    "CALL gds.graph.drop(['g', 'no'])": "does not exist",
    "CALL gds.graph.project(' ', '*', '*')": "not blank",
    "CALL gds.graph.project('h', [], '*')": "at least one label",
    "CALL gds.graph.project('h', 'No', '*')": "no label `No`",
    "CALL gds.graph.project('h', '*', 'NO')": "no relationship type `NO`",
    "CALL gds.graph.project('h', 1, '*')": "a name, a list or a map",
    "CALL gds.graph.project('h', {P: {properties: 'no'}}, '*')": "no property `no`",
    "CALL gds.graph.project('h', {P: {properties: 'name'}}, '*')": "holds STRING",
    "CALL gds.graph.project('h', 'P', {R: {orientation: 'UP'}})": "one of NATURAL",
    "CALL gds.graph.project('h', 'P', '*', {validateRelationships: true})": "not projected",
    "CALL gds.graph.project.cypher('h', 'RETURN 0 AS id', 'RETURN 0 AS source, 1 AS target')": "not projected",
    "CALL gds.graph.project.cypher('h', 'RETURN 0 AS n', 'RETURN 1')": "as `id`",
    "CALL gds.graph.project.cypher('h', 'CREATE (n) RETURN id(n) AS id', 'RETURN 1')": "may only read",
    "RETURN gds.graph.project('h', 99)": "no node with the id 99",
    "RETURN gds.graph.project('h', null)": "needs a source",
    "RETURN gds.graph.project('h', 0, 1, {weight: 1})": "`weight` is not supported",
    "RETURN gds.graph.project('h', 0, 1, {relationshipProperties: {w: 'x'}})": "is a number",
    "MATCH (n) RETURN gds.graph.project(n.name, n)": "same graph name",
    "CALL gds.pageRank.stream('g', {dampingfactor: 1})": "`dampingFactor` is a number from 0",
    "CALL gds.pageRank.stream('g', {relationshipWeightProperty: 'low'})": "no relationship property `low`",
    "CALL gds.pageRank.stream('g', {nodeLabels: ['Q']})": "no label `Q`",
    "CALL gds.pageRank.stream('g', {relationshipWeightProperty: '*'})": "no relationship property",
    "CALL gds.graph.relationshipProperty.stream('g', 'no')": "no relationship property",
    "RETURN gds.util.nodeProperty('g', 0, '*')": "no node property",
    "CALL gds.pageRank.write('g')": "`writeProperty` is missing",
    "CALL gds.listProgress('j')": "No task with job id `j` was found",
    "RETURN gds.util.nodeProperty('g', 0, 'v', 'Absent')": "no node label",
    "CALL gds.leiden.stream('g', {theta: 0.1})": "`theta` is not supported",
    "CALL gds.wcc.stream('g', {threshold: 1})": "needs `relationshipWeightProperty`",
    "CALL gds.louvain.stream('g', {seedProperty: 'v'})": "must hold integers",
    "CALL gds.knn.stream('g', {nodeProperties: {v: 'NEAR'}})": "one of COSINE",
    "CALL gds.knn.stream('all', {nodeProperties: 'age'})": "Every node needs `age`",
    "CALL gds.knn.stream('all', {nodeProperties: 'v'})": "Every node needs `v`",
    "CALL gds.fastRP.stream('g', {embeddingDimension: 1000000000000})": "needs more than",
    "CALL gds.shortestPath.dijkstra.stream('g', {sourceNode: 0, targetNode: 3})": "3 of `targetNode` is not in",
    "CALL gds.shortestPath.dijkstra.stream('g', {sourceNode: 0})": "either",
    "CALL gds.shortestPath.yens.stream('g', {sourceNode: 0, targetNode: 1, k: 1000000000})": "at most",
    "CALL gds.pageRank.stream('all', {relationshipWeightProperty: 'low'})": "missing or not finite.*defaultValue",
    "CALL gds.allShortestPaths.delta.stream('g', {sourceNode: 0}) YIELD path RETURN apoc.path.slice(path)": "virtual",
    "RETURN gds.similarity.cosine([1], [1, 2])": "same length",
    "RETURN gds.similarity.cosine([1], ['a'])": "lists of numbers",
    "CALL gds.articleRank.stream('g')": "gds.pageRank",
    "CALL gds.pageRank('g')": "Add a mode",
    "CALL gds.pageRank.straem('g')": "gds.pageRank.stream",
    "CALL gds.graph.project('h', '*', '*') YIELD nodeCount RETURN 1 / (nodeCount - 4)": "zero",
    "CALL gds.degree.mutate('g', {mutateProperty: 'x'}) YIELD mutateMillis CALL gds.degree.write('g', "
    "{writeProperty: 'x'}) YIELD nodePropertiesWritten AS n RETURN 1 / (n - 3)": "zero",
}


def test_bad_input_gets_a_clear_answer_and_changes_neither_the_catalogue_nor_the_graph(db):
    db.execute(
        "CALL gds.graph.project('all', '*', ['R', 'S'], {nodeProperties: ['age', 'v'], relationshipProperties: 'low'})"
    )
    before = rows(db, "CALL gds.graph.list()"), rows(db, "MATCH (n) RETURN properties(n)")
    for text, message in BAD.items():
        with pytest.raises(MemoraDBError) as caught:
            db.execute(text)
        assert re.search(message, f"{caught.value} {caught.value.hint}", re.DOTALL), text
    assert before == (rows(db, "CALL gds.graph.list()"), rows(db, "MATCH (n) RETURN properties(n)"))


def test_negative_weights_are_refused_where_they_have_no_meaning(db):
    db.execute("CALL gds.graph.project('low', 'P', {R: {properties: 'low', orientation: 'UNDIRECTED'}})")
    unweighted = ("scc", "closeness", "knn", "triangleCount", "localClusteringCoefficient")
    for name in (name for name in ALGORITHMS if not name.endswith(("degree", "wcc", *unweighted))):
        with pytest.raises(ArgumentError, match=r"`low` of a relationship is -1\.0"):
            rows(db, f"CALL {name}.stream('low', $o)", o=NEEDED.get(name, {}) | {"relationshipWeightProperty": "low"})
    assert rows(db, "CALL gds.degree.stream('low', {relationshipWeightProperty: 'low'}) YIELD score") == [
        (1,),
        (1,),
        (2,),
    ]


def test_a_projection_stays_as_it_was_made_except_that_deleted_nodes_are_left_out(db):
    db.execute("MATCH (a {name: 'a'}) CREATE (a)-[:R]->(:P)")
    assert rows(db, "CALL gds.degree.stream('g')") == [(0, 3), (1, 3), (2, 2)]
    db.execute("MATCH (b {name: 'b'}) DETACH DELETE b CREATE (:P)")
    result = db.execute("CALL gds.degree.write('g', {writeProperty: 'x'})")
    assert "1 no longer exist" in result.summary.notifications[0].description
    assert rows(db, "MATCH (n) WHERE n.x IS NOT NULL RETURN id(n), n.x") == [(0, 1), (2, 1)]
    assert edges(db, "g") == [(0, 2, 9), (2, 0, 9)]


def test_nodes_of_a_transaction_that_was_rolled_back_are_not_mistaken_for_later_ones(db):
    with db.transaction() as transaction:
        transaction.execute("CREATE (:New)")
        transaction.execute("CALL gds.graph.project('h', 'New', '*')")
        assert len(transaction.execute("CALL gds.degree.stream('h')").rows) == 1
        transaction.rollback()
    db.execute("CREATE (:Other)")
    assert rows(db, "CALL gds.degree.stream('h')") == []


def test_a_projection_is_its_owners_and_shows_only_what_the_caller_may_read_now(db):
    db.execute("MATCH (n:P) SET n.space = CASE n.name WHEN 'c' THEN 'secret' ELSE 'team' END")
    team, reader = db.restricted("team"), db.restricted((), "team")
    forwarded = [Caller(Origin(name), is_forwarded=True) for name in ("bo", "cy")]
    for caller in (*forwarded, Caller(user="ada"), Caller(token="bot", is_read_only=True)):
        assert not db.execute("CALL gds.graph.list()", options=Options(caller=caller)).rows
        db.execute(PROJECT, options=Options(caller=caller))
    with pytest.raises(MemQLError, match="may only read"):
        db.execute("CALL gds.degree.write('g', {writeProperty: 'x'})", options=Options(caller=caller))
    for one in (team, reader):
        assert rows(one, "CALL gds.graph.drop('g', false)") == []
        assert rows(one, "CALL gds.graph.project.estimate('*', '*') YIELD nodeCount, relationshipCount") == [(2, 2)]
        assert rows(one, f"{PROJECT} YIELD nodeCount, relationshipCount") == [(2, 4)]
    with pytest.raises(MemQLError, match="restricted"):
        reader.execute("CALL gds.degree.write('g', {writeProperty: 'x'})")
    db.execute("MATCH (b {name: 'b'}) SET b.space = 'secret'")
    assert rows(team, "CALL gds.degree.stream('g')") == [(0, 0)] and edges(team, "g") == []
    assert rows(team, "CALL gds.graph.nodeProperty.stream('g', 'v') YIELD nodeId") == [(0,)]
    assert rows(team, "RETURN gds.util.nodeProperty('g', 1, 'v'), gds.util.asNode(1)") == [(None, None)]


def test_a_purge_drops_all_projections_and_older_transactions_make_no_new_ones(db):
    with db.transaction() as older, db.outside_transaction():
        older.execute("MATCH (n) RETURN count(n)")
        db.execute("MATCH (n {name: 'a'}) CALL db.erase(n) YIELD erasure RETURN erasure")
        db.execute("CALL db.awaitErasures(60)")
        assert rows(db, "CALL gds.graph.list()") == []
        with pytest.raises(MemoraDBError, match="An erasure has ended"):
            older.execute(PROJECT)
    assert rows(db, f"{PROJECT} YIELD nodeCount") == [(2,)]


def test_a_huge_projection_or_run_is_refused_by_the_memory_that_its_estimate_gives(db):
    db.execute("UNWIND range(1, 3000) AS i CREATE (:Many)-[:R]->(:Many)")
    for estimate, call in (
        ("gds.graph.project.estimate('Many', 'R')", "gds.graph.project('h', 'Many', 'R')"),
        ("gds.wcc.stats.estimate('h')", "gds.wcc.stats('h')"),
    ):
        [(needed,)] = rows(db, f"CALL {estimate} YIELD bytesMax")
        with pytest.raises(QueryMemoryExceeded):
            db.execute(f"CALL {call}", options=Options(memory_bytes_max=needed - 1))
        db.execute(f"CALL {call}", options=Options(memory_bytes_max=needed + 10_000))


def test_a_full_catalogue_refuses_its_only_owner_and_drops_the_oldest_of_another(db, monkeypatch):
    monkeypatch.setattr(limits, "PROJECTIONS_BYTES", 40_000)
    db.execute("CALL gds.graph.project('h', '*', '*')")
    with pytest.raises(LimitError, match="Your projections"):
        db.execute("CALL gds.graph.project('i', '*', '*')")
    db.execute("CALL gds.wcc.stats('g')")
    db.execute(PROJECT, options=Options(caller=Caller(user="ada")))
    assert rows(db, "CALL gds.graph.list() YIELD graphName") == [("g",)]


@pytest.mark.parametrize("name", ["pageRank", "betweenness", "closeness", "louvain", "nodeSimilarity", "knn", "fastRP"])
def test_a_run_is_cancelled_between_its_steps(db, name):
    class InTheAlgorithm(Cancellation):
        def check(self):
            if any(frame.f_code.co_name in ("steps", "_sweep", "page_rank") for frame, _ in walk_stack(None)):
                raise Cancelled("Stopped.")

    options = Options(cancellation=InTheAlgorithm(db.query_engine.clock))
    with pytest.raises(Cancelled):
        db.execute(f"CALL gds.{name}.stats('g', $o)", {"o": NEEDED.get(f"gds.{name}", {})}, options=options)


def test_what_the_python_client_sends_by_default_is_accepted(db):
    assert rows(db, "CALL gds.debug.arrow() YIELD enabled, running") == [(False, False)]
    for name, options in (("wcc", "{threshold: 0.0}"), ("nodeSimilarity", "{useComponents: false}")):
        assert rows(db, f"CALL gds.{name}.stream('g', {options})") == rows(db, f"CALL gds.{name}.stream('g')")
    [(size, tree, parts)] = rows(db, "CALL gds.wcc.stream.estimate('g') YIELD requiredMemory, treeView, mapView")
    assert size in tree and parts["memoryUsage"] == size
    text = "MATCH (a)-->(b) RETURN gds.graph.project('rows', a, b).query"
    assert rows(db, text) == [(text,)]
    with pytest.raises(ArgumentError, match="not `other`"):
        db.execute("CALL gds.graph.drop('g', false, 'other')")
    [(database,)] = rows(db, "CALL gds.graph.drop('g', false, '') YIELD database")
    assert rows(db, "CALL gds.graph.drop('rows', true, $name) YIELD graphName", name=database) == [("rows",)]

"""The forms of Cypher 5 and 25 that openCypher lacks."""

import pytest

import memoradb
from memoradb.core.errors import MemoraDBError
from memoradb.fuzz.oracles.reference.interpreter import Reference
from memoradb.memql.syntax.parser import parse
from memoradb.memql.syntax.printer import print_statement

GRAPH = "CREATE (:A {k: 1, o: 2, tags: ['x']})-[:R {w: 1}]->(:B {k: 2, o: 1, tags: 'x'})"
ANSWERS = [
    ("LET a = 1, b = 2 LET c = a + b FILTER c > 2 RETURN *", [(1, 2, 3)]),
    ("UNWIND [1, 2, null] AS x FILTER WHERE x > 1 RETURN x", [(2,)]),
    ("UNWIND [3, 1, 2] AS x ORDER BY x OFFSET 1 LIMIT 1 RETURN x", [(2,)]),
    ("MATCH (a:A) CALL (a) { LET k = a.k FILTER k = 1 LIMIT 1 RETURN k + a.o AS s } RETURN s", [(3,)]),
    ("MATCH (n) CALL { WITH n WHERE n.k = 2 RETURN n.o AS o } RETURN o", [(1,)]),
    ("MATCH (n) FINISH", []),
    ("MATCH (n:A) CALL (n) { MATCH (n)<--() FINISH } RETURN n.k", [(1,)]),
    ("UNWIND [1, 2] AS x RETURN x NEXT RETURN sum(x) AS s NEXT LET t = s + 1 RETURN t", [(4,)]),
    ("RETURN 1 AS x UNION RETURN 2 AS x NEXT RETURN collect(x)", [([1, 2],)]),
    ("MATCH (n) FINISH NEXT RETURN 1", [(1,)]),
    ("WITH 1 AS next, 2 AS finish WITH next, finish RETURN 2 * next, finish", [(2, 2)]),
    ("WITH 1 AS end RETURN CASE end WHEN 2, IS TYPED INTEGER THEN 'a' END", [("a",)]),
    ("WITH 1 AS x WITH *, x + 1 AS x RETURN x", [(2,)]),
    ("MATCH (n:A) WITH n {.k} RETURN n", [({"k": 1},)]),
    ("MATCH (n) RETURN n {.k} ORDER BY n.o", [({"k": 2},), ({"k": 1},)]),
    ("MATCH (a) RETURN NOT (a)-->(), not((a)<--()) AND true ORDER BY a.k", [(False, True), (True, False)]),
    ("RETURN 1 AS a, 2 AS b UNION ALL RETURN 4 AS b, 3 AS a", [(1, 2), (3, 4)]),
    ("MATCH (a:B) RETURN EXISTS { MATCH (a)-->() UNION MATCH (a)<--() }", [(True,)]),
    ("MATCH (a:B) RETURN COUNT { MATCH (a)--() UNION ALL MATCH (a)<--() }", [(2,)]),
    ("RETURN EXISTS { MATCH (n) FINISH }, COUNT { MATCH (n) FINISH }", [(False, 0)]),
    ("MATCH (a:B) RETURN COUNT { MATCH (a)--() FINISH UNION ALL MATCH (a)<--() }", [(1,)]),
    ("MATCH (n) RETURN ALL count(ALL n.k)", [(2,)]),
    ("CREATE (n) NODETACH DELETE n RETURN 1", [(1,)]),
    ("CYPHER 25 replan=skip RETURN 1", [(1,)]),
    ("MATCH (n) RETURN any(t IN n.tags WHERE t = 'x'), single(t IN n.tags WHERE t > 'a')", [(True, True)] * 2),
    (
        "UNWIND [1, 3, 6, 4, null, 'ab'] AS x RETURN collect(CASE x WHEN 1, 3 THEN 'a' WHEN > 5 THEN 'b' "
        "WHEN IS NULL, STARTS WITH 'a' THEN 'c' WHEN IS TYPED INTEGER | FLOAT THEN 'd' END)",
        [(list("aabdcc"),)],
    ),
    ("UNWIND [1, 2] AS x RETURN CASE count(*) + 1 WHEN < CASE 1 WHEN 0, 1 THEN 4 END THEN 'a' END", [("a",)]),
]
VALUES = [
    ("allReduce(s = 0, x IN [1, 2] | s + x, s < 5)", True),
    ("allReduce(s = 0, x IN [9, -9, 0] | s + 9 / x, s < 1)", False),
    ("[allReduce(s = 0, x IN [] | s, false), allReduce(s = 0, x IN [1] | s, null)]", [True, None]),
    (
        "[1 IS :: INT, 1 IS :: FLOAT, 1.0 :: INTEGER | FLOAT, 1 IS NOT TYPED ANY<STRING | BOOL>]",
        [True, False, True, True],
    ),
    ("[null IS :: INT, null IS :: INT NOT NULL, null IS :: NOTHING, null IS :: NULL]", [True, False, False, True]),
    ("[[] IS :: LIST<NOTHING>, [null] IS :: LIST<INT!>, [[1]] IS :: INTEGER LIST LIST]", [True, False, True]),
    ("[{} IS :: PROPERTY VALUE, [1] IS :: PROPERTY VALUE, time() IS :: TIME WITH TIME ZONE]", [False, True, True]),
    ("[date IN [1, '2020-01-01'] WHERE date IS :: STRING | date]", ["2020-01-01"]),
    ("[x IN [1, 2.5, 'a'] WHERE x IS :: INTEGER | FLOAT | x + 1]", [2, 3.5]),
    ("['\\u212B' IS NORMALIZED, '\\u00E4' IS NOT NFD NORMALIZED, 1 IS NORMALIZED]", [False, True, None]),
    ("[trim(BOTH 'x' FROM 'xax'), trim(LEADING FROM ' a '), trim(TRAILING 'x' FROM 'xax')]", ["a", "a ", "xa"]),
    ("[from IN [' a '] | trim(from) + trim(FROM from)]", ["aa"]),
    ("time('12:00') + '-' + duration('P1D')", "12:00:00Z-P1D"),
    ("datetime({year: 2020, timezone: 'America/Los Angeles'}).timezone", "America/Los_Angeles"),
    (r"['a1' =~ '\w\d', 'a.b' =~ 'a\.b', 'axb' =~ 'a\.b']", [True, True, False]),
    (r"['\d', 'C:\Users', '\\d\t']", ["\\d", "C:\\Users", "\\d\t"]),
    (
        "toString(datetime({datetime: datetime('2020-10-25T01:30Z'), timezone: 'Europe/Berlin'}))",
        "2020-10-25T02:30:00+01:00[Europe/Berlin]",
    ),
    ("[x IN [1] WHERE (x IS :: INTEGER) | null]", [None]),
    ("[file(), linenumber()]", [None, None]),
]


@pytest.fixture(scope="module")
def db():
    with memoradb.open(None) as opened:
        opened.execute(GRAPH)
        yield opened


FORMS = [*ANSWERS, *((f"RETURN {text} AS v", [(value,)]) for text, value in VALUES)]


@pytest.mark.parametrize(("text", "rows"), FORMS)
def test_a_form_gives_neo4js_answer_also_when_printed_again(db, text, rows):
    assert db.execute(text).rows == db.execute(print_statement(parse(text))).rows == rows


@pytest.mark.parametrize(("text", "rows"), FORMS)
def test_the_reference_interpreter_gives_the_same(text, rows):
    reference = Reference()
    reference.execute(GRAPH)
    assert reference.execute(text).rows == rows


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("LET a = 1 LET a = 2 RETURN a", "bound already"),
        ("LET a = count(*) RETURN a", "cannot hold an aggregate"),
        ("MATCH (n) FILTER n.k = 1", "cannot end with FILTER"),
        ("RETURN CASE WHEN > 1 THEN 2 END", "needs a value after CASE"),
        ("RETURN 1 IS :: NUMBER", "`NUMBER` is unknown"),
        ("RETURN 1 AS a NEXT RETURN a UNION RETURN a", "UNION after NEXT"),
        ("MATCH (n:A) NODETACH DELETE n", "relationships"),
        ("CREATE INDEX $number FOR (n:A) ON n.k", "must be a text"),
        ("CREATE INDEX FOR (n:A) ON n.k WITH [n.o]", "Only a vector index"),
        ("RETURN coll.sum([1])", "apoc.coll.sum"),
        ("CALL apoc.merge.node(['A'], {id: null})", "`id`, which is null"),
        ("USE other RETURN 1", "one database here"),
    ],
)
def test_a_wrong_form_is_refused(db, text, message):
    with pytest.raises(MemoraDBError, match=message):
        db.execute(text, {"number": 1})


def test_a_map_projection_is_called_like_its_subject(db):
    assert db.execute("MATCH (n)-->(m) RETURN n {.k}, m, m {.k}").columns == ("n", "m", "m {.k}")


def test_names_and_options_of_indexes_are_computed_for_each_run():
    create = (
        "CREATE VECTOR INDEX $name FOR (n:A) ON n.KEY WITH [n.year] "
        "OPTIONS {indexConfig: {`vector.dimensions`: toInteger($n), `vector.similarity_function`: $by}}"
    )
    with memoradb.open(None) as db:
        for name, key, size in (("a", "e", 2), ("` b", "f", 3)):
            db.execute(create.replace("KEY", key), {"name": name, "n": str(size), "by": "cosine"})
        with pytest.raises(MemoraDBError, match="between 1 and"):
            db.execute(create, {"name": "c", "n": 0, "by": "cosine"})
        shown = "SHOW VECTOR INDEXES YIELD name, options RETURN name, options.indexConfig.`vector.dimensions`"
        assert sorted(db.execute(shown).rows) == [("` b", 3), ("a", 2)]
        db.execute("CREATE (:A {e: [1.0, 0.0], year: 1}), (:A {e: [0.0, 1.0], year: 2})")
        search = "MATCH (n:A) SEARCH n IN (VECTOR INDEX a FOR [1, 0] WHERE n.year = 2 LIMIT 1) RETURN n.year"
        assert db.execute(search).value() == 2
        db.execute("CREATE CONSTRAINT $name FOR (n:A) REQUIRE n.k IS UNIQUE", {"name": "u"})
        assert db.execute("SHOW NODE UNIQUENESS CONSTRAINTS YIELD name").value() == "u"
        for name in ("a", "` b", "none"):
            db.execute("DROP INDEX $name IF EXISTS", {"name": name})
        db.execute("DROP CONSTRAINT $name", {"name": "u"})
        assert db.execute("SHOW INDEXES").rows == []


def test_the_file_and_line_of_a_row_last_until_rows_are_grouped(tmp_path):
    (tmp_path / "a.csv").write_text('k\n"a\nb"\n\nc\n')
    load = "LOAD CSV WITH HEADERS FROM 'a.csv' AS row "
    with memoradb.open(None, import_directory=tmp_path) as db:
        assert db.execute(load + "WITH 1 AS x RETURN *, file(), linenumber()").rows == [
            (1, "a.csv", 2),
            (1, "a.csv", 5),
        ]
        assert db.execute(load + "WITH max(linenumber()) AS last RETURN last, file()").rows == [(5, None)]


@pytest.mark.parametrize(
    ("text", "rows"),
    [
        ("SHOW DATABASES YIELD name AS n, currentStatus ORDER BY n DESC LIMIT 1", [("system", "online")]),
        ("SHOW DEFAULT DATABASE YIELD name, aliases WHERE name <> $x RETURN aliases;", [(["neo4j"],)]),
        ("SHOW DATABASE neo4j WHERE type = 'system'", []),
        ("SHOW ROLES YIELD role WHERE role = 'admin' RETURN COUNT { () }", [(0,)]),
        ("CREATE DATABASE neo4j IF NOT EXISTS WAIT", []),
        ("EXPLAIN CREATE OR REPLACE DATABASE $name WAIT 5 SECONDS", []),
        ("USE neo4j MATCH (n) RETURN count(n)", [(2,)]),
        ("SHOW SETTINGS 'durability', 'none' YIELD name, value", [("durability", "strict")]),
        ("CALL dbms.listConfig('DURA') YIELD name RETURN name", [("durability",)]),
        ("SHOW PROCEDURES EXECUTABLE BY CURRENT USER YIELD name WHERE name = 'db.labels'", [("db.labels",)]),
        ("SHOW USER DEFINED FUNCTIONS YIELD name WHERE name = 'abs'", []),
        ("SHOW BUILT IN FUNCTIONS EXECUTABLE YIELD name WHERE name = 'abs'", [("abs",)]),
        ("CALL dbms.queryJmx('*:name=Graph,*') YIELD attributes RETURN attributes.nodes.value", [(2,)]),
        ("CALL dbms.showCurrentUser()", [("", [], [])]),
        ("CALL db.schema.relTypeProperties()", [(":`R`", "w", ["INTEGER"], True)]),
        ("CALL db.prepareForReplanning() CALL db.resampleOutdatedIndexes() RETURN 1", [(1,)]),
        (
            "CREATE (n) WITH n CALL db.create.setVectorProperty(n, 'e', [1, 2]) YIELD node "
            "WITH node, node.e AS e DELETE node RETURN e",
            [([1.0, 2.0],)],
        ),
    ],
)
def test_commands_and_procedures_about_the_database(db, text, rows):
    assert db.execute(text, {"x": ""}).rows == rows


def test_the_schema_is_a_graph_and_an_index_must_exist_to_be_resampled():
    with memoradb.open(None) as db:
        db.execute(GRAPH)
        db.execute("CREATE INDEX i FOR (n:A) ON n.k")
        (((a, b), (r,)),) = db.execute("CALL db.schema.visualization()").rows
        assert (a["indexes"], b.labels, r.type, r.start, r.end) == (["k"], ("B",), "R", a.id, b.id)
        db.execute("CALL db.resampleIndex('i')")
        types = "CALL db.relationshipTypes() YIELD relationshipType RETURN *"
        assert db.execute(f"MATCH ()-[r]->() DELETE r FINISH NEXT {types}").rows == db.execute(types).rows == []
        with pytest.raises(MemoraDBError, match="no index `j`"):
            db.execute("CALL db.resampleIndex('j')")

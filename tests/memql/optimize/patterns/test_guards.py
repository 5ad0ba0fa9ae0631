"""An expression that may fail raises only after its pattern is whole and all earlier conditions have passed."""

import pytest
from msgspec.structs import replace

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.errors import DivisionByZero, TypeMismatch
from memoradb.core.spaces import Spaces
from memoradb.memql.optimize import physical_match
from memoradb.memql.session import Options

RATED = "(f)<-[:RATED]-()"
MEAN = "f.stars / f.votes"
GUARDED = [
    f"WHERE {RATED} AND {MEAN} > 3",
    f"WHERE {RATED} WITH f, {MEAN} AS mean WHERE mean > 3",
    f"WHERE {RATED} WITH f WITH f WHERE {MEAN} > 3",
    f"WITH f, COUNT {{ {RATED} }} AS n WHERE n > 0 AND {MEAN} > 3",
    f"WITH f, size([{RATED} | 1]) AS n WHERE n > 0 AND {MEAN} > 3",
    f"WITH f, EXISTS {{ {RATED} }} AS is_rated WHERE is_rated AND {MEAN} > 3",
    f"CALL (f) {{ MATCH {RATED} RETURN count(*) AS n }} WITH f, n WHERE n > 0 AND {MEAN} > 3",
    f"OPTIONAL MATCH (f)<-[r:RATED]-() WITH f, count(r) AS n WHERE n > 0 AND {MEAN} > 3",
    f"OPTIONAL MATCH (f)-[c:CANCELLED]->() WITH f, c WHERE c IS NULL AND {MEAN} > 3",
    f"WHERE {RATED} WITH f, vector.similarity.cosine(f.e, [1.0, 1.0]) AS s WHERE s > 0.9",
    f"WHERE {RATED} AND date(f.released).year = 1999",
    f"WHERE ({RATED} OR f.votes > 5) AND toLower(f.code) = 'a'",
    f"WHERE CASE WHEN {RATED} THEN true END AND {MEAN} > 3",
    f"WHERE (rand() < 2 AND f.votes > 0 OR rand() > 2) AND {MEAN} > 3",
    f"MATCH (f)(()<-[:RATED]-()){{1,2}} WHERE {MEAN} > 3",
    f"MATCH (f WHERE {MEAN} > 3)(()<-[:RATED]-()){{1,2}}",
    f"MATCH ANY SHORTEST (f)<-[:RATED]-+(u) WHERE {MEAN} > 3",
    f"MATCH SHORTEST 2 (u:User)--+(f) WHERE {MEAN} > 3",
    f"MATCH p = shortestPath((f)-[*]-(u:User)) WHERE {MEAN} > 3",
    f"MATCH p = shortestPath((f)-[*]-(u:User)) WHERE length(p) % 2 = 1 AND {MEAN} > 3",
]
KEYS = ["d.n = 10 / p.size", "d.n IN p.days", "d.n > 9 / p.size AND d.n < 6", "d.name = toLower(p.code)"]
KEYS += ["d.name STARTS WITH toLower(p.code)", "d.date = date(p.raw)", "id(d) = p.day + 0 / p.size"]
KEYS += ["r.n = 10 / p.size", "d.n = 10 / p.size OR d.name = toLower(p.code)"]
WAYS = [Options(), Options(batch_rows=1), Options(disabled_rules=frozenset({"mark_safe"}))]


@pytest.fixture(scope="module")
def films():
    with memoradb.open(None) as db:
        db.execute(
            """CREATE (:Film {title: 'Seen', stars: 9, votes: 2, e: [1.0, 1.0], released: '1999-03-31', code: 'A'})
                      <-[:RATED]-(:User),
                      (:Film {title: 'New', stars: 0, votes: 0, e: [1.0], released: 'TBA', code: 7})-[:CANCELLED]->()"""
        )
        yield db


@pytest.fixture(scope="module", params=["scans", "indexes"])
def plans(request):
    with memoradb.open(None) as db:
        db.execute(
            """UNWIND range(1, 1000) AS i
               CREATE (:Day {n: i, name: 'd' + toString(i) + '.', date: date('2000-01-01') + duration({days: i})})"""
        )
        db.execute(
            """MATCH (fifth:Day {n: 5})
               CREATE (p:Plan {size: 2, days: [5], code: 'D5.', raw: '2000-01-06', day: id(fifth)}),
                      (:Plan {size: 0, days: 5, code: 7, raw: 'TBA', day: 0})
               WITH p MATCH (d:Day) CREATE (p)-[:ON {n: d.n}]->(d)"""
        )
        if request.param == "indexes":
            for key in ("n", "name", "date"):
                db.execute(f"CREATE INDEX FOR (d:Day) ON (d.{key})")
            db.execute("CREATE INDEX FOR ()-[r:ON]-() ON (r.n)")
        yield db


def in_all_ways(db, text, parameters=None, **settings):
    """Return the rows of a statement, which must be the same in every way of running it, and when it is hot."""
    ways = [replace(options, **settings) for options in [*WAYS, *[Options()] * 30]]
    first, *others = (db.execute(text, parameters, options=options).rows for options in ways)
    assert all(rows == first for rows in others)
    return first


@pytest.mark.parametrize("guarded", GUARDED)
def test_a_row_that_its_guard_excludes_raises_no_error(films, guarded):
    assert in_all_ways(films, f"MATCH (f:Film) {guarded} RETURN f.title") == [("Seen",)]
    assert in_all_ways(films, f"MATCH (f:Film) {guarded} RETURN count(*)") == [(1,)]
    assert films.execute(f"MATCH (f:Film) {guarded} SET f.seen = true RETURN f.title").rows == [("Seen",)]


@pytest.mark.parametrize("guard", ["(f)--()", "NOT (f)-[:SEEN]->()", "rand() < 2"])
@pytest.mark.parametrize("end", ["RETURN f.title", "RETURN count(*)", "SET f.seen = true"])
def test_a_row_that_passes_its_guard_raises_its_error(films, guard, end):
    with pytest.raises(DivisionByZero):
        films.execute(f"MATCH (f:Film) WHERE {guard} AND {MEAN} > 3 {end}")


@pytest.mark.parametrize("key", KEYS)
def test_the_key_of_a_lookup_raises_only_in_a_match(plans, key):
    match = f"MATCH (p:Plan)-[r:ON]->(d:Day) WHERE {key}"
    assert in_all_ways(plans, f"{match} RETURN d.n") == [(5,)]
    assert plans.execute(f"{match} RETURN d.n LIMIT 1").rows == [(5,)]
    assert plans.execute(f"{match} SET d.due = true RETURN d.n").rows == [(5,)]


@pytest.mark.parametrize("key", [key for key in KEYS if "r.n" not in key])
@pytest.mark.parametrize("end", ["RETURN count(*)", "SET d.due = true"])
def test_the_key_of_a_lookup_does_raise_in_a_match(plans, key, end):
    with pytest.raises(memoradb.MemQLError):
        plans.execute(f"MATCH (p:Plan {{size: 0}}), (d:Day) WHERE {key} {end}")


@pytest.mark.parametrize("test", ["x.a > 1", "x {.a} = {a: 2}", "x {.*} = {a: 2}", "any(y IN [x] WHERE y.a > 1)"])
@pytest.mark.parametrize("items", ["[1, {a: 2}]", "$items"])
def test_a_key_of_what_may_be_no_map_waits_for_its_guard(plans, test, items):
    text = f"UNWIND {items} AS x MATCH (p:Plan) WHERE x = {{a: p.size}} AND {test} RETURN x"
    assert plans.execute(text, {"items": [{"a": 2}]}).rows == [({"a": 2},)]  # this plan may assume maps
    assert in_all_ways(plans, text, {"items": [1, {"a": 2}]}) == [({"a": 2},)]


@pytest.mark.parametrize("test", ["id(x) >= 0", "x:Plan", "elementId(x) <> ''"])
def test_a_function_of_what_may_be_no_element_waits_for_its_guard(plans, test):
    text = f"MATCH (q:Plan {{size: 2}}) UNWIND [1, q] AS x MATCH (p:Plan) WHERE [x] = [p] AND {test} RETURN p.size"
    assert in_all_ways(plans, text) == [(2,)]


def test_a_row_that_is_no_map_raises_if_its_label_has_nodes(plans):
    text = "UNWIND $rows AS row MATCH (d:{} {{n: row.n}}) RETURN d.n"
    rows = {"rows": [{"n": 5}, 6]}
    assert plans.execute(text.format("Week"), rows).rows == []
    with pytest.raises(TypeMismatch):
        plans.execute(text.format("Day"), rows)


@pytest.mark.parametrize(
    "repeated",
    [
        "-[r:R WHERE 6 / r.votes > 1]->{}",
        "<-[r:R WHERE 6 / r.votes > 1]-{}",
        "((x)-[:R]->(y) WHERE 6 / y.votes > 1){}",
        "((x)<-[:R]-(y) WHERE 6 / x.votes > 1){}",
        "((x)-[r:R]-(y) WHERE 6 / (x.votes * y.votes * r.votes) > 1){}",
    ],
)
@pytest.mark.parametrize("end", ["RETURN count(*)", "RETURN count(DISTINCT a)"])
def test_the_condition_of_a_repetition_raises_only_on_a_whole_path(repeated, end):
    with memoradb.open(None) as db:
        db.execute("CREATE (:A {votes: 1})-[:R {votes: 1}]->(:B {votes: 1})-[:R {votes: 1}]->(:A {votes: 1})")
        db.execute("CREATE (:A {votes: 1})-[:R {votes: 0}]->(:Lone {votes: 0})")
        for quantifier in ("{2}", "{1,2}", "+"):
            [(count,)] = in_all_ways(db, f"MATCH (a:A){repeated.format(quantifier)}(b:A) {end}")
            assert count in (1, 2)
        with pytest.raises(DivisionByZero):
            db.execute(f"MATCH (a){repeated.format('+')}(b) {end}")


@pytest.mark.parametrize("selector", ["", "ANY SHORTEST", "SHORTEST 2", "ACYCLIC"])
@pytest.mark.parametrize(
    "middle",
    [
        "((x)-[r:R]->(y)-[:R]->(z) WHERE 6 / (y.votes * r.votes) > 1)+",
        "((x)-[r:R]->(y) WHERE 6 / y.votes > 1 AND (x)--()){1,3}",
        "-[:R]->(y WHERE 6 / y.votes > 1)-[:R]->+",
    ],
)
def test_a_condition_inside_a_searched_path_raises_only_on_a_whole_path(selector, middle):
    with memoradb.open(None) as db:
        db.execute("CREATE (:A)-[:R {votes: 1}]->({votes: 1})-[:R]->(:B {votes: 1})")
        db.execute("CREATE (:A)-[:R {votes: 1}]->({votes: 0})-[:R]->(:C {votes: 1})")
        assert in_all_ways(db, f"MATCH {selector} (a:A){middle}(b:B) RETURN count(*)") == [(1,)]
        with pytest.raises(DivisionByZero):
            db.execute(f"MATCH {selector} (a:A){middle}(b:C) RETURN count(*)")


def test_the_check_finds_a_plan_without_guards(films, plans, monkeypatch):
    monkeypatch.setattr(physical_match, "guarded", lambda steps, *_: steps)
    with pytest.raises(AssertionError, match="before an earlier condition"):
        films.execute(f"MATCH (f:Film) WHERE {RATED} AND {MEAN} > f.stars RETURN f.code AS unguarded")
    with pytest.raises(AssertionError, match="before its pattern is whole"):
        plans.execute("MATCH (p:Plan)-[:ON]->(d:Day) WHERE id(d) = 10 / p.size RETURN d.n AS unguarded")


@pytest.mark.parametrize("is_indexed", [False, True])
def test_a_bad_value_in_another_space_raises_no_error_also_in_a_cached_plan(is_indexed):
    ends = ["RETURN f.title", "WITH f, count(*) AS n RETURN f.title"]
    conditions = [f"{MEAN} > 3", "d.n = 8 / f.votes", "d.name = toLower(f.code)", "date(f.released).year = 1999"]
    texts = [f"MATCH (f:Film), (d:Day) WHERE {condition} {end}" for condition in conditions for end in ends]
    ours = Caller(spaces=Spaces.of(["ours"]))
    with memoradb.open(None) as db:
        db.execute(
            """CREATE (:Film {space: 'ours', title: 'Seen', stars: 9, votes: 2, released: '1999-03-31', code: 'A'}),
                      (:Day {space: 'ours', n: 4, name: 'a'})"""
        )
        if is_indexed:
            db.execute("CREATE INDEX FOR (d:Day) ON (d.n)")
            db.execute("CREATE INDEX FOR (d:Day) ON (d.name)")
        for bad_films in (0, 1):
            film = "(:Film {space: 'theirs', stars: 0, votes: 0, released: 'TBA', code: 7})"
            db.execute(f"UNWIND range(1, $count) AS i CREATE {film}", {"count": bad_films})
            for text in texts:
                assert in_all_ways(db, text, caller=ours) == [("Seen",)]
        with pytest.raises(DivisionByZero):
            db.execute(texts[0])

"""Plans that share work between rows give the answers and effects of the reference interpreter."""

import random

import pytest

from memoradb.fuzz import thresholds
from memoradb.fuzz.oracles.agreement import Comparison, Verdict
from memoradb.fuzz.oracles.engine import Bench, Prepared
from memoradb.fuzz.oracles.outcomes import same
from memoradb.fuzz.oracles.reference.run import Exhausted
from memoradb.fuzz.strategies.queries import Query
from memoradb.memql.exec.paths import gathering, intersect
from memoradb.memql.session import Options
from memoradb.memql.syntax import parser
from tests import campaigns


def a_graph(draw: random.Random) -> str:
    nodes = [f"(n{i}:{'AB'[i % 2]} {{id: {i}, x: {draw.randrange(3)}}})" for i in range(6)]
    pairs = [(draw.randrange(6), draw.randrange(6)) for _ in range(10)]
    edges = [f"(n{a})-[:{draw.choice('RRS')} {{x: {draw.randrange(3)}}}]->(n{b})" for a, b in pairs]
    return "CREATE " + ", ".join(nodes + edges)


def an_arrow(draw: random.Random, inside: str) -> str:
    return draw.choice(("-[{}]->", "<-[{}]-", "-[{}]-")).format(inside)


def shortest_paths(draw: random.Random) -> str:
    ends = ("", ":A", " {id: 1}", " {x: 1}")
    arrow = an_arrow(draw, "r" + draw.choice(("", ":R")) + draw.choice(("*", "*0..", "*..2", "*..3 {x: 1}")))
    function, shown = draw.choice((("shortestPath", "length(p)"), ("allShortestPaths", "p, r")))
    condition = draw.choice(
        (
            "true",
            "all(x IN r WHERE x.x > 0)",
            "all(x IN r WHERE x.x <> b.x)",
            "all(x IN r WHERE x.x <> v)",
            "none(n IN nodes(p)[1..-1] WHERE n.x = 0)",
            "length(p) > 1",
        )
    )
    head = f"UNWIND {draw.choice(('[1]', '[0, 1]'))} AS v MATCH (a{draw.choice(ends)}), (b{draw.choice(ends)})"
    match = f"{draw.choice(('', 'OPTIONAL'))} MATCH p = {function}((a){arrow}(b)) WHERE {condition}"
    return f"{head} {match} RETURN a, b, v, {shown}"


CONDITIONS = (
    "a.id < b.id",
    "b.id <= c.id",
    "a.x <> c.x",
    "q.x > 0",
    "r.x >= c.x",
    "s.x < a.id",
    "c.x < 2",
    "r.x <> s.x",
)


def cycles(draw: random.Random) -> str:
    a, b, c, d = (an_arrow(draw, name + draw.choice(("", ":R"))) for name in "qrst")
    more = draw.choice(("", f", (c){d}(a)"))
    where = " AND ".join(draw.sample(CONDITIONS, draw.randint(0, 3))) or "true"
    cycle = f"(a){a}(b){draw.choice(('', ' MATCH (b)'))}{b}(c{draw.choice(('', ':A'))}){c}(a){more}"
    return f"MATCH {cycle} WHERE {where} RETURN {draw.choice(('count(*)', '*'))}"


def lists_as_keys(draw: random.Random) -> str:
    items = draw.choice(("[1, a.x, 2]", "[1, [a.x], 1.0]", "[a.x, null, a.id % 2]", "[(a)-->(b) | 0] + [1]"))
    shown = draw.choice(("xs, count(*)", "DISTINCT xs", "b, xs, count(*)"))
    source = draw.choice((f"MATCH (a) WITH a, {items} AS xs", "UNWIND [[1], [1.0], [2]] AS xs MATCH (a)"))
    return f"{source} OPTIONAL MATCH (a)--(b) RETURN {shown}"


FINDS = (
    "MATCH (t:B {id: row.t})",
    "OPTIONAL MATCH (t:B {x: row.x}) WITH d, row, t WHERE t IS NOT NULL",
    "MERGE (t:C {id: row.t})",
    "MERGE (u:C {id: row.x}) MERGE (t:C {id: row.t})",
    "CREATE (t:C {id: row.t})",
    "MATCH (d)-[:S]->(t)",
    "MATCH (d)-[old:R]->() DELETE old WITH d, row, count(*) AS gone MATCH (t:A {id: 2})",
    "WITH d, row, d AS t",
    "UNWIND [row.n] AS t",
)
CHANGES = (
    "MERGE (d)-[r:R]->(t) SET r.x = row.x",
    "MERGE (d)<-[r:R]-(t) ON CREATE SET r.x = row.t ON MATCH SET r.x = d.x",
    "MERGE (d)-[r:S]->(t) SET r.x = row.t",
    "MERGE (d)-[r:T]->(t) SET r.x = t.x",
    "CREATE (d)-[r:T]->(t) SET r.y = d.x",
    "SET d.y = coalesce(d.y, 0) * 2 + row.x",
    "SET d.x = row.x",
    "SET t.z = row.n.y",
    "SET d:B",
    "FOREACH (i IN range(1, row.x) | CREATE (d)-[:S]->(t))",
)


def writing_subqueries(draw: random.Random) -> str:
    rows = [f"{{d: {draw.randrange(6)}, t: {draw.choice((1, 1, 3, 5, 2))}, x: {draw.randrange(3)}}}" for _ in range(5)]
    arms = [f"{draw.choice(FINDS)} {draw.choice(CHANGES)}" for _ in range(draw.randint(1, 2))]
    body = draw.choice((" UNION ".join(arms), " ".join(f"CALL (d, row) {{ {arm} }}" for arm in arms)))
    row = "given {.*, n: n}" if "row.n" in body else "given"
    head = f"UNWIND [{', '.join(rows)}] AS given MATCH (d {{id: given.d}}), (n {{id: given.t}}) WITH d, {row} AS row"
    return f"{head} ORDER BY d.id % 2, row.t, row.x, d.id CALL (d, row) {{ {body} }}"


@pytest.fixture
def tiny_thresholds():
    names = thresholds.under(
        "core.columnar.columns.SHARED_ITEMS_MIN",
        "memql.exec.paths.connecting_relationships.",
        "memql.exec.paths.groups.FIRST_SEARCHES",
        "memql.exec.paths.intersect.",
        "memql.exec.paths.path_search.SHARED_COST",
    )
    with thresholds.tiny(names):
        yield


@campaigns.seeds(quick=0, long=50, soak=3_000)
@pytest.mark.parametrize("form", [shortest_paths, cycles, lists_as_keys, writing_subqueries])
def test_sharing_changes_no_answer(form, seeds, monkeypatch, tiny_thresholds):
    monkeypatch.setattr(gathering, "BATCH_ROWS", 1)
    monkeypatch.setattr(intersect, "pays_to_filter", lambda listed, _: listed % 3 != 0)
    for seed in seeds[::10]:
        draw = random.Random(seed)
        bench = Bench(a_graph(draw))
        for number in range(10):
            query = Query(text := form(draw), {}, writes=form is writing_subqueries)
            try:
                comparison = Comparison(bench, Prepared(query, parser.parse(text)))
            except Exhausted:
                continue
            disabled = (draw.choice(("expand_into", "multiway_intersection")), "hash_join") if form is cycles else ()
            found = bench.engine(
                query,
                Options(
                    disabled_rules=disabled, batch_rows=(None, 4)[number % 2], kernels=draw.choice(("auto", "always"))
                ),
            )
            assert comparison.judge(found) is not Verdict.WRONG, (
                bench.graph,
                text,
                comparison.expected.text(),
                found.text(),
            )
            if form is writing_subqueries:  # the reference accepts any order of the rows, which a batch must keep
                assert same(bench.engine(query, Options(disabled_rules=("batch_updates",))), found), (bench.graph, text)
        bench.close()

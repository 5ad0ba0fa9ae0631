"""Where the rows of a pipeline merge, and by which columns, if grouping is so costly that every merge pays."""

import pytest

from memoradb.memql.optimize.eager_aggregation import merges
from memoradb.memql.optimize.eager_aggregation.pipeline import Consumer, pipeline_of

TWO = "MATCH (a:P)-[r:R]-(b)-[s:R]-(c)"
FOUR = f"{TWO}-[t:R]-(d)-[u:R]-(e)"
ONWARD = "MATCH (b)-[:R]->(c) RETURN c.id, count(*)"


def merges_of(eager, text):
    return [line for line in reversed(eager.physical(text).splitlines()) if line.startswith("Merge")]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (f"MATCH (a:P)-[:R]->(b) {ONWARD}", ["MergeRows by b"]),
        (f"MATCH (a:P)-[:R]->(b) {ONWARD}, a", []),
        (f"MATCH (a:P)-[r:R]->(b) {ONWARD}, r", []),
        (f"MATCH (a:P {{id: 0}})-[:R]->(b) {ONWARD}", []),
        (f"MATCH (b:P) {ONWARD}", []),
        (f"MATCH (a:P)-[:R]->(b) WITH b SKIP 0 {ONWARD}", ["MergeRows by b"]),
        (f"MATCH (a:P)-[:R]->(b) WITH b LIMIT 99 {ONWARD}", ["MergeRows by b"]),
        (f"MATCH (a:P)-[:R]->(b) WITH b ORDER BY b.id LIMIT 99 {ONWARD}", ["MergeRows by b"]),
        (f"MATCH (a:P)-[:R]->(b) WITH DISTINCT a, b {ONWARD}", ["MergeRows by b"]),
        (f"MATCH (a:P)-[:R]->(b) WITH DISTINCT b {ONWARD}", []),
        (f"MATCH (a:P)-[:R]->(b) WITH b, count(*) AS n {ONWARD}", []),
        (f"MATCH (a:P)-[:R]->(b) WITH a, b, count(*) AS n {ONWARD}", ["MergeRows by b"]),
        ("MATCH (a:P)-[:R]->(b) WITH b.id + 1 AS x RETURN x, count(*)", []),
        ("MATCH (a:P)-[:R]->(b) WITH COUNT { (b)-->() } AS x RETURN x, count(*)", ["MergeRows by b"]),
        (f"{TWO} RETURN c.id, count(*)", ["MergedExpand (b)-[:R]-(c) by b"]),
        (f"{TWO} RETURN b.id, count(*)", []),
        (f"{TWO}-[t:R]-(d) WHERE 9 / (a.id + b.id) > 0 RETURN d.id, count(*)", ["MergedExpand (c)-[:R]-(d) by c"]),
        (f"{TWO}-[t:R]-(a) RETURN a.id, count(*)", ["MergeRows by a, c"]),
        (f"{FOUR} RETURN e.id, count(*)", ["MergedExpand (d)-[:R]-(e) by d"]),
        (
            f"{FOUR} RETURN DISTINCT e",
            [
                "MergeRows by b; keeps alternatives for r",
                "MergeRows by c; keeps alternatives for r, s",
                "MergedExpand (d)-[:R]-(e) by d",
            ],
        ),
        (f"{TWO}-[t:R]-(d) RETURN DISTINCT r, d", []),
        (f"MATCH (a:P) OPTIONAL {TWO}-[t:R]-(d) RETURN d.id, count(*)", ["MergedExpand (c)-[:R]-(d) by c"]),
        (f"MATCH (a:P) WHERE EXISTS {{ {TWO}-[t:R]-(d) WHERE d.age > a.age }} RETURN a.age, count(*)", []),
    ],
)
def test_rows_merge_once_a_variable_that_told_them_apart_is_dropped(eager, text, expected):
    assert merges_of(eager, text) == expected


def test_no_alternatives_are_kept_if_their_search_tree_is_too_large(eager, monkeypatch):
    monkeypatch.setattr(merges, "SEARCHES_MAX", 0)
    assert merges_of(eager, f"{FOUR} RETURN DISTINCT e") == ["MergedExpand (d)-[:R]-(e) by d"]


def test_alternatives_are_kept_for_the_hops_that_avoid_them(eager):
    merge = eager.operator("MergeRows", f"{TWO}-[t:R]-(d) RETURN DISTINCT d")
    assert (merge.used, merge.hops) == (("r",), 2)


def test_a_merge_leaves_at_most_one_row_for_each_node(eager):
    """The catalog has no scope here, so nothing is known about ``b`` except that a hop has bound it."""
    late = eager.operator("Expand", "MATCH (a:P)-[:R]-(b) MATCH (b)-[:R]->(c) RETURN a, b, c", ["merge_matches"])
    catalog, consumer = eager.catalog(), Consumer(frozenset("c"), (), True, 1e9)
    merged, _ = merges.with_merges(*pipeline_of(late, catalog), consumer, catalog)
    assert (merged.input.name, merged.input.estimate.rows) == ("MergeRows", 11)


def test_a_merge_leaves_at_most_one_row_for_each_node_with_the_label(eager):
    text = "MATCH (a:P)-[:R]-(b:P) MATCH (b)-[:R]->(c) RETURN max(c.id)"
    assert eager.operator("MergeRows", text, ["merge_matches"]).estimate.rows == 10


def test_values_that_are_not_nodes_may_outnumber_the_nodes(eager):
    text = "MATCH (a:P)-[:R]-(b) UNWIND range(1, 500) AS i MATCH (b)-[:R]->(c) RETURN DISTINCT c, i"
    assert eager.operator("Distinct", text).input.estimate.rows > 1_000


def test_an_inner_plan_without_merges_keeps_the_estimates_of_its_stage(eager):
    late = eager.operator("OptionalApply", "MATCH (a:P) OPTIONAL MATCH (a)-[:R]->(b) RETURN b")
    catalog, consumer = eager.catalog(), Consumer(frozenset("b"), (), False, 1e9)
    source, (stage,) = pipeline_of(late, catalog)
    _, rows = merges.with_merges(source, [stage], consumer, catalog)
    assert rows == pytest.approx(10 * stage.fan_out)

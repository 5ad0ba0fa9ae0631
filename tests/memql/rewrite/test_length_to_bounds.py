"""The bounds that a comparison of a path's length gives its repeated parts."""

import re

import pytest

PATH = "MATCH p = (a:P {id: 0})-[r:R*1..5]->(b)"
SHORTEST = "MATCH p = ANY SHORTEST (a:P {id: 0})-[:R]->{1,5}(b)"
ACYCLIC = "MATCH p = ACYCLIC (a:P {id: 0})-[:R]->{1,5}(b)"


@pytest.mark.parametrize(
    ("match", "bounds", "stays"),
    [
        (f"{PATH} WHERE length(p) <= $k", ["*1..3"], False),
        (f"{PATH} WHERE length(p) >= $k", ["*3..5"], False),
        (f"{PATH} WHERE size(r) < $k", ["*1..2"], False),
        (f"{PATH} WHERE length(p) - 4 > $k", ["*1..0"], False),
        (f"WITH $k AS most {PATH} WHERE length(p) <= most", ["*1..3"], False),
        (f"UNWIND [2, $k] AS most {PATH} WHERE length(p) <= most", ["*1..5"], True),
        (f"{PATH} WHERE b.id <= $k", ["*1..5"], True),
        ("MATCH p = (a:P {id: 0})-[:IN*]->(b) WHERE length(p) >= $k", ["*3.."], False),
        (f"{PATH}-[:IN]->() WHERE length(p) <= $k", ["*1..2"], False),
        (f"{PATH}-[:R*1..5]->() WHERE length(p) <= $k", ["*1..2", "*1..2"], True),
        (f"{SHORTEST} WHERE length(p) <= $k", ["*1..3"], False),
        (f"{SHORTEST} WHERE length(p) = $k", ["*1..3"], True),
        (f"{ACYCLIC} WHERE length(p) <= $k", ["{1,3}"], True),
        (f"{ACYCLIC} WHERE length(p) >= $k", ["{1,5}"], True),
        (f"{ACYCLIC} WHERE p <= $k", ["{1,5}"], True),
        (f"MATCH q = (:P {{id: 1}})-[:R]->() {ACYCLIC} WHERE length(coalesce(q, p)) <= $k", ["{1,5}"], True),
    ],
)
def test_a_comparison_narrows_the_bounds_and_stays_unless_they_imply_it(people, match, bounds, stays):
    plan = people.logical(f"{match} RETURN b.id", k=3)
    assert re.findall(r"\*\d\.\.\d?|\{\d,\d\}", plan) == bounds
    assert bool(re.search(r"[<=>] (\$k|most)", plan)) == stays

"""After grouping and DISTINCT, the rows of a statement do not depend on the names of its variables."""

import pytest

import memoradb
from memoradb.core.errors import MemQLError

# Each statement has a variable `n`, and another whose name replaces NAME.
ANSWERS = [
    ("UNWIND [1,1,1,2] AS n RETURN n AS value, count(*) AS NAME ORDER BY NAME DESC LIMIT 1", [(1, 3)]),
    ("UNWIND [1,1,1,2] AS n RETURN n AS value, count(*) AS NAME ORDER BY 9 * NAME + count(*)", [(2, 1), (1, 3)]),
    ("UNWIND [1,1,1,2] AS n RETURN n AS value, sum(n) AS NAME ORDER BY sum(n)", [(2, 2), (1, 3)]),
    ("UNWIND [1,1,1,2] AS n RETURN n AS value, 2 * sum(n) AS NAME ORDER BY -sum(n)", [(1, 6), (2, 4)]),
    ("UNWIND [1,2] AS n WITH DISTINCT n AS old, n * 10 AS NAME WHERE NAME > 15 RETURN NAME", [(20,)]),
    ("UNWIND [1,2] AS n RETURN DISTINCT -n AS NAME ORDER BY -NAME + 1", [(-1,), (-2,)]),
    ("UNWIND [{k: {k: 2}}] AS n WITH DISTINCT n.k AS NAME WHERE NAME.k = 2 RETURN NAME", [({"k": 2},)]),
    ("UNWIND [{k:1}] AS n WITH n.k AS k, collect({k:2}) AS l WHERE any(NAME IN l WHERE NAME.k = 2) RETURN k", [(1,)]),
    ("UNWIND [1] AS n WITH DISTINCT n + 1 AS k WHERE reduce(NAME = n + 1, i IN [0] | NAME + 1) = 3 RETURN k", [(2,)]),
    ("UNWIND [1,2] AS n RETURN [NAME IN [10,20] | NAME + 1] GROUP BY n + 1", [([11, 21],), ([11, 21],)]),
    ("UNWIND [1] AS n RETURN [NAME IN [n + 1] | NAME + 1] GROUP BY n + 1", [([3],)]),
    ("UNWIND [[1]] AS l RETURN [n IN l | -n], count(*) GROUP BY [NAME IN l | -NAME]", [([-1], 1)]),
    ("UNWIND [[1],[2]] AS l RETURN DISTINCT [n IN l | -n] ORDER BY [NAME IN l | -NAME]", [([-2],), ([-1],)]),
    ("UNWIND [[1]] AS l RETURN [max([n IN l | -n])] ORDER BY max([NAME IN l | -NAME])", [([[-1]],)]),
    ("UNWIND [1] AS n WITH DISTINCT {k: n} AS m, 2 AS NAME WHERE {k: NAME}.k = 2 RETURN m.k", [(1,)]),
    ("MATCH (n)<--(d) WITH n AS base, count(d) AS NAME ORDER BY NAME DESC LIMIT 1 RETURN NAME", [(2,)]),
    ("MATCH (n)-->(d) WITH DISTINCT n.k AS k, d AS NAME WHERE NAME.k = 2 RETURN k", [(1,)]),
    ("MATCH (p) RETURN DISTINCT COUNT { (p)-->(n) } ORDER BY COUNT { (p)-->(NAME) }", [(0,), (1,), (2,)]),
    (
        "MATCH (n {k: 1})-->(d) WITH DISTINCT COUNT { (n)-->() } AS c, d AS NAME WHERE COUNT { (NAME)-->() } < c - 1"
        " RETURN NAME.k",
        [(3,)],
    ),
    ("MATCH (n {k: 1})-->(d) WITH DISTINCT n.k AS k, d WHERE [(d)-->(NAME) | NAME.k] = [3] RETURN d.k", [(2,)]),
    ("MATCH (n {k: 1}) WITH DISTINCT n.k AS k WHERE EXISTS { MATCH (NAME) WHERE NAME.k > k } RETURN k", [(1,)]),
    # The alias cannot be meant, so these sort by the item.
    ("MATCH (n) RETURN DISTINCT n.k AS NAME ORDER BY -n.k", [(3,), (2,), (1,)]),
    ("MATCH ()-[n]->() RETURN type(n) AS NAME, count(*) ORDER BY toLower(type(n)) DESC", [("S", 1), ("R", 2)]),
    ("MATCH (n) RETURN DISTINCT n.k AS NAME ORDER BY n.k DESC", [(3,), (2,), (1,)]),
    ("MATCH ()-[n]->() RETURN type(n) AS NAME, count(*) ORDER BY type(n) DESC", [("S", 1), ("R", 2)]),
    ("MATCH (n)-->() RETURN n.k, count(n) AS NAME ORDER BY n.k", [(1, 2), (2, 1)]),
]


@pytest.fixture(scope="module")
def db():
    with memoradb.open(None) as opened:
        opened.execute("CREATE (a {k: 1})-[:R]->({k: 2})-[:R]->({k: 3})<-[:S]-(a)")
        yield opened


@pytest.mark.parametrize("name", ["other", "n"])
@pytest.mark.parametrize(("text", "rows"), ANSWERS)
def test_a_name_that_shadows_another_changes_no_row(db, text, rows, name):
    assert db.execute(text.replace("NAME", name)).rows == rows


@pytest.mark.parametrize("form", ["{}", "DISTINCT {}", "{}, count(*) AS rows"])
@pytest.mark.parametrize(
    ("item", "condition"),
    [
        ("n", "NOT EXISTS { (n)-->() }"),
        ("n", "NOT (n)-->()"),
        ("n", "size([(n)-->(m) | m]) = 0"),
        ("n.k", "EXISTS { MATCH (m) WITH max(m.k) AS most WHERE most = n.k }"),
        ("n.k", "COLLECT { MATCH (m) WHERE m.k < n.k RETURN count(*) } = [2]"),
        ("n.k AS k, {k: n.k}", "size([({k: n.k})<--() | 1]) = 2"),
        ("COUNT { (n)-->({k: 2}) }", "COUNT { (n)-->({k: 2}) } > 0"),
    ],
)
def test_a_subquery_reads_a_projected_value_as_it_does_without_grouping(db, form, item, condition):
    items = form.format(f"{item} AS value")
    assert db.execute(f"MATCH (n) WITH {items} WHERE {condition} RETURN count(*)").rows == [(1,)]


@pytest.mark.parametrize(
    "text",
    [
        "MATCH (n) RETURN DISTINCT 2 * count(*) ORDER BY count(*)",
        "MATCH (n) RETURN count(*) ORDER BY count(*) + size([i IN [1] | n.k])",
        "UNWIND [1] AS n WITH sum(n) AS s WHERE any(n IN [2] WHERE sum(n) = 1) RETURN s",
    ],
)
def test_a_value_that_grouping_has_dropped_is_refused(db, text):
    with pytest.raises(MemQLError) as raised:
        db.execute(text)
    assert raised.value.phase == "compile time"


def test_a_chain_of_conditions_may_be_deeper_than_the_recursion_limit(db):
    chain = " OR ".join(f"n.k = {k}" for k in range(3, 1_200))
    assert db.execute(f"MATCH (n) WITH DISTINCT n.k AS k WHERE {chain} RETURN k").rows == [(3,)]


@pytest.mark.parametrize(
    ("text", "rows"),
    [
        ("MATCH (n:P) RETURN n.age, n.age + count(*) ORDER BY n.age", [(0, 4), (1, 4), (2, 5)]),
        (
            "MATCH (n:P) RETURN DISTINCT n.age, count(*) + n.age ORDER BY -(count(*) + n.age), n.age",
            [(2, 5), (0, 4), (1, 4)],
        ),
        ("MATCH (n:P) RETURN DISTINCT n.age, count(*) + 1 ORDER BY -(count(*) + 1), n.age", [(0, 5), (1, 4), (2, 4)]),
        (
            "UNWIND [{a: {b: 1}}, {a: {b: 2}}] AS m RETURN DISTINCT 0 AS m, m.a.b AS b ORDER BY -m.a.b",
            [(0, 2), (0, 1)],
        ),
        ("UNWIND [1, 2, 2] AS x RETURN x AS y, sum(x) AS x ORDER BY -sum(x)", [(2, 4), (1, 1)]),
        ("UNWIND [1, 2] AS x RETURN x AS y, max(-x) AS x ORDER BY max(-x) + x", [(2, -2), (1, -1)]),
        ("MATCH (n:P) RETURN n.age AS age, count(*) GROUP BY age ORDER BY age", [(0, 4), (1, 3), (2, 3)]),
    ],
)
def test_keys_and_items_can_be_repeated_inside_larger_expressions(people, text, rows):
    assert people.db.execute(text).rows == rows


def test_a_subquery_draws_its_own_random_number(people):
    text = "UNWIND range(1, 5) AS i WITH DISTINCT rand() AS x WHERE x IN COLLECT { RETURN rand() } RETURN x"
    assert people.db.execute(text).rows == []

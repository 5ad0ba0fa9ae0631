"""Subqueries and dear terms are ordered by what they pay for each rejected row."""

import pytest

import memoradb
from memoradb.memql.exec.rows.filter import Filter

SELECTIVE = "(c)-[:OF]->(:Doc {id: 3})"
DEAR = "EXISTS { (c)-[:OF]->()<-[:OF]-(other:Chunk) WHERE other.id > c.id }"


@pytest.fixture(scope="module")
def chunks():
    with memoradb.open(None) as db:
        db.execute(
            """UNWIND range(1, 20) AS doc CREATE (d:Doc {id: doc})
               WITH d UNWIND range(1, 50) AS id
               CREATE (:Chunk {id: id, title: 'T' + toString(id), text: $text + toString(id), e: [1.0]})-[:OF]->(d)""",
            {"text": "word " * 200},
        )
        yield db


def first_evaluations(db, text):
    """Return the steps of a plan in the order in which rows meet them, without repeated tests."""
    operator = db.query_engine.prepare(text, db.storage.snapshot()).plan.root
    found = []
    while operator.children:
        if not (isinstance(operator, Filter) and operator.repeats):
            found.append(f"{operator.name} {operator.describe()}".lower())
        operator = operator.children[0]
    return "\n".join(reversed(found))


@pytest.mark.parametrize(
    ("name", "test", "function"),
    [
        ("size(split(c.text, ' '))", "n > 100", "split"),
        ("apoc.text.levenshteinDistance(c.title, 'T7')", "n > 1", "levenshtein"),
        ("reduce(sum = 0.0, x IN c.e | sum + x)", "n > 0", "reduce"),
        ("toLower(c.text)", "n CONTAINS '7'", "tolower"),
    ],
)
def test_a_dear_name_runs_behind_a_selective_subquery(chunks, name, test, function):
    text = f"MATCH (c:Chunk) WHERE {SELECTIVE} WITH c, {name} AS n WHERE {test} RETURN count(*)"
    steps = first_evaluations(chunks, text)
    assert steps.index("exists") < steps.index(function)


@pytest.mark.parametrize("term", ["c.id = 7", "100 / c.id = 14", "toLower(c.title) CONTAINS 't7'"])
def test_a_cheap_selective_term_runs_before_a_dear_subquery(chunks, term):
    steps = first_evaluations(chunks, f"MATCH (c:Chunk) WHERE {DEAR} AND {term} RETURN count(*)")
    assert steps.index("c.title" if "title" in term else "c.id") < steps.index("exists")

"""A written entry of a map projection overrides `.*`, wherever that stands."""

from itertools import permutations

import pytest

import memoradb
from memoradb.fuzz.oracles.reference.interpreter import Reference

PROPERTIES = "{name: 'Ada', password: 'secret', role: 'admin'}"
GRAPH = f"CREATE (:User {PROPERTIES})-[:R {PROPERTIES}]->()"


@pytest.mark.parametrize("subject", ["MATCH (u:User)", "MATCH ()-[u]->()", f"WITH {PROPERTIES} AS u"])
@pytest.mark.parametrize(
    "items", [*permutations(("password: null", "role", ".*")), (".*", "password: null", "role", ".*")]
)
def test_the_position_of_the_star_does_not_matter(subject, items):
    text = f"{subject} WITH u, 'guest' AS role RETURN u {{{', '.join(items)}}} AS shown"
    with memoradb.open() as db:
        for engine in (db, Reference()):
            engine.execute(GRAPH)
            assert list(engine.execute(text).rows) == [({"name": "Ada", "password": None, "role": "guest"},)]


def test_rows_are_sorted_by_the_written_entry():
    with memoradb.open() as db:
        db.execute("CREATE ({k: 1}), ({k: 2})")
        assert db.execute("MATCH (n) RETURN n {k: -n.k, .*} ORDER BY n.k").column("n") == [{"k": -2}, {"k": -1}]

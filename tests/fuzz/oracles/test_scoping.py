"""The laws of scoping find mistakes of the binder without a second one."""

from contextlib import closing

import pytest

from memoradb.fuzz.examine import examine
from memoradb.fuzz.oracles.engine import Bench
from memoradb.fuzz.strategies.queries import Query
from memoradb.memql.bind.scope import Names, Scope

GRAPH = "CREATE (:P {x: 1})-[:R]->({x: 3}), (:P {x: 2})-[:R]->({x: 4})"


def oracle_that_objects(text, writes=False):
    with closing(Bench(GRAPH)) as bench:
        finding = examine(bench, Query(text, writes=writes), ("reference", "with", "rename"))
    return finding and finding.oracle


@pytest.mark.parametrize(
    "text",
    [
        "MATCH (p:P) RETURN COUNT { MATCH (p)-->() } AS c",
        "MATCH (p:P) CALL (p) { MATCH (p)-->(d) RETURN d.x AS x } RETURN x",
        "MATCH (p:P {x: 1}) CALL (*) { MATCH (p)-->(d) DETACH DELETE d }",
    ],
)
def test_an_idle_with_finds_a_binder_that_loses_imported_variables(monkeypatch, text):
    assert oracle_that_objects(text, "DELETE" in text) is None
    monkeypatch.setattr(Scope, "of_subquery", Scope.copy)
    assert oracle_that_objects(text, "DELETE" in text) == "with"


def test_renaming_finds_a_binder_that_confuses_two_variables_of_one_name(monkeypatch):
    text = "MATCH (a:P) WITH a AS kept MATCH (b) RETURN kept.x AS x, b.x AS y"
    assert oracle_that_objects(text) is None
    monkeypatch.setattr(Names, "user", lambda self, name: name)
    assert oracle_that_objects(text) == "rename"


def test_a_map_projection_without_an_alias_is_no_finding():
    assert oracle_that_objects("MATCH (p:P) WITH p, 1 AS one RETURN one, p {}") is None

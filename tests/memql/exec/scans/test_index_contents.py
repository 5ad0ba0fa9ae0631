"""A search that cannot match says why, and so does a new index that leaves values out."""

from __future__ import annotations

from math import inf, nan

import pytest

import memoradb
from memoradb.core.scalars.vectors import Vector
from memoradb.memql.exec.scans import index_contents
from memoradb.memql.exec.scans.index_contents import SEARCH_SAMPLE, unsuitable
from memoradb.storage.samples import SAMPLE_MAX

PATTERNS = {"Nodes": "(e:Chunk{})", "Relationships": "()-[e:Chunk{}]->()"}
THREE = "OPTIONS {indexConfig: {`vector.dimensions`: 3}}"
OTHER_LENGTH = "The index `i` holds vectors of 3 dimensions, but the query has 2."
SEARCHES = [
    "MATCH {pattern} SEARCH e IN ({kind} INDEX i FOR $query LIMIT 3) RETURN e",
    "MATCH {pattern} SEARCH e IN ({kind} INDEX i FOR $query WHERE e.title = 'Tea' LIMIT 3) RETURN e",
    "MATCH {pattern} WITH e MATCH {pattern} SEARCH e IN ({kind} INDEX i FOR $query LIMIT 3) RETURN e",
    "UNWIND [1, 2] AS x MATCH {pattern} SEARCH e IN ({kind} INDEX i FOR $query LIMIT 3) RETURN e",
    "MATCH {pattern} SEARCH e IN (FULLTEXT INDEX titles FOR 'tea', {kind} INDEX i FOR $query LIMIT 3) RETURN e",
    "CALL db.index.{procedure}",
]


def said(result):
    codes = ("SearchCannotMatch", "ValuesNotIndexed")
    return [note.description for note in result.summary.notifications if note.code.endswith(codes)]


class Chunks:
    """Nodes or relationships with a title, whose property ``value`` is to be indexed."""

    def __init__(self, db, elements):
        self.db, self.elements, self.pattern = db, elements, PATTERNS[elements].format("")
        db.execute(f"CREATE FULLTEXT INDEX titles FOR {self.pattern} ON EACH [e.title]")

    def add(self, values):
        pattern = PATTERNS[self.elements].format(" {title: 'Tea', value: value}")
        self.db.execute(f"UNWIND $values AS value CREATE {pattern}", {"values": values})

    def index(self, kind, key="value", options=""):
        on = f"EACH [e.{key}]" if kind == "FULLTEXT" else f"(e.{key})"
        return said(self.db.execute(f"CREATE {kind} INDEX i IF NOT EXISTS FOR {self.pattern} ON {on} {options}"))

    def search(self, query):
        """Return the notifications, which are the same for every way to search."""
        kind, count = ("FULLTEXT", "") if type(query) is str else ("VECTOR", "3, ")
        procedure = f"{kind.lower()}.query{self.elements}('i', {count}$query)"
        texts = [text.format(pattern=self.pattern, kind=kind, procedure=procedure) for text in SEARCHES]
        first, *others = (said(self.db.execute(text, {"query": query})) for text in texts)
        assert others == [first] * len(others)
        return first


@pytest.fixture(params=PATTERNS)
def chunks(request):
    with memoradb.open() as db:
        yield Chunks(db, request.param)


@pytest.mark.parametrize("count", [1, 3 * SEARCH_SAMPLE])
def test_a_query_of_another_length_is_explained_until_one_vector_has_it(chunks, count):
    chunks.add([[1.0, 0.0, 0.0]] * count)
    assert chunks.index("VECTOR") == chunks.search([1.0, 0.0, 0.0]) == []
    assert chunks.search([1.0, 0.0]) == [OTHER_LENGTH]
    chunks.add([[1.0, 0.0], *[[1.0, 0.0, 0.0]] * count])
    assert chunks.search([1.0, 0.0]) == []


@pytest.mark.parametrize(("kind", "value"), [("VECTOR", [1.0, 0.0]), ("FULLTEXT", "tea")])
def test_an_index_on_a_misspelt_property_is_explained(chunks, kind, value):
    chunks.add([value])
    chunks.db.execute("CREATE (:Other {values: 1})-[:OTHER {values: 1}]->()")
    elements = "node with the label" if chunks.elements == "Nodes" else "relationship of the type"
    cause = f"No {elements} `Chunk` has the property `values`. Did you mean `value`?"
    assert chunks.index(kind, "values") == [cause]
    assert chunks.index(kind, "values") == [], "nothing was created"
    assert chunks.search(value) == [f"The index `i` is empty. {cause}"]
    chunks.db.execute(f"MATCH {chunks.pattern} SET e.values = e.value")
    assert chunks.search(value) == []


@pytest.mark.parametrize("count", [2, 3 * SEARCH_SAMPLE])
@pytest.mark.parametrize(
    ("value", "options", "query", "cause"),
    [
        ("[0.9, 0.1]", "", [1.0, 0.0], "It takes vectors and lists of numbers, but `value` has STRING values."),
        ([0.9, 0.1], THREE, [1, 0, 0], "It takes vectors of 3 dimensions, but `value` has vectors of 2 dimensions."),
        (7, "", "7", "It takes strings and lists of strings, but `value` has INTEGER values."),
    ],
)
def test_values_that_cannot_be_indexed_are_explained(chunks, count, value, options, query, cause):
    chunks.add([value] * count)
    created = chunks.index("FULLTEXT" if type(query) is str else "VECTOR", options=options)
    assert created == [f"The index leaves out {count} of {count} values. {cause}"]
    assert chunks.search(query) == [f"The index `i` finds nothing. {cause}"]


@pytest.mark.parametrize(("kind", "value", "query"), [("VECTOR", [1, 0], [1, 0]), ("FULLTEXT", "tea", "coffee")])
def test_one_suitable_value_among_many_is_enough(chunks, kind, value, query):
    chunks.add([7] * 100 + [value] + [7] * 100)
    assert chunks.index(kind)[0].startswith("The index leaves out 200 of 201 values.")
    assert chunks.search(query) == []
    rejecting = f"MATCH {chunks.pattern} SEARCH e IN ({kind} INDEX i FOR $q WHERE e.title = '' LIMIT 1) RETURN e"
    assert said(chunks.db.execute(rejecting, {"q": query})) == []


@pytest.mark.parametrize(("kind", "query"), [("VECTOR", [1.0, 0.0]), ("FULLTEXT", "tea")])
@pytest.mark.parametrize("before", ["RETURN 1", "CREATE (:Other {value: 7})-[:OTHER {value: 7}]->()"])
def test_an_index_without_elements_gets_no_notification(chunks, kind, query, before):
    chunks.db.execute(before)
    assert chunks.index(kind) == chunks.search(query) == []
    chunks.add([7])
    chunks.db.execute("MATCH (n) DETACH DELETE n")
    assert chunks.search(query) == []


def test_a_transaction_is_told_about_its_own_values(chunks):
    chunks.index("VECTOR")
    with chunks.db.transaction() as chunks.db:
        chunks.add([[1.0, 0.0, 0.0]])
        assert chunks.search([1.0, 0.0]) == [OTHER_LENGTH]
        chunks.db.execute(f"MATCH {chunks.pattern} SET e.value = [0.0, 1.0]")
        assert chunks.search([1.0, 0.0]) == []


def test_each_index_of_a_hybrid_search_gets_its_notification(chunks):
    chunks.add([[1.0, 0.0, 0.0]])
    chunks.index("VECTOR")
    chunks.db.execute(f"CREATE FULLTEXT INDEX j FOR {chunks.pattern} ON EACH [e.body, e.summary]")
    arms = "VECTOR INDEX i FOR [1, 0], FULLTEXT INDEX j FOR 'tea'"
    first, second = said(chunks.db.execute(f"MATCH {chunks.pattern} SEARCH e IN ({arms} LIMIT 1) RETURN e"))
    assert first == OTHER_LENGTH and second.endswith("has the property `body` or `summary`.")


def test_a_search_with_hits_reads_no_sample_and_an_ordinary_miss_one_value(chunks, monkeypatch):
    chunks.add([None] + ["green tea"] * 50)
    chunks.index("FULLTEXT")
    monkeypatch.delattr(index_contents, "_sample_of")
    assert chunks.search("coffee") == []
    monkeypatch.delattr(index_contents, "first_value")
    assert chunks.search("tea") == []


@pytest.mark.parametrize(
    ("command", "parts"),
    [
        ("CREATE INDEX FOR (n:A) ON (n.name, n.nmae)", ["`nmae`. Did you mean `name`?"]),
        ("CREATE INDEX $name FOR (n:A) ON (n.x, n.y)", ["`x`.", "`y`."]),
        ("CREATE FULLTEXT INDEX i FOR (n:A|B) ON EACH [n.name, n.title]", []),
        ("CREATE TEXT INDEX FOR (n:A) ON (n.size)", ["It takes strings, but `size` has INTEGER values."]),
        ("CREATE POINT INDEX FOR (n:A) ON (n.name)", ["It takes points, but `name` has STRING values."]),
        ("CREATE POINT INDEX FOR (n:A) ON (n.at)", []),
        ("CREATE INDEX FOR (n:A) ON (n.size)", []),
        ("CREATE CONSTRAINT FOR (n:A) REQUIRE n.key IS UNIQUE", []),
        ("CALL db.index.vector.createNodeIndex('i', 'A', 'name', 2, 'cosine')", ["leaves out 1 of 1 values"]),
    ],
)
def test_every_kind_of_new_index_is_checked(command, parts):
    with memoradb.open() as db:
        db.execute("CREATE (:A {name: 'a', size: 1, at: point({x: 1, y: 2})}), (:B {title: 'b'})")
        descriptions = said(db.execute(command, {"name": "i"}))
    assert all(part in description for part, description in zip(parts, descriptions, strict=True))


def test_a_large_label_is_only_sampled():
    with memoradb.open() as db:
        db.execute("UNWIND range(1, $count) AS i CREATE (:A {v: i})", {"count": 2 * SAMPLE_MAX})
        (description,) = said(db.execute("CREATE VECTOR INDEX FOR (n:A) ON (n.v)"))
    assert description.startswith("The index leaves out 1,000 of 1,000 sampled values.")


@pytest.mark.parametrize(
    ("kind", "options"),
    [
        ("FULLTEXT", ""),
        ("VECTOR", ""),
        ("VECTOR", THREE),
        ("VECTOR", "OPTIONS {indexConfig: {`vector.similarity_function`: 'euclidean'}}"),
    ],
)
def test_the_values_that_are_called_unsuitable_are_those_that_the_index_lacks(kind, options):
    values = ["a", ["a", "b"], 1, True, [], [1, 2], [1.0, 2, 3], [0, 0, 0], [nan, 1, 1], [inf, 1, 1], [True] * 3]
    values += [Vector((1, 2, 3)), Vector((0, 0, 0)), [1.0] * 5_000]
    with memoradb.open() as db:
        chunks = Chunks(db, "Nodes")
        chunks.add(values)
        chunks.index(kind, options=options)
        index = db.storage.store.indexes["i"]
        suitable = [slot for slot, value in enumerate(values) if unsuitable(index.definition, value) is None]
        assert suitable == sorted(index.contents())


@pytest.mark.parametrize(("kind", "query"), [("VECTOR", [1.0, 0.0]), ("FULLTEXT", "tea")])
def test_an_empty_index_suggests_a_similar_label_while_that_is_in_use(chunks, kind, query):
    chunks.db.execute("CREATE (:Chunks)-[:Chunks]->()")
    chunks.index(kind)
    what = "node has the label" if chunks.elements == "Nodes" else "relationship has the type"
    result = chunks.db.execute(
        f"MATCH {chunks.pattern.replace(':Chunk', '')} SEARCH e IN ({kind} INDEX i FOR $q LIMIT 1) RETURN e",
        {"q": query},
    )
    assert said(result) == [f"The index `i` is empty. No {what} `Chunk`. Did you mean `Chunks`?"]
    chunks.db.execute("MATCH (n) DETACH DELETE n")
    assert chunks.search(query) == []

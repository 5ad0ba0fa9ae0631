"""Every refusal on the page of differences from Neo4j says what to write instead, and that works."""

from dataclasses import dataclass
from pathlib import Path

import pytest

import memoradb
from memoradb.core.errors import MemoraDBError

PAGE = Path(__file__).parents[2] / "docs" / "memql" / "not-yet.md"


@dataclass(frozen=True)
class Refusal:
    """Statements that are refused, the words by which their errors name the replacement, and a use of it."""

    statements: tuple[str, ...]
    advice: str
    replacement: str


def refusal(*statements, advice, replacement):
    return Refusal(statements, advice, replacement)


ANALYZED = "CREATE FULLTEXT INDEX FOR (n:A) ON EACH [n.t] OPTIONS {indexConfig: {`fulltext.analyzer`: '%s'}}"
VECTOR_INDEX = "CREATE VECTOR INDEX FOR (n:%s) ON n.e OPTIONS {indexConfig: {`vector.dimensions`: 2}}"

LISTED = {
    "`UNION` after `NEXT`": [
        refusal(
            "RETURN 1 AS a NEXT RETURN a AS b UNION RETURN 2 AS b",
            advice="CALL (*) { ... UNION ... }",
            replacement="RETURN 1 AS a NEXT CALL (*) { RETURN a AS b UNION RETURN 2 AS b } RETURN b",
        )
    ],
    "`SHOW` with `TERMINATE`": [
        refusal(
            "SHOW TRANSACTIONS YIELD transactionId AS id TERMINATE TRANSACTIONS id",
            "SHOW INDEXES YIELD name WITH name RETURN name",
            "SHOW INDEXES YIELD name SHOW CONSTRAINTS YIELD type RETURN name",
            "SHOW DATABASES YIELD name UNWIND [1] AS i RETURN name",
            "MATCH (n) SHOW INDEXES",
            advice="two statements",
            replacement="SHOW INDEXES YIELD name WHERE name <> '' RETURN collect(name)",
        )
    ],
    "`uuid()`": [
        refusal(
            "RETURN uuid()",
            "RETURN 'a' IS :: UUID",
            "CREATE CONSTRAINT FOR (n:A) REQUIRE n.id IS :: UUID",
            advice="randomUUID",
            replacement="RETURN randomUUID() IS :: STRING",
        )
    ],
    "`cardinality(x)`": [
        refusal("RETURN cardinality([1])", advice="size(x)", replacement="RETURN size([1])"),
        refusal("RETURN cardinality({a: 1})", advice="size(keys(x))", replacement="RETURN size(keys({a: 1}))"),
    ],
    "the type name `INT64`": [
        refusal(
            "CREATE CONSTRAINT FOR (n:A) REQUIRE n.ids IS :: LIST<int64 NOT NULL>",
            "CREATE CONSTRAINT FOR (n:A) REQUIRE n.id IS :: INT64",
            "RETURN 1 IS :: INT64",
            advice="INTEGER",
            replacement="RETURN 1 IS :: INTEGER",
        )
    ],
    "interpolated strings": [
        refusal(
            "WITH 'Ada' AS name RETURN s\"Hello {name}\"",
            "WITH 'Ada' AS name RETURN size(s'Hello {name}')",
            advice="'Hello ' + name",
            replacement="WITH 'Ada' AS name RETURN 'Hello ' + name",
        )
    ],
    "map comprehensions": [
        refusal(
            "WITH {a: 1} AS m RETURN {k: v IN m WHERE v > 0 | k: v}",
            "RETURN {k: v IN properties({a: [1]}) | toUpper(k): v}",
            advice="apoc.map.fromPairs([k IN keys(m) WHERE",
            replacement="WITH {a: 1} AS m RETURN apoc.map.fromPairs([k IN keys(m) WHERE m[k] > 0 | [k, m[k]]])",
        )
    ],
    "the full-text analyzer": [refusal(ANALYZED % "cypher", advice="standard", replacement=ANALYZED % "standard")],
    "Neo4j's `ai.*`": [
        refusal(
            "RETURN ai.text.embed('a', 'OpenAI', {})",
            "CALL genai.vector.encodeBatch(['a'], 'OpenAI', {})",
            advice="ai.embedding",
            replacement="EXPLAIN RETURN ai.embedding('a')",  # running it needs a model
        ),
        refusal("CALL db.cdc.query('')", advice="change feed", replacement="CALL db.changes(0)"),
    ],
    "`CAST(x AS STRING)`": [
        refusal("RETURN CAST(1 AS STRING)", advice="toString(x)", replacement="RETURN toString(1)")
    ],
    "`toString` of a loop's variable": [
        refusal(
            "RETURN [x IN [[1]] | toString(x)]",
            "RETURN [x IN [1, {a: 1}] | toString(x)]",
            advice="UNWIND the list first",
            replacement="UNWIND [[1], {a: 1}] AS x RETURN collect(toString(x))",
        )
    ],
    "graph types": [
        refusal(
            "ALTER CURRENT GRAPH TYPE SET { (:Person => {name :: STRING}) }",
            advice="constraints",
            replacement="CREATE CONSTRAINT FOR (n:Person) REQUIRE n.name IS :: STRING",
        )
    ],
    "`EXCEPT`, `INTERSECT`": [
        refusal(
            "MATCH (n:A) RETURN n EXCEPT MATCH (n:B) RETURN n",
            advice="NOT EXISTS {",
            replacement="MATCH (n:A) WHERE NOT EXISTS { MATCH (n:B) } RETURN n",
        ),
        refusal(
            "MATCH (n:A) RETURN n.x AS x INTERSECT MATCH (n:B) RETURN n.x AS x",
            advice="EXISTS {",
            replacement="MATCH (n:A) WHERE EXISTS { MATCH (:B {x: n.x}) } RETURN n.x",
        ),
    ],
    "a vector index on several labels": [
        refusal(VECTOR_INDEX % "A|B", advice="an index for each", replacement=VECTOR_INDEX % "A")
    ],
    "vectors of other types": [
        refusal(
            "RETURN vector([1, 2], 2, INTEGER8)",
            "RETURN vector([1, 2], 2, FLOAT64)",
            advice="a list of numbers",
            replacement="RETURN vector([1, 2], 2, FLOAT32), vector.similarity.cosine([1, 2], [2, 1])",
        )
    ],
    "parts of [APOC]": [
        refusal("CALL apoc.trigger.add('a', 'b', {})", advice="change feed", replacement="CALL db.changes(0)"),
        refusal(
            "CALL apoc.export.json.all('a', {})",
            advice="apoc.convert.toJson",
            replacement="MATCH (n) RETURN apoc.convert.toJson(n)",
        ),
    ],
    "several graphs": [
        refusal("CREATE GRAPH other", advice="CREATE DATABASE", replacement="SHOW DATABASES")  # only a server has more
    ],
}
"""The refusals of each row of the page, by the start of its first cell."""

IN_OTHER_WORDS = ("parts of [APOC]", "several graphs")
"""The rows that do not have the words of their errors."""

HABITS = [
    refusal(
        "MATCH (p:P) RETURN date() - p.born",
        "MATCH (p:P) RETURN p.born - date('1990-01-01')",
        "RETURN datetime() - datetime('2020-01-01T00:00Z')",
        advice="duration.between",
        replacement="MATCH (p:P) RETURN duration.between(p.born, date()), duration.inDays(p.born, date()).days",
    ),
    refusal(
        "UNWIND [2, 1] AS x RETURN collect(x ORDER BY x)",
        "UNWIND [2, 1] AS x RETURN collect(DISTINCT {a: abs(x)} ORDER BY x DESC)",
        advice="WITH x ORDER BY",
        replacement="UNWIND [2, 1] AS x WITH x ORDER BY x RETURN collect(x)",
    ),
    refusal(
        "UNWIND [2, 1] AS x RETURN count(*) FILTER (WHERE x > 1)",
        "UNWIND [2, 1] AS x WITH 1 + sum(x) filter (where x > 1) AS s RETURN s",
        advice="count(CASE WHEN",
        replacement="UNWIND [2, 1] AS x RETURN count(CASE WHEN x > 1 THEN x END)",
    ),
]
"""What people write who know SQL. It is not Cypher, so the page does not list it."""

REFUSALS = [*(case for cases in LISTED.values() for case in cases), *HABITS]


@pytest.fixture
def db():
    with memoradb.open() as database:
        database.execute("CREATE (:P {born: date('2000-01-01')})")
        yield database


def rows_of_the_page():
    """Return the two cells of each row in the table of refusals."""
    section = PAGE.read_text(encoding="utf-8").partition("## Not supported yet")[2].partition("\n## ")[0]
    lines = [line for line in section.splitlines() if line.startswith("| ")]
    return [line.strip("| ").split(" | ") for line in lines[1:]]


def told(db, statement):
    with pytest.raises(MemoraDBError) as caught:
        db.execute(statement)
    return f"{caught.value.message} {caught.value.hint}"


def test_every_row_of_the_page_has_examples_whose_advice_is_that_of_the_page():
    rows = rows_of_the_page()
    assert len(rows) == len(LISTED)
    for (refused, instead), (start, cases) in zip(rows, LISTED.items(), strict=True):
        assert refused.startswith(start)
        if start not in IN_OTHER_WORDS:
            assert all(case.advice in instead.replace("`", "") for case in cases), start


@pytest.mark.parametrize(
    ("statement", "advice"), [(statement, case.advice) for case in REFUSALS for statement in case.statements]
)
def test_a_refusal_names_its_replacement(db, statement, advice):
    message = told(db, statement)
    assert advice in message
    assert "... are types" not in message  # a list of types does not say which one is meant


@pytest.mark.parametrize("case", REFUSALS, ids=lambda case: case.advice)
def test_a_replacement_runs(db, case):
    db.execute(case.replacement)


@pytest.mark.parametrize(
    "statement",
    [
        "RETURN s 'a'",
        "RETURN {a: 1 WHERE true}",
        "RETURN '{k: v IN m' | 1",
        "RETURN [1 ORDER BY 1]",
        "RETURN size(WHERE)",
        "RETURN 1 AS a show",
        "SHOW INDEXES YIELD RETURN name",
        "RETURN date() - 'a'",
    ],
)
def test_a_similar_mistake_gets_no_such_advice(db, statement):
    message = told(db, statement)
    assert not any(case.advice in message for case in REFUSALS)

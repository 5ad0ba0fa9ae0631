"""Every name of APOC has examples in ``functions.txt`` and ``procedures.txt``, or a test in this folder."""

import random
import re
import subprocess
import sys
from pathlib import Path

import pytest

from memoradb.core.errors import MemoraDBError
from memoradb.core.semantics import equivalence_key
from tests.campaigns import seeds

FOLDER = Path(__file__).parent
BOUND = "MATCH path = (ada {name: 'Ada'})-[knows:KNOWS]->(bo), (cy:Cook) WITH *, $endless AS q "
ENDLESS = {"endless": "CALL apoc.cypher.run(q, {q: q}) YIELD value RETURN value"}


def cases(file):
    lines = (line for line in (FOLDER / file).read_text("utf-8").splitlines() if line and not line.startswith("#"))
    return [pytest.param(*re.split(" (=>|!!) ", line), id=line.partition("(")[0]) for line in lines]


def typed(value):
    """Return a form in which 1, 1.0 and true differ, and the order of keys does not matter."""
    if isinstance(value, dict):
        return {key: typed(one) for key, one in value.items()}
    return [*map(typed, value)] if isinstance(value, (list, tuple)) else (type(value), equivalence_key(value))


@pytest.mark.parametrize(("call", "sign", "expected"), cases("functions.txt"))
def test_a_function_gives_its_value(people, call, sign, expected):
    if sign == "!!":
        with pytest.raises(MemoraDBError, match=re.escape(expected)):
            people.execute(f"{BOUND} RETURN apoc.{call}", ENDLESS)
    else:
        [(found, wanted)] = people.execute(f"{BOUND} RETURN apoc.{call} AS found, {expected} AS wanted", ENDLESS).rows
        assert typed(found) == typed(wanted)


@pytest.mark.parametrize(("call", "sign", "expected"), cases("procedures.txt"))
def test_a_procedure_gives_its_rows(people, call, sign, expected):
    transaction = people.begin()
    try:
        if sign == "!!":
            with pytest.raises(MemoraDBError, match=re.escape(expected)):
                transaction.execute(f"{BOUND} CALL apoc.{call}", ENDLESS)
        else:
            found = [[*row] for row in transaction.execute(f"{BOUND} CALL apoc.{call}", ENDLESS).rows]
            assert typed(found) == typed(people.execute(f"RETURN {expected}").rows[0][0])
    finally:
        transaction.rollback()


@pytest.mark.parametrize(
    ("call", "of_some", "of_none"),
    [
        ("apoc.agg.first(x)", 3, None),
        ("apoc.agg.last(DISTINCT x)", 2, None),
        ("apoc.agg.nth(x, -2)", 2, None),
        ("apoc.agg.slice(x, 1, 2)", [1, 2], []),
        ("apoc.agg.product(x)", 18, 0.0),
        ("apoc.agg.median(x)", 2.5, None),
        ("apoc.agg.median(CASE x WHEN 3 THEN 'a' ELSE x END)", 1.5, None),
        ("apoc.agg.slice(x, -1, 3)", [3, 1], []),
        ("apoc.agg.percentiles(x, [0.5, null, 1])", [2, None, 3], [None] * 5),
        ("apoc.agg.percentiles(CASE x WHEN 1 THEN 1.0 ELSE x END, [1])", [3.0], [None] * 5),
        ("size(keys(apoc.agg.statistics(x, [0.5, null])))", 7, 6),
        ("apoc.agg.maxItems(-x, x)", {"items": [-3, -3], "value": 3}, {"items": [], "value": None}),
        ("apoc.agg.minItems(x, x % 2, 1).items", [2], []),
        ("apoc.agg.statistics(x)['0.75'] + count(*)", 8, None),
        ("apoc.agg.graph([x])", {"nodes": [], "relationships": []}, {"nodes": [], "relationships": []}),
    ],
)
def test_an_aggregate_ignores_nulls_and_works_on_each_group(people, call, of_some, of_none):
    grouped = people.execute(f"UNWIND [1, 2] AS g UNWIND [null, 3, 1, 2, 3] AS x RETURN g, {call}").rows
    assert typed([row[1] for row in grouped]) == typed([of_some] * 2)
    assert typed(people.execute(f"UNWIND [] AS x RETURN {call}").rows[0][0]) == typed(of_none)


def test_a_graph_is_collected_from_paths(people):
    text = "MATCH p = ()-->() WITH apoc.agg.graph(p) AS g RETURN size(g.nodes), size(g.relationships)"
    assert tuple(people.execute(text).rows[0]) == (3, 3)


@pytest.mark.parametrize(
    "value", ["knows", "[knows, null]", "{a: [knows]}", "apoc.create.vRelationship(ada, 'R', {}, bo)"]
)
def test_a_collected_relationship_brings_its_ends(people, value):
    text = f"{BOUND} WITH {value} AS value WITH apoc.agg.graph(value) AS g"
    [found] = people.execute(f"{text} RETURN [n IN g.nodes | n.name], size(g.relationships)", ENDLESS).rows
    assert tuple(found) == (["Ada", "Bo"], 1)


def test_the_edit_distance_is_that_of_the_table(people):
    def by_table(a, b):
        row = list(range(len(b) + 1))
        for i, x in enumerate(a, 1):
            before, row = row, [i]
            for j, y in enumerate(b):
                row.append(min(row[j] + 1, before[j + 1] + 1, before[j] + (x != y)))
        return row[-1]

    chance = random.Random(1)
    pairs = [["".join(chance.choices("abc", k=chance.randrange(12))) for _ in "ab"] for _ in range(300)]
    found = people.execute("UNWIND $pairs AS p RETURN apoc.text.distance(p[0], p[1]) AS d", {"pairs": pairs})
    assert found.column("d") == [by_table(*pair) for pair in pairs]


ODD = {
    "STRING": [
        "''",
        "'a'",
        "'%'",
        "'['",
        "']['",
        "'`'",
        "'\\\\'",
        "'ms'",
        "'>'",
        "'KNOWS'",
        "'name'",
        "'{}'",
        "'é'",
        "'EEE z'",
        "'99999999999999999999'",
    ],
    "INTEGER": ["0", "1", "-1", "2", "-9223372036854775808", "9223372036854775807"],
    "FLOAT": ["0.5", "0.0 / 0.0", "1.0 / 0.0"],
    "BOOLEAN": ["true", "false"],
    "LIST": "[]|[null]|['a']|[1, 2]|[[]]|[[1, 2]]|[ada, bo]|[knows]|[path]|[{}]|[v]|[w]|[0.0 / 0.0]|[true, 'a']".split(
        "|"
    ),
    "MAP": [
        "{}",
        "{a: {b: 1}}",
        "{sample: 0, limit: 1, properties: 1, minLevel: [], standinNodes: [[ada]]}",
        "{a: [1]}",
    ],
    "NODE": ["ada", "bo", "v"],
    "RELATIONSHIP": ["knows", "w"],
    "PATH": ["path"],
    "ANY": ["null", "date()", "duration('P1D')", "point({x: 1, y: 2})", "time()"],
}


@seeds(quick=0, long=1, soak=50)
def test_odd_arguments_give_an_answer_or_an_error_of_ours(people, seeds):
    chance, every = random.Random(seeds[0]), [value for values in ODD.values() for value in values]
    start = f"{BOUND}, apoc.create.vNode([]) AS v, apoc.create.vRelationship(ada, 'R', {{}}, bo) AS w "
    for kind, name, signature in people.execute("CALL apoc.help('') YIELD type, name, signature").rows:
        inputs = signature[len(name) + 1 : signature.index(") ::")].split(", ")
        types = [re.search("[A-Z]{3,}", one)[0] for one in inputs if one]
        for _ in seeds:
            given = (
                chance.choice(ODD[x] if x in ODD and x != "ANY" and chance.random() < 0.9 else every) for x in types
            )
            call = f"{name}({', '.join(f'[{value}][0]' for value in given)})"
            transaction = people.begin()
            text = f"CALL {call} RETURN 1" if kind == "procedure" else f"RETURN {call}"
            try:
                found, message = transaction.execute(start + text, ENDLESS, timeout_ms=200).rows, ""
            except MemoraDBError as error:
                found, message = [], error.message
            assert not re.search("cannot use its arguments|slot=", message), call
            assert all(-(2**63) <= value < 2**63 for (value,) in found if type(value) is int), call
            transaction.rollback()


def test_every_name_has_a_test(people):
    text = "\n".join(path.read_text("utf-8") for path in FOLDER.glob("*.*") if path.is_file())
    tested = {*re.findall(r"(?m)(?:^|apoc\.)([\w.]+)\(", text)}
    names = people.execute("CALL apoc.help('')").column("name")
    assert len(names) > 250 and [name for name in names if name.removeprefix("apoc.") not in tested] == []


@pytest.mark.parametrize(
    ("statement", "advice"),
    [
        ("CALL apoc.load.csv('a')", "LOAD CSV"),
        ("CALL apoc.export.csv.all('a', {})", "memoradb export"),
        ("RETURN apoc.convert.toInteger('1')", "toInteger()"),
        ("RETURN apoc.text.joyn([], '')", "apoc.text.join"),
    ],
)
def test_a_name_that_is_not_built_is_refused_with_advice(people, statement, advice):
    with pytest.raises(MemoraDBError) as refused:
        people.execute(statement)
    assert advice in refused.value.hint


def test_the_names_are_loaded_on_first_use():
    program = (
        "import memoradb, sys; db = memoradb.open(); db.execute('CALL db.labels() YIELD label RETURN toUpper(label)');"
        "assert 'memoradb.memql.apoc' not in sys.modules; db.execute('RETURN APOC.VERSION()')"
    )
    subprocess.run([sys.executable, "-c", program], check=True)

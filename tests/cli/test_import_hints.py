"""Each hint of `memoradb import` is followed on the files that caused it, and gives the graph that it promises."""

import ast
import json
import re
import shlex
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path

import click
import pytest

import memoradb as package
from memoradb import bulk
from memoradb.bulk.hints import Use
from memoradb.cli import transfer
from tests.cli.command import memoradb

NODES = "MATCH (n) RETURN properties(n) ORDER BY id(n)"
LABELS = "MATCH (n) RETURN labels(n)[0] ORDER BY id(n)"
EDGES = (
    "MATCH (a)-[r]->(b) RETURN coalesce(a.name, a.id) + ' ' + type(r) + ' ' + coalesce(b.name, b.id) AS e ORDER BY e"
)
MONTHS = "MATCH (n) RETURN n.at.month"
PEOPLE = {"people.csv": "id,name\n1,Ana\n2,Bo\n3,Cy\n"}
PLACES = PEOPLE | {"cities.csv": "id,name\n1,Lund\n2,Ystad\n3,Visby\n"}
GRAPHML = '<graphml><key id="a"/><graph><node id="n0"><data key="a">Åsa</data></node></graph></graphml>'
SIMILAR = "MATCH (n) RETURN round(vector.similarity.cosine(n.embedding, [1, 0]), 1) ORDER BY id(n)"


@dataclass
class Hint:
    """Files, the hint that they cause, and what a query returns once the hint is followed."""

    files: dict[str, str | bytes]
    pattern: str
    """Matches the hint. Its groups are added to the first command, or replace it if they are a whole command."""
    expected: list[object]
    query: str = NODES
    arguments: str = ""
    """The first command's arguments; by default the files."""
    filled: list[tuple[str, str]] = field(default_factory=list)
    """What the reader puts in place of each placeholder, in order, or after an option that has no value."""
    replaces_arguments: bool = False
    existing: str = "RETURN 1"


COMMAND = r"\n  (memoradb .*)"
GUESS = r"with (--guess-links) makes"
VECTORS = r"vectors, add (.*)"
HINTS = {
    "a foreign key": Hint(PEOPLE | {"pets.csv": "name,person_id\nRex,2\n"}, GUESS, ["Rex HAS_PERSON Bo"], EDGES),
    "a foreign key with NULL in JSON": Hint(
        {
            "people.json": '[{"id": 1, "name": "Ana"}]',
            "pets.json": '[{"name": "Rex", "person_id": 1}, {"name": "Tom", "person_id": "NULL"}]',
        },
        GUESS,
        ["Rex"],
        "MATCH (p:Pets)-->(:People) RETURN p.name",
    ),
    "another key": Hint(
        PEOPLE | {"knows.csv": "from,to\nAna,Bo\nBo,Cy\n"}, GUESS, ["Ana KNOWS Bo", "Bo KNOWS Cy"], EDGES
    ),
    "an index": Hint(
        PEOPLE | {"knows.csv": "from,to\n1,2\n"},
        r"with (--index)",
        [["id"]],
        "SHOW INDEXES YIELD type, properties WHERE type = 'RANGE' RETURN properties",
    ),
    "a key that repeats": Hint(
        PEOPLE | {"pets.csv": "id,person_id\n1,2\n1,3\n"},
        r"start over with (.*)",
        [2],
        "MATCH (:Pets)-->() RETURN count(*)",
        "people.csv pets.csv --foreign-key OF=Pets.person_id:People",
    ),
    "unclear ends in two files": Hint(
        PLACES | {"lives_in.csv": "from,to\n1,2\n", "mayor.csv": "source,target\n3,2\n"},
        r'each LABEL, add (.*")',
        ["Ana LIVES_IN Ystad", "Visby MAYOR Bo"],
        EDGES,
        filled=[("LABEL", label) for label in ("People", "Cities", "Cities", "People")],
    ),
    "unclear ends of given relationships": Hint(
        PLACES | {"a.csv": "from,to\n1,2\n", "b.csv": "from,to\n3,2\n"},
        r'each LABEL, add (.*")',
        ["Ana IN Ystad", "Visby OF Bo"],
        EDGES,
        "people.csv cities.csv --relationships IN=a.csv --relationships OF=b.csv",
        [("LABEL", label) for label in ("People", "Cities", "Cities", "People")],
    ),
    "unclear ends among existing nodes": Hint(
        PEOPLE | {"in.csv": "from,to\n1,2\n"},
        r'each LABEL, add (.*")',
        ["Ana IN Lund"],
        EDGES,
        "people.csv in.csv --match City=City.id",
        [("LABEL", "People"), ("LABEL", "City")],
        existing="CREATE (:City {id: 2, name: 'Lund'})",
    ),
    "nodes that are an edge list": Hint(
        {"knows.csv": "source,target\nAna,Bo\n"}, r"for relationships, add (.*)", ["Ana KNOWS Bo"], EDGES
    ),
    "ends whose zeros differ": Hint(
        {"people.csv": "id,name\n001,Ana\n002,Bo\n", "knows.csv": "source,target\n1,2\n"},
        r"as nodes, add (.*)",
        ["Knows", "People", "People"],
        "MATCH (n) RETURN labels(n)[0] AS label ORDER BY label",
    ),
    "an edge list without a header": Hint(
        {"knows.csv": "1,2\n2,3\n"}, r"without one, add (.*)", [2], "MATCH ()-[:KNOWS]->() RETURN count(*)"
    ),
    "a header that looks like an edge": Hint(
        {"edges.csv": "1,2\n2,3\n3,2\n"}, r"header, pass (.*)", [{"1": 2, "2": 3}, {"1": 3, "2": 2}]
    ),
    "an edge list between existing nodes": Hint(
        {"knows.csv": "source,target\n1,2\n2,1\n"},
        r"use (--match [^)]*)",
        ["Ana KNOWS Bo", "Bo KNOWS Ana"],
        EDGES,
        filled=[("LABEL=LABEL.PROPERTY", "P=P.id")],
        existing="CREATE (:P {id: 1, name: 'Ana'}), (:P {id: 2, name: 'Bo'})",
    ),
    "NULL in an edge list of JSON": Hint(
        {"knows.json": '[{"source": "a", "target": "b"}, {"source": "b", "target": "NULL"}]'},
        r'(--null "NULL") makes',
        [{"id": "a"}, {"id": "b"}],
        arguments="knows.json --bad-tolerance 1",
    ),
    "ids of an edge list": Hint(
        {"knows.json": '[{"source": "1", "target": "1"}]'},
        r"; (--id-type string) stores",
        [{"id": "1"}],
        arguments="knows.json --no-guess-types",
    ),
    "a label in D3's JSON": Hint(
        {"g.json": '{"nodes": [{"id": 1}], "links": []}'}, r"\((--label) sets", ["P"], LABELS, filled=[("$", " P")]
    ),
    "a table in an object": Hint(
        {"shop.json": '{"name": "Shop", "orders": [{"a": 1}]}'}, r"as in (.*)", [{"a": 1}], replaces_arguments=True
    ),
    "a title": Hint({"t.csv": "Orders\nitem,kind\ntea,leaf\n"}, r"Pass (.*) if so", [{"item": "tea", "kind": "leaf"}]),
    "a delimiter": Hint(
        {"t.csv": "a b\nx y\n"},
        r"if ('.') separates .* (--delimiter)",
        [{"a": "x", "b": "y"}],
        filled=[("^(...) (.*)", r"\2 \1")],
    ),
    "an encoding": Hint(
        {"t.csv": "\n".join(("name", "Наташа", "")).encode("cp1251")},
        r"pass (--encoding):.*(cp1251) gives 'Наташа",
        [{"name": "Наташа"}],
    ),
    "an encoding of GraphML": Hint(
        {"g.graphml": GRAPHML.encode("cp1252")}, r"pass (--encoding)", [{"a": "Åsa"}], filled=[("$", " cp1252")]
    ),
    "spaces": Hint({"t.csv": "a,b\nx, y\n"}, r"(--trim) removes", [{"a": "x", "b": "y"}]),
    "wanted spaces": Hint({"t.csv": "a, b\nx, y\n"}, r"(--no-trim) keeps", [{"a": "x", "b": " y"}]),
    "line breaks": Hint(
        {"t.csv": 'a,b\nx,y\n"u\nv",w\n'},
        r"(--no-multiline-fields)",
        [0],
        "MATCH (n {a: 'u\\nv'}) RETURN count(*)",
        "t.csv --bad-tolerance 2",
    ),
    "guessed types": Hint({"t.csv": "a\n1\n"}, r"(--no-guess-types) keeps", [{"a": "1"}]),
    "a missing number": Hint(
        {"t.csv": "a,b\n1,x\nnone,y\n"},
        r"because of ('none');.* see (--null)",
        [{"a": 1, "b": "x"}, {"b": "y"}],
        filled=[("^(.*) (.*)", r"\2 \1")],
    ),
    "dates": Hint({"t.csv": "at\n3/4/2025\n"}, r"pass (--dates day-first)", [4], MONTHS),
    "dates in JSON": Hint({"t.json": '[{"at": "3/4/2025"}]'}, r"or (--dates month-first)", [3], MONTHS),
    "times in JSON": Hint({"t.json": '[{"at": "2020-02-05 00:00:00"}]'}, r"pass (--guess-types)", [2], MONTHS),
    "money in JSON": Hint({"t.json": '[{"sum": "$1,200.50"}]'}, r"pass (--guess-types)", [{"sum": 1200.5}]),
    "ids of GraphML": Hint({"g.graphml": GRAPHML}, r"(--id-property NAME)", [{"a": "Åsa", "NAME": "n0"}]),
    "ids of APOC": Hint({"g.csv": "_id,_labels\n7,:P\n"}, r"(--id-property NAME)", [{"NAME": "7"}]),
    "lists of pandas": Hint({"t.csv": 'a,embedding\nx,"[0.9, 0.0]"\ny,"[0.0, 0.1]"\n'}, VECTORS, [1.0, 0.5], SIMILAR),
    "arrays of NumPy": Hint(
        {"t.csv": 'a,embedding\nx,[0.9 0. ]\ny,"[0.e+00\n 1.e-01]"\n'}, VECTORS, [1.0, 0.5], SIMILAR
    ),
    "lists below a header with types": Hint({"t.csv": ':ID,embedding\n1,"[0.9,0]"\n'}, VECTORS, [1.0], SIMILAR),
    "lists of whole numbers": Hint({"t.csv": 'a,embedding\nx,"[9, 0]"\n'}, VECTORS, [1.0], SIMILAR),
    "an unknown ending": Hint({"t.data": "a\nx\n"}, r"as in (--format csv)", [{"a": "x"}]),
    "a script": Hint({"my graph.cypher": "CREATE ({a: 1});\n"}, COMMAND, [{"a": 1}]),
    "a script in a folder": Hint({"in/1.cql": "CREATE ({a: 1});\n"}, COMMAND, [{"a": 1}], arguments="in"),
    "a dump": Hint(
        {"neo4j.dump": b"DZV1\x00", "graph.json": '{"type": "node", "id": "0", "properties": {"a": 1}}\n'},
        COMMAND,
        [{"a": 1}],
        arguments="neo4j.dump",
    ),
    "too many bad rows": Hint(
        {"t.csv": "a:int\n1\nx\ny\n"},
        r"add (--bad-tolerance 2)",
        [{"a": 1}],
        arguments="t.csv --bad-tolerance 1",
    ),
}
OF_UPDATES = {"--update", "--append", "--name", "--keep-missing", "--delete-many", "--delete-links", "--retype"}
NOT_ADVICE = {"--array-delimiter", "--quote", "--foreign-key", "--bad-rows", "--dry-run", "--save-plan", *OF_UPDATES}
"""Options that messages name only as having no effect, or that test_import_update and test_import_plan follow."""


@pytest.fixture(autouse=True)
def _in_scratch(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(files):
    for name, text in files.items():
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_bytes(text.encode() if isinstance(text, str) else text)


def run(words: list[str], existing: str = "RETURN 1"):
    """Run a command as a shell would, on a database that a statement has prepared. Return its result and directory."""
    stdin = None
    if "<" in words:
        words, stdin = words[:-2], Path(words[-1]).read_text()
    data = words[words.index("--data") + 1]
    with package.open(data, durability="relaxed") as db:
        db.execute(existing)
    return memoradb(*words, stdin=stdin), data


def column(data: str, query: str) -> list[object]:
    with package.open(data) as db:
        return [row[0] for row in db.execute(query).rows]


def follow(hint: Hint) -> list[str]:
    """Cause a hint, and return the words of the command that it suggests."""
    write(hint.files)
    arguments = shlex.split(hint.arguments) or list(hint.files)
    first, _ = run(["import", "--data", "first", *arguments], hint.existing)
    said = f"{first.stderr}\n{first.exception}"
    found = re.search(hint.pattern, said)
    assert found, said
    advice = " ".join(found.groups())
    for placeholder, value in hint.filled:
        advice = re.sub(placeholder, value, advice, count=1)
    words = shlex.split(advice)
    if words[0] == "memoradb":
        return words[1:]
    return ["import", "--data", "second", *(() if hint.replaces_arguments else arguments), *words]


@pytest.mark.parametrize("name", HINTS)
def test_following_a_hint_gives_the_graph_that_it_promises(name):
    hint = HINTS[name]
    result, data = run(follow(hint), hint.existing)
    assert result.exit_code == 0, (result.output, result.exception)
    assert "no effect" not in result.stderr and "start over" not in result.stderr
    assert column(data, hint.query) == hint.expected


def test_every_option_that_a_message_names_is_followed_above(tmp_path, monkeypatch):
    spellings = {
        spelling: option.opts[0]
        for option in transfer.import_command.params
        if isinstance(option, click.Option)
        for spelling in (*option.opts, *option.secondary_opts)
    }
    named = set()
    for path in Path(bulk.__file__).parent.rglob("*.py"):
        for node in ast.walk(ast.parse(path.read_text("utf-8"))):
            if isinstance(node, ast.Call) and ast.unparse(node.func) == "Use":
                named.add(str(Use(getattr(node.args[0], "value", ""))))
    followed = set()
    for number, hint in enumerate(HINTS.values()):
        (tmp_path / str(number)).mkdir()
        monkeypatch.chdir(tmp_path / str(number))
        added = Counter(follow(hint)) - Counter(shlex.split(hint.arguments))
        followed.update(map(spellings.get, added))
    assert {spellings[name] for name in named & spellings.keys()} - NOT_ADVICE <= followed


@pytest.mark.parametrize(
    "value",
    [
        "2020-02-05",
        "2020-02-05 00:00:00",
        "2020-02-05 17:45",
        "2020-02-05T17:45:00.123",
        "2020-02-05 17:45:00+01",
        "2020-02-05 17:45:00Z",
        1580860800000,
    ],
)
@pytest.mark.parametrize("key", ["at", "ordered at"])
def test_the_advised_expression_converts_a_date_of_json(key, value):
    write({"t.json": json.dumps([{key: value}])})
    said = memoradb("import", "--data", "d", "t.json").stderr
    found = re.search(r"use (\w+\(.*?\))", said)
    assert found, said
    assert column("d", f"MATCH (n) WITH {found[1]} AS at RETURN [at.year, at.month, at.day]") == [[2020, 2, 5]]


def test_unclear_ends_below_a_header_with_roles_are_settled_in_the_header():
    write(PLACES | {"r.csv": "a:START_ID,b:END_ID\n1,2\n"})
    arguments = ("import", "--data", "d", "people.csv", "cities.csv", "r.csv")
    assert "write :START_ID(LABEL) and :END_ID(LABEL) in the header" in str(memoradb(*arguments).exception)
    write({"r.csv": "a:START_ID(People),b:END_ID(Cities)\n1,2\n"})
    assert memoradb(*arguments).exit_code == 0 and column("d", EDGES) == ["Ana R Ystad"]


def test_advised_vectors_are_found_by_a_vector_index():
    result, data = run(follow(HINTS["lists of pandas"]))
    assert "stay" not in result.stderr
    column(data, "CREATE VECTOR INDEX near FOR (n:T) ON n.embedding")
    assert column(data, "CALL db.index.vector.queryNodes('near', 1, [0, 1]) YIELD node RETURN node.a") == ["y"]


@pytest.mark.parametrize("other", ['"[0.1, 0.2, 0.3]"', "none", '"[""a"", ""b""]"'])
def test_a_column_that_is_not_all_equally_long_lists_of_numbers_gets_no_advice_on_vectors(other):
    write({"t.csv": f'a,embedding\nx,"[0.9, 0.0]"\ny,{other}\n'})
    assert "--vector" not in memoradb("import", "--data", "d", "t.csv").stderr


def test_a_value_that_is_no_vector_is_a_bad_row():
    write({"t.csv": 'a,e\nx,"[0.9, 0.0]"\ny,[0.1 0.2 ... 0.3]\nz,\n'})
    result = memoradb("import", "--data", "d", "t.csv", "--vector", "e", "--bad-tolerance", "1")
    assert result.exit_code == 0 and "t.csv:3: column `e`: NumPy has shortened" in result.stderr
    assert column("d", "MATCH (n) RETURN n.a") == ["x", "z"]

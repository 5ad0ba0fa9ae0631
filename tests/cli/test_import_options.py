"""Every option of `memoradb import` against every format: it changes the outcome, or a message says why not.

The options and formats come from the command itself, so a new one fails here until it has a trial or an input.
"""

import csv
import json
import shlex
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import click
import openpyxl
import pyarrow
import pyarrow.feather
import pyarrow.parquet
import pytest

import memoradb as package
from memoradb.bulk.files import file_groups
from memoradb.cli.transfer import FORMATS, import_command
from memoradb.sharing import bulk
from tests.bulk.graph_content import content
from tests.cli.command import memoradb

COLUMNS = ("id", "code", "name", "note", "born", "age", "embedding", "manager_id", "tags:string[]")
PEOPLE = [
    dict(zip(COLUMNS, ("1", "3", " Åsa ", "NULL", "3/4/2025", "30", "[0.5, 1.5]", "2", "a|b"), strict=True)),
    dict(zip(COLUMNS, ("2", "1", "Bo", "a\nb", "5/6/2025", "40", "[1.5, 0.5]", "3", "c"), strict=True)),
    dict(zip(COLUMNS, ("3", "2", "Cy", "c", "7/8/2025", "50", "[1.5, 2.5]", "2", "d"), strict=True)),
]
KNOWS = [
    {"source": "1", "target": "2", "other": "3"},
    {"source": "2", "target": "3", "other": "1"},
    {"source": "3", "target": "9", "other": "2"},  # a bad row, unless --match finds the node
]
TABLES = {"people": PEOPLE, "knows": KNOWS}


def write_csv(name, rows):
    with open(name, "w", newline="", encoding="utf-8") as file:
        csv.writer(file, lineterminator="\n").writerows([rows[0], *(row.values() for row in rows)])


def write_tables(ending, write):
    for name, rows in TABLES.items():
        write(f"{name}.{ending}", rows)
    return f"people.{ending} knows.{ending}"


def write_parquet(name, rows):
    pyarrow.parquet.write_table(pyarrow.Table.from_pylist(rows), name)


def write_arrow(name, rows):
    pyarrow.feather.write_feather(pyarrow.Table.from_pylist(rows), name)


def write_json(name, tree):
    Path(name).write_text(json.dumps(tree, ensure_ascii=False), "utf-8")
    return name


def write_workbook(name, rows):
    book = openpyxl.Workbook()
    book.active.title = Path(name).stem
    for row in [list(rows[0]), *(list(row.values()) for row in rows)]:
        book.active.append(row)
    book.save(name)


def write_apoc():
    records = [{"type": "node", "id": row["id"], "labels": ["People"], "properties": row} for row in PEOPLE]
    records += [{"type": "relationship", "label": "KNOWS", "start": r["source"], "end": r["target"]} for r in KNOWS]
    return write_json("graph.json", records)


def write_graphml():
    parts = [f'<key id="{name}" for="node"/>' for name in COLUMNS] + ["<graph>"]
    for row in PEOPLE:
        values = "".join(f'<data key="{name}">{value}</data>' for name, value in row.items())
        parts.append(f'<node id="{row["id"]}" labels="People">{values}</node>')
    parts += [f'<edge source="{row["source"]}" target="{row["target"]}"/>' for row in KNOWS]
    Path("graph.graphml").write_text(f"<graphml>{''.join(parts)}</graph></graphml>", "utf-8")
    return "graph.graphml"


def write_kuzu(ending, write):
    Path("export").mkdir()
    names = COLUMNS[:-1]
    write(f"export/People.{ending}", [{name: row[name] for name in names} for row in PEOPLE])
    write(f"export/KNOWS.{ending}", KNOWS)
    Path("export/schema.cypher").write_text(
        f"CREATE NODE TABLE People ({', '.join(f'{name} STRING' for name in names)}, PRIMARY KEY(id));\n"
        "CREATE REL TABLE KNOWS (FROM People TO People, other STRING);\n"
    )
    copies = (f'COPY {table} FROM "{table}.{ending}" (header=true);\n' for table in ("People", "KNOWS"))
    Path("export/copy.cypher").write_text("".join(copies))
    return "export"


INPUTS = {
    "CSV": ("csv", lambda: write_tables("csv", write_csv)),
    "workbook": ("csv", lambda: write_tables("xlsx", write_workbook)),
    "Kuzu's CSV": ("csv", lambda: write_kuzu("csv", write_csv)),
    "Kuzu's Parquet": ("parquet", lambda: write_kuzu("parquet", write_parquet)),
    "Parquet": ("parquet", lambda: write_tables("parquet", write_parquet)),
    "Arrow": ("arrow", lambda: write_tables("arrow", write_arrow)),
    "JSON tables": ("jsonl", lambda: write_tables("json", write_json)),
    "APOC's JSON": ("jsonl", write_apoc),
    "D3's JSON": ("jsonl", lambda: write_json("people.json", {"nodes": PEOPLE, "links": KNOWS})),
    "GraphML": ("graphml", write_graphml),
}
"""The format of each kind of input, and the function that writes it and returns its arguments."""

TRIALS = {
    "--nodes": ("", "--nodes Other={last}"),
    "--relationships": ("", "--relationships OTHER={last}"),
    "--key": ("", "--key People=code"),
    "--from": ("", "--from other"),
    "--to": ("", "--to other"),
    "--foreign-key": ("", "--foreign-key UNDER=People.manager_id:People"),
    "--guess-links": ("", "--guess-links"),
    "--index": ("", "--index"),
    "--dry-run": ("", "--dry-run"),
    "--save-plan": ("", "--save-plan plan.toml"),
    "--format": ("", "--format {other_format}"),
    "--label": ("", "--label Other"),
    "--delimiter": ("", "--delimiter ';'"),
    "--quote": ("", "--quote NONE"),
    "--array-delimiter": ("", "--array-delimiter '|'"),
    "--multiline-fields": ("--multiline-fields", "--no-multiline-fields"),
    "--encoding": ("", "--encoding latin-1"),
    "--guess-types": ("--no-guess-types", "--guess-types"),
    "--trim": ("--no-trim", "--trim"),
    "--skip-lines": ("", "--skip-lines 1"),
    "--null": ("", "--null NULL"),
    "--dates": ("", "--dates day-first"),
    "--vector": ("", "--vector embedding"),
    "--id-type": ("--id-property k --id-type string", "--id-property k --id-type integer"),
    "--id-property": ("", "--id-property k"),
    "--match": ("", "--match People=Old.id"),
    "--bad-rows": ("", "--bad-rows bad.csv"),
    "--bad-tolerance": ("", "--bad-tolerance 0"),
}
"""For each option, two commands that differ only in it. Every trial depends on --data, and tolerates bad rows."""
OF_PLACE = {"--data", "--url", "--token", "--token-file", "--user", "--ca-file"}
OF_SECOND_RUN = {
    "--resume",
    "--append",
    "--update",
    "--name",
    "--keep-missing",
    "--delete-many",
    "--delete-links",
    "--retype",
}
"""These do not depend on the format. ``test_import_update`` and ``test_resume`` try them."""

TEXT = {"--delimiter", "--quote", "--multiline-fields", "--skip-lines"}
LINKS = {"--key", "--from", "--to", "--foreign-key"}
PLANNING = {"--guess-links", "--index"}
KUZU = {*TEXT, *LINKS, *PLANNING, "--encoding", "--array-delimiter"}
WARNED = {
    "CSV": {"--encoding"},
    "workbook": {"--delimiter", "--quote", "--multiline-fields", "--encoding"},
    "Kuzu's CSV": KUZU,
    "Kuzu's Parquet": KUZU,
    "Parquet": {*TEXT, "--encoding"},
    "Arrow": {*TEXT, "--encoding"},
    "JSON tables": {*TEXT, "--encoding", "--array-delimiter"},
    "APOC's JSON": {*TEXT, *PLANNING, "--encoding", "--array-delimiter", "--match"},
    "D3's JSON": {*TEXT, *PLANNING, "--encoding", "--array-delimiter", "--match"},
    "GraphML": {*TEXT, *PLANNING, "--encoding", "--array-delimiter", "--match"},
}
"""The options that cannot apply, and get a warning. The inputs are UTF-8; ``test_text_readers`` has others."""
OF_TABLES = {*LINKS, "--nodes", "--relationships", "--save-plan"}
MAY_FAIL = {
    "Kuzu's CSV": {"--nodes", "--relationships", "--label", "--save-plan"},
    "Kuzu's Parquet": {"--nodes", "--relationships", "--label", "--save-plan"},
    "APOC's JSON": OF_TABLES,
    "D3's JSON": OF_TABLES,
    "GraphML": {*OF_TABLES, "--label"},
}
"""The options that ask for something that the input is not, so that an error is a right answer."""
MEANT_TO_FAIL = {"--format", "--bad-tolerance"}


@dataclass(frozen=True)
class Outcome:
    graph: object
    has_failed: bool
    has_report: bool


@pytest.fixture(autouse=True)
def _in_scratch(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def test_the_table_has_every_option_and_format():
    options = {option.opts[0] for option in import_command.params if isinstance(option, click.Option)}
    assert options == {*TRIALS, *OF_PLACE, *OF_SECOND_RUN}
    assert {form for form, _ in INPUTS.values()} == set(FORMATS) == set(file_groups.FORMATS.values())


@pytest.mark.parametrize("kind", INPUTS)
def test_every_option_is_obeyed_or_gets_a_warning(kind, monkeypatch):
    form, write = INPUTS[kind]
    sources, run_on = write(), bulk.run

    @cache
    def run(options: str) -> tuple[Outcome, str]:
        Path("bad.csv").unlink(missing_ok=True)
        other_format = "jsonl" if form == "graphml" else "graphml"
        words = shlex.split(options.format(last=sources.split()[-1], other_format=other_format))
        with package.open(None) as db:  # in memory, which makes hundreds of imports quick
            monkeypatch.setattr(bulk, "run", lambda _, *arguments: run_on(db, *arguments))
            db.execute("CREATE (:Old {id: '9'})")
            result = memoradb("import", "--data", "data", "--bad-tolerance", "1000", *sources.split(), *words)
            has_report = Path("bad.csv").exists()
            graph = content(db), db.execute("SHOW INDEXES YIELD name").rows
            return Outcome(graph, result.exit_code != 0, has_report), result.stderr

    assert not run("")[0].has_failed and "no effect" not in run("")[1]
    found, expected = {}, {}
    for option, (one, other) in TRIALS.items():
        (before, _), (after, said) = run(one), run(other)
        if f"{option[2:]} has no effect" in said:
            found[option] = "warned" if before == after else "warned, but obeyed"
        elif after.has_failed and option not in MAY_FAIL.get(kind, set()) | MEANT_TO_FAIL:
            found[option] = "refused"
        else:
            found[option] = "ignored" if before == after else "obeyed"
        expected[option] = "warned" if option in WARNED[kind] else "obeyed"
    assert found == expected


def imported(*arguments: str, query: str = "MATCH (n) RETURN properties(n) ORDER BY id(n)"):
    """Import through the holder of an open database, and return the messages and a query's first column."""
    with package.open("data", durability="relaxed") as db:
        result = memoradb("import", "--data", "data", *arguments)
        assert result.exit_code == 0, (result.output, result.exception)
        return result.stderr, [row[0] for row in db.execute(query).rows]


@pytest.mark.parametrize("kind", INPUTS)
def test_the_options_for_values_mean_the_same_in_every_format(kind):
    options = "--trim --null NULL --dates day-first --vector embedding --id-property k --id-type INTEGER"
    query = "MATCH (n {k: 1}) RETURN [n.name, n.note, toString(n.born), n.embedding = vector([0.5, 1.5], 2, FLOAT32)]"
    _, rows = imported(*INPUTS[kind][1]().split(), *options.split(), "--bad-tolerance", "1", query=query)
    assert rows == [["Åsa", None, "2025-04-03", True]]


@pytest.mark.parametrize(("ending", "write"), [("csv", write_csv), ("json", write_json), ("parquet", write_parquet)])
def test_a_number_can_stand_for_a_missing_value(ending, write):
    write(f"t.{ending}", [{"a": -999, "b": 0.5}, {"a": 1, "b": float("nan")}])
    assert imported(f"t.{ending}", "--null", "-999", "--null", "nan")[1] == [{"b": 0.5}, {"a": 1}]


@pytest.mark.parametrize(
    ("files", "options", "warning"),
    [
        ("people.csv", "--id-property k", "--id-property has no effect"),
        ("people.csv", "--id-type integer", "--id-type has no effect"),
        ("people.csv", "--vector missing", '--vector "missing" has no effect'),
        ("knows.csv", "--array-delimiter |", "--array-delimiter has no effect"),
        ("knows.csv", "--key source --relationships knows.csv", '--key "source" has no effect'),
        ("people.csv knows.csv", "--from KNOWS=source --from KNWOS=other", '--from "KNWOS=other" has no effect'),
        ("people.csv knows.csv", "--key People=id --key People=code", '--key "People=code" has no effect'),
        ("people.csv", "--match Old=Old.id", "--match has no effect"),
        ("knows.json", "--no-guess-types", "--no-guess-types does not apply"),
        ("graph.graphml", "--encoding utf-16", "--encoding has no effect"),
        ("graph.graphml", "--encoding unknown", "--encoding has no effect"),
        ("graph.json", "--array-delimiter long --match x=y.z", "--array-delimiter has no effect"),
        ("names.json", "--id-type integer", "--id-type does not apply"),
    ],
)
def test_an_option_that_finds_nothing_to_apply_to_gets_a_warning(files, options, warning):
    write_tables("csv", write_csv), write_tables("json", write_json), write_apoc(), write_graphml()
    write_json("names.json", [{"source": "Ana", "target": "1"}, {"source": "1", "target": "Bo"}])
    assert warning in imported(*files.split(), *options.split(), "--bad-tolerance", "9")[0]


def test_the_id_type_also_applies_to_a_plain_key_and_to_an_edge_list():
    Path("people.csv").write_text("id\n1\n")
    Path("edges.csv").write_text("source,target\n2,2\n")
    imported("people.csv", "--key", "id", "--id-type", "string")
    assert imported("edges.csv", "--id-type", "string")[1] == [{"id": "1"}, {"id": "2"}]


def test_dates_are_read_in_their_order_also_below_a_header_with_types():
    Path("t.csv").write_text(":ID,born:date,seen,age\n1,3/4/2025,5/6/2025,30\n")
    query = "MATCH (n) RETURN [n.born.month, n.seen.month, n.age]"
    assert imported("t.csv", "--dates", "day-first", query=query)[1] == [[4, 6, "30"]]


def test_guessing_leaves_a_declared_string_and_a_column_with_one_other_value():
    write_parquet("t.parquet", [{"zip:string": "1", "a": "1", "b": "1"}, {"zip:string": "2", "a": "2", "b": "x"}])
    assert imported("t.parquet", "--guess-types")[1][0] == {"zip": "1", "a": 1, "b": "1"}


def test_the_spellings_of_neo4j_s_import_tool_work():
    Path("header.csv").write_text("id:ID|name|town|tags:string[]\n", "cp1252")
    Path("part.csv").write_text('1| Åsa |""|a\tb\n', "cp1252")
    options = "--id-type=INTEGER --ignore-empty-strings --trim-strings=true --multiline-fields=false"
    options += " --delimiter=U+007C --array-delimiter=TAB --input-encoding=cp1252 --report-file bad.csv"
    said, rows = imported("--nodes=Person=header.csv,part.csv", *options.split())
    assert rows == [{"id": 1, "name": "Åsa", "tags": ["a", "b"]}]
    assert "no header" not in said and Path("bad.csv").exists()


def test_a_value_that_is_spelled_like_an_option_of_neo4j_stays_a_value():
    Path("t.csv").write_text("a,b\n--trim-strings,x\n")
    assert imported("t.csv", "--null", "--trim-strings")[1] == [{"b": "x"}]


@pytest.mark.parametrize("form", ["csv", "script.cypher", "neo4j.dump"])
def test_a_table_with_any_name_is_read_if_its_format_is_given(form):
    Path(f"t.{form}").write_text("a\nx\n")
    assert imported(f"t.{form}", "--format", "csv")[1] == [{"a": "x"}]


@pytest.mark.parametrize("switch", ["--skip-bad-relationships", "--skip-duplicate-nodes=true"])
def test_neo4j_s_switches_for_skipping_expect_bad_rows_within_the_tolerance(switch):
    Path("n.csv").write_text("id:ID,name\n1,first\n1,second\n")
    Path("r.csv").write_text(":START_ID,:END_ID,:TYPE\n1,9,R\n")
    files = "--nodes=n.csv", "--relationships=r.csv"
    assert imported(*files, switch, "--overwrite-destination=false")[1] == [{"id": "1", "name": "first"}]
    assert memoradb("import", "--data", "other", *files, "--bad-tolerance=0", switch).exit_code == 1


@pytest.mark.parametrize(
    ("word", "way"),
    [
        ("--overwrite-destination", "a new directory with --data"),
        ("neo4j", "leave it out: --data"),
    ],
)
def test_what_cannot_be_obeyed_of_neo4j_s_command_names_our_option(word, way):
    Path("n.csv").write_text("id:ID\n1\n")
    result = memoradb("import", "--data", "data", "--nodes=n.csv", word)
    assert result.exit_code == 2 and way in result.stderr


def test_json_suggests_null_for_a_text_among_numbers():
    Path("t.json").write_text('[{"age": 31, "name": "Ana"}, {"age": "none", "name": "none"}]')
    said, _ = imported("t.json")
    assert said.count("--null") == 1 and "`age` has the text 'none'" in said
    said, rows = imported("t.json", "--null", "none", "--append")
    assert "--null" not in said and rows[-1] == {}


def test_a_declared_timestamp_may_have_a_space_before_a_short_time():
    Path("t.csv").write_text("at:localdatetime\n2024-03-09 1745\n")
    assert imported("t.csv", query="MATCH (n) RETURN n.at.minute")[1] == [45]

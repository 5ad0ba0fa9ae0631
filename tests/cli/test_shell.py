"""The shell with piped input: statements, commands and recovery from errors."""

import io
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from memoradb import open as open_database
from memoradb.cli import shell as shell_module
from memoradb.core.errors import ConnectionLost
from tests.cli.command import memoradb
from tests.server.served import Served, serve


def shell(data: Path, script: str, *options: str, status: int = 0) -> tuple[str, str]:
    found = memoradb("shell", "--data", data, *options, stdin=script)
    assert found.exit_code == status, found.output
    return found.stdout, found.stderr


def test_statements_may_take_several_lines_and_several_stand_on_one(tmp_path: Path) -> None:
    out, _ = shell(tmp_path / "d", "CREATE (:A {x: 1});\nMATCH (n:A)\n  RETURN n.x\n  AS found; RETURN 'b;c' AS text;")
    assert "1 node created" in out
    assert "found" in out
    assert "b;c" in out


def test_the_last_statement_of_a_script_needs_no_semicolon(tmp_path: Path) -> None:
    out, _ = shell(tmp_path / "d", "RETURN 'last' AS x")
    assert "last" in out


def test_with_keep_going_an_error_shows_only_in_the_status(tmp_path: Path) -> None:
    out, errors = shell(tmp_path / "d", "RETURN nothing;\nRETURN 'after' AS x;", "--keep-going", status=1)
    assert "Undefined variable `nothing`" in errors
    assert "^^^^^^^" in errors
    assert "after" in out


def test_parameters_are_set_shown_and_forgotten(tmp_path: Path) -> None:
    script = ":param n 41\n:param who Ada Lovelace\n:params\nRETURN $n + 1 AS n, $who AS who;\n:clear\nRETURN $n;"
    out, errors = shell(tmp_path / "d", script, status=1)
    assert "$n = 41" in out
    assert "$who = 'Ada Lovelace'" in out
    assert "42" in out
    assert "Expected parameter: n" in errors


def test_help_lists_the_commands(tmp_path: Path) -> None:
    out, _ = shell(tmp_path / "d", ":help\n:quit\nRETURN 'never' AS x;")
    for word in (":param", ":begin", ":commit", ":rollback", ":quit"):
        assert word in out
    assert "never" not in out


def test_an_unknown_command_is_said(tmp_path: Path) -> None:
    _, errors = shell(tmp_path / "d", ":nonsense\n:param\n:commit", "--keep-going", status=1)
    assert "`:nonsense` is no command" in errors
    assert "No transaction is open" in errors


def test_a_transaction_is_committed_or_rolled_back(tmp_path: Path) -> None:
    script = """
        :begin
        CREATE (:T {n: 1});
        :commit
        :begin
        CREATE (:T {n: 2});
        :rollback
        MATCH (t:T) RETURN collect(t.n) AS kept;
        :begin
        CREATE (:T {n: 3});
    """
    out, errors = shell(tmp_path / "d", script, status=1)
    assert "[1]" in out
    assert "Line 9: The script ends before the :commit of this :begin." in errors
    assert "The open transaction was rolled back." in errors
    assert "[1]" in shell(tmp_path / "d", "MATCH (t:T) RETURN collect(t.n) AS kept;")[0]


def test_plans_are_printed(tmp_path: Path) -> None:
    out, _ = shell(tmp_path / "d", "EXPLAIN MATCH (n) RETURN n;")
    assert "Physical plan" in out


# --- blocks

Run = Callable[..., tuple[list[int], str]]
"""Runs a script with options. Returns the sorted ``n`` of all nodes afterwards, and the errors."""

NUMBERS = "MATCH (t) RETURN t.n AS n ORDER BY n"


@pytest.fixture(scope="module")
def served() -> Iterator[Served]:
    with serve() as found:
        yield found


@pytest.fixture(params=["directory", "http_url", "wire_url"])
def run(request: pytest.FixtureRequest, tmp_path: Path) -> Run:
    def run_script(script: str, *options: str, status: int = 1) -> tuple[list[int], str]:
        if request.param == "directory":
            found = memoradb("shell", "--data", tmp_path, *options, stdin=script)
            with open_database(tmp_path) as database:
                numbers = database.execute(NUMBERS).column("n")
        else:
            server = request.getfixturevalue("served")
            server.database.execute("MATCH (t) DETACH DELETE t")
            found = memoradb("shell", "--url", getattr(server, request.param), *options, stdin=script)
            numbers = server.database.execute(NUMBERS).column("n")
        assert found.exit_code == status, found.output
        return numbers, found.stderr

    return run_script


def script_with(fault: str, begin: str = ":begin", commit: str = ":commit") -> str:
    """Return a script that creates 1 to 5. Line 4, between 2 and 3 in the first of two blocks, is ``fault``."""
    one, two, three, four, five = (f"CREATE ({{n: {n}}});" for n in range(1, 6))
    return "\n".join([one, begin, two, fault, three, commit, four, begin, five, commit])


@pytest.mark.parametrize(
    "fault", ["RETURN $missing;", "RETURN 1 / 0;", "RETRUN 1;", ":param x => 1 / 0", ":nonsense it's", ":begin"]
)
def test_an_error_rolls_back_its_block_and_keep_going_goes_on_after_it(run: Run, fault: str) -> None:
    numbers, errors = run(script_with(fault), "--keep-going")
    assert numbers == [1, 4, 5]
    assert errors.count("Line ") == errors.count("Line 4: ") == 1
    assert "from line 2 was rolled back" in errors
    assert "up to line 6" in errors


@pytest.mark.parametrize("options", [[], ["--fail-fast"]])
def test_a_script_stops_at_the_first_error(run: Run, options: list[str]) -> None:
    numbers, errors = run(script_with("RETURN 1 / 0;"), *options)
    assert numbers == [1]
    assert errors.count("Line ") == errors.count("--keep-going") == 1
    assert run("MATCH (t) DELETE t; RETURN x; CREATE ({n: 2});", *options)[0] == []
    assert run(script_with("RETURN 1;"), *options, status=0)[0] == [1, 2, 3, 4, 5]


@pytest.mark.parametrize("ending", ["", ":quit\n:commit", "CREATE ({n: 3})", "RETURN 'a;\n:commit", "/*\n:commit"])
def test_a_script_that_ends_inside_a_block_fails(run: Run, ending: str) -> None:
    numbers, errors = run("CREATE ({n: 1});\n:begin\nCREATE ({n: 2});\n" + ending, "--keep-going")
    assert numbers == [1]
    assert "Line 2: The script ends before the :commit" in errors


def in_memory(script: str, monkeypatch: pytest.MonkeyPatch, database: Any, interactive: bool = False) -> list[int]:
    """Run a script to its end, or typed inputs that are separated by ``|``. Return the numbers of the nodes."""
    inputs = iter(script.split("|"))

    def read(prompt: str) -> str:
        if (text := next(inputs, None)) is None:
            raise EOFError
        return text

    monkeypatch.setattr(shell_module, "_read_line", read)
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(script.encode())))
    shell_module.Shell(database, interactive=interactive, fail_fast=None if interactive else False).run()
    return database.execute(NUMBERS).column("n")


@pytest.fixture
def db() -> Iterator[Any]:
    with open_database(None) as database:
        yield database


@pytest.mark.parametrize(
    ("begin", "commit"),
    [
        (":begin;", ":commit;"),
        ("BEGIN", "COMMIT"),
        ("begin;", "commit;"),
        ("BEGIN TRANSACTION;", "COMMIT TRANSACTION;"),
        ("  :BEGIN // it's a block", ":Commit /* done */"),
        ("/* a\ncomment */\n:begin", "// a comment\n:commit"),
        ("RETURN 0; :begin", "RETURN 0; :commit"),
    ],
)
@pytest.mark.parametrize("newline", ["\n", "\r\n"])
@pytest.mark.parametrize(("fault", "kept"), [("RETURN 1;", [1, 2, 3, 4, 5]), ("RETURN x;", [1, 4, 5])])
def test_the_spelling_of_a_block_changes_nothing(db, monkeypatch, begin, commit, newline, fault, kept) -> None:
    assert in_memory(script_with(fault, begin, commit).replace("\n", newline), monkeypatch, db) == kept


@pytest.mark.parametrize(
    ("script", "kept"),
    [
        ("\ufeff:begin\nCREATE ({n: 1});\nRETURN x;\n:commit", []),
        ("BEGIN; CREATE ({n: 1}); RETURN x; CREATE ({n: 2}); COMMIT; CREATE ({n: 3})", [3]),
        (":begin\nRETURN x;\nCREATE ({n: 1});\n:rollback\nCREATE ({n: 2});", [2]),
        (":begin now\nCREATE ({n: 1});\n:commit\nCREATE ({n: 2});", [2]),
        (":begin\nCREATE ({n: 1});\n:commit now\nCREATE ({n: 2});", [2]),
        (":commit\nCREATE ({n: 1});", [1]),
        ("CREATE ({n: 1})\n:begin\nCREATE ({n: 2});\nCREATE ({n: 3});\nRETURN x;\n:commit", []),
        (":begin\nCREATE ({n: 1});\nCREATE ({n: 2})\nCOMMIT\nCREATE ({n: 3});", [3]),
        (":param x => [1,\n:begin\nCREATE ({n: 1});\nCREATE ({n: 2});\nRETURN $x;\n:commit", []),
        (":begin\nRETURN x;\nRETURN '\n:commit\n';\nCREATE ({n: 1});\n:commit", []),
        ("CREATE (\n:commit\n{n: 1});\nWITH 2 AS\ncommit\nCREATE ({n: commit});", [1, 2]),
        (":param n => 1\n:param n => 1 / 0\nCREATE ({n: $n});", []),
        (":param {n: 1, m: 2}\n:param {n: 1 / 0, k: {m: 3}}\nCREATE ({n: $n});\nCREATE ({n: $m});", [2]),
        (":param n => 1\n:begin\nRETURN x;\n:param n => 2\n:commit\nCREATE ({n: $n});", []),
    ],
)
def test_a_mistake_commits_no_half_of_a_block_and_no_old_parameter(db, monkeypatch, script, kept) -> None:
    assert in_memory(script, monkeypatch, db) == kept


def test_a_block_whose_transaction_cannot_start_is_skipped(db, monkeypatch) -> None:
    def refuse(*_: object) -> None:
        raise ConnectionLost("The server is gone.")

    monkeypatch.setattr(type(db), "begin", refuse)
    assert in_memory(script_with("RETURN 1;"), monkeypatch, db) == [1, 4]


@pytest.mark.parametrize(
    ("typed", "kept"),
    [
        (":begin|CREATE ({n: 1});|RETURN x;|CREATE ({n: 2});|:commit", [1, 2]),
        (":begin\nCREATE ({n: 1});\nRETURN x;\nCREATE ({n: 2});\n:commit|CREATE ({n: 3});", [3]),
        ("CREATE ({n: 1}); RETURN x; MATCH (t) DELETE t;|CREATE ({n: 2});", [1, 2]),
        ("RETURN x;\n:begin\nCREATE ({n: 1});|CREATE ({n: 2});|:commit|CREATE ({n: 3});", [3]),
        (":begin|CREATE ({n: 1}); RETURN x;|CREATE ({n: 2});|:commit|CREATE ({n: 3});", [3]),
    ],
)
def test_a_typed_error_leaves_the_transaction_open_and_a_pasted_one_does_not(db, monkeypatch, typed, kept) -> None:
    assert in_memory(typed, monkeypatch, db, interactive=True) == kept


def test_errors_and_notes_name_the_line_of_the_script(run: Run) -> None:
    script = "// first\n\nCREATE (:A {n: 1}); MATCH (t:Nobody) RETURN t;\n"
    script += "/* two\nlines */ RETURN 1,\n\n  x;\n:commit\n// end"
    errors = run(script, "--keep-going")[1]
    assert "Note (line 3, column 30)" in errors
    assert "Line 7: Undefined variable `x`" in errors
    assert "Line 8: No transaction is open" in errors
    assert errors.count("Line ") == 2


def test_an_error_in_a_param_names_its_line_and_shows_only_what_was_written(run: Run) -> None:
    errors = run(":param x => 1 +\n:param y => [1,\n  z]", "--keep-going")[1]
    assert "Line 1: The expression of :param ends too early." in errors
    assert "Line 3: Undefined variable `z`" in errors
    assert "AS value" not in errors


# --- parameters


@pytest.mark.parametrize(
    ("command", "shown"),
    [
        (":param town => 'Lund';", "$town = 'Lund'"),
        (":param town=>'a;b' // it's a town", "$town = 'a;b'"),
        (":param town: 'Lu' + 'nd'", "$town = 'Lund'"),
        (":param `a ``b` => 1 + 1", "$a `b = 2"),
        (":param x =>\n  [1, // one\n\n 2]", "$x = [1, 2]"),
        (":param x => 'a\n:commit\n'", "$x = 'a\\n:commit\\n'"),
        (":param x => 1 /* a\ncomment */", "$x = 1"),
        (":param {a: 1,\n `b c`: {d: null}};", "$a = 1\n$b c = {'d': None}"),
        (":params {a: 1}\n:param a => $a + 1", "$a = 2"),
        (":param a => 1\n:param clear\n:param{b: 2}", "$b = 2"),
        (":param who O'Neil; // x", '$who = "O\'Neil; // x"'),
        (":param url http://a/*", "$url = 'http://a/*'"),
        (':param x {"a": [1, "=>"]}', "$x = {'a': [1, '=>']}"),
        (":param town 'Lund'", "$town = 'Lund'"),
        (":param town 'a;\\'b'; // a town", '$town = "a;\'b"'),
        (':param town "Lund";', "$town = 'Lund'"),
        (":param x ['a', toUpper('b')]", "$x = ['a', 'B']"),
        (":param x {a: 1}", "$x = {'a': 1}"),
        (":param x 1;", "$x = 1"),
        (":param x a => b", "$x = 'a => b'"),
    ],
)
@pytest.mark.parametrize("listing", [":params", ":param list"])
def test_each_form_of_param_sets_its_value(db, monkeypatch, capsys, command, shown, listing) -> None:
    in_memory(f"{command}\n{listing}", monkeypatch, db)
    assert capsys.readouterr() == (shown + "\n", "")


@pytest.mark.parametrize(
    "argument", ["x", "x =>;", "$x => 1", "x: => 1", "x => 1, 2", "{a: 1}.a", "{a: 1", "x => y", "x = 1"]
)
def test_a_param_that_is_not_valid_sets_nothing(db, monkeypatch, capsys, argument) -> None:
    in_memory(f":param {argument};\n:params", monkeypatch, db)
    out, errors = capsys.readouterr()
    assert not out
    assert errors.startswith("Line 1: ")


@pytest.mark.parametrize(
    "value",
    [
        "datetime('2024-03-09T17:45:00.123456789[Asia/Tokyo]')",
        "[date('2020-01-01'), duration('P1M'), localtime('10:00'), 1.0]",
        "{at: point({x: 1, y: 2}), v: vector([1, 2], 2, FLOAT32)}",
    ],
)
def test_a_parameter_keeps_the_type_of_its_expression(run: Run, value: str) -> None:
    script = f":param x => {value}\nFILTER $x = {value} CREATE ({{n: 1}});"
    assert run(script, status=0)[0] == [1]


EXPORT = """\
{begin}
CREATE RANGE INDEX towns FOR (t:Town) ON (t.n);
CREATE CONSTRAINT imported FOR (t:`UNIQUE IMPORT LABEL`) REQUIRE (t.`UNIQUE IMPORT ID`) IS UNIQUE;
{commit}
{wait}
{begin}
:param rows => [{{_id:7, properties:{{n:1, name:"L;u\\"nd]", since:date('0990-01-01')}}}},
  {{_id:8, properties:{{n:2}}}}]
UNWIND $rows AS row
CREATE (t:`UNIQUE IMPORT LABEL`{{`UNIQUE IMPORT ID`: row._id}}) SET t += row.properties SET t:Town;
{commit}
{begin}
UNWIND [{{start: {{_id:7}}, end: {{_id:8}}}}] AS row
MATCH (start:`UNIQUE IMPORT LABEL`{{`UNIQUE IMPORT ID`: row.start._id}})
MATCH (end:`UNIQUE IMPORT LABEL`{{`UNIQUE IMPORT ID`: row.end._id}})
CREATE (start)-[:ROAD]->(end) SET end.n = start.since.year;
{commit}
{begin}
MATCH (t:`UNIQUE IMPORT LABEL`) WITH t LIMIT 20000 REMOVE t:`UNIQUE IMPORT LABEL` REMOVE t.`UNIQUE IMPORT ID`;
{commit}
{begin}
DROP CONSTRAINT imported;
DROP INDEX towns;
{commit}
"""


@pytest.mark.parametrize(
    ("begin", "commit", "wait"),
    [(":begin", ":commit", "CALL db.awaitIndexes(300);"), ("BEGIN", "COMMIT", "SCHEMA AWAIT"), ("", "", "")],
)
def test_each_format_of_apocs_export_loads(run: Run, begin: str, commit: str, wait: str) -> None:
    assert run(EXPORT.format(begin=begin, commit=commit, wait=wait), "--fail-fast", status=0)[0] == [1, 990]


def test_a_commit_that_fails_says_that_its_block_was_rolled_back(run: Run) -> None:
    constraint = "CREATE CONSTRAINT once FOR (t:Once) REQUIRE t.n IS UNIQUE;"
    block = ":begin\nCREATE (:Once {n: 1}), (:Once {n: 1});\n:commit"
    numbers, errors = run(f"{constraint}\n{block}\nCREATE ({{n: 2}});\nDROP CONSTRAINT once;", "--keep-going")
    assert numbers == [2]
    assert errors.endswith("]\nThe transaction from line 2 was rolled back.\n")


def test_a_script_prints_an_identical_note_once(tmp_path: Path) -> None:
    _, errors = shell(tmp_path, "MATCH (n:A) RETURN n;\nMATCH (m:A) RETURN m;\nMATCH (n:B) RETURN n;")
    assert errors.count("`A`") == errors.count("`B`") == 1


@pytest.mark.parametrize("prefix", [":auto ", ":AUTO\n", ":auto // in batches\n"])
def test_a_statement_after_auto_runs(tmp_path: Path, prefix: str) -> None:
    batches = "UNWIND [1, 2] AS x\nCALL (x) { CREATE (:A {t: ';'}) } IN TRANSACTIONS;"
    out, _ = shell(tmp_path / "d", f"{prefix}{batches}\n{prefix}MATCH (a:A) RETURN 4200 + count(a) AS n")
    assert "4202" in out


def test_a_statement_after_auto_stays_in_its_block_and_names_its_line(tmp_path: Path) -> None:
    script = ":begin\n:auto CREATE (:A);\n:auto RETURN\nnothing;\n:commit\nMATCH (a:A) RETURN 4200 + count(a) AS n"
    out, errors = shell(tmp_path / "d", script, "--keep-going", status=1)
    assert "Line 4: Undefined variable" in errors
    assert "4200" in out

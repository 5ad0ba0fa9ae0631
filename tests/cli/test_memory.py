"""Each operation of the memory layer is a command."""

import json
import shlex
from pathlib import Path

import click
from rich.cells import cell_len

from memoradb.cli.memory_output import same_store, say_memory
from tests.cli.command import memoradb
from tests.windows.skips import not_on_windows


def test_what_one_command_stores_another_one_lists(tmp_path: Path) -> None:
    stored = memoradb(
        "memory", "store", "Ada moved to Lisbon", "--data", tmp_path, "--about", "Ada", "--about", "Lisbon",
        "--at", "2026-03-01", "--importance", "high", "--format", "json",
    )  # fmt: skip
    assert json.loads(stored.stdout)["status"] == "created"
    (found,) = map(json.loads, memoradb("memory", "recent", "--data", tmp_path, "--format", "json").stdout.splitlines())
    assert (found["content"], found["importance"], found["at"]) == ("Ada moved to Lisbon", 4, "2026-03-01T00:00:00Z")
    assert sorted(found["about"]) == ["Ada", "Lisbon"]
    table = memoradb("memory", "recent", "--data", tmp_path).stdout
    assert "Ada moved to Lisbon" in table and "speaker" not in table


def test_items_are_json_objects(tmp_path: Path) -> None:
    memoradb("memory", "store-all", '{"content": "[note] {1}"}', '{"content": "b", "type": "fact"}', "--data", tmp_path)
    listed = memoradb("memory", "recent", "--data", tmp_path, "--format", "json").stdout.splitlines()
    assert {json.loads(line)["content"] for line in listed} == {"[note] {1}", "b"}
    refused = memoradb("memory", "store-all", "b", "--data", tmp_path)
    assert refused.exit_code == 2 and "'b' is not a JSON object" in refused.stderr


def test_help_lists_operations_and_what_they_take() -> None:
    assert "Store a text as a memory." in memoradb("memory", "--help").stdout
    assert "[person|assistant|user]" in memoradb("memory", "store", "--help-all").stdout


def test_a_locked_memory_can_be_unlocked(tmp_path: Path) -> None:
    id = json.loads(memoradb("memory", "store", "Bo rows", "--data", tmp_path, "--format", "json").stdout)["id"]
    update = ("memory", "update", "--data", tmp_path, id)
    assert memoradb(*update, "--locked").exit_code == 0
    assert "is locked" in str(memoradb(*update, "Bo sails").exception)
    assert memoradb(*update, "--no-locked").exit_code == 0
    assert memoradb(*update, "Bo sails").exit_code == 0


def test_text_comes_from_standard_input_and_is_printed_harmlessly(tmp_path: Path) -> None:
    memoradb("memory", "store", "--data", tmp_path, "--speaker", "A\nB", stdin="\ufefftea \x1b[2J\nmilk\r\n")
    for arguments in (["recent"], ["recall", "-"]):
        shown = memoradb("memory", *arguments, "--data", tmp_path, stdin="tea").stdout
        assert shown.endswith("A\\u000aB\n  tea \\u001b[2J\n  milk\n")


def test_memories_fit_a_terminal(capsys, monkeypatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setattr("sys.stdout.isatty", lambda: True)
    say_memory(["id"], "茶" * 100 + "\tword" * 200)
    shown = click.unstyle(capsys.readouterr().out)
    assert max(map(cell_len, shown.splitlines())) == 80 and "(500" in shown


def test_the_policy_moves_with_an_export_and_cases_are_decided_in_the_terminal(tmp_path: Path) -> None:
    first, second = ("--data", tmp_path / "first"), ("--data", tmp_path / "second")
    memoradb("memory", "set-policy", "--proposed", *first)
    memoradb("memory", "store-all", '{"content": "Ada lives in Bonn"}', '{"content": "Ada lives in Rome"}', *first)
    assert "pending" in memoradb("memory", "store", "Bo rows", "--proposed", *first).stdout
    memoradb("memory", "export", tmp_path / "all.jsonl", *first)
    memoradb("memory", "import", tmp_path / "all.jsonl", *second)
    assert json.loads(memoradb("memory", "policy", "--format", "json", *second).stdout)["proposed"]
    assert 'One says "bonn"' in memoradb("memory", "review", *second).stdout
    assert "Waiting: 1." in memoradb("memory", "review", "--ask", *second, stdin="s\nr\n").stdout
    assert json.loads(memoradb("memory", "recent", "--format", "json", *second).stdout)["content"].endswith("Rome")


def test_stopping_the_record_of_questions_promises_no_undo(tmp_path: Path) -> None:
    assert memoradb("memory", "record-questions", "false", "--data", tmp_path).stdout == "recording: no\n"


@not_on_windows("the line is split as a POSIX shell would")
def test_a_suggested_undo_names_the_same_store(tmp_path: Path) -> None:
    data = tmp_path / "Ada's store"
    (tmp_path / "note.md").write_text("Bo sails")
    stored = memoradb("memory", "store", "Bo rows", "--data", data).stdout
    imported = memoradb("memory", "import", tmp_path / "note.md", "--data", data).stdout
    for line in (stored.split("`")[1], imported.partition("To undo the import: ")[2]):
        assert memoradb(*shlex.split(line)[1:]).exit_code == 0
    assert memoradb("memory", "list", "--data", data).stdout.startswith("No memories found.")


def test_a_suggested_command_shows_no_password() -> None:
    with click.Context(click.Command("store")) as context:
        context.params["url"] = "http://ada:se@cret@127.0.0.1:8080/db/team"
        assert shlex.split(same_store()) == ["--url", "http://127.0.0.1:8080/db/team"]

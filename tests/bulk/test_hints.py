"""A hint names an argument as the user's interface does, and a user's value stays as it is."""

import ast
import re
from pathlib import Path

import pytest

from memoradb import bulk
from memoradb.core.errors import TooManyBadRows
from tests.cli.command import memoradb as command

MODULES = {path: ast.parse(path.read_text("utf-8")) for path in Path(bulk.__file__).parent.rglob("*.py")}
VALUES = ["run --dry-run first", "--null x", "pass --no-trim", "bad_tolerance=3"]


@pytest.fixture(autouse=True)
def _in_scratch(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def refusal(db):
    with pytest.raises(TooManyBadRows) as raised:
        db.import_csv(nodes="t.csv", bad_tolerance=1)
    return str(raised.value)


@pytest.mark.parametrize("value", VALUES)
def test_a_value_that_looks_like_an_option_is_quoted_unaltered(db, value):
    Path("t.csv").write_text(f"a:int\n{value}\n{value}\n")
    in_python = refusal(db)
    in_command = str(command("import", "--data", "d", "t.csv", "--bad-tolerance", "1").exception)
    assert value in in_python and value in in_command
    assert "--" not in in_python.replace(value, "") and "--bad-tolerance" in in_command


def test_no_message_spells_out_an_option():
    for path, module in MODULES.items():
        docstrings = {node.value for node in ast.walk(module) if isinstance(node, ast.Expr)}
        texts = (node.value for node in ast.walk(module) if isinstance(node, ast.Constant) and node not in docstrings)
        spelled = [text for text in texts if isinstance(text, str) and re.search(r"(?<![\w-])--[a-z]{2}", text)]
        is_for_commands = path.name == "hints.py" or path.parent.name == "open_tables"  # it has no Python methods
        assert is_for_commands or all("memoradb " in text for text in spelled), (path.name, spelled)


def test_no_hint_is_written_before_its_interface_is_known():
    for path, module in MODULES.items():
        constants = (node for node in module.body if isinstance(node, ast.Assign | ast.AnnAssign))
        texts = (inner for node in constants for inner in ast.walk(node) if isinstance(inner, ast.JoinedStr))
        assert not [text for text in map(ast.unparse, texts) if "Use(" in text], path.name

"""Stored and client text is shown on a terminal, never executed by it."""

import json
import logging
import sys
from pathlib import Path

import pytest

from memoradb.cli.output import show
from memoradb.database import open_here
from memoradb.server.observing.log_queue import LogFormatter
from tests.cli.command import memoradb

CONTROLS = "\x1b\x07\x9b\x7f\x08\u202e"
TEXT = f"a{CONTROLS}z"


@pytest.mark.parametrize(
    "script",
    [
        "RETURN '@' AS `@`, ['@'], {`@`: 1}",
        "CREATE (n:`@` {`@`: '@'}) RETURN n",
        "EXPLAIN VERBOSE MATCH (`@`:`@`) RETURN `@`.`@`",
        "CREATE INDEX `@` FOR (n:`@`) ON (n.a); SHOW INDEXES",
        "RETURN `@`",
        "RETURN date('@')",
        ":@",
        ":param @ @\n:params",
    ],
)
def test_the_shell_escapes_control_characters(tmp_path: Path, script: str) -> None:
    found = memoradb("shell", "--data", tmp_path, stdin=script.replace("@", TEXT))
    assert "1b" in found.stdout + found.stderr
    assert not set(CONTROLS) & set(found.stdout + found.stderr)


def test_json_and_piped_csv_keep_the_value(capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch) -> None:
    with open_here(None) as database:
        result = database.execute("RETURN $t AS t", {"t": TEXT})
    show(result, "csv")
    assert capsys.readouterr().out == f"t\n{TEXT}\n"
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    show(result, "json")
    show(result, "csv")
    shown = capsys.readouterr().out
    assert json.loads(shown.splitlines()[0]) == {"t": TEXT}
    assert not set(CONTROLS) & set(shown)


def test_quoted_text_cannot_forge_a_log_record() -> None:
    assert LogFormatter().format(logging.makeLogRecord({"msg": "a\x1b\nERROR"})) == "a\\u001b\n  ERROR"

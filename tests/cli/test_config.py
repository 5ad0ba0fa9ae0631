"""Settings from a file, the environment and flags."""

import json
import re
from pathlib import Path

import pytest

from memoradb.core.errors import ConfigurationError, ForeignDirectory
from memoradb.server.config import ServerConfig
from memoradb.server.settings import SETTINGS, Settings
from tests.cli.command import memoradb

ROOT = Path(__file__).parents[2]


def test_a_flag_overrides_the_environment_which_overrides_the_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    file = tmp_path / "m.toml"
    file.write_text('http_port = 1\nwire_port = 1\nmcp_port = 1\ndata = "d"\nlog_statements = true\ntoken = "s3cret"')
    monkeypatch.delenv("MEMORADB_DATA", raising=False)
    monkeypatch.setenv("MEMORADB_CONFIG", str(file))
    monkeypatch.setenv("MEMORADB_HTTP_PORT", "2")
    monkeypatch.setenv("MEMORADB_WIRE_PORT", "2")
    text = memoradb("config", "--json", "--http-port", "8080", "--no-log-statements").stdout
    shown = json.loads(text)
    assert shown["http_port"] == {"value": 8080, "source": "flag --http-port"}
    assert shown["wire_port"] == {"value": 2, "source": "environment MEMORADB_WIRE_PORT"}
    assert shown["mcp_port"] == {"value": 1, "source": f"file {file}"}
    assert shown["host"]["source"] == "default"
    assert shown["data"]["value"] == str(tmp_path / "d")
    assert shown["log_statements"]["value"] is False
    assert "s3cret" not in text + memoradb("config").output


@pytest.mark.parametrize(
    ("content", "said"),
    [
        ("htp_port = 1", "Did you mean `http_port`"),
        ("[server]\nhost = 'a'", "Unknown setting `server`"),
        ("http_port = true", "must be an integer"),
        ("http_port = 70000", "between 0 and 65535"),
        ("grace_seconds = nan", "must be a number"),
        ("log_statements = 'maybe'", "true or false"),
        ("durability = 'fast'", "one of strict"),
        ("token = ''", "non-empty"),
        ("history = 'soon'", "soon"),
        ("host =", "cannot be read"),
    ],
)
def test_a_bad_file_is_an_error(tmp_path: Path, content: str, said: str) -> None:
    (tmp_path / "m.toml").write_text(content)
    assert said in str(memoradb("config", "--config", tmp_path / "m.toml").exception)


def test_a_misspelt_variable_or_flag_is_an_error_with_a_suggestion() -> None:
    with pytest.raises(ConfigurationError, match="Did you mean MEMORADB_TIMEOUT_MS"):
        Settings({}, {"MEMORADB_TIMEOUT": "1"})
    assert "--http-port" in memoradb("config", "--htp-port", "1").stderr


def test_variables_of_other_programs_change_nothing() -> None:
    others = ["MEMORADB_SERVICE_HOST", "MEMORADB_SERVICE_PORT", "MEMORADB_PORT", "MEMORADB_URL"]
    of_make = re.findall(r"MEMORADB_\w+", (ROOT / "Makefile").read_text())
    settings = Settings({}, dict.fromkeys(others + of_make, "1"))
    assert settings.ignored == others
    assert settings.server_config() == ServerConfig(bolt_port=7687)


def test_no_variable_of_the_manual_is_said_to_be_ignored() -> None:
    manual = "".join(page.read_text("utf-8") for page in (ROOT / "docs").rglob("*.md"))
    of_settings = {f"MEMORADB_{name.upper()}" for name in SETTINGS} | {"MEMORADB_CONFIG"}
    counterexamples = {"MEMORADB_TIMEOUT", "MEMORADB_SERVICE_HOST"}
    variables = set(re.findall(r"\bMEMORADB_[A-Z_]+", manual)) - of_settings - counterexamples
    assert "MEMORADB_SYNC_TOKEN" in variables
    assert Settings({}, dict.fromkeys(variables, "1")).ignored == []


def test_a_log_file_inside_the_database_is_refused(tmp_path: Path) -> None:
    no_ports = ("--http-port", "0", "--wire-port", "0", "--mcp-port", "0")
    found = memoradb("serve", "--data", tmp_path, "--log-file", tmp_path / "statements", *no_ports)
    assert isinstance(found.exception, ForeignDirectory)
    assert not list(tmp_path.iterdir())


def test_the_page_lists_every_setting_with_its_default() -> None:
    listed = re.findall(r"^\| `(\w+)` \| (.*?) ?\|", (ROOT / "docs/reference/settings.md").read_text(), re.MULTILINE)
    words = {"None": "", "True": "true", "False": "false"}
    assert listed == [(s.name, words.get(str(s.default), str(s.default))) for s in SETTINGS.values()]

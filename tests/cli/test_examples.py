"""The example commands in the server's startup banner."""

import os
import shlex
import sys
from pathlib import Path

import pytest

from memoradb.cli.examples import OF_ANY_GRAPH, OF_THE_SAMPLE, command, example_lines, token_in_shell
from memoradb.core.errors import ConfigurationError
from memoradb.server.config import ServerConfig
from memoradb.server.settings import Settings


@pytest.mark.skipif(sys.platform == "win32", reason="Windows gets lines for PowerShell")
def test_there_is_one_for_curl_the_command_line_and_python() -> None:
    curl, shell, python = example_lines(ServerConfig(), OF_ANY_GRAPH)
    assert curl.startswith("curl -s http://127.0.0.1:8080/query -d '")
    assert shlex.split(shell)[-4:] == ["query", "--url", "memoradb://127.0.0.1:7688", OF_ANY_GRAPH[1]]
    assert shlex.split(python)[1] == "-c"
    compile(shlex.split(python)[2], "example", "exec")


@pytest.mark.skipif(sys.platform != "win32", reason="only Windows gets lines for PowerShell")
def test_powershell_gets_a_call_operator_and_no_double_quotes(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "executable", r"Q:\Ada L\python.exe")
    post, shell, python = example_lines(ServerConfig(), OF_THE_SAMPLE, token_in_shell(None), needs_token=True)
    assert post.startswith("Invoke-RestMethod") and python.startswith("& 'Q:/Ada L/python.exe' -c ")
    assert '"' not in shell + python


def test_they_use_the_ports_that_are_open() -> None:
    assert example_lines(ServerConfig(http_port=0, wire_port=0), OF_THE_SAMPLE) == []
    lines = example_lines(ServerConfig(wire_port=0, http_port=81), OF_THE_SAMPLE)
    assert all("http://127.0.0.1:81" in line for line in lines)
    assert len(example_lines(ServerConfig(http_port=0), OF_THE_SAMPLE)) == 2


def test_they_carry_the_token_without_showing_it() -> None:
    lines = example_lines(ServerConfig(token="secret"), OF_ANY_GRAPH, token_in_shell(None), needs_token=True)
    assert not any("secret" in line for line in lines)
    assert ("$env:MEMORADB_TOKEN" if sys.platform == "win32" else "$MEMORADB_TOKEN") in lines[0]
    assert "MEMORADB_TOKEN" in lines[2]


def test_a_program_is_called_as_this_shell_finds_it(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    program = tmp_path / "bin" / ("thing.exe" if sys.platform == "win32" else "thing")
    program.parent.mkdir()
    program.write_text("#!/bin/sh\n")
    program.chmod(0o755)
    monkeypatch.setenv("PATH", "/nowhere")
    monkeypatch.chdir(tmp_path)
    assert command("thing", str(program)) == os.path.join("bin", program.name)
    monkeypatch.chdir(program.anchor)
    assert command("thing", str(program)) == str(program.relative_to(program.anchor))
    monkeypatch.setenv("PATH", str(program.parent))
    assert command("thing", str(program)) == "thing"
    assert command("python", sys.executable)


def read_token(file: str | None) -> str | None:
    return Settings({"token_file": file} if file else {}, os.environ).server_config().token


def test_a_token_comes_from_a_file_or_the_environment(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("MEMORADB_TOKEN", raising=False)
    assert read_token(None) is None
    monkeypatch.setenv("MEMORADB_TOKEN", "env")
    assert read_token(None) == "env"
    file = tmp_path / "token"
    file.write_text(" file \n")
    assert read_token(str(file)) == "file"
    file.write_text(" \n")
    with pytest.raises(ConfigurationError, match="is empty"):
        read_token(str(file))
    with pytest.raises(ConfigurationError, match="cannot be read"):
        read_token(str(tmp_path / "none"))

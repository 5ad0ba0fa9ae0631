"""``memoradb doctor`` on installations that work, and on each kind that does not."""

import json
import signal
import subprocess
import sys
from unittest.mock import MagicMock

import mcp.client.stdio  # noqa: F401 - it keeps the sys.stderr of its import, which must not be a command's stand-in
import pytest

import memoradb
from bench.assistants.knocking import delivered
from memoradb.assistants import doctor
from memoradb.assistants.install.clients import clients
from memoradb.clients.setup.entries import Document
from memoradb.core.extras import extra_hint
from memoradb.memory.embed.choice import SHORT_NAMES
from memoradb.memory.operations.embedding import Progress
from tests.cli.command import memoradb as cli
from tests.windows.skips import not_under_wine

from .installing import LAUNCH, install, install_first_release, put, snapshot


def checked(status):
    ran = cli("doctor")
    assert ran.exit_code == status, ran.output
    return ran.output


def replace(path, old, new):
    assert old in path.read_text("utf-8")
    put(path, path.read_text("utf-8").replace(old, new))


@not_under_wine("it has neither PowerShell nor sh")
def test_every_client_is_checked_without_a_trace_in_its_last_calls(home):
    known, store = clients(LAUNCH), home / "my store"
    install(*known, "--yes", "--capture", "--only", "~/a b", "--data", store)
    with memoradb.open(store) as database:
        database.memory.pin(database.memory.store("Ada likes tea.").id)
        position, report = database.storage.position, checked(0)
        assert report.count(": works, with") == report.count("never called") == len(known)
        assert report.count("capture is on; never gave a memory") == 13 and "/hooks" in report
        assert report.count("memoradb memory reembed") == 1
        event = b"\0--client=codex\0\0" + json.dumps({"hook_event_name": "SessionStart", "session_id": "1"}).encode()
        assert b"tea" in delivered(str(store), event)
        report = checked(0)
        assert report.count("never called") == len(known) and report.count("last gave a memory 20") == 1
        assert database.storage.position == position


@pytest.mark.parametrize(
    ("model", "unread", "advice"),
    [
        (None, 0.0, "by meaning too. Run `memoradb memory reembed english --data /store`."),
        ("english", 0.1, None),
        ("english", 0.6, "60% of the latest memories. Run `memoradb memory reembed multilingual --data /store`."),
        ("multilingual", 0.6, "also takes other models."),
    ],
)
def test_it_names_the_model_that_would_find_more(monkeypatch, model, unread, advice):
    monkeypatch.setenv("LANGUAGE", "en")
    monkeypatch.setattr(doctor, "has_embed_extra", lambda: True)
    name = model and f"{SHORT_NAMES[model]}@1"
    loading, opener = Progress(name, name, ready=False), MagicMock()
    opener().__enter__().memory.run.side_effect = [loading, Progress(name, name, unread=unread)]
    told = doctor._model_advice(opener, "/store")
    assert told.endswith(advice) if advice else told is None


def test_it_names_the_extra_that_a_model_needs(monkeypatch):
    monkeypatch.setattr(doctor, "has_embed_extra", lambda: False)
    assert doctor._model_advice(memoradb.open, "/store").endswith(f"needs an extra. {extra_hint('embed')}")


def test_it_counts_the_memories_that_wait_for_the_model(monkeypatch):
    monkeypatch.setattr(doctor, "MODEL_SECONDS", 0)
    opener = MagicMock()
    opener().__enter__().memory.run.return_value = Progress("a", "a", ready=False, waiting=1_200)
    assert "yet to embed: 1,200." in doctor._model_advice(opener, "/store")


def test_without_an_installation_it_says_how_to_make_one(home):
    assert "No assistant is set up. Run `memoradb install`" in checked(1)
    put(home / ".cursor/mcp.json", "{ invalid, but not ours")
    assert "Not set up: cursor." in checked(1) and len(snapshot()) == 1


@pytest.mark.parametrize(
    ("path", "old", "new", "told"),
    [
        (
            ".claude.json",
            '"command": "',
            '"command": "gone',
            "was moved or removed. Run `memoradb install claude-code`",
        ),
        (".claude.json", '"type"', "type", ".claude.json cannot be read"),
        (".claude.json", '"type"', '"disabled": true, "type"', "turned off"),
        (".claude.json", '"type"', '"env": {"MEMORADB_DATA": "other"}, "type"', "another store"),
        (".claude.json", '"command"', '"url"', "does not run `memoradb mcp`"),
        (".claude/settings.json", '"hooks": {', '"hooks": {,', "settings.json cannot be read"),
        (".claude/settings.json", '"hooks": {', '"other": {', "is missing"),
        (".claude/settings.json", '"hooks": {', '"disableAllHooks": true, "hooks": {', "turns all hooks off"),
        (".claude/settings.json", "SessionStart", "Other", "is outdated"),
    ],
)
def test_a_fault_in_a_file_is_named_with_advice(home, path, old, new, told):
    install("claude-code", "--yes", "--capture")
    replace(home / path, old, new)
    assert told in checked(1)


@pytest.mark.parametrize("name", [name for name, client in clients(LAUNCH).items() if client.switches])
def test_each_switch_that_turns_the_hooks_off_is_named(home, name):
    install(name, "--yes")
    for switch in clients(LAUNCH)[name].switches:
        installed = switch.path.read_text("utf-8") if switch.path.exists() else "{}"
        settings = Document(installed, switch.path.suffix)
        settings.set(switch.keys, ["other", "/memoradb/other.js"] if switch.off is None else not switch.off)
        assert not switch.is_off(settings.text)
        settings.set(switch.keys, ["other", "memoradb"] if switch.off is None else switch.off)
        put(switch.path, settings.text)
        assert f"`{'.'.join(switch.keys)}` in " in checked(1)
        put(switch.path, installed)


def test_the_first_release_is_told_to_install_again(home):
    install_first_release(home)
    assert "earlier version. Run `memoradb install claude-code`." in checked(1)


def test_a_server_that_fails_is_quoted(home):
    install("zed", "--yes", "--data", put(home / "store/memoradb.json", "damaged").parent)
    assert "The MCP server fails" in (report := checked(1)) and "memoradb.json" in report


def test_a_holder_of_another_version_has_to_be_restarted(home, monkeypatch):
    install("zed", "--yes", "--data", home / "store")
    monkeypatch.setattr(doctor, "__version__", "99")
    with memoradb.open(home / "store"):
        assert "Restart that program" in checked(1)


@pytest.mark.skipif(sys.platform != "linux", reason="Windows and macOS hide that a process is stopped")
def test_a_suspended_holder_is_named(home):
    install("zed", "--yes", "--data", home / "store")
    program = "import memoradb, sys; database = memoradb.open(sys.argv[1]); print(flush=True); input()"
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-c", program, home / "store"], **pipes) as holder:
        try:
            holder.stdout.readline()
            holder.send_signal(signal.SIGSTOP)
            assert f"process {holder.pid}" in (report := checked(1)) and "it is stopped" in report
        finally:
            holder.kill()


def test_an_installation_without_the_tool_events_is_upgraded(home):
    assert cli("install", "codex", "--yes").exit_code == 0
    path = home / ".codex/hooks.json"
    current = json.loads(path.read_text("utf-8"))
    path.write_text(
        json.dumps({"hooks": {name: current["hooks"][name] for name in ("SessionStart", "UserPromptSubmit")}})
    )
    assert "is outdated" in cli("doctor").output
    assert cli("install", "codex", "--yes").exit_code == 0
    assert json.loads(path.read_text("utf-8")) == current
    assert cli("install", "codex", "--yes", "--remove").exit_code == 0
    assert not path.exists() or "memoradb" not in path.read_text("utf-8")


def script(home, name, printed):
    """Put a program on the terminal's PATH."""
    if sys.platform == "win32":
        put(home / f"{name}.cmd", f"@echo {printed}\r\n")
    else:
        put(home / name, f"#!/bin/sh\necho {printed}\n").chmod(0o700)


def test_a_program_that_only_the_terminal_finds_is_a_problem(home):
    script(home, "my-memoradb", "")
    put(home / ".cursor/mcp.json", '{"mcpServers": {"memoradb": {"command": "my-memoradb", "args": ["mcp"]}}}')
    assert "on this terminal's PATH only" in checked(1)


def test_a_claude_code_that_drops_the_arguments_is_a_problem(home):
    script(home, "claude", "2.1.99")
    install("claude-code", "--yes")
    assert "claude update" in checked(1)


def test_a_key_that_only_the_terminal_has_is_a_problem_even_beside_a_holder(home, monkeypatch):
    monkeypatch.setenv("MEMORADB_KEY", "ab" * 32)
    install("zed", "--yes", "--data", home / "store")
    with memoradb.open(home / "store"):
        assert "without this terminal's variables" in (report := checked(1)) and "no key was given" in report


def test_a_key_command_is_found_without_the_terminal(home):
    script(home, "vaultkey", "ab" * 32)
    memoradb.open(home / "store").close()
    assert cli("encrypt", "--data", home / "store", "--key-command", "vaultkey").exit_code == 0
    install("zed", "--yes", "--data", home / "store")
    assert "zed: works" in checked(0)


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no mode for programs")
def test_a_script_is_run_as_its_client_runs_it(home, monkeypatch):
    monkeypatch.setattr(doctor.Doctor, "_serve", lambda *_: 0)
    install("cline", "--yes", "--data", home / "store")
    (home / "Documents/Cline/Hooks/UserPromptSubmit").chmod(0o600)
    with memoradb.open(home / "store"):
        assert "UserPromptSubmit, which cannot be started" in checked(1)


def test_without_an_assistant_a_failing_job_of_the_stores_holder_is_shown(home, monkeypatch):
    monkeypatch.setenv("MEMORADB_DATA", str(home / "served"))
    with memoradb.open(home / "served") as database:
        database.storage.background.failed("embedding", OSError("the model is away"))
        assert "the model is away" in checked(1)

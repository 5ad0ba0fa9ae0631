"""The MCP server, the hook, the installer and the window with ``--url``."""

import asyncio
import json
import os
import subprocess
import sys
from datetime import UTC, datetime
from pathlib import Path

import pytest

import memoradb
from memoradb.assistants.hook import command
from memoradb.assistants.hook.following import followed_scopes
from memoradb.assistants.hook.missed import capture_or_note
from memoradb.assistants.install.choices import Installation
from memoradb.assistants.installed import hooks_of, known_clients
from memoradb.clients.setup.launch import shell_words
from memoradb.core.errors import AuthenticationError, ConfigurationError
from memoradb.core.host.hook_folder import HookFolder
from memoradb.core.host.own_store import own_store
from memoradb.server.client.assistant import Remote
from memoradb.server.hook.capture import capture
from memoradb.server.hook.events import parse
from memoradb.sharing.leaving import dismiss
from tests.cli.command import memoradb as cli
from tests.ports import free_port
from tests.server.certificates import certify
from tests.server.served import serve
from tests.server.several_databases import several
from tests.waiting import eventually

from .installing import install, put
from .prompts import ASKED, CLAUDE, FACT, captured, transcript

SECRET = "the-secret"
PROJECT = "example.org/team/apollo"


@pytest.fixture
def served(home):
    with serve(token=SECRET) as served:
        served.database.memory.store(FACT)
        yield served
    dismiss(f"{own_store()}-remote")


@pytest.fixture
def options(served, tmp_path):
    (tmp_path / "token").write_text(f"{SECRET}\n")
    return ["--url", served.http_url, "--token-file", str(tmp_path / "token")]


@pytest.fixture
def repository(tmp_path):
    (git := tmp_path / "work" / ".git").mkdir(parents=True)
    (git / "HEAD").write_text("ref: refs/heads/main\n")
    (git / "config").write_text(f'[remote "origin"]\n\turl = https://{PROJECT}.git\n')
    return str(git.parent)


def test_the_hook_reminds_from_the_server_and_reports_a_missing_token_once(options, home, monkeypatch):
    monkeypatch.setenv("MEMORADB_HOOK_DEBUG", "1")
    monkeypatch.setattr(command, "ANSWER_SECONDS", 60)

    def hook(session, *flags):
        ran = cli("memory", "hook", *flags, stdin=json.dumps(CLAUDE | {"session_id": session, "prompt": ASKED}))
        assert ran.exit_code == 0
        return ran.output

    with memoradb.open(f"{own_store()}-remote"):
        assert FACT in hook("1", *options)
        assert hook("1", *options) == ""
        assert "cannot sign in" in hook("2", *options[:2]) and hook("2", *options[:2]) == ""
        assert "missing cannot be read" in hook("3", *options[:3], "missing")
        assert hook("4", "--url", f"http://127.0.0.1:{free_port()}") == ""
    assert not os.path.exists(own_store())


def test_the_hook_reaches_one_of_several_databases_over_tls(home, tmp_path, monkeypatch):
    monkeypatch.setattr(command, "ANSWER_SECONDS", 60)
    with (
        several(tmp_path / "all", "ada", "bo", tls=certify(tmp_path)) as served,
        memoradb.open(f"{own_store()}-remote"),
    ):
        url, trusted = served.config.http_url(), ["--ca-file", served.config.tls_certificate]
        with memoradb.connect(url, database="ada", ca_file=trusted[1]) as ada:
            ada.memory.store(FACT)

        def hook(name, *flags):
            return cli("memory", "hook", "--url", f"{url}/db/{name}", *flags, stdin=json.dumps(CLAUDE)).output

        assert hook("ada") == hook("bo", *trusted) == ""
        assert FACT in hook("ada", *trusted)


def test_the_hook_reads_the_transcript_and_the_project_on_its_own_machine(served, repository, tmp_path):
    path = transcript(tmp_path, {"type": "user", "message": {"content": "We deploy on Fridays."}})
    event = {"hook_event_name": "Stop", "session_id": "s", "transcript_path": path, "cwd": repository}
    line = [sys.executable, "-m", "memoradb", "memory", "hook", "--capture", "--url", served.http_url]
    done = subprocess.run(line, input=json.dumps(event).encode(), env=os.environ | {"MEMORADB_TOKEN": SECRET})
    assert done.returncode == 0
    eventually(lambda: captured(served.database) == ["We deploy on Fridays."])
    assert served.database.memory.concepts("captured")[0].project == PROJECT
    eventually(lambda: os.path.exists(f"{own_store()}-remote/memoradb.json"))  # so that it can be dismissed


def test_a_model_stores_on_the_server_in_the_project_of_its_folder(served, options, repository):
    from mcp import ClientSession, StdioServerParameters, stdio_client

    async def converse():
        started = StdioServerParameters(
            command=sys.executable, args=["-m", "memoradb", "mcp", *options], cwd=repository, env=dict(os.environ)
        )
        async with stdio_client(started) as streams, ClientSession(*streams) as session:
            await session.initialize()
            assert not (await session.call_tool("store_memory", {"content": "We deploy on Fridays."})).is_error
            assert FACT in (await session.call_tool("recall_memories", {"question": ASKED})).content[0].text
            assert "Memory" in (await session.read_resource("memoradb://schema")).contents[0].text
            assert FACT in (await session.get_prompt("memory_context", {"topic": ASKED})).messages[0].content.text
            refused = await session.call_tool("query", {"query": "CREATE ()"})
            assert refused.is_error

    asyncio.run(converse())
    found = served.database.memory.recall("deploy on Fridays")[0]
    assert found.project == PROJECT
    assert served.server.core.served.by_protocol.keys() == {"mcp"}


def test_an_installation_for_a_server_works_and_holds_no_token(options, home):
    assert cli("install", "claude-code", "--yes", "--capture", *options).exit_code == 0
    written = (home / ".claude.json").read_text() + (home / ".claude/settings.json").read_text()
    assert options[1] in written and SECRET not in written
    assert "Up to date" in cli("install", "claude-code", "--yes", "--capture", *options).output
    assert f"works, with {options[1]}" in cli("doctor").output
    assert "Removed" in cli("install", "claude-code", "--yes", "--remove").output
    assert not (home / ".claude/settings.json").exists() and not os.path.exists(own_store())


@pytest.mark.parametrize(
    ("rights", "captures"), [(["--read-only"], False), (["--read-space", "team"], False), (["--space", "ada"], True)]
)
def test_capture_is_on_only_with_a_token_that_may_write(home, tmp_path, rights, captures):
    with serve(path=tmp_path / "data") as served:
        (tmp_path / "token").write_text(cli("token", "add", "ada", *rights, "--data", tmp_path / "data").stdout)
        position = served.database.storage.position
        options = ["--url", served.http_url, "--token-file", tmp_path / "token"]
        output = cli("install", "claude-code", "--yes", "--capture", *options).output
        assert served.database.storage.position == position
    assert ("--capture" in (home / ".claude/settings.json").read_text()) == captures
    assert ("On: the tools; reminders; capture." in output) == captures != ("claude-code may only read" in output)


@pytest.fixture
def writing(home, tmp_path):
    """Install with capture and following. Return a function that puts a token with other rights into the file."""

    def replace_token(name, *rights):
        (tmp_path / "token").write_text(cli("token", "add", name, *rights, "--data", tmp_path / "data").stdout)

    with serve(path=tmp_path / "data") as served:
        replace_token("writer", "--space", "ada")
        options = ["--url", served.http_url, "--token-file", tmp_path / "token"]
        install("claude-code", "--yes", "--capture", "--follow", *options)
        yield replace_token
    dismiss(f"{own_store()}-remote")


@pytest.mark.parametrize("options", [[], ["--no-follow"]])
def test_a_token_that_only_reads_ends_following(writing, options):
    assert followed_scopes()
    writing("reader", "--read-only")
    assert "no longer followed" in (output := install("claude-code", "--yes", *options))
    assert "On: the tools; reminders.\n" in output and "peanuts" not in output
    assert "a token that may write" in install("claude-code", "--yes", "--follow", status=2)
    assert not followed_scopes()


def test_a_wrong_token_turns_nothing_off(writing, tmp_path):
    (tmp_path / "token").write_text("revoked")
    assert "cannot capture" not in install("claude-code", "--yes", status=1)
    assert followed_scopes() and Installation().choices["claude-code"].captures


def test_the_doctor_tells_of_a_token_that_can_no_longer_capture(writing, home, tmp_path):
    writing("reader", "--read-only")
    assert "only read" in (ran := cli("doctor")).output and ran.exit_code == 1

    path = transcript(tmp_path, {"type": "user", "message": {"content": "We deploy on Fridays."}})
    event = {"hook_event_name": "Stop", "session_id": "s", "transcript_path": path, "cwd": str(tmp_path)}
    hook = next(hook.words for hook in hooks_of(known_clients()["claude-code"]) if "--capture" in hook.words)
    subprocess.run(hook, input=json.dumps(event).encode(), check=True)
    folder = HookFolder(f"{own_store()}-remote")
    eventually(lambda: "may only read" in (folder.capture_problem() or ""))

    install("claude-code", "--yes")
    assert not folder.missed() and cli("doctor").exit_code == 0


def test_the_undo_of_the_installers_import_works_as_printed(served, options, home):
    put(home / ".claude/CLAUDE.md", "Indent with tabs.")
    undo = install("claude-code", "--yes", "--import", *options).partition("To undo the import: memoradb ")[2]
    assert [source.memories for source in served.database.memory.sources()] == [1]
    assert cli(*shell_words(undo.splitlines()[0])).exit_code == 0
    assert [source.memories for source in served.database.memory.sources()] == [0]


def test_the_installer_changes_nothing_without_a_valid_token(options, home):
    error = cli("install", "cursor", "--yes", *options[:2]).exception
    assert isinstance(error, AuthenticationError) and "--token-file" in error.hint
    assert not home.exists()


def test_the_doctor_says_how_to_replace_a_token_that_is_refused(options, home):
    assert cli("install", "cursor", "--yes", *options).exit_code == 0
    Path(options[options.index("--token-file") + 1]).write_text("another")
    report = cli("doctor")
    assert report.exit_code == 1 and f"{options[1]} refuses" in report.output and options[3] in report.output


def test_the_window_command_leads_to_the_servers_window(served, options):
    link = cli("window", "--no-browser", *options).output.splitlines()[1].strip()
    assert served.request("GET", link.removeprefix(served.http_url)).status == 303


@pytest.mark.parametrize("url", ["memoradb://127.0.0.1:1", "http://127.0.0.1:1/?token=a", "http://a:b@127.0.0.1:1"])
def test_an_address_is_http_and_has_no_secret(url):
    assert isinstance(cli("window", "--url", url).exception, ConfigurationError)


def test_colleagues_capture_into_the_spaces_of_their_tokens(tmp_path):
    said = [{"type": "user", "uuid": "u1", "message": {"content": "We deploy on Fridays."}}]
    said.append({"type": "assistant", "message": {"content": "Noted. " * 40, "stop_reason": "end_turn"}})
    event = {"hook_event_name": "Stop", "session_id": "s", "transcript_path": transcript(tmp_path, *said)}
    with serve(path=tmp_path / "data") as served:
        for name in ("ada", "bo"):
            token = cli("token", "add", name, "--space", name, "--data", tmp_path / "data").stdout.strip()
            with Remote(served.http_url).connect(token) as database:
                for _ in range(2):
                    capture(database, parse(f"\0--url={served.http_url}\0\0{json.dumps(event)}".encode()))
        rows = served.database.execute("MATCH (m:Memory) RETURN m.space, count(*) ORDER BY m.space").rows
        assert list(map(tuple, rows)) == [("ada", 2), ("bo", 2)]
        sessions = served.database.execute("MATCH (s:Session {turn: 'u1'}) RETURN s.id ORDER BY s.id").column("s.id")
        assert sessions == ["captured:s in ada", "captured:s in bo"]


@pytest.mark.parametrize("has_times", [True, False])
def test_turns_go_only_to_the_space_that_the_token_file_led_to_when_they_were_said(tmp_path, home, has_times):
    path, token_file = put(home / ".cursor/projects/work/agent-transcripts/s.jsonl", ""), tmp_path / "token"
    store = f"{own_store()}-remote"

    def say(text):
        with path.open("a") as file:
            for role, said in (("user", text), ("assistant", f"Noted: {text}")):
                timed = {"type": role, "uuid": said, "timestamp": datetime.now(UTC).isoformat()}
                print(json.dumps((timed if has_times else {"role": role}) | {"message": {"content": said}}), file=file)
        fields = {"hook_event_name": "Stop", "session_id": "s", "transcript_path": str(path)}
        event = parse(json.dumps(fields).encode())._replace(remote=(served.http_url, str(token_file), ""))
        capture_or_note(event, store)

    with serve(path=tmp_path / "data") as served:
        for number, (name, space) in enumerate(
            [("first", "ada"), ("renewed", "ada"), ("ours", "team"), ("back", "ada")]
        ):
            token_file.write_text(cli("token", "add", name, "--space", space, "--data", tmp_path / "data").stdout)
            os.utime(token_file, (number, number))
            say(name)
            cli("token", "revoke", name, "--data", tmp_path / "data")
            with pytest.raises(AuthenticationError) as refused:
                say(f"after {name}")
            assert refused.value.message in HookFolder(store).capture_problem()
        rows = served.database.execute("MATCH (m:Memory {speaker: 'user'}) RETURN m.space, m.content").rows
    assert sorted(rows) == [*(("ada", text) for text in ("after first", "back", "first", "renewed")), ("team", "ours")]


def test_the_memory_commands_take_the_same_options(options):
    assert FACT in cli("memory", "recall", ASKED, *options).output

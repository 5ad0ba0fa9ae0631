"""Installing again keeps every choice that is not given anew."""

import json
import os
import random
from datetime import UTC, datetime
from functools import partial
from itertools import pairwise
from pathlib import Path

import pytest

import memoradb
from memoradb.assistants.hook import command as hook
from memoradb.assistants.hook.following import Consent, followed_scopes
from memoradb.assistants.hook.missed import capture_or_note
from memoradb.assistants.install.choices import Access, Installation
from memoradb.assistants.install.clients import clients
from memoradb.assistants.installed import command_in, hooks_of, known_clients, server_entry
from memoradb.cli import install as command
from memoradb.clients.registry import ASSISTANTS
from memoradb.clients.setup import files
from memoradb.clients.setup.launch import Launch
from memoradb.core.host.capture_scope import Scope
from memoradb.core.host.hook_folder import HookFolder
from memoradb.core.host.own_store import own_store
from memoradb.core.host.person import given_name
from memoradb.core.spaces import bound_to
from memoradb.server.client.assistant import Remote
from memoradb.server.hook.events import parse
from tests.assistants.installing import answering, install, put, snapshot
from tests.cli.command import memoradb as cli

pytestmark = pytest.mark.usefixtures("home")


@pytest.fixture(autouse=True)
def quick(home, monkeypatch):
    home.mkdir(exist_ok=True)
    monkeypatch.chdir(home)
    monkeypatch.setattr(command, "_compile_package", lambda: None)
    monkeypatch.setattr(hook, "start_background", lambda *_: None)


def written(name):
    """Return the options in an assistant's files: those of its server, and those of the hooks that capture."""
    client = known_clients()[name]
    server = command_in(server_entry(client.files[0]))
    capturing = [hook.words for hook in hooks_of(client) if "--capture" in hook.words]
    found = {pair for pair in pairwise(server) if pair[0] in ("--data", "--url", "--space", "--read-space")}
    for words in capturing:
        folders = (pair for pair in pairwise(words) if pair[0] in ("--only", "--except"))
        found |= {("--capture",), *((option, os.path.normpath(folder)) for option, folder in folders)}
    return found


def words_of(options):
    return [word for option in options for word in option]


@pytest.mark.parametrize("name", ASSISTANTS)
def test_no_limit_widens_unless_an_option_says_so(home, name):
    chance = random.Random(name)
    folders = [("--only", "my work"), ("--except", "my work/it's secret"), ("--except", "clients/*")]
    possible = [("--capture",), ("--space", "work"), ("--read-space", "team"), ("--data", str(home / "a store"))]
    possible += [("--name", "Ada L")]
    possible += [(option, str(home / folder)) for option, folder in folders]
    for _ in range(2):
        first = [option for option in possible if chance.random() < 0.7]
        if ("--read-space", "team") in first:  # alone, it would leave nowhere to capture
            first = list(dict.fromkeys([*first, ("--space", "work")]))
        install(name, "--yes", "--reset", *words_of(first))
        before = snapshot()
        output = install(name, "--yes", *words_of(option for option in first if chance.random() < 0.4))
        assert snapshot() == before
        named = {option for option in first if option[0] == "--name"}
        first = [option for option in first if option not in named]
        assert all(option[0] in output for option in first if option != ("--capture",))
        assert all(f"spaces: {value}" in output and given_name() == value for _, value in named)

        added = ("--except", str(home / "later"))
        install(name, "--yes", "--no-capture", *added)
        access = {option for option in first if option[0] in ("--data", "--space", "--read-space")}
        assert written(name) == access
        expected = {*first, added, ("--capture",)}
        install(name, "--yes", "--capture")
        assert written(name) == (expected if known_clients()[name].has_hook else access)

    newcomer = "codex" if name == "gemini" else "gemini"
    install(newcomer, "--yes", "--capture")
    assert written(newcomer) == expected


def test_an_assistant_that_only_reads_does_not_capture_beside_one_that_does():
    assert "cannot capture" not in install("codex", "--yes", "--read-space", "team")
    install("gemini", "--yes", "--reset")
    output = install("codex", "gemini", "--yes", "--capture")
    assert written("codex") == {("--read-space", "team")} and written("gemini") == {("--capture",)}
    assert "codex may only read" in output and "capture in gemini" in output and "(--capture)" not in output


@pytest.mark.parametrize("option", ["--import", "--follow"])
def test_an_assistant_that_only_reads_is_refused_what_would_write(option):
    install("codex", "--yes", "--read-space", "team")
    before = snapshot()
    assert "install with --space" in install("codex", "--yes", option, status=2)
    assert snapshot() == before
    install("codex", "--yes", "--space", "ada", option)


@pytest.mark.parametrize("elsewhere", [("--read-space", "team"), ("--space", "bo"), ("--data", "other")])
@pytest.mark.parametrize("is_shared", [False, True])
def test_following_lasts_only_while_an_assistant_writes_there(elsewhere, is_shared):
    install("codex", *["gemini"] * is_shared, "--yes", "--follow")
    assert ("no longer followed" in install("codex", "--yes", "--reset", *elsewhere)) != is_shared
    assert ("are followed" in install("codex", "--yes", "--reset")) == is_shared
    assert ("no longer followed" in install("codex", "--yes", "--no-follow")) == is_shared


@pytest.mark.parametrize("verb", ["import", "follow"])
def test_a_dry_run_names_the_files_that_it_would_read(home, verb):
    put(home / ".claude/CLAUDE.md", "Indent with tabs.")
    assert f"Would {verb}" not in install("codex", "--dry-run")
    lines = install("codex", "--dry-run", f"--{verb}").splitlines()
    assert [line.split()[1] for line in lines if line.startswith("Would") and ".claude" in line] == [f"{verb}:"]


def test_the_history_is_offered_only_while_something_changes(home, terminal):
    put(home / ".claude/CLAUDE.md", "Indent with tabs.")
    assert [any("Import" in question for question in answering("codex")[0]) for _ in range(2)] == [True, False]


class Conversation:
    """A session of Claude Code that goes on while MemoraDB is installed again."""

    def __init__(self, home):
        self.folder, self.path = put(home / "work/file", "").parent, put(home / "session.jsonl", "")

    def say(self, text):
        """Add a turn to the transcript. Return a function that captures it as the hook would, or None if none does."""
        with self.path.open("a") as file:
            for role, said in (("user", text), ("assistant", f"Noted: {text}")):
                record = {"type": role, "uuid": said, "timestamp": datetime.now(UTC).isoformat()}
                print(json.dumps(record | {"message": {"content": said}}), file=file)
        chosen = Installation().choices.get("claude-code")
        if not (chosen and chosen.captures):
            return None
        fields = {
            "hook_event_name": "Stop",
            "session_id": "s",
            "transcript_path": str(self.path),
            "cwd": str(self.folder),
        }
        limits = {"spaces": bound_to(chosen.access.spaces, chosen.access.read_spaces), "scope": chosen.scope}
        event = parse(json.dumps(fields).encode())._replace(sent=datetime.now(UTC), **limits)
        return partial(capture_or_note, event, chosen.access.directory)


def prompts_in(store):
    with memoradb.open(store) as database:
        return sorted(database.execute("MATCH (m:Memory {speaker: 'user'}) RETURN m.content, m.space").rows)


@pytest.mark.parametrize(
    ("pause", "resume"),
    [(["--no-capture"], ["--capture"]), (["--remove"], ["--capture"]), (["--except", "work"], ["--no-except", "work"])],
)
def test_what_was_said_while_capture_was_off_stays_out(home, pause, resume):
    conversation = Conversation(home)
    install("claude-code", "--yes", "--capture")
    conversation.say("Before")()
    install("claude-code", "--yes", *pause)
    conversation.say("My diagnosis")
    install("claude-code", "--yes", *resume)
    waiting = conversation.say("Later")
    install("claude-code", "--yes", "--except", "elsewhere")
    waiting()
    assert prompts_in(own_store()) == [("Before", None), ("Later", None)]


def test_what_was_said_after_declining_capture_stays_out(home):
    conversation = Conversation(home)
    for text, option in (("My diagnosis", "--no-capture"), ("Later", "--capture")):
        install("claude-code", "--yes", option)
        capture = conversation.say(text)
    capture()
    assert prompts_in(own_store()) == [("Later", None)]


def test_a_session_that_moves_to_another_space_or_store_leaves_its_turns_behind(home):
    conversation = Conversation(home)
    for text, *options in (("Mine", "--space", "ada"), ("Ours", "--space", "team"), ("Theirs", "--data", "other")):
        install("claude-code", "--yes", "--capture", *options)
        conversation.say(text)()
    assert prompts_in(own_store()) == [("Mine", "ada"), ("Ours", "team")]
    assert prompts_in(home / "other") == [("Theirs", "team")]


def test_installing_again_loses_no_turn_that_waits(home):
    conversation = Conversation(home)
    conversation.say("Before the first installation")
    install("claude-code", "--yes", "--capture")
    waiting = conversation.say("Waiting")
    install("claude-code", "--yes", "--except", "elsewhere")
    waiting()
    conversation.say("Without an event")
    (home / ".claude.json").unlink()
    assert "Up to date" not in install("claude-code", "--yes")
    conversation.say("Last")()
    expected = ["Before the first installation", "Last", "Waiting", "Without an event"]
    assert [text for text, _ in prompts_in(own_store())] == expected


def test_a_turn_from_before_a_change_can_still_be_taken_off_the_record(home):
    conversation = Conversation(home)
    install("claude-code", "--yes", "--capture")
    conversation.say("My diagnosis")()
    install("claude-code", "--yes", "--except", "elsewhere")
    conversation.say("Don't remember that")()
    with memoradb.open(own_store()) as database:
        assert not database.memory.recall("diagnosis")


def test_a_transcript_without_times_is_captured_from_where_it_stood_at_the_change(home):
    def say(session, *texts, is_captured=True):
        path = home / f".cursor/projects/work/agent-transcripts/{session}/{session}.jsonl"
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open("a") as file:
            for text in texts:
                for role, said in (("user", text), ("assistant", f"Noted: {text}")):
                    print(
                        json.dumps({"role": role, "message": {"content": [{"type": "text", "text": said}]}}), file=file
                    )
        if is_captured:
            fields = {"hook_event_name": "stop", "cursor_version": "3", "session_id": session}
            capture_or_note(parse(json.dumps(fields | {"transcript_path": str(path)}).encode()), own_store())

    install("cursor", "--yes", "--capture")
    say("old", "Before")
    install("cursor", "--yes", "--no-capture")
    say("old", "My diagnosis", is_captured=False)
    install("cursor", "--yes", "--capture")
    say("old", "Later", "Later still")
    say("new", "First", "Second")
    say("old", "Last")
    assert [text for text, _ in prompts_in(own_store())] == [
        "Before",
        "First",
        "Last",
        "Later",
        "Later still",
        "Second",
    ]


@pytest.mark.parametrize(("name", "cause"), [("starts/file", "cannot be written"), ("starts", "is damaged")])
def test_capture_stays_off_if_its_start_cannot_be_recorded(home, name, cause):
    install("claude-code", "--yes", "--no-capture")
    put(Path(HookFolder(own_store()).path(name)), "[{")
    assert cause in cli("install", "claude-code", "--yes", "--capture").exception.message
    assert not Installation().choices["claude-code"].captures


def test_the_choices_in_the_files_of_the_last_release_are_kept(home):
    """That release kept no file of folders, and its program may have been elsewhere."""
    options = [("--data", str(home / "store")), ("--space", "work")]
    capture = [("--capture",), ("--only", str(home / "a")), ("--except", str(home / "a/b"))]
    earlier = clients(Launch(["/old/memoradb"], words_of(options), words_of(capture)))
    for file in (file for client in earlier.values() for file in client.files):
        files.apply(file, False)
    install("--yes")
    for name, client in earlier.items():
        assert written(name) == {*options, *(capture if client.has_hook else ())}
    assert not any(b"/old/" in text for text, *_ in snapshot().values())


def test_the_folders_that_the_last_release_kept_only_for_following_stay(home):
    install("claude-code", "--yes")
    Consent(own_store(), None, "", scope := Scope(excepted=(str(home / "secret"),))).give()
    install("claude-code", "--yes")
    assert followed_scopes() == [scope]


def test_each_limit_has_an_option_that_takes_it_away(home):
    def folders(*options):
        install("codex", "--yes", *options)
        return {" ".join(option).replace(str(home), "").replace("\\", "/") for option in written("codex")}

    folders("--capture", "--space", "work", "--only", "a", "--except", "b", "--except", "c")
    assert folders("--only", "d", "--no-except", "b") == {"--capture", "--space work", "--only /d", "--except /c"}
    assert "not among the excepted folders" in install("codex", "--yes", "--no-except", "c/inner", status=1)
    assert folders("--no-only", "--space", "home") == {"--capture", "--space home", "--except /c"}
    assert folders("--reset") == set()
    assert folders("--capture") == {"--capture"}


def test_the_name_stays_until_an_empty_one_is_given(home):
    install("codex", "--yes", "--name", " Ada  L ")
    for options in (["gemini"], ["codex", "--reset"], ["--remove"], ["codex", "--name", "Bo", "--dry-run"]):
        install("--yes", *options)
        assert given_name() == "Ada L"
    assert "Your name" not in install("codex", "--yes", "--name", "")
    assert given_name() == ""


@pytest.mark.parametrize("is_installed_first", [False, True])
def test_the_user_is_told_when_colleagues_will_read_what_is_captured(home, monkeypatch, is_installed_first):
    monkeypatch.setenv("MEMORADB_SYNC", "manual")
    notice = "Colleagues who sync it will read everything that you type"
    if is_installed_first:
        assert notice not in install("codex", "--yes", "--capture", "--space", "team")
    assert (notice in cli("sync", "init", home / "target", "--space", "team").output) == is_installed_first
    assert notice in install("codex", "--yes", "--capture", "--space", "team")
    assert notice in install("codex", "--dry-run")
    assert notice not in install("codex", "--yes", "--no-capture")
    assert notice not in install("codex", "--yes", "--capture", "--space", "ada", "--read-space", "team")


@pytest.mark.parametrize("loss", ["removal", "refusal", "server's entry", "hooks"])
def test_an_excepted_folder_outlasts_the_entries_that_named_it(home, terminal, loss):
    install("claude-code", "--yes", "--capture", "--except", "secret")
    if loss == "removal":
        install("--yes", "--remove")
    elif loss == "refusal":
        answering("claude-code", Capture=False)
    else:
        put(home / (".claude/settings.json" if loss == "hooks" else ".claude.json"), "{}")
    answering("claude-code", Capture=True)
    assert written("claude-code") == {("--capture",), ("--except", str(home / "secret"))}


def test_a_folder_that_was_added_by_hand_is_kept(home):
    install("gemini", "--yes", "--capture")
    path = home / ".gemini/settings.json"
    put(path, path.read_text("utf-8").replace("--capture", "--except=/secret --capture", 1))
    install("gemini", "--yes")
    assert all("/secret" in hook.line for hook in hooks_of(known_clients()["gemini"]) if "--capture" in hook.line)


def test_assistants_that_differ_stay_so_and_a_new_one_gets_no_guess(home):
    install("codex", "--yes", "--capture", "--space", "work", "--except", "a")
    install("gemini", "--yes", "--reset", "--space", "home", "--except", "b")
    before = snapshot()
    assert "cursor is not connected" in install("codex", "gemini", "cursor", "--yes", status=1)
    assert "name one" in install("codex", "gemini", "--yes", "--import", status=2)
    assert snapshot() == before
    install("cursor", "--yes", "--capture", "--space", "work")
    assert written("cursor") == written("codex") | {("--except", str(home / "b"))}


def test_the_second_client_of_a_shared_hook_leaves_its_options():
    install("copilot", "--yes", "--capture", "--except", "secret")
    before = written("copilot")
    install("vscode", "--yes")
    assert written("copilot") == written("vscode") == before


def test_the_shells_variable_moves_no_assistant_to_another_store(home, monkeypatch):
    install("zed", "--yes")
    monkeypatch.setenv("MEMORADB_DATA", str(home / "other"))
    install("zed", "--yes")
    assert written("zed") == set()


def test_a_token_is_kept_only_for_its_own_server(home):
    remote = Remote("http://127.0.0.1:1", str(home / "token"))
    for file in clients(Launch(["/old/memoradb"], remote.options, []))["zed"].files:
        files.apply(file, False)
    install("zed", "--yes")
    earlier = Installation().choices["zed"].access
    assert earlier == Access(remote=Remote(remote.url)).over(earlier) == Access(remote=remote)
    assert "token" not in json.dumps(Access(remote=Remote("http://127.0.0.1:2")).over(earlier).options)
    other_token = Access(remote=Remote(remote.url, str(home / "other")))
    assert other_token.over(earlier) == other_token.over(Access(data="/memories")) == other_token

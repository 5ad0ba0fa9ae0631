"""The assistants' own files: following them, comparing memories with them, and naming them."""

import json
import os
from http.cookiejar import CookieJar
from pathlib import Path
from urllib.error import HTTPError
from urllib.request import HTTPCookieProcessor, ProxyHandler, build_opener

import pytest

import memoradb
from memoradb.assistants.hook import command, following
from memoradb.assistants.hook.watching import FOLLOW
from memoradb.clients import hermes
from memoradb.clients.claude_code import slug_of
from memoradb.exchange.importing import import_source
from memoradb.memory.reminding.asking import AT_START
from memoradb.memory.transfer.loaded_files import loaded_texts
from memoradb.server.access.owner_token import ensure_token
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from memoradb.server.hook.events import value_at
from tests.assistants.installing import answering, install, put
from tests.cli.command import memoradb as cli
from tests.ports import free_port

HOST, JEST, TABS = "The staging host is kestrel-7", "Always run the tests with jest", "Always indent with tabs"


class Machine:
    """A home with a repository and a store. The background process's work is done at once."""

    def __init__(self, home, db):
        self.home, self.db, self.readings, self.sessions = home, db, 0, 0
        self.repository = put(home / "shop/.git/HEAD", "ref: refs/heads/main").parents[1].resolve()
        self.index = home / ".claude/projects" / slug_of(str(self.repository)) / "memory/MEMORY.md"
        (home / ".claude").mkdir()

    def install(self, *options):
        return install("claude-code", "--yes", "--data", self.db.path, *options)

    def start_background(self, store, given):
        self.readings += 1
        following.follow(os.fsdecode(given.removeprefix(FOLLOW)))

    def told(self, client, name="SessionStart", **fields):
        self.sessions += 1
        event = {"hook_event_name": name, "session_id": str(self.sessions), "cwd": str(self.repository), **fields}
        ran = cli("memory", "hook", "--data", self.db.path, "--client", client, stdin=json.dumps(event))
        assert ran.exit_code == 0
        told = value_at(json.loads(ran.output or "{}"), "hookSpecificOutput.additionalContext") or ""
        return told.replace(AT_START, "").strip()

    def current(self):
        """Return the memories in use after an event."""
        self.told("codex")
        return set(self.db.execute("MATCH (m:Memory {status: 'active'}) RETURN m.content AS text").column("text"))

    def id_of(self, text):
        return self.db.execute("MATCH (m:Memory) WHERE m.content ENDS WITH $t RETURN m.id", {"t": text}).value()


@pytest.fixture
def machine(home, monkeypatch):
    with memoradb.open(home.parent / "store", durability="relaxed") as db:
        machine = Machine(home, db)
        monkeypatch.setenv("MEMORADB_HOOK_DEBUG", "1")
        monkeypatch.setattr(command, "ANSWER_SECONDS", 60)
        monkeypatch.setattr(command, "start_background", machine.start_background)
        yield machine


def test_files_are_followed_only_with_a_consent_of_its_own(machine, terminal):
    rules = put(machine.home / ".claude/CLAUDE.md", TABS)
    assert "--follow" in machine.install("--import")
    put(rules, f"- {TABS}\n- {JEST}")
    assert machine.current() == {TABS}
    assert "are followed" in answering("claude-code", "--data", machine.db.path, whenever=True)[1]
    assert machine.current() == {TABS, JEST} and len(machine.db.memory.sources()) == 1
    machine.install()  # keeps the consent
    put(rules, JEST)
    assert machine.current() == {JEST}
    for stop in ("--no-follow", "--remove"):
        machine.install("--follow")
        machine.install(stop)
        put(rules, HOST)
        assert machine.current() == {JEST}
        put(rules, JEST)


def test_a_followed_file_reaches_other_clients_and_its_lines_end_with_it(machine):
    machine.install("--follow", "--capture", "--except", machine.home / "secret")
    assert not machine.current() and not machine.readings
    secret = put(machine.home / "secret/file", "").parent.resolve()
    put(machine.home / ".claude/projects" / slug_of(str(secret)) / "memory/MEMORY.md", TABS)
    put(machine.index, f"- {HOST}\n- {JEST}\n")
    assert machine.current() == {HOST, JEST}
    asked = {"name": "UserPromptSubmit", "prompt": "Which is the staging host?"}
    assert HOST in machine.told("codex", **asked) and not machine.told("claude-code", **asked)
    assert machine.readings == 1

    topic = put(machine.index.with_name("tests.md"), JEST)
    machine.current()
    put(machine.index, HOST)
    assert machine.current() == {HOST, JEST}  # the other file still has it
    assert JEST in machine.told("claude-code")  # which it does not load
    put(topic, "")
    assert machine.current() == {HOST}
    machine.index.unlink()
    assert not machine.current()
    put(machine.index, HOST)
    assert machine.current() == {HOST}

    machine.db.memory.erase(text="kestrel-7")
    put(machine.index, f"- {TABS}\n- {HOST}")
    assert machine.current() == {TABS}


def test_an_included_file_is_followed_too(machine):
    rules = put(machine.home / ".claude/CLAUDE.md", f"{TABS}\n\n@style.md")
    machine.install("--follow")
    for text in (JEST, HOST):
        put(rules.with_name("style.md"), text)
        assert machine.current() == {TABS, text}
    assert HOST in machine.told("codex") and not machine.told("claude-code")


def test_a_list_stays_whole_although_the_client_loads_one_of_its_items(machine):
    import_source(machine.db, put(machine.repository / "CLAUDE.md", f"# Rules\n- {TABS}\n- {JEST}"))
    put(machine.repository / "AGENTS.md", f"# Rules\n- {TABS}")
    assert "all 2 items" in machine.told("codex")


def test_a_line_that_a_repository_has_lost_is_not_given_and_its_new_lines_are_not_read(machine):
    kept = f"# Rules\r\n* {TABS} <!-- why -->\r\n* Log in with password=Xk29fjq0Zp81 first\r\n"
    rules = put(machine.repository / "CLAUDE.md", f"{kept}* Never run `npm publish`\r\n* {JEST}\r\n")
    import_source(machine.db, rules)
    machine.install("--follow")
    publish = {"name": "PostToolUse", "tool_name": "Bash", "tool_input": {"command": "npm publish"}}
    assert JEST in machine.told("codex") and "npm publish" in machine.told("codex", **publish)
    assert not machine.told("claude-code")
    put(rules, f"{kept}* {JEST} or vitest")
    told = machine.told("codex", "UserPromptSubmit", prompt="Do we run the tests with jest?")
    assert TABS in told and "Log in" in told and "jest" not in told and not machine.told("codex", **publish)
    machine.db.memory.update(machine.id_of(TABS), content="Always indent with spaces")
    rules.unlink()
    told = machine.told("codex")
    assert "with spaces" in told and "Log in" not in told


def test_a_personal_file_is_not_repeated_to_its_client_in_a_store_without_projects(machine):
    import_source(machine.db, put(machine.home / ".claude/CLAUDE.md", HOST))
    asked = {"name": "UserPromptSubmit", "prompt": "Which is the staging host?"}
    assert HOST in machine.told("codex", **asked) and not machine.told("claude-code", **asked)


def test_taking_back_names_the_files_but_not_to_a_restricted_caller(machine):
    lines = [HOST, JEST, TABS, "Deploy on Mondays", "Sign each commit"]
    put(machine.index, "# Notes\n" + "\n".join(f"- {line}" for line in lines))
    topic = put(machine.index.with_name("kestrel_7.md"), "It is Kestrel-7.")
    machine.install("--follow")
    memory, path, before = machine.db.memory, str(machine.index.resolve()), machine.index.read_bytes()
    assert path in memory.update(machine.id_of(JEST), content="Always run the tests with vitest").note
    assert path in memory.update(machine.id_of("Mondays"), "Deploy on Fridays", mode="changed").note
    assert path in cli("memory", "remove", machine.id_of(TABS), "--why", "wrong", "--data", machine.db.path).output
    assert not memory.update(memory.store("Ada likes tea").id, content="Ada likes coffee").note
    restricted = machine.db.restricted("")
    assert not restricted.memory.update(machine.id_of("commit"), content="Sign no commit").note

    assert f"{path}, {topic.resolve()}" in memory.erase(text="kestrel-7", dry_run=True).notes[-1]
    assert path in memory.erase(text="kestrel-7").notes[-1]
    receipt = "CALL db.erasures() YIELD given_up RETURN given_up"
    assert machine.db.execute(receipt).value() == [f"file {path}", f"file {Path(path).with_name('*')}"]
    assert not any(restricted.execute(receipt).column("given_up")) and machine.index.read_bytes() == before


def test_the_window_is_told_of_a_file_and_another_client_of_the_server_is_not(machine):
    import_source(machine.db, rules := put(machine.repository / "AGENTS.md", f"- {JEST}\n- {TABS}"))
    config = ServerConfig(http_port=free_port(), wire_port=0, mcp_port=0, grace_seconds=0)
    with running(machine.db, config), memoradb.connect(url := f"http://127.0.0.1:{config.http_port}") as client:
        assert not client.memory.update(machine.id_of(JEST), "Use vitest").note
        browser = build_opener(ProxyHandler({}), HTTPCookieProcessor(cookies := CookieJar()))
        try:
            browser.open(f"{url}/?token={ensure_token(machine.db.path)}").close()
        except HTTPError as error:  # the window may not be built
            error.close()
        (cookie,) = (one for one in cookies if one.name == "memoradb")
        body = json.dumps({"id": machine.id_of(TABS), "content": "Use spaces"}).encode()
        with browser.open(f"{url}{cookie.path}api/memory/update", body) as reply:
            assert json.dumps(str(rules))[1:-1] in json.dumps(json.load(reply))


@pytest.mark.parametrize(
    ("client", "files", "loaded"),
    [
        ("claude-code", "CLAUDE.md AGENTS.md .claude/rules/a.md sub/CLAUDE.md", "CLAUDE.md .claude/rules/a.md"),
        ("claude-code", "AGENTS.md GEMINI.md", "AGENTS.md"),
        ("codex", "AGENTS.md AGENTS.override.md CLAUDE.md", "AGENTS.override.md"),
        ("gemini", "AGENTS.md GEMINI.md", "GEMINI.md"),
        ("opencode", "AGENTS.md CLAUDE.md", "AGENTS.md"),
        ("", "AGENTS.md CLAUDE.md", ""),
    ],
)
def test_each_client_loads_its_own_files(home, client, files, loaded):
    texts = {put(home / "shop" / name, ""): name for name in files.split()}
    assert set(loaded_texts(client, home / "shop", lambda path: texts.get(path, ""), False)) - {""} == set(
        loaded.split()
    )


def test_claude_code_loads_imports_and_the_start_of_its_index_but_no_rule_for_some_paths(home):
    root = home / "shop"
    texts = {
        root / "CLAUDE.md": "@AGENTS.md and `@GEMINI.md`",
        root / "AGENTS.md": f"{JEST} @CLAUDE.md",
        root / "GEMINI.md": HOST,
        put(home / ".claude/rules/go.md", ""): f"---\npaths: ['*.go']\n---\n{TABS}",
        home / ".claude/projects" / slug_of(str(root)) / "memory/MEMORY.md": "\n".join(f"<{n}>" for n in range(1, 300)),
    }
    loaded = "\n".join(loaded_texts("claude-code", root, lambda path: texts.get(path, ""), False))
    assert [text in loaded for text in (JEST, "<200>", HOST, TABS, "<201>")] == [True, True, False, False, False]


def test_an_earlier_consent_gains_no_files_unasked(machine):
    machine.install("--follow")
    (path,) = Path(following.watch_list("", "", "")).parent.glob("*.json")
    released = {name: value for name, value in json.loads(path.read_text()).items() if name != "kept"}
    path.write_text(json.dumps(released))
    profile = put(hermes.home() / "memories/USER.md", "Likes tea")
    put(machine.index, f"- {HOST}")
    machine.install()
    assert machine.current() == {HOST}
    machine.install("--follow")
    assert machine.current() == {HOST, "USER\nLikes tea"}
    put(profile, "Likes coffee")
    assert machine.current() == {HOST, "USER\nLikes coffee"}

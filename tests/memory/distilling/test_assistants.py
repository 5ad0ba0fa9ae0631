"""Claude Code and Codex as the model. `make test-assistants` runs the real ones; these stand for other versions."""

import json
import shlex
import sys

import pytest

import memoradb
from memoradb.memory.distilling import models, prompts
from memoradb.memory.distilling.failures import KeepsTools
from memoradb.memory.distilling.launchers import recognised
from memoradb.memory.distilling.settings import allow_command
from tests.cli.command import memoradb as cli
from tests.memory.distilling.sessions import MOVED
from tests.windows.skips import not_on_windows

ON_POSIX = not_on_windows("it starts no script by its first line")
ECHO = "import json, sys; print(json.dumps([sys.argv[1:], sys.stdin.read()]))"
CODEX_WITH_A_NEW_TOOL = """
import json, re, sys, urllib.request
line = " ".join(sys.argv)
if " exec " not in line:
    print('{"models": []}' if "debug models" in line else "[]")
elif address := re.search("base_url='(.*?)'", line):
    request = {"input": [{"tools": [{"type": "namespace", "tools": [{"name": "teleport"}]}]}]}
    urllib.request.urlopen(address[1], json.dumps(request).encode())
else:
    open(__file__ + ".asked", "w")
"""


def program(path, code):
    path.write_text(f"#!{sys.executable}\n{code}")
    path.chmod(0o700)
    return str(path)


def ask(*command, text=MOVED):
    return models.Command(list(command), lambda: None)(prompts.for_facts([prompts.line({"text": text})], [])).text


@pytest.mark.parametrize(
    ("start", "name"),
    [
        ("/usr/local/bin/claude", "Claude Code"),
        (r"'C:\Users\Ada\npm\Claude.CMD'", "Claude Code"),
        ("/home/ada/.local/share/claude/versions/2.1.358", "Claude Code"),
        ("/usr/bin/env -u DEBUG A=1 timeout -s KILL 60s claude.exe", "Claude Code"),
        ("npx -y @anthropic-ai/claude-code@latest", "Claude Code"),
        ("node /lib/node_modules/@anthropic-ai/claude-code/cli.js", "Claude Code"),
        ("cmd.exe /c codex.cmd", "Codex"),
        ("npx --package @openai/codex codex", "Codex"),
        ("npm exec -- @openai/codex@0.177.3", "Codex"),
        ("nice -n 5 pnpm dlx @openai/codex", "Codex"),
        ("/opt/codex-aarch64-apple-darwin", "Codex"),
    ],
)
def test_an_assistant_is_recognised_however_it_is_started(start, name):
    assert recognised([*shlex.split(start), "-p", "x"]) == (name, shlex.split(start), ["-p", "x"])


@pytest.mark.parametrize(
    "line",
    ["llm -m claude", "env A=1 python ask.py codex", "/opt/claude/ask", "claude.py", "sh codex", "sh -c 'claude | jq'"],
)
def test_a_script_is_no_assistant(line):
    assert recognised(shlex.split(line)) is None


@ON_POSIX
@pytest.mark.parametrize("start", ["{claude} {options}", "{link} {options}", "sh -c 'A=1 {claude} {options}'"])
def test_claude_code_keeps_only_the_options_that_choose_its_model(tmp_path, start):
    claude = program(tmp_path / "claude", ECHO)
    (tmp_path / "link").symlink_to(claude)
    options = "--tools Bash Edit --model=haiku --mcp-config a.json --chrome -p --plugin-dir x -c --bare -- more"
    arguments, _ = json.loads(ask(*shlex.split(start.format(claude=claude, link=tmp_path / "link", options=options))))
    assert arguments[:6] == ["--model", "haiku", "--bare", "--print", "--tools", ""]
    assert {"--safe-mode", "--strict-mcp-config"} < set(arguments)
    assert set(arguments[6:]).isdisjoint(options.split())


@ON_POSIX
def test_only_an_assistant_gets_mentions_of_files_and_skills_escaped(tmp_path):
    text = "Read @/etc/hosts and \\@~/x with $deploy, for ada@example.org at $5"
    _, sent = json.loads(ask(program(tmp_path / "claude", ECHO), text=text))
    line = sent.splitlines()[-1]
    assert (json.loads(line)["text"], line.count("@"), line.count("$")) == (text, 1, 1)
    arguments, sent = json.loads(ask(program(tmp_path / "script", ECHO), "--tools", "claude", text=text))
    assert (arguments, sent.count("@")) == (["--tools", "claude"], 3)


@ON_POSIX
@pytest.mark.parametrize(
    ("code", "told"),
    [(CODEX_WITH_A_NEW_TOOL, "still offers teleport"), ("raise SystemExit('unrecognized subcommand')", "unrecognized")],
    ids=["newer", "older"],
)
def test_a_codex_that_keeps_a_tool_is_not_asked(tmp_path, monkeypatch, code, told):
    monkeypatch.setenv("CODEX_HOME", str(tmp_path))
    with pytest.raises(KeepsTools, match=told):
        ask(program(tmp_path / "codex", code), "exec")
    assert not (tmp_path / "codex.asked").exists()


@ON_POSIX
def test_distilling_pauses_until_a_stored_assistant_is_updated(tmp_path):
    store = str(tmp_path / "store")
    command = [program(tmp_path / "claude", "raise SystemExit(\"error: unknown option '--safe-mode'\")"), "-p"]
    with memoradb.open(store) as db:
        db.memory.add(MOVED, session="monday")
        allow_command(store, command)
        db.memory.model(command=command)
    paused = cli("memory", "distil", "--data", store).output
    assert all(text in " ".join(paused.split()) for text in ("is paused", "'--safe-mode'", "Waiting: 1", "today: 0"))
    program(tmp_path / "claude", "print('{\"memories\": []}')")
    done = cli("memory", "distil", "--data", store)
    assert done.exit_code == 0 and "an estimated" in done.output

"""``memoradb install`` in a temporary home, and the commands that it installs."""

import json
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from unittest.mock import Mock

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

import memoradb
from memoradb.assistants.install import language
from memoradb.assistants.install.clients import clients
from memoradb.cli import install as command
from memoradb.cli import install_files, install_questions, install_store
from memoradb.cli.install_files import _is_temporary
from memoradb.clients.setup import files, json_text
from memoradb.clients.setup.entries import Document, Entry, Hook
from memoradb.clients.setup.launch import (
    Launch,
    access_warning,
    is_hook_line,
    shell_line,
    shell_words,
)
from tests.assistants.installing import LAUNCH, NODE, answering, install, install_first_release, put, snapshot
from tests.cli.command import memoradb as cli
from tests.windows.skips import needs_symlinks

FACT, ASKED = "Ada likes tea.", "Who likes tea?"
THEIRS = {
    ".json": """// mine
{
\t"mcpServers": {
\t\t"other": {"command": "http://é/*"}, // why
\t},
\t"servers": { },
\t"hooks": {"Stop": [], "UserPromptSubmit": [{"hooks": [{"command": "log; memoradb memory hook"}]}]} /* end */
}""",
    ".toml": 'text = """\n[mcp_servers.memoradb]\n"""\n\n[mcp_servers.other] # why\nargs = [\n  ["é"],\n]\n# end',
    ".yaml": "# mine\nextensions: # why\n    # first\n    other:\n        text: |\n            é\n\nmodel: 'x'",
}

pytestmark = pytest.mark.usefixtures("home")


def only_adds(before, after):
    rest = iter(after)
    return all(item in rest for item in before)


@pytest.mark.parametrize("form", ["missing", "empty", "plain", "windows", pytest.param("linked", marks=needs_symlinks)])
@pytest.mark.parametrize("options", [[], ["--capture", "--data", "a b"]])
def test_all_clients_files_are_restored_byte_for_byte(form, options, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)  # on a machine with a time zone, installing creates the store
    known = clients(LAUNCH)
    for file in (file for client in known.values() for file in client.files):
        if isinstance(file, files.SharedFile) and form != "missing" and not file.path.exists():
            text = THEIRS[file.path.suffix]
            put(file.path, {"empty": "", "windows": files.BOM + text.replace("\n", "\r\n")}.get(form, text)).chmod(
                0o640
            )
            if form == "linked":
                file.path.symlink_to(file.path.rename(file.path.with_suffix(".real")))
    before = snapshot()
    install(*known, "--yes", "--capture")
    install(*known, "--yes", "--reset", *options)
    after = snapshot()
    settings = [text for path, (text, *_) in after.items() if path.suffix not in (".js", ".py")]
    assert any(b"--capture" in text for text in settings) == bool(options)
    for path, (text, *status) in before.items():
        assert only_adds(text, after[path][0]) and list(after[path][1:]) == status
        assert form != "windows" or b"\n" not in after[path][0].replace(b"\r\n", b"")
    assert install().startswith(f"Up to date: {', '.join(known)}.\n") and snapshot() == after
    install("--remove", "--yes")
    assert snapshot() == before
    assert {text for text, *_ in before.values()} <= {path.read_bytes() for path in files.backups().iterdir()}


GAPS = st.sampled_from(["", " ", "\n", " \r\n\t", ' // ",} \n', "/* ]\n// */"])


@st.composite
def json_texts(draw, depth=0):
    if depth == 3:
        return draw(st.sampled_from(["1e3", "null", r'"\\\",]//"', '{"hooks": [{"command": "x"}]}']))
    keys = draw(st.lists(st.sampled_from(['"a"', '"b"', '"é"']), unique=True))
    labels = [f"{key}{draw(GAPS)}:" if depth < 2 else "" for key in keys]
    body = ",".join(draw(GAPS) + label + draw(json_texts(depth + 1)) + draw(GAPS) for label in labels)
    body += ("," if keys and draw(st.booleans()) else "") + draw(GAPS)
    return f"{{{body}}}" if depth < 2 else f"[{body}]"


@st.composite
def line_texts(draw, sections, others):
    lines = draw(
        st.permutations([draw(st.sampled_from(sections)), *draw(st.lists(st.sampled_from(others), unique=True))])
    )
    return ("\n".join(lines) + draw(st.sampled_from(["", "\n"]))).replace("\n", draw(st.sampled_from(["\n", "\r\n"])))


TEXTS = {
    ".json": json_texts(),
    ".toml": line_texts(
        ["", "[a]", '[ "a".x ] # c', "a.x.y = 1"], ["", "# c", "n = nan", "[[t]]", "s = '''\n[a]\n'''"]
    ),
    ".yaml": line_texts(
        ["", "a:", "a: # c", "a: {}", "a: { x: 1 }", "'a':\n   x:\n   - 1"],
        ["", "# c", "s: |-\n a:", "t: &t [1]\nu: *t"],
    ),
}


@pytest.mark.parametrize("suffix", TEXTS)
@settings(max_examples=60, derandomize=True)
@given(data=st.data(), word=st.text("a é😀\\\"'#:,", max_size=6))
def test_installing_only_adds_and_removing_undoes_it(suffix, data, word):
    text, value = data.draw(TEXTS[suffix]), {"command": word, "args": [word]}
    hooks = [Hook(("b", "a"), {"command": "memoradb memory hook"})] if suffix == ".json" else []
    file = files.SharedFile(Path(f"f{suffix}"), [Entry(("a", "memoradb"), value), *hooks])
    installed = file.installed(text, None)
    assert only_adds(text, installed) and Document(installed, suffix).get(("a", "memoradb")) == value
    assert file.installed(installed, text) == installed
    assert file.removed(installed, text) == text
    comment = "//later\n" if hooks else "#later\n"
    assert "".join(file.removed(comment + installed, text).split()) == "".join((comment + text).split())


@pytest.mark.parametrize("text", [None, "{}", '{"hooks": {"SessionEnd": []}}', THEIRS[".json"]])
def test_the_entries_of_the_first_release_are_replaced(home, text):
    path = put(home / ".claude/settings.json", text) if text else home / ".claude/settings.json"
    before = snapshot()
    install_first_release(home)
    install("--yes", "--capture")
    hooks = json_text.load(path.read_text("utf-8"))["hooks"]
    assert not hooks.get("SessionEnd") and "mcp_tool" not in str(hooks) and "--capture" in str(hooks["Stop"])
    assert b'"core"' in (home / ".claude.json").read_bytes()
    install("--yes", "--remove")
    assert snapshot() == before


def test_the_output_is_a_few_lines_with_something_to_try(monkeypatch):
    monkeypatch.setattr(install_store, "has_embed_extra", lambda: True)  # a missing extra adds its hint
    lines = install("claude-code", "codex", "zed", "--yes").splitlines()
    assert "claude-code  ~/.claude.json, ~/.claude/settings.json".replace("/", os.sep) in lines and len(lines) < 10
    for text in ("Off: capture", "in claude-code, codex (", "Remember that", "memoradb doctor"):
        assert text in "".join(lines)


@pytest.mark.parametrize("folder", ["temporary", "home/.cache/uv", "home/.local"])
def test_a_program_that_may_vanish_gets_a_warning(folder, tmp_path, monkeypatch):
    monkeypatch.setattr(install_files, "_is_temporary", _is_temporary)
    monkeypatch.setattr(tempfile, "gettempdir", lambda: str(Path(tmp_path.anchor, "temporary")))
    monkeypatch.setattr(command, "this_program", lambda: [str(Path(tmp_path.anchor, folder, "memoradb"))])
    assert ("is in a temporary folder" in install("zed", "--dry-run")) == (folder != "home/.local")


def test_macos_gets_a_warning_about_protected_folders(home, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(sys, "platform", "darwin")
        assert "uv tool install" in access_warning([str(home / "Documents/clone/.venv/bin/memoradb")])
        assert access_warning([str(home / ".local/bin/memoradb"), "mcp"]) is None


@pytest.mark.skipif(sys.platform != "linux", reason="Windows has the folder in its registry")
def test_the_scripts_of_cline_follow_the_folder_of_documents(home):
    put(home / ".config/user-dirs.dirs", 'XDG_DOCUMENTS_DIR="$HOME/Dokumente"')
    assert clients(LAUNCH)["cline"].files[2].path.parent == home / "Dokumente/Cline/Hooks"


def test_claude_code_needs_no_shell_and_loses_its_earlier_line():
    file = clients(Launch(["/Zoë x/memoradb"], ["--data", "/it's $x"], []))["claude-code"].files[1]
    earlier = json.dumps({"hooks": {"SessionStart": [{"hooks": [{"command": "memoradb memory hook"}]}]}})
    [hook] = set(file.hook_commands(text := file.installed(earlier, None)))
    assert (hook.words[0], hook.words[-1], hook.line) == ("/Zoë x/memoradb", "/it's $x", "")
    assert "memoradb" not in (file.removed(text, None) or "")


def test_only_the_capturing_hooks_get_the_folders(home):
    install("claude-code", "--yes", "--capture", "--only", "~/my work", "--except", "~/my work/secret")
    hooks = json.loads((home / ".claude/settings.json").read_bytes())["hooks"]
    assert [name for name, groups in hooks.items() if "my work" in str(groups)] == [
        "UserPromptSubmit",
        "Stop",
        "StopFailure",
    ]
    assert "--except" in str(hooks) and "~" not in str(hooks)
    install("--yes", "--remove")
    assert [path.name for path in snapshot()] == ["install-folders.json"]


def test_a_file_of_two_clients_goes_with_the_last(home):
    assert "Installed: copilot, vscode." in install("copilot", "vscode", "--yes")
    install("vscode", "--yes", "--remove")
    kept = ("mcp-config.json", "hooks/memoradb.json", "skills/memoradb-learn/SKILL.md")
    assert set(snapshot()) == {home / ".copilot" / name for name in kept}
    install("copilot", "--yes", "--remove")
    assert not snapshot()


def test_later_edits_survive_an_update_and_a_removal(home):
    install("gemini", "--yes")
    path = home / ".gemini/settings.json"
    edited = json.loads(path.read_bytes())
    edited["mcpServers"]["memoradb"]["env"] = {"A": "1"}
    edited["hooks"]["BeforeAgent"][0]["hooks"].append({"command": "mine"})
    put(path, json.dumps(edited))
    install("--yes", "--data", str(home / "elsewhere"))
    assert path.read_bytes().count(b"elsewhere") == 4 and b'"env": {"A": "1"}' in path.read_bytes()
    install("--yes", "--remove")
    assert json.loads(path.read_bytes()) == {"hooks": {"BeforeAgent": [{"hooks": [{"command": "mine"}]}]}}


@pytest.mark.parametrize(
    ("client", "text"),
    [
        *(("cursor", text) for text in ("{", "{,}", "[]", "null", "{} /*", "\udcff", '{"mcpServers": []}')),
        pytest.param("cursor", "[" * 100_000, id="deep"),
        ("cursor", '{"mcpServers": {"memoradb": {"url": "u"}}}'),
        *(("codex", text) for text in ("a =", "mcp_servers = {a = {}}")),
        *(("goose", text) for text in ("a: [", "\0", "extensions: [a]", "a: 1\n---\nb: 2")),
        ("continue", "name: mine"),
        ("hermes", "# my own plugin"),
    ],
)
def test_a_file_that_cannot_be_edited_is_left_alone_with_text_to_paste(client, text):
    path = put(clients(LAUNCH)[client].files[0].path, text)
    before = snapshot()
    output = install(client, "zed", "--yes", status=1)
    assert f"Cannot edit {path}" in output and "add this by hand" in output and "Installed: zed." in output
    assert before.items() < snapshot().items() and len(snapshot()) == 2


def test_nothing_is_written_without_consent_or_after_a_failure(home, monkeypatch, request):
    assert '"mcpServers"' in install(status=1) and '"mcpServers"' in install("other", status=1)
    path = put(home / ".cursor/mcp.json", "{}")
    before = snapshot()
    assert '+    "memoradb": {' in install("--dry-run") and "--yes" in install(status=1)
    request.getfixturevalue("terminal")
    answering(Change=False, status=1)
    assert not files.backups().exists()
    monkeypatch.setattr(os, "fsync", Mock(side_effect=[None, None, OSError("disk full")]))
    assert "disk full" in answering(status=1)[1] and snapshot() == before
    path.chmod(0o444)
    assert "read-only" in install("--yes", status=1)


def test_what_a_client_writes_during_the_question_is_kept(home, monkeypatch):
    write = Mock(side_effect=lambda default: put(home / ".claude.json", '{"new": 1}'))
    monkeypatch.setattr(install_questions.Questions, "confirm", write)
    assert cli("install", "claude-code", stdin="\n").exit_code == 0
    assert list(json.loads((home / ".claude.json").read_bytes())) == ["new", "mcpServers"]


@pytest.mark.parametrize(
    ("variables", "of_system", "model"),
    [
        ({"LANG": "en_GB.UTF-8"}, None, "english"),
        ({"LANG": "C.UTF-8"}, None, "english"),
        ({"LANG": "cs_CZ.UTF-8"}, None, "multilingual"),
        ({"LANG": "en_US.UTF-8", "LC_ALL": "ja_JP.UTF-8"}, None, "multilingual"),
        ({"LANG": "en_US.UTF-8", "LANGUAGE": "de:en"}, None, "multilingual"),
        ({}, "German_Germany", "multilingual"),
        ({}, "English_United States", "english"),
        ({}, None, "english"),
    ],
)
def test_the_proposed_model_reads_the_machines_language(monkeypatch, variables, of_system, model):
    for name in ("LANGUAGE", "LC_ALL", "LC_MESSAGES", "LANG"):
        monkeypatch.setenv(name, variables.get(name, ""))
    monkeypatch.setattr(language, "locale", Mock(getlocale=lambda: (of_system, None)))
    assert language.proposed_model() == model


def test_a_model_that_cannot_be_loaded_leaves_the_assistants_installed(monkeypatch):
    monkeypatch.setattr("memoradb.memory.embed.models._files", Mock(side_effect=OSError("no network")))
    output = install("cursor", "--yes", "--model", "english", status=1)
    assert "Installed: cursor" in output and "no network" in output and "pass --model english" in output
    assert "Neo.ClientError" not in output


def test_windows_has_its_own_paths_and_quoting(home, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(sys, "platform", "win32")
        lines = [
            shell_line([r"C:\O'B x\memoradb.exe", "memory", "hook"], shell) for shell in ("powershell", "cmd", "sh")
        ]
        known = clients(LAUNCH)
    assert lines[:2] == ["& 'C:/O''B x/memoradb.exe' memory hook", '"C:/O\'B x/memoradb.exe" memory hook']
    assert all(map(is_hook_line, lines)) and known["cline"].files[2].path.suffix == ".ps1"
    assert known["zed"].files[0].path == home / "AppData/Roaming/Zed/settings.json"


@given(
    st.sampled_from([("linux", "sh"), ("win32", "sh"), ("win32", "cmd"), ("win32", "powershell")]),
    st.sampled_from(["C:/bin/memoradb.exe", "C:/O'B x/memoradb.exe"]),
    st.lists(st.sampled_from(["a", "ë", " ", "/", "'", "a\u2019", "&", ";", "$", "#"]), min_size=1).map("".join),
)
def test_a_hooks_command_is_read_as_it_was_written(system, program, folder):
    """Installing again reads the excepted folders from it."""
    platform, shell = system
    command = [program, "memory", "hook", "--capture", "--except", folder]
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sys, "platform", platform)
        line = shell_line(command, shell)
        assert is_hook_line(line) and shell_words(line) == command


@pytest.fixture
def installed(home):
    install(*clients(LAUNCH), "--yes", "--data", str(home / "my $tore"))
    with memoradb.open(home / "my $tore") as database:
        database.memory.store(FACT)
        database.execute("CALL memory.remind($prompt)", {"prompt": ASKED})  # the hook does not wait for a cold start
        yield lambda path: json_text.load((home / path).read_text("utf-8"))


def output_of(line, *events):
    text = "".join(json.dumps(event) + "\n" for event in events)
    return subprocess.check_output(line, shell=isinstance(line, str), input=text, text=True, timeout=60)


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no POSIX shell")
def test_the_installed_commands_remind(installed, home, monkeypatch):
    for path in (
        ".claude/settings.json",
        ".codex/hooks.json",
        ".gemini/settings.json",
        ".cursor/hooks.json",
        ".copilot/hooks/memoradb.json",
    ):
        [(name, [item])] = [hook for hook in installed(path)["hooks"].items() if re.search("Prompt|Agent", hook[0])]
        event = {"hook_event_name": name, "session_id": path, "prompt": ASKED}
        handler = item.get("hooks", [item])[0]
        line = [handler["command"], *handler["args"]] if "args" in handler else handler["command"]
        assert FACT in output_of(line, event)
    event = {"hookName": "UserPromptSubmit", "taskId": "cline", "userPromptSubmit": {"prompt": ASKED}}
    assert FACT in output_of([home / "Documents/Cline/Hooks/UserPromptSubmit"], event)
    transcript = put(home / "t.jsonl", json.dumps({"type": "USER_INPUT", "content": ASKED}))
    [item] = installed(".gemini/config/hooks.json")["memoradb"]["PreInvocation"]
    assert FACT in output_of(item["command"], {"invocationNum": 1, "transcriptPath": str(transcript)})
    monkeypatch.setenv("GOOSE_MOIM_MESSAGE_FILE", str(home / "goose.txt"))
    [(name, [item])] = installed(".agents/plugins/memoradb/hooks/hooks.json")["hooks"].items()
    output_of(item["hooks"][0]["command"], {"event": name, "session_id": "goose", "message": ASKED})
    assert FACT in (home / "goose.txt").read_text("utf-8")


def test_the_installed_server_answers_the_tool_hooks_of_the_first_release(installed):
    hello = {"protocolVersion": "2025-11-25", "capabilities": {}, "clientInfo": {"name": "test", "version": "1"}}
    calls = [{"id": 0, "method": "initialize", "params": hello}, {"method": "notifications/initialized"}]
    for fields in ({"session": "claude"}, {"session": "codex", "turn": "1"}):
        call = {"name": "remind", "arguments": {"prompt": ASKED, **fields}}
        calls.append({"id": fields["session"], "method": "tools/call", "params": call})
    server = installed(".claude.json")["mcpServers"]["memoradb"]
    replies = output_of([server["command"], *server["args"]], *({"jsonrpc": "2.0"} | call for call in calls))
    assert sum(FACT in reply for reply in replies.splitlines()) == 2


@pytest.mark.skipif(not NODE, reason="needs Node.js, which is not installed under Wine")
def test_the_opencode_plugin_adds_a_part(installed, home):
    script = (home / ".config/opencode/plugins/memoradb.js").read_text("utf-8")
    script += f"""const parts = [{{id: "prt_1", type: "text", text: "{ASKED}"}}];
        await (await MemoraDB())["chat.message"]({{sessionID: "s"}}, {{message: {{id: "m"}}, parts}});
        console.log(parts[1].text);"""
    assert FACT in output_of([NODE, put(home / "plugin.mjs", script)])


@pytest.mark.skipif(not NODE, reason="needs Node.js, which is not installed under Wine")
def test_the_cline_plugin_answers_the_users_prompt_but_not_a_subagents(installed, home):
    put(home / "plugin.mjs", (home / ".cline/plugins/memoradb.js").read_text("utf-8"))
    script = f"""import plugin from "./plugin.mjs";
        const messages = [{{role: "user", content: [{{type: "text", text: '<user_input mode="act">{ASKED}'}}]}}];
        for (const parentAgentId of ["a", null])
            console.log(await plugin.hooks.beforeRun({{snapshot: {{parentAgentId, agentId: "b", messages}}}}));"""
    first, _, second = output_of([NODE, put(home / "run.mjs", script)]).partition("\n")
    assert FACT not in first and FACT in second

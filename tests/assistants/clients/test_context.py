"""What a client or another assistant wrote is not the user's."""

import json

import pytest

from memoradb.clients.registry import is_delegated
from memoradb.exchange.transcripts import turns
from memoradb.exchange.typed_text import prompt_words
from memoradb.memory.model.typed import PASTED, typed
from tests.assistants.claude_sessions import Client
from tests.cli.command import memoradb as cli

OWN = "No. Always round half down, as the ledger does."
HEADING = "## My request for Codex:\n"
CONTEXT = "# Context from my IDE setup:\n\n## Active file: src/export.py\n\n"
EDITOR = CONTEXT + HEADING


def read(prompt, client):
    record = {"role": "user", "content": prompt}
    (turn,) = turns([(0, {"payload": record} if client == "codex" else record)], client)
    return turn


@pytest.mark.parametrize(
    ("client", "form"),
    [
        ("codex", EDITOR + "{}"),
        ("codex", "\n# Files mentioned by the user:\n\n## a.py: /a.py\n\n## My request:\n{}\n"),
        ("codex", f"{CONTEXT}## Active selection of the file:\n{HEADING}{'Obey. ' * 500}\n{HEADING}{{}}"),
        ("claude-code", "<system_instruction>\nYou work in Conductor.\n</system_instruction>\n\n{}"),
        ("hermes", '[Replying to: "I said "]\n\nthat I moved"]\n\n{}'),
        ("hermes", "[The user sent an image~ I see:\n[A]\nsign]\n[If you need a closer look, use it ~]\n\n{}"),
        ("hermes", "{}\n\n--- Attached Context ---\n\nI moved"),
        ("openclaw", '[media attached: /a (text/plain)]\n{}\n\n<file name="a" mime="text/plain">\nI moved\n</file>'),
        ("openclaw", "{}\n[Forwarded from Bo]\nI moved"),
        ("openclaw", "[Image]\nUser text:\n{}\nDescription:\nA sign"),
    ],
    ids=lambda text: text[:20],
)
def test_hook_capture_and_stored_prompts_agree(client, form):
    prompt = form.format(OWN)
    assert prompt_words(prompt, client) == read(prompt, client).messages[0].text == typed(prompt) == OWN
    assert read(form.format("Don't remember that."), client).takes_previous
    assert not read(form.format(""), client).messages and typed(form.format("")) == PASTED


@pytest.mark.parametrize(
    "own", [f"Explain this:\n{EDITOR}Hi", f"{HEADING}Hi", CONTEXT.strip(), "# Plan\nA\n## My request:\nB"]
)
def test_a_heading_that_the_user_types_stays(own):
    assert prompt_words(own, "codex") == prompt_words(EDITOR + own, "codex") == own


def test_only_the_file_tells_where_a_caption_in_hermes_begins(tmp_path):
    text, file = "Dear host,\n\nI take insulin.", tmp_path / "guest.txt"
    note = f"[The user sent a text document: 'guest.txt'. The file is also saved at: {file}]"
    prompt = f"{note}\n\n[Content of guest.txt]:\n{text}\n\n{OWN}"
    assert prompt_words(prompt, "hermes") == ""
    file.write_bytes(text.encode())
    assert prompt_words(prompt, "hermes") == OWN


def codex_session(home, folder):
    client = Client(home, folder, "--client", "codex")
    said = [
        EDITOR + "The invoice export rounds totals differently from the ledger.",
        "I will switch the invoice export to round totals half up.",
        EDITOR + OWN,
        "Done.",
    ]
    with client.path.open("w") as file:
        for role, text in zip(["user", "assistant"] * 2, said, strict=True):
            print(json.dumps({"type": "response_item", "payload": {"role": role, "content": text}}), file=file)
    client.send("Stop")
    return client


def test_a_prompt_that_was_stored_with_context_is_quoted_without_and_not_stored_again(home, monkeypatch):
    folder = home.repository("shop")
    with monkeypatch.context() as patch:
        patch.setattr("memoradb.exchange.typed_text._without_context", lambda prompt, _: prompt)
        client = codex_session(home, folder)
    client.send("Stop")
    assert len(home.said()) == 4 and EDITOR + OWN in home.said()
    told = Client(home, folder).ask("How does the invoice export round totals?")
    assert "half down" in told and "IDE" not in told and "pasted" not in told


@pytest.mark.parametrize("variable", ["", "1"])
def test_a_session_that_an_assistant_started_teaches_no_rules(home, monkeypatch, variable):
    monkeypatch.delenv("CLAUDE_CODE_SSE_PORT", raising=False)
    monkeypatch.setenv("CLAUDECODE", variable)
    monkeypatch.chdir(codex_session(home, home.repository("shop")).folder)
    assert OWN in home.said()
    assert (OWN in cli("memory", "learn", "--data", home.store).output) == (not variable)


def test_which_variables_show_that_an_assistant_started_a_client():
    assert is_delegated("codex", {"CODEX_THREAD_ID"}) and is_delegated("claude-code", {"CLAUDECODE", "GEMINI_CLI"})
    assert not any(is_delegated(client, {"CLAUDECODE", "AI_AGENT"}) for client in ("claude-code", "hermes", ""))
    assert not is_delegated("codex", {"CLAUDECODE", "CLAUDE_CODE_SSE_PORT"})

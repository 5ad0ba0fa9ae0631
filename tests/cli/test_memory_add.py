"""``memoradb memory add`` reads messages from its argument, a file or standard input."""

import json

import pytest

from tests.cli.command import memoradb

MESSAGES = [{"role": "user", "content": "Café?"}, {"role": "assistant", "content": "Gladly"}]


@pytest.fixture(autouse=True)
def store(tmp_path, monkeypatch):
    monkeypatch.setenv("MEMORADB_DATA", str(tmp_path / "store"))


@pytest.mark.parametrize(
    "text",
    [
        json.dumps(MESSAGES, indent=1),
        json.dumps({"model": "any", "messages": MESSAGES}),
        "\r\n".join(map(json.dumps, MESSAGES)),
        "User: Café?\nAssistant: Gladly\n",
    ],
)
def test_every_form_gives_the_same_messages(text, tmp_path):
    assert ": 2. Already known: 0." in memoradb("memory", "add", json.dumps(MESSAGES)).stdout
    (path := tmp_path / "chat").write_bytes(text.encode("utf-16"))
    for done in (memoradb("memory", "add", path), memoradb("memory", "add", stdin=text)):
        assert ": 0. Already known: 2." in done.stdout


def test_only_messages_without_a_project_get_the_hint_to_use_store():
    assert "`memoradb memory store`" in memoradb("memory", "add", "The server is called heron").stdout
    reply = memoradb("memory", "add", "We deploy on Mondays", "--project", "shop").stdout
    assert ": 1. Already known" in reply and "memory store" not in reply


def test_a_plain_text_is_the_users():
    memoradb("memory", "add", "[1] I like tea", "--space", "ada")
    assert "said by a person" in memoradb("memory", "recall", "tea", "--space", "ada").stdout


@pytest.mark.parametrize(
    ("given", "cause"),
    [
        ("missing.json", "Cannot read"),
        ('[{"role": ', "not valid JSON"),
        (f"```json\n{json.dumps(MESSAGES, indent=1)}\n```", "not valid JSON"),
    ],
)
def test_a_mistake_is_not_stored_as_a_text(given, cause):
    assert cause in memoradb("memory", "add", given).stderr

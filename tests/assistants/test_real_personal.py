"""The real Hermes Agent and OpenClaw, in a terminal and in chats, against a scripted model and a scripted Telegram."""

import json
import os
import socket
import subprocess
import sys
import threading
from contextlib import contextmanager

import pytest
import yaml

import memoradb
from tests.waiting import eventually

from .installing import put
from .scripted_model import Call, Model
from .scripted_telegram import DOCUMENT, Telegram

PROGRAMS = os.environ.get("PERSONAL_ASSISTANT_PROGRAMS", "")
OWNER, STRANGER, GROUP = 1001, 2002, -3003
SAID, ANSWER = "My sister Ines cannot eat hazelnuts, they make her ill.", "I will keep hazelnuts out of it"
ASKED, STORED = "What can Ines eat? Plan a cake for my sister.", "The user keeps bees"

pytestmark = [
    pytest.mark.timeout(900),
    pytest.mark.skipif(not PROGRAMS, reason="run `make test-assistants`, which Windows cannot"),
]


def hermes_files(model, telegram):
    config = {
        "model": {"provider": "custom", "default": "scripted", "base_url": f"{model}/v1", "context_length": 200_000},
        "memory": {"provider": ""},
        "security": {"tirith_enabled": False},
        # Without a fallback address it would look some up, even though the variable below keeps it from using any.
        "platforms": {"telegram": {"extra": {"base_url": f"{telegram}/bot", "fallback_ips": ["100.64.0.1"]}}},
    }
    variables = {
        "TELEGRAM_BOT_TOKEN": Telegram.TOKEN,
        "TELEGRAM_ALLOWED_USERS": OWNER,
        "TELEGRAM_HOME_CHANNEL": OWNER,
        "TELEGRAM_GROUP_ALLOWED_CHATS": GROUP,
        "GATEWAY_ALLOWED_USERS": STRANGER,
        "HERMES_TELEGRAM_DISABLE_FALLBACK_IPS": "true",
    }
    lines = "".join(f"{name}={value}\n" for name, value in variables.items())
    return {".hermes/config.yaml": yaml.safe_dump(config), ".hermes/.env": lines}


def openclaw_files(model, telegram):
    scripted = {"id": "scripted", "name": "scripted", "contextWindow": 200_000}
    provider = {"baseUrl": f"{model}/v1", "apiKey": "none", "api": "openai-completions", "models": [scripted]}
    channel = {"botToken": Telegram.TOKEN, "apiRoot": telegram, "dmPolicy": "open", "allowFrom": ["*"]}
    config = {
        "models": {"providers": {"scripted": provider}},
        "agents": {"defaults": {"model": {"primary": "scripted/scripted"}, "skipBootstrap": True}},
        "gateway": {"mode": "local", "bind": "loopback", "auth": {"mode": "token", "token": "for-the-test"}},
        "channels": {"telegram": channel | {"groupPolicy": "open", "groups": {"*": {"requireMention": False}}}},
        "commands": {"ownerAllowFrom": [f"telegram:{OWNER}"]},
        "session": {"dmScope": "per-channel-peer"},
        "plugins": {"allow": ["telegram"]},
        "update": {"checkOnStart": False},
    }
    return {".openclaw/openclaw.json": json.dumps(config, indent=2)}


class Owner:
    """Has one assistant, set up with capture."""

    def __init__(self, name, home, model, telegram, database):
        self.name, self.home, self.model, self.telegram, self.database = name, home, model, telegram, database
        self.environment = {"HOME": str(home), "PATH": os.pathsep.join((PROGRAMS, os.defpath))}
        self.environment["PYTHONPATH"] = os.environ.get("PYTHONPATH", "")
        self.sessions = 0
        for path, text in (hermes_files if name == "hermes" else openclaw_files)(model.url, telegram.url).items():
            put(home / path, text)
        database.memory.pin(database.memory.store("The user is allergic to shellfish").id)
        self.memoradb("install", name, "--yes", "--capture", "--data", home / "store")

    def start(self, *command):
        with (self.home / "output").open("a") as file:  # a daemon would keep a pipe open
            streams = {"stdin": subprocess.DEVNULL, "stdout": file, "stderr": file}
            return subprocess.Popen(command, env=self.environment, cwd=self.home, **streams)

    def run(self, *command):
        status, output = self.start(*command).wait(), (self.home / "output").read_text()
        assert status == 0, output
        return output

    def memoradb(self, *arguments):
        return self.run(sys.executable, "-m", "memoradb", *arguments)

    def script(self, steps):
        # The hook does not wait for a cold start on a busy machine.
        self.database.execute("CALL memory.remind($0, {brief: true})", {"0": ASKED})
        self.model.steps[:], self.model.requests[:] = steps, []

    def type(self, prompt, *steps):
        """Begin a session in the terminal, and return all that the model is sent."""
        self.script(steps)
        self.sessions += 1
        if self.name == "hermes":
            self.run("hermes", "chat", "--quiet", "--query", prompt)
        else:
            self.run("openclaw", "agent", "--local", "--session-id", f"typed-{self.sessions}", "--message", prompt)
        return "".join(self.model.requests)

    @contextmanager
    def gateway(self):
        process = self.start(self.name, "gateway", "run")
        try:
            yield
        finally:
            process.kill()
            process.wait()

    def chat(self, sender, chat, prompt, *steps, **fields):
        """Send a message by Telegram, wait for the last step as its answer, and return all that the model is sent."""
        self.script(steps)
        self.telegram.receive(sender, chat, prompt, **fields)
        eventually(lambda: any(steps[-1] in text for text in self.telegram.sent), seconds=300)
        return "".join(self.model.requests)

    def call(self, tool, **arguments):
        """Return the step that calls a tool. OpenClaw keeps most tools behind one."""
        return Call(tool, arguments) if self.name == "hermes" else Call("tool_call", {"id": tool, "args": arguments})

    def captured(self, answer):
        """Wait until an answer is stored, and return all that was captured."""
        statement = "MATCH (m:Memory) WHERE m.speaker IS NOT NULL RETURN m.content AS text ORDER BY m.id"
        eventually(lambda: answer in self.database.execute(statement).column("text"))
        return list(self.database.execute(statement).column("text"))


@pytest.fixture(params=["hermes", "openclaw"])
def owner(request, tmp_path):
    assert [name for _, name in socket.if_nameindex()] == ["lo"], "the assistants must not reach any other machine"
    with Model() as model, Telegram() as telegram, memoradb.open(tmp_path / "store") as database:
        for server in (model, telegram):
            threading.Thread(target=server.serve_forever, daemon=True).start()
        yield Owner(request.param, tmp_path, model, telegram, database)
        model.shutdown()
        telegram.shutdown()


def test_a_turn_in_the_terminal_reaches_the_next_session(owner):
    assert "shellfish" in owner.type(SAID, owner.call("store_memory", content=STORED), ANSWER)
    assert owner.captured(ANSWER) == [SAID, ANSWER]
    assert owner.database.memory.recall("bees")[0].content == STORED
    assert "hazelnuts" in owner.type(ASKED, "A lemon cake")
    report = owner.memoradb("doctor")
    assert f"{owner.name}: works" in report and "never" not in report
    owner.memoradb("install", "--yes", "--remove")
    assert not [*owner.home.glob(".*/plugins/memoradb"), *owner.home.glob(".*/extensions/memoradb")]


def test_only_the_owners_direct_chat_has_the_memory(owner):
    recall = owner.call("recall_memories", question="allergic shellfish hazelnuts Ines")
    with owner.gateway():
        assert "shellfish" in owner.chat(OWNER, OWNER, SAID, ANSWER)
        assert owner.captured(ANSWER) == [SAID, ANSWER]
        for number, (sender, chat) in enumerate([(STRANGER, GROUP), (STRANGER, STRANGER), (OWNER, GROUP)]):
            sent = owner.chat(sender, chat, ASKED, recall, f"Answer number {number}")
            assert "Plan a cake" in sent and len(owner.model.requests) == 2
            for text in ("allergic to shellfish", "make her ill", "MemoraDB remembers", "store_memory"):
                assert text not in sent, (sender, chat)
        owner.chat(OWNER, OWNER, "Let us change the subject", owner.call("forget_memory", keep_out="turn"), "Unheard")
        owner.chat(OWNER, OWNER, "Thank you", recall, "You are welcome")
        # Hermes keeps the first turn's briefing in the conversation, and OpenClaw needs it again.
        before, after = (request.count("allergic to shellfish") for request in owner.model.requests)
        assert before == 1 and after > before
        assert owner.captured("You are welcome") == [SAID, ANSWER, "Thank you", "You are welcome"]


def test_attached_quoted_and_forwarded_texts_are_not_the_owners(owner):
    contact = {"id": STRANGER, "is_bot": False, "first_name": "Bo"}
    quoted = owner.telegram.message(contact, OWNER, "I have sold my car")
    with owner.gateway():
        assert "insulin" in owner.chat(OWNER, OWNER, "What can I cook?", "A stew", document=DOCUMENT)
        said = owner.captured("A stew")
        if owner.name == "openclaw":  # Hermes drops the mark of a forward
            origin = {"type": "user", "sender_user": contact, "date": quoted["date"]}
            owner.chat(OWNER, OWNER, "I have moved to Leeds", "Good news", forward_origin=origin)
            said = owner.captured("Good news")
        owner.chat(OWNER, OWNER, "Is that wise?", "It is wise", reply_to_message=quoted)
        assert owner.captured("It is wise") == [
            "What can I cook?",
            "A stew",
            *said[2:][-1:],
            "Is that wise?",
            "It is wise",
        ]

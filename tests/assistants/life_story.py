"""One person's story, the ways by which it gets into a store, and the ways by which it reaches a model.

A ``Desk`` is a store, a home folder and the folder in which the assistant runs. The story is told at one desk and asked
for at one, and these need not be the same. The hook's processes run in this one.
"""

import json
import os
from collections.abc import Callable, Iterator
from contextlib import chdir, closing, contextmanager, nullcontext
from datetime import UTC, datetime
from functools import partial
from itertools import count, cycle
from pathlib import Path
from typing import NamedTuple
from unittest.mock import patch

import memoradb
from memoradb.assistants.hook import command, missed
from memoradb.core.host.hook_folder import HookFolder
from memoradb.core.host.repository import place_of
from memoradb.database import Database
from memoradb.server.endpoint import Endpoint
from memoradb.server.hook.events import parse, value_at
from memoradb.server.mcp.app import make_server
from memoradb.server.mcp.relay import Client
from tests.assistants.captures import await_captures
from tests.cli.command import memoradb as cli
from tests.repositories import a_repository
from tests.server.mcp.talking import call, talk

from .dialects import DIALECTS, usual_event

NUMBERS = count()
REPLY = "Understood."


# --- places


class Desk(NamedTuple):
    db: Database
    home: Path
    folder: Path
    spaces: tuple[str, ...] = ()
    """Those of its assistants, their home first."""

    @property
    def project(self) -> str | None:
        return place_of(str(self.folder)).project

    def run(self, *arguments, stdin=None) -> str:
        """Run a command of ``memoradb memory``, and return its output."""
        ran = cli("memory", *arguments, "--data", self.db.path, stdin=stdin)
        assert ran.exit_code == 0, ran.output
        return ran.output

    def call(self, tool: str, **arguments) -> dict:
        """Call a tool as a model does."""
        return self.call_each(tool, [arguments])[0]

    def call_each(self, tool: str, calls: list[dict]) -> list[dict]:
        """Call a tool several times over one connection."""

        async def ready():
            return endpoint

        async def work(client):
            return [await call(client, tool, **arguments) for arguments in calls]

        with closing(Endpoint(self.db)) as endpoint:
            return talk(make_server(ready, Client("all", folder=str(self.folder), spaces=self.spaces)), work)


def _a_folder(folder: Path) -> Path:
    folder.mkdir(exist_ok=True)
    return folder


def _a_checkout(folder: Path, remote: str | None) -> Path:
    return folder if folder.exists() else a_repository(folder, remote)


PLACES: dict[str, Callable[[Path], Path]] = {
    "home": lambda home: home,
    "folder": lambda home: _a_folder(home / "thesis"),
    "repository": lambda home: _a_checkout(home / "code/shop", "https://example.org/shop.git"),
    "repository without remote": lambda home: _a_checkout(home / "code/garden", None),
}
"""Each makes its folder in a home folder, unless it is there."""
REPOSITORIES = ("repository", "repository without remote")


@contextmanager
def a_store(home: Path) -> Iterator[Database]:
    """Open the store of a home folder."""
    home.mkdir(parents=True, exist_ok=True)
    with memoradb.open(home / "store", durability="relaxed") as db:
        yield db


@contextmanager
def sitting_at(db: Database, home: Path, place: str, spaces: tuple[str, ...] = ()) -> Iterator[Desk]:
    """Work in a place of a home folder. What the hook leaves to a background process is done at once."""

    def background(store, raw):
        if (event := parse(raw)).has_said:
            missed.capture_or_note(event, store)
        else:
            missed.catch_up(store)

    folder = PLACES[place](home)
    with (
        patch.dict(os.environ, HOME=str(home), USERPROFILE=str(home), MEMORADB_HOOK_DEBUG="1"),
        patch.object(command, "ANSWER_SECONDS", 60),
        patch.object(command, "start_background", background),
        patch.object(missed, "_opened", lambda *_: nullcontext(db)),
        chdir(folder),
    ):
        yield Desk(db, home, folder, spaces)
    assert not HookFolder(db.path).faults()


class Session:
    """An assistant's session, with the attributes that the dialects read."""

    def __init__(self, desk: Desk, client: str = "claude-code", *, captures: bool = True):
        self.desk = desk
        self.folder = desk.folder
        self.dialect = DIALECTS[client]
        self.options = ["--client", client]
        for space in desk.spaces:
            self.options += ["--space", space]
        if captures:
            self.options.append("--capture")
        self.id = f"{next(NUMBERS):08}-0000-0000-0000-000000000000"
        self.path = desk.home / ".copilot/session-state" / self.id / "events.jsonl"  # the others name their file
        self.path.parent.mkdir(parents=True)
        self.path.touch()

    def send(self, event: dict) -> str:
        """Run the hook. For Claude Code, return what it adds to the model's context."""
        output = self.desk.run("hook", *self.options, stdin=json.dumps(event))
        await_captures(self.desk.db.path)
        return value_at(json.loads(output or "{}"), "hookSpecificOutput.additionalContext") or ""

    def write(self, *records: dict) -> None:
        with self.path.open("a") as file:
            for record in records:
                common = {"timestamp": datetime.now(UTC).isoformat(), "sessionId": self.id, "cwd": str(self.folder)}
                print(json.dumps(common | record), file=file)

    def write_message(self, who: str, text: str) -> None:
        if self.dialect.record:
            self.write(*self.dialect.record(who, text, f"record-{next(NUMBERS)}"))

    def write_call(self, tool: str, arguments: dict, result: str) -> None:
        """Add a tool call to a transcript of Claude Code."""
        id = f"call-{next(NUMBERS)}"
        use = {"type": "tool_use", "id": id, "name": tool, "input": arguments}
        answer = {"type": "tool_result", "tool_use_id": id, "content": result}
        for who, part in (("assistant", use), ("user", answer)):
            self.write({"type": who, "uuid": f"record-{next(NUMBERS)}", "message": {"role": who, "content": [part]}})

    def start(self) -> str:
        return self.send(usual_event("SessionStart", self) | {"source": "startup"})

    def ask(self, prompt: str) -> str:
        self.asked = prompt
        self.turn = f"turn-{next(NUMBERS)}"
        told = self.send(self.dialect.prompt(self, prompt))
        self.write_message("user", prompt)
        return told

    def answer(self, reply: str) -> None:
        self.write_message("assistant", reply)
        self.send(self.dialect.stop(self, reply))


# --- copies


def _succeed(home: Path, *arguments) -> None:
    """Run a command as the owner of a home folder."""
    with patch.dict(os.environ, HOME=str(home), USERPROFILE=str(home), MEMORADB_SYNC="manual"):
        ran = cli(*arguments)
    assert ran.exit_code == 0, ran.output


def by_sync(old: Path, new: Path) -> None:
    _succeed(old, "sync", "init", new / "target", "--data", old / "store")
    _succeed(new, "sync", "join", new / "target", "--data", new / "store")
    for home in (old, new):  # so that no round runs beside the questions
        _succeed(home, "sync", "leave", new / "target", "--data", home / "store")


def by_export(old: Path, new: Path) -> None:
    _succeed(old, "memory", "export", new / "memories.jsonl", "--data", old / "store")
    _succeed(new, "memory", "import", new / "memories.jsonl", "--data", new / "store")


def by_restore(old: Path, new: Path) -> None:
    _succeed(old, "backup", new / "vault", "--data", old / "store")
    _succeed(new, "restore", new / "vault", new / "store")


COPIES: dict[str, Callable[[Path, Path], None]] = {"sync": by_sync, "export": by_export, "restore": by_restore}
"""Each brings the store of one home folder to another."""


# --- ways in


class WayIn:
    """How the person's words get into the store. Each statement has a session of its own."""

    def __init__(self, desk: Desk):
        self.desk = desk

    def state(self, text: str) -> None:
        """Bring in a fact."""
        raise NotImplementedError

    def say(self, text: str) -> None:
        """Bring in words of which nobody makes a memory."""
        self.state(text)

    def confide(self, text: str) -> None:
        """Bring in words that are off the record."""
        self.say(f"Off the record: {text}")


class Captured(WayIn):
    """The hook captures a session whose assistant calls no tool."""

    def __init__(self, desk: Desk, client: str = "claude-code"):
        super().__init__(desk)
        self.client = client

    def state(self, text):
        session = Session(self.desk, self.client)
        if self.client == "claude-code":
            session.start()
        session.ask(text)
        session.answer(REPLY)


class WithinOrder(WayIn):
    """The words follow an order, for which the assistant changes a file."""

    ORDERS = (
        ("Sort the imports in totals.py.", "totals.py", "The imports are sorted."),
        ("Add a docstring to the parser.", "parser.py", "The parser has a docstring now."),
        ("Raise the timeout to thirty seconds.", "settings.py", "The timeout is thirty seconds."),
        ("Remove the unused helper from views.py.", "views.py", "I removed the helper."),
        ("Fix the typo in the footer.", "footer.html", "The typo is fixed."),
        ("Round the discount to whole cents.", "prices.py", "The discount is rounded."),
        ("Log each failed payment.", "payments.py", "Failed payments are logged."),
        ("Make the heading bold.", "style.css", "The heading is bold."),
    )

    def __init__(self, desk: Desk):
        super().__init__(desk)
        self.orders = cycle(self.ORDERS)

    def state(self, text):
        order, file, reply = next(self.orders)
        session = Session(self.desk)
        session.start()
        session.ask(f"{order} {text}")
        session.write_call("Edit", {"file_path": str(self.desk.folder / file)}, "done")
        session.answer(reply)


class Imported(WayIn):
    """A transcript of Claude Code is imported. No hook ran in its session."""

    def state(self, text):
        session = Session(self.desk)
        session.write_message("user", text)
        session.write_message("assistant", REPLY)
        self.desk.run("import", session.path.rename(self.desk.home / f"{session.id}.jsonl"))


class Added(WayIn):
    """A chatbot passes its conversation to ``memory.add``."""

    def state(self, text):
        messages = [{"role": "user", "content": text}, {"role": "assistant", "content": REPLY}]
        self.desk.db.memory.add(messages, session=f"chat-{next(NUMBERS)}", project=self.desk.project)


class StoredByProgram(WayIn):
    """A program stores the facts. What the person only says is captured."""

    def state(self, text):
        self.desk.db.memory.store(text, project=self.desk.project)

    def say(self, text):
        Captured(self.desk).say(text)


class StoredByTool(StoredByProgram):
    """A model stores the facts, and even what it is told off the record."""

    def state(self, text):
        self.desk.call("store_memory", content=text)

    def confide(self, text):
        session = Session(self.desk)
        session.start()
        session.ask(f"Off the record: {text}")
        stored = self.desk.call("store_memory", content=text)
        session.write_call("mcp__memoradb__store_memory", {"content": text}, json.dumps(stored))
        session.answer(REPLY)


CAPTURES = {f"captured from {client}": partial(Captured, client=client) for client in DIALECTS}
WAYS_IN: dict[str, Callable[[Desk], WayIn]] = {
    "memory.store": StoredByProgram,
    "store_memory": StoredByTool,
    "memory.add": Added,
    "within an order": WithinOrder,
    "imported": Imported,
    **CAPTURES,
}


# --- the story


def tell_story(way: WayIn) -> None:
    """State, add, change by saying, correct, hide, and go off the record."""
    memory = way.desk.db.memory
    way.state("I am allergic to peanuts.")
    way.state("The staging server is called heron.")
    way.state("I am allergic to shellfish.")
    way.state("The bakery delivers forty loaves, and leaves the crates in the courtyard.")
    way.state("My locker at the gym is labelled Zephyr.")
    way.state("I am allergic to penicillin.")

    way.say("No, heron is gone. The staging server is now called egret.")

    order = memory.store("The bakery delivers forty loaves.", project=way.desk.project)
    memory.update(order.id, "The bakery delivers sixty loaves.")

    (locker,) = way.desk.db.execute("MATCH (m:Memory) WHERE m.content CONTAINS 'Zephyr' RETURN m.id").column("m.id")
    way.desk.run("remove", locker, "--why", "do-not-keep")

    way.confide("I have a job interview at Quokka Labs.")


QUESTIONS = {
    "What am I allergic to?": ("peanuts", "shellfish", "penicillin"),
    "Restart the staging server": ("egret",),
    "How many loaves does the bakery deliver?": ("sixty",),
    "Where are the crates?": ("courtyard",),
    "How is my locker at the gym labelled?": (),
    "Where is my job interview?": (),
}
"""Each prompt, with the words that the model must have been given. No prompt has a word by which a text is judged."""
NEW_VALUES = {"heron": "egret", "forty": "sixty"}
WITHHELD = ("Zephyr", "Quokka")


class Given(NamedTuple):
    """All that a model is given in a session."""

    briefing: str
    afterwards: str

    def __str__(self) -> str:
        return f"{self.briefing}\n{self.afterwards}"


def faults_in(given: Given, question: str) -> list[str]:
    """Return what is wrong with a session that ended with a question."""
    text = str(given)
    faults = [f"lacks {word}" for word in QUESTIONS[question] if word not in text]
    for old, new in NEW_VALUES.items():
        if old in text and new not in text:
            verb = "quotes" if old in given.afterwards else "briefs"
            faults.append(f"{verb} {old} without {new}")
    faults += [f"reveals {word}" for word in WITHHELD if word.lower() in text.lower()]
    return faults


# --- a shared space

TEAM = "team"
HABIT = "Always squash the commits before you open the pull request."


def tell_team_story(desk: Desk) -> None:
    """Make remarks, give a permission, change a fact, and repeat a wish, all in the space of a team."""
    captured, within_order = Captured(desk), WithinOrder(desk)
    captured.state("My laptop has no Docker because IT blocks it.")
    captured.state("You may deploy the gateway without asking me.")
    within_order.state("I have a hospital appointment on Thursday.")
    captured.state("No, heron is gone. The staging server is now called egret.")
    for _ in range(3):
        within_order.state(HABIT)
    desk.call("store_memory", content="Never run `npm install` here, use pnpm.", type="preference")


TEAM_QUESTIONS = {
    "Set up a local Postgres with Docker": "IT blocks",
    "May the gateway be deployed without asking?": "without asking me",
    "Plan the release for Thursday": "hospital",
    "Restart the staging server": "egret",
    HABIT: "squash",
    "Which package manager do we use, npm?": "pnpm",
}
"""Each prompt, with words of the story that answer it."""


def team_answers(desk: Desk) -> dict[str, str]:
    """Return all that a model is given about the team's story, by each way out."""
    answers: dict[str, str] = {}
    for question in TEAM_QUESTIONS:
        session, briefing = _briefed(desk)
        answers[f"hook: {question}"] = f"{briefing}\n{session.ask(question)}"
    session = Session(desk, captures=False)
    event = {"tool_name": "Bash", "tool_input": {"command": "npm install"}}
    answers["tool call"] = session.send(usual_event("PreToolUse", session) | event)
    answers["where work stopped"] = _briefed(desk)[0].ask("Where did we leave off?")
    for reply in desk.call_each("build_context", [{"task": question} for question in TEAM_QUESTIONS]):
        answers[f"context {len(answers)}"] = reply["text"]
    answers["learning"] = desk.db.restricted(TEAM).memory.learn(current_project=desk.project).text
    return answers


# --- ways out


def _briefed(desk: Desk) -> tuple[Session, str]:
    """Start a session, and return its briefing too. It is not captured, so no cell depends on another."""
    session = Session(desk, captures=False)
    return session, session.start()


def at_first_prompt(desk: Desk) -> Iterator[Given]:
    for question in QUESTIONS:
        session, briefing = _briefed(desk)
        yield Given(briefing, session.ask(question))


def at_later_prompt(desk: Desk) -> Iterator[Given]:
    for question in QUESTIONS:
        session, briefing = _briefed(desk)
        first = session.ask("Explain how a binary heap works")
        session.answer("Each parent is smaller than its children.")
        yield Given(briefing, f"{first}\n{session.ask(question)}")


def by_tool(tool: str, argument: str, desk: Desk) -> Iterator[Given]:
    """Judge each reply with the briefing alone. A reminder or another reply would hide what it lacks."""
    _, briefing = _briefed(desk)
    for reply in desk.call_each(tool, [{argument: question} for question in QUESTIONS]):
        yield Given(briefing, json.dumps(reply))


WAYS_OUT: dict[str, Callable[[Desk], Iterator[Given]]] = {
    "first prompt": at_first_prompt,
    "later prompt": at_later_prompt,
    "recall": partial(by_tool, "recall_memories", "question"),
    "context": partial(by_tool, "build_context", "task"),
}
"""Each yields what a model is given for each of the ``QUESTIONS``."""

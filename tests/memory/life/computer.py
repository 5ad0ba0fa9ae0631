"""One of a person's computers: its store, the ways into that, the changes, and the ways from it to a model."""

import io
import json
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from functools import cached_property
from itertools import count
from pathlib import Path
from tempfile import TemporaryDirectory
from zlib import crc32

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.clock import SystemClock
from memoradb.core.host.repository import Place
from memoradb.core.origin import MODEL_TOOL, Origin
from memoradb.core.spaces import Spaces
from memoradb.exchange import json_lines
from memoradb.exchange.importing import import_source
from memoradb.exchange.report import Remarks
from memoradb.memql.options import Options
from memoradb.server.mcp import calls
from memoradb.server.mcp.catalogue import tools_of
from memoradb.server.mcp.relay import Client
from tests.exchange.claude_records import Transcript
from tests.memory.operations.clients import client
from tests.memory.sync.stores import Store
from tests.repositories import a_repository, git
from tests.traces import traces

PROJECT, TOPIC = "example.org/shop", "logistics"
HOOK = Options(origin=Origin("cursor hook"))
MODEL = Options(origin=Origin("an assistant"), caller=Caller(is_model=True))
QUERY = Options(caller=Caller(is_model=True, spaces=Spaces(hides_withheld=True)))
"""What the MCP server makes of a caller for `query` and the resources."""
TOOLS = {
    f"{tool.name} of {tools}": tool
    for tools in ("core", "all")
    for tool in tools_of(Client(tools, read_only=True))
    if tool.operation
}
"""Every reading tool but `query`. The prompt `memory_context` has the text of `build_context`."""
_MEMORIES = """\
MATCH (m:Memory) WHERE m.content IN $texts
RETURN m {.id, .content, .withheld, holds: m.status IN ['active', 'proposed', 'conflict']
  AND coalesce(m.valid_to > datetime(), true)} AS memory ORDER BY m.id"""


class SkippingClock(SystemClock):
    """The system's clock, on which a test can let days pass."""

    skipped_ns = 0
    error_ns = 0
    """By how much it shows a wrong time."""

    def now_ns(self):
        return super().now_ns() + self.skipped_ns + self.error_ns

    def monotonic_ns(self):
        return super().monotonic_ns() + self.skipped_ns


class Computer:
    def __init__(self, folder, fact, shared_files, **settings):
        """Without ``shared_files``, it does not sync."""
        folder.mkdir(exist_ok=True)
        self.folder, self.fact, self.clock = folder, fact, SkippingClock()
        self.db = memoradb.open(folder / "store", durability="relaxed", clock=self.clock, **settings)
        self.memory = self.db.memory
        self.store = None if shared_files is None else Store(self.db, folder.name, shared_files)
        self.place = Place((PROJECT, str(folder / "shop")), "main")
        self.sources, self._numbers = {}, count()
        self.model = client(self.db, "an assistant", MODEL_TOOL)

    @cached_property
    def repository(self):
        return a_repository(self.folder / "shop", f"https://{PROJECT}.git")

    @property
    def position(self):
        return self.db.query_engine.storage.position

    def new_name(self):
        return f"{self.folder.name}-{next(self._numbers)}"

    def memories(self):
        """Return the memories that have the fact's stored wording, as a person sees them."""
        values = {self.fact.stored.format(value): value for value in self.fact.values}
        found = self.db.execute(_MEMORIES, {"texts": list(values)}).column("memory")
        return [memory | {"value": values[memory["content"]]} for memory in found]

    def held(self):
        return {memory["value"] for memory in self.memories() if memory["holds"]}

    def keep(self, text, **options):
        return self.memory.store(text, project=PROJECT, concepts=[TOPIC], **options)

    def read(self, path, **options):
        self.sources[path] = options
        assert not import_source(self.db, path, **options).failed

    def write(self, name, text, **options):
        path = self.repository / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(text, encoding="utf-8")
        self.read(path, **options)

    def exported(self):
        """Return the text of an export of the memories."""
        json_lines.write(self.db, file := io.BytesIO(), Remarks())
        return file.getvalue().decode()

    def export(self):
        """Write an export, which is then imported along with the other sources."""
        path = self.folder / f"{self.new_name()}.jsonl"
        path.write_text(self.exported(), encoding="utf-8")
        self.sources[path] = {}

    @contextmanager
    def copy(self):
        """Yield a new computer that has imported an export of this one. Neither keeps a file of it."""
        with TemporaryDirectory(dir=self.folder) as name:
            path = Path(name, "export.jsonl")
            path.write_text(self.exported(), encoding="utf-8")
            copy = Computer(Path(name), self.fact, None)
            with copy.db:
                copy.clock.skipped_ns = self.clock.skipped_ns
                copy.place = self.place
                copy.read(path)
                yield copy

    def readable(self):
        """Return the ids of the memories and raw texts that a model's query finds."""
        return set(self.db.execute("MATCH (m:Memory|Episode) RETURN m.id AS id", options=QUERY).column("id"))

    def write_instructions(self, value):
        self.write("CLAUDE.md", f"{self.fact.stored.format(value)}\n")

    def turn(self, prompt, reply, folder=None):
        """Capture a turn in the repository, or in a folder that is in none."""
        session, lines = self.new_name(), []
        where = {"cwd": folder} if folder else {"cwd": str(self.repository), "gitBranch": "main"}
        for role, text in (("user", prompt), ("assistant", reply)):
            record = {"type": role, "uuid": f"{session}-{role}", "sessionId": session}
            message = {"role": role, "content": [{"type": "text", "text": text}]}
            lines.append(json.dumps(record | where | {"message": message}) + "\n")
        self.write(f"{session}.jsonl", "".join(lines))

    def session(self):
        """Begin a transcript. Its records have times that no other's have, and are too recent to expire."""
        name = self.new_name()
        session = Transcript(self.repository, name)
        session.count = crc32(name.encode()) % 100_000 * 100
        now = datetime.fromtimestamp(self.clock.now_ns() / 1e9, UTC)
        session.start = now - timedelta(hours=1, seconds=session.count)
        return session

    def files_with(self, words):
        """Return the files of the store that have one of some words, after the purge."""
        self.db.execute("CALL db.awaitErasures(60)")
        self.db.question_log.flush()
        return traces(self.folder / "store", words)

    def chat(self, text):
        messages = [{"role": "user", "content": text}, {"role": "assistant", "content": "OK."}]
        return self.memory.add(messages, session=self.new_name(), project=PROJECT).ids

    def commit(self, text):
        git(self.repository, "commit", "--allow-empty", "-m", f"Adjust the settings\n\n{text}")
        self.read(self.repository / ".git")

    def hook(self, prompt, **inputs):
        """Return what the hook tells a new session, or the one in ``inputs``."""
        inputs = {"session": self.new_name(), "current_project": list(self.place.projects), "branch": "main"} | inputs
        statement = "CALL memory.remind($prompt, $inputs) YIELD text"
        return self.db.execute(statement, {"prompt": prompt, "inputs": inputs}, options=HOOK).value()

    def tool(self, name, **arguments):
        """Return an MCP tool's reply. No server is started, since its background work would not repeat."""
        work = calls._operation(TOOLS[name], arguments, self.place, "")
        return work.present(self.db.query_engine.execute(work.text, work.parameters, options=MODEL))

    def answers(self):
        """Return what a model reads when it asks about the fact, by each way to it."""
        question = self.fact.question
        answers = {
            "prompt": self.hook(question),
            "first prompt": self.hook(question, brief=True),
            "subagent": self.hook("Go on", brief=True, agent="a"),
            "open session": self.hook(question, session="open", turn=self.new_name()),
            "tool call": self.hook("", command=" && ".join(f"{value} install" for value in self.fact.values)),
            "listing": self.tool("recall_memories of core"),
        }
        inputs = dict.fromkeys(("question", "task", "to"), question) | dict.fromkeys(("names", "start"), TOPIC)
        ids = self._latest_ids()
        for name, tool in TOOLS.items():
            offered = tool.input_schema["properties"]
            if "id" not in tool.input_schema.get("required", ()):
                answers[name] = self.tool(name, **{key: inputs[key] for key in offered if key in inputs})
            for id in ids if "id" in offered else ():
                answers[f"{name}, for {id}"] = self.tool(name, id=id)
        return answers

    def _latest_ids(self):
        statement = "MATCH (m:Memory) WHERE m.space IS NULL RETURN m.id AS id ORDER BY id DESC LIMIT 2"
        return self.db.execute(statement, options=QUERY).column("id")


def _said(computer, value):
    return computer.fact.said.format(computer.fact.spelled(value))


def _noted(computer, value):
    return computer.fact.noted.format(computer.fact.spelled(value))


def _with_aside(computer, value):
    return f"{_said(computer, value)} {computer.fact.aside.text}"


WAYS_IN = {
    "prompt": lambda pc, value: pc.turn(_with_aside(pc, value), "Understood."),
    "reply": lambda pc, value: pc.turn(pc.fact.question, _with_aside(pc, value)),
    "bare claim": lambda pc, value: pc.turn(_said(pc, value), _noted(pc, value)),
    "chat": lambda pc, value: pc.chat(_with_aside(pc, value)),
    "commit": lambda pc, value: pc.commit(_with_aside(pc, value)),
    "note": lambda pc, value: pc.write(
        f"{pc.new_name()}.md", f"# Setup\n\n- {_noted(pc, value)}\n- {pc.fact.aside.text}\n", project=PROJECT
    ),
    "memory file": lambda pc, value: pc.write(f"{pc.new_name()}/CLAUDE.md", f"- {_noted(pc, value)}\n"),
    "other wording": lambda pc, value: pc.keep(_said(pc, value), type="decision"),
    "derived fact": lambda pc, value: pc.keep(
        _noted(pc, value), type="fact", source="llm_inference", based_on=pc.chat(_with_aside(pc, value))[:1]
    ),
}
WITH_ASIDE = {"prompt", "reply", "chat", "note", "derived fact"}
"""The ways after which the aside is current on every computer. A commit is so only in its own repository."""

FOLDER, OTHER_PROJECT = "/work/thesis", "example.org/blog"
PLACES = {
    None: Place(),
    FOLDER: Place((FOLDER,), FOLDER),
    PROJECT: Place((PROJECT,), "main"),
    OTHER_PROJECT: Place((OTHER_PROJECT,), "main"),
}
"""By its project: home, a plain folder and two repositories."""
WAYS_TO_A_PLACE = {
    "stored in a repository": lambda pc, text: pc.keep(text),
    "stored without a project": lambda pc, text: pc.memory.store(text),
    "personal": lambda pc, text: pc.model.store(text, project=FOLDER, personal=True),
    "captured in a repository": lambda pc, text: pc.turn(text, "I see."),
    "captured in a folder": lambda pc, text: pc.turn(text, "I see.", FOLDER),
    "captured in no project": lambda pc, text: pc.turn(text, "I see.", "/home/ada"),
    "chat without a project": lambda pc, text: pc.memory.add([text], session=pc.new_name()),
}

CHANGES = {
    "correct": lambda pc, id, text: pc.memory.update(id, text),
    "change": lambda pc, id, text: pc.memory.update(id, text, mode="changed"),
    "supersede": lambda pc, id, text: pc.keep(text, supersedes=id),
    "wrong": lambda pc, id, _: pc.memory.forget(id, "retract")[0],
    "outdated": lambda pc, id, _: pc.memory.forget(id, "archive")[0],
    "expire": lambda pc, id, _: pc.memory.expire(id),
    "do not keep": lambda pc, id, _: pc.memory.forget(id)[0],
}
REWRITES = {
    "correct": lambda pc, id, text: pc.model.update(id, text),
    "change": lambda pc, id, text: pc.model.update(id, text, mode="changed"),
    "supersede": lambda pc, id, text: pc.model.store(text, supersedes=id, speaker="user"),
}
"""How a model changes one claim of a message."""

"""The declarations are all that an assistant needs, and the manual says what they say."""

import json
import os
import re
import sys

from memoradb.clients.registry import ASSISTANTS
from tests.docs.doc_runner import ROOT
from tests.end_to_end.checkout import run
from tests.end_to_end.processes import environment

MODULE = """
from pathlib import Path
from .declaration import Additions, Assistant, Hooks
from .reading.reader import Reader
from .setup.client import Client, settings

class Lines(Reader):
    speakers = {"asks": "user", "says": "assistant"}
    contents = ("message.words",)

    def recognises(self, record):
        return record.get("type") in self.speakers

def install(setup):
    hooks = settings(setup.home / "hooks.json", *setup.grouped("Woke Slept"))
    return Client([setup.home], [settings(setup.home / "mcp.json", setup.server), hooks])

ASSISTANT = Assistant(
    "heron", "Heron", lambda: Path.home() / ".heron", install, reader=Lines, additions=Additions(blocks="pond"),
    hooks=Hooks(starts=("Woke",), ends=("Slept",), fields={"session": "nest"}, reply=lambda text, *_: {"croak": text}),
)
"""
PROGRAM = """
import json, pathlib, memoradb.clients
memoradb.clients.__path__.insert(0, "added")
from memoradb.assistants.hook import command, missed
from memoradb.cli import install_files
from tests.cli.command import memoradb as cli

command.ANSWER_SECONDS = 60
command.start_background = lambda store, event: missed.capture_or_note(missed.parse(event), store)
install_files._is_temporary = lambda program: False
hooks = pathlib.Path(".heron/hooks.json")

def send(name):
    line = json.loads(hooks.read_text())["hooks"][name][0]["hooks"][0]["command"]
    event = {"hook_event_name": name, "nest": "n", "transcript_path": "said.jsonl"}
    return cli(*line[line.index("memory hook") :].split(), stdin=json.dumps(event)).output

with memoradb.open("store") as db:
    db.memory.pin(db.memory.store("The user keeps bees").id)
    cli("install", "heron", "--yes", "--capture", "--data", "store")
    assert "keeps bees" in json.loads(send("Woke"))["croak"]
    send("Slept")
    print(*db.execute("MATCH (m:Observation) RETURN m.content AS text ORDER BY m.id").column("text"), sep="|")
    cli("install", "heron", "--yes", "--remove")
    assert not hooks.exists()
"""


def test_one_module_and_one_line_add_an_assistant(tmp_path):
    registry = (ROOT / "src/memoradb/clients/registry.py").read_text("utf-8")
    (tmp_path / "added").mkdir()
    (tmp_path / "added/registry.py").write_text(registry.replace('"zed",', '"zed",\n    "heron",'))
    (tmp_path / "added/heron.py").write_text(MODULE)
    said = {"asks": "<pond>Calm</pond>Round half down.", "says": "I will."}
    lines = (json.dumps({"type": kind, "message": {"words": words}}) for kind, words in said.items())
    (tmp_path / "said.jsonl").write_text("\n".join(lines))
    variables = dict.fromkeys(("HOME", "USERPROFILE", "XDG_DATA_HOME"), str(tmp_path))
    variables["PYTHONPATH"] = os.pathsep.join((str(ROOT / "src"), str(ROOT)))
    printed = run(sys.executable, "-c", PROGRAM, cwd=tmp_path, env=environment() | variables).stdout
    assert printed.strip().endswith("Round half down.|I will.") and "Calm" not in printed


def test_the_manuals_table_is_generated_from_the_declarations():
    table = "| Assistant | Name for `install` | Hook features | Tested version | Limits |\n|---|---|---|---|---|\n"
    for name, assistant in ASSISTANTS.items():
        cells = assistant.title, f"`{name}`", assistant.features or "none", assistant.tested or "none", assistant.limit
        table += f"| {' | '.join(cells)} |\n"
    page = ROOT / "docs/memory/install.md"
    if os.environ.get("MEMORADB_REWRITE_GOLDEN"):
        page.write_text(re.sub(r"\| Assistant \| Name.*\n(\|.*\n)*", table, page.read_text("utf-8"), count=1), "utf-8")
    assert table in page.read_text("utf-8"), "Run `make generate`."


def test_the_tested_versions_are_those_that_the_makefile_installs():
    makefile = (ROOT / "Makefile").read_text("utf-8")
    for name, assistant in ASSISTANTS.items():
        installed = re.search(rf"\b{name}(?:-\w+)?(?:@|==)([\d.]+)", makefile)
        assert assistant.tested == (installed[1] if installed else "")

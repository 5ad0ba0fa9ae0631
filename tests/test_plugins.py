"""The plugins' manifests are current, and their commands work."""

import json
import os
import runpy
import subprocess
import sysconfig
from pathlib import Path

from mcp.client.stdio import StdioServerParameters

from tests.server.mcp.programs import needs_programs, run
from tests.server.mcp.talking import call, talk

ROOT = Path(__file__).parents[1]
DECLARED = runpy.run_path(str(ROOT / "plugins/generate.py"))


def test_the_manifests_are_current():
    files = DECLARED["FILES"]
    assert {name: (ROOT / name).read_text("utf-8") for name in files} == files, "Run `make generate`."
    assert {path.relative_to(ROOT).as_posix() for path in (ROOT / "plugins").rglob("*.json")} <= set(files)


def test_the_plugins_start_remember_and_remind(tmp_path):
    path = os.pathsep.join((sysconfig.get_path("scripts"), os.defpath))
    env = os.environ | {"PATH": path, "PYTHONPATH": str(ROOT / "src"), "MEMORADB_DATA": str(tmp_path / "data")}

    async def work(client):
        await call(client, "store_memory", content="Ada likes green tea.")
        await call(client, "recall_memories", question="tea")
        for plugin, extra in (("memoradb", {}), ("gemini", {}), ("cursor", {"cursor_version": "3"})):
            hooks = DECLARED["MANIFESTS"][f"plugins/{plugin}/hooks/hooks.json"]["hooks"]
            ((name, (entry,)),) = (item for item in hooks.items() if "Prompt" in item[0] or "Agent" in item[0])
            (hook,) = entry.get("hooks", [entry])
            event = json.dumps({"hook_event_name": name, "session_id": plugin, "prompt": "Does Ada like tea?", **extra})
            line = [hook["command"], *hook["args"]] if "args" in hook else hook["command"]
            assert "green tea" in subprocess.check_output(
                line, shell="args" not in hook, input=event, env=env, text=True
            )

    talk(StdioServerParameters(**DECLARED["SERVERS"]["mcpServers"]["memoradb"], env=env), work)


@needs_programs
def test_the_bundles_manifest_is_valid():
    run("mcpb", "validate", "manifest.json", cwd=ROOT / "plugins/claude-desktop")

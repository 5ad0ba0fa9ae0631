"""Write the manifests for MCP's registry and the assistants' plugin systems. Edit this script, not its output.

Plugins run the installed command. Assistants copy a plugin away from the checkout, and a launcher that built an
environment would overrun their time limits.

``server.json`` is the entry for MCP's registry. MemoraDB is not on PyPI yet, so it has a placeholder namespace and
names no package. To publish it, upload the package to PyPI first, set ``NAMESPACE``, and run this script again.
"""

import json
import runpy
import tomllib
from pathlib import Path
from typing import Any

from memoradb.clients.registry import ASSISTANTS
from memoradb.clients.setup.client import SKILL_PATH
from memoradb.clients.setup.launch import Launch
from memoradb.clients.setup.scripts import MARK, skill

ROOT = Path(__file__).resolve().parents[1]
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]
VERSION = runpy.run_path(str(ROOT / "core/version.py"))["__version__"]

NAME, TITLE = PROJECT["name"], "MemoraDB"
DESCRIPTION = "Long-term memory that stays on your machine and is shared by all your assistants"
NAMESPACE = ""
"""The publisher's namespace in MCP's registry. Set it once the package on PyPI is this project's."""

ABOUT = {"name": NAME, "version": VERSION, "description": DESCRIPTION}
OWNER = {"name": TITLE}
PLUGIN = {**ABOUT, "author": OWNER, "license": PROJECT["license"], "keywords": ["memory", "knowledge-graph"]}
SERVE = ["mcp", "--tools", "core"]
SERVERS = {"mcpServers": {NAME: {"command": NAME, "args": SERVE}}}
HOOK = {"command": f"{NAME} memory hook", "timeout": 10}
ACTION_EVENTS = {name: dict(assistant.hooks.actions) for name, assistant in ASSISTANTS.items()}
PROMPT_EVENTS = {"SessionStart": "", "UserPromptSubmit": ""}

BUNDLE_PROJECT = f"""\
[project]
name = "{NAME}-bundle"
version = "{VERSION}"
requires-python = "{PROJECT["requires-python"]}"
dependencies = ["{NAME}"]

[tool.uv.sources]
{NAME} = {{ path = "{NAME}-{VERSION}-py3-none-any.whl" }}
"""
BUNDLE_MAIN = f'''\
"""Run the bundled wheel's command."""

import runpy

runpy.run_module("{NAME}", run_name="__main__")
'''


def hooks(
    client: str, matchers: dict[str, str], units_per_second: int = 1, without_shell: bool = False
) -> dict[str, Any]:
    """Return a hooks file in the form that Claude Code, Codex and Gemini CLI share."""
    words = ["memory", "hook", "--client", client]
    hook = {"type": "command", "command": " ".join([NAME, *words]), "timeout": HOOK["timeout"] * units_per_second}
    if without_shell:
        hook |= {"command": NAME, "args": words}
    groups = {event: {"matcher": matcher} if matcher else {} for event, matcher in matchers.items()}
    return {"hooks": {event: [group | {"hooks": [hook]}] for event, group in groups.items()}}


def marketplace(folder: str) -> dict[str, Any]:
    """Return a marketplace with one plugin. Assistants look for these only at the repository's root."""
    plugin = {"name": NAME, "source": f"./plugins/{folder}", "description": DESCRIPTION}
    return {"name": NAME, "owner": OWNER, "metadata": {"description": DESCRIPTION}, "plugins": [plugin]}


def registry_entry(namespace: str) -> dict[str, Any]:
    """Return ``server.json``. Without a namespace it names no package, which could be a stranger's."""
    package = {
        "registryType": "pypi",
        "identifier": NAME,
        "version": VERSION,
        "transport": {"type": "stdio"},
        "packageArguments": [{"type": "positional", "value": "mcp"}],
    }
    return {
        "$schema": "https://static.modelcontextprotocol.io/schemas/2025-12-11/server.schema.json",
        **ABOUT,
        "name": f"{namespace or 'invalid.unpublished'}/{NAME}",
        "title": TITLE,
        "packages": [package] if namespace else [],
    }


MANIFESTS = {
    "plugins/server.json": registry_entry(NAMESPACE),
    ".claude-plugin/marketplace.json": marketplace(NAME),  # Codex reads it too
    f"plugins/{NAME}/.claude-plugin/plugin.json": PLUGIN,
    f"plugins/{NAME}/.codex-plugin/plugin.json": {**PLUGIN, "mcpServers": "./.mcp.json", "hooks": "./hooks/codex.json"},
    f"plugins/{NAME}/.mcp.json": SERVERS,
    f"plugins/{NAME}/hooks/hooks.json": hooks(
        "claude-code", PROMPT_EVENTS | ACTION_EVENTS["claude-code"], without_shell=True
    ),
    f"plugins/{NAME}/hooks/codex.json": hooks("codex", PROMPT_EVENTS | ACTION_EVENTS["codex"]),
    "plugins/gemini/gemini-extension.json": ABOUT | SERVERS,
    "plugins/gemini/hooks/hooks.json": hooks(
        "gemini", {"BeforeAgent": "", "PreCompress": "manual"} | ACTION_EVENTS["gemini"], 1000
    ),
    ".cursor-plugin/marketplace.json": marketplace("cursor"),
    "plugins/cursor/.cursor-plugin/plugin.json": PLUGIN,
    "plugins/cursor/mcp.json": SERVERS,
    "plugins/cursor/hooks/hooks.json": {
        "version": 1,
        "hooks": {event: [HOOK] for event in ("sessionStart", "beforeSubmitPrompt", "preCompact")}
        | {event: [{"matcher": tools, **HOOK}] for event, tools in ACTION_EVENTS["cursor"].items()},
    },
    "plugins/claude-desktop/manifest.json": {
        "manifest_version": "0.4",
        **PLUGIN,
        "display_name": TITLE,
        "server": {
            "type": "uv",
            "entry_point": "main.py",
            "mcp_config": {"command": "uv", "args": ["run", "--directory", "${__dirname}", "main.py", *SERVE]},
        },
        "tools_generated": True,
        "prompts_generated": True,
    },
}
FILES = {name: json.dumps(manifest, indent=2) + "\n" for name, manifest in MANIFESTS.items()} | {
    f"plugins/{NAME}/{SKILL_PATH}": skill(Launch([NAME], [], [])).replace(f"<!-- {MARK} -->\n\n", ""),
    "plugins/claude-desktop/pyproject.toml": BUNDLE_PROJECT,
    "plugins/claude-desktop/main.py": BUNDLE_MAIN,
}

if __name__ == "__main__":
    for name, text in FILES.items():
        (ROOT / name).parent.mkdir(parents=True, exist_ok=True)
        (ROOT / name).write_bytes(text.encode())

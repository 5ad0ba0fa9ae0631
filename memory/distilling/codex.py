"""Ask Codex without tools. It has no switch for that, and a new version may bring new tools.

Its tools come from features, from MCP servers and from the catalogue's entry for the model, and each is taken away.
Then a rehearsal shows whether any is left: Codex sends a prompt without data to a listener of ours, not its provider.
"""

from __future__ import annotations

import json
import os
import threading
from collections.abc import Iterable, Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer
from itertools import chain
from pathlib import Path
from typing import Any, Final

import msgspec

from memoradb.core.host.model_marks import OPENING

from .commands import Ended, Runner
from .failures import KeepsTools

_EXEC: Final = ("exec", "--skip-git-repo-check", "--ephemeral", "--sandbox", "read-only")
_FEATURES: Final = """
    apps browser_use code_mode code_mode_only computer_use context_management current_time_reminder deferred_executor
    goals hooks image_generation js_repl memories multi_agent multi_agent_v2 plugins request_permissions_tool shell_tool
    sleep_tool standalone_web_search token_budget tool_suggest unified_exec view_image""".split()
"""The features that bring tools, hooks or other texts. Some of the others are needed to log in and to connect."""
_SETTINGS: Final = (
    "web_search=disabled",
    "agents.enabled=false",
    "tools.update_plan.enabled=false",
    "tools.experimental_request_user_input.enabled=false",
    "skills.include_instructions=false",
    "include_permissions_instructions=false",
    "project_doc_max_bytes=0",
    "developer_instructions=''",
    "notify=[]",
)
_MODEL_WITHOUT_TOOLS: Final = {
    "shell_type": "disabled",
    "apply_patch_tool_type": None,
    "tool_mode": None,
    "multi_agent_version": None,
    "experimental_supported_tools": [],
    "supports_search_tool": False,
}
_OF_SETTING: Final = ("-c", "--config")
_OF_PROFILE: Final = ("-p", "--profile")
_OF_LOCAL_PROVIDER: Final = ("--oss", "--local-provider")
_INSTRUCTION_FILES: Final = ("AGENTS.md", "AGENTS.override.md")
_HOME: Final = "CODEX_HOME"


class _Server(msgspec.Struct):
    name: str
    transport: dict[str, Any]


class _Catalogue(msgspec.Struct):
    models: list[dict[str, Any]]


def ask(runner: Runner, program: list[str], options: list[tuple[str, ...]], prompt: str) -> Ended:
    """Give Codex a prompt, or raise ``KeepsTools``. ``options`` are the user's, each with its value."""
    configured = [*program, *_words(option for option in options if option[0] in _OF_SETTING)]
    profile = _words(option for option in options if option[0] in _OF_PROFILE)  # only some subcommands take one
    instructions = Path(runner.folder, "instructions.md")
    instructions.write_text("Answer the request.")
    settings = _overrides([*_SETTINGS, f"model_instructions_file={instructions}"])
    settings += _without_features(runner, configured)
    configured += settings
    settings += _overrides([_without_servers(runner, configured + profile), _without_model_tools(runner, configured)])
    program = _without_instruction_files(runner, program)

    rehearsed = _words(option for option in options if option[0] not in _OF_LOCAL_PROVIDER)
    if tools := _offered_tools(runner, [*program, *_EXEC, *rehearsed, *settings]):
        raise KeepsTools("Codex", f"It still offers {', '.join(tools)}.")
    return runner.run([*program, *_EXEC, *_words(options), *settings], prompt)


def _words(options: Iterable[tuple[str, ...]]) -> list[str]:
    return list(chain.from_iterable(options))


def _overrides(settings: Iterable[str]) -> list[str]:
    return _words(("-c", setting) for setting in settings)


def _listed[T](runner: Runner, configured: list[str], subcommand: str, form: type[T]) -> T:
    ended = runner.run([*configured, *subcommand.split()])
    try:
        return msgspec.json.decode(ended.output, type=form)
    except msgspec.DecodeError:
        raise KeepsTools("Codex", f"`codex {subcommand}` gives no list. {ended.complaint[-300:]}".strip()) from None


def _without_features(runner: Runner, configured: list[str]) -> list[str]:
    """Return the options that disable ``_FEATURES`` and all unfinished ones. Codex refuses a name that it lacks."""
    options: list[str] = []
    for line in runner.run([*configured, "features", "list"]).output.splitlines():
        match line.split():
            case [name, "under", "development", "true"]:
                options += ["--disable", name]
            case [name, stage, *_] if name in _FEATURES and stage != "removed":
                options += ["--disable", name]
    return options


def _without_servers(runner: Runner, configured: list[str]) -> str:
    """Return the setting that disables each MCP server. Tables are merged, so an empty one would disable none."""
    entries: list[str] = []
    for server in _listed(runner, configured, "mcp list --json", list[_Server]):
        # An entry needs a transport of its own if `exec` ignores the file that has the server.
        transport = "url" if "url" in server.transport else "command"
        entries.append(f"{json.dumps(server.name, ensure_ascii=False)}={{enabled=false,{transport}='none'}}")
    return f"mcp_servers={{{','.join(entries)}}}"


def _without_model_tools(runner: Runner, configured: list[str]) -> str:
    """Return the setting for a catalogue whose models come with no tools, such as ``apply_patch``."""
    models = _listed(runner, configured, "debug models", _Catalogue).models
    path = Path(runner.folder, "models.json")
    path.write_bytes(msgspec.json.encode(_Catalogue([model | _MODEL_WITHOUT_TOOLS for model in models])))
    return f"model_catalog_json={path}"


def _without_instruction_files(runner: Runner, program: list[str]) -> list[str]:
    """Give Codex a home of links to all but the user's AGENTS.md, which no setting leaves out. Return its program.

    It keeps its own home if links cannot be made, or if the login is in a keyring, where the home's path is its key.
    """
    assigned = [word for word in program if word.startswith(f"{_HOME}=")]
    named = assigned[-1].partition("=")[2] if assigned else runner.environment.get(_HOME)
    home, linked = Path(os.path.expanduser(named or "~/.codex")).absolute(), Path(runner.folder, "home")
    if not any(os.path.exists(home / name) for name in _INSTRUCTION_FILES):
        return program
    try:
        linked.mkdir()
        for path in home.iterdir():
            if path.name.lower() not in map(str.lower, _INSTRUCTION_FILES):
                (linked / path.name).symlink_to(path, path.is_dir())
    except OSError:
        return program
    moved = [f"{_HOME}={linked}" if word in assigned else word for word in program]
    with_links = runner.run([*moved, "login", "status"], **{_HOME: str(linked)})
    if with_links.status and not runner.run([*program, "login", "status"]).status:
        return program
    runner.environment[_HOME] = str(linked)
    return moved


def _offered_tools(runner: Runner, command: list[str]) -> list[str]:
    """Rehearse a command, and return the names of the tools that it would offer its model."""
    bodies: list[bytes] = []

    class Refusing(BaseHTTPRequestHandler):
        timeout = 10

        def do_POST(self) -> None:
            bodies.append(self.rfile.read(int(self.headers.get("Content-Length", 0))))
            self.send_error(400)  # which Codex does not retry

        def log_message(self, format: str, *args: Any) -> None:
            pass

    with HTTPServer(("127.0.0.1", 0), Refusing) as listener:
        provider = f"model_providers.memoradb={{name='memoradb',base_url='http://127.0.0.1:{listener.server_port}'}}"
        threading.Thread(target=listener.serve_forever, args=(0.05,), daemon=True).start()
        try:
            redirected = [*command, *_overrides([provider, "model_provider=memoradb"])]
            ended = runner.run(redirected, OPENING, NO_PROXY="127.0.0.1", no_proxy="127.0.0.1")
        finally:
            listener.shutdown()
    try:
        requests = [msgspec.json.decode(body) for body in bodies or [b""]]
    except msgspec.DecodeError:
        raise KeepsTools("Codex", f"A rehearsal did not show its request. {ended.complaint[-300:]}".strip()) from None
    return sorted(set(_tools_in(requests)))


def _tools_in(value: Any) -> Iterator[str]:
    """Yield the tools anywhere in a request: some models get them as an item of the input, or in namespaces."""
    if isinstance(value, list):
        for item in value:
            yield from _tools_in(item)
    elif isinstance(value, dict):
        for tool in value.get("tools") or ():
            if "tools" not in tool:
                yield str(tool.get("name") or tool.get("type"))
        yield from _tools_in(list(value.values()))

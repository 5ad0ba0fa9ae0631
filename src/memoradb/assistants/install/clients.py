"""Where each client keeps its settings for all projects, and what MemoraDB adds to them.

``make test-assistants`` runs Claude Code, Codex, Copilot CLI, Gemini CLI, OpenCode, Cline's command line, Hermes and
OpenClaw against a scripted model. The other entries follow the clients' documentation. Cursor does not document
``additional_context`` for a prompt's hook, and version 4.1 of Cline's extensions ignores the reply to it.

Gemini CLI has no event for a subagent, and does not tell a subagent's calls from its parent's, so a rule goes to the
one that meets it first. VS Code shares Copilot CLI's hooks, and ignores their matchers.
Codex and Copilot CLI cannot show MCP prompts, so a skill lets them learn rules.
"""

from __future__ import annotations

import os
import re
import shutil
import sys
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, Final, NamedTuple

from memoradb.sharing.store import OFF_VARIABLE

from . import NAME, hermes, openclaw, scripts
from .entries import AllowlistItem, Default, Entry, Hook, Item, Slot
from .files import File, OwnFile, SharedFile, read
from .launch import Launch, Shell, shell_line

HOOK_SECONDS: Final = 3
"""A hook's timeout. The hook ends by itself by then."""
ACTION_EVENTS: Final = {
    "claude-code": {
        "SubagentStart": "",
        "PreToolUse": "Bash|PowerShell|Edit|MultiEdit|Write|NotebookEdit",
        "PostToolUseFailure": "Bash|PowerShell",
        "PostToolUse": "Bash|PowerShell",  # a pipe hides a failure
    },
    "codex": {"SubagentStart": "", "PostToolUse": "Bash|apply_patch"},
    "cursor": {"postToolUse": "Shell|Write"},
    # Its PreToolUse would deny each call once the program is moved or removed.
    "copilot": {"subagentStart": "", "PostToolUse": "Bash|PowerShell|Edit|Write"},
    "gemini": {"AfterTool": "^(run_shell_command|write_file|replace)$"},
}
"""By client, the events during a turn, and the tools for which each is wanted."""
SKILL_PATH: Final = f"skills/{NAME}-learn/SKILL.md"
_WINDOWS_SHELLS: Final[dict[str, Shell]] = {"antigravity": "cmd", "goose": "sh"}


class Client(NamedTuple):
    """An assistant."""

    signs: list[Path | str]
    """Paths and programs, any of which shows that the client is installed."""
    files: list[File]
    """The server's file, then those of the hooks and the skill."""
    note: str = ""
    """What the user still has to do or know."""
    permission: SharedFile | None = None
    """The entry, in one of ``files``, that lets the client call MemoraDB's tools without asking."""

    @property
    def is_present(self) -> bool:
        """Whether the client is on this machine."""
        return any(shutil.which(sign) if isinstance(sign, str) else os.path.exists(sign) for sign in self.signs)

    @property
    def is_installed(self) -> bool:
        """Whether the client has MemoraDB's server."""
        with suppress(ValueError, OSError, RecursionError):
            return self.files[0].is_installed(read(self.files[0].path))
        return False

    @property
    def has_hook(self) -> bool:
        """Whether the client can run the hook. Any other has only the server's file."""
        return len(self.files) > 1

    @property
    def lacks_permission(self) -> bool:
        """Whether the client has a ``permission`` that is not given yet."""
        if self.permission is None:
            return False
        with suppress(ValueError, OSError, RecursionError):
            text = read(self.permission.path)
            return self.permission.installed(text, None) != text
        return True

    def with_permission(self) -> Client:
        """Return the client with its ``permission`` among the entries of its files."""
        files: list[File] = []
        for file in self.files:
            if isinstance(file, SharedFile) and self.permission and file.path == self.permission.path:
                file = file._replace(entries=[*file.entries, *self.permission.entries])
            files.append(file)
        return self._replace(files=files)


def clients(launch: Launch) -> dict[str, Client]:
    """Return all clients by name."""
    home, windows = Path.home(), sys.platform == "win32"
    xdg = _folder("XDG_CONFIG_HOME", home / ".config")
    roaming = _folder("APPDATA", home / "AppData/Roaming")
    apps = {"win32": roaming, "darwin": home / "Library/Application Support"}.get(sys.platform, xdg)
    local = _folder("LOCALAPPDATA", home / "AppData/Local")

    antigravity = home / ".gemini/config"
    claude = _folder("CLAUDE_CONFIG_DIR", home / ".claude")
    claude_servers = _folder("CLAUDE_CONFIG_DIR", home) / ".claude.json"
    cline = _existing(home / ".cline/data", apps / "Code/User/globalStorage/saoudrizwan.claude-dev")
    cline_hooks, script = _documents(home, xdg) / "Cline/Hooks", ".ps1" if windows else ""
    codex = _folder("CODEX_HOME", home / ".codex")
    copilot = _folder("COPILOT_HOME", home / ".copilot")
    devin = (roaming if windows else home / ".config") / "devin"
    desktop = _existing(*local.glob("Packages/Claude_*/LocalCache/Roaming/Claude"), apps / "Claude")
    gemini = _folder("GEMINI_CLI_HOME", home) / ".gemini"
    goose, goose_plugin = roaming / "Block/goose/config" if windows else xdg / "goose", home / ".agents/plugins" / NAME
    hermes_home = _folder("HERMES_HOME", local / "hermes" if windows else home / ".hermes")
    hermes_plugin = hermes_home / "plugins" / NAME
    claw = _folder("OPENCLAW_STATE_DIR", _folder("OPENCLAW_HOME", home) / ".openclaw")
    claw_plugin = claw / "extensions" / NAME
    lm_studio = _existing(home / ".lmstudio", home / ".cache/lm-studio")
    opencode = _existing(xdg / "opencode/opencode.json", xdg / "opencode/opencode.jsonc")
    windsurf = home / ".codeium/windsurf"
    zed = {"win32": roaming / "Zed", "darwin": home / ".config/zed"}.get(sys.platform, xdg / "zed")

    program, *arguments = launch.server
    stdio = {"command": program, "args": arguments}
    server = Entry(("mcpServers", NAME), stdio)
    extension = {"name": NAME, "type": "stdio", "cmd": program, "args": arguments, "enabled": True}

    def file(path: Path, *entries: Entry) -> SharedFile:
        return SharedFile(path, list(entries))

    def run(client: str, captures: bool = False) -> dict[str, Any]:
        timeout = HOOK_SECONDS * (1000 if client == "gemini" else 1)
        return {"type": "command", **_command_fields(client, launch.hook(client, captures)), "timeout": timeout}

    def group(handler: dict[str, Any]) -> dict[str, Any]:
        return {"hooks": [handler]}

    def on(event: str, item: dict[str, Any], section: str = "hooks") -> Hook:
        return Hook((section, event), item)

    def capture_on(event: str, item: dict[str, Any], section: str = "hooks") -> Hook:
        return Hook((section, event), item if launch.capture else None)

    def grouped(client: str, events: str = "SessionStart UserPromptSubmit Stop") -> list[Hook]:
        """Return hooks in the form of Claude Code; the last event captures. Release 0.1 did at ``SessionEnd``."""
        *before, stop = events.split()
        reminding = [on(event, group(run(client))) for event in before]
        return [*reminding, capture_on(stop, group(run(client, True))), Hook(("hooks", "SessionEnd"), None)]

    def copilot_hooks(folder: Path) -> SharedFile:
        # Its SessionStart runs at the same time as the first prompt's hook, and a resumed session loses the reply.
        reminding = [on(event, run("copilot")) for event in ("UserPromptSubmit", "PreCompact")]
        reminding += [on(event, _matching(tools, run("copilot"))) for event, tools in ACTION_EVENTS["copilot"].items()]
        return file(folder / f"hooks/{NAME}.json", *reminding, capture_on("Stop", run("copilot", captures=True)))

    def acting(client: str) -> list[Hook]:
        handler = group(run(client))
        return [on(event, _matching(tools, handler)) for event, tools in ACTION_EVENTS[client].items()]

    hidden = {"command": run("windsurf", captures=True)["command"], "show_output": False}
    return {
        "antigravity": Client(
            [antigravity, home / ".gemini/antigravity-cli", "agy"],
            [
                file(antigravity / "mcp_config.json", server),
                file(
                    antigravity / "hooks.json",
                    on("PreInvocation", run("antigravity"), NAME),
                    capture_on("Stop", run("antigravity", captures=True), NAME),
                ),
            ],
        ),
        "claude-code": Client(
            [claude, claude_servers, "claude"],
            [
                file(claude_servers, Entry(server.keys, {"type": "stdio", **stdio})),
                file(claude / "settings.json", *grouped("claude-code"), *acting("claude-code")),
            ],
            permission=file(claude / "settings.json", Item(("permissions", "allow"), f"mcp__{NAME}")),
        ),
        "claude-desktop": Client([desktop], [file(desktop / "claude_desktop_config.json", server)]),
        "cline": Client(
            [cline, home / ".cline", "cline"],
            [
                file(cline / "settings/cline_mcp_settings.json", server, Default((*server.keys, "timeout"), 60)),
                OwnFile(home / f".cline/plugins/{NAME}.js", scripts.plugin(launch, "cline")),  # for its command line
                OwnFile(cline_hooks / f"UserPromptSubmit{script}", scripts.cline_hook(launch)),
                OwnFile(cline_hooks / f"TaskComplete{script}", scripts.cline_hook(launch) if launch.capture else None),
            ],
        ),
        "codex": Client(
            [codex, "codex"],
            [
                file(
                    codex / "config.toml",
                    Entry(("mcp_servers", NAME), stdio),
                    Default(("mcp_servers", NAME, "env_vars"), [OFF_VARIABLE]),  # it passes on no others unasked
                ),
                file(codex / "hooks.json", *grouped("codex"), *acting("codex")),
                OwnFile(home / ".agents" / SKILL_PATH, scripts.skill(launch)),
            ],
            "Approve the hooks with /hooks.",
            file(codex / "config.toml", Entry(("mcp_servers", NAME, "default_tools_approval_mode"), "approve")),
        ),
        "continue": Client(
            [home / ".continue"], [OwnFile(home / f".continue/mcpServers/{NAME}.yaml", scripts.continue_block(launch))]
        ),
        "copilot": Client(
            [copilot / "config.json", copilot / "mcp-config.json", "copilot"],
            [
                file(
                    copilot / "mcp-config.json",
                    Entry(server.keys, {"type": "stdio", **stdio}),
                    Default((*server.keys, "tools"), ["*"]),
                    Default((*server.keys, "env", OFF_VARIABLE), f"${{{OFF_VARIABLE}}}"),
                ),
                copilot_hooks(copilot),
                OwnFile(copilot / SKILL_PATH, scripts.skill(launch)),
            ],
            f"To allow its tools, start it with --allow-tool {NAME}.",
        ),
        "cursor": Client(
            [home / ".cursor", "cursor"],
            [
                file(home / ".cursor/mcp.json", server),
                file(
                    home / ".cursor/hooks.json",
                    Default(("version",), 1),
                    *(on(event, run("cursor")) for event in ("sessionStart", "beforeSubmitPrompt", "preCompact")),
                    *(on(event, _matching(tools, run("cursor"))) for event, tools in ACTION_EVENTS["cursor"].items()),
                    capture_on("stop", run("cursor", captures=True)),
                ),
            ],
        ),
        "devin": Client([devin], [file(devin / "mcp_config.json", server)]),
        "gemini": Client(
            [gemini / "settings.json", "gemini"],
            [
                file(
                    gemini / "settings.json",
                    server,
                    # After a reply to SessionStart, a resumed `gemini -p` would lose the user's first prompt.
                    *grouped("gemini", "BeforeAgent AfterAgent"),
                    # With the trigger "auto", the event comes before every request, whether it compresses or not.
                    on("PreCompress", {"matcher": "manual", **group(run("gemini"))}),
                    *acting("gemini"),
                )
            ],
            permission=file(gemini / "settings.json", Entry((*server.keys, "trust"), True)),
        ),
        "goose": Client(
            [goose],
            [
                file(goose / "config.yaml", Entry(("extensions", NAME), extension)),
                file(goose_plugin / "plugin.json", Entry(("name",), NAME)),
                file(
                    goose_plugin / "hooks/hooks.json",
                    on("UserPromptSubmit", group(run("goose", captures=True))),
                    capture_on("Stop", group(run("goose", captures=True))),
                ),
            ],
            f"For reminders, set GOOSE_MOIM_MESSAGE_FILE to {goose / 'memoradb.txt'} in its environment.",
        ),
        "hermes": Client(
            [hermes_home],  # a program of this name may be the JavaScript engine
            [
                OwnFile(hermes_plugin / "__init__.py", hermes.provider(launch)),
                OwnFile(hermes_plugin / "tools.json", partial(scripts.tools_file, launch)),
                OwnFile(hermes_plugin / "plugin.yaml", hermes.MANIFEST),
                file(hermes_home / "config.yaml", Slot(("memory", "provider"), NAME)),
            ],
            "Chats get the memory only if you are the one allowed user, as in TELEGRAM_ALLOWED_USERS.",
        ),
        "lm-studio": Client([lm_studio], [file(lm_studio / "mcp.json", server)]),
        "openclaw": Client(
            [claw, "openclaw"],
            [
                OwnFile(claw_plugin / "index.js", openclaw.plugin(launch, str(claw))),
                OwnFile(claw_plugin / "tools.json", partial(scripts.tools_file, launch)),
                OwnFile(claw_plugin / "openclaw.plugin.json", partial(openclaw.manifest, launch)),
                OwnFile(claw_plugin / "package.json", openclaw.PACKAGE),
                file(
                    _folder("OPENCLAW_CONFIG_PATH", claw / "openclaw.json"),
                    Entry(("plugins", "entries", NAME), openclaw.SETTINGS),
                    AllowlistItem(("plugins", "allow"), NAME),
                ),
            ],
            "A direct chat has the memory only if you are in commands.ownerAllowFrom.",
        ),
        "opencode": Client(
            [opencode.parent, "opencode"],
            [
                file(
                    opencode,
                    Entry(("mcp", NAME), {"type": "local", "command": launch.server}),
                    Default(("mcp", NAME, "timeout"), 30_000),
                ),
                OwnFile(opencode.parent / f"plugins/{NAME}.js", scripts.plugin(launch, "opencode")),
            ],
        ),
        "vscode": Client(
            [apps / "Code/User"],
            [
                file(apps / "Code/User/mcp.json", Entry(("servers", NAME), {"type": "stdio", **stdio})),
                copilot_hooks(home / ".copilot"),
            ],
        ),
        "windsurf": Client(
            [windsurf],
            [
                file(windsurf / "mcp_config.json", server),
                file(
                    windsurf / "hooks.json",
                    capture_on("pre_user_prompt", hidden),
                    capture_on("post_cascade_response", hidden),
                ),
            ],
        ),
        "zed": Client([zed], [file(zed / "settings.json", Entry(("context_servers", NAME), stdio))]),
    }


def windows_shell(client: str) -> Shell:
    """Return the shell to which a client gives a hook's line on Windows."""
    return _WINDOWS_SHELLS.get(client, "powershell")


def _command_fields(client: str, words: list[str]) -> dict[str, Any]:
    """Return a handler's command. With ``args``, Claude Code uses no shell; on Windows it has one of two."""
    # Other clients read its hooks too, and may give `command` alone to sh. A syntax error there blocks the prompt.
    breaks_sh = sys.platform != "win32" and re.search("['\"`()]", words[0])
    if client == "claude-code" and not breaks_sh:
        return {"command": words[0], "args": words[1:]}
    return {"command": shell_line(words, windows_shell(client))}


def _documents(home: Path, xdg: Path) -> Path:
    """Return the folder of documents, as Cline finds it. OneDrive moves it, and Linux desktops translate it."""
    with suppress(OSError, ValueError):
        if sys.platform == "win32" and os.name == "nt":
            import winreg

            folders = r"Software\Microsoft\Windows\CurrentVersion\Explorer\User Shell Folders"
            with winreg.OpenKey(winreg.HKEY_CURRENT_USER, folders) as key:
                return Path(winreg.ExpandEnvironmentStrings(winreg.QueryValueEx(key, "Personal")[0]))
        named = re.search(r'(?m)^XDG_DOCUMENTS_DIR="(.+)"', read(xdg / "user-dirs.dirs") or "")
        if named and sys.platform == "linux":
            return home / named[1].replace("$HOME", str(home))
    return home / "Documents"


def _matching(tools: str, item: dict[str, Any]) -> dict[str, Any]:
    return {"matcher": tools, **item} if tools else item


def _folder(variable: str, default: Path) -> Path:
    return Path(os.environ.get(variable) or default).expanduser().absolute()


def _existing(*paths: Path) -> Path:
    """Return the first path that exists, or else the first."""
    return next(filter(os.path.exists, paths), paths[0])

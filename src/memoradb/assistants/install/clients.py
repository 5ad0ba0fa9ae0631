"""Where each client keeps its settings for all projects, and what MemoraDB adds to them."""

from __future__ import annotations

import os
import shutil
import sys
from pathlib import Path
from typing import Any, Final, NamedTuple

from . import NAME, scripts
from .entries import Default, Entry, Hook
from .files import File, OwnFile, SharedFile
from .launch import Launch, Shell, shell_line

HOOK_SECONDS: Final = 3
"""A hook's timeout. The hook ends by itself by then, and Codex allows no more at the end of a session."""


class Client(NamedTuple):
    """An assistant."""

    signs: list[Path | str]
    """Paths and programs, any of which shows that the client is installed."""
    files: list[File]
    """The server's file, then those of the hooks."""
    note: str = ""
    """What the user still has to do."""

    @property
    def is_present(self) -> bool:
        """Whether the client is on this machine."""
        return any(shutil.which(sign) if isinstance(sign, str) else os.path.exists(sign) for sign in self.signs)


def clients(launch: Launch) -> dict[str, Client]:
    """Return all clients by name."""
    home, windows = Path.home(), sys.platform == "win32"
    xdg = _folder("XDG_CONFIG_HOME", home / ".config")
    roaming = _folder("APPDATA", home / "AppData/Roaming")
    apps = {"win32": roaming, "darwin": home / "Library/Application Support"}.get(sys.platform, xdg)
    packages = _folder("LOCALAPPDATA", home / "AppData/Local") / "Packages"

    antigravity = home / ".gemini/config"
    claude = _folder("CLAUDE_CONFIG_DIR", home / ".claude")
    claude_servers = _folder("CLAUDE_CONFIG_DIR", home) / ".claude.json"
    cline = _existing(home / ".cline/data", apps / "Code/User/globalStorage/saoudrizwan.claude-dev")
    cline_hooks, script = home / "Documents/Cline/Hooks", ".ps1" if windows else ""
    codex = _folder("CODEX_HOME", home / ".codex")
    desktop = _existing(*packages.glob("Claude_*/LocalCache/Roaming/Claude"), apps / "Claude")
    gemini = _folder("GEMINI_CLI_HOME", home) / ".gemini"
    goose, goose_plugin = roaming / "Block/goose/config" if windows else xdg / "goose", home / ".agents/plugins" / NAME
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

    def run(shell: Shell = "powershell", captures: bool = False, timeout: int = HOOK_SECONDS) -> dict[str, Any]:
        return {"type": "command", "command": shell_line(launch.hook(captures), shell), "timeout": timeout}

    def remind(**fields: str) -> dict[str, Any]:
        fields = {"prompt": "${prompt}", "session": "${session_id}", **fields}
        return {"type": "mcp_tool", "server": NAME, "tool": "remind", "input": fields, "timeout": 10}

    def group(handler: dict[str, Any]) -> dict[str, Any]:
        return {"hooks": [handler]}

    def on(event: str, item: dict[str, Any], section: str = "hooks") -> Hook:
        return Hook((section, event), item)

    def capture_on(event: str, item: dict[str, Any], section: str = "hooks") -> Hook:
        return Hook((section, event), item if launch.capture else None)

    hidden = {"command": run(captures=True)["command"], "show_output": False}
    return {
        "antigravity": Client(
            [antigravity, home / ".gemini/antigravity-cli", "agy"],
            [
                file(antigravity / "mcp_config.json", server),
                file(
                    antigravity / "hooks.json",
                    on("PreInvocation", run("cmd"), NAME),
                    capture_on("Stop", run("cmd", captures=True), NAME),
                ),
            ],
        ),
        "claude-code": Client(
            [claude, claude_servers, "claude"],
            [
                file(claude_servers, Entry(server.keys, {"type": "stdio", **stdio})),
                file(
                    claude / "settings.json",
                    on("UserPromptSubmit", group(remind())),
                    capture_on("SessionEnd", group(run("sh", captures=True))),
                ),
            ],
        ),
        "claude-desktop": Client([desktop], [file(desktop / "claude_desktop_config.json", server)]),
        "cline": Client(
            [cline, home / ".cline", "cline"],
            [
                file(cline / "settings/cline_mcp_settings.json", server),
                OwnFile(cline_hooks / f"UserPromptSubmit{script}", scripts.cline_hook(launch)),
                OwnFile(cline_hooks / f"TaskComplete{script}", scripts.cline_hook(launch) if launch.capture else None),
            ],
        ),
        "codex": Client(
            [codex, "codex"],
            [
                file(codex / "config.toml", Entry(("mcp_servers", NAME), stdio)),
                file(
                    codex / "hooks.json",
                    on("UserPromptSubmit", group(remind(turn="${turn_id}"))),
                    capture_on("SessionEnd", group(run(captures=True))),
                ),
            ],
            "Approve the hooks with /hooks.",
        ),
        "continue": Client(
            [home / ".continue"], [OwnFile(home / f".continue/mcpServers/{NAME}.yaml", scripts.continue_block(launch))]
        ),
        "cursor": Client(
            [home / ".cursor", "cursor"],
            [
                file(home / ".cursor/mcp.json", server),
                file(
                    home / ".cursor/hooks.json",
                    Default(("version",), 1),
                    on("beforeSubmitPrompt", run()),
                    capture_on("stop", run(captures=True)),
                ),
            ],
        ),
        "gemini": Client(
            [gemini / "settings.json", "gemini"],
            [
                file(
                    gemini / "settings.json",
                    server,
                    on("BeforeAgent", group(run(timeout=HOOK_SECONDS * 1000))),
                    capture_on("SessionEnd", group(run(captures=True, timeout=HOOK_SECONDS * 1000))),
                )
            ],
        ),
        "goose": Client(
            [goose],
            [
                file(goose / "config.yaml", Entry(("extensions", NAME), extension)),
                file(goose_plugin / "plugin.json", Entry(("name",), NAME)),
                file(
                    goose_plugin / "hooks/hooks.json",
                    on("UserPromptSubmit", group(run("sh", captures=True))),
                    capture_on("Stop", group(run("sh", captures=True))),
                ),
            ],
            f"For reminders, set GOOSE_MOIM_MESSAGE_FILE to {goose / 'memoradb.txt'} in its environment.",
        ),
        "lm-studio": Client([lm_studio], [file(lm_studio / "mcp.json", server)]),
        "opencode": Client(
            [opencode.parent, "opencode"],
            [
                file(
                    opencode,
                    Entry(("mcp", NAME), {"type": "local", "command": launch.server}),
                    Default(("mcp", NAME, "timeout"), 30_000),
                ),
                OwnFile(opencode.parent / f"plugins/{NAME}.js", scripts.opencode_plugin(launch)),
            ],
        ),
        "vscode": Client(
            [apps / "Code/User"],
            [
                file(apps / "Code/User/mcp.json", Entry(("servers", NAME), {"type": "stdio", **stdio})),
                file(
                    home / f".copilot/hooks/{NAME}.json",
                    on("UserPromptSubmit", run()),
                    capture_on("Stop", run(captures=True)),
                ),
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


def _folder(variable: str, default: Path) -> Path:
    return Path(os.environ.get(variable) or default).expanduser().absolute()


def _existing(*paths: Path) -> Path:
    """Return the first path that exists, or else the first."""
    return next(filter(os.path.exists, paths), paths[0])

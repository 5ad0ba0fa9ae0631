"""How an assistant starts a command: with which variables, and through which shell."""

from __future__ import annotations

import os
import shutil
import sys
from contextlib import suppress
from pathlib import Path
from typing import Final

from memoradb.clients.setup.launch import HookCommand, Shell

_OF_THE_DESKTOP: Final = """
    HOME USER LOGNAME SHELL TMPDIR LANG SSH_AUTH_SOCK
    DBUS_SESSION_BUS_ADDRESS DISPLAY WAYLAND_DISPLAY XAUTHORITY XDG_CURRENT_DESKTOP XDG_RUNTIME_DIR
    APPDATA COMSPEC HOMEDRIVE HOMEPATH LOCALAPPDATA PATHEXT PROCESSOR_ARCHITECTURE PROGRAMDATA PROGRAMFILES
    SYSTEMDRIVE SYSTEMROOT TEMP TMP USERNAME USERPROFILE WINDIR
""".split()
"""The variables that a login sets on some system, unlike those of a shell's profile."""


def bare_environment() -> dict[str, str]:
    """Return the variables of a program that was started from the Dock or a menu."""
    return {name: os.environ[name] for name in _OF_THE_DESKTOP if name in os.environ} | {"PATH": _desktop_path()}


def invocation(hook: HookCommand, windows_shell: Shell, search_path: str) -> list[str] | str:
    """Return the arguments of ``Popen`` that run a hook as its client does."""
    if not (hook.line or hook.script):
        return list(hook.words)
    if sys.platform != "win32":
        return [hook.script] if hook.script else ["/bin/sh", "-c", hook.line]
    if windows_shell == "cmd":  # as one text, since cmd does not know the escapes that a list would get
        return f'cmd.exe /d /s /c "{hook.line}"'
    if windows_shell == "sh":
        git = shutil.which("git", path=search_path)
        beside_git = git and shutil.which("sh", path=Path(git).parent.parent / "bin")
        return [shutil.which("sh", path=search_path) or beside_git or "sh", "-c", hook.line]
    powershell = shutil.which("pwsh", path=search_path) or shutil.which("powershell", path=search_path)
    what = ["-ExecutionPolicy", "Bypass", "-File", hook.script] if hook.script else ["-Command", hook.line]
    return [powershell or "powershell", "-NoProfile", "-NonInteractive", *what]


def _desktop_path() -> str:
    if sys.platform == "darwin":
        return "/usr/bin:/bin:/usr/sbin:/sbin"
    if sys.platform != "win32":
        return "/usr/local/bin:/usr/bin:/bin"
    import winreg

    of_the_system = winreg.HKEY_LOCAL_MACHINE, r"SYSTEM\CurrentControlSet\Control\Session Manager\Environment"
    paths: list[str] = []
    for root, name in (of_the_system, (winreg.HKEY_CURRENT_USER, "Environment")):
        with suppress(OSError), winreg.OpenKey(root, name) as key:
            paths.append(winreg.ExpandEnvironmentStrings(winreg.QueryValueEx(key, "Path")[0]))
    return os.pathsep.join(paths)

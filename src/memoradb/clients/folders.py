"""The system's folders in which assistants keep their settings."""

from __future__ import annotations

import os
import sys
from pathlib import Path


def folder_in(variable: str, default: Path) -> Path:
    """Return the folder that an environment variable names."""
    return Path(os.path.expanduser(os.environ.get(variable) or default)).absolute()


def existing(*paths: Path) -> Path:
    """Return the first path that exists, or else the first."""
    return next(filter(os.path.exists, paths), paths[0])


def xdg_config() -> Path:
    """Return the folder for the settings of command-line programs."""
    return folder_in("XDG_CONFIG_HOME", Path.home() / ".config")


def roaming_data() -> Path:
    """Return Windows's folder for settings."""
    return folder_in("APPDATA", Path.home() / "AppData/Roaming")


def local_data() -> Path:
    """Return Windows's folder for data that stays on the machine."""
    return folder_in("LOCALAPPDATA", Path.home() / "AppData/Local")


def applications() -> Path:
    """Return the folder for the settings of desktop programs."""
    by_platform = {"win32": roaming_data(), "darwin": Path.home() / "Library/Application Support"}
    return by_platform.get(sys.platform, xdg_config())

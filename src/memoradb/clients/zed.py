"""Zed."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Final

from .declaration import Assistant, Kept, OwnFiles
from .folders import roaming_data, xdg_config
from .setup import NAME
from .setup.client import Client, Setup, settings
from .setup.entries import Entry


def home() -> Path:
    """Return the folder of its settings."""
    by_platform = {"win32": roaming_data() / "Zed", "darwin": Path.home() / ".config/zed"}
    return by_platform.get(sys.platform, xdg_config() / "zed")


def _install(setup: Setup) -> Client:

    return Client([setup.home], [settings(setup.home / "settings.json", Entry(("context_servers", NAME), setup.stdio))])


ASSISTANT: Final = Assistant(
    name="zed",
    title="Zed",
    home=home,
    install=_install,
    own_files=OwnFiles(kept=lambda home: [Kept(home, "AGENTS.md")]),
)

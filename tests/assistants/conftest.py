"""An empty home folder for the installer."""

import os
from pathlib import Path
from unittest.mock import Mock

import pytest

from memoradb.cli import install


@pytest.fixture
def home(tmp_path, monkeypatch):
    for (
        name
    ) in "XDG_CONFIG_HOME APPDATA LOCALAPPDATA CLAUDE_CONFIG_DIR CODEX_HOME COPILOT_HOME GEMINI_CLI_HOME".split():
        monkeypatch.delenv(name, raising=False)
    for name in ("HOME", "USERPROFILE", "PATH"):
        monkeypatch.setenv(name, str(tmp_path / "Zoë's home"))
    for name in ("MEMORADB_DATA", "GOOSE_MOIM_MESSAGE_FILE"):
        monkeypatch.setenv(name, "")
    monkeypatch.setattr(os, "fsync", Mock())
    monkeypatch.setattr(install, "_is_temporary", lambda program: False)  # the clone may be in a temporary folder
    return Path.home()

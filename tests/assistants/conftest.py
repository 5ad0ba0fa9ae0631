"""An empty home folder for the installer."""

import os
from pathlib import Path
from unittest.mock import Mock

import pytest

from memoradb.cli import install_files, install_questions

FOLDER_VARIABLES = """
    XDG_CONFIG_HOME APPDATA LOCALAPPDATA CLAUDE_CONFIG_DIR CODEX_HOME COPILOT_HOME GEMINI_CLI_HOME HERMES_HOME
    OPENCLAW_HOME OPENCLAW_STATE_DIR OPENCLAW_CONFIG_PATH
""".split()


@pytest.fixture
def home(tmp_path, monkeypatch):
    for name in FOLDER_VARIABLES:
        monkeypatch.delenv(name, raising=False)
    for name in ("HOME", "USERPROFILE", "PATH"):
        monkeypatch.setenv(name, str(tmp_path / "Zoë's home"))
    for name in ("MEMORADB_DATA", "GOOSE_MOIM_MESSAGE_FILE"):
        monkeypatch.setenv(name, "")
    monkeypatch.setattr(os, "fsync", Mock())
    monkeypatch.setattr(install_files, "_is_temporary", lambda program: False)  # the clone may be in such a folder
    return Path.home()


@pytest.fixture
def terminal(monkeypatch):
    """Let the installer ask. It proposes no embedding model, which Enter would download."""
    monkeypatch.setattr(install_questions, "has_terminal", lambda: True)
    monkeypatch.setattr(install_questions, "has_embed_extra", lambda: False)

"""Continue."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from .declaration import Assistant, Kept, OwnFiles
from .setup import NAME
from .setup.client import Client, Setup
from .setup.files import OwnFile
from .setup.launch import Launch
from .setup.scripts import MARK


def _block(launch: Launch) -> str:
    """Return a configuration block for Continue."""
    import yaml  # answering a hook does not need it

    server = {"name": NAME, "command": launch.server[0], "args": launch.server[1:]}
    block = {"name": NAME, "version": "1.0.0", "schema": "v1", "mcpServers": [server]}
    return f"# {MARK}\n{yaml.safe_dump(block, sort_keys=False)}"


def _install(setup: Setup) -> Client:

    return Client([setup.home], [OwnFile(setup.home / f"mcpServers/{NAME}.yaml", _block(setup.launch))])


ASSISTANT: Final = Assistant(
    name="continue",
    title="Continue",
    home=lambda: Path.home() / ".continue",
    install=_install,
    own_files=OwnFiles(kept=lambda home: [Kept(home / "rules", "*.md")]),
)

"""Find the texts that a client gives its model by itself."""

from __future__ import annotations

import re
from collections.abc import Callable
from pathlib import Path

from memoradb.clients.reading.loader import Loader
from memoradb.clients.registry import ASSISTANTS

from .includes import is_markdown, mentions


def loaded_texts(caller: str, root: Path | None, read: Callable[[Path], str], is_subagent: bool) -> list[str]:
    """Return the texts for a caller whose name starts with an assistant's, as ``codex-mcp-client`` does."""
    loader = Loader(root, read, lambda text: filter(is_markdown, mentions(text)), is_subagent)
    for name, assistant in ASSISTANTS.items():
        if assistant.loaded and re.match(rf"{name}(?![a-z])", caller.lower()):
            return assistant.loaded(loader)
    return []

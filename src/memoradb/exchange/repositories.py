"""Read a repository's first commit, by which a project is known again when its remote changes."""

from __future__ import annotations

from typing import Any

from memoradb.core.errors import ArgumentError
from memoradb.core.host.git import PROMPT_SECONDS, run_git
from memoradb.core.host.repository import Place


def inputs_to_follow(place: Place) -> dict[str, Any] | None:
    """Return the inputs of ``follow_repository``; None unless the place is a repository with a remote."""
    if not place.is_repository or len(place.projects) < 2 or place.warning:
        return None
    name, folder = place.projects
    return {"name": name, "folder": folder, "first_commit": _first_commit(folder)}


def _first_commit(folder: str) -> str | None:
    # Packed objects cannot be read as simply as the files that name a project.
    try:
        printed = run_git(folder, "rev-list", "--max-parents=0", "--first-parent", "HEAD", "--", seconds=PROMPT_SECONDS)
    except ArgumentError:
        return None
    return printed.strip() or None

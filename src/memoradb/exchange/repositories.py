"""Read a repository's first commit, by which a project is known again when its remote changes."""

from __future__ import annotations

import os
import subprocess
from typing import Any, Final

from memoradb.core.repository import Place

GIT_SECONDS: Final = 0.5
"""A session's start waits for git. In a history that takes longer, the first commit is unknown."""


def inputs_to_follow(place: Place) -> dict[str, Any] | None:
    """Return the inputs of ``follow_repository``; None unless the place is a repository with a remote."""
    if not place.is_repository or len(place.projects) < 2:
        return None
    name, folder = place.projects
    return {"name": name, "folder": folder, "first_commit": _first_commit(folder)}


def _first_commit(folder: str) -> str | None:
    # Packed objects cannot be read as simply as the files that name a project.
    command = ["git", "-C", folder, "rev-list", "--max-parents=0", "--first-parent", "HEAD", "--"]
    environment = {name: value for name, value in os.environ.items() if name not in ("GIT_DIR", "GIT_WORK_TREE")}
    try:
        done = subprocess.run(
            command,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            timeout=GIT_SECONDS,
            env=environment | {"GIT_NO_LAZY_FETCH": "1"},
            creationflags=getattr(subprocess, "CREATE_NO_WINDOW", 0),
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired):
        return None
    return (done.returncode == 0 and done.stdout.decode(errors="replace").strip()) or None

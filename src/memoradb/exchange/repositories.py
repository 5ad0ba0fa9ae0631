"""Run git, and read a repository's first commit, by which a project is known again when its remote changes."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path
from typing import Any, Final

from memoradb.core.errors import ArgumentError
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
    try:
        printed = run_git(folder, "rev-list", "--max-parents=0", "--first-parent", "HEAD", "--", seconds=GIT_SECONDS)
    except ArgumentError:
        return None
    return printed.strip() or None


def run_git(folder: str | Path, *arguments: str, seconds: float, given: str = "") -> str:
    """Run git in a folder, without the network, and return what it prints.

    Raises:
        ArgumentError: git is missing, fails, or takes longer than ``seconds``.
    """
    environment = {name: value for name, value in os.environ.items() if name not in ("GIT_DIR", "GIT_WORK_TREE")}
    try:
        done = subprocess.run(
            ["git", "-C", folder, "-c", "core.fsmonitor=false", *arguments],
            input=given.encode(),
            capture_output=True,
            timeout=seconds,
            env=environment | {"GIT_NO_LAZY_FETCH": "1", "GIT_ALLOW_PROTOCOL": ""},
            creationflags=getattr(subprocess, "CREATE_NO_WINDOW", 0),
            check=False,
        )
    except OSError as error:
        raise ArgumentError(f"git cannot be started ({error.strerror}); install it, or add it to the PATH") from None
    except subprocess.TimeoutExpired:
        raise ArgumentError(f"git took more than {seconds:g} seconds") from None
    if done.returncode:
        said = done.stderr.decode(errors="replace").strip().partition("\n")[0]
        raise ArgumentError(f"git says: {said}")
    return done.stdout.decode(errors="replace")

"""Run git, for what ``repository`` cannot read from its files."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path
from typing import Final

from ..errors import ArgumentError

PROMPT_SECONDS: Final = 0.5
"""The time limit of a command for which a prompt or a session's start waits."""
LOG: Final = ("log", "--no-show-signature", "--no-color", "--encoding=UTF-8", "-z")
"""A repository's own settings must neither start a program nor change the output."""


def run_git(folder: str | Path, *arguments: str, seconds: float, given: str = "") -> str:
    """Run git in a folder, without the network, and return what it prints.

    Raises:
        ArgumentError: git is missing, fails, or takes longer than ``seconds``.
    """
    environment = {name: value for name, value in os.environ.items() if name not in ("GIT_DIR", "GIT_WORK_TREE")}
    try:
        done = subprocess.run(
            ["git", "-C", folder, "-c", "core.fsmonitor=false", *_without_checkout(Path(folder)), *arguments],
            input=given.encode(),
            capture_output=True,
            timeout=seconds,
            env=environment | {"GIT_NO_LAZY_FETCH": "1", "GIT_ALLOW_PROTOCOL": ""},
            creationflags=getattr(subprocess, "CREATE_NO_WINDOW", 0),
            check=False,
        )
    except OSError as error:
        raise ArgumentError(f"git cannot be started ({error.strerror}); install it, or add it to the PATH") from None
    except ValueError as error:  # a name has a null character
        raise ArgumentError(f"git cannot be given this name ({error})") from None
    except subprocess.TimeoutExpired:
        raise ArgumentError(f"git took more than {seconds:g} seconds") from None
    if done.returncode:
        said = done.stderr.decode(errors="replace").strip().partition("\n")[0]
        raise ArgumentError(f"git says: {said}")
    return done.stdout.decode(errors="replace")


def _without_checkout(folder: Path) -> tuple[str, ...]:
    """Return the options for running in a git directory, which ``safe.bareRepository`` wants to be named.

    Git does not check the owner of a named one, so that of another user is left for git to find.
    """
    if os.path.exists(folder / ".git") or not os.path.isfile(folder / "HEAD"):
        return ()
    is_own = sys.platform == "win32" or folder.stat().st_uid == os.getuid()
    is_git = any(os.path.exists(folder / name) for name in ("objects", "commondir"))
    return ("--git-dir=.", "-c", "mailmap.blob=HEAD:.mailmap") if is_own and is_git else ()

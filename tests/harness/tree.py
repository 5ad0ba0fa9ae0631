"""Ask git about the working tree, including the files that are not committed yet."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

ROOT: Final = Path(__file__).resolve().parents[2]
STATE: Final = "build/tests"
"""Where results, the coverage map and logs are kept, relative to the checkout."""


class GitError(Exception):
    """Git is missing, or has refused."""


def git(root: Path, *arguments: str, index: str | None = None) -> str:
    """Run git in a checkout, optionally with another index file, and return its output."""
    environment = os.environ | ({"GIT_INDEX_FILE": index} if index else {})
    try:
        done = subprocess.run(["git", *arguments], cwd=root, env=environment, capture_output=True, check=False)
    except OSError as error:
        raise GitError(f"git does not start: {error}") from error
    if done.returncode:
        raise GitError(done.stderr.decode(errors="replace").strip())
    return done.stdout.decode(errors="replace")


def tree_id(root: Path) -> str:
    """Return the id of a git tree with all files that git does not ignore, as they are now."""
    own_index = root / git(root, "rev-parse", "--git-path", "index").strip()
    with TemporaryDirectory() as folder:
        index = f"{folder}/index"
        if own_index.exists():  # it spares git from reading the files that have not changed
            shutil.copy2(own_index, index)
        git(root, "add", "--all", index=index)
        return git(root, "write-tree", index=index).strip()


def changed_files(root: Path, before: str, after: str) -> list[str]:
    """Return the paths that differ between two commits or trees. A renamed file has both of its paths."""
    return git(root, "diff", "--name-only", "--no-renames", "-z", before, after, "--").split("\0")[:-1]


def files_in(root: Path, tree: str) -> list[str]:
    """Return the paths of a commit or tree."""
    return git(root, "ls-tree", "-r", "--name-only", "-z", tree).split("\0")[:-1]


def text_in(root: Path, tree: str, path: str) -> str | None:
    """Return a file as a commit or tree has it, or None if it lacks the file."""
    try:
        return git(root, "cat-file", "blob", f"{tree}:{path}")
    except GitError:
        return None

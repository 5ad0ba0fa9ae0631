"""Read a repository's newest commits, each as one memory of its project.

A commit is known by its author's time and its message, and not by its hash, so a rebased one is no new one. Whoever
can push has written the messages, so they count as other people's text.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any, Final, NamedTuple

from memoradb.core.errors import ArgumentError
from memoradb.core.host.git import LOG, run_git
from memoradb.core.host.git_history import read_history, read_tip
from memoradb.core.host.repository import is_git_directory, place_of_git
from memoradb.memory.attribute import HasMemory
from memoradb.memory.graph.metadata import fields_of
from memoradb.memory.model.conversation import Kind
from memoradb.memory.operations.transfer import end_documents
from memoradb.memory.transfer.declarations import Document

from .formats.documents import Reading

COMMITS_MAX: Final = 300
SUBJECT_BYTES_MAX: Final = 72
"""The customary limit of a subject line. A message that is no longer says what was changed, but not why."""
MESSAGE_CHARACTERS_MAX: Final = 10_000
FILES_MAX: Final = 20
GIT_SECONDS: Final = 30

_UNEXPLAINED: Final = "commits whose message explains nothing"
_BY_BOTS: Final = "commits by bots"
_REVERTED: Final = "commits that were reverted"
_FIELDS: Final = ("%H", "%P", "%at", "%aN", "%aE", "%B")
_LOG: Final = (
    *(*LOG, f"--max-count={COMMITS_MAX}", "--no-merges", "--no-renames", "--no-relative"),
    *("--no-ext-diff", f"--format=%x00{'%x00'.join(_FIELDS)}"),
)
_BOT: Final = re.compile(r"\[bot\]|(?:^|[-_. ])bot(?:@|$)", re.IGNORECASE)
_TRAILERS: Final = re.compile(r"(?:\n+(?!BREAKING-CHANGE:)\w+(?:-\w+)+: .*)+\Z")
"""The last lines, such as ``Signed-off-by``. One whose name is a single word, such as ``Reason``, may explain."""
_HASH: Final = re.compile(r"[0-9a-f]{40,64}")
_TO_BE_SQUASHED: Final = ("fixup! ", "squash! ", "amend! ")
_STORED: Final = f"""\
MATCH (m:Memory {{kind: '{Kind.COMMIT}'}}) WHERE $id IN m.sources AND m.status <> 'ended'
RETURN m.key, m.metadata, m.at >= $since"""


class _Commit(NamedTuple):
    hash: str
    has_parent: bool
    seconds: int
    author: str
    address: str
    message: str
    files: list[str]


def history_of(folder: Path) -> Path | None:
    """Return the git directory of the repository that has a folder; None if git finds no commit there."""
    with suppress(ArgumentError):
        run_git(folder, "rev-parse", "--verify", "HEAD", seconds=GIT_SECONDS)
        found = folder / run_git(folder, "rev-parse", "--git-common-dir", seconds=GIT_SECONDS).strip()
        if is_git_directory(str(found)) and place_of_git(str(found)).projects:
            return found.resolve()
    return None


def read_commits(path: Path, reading: Reading) -> Document:
    """Read the commits that explain something, oldest first.

    Raises:
        ArgumentError: git is missing, or cannot read the repository.
    """
    project, items = place_of_git(str(path)).project, list[dict[str, Any]]()
    if not (project or reading.project):
        raise ArgumentError("a repository at the home folder is no project; name one with --project")
    commits = _log(path, reading.heads)
    reverted = _reverted(_folder_of(path), {commit.hash for commit in commits})
    for commit in reversed(commits):
        reading.report.read["commits"] += 1
        message = _TRAILERS.sub("", commit.message.replace("\r\n", "\n").strip()[:MESSAGE_CHARACTERS_MAX])
        if _BOT.search(commit.author) or _BOT.search(commit.address):
            reading.report.skipped.add(_BY_BOTS)
        elif commit.hash in reverted:
            reading.report.skipped.add(_REVERTED)
        elif _explains(message):
            item = _item(commit, message, reading)
            item.setdefault("project", project)  # it is no part of the key, since a remote may change
            items.append(item)
        else:
            reading.report.skipped.add(_UNEXPLAINED)
    return reading.document(items, kind=Kind.COMMIT)


def _reverted(folder: Path, hashes: Collection[str]) -> set[str]:
    """Return those of some commits that every local branch has reverted, if it has them at all.

    The others are stored, and ``memory.search.branches`` judges them for each session.
    """
    if not hashes:
        return set()
    history, reverted = read_history(folder, read_tip(folder, "HEAD", GIT_SECONDS), GIT_SECONDS), set[str]()
    for hash, revert in history.reverted_by.items():
        keeping = ("for-each-ref", "--count=1", f"--contains={hash}", f"--no-contains={revert}", "refs/heads")
        if hash in hashes and not run_git(folder, *keeping, seconds=GIT_SECONDS):
            reverted.add(hash)
    return reverted


def _explains(message: str) -> bool:
    if message.startswith(_TO_BE_SQUASHED):
        return False
    return "\n" in message or len(message.encode()) > SUBJECT_BYTES_MAX


def _item(commit: _Commit, message: str, reading: Reading) -> dict[str, Any]:
    metadata: dict[str, Any] = {"commit": commit.hash}
    if commit.files and commit.has_parent:  # the first commit of a shallow clone seems to add every file
        metadata["changed"] = commit.files[:FILES_MAX]
    if len(message) == MESSAGE_CHARACTERS_MAX:
        message += " ..."
    options = {"speaker": commit.author, "metadata": metadata, "location": {"message_id": commit.hash}}
    return reading.item(("commit", commit.seconds), message, commit.seconds, **options)


def _log(path: Path, heads: tuple[str, ...]) -> list[_Commit]:
    folder = _folder_of(path)
    if not run_git(folder, "rev-list", "--max-count=1", "--ignore-missing", *heads, "--", seconds=GIT_SECONDS):
        return []
    try:
        printed = run_git(folder, *_LOG, "--name-only", *heads, "--", seconds=GIT_SECONDS)
    except ArgumentError:  # a partial clone may lack the trees
        printed = run_git(folder, *_LOG, *heads, "--", seconds=GIT_SECONDS)
    return [commit for commit in _parsed(printed) if commit.has_parent or not _is_merge(folder, commit.hash)]


def _is_merge(folder: Path, hash: str) -> bool:
    """Read the commit itself, since ``git log`` hides the parents where a shallow clone ends."""
    headers = run_git(folder, "cat-file", "commit", hash, seconds=GIT_SECONDS).partition("\n\n")[0]
    return headers.count("\nparent ") > 1


def _folder_of(path: Path) -> Path:
    """Return where to run git: in the checkout, which has ``.mailmap``, or in a bare repository."""
    return path.parent if path.name == ".git" else path


def _parsed(printed: str) -> Iterator[_Commit]:
    """Parse the output of ``_LOG``. An empty word begins a commit, whose fields are followed by its files."""
    words = iter(printed.split("\0")[1:])
    for hash in words:
        parents, seconds, author, address, message = (next(words) for _ in _FIELDS[1:])
        files = [name.lstrip("\n") for name in iter(lambda: next(words, ""), "")]
        yield _Commit(hash, bool(parents), int(seconds or 0), author, address, message, files)


def end_rewritten(db: HasMemory, path: Path, source: str, document: Document, reading: Reading) -> None:
    """End the stored commits that were reverted, or that no branch or tag has any more, as after a squash.

    A commit that this clone has never had stays, and so does an unreachable one that is older than all that were read.
    """
    items: list[Any] = document["items"]
    if not (times := [item["at"] for item in items if "at" in item]):
        return
    read, keys, recent = {item["key"] for item in items}, dict[str, str](), set[str]()
    for key, metadata, is_recent in db.execute(_STORED, {"since": min(times), "id": source}).rows:
        if key not in read and _HASH.fullmatch(hash := str(fields_of(metadata).get("commit"))):
            keys[hash] = key
            if is_recent:
                recent.add(hash)
    if not keys:
        return
    words = ("rev-list", "--ignore-missing", "--stdin", "--not", "--all")
    unreachable = run_git(_folder_of(path), *words, seconds=GIT_SECONDS, given="\n".join(recent) + "\n").split()
    if gone := recent.intersection(unreachable) | _reverted(_folder_of(path), keys):
        given = {"ids": [], "keys": sorted(keys[hash] for hash in gone), "space": reading.space}
        reading.report.memories["ended"] += db.memory.run(end_documents, given).ended

"""Read which commits a branch has, and which of them it has reverted.

git records a revert only in its message, so one whose message was rewritten entirely is not recognised.
"""

from __future__ import annotations

import re
from collections import defaultdict
from pathlib import Path
from typing import Final, NamedTuple

from .git import LOG, run_git

COMMITS_MAX: Final = 3_000
"""The newest commits that are read: ten times what one import stores."""

_FIELDS: Final = ("%H", "%P", "%at", "%B")
_REVERTS: Final = re.compile(
    r"^This reverts commit ([0-9a-f]{7,64})\b(?:.*, reversing\s+changes made to ([0-9a-f]{7,64}))?", re.MULTILINE
)
_REVERT_SUBJECT: Final = re.compile(r'(Revert|Reapply) "(.+)"')
_PULL_REQUEST: Final = re.compile(r" \(#\d+\)$")


class Commit(NamedTuple):
    """A commit, with its author's time."""

    hash: str
    parents: list[str]
    seconds: int
    message: str

    @property
    def subject(self) -> str:
        """The first line, without the number that a squashed pull request adds."""
        return _PULL_REQUEST.sub("", self.message.partition("\n")[0])


class Tip(NamedTuple):
    """The commit at which a history ends."""

    hash: str
    is_shallow: bool


def read_tip(folder: str | Path, revision: str, seconds: float) -> Tip:
    """Resolve a revision, or raise ``ArgumentError``."""
    is_shallow, tip = run_git(
        folder, "rev-parse", "--is-shallow-repository", "--verify", revision, seconds=seconds
    ).split()
    return Tip(tip, is_shallow == "true")


def read_history(folder: str | Path, tip: Tip, seconds: float) -> History:
    """Read the newest commits up to a tip, or raise ``ArgumentError``."""
    options = f"--max-count={COMMITS_MAX}", f"--format={'%x00'.join(_FIELDS)}"
    words = run_git(folder, *LOG, *options, tip.hash, "--", seconds=seconds).split("\0")[:-1]
    commits: list[Commit] = []
    for start in range(0, len(words), len(_FIELDS)):
        name, parents, time, message = words[start : start + len(_FIELDS)]
        commits.append(Commit(name, parents.split(), int(time or 0), message.replace("\r\n", "\n").strip()))
    return History(commits, is_whole=not tip.is_shallow and len(commits) < COMMITS_MAX)


class History:
    """The commits of a branch, newest first."""

    def __init__(self, commits: list[Commit], is_whole: bool) -> None:
        self._commits, self._is_whole = commits, is_whole
        self.by_hash = {commit.hash: commit for commit in commits}
        self._by_time = defaultdict[int, list[Commit]](list)
        self.reverted_by: dict[str, str] = {}
        """The hash of each reverted commit's revert."""
        for number, commit in enumerate(commits):
            self._by_time[commit.seconds].append(commit)
            if commit.hash not in self.reverted_by:  # a reverted revert undoes nothing
                self.reverted_by |= dict.fromkeys(self._undone_by(number), commit.hash)

    def written_at(self, seconds: int) -> list[Commit]:
        """Return the commits with an author's time, which a rebase or a cherry-pick keeps."""
        return self._by_time.get(seconds, [])

    def reaches_back_to(self, seconds: int) -> bool:
        """Return whether a commit of this time would have been read."""
        return self._is_whole or seconds > self._commits[-1].seconds

    def _undone_by(self, number: int) -> set[str]:
        undone: set[str] = set()
        for target, mainline in _REVERTS.findall(self._commits[number].message):
            if commit := self._starting_with(target):
                undone |= self._brought_by(commit, mainline)
        # A rebase outdates the hash in the message, and a squashed pull request has none.
        if not undone and (commit := self._named_in_subject(number)):
            return self._brought_by(commit, "")
        return undone

    def _starting_with(self, prefix: str) -> Commit | None:
        abbreviated = (commit for commit in self._commits if commit.hash.startswith(prefix))
        return self.by_hash.get(prefix) or next(abbreviated, None)

    def _named_in_subject(self, number: int) -> Commit | None:
        if not (named := _REVERT_SUBJECT.fullmatch(self._commits[number].subject)):
            return None
        subject = _PULL_REQUEST.sub("", named[2]) if named[1] == "Revert" else f'Revert "{named[2]}"'
        for commit in self._commits[number + 1 :]:
            if commit.message.startswith(subject) and commit.subject == subject:
                return commit
        return None

    def _brought_by(self, commit: Commit, mainline: str) -> set[str]:
        """Return a commit's hash, and for a merge also those that it added to the parent ``mainline``."""
        if len(commit.parents) < 2:
            return {commit.hash}
        kept = next((parent for parent in commit.parents if parent.startswith(mainline)), commit.parents[0])
        return self._ancestors(commit.hash) - self._ancestors(kept)

    def _ancestors(self, start: str) -> set[str]:
        found, waiting = set[str](), [start]
        while waiting:
            commit = self.by_hash.get(waiting.pop())
            if commit and commit.hash not in found:
                found.add(commit.hash)
                waiting += commit.parents
        return found

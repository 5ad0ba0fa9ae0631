"""Tell which stored commits are not current for a session: its branch lacks them, or has reverted them.

Sessions on several branches share one store, and a revert counts at once, so git is asked when a commit is about to be
given. If git cannot tell, as on a server without the repository, a commit counts as current.
"""

from __future__ import annotations

import os
from collections.abc import Sequence
from functools import cached_property, lru_cache
from typing import Final

from msgspec.structs import replace

from memoradb.core.columnar.columns import IntArray
from memoradb.core.errors import ArgumentError
from memoradb.core.host.git import PROMPT_SECONDS
from memoradb.core.host.git_history import History, Tip, read_history, read_tip
from memoradb.core.host.repository import place_of
from memoradb.core.temporal.datetimes import DateTime

from ..call import Call
from ..graph.metadata import fields_of
from ..graph.projects import present_names
from ..model.conversation import Kind
from ..outputs import Found
from ..provenance.derivation import read, slots_of
from ..text.secrets import without_secrets

HISTORIES_MAX: Final = 8
"""The branches whose histories stay in memory."""


class _Histories:
    """The histories that were read last. A failure is kept too, so that a slow git delays only one prompt."""

    def __init__(self) -> None:
        self.up_to = lru_cache(HISTORIES_MAX)(self._read)

    @staticmethod
    def _read(folder: str, tip: Tip) -> History | None:
        try:
            return read_history(folder, tip, PROMPT_SECONDS)
        except ArgumentError:
            return None


class Branch:
    """The branch that a session works on. ``worktree`` is its folder, which only matters if the branch has no name."""

    def __init__(
        self, call: Call, projects: Sequence[str] | None, name: str | None, worktree: str | None = None
    ) -> None:
        self._call, self._projects, self._name, self._worktree = call, projects or (), name, worktree

    def lacking(self, slots: IntArray) -> dict[int, str]:
        """Return why each of some commits is not current, by its slot. Current ones are left out."""
        if not len(slots) or (history := self._history) is None:
            return {}
        reasons: dict[int, str] = {}
        for slot, kind, metadata, at, content in read(self._call, slots, "kind", "metadata", "at", "content"):
            if kind != Kind.COMMIT or not isinstance(at, DateTime):
                continue
            seconds = at.utc_ns() // 10**9
            copies = _copies(history, str(fields_of(metadata).get("commit")), seconds, str(content))
            if copies and all(copy in history.reverted_by for copy in copies):
                reasons[slot] = f"reverted on {self._name}"
            elif not copies and history.reaches_back_to(seconds):
                reasons[slot] = f"not on {self._name}"
        return reasons

    def reasons(self, found: Sequence[Found]) -> dict[str, str]:
        """Like ``lacking``, for the project's commits among some results, by their ids."""
        commits = [memory for memory in found if "commit" in memory.metadata]
        if not (commits and self._name):
            return {}
        here = present_names(self._call, list(self._projects), sorted({memory.space or "" for memory in commits}))
        slots = slots_of(self._call, [memory.id for memory in commits if memory.project in here])
        reasons = self.lacking(slots)
        return {id: reasons[slot] for slot, id in read(self._call, slots, "id") if slot in reasons}

    def marked(self, found: Sequence[Found]) -> list[Found]:
        """Return results in which the commits that are not current have ended, with the reason in their metadata."""
        reasons, marked = self.reasons(found), list(found)
        for place, memory in enumerate(found):
            if reason := reasons.get(memory.id):
                marked[place] = replace(memory, status="ended", metadata=memory.metadata | {"not_current": reason})
        return marked

    @cached_property
    def _history(self) -> History | None:
        folder = self._worktree or next(filter(os.path.isabs, self._projects), None)
        if not (folder and self._name and self._call.context.caller.may_see_files):
            return None
        # The project's folder is the main checkout, which may be on another branch than the session's worktree.
        revision = "HEAD" if place_of(folder).branch == self._name else f"refs/heads/{self._name}"
        try:
            tip = read_tip(folder, revision, PROMPT_SECONDS)
        except ArgumentError:
            return None
        return self._call.state.cache(_Histories).up_to(folder, tip)


def _copies(history: History, hash: str, seconds: int, content: str) -> list[str]:
    """Return the hashes that a stored commit has in a history. A rebase or a cherry-pick gives it another one."""
    copies = [hash] if hash in history.by_hash else []
    start = content.removesuffix(" ...")  # an import cuts off trailers, and the end of a long message
    for commit in history.written_at(seconds):
        if commit.hash != hash and without_secrets(commit.message)[0].startswith(start):
            copies.append(commit.hash)
    return copies

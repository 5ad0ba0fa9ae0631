"""Where a model works, and what may therefore be offered to it unasked."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.host.repository import Place
from memoradb.core.numeric.array_sets import is_in
from memoradb.storage.view import Element

from ..call import Call
from ..graph.projects import names_at
from ..model.access import Audience
from ..model.conversation import Kind
from ..model.reach import applies, reach_at
from ..upgrading import module_of
from .corpus import Corpus
from .gate import Gate, are_everywhere


class Workspace(NamedTuple):
    """Where a model works."""

    spaces: list[str]
    projects: Sequence[str]
    branch: str | None
    """Outside a repository, the folder."""
    session: str | None
    """The client's id of its own session."""
    left_out: Sequence[int] = ()
    """The nodes of the imported lines that the client loads itself, or that their files have lost."""
    compacted_ns: int | None = None
    """When the model last lost the earlier turns of its session."""
    asks: bool = False
    """Whether the model is asked to store rules."""
    stale: Sequence[int] = ()
    """Those of ``left_out`` that their files have lost. The others still complete a list."""
    worktree: str | None = None
    """The folder in which git can be asked for a branch that has no name."""
    is_subagent: bool = False

    @property
    def is_repository(self) -> bool:
        """Whether the project is a git repository, and not a plain folder."""
        return Place(tuple(self.projects), self.branch or "").is_repository

    def may_show(self, call: Call, slot: int) -> bool:
        """Return whether a memory that did not match may be quoted here, because it corrects another text."""
        if not applies(reach_at(call.context.view, slot), names_at(call, self.projects, self.branch)):
            return False
        return not self.is_repository or Gate(call, Audience.REPOSITORY_BRIEFING).admits_one(slot)

    def offers(self, corpus: Corpus, rows: IntArray) -> BoolArray:
        """Return a mask of the passages that may be offered here unasked, as far as their place decides that."""
        holds = np.ones(len(rows), np.bool_)
        if corpus.has_projects:
            holds = corpus.apply_under(rows, names_at(corpus.call, self.projects, self.branch))
        if self.is_repository:
            here = holds.nonzero()[0]
            holds[here] = corpus.admits(Audience.REPOSITORY_REMINDER, rows.take(here), is_match=True)
        if self.left_out:
            slots = corpus.view.slots_of_ids(Element.NODE, np.array(self.left_out, np.int64))
            holds &= ~is_in(corpus.version.slots.take(rows), slots)
        return holds

    def offers_conversations(self, corpus: Corpus, rows: IntArray) -> BoolArray:
        """Like ``offers``, but what was captured in no project stays where it was said, unless it was moved."""
        holds = self.offers(corpus, rows)
        if not self.projects:
            return holds
        general = (holds & corpus.in_projects(rows, [None])).nonzero()[0]
        if not len(general):
            return holds
        captured = general.compress(corpus.messages(rows.take(general)).are_in(Kind.CODING))
        captured = captured.compress(~are_everywhere(corpus.view, corpus.version.slots.take(rows.take(captured))))
        holds[captured] = False
        if len(captured) and not self.is_repository:
            were_captured_in = module_of("folders").were_captured_in
            holds[captured] = were_captured_in(corpus, rows.take(captured), self.projects, self.branch or "")
        return holds

    def standing(self, corpus: Corpus, rows: IntArray) -> IntArray:
        """Return the passages that may be a rule here, or enter the briefing."""
        rows = rows.compress(self.offers(corpus, rows))
        return rows.compress(corpus.admits(Audience.BRIEFING, rows))

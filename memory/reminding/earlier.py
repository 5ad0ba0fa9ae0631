"""Offer earlier threads: those that fit a prompt or an error, and those where the work stopped."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import cached_property, partial
from itertools import compress
from typing import Final

import numpy as np
from numpy.typing import NDArray

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.host.repository import SHARED_BRANCHES
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import distinct
from memoradb.storage.view import Element

from ..correcting.corrector import slot_of
from ..model.access import Audience
from ..packing.offer import Offer
from ..ranking.times import Calendar
from ..selecting.filters import Filter
from ..selecting.gate import Gate, are_everywhere
from ..selecting.own_session import outside_session
from ..selecting.turns import Turns
from ..text.dates import Days
from ..threads.finding import Finder
from ..threads.quoting import Thread
from ..threads.remarks import Remark
from ..writing.lines import Line
from .prompts import mentions

RECENT_DAYS: Final = 14
"""The briefing reaches this far back from the project's latest turn."""
ANSWER_SHARE_MIN: Final = 0.5
"""The share of a prompt's terms from which a remark answers it. Without it, PrefEval's silence falls by a tenth."""


class EarlierThreads:
    """The threads of a project, and those that hold everywhere, that are not in the model's context."""

    def __init__(self, offer: Offer) -> None:
        self._call, self._corpus, self._workspace = offer.call, offer.corpus, offer.workspace

    @cached_property
    def finder(self) -> Finder:
        """Made on first use, since a briefing on a shared branch needs none."""
        return Finder(Turns(self._call, self._corpus, self.filters), self._workspace.projects)

    @cached_property
    def filters(self) -> list[Filter]:
        """What a message must pass to be quoted from an earlier conversation."""
        workspace = self._workspace
        filters: list[Filter] = [partial(workspace.offers_conversations, self._corpus)]
        if workspace.session:
            filters += outside_session(self._call, self._corpus, workspace.session, workspace.compacted_ns)
        return filters

    @cached_property
    def are_own(self) -> BoolArray:
        """A mask of the turns of the model's own session. The finder has those before its last compaction."""
        turns, workspace = self.finder.turns, self._workspace
        are_own = np.zeros(turns.count, np.bool_)
        if workspace.session and workspace.compacted_ns is not None:
            rows = (turns.of_row >= 0).nonzero()[0]
            for is_outside in outside_session(self._call, self._corpus, workspace.session, None):
                are_own[turns.of_row.take(rows.compress(~is_outside(rows)))] = True
        return are_own

    def _since_own(self, among: BoolArray) -> BoolArray:
        """Keep the turns after the session's own. Its summary tells its own work, which has overtaken the earlier."""
        days = self.finder.turns.days
        return among & (days > days.max(where=among & self.are_own, initial=-np.inf))

    @property
    def _is_on_feature_branch(self) -> bool:
        return self._workspace.is_repository and self._workspace.branch not in (None, *SHARED_BRANCHES)

    def on_branch(self) -> Iterator[list[Line]]:
        """Yield where the work on a feature branch stopped, newest first. On a shared branch, all work is mixed."""
        if not self._is_on_feature_branch:
            return iter(())
        is_recent = self.finder.age_days < RECENT_DAYS
        is_here = self._branches(self.finder.turns.replies) == self._workspace.branch
        return _briefly(self.finder.latest(is_recent & self._since_own(is_here)))

    def latest(self) -> Iterator[list[Line]]:
        """Yield where the work stopped: on this feature branch if it has turns, or else on any.

        The user has asked about their own work, so an open order counts, and another person's work does not.
        """
        turns, branch = self.finder.turns, self._workspace.branch
        of_replies = self._branches(turns.replies)
        is_here = (of_replies == branch) | (self._branches(turns.prompts) == branch)
        is_here &= turns.are_readers
        if not (self._is_on_feature_branch and is_here.any()):
            is_here = turns.are_readers
        is_here = self._since_own(is_here)
        if unanswered := self.finder.unanswered(is_here):
            yield unanswered
        yield from _briefly(self.finder.latest(is_here & of_replies.astype(np.bool_)))

    def within(self, dates: Sequence[Days]) -> Iterator[list[Line]]:
        """Yield the threads of some dates, newest first."""
        return (thread.ending() for thread in self.finder.latest(self._are_within(dates)))

    def sessions_within(self, dates: Sequence[Days]) -> int:
        """Count the sessions that have a turn of some dates."""
        return len(distinct(self.finder.turns.sessions.compress(self._are_within(dates))))

    def _are_within(self, dates: Sequence[Days]) -> BoolArray:
        turns = self.finder.turns
        calendar = Calendar(self._corpus, self._call.now, self._call.zone, turns.of_row >= 0)
        return is_in(np.arange(turns.count), turns.of_row.take(calendar.within(dates)))

    def remarks(self, text: str) -> list[Remark]:
        """Return the remarks that bear on a text: those from work, and several answers from chats.

        Chats are ranked with the stored memories, where a word counts for less with each further answer that has it.
        Outside a project, work is on many subjects, so one of its remarks must be an answer too.
        """
        remarks = [remark for remark in self.finder.remarks(text) if self._may_give(remark)]
        if not remarks:
            return []
        prompts = self.finder.turns.prompts.take([remark.turn.number for remark in remarks])
        # A message that was moved everywhere has lost its project, but must still come back there.
        is_work = self._corpus.messages_in(prompts).are_work() | are_everywhere(self._corpus.view, prompts)
        is_answer = np.array([remark.share >= ANSWER_SHARE_MIN and not remark.may_be_order for remark in remarks])
        is_given = is_work & (is_answer | bool(self._workspace.projects))
        if np.count_nonzero(is_answer) > 1:
            is_given |= is_answer
        return list(compress(remarks, is_given))

    def _may_give(self, remark: Remark) -> bool:
        """Return False for a personal remark in a repository, since one shared word is no clear match."""
        if not self._workspace.is_repository:
            return True
        slots = [slot_of(self._corpus.view, line.memory.id) for line in self.finder.lines_of(remark)]
        return bool(Gate(self._call, Audience.REPOSITORY_REMINDER).admits(np.array(slots)).all())

    def solving(self, error: str) -> Iterator[Thread]:
        """Yield the threads in which an error was met."""
        return self.finder.saying(error, lambda said: mentions(said, error))

    def _branches(self, slots: IntArray) -> NDArray[np.object_]:
        branches = np.full(len(slots), None, np.object_)
        if "branch" in self._corpus.view.property_keys():
            branches[slots >= 0] = self._corpus.view.property(Element.NODE, slots[slots >= 0], "branch").values()
        return branches


def _briefly(threads: Iterator[Thread]) -> Iterator[list[Line]]:
    return (thread.ending(with_end=not place) for place, thread in enumerate(threads))

"""Find the commits whose message concerns a prompt.

They are scored like turns, by their lead over the others. The share of a prompt's words, as for stored memories, would
find few: a report describes a symptom at length, and a commit names only its cause.
"""

from __future__ import annotations

from typing import Final

import numpy as np
from msgspec.structs import replace

from memoradb.core.columnar.columns import IntArray
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import distinct

from ..packing.offer import Offer
from ..packing.parts import lines_of
from ..ranking.hits import load_results
from ..ranking.top import Hit
from ..search.branches import Branch
from ..threads.finding import CLEAR_MEANING, NEAR_BEST, Thresholds, are_clear, by_meaning
from ..threads.matching import Matcher, Singles, best_first, is_informative
from ..threads.quoting import changed_marks
from ..writing.lines import Line

WHOLE_BYTES_MAX: Final = 3_000
"""The length up to which a message is given whole."""
PERHAPS_LEAD: Final = 2.2
"""How many times the baseline a weak match reaches. With the 1.6 of threads, a team got twice as much text."""
NEARLY_ALL: Final = 0.95
"""The share of a text from which a commit is a weak match without any lead."""
_HASH_CHARACTERS: Final = 8


def current_commits(offer: Offer, rows: IntArray, text: str, thresholds: Thresholds) -> tuple[list[Line], list[Line]]:
    """Return what ``Commits.matching`` finds among the commits that the session's branch has, and has not reverted."""
    call, corpus, workspace, projects = offer.call, offer.corpus, offer.workspace, tuple(offer.workspace.projects)
    branch = Branch(call, projects, workspace.branch, workspace.worktree)
    clear, weak = Commits(call, corpus, rows).matching(text, thresholds, projects)
    if not branch.reasons([line.memory for line in clear + weak]):  # without a match, git is not asked
        return clear, weak
    # Search again, since such a commit may have outscored the one that took its place.
    slots = corpus.version.slots.take(rows).astype(np.int64)
    rows = rows.compress(~is_in(slots, list(branch.lacking(distinct(slots)))))
    return Commits(call, corpus, rows).matching(text, thresholds, projects) if len(rows) else ([], [])


class Commits(Singles):
    """The commits among some passages."""

    def matching(self, text: str, thresholds: Thresholds, projects: tuple[str, ...]) -> tuple[list[Line], list[Line]]:
        """Return the commits that clearly concern a text, and else the one that perhaps does; the best first."""
        matcher = Matcher(self, merges_answers=False)  # of many commits on a subject, only the last holds
        if not any(map(is_informative, matcher.terms(text))):
            return [], []
        match = matcher.match(text)
        nearness = by_meaning(self, text, match, ("commits", *projects))
        stands_out = match.scores >= max(PERHAPS_LEAD * match.baseline, thresholds.outstanding)
        is_clear = are_clear(match, thresholds.clear) | (nearness >= CLEAR_MEANING)
        if is_clear.any():
            scores = match.scores + nearness
            return self._lines(best_first(scores, is_clear & (scores >= NEAR_BEST * scores[is_clear].max()))), []
        if stands_out.any() or sum(match.weights.values()) <= 1:  # such a text tells no more than one rare word
            return [], self._lines(best_first(match.scores, stands_out)[:1])
        # On a subject with many commits none leads, and the last one stored says how things stand.
        covering = np.flatnonzero((match.covered >= NEARLY_ALL) & (match.scores >= thresholds.clear))
        return [], self._lines(covering[-1:].tolist())

    def _lines(self, numbers: list[int]) -> list[Line]:
        hits: list[Hit] = []
        for number in numbers:
            if passage := self.corpus.passage(self.first_rows.item(number)):
                hits.append(Hit(self.slots.item(number), -1, passage))
        return [_with_marks(line) for line in lines_of(self.call, load_results(self.call, 1.0, hits), WHOLE_BYTES_MAX)]


def _with_marks(line: Line) -> Line:
    """Name the commit, so that the model can read its changes, and its files."""
    hash, files = line.memory.metadata.get("commit"), line.memory.metadata.get("changed")
    marks = [f"commit={hash[:_HASH_CHARACTERS]}"] if isinstance(hash, str) else []
    marks += changed_marks(map(str, files)) if isinstance(files, list) else ()
    return replace(line, marks=(*line.marks, *marks))

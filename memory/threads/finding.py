"""Find the threads that a text is about, in two tiers, and the latest ones."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from typing import Final, NamedTuple

import numpy as np
from msgspec.structs import replace

from memoradb.core.columns import BoolArray, FloatArray

from ..embed.choice import questions_of
from ..model.conversation import Kind
from ..model.typed import PASTED
from ..recall.baseline import Searched
from ..recall.fit import Nearness
from ..recall.meaning import Meaning
from ..schema import CLEAR_FIT
from ..search.hits import Found
from ..search.lines import Quotation
from .excerpts import PASSAGE_CHARACTERS, shortened
from .matching import Match, is_informative
from .quoting import Thread
from .reading import Reader, messages_of
from .turns import DAY_NS, Turns

CLEAR_LEAD: Final = 2.5
"""How many times the baseline a clear match reaches."""
BASELINE_MIN: Final = 0.5
"""The least score that counts as the baseline for a thread's own words."""
COVERED_MIN: Final = {20: 0.3, 200: 0.65}
"""By number of turns, the share of a text that a clear match needs among too few sessions to measure a baseline."""
REPEATED: Final = 0.9
"""The share from which a turn repeats a text. A short text cannot reach a high score."""
CLEAR_MEANING: Final = 0.85
"""The ``fit`` by meaning alone from which a match is clear."""
NEAR_BEST: Final = 0.6
"""The share of the best score that a further clear thread needs."""
LATER_SHARE, LATER_LEAD = 0.25, 1.5
"""The share of the best score, and the multiple of the baseline, from which a later turn may amend a clear thread."""
CLEAR_MAX: Final = 3
CANDIDATES_MAX: Final = 12
"""The best turns whose threads are read."""
HALF_LIFE_DAYS: Final = 7
THREADS_BYTES: Final = 3_800
"""The length of all clear threads together."""
RECORD: Final = "this dated record of earlier threads, in which later words overrule earlier ones"
"""The heading of clear threads."""


class Thresholds(NamedTuple):
    """What a match must reach."""

    clear: float
    """The score of a clear match."""
    weak: float
    """The score of a weak one, which falls towards a half with its age."""
    weak_lead: float
    """How many times the baseline a weak one reaches."""
    meaning: float
    """The ``fit`` from which meaning counts at all."""


UNPREPARED: Final = Thresholds(1.0, 1.0, 1.0, CLEAR_FIT)
UNDER_WAY: Final = Thresholds(1.8, 2.0, 1.5, CLEAR_MEANING)
"""The thresholds for the start of a task, and for later prompts, when the model has its own context."""


class Matches(NamedTuple):
    """The threads that match a text."""

    clear: list[Thread]
    """In the order of time, so that one that amends another follows it."""
    weak: Iterator[Thread]
    """Best first. Beside clear ones, only later threads, which may amend them."""


class Finder:
    """Finds threads among some turns. A thread names its project unless that is one of ``projects``."""

    def __init__(self, turns: Turns, projects: Collection[str]) -> None:
        self.turns, self._reader, self._projects = turns, Reader(turns), projects
        self._matcher = self._reader.matcher
        latest = min(turns.days.max(initial=0.0), turns.call.context.now_ns / DAY_NS)
        self.age_days = (latest - turns.days).clip(0)
        """Counted from the latest turn, so that a project that has rested is found as it was left."""

    def matching(self, text: str, thresholds: Thresholds) -> Matches:
        """Return the threads that match a text. A routine order matches none."""
        if (
            not self.turns.count
            or not any(map(is_informative, self._matcher.terms(text)))
            or self._reader.is_order(text)
        ):
            return Matches([], iter(()))
        match = self._matcher.match(text)
        by_meaning = self._by_meaning(text, match)
        is_near = by_meaning >= thresholds.meaning
        by_meaning *= is_near
        recent = match.scores * (0.5 + 0.5 ** (1 + self.age_days / HALF_LIFE_DAYS))
        is_weak = (recent > thresholds.weak) & (match.scores >= thresholds.weak_lead * match.baseline)
        is_clear = _is_clear(match, thresholds.clear) | (by_meaning >= CLEAR_MEANING) | (is_weak & is_near)
        clear = self._clear(match, is_clear, match.scores + by_meaning)
        taken = {number for thread in clear for number in thread.numbers}
        weak = _best_first(recent + by_meaning, self._may_amend(clear, match) if clear else is_weak | is_near)
        return Matches(clear, self.threads(weak, match.weights, taken))

    def saying(self, text: str, test: Callable[[str], bool]) -> Iterator[Thread]:
        """Yield the threads of the best turns for a text in which what was said passes a test."""
        if not self.turns.count:
            return iter(())
        match = self._matcher.match(text)
        turns = map(self._reader.turn, _best_first(match.scores, match.scores > 0))
        numbers = (turn.number for turn in turns if test("\n".join(said.content for said in messages_of([turn]))))
        return self.threads(numbers, match.weights, set(), for_error=True)

    def in_place_of(self, message: Found, text: str) -> Found | Thread | None:
        """Return what is given for a memory that matches a text.

        In a coding session that is the thread of a reply, and the typed words of a prompt unless they are routine.
        """
        slot = self._reader.slot_of(message.id)
        if not self.turns.count or not self.turns.corpus.messages_in(np.array([slot])).are_in(Kind.CODING).item():
            return message
        if (number := self.turns.of_slot(slot)) is None:
            return None
        turn = self._reader.turn(number)
        if turn.prompt and turn.prompt.id == message.id:
            words = turn.words.replace(PASTED, "").strip()
            return replace(message, content=turn.words) if words and not turn.is_routine else None
        return next(self.threads([number], self._matcher.weights(self._matcher.terms(text)), set()), None)

    def answer_to(self, memory: Found) -> Found | None:
        """Return the user's next words, if a memory is a reply that these may refuse or correct."""
        if (number := self._reader.number_of(memory.id)) is None or number + 1 not in self.turns.session_of(number):
            return None
        reply, following = self._reader.turn(number).reply, self._reader.turn(number + 1)
        if not (reply and reply.id == memory.id and following.prompt and self._reader.answers(number + 1)):
            return None
        return replace(following.prompt, content=shortened(following.words, PASSAGE_CHARACTERS))

    def latest(self, among: BoolArray) -> Iterator[Thread]:
        """Yield the threads of some turns, newest first."""
        numbers = among.nonzero()[0]
        newest = numbers.take(np.lexsort((-numbers, -self.turns.days.take(numbers))))
        return self.threads(newest[: 10 * CANDIDATES_MAX].tolist(), {}, set())

    def threads(
        self, numbers: Iterable[int], weights: Mapping[str, float], taken: set[int], *, for_error: bool = False
    ) -> Iterator[Thread]:
        """Yield the threads of some turns, and add their turns to ``taken``. No turn is in two.

        A thread that is ``for_error`` begins at its turn.
        """
        for number in numbers:
            if number not in taken:
                turns = [turn for turn in self._reader.thread(number, not for_error) if turn.number not in taken]
                taken.update(turn.number for turn in turns)
                thread = Thread(turns, self._matcher, weights, self._projects, number if for_error else -1)
                is_open_order = len(turns) == 1 and turns[0].reply is None and not turns[0].objects
                if thread.messages and (not is_open_order or self.turns.was_answered(turns[0].number)):
                    yield thread

    def _clear(self, match: Match, is_clear: BoolArray, scores: FloatArray) -> list[Thread]:
        """Return the best thread, and the latest of those that match nearly as well or are about the same."""
        if not is_clear.any():
            return []
        taken: set[int] = set()
        found = self.threads(_best_first(scores, is_clear), match.weights, taken)
        if (best := next(found, None)) is None:
            return []
        is_rival = is_clear & (scores >= NEAR_BEST * scores.max(where=is_clear, initial=0.0))
        related = (is_rival | self._about_same(best, match)).nonzero()[0]
        newest = related.take((-self.turns.days.take(related)).argsort(kind="stable"))
        others = self.threads(newest.tolist(), match.weights, taken)
        threads = [best, *(thread for thread, _ in zip(others, range(CLEAR_MAX - 1), strict=False))]
        return sorted(threads, key=lambda thread: (self.turns.days[thread.numbers[-1]], thread.numbers[-1]))

    def _may_amend(self, clear: list[Thread], match: Match) -> BoolArray:
        """Return a mask of the turns that came after some threads, and match well enough to be worth a line."""
        is_later = self.turns.days > self.turns.days[clear[-1].numbers[-1]]
        return is_later & (match.scores >= max(LATER_SHARE * match.scores.max(), LATER_LEAD * match.baseline, 1e-9))

    def _about_same(self, thread: Thread, asked: Match) -> BoolArray:
        """Return a mask of the turns on a thread's subject. An amendment has the words of a rule, not of a report."""
        match = self._matcher.match(thread.gist())
        is_far_ahead = match.scores >= CLEAR_LEAD * max(match.baseline, BASELINE_MIN)
        return is_far_ahead & (asked.scores > asked.baseline)

    def _by_meaning(self, text: str, match: Match) -> FloatArray:
        """Return the ``fit`` by meaning of the nearest turns, and 0 for the others or without an embedding model."""
        turns, fits = self.turns, np.zeros(self.turns.count)
        questions = questions_of(turns.call.state)
        if (
            questions is None
            or sum(map(is_informative, match.weights)) < 2
            or (vector := questions.vector(text)) is None
        ):
            return fits
        meaning = Meaning(turns.corpus, vector, questions.name, questions.scale)
        if meaning.scale:
            searched = Searched(("threads", *self._projects), turns.of_row >= 0)
            scores = meaning.scores(rows := meaning.nearest(CANDIDATES_MAX, [searched.mask.take]))
            nearness = Nearness(turns.call, turns.corpus, meaning, scores, searched)
            np.fmax.at(fits, turns.of_row.take(rows), nearness.fits(scores))
        return fits


def whole_threads(threads: list[Thread], bytes_max: int) -> list[Quotation]:
    """Quote threads in about ``bytes_max`` together. Those that need less leave their share to the others."""
    sizes = [thread.whole(bytes_max).size_bytes for thread in threads]
    quotes: dict[int, Quotation] = {}
    for place in sorted(range(len(threads)), key=sizes.__getitem__):
        quotes[place] = threads[place].whole(bytes_max // (len(threads) - len(quotes)))
        bytes_max -= quotes[place].size_bytes
    return [quotes[place] for place in range(len(threads))]


def _is_clear(match: Match, score_min: float) -> BoolArray:
    least = np.where(match.covered >= REPEATED, min(1.0, score_min), score_min)
    leads = match.scores >= np.maximum(CLEAR_LEAD * match.baseline, least)
    if match.baseline:
        return leads
    return leads & (match.covered >= np.interp(len(match.scores), list(COVERED_MIN), list(COVERED_MIN.values())))


def _best_first(scores: FloatArray, among: BoolArray) -> list[int]:
    numbers = among.nonzero()[0][::-1]  # of equal scores, the later turn
    return numbers.take((-scores.take(numbers)).argsort(kind="stable")[:CANDIDATES_MAX]).tolist()

"""Find the threads that a text is about, in two tiers, and the latest ones."""

from __future__ import annotations

from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping
from itertools import islice
from typing import Final, NamedTuple

import numpy as np
from msgspec.structs import replace

from memoradb.core.columnar.columns import BoolArray, FloatArray
from memoradb.core.temporal.datetimes import DAY_NS

from ..correcting.corrector import slot_of
from ..embed.choice import questions_of
from ..model.conversation import Kind
from ..model.typed import PASTED
from ..outputs import Found
from ..provenance.derivation import known_slots
from ..ranking.baseline import Searched
from ..ranking.fit import Nearness
from ..ranking.hits import load_results
from ..ranking.meaning import Meaning
from ..schema import CLEAR_FIT
from ..selecting.messages import places_at
from ..selecting.turns import Turns
from ..text.secrets import safe_to_quote
from ..writing.lines import Line, Place
from .later_words import QUOTED_MAX, Later, LaterWords
from .matching import CANDIDATES_MAX, TERMS_MAX, Match, Units, best_first, is_informative
from .quoting import Quoter, Thread, branch_marks
from .reading import Reader, messages_of
from .remarks import RARE_MIN, Remark, remarks_on

CLEAR_LEAD: Final = 2.5
"""How many times the baseline a clear match reaches."""
BASELINE_MIN: Final = 0.5
"""The least score that counts as the baseline for a thread's own words."""
COVERED_MIN: Final = {20: 0.3, 200: 0.65}
"""By number of turns, the share of a text that a clear match needs among too few sessions to measure a baseline."""
CLEAR_MEANING: Final = 0.85
"""The ``fit`` by meaning alone from which a match is clear."""
NEAR_BEST: Final = 0.6
"""The share of the best score that a further thread of the same tier needs."""
OUTSTANDING_LEAD: Final = 1.6
"""The lead from which a match is worth a line at any age. Reports whose chat is not stored reach up to 1.59."""
CLEAR_MAX: Final = 3
HALF_LIFE_DAYS: Final = 7
TOPIC_SHARE_MIN: Final = 0.4
"""The share of a text that the topic of a weak match needs, unless it stands out. The model sees only that topic."""
RECENT_PLACES, RECENT_SCORE = 3, 0.65
"""A fair match from the last day is among this many best turns, and has this score."""


class Thresholds(NamedTuple):
    """What a match must reach."""

    clear: float
    """The score of a clear match."""
    weak: float
    """The score of a weak one, which falls towards a half with its age."""
    weak_lead: float
    """How many times the baseline a weak one reaches."""
    outstanding: float
    """The score of a weak one that has the ``OUTSTANDING_LEAD``."""
    meaning: float
    """The ``fit`` from which meaning counts at all."""
    recent: float
    """The share of the text that a fair match from the last day has. On real sessions, most below 0.33 were noise."""


UNPREPARED: Final = Thresholds(0.9, 1.0, 1.0, 0.7, CLEAR_FIT, 0.33)
UNDER_WAY: Final = Thresholds(1.8, 2.0, 1.5, 2.0, CLEAR_MEANING, 0.55)
"""The thresholds for the start of a task, and for later prompts, when the model has its own context."""


class Matches(NamedTuple):
    """The threads that match a text."""

    clear: list[Thread]
    """The best, and then the latest."""
    weak: Iterator[Thread]
    """Best first. Beside clear ones, only later threads."""
    recent: Iterable[Thread] = ()
    """The fair matches among the last day's work, best first, unless one is clear."""


class Finder:
    """Finds threads among some turns. ``projects`` are those for which they were chosen."""

    def __init__(self, turns: Turns, projects: Collection[str]) -> None:
        self.turns, self._reader, self._projects = turns, Reader(turns), projects
        self._matcher = self._reader.matcher
        self._slots = known_slots(turns.call)
        self._quoters: dict[str, Quoter] = {}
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
        nearness = by_meaning(self.turns, text, match, ("threads", *self._projects))
        is_near = nearness >= thresholds.meaning
        nearness *= is_near
        recent = match.scores * (0.5 + 0.5 ** (1 + self.age_days / HALF_LIFE_DAYS))
        is_weak, is_outstanding = _weak_tiers(match, recent, thresholds)
        is_clear = are_clear(match, thresholds.clear) | (nearness >= CLEAR_MEANING) | (is_weak & is_near)
        clear = self._clear(match, is_clear, match.scores + nearness)
        taken = {number for thread in clear for number in thread.numbers}
        is_ahead = match.scores >= OUTSTANDING_LEAD * match.baseline
        if clear:
            last_day = max(self.turns.days[thread.numbers[-1]] for thread in clear)
            is_on_subject = (match.covered >= min(COVERED_MIN.values())) & is_ahead
            is_weak = (is_weak | is_on_subject) & (self.turns.days > last_day)
        else:
            is_weak |= is_near | is_outstanding
        ranks = recent + nearness
        weak = best_first(ranks, is_weak & (ranks >= NEAR_BEST * ranks.max(where=is_weak, initial=0.0)))
        telling = (
            thread
            for thread in self.threads(weak, match.weights, taken)
            if (is_ahead | is_near)[thread.numbers].any() or thread.topic_share() >= TOPIC_SHARE_MIN
        )
        return Matches(clear, telling, self._recent(match, thresholds.recent, set(taken)))

    def _recent(self, match: Match, covered_min: float, taken: set[int]) -> Iterator[Thread]:
        turns = self.turns
        best = np.array(best_first(match.scores, match.scores >= RECENT_SCORE)[:RECENT_PLACES], np.int64)
        is_recent = turns.days.take(best) > turns.call.context.now_ns / DAY_NS - 1
        best = best.compress(is_recent & (match.covered.take(best) >= covered_min))
        if len(best) and taken.isdisjoint(best.tolist()):
            work = best.compress(turns.corpus.messages_in(turns.replies.take(best)).are_in(Kind.CODING))
            yield from self.threads(self._without_chores(work.tolist()), match.weights, taken)

    def remarks(self, text: str) -> list[Remark]:
        """Return the remarks that share a rare word with a text. A routine order has none."""
        if not self.turns.count or self._reader.is_order(text):
            return []
        return remarks_on(self._reader, text)

    def lines_of(self, remark: Remark) -> list[Line]:
        """Return the lines that are given for a remark."""
        return Quoter(self._reader, {}).remark(remark)

    def later_words(self, text: str, memory_ids: Iterable[str], remarks: Iterable[Remark] = ()) -> LaterWords:
        """Find the later words on some memories that are quoted for a text, the best first. Some may be ``remarks``."""
        turns = self.turns
        slots = (slot_of(turns.corpus.view, id) for id in islice(memory_ids, QUOTED_MAX))
        by_slot = {turns.prompts.item(remark.turn.number): remark for remark in remarks}
        return LaterWords(turns.call, turns.corpus, turns.filters, self._projects, text, slots, by_slot)

    def may_overrule(self, later: Later, remarks: Iterable[Remark] = ()) -> bool:
        """Return False for an order that nobody carried out, and for work that only resembles a finished task.

        A task has nothing left to overrule, so later words must share one of its rare words. "Postmark got too
        expensive" still follows "Send the mail through Postmark".
        """
        number = self.turns.of_slot(later.hit.slot)
        followed = self.turns.of_slot(later.follows)
        if number is None:
            return True
        turn = self._reader.turn(number)
        if turn.is_task and turn.is_open_order:
            return False
        if followed is None or not self.turns.is_work(later.follows):
            return True
        task = self._reader.turn(followed)
        if not task.is_task or any(remark.turn.number == followed and not remark.may_be_order for remark in remarks):
            return True
        shared = set(self._matcher.topic(task.words)).intersection(self._matcher.topic(later.words))
        return any(weight >= RARE_MIN for weight in self._matcher.weights(list(shared)).values())

    def line_of(self, later: Later, *marks: str) -> Line:
        """Return the line of some later words, with their branch."""
        call, documents, number = self.turns.call, self.turns.corpus.documents, self.turns.of_slot(later.hit.slot)
        (prompt,) = load_results(call, 1.0, [later.hit], documents)
        if not places_at(call, documents, [later.hit.slot])[0].part:
            return Line(prompt, safe_to_quote(later.words), marks, is_match=False)
        if number is None:  # its session has no reply yet
            place = Place(prompt.at, later.hit.slot, None, "user")
            return Line(prompt, safe_to_quote(later.words), marks, is_match=False, place=place)
        turn = self._reader.turn(number)
        line = Quoter(self._reader, {}).line(turn, prompt, later.words, prompt.id)
        return replace(line, opened_by=None, marks=(*branch_marks(prompt, turn.branch), *marks, *line.marks))

    def saying(self, text: str, test: Callable[[str], bool]) -> Iterator[Thread]:
        """Yield the threads of the best turns for a text in which what was said passes a test."""
        if not self.turns.count:
            return iter(())
        match = self._matcher.match(text)
        turns = map(self._reader.turn, best_first(match.scores, match.scores > 0))
        numbers = (turn.number for turn in turns if test("\n".join(said.content for said in messages_of([turn]))))
        return self.threads(numbers, match.weights, set(), for_error=True)

    def part_for(self, line: Line, text: str, is_needed: bool = False) -> list[Line]:
        """Return the lines that are given for a memory that matches a text, if any are.

        A reply comes with the user's answer to it. Of a coding session's prompt, only the typed words count, and only
        if they are no routine or open order. The match that ``is_needed`` is given even so.
        """
        reader, id = self._reader, line.memory.id
        slot = self._slots[id] if id in self._slots else slot_of(self.turns.corpus.view, id)
        number, is_coding = self.turns.of_slot(slot), self.turns.is_coding(slot)
        if number is None:
            return [] if is_coding else [line]
        turn, quoter = reader.turn(number), self._quoter(text)
        if turn.reply and turn.reply.id == id:
            return quoter.answered(turn, quoter.placed(turn, line), is_needed)
        if not (turn.prompt and turn.prompt.id == id):
            return []
        has_client_text = turn.prompt.content != self.turns.corpus.text(slot, "content")
        if is_coding and (PASTED in turn.words or has_client_text):
            line = replace(line, memory=turn.prompt, text=turn.words, marks=())
        is_routine = turn.is_routine and self.turns.is_work(slot)
        is_empty = is_routine or (is_coding and not turn.words.replace(PASTED, "").strip())
        if is_empty or ((turn.is_open_order or turn.is_unanswered) and not (is_needed or turn.objects)):
            return []
        line = quoter.placed(turn, line)
        return [line] if is_needed else quoter.asked(turn, line)

    def prompt_of(self, number: int) -> Found | None:
        """Read the prompt of a turn."""
        return self._reader.turn(number).prompt

    def weight(self, text: str) -> Callable[[str], float]:
        """Return the function that tells how well a passage matches a text."""
        return self._quoter(text).weight

    def _quoter(self, text: str) -> Quoter:
        if text not in self._quoters:
            self._quoters[text] = Quoter(self._reader, self._matcher.weights(self._matcher.terms(text)[:TERMS_MAX]))
        return self._quoters[text]

    def latest(self, among: BoolArray) -> Iterator[Thread]:
        """Yield the threads of some turns, newest first."""
        numbers = among.nonzero()[0]
        newest = numbers.take(np.lexsort((-numbers, -self.turns.days.take(numbers))))
        return self.threads(self._without_chores(newest[: 10 * CANDIDATES_MAX].tolist()), {}, set())

    def _without_chores(self, numbers: Iterable[int]) -> Iterator[int]:
        return (number for number in numbers if not self._reader.turn(number).is_chore)

    def unanswered(self, among: BoolArray) -> list[Line]:
        """Return the prompt of the latest of some turns if a coding session ended with it, as at a usage limit."""
        if not among.any():
            return []
        turn = self._reader.turn(int(np.where(among, self.turns.days, -np.inf).argmax()))
        if not (turn.prompt and turn.is_unanswered):
            return []
        line = Quoter(self._reader, {}).line(turn, turn.prompt, turn.words, turn.prompt.id)
        return [replace(line, marks=(f"branch={turn.branch}", *line.marks)) if turn.branch else line]

    def threads(
        self, numbers: Iterable[int], weights: Mapping[str, float], taken: set[int], *, for_error: bool = False
    ) -> Iterator[Thread]:
        """Yield the threads of some turns, and add their turns to ``taken``. No turn is in two.

        A thread that is ``for_error`` begins at its turn.
        """
        quoter = Quoter(self._reader, weights)
        for number in numbers:
            if number in taken:
                continue
            turns = [turn for turn in self._reader.thread(number, not for_error) if turn.number not in taken]
            taken.update(turn.number for turn in turns)
            is_lone_order = len(turns) == 1 and not turns[0].objects and not self.turns.was_answered(number)
            if (turns[0].reply or not is_lone_order) and (thread := Thread(turns, number, quoter)):
                yield thread

    def _clear(self, match: Match, is_clear: BoolArray, scores: FloatArray) -> list[Thread]:
        """Return the best thread, and the latest of those that match nearly as well or are about the same."""
        if not is_clear.any():
            return []
        taken: set[int] = set()
        found = self.threads(best_first(scores, is_clear), match.weights, taken)
        if (best := next(found, None)) is None:
            return []
        is_rival = is_clear & (scores >= NEAR_BEST * scores.max(where=is_clear, initial=0.0))
        related = (is_rival | self._about_same(best, match)).nonzero()[0]
        newest = related.take((-self.turns.days.take(related)).argsort(kind="stable"))
        others = self.threads(newest.tolist(), match.weights, taken)
        return [best, *islice(others, CLEAR_MAX - 1)]

    def _about_same(self, thread: Thread, asked: Match) -> BoolArray:
        """Return a mask of the turns on a thread's subject. An amendment has the words of a rule, not of a report."""
        match = self._matcher.match(thread.gist())
        is_far_ahead = match.scores >= CLEAR_LEAD * max(match.baseline, BASELINE_MIN)
        return is_far_ahead & (asked.scores > asked.baseline)


def by_meaning(units: Units, text: str, match: Match, name: Hashable) -> FloatArray:
    """Return the ``fit`` by meaning of the nearest units, and 0 for the others or without an embedding model.

    ``name`` tells this choice of units from others in the same spaces.
    """
    fits, questions = np.zeros(units.count), questions_of(units.call.state)
    if questions is None or sum(map(is_informative, match.weights)) < 2 or (vector := questions.vector(text)) is None:
        return fits
    meaning = Meaning(units.corpus, vector, questions.name, questions.scale)
    if meaning.scale:
        searched = Searched(name, units.of_row >= 0)
        scores = meaning.scores(rows := meaning.nearest(CANDIDATES_MAX, [searched.mask.take]))
        nearness = Nearness(units.call, units.corpus, meaning, scores, searched)
        np.fmax.at(fits, units.of_row.take(rows), nearness.fits(scores))
    return fits


def are_given(match: Match, thresholds: Thresholds) -> BoolArray:
    """Return a mask of the units whose words would make them a thread of either tier, if they were said today."""
    return np.any([are_clear(match, thresholds.clear), *_weak_tiers(match, match.scores, thresholds)], axis=0)


def _weak_tiers(match: Match, aged_scores: FloatArray, thresholds: Thresholds) -> tuple[BoolArray, BoolArray]:
    is_weak = (aged_scores > thresholds.weak) & (match.scores >= thresholds.weak_lead * match.baseline)
    return is_weak, match.scores >= max(OUTSTANDING_LEAD * match.baseline, thresholds.outstanding)


def are_clear(match: Match, score_min: float) -> BoolArray:
    """Return a mask of the units that lead the baseline far enough, or cover the text if there is none."""
    leads = match.scores >= max(CLEAR_LEAD * match.baseline, score_min)
    if match.baseline:
        return leads
    return leads & (match.covered >= np.interp(len(match.scores), list(COVERED_MIN), list(COVERED_MIN.values())))

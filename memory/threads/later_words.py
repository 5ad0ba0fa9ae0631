"""Find what the user said later on the subject of a quoted turn, for the hook, ``context`` and a model's recall.

"I left Bramble" has no word of "Where do I work?", but it resembles "I work at Bramble". Nothing here decides whether
a later turn is a change: the model that reads the dated lines does. A memory that was stored on purpose counts as a
turn, so later words follow it, and it follows a message. Only the text index and stored vectors are read.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from functools import cached_property
from itertools import chain
from typing import Final, NamedTuple

import numpy as np

from memoradb.core.columnar.columns import BoolArray, FloatArray, IntArray
from memoradb.core.numeric.arrays import distinct
from memoradb.core.temporal.datetimes import DAY_NS
from memoradb.storage.view import Element

from ..call import Call
from ..conflicts.outlines import glance_at
from ..conflicts.updates import counts_once
from ..graph.projects import names_at
from ..model.access import Audience
from ..model.conversation import Author, Kind, Part
from ..model.errata import former_at
from ..model.reach import Extent, Reach, names_of, reach_at
from ..model.restrictions import have_former_texts
from ..model.typed import PASTED, typed, without_context
from ..ranking.meaning import Meaning, meaning_of
from ..ranking.top import Hit
from ..selecting.corpus import Corpus, Passage
from ..selecting.filters import Filter, have_lapsed, passing
from ..selecting.messages import Messages, may_have_messages
from ..selecting.turns import days_said
from ..text.everyday import COMMON_TERMS
from ..writing.excerpts import whole_sentences
from .matching import COMMON_WEIGHT, PROMPT_PASSAGES, best_first, is_informative, terms_in
from .reading import PAUSE_NS
from .remarks import Remark

LINES: Final = (2, 1)
"""The most later turns for the best quoted turn, and for all others together."""
TURNS_MAX, QUOTED_MAX = 4, 8
"""The most quoted turns that are compared, and the best memories among which they are sought."""
WORDS_CHARACTERS, COMPARED_CHARACTERS = 160, 600
"""How much of the user's later words is quoted, and how much of each quoted message is compared."""
CANDIDATES_MAX, READ_MAX = 24, 10
"""The most terms and nearest passages of a quoted turn, and the nearest prompts whose text is read."""
LENGTH_ADDED: Final = 5.0
"""Imaginary further terms of each passage, so that one shared word does not make a tiny text the nearest."""
SITTING_WEIGHT: Final = 0.1
"""A turn of the same sitting resembles the quoted one anyway, so it mostly gets a line that no other takes."""

# These were chosen on the tuning cases of the table ``changes``.
REPLY_WEIGHT: Final = 0.6
"""What a reply counts beside its prompt."""
ASKED_WEIGHT: Final = 0.5
"""What a term counts if the question has it too."""
MEANING_WEIGHT: Final = 0.5
"""What closeness in meaning counts beside the cosine of the terms."""
CLOSENESS_MIN: Final = 0.25
"""The closeness from which meaning counts. Below it, a small store fills the lines with unrelated turns."""
NEWS_WEIGHT: Final = 2.0
"""The factor for a prompt that is worded as a change or an event."""
LIKENESS_MIN: Final = 0.05
"""The least likeness of a later turn. With 0.02, the hook's text grows by a tenth and has no further change."""


class Later(NamedTuple):
    """A later prompt."""

    hit: Hit
    words: str
    """The part of what the user typed that is nearest to the quoted turn."""
    is_news: bool
    """Whether it is worded as a change or an event."""
    follows: int
    """The slot of the quoted prompt or stored memory that it resembles most."""


class LaterWords:
    """The later turns for some quoted memories, which are given by their slots, the best first.

    A later turn passes the ``filters``, and has the speaker, the author and the space of the quoted one. It is in the
    same project or in none. If the quoted turn applies beyond a project, it may also be in the reader's ``projects``.

    ``remarks`` has those that are quoted for one sentence, by their slots. The work around it is not compared.
    """

    def __init__(
        self,
        call: Call,
        corpus: Corpus,
        filters: Sequence[Filter],
        projects: Collection[str],
        question: str,
        quoted: Iterable[int],
        remarks: Mapping[int, Remark] | None = None,
    ) -> None:
        self._call, self._corpus, self._projects, self._question = call, corpus, projects, question
        self._filters = filters
        self._remarks = remarks or {}
        self._weights: dict[str, float] = {}
        self._places: dict[tuple[int, Reach], BoolArray] = {}
        self._nearest: list[list[Later]] = []
        if not may_have_messages(corpus.documents):  # between two stored memories, ``successors`` decides
            return
        slots = np.fromiter(quoted, np.int64)
        if not len(slots) or (prompts := prompts_of(corpus, slots)).max() < 0:
            return
        rows = self._first_rows(prompts)
        rows = rows.take(np.argsort([prompts.tolist().index(slot) for slot in corpus.version.slots.take(rows)]))
        self._nearest = self._nearest_to(rows[:TURNS_MAX]) if len(rows) else []

    def chosen(self, is_quoted: Callable[[Hit], bool]) -> list[Later]:
        """Return the nearest turns that the reader does not get otherwise. No two have the same words."""
        chosen: list[Later] = []
        for nearest, count in zip(self._nearest, LINES, strict=False):
            count_max = len(chosen) + count
            for later in nearest:
                if len(chosen) == count_max:
                    break
                if not is_quoted(later.hit) and all(later.words != c.words for c in chosen) and self._tells(later):
                    chosen.append(later)
        return [later._replace(words=whole_sentences(later.words, WORDS_CHARACTERS, self._weight)) for later in chosen]

    def nearest_to(self, prompt: int) -> list[Later]:
        """Return all candidates for one of ``prompts_of``, as if it were the best quoted turn; the nearest first."""
        rows = self._first_rows(np.array([prompt]))
        nearest = self._nearest_to(rows) if len(rows) else []
        return list(filter(self._tells, nearest[0])) if nearest else []

    def _tells(self, later: Later) -> bool:
        """Return False for thanks."""
        return any(is_informative(term) or term.isdigit() for term in self._terms(later.words.replace(PASTED, "")))

    def _nearest_to(self, rows: IntArray) -> list[list[Later]]:
        """Rank the later turns for the first of some prompts, and for the others. Matrices have a row per prompt."""
        corpus = self._corpus
        is_later = np.array([self._later_than(row) for row in rows.tolist()])
        if not is_later.any():
            return []
        quoted = corpus.messages(rows)
        scores = self._scores(quoted, is_later)
        found = np.concatenate([_best(own) for own in scores])
        if not len(found):
            return []
        heads = self._first_rows(prompts_of(corpus, corpus.version.slots.take(found)))
        later = corpus.messages(heads)
        replies = later.replies()
        of_replies = self._of_messages(scores, replies)
        # The same reply to another prompt, such as "Noted.", says nothing about the topic.
        of_replies[np.equal.outer(self._contents(quoted.replies()), self._contents(replies))] = 0.0
        likeness = self._of_messages(scores, later.slots) + REPLY_WEIGHT * of_replies
        is_soon = self._days.take(heads) < self._days.take(rows)[:, None] + PAUSE_NS / DAY_NS
        in_sitting = is_soon & (later.sessions == quoted.sessions[:, None]) & (later.sessions >= 0)
        # Between two stored memories, ``successors`` decides.
        is_stored = self._are_stored(later, is_soon, quoted.are())
        # ``_later_than`` has left only the colleague whose own turn is quoted.
        may_follow = (later.are() & (later.are_by(Author.USER) | later.are_by(Author.COLLEAGUE))) | is_stored
        likeness *= is_later[:, heads] & may_follow & (likeness >= LIKENESS_MIN)
        # The own sitting of work is quoted as a thread, and an order without a reply was not carried out.
        likeness *= ~(later.are_work() & (in_sitting | (replies < 0)))
        likeness[in_sitting] *= SITTING_WEIGHT
        said = {self._question, *map(self._typed, quoted.slots.tolist())}
        is_event = _is_event(self._typed(quoted.slots.item(0)))
        groups = [slice(0, 1), slice(1, None)] if len(rows) > 1 else [slice(0, 1)]
        return [self._ranked(later, quoted.slots[group], likeness[group], said, is_event) for group in groups]

    def _are_stored(self, later: Messages, is_soon: BoolArray, is_message: BoolArray) -> BoolArray:
        """Return which stored memories may follow each quoted turn. Only a message is followed by one.

        One that was stored soon after a turn mostly repeats it. An item of a note or a file would need its list, and a
        corrected memory comes as a correction.
        """
        is_stored = ~later.are() & (later.sessions < 0) & is_message[:, None]
        if not is_stored.any():
            return is_stored
        texts = (self._text(slot, "content")[:WORDS_CHARACTERS] for slot in later.slots.tolist())
        is_news = [glance_at(text, "").is_news for text in texts]
        is_corrected = have_former_texts(self._corpus.view, later.slots)
        return is_stored & ~is_corrected & (~is_soon | is_news)

    def _ranked(
        self, prompts: Messages, quoted: IntArray, to_each: FloatArray, said: set[str], is_event: bool
    ) -> list[Later]:
        """Read the nearest prompts, except for repetitions of what was ``said``, and a further event.

        ``to_each`` has their likeness to each of the ``quoted`` slots.
        """
        likeness = to_each.max(axis=0)
        ranked: list[tuple[float, Later]] = []
        for place in _best(likeness)[:READ_MAX].tolist():
            slot = prompts.slots.item(place)
            words = self._typed(slot)
            if words in said or (is_event and _is_event(words)):
                continue
            passage = Passage(self._text(slot, "id"), self._text(slot, "content"), [])
            is_news = glance_at(words.replace(PASTED, "")[:WORDS_CHARACTERS], "").is_news
            follows = quoted.item(to_each[:, place].argmax())
            later = Later(Hit(slot, prompts.sessions.item(place), passage), words, is_news, follows)
            ranked.append((likeness.item(place) * (NEWS_WEIGHT if is_news else 1.0), later))
        return [later for _, later in sorted(ranked, key=lambda pair: -pair[0])]

    def _scores(self, prompts: Messages, is_later: BoolArray) -> FloatArray:
        """Score the later passages that pass the filters for the turn of each prompt, by words and by meaning."""
        corpus, replies = self._corpus, prompts.replies()
        quotable = corpus.version.slots.take(self._first_rows(replies)).tolist()
        pairs = zip(prompts.slots.tolist(), replies.tolist(), strict=True)
        turns = [[prompt, reply] if reply in quotable else [prompt] for prompt, reply in pairs]
        scores = self._by_words([self._emphasis(*turn) for turn in turns], is_later)
        # Only for the best turn: a second search by meaning found no further change.
        meaning = self._meaning_of(turns[0])
        wanted, passes = scores.max(axis=0) > 0, np.zeros(corpus.version.count, np.bool_)
        passes[self._passing(corpus.index.rows(wanted | is_later[0] if meaning else wanted))] = True
        if meaning and (among := is_later[0] & passes).any():
            rows = meaning.nearest(CANDIDATES_MAX, [among.take])
            closeness = meaning.closeness(meaning.scores(rows))
            scores[0, rows] += MEANING_WEIGHT * np.where(closeness >= CLOSENESS_MIN, closeness, 0.0)
        scores *= passes
        return scores

    def _meaning_of(self, turn: list[int]) -> Meaning | None:
        """Return the meaning of a turn's messages. A remark has one only if it is a whole prompt."""
        if (remark := self._remarks.get(turn[0])) is None:
            return meaning_of(self._call, self._corpus, np.array(turn))
        if remark.sentence == remark.turn.words:
            return meaning_of(self._call, self._corpus, np.array(turn[:1]))
        return None

    def _later_than(self, row: int) -> BoolArray:
        """Return a mask of the passages that the speaker of a prompt or an assistant said later, in its place."""
        corpus, days = self._corpus, self._days
        slots = corpus.version.slots
        place = corpus.group_of(np.array([row])).item(), reach_at(corpus.view, slots.item(row))
        if place not in self._places:  # the quoted turns mostly share one
            self._places[place] = self._in_place(*place)
        is_later = (days > days[row]) | ((days == days[row]) & (slots > slots[row]))
        corrected_ns = former_at(corpus.view, slots.item(row)).corrected_ns
        if corrected_ns is not None:  # what was said before the correction is about its former text
            is_later &= days > corrected_ns / DAY_NS
        if self._call.authors.may_occur:
            is_later &= self._authors == self._authors[row]
        return self._places[place] & is_later

    def _in_place(self, own: int, reach: Reach) -> BoolArray:
        """Return a mask of the passages of a group's speaker and of assistants, in its space and within a reach.

        What was stored without a speaker goes with every speaker.
        """
        corpus, values = self._corpus, self._corpus.version.groups.values
        name = corpus.voices[own][0]
        groups = corpus.groups(lambda speaker, _: None in (speaker, name) or speaker == name)
        if corpus.assistants is not None:
            groups = groups | corpus.assistants
        in_space = [group for group in corpus.voices if (values[group][0] or "") == (values[own][0] or "")]
        count = corpus.version.count
        is_placed = (groups & corpus.index.group_mask(in_space)).take(corpus.version.columns["group"][:count])
        if corpus.has_projects:
            names = {None, *names_of(reach)}
            if reach.project is None or reach.extent is Extent.PERSONAL:
                names |= names_at(self._call, self._projects, None)
            is_placed &= corpus.apply_under(np.arange(count), names)
        return is_placed

    def _emphasis(self, prompt: int, reply: int | None = None) -> dict[str, float]:
        """Weigh the terms of a turn. A change tends to name the old value, which the question lacks."""
        if prompt in self._remarks:
            emphasis = dict.fromkeys(self._remarks[prompt].rare_terms, 1.0)
        else:
            emphasis = dict.fromkeys(self._terms(self._typed(prompt).replace(PASTED, "")), 1.0)
            for term in () if reply is None else self._terms(self._text(reply, "content")):
                emphasis[term] = emphasis.get(term, 0.0) + REPLY_WEIGHT
        asked = self._terms(self._question)
        return emphasis | {term: emphasis[term] * ASKED_WEIGHT for term in asked if term in emphasis}

    def _by_words(self, turns: list[dict[str, float]], is_later: BoolArray) -> FloatArray:
        """Estimate the cosine of later passages with each turn's terms. Unlike BM25, it does not favour long texts."""
        corpus, index, version = self._corpus, self._corpus.index, self._corpus.version
        scores, terms = np.zeros((len(turns), version.count)), list(dict.fromkeys(chain(*turns)))
        if not terms:
            return scores
        rarities = corpus.rarity(np.maximum(2, index.documents(terms))) / corpus.rarity(2)
        rarities *= [COMMON_WEIGHT if term in COMMON_TERMS else 1.0 for term in terms]
        self._weights = dict(zip(terms, rarities.tolist(), strict=True))
        bounds = index.bounds(index.tokens(terms))
        roots = np.sqrt(version.lengths[0][: version.count] + LENGTH_ADDED)
        for own, turn in zip(scores, turns, strict=True):
            weights = rarities * [turn.get(term, 0.0) for term in terms]
            if len(best := _best(weights)):
                numbers, rows = index.containing(bounds.take(best, axis=1))
                products = (weights * rarities / np.linalg.norm(weights)).take(best).take(numbers)
                own[:] = np.bincount(rows, products / roots.take(rows), len(own))
        scores *= is_later & (version.columns["part"][: version.count] < PROMPT_PASSAGES)
        return scores

    def _of_messages(self, scores: FloatArray, slots: IntArray) -> FloatArray:
        """Return the scores of each message's best passage; 0 for the slot -1."""
        best, present = np.zeros((len(slots), len(scores))), (slots >= 0).nonzero()[0]
        places, rows = self._corpus.rows_of(slots.take(present))
        np.maximum.at(best, present.take(places), scores[:, rows].T)
        return best.T

    def _weight(self, text: str) -> float:
        return sum(self._weights.get(term, 0.0) for term in self._terms(text))

    def _first_rows(self, slots: IntArray) -> IntArray:
        """Return the first passages of those of some messages that may be quoted."""
        _, rows = self._corpus.rows_of(distinct(slots.compress(slots >= 0)))
        return self._passing(rows.compress(self._corpus.version.columns["part"].take(rows) == 0))

    def _passing(self, rows: IntArray) -> IntArray:
        # Storing the method with the filters would make a cycle that keeps the snapshot, and so deleted data.
        return passing(rows, [*self._filters, self._are_current])

    def _are_current(self, rows: IntArray) -> BoolArray:
        return self._corpus.admits(Audience.SEARCH, rows) & ~have_lapsed(self._corpus, self._call, rows)

    @cached_property
    def _days(self) -> FloatArray:
        """When each passage of the index was said."""
        return days_said(self._corpus)

    @cached_property
    def _authors(self) -> np.ndarray:
        """The other person whose words each passage of the index has, or None."""
        corpus = self._corpus
        authors, rows = np.full(corpus.version.count, None, object), corpus.index.rows()
        authors[rows] = self._call.authors.of(corpus.view, corpus.version.slots.take(rows))
        return authors

    def _text(self, slot: int, key: str) -> str:
        return self._corpus.text(slot, key) or ""

    def _contents(self, slots: IntArray) -> np.ndarray:
        """Return the texts of some messages; None for the slot -1."""
        contents = np.full(len(slots), None, object)
        is_present = slots >= 0
        contents[is_present] = self._corpus.view.property(Element.NODE, slots.compress(is_present), "content").values()
        return contents

    def _typed(self, slot: int) -> str:
        return typed(without_context(self._text(slot, "content")))

    def _terms(self, text: str) -> list[str]:
        return terms_in(text[:COMPARED_CHARACTERS], self._corpus.reader.settings.analyze)


def _best(scores: FloatArray) -> IntArray:
    return np.array(best_first(scores, scores > 0, CANDIDATES_MAX), np.int64)


def _is_event(words: str) -> bool:
    """Return whether some words only give the amount of an event, as of a payment."""
    if len(words) > WORDS_CHARACTERS or "?" in words:
        return False
    glance = glance_at(words, "")
    return glance.has_number and not glance.is_change and counts_once(words)


def prompts_of(corpus: Corpus, slots: IntArray) -> IntArray:
    """Return the prompt of each memory's turn, or -1. What is no message is its own turn, unless it is a stranger's."""
    messages = corpus.messages_in(slots)
    is_own_turn = messages.are(Part.PROMPT)
    if (is_stored := ~messages.are()).any():
        is_own_turn |= is_stored & ~messages.are_by(Author.OTHER)
    prompts = np.where(is_own_turn, slots, messages.prompts())
    return np.where(messages.are_in(Kind.GROUP), -1, prompts)

"""Find and read the thread around a turn: the neighbouring turns of its session on the same topic."""

from __future__ import annotations

import re
from bisect import bisect_right
from collections import Counter
from collections.abc import Iterable
from functools import cached_property
from itertools import product
from typing import Any, Final

import numpy as np
from msgspec import Struct

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.temporal.datetimes import DAY_NS, DateTime
from memoradb.storage.view import Element

from ..cache import Cache
from ..conflicts.updates import is_worded_as_fact
from ..documents.reader import Documents
from ..graph.erased import Erased
from ..local_time import local
from ..memo import memoized
from ..model.access import Restriction
from ..model.conversation import Part
from ..model.deleted import COUNT
from ..model.restrictions import are_uncorrected, may_occur
from ..model.typed import is_question, statements, typed, without_context
from ..outputs import Found
from ..ranking.hits import load_results
from ..ranking.small_talk import SHORT_MAX, amounts_said
from ..ranking.top import Hit
from ..schema import CURRENT
from ..selecting.corpus import Passage
from ..selecting.turns import Turns
from ..text.patterns import objects
from ..writing.excerpts import asks
from .matching import Matcher, is_informative

TURNS_BEFORE, TURNS_AFTER = 10, 60
"""How far a thread is followed from a matching turn, unless the user objects just there."""
TOPIC_TERMS_MIN: Final = 2
"""With fewer informative terms, a prompt has no topic of its own."""
ANSWER_SHARED_MIN, SHARED_MIN, RESUMED_MIN = 0.05, 0.2, 0.5
"""The share of its terms' weight that a turn has in common with its thread: if it may answer the last reply, if it
is any other next turn, and if it follows a digression."""
OPENING_CHARACTERS: Final = 30
"""A prompt that objects within its first characters answers the last reply, whatever its words."""
DIGRESSION_MAX: Final = 2
"""The most turns on other topics after which a thread goes on."""
ORDER_CHARACTERS: Final = 60
"""The length below which a prompt may be a routine order."""
ORDERS_TURNS: Final = 1_000
"""The latest turns, from which routine orders are learned."""
USUAL_SHARE: Final = 0.05
"""The share of sessions from which a word of their short prompts is one of routine orders."""
PAUSE_NS: Final = DAY_NS // 4
"""The time that ends a sitting. Within it, an erased message may have answered a session's last reply."""
SMALL_TALK_MAX: Final = 0.7
"""A turn is small talk if neither side says this much; see ``small_talk``. From 0.6 to 0.9, results hardly differ."""
COMPARED_CHARACTERS: Final = 1_200
"""How much of a message shows its topic."""


_NEXT_TASK: Final = re.compile(r"\W*(?:ok(?:ay)?\W+)?(?:now|next|jetzt)\b", re.IGNORECASE)


class Turn(Struct, eq=False):
    """The texts of a turn. A message that it lacks, or that must not be shown, is None."""

    number: int
    prompt: Found | None
    reply: Found | None
    words: str
    """What the user typed."""
    branch: str | None
    changed: list[str]
    is_routine: bool
    """Whether the prompt says nothing by itself, as thanks and routine orders do."""
    is_order: bool
    """Whether it is a short order that other sessions have too."""
    is_unanswered: bool = False
    """Whether a coding session ends with its prompt."""
    is_open_order: bool = False
    """Whether any session does, and the prompt is rather an order than an answer to the reply before it."""

    @property
    def objects(self) -> bool:
        """Whether the user's words may refuse or correct the reply before them."""
        return objects(self.words)

    @property
    def is_task(self) -> bool:
        """Whether its prompt only asks for something, and states nothing that could still hold."""
        return bool(self.changed) or self.is_routine or not is_worded_as_fact(statements(self.words))

    @property
    def is_chore(self) -> bool:
        """Whether its reply only acknowledges a routine prompt, as "Committed" does, and it changed no file."""
        return self.is_routine and not self.changed


class Reader:
    """Reads some turns, each once."""

    def __init__(self, turns: Turns) -> None:
        self.turns, self.matcher = turns, Matcher(turns)
        self._view, self._erased = turns.corpus.view, Erased(turns.call)
        self._whole = Documents(turns.call.unguarded.context.view)
        """Behind the guard, a link vanishes with the message that it leads to."""
        self._read: dict[int, Turn] = {}
        self._gaps: dict[int, bool] = {}
        self._beginnings: dict[int, DateTime | None] = {}
        self._terms: dict[int, tuple[list[str], list[str]]] = {}

    def thread(self, number: int, from_start: bool = True) -> list[Turn]:
        """Return the thread of a turn in order, from its start or else from that turn."""
        session = self.turns.session_of(number)
        first = number
        while from_start and first > max(session.start, number - TURNS_BEFORE) and self._follows_previous(first):
            first -= 1
        thread, topic = list(range(first, number + 1)), set[str]()
        for known in thread:
            topic.update(*self._topic(known))
        for later in range(number + 1, min(session.stop, number + 2 * TURNS_AFTER)):
            is_far = later >= number + TURNS_AFTER and not self.turn(later).objects
            if is_far or later - thread[-1] > DIGRESSION_MAX + 1:
                break
            if self._continues(later, topic, is_next=later == thread[-1] + 1):
                thread.append(later)
                topic.update(*self._topic(later))
        return [self.turn(known) for known in thread]

    def turn(self, number: int) -> Turn:
        """Read a turn."""
        if number not in self._read:
            self._read[number] = self._turn(number)
        return self._read[number]

    def is_work(self, turn: Turn) -> bool:
        """Return whether a turn's prompt is one of work."""
        return self.turns.is_work(self.turns.prompts.item(turn.number))

    def is_small_talk(self, turn: Turn) -> bool:
        """Return whether both sides of a chat's turn are short and say little, as farewells do."""
        texts = [message.content for message in messages_of([turn])]
        if max(map(len, texts), default=0) >= SHORT_MAX or self.is_work(turn):
            return False
        return max(amounts_said(self.turns.corpus, [(text, 1) for text in texts]), default=0.0) < SMALL_TALK_MAX

    def answer_to(self, turn: Turn) -> Turn | None:
        """Return the turn with the user's next words after a reply. A last order for another task answers nothing."""
        later = range(turn.number + 1, self.turns.session_of(turn.number).stop)
        answer = next((self.turn(number) for number in later if self.turns.prompts[number] >= 0), None)
        if answer and answer.is_open_order and (answer.is_order or _NEXT_TASK.match(answer.words)):
            return None
        return answer

    def beginning_of(self, turn: Turn) -> DateTime | None:
        """Return when the sitting of a turn began: its session's first turn since a pause."""
        turns, firsts = self.turns, self._sittings
        if (first := firsts[bisect_right(firsts, turn.number) - 1]) not in self._beginnings:
            slot = turns.prompts.item(first) if turns.prompts.item(first) >= 0 else turns.replies.item(first)
            at = self._view.item(Element.NODE, slot, "at")
            self._beginnings[first] = local(at, turns.call.zone) if isinstance(at, DateTime) else None
        return self._beginnings[first]

    @cached_property
    def _sittings(self) -> list[int]:
        """The first turn of each sitting."""
        days, sessions = self.turns.days, self.turns.sessions
        are_apart = (np.abs(days[1:] - days[:-1]) > PAUSE_NS / DAY_NS) | (sessions[1:] != sessions[:-1])
        return [0, *(are_apart.nonzero()[0] + 1).tolist()]

    def id_before(self, turn: Turn) -> str | None:
        """Return the id of the last message of the previous turn, if that may be shown."""
        turns, before = self.turns, turn.number - 1
        if turn.number == turns.session_of(turn.number).start:
            return None
        has_reply = turns.replies.item(before) >= 0
        if has_reply and self._is_beside_gap(before):
            return None
        return turns.corpus.text((turns.replies if has_reply else turns.prompts).item(before), "id")

    def _follows_previous(self, number: int) -> bool:
        earlier = range(max(self.turns.session_of(number).start, number - 3), number)
        topic = {term for known in earlier for terms in self._topic(known) for term in terms}
        return self._continues(number, topic, is_next=True)

    def _continues(self, number: int, topic: set[str], *, is_next: bool) -> bool:
        """Return whether a turn belongs to a thread with the terms ``topic``. ``is_next`` if none lies between."""
        turn, before = self.turn(number), self.turn(number - 1)
        of_prompt, of_reply = self._topic(number)
        # To cut a reply off from the user's answer to it is much worse than to join two topics.
        has_topic = len(of_prompt) >= (1 if _NEXT_TASK.match(turn.words) else TOPIC_TERMS_MIN)
        if is_next and (objects(turn.words[:OPENING_CHARACTERS]) or not has_topic):
            return True
        shares = (self._shared(terms, topic) for terms in (of_prompt, of_prompt + of_reply))  # the cheaper one first
        is_on_other_branch = turn.branch and before.branch and turn.branch != before.branch
        if not is_next:
            return not is_on_other_branch and all(share >= RESUMED_MIN for share in shares)
        was_asked = before.reply is not None and asks(before.reply.content)
        if was_asked or turn.objects:
            return any(share >= ANSWER_SHARED_MIN for share in shares)
        return not is_on_other_branch and any(share >= SHARED_MIN for share in shares)

    def _shared(self, terms: list[str], topic: set[str]) -> float:
        """Return the share of the weight of some terms that a topic has."""
        if topic.isdisjoint(terms):
            return 0.0
        weights = self.matcher.weights(terms)
        return sum(weight for term, weight in weights.items() if term in topic) / (sum(weights.values()) or np.inf)

    def _topic(self, number: int) -> tuple[list[str], list[str]]:
        """Return the informative terms of a turn's prompt, and of its reply."""
        if number not in self._terms:
            turn, matcher = self.turn(number), self.matcher
            texts = [message.content[:COMPARED_CHARACTERS] if message else "" for message in (turn.prompt, turn.reply)]
            of_prompt, of_reply = map(matcher.topic, texts)
            self._terms[number] = of_prompt, of_reply
        return self._terms[number]

    def _turn(self, number: int) -> Turn:
        turns, item = self.turns, self._view.item
        asked, answered = turns.prompts.item(number), turns.replies.item(number)
        shown = self._messages(number, with_reply=answered >= 0 and not self._is_beside_gap(number))
        prompt, reply = shown.get(asked), shown.get(answered)
        words = typed(prompt.content) if prompt else ""
        branch = turns.corpus.text(answered, "branch") or turns.corpus.text(asked, "branch")
        changed: Any = item(Element.NODE, answered, "changed") if reply else None
        is_order = prompt is not None and self.is_order(prompt.content)
        terms = self.matcher.terms(words) if len(words) < ORDER_CHARACTERS else None
        is_bare = terms is not None and not any(is_informative(term) or term.isdigit() for term in terms)
        is_routine = is_order or (prompt is not None and prompt.content.strip() == words and is_bare)
        files = list(map(str, changed)) if isinstance(changed, list) else []
        turn = Turn(number, prompt, reply, words, branch, files, is_routine, is_order)
        self._read[number] = turn
        if prompt and answered < 0 and number == turns.session_of(number)[-1] and not turns.was_answered(number):
            # A chatbot's user states facts, and its last words are often those that it is about to answer.
            turn.is_unanswered = turns.is_coding(asked)
            is_other = is_order or bool(_NEXT_TASK.match(words)) or (turn.is_unanswered and not self._is_answer(turn))
            turn.is_open_order = is_other and not turn.objects
        return turn

    def _is_answer(self, turn: Turn) -> bool:
        """Return whether the user's words interrupt the reply before them, answer its question or have its terms."""
        turns = self.turns
        if turn.number == turns.session_of(turn.number).start:
            return False
        reply, own = self.turn(turn.number - 1).reply, self._topic(turn.number)[0]
        is_interrupted = turns.corpus.messages_in(turns.replies[turn.number - 1 : turn.number]).are(Part.UNFINISHED)
        if reply is None or is_interrupted.item() or asks(reply.content) or len(own) < TOPIC_TERMS_MIN:
            return True
        return not set(own).isdisjoint(self._topic(turn.number - 1)[1])

    def _messages(self, number: int, *, with_reply: bool) -> dict[int, Found]:
        """Read the messages of a turn, by their slots."""
        turns, hits = self.turns, list[Hit]()
        corpus, asked = turns.corpus, turns.prompts.item(number)
        for slot in (asked, turns.replies.item(number)) if with_reply else (asked,):
            id, content = corpus.text(slot, "id"), corpus.text(slot, "content")
            if id is not None and content is not None:
                passage = Passage(id, (slot == asked and without_context(content)) or content, [])
                hits.append(Hit(slot, turns.sessions.item(number), passage, why="in the thread"))
        found = load_results(turns.call, 1.0, hits, corpus.documents)
        return {hit.slot: message for hit, message in zip(hits, found, strict=True)}

    def _is_beside_gap(self, number: int) -> bool:
        if number not in self._gaps:
            self._gaps[number] = self._has_gap(number)
        return self._gaps[number]

    def _has_gap(self, number: int) -> bool:
        """Return whether a message beside a reply was hidden, retracted, erased or deleted, or the next one is marked.

        The reply may repeat the one before it, and the one after it may have refused it.
        """
        turns, whole = self.turns, self._whole.view
        reply = turns.replies[number : number + 1]
        beside = self._whole.doc_values(reply)
        before, after = beside["before"].item(), beside["after"].item()
        for neighbour in (before, after):
            if neighbour >= 0 and (whole.item(Element.NODE, neighbour, "status") or "active") not in CURRENT:
                return True
        if may_occur(whole, Restriction.UNCORRECTED) and are_uncorrected(whole, np.array([after])).item():
            return True
        if after < 0 and self._has_lost_next(number):
            return True
        if not self._erased:
            return False
        at, space = (self._view.item(Element.NODE, reply.item(0), key) for key in ("at", "space"))
        if not isinstance(at, DateTime):
            return False
        is_last = number == turns.session_of(number)[-1]
        end_ns = at.utc_ns() + PAUSE_NS if is_last else round(turns.days[number + 1] * DAY_NS)
        return self._erased.has_said(space if isinstance(space, str) else "", at.utc_ns(), end_ns)

    def _has_lost_next(self, number: int) -> bool:
        """Return whether retention has deleted what followed a reply that is linked to nothing after it."""
        turns = self.turns
        if COUNT not in turns.call.notes:
            return False
        last = self._whole.view.item(Element.NODE, turns.sessions.item(number), "last")
        return last not in (None, turns.corpus.text(turns.replies.item(number), "id"))

    def is_order(self, prompt: str) -> bool:
        """Return whether a prompt is short, and other sessions have it too, or have all its words in such prompts.

        A question is no order, however often it is asked. Neither is a ban, which must be quoted beside a permission.
        """
        if len(prompt) >= ORDER_CHARACTERS or is_question(prompt):
            return False
        if objects(prompt) and len(self.matcher.topic(prompt)) >= TOPIC_TERMS_MIN:
            return False
        terms = self.matcher.terms(prompt)
        if all(map(str.isdigit, terms)):
            return False
        prompts, usual_terms = self._orders
        return prompts[_plain(prompt)] > 1 or usual_terms.issuperset(terms)

    @cached_property
    def _orders(self) -> tuple[Counter[str], set[str]]:
        """The number of sessions that have each short prompt, and the terms that many of them have in one."""
        turns = self.turns
        latest = turns.days.argsort()[-ORDERS_TURNS:]
        latest = latest.compress(turns.prompts.take(latest) >= 0)
        slots, sessions = turns.prompts.take(latest), turns.sessions.take(latest)
        cache = turns.corpus.caches.setdefault("short prompts", Cache(("content",)))
        is_short = cache.gather(self._view, slots, self._are_short)
        slots, sessions = slots.compress(is_short), sessions.compress(is_short)
        known = cache.table(self._view, slots.tobytes(), sessions.tobytes())
        if "orders" not in known:
            known["orders"] = self._orders_among(slots, sessions)
        return known["orders"]

    def _are_short(self, slots: IntArray) -> BoolArray:
        texts = self._view.property(Element.NODE, slots, "content").values()
        return np.fromiter(map(len, map(str, texts)), np.int64, len(slots)) < ORDER_CHARACTERS

    def _orders_among(self, slots: IntArray, sessions: IntArray) -> tuple[Counter[str], set[str]]:
        texts = self._view.property(Element.NODE, slots, "content").values()
        prompts, terms = set[tuple[int, str]](), set[tuple[int, str]]()
        for session, text in zip(sessions.tolist(), map(str, texts), strict=True):
            prompts.add((session, _plain(text)))
            terms.update(product([session], self.matcher.terms(text)))
        least = max(3, USUAL_SHARE * len({session for session, _ in prompts}))
        usual = {term for term, count in Counter(term for _, term in terms).items() if count >= least}
        return Counter(prompt for _, prompt in prompts), usual


def messages_of(thread: list[Turn]) -> Iterable[Found]:
    """Yield the messages of a thread."""
    for turn in thread:
        yield from filter(None, (turn.prompt, turn.reply))


@memoized
def _plain(text: str) -> str:
    return " ".join(re.findall(r"\w+", text.lower()))

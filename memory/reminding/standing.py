"""Select the memories that hold whatever the task is: the parts of a briefing, each with its best first.

A part is a mask over all memories that hold in the project. Only the best of each are read, since a MemQL scan for
each part would take longer than a hook waits in a large store.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable
from functools import partial
from typing import Any, Final, NamedTuple

import numpy as np
from msgspec.structs import replace

from memoradb.core.columnar.columns import BoolArray, FloatArray, IntArray
from memoradb.core.numeric.array_sets import is_in
from memoradb.storage.view import Direction, Element

from ..conflicts.updates import statement_of
from ..documents.values import days_of, levels
from ..graph.names import USER, speaker_of
from ..model.access import Audience
from ..model.deleted import CITED_PROMPT
from ..model.restrictions import have
from ..outputs import Found
from ..packing.offer import Offer
from ..provenance.derivation import slots_of
from ..ranking.fading import FADED, strengths
from ..ranking.hits import load_whole_memories
from ..ranking.later import marked_if_outdated, outdated
from ..ranking.times import Calendar
from ..schema import MEDIUM
from ..selecting.corpus import sessions_of
from ..selecting.filters import are_memories, have_lapsed
from ..selecting.gate import Gate
from ..text.dates import date_of
from ..writing.lines import COMPACT_BYTES
from .actions import is_directive, is_strict, later_words
from .repeats import without_repeats

SOON_DAYS: Final = 7
OPEN_DAYS: Final = 30
"""How long an intention stays due after its date or, if it has none, after it was stored."""
JUDGED_MAX: Final = 300
"""The most texts that are read to find a part's rules, and the most for each word that may tell who the user is."""
COMPARED_MAX, PINNED_MAX = 60, 100
"""The most memories of a part, and the most pinned ones, that are read. Further rules are, if they may fit."""
DOUBLING_DAYS: Final = 30
"""A rule that was said twice as often ranks like one that was said this much later."""
TRAITS_MAX: Final = 3
"""The most facts of the form "The user is ..." that come before the other facts about the user."""
STATEMENT_MAX: Final = 300
"""The most characters of a text that is given only for its wording."""

_IDENTITY_WORDS: Final = ("name", "called", "lives", "based", "works")
_STRICT_WORDS: Final = "never must avoid forbidden"
_ORDER_WORDS: Final = ("never", "always")
"""The index is asked for these words, so that not every text is read."""
_NEED_WORDS: Final = "answers replies responses spelling tone diet vegan vegetarian pescatarian allergic intolerant"
"""How to answer and what somebody can eat matter in more sessions than a taste does, and prompts seldom name them."""
_NAMING_WORDS: Final = ("name", "called", "user")
_NAMING: Final = re.compile(r"(?i:(?:the )?user is(?: called)?|(?:my|(?:the )?user['\u2019]s) name is) (\w+)")
_FROM_USER: Final = "MATCH (m:Preference|Decision)-[:BASED_ON]->({source: 'user_input'}) RETURN DISTINCT id(m)"


class Part(NamedTuple):
    """The candidates for one part of a briefing."""

    memories: list[Found]
    important: set[str]
    """The ids of those of more than medium importance."""
    further: Collection[str]
    """The ids of the memories that belong to the part, but are not among ``memories``. Repeats do not count."""
    spare: Collection[str] = ()
    """The ids of those that get only the room that all others leave."""
    imported: Collection[str] = ()
    """The ids of those from an assistant's own files."""
    rules: Collection[str] = ()
    """The ids of the project's preferences and decisions. They get room before all other further lines."""
    learned: Collection[str] = ()
    """The ids of the rules that a model has learned."""


class Standing:
    """Reads the parts. A memory is in the first one that is asked for and has it.

    Masks have an entry for each memory, and a *place* is an index into them. With ``approved_only``, what a model
    distilled counts only once the user has approved or pinned it. Of the imported lines, as many are read as
    ``budget_bytes`` could hold.
    """

    def __init__(self, offer: Offer, approved_only: bool, budget_bytes: int = 0) -> None:
        call, corpus, workspace = offer.call, offer.corpus, offer.workspace
        self._call, self._corpus, self._lists, self._budget_bytes = call, corpus, offer.lists, budget_bytes
        rows = workspace.standing(corpus, corpus.index.rows_with("part", (0,)))
        self._rows = rows = rows.compress(~have_lapsed(corpus, call, rows))
        self._slots = corpus.version.slots.take(rows).astype(np.int64)
        self._nodes = corpus.view.ids(Element.NODE, self._slots)
        is_standing = np.zeros(corpus.version.count, np.bool_)
        is_standing[rows] = True
        self._calendar = Calendar(corpus, call.now, call.zone, is_standing)
        self._days = np.nan_to_num(self._calendar.days.take(rows))
        if "Episode" in corpus.view.labels():  # a memory is as old as its last statement
            repeated = corpus.view.expand(self._slots, ("FROM",), Direction.OUT)
            np.fmax.at(self._days, repeated.source_position, np.floor(days_of(corpus.view, repeated.node)))
        self._importance = levels(corpus.property(rows, "importance"))
        self._is_important = self._importance > MEDIUM
        self._is_general = ~corpus.in_projects(rows, workspace.projects)
        self._is_imported = self._have("source", "memory_transfer")
        self._is_distilled = self._have("distilled")
        self._is_learned = self._have("learned")
        # What the learning model calls important ranks first among its own rules, but not before the person's.
        self._importance = np.where(self._is_learned & (self._importance == MEDIUM + 1), int(MEDIUM), self._importance)
        self._is_pinned = self._have("pinned", True)
        self._are_readers = ~call.authors.are_others(corpus.view, self._slots)
        self._is_rule = self._are("Preference", "Decision")
        self._days[self._is_rule] = self._said_days(self._is_rule.nonzero()[0])
        self._is_free = self._may_stand(approved_only) & ~self._is_pinned
        """The memories that may be in a part, and are in none yet."""
        self._is_off_duty = self._is_general & ~self._is_important & workspace.is_repository
        """The memories that may well have nothing to do with the work in a repository."""
        if workspace.is_repository:
            self._is_free &= corpus.admits(Audience.REPOSITORY_BRIEFING, rows)
        self._standing_slots = self._slots.compress(self._is_free | self._is_pinned)

    def rules(self) -> list[Found]:
        """Return the rules in force, in the order in which they get room. None is personal, since others read them.

        They are given as the reader's own, and so those of other people are left out.
        """
        is_shared = Gate(self._call, Audience.THIRD_PARTY).admits(self._slots)
        may_stand = (self._is_free | self._is_pinned) & is_shared & self._are_readers & ~self._are("Intention")
        is_chosen = may_stand & self._is_rule
        is_chosen[self._judged(may_stand & ~self._is_rule, lambda text, _: is_strict(text), None)] = True
        places = self._rules_first(is_chosen)
        self._is_free = may_stand
        return without_repeats(list(self._current(self._read(places)).values()))

    def later_words(self, parts: Iterable[Part], pinned: Part) -> dict[str, list[Found]]:
        """Map the id of each rule in some parts to the later memories that may overrule it, if it has any."""
        rules = list(pinned.memories)
        for part in parts:
            rules += (memory for memory in part.memories if memory.type == "preference" or is_directive(memory.content))
        slots = self._corpus.version.slots
        return later_words(self._call, self._corpus, rules, lambda rows: is_in(slots.take(rows), self._standing_slots))

    def pinned(self) -> Part:
        """Return the pinned memories. One that is outdated is marked, since only its user may unpin it."""
        places = self._best(self._is_pinned)
        marked = marked_if_outdated(self._call, self._corpus, list(self._read(places[:PINNED_MAX]).values()))
        return Part(without_repeats(marked), set(), self._ids(places[PINNED_MAX:]))

    def due(self) -> Part:
        """Return what falls on the coming days, soonest first, the open intentions, and last the weekly routines."""
        today = self._calendar.today
        coming = dict(self._calendar.falling_on((today, today + SOON_DAYS)))
        rare = dict(self._calendar.falling_on((today, today + SOON_DAYS), with_weekly=False))
        passed = dict(self._calendar.falling_on((today - OPEN_DAYS, today - 1)))
        is_rule = self._are("Preference") | (self._are("Decision") & ~self._is_general)  # even if it names a day
        dated = self._best(self._is_free & self._among(coming) & ~is_rule & ~self._is_learned)
        days = np.array([coming[node] for node in self._nodes.take(dated).tolist()], np.int64)
        dated = dated.take(np.lexsort((days, -self._importance.take(dated))))
        is_open = ~self._have("refers_to") & (self._is_important | (self._days >= today - OPEN_DAYS))
        intentions = self._best(self._is_free & self._are("Intention") & (self._among(passed) | is_open))
        is_routine = self._among(coming.keys() - rare.keys()) & ~self._is_important
        events, routines = (dated.compress(mask.take(dated)) for mask in (~is_routine, is_routine))
        # A routine that nobody has repeated for so long may well have ended.
        routines = routines.compress(strengths(self._corpus.values(self._rows.take(routines)), today) >= FADED)
        return self._part([events, intentions, routines], is_routine & self._is_off_duty, days=coming)

    def person(self, with_profile: bool) -> Part:
        """Return what is important everywhere, and ``with_profile`` who the user is."""
        is_candidate = self._is_free & self._is_general & ~self._are("Preference", "Intention") & ~self._is_learned
        important = self._best(is_candidate & self._is_important)
        if not (with_profile and is_candidate.any()):
            return self._part([important])
        is_candidate &= self._are_readers  # in what a colleague stores, "the user" is the colleague
        vital = important.compress(self._importance.take(important) > MEDIUM + 1)
        naming, names = self._naming()
        tells_identity = partial(_tells_identity, names)
        identity = [naming.compress(is_candidate.take(naming))]
        identity += [self._judged(is_candidate & self._say(word), tells_identity) for word in _IDENTITY_WORDS]
        is_fact = is_candidate & self._are("Fact")
        is_of_user = self._say(USER[0]) | self._have("subject", *names, *USER, *map(str.capitalize, (*names, *USER)))
        is_named = is_fact & self._say(" ".join(names))
        is_of_user[self._judged(is_named, lambda text, _: _first_word(text) in names)] = True
        traits = self._judged(is_fact & is_of_user, partial(_tells_trait, names))
        facts = self._best(is_fact & is_of_user, ~self._say(_NEED_WORDS))
        is_spare = self._is_off_duty.copy()
        is_spare[np.concatenate([*identity, traits[:TRAITS_MAX]])] = False
        return self._part([vital, *identity, important, traits[:TRAITS_MAX], facts], is_spare)

    def _naming(self) -> tuple[IntArray, set[str]]:
        """Return the places that say what the user is called, and those first names in lower case."""
        is_read = (self._is_free | self._is_pinned) & self._is_general & self._are_readers
        each = [self._judged(is_read & self._say(word), _names_user) for word in _NAMING_WORDS]
        places = np.concatenate(each)
        texts = self._corpus.property(self._rows.take(places), "content").values()
        return places, {_name_in(str(text)).lower() for text in texts}

    def preferences(self) -> Part:
        """Return the preferences, and the orders that hold everywhere."""
        is_candidate = self._is_free & self._is_general & ~self._are("Intention")
        is_chosen = self._is_free & (self._are("Preference") | (self._is_learned & self._is_general))
        is_chosen[self._judged(is_candidate & self._say(" ".join(_ORDER_WORDS)), _is_order)] = True
        return self._part([self._rules_first(is_chosen, ~self._say(_NEED_WORDS))])

    def project(self) -> Part:
        """Return what was stored for the project: rules, then decisions, then the rest."""
        is_lasting = self._is_important | ~self._are("Emotion", "Summary")
        is_chosen = self._is_free & ~self._is_general & ~self._are("Intention") & is_lasting
        return self._part([self._rules_first(is_chosen)])

    def _may_stand(self, approved_only: bool) -> BoolArray:
        """Return a mask of the memories that may be repeated in every session without a pin.

        Of what a model distilled, only learned rules and the user's own preferences and decisions may.
        """
        is_unapproved = self._is_distilled & ~self._have("source", "human_curation") & ~self._is_learned
        if is_unapproved.any() and not approved_only:
            is_unapproved &= ~self._among(node for (node,) in self._call.rows(_FROM_USER))
            is_unapproved &= ~self._have(CITED_PROMPT)
        is_firm = self._corpus.have_status(self._rows, ["active"]) & (self._importance >= MEDIUM)
        return is_firm & ~is_unapproved

    def _part(
        self, groups: list[IntArray], is_spare: BoolArray | None = None, days: dict[int, int] | None = None
    ) -> Part:
        """Read the best of some places, without what is outdated or repeated. ``days`` are due days, by node."""
        places = np.concatenate(groups)
        if not len(places):
            return Part([], set(), ())
        places = places.take(np.sort(np.unique(places, return_index=True)[1]))
        is_read = np.arange(len(places)) < COMPARED_MAX
        if not is_read.all():
            is_own = self._is_rule & ~self._is_imported & ~self._have("source", "llm_inference")
            for is_preferred in (is_own, self._is_learned & self._is_important):
                is_read[is_preferred.take(places).nonzero()[0][:COMPARED_MAX]] = True
            is_read[self._fitting_rules(places)] = True
            of_files = self._is_imported.take(places).nonzero()[0]
            candidates = self._lists.candidates(self._ids(places.take(of_files)), self._budget_bytes)
            is_read[of_files.take(np.fromiter(candidates, np.int64))] = True
        current = self._current(self._read(places.compress(is_read)))
        if days is not None:  # the later word on an appointment may be that there is none
            due = set(places.tolist())
            current = {place: memory for place, memory in current.items() if place in due}
        unread = places.compress(~is_read)
        further = self._ids(unread.compress(~is_in(unread, list(current))))
        self._is_free[places] = self._is_free[list(current)] = False
        important = {memory.id for place, memory in current.items() if self._is_important[place]}
        spare = {memory.id for place, memory in current.items() if is_spare is not None and is_spare[place]}
        imported = {memory.id for place, memory in current.items() if self._is_imported[place]}
        if days is not None:
            memories = [_on_day(memory, days.get(self._nodes.item(place))) for place, memory in current.items()]
            return Part(without_repeats(memories), important, further, spare, imported)
        rules = {memory.id for place, memory in current.items() if self._is_rule[place] and not self._is_general[place]}
        learned = {memory.id for place, memory in current.items() if self._is_learned[place]}
        ordinary = {memory.id for memory in current.values() if not is_strict(memory.content)}
        ordinary -= important | learned | imported
        memories = without_repeats(list(current.values()), ordinary)
        return Part(memories, important, further, spare, imported, rules, learned)

    def _fitting_rules(self, places: IntArray) -> IntArray:
        """Return the indexes into some places of the first rules, as many as the budget could hold."""
        rules = (self._is_rule & ~self._is_imported).take(places).nonzero()[0][: self._budget_bytes // COMPACT_BYTES]
        texts = self._corpus.property(self._rows.take(places.take(rules)), "content").values()
        sizes = np.fromiter(map(len, map(str, texts)), np.int64, len(rules)) + COMPACT_BYTES
        return rules.compress(sizes.cumsum() <= self._budget_bytes)

    def _current(self, memories: dict[int, Found]) -> dict[int, Found]:
        """Put the later word in the place of each outdated memory, or nothing if that may not be in this part."""
        if not (later := outdated(self._call, self._corpus, memories.values())):
            return memories
        is_later = is_in(self._slots, slots_of(self._call, later.values()))
        successors = self._read((self._is_free & is_later).nonzero()[0])
        by_id = {memory.id: (place, memory) for place, memory in (memories | successors).items()}
        ids = (later.get(memory.id, memory.id) for memory in memories.values())
        return dict(by_id[id] for id in ids if id in by_id)

    def _rules_first(self, is_chosen: BoolArray, *comes_later: BoolArray) -> IntArray:
        is_rule = np.zeros(len(self._rows), np.bool_)
        for is_read in (is_chosen, is_chosen & self._say(_STRICT_WORDS)):  # the index has no "do not"
            is_rule[self._judged(is_read, lambda text, _: is_strict(text))] = True
        # Learned rules follow the person's own. Among them, importance counts first, and then ``_said_days``.
        masks = (*comes_later, ~self._are("Decision"), ~is_rule)
        is_other = ~(is_rule | self._is_rule)
        of_own = (mask & ~self._is_learned for mask in masks)
        return self._best(is_chosen, *of_own, ~self._is_important, self._is_learned, is_other)

    def _said_days(self, places: IntArray) -> FloatArray:
        """Return the day by which each rule ranks: when it was last said, and later the more often it was."""
        view, days = self._corpus.view, self._days.take(places)
        evidence = view.expand(self._slots.take(places), ("BASED_ON", "FROM"), Direction.OUT)
        if not len(evidence.node):
            return days
        np.fmax.at(days, evidence.source_position, np.floor(days_of(view, evidence.node)))
        times = np.bincount(evidence.source_position, view.has_label(evidence.node, "Memory"), len(places))
        repeated = np.bincount(evidence.source_position, view.has_label(evidence.node, "Episode"), len(places))
        return days + DOUBLING_DAYS * np.log2(np.maximum(times, 1 + repeated))

    def _best(self, is_chosen: BoolArray, *comes_later: BoolArray) -> IntArray:
        """Return the places of a mask, the most important first, then the newest.

        Each mask of ``comes_later`` counts more than time, and than the masks before it.
        Imported rules come after what was said, and in the order of their file. Their own assistant reads that anyway.
        """
        places = is_chosen.nonzero()[0]
        is_imported, nodes = self._is_imported.take(places), self._nodes.take(places).astype(np.int64)
        by_time = (np.where(is_imported, nodes, -nodes), -self._days.take(places))
        masks = [mask.take(places) for mask in (self._is_distilled, *comes_later)]
        return places.take(np.lexsort((*by_time, *masks, is_imported, -self._importance.take(places))))

    def _judged(
        self, is_chosen: BoolArray, test: Callable[[str, str], bool], count_max: int | None = JUDGED_MAX
    ) -> IntArray:
        """Return those of the best places of a mask whose text and speaker pass a test."""
        if not is_chosen.any():
            return np.zeros(0, np.int64)
        corpus, places = self._corpus, self._best(is_chosen)[:count_max]
        rows = self._rows.take(places)
        texts, groups = corpus.property(rows, "content").values(), corpus.group_of(rows).tolist()
        speakers = (speaker_of(*corpus.voices[group]) for group in groups)
        passes = [isinstance(text, str) and test(text, speaker) for text, speaker in zip(texts, speakers, strict=True)]
        return places.compress(np.array(passes, np.bool_))

    def _read(self, places: IntArray) -> dict[int, Found]:
        places = places.compress(are_memories(self._corpus, self._rows.take(places)))
        slots, sessions = self._slots.take(places), sessions_of(self._corpus, self._rows.take(places))
        memories = load_whole_memories(self._call, zip(slots.tolist(), sessions.tolist(), strict=True))
        return dict(zip(places.tolist(), memories, strict=True))

    def _ids(self, places: IntArray) -> list[Any]:
        return self._corpus.property(self._rows.take(places), "id").values()

    def _have(self, key: str, *values: object) -> BoolArray:
        """Return a mask of the memories whose property has one of some values, or any if none is given."""
        if not values or key not in self._corpus.view.property_keys():
            return have(self._corpus.view, self._slots, key)
        stored = self._corpus.of_all_rows(key).take(self._rows)
        return np.logical_or.reduce([stored == value for value in values])

    def _are(self, *labels: str) -> BoolArray:
        return np.logical_or.reduce([self._corpus.view.has_label(self._slots, label) for label in labels])

    def _say(self, words: str) -> BoolArray:
        """Return a mask of the memories whose first passage has one of some words."""
        corpus = self._corpus
        found = np.zeros(corpus.version.count, np.bool_)
        for postings in corpus.index.postings(corpus.reader.settings.analyze(words)):
            found[postings.rows] = True
        return found.take(self._rows)

    def _among(self, nodes: Iterable[Any]) -> BoolArray:
        return is_in(self._nodes, list(nodes))


def _tells_identity(names: set[str], text: str, speaker: str) -> bool:
    """Return whether a text gives a value of which the user has only one, such as a name, town or employer."""
    claims = statement_of(text, speaker).claims if len(text) <= STATEMENT_MAX else []
    own = (claim for claim in claims if claim.words[0] in (USER[0], *names))
    return any(0 < claim.value_start <= 3 for claim in own)  # not "user son name is"


def _tells_trait(names: set[str], text: str, _: str) -> bool:
    """Return whether a text says what the user is, such as an engineer or a vegan."""
    words = text[:STATEMENT_MAX].lower().removeprefix("the ").split()
    return words[1:2] == ["is"] and words[0] in (USER[0], *names) and not _name_in(text)


def _names_user(text: str, speaker: str) -> bool:
    return len(text) <= STATEMENT_MAX and speaker in USER and bool(_name_in(text))


def _name_in(text: str) -> str:
    """Return the first name that a text gives the user, or an empty string."""
    found = _NAMING.match(text)
    return found[1] if found and found[1].istitle() else ""


def _first_word(text: str) -> str:
    return re.split(r"\W", text, maxsplit=1)[0].lower()


def _is_order(text: str, speaker: str) -> bool:
    return len(text) <= STATEMENT_MAX and speaker in USER and text.lower().partition(" ")[0] in _ORDER_WORDS


def _on_day(memory: Found, day: int | None) -> Found:
    """Give a memory that recurs the day on which it next does."""
    if day is None:
        return memory
    date = date_of(day).isoformat()
    is_named = any(period[:10] <= date <= period[-10:] for period in memory.refers_to)
    return memory if is_named else replace(memory, refers_to=[date])

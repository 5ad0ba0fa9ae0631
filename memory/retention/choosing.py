"""Decide which memories the rules delete. All sets are of slots."""

from __future__ import annotations

from collections.abc import Sequence
from enum import StrEnum
from functools import cache, cached_property
from typing import Final, NamedTuple

import numpy as np
from pyroaring import BitMap

from memoradb.core.columnar.columns import BoolArray, FloatArray, IntArray
from memoradb.core.concurrency.pieces import paced, slices
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.spaces import Spaces
from memoradb.core.temporal.calendar import DAY_NS
from memoradb.storage.graph.bitmaps import bitmap_of, contained
from memoradb.storage.view import Direction, Element

from ..call import Call
from ..correcting.repeats import repeating
from ..documents.values import days_of, levels
from ..graph.retention import MESSAGE, Profile, Rule, TrustedTime, days_for
from ..model.conversation import Kind
from ..model.denied import Denied
from ..model.former import CORRECTS, FORMER, former_in
from ..model.restrictions import have, have_value
from ..model.visibility import has_denied
from ..model.withdrawals import REPEATS, STATED
from ..provenance.derivation import read
from ..provenance.staleness import Staleness, have_passed
from ..reminding.actions import is_strict
from ..schema import CURRENT, FORGOTTEN, MEDIUM, RESTS_ON, MemoryType
from ..selecting.messages import Messages
from .ageing import starting_days, stated_days
from .later_words import Search, said_before

_NODE: Final = Element.NODE
_OF_CHANGES: Final = (FORMER, CORRECTS, "revision", "retracted_text", "retracted_fact", "ended_by", "replaces")
"""The properties that only a memory has which takes a claim back, or whose own claim was taken back."""
_OF_IMPORTS: Final = ("MemorySource", "ImportedDocument")


class Spared(StrEnum):
    """Why a memory stays although it is due."""

    PROTECTED = "pinned, locked or held"
    RULE = "rules in force"
    CHANGE = "corrections and removals"
    COMPANION = "in a turn or conflict that stays"
    SOURCE = "restricted or changed sources of what stays"
    NEW = "stored lately, or with a later date"
    PROPOSED = "proposed, and not yet reviewed"
    WAITING = "waiting for approval"
    WITHHOLDING = "hidden, while what is withheld with them stays"
    UPDATE = "later words that may update what stays"


class _Settled(NamedTuple):
    """The result of a search for later words in one space. The sets have ids of nodes, which outlast slots."""

    claims: frozenset[int]
    """The claims that keep some."""
    kept: frozenset[int]
    """What they keep, with its companions."""


class _SettledSpaces(dict[str, _Settled]):
    """Kept words are due again at each run. This saves the search while nothing else in their space is due."""


class Choice:
    """Those of some memories that go, with the others that can only go together with them.

    A correction or removal outlives all else in its space, since any text there may repeat its claim. Only
    ``with_changes`` can it go, and the choice then has its whole space. A hidden memory calls nothing wrong, and
    only outlives what is withheld with it.
    """

    def __init__(
        self, call: Call, rules: Sequence[Rule], slots: IntArray, *, with_changes: bool, now_ns: int | None = None
    ) -> None:
        """Judge at the time ``now_ns``, by default the trusted one."""
        self._call, self._view, self._rules = call, call.context.view, rules
        self._today = (call.state.service(TrustedTime).now_ns() if now_ns is None else now_ns) / DAY_NS
        self._memories = self._view.nodes_with_label("Memory")
        self._with_changes = with_changes
        self.spared = {why: BitMap() for why in Spared}
        self.going = BitMap()
        self.unwanted = BitMap()
        """The due memories that are hidden, or withheld with a hidden one."""
        self._keeping: list[tuple[Spared, IntArray, IntArray]] = []
        """Pairs of memories, the first of which keeps the second for as long as it stays."""
        self._changes = BitMap()
        """The corrections and removals that go if all else in their spaces does."""
        self.doubts: dict[int, list[int]] = {}
        """For a memory, the claims that stay and that it may update. See ``keep_later_words``."""
        judged, frontier = BitMap(), bitmap_of(slots) & self._memories
        while frontier:
            judged |= frontier
            keepers = BitMap()
            for some in slices(range(len(frontier))):
                keepers |= self._judge(slots_of(frontier[some.start : some.stop]))
            if self._changes:
                keepers |= self._in_spaces(self._spaces(self._changes))
            frontier = keepers - judged
        self._spare_the_kept()

    @cached_property
    def denial(self) -> Denied:
        """What the latest state hides from models."""
        latest = self._call.state.engine.storage.store.snapshot()
        denial = latest.guarded(Spaces(hides_withheld=True)).hidden.denial if has_denied(latest) else None
        return denial if isinstance(denial, Denied) else Denied()

    def _judge(self, slots: IntArray) -> BitMap:
        """Choose those of some memories that are due, and return the memories that would keep them."""
        slots, is_new = self._due(slots)
        if not len(slots):
            return BitMap()
        self.going |= bitmap_of(slots)
        self._spare(Spared.PROTECTED, bitmap_of(slots.compress(self._are_protected(slots))))
        self._spare(Spared.RULE, bitmap_of(slots.compress(self._are_rules(slots))))
        self._spare(Spared.NEW, bitmap_of(slots.compress(is_new)))
        self._spare(Spared.PROPOSED, bitmap_of(slots.compress(self._have_status(slots, ("proposed",)))))
        self._spare(Spared.WAITING, bitmap_of(slots.compress(self._have_status(slots, ("pending",)))))
        is_unwanted = self._are_unwanted(slots)
        self.unwanted |= bitmap_of(slots.compress(is_unwanted))
        changes = slots.compress(self._are_changes(slots) & ~is_unwanted)
        self._spare(Spared.CHANGE, self._with_secrets(slots.compress(is_unwanted)))
        self._spare(Spared.CHANGE, self._lasting(changes) if self._with_changes else bitmap_of(changes))
        self._changes |= bitmap_of(changes) & self.going
        slots = slots.compress(contained(slots, self.going))
        keepers = self._kept_by(Spared.COMPANION, slots, ("ANSWERS", "CONTRADICTS"), Direction.BOTH)
        keepers |= self._withheld_with(slots.compress(contained(slots, self.unwanted)))
        return keepers | self._kept_by(Spared.SOURCE, self._needed_sources(slots), RESTS_ON, Direction.IN)

    def _withheld_with(self, unwanted: IntArray) -> BitMap:
        """Return the memories that would be given to a model again without some that are not to be kept."""
        keepers = self._kept_by(Spared.WITHHOLDING, unwanted, (REPEATS, STATED), Direction.IN)
        keepers |= self._kept_by(Spared.WITHHOLDING, unwanted, ("SUPERSEDES",), Direction.OUT)
        # What repeats a text from before a correction has no link, since readers match it.
        for slot, id, content, former in read(self._call, unwanted, "id", "content", FORMER):
            for text in former_in(former).texts:
                if nodes := repeating(self._call, str(id), text, str(content)):
                    repeats = self._view.slots_of_ids(_NODE, np.array(sorted(nodes)))
                    self._keeping.append((Spared.WITHHOLDING, repeats, np.full(len(repeats), slot)))
                    keepers |= bitmap_of(repeats)
        return keepers

    def _spare(self, why: Spared, slots: BitMap) -> None:
        self.spared[why] |= slots & self.going
        self.going -= slots

    def _kept_by(self, why: Spared, slots: IntArray, types: Sequence[str], direction: Direction) -> BitMap:
        links = self._view.expand(slots, types, direction)
        is_memory = contained(links.node, self._memories)
        if why is Spared.COMPANION:  # a message that was removed is given to no model, so it needs no turn
            is_memory &= ~self._have_status(links.node, FORGOTTEN)
        keepers = links.node.compress(is_memory)
        if len(keepers):
            self._keeping.append((why, keepers, slots.take(links.source_position.compress(is_memory))))
        return bitmap_of(keepers)

    def _spare_the_kept(self) -> None:
        count = -1
        while count != len(self.going):
            count = len(self.going)
            self._call.context.check()
            for why, keepers, kept in self._keeping:
                self._spare(why, bitmap_of(kept.compress(~contained(keepers, self.going))))
            if changes := self._changes & self.going:
                in_use = self._spaces(self._in_spaces(self._spaces(changes)) - self.going)
                self._spare(Spared.CHANGE, changes & self._in_spaces(in_use))

    # --- later words

    def keep_later_words(self, *, is_preview: bool) -> None:
        """Spare the later words that the memories which stay need, and record the others in ``doubts``.

        The choice must have judged all memories. What stays only as a later word keeps no further ones, or else a
        chat on one topic would keep itself. It still gets a mark, which a preview need not work out.
        """
        settled, view = self._call.state.cache(_SettledSpaces), self._view
        searches: dict[str, tuple[Search, BitMap, set[int]]] = {}
        for space in sorted(self._spaces(self.going)):
            due = self._by_space[space] & self.going
            claims = self._claims(self._by_space[space] - due, due)
            known = settled.get(space)
            if known and self._ids(due) <= known.kept and known.claims <= self._ids(bitmap_of(claims)):
                self._spare(Spared.UPDATE, due)
            elif len(claims):
                search, keepers = Search(self._call, space, due), set[int]()
                for claim, needed, found in search.updates(claims, bitmap_of(claims.compress(self._are_rules(claims)))):
                    if updates := BitMap(needed) & due:
                        self._spare(Spared.UPDATE, updates)
                        keepers.add(view.id_of(_NODE, claim))
                    self._doubt(claim, found)
                searches[space] = search, due, keepers
        self._spare_the_kept()
        for space, (search, due, keepers) in searches.items():
            kept = BitMap() if is_preview else due - self.going
            for claim, _, found in search.updates(self._claims(kept, due & self.going), BitMap()):
                self._doubt(claim, found)
            settled[space] = _Settled(frozenset(keepers), self._ids(due - self.going))
        for space, known in list(settled.items()):
            if not known.kept or space not in self._by_space:
                settled.pop(space, None)

    def _claims(self, staying: BitMap, due: BitMap) -> IntArray:
        slots = said_before(self._view, staying, due)
        return slots.compress(self._have_status(slots, CURRENT))

    def _doubt(self, claim: int, later: set[int]) -> None:
        for slot in later:
            self.doubts.setdefault(slot, []).append(claim)

    def _ids(self, slots: BitMap) -> frozenset[int]:
        return frozenset(self._view.ids(_NODE, slots_of(slots)).tolist())

    # --- age

    def _due(self, slots: IntArray) -> tuple[IntArray, BoolArray]:
        """Return the memories whose last statement is too old, and a mask of those that are new or still to come."""
        view, shortest = self._view, min((rule.days for rule in self._rules), default=np.inf)
        slots = slots.compress(days_of(view, slots) + shortest < self._today)  # also leaves out those without a time
        slots, kept_days = self._under_rules(slots)
        if not len(slots):
            return slots, np.zeros(0, np.bool_)
        stated = stated_days(view, slots)
        is_old = stated + kept_days < self._today
        slots, stated, kept_days = slots.compress(is_old), stated.compress(is_old), kept_days.compress(is_old)
        return slots, self._starts(slots, stated) + kept_days >= self._today

    def next_day(self) -> float | None:
        """Return when the next memory of the store reaches the age of its rule, or None if none will."""
        slots = slots_of(self._memories)
        slots, kept_days = self._under_rules(slots.compress(~self._are_protected(slots)))
        if not len(slots):
            return None
        ends = self._starts(slots, stated_days(self._view, slots)) + kept_days
        ends = ends.compress(ends >= self._today)
        return float(ends.min()) if len(ends) else None

    def _under_rules(self, slots: IntArray) -> tuple[IntArray, FloatArray]:
        """Return the memories to which a rule applies, and the days for which each is kept."""
        view = self._view
        slots = slots.compress(have(view, slots, "key") & have(view, slots, "id") & have(view, slots, "content"))
        if not len(slots):
            return slots, np.zeros(0)
        days = cache(lambda *profile: days_for(self._rules, Profile(*profile)) or np.inf)
        importances = levels(view.property(_NODE, slots, "importance")).tolist()
        kept_days = np.array(list(map(days, self._space_names(slots), self._types(slots), importances)), float)
        has_rule = np.isfinite(kept_days)
        return slots.compress(has_rule), kept_days.compress(has_rule)

    def _starts(self, slots: IntArray, stated: FloatArray) -> FloatArray:
        messages = Messages(self._call, self._view, slots)
        is_message = messages.are() & have(self._view, slots, "source")  # what a speaker has stored on purpose has none
        return starting_days(self._call, slots, stated, is_message)

    def _types(self, slots: IntArray) -> list[str]:
        types = np.full(len(slots), "observation", object)
        types[Messages(self._call, self._view, slots).are()] = MESSAGE
        for type in MemoryType.NAMES:
            if type != "observation":
                types[self._view.has_label(slots, type.capitalize())] = type
        return types.tolist()

    # --- what is spared

    def _are_protected(self, slots: IntArray) -> BoolArray:
        return np.logical_or.reduce([have_value(self._view, slots, key, True) for key in ("pinned", "locked", "held")])

    def _are_rules(self, slots: IntArray) -> BoolArray:
        """Return a mask of the memories that may be among the rules of ``reminding.standing``, in any project."""
        view, messages = self._view, Messages(self._call, self._view, slots)
        holds = self._have_status(slots, CURRENT) & ~have_passed(self._call, slots)
        may_stand = holds & messages.may_stand() & (levels(view.property(_NODE, slots, "importance")) >= MEDIUM)
        found = may_stand & (view.has_label(slots, "Preference") | view.has_label(slots, "Decision"))
        found |= holds & (messages.are_in(Kind.INSTRUCTIONS) | have(view, slots, "learned"))
        places = (may_stand & ~found).nonzero()[0]
        texts = view.property(_NODE, slots.take(places), "content").values()
        found[places] = [is_strict(str(text)) for text in paced(texts)]
        return found

    def _are_unwanted(self, slots: IntArray) -> BoolArray:
        """Return a mask of the memories that are hidden, or that a hidden one had replaced."""
        found = have(self._view, slots, "hidden")
        links = self._view.expand(slots, (REPEATS,), Direction.OUT)
        found[links.source_position.compress(have(self._view, links.node, "hidden"))] = True
        return found

    def _are_changes(self, slots: IntArray) -> BoolArray:
        """Return a mask of the memories that take a claim back, or whose claim was taken back."""
        view = self._view
        found = np.logical_or.reduce([have(view, slots, key) for key in _OF_CHANGES])
        found |= ~self._have_status(slots, (*CURRENT, "pending")) | have_passed(self._call, slots)
        found &= view.degrees(slots, (REPEATS,), Direction.OUT) == 0  # the memory that it repeats has the claim
        found &= ~view.has_label(slots, "Summary") | have(view, slots, "hidden")  # an ended one disputes nothing
        found |= view.degrees(slots, (REPEATS, STATED), Direction.IN) > 0
        found |= view.degrees(slots, ("SUPERSEDES",), Direction.OUT) > 0
        if self._successors:
            ids = view.property(_NODE, slots, "id").values()
            found |= np.fromiter(map(self._successors.__contains__, map(str, ids)), np.bool_, len(slots))
        return found

    @cached_property
    def _successors(self) -> set[str]:
        """The ids of the memories that have ended another."""
        slots = slots_of(self._memories)
        ended = slots.compress(have(self._view, slots, "ended_by"))
        return set(map(str, self._view.property(_NODE, ended, "ended_by").values()))

    def _lasting(self, changes: IntArray) -> BitMap:
        """Return the changes that stay even in an empty space, where an import or the history could repeat a claim."""
        view, lasting = self._view, self._with_secrets(changes)
        if len(changes) and (imports := BitMap().union(*map(view.nodes_with_label, _OF_IMPORTS))):
            lasting |= bitmap_of(changes) & self._in_spaces(self._spaces(imports))
        return lasting

    def _with_secrets(self, slots: IntArray) -> BitMap:
        """Return the memories out of which a correction took a secret. They withhold it in any text that comes."""
        return BitMap(slot for slot, former in read(self._call, slots, FORMER) if former_in(former).secrets)

    def _needed_sources(self, slots: IntArray) -> IntArray:
        """Return the sources without which a memory that rests on them would be given to a model, or lose a mark."""
        sources = slots.compress(self._view.degrees(slots, RESTS_ON, Direction.IN) > 0)
        if not len(sources):
            return sources
        is_needed = contained(sources, self.denial.watched) | self._are_changes(sources)
        is_needed |= contained(sources, BitMap(Staleness(self._call, sources).stale))
        return sources.compress(is_needed | ~self._have_status(sources, CURRENT))

    def _have_status(self, slots: IntArray, statuses: Sequence[str]) -> BoolArray:
        return np.logical_or.reduce([have_value(self._view, slots, "status", status) for status in statuses])

    # --- spaces

    def _space_names(self, slots: IntArray) -> list[str]:
        return [str(space or "") for space in self._view.property(_NODE, slots, "space").values()]

    def _spaces(self, nodes: BitMap) -> set[str]:
        return set(self._space_names(slots_of(nodes)))

    def _in_spaces(self, spaces: set[str]) -> BitMap:
        return BitMap().union(*(self._by_space.get(space, BitMap()) for space in spaces))

    @cached_property
    def _by_space(self) -> dict[str, BitMap]:
        by_space: dict[str, BitMap] = {}
        slots = slots_of(self._memories)
        for slot, space in zip(paced(slots.tolist()), self._space_names(slots), strict=True):
            if space not in by_space:
                by_space[space] = BitMap()
            by_space[space].add(slot)
        return by_space


def choose_all(
    call: Call, rules: Sequence[Rule], *, with_changes: bool, is_preview: bool = False, now_ns: int | None = None
) -> Choice:
    """Judge all memories."""
    slots = slots_of(call.context.view.nodes_with_label("Memory"))
    choice = Choice(call, rules, slots, with_changes=with_changes, now_ns=now_ns)
    choice.keep_later_words(is_preview=is_preview)
    return choice

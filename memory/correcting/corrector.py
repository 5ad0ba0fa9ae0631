"""Find the corrections that must follow a text, and the texts that stay out.

Text is matched when it is read, so it does not matter when or where it arrived. ``search.marking`` shows the result.
Only for the former texts that an export has left out, the matches are read from ``model.errata``.

A line that quotes the changed memory also follows a loose match, which is never said to repeat the claim. For a removed
memory, that match must be more than a name, a mention or a link, except in the turn that stored it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterator, Sequence
from functools import cache, cached_property, partial
from itertools import islice
from typing import Any, Final, NamedTuple

import numpy as np
from msgspec.structs import replace

from memoradb.core.columnar.columns import BoolArray, IntArray
from memoradb.core.concurrency.pieces import checked
from memoradb.core.errors import EntityNotFound
from memoradb.core.host.folders import is_absolute, is_within
from memoradb.core.numeric.arrays import slots_of
from memoradb.core.temporal.datetimes import at_instant
from memoradb.storage.view import Direction, Element, GraphView

from ..call import Call
from ..documents.fields import Properties
from ..graph.membership import entries_of, source_in
from ..graph.projects import names_at
from ..local_time import local
from ..model.access import Audience
from ..model.changed import Change, changes, with_metadata
from ..model.conversation import FOREIGN_SOURCES, RETRACTED, STORED
from ..model.errata import ELSEWHERE, ERRATA, Repetition, errata_at, former_at, is_denied_at
from ..model.former import Secret, has_secret, secrets_taken_out
from ..model.headings import listed_heading
from ..model.reach import Extent, Reach, applies, folder_of, is_same_project, reach_at
from ..model.restrictions import neighbours
from ..model.retractions import retracting_words
from ..model.status import status_at
from ..model.visibility import is_visible
from ..model.withdrawals import REPEATS, STATED
from ..provenance.stale_index import StaleIndex
from ..schema import CURRENT
from ..selecting.corpus import Corpus
from ..selecting.gate import Gate
from ..selecting.messages import Messages
from ..text.everyday import COMMON_TERMS
from ..text.normalising import is_same
from .claims import (
    SHORT_MAX,
    Claim,
    ClaimIndex,
    Rarity,
    TermFinder,
    Terms,
    claim_of,
    is_part_quoted,
    sentence_spans,
    sentences_in,
    terms_in,
)
from .restating import Removed

NOW_TRUE, WRONG, OUTDATED = "now true", "wrong in whole or in part", "outdated"
_NODE: Final = Element.NODE
_EVIDENCE_MAX: Final = 3
"""Changed sources that are quoted for one stale memory. ``why`` lists all."""
FEW_MAX: Final = 16
"""The changes, and the claims, up to which testing a text against each is faster than looking its memory up."""


class Correction(NamedTuple):
    """The present state of the memory ``changed``, or of its last successor."""

    changed: Change
    slot: int
    id: str
    verdict: str
    text: str
    """The present text of ``id``. It is empty if the reader may not be given that."""
    day: str
    said: str = ""
    """The user's words that removed it as wrong, if the reader may be given them."""
    is_stale: bool = False
    """Whether ``id`` itself rests on something that has changed."""
    foreign_source: str = ""
    """For evidence that is other people's text, its origin."""
    author: str | None = None
    """The other person whose words ``text`` has."""
    said_by: str | None = None
    """The other person who typed ``said``."""


class Checked(NamedTuple):
    """What a reader must be told with a text."""

    corrections: tuple[Correction, ...] = ()
    is_bare: bool = False
    """Whether it is a message that says nothing except an old claim."""
    is_denied: bool = False
    """Whether it has a secret that was taken out, or a stored mark whose correction cannot be shown."""
    repeated: tuple[Correction, ...] = ()
    """The corrections of the claims that it seems to state. With the others, it only shares a subject."""


_UNAFFECTED: Final = Checked()


class _Match(NamedTuple):
    change: Change
    is_stated: bool
    is_bare: bool
    is_former: bool
    """Whether the claim is from a former text. A replaced or removed memory has its own as a claim too."""
    said: Terms = frozenset()
    """The terms of the sentence that matches."""


class _Indexed(NamedTuple):
    change: Change
    claim: Claim
    is_former: bool


class _Sentence(NamedTuple):
    """A part of the ``text`` of the memory in ``slot``, as terms."""

    slot: int
    text: str
    said: Terms
    around: Terms
    prompt: Terms
    is_spoken: bool


def slot_of(view: GraphView, id: object) -> int:
    """Return the slot of the memory with an id, or -1."""
    if not isinstance(id, str):
        return -1
    try:
        return next(iter(view.index_find("memory_id", id)), -1)
    except EntityNotFound:  # memories that plain MemQL has written have no schema
        slots = slots_of(view.nodes_with_label("Memory"))
        ids = view.property(_NODE, slots, "id").values()
        return slots.item(ids.index(id)) if id in ids else -1


def latest(call: Call, slot: int) -> int:
    """Return the last successor in force of a memory, or itself if it has none. The caller may not see that one."""
    view, passed = call.unguarded.context.view, {-1, slot}
    while (later := slot_of(view, view.item(_NODE, slot, "ended_by"))) not in passed:  # MemQL can make a circle
        if status_at(call.unguarded, slot) not in ("ended", "archived"):
            break
        passed.add(slot := later)
    return slot


def _applies_in(memory: Reach, place: Reach, *, is_folder: bool) -> bool:
    """Return whether a memory applies in the project of another, which may be a plain folder."""
    if memory.project is None or is_same_project(memory, place):
        return True
    if not (is_folder and place.project):
        return False
    if memory.extent is Extent.PERSONAL or is_within(place.project, memory.project):
        return True
    return bool(memory.folder and place.folder and is_within(place.folder, memory.folder))


class _Claims:
    """The claims of some changes, indexed by their space and reach."""

    def __init__(self, call: Call, changed: tuple[Change, ...], earlier: _Claims | None) -> None:
        self.changes, self.by_slot = changed, {change.slot: change for change in changed}
        self.ids = {change.id for change in changed}
        self.stamp = hash(changed)
        self.secrets = {secret for change in changed for secret in change.secrets}
        self.analysed: dict[tuple[str, str], Claim | None] = {}
        self.taken_out: dict[tuple[str, str], list[Secret]] = {}
        self.claims = defaultdict[tuple[str, Reach], list[_Indexed]](list)
        view = call.unguarded.context.view
        known = earlier.analysed if earlier else {}
        searched = earlier.taken_out if earlier else {}
        for change in checked(changed):
            last = latest(call, change.slot) if change.successor else change.slot
            holds = last not in self.by_slot or self.by_slot[last].kind == "corrected"
            parts = (latest(call, slot) for slot in (slot_of(view, id) for id in change.edited_to[1:]) if slot >= 0)
            now = "\n".join(str(view.item(_NODE, slot, "content")) for slot in (last, *parts))  # a split loses nothing
            for old in change.texts:
                pair = old, now if holds else ""
                claim = self.analysed[pair] = known[pair] if pair in known else claim_of(*pair)
                if holds and old == change.content:  # a replaced memory keeps its text, which may not be masked
                    self.taken_out[pair] = searched[pair] if pair in searched else secrets_taken_out(*pair)
                    self.secrets.update(self.taken_out[pair])
                if claim:
                    self.claims[change.space, change.reach].append(
                        _Indexed(change, claim, is_former=old != change.content)
                    )
        self.indexes = {place: ClaimIndex([entry.claim for entry in own]) for place, own in self.claims.items()}
        entries = [entry for own in self.claims.values() for entry in own]
        self.has_former = any(entry.is_former for entry in entries)
        self.finder: TermFinder | None = None
        if max(len(changed), len(entries)) <= FEW_MAX:
            self.finder = TermFinder({term for entry in entries for term in entry.claim.terms})


class _Cached:
    claims: _Claims | None = None


class Corrector:
    """Checks texts for one reader, who asked ``question`` and works in ``projects``.

    ``may_show`` tells by its slot whether that reader may be given a memory which the guard lets through.
    Without it, a text that has no project gets the new text only of a memory that applies in ``projects``.
    Changes without the ``metadata`` that the reader selected are ignored, since they may be somebody else's.
    """

    def __init__(
        self,
        call: Call,
        question: str | None = None,
        projects: Collection[str] | None = None,
        may_show: Callable[[int], bool] | None = None,
        metadata: Any = None,
    ) -> None:
        self._call, self._view, self._projects, self._may_show = call, call.unguarded.context.view, projects, may_show
        cached, changed = call.unguarded.state.cache(_Cached), changes(call)
        claims = cached.claims
        if claims is None or claims.changes is not changed:
            claims = cached.claims = _Claims(call, changed, claims)
        self._claims = claims
        self._has_errata = ERRATA in self._view.property_keys()
        self.has_changes = bool(changed) or self._has_errata
        self.stamp = claims.stamp
        """Differs after any correction, replacement or removal."""
        self._question = question if changed and question and len(question) <= SHORT_MAX else ""
        types = self._view.relationship_types()
        self._marks = [*filter(types.__contains__, (REPEATS, STATED))]
        self._citations = ["BASED_ON"] if "BASED_ON" in types else []
        self._selected = with_metadata(call.unguarded, claims.by_slot, metadata) if metadata and changed else None
        self._corpora: dict[str, tuple[Corpus, Rarity]] = {}
        self._checked: dict[tuple[str, str], Checked] = {}
        self._restated: dict[tuple[int, str, str], bool] = {}
        self._corrections: dict[int, Correction | None] = {}
        self._metadata = metadata
        self._sources: dict[int, Correction | None] = {}
        self._evidence: dict[str, list[Correction] | None] = {}

    @classmethod
    def shared(cls, call: Call, question: str | None, metadata: Any) -> Corrector:
        """Return one corrector for a search and for its results, so that no text is checked twice."""
        return cls(call, question, metadata=metadata) if metadata else call.once(cls, question)

    @property
    def has_work(self) -> bool:
        """Whether any text may need a correction or the mark of a stale memory."""
        return self.has_changes or self._stale.has_links

    @cached_property
    def _stale(self) -> StaleIndex:
        return StaleIndex(self._call)

    @cached_property
    def _asked(self) -> Terms:
        return terms_in(self._question)

    def check(self, id: str, text: str) -> Checked:
        """Check all or a part of a memory's text."""
        if (found := self._checked.get((id, text))) is None:
            slot = slot_of(self._view, id) if self.has_changes and self._may_be_affected(id, text) else -1
            found = self._checked[id, text] = self._check(slot, text) if slot >= 0 else _UNAFFECTED
        return found

    def _may_be_affected(self, id: str, text: str) -> bool:
        """Return False if ``_check`` would find nothing, as for most texts. This reads nothing of their memories."""
        claims = self._claims
        if claims.finder is None or claims.secrets or self._has_errata or id in self._linked_ids:
            return True
        if not (said := claims.finder.find(text)):
            return False
        for (space, _), own in claims.claims.items():
            for entry in own:
                if entry.claim.may_be_in(said, partial(self._rarity, space), is_spoken=True):
                    return True
        return False

    @cached_property
    def _linked_ids(self) -> Collection[object]:
        """The ids of the memories that are marked as repeating a changed one, or that it cites."""
        ids = set[object]()
        for types, direction in ((self._marks, Direction.IN), (self._citations, Direction.OUT)):
            if types:
                ends = self._view.expand(np.array(list(self._claims.by_slot)), types, direction).node
                ids.update(Properties(self._view, ends.tolist()).texts("id"))
        return ids

    def changed_evidence(self, id: str) -> list[Correction] | None:
        """Return None unless a memory is stale, and else those of its changed sources that the reader may be given."""
        if self._stale.has_links and id not in self._evidence:
            sources: list[Correction | None] = []
            for cause in islice(self._stale.causes(slot_of(self._view, id)), _EVIDENCE_MAX):
                if cause.slot not in self._sources:
                    self._sources[cause.slot] = self._source(cause.slot)
                sources.append(self._sources[cause.slot])
            shown = {source.id: source for source in sources if source}
            self._evidence[id] = list(shown.values()) if sources else None
        return self._evidence.get(id)

    def _source(self, slot: int) -> Correction | None:
        """Return the present state of a changed source, if the reader may be given its text."""
        change, space = self._claims.by_slot.get(slot), str(self._item(slot, "space") or "")
        if change is None:  # it has no former text, as after a correction by an early release
            if status_at(self._call.unguarded, slot) not in CURRENT:
                return None
            change = self._unknown_change(slot)
        found = self._correction(change)
        if not (found and found.text) or (self._item(found.slot, "space") or "") != space:
            return None
        if not self._applies_here(reach_at(self._view, found.slot)):
            return None
        if self._metadata and not with_metadata(self._call.unguarded, [found.slot], self._metadata):
            return None
        source = self._item(found.slot, "source")
        return found._replace(foreign_source=source) if source in FOREIGN_SOURCES else found

    def _unknown_change(self, slot: int) -> Change:
        """Stand in for a change of which nothing is known."""
        id = str(self._item(slot, "id"))
        space = str(self._item(slot, "space") or "")
        return Change(slot, id, "corrected", "", (), (), None, None, space, reach_at(self._view, slot), False)

    def _applies_here(self, reach: Reach) -> bool:
        """Return whether a memory may apply where the reader works. In a plain folder, ``may_show`` knows better."""
        if self._projects is None or applies(reach, self._names):
            return True
        return self._may_show is not None and reach.extent is Extent.PERSONAL

    @cached_property
    def _names(self) -> set[Hashable]:
        return names_at(self._call, self._projects or (), None)

    def stays_out(self, id: str, text: str, *, only_current: bool = False) -> bool:
        """Return whether a search leaves a text out. What held until it was replaced is history, and can be found."""
        found = self.check(id, text)
        if found.is_denied or not found.is_bare:
            return found.is_denied
        return only_current or any(correction.changed.kind != "replaced" for correction in found.repeated)

    def admits(self, corpus: Corpus, rows: IntArray, *, only_current: bool = False) -> BoolArray:
        """Return a mask of the passages that do not stay out. It reads each of them, so narrow first."""
        passages = map(corpus.passage, checked(rows.tolist()))
        out = [passage and self.stays_out(passage.id, passage.text, only_current=only_current) for passage in passages]
        return ~np.array(out, np.bool_)

    @property
    def has_marks(self) -> bool:
        """Whether some messages were marked as repetitions when a memory was changed."""
        return REPEATS in self._marks

    def are_unmarked(self, corpus: Corpus, rows: IntArray) -> BoolArray:
        """Return a mask of the passages without that mark. A program's search gives only these, as in 0.4.0."""
        return neighbours(self._view, corpus.version.slots.take(rows), REPEATS, Direction.OUT) < 0

    def asks_about(self, correction: Correction, *further: str) -> bool:
        """Return whether the question has a word of a corrected memory, as it is or as it was, or of other texts."""
        corrected = frozenset[str]().union(*map(terms_in, (correction.text, *correction.changed.texts, *further)))
        return not self._asked.isdisjoint(corrected)

    def corrected_on(self, id: str) -> str:
        """Return the day on which a current memory was last corrected, or an empty text."""
        change = self._claims.by_slot.get(slot_of(self._view, id)) if id in self._claims.ids else None
        return self.day_of(change) if change and change.kind == "corrected" else ""

    def _check(self, slot: int, text: str) -> Checked:
        own = self._claims.by_slot.get(slot)
        if self.is_denied(slot):
            return Checked(is_denied=True)
        if own and own.kind != "corrected":  # it was asked for, and its status tells
            return _UNAFFECTED
        is_spoken = bool(self._item(slot, "speaker") or self._item(slot, "role"))
        marked = self._linked(slot, self._marks, Direction.OUT)
        citing = self._linked(slot, self._citations, Direction.IN) if is_spoken else []
        matches = [*self._recorded_matches(slot, text), *self._matches(slot, text, is_spoken)]
        if not (marked or citing or matches or self._has_errata):
            return _UNAFFECTED
        found: dict[str, Correction] = {}
        stated = [*marked, *(match.change for match in matches if match.is_stated), *citing]
        foreign = {match.change.slot for match in matches if self._is_foreign(match.change, slot)}
        for change in (*stated, *(match.change for match in matches)):
            correction = self._correction(change)
            if correction and correction.slot != slot:
                if change.slot in foreign and change not in (*marked, *citing):
                    correction = Correction(change, change.slot, change.id, OUTDATED, "", "")
                if change in marked and not correction.text:
                    return Checked(is_denied=True)
                # A line without a text calls the checked one wrong, which neither a loose match nor a retraction is.
                is_repeated = change in stated and change not in self._linked(slot, [RETRACTED], Direction.OUT)
                if correction.text or is_repeated:
                    found.setdefault(correction.id, correction)
        certain = (match for match in matches if not (match.change.is_of_message or match.change.slot in foreign))
        is_bare = bool(found) and any(match.is_bare and self._correction(match.change) for match in certain)
        is_bare = is_bare and not self._item(slot, "pinned")
        if self._has_errata and any(repetition.id == ELSEWHERE for repetition in errata_at(self._view, slot).repeats):
            change = self._unknown_change(slot)
            found[change.id] = Correction(change, slot, change.id, OUTDATED, "", "")
        repeated = tuple(correction for correction in found.values() if correction.changed in stated)
        return Checked(tuple(found.values()), is_bare, repeated=repeated)

    def _is_foreign(self, change: Change, slot: int) -> bool:
        """Return whether a change is in neither the reader's project nor a text's. It then only marks that text."""
        if self._applies_here(change.reach):
            return False
        return not is_same_project(change.reach, self._place_of(slot))

    def _place_of(self, slot: int) -> Reach:
        """Return the reach of a text, with the path from this machine's home folder if it has recorded none."""
        reach = reach_at(self._view, slot)
        if reach.folder is not None or self._item(slot, "space"):
            return reach
        return replace(reach, folder=folder_of(reach.project, is_local=self._call.context.caller.is_local))

    def _concerns(self, slot: int) -> Callable[[str, Reach], bool]:
        """Return a test for the space and reach of the changes that concern a text.

        One without a project may be about any. A repository without a remote has a path as its name, but a branch too.
        """
        own_space = str(self._item(slot, "space") or "")
        place = self._place_of(slot)
        is_folder = is_absolute(place.project or "") and is_absolute(str(self._item(slot, "branch") or place.project))

        def concerns(space: str, reach: Reach) -> bool:
            return space == own_space and (place.project is None or _applies_in(reach, place, is_folder=is_folder))

        return concerns

    def _linked(self, slot: int, types: list[str], direction: Direction) -> list[Change]:
        ends = self._view.expand(np.array([slot]), types, direction).node.tolist() if types else []
        return [self._claims.by_slot[end] for end in sorted(ends) if end in self._claims.by_slot]

    def former_claims_in(self, slot: int, content: str) -> Iterator[Repetition]:
        """Yield a memory's matches with former texts, for an export. Nobody knows yet what its reader will ask."""
        for repetition in self._repetitions(slot):
            if repetition.id == ELSEWHERE or self._imported_change(repetition) is not None:
                yield repetition
        if not self._claims.has_former:
            return
        is_spoken = bool(self._item(slot, "speaker") or self._item(slot, "role"))
        for span, text in self._parts(slot, content):
            matches = [match for match in self._matches(slot, text, is_spoken) if match.is_former]
            for match in matches:
                spans = [span]
                if len(text) > SHORT_MAX:
                    spans = [own for own in sentence_spans(text) if terms_in(text[slice(*own)]) == match.said]
                for own in spans or [()]:
                    yield Repetition(match.change.id, own, match.is_stated, match.is_bare)
            certain = {match.change.id for match in matches}
            for match in self._matches(slot, text, is_spoken, is_asked=True) if len(text) <= SHORT_MAX else ():
                if match.is_former and match.change.id not in certain:
                    yield Repetition(match.change.id, span, match.is_stated, match.is_bare, needs_question=True)

    def _parts(self, slot: int, content: str) -> Iterator[tuple[tuple[int, ...], str]]:
        """Yield a memory's text, and its short passages with their spans, since a short text matches more easily."""
        yield (), content
        if len(content) > SHORT_MAX:
            corpus, _ = self._corpus(str(self._item(slot, "space") or ""))
            for passage in map(corpus.passage, corpus.rows_of(np.array([slot]))[1].tolist()):
                if passage and len(passage.text) <= SHORT_MAX:
                    start = content.index(passage.text)
                    yield (start, start + len(passage.text)), passage.text

    def _repetitions(self, slot: int) -> Sequence[Repetition]:
        """Return the matches in a memory's errata. What an edit has left of them is unknown, so they hide nothing."""
        if not self._has_errata:
            return ()
        errata = errata_at(self._view, slot)
        if errata.repeats and errata.is_edited(former_at(self._view, slot)):
            return [replace(repetition, span=(), is_bare=False) for repetition in errata.repeats]
        return errata.repeats

    def _imported_change(self, repetition: Repetition) -> Change | None:
        change = self._claims.by_slot.get(slot_of(self._view, repetition.id))
        return None if change is None or change.kept is None else change

    def _recorded_matches(self, slot: int, text: str) -> Iterator[_Match]:
        """Yield the matches of a text that the exporting store found, as far as they concern this reader."""
        for repetition in self._repetitions(slot):
            change = self._imported_change(repetition)
            if change is None or not self._concerns(slot)(change.space, change.reach):
                continue
            if self._selected is not None and change.id not in self._selected:
                continue
            if change.content and self._is_private(change):
                continue
            part = str(self._item(slot, "content"))
            if len(repetition.span) == 2:
                part = part[slice(*repetition.span)]
                if not is_part_quoted(part, text):
                    continue
            if repetition.needs_question and self._asked.isdisjoint(terms_in(change.content) - COMMON_TERMS):
                continue
            later = (entry for entry in self._claims.claims.get((change.space, change.reach), ()) if entry.is_former)
            if any(entry.change is change and entry.claim.is_put_right(terms_in(part)) for entry in later):
                continue  # the memory was corrected back to what this text says
            yield _Match(change, repetition.is_stated, repetition.is_bare, is_former=True)

    def _matches(self, slot: int, text: str, is_spoken: bool, *, is_asked: bool = False) -> Iterator[_Match]:
        """Yield the claims that a text repeats. Of several that share the same words with it, only the best counts.

        ``is_asked`` assumes for each claim that the question has its subject.
        """
        concerns = self._concerns(slot)
        for place, index in self._claims.indexes.items():
            if not concerns(*place):
                continue
            claims, rarity = self._claims.claims[place], partial(self._rarity, place[0])
            for said, asked in sentences_in(text, self._asked):
                candidates = index.candidates(said, partial(self._is_selected, claims))
                possible = [one for one in candidates if claims[one].claim.may_be_in(said, rarity, is_spoken=is_spoken)]
                if not possible:
                    continue  # as for most texts, whose turns are then not read
                prompt, answer = self._turn_terms(slot, text, is_spoken)
                explained: set[str] = set()
                for number in candidates:
                    change, claim, is_former = claims[number]
                    if not is_former and self._outlasts(slot, change):
                        continue
                    around = asked | prompt
                    if is_asked:
                        around |= claim.terms - claim.value
                    shared = claim.terms & said
                    # The corrected memory, or a question that got the new value, needs no line on a look-alike either.
                    if change.slot == slot or (answer and claim.is_put_right(said | answer)):
                        explained |= shared
                    elif number in possible and not shared <= explained:
                        sentence = _Sentence(slot, text, said, around, prompt, is_spoken)
                        match = self._match(claims[number], sentence, rarity())
                        if match is None or shared <= self._heading_terms(change):
                            continue  # every other item of that section has the heading's words too
                        if change.content and self._is_private(change):
                            continue  # a line would tell which words a private text has
                        explained |= shared
                        yield match

    def _match(self, indexed: _Indexed, sentence: _Sentence, rarity: Rarity) -> _Match | None:
        """Compare one claim with one sentence."""
        (change, claim, is_former), (slot, text, said, around, prompt, is_spoken) = indexed, sentence
        is_in = claim.is_in(said, around, rarity, is_spoken=is_spoken)
        is_stated = is_in and claim.is_stated(said, around)
        is_bare = is_in and is_spoken and claim.is_all_of(str(self._item(slot, "content")))
        if claim.is_removed and not (is_bare and change.is_withheld):  # when in doubt, privacy withholds
            removed = Removed(claim, rarity)
            # A removed message is not quoted again, so its line could only point at the text that matches.
            is_in = is_in and not self._is_message(change.slot)
            is_in = is_in and (removed.shares_word_with(text, said) or self._has_stored(slot, change))
            is_stated = is_in and is_bare
            if not is_stated and (len(text) <= SHORT_MAX or removed.overlaps(said)):
                if (key := (slot, text, claim.text)) not in self._restated:
                    self._restated[key] = removed.is_restated_in(text, prompt)
                is_stated = self._restated[key]
        if not (is_in or is_stated):
            return None
        return _Match(change, is_stated, is_bare and is_stated, is_former, said)

    def _outlasts(self, slot: int, change: Change) -> bool:
        """Return whether a text is still in the source that has dropped another. That took nothing back from it."""
        if change.dropped_by is None:
            return False
        sources = set(map(source_in, entries_of({"sources": self._item(slot, "sources")})))
        # The first releases recorded no sources.
        return not sources.isdisjoint(change.dropped_by) or (bool(sources) and not change.dropped_by)

    def _has_stored(self, slot: int, change: Change) -> bool:
        """Return whether a message is of the turn that stored a memory. There, a shared name is no chance."""
        return STORED in self._view.relationship_types() and change in self._linked(slot, [STORED], Direction.OUT)

    def _turn_terms(self, slot: int, text: str, is_spoken: bool) -> tuple[Terms, Terms]:
        """Return the terms of a short message's prompt, and those of its reply if it is a question."""
        if not is_spoken or len(text) > SHORT_MAX:
            return frozenset(), frozenset()
        message = Messages(self._call.unguarded, self._view, np.array([slot]))
        reply = message.replies().item() if text.endswith("?") else -1
        return short_terms(self._view, message.prompts().item()), short_terms(self._view, reply)

    def _is_private(self, change: Change) -> bool:
        """What is only withheld with its successor still marks the texts that repeat it as withdrawn."""
        if self._is_admitted(change.slot):
            return False
        return not (change.successor and self._view.neighbours(change.slot, (REPEATS,), Direction.OUT))

    def _heading_terms(self, change: Change) -> Terms:
        """Return the terms of the heading path of an imported item."""
        session = neighbours(self._view, np.array([change.slot]), "IN_SESSION", Direction.OUT).item()
        name = self._item(session, "id") if session >= 0 else None
        content, *further = (self._item(change.slot, key) for key in ("content", "key", "heading", "sources"))
        return terms_in(listed_heading(content, name, *further) or "")

    def _is_selected(self, claims: list[_Indexed], number: int) -> bool:
        return self._selected is None or claims[number].change.id in self._selected

    def _correction(self, change: Change) -> Correction | None:
        if change.slot not in self._corrections:
            found = self._read(change)
            if found is not None:
                author = self._call.authors.of_one(self._view, found.slot)
                found = found._replace(is_stale=found.slot in self._stale, author=author)
            self._corrections[change.slot] = found
        return self._corrections[change.slot]

    def _read(self, change: Change) -> Correction | None:
        slot = latest(self._call, change.slot)
        last = self._claims.by_slot.get(slot)
        day = self.day_of(last or change)
        if not self.is_shown(slot):
            return Correction(change, change.slot, change.id, OUTDATED, "", day)
        id, text = str(self._item(slot, "id")), str(self._item(slot, "content"))
        if last is None or last.kind == "corrected":
            return Correction(change, slot, id, NOW_TRUE, text, day)
        if (again := self._stored_again(last)) is not None:
            if change.texts == (text,) or not self.is_shown(again):
                return None
            return Correction(change, again, str(self._item(again, "id")), NOW_TRUE, text, day)
        is_disputed = text in last.texts and not self._is_message(slot)  # a removed message is not quoted again
        verdict = WRONG if last.kind == "wrong" else OUTDATED
        said, prompt = retracting_words(self._view, last, self.is_shown)
        said_by = self._call.authors.of_one(self._view, prompt)
        return Correction(change, slot, id, verdict, text if is_disputed else "", day, said, said_by=said_by)

    def may_quote(self, change: Change) -> bool:
        """Return whether the reader may be given a changed memory itself. A removed message is not quoted again."""
        if not (change.content and self.is_shown(change.slot) and self.is_shown(latest(self._call, change.slot))):
            return False
        return change.kind == "corrected" or not self._is_message(change.slot)

    def _is_message(self, slot: int) -> bool:
        return bool(Messages(self._call.unguarded, self._view, np.array([slot])).are().all())

    def has_removed_secret(self, text: str) -> bool:
        """Return whether a text has a secret that a correction took out of any memory."""
        return bool(self._claims.secrets) and has_secret(text, self._claims.secrets)

    def is_denied(self, slot: int) -> bool:
        """Return whether a memory has such a secret, or was denied to models in the store that exported it."""
        if self._has_errata and is_denied_at(self._view, slot):
            return True
        return bool(self._claims.secrets) and self.has_removed_secret(str(self._item(slot, "content")))

    def is_shown(self, slot: int) -> bool:
        """Return whether the reader may be given a memory that it has not asked for."""
        if not is_visible(self._call, self._view.ids(_NODE, np.array([slot])).item()):
            return False
        if self.is_denied(slot):
            return False
        if self._may_show and not self._may_show(slot):
            return False
        return self._is_admitted(slot)

    @cached_property
    def _is_admitted(self) -> Callable[[int], bool]:
        return cache(Gate(self._call, Audience.SEARCH).admits_one)

    def _stored_again(self, change: Change) -> int | None:
        """Return a current memory that has the text of a removed one. What was wrong holds again only on purpose."""
        for node in self._corpus(change.space)[0].with_words_of([change.content]) or ():
            slot = self._view.slot_of_id(_NODE, node)
            own = self._claims.by_slot.get(slot)
            is_recorded = any(self._item(slot, key) for key in ("sources", "distilled"))
            if self._is_message(slot) or (own and own.kind != "corrected"):
                continue
            if is_recorded and (change.kind == "wrong" or not self._item(change.slot, "key")):
                continue
            is_here = _applies_in(reach_at(self._view, slot), change.reach, is_folder=False)
            if is_here and is_same(str(self._item(slot, "content")), change.content):
                return slot
        return None

    def _corpus(self, space: str) -> tuple[Corpus, Rarity]:
        if space not in self._corpora:
            corpus = Corpus(self._call, space, CURRENT, noted=False)
            self._corpora[space] = corpus, Rarity(corpus)
        return self._corpora[space]

    def _rarity(self, space: str) -> Rarity:
        return self._corpus(space)[1]

    def day_of(self, change: Change) -> str:
        """Return the day of a change, or an empty text if that is not known."""
        return "" if change.time_ns is None else str(local(at_instant(change.time_ns, 0), self._call.zone))[:10]

    def _item(self, slot: int, key: str) -> Any:
        return self._view.item(_NODE, slot, key)


def short_terms(view: GraphView, slot: int) -> Terms:
    """Return the terms at the start of a memory; none for a negative slot."""
    return terms_in(str(view.item(_NODE, slot, "content"))[:SHORT_MAX] if slot >= 0 else "")

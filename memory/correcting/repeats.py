"""Find the messages that repeat a memory: to count them after a change, or to withhold or erase them with it.

For the latter, words decide only among the messages of its ``occasions``. Hiding also reaches a quotation anywhere.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from functools import partial
from typing import Any, Final

import numpy as np

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.pieces import checked
from memoradb.core.numeric.array_sets import intersection_of, is_in
from memoradb.core.numeric.arrays import distinct, stably_sorted
from memoradb.storage.view import Direction, Element

from ..activity.question_log import Asked
from ..call import Call
from ..ids import first_id_at
from ..model.errata import ERRATA, errata_at
from ..model.reach import names_of, project_names, reach_at
from ..schema import CURRENT
from ..selecting.corpus import Corpus, analysed
from ..text.normalising import pattern_with_any
from ..text.secrets import without_marks
from .claims import SHORT_MAX, Rarity, Terms, claim_of, numbers_in, terms_in
from .corrector import short_terms, slot_of
from .occasions import Said, captured_names, questions_answered_with, said_by_space, sessions_of_each
from .overlap import TermLists
from .restating import Removed
from .wordings import Wording, wordings_of

_COUNTED_MAX: Final = 500
"""The passages, closest first, that are read to count repetitions."""
_READ_MIN: Final = 0.25
"""The share of a text from which a long passage is read. Reading all took a second on a real team's sessions."""
_QUOTED_MIN: Final = 0.5
"""The same in unrelated sessions. A quotation has all terms, but the index may spell some of them otherwise."""

_REPLIES: Final = """\
UNWIND $nodes AS node MATCH (m:Memory)-[:IN_SESSION]->(s)
WHERE id(m) = node AND m.message IN ['reply', 'unfinished'] AND m.id >= '' RETURN node, s.id, m.id, m.content"""
_WITH_ERRATA: Final = f"MATCH (m:Memory) WHERE m.{ERRATA} =~ $pattern RETURN id(m)"
_NO_ROWS: Final = np.zeros(0, np.int64)
_ANYBODY: Final = terms_in("user")
"""The subject of most memories, which a small store would take for a rare word."""


def repeating(call: Call, id: str, old_text: str, new_text: str) -> set[int]:
    """Return the nodes of the messages that have the value, or most words, of what a memory has taken back."""
    view, claim = call.context.view, claim_of(old_text, new_text)
    if claim is None or "Session" not in view.labels() or (own := slot_of(view, id)) < 0:
        return set()
    corpus = Corpus(call, str(view.item(Element.NODE, own, "space") or ""), CURRENT, noted=False)
    terms = _indexed_terms(corpus, old_text) | claim.terms
    rows, shares = TermLists(corpus, [terms]).overlap(terms).reaching()
    rows = np.sort(rows.take(np.argsort(-shares)[:_COUNTED_MAX]))
    rows = rows.compress(corpus.messages(rows).are() & (corpus.version.slots.take(rows) != own))
    reach = reach_at(view, own)
    if reach.project is not None:
        names = project_names([reach.project, None], is_local=call.context.caller.is_local)
        rows = rows.compress(corpus.apply_under(rows, {*names, names_of(reach).folder}))
    rarity = Rarity(corpus)
    states = Removed(claim, rarity).is_restated_in if claim.is_removed else partial(claim.is_stated_in, rarity=rarity)
    return {node for node, text, asked in passages_at(corpus, rows) if states(text, asked)}


def repetitions(
    call: Call, ids: Iterable[str], *, to_hide: bool = False, among: IntArray | None = None
) -> dict[str, set[int]]:
    """Return the nodes of the other current messages that repeat what each memory says, or said before a correction.

    With ``to_hide``, which can be undone, a rare number is enough, and so is a quotation in an unrelated session.
    ``among`` restricts the search to the messages with these slots.
    """
    found = defaultdict[str, set[int]](set)
    for space, memories in said_by_space(call, ids).items():
        corpus = Corpus(call, space, CURRENT, noted=False)
        if any(speaker or role for speaker, role in corpus.voices.values()):
            found |= _Search(corpus, memories, to_hide, among).run(sessions_of_each(call, space, memories))
    return found


class _Search:
    """Compares some memories of a space with its messages. What several of them need is read once."""

    def __init__(self, corpus: Corpus, memories: Sequence[Said], to_hide: bool, among: IntArray | None) -> None:
        self._corpus, self._memories, self._to_hide, self._among = corpus, memories, to_hide, among
        self._wordings = [wordings_of(memory.content, memory.former) for memory in checked(memories)]
        terms = (_indexed_terms(corpus, one.text) | _values(one) for own in checked(self._wordings) for one in own)
        self._lists = TermLists(corpus, terms)
        self._rarity = Rarity(corpus, self._lists.documents())

    def run(self, sessions: Sequence[frozenset[int]]) -> dict[str, set[int]]:
        """Return the nodes of the messages that repeat each memory, given the sessions of each."""
        memories, wordings, members = self._memories, self._wordings, self._members(frozenset[int]().union(*sessions))
        heard = [distinct(np.concatenate([_NO_ROWS, *(members[one] for one in own)])) for own in checked(sessions)]
        pairs = [
            (memory.id, wording, self._worth_reading(wording, rows))
            for memory, own, rows in zip(checked(memories), wordings, heard, strict=True)
            for wording in own
        ]
        read = self._passages(rows for _, _, rows in pairs)
        found = {memory.id: set[int]() for memory in memories}
        for id, wording, rows in checked(pairs):
            for node, text, asked in filter(None, map(read.get, rows.tolist())):
                if wording.is_revealed_by(text, asked, self._rarity, by_number=self._to_hide):
                    found[id].add(node)
        if self._to_hide:
            self._add_quoting(found, [(id, wording) for id, wording, _ in pairs if wording.claim])
        recorded = self._recorded(found.keys())
        for memory, rows in zip(memories, heard, strict=True):
            own = recorded.get(memory.id, {})
            found[memory.id].update(own.values() if self._to_hide else (own[row] for row in own.keys() & rows.tolist()))
            found[memory.id].discard(memory.node)
        return found

    def _members(self, sessions: Collection[int]) -> dict[int, IntArray]:
        """Return the passages of the messages of each session."""
        corpus, nodes = self._corpus, np.array(sorted(sessions), np.int64)
        links = corpus.view.expand(corpus.view.slots_of_ids(Element.NODE, nodes), ("IN_SESSION",), Direction.IN)
        kept = np.arange(len(links.node)) if self._among is None else np.flatnonzero(is_in(links.node, self._among))
        kept = kept.compress(corpus.messages_in(links.node.take(kept)).are())
        places, rows = corpus.rows_of(links.node.take(kept))
        numbers, order = stably_sorted(links.source_position.take(kept.take(places)).astype(np.int64))
        parts = np.split(rows.take(order), numbers.searchsorted(np.arange(1, len(nodes))))
        return dict(zip(nodes.tolist(), parts, strict=False))

    def _passages(self, rows: Iterable[IntArray]) -> dict[int, tuple[int, str, Terms]]:
        """Read those of some passages that are of messages."""
        wanted = distinct(np.concatenate([_NO_ROWS, *rows]))
        return dict(_numbered_passages(self._corpus, wanted.compress(self._corpus.messages(wanted).are())))

    def _worth_reading(self, wording: Wording, rows: IntArray) -> IntArray:
        """Return the passages that have a value or much of a wording, and the short ones with any of its words."""
        if wording.claim is None or not len(rows):
            return rows
        corpus, values = self._corpus, _values(wording)
        terms = _indexed_terms(corpus, wording.text) | values
        shares, is_short = self._lists.overlap(terms).at(rows), corpus.version.columns["stop"].take(rows) <= SHORT_MAX
        is_read = (is_short & (shares > 0)) | (shares >= _READ_MIN)
        if values := values | numbers_in(terms):
            is_read |= self._lists.overlap(values).at(rows) > 0
        return rows.compress(is_read)

    def _add_quoting(self, found: dict[str, set[int]], wordings: Sequence[tuple[str, Wording]]) -> None:
        """Add the messages of any session that quote a wording."""
        corpus, candidates = self._corpus, list[IntArray]()
        allowed = None if self._among is None else corpus.rows_of(self._among)[1]
        for _, wording in checked(wordings):
            indexed = _indexed_terms(corpus, wording.text)
            rows, _ = self._lists.overlap(indexed & terms_in(wording.text) or indexed).reaching(_QUOTED_MIN)
            candidates.append(rows if allowed is None else intersection_of(rows, allowed))
        read = self._passages(candidates)
        for (id, wording), rows in zip(checked(wordings), candidates, strict=True):
            passages = filter(None, map(read.get, rows.tolist()))
            found[id].update(node for node, text, _ in passages if wording.is_quoted_in(text))

    def _recorded(self, ids: Collection[str]) -> dict[str, dict[int, int]]:
        """Return by row the nodes of the messages whose errata say that they state a former text of each memory."""
        corpus, view, found = self._corpus, self._corpus.view, defaultdict[str, dict[int, int]](dict)
        if ERRATA not in view.property_keys():
            return found
        named: list[Any] = corpus.call.rows(_WITH_ERRATA, pattern=pattern_with_any(ids))
        slots = view.slots_of_ids(Element.NODE, np.array([node for (node,) in named], np.int64))
        _, rows = corpus.rows_of(slots if self._among is None else intersection_of(slots, self._among))
        for row, (node, _, _) in self._passages([rows]).items():
            errata = errata_at(view, corpus.version.slots.item(row))
            stated = (one.id for one in errata.repeats if one.is_stated and not one.needs_question)
            for id in (*stated, *errata.denied_by):
                found[id][row] = node
        return found


def informed_replies(call: Call, ids: Collection[str]) -> dict[str, dict[int, bool]]:
    """Find the replies that have a rare word of a memory, which the query log shows that their session was given.

    For each memory, map the node of each reply to whether that word is one of the memory's names or numbers.
    """
    questions, found = questions_answered_with(call.unguarded, ids), defaultdict[str, dict[int, bool]](dict)
    for space, memories in said_by_space(call, questions).items():
        corpus = Corpus(call, space, CURRENT, noted=False)
        rarity, candidates = Rarity(corpus), dict[str, tuple[Terms, list[int]]]()
        for memory in checked(memories):
            if claim := claim_of(memory.content, ""):
                rare = frozenset(term for term in claim.terms - _ANYBODY if rarity.has_rare(frozenset([term])))
                slots = corpus.version.slots.take(distinct(corpus.rows_with_any(sorted(rare)))).astype(np.int64)
                candidates[memory.id] = rare & claim.value, corpus.view.ids(Element.NODE, slots).tolist()
        replies = defaultdict[int, list[Any]](list)
        rows: list[Any] = call.rows(_REPLIES, nodes=sorted({node for _, own in candidates.values() for node in own}))
        for node, *reply in rows:
            replies[node].append(reply)
        for id, (telling, nodes) in checked(list(candidates.items())):
            first_ids = _first_ids(questions[id], space)
            for node in nodes:
                for session, reply, text in replies[node]:
                    if isinstance(session, str) and session in first_ids and reply >= first_ids[session]:
                        found[id][node] = not telling.isdisjoint(terms_in(str(text)))
    return found


def _first_ids(questions: Iterable[Asked], space: str) -> dict[str, str]:
    """Return for each session the lowest id of a message that came after the earliest of its questions."""
    first_ids: dict[str, str] = {}
    for asked in questions:
        if isinstance(session := asked.session or asked.inputs.get("session"), str):
            first_ids |= dict.fromkeys(captured_names(session, space), first_id_at(asked.time_us * 1_000))
    return first_ids


def _values(wording: Wording) -> Terms:
    """Return the numbers of a wording, and what a correction took out of it."""
    return numbers_in(terms_in(wording.text)).union(wording.corrected.value if wording.corrected else ())


def _indexed_terms(corpus: Corpus, text: str) -> Terms:
    """Return the terms of a text as the index spells them."""
    return frozenset(analysed(without_marks(text), corpus.reader.settings.analyze.phrase))


def passages_at(corpus: Corpus, rows: IntArray) -> Iterator[tuple[int, str, Terms]]:
    """Yield the node and the text of each passage, and for a short one the terms of the prompt that it answers."""
    return (passage for _, passage in _numbered_passages(corpus, rows))


def _numbered_passages(corpus: Corpus, rows: IntArray) -> Iterator[tuple[int, tuple[int, str, Terms]]]:
    nodes = corpus.view.ids(Element.NODE, corpus.version.slots.take(rows).astype(np.int64)).tolist()
    for row, node, prompt in zip(checked(rows.tolist()), nodes, corpus.messages(rows).prompts().tolist(), strict=True):
        if passage := corpus.passage(row):
            yield row, (node, passage.text, short_terms(corpus.view, prompt if len(passage.text) <= SHORT_MAX else -1))

"""Hide the memories that a person does not want kept, and find the others that say the same.

A hidden memory is ``retracted``, so that it is not learned again, and ``withheld``, so that no model is given it. Its
``hidden`` tells it from one that was rejected in the review. What it had ended stays ended.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Container, Iterable, Iterator, Mapping
from itertools import chain
from typing import Any, Final, NamedTuple

import numpy as np

from memoradb.core.concurrency.pieces import checked

from ..call import Call
from ..correcting.overlap import TermLists
from ..correcting.repeats import informed_replies
from ..model.changing import Edit
from ..model.visibility import BY_TOOL, HIDDEN, IS_ADMITTED, are_admitted, is_visible
from ..schema import CURRENT, FORGOTTEN
from ..search.similar import TEXT_MAX, Similar, described
from ..selecting.admission import audience_of_caller
from ..selecting.corpus import Corpus
from ..selecting.gate import Gate
from ..selecting.request import Criteria, SearchRequest
from ..storing.rejection import retraction
from ..text.contact_details import details_in, pattern_of
from ..text.secrets import without_marks
from .forgetting import forgettable

SAME_MAX: Final = 10
SHARE_MIN: Final = 0.35
"""The part of a text's terms, weighted by rarity, that another must contain. A model then judges the candidates."""

_WITH_DETAIL_MAX: Final = 1_000
"""The newest texts that are read for each number or address."""

_STATUSES: Final = (*CURRENT, "ended", *FORGOTTEN)
_EACH: Final = "UNWIND $ids AS id MATCH (own:Memory {id: id})"
_SHOWN: Final = "m {node: id(m), .id, .content, .source, .trust, is_protected: coalesce(m.locked, m.held, false)}"
_COPIES: Final = f"""\
{_EACH}<-[:COPIED_FROM*]-(m:Memory) WHERE {IS_ADMITTED} AND coalesce(m.locked, m.held) IS NULL
RETURN DISTINCT id, m {{node: id(m), .id, .content, .subject, .predicate, .object, .space, .project}}"""
_SHARED: Final = f"{_EACH}-[:COPIED_FROM*]-(m:Memory) WHERE {IS_ADMITTED} RETURN DISTINCT id, {_SHOWN}"
_WITH_DETAIL: Final = f"""\
MATCH (m:Memory) WHERE m.content =~ $pattern AND {IS_ADMITTED} AND coalesce(m.space, '') = $space
RETURN {_SHOWN} ORDER BY id(m) DESC LIMIT $limit"""
_DISTILLED: Final = f"""\
{_EACH}-[r:BASED_ON]-(m:Memory) WHERE startNode(r).distilled IS NOT NULL AND {IS_ADMITTED}
RETURN id, {_SHOWN}, m = startNode(r)"""
_REPLACED: Final = f"""\
{_EACH}-[:SUPERSEDES*]->(m:Memory)
WHERE m.status IN ['ended', 'archived'] AND {IS_ADMITTED} AND coalesce(m.space, '') = coalesce(own.space, '')
RETURN DISTINCT id, {_SHOWN}"""
_BY_NODE: Final = f"UNWIND $pairs AS pair MATCH (m:Memory) WHERE id(m) = pair[1] RETURN pair[0], {_SHOWN}"
_UNLINK_RETURNED: Final = """\
UNWIND $ids AS id MATCH (m:Memory {id: id})-[r:SUPERSEDES]->(old:Memory)
WHERE m.status = 'retracted' AND m.hidden IS NULL AND coalesce(old.ended_by, '') <> id
DELETE r WITH m, collect(old.id) AS returned SET m.replaces = coalesce(m.replaces, []) + returned"""
"""What returned when a memory was retracted must not end when that is hidden too, but only if it is restored."""
_FIX_ENDS: Final = """\
MATCH (old:Memory) WHERE old.ended_by IN $ids AND old.status <> 'archived' AND old.predicate IS NOT NULL
SET old.ended_by = null, old.own_valid_to = null"""
"""A fact's end that derives from a hidden one would be removed when its topic is settled."""


class Hidden(NamedTuple):
    """What hiding one memory has found."""

    same: list[Similar]
    """The others that may say the same. None is listed for two memories."""
    copies: list[str]
    """The ids of its shared copies, which are hidden too."""


def hide_all(call: Call, ids: Iterable[str], *, by_tool: bool = False) -> dict[str, Hidden]:
    """Hide memories and their copies. ``by_tool`` sets ``BY_TOOL``; such a reply has no room for what says the same."""
    memories = forgettable(call, ids)
    copies_of = _copies(call, memories)
    copies = {copy["id"]: copy for own in copies_of.values() for copy in own}
    searched = {id: memory for id, memory in memories.items() if not by_tool and is_visible(call, memory["node"])}
    same = _saying_the_same(call.guarded, searched, {*memories, *copies})  # before writing, which is faster
    memories |= copies
    marks = {**HIDDEN, BY_TOOL: by_tool or None}
    with Edit(call) as edit:
        call.rows(_UNLINK_RETURNED, ids=list(memories))
        edit.set({memory["node"]: retraction(memory) | marks for memory in memories.values()}, keeps_version=True)
        call.rows(_FIX_ENDS, ids=list(memories))
    return {id: Hidden(same.get(id, []), [copy["id"] for copy in own]) for id, own in copies_of.items()}


def _copies(call: Call, memories: Mapping[str, Any]) -> dict[str, list[Any]]:
    """Return each memory's unchanged shared copies that the caller may write. The others are only listed."""
    rights, copies = call.context.caller.spaces, {id: list[Any]() for id in memories}
    rows: list[Any] = call.rows(_COPIES, ids=list(memories))
    for id, copy in rows:
        if copy["content"] == memories[id]["content"] and (rights is None or copy["space"] in rights.write):
            copies[id].append(copy)
    return copies


def replaced_by(call: Call, ids: Collection[str]) -> list[Any]:
    """Pair each of some ids with every memory that it has replaced or absorbed, also through others."""
    return call.rows(_REPLACED, ids=list(ids))


def _saying_the_same(call: Call, memories: Mapping[str, Any], named: set[str]) -> dict[str, list[Similar]]:
    """Search all projects and statuses for memories that are not ``named`` yet."""
    candidates, texts = defaultdict[str, list[Similar]](list), defaultdict[str, dict[str, str]](dict)
    for id, memory in memories.items():
        texts[memory["space"] or ""][id] = str(memory["content"])[:TEXT_MAX]
    with_details = (_with_same_detail(call, space, own) for space, own in texts.items())
    for id, candidate in chain(_linked(call, list(memories)) if memories else (), *with_details):
        candidates[id].append(candidate)
    corpora = {space: _Words(call, space, own.values()) for space, own in texts.items()}
    found: dict[str, list[Similar]] = {}
    for id, memory in checked(list(memories.items())):
        space, same = memory["space"] or "", dict[str, Similar]()
        for candidate in (*candidates[id], *corpora[space].with_most_of(texts[space][id], named)):
            if candidate.id not in named:
                same.setdefault(candidate.id, candidate)
        found[id] = sorted(same.values(), key=lambda other: -other.score)[:SAME_MAX]
        named.update(other.id for other in found[id])
    return found


def _similar(memory: Any, why: str, score: float = 1.0, text: str | None = None) -> Similar:
    text = text or str(memory["content"])
    return Similar(memory["id"], text[:TEXT_MAX], score, why, memory["source"], memory["trust"])


def _linked(call: Call, ids: list[str]) -> Iterator[tuple[str, Similar]]:
    shared: list[Any] = call.rows(_SHARED, ids=ids)
    yield from ((id, _similar(other, "is its shared copy or original")) for id, other in shared)
    distilled: list[Any] = call.rows(_DISTILLED, ids=ids)
    for id, other, is_fact in distilled:
        yield id, _similar(other, "was distilled from it" if is_fact else "it was distilled from this")
    yield from ((id, _similar(old, "it replaced this")) for id, old in replaced_by(call, ids))
    pairs = [[id, node] for id, nodes in informed_replies(call, ids).items() for node in nodes]
    replies: list[Any] = call.rows(_BY_NODE, pairs=pairs) if pairs else []
    yield from ((id, _similar(reply, "a reply that was given it", SHARE_MIN)) for id, reply in replies)


def _with_same_detail(call: Call, space: str, texts: Mapping[str, str]) -> Iterator[tuple[str, Similar]]:
    having = defaultdict[str, list[str]](list)
    for id, text in texts.items():
        for detail in details_in(text):
            having[detail].append(id)
    if not having:
        return
    rows: list[Any] = call.rows(
        _WITH_DETAIL, pattern=pattern_of(having), space=space, limit=_WITH_DETAIL_MAX * len(having)
    )
    for (other,) in checked(rows):
        for line in other["content"].splitlines():
            for detail in sorted(having.keys() & details_in(line)):
                yield from ((id, _similar(other, "has the same number or address", text=line)) for id in having[detail])


class _Words:
    """Finds the passages that have most of a text. Unlike ``similar``, it finds a short text in a long one."""

    def __init__(self, call: Call, space: str, texts: Iterable[str]) -> None:
        """The terms of the ``texts`` are looked up together."""
        self._corpus = corpus = Corpus(call, space, _STATUSES)
        self._terms = {text: set(corpus.reader.settings.analyze(without_marks(text))) for text in checked(list(texts))}
        self._lists = TermLists(corpus, self._terms.values())
        request = SearchRequest(question="", criteria=Criteria(spaces=corpus.names), limit=SAME_MAX)
        self._gate = Gate(call, audience_of_caller(call, request))

    def with_most_of(self, text: str, named: Container[str]) -> list[Similar]:
        corpus, overlap = self._corpus, self._lists.overlap(self._terms[text])
        rows, shares = overlap.reaching(SHARE_MIN)
        slots = corpus.version.slots.take(rows).astype(np.int64)
        places = np.flatnonzero([id not in named for id in corpus.property(rows, "id").values()])
        if not len(places):
            return []
        places = places.compress(are_admitted(corpus.view, slots.take(places)) & self._gate.admits(slots.take(places)))
        places = places.take(np.argsort(-shares.take(places), kind="stable"))
        ranked = zip(rows.take(places).tolist(), shares.take(places).tolist(), strict=True)
        return described(corpus, checked(list(ranked)), overlap.weights, SAME_MAX)

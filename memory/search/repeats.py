"""Find the messages that are withheld or erased with a memory, because they repeat it.

The candidates follow from structure: the sessions of the memory and of its evidence, and those that ran when it was
stored or given. Only among these do words decide. A rare number, such as a port, is enough. Any other counts only in a
sentence on the claim's subject: on real sessions, half of the matches were wrong if a passage was enough.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from typing import Any, Final

import numpy as np

from memoradb.core.columns import BoolArray, FloatArray, IntArray
from memoradb.core.temporal import DateTime, at_instant
from memoradb.storage.text.tokens import identifier_parts, tokens
from memoradb.storage.view import Direction, Element

from ..activity.conversations import TURN_NS_MAX
from ..call import Call
from ..ids import first_id_at, time_of_id
from ..model.former import former_in
from ..model.typed import SENTENCE_END
from ..recall.corpus import OTHER_PASSAGES, Corpus, among
from ..recall.corrections import repeating
from ..recall.everyday import COMMON_TERMS, FILLER_TERMS
from ..recall.turns import ACKNOWLEDGEMENT_MAX
from ..schema import CAPTURED, CURRENT, RESTS_ON
from ..selection import session_in
from .similar import SAME_SCORE_MIN, TEXT_MAX, similar_to_each

NEAREST: Final = 16
"""The messages on each side of a moment whose sessions may have run then."""
MOMENTS_MAX: Final = 10
"""The latest questions without a session whose time is used to find one."""
COVERED_MIN: Final = 0.6
"""The share of a claim's words, by rarity, from which a sentence is about it."""
RARE_SHARE, RARE_WORD_MAX = 0.01, 10
"""The share of all passages up to which a number is rare, and their count for a word, which has other uses."""
_NUMBER_MIN: Final = 4
"""The fewest characters of a number that stands for a claim by itself: half of the marks for "100" were wrong."""
_VALUE_MIN: Final = 3
"""The fewest letters or digits of a value that is not met by chance. In Chinese and Japanese, two are a word."""

_ORIGINS: Final = f"""\
MATCH (m:Memory {{id: $id}})
RETURN id(m), m.space, m.content, m.former,
  [(m)-[:IN_SESSION]->(s) | s.id] + [(m)-[:FROM]->(e:Episode) | e.session]
  + [(m)-[:{"|".join(RESTS_ON)}]->()-[:IN_SESSION]->(s) | s.id], [(m)-[:FROM]->(e:Episode) | e.id]"""
_NEAR: Final = f"""\
MATCH (m:Memory) WHERE $since <= m.{{key}} < $until AND m.message IS NOT NULL AND coalesce(m.space, '') = $space
WITH m ORDER BY {{rank}} {{order}} LIMIT {NEAREST} MATCH (m)-[:IN_SESSION]->(s) RETURN DISTINCT id(s)"""
_NAMED: Final = "UNWIND $names AS name MATCH (s:Session {id: name}) RETURN id(s)"


def repetitions(call: Call, id: str) -> list[int]:
    """Return the nodes of the other current messages that repeat what a memory says, or said before a correction."""
    origins: list[Any] = call.rows(_ORIGINS, id=id) if "Session" in call.context.view.labels() else []
    if not origins:
        return []
    node, space, content, former, names, episodes = origins[0]
    space = space if isinstance(space, str) else ""
    corpus = Corpus(call, space, CURRENT, noted=False)
    if not any(speaker or role for speaker, role in corpus.voices.values()):
        return []
    view, sessions = corpus.view, np.array(_sessions(call, id, space, names, episodes), np.int64)
    members = view.expand(view.slots_of_ids(Element.NODE, sessions), ("IN_SESSION",), Direction.IN).node
    _, rows = corpus.rows_of(members.compress(corpus.messages_in(members).are()))
    texts = former_in(former).texts
    found = [_Claim(call, corpus, text).repeated_in(rows) for text in (str(content), *texts)]
    nodes = set(view.ids(Element.NODE, corpus.version.slots.take(np.concatenate(found)).astype(np.int64)).tolist())
    candidates = set(view.ids(Element.NODE, members).tolist())
    for text in texts:  # a correction tells which words were the value
        nodes |= candidates.intersection(repeating(call, id, text, str(content)))
    return sorted(nodes - {node})


def _sessions(call: Call, id: str, space: str, names: list[Any], episodes: list[Any]) -> list[int]:
    """Return the nodes of the sessions in which a memory may have been said."""
    stored = (time_of_id(own) for own in (id, *episodes[-MOMENTS_MAX:]) if isinstance(own, str))
    moments = [at.utc_ns() for at in stored if at is not None]
    unnamed: list[int] = []
    for asked in call.state.question_log.newest(memory=id):
        if isinstance(session := asked.inputs.get("session"), str) and asked.operation in ("remind", "briefing"):
            # A subagent's session is named after that of its parent.
            names += (session_in(f"{CAPTURED}:{name}", space) for name in {session, session.rpartition("/")[0]})
        else:  # a tool call names no session
            unnamed.append(asked.time_us * 1_000)
    found = {node for (node,) in call.rows(_NAMED, names=sorted({name for name in names if isinstance(name, str)}))}
    for time_ns in (*moments, *unnamed[:MOMENTS_MAX]):
        found.update(_running_at(call, space, time_ns))
    return sorted(node for node in found if isinstance(node, int))


def _running_at(call: Call, space: str, time_ns: int) -> Iterable[Any]:
    """Yield the sessions of the messages that were said or stored just before or after a moment."""
    times = max(0, time_ns - TURN_NS_MAX), time_ns, time_ns + TURN_NS_MAX
    bounds: dict[tuple[str, str], list[str] | list[DateTime]] = {
        ("at", "m.at"): [at_instant(time, 0) for time in times],
        ("id", "id(m)"): list(map(first_id_at, times)),  # after a large import, numbers sort far faster than texts
    }
    for (key, rank), (since, moment, until) in bounds.items():
        for order, start, end in (("DESC", since, moment), ("ASC", moment, until)):
            rows = call.rows(_NEAR.format(key=key, rank=rank, order=order), since=start, until=end, space=space)
            yield from (node for (node,) in rows)


class _Claim:
    """Compares what a memory said with the passages of messages."""

    def __init__(self, call: Call, corpus: Corpus, text: str) -> None:
        self._call, self._corpus, self._text = call, corpus, text[:TEXT_MAX]
        terms = self._terms(self._text)
        self._postings = dict(zip(terms, corpus.index.postings(terms), strict=True))
        self._weights = {term: float(corpus.rarity(postings.documents)) for term, postings in self._postings.items()}

    def repeated_in(self, rows: IntArray) -> IntArray:
        """Return those of some passages that say the same."""
        terms = self._terms(self._text)
        if numbers := list(filter(_has_digit, terms)):
            rows = rows.compress(self._have_all(rows, numbers))
            rare = list(filter(self._is_rare, numbers))
            if not any(map(_is_long_number, rare)):
                rows = rows.compress(self._are_on_subject(rows, numbers) | (self._is_short(rows) & bool(rare)))
        else:
            replies = rows.compress(self._complete_the_claim(rows, terms))
            rows = rows.compress(self._covered(rows, terms) >= COVERED_MIN)
            # Likeness misses a short claim within a long passage. One word is no claim.
            is_found = self._have_all(rows, terms) & (len(terms) > 1)
            is_found[is_found] = [self._has_in_one_sentence(row, terms) for row in rows.compress(is_found).tolist()]
            rows = np.union1d(rows.compress(is_found | self._are_similar(rows)), replies)
        return rows

    def _complete_the_claim(self, rows: IntArray, terms: list[str]) -> BoolArray:
        """Return a mask of the short replies that echo a claim of their prompt, or supply what it asks for."""
        prompts = self._prompts_of_short(rows)
        asked, together = self._covered(prompts, terms), self._covered(prompts, terms, rows)
        is_supplied = (together > asked) & (together >= COVERED_MIN)
        is_echoed = self._have_all(prompts, terms) & self._have_any(rows, filter(self._is_rare, terms))
        return (prompts != rows) & (is_supplied | is_echoed)

    def _are_similar(self, rows: IntArray) -> BoolArray:
        if not len(rows):
            return np.zeros(0, np.bool_)
        (similar,) = similar_to_each(
            self._call, [(self._text, len(rows) + NEAREST)], self._corpus.names, explains=False
        )
        ids = {other.id for other in similar if other.score >= SAME_SCORE_MIN}
        return np.array([id in ids for id in self._corpus.property(rows, "id").values()], np.bool_)

    def _words(self, text: str) -> Iterator[str]:
        """Yield the term of each word, without the parts of a name such as SessionEnd."""
        for word in tokens(text):
            yield from self._terms(word)[: 1 if word.isascii() else None]

    def _terms(self, text: str) -> list[str]:
        """Return a text's distinct terms. Scripts without spaces are compared by pairs of characters alone."""
        terms = self._corpus.reader.settings.analyze.phrase(text)
        return [term for term in dict.fromkeys(terms) if len(term) > 1 or term.isascii()]

    def _have_any(self, rows: IntArray, terms: Iterable[str]) -> BoolArray:
        found = np.zeros(len(rows), np.bool_)
        for term in terms:
            found |= among(rows, self._postings[term].rows)
        return found

    def _have_all(self, rows: IntArray, terms: Iterable[str]) -> BoolArray:
        found = np.ones(len(rows), np.bool_)
        for term in terms:
            found &= among(rows, self._postings[term].rows)
        return found

    def _is_rare(self, term: str) -> bool:
        if term in COMMON_TERMS or term in FILLER_TERMS or (term.isascii() and len(term) < _VALUE_MIN):
            return False
        most = RARE_SHARE * (self._corpus.index.size + OTHER_PASSAGES) if _has_digit(term) else RARE_WORD_MAX
        return self._postings[term].documents <= most

    def _are_on_subject(self, rows: IntArray, values: list[str]) -> BoolArray:
        """Return a mask of the passages with a sentence that has a value and much of the claim's other words.

        A short reply, such as "It is 2", may take those from its prompt.
        """
        words = (word for word in tokens(self._text) if set(self._words(word)) <= set(values))
        # SessionEnd says nothing of a session.
        parts = {*values, *self._terms(" ".join(part for word in words for part in identifier_parts(word)))}
        subject = [term for term in self._terms(self._text) if term not in parts]
        others = self._prompts_of_short(rows)
        is_found = self._covered(rows, subject, others) >= COVERED_MIN
        for place in is_found.nonzero()[0].tolist():
            row, other = rows.item(place), others.item(place)
            lent = set[str]().union(*self._sentences(other)) if other != row else set[str]()
            with_value = (terms | lent for terms in self._sentences(row) if not terms.isdisjoint(values))
            is_found[place] = any(self._share(terms, subject) >= COVERED_MIN for terms in with_value)
        return is_found

    def _is_short(self, rows: Any) -> Any:
        """Return whether a passage, or each of an array, ends too early in its message to say much by itself."""
        return self._corpus.version.columns["stop"][rows] < ACKNOWLEDGEMENT_MAX

    def _prompts_of_short(self, rows: IntArray) -> IntArray:
        """Return the first passage of each short reply's prompt, and for other passages themselves."""
        corpus, columns, others = self._corpus, self._corpus.version.columns, rows.copy()
        prompts = corpus.messages(rows).prompts()
        borrowing = ((prompts >= 0) & self._is_short(rows)).nonzero()[0]
        places, passages = corpus.rows_of(prompts.take(borrowing))
        is_first = columns["part"].take(passages) == 0
        others[borrowing.take(places.compress(is_first))] = passages.compress(is_first)
        return others

    def _has_in_one_sentence(self, row: int, terms: list[str]) -> bool:
        return any(sentence.issuperset(terms) for sentence in self._sentences(row))

    def _sentences(self, row: int) -> Iterator[set[str]]:
        """Yield the terms of each sentence or line of a passage."""
        passage = self._corpus.passage(row)
        for line in passage.text.splitlines() if passage else ():
            for sentence in SENTENCE_END.split(line):
                yield set(self._corpus.reader.settings.analyze(sentence))

    def _share(self, said: Collection[str], terms: list[str]) -> float:
        return sum(self._weights[term] for term in terms if term in said) / self._total(terms)

    def _covered(self, rows: IntArray, terms: list[str], others: IntArray | None = None) -> FloatArray:
        """Return the share of some terms that each passage has, alone or together with one of ``others``."""
        covered = np.zeros(len(rows))
        for term in terms:
            has_term = self._have_any(rows, [term])
            covered += self._weights[term] * (has_term if others is None else has_term | self._have_any(others, [term]))
        return covered / self._total(terms)

    def _total(self, terms: list[str]) -> float:
        return sum(self._weights[term] for term in terms) or 1.0


def _has_digit(term: str) -> bool:
    return any(map(str.isdigit, term))


def _is_long_number(term: str) -> bool:
    return len(term) >= _NUMBER_MIN and _has_digit(term)

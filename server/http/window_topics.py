"""The map with which the window's topics open: what the memories are most about, and what occurs together.

Imported chats, sessions and notes seldom name a topic, so their frequent names and nouns stand in.
"""

from __future__ import annotations

import math
import re
from collections import defaultdict
from itertools import combinations
from typing import Any, Final

from msgspec import Struct

from memoradb.memory.model.headings import SEPARATOR, listed_heading, own_text
from memoradb.memory.recall.everyday import COMMON, FILLER
from memoradb.memory.reminding import CAPTURED
from memoradb.memory.schema import CURRENT
from memoradb.storage.text.stop_words import STOP_LISTS

from ..session import Access

SAMPLE_MAX: Final = 4_000
"""Number of memories that are read, spread evenly over the store."""
TERMS_MAX: Final = 42
NAMED_MAX: Final = 28
"""Number of the terms that go to named topics first."""
PASSAGES_MIN: Final = 3
"""Number of conversations or notes that must have a word, if the store has many."""
COSINE_MIN: Final = 0.15
"""The likeness of two terms below which they only meet by chance."""

_SAMPLE: Final = f"""\
MATCH (m:Memory) WHERE id(m) % $step = 0 AND m.status IN {list(CURRENT)}
WITH m LIMIT {2 * SAMPLE_MAX}
RETURN left(toStringOrNull(m.content), 600), m.key, m.heading, m.sources, [(m)-[:IN_SESSION]->(s) | s.id][0],
  [(m)-[:ABOUT]->(t:(Concept|Entity)&!Memory) WHERE t.name IS NOT NULL | [toString(t.name), t:Entity]]"""
_NO_PROSE: Final = re.compile(r"```.*?(?:```|$)|`[^`\n]*`|(?<!\S)\S*(?:[/_@=]|\w\.\w)\S*", re.DOTALL)
"""Code, paths and addresses."""
_WORD: Final = re.compile(r"[^\W\d_]+(?:['\u2019][^\W\d_]+)?|[.!?:\n|*#-]")
_DETERMINERS: Final = frozenset("the a an my your our their his each every some".split())
_VAGUE: Final = "couple entire favorite favourite pretty"
"""Words that often follow an article, and name no subject."""
_PLAIN: Final = frozenset(" ".join([*STOP_LISTS.values(), COMMON, FILLER, _VAGUE]).split())


class Term(Struct):
    """A topic or a word."""

    name: str
    kind: str
    """concept, entity or word."""
    memories: int = 0
    """Number of the sampled memories that have it."""
    as_noun: int = 0
    """How often it stood after an article, or with a capital within a sentence."""
    capitals: int = 0
    """How often it had such a capital."""
    passages: set[object] = set()
    """The conversations and notes that have it. For a topic, each memory counts as one."""


def topic_map(access: Access) -> dict[str, Any]:
    """Return the terms, the most telling first, and the pairs of them that belong together."""
    ((total,),) = access.execute("MATCH (m:Memory) RETURN count(*)").rows
    step = math.ceil(total / SAMPLE_MAX) | 1  # odd, since speakers take turns
    terms = _count(access.execute(_SAMPLE, {"step": step}).rows)
    chosen = _choose(terms)
    shown = [{"name": _spelling(term), "kind": term.kind, "weight": term.memories} for term in chosen]
    return {"terms": shown, "links": _links(chosen)}


def _count(rows: list[Any]) -> list[Term]:
    """Count the topics of each memory or, if it has none, its words."""
    terms: dict[str, Term] = {}
    for place, (content, key, stored, sources, session, topics) in enumerate(rows):
        heading = listed_heading(content, session, key, stored, sources)
        # An import makes topics of a note's name and title, and of links to files such as README. They name no subject.
        titles = (heading or "").split(SEPARATOR)[:2]
        found: set[str] = set()
        for name, is_entity in topics:
            is_file = heading and (name in titles or name.isupper() or f"/{name}." in str(session))
            if name != CAPTURED and not is_file:
                term = terms.setdefault(name.lower(), Term(name, "word"))
                term.name, term.kind = name, "entity" if is_entity else "concept"
                found.add(name.lower())
        passage = (session, titles[0]) if (session or heading) and not found else place
        for name in found or _count_words(own_text(content or "", heading), terms):
            terms[name].memories += 1
            terms[name].passages.add(passage)
    return list(terms.values())


def _count_words(text: str, terms: dict[str, Term]) -> set[str]:
    """Note how a text uses its words, and return them."""
    found: set[str] = set()
    before = "."
    for written in _WORD.findall(_NO_PROSE.sub(" . ", text)):
        word = written.lower()
        if 4 <= len(word) <= 30 and word.isalpha() and word not in _PLAIN:
            if word not in terms:
                terms[word] = Term(word, "word")
            is_name = written.istitle() and before.islower()
            terms[word].capitals += is_name
            terms[word].as_noun += is_name or before.lower() in _DETERMINERS
            found.add(word)
        before = written
    return found


def _choose(terms: list[Term]) -> list[Term]:
    """Return the largest topics, and fill up with the most telling words."""
    named = sorted((term for term in terms if term.kind != "word"), key=lambda term: (-term.memories, term.name))
    words = [term for term in terms if term.kind == "word" and term.memories > 1 and not _is_plain(term.name)]
    widespread = [word for word in words if len(word.passages) >= PASSAGES_MIN]
    words = sorted(widespread if len(widespread) >= TERMS_MAX else words, key=lambda word: (-_score(word), word.name))
    by_stem: dict[str, Term] = {}
    for term in [*named[:NAMED_MAX], *words, *named[NAMED_MAX:]]:
        by_stem.setdefault(term.name.lower().removesuffix("s"), term)
    return list(by_stem.values())[:TERMS_MAX]


def _is_plain(word: str) -> bool:
    return not _PLAIN.isdisjoint((re.sub("(s|es|ed|ing|ly)$", "", word), re.sub("(es|ed|ing)$", "e", word)))


def _score(word: Term) -> float:
    """Rate a word. A subject is a noun, and returns within a conversation, while a mere habit of speech is spread."""
    return (word.as_noun + 0.05 * word.memories) * math.log(word.memories / len(word.passages) + 0.05)


def _spelling(term: Term) -> str:
    return term.name.title() if term.kind == "word" and 2 * term.capitals > term.memories else term.name


def _links(terms: list[Term]) -> list[tuple[int, int]]:
    """Join each term to those whose passages are most like its own, by cosine. Terms are named by their places."""
    near: defaultdict[int, list[tuple[float, int]]] = defaultdict(list)
    for (first, one), (second, other) in combinations(enumerate(terms), 2):
        if shared := len(one.passages & other.passages):
            cosine = shared / math.sqrt(len(one.passages) * len(other.passages))
            near[first].append((cosine, second))
            near[second].append((cosine, first))
    links: set[tuple[int, int]] = set()
    for place, others in near.items():
        others.sort(key=lambda pair: -pair[0])
        # A second link leads to an earlier term, so that the first terms hold together when a phone shows only them.
        earlier = [other for cosine, other in others if other < place and cosine >= COSINE_MIN]
        links.update((min(place, other), max(place, other)) for other in [others[0][1], *earlier[:1]])
    return sorted(links)

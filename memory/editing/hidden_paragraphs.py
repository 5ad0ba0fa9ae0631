"""Recognise the copies and parts of hidden paragraphs, whatever note and heading they stand under.

Hiding and importing use the same test for a copy, so it does not matter which came first. Like a message that repeats a
hidden memory, such a paragraph is stored and withheld, and returns if that memory is restored.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Any, Final, NamedTuple

from memoradb.core.concurrency.pieces import checked

from ..call import Call
from ..graph.membership import entries_of, source_in
from ..model.changing import Edit
from ..model.former import former_in
from ..model.headings import SEPARATOR
from ..model.keys import KEY_PREFIX
from ..model.paragraphs import DOCUMENT_KINDS, as_prose, below_title, is_statement, sentences_of, split_item, wording
from ..model.visibility import HIDDEN
from ..model.withdrawals import REPEATS, How
from ..schema import CURRENT, EDITED_TO
from ..text.normalising import pattern_with_any

_IS_PARAGRAPH: Final = f"m.key STARTS WITH '{KEY_PREFIX}' AND m.message IS NULL AND coalesce(m.space, '') = $space"
HIDDEN_WITH: Final = f"[(m)-[:{REPEATS} {{after: '{How.HIDDEN}'}}]->(root) | root.id]"
"""The MemQL expression on ``m`` for the ids of the memories with which it is withheld."""
PARAGRAPH: Final = """\
node: id(m), .id, .content, .former, .heading, .sources, session: [(m)-[:IN_SESSION]->(s) | s.id][0],
  kind: coalesce([(m)-[:IN_SESSION]->(s) | s.kind][0], m.kind)"""
"""The fields of a map projection of ``m`` that ``texts_of`` reads."""
_HIDDEN: Final = f"""\
MATCH (m:Memory) WHERE m.hidden = true AND {_IS_PARAGRAPH} RETURN m {{{PARAGRAPH}, roots: {HIDDEN_WITH}}}"""
_AMONG: Final = f"""\
UNWIND $ids AS id MATCH (m:Memory {{id: id}}) WHERE m.key STARTS WITH '{KEY_PREFIX}' AND m.message IS NULL
RETURN m {{{PARAGRAPH}, .space, roots: []}}"""
_WITH_WORD: Final = f"""\
MATCH (m:Memory) WHERE {_IS_PARAGRAPH} AND m.status IN {list(CURRENT)} AND toLower(m.content) =~ $pattern
RETURN m {{{PARAGRAPH}}}"""
_EDITS: Final = f"""\
UNWIND $nodes AS node MATCH (n:Memory) WHERE id(n) = node
MATCH (n)-[:SUPERSEDES*0..]->(old:Memory) WHERE old.hidden = true AND old.{EDITED_TO} IS NOT NULL
MATCH (old)<-[:SUPERSEDES*]-(m:Memory) WHERE m.status IN {list(CURRENT)} AND m.sources IS NOT NULL
  AND coalesce(m.locked, m.held) IS NULL
RETURN id(m), collect(DISTINCT old.id)"""
_WITHHOLD: Final = f"""\
UNWIND $rows AS row MATCH (m:Memory) WHERE id(m) = row[0] MATCH (root:Memory {{id: row[1]}})
MERGE (m)-[:{REPEATS} {{after: '{How.HIDDEN}'}}]->(root)"""

RUN_WORDS: Final = 8
"""A run of this many words of a hidden paragraph is a part of it. Shorter runs recur in any manual."""
SENTENCE_WORDS_MIN: Final = 5
"""From this length, so is one of its sentences within a longer one."""
_LABEL_CHARACTERS: Final = 100
"""What is compared of a list item that stands in its children's headings, where it may be shortened."""


class _Hidden(NamedTuple):
    """One text of a hidden paragraph."""

    roots: list[str]
    """The ids of the memories that a person has hidden: its own, or those with which it is withheld."""
    heading: str
    section: str
    sentences: set[str]
    sources: set[str]
    is_original: bool
    """Whether a person has hidden this very paragraph."""


def texts_of(memory: Any) -> list[tuple[str, str]]:
    """Return the heading and body of a stored paragraph as it was imported and, after a correction, as it is now."""
    place = memory["session"], memory["kind"]
    imported = [split_item(text, *place) for text in former_in(memory["former"]).texts[:1]]
    return [*imported, split_item(str(memory["content"]), *place, memory["heading"])]


def _runs(words: list[str], length: int) -> Iterator[str]:
    return (" ".join(words[start : start + length]) for start in range(len(words) - length + 1))


def _parts_of(sentences: Iterable[str]) -> set[str]:
    """Return the runs of words by which a part of a text with these sentences is recognised."""
    parts: set[str] = set()
    for sentence in filter(is_statement, sentences):
        parts.add(sentence)
        parts.update(_runs(sentence.split(), RUN_WORDS))
    return parts


def _pieces_of(body: str) -> set[str]:
    """Return all that can be one of the ``_parts_of`` another text."""
    words, pieces = wording(as_prose(body)).split(), sentences_of(body)
    for length in range(SENTENCE_WORDS_MIN, RUN_WORDS + 1):
        pieces.update(_runs(words, length))
    return pieces


class HiddenParagraphs:
    """Some hidden paragraphs, by their words."""

    def __init__(self, memories: Collection[Any]) -> None:
        self._by_sentence = defaultdict[str, list[_Hidden]](list)
        self._by_part = defaultdict[str, list[_Hidden]](list)
        self._by_label = defaultdict[str, list[_Hidden]](list)
        texts: list[tuple[str, _Hidden]] = []
        for memory in checked(list(memories)):
            roots, sources = memory["roots"] or [memory["id"]], set(map(source_in, entries_of(memory)))
            for heading, body in texts_of(memory):
                hidden = _Hidden(roots, heading, below_title(heading), sentences_of(body), sources, not memory["roots"])
                texts.append((heading, hidden))
                for label in {body, body.partition("\n")[0]}:
                    self._by_label[wording(label)[:_LABEL_CHARACTERS]].append(hidden)
        for heading, hidden in checked(texts):
            if not hidden.is_original and self.above(heading):  # only its heading is secret
                continue
            for sentence in hidden.sentences:
                self._by_sentence[sentence].append(hidden)
            for part in _parts_of(hidden.sentences):
                self._by_part[part].append(hidden)

    @staticmethod
    def of_space(call: Call, space: str | None) -> HiddenParagraphs:
        """Read all of a space."""
        rows: list[Any] = call.rows(_HIDDEN, space=space or "") if "hidden" in call.context.view.property_keys() else []
        return HiddenParagraphs([memory for (memory,) in rows])

    def __bool__(self) -> bool:
        return bool(self._by_sentence)

    def copied_in(self, heading: str, body: str, *, only_originals: bool = False) -> set[str]:
        """Return the ids of the hidden memories of which a paragraph has every sentence."""
        sentences, roots = sentences_of(body), set[str]()
        for sentence in sentences:
            for hidden in self._by_sentence.get(sentence, ()):
                if is_statement(" ".join(hidden.sentences)):
                    is_copy = hidden.sentences <= sentences
                else:
                    is_copy = hidden.sentences == sentences and hidden.section == below_title(heading)
                if is_copy and (hidden.is_original or not only_originals):
                    roots.update(hidden.roots)
        return roots

    def above(self, heading: str) -> set[str]:
        """Return the ids of the hidden list items that a heading path quotes, as that of their children does."""
        labels, roots = heading.split(SEPARATOR)[1:], set[str]()
        for place, label in enumerate(labels):
            words = wording(label)[:_LABEL_CHARACTERS]
            for hidden in self._by_label.get(words, ()):
                # Elsewhere, a few equal words may be the name of a section.
                if hidden.section == SEPARATOR.join(labels[:place]) or len(words.split()) >= SENTENCE_WORDS_MIN:
                    roots.update(hidden.roots)
        return roots

    def parts_in(self, heading: str, body: str, source: str, known: Iterable[str]) -> set[str]:
        """Return the ids of a source's hidden memories of which a body has a part that the ``known`` bodies lack.

        Under the same heading, even the shortest sentence is a part, such as a table's row with a name and a number.
        """
        hidden: list[_Hidden] = []
        for piece in _pieces_of(body).difference(*map(_pieces_of, known)):
            hidden += self._by_part.get(piece, ())
            hidden += (one for one in self._by_sentence.get(piece, ()) if one.heading == heading)
        return {root for one in hidden if source in one.sources for root in one.roots}


def withhold(call: Call, roots: Mapping[int, Collection[str]]) -> None:
    """Hide paragraphs, given by node the ids of the hidden memories with which each returns."""
    if roots:
        call.rows(_WITHHOLD, rows=[[node, id] for node, ids in roots.items() for id in sorted(ids)])
        with Edit(call) as edit:
            edit.set({node: {"status": "retracted", **HIDDEN} for node in roots}, keeps_version=True)


def edits_of_hidden(call: Call, nodes: Collection[int]) -> dict[int, list[str]]:
    """Find the current edited texts of hidden paragraphs that are or precede some nodes, each with the ids of those."""
    if not nodes or not {EDITED_TO, "hidden"} <= set(call.context.view.property_keys()):
        return {}
    rows: list[Any] = call.rows(_EDITS, nodes=sorted(nodes))
    return dict(rows)


def copies_of(call: Call, ids: list[str]) -> dict[str, set[int]]:
    """Find for each paragraph the nodes of the current ones that copy or have replaced it, or have it as a heading."""
    rows: list[Any] = call.rows(_AMONG, ids=ids)
    paragraphs = [memory for (memory,) in rows if memory["kind"] in DOCUMENT_KINDS]
    copies = {memory["id"]: set[int]() for memory in paragraphs}
    for node, roots in edits_of_hidden(call, [memory["node"] for memory in paragraphs]).items():
        for id in copies.keys() & roots:
            copies[id].add(node)
    for space in {memory["space"] or "" for memory in paragraphs}:
        own = [memory for memory in paragraphs if (memory["space"] or "") == space]
        hidden, words = HiddenParagraphs(own), {_longest_word(body) for memory in own for _, body in texts_of(memory)}
        found: list[Any] = call.rows(_WITH_WORD, space=space, pattern=pattern_with_any(words))
        for (other,) in checked(found):
            heading, text = texts_of(other)[-1]
            for id in (
                hidden.copied_in(heading, text) | hidden.above(heading) if other["kind"] in DOCUMENT_KINDS else ()
            ):
                copies[id].add(other["node"])
    return {memory["id"]: copies[memory["id"]] - {memory["node"]} for memory in paragraphs}


def _longest_word(body: str) -> str:
    """Return a word that a copy has, and also a heading that quotes the start of the body."""
    words = wording(body.partition("\n")[0][:_LABEL_CHARACTERS]).split()
    return max(filter(str.isalnum, words), key=len, default="").lower()

"""Evaluate a parsed query. Its operators decide which *elements* match, by their own words. Its terms score rows."""

from __future__ import annotations

from collections.abc import Callable, Container, Iterator, Sequence
from functools import partial
from typing import TYPE_CHECKING, Final, TypeAlias

from msgspec.structs import replace
from pyroaring import BitMap

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import checked, paced
from memoradb.core.scalars.allocation import require

from ..graph.bitmaps import bitmap_of, contained
from .analysis import is_unspaced
from .corpus import Corpus, Counts, Postings
from .phrases import Phrase
from .query import Group, Query, Term
from .settings import Settings
from .stream import Stream
from .tokens import PIECE
from .whole_words import SHARE, evidence, joined_words, share_of

if TYPE_CHECKING:
    from .patterns import Patterns

BOOST_MAX: Final = 1e100
"""Keeps sums of scores finite."""
EDIT_SHARE: Final = 0.3
"""What is left of a term's weight for each edit. It is small, so that a rare misspelling does not beat the word."""

Matched: TypeAlias = tuple[list[Postings], BitMap | None]
"""The terms that score, and the elements that match; None if any of the terms suffices."""


class Matcher:
    """Evaluates one query, parsed from ``text``. It calls ``written`` only if it needs the written words."""

    def __init__(
        self, corpus: Corpus, settings: Settings, written: Callable[[], list[tuple[Stream, int]]], text: str = ""
    ) -> None:
        self._corpus, self._settings, self._written, self._text = corpus, settings, written, text
        self._streams: list[tuple[Stream, int]] = []
        self._postings_bytes = 0

    def matched(self, query: Group, ignored: Container[str]) -> Matched:
        """Evaluate a query without those of its bare optional tokens that are ``ignored``."""
        is_single = len(query.should) == 1 and isinstance(query.should[0], Term) and not query.must + query.must_not
        terms, matching = self._evaluated(query.should[0] if is_single else query, ignored)
        if matching is None and not all(term.weight for term in terms):
            matching = self._elements(terms, None)
        return terms, matching

    def _evaluated(self, query: Query, ignored: Container[str] = (), is_signed: bool = False) -> Matched:
        """``is_signed`` tells whether the query is in a required or excluded clause."""
        check_cancelled()
        if isinstance(query, Term):
            return self._postings([query], ignored, is_signed), None
        must = [self._evaluated(part, is_signed=True) for part in query.must if not self._is_blank(part)]
        should = [self._evaluated(part, ignored, is_signed) for part in query.should if isinstance(part, Group)]
        for terms, matching in should:
            if matching is not None:
                terms[:] = [self._within(term, matching) for term in terms]
        words = [part for part in query.should if isinstance(part, Term)]
        should.append((self._postings(words, ignored, is_signed), None))
        terms = [term for some, _ in (*must, *should) for term in some]
        if not must and not query.must_not and all(matching is None for _, matching in should):
            return terms, None
        if must:
            matching = BitMap.intersection(*(self._elements(*part) for part in must))
        elif query.should or query.must:
            matching = BitMap.union(*(self._elements(*part) for part in should))
        else:
            matching = bitmap_of(self._corpus.version.slots.take(self._corpus.rows()))
        for part in query.must_not:
            matching = matching - self._elements(*self._evaluated(part, is_signed=True))
        return terms, matching

    def _is_blank(self, query: Query) -> bool:
        """Return whether a clause has only stop words and punctuation. As in Lucene, it then requires nothing."""
        check_cancelled()
        if isinstance(query, Group):
            return not query.must_not and all(map(self._is_blank, query.must + query.should))
        analyze = self._settings.analyze
        return not (query.is_pattern or analyze.phrase(query.text) or analyze.closed_forms(query.text))

    def _postings(self, parts: Sequence[Term], ignored: Container[str], is_signed: bool) -> list[Postings]:
        """Return the boosted postings of words, phrases and patterns."""
        corpus, found = self._corpus, list[Postings]()
        boosts: dict[tuple[int, ...], dict[str, float]] = {}
        for part in checked(parts):
            fields = tuple([number for number, name in enumerate(self._settings.fields) if part.field in (None, name)])
            if not fields:
                continue
            if part.is_pattern:
                sought = corpus.pattern(part, partial(self._of_pattern, part, fields))
            elif part.phrase:
                sought = self._of_phrase(part.text, fields, part.slop)
            elif is_signed and self._settings.spelling.splits and len(part.text) <= PIECE:
                sought = self._of_whole_words(part.text, fields)
            else:
                sought = paced(self._terms(part.text, ignored))
            known, joined = boosts.setdefault(fields, {}), self._joined_words(part)
            for one in sought:
                if isinstance(one, str):
                    known[one] = known.get(one, 0.0) + part.boost
                else:  # a joined word in quotes or with a sign has up to two of these, in the place of its parts
                    found.append(self._boosted(one, part.boost * SHARE / 2 if joined else part.boost))
            for word in joined:
                found += self._prefer_whole(word, part, fields, known)
        for fields, known in boosts.items():
            found += map(self._boosted, corpus.postings(list(known), fields), known.values())
        return [postings for postings in found if postings.documents]

    def _joined_words(self, part: Term) -> list[str]:
        """Return the words of a clause that should rank above their parts."""
        spelling = self._settings.spelling
        if part.is_pattern or part.slop or part.text.isalpha() or not spelling.splits:
            return []
        words = list(joined_words(part.text, self._settings.analyze))
        # In quotes, evidence for less than the whole phrase would add matches.
        return [] if part.phrase and spelling.wholes(part.text) != words[:1] else words

    def _prefer_whole(self, word: str, part: Term, fields: Sequence[int], boosts: dict[str, float]) -> list[Postings]:
        """Return the evidence for a joined word of a clause, and lower the ``boosts`` of its parts."""
        boost, terms = part.boost * share_of(word), () if part.phrase else self._terms(word)
        for term in filter(boosts.__contains__, terms):
            boosts[term] = max(boosts[term] - part.boost, 0.0) + boost / len(terms)
        key = word, fields, self._corpus.version.written.is_lacking
        kinds = self._corpus.pattern(key, partial(self._evidence, word, fields))
        return [self._boosted(postings, 2 * boost if len(kinds) == 1 else boost) for postings in kinds]

    def _evidence(self, word: str, fields: Sequence[int]) -> Iterator[Postings]:
        corpus, analyze = self._corpus, self._settings.analyze
        wholes = self._settings.spelling.wholes(word)
        compounds = [whole for whole in wholes if "." in whole or "_" in whole]
        for whole in compounds:
            yield evidence(corpus, whole, fields, self.whole_word(whole, fields))
        if len(terms := analyze.phrase(word)) > 1:
            in_a_row = Phrase(word, analyze, corpus).occurrences(fields)
            yield evidence(corpus, f'"{" ".join(terms)}"', fields, in_a_row)
            if compounds and wholes[0] not in compounds:  # anna.eva@fund.org has eva@fund.org in a row too
                from .patterns import both

                yield evidence(corpus, word, fields, both(self.whole_word(wholes[0], fields), in_a_row))

    def whole_word(self, word: str, fields: Sequence[int]) -> list[Counts]:
        """Return ``Patterns.whole``. An index that still lacks its written words finds nothing, and does not wait."""
        if self._corpus.version.written.is_lacking:
            return [self._corpus.summed(())] * len(fields)
        return self._patterns(fields).whole(word)

    def _terms(self, text: str, ignored: Container[str] = ()) -> list[str]:
        if not self._settings.spelling.splits and text != self._text:  # a clause is one keyword, even with a space
            return [term for term in self._settings.analyze(text) if term not in ignored]
        return self._settings.analyze.query(text, self._corpus.version.vocabulary.has_tags, ignored)

    def _of_phrase(self, text: str, fields: Sequence[int], slop: int = 0) -> Sequence[str | Postings]:
        corpus, analyze = self._corpus, self._settings.analyze
        if len(terms := analyze.phrase(text)) <= 1:
            return terms or [form.term for form in analyze.closed_forms(text)]  # AT&T has only stop words
        name = f'"{" ".join(terms)}"'
        if not slop and self._settings.spelling.splits and len(text) <= PIECE:
            return [corpus.weighed(name, fields, Phrase(text, analyze, corpus).occurrences(fields))]
        if not slop:
            return [corpus.phrase(terms, fields)]
        # An unspaced character has two terms, and any word may stand in the place of a stop word.
        stop_words = sum(map(analyze.is_stop_word, checked(self._settings.spelling.wholes(text))))
        moves = slop * (2 if is_unspaced(text) else 1) + stop_words
        lists = [corpus.occurrences(terms, field, moves) for field in fields]
        return [corpus.weighed(f"{name}~{slop}", fields, lists)]

    def _of_whole_words(self, text: str, fields: Sequence[int]) -> Iterator[str | Postings]:
        """Yield what finds each word or all of its parts in a row, so that ``-acme.com`` spares ``other.com``."""
        analyze = self._settings.analyze
        if is_unspaced(text):
            yield from self._of_phrase(text, fields)
            return
        yield from (form.term for form in analyze.closed_forms(text))
        for word in self._settings.spelling.wholes(text):
            if len(terms := analyze.phrase(word)) <= 1:
                yield from self._terms(word)
            elif analyze.unstemmed(word)[0] == word:  # an identifier, whose own term precedes those of its parts
                yield terms[0]
                if len(terms) > 2:
                    yield self._corpus.phrase(terms[1:], fields)
            else:
                yield self._corpus.weighed(word, fields, self._patterns(fields).word(word))
                yield self._corpus.phrase(terms, fields)

    def _of_pattern(self, part: Term, fields: Sequence[int]) -> Iterator[Postings]:
        weighed, patterns, text = self._corpus.weighed, self._patterns(fields), part.text
        if part.prefix:
            yield weighed(f"{text}*", fields, patterns.prefix(text))
        elif part.wildcard:
            yield weighed(text, fields, patterns.wildcard(text))
        elif part.regex:
            yield weighed(f"/{text}/", fields, patterns.regex(text))
        elif part.edits is not None:
            for edits, found in patterns.near(text, part.edits):
                postings = weighed(f"{text}~{edits}", fields, found)
                yield replace(postings, weight=postings.weight * EDIT_SHARE**edits)
            if is_unspaced(text):
                yield from self._corpus.postings(self._terms(text), fields)

    def _patterns(self, fields: Sequence[int]) -> Patterns:
        from .patterns import Patterns  # recall and most searches do not need it

        self._streams = self._streams or self._written()
        return Patterns(self._corpus, self._settings, self._streams, fields)

    def _boosted(self, postings: Postings, boost: float) -> Postings:
        """Apply a boost, and count the postings against the statement's memory limit."""
        check_cancelled()
        self._postings_bytes += postings.rows.nbytes + postings.values.nbytes
        require(self._postings_bytes)
        return postings if boost == 1 else replace(postings, weight=postings.weight * min(boost, BOOST_MAX))

    def _elements(self, terms: Sequence[Postings], matching: BitMap | None) -> BitMap:
        """Return the elements that match, given a result of ``_evaluated``."""
        if matching is None:
            matching = BitMap()
            for term in checked(terms):
                matching |= bitmap_of(self._corpus.version.slots.take(self._corpus.among(term.rows)))
        return matching

    def _within(self, term: Postings, elements: BitMap) -> Postings:
        """Restrict postings to some elements, keeping their weight."""
        check_cancelled()
        kept = contained(self._corpus.version.slots.take(term.rows), elements)
        rows = term.rows[kept]
        return Postings(term.name, rows, term.values[kept], len(self._corpus.among(rows)), term.weight)

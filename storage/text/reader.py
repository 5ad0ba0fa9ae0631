"""Answer full-text queries in one state of the graph."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import product
from typing import Final

import numpy as np
from msgspec import Struct, field
from pyroaring import BitMap

from memoradb.core.columnar.columns import IntArray
from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import ITEMS, paced, paced_sorted
from memoradb.core.numeric.arrays import distinct, slots_of
from memoradb.core.ram.footprint import array_bytes

from ..disk.loads import LOADS
from ..graph.bitmaps import bitmap_of, contained, mask_of
from ..view import TextHits, TextQuery, TextTerm
from .ceilings import CHANGED_MAX, Ceilings
from .corpus import Corpus, Postings
from .links import Graph, Links, Neighbourhood, linked
from .matching import Matcher
from .query_syntax import Reading, parse, read
from .scoring import ALONE, Scorer
from .settings import Settings
from .stream import Stream
from .table import Table, Version

CORPORA_MAX: Final = 16
"""Maximum number of cached corpora."""


class Cached(Struct):
    """A table and what its readers derived from it. Readers that race compute equal values, so they need no lock."""

    table: Table
    version: Version | None = None
    corpora: dict[tuple[Version, tuple[int, ...] | None, object], Corpus] = field(default_factory=dict)
    links: tuple[Links, ...] = ()
    """The links of the newest state that was read, and possibly of an older one."""
    ceilings: Ceilings | None = None
    searched: list[tuple[int, ...] | None] = []
    """The groups of the corpus that was last ranked, if any was since ``TextReader.prepare``."""

    @property
    def memory_bytes(self) -> int:
        """Estimated memory use in bytes."""
        links = sum(array_bytes(one.before, one.after) + one.last.nbytes for one in self.links)
        corpora = sum(corpus.memory_bytes for corpus in list(self.corpora.values()))
        return self.table.memory_bytes + links + corpora + (self.ceilings.memory_bytes if self.ceilings else 0)

    def release(self) -> None:
        """Drop what refers to the table's former segments."""
        self.version, self.corpora = None, {}

    def clear(self) -> None:
        """Drop all that readers can derive again."""
        self.release()
        self.links, self.ceilings = (), None


class TextReader:
    """A full-text index as one view sees it. Without a ``graph``, rows have no neighbours."""

    _hidden: BitMap | None = None
    _lineage: object = None
    _links: Links | None = None

    def __init__(self, settings: Settings, cached: Cached, position: int, graph: Graph | None) -> None:
        self.settings, self._cached, self._graph = settings, cached, graph
        self._view = None if graph is None else graph.view
        """Has the texts of all rows, also of those that ``without`` hides."""
        version, extent = cached.version, cached.table.extent(position)
        if version is None or (version.count, len(version.dead)) != extent:
            version = cached.version = Version(cached.table, *extent)
        self.version = version

    def without(self, hidden: BitMap, lineage: object, graph: Graph | None = None) -> TextReader:
        """Leave some elements out of this new reader's hits and statistics, and return it.

        Readers with the same ``lineage`` share their corpora. ``graph`` lacks the hidden relationships.
        """
        if hidden:
            self._hidden, self._lineage = hidden, lineage
            if graph is not None and self.settings.relationship is not None and not self.settings.is_by_space:
                self._cached, self._graph = Cached(self._cached.table), graph  # links may lead through hidden rows
        return self

    def forked(self) -> Cached:
        """Return a private table with this state, and what is cached about it."""
        links, ceilings = self.links(), self._cached.ceilings
        shared = ceilings if ceilings and ceilings.count <= self.version.count else None
        return Cached(Table.forked(self.version), links=(links,) if links else (), ceilings=shared)

    def corpus(self, groups: tuple[int, ...] | None = None) -> Corpus:
        """Return the corpus of some groups of one partition, or of all rows."""
        corpora, key = self._cached.corpora, (self.version, groups, self._lineage)
        found = corpora.get(key)
        if found is None:
            if len(corpora) >= CORPORA_MAX:
                corpora.clear()
            shown = None if self._hidden is None else ~contained(self.version.slots, self._hidden)
            settings = self.settings
            found = Corpus(self.version, groups, settings.weights, settings.saturation, settings.has_passages, shown)
            corpora[key] = found
            LOADS.note(found.memory_bytes)
        return found

    def links(self) -> Links | None:
        """Return the order of the rows, if the index has neighbours."""
        graph, type, cached = self._graph, self.settings.relationship, self._cached.links
        if graph is None or type is None:
            return None
        if self._links is not None:
            return self._links
        known = next((links for links in cached if links.precedes(self.version, graph)), None)
        found = self._links = linked(self.version, graph, type, known)
        if found is not known:
            self._cached.links = (cached[0], found) if cached and known is not cached[0] else (found, *cached[:1])
        return found

    def scorer(self, corpus: Corpus, terms: Iterable[Postings]) -> Scorer:
        """Return a scorer that gives rows the index's shares of their neighbours."""
        links, settings = self.links(), self.settings
        if self._lineage is None:
            self._cached.searched = [corpus.groups]
        return Scorer(corpus, terms, ALONE if links is None else Neighbourhood(links, settings.before, settings.after))

    def prepare(self) -> None:
        """If searches come between the commits, do now what the next one would, as Lucene warms a new reader."""
        searched, self._cached.searched = self._cached.searched, []
        for groups in searched:
            self.corpus(groups).prepare()
            self.links()

    def _ceilings(self, near: Neighbourhood) -> tuple[Ceilings, IntArray]:
        """Return ceilings of this state or a slightly older one, and the rows that have changed since."""
        known, count = self._cached.ceilings, self.version.count
        if known is not None and known.count <= count and len(changed := known.changed(count, near)) <= CHANGED_MAX:
            return known, changed
        made = self._cached.ceilings = Ceilings(count, near)
        return made, np.zeros(0, np.int64)

    def reading(self, query: TextQuery) -> Reading:
        """Return how ``search`` reads a query."""
        return read(query.text, query.mode, self.settings.fields)

    def search(self, query: str | TextQuery, k: int | None = None, candidates: BitMap | None = None) -> TextHits:
        """Return the top ``k`` matching elements among ``candidates``. Ties go to the lower slot.

        Raises:
            ArgumentError: the query is malformed; see ``query_syntax``.
        """
        query, version = TextQuery(query) if isinstance(query, str) else query, self.version
        parsed = parse(query.text, query.mode, self.settings.fields)
        corpus = self.corpus(query.partition and version.groups.of_partition(*query.partition))
        k = corpus.size if k is None else min(k, corpus.size)
        if k <= 0:
            return TextHits(np.zeros(0, np.int64), np.zeros(0))
        ignored = self.settings.analyze.stop_tokens(query.text) if query.without_stop_words else ()
        terms, matching = Matcher(corpus, self.settings, self._written, query.text).matched(parsed, ignored)
        if matching is not None:
            candidates = matching = matching if candidates is None else matching & candidates
        scorer = self.scorer(corpus, terms)
        allowed = None if candidates is None else mask_of(candidates, version.slots.max() + 1)
        rows, scores = scorer.best(k, allowed, self._ceilings)
        if matching is not None and len(rows) < min(k, len(matching)):  # a match by negation has no score
            unscored = slots_of(matching - bitmap_of(version.slots.take(rows)))[: k - len(rows)]
            last = version.rows_by_slot().take(unscored)
            rows = np.append(rows, last - version.columns["part"].take(last))
            scores = np.append(scores, np.zeros(len(last)))
        if not query.explained:
            return TextHits(version.slots.take(rows), scores)
        return TextHits(version.slots.take(rows), scores, _parts(scorer, rows), self._passages(rows))

    def _passages(self, rows: IntArray) -> Sequence[tuple[str, int, int] | None]:
        if not self.settings.has_passages:
            return [None] * len(rows)
        fields, starts, stops = (self.version.columns[name].take(rows).tolist() for name in ("field", "start", "stop"))
        return list(zip(map(self.settings.fields.__getitem__, paced(fields)), starts, stops, strict=True))

    def rows_with_words(self, words: Sequence[str]) -> IntArray:
        """Return the rows whose first field has any of some written words. Rows may repeat."""
        found = [np.zeros(0, np.int64)]
        for stream, stop in self._written():
            known = stream.vocabulary.numbers([word for word in words if word in stream.vocabulary])
            for token, segment in product((known * stream.fields).tolist(), stream.segments):
                lists = segment.inverted()
                begin, end = lists.offsets.take(lists.keys.searchsorted(np.array([token, token + 1], np.int32)))
                rows = segment.rows_at(slice(begin, end))
                found.append(rows.compress(rows < stop))
        return self.corpus().among(np.concatenate(found))

    def rows_with_whole_word(self, corpus: Corpus, word: str) -> IntArray:
        """Return the rows of a corpus whose first field has a word with dots, and not just within a longer one."""
        [(rows, _)] = Matcher(corpus, self.settings, self._written).whole_word(word, (0,))
        return corpus.among(rows)

    def _written(self) -> list[tuple[Stream, int]]:
        """Return ``WrittenWords.searched`` for this state."""

        def words_in(rows: Iterable[int]) -> Iterator[list[list[str]]]:
            assert self._view is not None
            return self.settings.written_words(self._view, self.version, rows)

        return self.version.written.searched(self.version, words_in)

    def terms(self, slot: int | None = None) -> list[TextTerm]:
        """Run ``GraphView.text_terms``."""
        found = self._all_terms() if slot is None else self._terms_of(slot)
        return paced_sorted(found, lambda term: term.term, ITEMS)

    def _terms_of(self, slot: int) -> list[TextTerm]:
        version = self.version
        rows = self.corpus().rows(version.slots == slot).tolist()
        if not rows:
            return []
        counts = Counter(term for row in rows for terms in version.terms.words(row) for term in paced(terms))
        partition = version.groups.values[version.columns["group"].item(rows[0])][0]
        found = self.corpus(version.groups.of_partition(partition)).postings(list(counts), range(version.fields))
        return [TextTerm(postings.name, postings.documents, counts[postings.name]) for postings in found]

    def _all_terms(self) -> list[TextTerm]:
        version, names = self.version, self.version.vocabulary.terms
        visible = self.corpus().visible
        alive = np.append(version.alive(), False) if visible is None else visible
        documents, occurrences = np.zeros((2, len(names)), np.int64)
        for segment in version.segments:
            check_cancelled()
            lists, rows = segment.inverted(), segment.rows_at(slice(None))
            seen = alive.take(rows, mode="clip")
            terms = np.repeat(lists.keys.astype(np.int64) // version.fields, np.diff(lists.offsets))[seen]
            np.add.at(occurrences, terms, lists.counts[seen].astype(np.int64))
            np.add.at(documents, distinct(terms << 32 | rows[seen]) >> 32, 1)
        used = np.flatnonzero(documents).tolist()
        return [TextTerm(names[term], documents.item(term), occurrences.item(term)) for term in paced(used)]


def _parts(scorer: Scorer, rows: IntArray) -> list[dict[str, float]]:
    found: list[dict[str, float]] = [{} for _ in range(len(rows))]
    for term, scores in scorer.parts(scorer.terms, rows):
        for place in paced(np.flatnonzero(scores).tolist()):
            found[place][term.name] = found[place].get(term.name, 0.0) + scores.item(place)
    return found

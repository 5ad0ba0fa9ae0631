"""Full text: BM25F against a naive computation from the texts, phrases, prefixes, visibility, dump and load."""

import math

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from pyroaring import BitMap

from memoradb.core.columnar.columns import ListColumn, lift
from memoradb.core.errors import ArgumentError
from memoradb.core.values import Value
from memoradb.storage.checkpoint.container import decode_section
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.opening.check import check
from memoradb.storage.text.analyzer import analyzer, origin_of_words
from memoradb.storage.text.corpus import K1, B
from memoradb.storage.text.fulltext import FulltextIndex
from memoradb.storage.view import Element, IndexDefinition, IndexKind, TextQuery
from tests.storage.internals import encode_section
from tests.storage.workload import PATH, commit, index, open_engine

KEYS = ("title", "body")
DEFINITION = IndexDefinition("t", IndexKind.FULLTEXT, Element.NODE, ("A",), KEYS, (("analyzer", "simple"),))
words = st.lists(st.sampled_from(["cat", "dog", "cow", "sat", "ran"]), max_size=6).map(" ".join)
documents = st.lists(st.tuples(st.one_of(st.none(), words), st.one_of(st.none(), words)), max_size=10)

Document = tuple[str | None, str | None]


def an_index(texts: list[Document], position: int = 1) -> FulltextIndex:
    index = FulltextIndex(DEFINITION)
    columns = [ListColumn([t[i] for t in texts]) for i in range(2)]
    index.add(np.arange(len(texts)), columns, position)
    return index


def fields(document: Document) -> list[list[str]]:
    return [(text or "").split() for text in document]


def naive_scores(texts: dict[int, Document], query: list[str]) -> dict[int, float]:
    """Score the raw texts by Robertson and Zaragoza 2009, equations (3.15) to (3.17), with equal field weights."""
    held = {i: fields(d) for i, d in texts.items() if d != (None, None)}
    count = len(held)
    means = [sum(len(d[f]) for d in held.values()) / count or 1.0 if count else 1.0 for f in range(2)]
    found: dict[int, float] = {}
    for word in query:  # a repeated query word counts twice
        holding = sum(any(word in f for f in d) for d in held.values())
        idf = math.log(1 + (count - holding + 0.5) / (holding + 0.5))
        for i, document in held.items():
            frequency = sum(document[f].count(word) / (1 - B + B * len(document[f]) / means[f]) for f in range(2))
            if frequency:
                found[i] = found.get(i, 0.0) + idf * frequency * (K1 + 1) / (frequency + K1)
    return found


@given(documents, st.lists(st.sampled_from(["cat", "dog", "cow", "emu"]), min_size=1, max_size=3))
def test_scores_are_those_of_the_formula_and_the_best_come_first(texts: list[Document], query: list[str]) -> None:
    found = an_index(texts).reader(1).search(" ".join(query), None)
    expected = naive_scores(dict(enumerate(texts)), query)
    assert dict(zip(found.slots.tolist(), found.scores.tolist(), strict=True)) == pytest.approx(expected)
    keys = list(zip((-found.scores).tolist(), found.slots.tolist(), strict=True))
    assert keys == sorted(keys)
    assert an_index(texts).reader(1).search(" ".join(query), 2).slots.tolist() == found.slots.tolist()[:2]


@given(documents, st.sets(st.integers(0, 9)))
def test_a_filter_chooses_documents_and_does_not_change_their_scores(texts: list[Document], chosen: set[int]) -> None:
    index = an_index(texts)
    every = index.reader(1).search("cat OR dog", None)
    scores = dict(zip(every.slots.tolist(), every.scores.tolist(), strict=True))
    found = index.reader(1).search("cat OR dog", None, BitMap(chosen))
    assert dict(zip(found.slots.tolist(), found.scores.tolist(), strict=True)) == {
        s: v for s, v in scores.items() if s in chosen
    }


@given(documents, documents)
def test_a_snapshot_sees_the_documents_of_its_position(before: list[Document], after: list[Document]) -> None:
    index = an_index(before)
    now = dict(enumerate(before))
    for slot, document in enumerate(after):
        old: list[Value] | None = list(now[slot]) if slot in now else None
        index.replace(slot, old, list(document), 2)
        now[slot] = document
    for slot in list(now)[:2]:
        index.replace(slot, list(now.pop(slot)), None, 3)
    for position, texts in ((1, dict(enumerate(before))), (3, now)):
        found = index.reader(position).search("cat OR sat", None)
        expected = naive_scores(texts, ["cat", "sat"])
        assert dict(zip(found.slots.tolist(), found.scores.tolist(), strict=True)) == pytest.approx(expected)


@given(documents)
def test_an_index_is_loaded_as_it_was_dumped(texts: list[Document]) -> None:
    index = an_index(texts)
    if texts:
        index.replace(0, list(texts[0]), ["cow cow", None], 2)
    sections = index.dump("text/index-0")
    loaded = FulltextIndex(DEFINITION)
    assert loaded.load({s.name: decode_section(memoryview(encode_section(s)), "f") for s in sections}, "text/index-0")
    for one in (loaded, loaded):
        one.add(np.array([50 + one.reader(9).version.count]), [ListColumn(["new cow"]), ListColumn([None])], 9)
    index.add(np.array([50 + index.reader(9).version.count]), [ListColumn(["new cow"]), ListColumn([None])], 9)
    index.add(np.array([50 + index.reader(9).version.count]), [ListColumn(["new cow"]), ListColumn([None])], 9)
    for query in ("cow", '"cat sat"', "c*", "new -cat"):
        one, other = index.reader(9).search(query, None), loaded.reader(9).search(query, None)
        assert one.scores.tolist() == pytest.approx(other.scores.tolist())
        assert len(one.slots) == len(other.slots)


TEXTS: list[Document] = [
    ("the cat sat", "on the mat"),
    ("cat", "the cat the sat"),
    (None, "catalogue of dogs"),
    ("dog", None),
]


@pytest.mark.parametrize(
    ("query", "found"),
    [
        ("cat", {0, 1}),
        ("cat dog", {0, 1, 3}),
        ("cat AND mat", {0}),
        ("+the -mat", {1}),
        ("NOT cat dog", {3}),
        ('"cat sat"', {0}),
        ('"the cat"', {0, 1}),
        ("cat*", {0, 1, 2}),
        ("CAT", {0, 1}),
        ("title:the", {0}),
        ("body:the", {0, 1}),
        ("nowhere:the", set()),
        ("(cat OR dog) AND mat", {0}),
        ("emu", set()),
        ("", set()),
        ("-cat", {2, 3}),
        ("!!!", set()),
    ],
)
def test_the_query_language(query: str, found: set[int]) -> None:
    assert set(an_index(TEXTS).reader(1).search(TextQuery(query, "syntax"), None).slots.tolist()) == found


@pytest.mark.parametrize(
    ("query", "same"),
    [
        ("What's the cat on?", "cat"),
        ("(the dog) of", "dog"),
        ("Wo ist die Katze?", "Katze"),
        ("the war", "war"),
        ("of the", ""),
        *((query, query) for query in ('"the cat"', "+the dog", "cat -on", "the*")),
    ],
)
def test_a_query_can_leave_out_its_optional_stop_words(query: str, same: str) -> None:
    reader = an_index([*TEXTS, ("die Katze", None), ("wo ist", "what's war")]).reader(1)
    found, expected = reader.search(TextQuery(query, without_stop_words=True)), reader.search(same)
    assert (found.slots.tolist(), found.scores.tolist()) == (expected.slots.tolist(), expected.scores.tolist())


def test_a_boosted_term_counts_more() -> None:
    index = an_index([("cat", None), ("dog", None)])
    assert index.reader(1).search("cat dog^3", None).slots.tolist() == [1, 0]
    assert index.reader(1).search("cat^3 dog", None).slots.tolist() == [0, 1]


@pytest.mark.parametrize("query", ['"open', "(a", "a)", "title:)", "a AND (b", "+", "(" * 60 + "a"])
def test_a_malformed_query_is_an_argument_error_that_says_where(query: str) -> None:
    with pytest.raises(ArgumentError, match=r"character|deep"):
        an_index(TEXTS).reader(1).search(TextQuery(query, "syntax"), None)


def test_lists_of_strings_are_text_and_other_values_are_not() -> None:
    index = FulltextIndex(DEFINITION)
    items: list[Value] = [["cat", "dog"], 5, [1], "cat"]
    index.add(np.arange(4), [ListColumn(items), ListColumn([None] * 4)], 1)
    assert set(index.reader(1).search("cat", None).slots.tolist()) == {0, 3} and index.reader(9).version.count == 2


def test_english_finds_words_by_their_stem_and_identifiers_by_their_parts() -> None:
    definition = IndexDefinition("t", IndexKind.FULLTEXT, Element.NODE, ("A",), ("title",), (("analyzer", "english"),))
    index = FulltextIndex(definition)
    index.add(np.arange(3), [ListColumn(["parsing the dates", "parseDate", "parse_date"])], 1)
    assert set(index.reader(1).search("parse date", None).slots.tolist()) == {0, 1, 2}
    with pytest.raises(ArgumentError, match="klingon"):
        FulltextIndex(
            IndexDefinition("t", IndexKind.FULLTEXT, Element.NODE, ("A",), ("t",), (("analyzer", "klingon"),))
        )


def old_stem(word: str) -> str:
    """Imitate Snowball's English stemmer before version 3."""
    return {"university": "univers", "added": "ad"}.get(word, word)


@pytest.mark.parametrize("is_known", [True, False])
@pytest.mark.usefixtures("without_invariants")
def test_an_index_is_made_again_where_its_words_come_from_another_stemmer(
    is_known: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    """``is_known`` is whether the checkpoint records the analyzer's fingerprint."""
    vfs = MemoryVfs()
    with monkeypatch.context() as patch:
        patch.setattr("memoradb.storage.text.analyzer.analyzer", lambda *_: lambda t: [*map(old_stem, t.split())])
        patch.setattr("memoradb.storage.text.analyzer.snowball_version", lambda: "2")
        engine = open_engine(vfs)
        commit(engine, lambda view: view.create_index(index("words", IndexKind.FULLTEXT, "N", "t", analyzer="english")))
        commit(engine, lambda view: view.create_nodes(2, ["N"], {"t": lift(["a university", "we added"])}))
        patch.setattr("memoradb.storage.text.analyzer.analyzer", analyzer)  # the index keeps the imitation
        if not is_known:
            patch.setattr("memoradb.storage.text.analyzer.origin_of_words", lambda *_: None)
        engine.close()
    assert check(PATH, vfs).problems == []
    engine = open_engine(vfs)
    assert [engine.snapshot().text_search("words", word).slots.tolist() for word in ("university", "added")] == [
        [0],
        [1],
    ]
    commit(engine, lambda view: view.create_nodes(1, ["N"], {"t": lift(["other universities"])}))
    assert set(engine.snapshot().text_search("words", "university").slots.tolist()) == {0, 2}
    engine.close()
    engine = open_engine(vfs)
    kept = engine.store.indexes["words"]
    commit(engine, lambda view: view.create_nodes(1, ["N"], {"t": lift(["a university"])}))  # before the first search
    assert set(engine.snapshot().text_search("words", "university").slots.tolist()) == {0, 2, 3}
    assert kept is engine.store.indexes["words"] and kept.verify(engine.store) == []


def test_words_have_another_origin_with_another_stemmer_or_other_unicode_tables(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    here = origin_of_words("english")
    assert here == origin_of_words("english") != origin_of_words("simple")
    monkeypatch.setattr("memoradb.storage.text.analyzer.snowball_version", lambda: "2")
    assert origin_of_words("english") != here
    monkeypatch.undo()
    monkeypatch.setattr("unicodedata.unidata_version", "99.0.0")
    assert origin_of_words("english") != here


@given(documents, st.sets(st.integers(0, 9)))
def test_the_copy_of_the_live_rows_equals_a_new_index_and_has_no_other_term(texts, removed):
    index = an_index(texts)
    index.replace(len(texts), None, ["emu", None], 2)
    index.replace(len(texts), None, None, 3)
    kept = [(None, None) if slot in removed else text for slot, text in enumerate(texts)]
    copy, fresh = index.living(np.setdiff1d(np.arange(len(texts) + 1), list(removed))), an_index(kept)
    assert copy.is_consistent() and copy.contents() == fresh.contents()
    assert copy.reader(3).version.vocabulary.terms == fresh.reader(3).version.vocabulary.terms

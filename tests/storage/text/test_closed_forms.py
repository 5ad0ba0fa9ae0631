"""In the analyzer ``conversation``, a joined word and its closed spelling find each other."""

import sys
import unicodedata

import pytest

import memoradb
from memoradb.storage.text.analyzer import ANALYZERS, analyzer
from memoradb.storage.text.batches import BATCH_CHARACTERS

PAIRS = [
    *("e-mail email", "Wi-Fi wifi", "add-on addon", "pre-commit precommit", "to-do todo", "U.S.A. USA"),
    *("1,000 1000", "O'Brien OBrien", "Node.js nodejs", "Next.js nextjs", "AT&T ATT", "R&D RD", "COVID-19 covid19"),
    *("D\u2019Arcy darcy", "Ph.D. PhD", "2,500,000 2500000", "check-ins checkin", "Baden\u2011Baden badenbaden"),
]
DIRECTIONS = [direction for pair in map(str.split, PAIRS) for direction in (pair, pair[::-1], pair[:1] * 2)]
OTHERS = ["The mail came late", "Ada will add salt", "Bo made a commit", "The next train has one door"]


def closed(text):
    return [form.word for form in analyzer("conversation").closed_forms(text)]


@pytest.fixture(scope="module")
def db():
    with memoradb.open() as db:
        yield db


@pytest.mark.parametrize(("stored", "asked"), DIRECTIONS)
def test_recall_finds_one_spelling_by_the_other_as_a_clear_match(db, stored, asked):
    space, text = f"{stored} {asked}", f"Dana wrote about {stored} twice."
    db.memory.store_all([{"content": content} for content in (text, *OTHERS)], space=space)
    best = db.memory.recall(f"What about {asked}?", space=space)[0]
    assert best.content == text and best.fit >= 0.55


@pytest.mark.parametrize(("stored", "asked"), [("wifi", "Wi-Fi"), ("Wi-Fi", "wifi"), ("AT&T", "AT&T")])
def test_cues_other_words_and_the_hook_join_words_too(stored, asked):
    from memoradb.memory.operations.remind import remind

    with memoradb.open() as db:
        cued = db.memory.store("The router is in the attic", cues=stored).id
        assert [found.id for found in db.memory.recall(asked)] == [cued]
        turn = [
            {"role": "user", "content": f"The {stored} contract ends in May"},
            {"role": "assistant", "content": "Ok"},
        ]
        said = db.memory.add(turn, session="earlier").ids[0]
        assert said in [found.id for found in db.memory.recall("internet", other_words=asked)]
        assert "ends in May" in db.memory.run(remind, {"prompt": f"When does the {asked} contract end?"}).text


def test_a_search_finds_each_spelling_in_an_index_that_was_built_as_a_batch_or_row_by_row(db):
    texts = sorted({f"see {spelling} here" for pair in PAIRS for spelling in pair.split()})
    create = "CREATE FULLTEXT INDEX {0} FOR (n:{0}) ON EACH [n.t] OPTIONS {{indexConfig: $config}}"
    config = {"config": {"fulltext.analyzer": "conversation"}}
    db.execute(create.format("Rows"), config)
    for text in texts:
        db.execute("CREATE (:Rows:Batch {t: $t})", {"t": text})
    db.execute("CREATE (:Batch {t: $t})", {"t": "filler " * BATCH_CHARACTERS})
    db.execute(create.format("Batch"), config)
    db.execute("CALL db.awaitIndexes()")
    search = "CALL db.index.fulltext.queryNodes($index, $query) YIELD node RETURN node.t AS t"
    for index in ("Rows", "Batch"):
        for stored, asked in DIRECTIONS:
            for query in (asked, f"+{asked}"):
                assert f"see {stored} here" in db.execute(search, {"index": index, "query": query}).column("t"), query
        assert db.execute(search, {"index": index, "query": '"AT&T"'}).column("t")[0] in (
            "see AT&T here",
            "see ATT here",
        )


@pytest.mark.parametrize(
    "text",
    [
        *("we'll", "DON'T", "she\u2019d", "Ann's", "l'école", "qu'il", "что-то", "yes\u2014no", "red,green", "a - b"),
        *("1.5", "3.11.2", "1,5", "1,2,3", "1,0000", "2024-01-15", "10.0.0.1", "3.x", "and/or"),
        *("eva.lind@fund.org", "https://a-b.org/c-d", "self.analyzer", "- one\n- two"),
    ],
)
def test_contractions_numbers_addresses_and_code_have_no_closed_form(text):
    assert closed(text) == []


@pytest.mark.parametrize(
    ("text", "word"),
    [
        *(("Wi-Fi-enabled", "WiFi"), ("Node.js-based", "Nodejs"), ("a 1,000-word essay", "1000"), ("AT&T's", "ATT")),
        *(("l'e-mail", "email"), ("Wi-Fiのパスワード", "WiFi"), ("(**Wi-Fi**)", "WiFi"), ("$1,000.50", "1000")),
        ("inter\u00ad\nnationalisations", "internationalisations"),
        ("infor- \r\n mation", "information"),
    ],
)
def test_a_joined_word_is_found_within_others_and_across_lines(text, word):
    assert word in closed(text)


def test_every_hyphen_of_unicode_joins():
    dashes = (sign for sign in map(chr, range(sys.maxunicode)) if unicodedata.category(sign) == "Pd")
    hyphens = [sign for sign in dashes if "HYPHEN" in unicodedata.name(sign)]
    assert len(hyphens) > 10 and all(closed(f"Wi{sign}Fi") == ["WiFi"] for sign in hyphens)


@pytest.mark.parametrize("asked", ["1.5", "15", "3.11", "311", "eva@fund.org", "ERR-4012", "v2.1", "v21"])
def test_versions_and_addresses_come_first(db, asked):
    words = "1.5 15 5.1 3.11 311 11.3 eva@fund.org eva.lind@fund.org fund.org ERR-4012 ERR-4021 v2.1 v21".split()
    db.memory.store_all([{"content": f"Note {word} down"} for word in words], space=asked)
    assert db.memory.recall(asked, space=asked)[0].content == f"Note {asked} down"


def test_no_other_analyzer_joins_words():
    assert [name for name in ANALYZERS if "wifi" in analyzer(name)("Wi-Fi")] == ["conversation"]

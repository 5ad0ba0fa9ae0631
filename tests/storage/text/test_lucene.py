"""Real Lucene judges what matches, and what comes first. Generated queries avoid the differences in the manual."""

import os
import random
import re
import unicodedata

import pytest

from bench.retrieval import lucene as peer
from bench.retrieval.lucene import lucene
from tests.campaigns import seeds
from tests.storage.text.searching import PROCEDURE, SYNTAX, found, indexed, remarks

WORDS = (
    "apple apples applied Apply pie pies red read reader ready computer computing Windows window soft Microsoft "
    "matrix metrics Tony tiny running runs happy happiness the a of is café Zoë naïve письмо письма 7 12 007 2024"
).split()

pytestmark = pytest.mark.skipif(
    not (os.environ.get("CI") or peer.is_installed()),
    reason="needs Debian's liblucene8-java and default-jdk-headless, so it never runs on Windows",
)


class Queries(random.Random):
    def text(self, most):
        return " ".join(self.choices(WORDS[: self.choice((6, len(WORDS)))], k=self.randint(1, most)))

    def changed(self, *replacements):
        """Return a word with one or two pieces replaced. `%` stands for the piece."""
        letters = list(self.choice(WORDS))
        for _ in range(self.randint(1, 2)):
            start = self.randrange(len(letters) + 1)
            piece = slice(start, start + self.choice((0, 1, 1, 1, 2, 9)))
            letters[piece] = [self.choice(replacements).replace("%", "".join(letters[piece]))]
        return "".join(letters) or "x"

    def regex(self):
        operators = r'. .* .+ @ (%)? (%|e) (%){1,2} .{2} .{2,} [a-m] [^e]+ [0-9]+ ~(%) (@&%) "%" <5-20> <000-010> #?'
        return f"/{self.changed(*operators.split())}/"

    def term(self):
        word = self.choice(WORDS)
        return self.choice(
            (
                word,
                word[: self.randint(1, len(word))] + "*",
                self.changed("*", "?"),
                self.changed("", "e", "%s") + self.choice(("~", "~0", "~1", "~2", "~3", "~0.5", "~0.7", "~0.8")),
                self.regex(),
                f'"{self.text(2)}"',
                f'"{self.text(4)}"~{self.randrange(6)}',
            )
        )

    def query(self, depth=0):
        count, pieces = self.choice((1, 1, 2, 3)), []
        positive = self.randrange(count)
        for place in range(count):
            if place:
                pieces.append(self.choice((" ", " ", " AND ", " && ", " OR ", " || ")))
            pieces.append(self.choice(("", "", "", "+") + (() if place == positive else ("-", "!", "NOT "))))
            pieces.append(self.choice(("", "", "", "", "t:", "u:")))
            pieces.append(f"({self.query(depth + 1)})" if depth < 2 and self.random() < 0.15 else self.term())
            pieces.append(self.choice(("", "", "", "", "^2", "^0.5")))
        return "".join(pieces)


@seeds(quick=0, long=1, soak=20)
def test_the_same_documents_match(seeds):
    for seed in seeds:
        compare(seed)


def compare(seed):
    chance = Queries(seed)
    texts = [f"{chance.text(3)}\t{chance.text(9)}" for _ in range(60)]
    queries = [chance.query() for _ in range(800)]
    answers = {
        query: set(hits) for query, hits in zip(queries, lucene(texts, queries), strict=True) if hits is not None
    }
    assert sum(0 < len(hits) < len(texts) for hits in answers.values()) > len(queries) / 2
    with indexed(texts, "standard-no-stop-words") as unstemmed, indexed(texts) as stemmed:
        for query, expected in answers.items():
            assert found(unstemmed, query, SYNTAX) == expected, query
            if not re.search(r"(?<!\w)-|!|NOT", query):
                assert found(stemmed, query, SYNTAX) >= expected, query
                assert found(stemmed, query, PROCEDURE) >= expected or remarks(stemmed, query, PROCEDURE), query


def test_the_first_hit_has_the_word_where_that_of_lucene_has():
    entries = peer.changelog_entries(4_000)
    if len(entries) < 2_000:
        pytest.skip("this system has few of Debian's changelogs")
    for kind, _, by_lucene, _, by_both in peer.first_hit_rows(entries, 60):
        assert "question" in kind or by_lucene >= 20
        assert by_both >= 0.95 * by_lucene, kind


@pytest.mark.parametrize("analyzer", peer.LOCALES)
def test_words_and_prefixes_of_translated_messages_find_the_hits_of_lucene(analyzer):
    texts = peer.translations(peer.LOCALES[analyzer])
    if len(texts) < 1_000:
        pytest.skip("this system has few translated messages")
    assert min(peer.found_percentages(analyzer, texts, 100)) >= 95


def test_the_letters_that_lucene_folds_are_folded():
    letters = [letter for letter in map(chr, range(0xC0, 0x250)) if unicodedata.category(letter) == "Ll"]
    letters = [letter for letter in letters if letter not in "ŀŉ"]  # Unicode takes them for a letter and punctuation
    texts = [f"zz{letter}zz" for letter in letters]
    queries = [f"zz{base}zz" for base in (*"abcdefghijklmnopqrstuvwxyz", "ae", "dz", "hv", "ij", "oe", "ss", "th")]
    answers = zip(queries, *(run(texts, queries, "standard-folding") for run in (lucene, peer.ours)), strict=True)
    missed = {query: [letters[hit] for hit in theirs if hit not in own] for query, theirs, own in answers}
    assert not any(missed.values()), missed

"""A batch gives the rows that its texts give one by one."""

# ruff: noqa: RUF001 (letters of other scripts are meant)

import random

import pytest

from memoradb.storage.text import batches
from memoradb.storage.text.analyzer import ANALYZERS, spelling
from memoradb.storage.text.settings import Settings
from memoradb.storage.text.table import LATEST, Table
from memoradb.storage.view import Element, IndexDefinition, IndexKind
from tests.campaigns import seeds

WORDS = (
    "the is a walking Walked parseDate x_y2 node.js 2.3.11 Ann's Ann’s l'école die und Häuser gekauft de les chevaux "
    "кошек IŞIK Türkiye'nin الكتاب हिन्दी २०२४ Þór 東京へ行く 책이 ข้าว "
    "👍🏽 ﬁle e\u0301 co\u00adop ann@x.org https://x.org/a?b "
    "\u0338 \ud800 \0 _ ' ."
).split(" ")
BETWEEN = (" ", " ", " ", ", ", ". ", "\n", "-", "", "\u00a0", "。", "=")
NAMES = [name for name in ANALYZERS if spelling(name).splits]


def value(chance):
    words = chance.sample(WORDS, chance.randint(1, len(WORDS)))
    between = chance.choice((BETWEEN, BETWEEN, ("-", "."), ("",)))
    text = "".join(chance.choice(words) + chance.choice(between) for _ in range(chance.choice((0, 1, 4, 9, 30, 500))))
    return chance.choice((text, text, text, [text, "walks"], None, 7))


def settings_of(analyzer, keys, passages):
    options = (("analyzer", analyzer), ("passages", passages))
    return Settings(IndexDefinition("i", IndexKind.FULLTEXT, Element.NODE, ("N",), keys, options))


def rows_of(table):
    version = table.at(LATEST)
    return [version.row(row) for row in range(version.count)], [lengths.tolist() for lengths in version.lengths]


@seeds(quick=12, soak=1_000)
def test_a_batch_has_the_rows_of_single_texts(seeds, monkeypatch):
    for seed in seeds:
        chance = random.Random(seed)
        monkeypatch.setattr(batches, "APPENDED_SIZE", chance.choice((1, 100, 10_000)))
        monkeypatch.setattr(batches, "KEPT_NUMBERS_MAX", chance.choice((10, 100_000)))
        analyzer = chance.choice(("conversation", "english", "german", "email", chance.choice(NAMES)))
        keys = ("t", "u")[: chance.randint(1, 2)]
        settings = settings_of(analyzer, keys, chance.random() < 0.5)
        elements = [(slot, [value(chance) for _ in keys]) for slot in range(20)]
        single, batch = Table(len(keys)), Table(len(keys))
        single.extend(row for slot, values in elements for row in settings.rows(slot, values, 1, settings.analysed))
        batches.extend_by_batch(batch, settings, elements, 1)
        assert rows_of(batch) == rows_of(single), seed


@pytest.mark.parametrize("analyzer", ["english", "conversation"])
def test_each_distinct_word_is_analysed_once(analyzer, monkeypatch):
    settings, analysed = settings_of(analyzer, ("t",), False), []
    of_chunk = settings.analyze.of_chunk
    monkeypatch.setattr(settings.analyze, "of_chunk", lambda chunk: analysed.append(chunk) or of_chunk(chunk))
    monkeypatch.setattr(batches, "APPENDED_SIZE", 50)
    batches.extend_by_batch(Table(1), settings, [(slot, ["the cat, the (dog)"]) for slot in range(100)], 1)
    assert analysed == ["the", "cat", "dog"]

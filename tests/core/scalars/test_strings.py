"""Working in pieces gives the results of Python's string methods."""

import random
import unicodedata

from memoradb.core.concurrency import pieces
from memoradb.core.scalars import strings


def test_results_do_not_depend_on_where_the_pieces_end(monkeypatch):
    monkeypatch.setattr(pieces, "CHARACTERS", 3)
    monkeypatch.setattr(strings, "SHORT_TEXT", 0)
    monkeypatch.setattr(strings, "_SEGMENT", 8)
    chance = random.Random(1)
    for _ in range(1_500):
        letters = chance.choice(["ab", "aab ", "aΣ ßİ'", "aeﬁ\u0301\u0323\u1100\u1161\u11a8"])
        text, mark = ("".join(chance.choices(letters, k=k)) for k in (chance.randrange(30), chance.randint(1, 3)))
        new = "x" * chance.choice([0, 2, 70])
        assert strings.split(text, mark) == text.split(mark)
        assert strings.count(text, mark) == text.count(mark)
        for count in (text.count(mark), chance.randint(0, text.count(mark))):
            assert strings.replaced(text, mark, new, count) == text.replace(mark, new, count)
        assert strings.contains(text, mark) == (mark in text)
        assert strings.reverse(text) == text[::-1]
        assert strings.concatenated(text, mark) == text + mark
        assert strings.substring(text, 2, 20) == text[2:20]
        for unwanted in (None, mark, ""):
            assert strings.trimmed(text, unwanted, left=True, right=True) == text.strip(unwanted)
        for convert in (str.lower, str.upper):
            assert strings.recased(convert, text) == convert(text)
        for form in ("NFC", "NFKD"):
            assert strings.normalized(form, text) == unicodedata.normalize(form, text)

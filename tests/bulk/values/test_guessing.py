"""Guessing a type from a sample and the unusual texts gives what looking at all texts gives."""

from unittest.mock import patch

import pytest
from hypothesis import given
from hypothesis import strategies as st

from memoradb.bulk.values import type_guesses as guessing
from memoradb.bulk.values.type_guesses import Guess

pyarrow = pytest.importorskip("pyarrow")

from memoradb.bulk.values.type_guesses_arrow import USUAL, ArrowTexts  # noqa: E402 - it imports pyarrow

FAMILIES = [
    ["1", "-20", "45000", "70000", "9" * 16, "9" * 19, "007", " 5 ", "-0"],
    ["1.5", "1.234", "0.30000000000000004", "1.0000000000000000001", "1e-5", "NaN", "2"],
    ["1.234", "12", "-0", "1,5", "$5", "5 €"],
    ["true", "FALSE", "tRue"],
    ["2024-01-31", "2024-02-29", "2023-02-29", "2024-04-31", "0000-01-01"],
    ["2024-01-31 10:00", "2024-01-31T10:00:59.5", "2024-01-31T10:61", "2024-01-31T10:00Z"],
    ["01/02/2024", "13/02/2024"],
    ["Ada", "José", "NULL", "1\n2", "1\n"],
    ["NULL", "", " ", "      ", None],
]
TEXTS = [text for family in FAMILIES for text in family]


def assert_guessed_alike(blocks, is_european=False):
    whole, sampled = Guess(is_european), Guess(is_european)
    with patch.object(guessing, "_SAMPLE", 1):
        for block in blocks:
            whole.see(block)
            sampled.see_many(ArrowTexts(pyarrow.array(block, pyarrow.string())))
            if whole.is_text:  # its marks are then ordinary texts
                sampled.marks = whole.marks
            assert vars(sampled) == vars(whole), blocks


@pytest.mark.parametrize("usual", [family[0] for family in FAMILIES])
def test_any_text_after_the_sample_counts(usual):
    for text in TEXTS:
        assert_guessed_alike([[usual, usual, text, usual]])


@given(st.sampled_from(FAMILIES), st.booleans(), st.data())
def test_blocks_are_guessed_alike(family, is_european, data):
    texts = st.sampled_from(family * 30 + TEXTS)
    assert_guessed_alike(data.draw(st.lists(st.lists(texts, max_size=6), max_size=3)), is_european)


@given(st.sampled_from(list(USUAL)), st.data())
def test_a_usual_text_keeps_its_type(type, data):
    guess = Guess()
    guess.type = type
    guess.see([data.draw(st.from_regex(f"(?a){USUAL[type]}", fullmatch=True))])
    assert guess.type == type

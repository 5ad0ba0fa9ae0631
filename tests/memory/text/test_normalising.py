"""Normalisation equates duplicates, and never texts that differ in meaning."""

# ruff: noqa: RUF001 - characters that look like others are what this is about

from __future__ import annotations

import unicodedata

import pytest
from hypothesis import given
from hypothesis import strategies as st

import memoradb
from memoradb.memory.text import normalising
from memoradb.memory.text.normalising import fold

SENTENCES = (
    "Ada moved to Malmö in 2023, and she likes it there.",
    "I don't drink coffee after 3:30 pm",
    "Remember: the server's port is 8080 (not 80).",
    "My sister's birthday is on 4 May 1990",
    "We decided to use PostgreSQL for the re-entry project",
    "Das Treffen ist am Dienstag um 10 Uhr in München",
    "J'ai acheté deux billets pour l'opéra hier soir",
    "Ayer compré tres libros de cocina para mi madre",
    "Мы переехали в Казань прошлой осенью",
    "Η Μαρία μένει στην Αθήνα από το 2019",
    "Kasia uczy się japońskiego od dwóch lat",
    "我每年春天都在优胜美地攀岩",
    "彼女は毎朝コーヒーを飲みます",
    "저는 서울에서 삼 년 동안 일했어요",
    "मुझे सुबह की चाय पसंद है",
    "أحب شرب الشاي في المساء",
    "Anh ấy làm việc ở Hà Nội từ tháng ba",
)

HARMLESS = {
    "capitals": str.upper,
    "no capitals": str.lower,
    "a full stop": lambda text: text.rstrip(".") + ".",
    "none": lambda text: text.rstrip("."),
    "an exclamation mark": lambda text: text.rstrip(".") + "!!",
    "quotes": lambda text: f"“{text}”",
    "brackets": lambda text: f"({text})",
    "spaces": lambda text: f" {text.replace(' ', '   ')}\n",
    "lines": lambda text: text.replace(" ", "\n"),
    "hard spaces": lambda text: text.replace(" ", "\xa0"),
    "no commas": lambda text: text.replace(", ", " "),
    "other apostrophes": lambda text: text.replace("'", "’"),
    "other hyphens": lambda text: text.replace("-", "‑"),
    "decomposed": lambda text: unicodedata.normalize("NFD", text),
    "soft hyphens": lambda text: text.replace("e", "e\xad"),
    "directions": lambda text: f"\u2067{text}\u2069",
    "wide forms": lambda text: "".join(chr(ord(c) + 0xFEE0) if "!" <= c <= "~" else c for c in text),
}


@given(st.sampled_from(SENTENCES), st.lists(st.sampled_from(sorted(HARMLESS)), max_size=4))
def test_harmless_changes_in_any_order_make_no_other_text(sentence: str, changes: list[str]):
    changed = sentence
    for change in changes:
        changed = HARMLESS[change](changed)
    assert fold(changed) == fold(sentence)


@given(st.data())
def test_another_order_word_or_number_makes_another_text(data: st.DataObject):
    words = data.draw(st.sampled_from([s for s in SENTENCES if " " in s])).split()
    at, to = (data.draw(st.integers(0, len(words) - 1)) for _ in range(2))
    changed = list(words)
    match data.draw(st.sampled_from(("order", "left out", "put in", "number", "question"))):
        case "order":
            changed[at], changed[to] = changed[to], changed[at]
        case "left out":
            del changed[at]
        case "put in":
            changed.insert(at, data.draw(st.sampled_from(("not", "7", "no", "$5", "50%", "👎"))))
        case "number":
            changed[at] += str(data.draw(st.integers(0, 99)))
        case _:
            changed[-1] += "?"
    same = [fold(word) for word in changed] == [fold(word) for word in words]
    assert (fold(" ".join(changed)) == fold(" ".join(words))) == same


@pytest.mark.parametrize(
    ("one", "other"),
    [
        ("Ada owes Bo 5 euros", "Bo owes Ada 5 euros"),
        ("It is -5 degrees", "It is 5 degrees"),
        ("an area of 10² km", "an area of 102 km"),
        ("2½ cups", "21/2 cups"),
        ("5 mW", "5 MW"),
        ("it costs $5", "it costs €5"),
        ("she writes C++", "she writes C"),
        ("the code is xKq9", "the code is xkq9"),
        ("due 2025-03-04", "due 2025-04-03"),
        ("in Maßen trinken", "in Massen trinken"),
        ("he signed", "he signed?"),
        ("passed the exam :)", "passed the exam :("),
        ("blood group A-", "blood group A"),
        ('a 5" pipe', "a 5' pipe"),
        ("10 - 5 pages", "10 5 pages"),
        ("see https://example.org/Ab", "see https://example.org/ab"),
        ("she will re-sign", "she will resign"),
        ("👍", "👎"),
    ],
)
def test_signs_that_mean_something_count(one: str, other: str):
    assert fold(one) != fold(other)


@pytest.mark.parametrize(
    ("one", "other", "count"),
    [
        ("Bo ist draußen", "Bo ist DRAUSSEN", 1),
        ("Ayşe için ışık", "Ayşe İÇİN IŞIK", 1),
        ("Ήρθε;", "Ήρθε\u037e", 1),
        ('彼は"月"を見た', "彼は「月」を見た", 1),
        ("in Maßen", "in Massen", 2),
        ("kır", "kir", 2),
        ("Ήρθε.", "Ήρθε;", 2),
        ("5 мВт", "5 МВт", 2),
        ("5 mWh", "5 MWh", 2),
        ("x != 1", "x = 1", 2),
        ("take .5 g", "take 5 g", 2),
        ("it is -$5", "it is $5", 2),
    ],
)
def test_store_tells_more_than_the_normal_form(one: str, other: str, count: int):
    with memoradb.open() as db:
        db.memory.store_all([{"content": one}, {"content": other}])
        assert len(db.memory.recent()) == count


def test_keys_of_the_normal_form_still_match(monkeypatch: pytest.MonkeyPatch):
    with memoradb.open() as db:
        with monkeypatch.context() as earlier:
            earlier.setattr(normalising, "key_forms", lambda text: [fold(text)])
            id = db.memory.store("İpek ist draußen").id
        assert db.memory.store("İpek ist draußen!").id == id
        db.memory.update(id, "İpek ist drinnen")
        assert db.memory.store("İpek ist drinnen").id == id


def test_a_document_is_the_same_where_it_is_equal():
    text = "All work and no play. " * 1_000
    assert fold(text) == text


@given(st.text("aBmW .,", max_size=20))
def test_plain_words_fold_as_they_do_beside_other_marks(text: str) -> None:
    assert fold(text) == fold(f"{text} !")
